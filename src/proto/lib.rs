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

/// The file descriptors of the public API, for server reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/postrider.bin"));
