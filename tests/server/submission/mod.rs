//! Emails that are submitted by SMTP.

mod intake;
mod outbox;
mod server;
