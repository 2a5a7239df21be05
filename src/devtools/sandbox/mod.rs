//! The sandbox runs everything that Postrider needs for local testing: a private Postgres, and HTTP and SMTP test
//! providers that store what they receive and support fault injection. The providers can post delivery events.
//! Everything listens on loopback, unless the inbox server is given another address.
//!
//! Each part stops when it is dropped. If the Linux tool `setpriv` is installed, Postgres also stops when Postrider is
//! killed.

mod console_proxy;
pub mod events;
mod fault;
pub mod http;
pub mod inbox;
mod inbox_entry;
mod inbox_filter;
mod inbox_page;
pub mod inbox_server;
pub mod inbox_service;
mod inbox_view;
mod listener;
pub mod postgres;
pub mod smtp;
mod test_server;

use std::{io, net::SocketAddr, path::PathBuf};

pub use fault::{AddressPattern, DeliveryFault, FaultSwitch};
pub(crate) use fault::{Choice, FaultButton};
pub use inbox::Inbox;
pub(crate) use test_server::ProviderFault;
pub use test_server::TestServer;

/// Why a part of the sandbox could not start, or switch to a fault.
#[derive(Debug, thiserror::Error)]
pub enum SandboxError {
    /// Postgres is missing or too old. The text says what was found instead.
    #[error("PostgreSQL 15 or newer is needed but {0}; on Debian and Ubuntu: apt-get install postgresql")]
    PostgresMissing(String),
    /// The data was created by another major version of Postgres.
    #[error("the data in {0} was created by PostgreSQL {1}, which is not installed; install it or remove the folder")]
    OtherVersion(PathBuf, String),
    /// Another sandbox uses the folder.
    #[error("the folder {0} is in use by another sandbox")]
    InUse(PathBuf),
    /// Postrider runs as root, so Postgres runs under another system account, which cannot enter the folder.
    #[error(
        "Postgres does not run as root, and the account {1} that it runs as here cannot enter {0}; choose a folder \
         that it can enter"
    )]
    Unreachable(PathBuf, String),
    /// The user ID is not in `/etc/passwd`, and the library that could stand in for that is missing.
    #[error(
        "Postgres needs a name for this user ID, or nss_wrapper; on Debian and Ubuntu: apt-get install libnss-wrapper"
    )]
    NamelessUser,
    /// A file or folder cannot be read or written.
    #[error("cannot use {0}")]
    Folder(PathBuf, #[source] io::Error),
    /// A Postgres program failed or could not be run. The fields are its name and its output.
    #[error("{0} failed: {1}")]
    Program(&'static str, String),
    #[error("Postgres did not start: {0}; the end of its log:\n{1}")]
    NotStarted(String, String),
    #[error("Postgres (process {0}) did not stop")]
    NotStopped(u32),
    #[error("cannot listen on {0}")]
    Listen(SocketAddr, #[source] io::Error),
    #[error("the certificate or its key cannot be used: {0}")]
    Certificate(String),
    #[error("cannot post delivery events: {0}")]
    Events(String),
    /// The text is not a known fault. The second field lists the known ones.
    #[error("no such fault: {0:?}; known faults are {1}")]
    NoSuchFault(String, &'static str),
}
