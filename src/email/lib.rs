//! What an email is, which emails may be sent, and the rules of their delivery.

pub mod delivery;
pub mod eml;
pub mod message;
pub mod policy;
