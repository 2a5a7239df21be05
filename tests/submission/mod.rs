//! Emails that are submitted by SMTP.

mod server;
