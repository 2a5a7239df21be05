//! Converts between the messages of `proto/` and domain types. gRPC, the SQL function and the commands share it.

pub(crate) mod from_proto;
pub(crate) mod json_request;
pub(crate) mod json_text;
pub(crate) mod to_proto;
