//! Builds the list of problems that need an operator's attention. The console, the API, `/problems` and the alerts all
//! show it.
//!
//! To add a problem, give it a [`ProblemCode`], and detect it in the submodule for its topic. If only one process can
//! see the problem, detect it in a [`ProblemSource`](postrider_monitoring::problem::ProblemSource) instead. Make it
//! critical only if email is being refused or lost, or waits, at present: a single message or a past failure must
//! not page anybody. If it replaces another problem, add the pair to `Problem::replacement`. The fields of [`Problem`]
//! say how to word it.

mod alert_channels;
mod backups;
mod chains;
mod complaints;
mod demotions;
mod diagnosis;
mod effects;
mod lanes;
mod messages;
mod plan_limits;
mod process;
mod providers;
mod refusals;
mod rejections;
mod stalls;
mod suppressions;
mod waits;

use std::{
    collections::{BTreeSet, HashSet},
    num::NonZeroU32,
    sync::Arc,
    time::Duration,
};

use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use postrider_config::{ProviderKind, Settings};
use postrider_monitoring::{
    problem::{AffectedMessages, Problem, ProblemCode, RELOAD, Route, Situation, merge, without_replaced},
    readiness::DatabaseState,
    telemetry::log,
};
use postrider_primitives::{boxed, rfc3339};
use postrider_shared_health::DemotionScope;
use postrider_store::{Backlog, DeliveryFilter, Dispatchers, FaultKind, Filter, LaneDue, LastProvider, Statistics};
use time::OffsetDateTime;
use tokio::time::timeout;

use crate::{
    operator::{Error, Operator},
    providers::{BackupCoverage, ProviderView},
    routes::ChainRoute,
};
pub(crate) use demotions::DemotionSearches;
pub use diagnosis::check_advice;
pub use process::database_problem;
pub use providers::{PROVIDER_CODES, of_provider};
use waits::WaitingEmails;

/// The database counts as unavailable if it does not answer the first query in this time.
const FIRST_QUERY_TIMEOUT: Duration = Duration::from_secs(4);

/// The time limit for all other queries together. Problems found before it expires are still listed.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// How many clients or domains a problem lists by name. For the rest, it gives only their number.
const MAX_NAMES: usize = 5;

/// An error that keeps the text of a store error for the log. `operator::Error` is not used, because it drops that text
/// to hide it from callers.
type ReadError = Box<dyn std::error::Error + Send + Sync>;

/// Logs why the list could not be read, at most once a minute. Clones share the limit.
#[derive(Clone)]
pub(crate) struct ReadFailureLog(Arc<DefaultDirectRateLimiter>);

/// The state that is read once and shared by the functions that find problems.
struct Snapshot {
    now: OffsetDateTime,
    /// Sorted by name, since not every process knows the order of the chains.
    providers: Vec<ProviderView>,
    /// See [`plan_limits::paced_by_hour`].
    paced_by_hour: BTreeSet<String>,
    /// Sorted with the paused lanes first.
    lanes: Vec<LaneDue>,
    has_dispatcher: bool,
    has_database_fault: bool,
    /// The chains whose emails wait, although the state of their providers does not show it.
    stalled: BTreeSet<String>,
    settings: Arc<Settings>,
}

/// The state of the chains, as the search for problems has read it.
pub struct ChainFacts {
    /// In the order of their chains.
    pub providers: Vec<ProviderView>,
    pub coverage: Vec<BackupCoverage>,
    pub lanes: Vec<LaneDue>,
    pub last_hour: Statistics,
    pub backlog: Arc<Backlog>,
    waiting: Vec<WaitingEmails>,
}

impl Operator {
    /// All problems of the cluster: the critical ones first, and then causes before their effects.
    ///
    /// A failure to read the list is reported as a problem too: see [`ProblemCode::makes_list_incomplete`].
    #[boxed]
    pub async fn problems(&self) -> Vec<Problem> {
        self.list_problems().await.0
    }

    /// The problems, and whether email is going out.
    #[boxed]
    pub async fn problems_and_situation(&self) -> (Vec<Problem>, Situation) {
        let (problems, facts) = self.list_problems().await;
        let situation = match facts {
            Some(facts) => self.situation(&problems, &facts),
            None => Situation::new(&problems, Vec::new()),
        };
        (problems, situation)
    }

    /// The problems, and the facts from which they were found. A page that shows both then agrees with itself.
    #[boxed]
    pub async fn problems_and_facts(&self) -> Result<(Vec<Problem>, ChainFacts), Error> {
        let (problems, facts) = self.list_problems().await;
        if let Some(facts) = facts {
            return Ok((problems, facts));
        }
        // The list is incomplete, and says so.
        let providers = self.provider_views().await?;
        let coverage = self.coverage_of(&providers).await?;
        let lanes = lanes::sorted(self.store.outbox.list_lanes().await?);
        let last_hour = self.store.statistics.read(1).await?;
        let backlog = self.backlog.get().await?;
        Ok((problems, ChainFacts { providers, coverage, lanes, last_hour, backlog, waiting: Vec::new() }))
    }

    /// Judges whether email is going out. `problems` must be the whole list.
    pub fn situation(&self, problems: &[Problem], facts: &ChainFacts) -> Situation {
        let settings = self.settings();
        let routes = ChainRoute::all(&settings, &facts.providers).into_iter().map(|route| {
            let waiting = facts.waiting.iter().filter(|emails| emails.chain == route.chain);
            let lanes = waiting.filter_map(|emails| facts.lanes.iter().find(|due| due.lane.id == emails.lane));
            Route {
                chain: route.chain.to_owned(),
                providers: route.views().map(|view| view.provider.name.clone()).collect(),
                flow: route.flow(&DemotionScope::default()),
                waiting: lanes.map(|due| due.lane.priority).collect(),
            }
        });
        Situation::new(problems, routes.collect())
    }

    async fn coverage_of(&self, providers: &[ProviderView]) -> Result<Vec<BackupCoverage>, Error> {
        let summaries = Vec::from_iter(providers.iter().map(|view| &view.provider));
        self.backup_coverage(&summaries).await
    }

    async fn list_problems(&self) -> (Vec<Problem>, Option<ChainFacts>) {
        let mut problems: Vec<Problem> = self.process.get().and_then(process::find).into_iter().collect();
        let result = Box::pin(self.read_problems(&mut problems)).await;
        // If the list already has a database problem, the database monitor has logged the outage, so it is not
        // repeated.
        if let Err((read_problem, error)) = &result
            && !has_database_problem(&problems)
        {
            self.read_failures.log(error);
            problems.push(Problem::clone(read_problem));
        }
        problems.sort_by_key(|problem| (problem.severity, problem.code));
        let mut keys = HashSet::new();
        problems.retain(|problem| keys.insert(problem.key()));
        let settings = self.settings();
        for problem in &mut problems {
            problem.next_step.name_variables(|path| settings.variables.describe(path));
        }
        (without_replaced(&problems), result.ok())
    }

    /// Adds the problems found in the database. On failure, returns a problem that says why the list is incomplete, and
    /// the error text for the log.
    async fn read_problems(&self, problems: &mut Vec<Problem>) -> Result<ChainFacts, (Box<Problem>, String)> {
        let dispatchers = match timeout(FIRST_QUERY_TIMEOUT, self.store.cluster.dispatchers()).await {
            Ok(result) => result.map_err(|error| (error.database_fault(), error.to_string())),
            Err(_) => {
                Err((Some(FaultKind::TimedOut), format!("the database did not answer within {FIRST_QUERY_TIMEOUT:?}")))
            }
        };
        let dispatchers = match dispatchers {
            Ok(dispatchers) => dispatchers,
            Err((fault, error)) => {
                let is_unexplained = fault == Some(FaultKind::TimedOut) && !has_database_problem(problems);
                let is_locked = is_unexplained && self.store.database.has_locked_table().await;
                let state = if is_locked { DatabaseState::Locked } else { DatabaseState::Unreachable };
                return Err((Box::new(process::problem_for_state(state)), error));
            }
        };

        let (cause, error) = match timeout(READ_TIMEOUT, self.find_problems(dispatchers, problems)).await {
            Ok(Ok(facts)) => return Ok(facts),
            Ok(Err(error)) => ("A query has failed.", error.to_string()),
            Err(_) => ("The database took too long.", format!("the queries took longer than {READ_TIMEOUT:?}")),
        };
        Err((Box::new(process::list_incomplete(cause)), error))
    }

    /// Runs the fast queries first, so that a slow count does not hide an outage.
    async fn find_problems(
        &self,
        dispatchers: Dispatchers,
        problems: &mut Vec<Problem>,
    ) -> Result<ChainFacts, ReadError> {
        let store = &self.store;
        let mut has_dispatcher = true;
        // Dispatchers cannot record their heartbeats while the database refuses writes, so during a database problem a
        // missing heartbeat does not mean that they have stopped.
        if let Dispatchers::Stopped { since } = dispatchers
            && !has_database_problem(problems)
        {
            has_dispatcher = false;
            problems.push(process::no_dispatcher(since));
        }

        self.add_process_problems(problems).await?;

        let mut providers = self.provider_views().await?;
        providers.sort_by(|one, other| one.provider.name.cmp(&other.provider.name));
        let mut snapshot = Snapshot {
            paced_by_hour: plan_limits::paced_by_hour(self, &providers).await?,
            providers,
            lanes: lanes::sorted(store.outbox.list_lanes().await?),
            now: store.outbox.clock().now(),
            has_dispatcher,
            has_database_fault: self.has_database_fault(),
            stalled: BTreeSet::new(),
            settings: self.settings(),
        };
        self.add_provider_problems(&snapshot, problems).await?;
        let coverage = self.coverage_of(&snapshot.providers).await?;
        problems.extend(backups::find(&snapshot, &coverage));
        problems.extend(store.webhooks.count_failed(None).await?.as_ref().map(messages::failed_webhooks));

        // The statistics of one hour, and the cached counts of waiting and failed messages.
        let last_hour = store.statistics.read(1).await?;
        let backlog = self.backlog.get().await?;
        let waiting = waits::find(self, &backlog).await?;
        problems.extend(plan_limits::find(&snapshot, &backlog, &waiting));
        chains::downgrade_idle(problems, &snapshot, &backlog, &last_hour);
        problems.extend(providers::slow_or_failing_often(&snapshot, &last_hour));
        let mut lanes = lanes::find(&snapshot, &backlog, &last_hour, &waiting);
        stalls::add(&mut snapshot, &backlog, &last_hour, &waiting, problems);
        providers::advise_on_slow(&snapshot, problems);
        if has_dispatcher {
            chains::merge_delayed_lanes(problems, &mut lanes);
        }
        chains::count_waiting(problems, &snapshot, &backlog);
        waits::explain(problems, &snapshot, &waiting);
        problems.extend(lanes);
        problems.extend(messages::find(self, snapshot.now, &backlog, &last_hour).await?);
        problems.extend(providers::many_bounces(self, &last_hour).await?);
        problems.extend(complaints::find(self).await?);
        problems.extend(suppressions::find(self).await?);
        problems.extend(alert_channels::find(self).await?);
        problems.extend(demotions::ended(self, &snapshot).await?);
        problems.extend(refusals::find(store.outbox.refused_emails(), snapshot.now).await?);
        let providers = crate::providers::in_chain_order(snapshot.providers, &snapshot.settings);
        Ok(ChainFacts { providers, coverage, lanes: snapshot.lanes, last_hour, backlog, waiting })
    }

    /// Each process stores the problems that only it can see. `merge` combines those that several processes report.
    async fn add_process_problems(&self, problems: &mut Vec<Problem>) -> Result<(), ReadError> {
        let reports = self.store.cluster.process_reports().await?;
        problems.extend(merge(reports.problems));
        problems.extend(process::reload_failed(reports.reload_failures));
        // Only a process with the role `maintain` deletes unused objects from the content store.
        if reports.without_maintainer_since.is_some() && self.settings().content_store.bucket.is_some() {
            problems.push(process::no_sweeper());
        }
        if !has_database_problem(problems) {
            let now = self.store.outbox.clock().now();
            problems.extend(reports.without_api_since.map(process::no_api));
            problems.extend(reports.without_maintainer_since.and_then(|since| process::no_maintainer(since, now)));
        }
        Ok(())
    }

    /// Adds the problems that follow from the state of the providers.
    async fn add_provider_problems(&self, snapshot: &Snapshot, problems: &mut Vec<Problem>) -> Result<(), ReadError> {
        providers::confirm_refused_processes(snapshot, problems);
        providers::explain_reroutes(self, snapshot, problems).await?;
        problems.extend(chains::find(snapshot));
        problems.extend(demotions::current(snapshot));
        problems.extend(snapshot.providers.iter().filter_map(demotions::refused_events));
        problems.extend(demotions::missing_events(snapshot));
        problems.extend(providers::impaired(snapshot));
        for view in &snapshot.providers {
            problems.extend(providers::lacking_domains(snapshot, view));
        }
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
            log::warn!(error, "the list of problems could not be read completely");
        }
    }
}

impl Snapshot {
    fn routes(&self) -> Vec<ChainRoute<'_>> {
        ChainRoute::all(&self.settings, &self.providers)
    }

    fn providers_of(&self, chain: &str) -> Vec<&ProviderView> {
        self.routes().iter().filter(|route| route.chain == chain).flat_map(ChainRoute::views).collect()
    }

    fn clients(&self, chain: &str) -> BTreeSet<&str> {
        let lanes = self.lanes.iter().map(|due| &due.lane).filter(|lane| lane.chain == chain);
        lanes.map(|lane| lane.client.as_str()).collect()
    }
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

fn has_database_problem(problems: &[Problem]) -> bool {
    problems.iter().any(|problem| problem.code == ProblemCode::DatabaseUnavailable)
}

/// The command that selects these messages, in backticks.
fn command(verb: &str, messages: &AffectedMessages) -> String {
    let options = messages.filter.conditions().filter_map(|(condition, value)| {
        // A shell would not pass on the provider `(none)`.
        let quote = if value.starts_with('(') { "'" } else { "" };
        Some(format!(" {} {quote}{value}{quote}", condition.option?))
    });
    format!("`postrider {verb}{}`", String::from_iter(options))
}

/// Formats a time for a command or a key.
fn filter_time(time: OffsetDateTime) -> String {
    rfc3339::milliseconds(time).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use postrider_email::{delivery::Status, message::ClientId};

    use super::*;

    #[test]
    fn a_command_has_the_options_of_its_filter() {
        let messages = AffectedMessages::matching(Filter {
            statuses: vec![Status::Expired],
            client: Some(ClientId::new("shop")),
            provider: Some(LastProvider::NotCalled),
            ..Filter::default()
        });
        assert_eq!(
            command("list", &messages),
            "`postrider list --status EXPIRED --of-client shop --provider '(none)'`"
        );
    }
}
