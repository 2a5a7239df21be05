//! What operators can do: list and read messages; retry, resend, cancel and erase them; set the modes of providers and lanes;
//! test providers; manage suppressions and failed webhooks. gRPC and the console both call it, so they have the same rules and the same
//! audit log. They check the scope of the client themselves.
//!
//! To add an action:
//!
//! 1. Write a method of [`Operator`] that takes an [`Actor`](crate::store::Actor) and domain types. The head of
//!    `audit/mod.rs` says how it is recorded. Text that needs validation is read in `input.rs`.
//! 2. Call it from `api/operator_service/`, from a page in `console/pages/`, or from both.

mod alert_tests;
mod audit;
mod availability;
mod bulk_actions;
mod chain_effects;
mod deliveries;
mod error;
pub(crate) mod input;
mod messages;
mod modes;
mod problems;
mod provider_tests;
mod providers;
mod resend;
mod suppressed_recipients;
mod suppressions;
mod webhooks;

use std::{sync::Arc, time::Duration};

use crate::{
    checks::Checker,
    config::{Reloadable, Settings},
    intake::Intake,
    net::MemoryBudget,
    notice::NoticeSender,
    provider::ProviderLists,
    readiness::SharedProcessState,
    status::StatusLookup,
    store::{BacklogCache, Notifier, Store},
};
pub(crate) use availability::{Availability, ProviderView};
pub(crate) use bulk_actions::{BulkCounts, BulkRequest, NotRetryable, Selection};
pub(crate) use chain_effects::{Fallback, Traffic};
pub(crate) use deliveries::{Deliveries, DeliveryFigure};
pub(crate) use error::Error;
pub(crate) use messages::{Content, FilterText};
pub(crate) use modes::LaneName;
pub(crate) use problems::database_problem;
pub(crate) use provider_tests::ProviderTest;
pub(crate) use providers::ProviderSummary;
pub(crate) use resend::{
    BulkResendPage, BulkResendRequest, ResendPlan, ResendRefusal, ResendRequest, Resent, resending_clients,
};
pub(crate) use suppressed_recipients::SuppressedOnRetry;
pub(crate) use suppressions::{AddressRemoval, EntryRemoval, ImportRequest, RemovedAddress};

/// The page size if the request names none.
const PAGE: usize = 50;

/// The most entries of a page. That many of the largest entries stay below the 4 MB that gRPC clients accept.
pub(crate) const PAGE_LIMIT: usize = 1_000;

/// Carries out the requests of operators. Cheap to clone.
#[derive(Clone)]
pub struct Operator {
    /// Also for reads that have no rule, such as counts.
    pub(crate) store: Store,
    pub(crate) statuses: StatusLookup,
    /// Counts the unfinished messages, for calls and pages alike.
    pub(crate) backlog: BacklogCache,
    intake: Intake,
    provider_lists: Reloadable<ProviderLists>,
    notifier: Notifier,
    memory: MemoryBudget,
    settings: Reloadable<Settings>,
    /// Set if this process sends.
    checker: Option<Checker>,
    notice_sender: Option<NoticeSender>,
    process: SharedProcessState,
    resolved_demotions: problems::ResolvedDemotions,
    read_failures: problems::ReadFailureLog,
    /// The longest time that a retried message may wait (`retry.longest_wait`).
    longest_wait: Duration,
}

/// A part of a list.
pub(crate) struct ListPage<T> {
    pub entries: Vec<T>,
    /// Continues the list; `None` at its end.
    pub next_token: Option<String>,
}

impl Operator {
    /// `provider_lists` are the suppression lists that providers keep. `notifier` tells dispatchers about changes.
    /// Content that is read counts against `memory`.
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
            backlog: BacklogCache::new(store.outbox.clone()),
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
            resolved_demotions: problems::ResolvedDemotions::default(),
            read_failures: problems::ReadFailureLog::default(),
        }
    }

    /// Lets it test the providers of this process itself. Without a checker it asks the processes that send.
    pub fn with_checker(self, checker: Option<Checker>) -> Self {
        Self { checker, ..self }
    }

    /// Lets it list the problems that the readiness of this process shows.
    pub fn with_process_state(self, process: SharedProcessState) -> Self {
        Self { process, ..self }
    }

    fn settings(&self) -> Arc<Settings> {
        self.settings.get()
    }
}

impl<T> ListPage<T> {
    /// Takes up to `limit + 1` entries: one more tells whether there is another page.
    fn new(mut entries: Vec<T>, limit: usize, token: fn(&T) -> String) -> Self {
        let has_more = entries.len() > limit;
        entries.truncate(limit);
        Self { next_token: entries.last().filter(|_| has_more).map(token), entries }
    }
}

fn page_limit(page_size: Option<usize>) -> usize {
    page_size.unwrap_or(PAGE).min(PAGE_LIMIT)
}
