//! Postrider sends transactional email for other services.
//!
//! This crate is a program and offers no Rust API. An item is `pub` so that `main.rs` or the integration tests can
//! reach it, or because it is part of such an item. It may change in any version. Other items should be private to the
//! crate, so that the compiler reports dead code.
//!
//! `SendEmail` returns once the message is committed to the outbox in Postgres. A dispatcher claims the message, tries
//! the providers of its chain in order, and writes the outcome of each attempt back.
//!
//! If this process's own dispatcher has capacity and no message has waited in the lane for 50 ms, the message takes the
//! express path: it is stored already claimed, and sent directly from memory.
//!
//! # Invariants
//!
//! - `SendEmail` succeeds only after the commit.
//! - A message that needs processing has a `due_at`, which alone decides when it is claimed.
//! - No transaction or pool connection is held while a provider is called.
//! - A result changes the message only under its lease; a late result is added to the history, and the recipients that
//!   it shows as accepted are no longer open.
//! - No address, content or secret is logged.
//!
//! # Modules
//!
//! In reading order. A module may use only the modules in its last column, and the settings structs of [`config`] and
//! the logs and metrics of [`telemetry`], which all modules may use. The test `tests/map.rs` checks the table.
//!
//! | module | contains | may use |
//! | --- | --- | --- |
//! | [`rfc3339`] | writes times as RFC 3339, in each precision that is used | |
//! | [`plural`] | the singular or plural of a noun, for a count | |
//! | [`sha256`] | SHA-256 hashes | |
//! | [`blocking`] | moves work on large inputs to a blocking thread | |
//! | [`file_watch`] | decides when watched files have changed | |
//! | [`byte_budget`] | limits the bytes that concurrent tasks hold together | |
//! | [`backoff`] | delays that double with each retry | |
//! | [`config`] | the settings: structs with defaults, reading and validation | plural, sha256 |
//! | [`message`] | the message with its id, addresses and attachments; parsing; rendering as MIME | |
//! | [`delivery`] | status, outcome, retry policy, the transition function; pure | message |
//! | [`telemetry`] | logs, traces, metrics | message, delivery, rfc3339 |
//! | [`wording`] | numbers, durations and the words of the API, written for people | delivery, plural |
//! | [`problem`] | what needs an operator's attention, as one type: code, severity, subject, next step; incidents, and whether email is going out | wording, delivery, message, rfc3339 |
//! | [`policy`] | validation: what may be sent | message |
//! | [`eml`] | reads emails of RFC 5322: .eml files and MIME emails, with their repairs and their conversion to fields | policy, message |
//! | [`provider_health`] | the health of providers, shared between processes, and the division of account limits | delivery, rfc3339 |
//! | [`outbound`] | parts of outgoing connections: the HTTP client, trusted certificates, the forward proxy | delivery, message, sha256 |
//! | [`credentials`] | OAuth tokens and AWS keys: requests, caches and renews them | outbound, delivery, message |
//! | [`provider`] | the trait `Provider`, capabilities, registry, a folder per adapter | credentials, outbound, eml, message, delivery, rfc3339, sha256, blocking |
//! | [`content_store`] | the object store for the bodies of emails: encryption, uploads, reads, its check | credentials, outbound, delivery, message, problem |
//! | [`store`] | the tables in Postgres: the queue of messages, events, suppressions, webhooks, the audit log, sessions, statistics, the cluster | content_store, message, delivery, provider_health, problem, rfc3339, sha256, blocking, backoff |
//! | [`suppression_csv`] | the suppression list as CSV | provider, delivery, message, rfc3339, sha256 |
//! | [`chain`] | failover between providers, circuit breakers, rate, concurrency and daily limits | provider, eml, delivery, message, provider_health, rfc3339, sha256, backoff |
//! | [`checks`] | checks providers and sends test emails, regularly and on request; reports the results | store, chain, provider, policy, delivery, message, provider_health, backoff |
//! | [`dispatcher`] | the claim loop, sending, settling, leases, draining | store, chain, provider, policy, delivery, message, provider_health, problem, backoff |
//! | [`webhooks`] | posts events to the endpoints of clients: signing, retries, allowed addresses | store, outbound, delivery, message, rfc3339, backoff |
//! | [`notice`] | sends notices about problems by email and to a webhook | checks, webhooks, problem, chain, store, provider, provider_health, delivery, message |
//! | [`clients`] | the clients of the settings: keys, certificate names, scopes, rate limits | |
//! | [`intake`] | accepts an email, whichever way it came in: quota, checks, route, idempotency, group commit | dispatcher, chain, store, eml, policy, delivery, message, problem, plural, sha256, blocking, byte_budget, backoff |
//! | [`status`] | finds a message by its ID or an alias; its history, its recipients, what it waits for | intake, store, delivery, message, provider_health, rfc3339, plural |
//! | [`net`] | parts of servers: the accept loop, TLS certificates that are reloaded, the memory of requests and answers, HTTP/1.1, the wire format of SMTP | problem, sha256, file_watch, byte_budget |
//! | [`readiness`] | what the readiness of a process depends on, and its problems in words | |
//! | [`operator`] | what operators can do: retry, cancel, erase, modes, suppressions, webhooks; the audit rule; the list of problems | notice, net, checks, status, intake, provider, suppression_csv, store, eml, policy, delivery, message, provider_health, problem, readiness, wording, rfc3339, plural, blocking |
//! | [`alerts`] | decides when a notice is due; one process sends them for all | operator, notice, readiness, store, problem, message, backoff |
//! | [`contract`] | conversion between protobuf and domain types; requests as JSON, also in the form of Resend's API | status, intake, store, eml, policy, delivery, message, provider_health, problem |
//! | [`refusal`] | why a request to send is refused: the reasons and messages that all ways in share | operator, net, intake, clients, policy, message, plural |
//! | [`api`] | the server for gRPC and JSON over HTTP: connections, authentication, services, status codes | refusal, operator, status, contract, readiness, net, intake, clients, provider, suppression_csv, store, policy, delivery, message, provider_health, problem, plural, sha256, blocking, backoff |
//! | [`submission`] | the SMTP server: sessions, logins, limits, replies | refusal, net, intake, clients, policy, message |
//! | [`sql_intake`] | accepts emails that callers send by a SQL function in their own databases | contract, intake, store, message, problem, sha256 |
//! | [`console`] | the operator's web pages: sessions, charts, the preview of emails | operator, net, status, clients, policy, readiness, store, provider_health, delivery, message, problem, wording, rfc3339, sha256 |
//! | [`web`] | the HTTP port for metrics, health checks, the list of problems and the console | net, readiness, console, operator, problem |
//! | [`event_receiver`] | the HTTP port to which providers post delivery events; it faces the internet | net, store, provider, delivery, byte_budget |
//! | [`sandbox`] | a private Postgres, and HTTP and SMTP test providers that can simulate faults | net, rfc3339, plural, backoff |
//! | [`app`] | assembles the service; startup and shutdown order | alerts, notice, content_store, net, checks, operator, clients, status, readiness, message, delivery, policy, store, provider, outbound, provider_health, chain, dispatcher, webhooks, intake, api, submission, sql_intake, console, web, event_receiver, problem, sha256, file_watch, backoff |
//! | [`bench`] | load tests, baselines with SQL of their own, the table of results | app, sql_intake, sandbox, message, delivery, store, provider, provider_health, rfc3339, plural |
//! | [`cli`] | the commands and their output | contract, app, sql_intake, web, sandbox, bench, suppression_csv, provider, provider_health, eml, policy, delivery, message, problem, wording, rfc3339, plural, backoff |
//!
//! [`bench`]: mod@bench

// An unused dependency costs build time. Tests have their own dependencies, so they are excluded.
#![cfg_attr(not(test), warn(unused_crate_dependencies))]
#![cfg_attr(not(test), warn(unreachable_pub))]

// Used only by `main.rs`.
use git_version as _;
use mimalloc as _;

pub mod alerts;
pub mod api;
pub mod app;
mod backoff;
pub mod bench;
mod blocking;
mod byte_budget;
pub mod chain;
pub mod checks;
pub mod cli;
pub mod clients;
pub mod config;
mod console;
pub mod content_store;
mod contract;
mod credentials;
pub mod delivery;
pub mod dispatcher;
pub mod eml;
mod event_receiver;
mod file_watch;
pub mod intake;
pub mod message;
pub mod net;
pub mod notice;
pub mod operator;
mod outbound;
mod plural;
pub mod policy;
pub mod problem;
pub mod provider;
pub mod provider_health;
pub mod readiness;
mod refusal;
mod rfc3339;
pub mod sandbox;
mod sha256;
pub mod sql_intake;
pub mod status;
pub mod store;
pub mod submission;
mod suppression_csv;
pub mod telemetry;
mod web;
mod webhooks;
mod wording;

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
