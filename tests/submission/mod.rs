//! Emails that are submitted by SMTP.

mod intake;
mod server;
