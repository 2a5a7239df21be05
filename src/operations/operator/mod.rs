//! Implements the actions of operators. They can list and read messages; retry, resend, cancel, confirm and erase
//! them; turn providers on and off; pause and resume lanes; test providers; manage suppressions and failed webhooks. gRPC and the
//! console both call this module, so they share its rules and its audit log. gRPC and the console each check the
//! caller's permission scopes before they call it.
//!
//! To add an action:
//!
//! 1. Write a method of [`Operator`] that takes an [`Actor`](postrider_store::Actor) and domain types. The module docs
//!    of `audit/mod.rs` say how to record it. Text that needs validation is parsed in `input.rs`.
//! 2. Call it from `server/api/operator_service/`, from a page in `console/pages/`, or from both.

mod alert_tests;
mod audit;
mod bulk_actions;
mod confirmations;
mod deliveries;
mod erasure;
mod error;
mod export;
pub mod input;
mod messages;
mod modes;
mod not_arrived;
mod preview;
mod problems;
mod provider_tests;
mod provider_usage;
mod providers;
mod resend;
mod resend_refusal;
mod restored;
mod selection;
mod suppressed_recipients;
mod suppressions;
pub mod way;
mod webhooks;

use std::{sync::Arc, time::Duration};

use postrider_config::{Reloadable, Settings};
use postrider_intake::Intake;
use postrider_monitoring::readiness::SharedProcessState;
use postrider_net::MemoryBudget;
use postrider_provider::ProviderLists;
use postrider_store::{BacklogCache, Notifier, Store};

use crate::{
    checks::Checker,
    notice::NoticeSender,
    problems::{DemotionSearches, ReadFailureLog},
    status::StatusLookup,
};
pub use bulk_actions::{BulkCounts, BulkRequest, SkippedMessage};
pub use confirmations::{MAX_NOTE_CHARS, is_confirmed_by_filter, read_note};
pub(crate) use deliveries::ReportingProviders;
pub use deliveries::{Deliveries, DeliveryFigure};
pub use erasure::{ErasePosition, EraseRequest, Erased, ErasedPage, PersonHash};
pub use error::Error;
pub use export::{ExportPage, ExportPosition, INCOMPLETE_EXPORT, csv_file};
pub use messages::MessageContent;
pub use modes::LaneName;
pub use not_arrived::NotArrivedCounts;
pub use preview::{MAX_LISTED_MESSAGES, left_for_next_time};
pub use provider_tests::ProviderTest;
pub use provider_usage::{BackupForecast, ProviderUsage};
pub use resend::{
    BulkResendPage, BulkResendRequest, InPlaceOf, MAX_LISTED_RECIPIENTS, ResendPlan, ResendRequest, ResendResult,
    ResendStep, ResentRecipient, SkippedRecipient, resending_clients,
};
pub use resend_refusal::ResendRefusal;
pub use selection::Selection;
pub use suppressed_recipients::SuppressedOnRetry;
pub use suppressions::{AddressRemoval, EntryRemoval, ImportRequest, RemovedAddress};

const DEFAULT_PAGE_SIZE: usize = 50;

/// The maximum page size. Even with the largest entries, a page stays below the 4 MB that gRPC clients accept.
pub const MAX_PAGE_SIZE: usize = 1_000;

/// Carries out the requests of operators. Cheap to clone.
#[derive(Clone)]
pub struct Operator {
    /// Callers also use the store directly, for reads that need no validation or audit entry, such as counts.
    pub store: Store,
    pub statuses: StatusLookup,
    /// The cached counts of unfinished messages, shared by gRPC calls and console pages.
    pub backlog: BacklogCache,
    intake: Intake,
    provider_lists: Reloadable<ProviderLists>,
    notifier: Notifier,
    memory: MemoryBudget,
    settings: Reloadable<Settings>,
    /// Set only if this process has the dispatch role.
    checker: Option<Checker>,
    notice_sender: Option<NoticeSender>,
    process: SharedProcessState,
    /// Remembers which ended demotions have left emails to send again.
    demotion_searches: DemotionSearches,
    not_arrived: not_arrived::CountCache,
    /// Logs why the list of problems could not be read, at most once a minute.
    read_failures: ReadFailureLog,
    /// The longest time that a retried message may wait (`retry.longest_wait`).
    longest_wait: Duration,
}

/// One page of a paginated list.
pub struct ListPage<T> {
    pub entries: Vec<T>,
    /// The token for the next page; `None` on the last page.
    pub next_token: Option<String>,
}

impl Operator {
    /// `provider_lists` are the suppression lists that providers keep. `notifier` tells dispatchers about changes.
    /// Email content that operators read counts against the budget `memory`.
    pub fn new(
        settings: &Reloadable<Settings>,
        store: Store,
        statuses: StatusLookup,
        intake: Intake,
        provider_lists: Reloadable<ProviderLists>,
        notifier: Notifier,
        memory: MemoryBudget,
    ) -> Self {
        Self {
            backlog: BacklogCache::new(store.outbox.clone(), settings.get().retention.finished),
            store,
            statuses,
            intake,
            provider_lists,
            notifier,
            memory,
            longest_wait: settings.get().retry.longest_wait,
            settings: settings.clone(),
            checker: None,
            notice_sender: None,
            process: SharedProcessState::default(),
            demotion_searches: DemotionSearches::default(),
            not_arrived: not_arrived::CountCache::default(),
            read_failures: ReadFailureLog::default(),
        }
    }

    /// Sets the checker that tests this process's providers. Without one, tests are passed to a dispatcher process.
    pub fn with_checker(self, checker: Option<Checker>) -> Self {
        Self { checker, ..self }
    }

    /// Sets the process state, so that the list of problems includes a database outage that this process's readiness
    /// check has found.
    pub fn with_process_state(self, process: SharedProcessState) -> Self {
        Self { process, ..self }
    }

    pub fn settings(&self) -> Arc<Settings> {
        self.settings.get()
    }
}

impl<T> ListPage<T> {
    /// Builds a page from up to `limit + 1` entries. The extra entry shows that there is another page.
    fn new(mut entries: Vec<T>, limit: usize, token: fn(&T) -> String) -> Self {
        let has_more = entries.len() > limit;
        entries.truncate(limit);
        let next_token = if has_more { entries.last().map(token) } else { None };
        Self { entries, next_token }
    }
}

fn page_limit(page_size: Option<usize>) -> usize {
    page_size.unwrap_or(DEFAULT_PAGE_SIZE).min(MAX_PAGE_SIZE)
}
