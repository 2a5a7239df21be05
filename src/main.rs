//! Postrider sends transactional email for other services.
//!
//! `SendEmail` returns once the message is committed to the outbox in Postgres. A dispatcher claims the message, tries
//! the providers of its chain in order, and writes the outcome of each attempt back.
//!
//! # Crates
//!
//! This package is only the program. Each folder of `src` is a crate, such as `postrider-store` in `src/store`. An
//! email passes through these, in this order:
//!
//! | crate | job |
//! | --- | --- |
//! | `server` | the ways in: gRPC, HTTP and SMTP; also the ports for providers' events and for operators |
//! | `sql_intake` | the way in by a SQL function in the caller's database |
//! | `intake` | accepts an email: quota, checks, route, idempotency, group commit |
//! | `store` | the outbox and all other tables in Postgres, and the optional object store for bodies |
//! | `dispatch` | claims due messages, offers each to its chain, and writes the outcome back |
//! | `chain` | the tower service that tries providers in order, with circuit breakers and limits |
//! | `provider` | an adapter for each kind of provider |
//! | `operations` | what became of an email: status, webhooks, problems, alerts, and what operators can do |
//!
//! These stand above them:
//!
//! | crate | job |
//! | --- | --- |
//! | `console` | the web pages for operators |
//! | `cli` | the commands and their output |
//! | `app` | starts and stops the parts of a process in order |
//! | `devtools` | the sandbox and the benchmark, which only `dev`, `demo` and `bench` use |
//!
//! And all build on these:
//!
//! | crate | job |
//! | --- | --- |
//! | `email` | the message, MIME, validation, and the rules of retries; no input or output |
//! | `shared_health` | what processes share about each provider's health, and the rules of demotion |
//! | `net` | listeners, the HTTP client, TLS, proxies, OAuth |
//! | `monitoring` | logs, traces, metrics, and the type of a problem |
//! | `config` | the settings, with their defaults and checks |
//! | `proto` | the code that is generated from the proto files |
//! | `primitives` | building blocks that know nothing about email |
//!
//! `docs/architecture.md` follows one email through the files, and lists the invariants.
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
//! - **repair:** a change that makes an email deliverable. The history lists each.
//! - **draft:** an email, or a part of one, that is not validated yet.
//! - **head, body:** the two parts of stored content. The head has all that statements search. A *packed* body is
//!   compressed or in the content store.
//! - **alias:** a further ID of a message: that of a duplicate request by SQL.
//! - **claim:** to take due messages from the outbox for sending, under a lease.
//! - **lease:** the exclusive right to send one message, or to do one job, for a limited time. Its holder renews it.
//! - **release:** to give up the lease of a message without calling a provider, so that the message waits again.
//!   An operator's release is something else: it ends the hold on the messages of a restored database.
//! - **settle:** to write the result of a round to the outbox, which ends the lease. A result is *late* if the lease
//!   was lost before.
//! - **reclaim:** to decide about a due message that cannot simply be claimed: its lease has expired, its time is over,
//!   or it was canceled. The history records the reclaim of an expired lease, under the released name `TAKEOVER`.
//! - **send slot:** one of the messages that a process may send concurrently.
//! - **express path:** storing a message already claimed, and sending it from memory. A message takes it if this
//!   process has a free send slot, and no message has waited in its lane for 50 ms.
//! - **offer:** to give a message to its chain, or recipients to a provider.
//! - **open recipient:** a recipient that is neither accepted nor finally rejected.
//! - **outcome:** the result of one attempt: a verdict for each recipient, and a signal.
//! - **verdict:** the outcome for one recipient, with its class. `Declined` is the class `UNFIT_HERE`.
//! - **signal:** what an attempt says about the provider's health. It drives the circuit breaker and cooldowns.
//! - **set aside:** a provider that has refused a message, and is left out of its rounds while another may send it.
//! - **block reason:** why no provider that could send a message is available, or which demotions keep it from them.
//!   *Blocked messages* with the same reason wait together.
//! - **blocked recipient:** one whose email bounced because the receiver blocks the provider, and not because of the
//!   address.
//! - **check:** a test of a provider that sends no email, or a test of the content store.
//! - **rehearsal:** asking the chain whether another provider would have taken an email that was sent.
//! - **first provider:** the provider in a chain's first position; if several share it, the heaviest.
//! - **stand-in:** an acceptance by another provider than the one that order and weights chose for the message. The
//!   statistics count it under the released name `taken_over`.
//! - **reroute:** an email that one provider refuses or defers at its first attempt, and another then takes. Many of
//!   them raise a warning.
//! - **witness:** a receiver whose failed emails count against a provider: a registrable domain, or a public mailbox
//!   provider.
//! - **known domain:** a recipient domain that has taken an email in time.
//! - **copy, first message:** a separate message that sends a stored email again, and the message that it is made from.
//! - **possible copy:** an attempt that may have sent its message, without a clear yes. It is no separate message.
//! - **held back:** a provider that has had possible copies of a message, while it must not be asked about it again.
//! - **sign of recovery:** an accepted email, a check that passes again, or a repair. It shortens a hold-back.
//! - **tally:** the number of messages in each status, kept as rows of changes that are added up in the background.

use std::{env, process::ExitCode};

use git_version::git_version;
use mimalloc::MiMalloc;

/// mimalloc is used because each message makes many small allocations on several threads, which the system's allocator
/// handles slowly.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// The commit that is being built: `BUILD_COMMIT` if it is set, else the commit of the Git checkout. Empty if it is
/// unknown.
///
/// It is read here so that a new commit rebuilds only this file.
fn commit() -> &'static str {
    let checkout_commit = git_version!(args = ["--always", "--abbrev=40", "--exclude=*"], fallback = "");
    let build_commit = option_env!("BUILD_COMMIT").filter(|commit| !commit.is_empty());
    // Outside a checkout, Git answers for a repository that the sources happen to be in.
    build_commit.unwrap_or(if env!("IS_CHECKOUT") == "true" { checkout_commit } else { "" })
}

fn main() -> ExitCode {
    // mimalloc asks for transparent huge pages. With them, a page of 2 MiB is resident as long as any part of it is in
    // use, and the process takes far more memory than its requests do. A kernel that refuses this changes nothing else.
    #[cfg(target_os = "linux")]
    rustix::thread::disable_transparent_huge_pages(true).ok();
    // All TLS uses this implementation. Installing it fails only if another is installed already, which nothing here
    // does.
    if postrider_config::crypto_provider().install_default().is_err() {
        return ExitCode::FAILURE;
    }
    postrider_monitoring::telemetry::version::set_commit(commit());
    postrider_cli::run(env::args_os().collect())
}
