//! Postrider sends transactional email for other services.
//!
//! `SendEmail` returns once the message is committed to the outbox in Postgres. A dispatcher claims the message, tries
//! the providers of its chain in order, and writes the outcome of each attempt back.
//!
//! # Modules
//!
//! An email passes through these, in this order:
//!
//! | module | job |
//! | --- | --- |
//! | [`server`] | the ways in: gRPC, HTTP, SMTP and SQL; also the console, and the port for providers' events |
//! | [`intake`] | accepts an email: quota, checks, route, idempotency, group commit |
//! | [`store`] | the outbox and all other tables in Postgres, and the optional object store for bodies |
//! | [`dispatch`] | claims due messages, and takes each through its chain, with circuit breakers and limits |
//! | [`provider`] | an adapter for each kind of provider, and what is known of each provider's health |
//! | [`operations`] | what became of an email: status, webhooks, problems, alerts, and what operators can do |
//!
//! These stand above them:
//!
//! | module | job |
//! | --- | --- |
//! | [`cli`] | the commands and their output |
//! | [`app`] | starts and stops the parts of a process in order |
//! | [`devtools`] | the sandbox and the benchmark, which only `dev`, `demo` and `bench` use |
//!
//! And all build on these:
//!
//! | module | job |
//! | --- | --- |
//! | [`email`] | the message, MIME, validation, and the rules of retries; no input or output |
//! | [`net`] | listeners, the HTTP client, TLS, proxies, OAuth |
//! | [`monitoring`] | logs, traces, metrics, and the type of a problem |
//! | [`config`] | the settings, with their defaults and checks |
//! | [`primitives`] | building blocks that know nothing about email |
//!
//! `docs/architecture.md` follows one email through the files, and lists the invariants. `tests/map.rs` says which
//! module may use which.
//!
//! This crate is a program and offers no Rust API. An item is `pub` so that `main.rs` or the integration tests can
//! reach it, or because it is part of such an item. Other items are private, so that the compiler reports dead code.
//!
//! # Glossary
//!
//! `docs/how-it-works.md` defines the basic terms, such as client, message, chain, attempt, round and lane. The code
//! also uses these:
//!
//! - **submission:** the SMTP server through which clients send.
//! - **refusal:** a "no": from Postrider to a request, or from a provider to a call. A refused request makes no
//!   message, except that one by SQL is stored as failed. Its summary is kept as a refused email.
//! - **MIME email:** an email submitted by SMTP.
//! - **original, converted form:** a MIME email as it is stored, and the same email read into fields for providers that
//!   cannot take it as it is. The original's *requirement* is the MIME support that a provider needs to send it
//!   unchanged.
//! - **repair:** a change that makes such an email deliverable. The history lists each.
//! - **draft:** an email, or a part of one, that is not validated yet.
//! - **head, body:** the two parts of stored content. The head has all that statements search. A *packed* body is
//!   compressed or in the content store.
//! - **alias:** a further ID of a message: that of a duplicate request by SQL.
//! - **claim:** to take due messages from the outbox for sending, under a lease.
//! - **lease:** the exclusive right to send one message, or to do one job, for a limited time. Its holder renews it.
//! - **release:** to give up the lease of a message without calling a provider, so that the message waits again.
//! - **settle:** to write the result of a round to the outbox, which ends the lease. A result is *late* if the lease
//!   was lost before.
//! - **reclaim:** to decide about a due message that cannot simply be claimed: its lease has expired, its time is over,
//!   or it was canceled.
//! - **send slot:** one of the messages that a process may send concurrently.
//! - **express path:** storing a message already claimed, and sending it from memory. A message takes it if this
//!   process has a free send slot, and no message has waited in its lane for 50 ms.
//! - **offer:** to give a message to its chain, or recipients to a provider.
//! - **open recipient:** a recipient that is neither accepted nor finally rejected.
//! - **outcome:** the result of one attempt: a verdict for each recipient, and a signal.
//! - **verdict:** the outcome for one recipient, with its class. `Declined` is the class `UNFIT_HERE`.
//! - **signal:** what an attempt says about the provider's health. It drives the circuit breaker and cooldowns.
//! - **block reason:** why no provider that could send a message is available, or which demotions keep it from them.
//!   *Blocked messages* with the same reason wait together.
//! - **blocked recipient:** one whose email bounced because the receiver blocks the provider, and not because of the
//!   address.
//! - **check:** a test of a provider that sends no email, or a test of the content store.
//! - **witness:** a receiver whose failed emails count against a provider: a registrable domain, or a public mailbox
//!   provider.
//! - **known domain:** a recipient domain that has taken an email in time.
//! - **copy, first message:** a separate message that sends a stored email again, and the message that it is made from.
//! - **tally:** the number of messages in each status, kept as rows of changes that are added up in the background.

// An unused dependency costs build time. Tests have their own dependencies, so they are excluded.
#![cfg_attr(not(test), warn(unused_crate_dependencies))]
#![cfg_attr(not(test), warn(unreachable_pub))]

// Used only by `main.rs`.
use git_version as _;
use mimalloc as _;

pub mod app;
pub mod cli;
pub mod config;
pub mod devtools;
pub mod dispatch;
pub mod email;
pub mod intake;
pub mod monitoring;
pub mod net;
pub mod operations;
pub mod primitives;
pub mod provider;
pub mod server;
pub mod store;

#[cfg(test)]
#[path = "../tests/support/generated.rs"]
mod generated;

/// The protobuf types that the build script generates.
pub mod proto {
    /// The public API.
    #[allow(clippy::all)]
    pub mod v1 {
        tonic::include_proto!("postrider.v1");
    }

    /// The format in which the outbox stores content.
    #[allow(clippy::all, unreachable_pub)]
    pub(crate) mod stored {
        tonic::include_proto!("postrider.stored.v1");
    }

    /// The file descriptors of the public API, for server reflection.
    pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/postrider.bin"));
}
