//! The types, clients and servers that `build.rs` generates from the proto files, and their codec.

mod codec;

pub use codec::with_request_check;

/// The public API.
#[allow(clippy::all)]
pub mod v1 {
    tonic::include_proto!("postrider.v1");
}

/// The format in which the outbox stores content.
#[allow(clippy::all)]
pub mod stored {
    tonic::include_proto!("postrider.stored.v1");
}

/// The value of `CancelEmailResponse.may_have_been_sent`, from the status after the cancellation and the result of each
/// recipient.
pub fn may_have_been_sent(status: v1::Status, mut results: impl Iterator<Item = v1::EmailResult>) -> bool {
    !matches!(status, v1::Status::Canceled | v1::Status::Expired)
        || results.any(|result| !matches!(result, v1::EmailResult::NotArrived | v1::EmailResult::Unspecified))
}

/// The file descriptors of the public API, for server reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/postrider.bin"));
