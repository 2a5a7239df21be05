//! Parts of a server that do not depend on what it serves: TLS certificates that are reloaded, the closing of
//! unauthenticated connections, and the memory of all requests.

mod memory;
mod tls;
mod unauthenticated;

pub use memory::MemoryBudget;
pub(crate) use memory::{MemoryFull, ReservedMemory};
pub(crate) use tls::Tls;
pub(crate) use unauthenticated::{UnauthenticatedConnection, UnauthenticatedConnections, UnfinishedHeaders};
