//! Sending by SQL, inside a transaction of the caller.

pub(super) mod accept;
mod function;
mod publication;
mod readers;
mod refusals;
mod reminders;
mod replace_outbox;
mod slot;
mod source;
