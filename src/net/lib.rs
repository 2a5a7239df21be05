//! Network code that does not depend on what is served or called.
//!
//! For servers, it has the accept loop, TLS certificates that are reloaded, the closing of unauthenticated connections,
//! the memory of requests and responses, and HTTP/1.1. For calls, it has [`outbound`] connections and temporary
//! [`credentials`]. Both use the wire format in [`smtp`].

mod answer;
mod certificate_expiry;
pub mod credentials;
mod http;
mod listener;
mod memory;
pub mod outbound;
pub mod smtp;
mod tls;
mod unauthenticated;

pub use self::http::{HttpHandler, HttpLimits, serve_http};
pub use listener::{AcceptedConnection, OpenConnections, Protocol, bind, listen};
pub use memory::{AnswerMemory, Growth, MemoryBudget, MemoryFull, ReservedMemory, http2_windows};
pub use tls::{Tls, begins_with_tls, handshake_fault, is_plain_text_error};
pub use unauthenticated::{UnauthenticatedConnection, UnauthenticatedConnections, UnfinishedHeaders};
