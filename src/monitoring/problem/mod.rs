//! Defines [`Problem`], which describes something that needs an operator's attention. `operations/problems/`
//! makes the list; the console, the API, `/problems` and the alerts show it.

mod flow;
mod incident;
mod next_step;
mod situation;
#[cfg(test)]
mod situation_tests;

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::RwLock;
use postrider_email::filter::Filter;
use postrider_email::message::MessageId;
use postrider_primitives::{named_enum, rfc3339};
use serde_json::{Map, Value, json};
use time::OffsetDateTime;

use crate::wording;
pub use flow::Flow;
pub use incident::Incident;
pub use next_step::{NextStep, RELOAD, Span, Step};
pub use situation::{RouteSummary, Situation};

/// The maximum number of problems that one process reports.
const MAX_PER_PROCESS: usize = 100;

named_enum! {
    /// The kind of a problem. Programs rely on these codes, so they never change.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum ProblemCode {
        /// The database cannot be reached, or cannot store emails.
        DatabaseUnavailable = "DATABASE_UNAVAILABLE",
        /// The database answers, but reading a part of the problem list, or the record of notices, has failed.
        ListIncomplete = "LIST_INCOMPLETE",
        /// No process has the role `maintain`, or the last one with the role `api` has stopped.
        RoleMissing = "ROLE_MISSING",
        /// The database has no table partition for today's messages, so no email is accepted.
        NoPartition = "NO_PARTITION",
        /// The partitions for the coming days are missing.
        FewPartitions = "FEW_PARTITIONS",
        /// The content store, which keeps email bodies outside the database, fails.
        ContentStoreFailing = "CONTENT_STORE_FAILING",
        /// Bodies that are not needed any more are not being deleted from the content store.
        ContentStoreNotSwept = "CONTENT_STORE_NOT_SWEPT",
        /// Data that is past its retention is not being removed.
        RetentionFailing = "RETENTION_FAILING",
        /// A source of the SQL intake has a problem.
        SqlIntakeFailing = "SQL_INTAKE_FAILING",
        /// A certificate of the server expires soon, or has expired.
        CertificateExpiring = "CERTIFICATE_EXPIRING",
        /// A process could not reload its settings.
        ReloadFailed = "RELOAD_FAILED",
        /// A reload has found changed settings that take effect only at a restart.
        RestartNeeded = "RESTART_NEEDED",
        /// Many API calls with which clients send emails fail, although the database works.
        CallsFailing = "CALLS_FAILING",
        /// No email is being sent.
        NothingSent = "NOTHING_SENT",
        /// A provider accepts emails but does not deliver them, so it is tried after the others.
        ProviderDemoted = "PROVIDER_DEMOTED",
        /// A receiver is slow to take emails from every provider.
        ReceiverSlow = "RECEIVER_SLOW",
        /// Postrider refuses the posts to a provider's event endpoint, and no event arrives.
        EventsRefused = "EVENTS_REFUSED",
        /// A provider has settings for events, takes emails, and reports on none.
        EventsMissing = "EVENTS_MISSING",
        /// A gateway without a mapping answers emails with JSON that is not the contract's.
        MappingMissing = "MAPPING_MISSING",
        /// A demotion has ended, and some of its emails were neither delivered nor sent again.
        EmailsNotDelivered = "EMAILS_NOT_DELIVERED",
        /// A provider is unavailable, fails its checks, or refuses a sender.
        ProviderFailing = "PROVIDER_FAILING",
        /// An operator has turned a provider off, or is draining it: it then gets only retries of its earlier messages.
        ProviderOff = "PROVIDER_OFF",
        /// A chain has several providers, and only one of them works.
        NoSecondProvider = "NO_SECOND_PROVIDER",
        /// A provider's account cannot send from a domain of the settings, although it can from others.
        SenderDomainMissing = "SENDER_DOMAIN_MISSING",
        /// A real share of a chain's latest emails could be sent by only one of its providers.
        EmailsWithoutBackup = "EMAILS_WITHOUT_BACKUP",
        /// A provider has not validated the sender of the regular test emails.
        TestSenderNotValidated = "TEST_SENDER_NOT_VALIDATED",
        /// A provider has used so much of its monthly limit that it gets no `BULK` emails, or no emails at all.
        ProviderMonthlyLimit = "PROVIDER_MONTHLY_LIMIT",
        /// The same for its daily limit.
        ProviderDailyLimit = "PROVIDER_DAILY_LIMIT",
        /// The same for its hourly limit. It causes no notice.
        ProviderHourlyLimit = "PROVIDER_HOURLY_LIMIT",
        /// A provider is slow to answer.
        ProviderSlow = "PROVIDER_SLOW",
        /// Many attempts fail at a provider that is still used.
        ManyAttemptsFailed = "MANY_ATTEMPTS_FAILED",
        /// Many emails of a client bounce at a provider.
        ManyBounces = "MANY_BOUNCES",
        /// Many recipients mark the emails of a provider as spam.
        ManyComplaints = "MANY_COMPLAINTS",
        /// A domain has rejected many addresses as unknown that had deliveries, and they are on the suppression list.
        GoodAddressesSuppressed = "GOOD_ADDRESSES_SUPPRESSED",
        /// A client's emails are being refused.
        EmailsRefused = "EMAILS_REFUSED",
        /// An email of a client was refused recently, and not accepted afterwards.
        RecentRefusals = "RECENT_REFUSALS",
        /// A client sends unusually many emails to one address.
        ManyEmailsToOneAddress = "MANY_EMAILS_TO_ONE_ADDRESS",
        /// A client is not in the settings, and emails that it has scheduled are still to be sent.
        ClientRemoved = "CLIENT_REMOVED",
        /// The database was restored, and the emails that waited in it are held until an operator releases them.
        RestoredEmailsHeld = "RESTORED_EMAILS_HELD",
        /// The database has no restore marker, as while a dump is loaded, so no waiting email is sent.
        RestoreMarkerMissing = "RESTORE_MARKER_MISSING",
        /// An operator has paused a lane.
        LanePaused = "LANE_PAUSED",
        /// Messages in a lane are waiting too long.
        LaneDelayed = "LANE_DELAYED",
        /// The database works, but cannot read or update some messages.
        MessagesStuck = "MESSAGES_STUCK",
        /// Messages have failed, and wait for an operator's decision.
        MessagesFailed = "MESSAGES_FAILED",
        /// Many recipients are rejected or suppressed.
        ManyWrongAddresses = "MANY_WRONG_ADDRESSES",
        /// Many messages have expired before a provider accepted them.
        MessagesExpired = "MESSAGES_EXPIRED",
        /// The endpoints of clients have not accepted some webhooks.
        WebhooksFailed = "WEBHOOKS_FAILED",
        /// The last notice could not be sent by email, or to the webhook.
        AlertChannelFailing = "ALERT_CHANNEL_FAILING",
    }
}

named_enum! {
    /// How urgent a problem is. The more urgent one sorts first.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Severity {
        /// Email is being refused or lost, or waits, at present.
        Critical = "CRITICAL",
        /// It can wait for working hours.
        Warning = "WARNING",
    }
}

/// What a problem is about. It never contains an email address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProblemSubject {
    pub provider: Option<String>,
    pub chain: Option<String>,
    pub client: Option<String>,
    /// A priority. With the chain and the client, it names a lane.
    pub priority: Option<String>,
    pub recipient_domain: Option<String>,
    pub sender_domain: Option<String>,
    /// The status of messages.
    pub status: Option<String>,
    /// The outcome of the last attempt of the affected messages.
    pub outcome: Option<String>,
    /// The name of anything else, such as a certificate or a source of the SQL intake.
    pub name: Option<String>,
}

/// The messages that a problem affects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AffectedMessages {
    pub filter: Box<Filter>,
    /// How many there are; 0 if they were not counted.
    pub count: u64,
    /// How many of them can be retried.
    pub retryable: u64,
    /// Whether they are known not to have arrived, so that sending them again is advised.
    pub should_resend: bool,
}

/// Something that needs attention. People read its summary, its detail and the action of its next step, in that order
/// and in about 40 words together. `tests/golden/incidents` shows them.
#[derive(Clone, PartialEq, Eq)]
pub struct Problem {
    /// The kind of problem. Together with the subject, it identifies the problem.
    pub code: ProblemCode,
    /// How urgent it is. This can change while it lasts.
    pub severity: Severity,
    /// The provider, chain, client or other thing that the problem is about.
    pub subject: ProblemSubject,
    /// When it began, if that is known.
    pub since: Option<OffsetDateTime>,
    /// The cause, in one sentence without a full stop. It is shown without authentication, so it must not contain an
    /// address, an email's subject or a provider's reply.
    pub summary: String,
    /// The effect, with its count; may be empty. It may quote an error, and so an address.
    pub detail: String,
    /// A provider's reply, or a line for each of several providers; may be empty. It may quote an address or content,
    /// so it is hidden from callers that have only the access scope `monitor`.
    pub reply: String,
    /// The sender addresses that its provider refuses. Only the console shows them.
    pub refused_senders: Vec<String>,
    /// One action.
    pub next_step: NextStep,
    /// One of the messages that it is about.
    pub example: Option<MessageId>,
    /// All messages that it is about, if a filter selects them.
    pub messages: Option<AffectedMessages>,
    /// For a slow provider, how many of its unanswered calls suggest that it takes no email. This is not shown.
    pub stalled_calls: u64,
    /// For a delayed lane, whether its emails leave at the rate of the settings. This is not shown.
    pub is_at_rate_limit: bool,
    /// For `NOTHING_SENT`, whether it only sums up the problems of the providers. This is not shown.
    pub sums_up_providers: bool,
    /// For a warning about a delayed lane, the key of the problem that counts its waiting emails. This is not shown.
    pub counted_by: Option<String>,
}

/// How one problem replaces another in the list.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Replacement {
    /// The other problem adds nothing, so [`without_replaced`] removes it.
    Always,
    /// The same cause may keep the other problem from being found. If it is found, both are listed.
    Sometimes,
}

/// A component that reports problems which only its own process can see. The process's periodic heartbeat in the
/// database shares them with the other processes, without [`Problem::messages`].
pub trait ProblemSource: Send + Sync {
    /// Returns the current problems. `now` is the database's time. This is called every second, and must not block.
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem>;
}

/// All components of a process that report problems. Clones share them.
#[derive(Clone, Default)]
pub struct ProblemSources(Arc<RwLock<Vec<Arc<dyn ProblemSource>>>>);

impl ProblemSources {
    /// Adds a source for the life of the process.
    pub fn add(&self, source: Arc<dyn ProblemSource>) {
        self.0.write().push(source);
    }

    /// Returns the problems of all sources, [merged](merge). Beyond `MAX_PER_PROCESS`, the least urgent are left out.
    pub fn current(&self, now: OffsetDateTime) -> Vec<Problem> {
        let mut problems = merge(self.0.read().iter().flat_map(|source| source.problems(now)));
        problems.truncate(MAX_PER_PROCESS);
        problems
    }
}

/// Merges problems that have the same key (code and subject). The most urgent one is kept (the first, if several are
/// equally urgent), and gets the earliest `since` of the group. The result is sorted by severity and code.
pub fn merge(problems: impl IntoIterator<Item = Problem>) -> Vec<Problem> {
    let mut by_key: BTreeMap<String, Problem> = BTreeMap::new();
    for mut problem in problems {
        let key = problem.key();
        if let Some(earlier) = by_key.remove(&key) {
            let since = earlier.since.into_iter().chain(problem.since).min();
            let stalled_calls = earlier.stalled_calls + problem.stalled_calls;
            let more_urgent = if problem.severity < earlier.severity { problem } else { earlier };
            problem = Problem { since, stalled_calls, ..more_urgent };
        }
        by_key.insert(key, problem);
    }
    let mut merged: Vec<Problem> = by_key.into_values().collect();
    merged.sort_by_key(|problem| (problem.severity, problem.code));
    merged
}

/// Returns the problems that no other one of them makes redundant.
pub fn without_replaced(problems: &[Problem]) -> Vec<Problem> {
    let is_replaced = |other: &Problem| problems.iter().any(|one| one.replacement(other) == Some(Replacement::Always));
    problems.iter().filter(|problem| !is_replaced(problem)).cloned().collect()
}

/// The fields that a problem has wherever it is shown as JSON. Anybody may see them; callers add the texts that only
/// their readers may see. The code is text, because a command may get it from a newer server.
pub fn json_object<'a>(
    code: &str,
    severity: &str,
    subject: impl IntoIterator<Item = (&'a str, String)>,
    since: Option<&str>,
    summary: &str,
) -> Value {
    let subject: Map<String, Value> = subject.into_iter().map(|(name, text)| (name.to_owned(), text.into())).collect();
    json!({ "code": code, "severity": severity, "subject": subject, "since": since, "summary": summary })
}

impl ProblemCode {
    pub fn is_plan_limit(self) -> bool {
        matches!(self, Self::ProviderMonthlyLimit | Self::ProviderDailyLimit | Self::ProviderHourlyLimit)
    }

    /// Whether a list that contains this code may be incomplete. A problem missing from such a list may not have ended.
    pub fn makes_list_incomplete(self) -> bool {
        matches!(self, Self::DatabaseUnavailable | Self::ListIncomplete)
    }
}

impl ProblemSubject {
    pub fn provider(name: &str) -> Self {
        Self { provider: Some(name.to_owned()), ..Self::default() }
    }

    /// The names and values of the fields that are set, always in the same order.
    pub fn fields(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let Self { provider, chain, client, priority, recipient_domain, sender_domain, status, outcome, name } = self;
        let fields = [
            ("provider", provider),
            ("chain", chain),
            ("client", client),
            ("priority", priority),
            ("recipient_domain", recipient_domain),
            ("sender_domain", sender_domain),
            ("status", status),
            ("outcome", outcome),
            ("name", name),
        ];
        fields.into_iter().filter_map(|(field, value)| Some((field, value.as_deref()?)))
    }

    /// The [key](Problem::key) of the problem with this subject and code.
    pub fn key(&self, code: ProblemCode) -> String {
        let fields = self.fields().map(|(name, value)| format!(" {name}={value}"));
        format!("{}{}", code.as_str(), fields.collect::<String>())
    }

    /// The reverse of [`fields`](Self::fields). It skips unknown names.
    pub fn from_fields<'a, 'b>(fields: impl IntoIterator<Item = (&'a str, &'b str)>) -> Self {
        let fields: Vec<_> = fields.into_iter().collect();
        let get = |wanted: &str| fields.iter().find(|(field, _)| *field == wanted).map(|&(_, value)| value.to_owned());
        Self {
            provider: get("provider"),
            chain: get("chain"),
            client: get("client"),
            priority: get("priority"),
            recipient_domain: get("recipient_domain"),
            sender_domain: get("sender_domain"),
            status: get("status"),
            outcome: get("outcome"),
            name: get("name"),
        }
    }
}

impl AffectedMessages {
    /// The messages that match this filter, without a count. Its times are cut to milliseconds, for people.
    pub fn matching(mut filter: Filter) -> Self {
        for time in [&mut filter.accepted_after, &mut filter.accepted_before].into_iter().flatten() {
            *time = time.truncate_to_millisecond();
        }
        Self { filter: filter.into(), ..Self::default() }
    }
}

impl Problem {
    /// A problem without a subject, a start or details.
    pub fn new(
        code: ProblemCode,
        severity: Severity,
        summary: impl Into<String>,
        next_step: impl Into<NextStep>,
    ) -> Self {
        Self {
            code,
            severity,
            subject: ProblemSubject::default(),
            since: None,
            summary: summary.into(),
            detail: String::new(),
            reply: String::new(),
            refused_senders: Vec::new(),
            next_step: next_step.into(),
            example: None,
            messages: None,
            stalled_calls: 0,
            is_at_rate_limit: false,
            sums_up_providers: false,
            counted_by: None,
        }
    }

    /// A provider is slow to answer. Dispatchers see that in their calls, and every process in the statistics.
    pub fn slow_provider(name: &str, since: OffsetDateTime, detail: String) -> Self {
        let summary = format!("Provider {name} is slow to answer");
        let problem = Self::new(ProblemCode::ProviderSlow, Severity::Warning, summary, "Check its status page.");
        Self { subject: ProblemSubject::provider(name), since: Some(since), detail, ..problem }
    }

    /// A provider refuses this process. The problem is listed if others are served.
    pub fn refused_process(provider: &str, since: OffsetDateTime, example: MessageId) -> Self {
        let host = wording::host();
        let summary = format!("Provider {provider} refuses the process on {host}");
        let next_step = format!(
            "Allow the IP address of {host} at the provider, or correct `providers.{provider}` on that host. \
             `postrider show {example}` shows the provider's reply."
        );
        Self {
            subject: ProblemSubject { name: Some(host), ..ProblemSubject::provider(provider) },
            since: Some(since),
            detail: "The emails of that process go through another one, or through the next provider if there is one."
                .to_owned(),
            example: Some(example),
            ..Self::new(ProblemCode::ProviderFailing, Severity::Warning, summary, next_step)
        }
    }

    /// Like [`Self::refused_process`], for a process that gets no connection to the provider.
    pub fn cut_off_process(provider: &str, since: OffsetDateTime, example: MessageId) -> Self {
        let host = wording::host();
        Self {
            summary: format!("The process on {host} cannot reach provider {provider}"),
            next_step: format!("Check the firewall and DNS of {host}. `postrider show {example}` shows the error.")
                .into(),
            ..Self::refused_process(provider, since, example)
        }
    }

    /// Returns the code and the subject, such as `PROVIDER_FAILING provider=backup`. The key stays the same while the
    /// problem lasts, and is unique within a list.
    pub fn key(&self) -> String {
        self.subject.key(self.code)
    }

    /// Whether this problem can take the place of `other` in the problem list. While this problem is listed, `other`
    /// may be missing from the list although it has not ended.
    pub fn supersedes(&self, other: &Self) -> bool {
        self.replacement(other).is_some()
    }

    /// How this problem replaces `other`, if it does.
    fn replacement(&self, other: &Self) -> Option<Replacement> {
        use ProblemCode as Code;
        use Replacement::{Always, Sometimes};
        let (subject, other_subject) = (&self.subject, &other.subject);
        let is_same_provider = subject.provider == other_subject.provider;
        let (replacement, applies) = match (self.code, other.code) {
            (Code::NothingSent, Code::NothingSent | Code::NoSecondProvider | Code::LaneDelayed) => {
                (Sometimes, subject.chain.is_none() || subject.chain == other_subject.chain)
            }
            // `NothingSent` without a chain can mean that no dispatcher runs. Nothing calls or tests the providers
            // then, so their problems are not seen.
            (Code::NothingSent, Code::ProviderFailing | Code::ProviderSlow | Code::ManyAttemptsFailed) => {
                (Sometimes, subject.chain.is_none())
            }
            (Code::NothingSent, Code::AlertChannelFailing) => {
                (Always, subject.chain.is_none() && other_subject.name.as_deref() == Some("email"))
            }
            (
                Code::ProviderOff,
                Code::ProviderFailing | Code::ProviderSlow | Code::ManyAttemptsFailed | Code::EventsMissing,
            ) => (Always, is_same_provider),
            (Code::ProviderFailing, Code::ProviderSlow | Code::ManyAttemptsFailed)
            | (Code::ProviderDemoted, Code::EmailsNotDelivered) => (Sometimes, is_same_provider),
            (Code::ProviderOff | Code::ProviderFailing, Code::EmailsWithoutBackup) => (Always, is_same_provider),
            (Code::ProviderDemoted, Code::EventsMissing) => {
                (Always, is_same_provider && subject.recipient_domain.is_none())
            }
            (Code::ReceiverSlow, Code::ProviderDemoted) => {
                (Sometimes, subject.recipient_domain == other_subject.recipient_domain)
            }
            (Code::LanePaused, Code::LaneDelayed) | (Code::EmailsRefused, Code::RecentRefusals) => {
                (Always, subject == other_subject)
            }
            (Code::ContentStoreFailing, Code::CallsFailing) => (Sometimes, self.severity == Severity::Critical),
            (Code::NoPartition, Code::FewPartitions | Code::CallsFailing) | (Code::DatabaseUnavailable, _) => {
                (Sometimes, true)
            }
            _ => return None,
        };
        applies.then_some(replacement)
    }

    /// Returns the [`json_object`] of this problem. `text` formats the summary and each value of the subject.
    pub fn to_json(&self, text: impl Fn(&str) -> String) -> Value {
        let subject = self.subject.fields().map(|(name, value)| (name, text(value)));
        let since = self.since.and_then(|since| rfc3339::seconds(since).ok());
        json_object(self.code.as_str(), self.severity.as_str(), subject, since.as_deref(), &text(&self.summary))
    }

    /// The detail, followed by the reply if there is one.
    pub fn detail_with_reply(&self) -> String {
        match self.reply.trim_end_matches('.') {
            "" => self.detail.clone(),
            reply => format!("{} Reply: {reply}.", self.detail).trim_start().to_owned(),
        }
    }
}

/// Leaves out the detail and the reply, which may hold an address.
impl std::fmt::Debug for Problem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}: {}", self.severity.as_str(), self.key(), self.summary)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_key_has_the_code_and_the_subject_and_nothing_that_changes() {
        let subject = ProblemSubject { client: Some("shop".to_owned()), ..ProblemSubject::provider("relay") };
        assert_eq!(ProblemSubject::from_fields(subject.fields().chain([("later", "x")])), subject);
        let problem = Problem { subject, ..Problem::new(ProblemCode::ManyBounces, Severity::Warning, "20", "Look.") };
        assert_eq!(problem.key(), "MANY_BOUNCES provider=relay client=shop");
    }

    #[test]
    fn problems_with_one_key_become_the_most_urgent_one_with_the_earliest_start() {
        let at = |second| OffsetDateTime::from_unix_timestamp(second).ok();
        let problem = |provider, severity, summary: &str, since| Problem {
            subject: ProblemSubject::provider(provider),
            since,
            ..Problem::new(ProblemCode::ProviderFailing, severity, summary, "Look.")
        };
        let merged = merge([
            problem("a", Severity::Warning, "other", None),
            problem("b", Severity::Warning, "first", at(1)),
            problem("b", Severity::Critical, "second", at(2)),
            problem("b", Severity::Critical, "third", None),
        ]);
        let expected =
            [problem("b", Severity::Critical, "second", at(1)), problem("a", Severity::Warning, "other", None)];
        assert_eq!(merged, expected);
    }

    fn problem(key: &str) -> Problem {
        let mut words = key.split(' ');
        let code = ProblemCode::parse(words.next().unwrap()).unwrap();
        let subject = ProblemSubject::from_fields(words.filter_map(|word| word.split_once('=')));
        Problem { subject, ..Problem::new(code, Severity::Critical, "It fails", "Look.") }
    }

    #[test]
    fn a_problem_is_left_out_only_if_another_makes_it_redundant() {
        for (first, second, count) in [
            ("PROVIDER_OFF provider=p", "PROVIDER_SLOW provider=p", 1),
            ("PROVIDER_OFF provider=p", "PROVIDER_SLOW provider=q", 2),
            ("PROVIDER_DEMOTED provider=p", "EVENTS_MISSING provider=p", 1),
            ("PROVIDER_DEMOTED provider=p recipient_domain=d", "EVENTS_MISSING provider=p", 2),
            ("EMAILS_REFUSED client=shop", "RECENT_REFUSALS client=shop", 1),
            ("EMAILS_REFUSED", "RECENT_REFUSALS client=shop", 2),
            ("NOTHING_SENT", "PROVIDER_FAILING provider=p", 2),
            ("NOTHING_SENT", "ALERT_CHANNEL_FAILING name=email", 1),
            ("NOTHING_SENT", "ALERT_CHANNEL_FAILING name=webhook", 2),
        ] {
            let found = [problem(first), problem(second)];
            assert_eq!(without_replaced(&found), found[..count], "{first}, {second}");
        }
    }

    #[test]
    fn a_problem_supersedes_only_those_that_it_replaces_in_the_list() {
        for (present, absent, expected) in [
            ("NOTHING_SENT", "NO_SECOND_PROVIDER chain=a", true),
            ("NOTHING_SENT", "NOTHING_SENT chain=a", true),
            ("NOTHING_SENT", "PROVIDER_FAILING provider=p", true),
            ("NOTHING_SENT", "RELOAD_FAILED", false),
            ("NOTHING_SENT chain=a", "NOTHING_SENT", false),
            ("NOTHING_SENT chain=a", "NO_SECOND_PROVIDER chain=a", true),
            ("NOTHING_SENT chain=a", "NO_SECOND_PROVIDER chain=b", false),
            ("NOTHING_SENT chain=a", "LANE_DELAYED chain=a client=shop", true),
            ("LANE_PAUSED chain=a client=shop", "LANE_DELAYED chain=a client=shop", true),
            ("PROVIDER_OFF provider=p", "PROVIDER_FAILING provider=p", true),
            ("PROVIDER_FAILING provider=p", "MANY_ATTEMPTS_FAILED provider=p", true),
            ("PROVIDER_FAILING provider=p", "MANY_ATTEMPTS_FAILED provider=q", false),
            ("CONTENT_STORE_FAILING", "CALLS_FAILING", true),
            ("NO_PARTITION", "CALLS_FAILING", true),
            ("NO_PARTITION", "FEW_PARTITIONS", true),
            ("DATABASE_UNAVAILABLE", "LIST_INCOMPLETE", true),
        ] {
            assert_eq!(problem(present).supersedes(&problem(absent)), expected, "{present}, {absent}");
        }
    }

    #[test]
    fn debug_output_has_no_detail_and_no_reply() {
        let problem = Problem {
            detail: "It is about ada@example.com.".to_owned(),
            reply: "550 ada@example.com.".to_owned(),
            ..Problem::new(ProblemCode::ProviderFailing, Severity::Critical, "It fails", "Look.")
        };
        assert_eq!(format!("{problem:?}"), "CRITICAL PROVIDER_FAILING: It fails");
        assert_eq!(problem.detail_with_reply(), "It is about ada@example.com. Reply: 550 ada@example.com.");
    }
}
