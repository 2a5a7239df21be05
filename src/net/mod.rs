//! Parts of a server that do not depend on what it serves: TLS certificates that are reloaded, the closing of
//! unauthenticated connections, the memory of all requests, and the wire format of SMTP.

mod memory;
pub(crate) mod smtp;
mod tls;
mod unauthenticated;

pub use memory::MemoryBudget;
pub(crate) use memory::{MemoryFull, ReservedMemory};
pub(crate) use tls::Tls;
pub(crate) use unauthenticated::{UnauthenticatedConnection, UnauthenticatedConnections, UnfinishedHeaders};
