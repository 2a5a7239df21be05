//! Builds the list of problems that need an operator's attention. The console, the API, `/problems` and the alerts all
//! show it.
//!
//! It takes three steps, in one direction:
//!
//! 1. [`facts`] reads the state of the processes, providers and lanes.
//! 2. [`judgment`] decides once whether each chain sends.
//! 3. The other modules word that judgment. Each makes whole problems, and none looks at the list. A topic that no
//!    chain affects, such as complaints, reads its own facts.
//!
//! To add a problem, give it a [code](postrider_monitoring::problem::ProblemCode), and word it in the module for its
//! topic. If only one process can see the problem, detect it in a
//! [`ProblemSource`](postrider_monitoring::problem::ProblemSource) instead. Make it critical only if email is being
//! refused or lost, or waits, at present: a single message or a past failure must not page anybody. If it replaces
//! another problem, add the pair to `Problem::replacement`. The fields of [`Problem`] say how to word it.

mod alert_channels;
mod backups;
mod chains;
mod complaints;
mod demotions;
mod diagnosis;
mod effects;
mod facts;
mod judgment;
mod lanes;
mod messages;
mod plan_limits;
mod process;
mod providers;
mod refusals;
mod removed_clients;
mod restored;
mod suppressions;
#[cfg(test)]
mod tests;
mod waits;

use std::{collections::HashSet, num::NonZeroU32, sync::Arc, time::Duration};

use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use postrider_config::{ProviderKind, Settings};
use postrider_email::filter::ValueKind;
use postrider_monitoring::{
    problem::{AffectedMessages, Problem, RELOAD, Situation, without_replaced},
    readiness::{DatabaseState, ProcessState},
};
use postrider_primitives::rfc3339;
use postrider_store::{BacklogCache, DeliveryFilter, FaultKind, Filter, LastProvider, Store, StoreError};
use time::OffsetDateTime;
use tokio::time::timeout;

use crate::{notice::Channel, status::StatusLookup};
pub(crate) use demotions::DemotionSearches;
pub use diagnosis::check_advice;
pub use facts::ChainFacts;
use facts::{Counts, Facts};
use judgment::Judgment;
pub use process::database_problem;
pub use providers::{PROVIDER_CODES, of_provider};
use waits::WaitNotes;

/// The database counts as unavailable if it does not answer the first query in this time.
const FIRST_QUERY_TIMEOUT: Duration = Duration::from_secs(4);

/// The time limit for all other queries together. Problems found before it expires are still listed.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// How many clients or domains a problem lists by name. For the rest, it gives only their number.
const MAX_NAMES: usize = 5;

/// Logs why the list could not be read, at most once a minute. Clones share the limit.
#[derive(Clone)]
pub(crate) struct ReadFailureLog(Arc<DefaultDirectRateLimiter>);

/// What one search for problems needs.
pub(crate) struct ProblemFinder<'a> {
    pub store: &'a Store,
    pub statuses: &'a StatusLookup,
    pub backlog: &'a BacklogCache,
    pub settings: Arc<Settings>,
    /// What this process's readiness check has found.
    pub process: Option<ProcessState>,
    /// The channels on which this process sends notices.
    pub channels: Vec<Channel>,
    pub demotion_searches: &'a DemotionSearches,
    pub read_failures: &'a ReadFailureLog,
}

/// The result of one search. A page that shows several of its parts agrees with itself.
pub struct Findings {
    /// The critical ones first, and then causes before their effects. A failure to read the list is a problem too.
    pub problems: Vec<Problem>,
    /// Whether email is going out.
    pub situation: Situation,
    /// `None` if they could not be read.
    pub facts: Option<ChainFacts>,
}

impl ProblemFinder<'_> {
    pub(crate) async fn find(&self) -> Findings {
        let of_database = self.of_database();
        let mut facts = Facts::new(self.settings.clone(), self.store.outbox.clock().now(), of_database.is_some());
        let mut problems = Vec::from_iter(of_database);
        let result = Box::pin(self.read(&mut facts, &mut problems)).await;
        // The database monitor has logged a fault that it knows of, and that fault is listed.
        if let Err((problem, error)) = result
            && !facts.has_database_fault
        {
            self.read_failures.log(&error);
            problems.push(*problem);
        }

        let judgment = Judgment::new(&facts);
        problems.extend(word(&judgment));
        let problems = list(problems, &self.settings);
        let situation = Situation::new(&problems, judgment.routes());
        Findings { problems, situation, facts: facts.into_chain_facts() }
    }

    fn of_database(&self) -> Option<Problem> {
        let process = self.process?;
        let problem = database_problem(process.readiness.database, process.database_since)?;
        let is_read_only = process.readiness.database == DatabaseState::ReadOnly;
        Some(if is_read_only {
            process::with_missing_servers(problem, &self.store.database.missing_servers())
        } else {
            problem
        })
    }

    /// Reads the facts, and then the topics that no chain affects. On failure, returns a problem that says why the list
    /// is incomplete, and the error text for the log.
    async fn read(&self, facts: &mut Facts, problems: &mut Vec<Problem>) -> Result<(), (Box<Problem>, String)> {
        let dispatchers = match timeout(FIRST_QUERY_TIMEOUT, self.store.cluster.dispatchers()).await {
            Ok(result) => result.map_err(|error| (error.database_fault(), error.to_string())),
            Err(_) => {
                Err((Some(FaultKind::TimedOut), format!("the database did not answer within {FIRST_QUERY_TIMEOUT:?}")))
            }
        };
        facts.dispatchers = match dispatchers {
            Ok(dispatchers) => dispatchers,
            Err((fault, error)) => {
                let is_unexplained = fault == Some(FaultKind::TimedOut) && !facts.has_database_fault;
                let is_locked = is_unexplained && self.store.database.has_locked_table().await;
                let state = if is_locked { DatabaseState::Locked } else { DatabaseState::Unreachable };
                return Err((Box::new(process::problem_for_state(state)), error));
            }
        };

        let rest = async {
            // This is cheap, and so is listed even if the counts take too long.
            problems.extend(self.store.webhooks.count_failed(None).await?.as_ref().map(messages::failed_webhooks));
            facts.read(self).await?;
            self.read_other_topics(facts, problems).await
        };
        let (cause, error) = match timeout(READ_TIMEOUT, rest).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(error)) => ("A query has failed.", error.to_string()),
            Err(_) => ("The database took too long.", format!("the queries took longer than {READ_TIMEOUT:?}")),
        };
        Err((Box::new(process::list_incomplete(cause)), error))
    }

    async fn read_other_topics(&self, facts: &Facts, problems: &mut Vec<Problem>) -> Result<(), StoreError> {
        let store = self.store;
        if let Some(Counts { backlog, last_hour, .. }) = &facts.counts {
            problems.extend(restored::find(store, backlog).await?);
            problems.extend(messages::find(store, &self.settings, facts.now, backlog, last_hour).await?);
            problems.extend(providers::many_bounces(store, last_hour).await?);
        }
        problems.extend(complaints::find(store).await?);
        problems.extend(suppressions::find(store).await?);
        problems.extend(alert_channels::find(store, &self.channels).await?);
        problems.extend(demotions::ended(store, self.demotion_searches, facts).await?);
        problems.extend(refusals::find(store.outbox.refused_emails(), facts.now).await?);
        Ok(())
    }
}

impl Default for ReadFailureLog {
    fn default() -> Self {
        Self(Arc::new(RateLimiter::direct(Quota::per_minute(NonZeroU32::MIN))))
    }
}

impl ReadFailureLog {
    fn log(&self, error: &str) {
        if self.0.check().is_ok() {
            tracing::warn!(error, "the list of problems could not be read completely");
        }
    }
}

/// The third step: the problems of the processes, chains, providers and lanes.
fn word(judgment: &Judgment<'_>) -> Vec<Problem> {
    let facts = judgment.facts;
    let notes = WaitNotes::new(judgment);
    let mut problems = process::find(facts);
    problems.extend(chains::find(judgment, &notes));
    problems.extend(providers::find(judgment, &notes));
    problems.extend(plan_limits::find(judgment, &notes));
    problems.extend(demotions::current(judgment, &notes));
    problems.extend(facts.providers.iter().filter_map(demotions::refused_events));
    problems.extend(demotions::missing_events(facts));
    problems.extend(backups::find(facts));
    problems.extend(lanes::find(judgment, &notes));
    problems.extend(removed_clients::find(facts));
    problems
}

/// Sorts the problems, and leaves out those that add nothing. Settings are named as this process has got them.
fn list(mut problems: Vec<Problem>, settings: &Settings) -> Vec<Problem> {
    problems.sort_by_key(|problem| (problem.severity, problem.code));
    let mut keys = HashSet::new();
    problems.retain(|problem| keys.insert(problem.key()));
    for problem in &mut problems {
        problem.next_step.name_variables(|path| settings.variables.describe(path));
    }
    without_replaced(&problems)
}

/// The first few names, and the number of the others.
fn some_names<'a>(mut all: impl Iterator<Item = &'a str>) -> String {
    let names = all.by_ref().take(MAX_NAMES).collect::<Vec<_>>().join(", ");
    match all.count() {
        0 => names,
        others => format!("{names} and {others} more"),
    }
}

/// The action for emails that a provider has not taken. A mapping that fails looks the same, so it names that too.
fn correct_rejection(settings: &Settings, provider: &str) -> String {
    let kind = settings.providers.get(provider).map(|provider| &provider.kind);
    if matches!(kind, Some(ProviderKind::Http(http)) if http.mapping.is_some()) {
        format!("Correct `providers.{provider}.mapping`, or whatever else the history of the emails names")
    } else {
        "Correct what the replies in the history of the emails name".to_owned()
    }
}

/// Selects the emails with a recipient who has this result at this provider.
fn with_delivery(provider: &str, delivery: DeliveryFilter) -> Filter {
    Filter { provider: Some(LastProvider::named(provider)), delivery: Some(delivery), ..Filter::default() }
}

/// The command that selects these messages, in backticks.
fn command(verb: &str, messages: &AffectedMessages) -> String {
    let options = messages.filter.conditions().filter_map(|(condition, value)| {
        let option = condition.option?;
        if matches!(condition.kind, ValueKind::Flag) {
            return Some(format!(" {option}"));
        }
        // A shell would not pass on the provider `(none)`.
        let quote = if value.starts_with('(') { "'" } else { "" };
        Some(format!(" {option} {quote}{value}{quote}"))
    });
    format!("`postrider {verb}{}`", String::from_iter(options))
}

/// Formats a time for a command or a key.
fn filter_time(time: OffsetDateTime) -> String {
    rfc3339::milliseconds(time).unwrap_or_default()
}
