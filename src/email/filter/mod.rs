//! The filter with which operators select messages, and its conditions as text.
//!
//! A constant of [`Condition`] describes each condition once, for the console, the API, the audit log and the commands
//! that problems suggest. A further one also needs its entry in [`CONDITIONS`], its field in `proto/` and
//! `server/api/operator_service/messages.rs`, and its option in `cli/filter.rs`. A condition on the request is checked
//! in `store/outbox/manage/list/`, and one on what has become of a recipient in `operations/list/`.

mod groups;
mod values;
mod zone;

use std::{fmt, time::Duration};

use postrider_primitives::{duration, rfc3339};
use time::OffsetDateTime;

pub use self::groups::{Group, Grouping, Property};
pub use self::values::{
    DeliveryFilter, EXCLUDED, FAILED, LastProvider, ONLY, QUEUED, Scheduled, choose, parse_client, parse_domain,
    parse_duration, parse_results, parse_statuses, parse_time, parse_time_in,
};
pub use self::zone::Zone;
use crate::{
    delivery::{DeliveryEventKind, EmailResult, EventCause, Lane, OutcomeClass, ProviderName, Status},
    message::{ClientId, Priority},
};

/// The conditions that any refused email can meet.
const REFUSAL_CONDITIONS: [&str; 7] =
    ["client", "sender", "recipient", "subject", "correlation_id", "accepted_after", "accepted_before"];

/// Conditions for messages: all that are set have to match.
///
/// `recipient`, `recipient_domain`, `delivery`, `cause` and `carried_by` have to hold for the same recipient.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Filter {
    /// The message has one of these statuses. An empty list matches any status.
    pub statuses: Vec<Status>,
    /// It has one of these results. If the query selects recipients by their addresses, only those count. An empty
    /// list matches any result.
    pub results: Vec<EmailResult>,
    /// The client that sent it.
    pub client: Option<ClientId>,
    /// The provider that was tried last.
    ///
    /// If `cause` is set, `delivery` is NONE or BLOCKED, or the filter [selects unsent recipients](Self::selects_unsent),
    /// this condition is about a recipient instead. It then means the provider that reported the recipient's latest
    /// event or, without an event, the provider that was tried last for the recipient.
    pub provider: Option<LastProvider>,
    /// A provider at which an attempt had no recipient accepted.
    pub failed_provider: Option<ProviderName>,
    /// Its From address in upper or lower case, or the domain of that in lowercase ASCII.
    pub sender: Option<String>,
    /// An address among its recipients, in upper or lower case.
    pub recipient: Option<String>,
    /// A text that its subject contains, in any letter case.
    pub subject: Option<String>,
    /// One of its tags.
    pub tag: Option<String>,
    pub correlation_id: Option<String>,
    /// The document type that the caller gave.
    pub document_type: Option<String>,
    /// Accepted at that time or later.
    pub accepted_after: Option<OffsetDateTime>,
    /// Accepted before that time.
    pub accepted_before: Option<OffsetDateTime>,
    /// Whether a message from before `accepted_after` matches too, if its `send_at` is between the two times and has
    /// passed. An operator who asks for the last three hours also means the reminder that failed in them.
    pub includes_due: bool,
    /// Due at that time or later. A message is due at its `send_at`, or else when it is accepted.
    pub due_after: Option<OffsetDateTime>,
    pub due_before: Option<OffsetDateTime>,
    pub priority: Option<Priority>,
    /// It is in each of these groups of a report.
    pub groups: Vec<Group>,
    /// The outcome of the last attempt. If the filter selects unsent recipients, it is that of the recipient.
    pub last_outcome: Option<OutcomeClass>,
    /// Its lane. Only unfinished messages have one.
    pub lane: Option<Lane>,
    /// The domain of a recipient, in lowercase ASCII.
    pub recipient_domain: Option<String>,
    /// What providers have reported.
    pub delivery: Option<DeliveryFilter>,
    /// The cause of a recipient's latest event: the fault at the provider that made the email bounce or be delayed.
    pub cause: Option<EventCause>,
    /// A provider that has taken it for a recipient. If `delivery` is BOUNCED or COMPLAINED, this provider must have that
    /// report.
    pub carried_by: Option<ProviderName>,
    /// It is late, if emails have to leave within this time after they are due.
    pub late_after: Option<Duration>,
    /// Whether it must have left by another provider than the one that it was meant for.
    pub is_by_backup: bool,
    /// Whether it was canceled on purpose for the recipient who decides its result, and not for a copy.
    pub is_canceled: Option<bool>,
    pub scheduled: Option<Scheduled>,
    /// Whether it must be held because the database was restored.
    pub is_held: bool,
    /// Whether it must be a copy of another message.
    pub is_copy: bool,
    /// Whether it is a [list by result](Self::is_by_result) even without a condition on results, as for a report.
    pub lists_emails_once: bool,
}

/// A condition of a [`Filter`] that is written as text.
pub struct Condition {
    /// Its parameter in the console, and its field in the API.
    pub name: &'static str,
    /// Its option in the commands, if they have it.
    pub option: Option<&'static str>,
    /// Its label in the console.
    pub label: &'static str,
    /// Its name in the audit log.
    pub audit_name: &'static str,
    pub privacy: Privacy,
    pub kind: ValueKind,
    /// Sets it from a text that is not empty. A time such as `1h` is counted back from the given one. The error
    /// completes a sentence about the text.
    pub read: fn(&mut Filter, &str, OffsetDateTime) -> Result<(), String>,
    /// Returns the text that `read` accepts, if it is set.
    pub write: fn(&Filter) -> Option<String>,
}

/// Whether the value of a condition is personal data. Any value that may hold an address is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Privacy {
    Public,
    /// It may name a person, so the audit log stores it apart from the description.
    Indirect,
    /// Also, only those who may see addresses and subjects may use it.
    Personal,
}

#[derive(Clone, Copy)]
pub enum ValueKind {
    Text,
    Time,
    /// The word [`ONLY`]. Its option takes no value.
    Flag,
    /// One of these words.
    Choice(fn() -> Vec<&'static str>),
}

/// All conditions but the lane, which only the database can look up.
pub const CONDITIONS: &[Condition] = &[
    Condition::RESULT,
    Condition::STATUS,
    Condition::CLIENT,
    Condition::PROVIDER,
    Condition::FAILED_PROVIDER,
    Condition::SENDER,
    Condition::RECIPIENT,
    Condition::RECIPIENT_DOMAIN,
    Condition::SUBJECT,
    Condition::TAG,
    Condition::CORRELATION_ID,
    Condition::DOCUMENT_TYPE,
    Condition::PRIORITY,
    Condition::LAST_OUTCOME,
    Condition::DELIVERY,
    Condition::CAUSE,
    Condition::CARRIED_BY,
    Condition::LATE,
    Condition::BY_BACKUP,
    Condition::CANCELED,
    Condition::SCHEDULED,
    Condition::HELD,
    Condition::COPIES,
    Condition::ACCEPTED_AFTER,
    Condition::ACCEPTED_BEFORE,
    Condition::DUE_AFTER,
    Condition::DUE_BEFORE,
    Condition::GROUP,
    Condition::EMAILS,
];

impl Condition {
    const RESULT: Self = Self {
        name: "result",
        option: Some("--result"),
        label: "Result",
        audit_name: "result",
        privacy: Privacy::Public,
        kind: ValueKind::Choice(|| EmailResult::ALL.map(EmailResult::as_str).into()),
        read: |filter, text, _| parse_results(text).map(|results| filter.results = results),
        write: |filter| values::write_results(&filter.results),
    };

    const STATUS: Self = Self {
        name: "status",
        option: Some("--status"),
        label: "Status",
        audit_name: "status",
        privacy: Privacy::Public,
        kind: ValueKind::Choice(values::status_words),
        read: |filter, text, _| parse_statuses(text).map(|statuses| filter.statuses = statuses),
        write: |filter| values::write_statuses(&filter.statuses),
    };

    pub const CLIENT: Self = Self {
        name: "client",
        option: Some("--of-client"),
        label: "Client",
        audit_name: "client",
        privacy: Privacy::Public,
        kind: ValueKind::Text,
        read: |filter, text, _| parse_client(text).map(|client| filter.client = Some(client)),
        write: |filter| filter.client.as_ref().map(ClientId::to_string),
    };

    pub const PROVIDER: Self = Self {
        name: "provider",
        option: Some("--provider"),
        label: "Last provider",
        audit_name: "provider",
        privacy: Privacy::Public,
        kind: ValueKind::Text,
        read: |filter, text, _| values::term(text).map(|name| filter.provider = Some(LastProvider::parse(name))),
        write: |filter| filter.provider.as_ref().map(|provider| provider.label().to_owned()),
    };

    pub const FAILED_PROVIDER: Self = Self {
        name: "failed_provider",
        option: Some("--failed-provider"),
        label: "Failed provider",
        audit_name: "failed provider",
        privacy: Privacy::Public,
        kind: ValueKind::Text,
        read: |filter, text, _| values::term(text).map(|name| filter.failed_provider = Some(ProviderName::new(name))),
        write: |filter| filter.failed_provider.as_ref().map(|name| name.as_str().to_owned()),
    };

    pub const SENDER: Self = Self {
        name: "sender",
        option: Some("--sender"),
        label: "Sender or its domain",
        audit_name: "sender",
        privacy: Privacy::Personal,
        kind: ValueKind::Text,
        read: |filter, text, _| values::address_or_domain(text).map(|sender| filter.sender = Some(sender)),
        write: |filter| filter.sender.clone(),
    };

    pub const RECIPIENT: Self = Self {
        name: "recipient",
        option: Some("--recipient"),
        label: "Recipient",
        audit_name: "recipient",
        privacy: Privacy::Personal,
        kind: ValueKind::Text,
        read: |filter, text, _| values::address(text).map(|address| filter.recipient = Some(address)),
        write: |filter| filter.recipient.clone(),
    };

    pub const RECIPIENT_DOMAIN: Self = Self {
        name: "recipient_domain",
        option: Some("--recipient-domain"),
        label: "Recipient domain",
        audit_name: "recipient domain",
        privacy: Privacy::Indirect,
        kind: ValueKind::Text,
        read: |filter, text, _| parse_domain(text).map(|domain| filter.recipient_domain = Some(domain)),
        write: |filter| filter.recipient_domain.clone(),
    };

    pub const SUBJECT: Self = Self {
        name: "subject",
        option: Some("--subject"),
        label: "Subject contains",
        audit_name: "subject",
        privacy: Privacy::Personal,
        kind: ValueKind::Text,
        read: |filter, text, _| values::subject(text).map(|subject| filter.subject = Some(subject.to_owned())),
        write: |filter| filter.subject.clone(),
    };

    pub const TAG: Self = Self {
        name: "tag",
        option: Some("--tag"),
        label: "Tag",
        audit_name: "tag",
        privacy: Privacy::Personal,
        kind: ValueKind::Text,
        read: |filter, text, _| values::term(text).map(|tag| filter.tag = Some(tag.to_owned())),
        write: |filter| filter.tag.clone(),
    };

    pub const CORRELATION_ID: Self = Self {
        name: "correlation_id",
        option: Some("--correlation-id"),
        label: "Correlation ID",
        audit_name: "correlation ID",
        privacy: Privacy::Public,
        kind: ValueKind::Text,
        read: |filter, text, _| values::term(text).map(|id| filter.correlation_id = Some(id.to_owned())),
        write: |filter| filter.correlation_id.clone(),
    };

    pub const DOCUMENT_TYPE: Self = Self {
        name: "document_type",
        option: Some("--document-type"),
        label: "Document type",
        audit_name: "document type",
        privacy: Privacy::Public,
        kind: ValueKind::Text,
        read: |filter, text, _| values::term(text).map(|name| filter.document_type = Some(name.to_ascii_uppercase())),
        write: |filter| filter.document_type.clone(),
    };

    const LAST_OUTCOME: Self = Self {
        name: "last_outcome",
        option: Some("--outcome"),
        label: "Last outcome",
        audit_name: "last outcome",
        privacy: Privacy::Public,
        kind: ValueKind::Choice(|| OutcomeClass::ALL.map(OutcomeClass::as_str).into()),
        read: |filter, text, _| {
            choose(text, &OutcomeClass::ALL, OutcomeClass::as_str).map(|class| filter.last_outcome = Some(class))
        },
        write: |filter| filter.last_outcome.map(|class| class.as_str().to_owned()),
    };

    const DELIVERY: Self = Self {
        name: "delivery",
        option: Some("--delivery"),
        label: "Delivery",
        audit_name: "delivery",
        privacy: Privacy::Public,
        kind: ValueKind::Choice(|| DeliveryFilter::ALL.map(DeliveryFilter::as_str).into()),
        read: |filter, text, _| {
            choose(text, &DeliveryFilter::ALL, DeliveryFilter::as_str).map(|kind| filter.delivery = Some(kind))
        },
        write: |filter| filter.delivery.map(|kind| kind.as_str().to_owned()),
    };

    const CAUSE: Self = Self {
        name: "cause",
        option: Some("--cause"),
        label: "Cause",
        audit_name: "cause",
        privacy: Privacy::Public,
        kind: ValueKind::Choice(|| EventCause::ALL.map(EventCause::as_str).into()),
        read: |filter, text, _| {
            choose(text, &EventCause::ALL, EventCause::as_str).map(|cause| filter.cause = Some(cause))
        },
        write: |filter| filter.cause.map(|cause| cause.as_str().to_owned()),
    };

    const CARRIED_BY: Self = Self {
        name: "carried_by",
        option: None,
        label: "Carried by provider",
        audit_name: "carried by",
        privacy: Privacy::Public,
        kind: ValueKind::Text,
        read: |filter, text, _| values::term(text).map(|name| filter.carried_by = Some(ProviderName::new(name))),
        write: |filter| filter.carried_by.as_ref().map(|name| name.as_str().to_owned()),
    };

    const LATE: Self = Self {
        name: "late",
        option: Some("--late"),
        label: "Late after a delay of",
        audit_name: "late after",
        privacy: Privacy::Public,
        kind: ValueKind::Text,
        read: |filter, text, _| parse_duration(text).map(|within| filter.late_after = Some(within)),
        write: |filter| filter.late_after.map(duration::format),
    };

    const BY_BACKUP: Self = Self {
        name: "by_backup",
        option: Some("--by-backup"),
        label: "Left by a backup",
        audit_name: "by backup",
        privacy: Privacy::Public,
        kind: ValueKind::Flag,
        read: |filter, text, _| choose(text, &[true], |_| ONLY).map(|is_wanted| filter.is_by_backup = is_wanted),
        write: |filter| filter.is_by_backup.then(|| ONLY.to_owned()),
    };

    const SCHEDULED: Self = Self {
        name: "scheduled",
        option: Some("--scheduled"),
        label: "Scheduled for later",
        audit_name: "scheduled",
        privacy: Privacy::Public,
        kind: ValueKind::Choice(|| Scheduled::ALL.map(Scheduled::as_str).to_vec()),
        read: |filter, text, _| {
            choose(text, &Scheduled::ALL, Scheduled::as_str).map(|scheduled| filter.scheduled = Some(scheduled))
        },
        write: |filter| filter.scheduled.map(|scheduled| scheduled.as_str().to_owned()),
    };

    const HELD: Self = Self {
        name: "held",
        option: Some("--held"),
        label: "Held after a restore",
        audit_name: "held",
        privacy: Privacy::Public,
        kind: ValueKind::Flag,
        read: |filter, text, _| choose(text, &[true], |_| ONLY).map(|is_held| filter.is_held = is_held),
        write: |filter| filter.is_held.then(|| ONLY.to_owned()),
    };

    const COPIES: Self = Self {
        name: "copies",
        option: Some("--copies"),
        label: "Copies",
        audit_name: "copies",
        privacy: Privacy::Public,
        kind: ValueKind::Flag,
        read: |filter, text, _| choose(text, &[true], |_| ONLY).map(|is_copy| filter.is_copy = is_copy),
        write: |filter| filter.is_copy.then(|| ONLY.to_owned()),
    };

    const CANCELED: Self = Self {
        name: "canceled",
        option: None,
        label: "Canceled",
        audit_name: "canceled",
        privacy: Privacy::Public,
        kind: ValueKind::Choice(|| vec![EXCLUDED, ONLY]),
        read: |filter, text, _| {
            choose(text, &[false, true], values::canceled_word).map(|is_wanted| filter.is_canceled = Some(is_wanted))
        },
        write: |filter| filter.is_canceled.map(|is_wanted| values::canceled_word(is_wanted).to_owned()),
    };

    const ACCEPTED_AFTER: Self = Self {
        name: "accepted_after",
        option: Some("--since"),
        label: "Accepted from",
        audit_name: "accepted since",
        privacy: Privacy::Public,
        kind: ValueKind::Time,
        read: |filter, text, now| parse_time(text, now).map(|time| filter.accepted_after = Some(time)),
        write: |filter| rfc3339::exact(filter.accepted_after?).ok(),
    };

    const ACCEPTED_BEFORE: Self = Self {
        name: "accepted_before",
        option: Some("--before"),
        label: "Accepted before",
        audit_name: "accepted before",
        privacy: Privacy::Public,
        kind: ValueKind::Time,
        read: |filter, text, now| parse_time(text, now).map(|time| filter.accepted_before = Some(time)),
        write: |filter| rfc3339::exact(filter.accepted_before?).ok(),
    };

    const DUE_AFTER: Self = Self {
        name: "due_after",
        option: Some("--due-since"),
        label: "Due from",
        audit_name: "due since",
        privacy: Privacy::Public,
        kind: ValueKind::Time,
        read: |filter, text, now| parse_time(text, now).map(|time| filter.due_after = Some(time)),
        write: |filter| rfc3339::exact(filter.due_after?).ok(),
    };

    const DUE_BEFORE: Self = Self {
        name: "due_before",
        option: Some("--due-before"),
        label: "Due before",
        audit_name: "due before",
        privacy: Privacy::Public,
        kind: ValueKind::Time,
        read: |filter, text, now| parse_time(text, now).map(|time| filter.due_before = Some(time)),
        write: |filter| rfc3339::exact(filter.due_before?).ok(),
    };

    const PRIORITY: Self = Self {
        name: "priority",
        option: Some("--priority"),
        label: "Priority",
        audit_name: "priority",
        privacy: Privacy::Public,
        kind: ValueKind::Choice(|| Priority::ALL.map(Priority::as_str).into()),
        read: |filter, text, _| {
            choose(text, &Priority::ALL, Priority::as_str).map(|priority| filter.priority = Some(priority))
        },
        write: |filter| filter.priority.map(|priority| priority.as_str().to_owned()),
    };

    const GROUP: Self = Self {
        name: "group",
        option: None,
        label: "Group of a report",
        audit_name: "group",
        privacy: Privacy::Personal,
        kind: ValueKind::Text,
        read: |filter, text, _| groups::parse(text).map(|groups| filter.groups = groups),
        write: |filter| groups::write(&filter.groups),
    };

    const EMAILS: Self = Self {
        name: "emails",
        option: None,
        label: "Emails without their copies",
        audit_name: "emails without their copies",
        privacy: Privacy::Public,
        kind: ValueKind::Flag,
        read: |filter, text, _| choose(text, &[true], |_| ONLY).map(|once| filter.lists_emails_once = once),
        write: |filter| filter.lists_emails_once.then(|| ONLY.to_owned()),
    };

    pub fn named(name: &str) -> Option<&'static Self> {
        CONDITIONS.iter().find(|condition| condition.name == name)
    }
}

/// Names the conditions without their values, which may be personal.
impl fmt::Debug for Filter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.conditions().map(|(condition, _)| condition.name)).finish()
    }
}

impl Filter {
    /// The conditions that are set, each with its value as text.
    pub fn conditions(&self) -> impl Iterator<Item = (&'static Condition, String)> {
        CONDITIONS.iter().filter_map(|condition| Some((condition, (condition.write)(self)?)))
    }

    /// Whether a condition is about what has become of the recipients, so that their histories must be read.
    pub fn needs_history(&self) -> bool {
        self.is_about_events() || self.is_about_results() || self.is_canceled.is_some() || !self.groups.is_empty()
    }

    /// Whether a condition is about what providers have answered or reported for a recipient.
    pub fn is_about_events(&self) -> bool {
        self.delivery.is_some() || self.cause.is_some() || self.carried_by.is_some()
    }

    /// Whether it looks at the result of each email as a whole.
    pub fn is_about_results(&self) -> bool {
        !self.results.is_empty() || self.counts_as_report()
    }

    /// Whether it selects emails as a report counts them, which leaves out extra copies.
    pub fn counts_as_report(&self) -> bool {
        self.lists_emails_once || self.late_after.is_some() || self.is_by_backup
    }

    /// Whether the providers, bounces and complaints of an email's copies count as those of the email.
    pub fn includes_carriers_of_copies(&self) -> bool {
        self.counts_as_report() && self.is_by_result()
    }

    /// The kind of event that `delivery` names, if it is a [lasting](DeliveryEventKind::is_lasting) one.
    pub fn lasting_event(&self) -> Option<DeliveryEventKind> {
        self.delivery?.kind().filter(|kind| kind.is_lasting())
    }

    /// Whether it asks what has become of the emails that applications have sent. Their copies are then further tries of
    /// them, and not listed. A status, a lane, a hold or being a copy is about each message itself.
    pub fn is_by_result(&self) -> bool {
        let is_about_messages = !self.statuses.is_empty() || self.lane.is_some() || self.is_held || self.is_copy;
        (self.is_about_results() || self.is_not_arrived()) && !is_about_messages
    }

    /// Whether a message from before `accepted_after` matches too, if a provider accepted it between the two times. A
    /// provider's fault hits the emails that were sent in its time, also those that were scheduled or had to wait.
    pub fn includes_sent_later(&self) -> bool {
        use DeliveryFilter::{Blocked, Bounced, Delayed, None as Unreported};
        self.provider.is_some()
            || self.cause.is_some()
            || matches!(self.delivery, Some(Unreported | Delayed | Bounced | Blocked))
    }

    /// Selects the older messages that have become due in its period, which it leaves out without
    /// [`includes_due`](Self::includes_due). `None` if there can be none.
    pub fn only_due(&self, now: OffsetDateTime) -> Option<Self> {
        let since = self.accepted_after?;
        let start = self.due_after.map_or(since, |time| time.max(since));
        let end = self.accepted_before.into_iter().chain(self.due_before).fold(now, Ord::min);
        (start < end).then(|| Self {
            accepted_after: None,
            accepted_before: Some(since),
            includes_due: false,
            due_after: Some(start),
            due_before: Some(end),
            ..self.clone()
        })
    }

    /// Whether a cancellation must ask if scheduled messages are meant too. Who cancels a concert or a person's emails
    /// means them. Who clears a backlog may forget the reminders for next week, which may have been accepted long ago.
    pub fn is_unclear_about_scheduled(&self) -> bool {
        let names_due_time = self.due_after.is_some() || self.due_before.is_some();
        let means_scheduled = (self.names_occasion() || names_due_time) && self.accepted_before.is_none();
        self.scheduled.is_none() && !means_scheduled
    }

    /// Whether it selects the emails of one occasion or person, and not just a backlog.
    pub fn names_occasion(&self) -> bool {
        self.tag.is_some() || self.recipient.is_some() || self.correlation_id.is_some()
    }

    /// The statuses that it matches, and for which `is_eligible` holds.
    pub fn statuses_among(&self, is_eligible: impl Fn(Status) -> bool) -> Vec<Status> {
        let matches = |status: &Status| self.statuses.is_empty() || self.statuses.contains(status);
        Status::ALL.into_iter().filter(|status| matches(status) && is_eligible(*status)).collect()
    }

    /// Narrows it to the statuses that an action takes; `None` if none is left. A filter by result stays as it is, since
    /// the action may apply to a copy of the email that it finds.
    pub fn for_action(self, is_eligible: impl Fn(Status) -> bool) -> Option<Self> {
        if self.is_by_result() {
            return Some(self);
        }
        let statuses = self.statuses_among(is_eligible);
        (!statuses.is_empty()).then_some(Self { statuses, ..self })
    }

    /// Narrows it to the sent emails that are pending for a copy after a block; `None` if it selects none of them. A
    /// cancellation takes those too, since their automatic copy may be still to be made.
    pub fn awaiting_copy(&self) -> Option<Self> {
        let allows_sent = self.statuses.is_empty() || self.statuses.contains(&Status::SuccessSent);
        let allows_pending = self.results.is_empty() || self.results.contains(&EmailResult::Pending);
        let is_for_unfinished = self.lane.is_some() || self.is_held;
        let delivery = self.delivery.or(Some(DeliveryFilter::Blocked));
        let narrowed = || Self {
            statuses: Vec::new(),
            results: vec![EmailResult::Pending],
            delivery,
            is_copy: false,
            ..self.clone()
        };
        (allows_sent && allows_pending && !is_for_unfinished).then(narrowed)
    }

    /// Whether it has only conditions that a refused email can meet. Such an email did not arrive, and was not canceled.
    pub fn applies_to_refusals(&self) -> bool {
        self.lane.is_none()
            && self.conditions().all(|(condition, _)| match condition.name {
                "result" => self.results.contains(&EmailResult::NotArrived),
                "delivery" => self.delivery == Some(DeliveryFilter::NotArrived),
                "canceled" => self.is_canceled == Some(false),
                name => REFUSAL_CONDITIONS.contains(&name),
            })
    }

    /// Whether it asks for the emails that did not arrive.
    pub fn is_not_arrived(&self) -> bool {
        self.delivery == Some(DeliveryFilter::NotArrived) || self.results.contains(&EmailResult::NotArrived)
    }

    /// Whether it asks for recipients that no provider has accepted, alone or among others.
    pub fn selects_unsent(&self) -> bool {
        self.delivery == Some(DeliveryFilter::Unsent) || self.is_not_arrived()
    }

    /// Returns the field `provider` if it is a condition on a recipient, and not on the last attempt.
    pub fn recipient_provider(&self) -> Option<&LastProvider> {
        let is_about_recipient = self.cause.is_some()
            || self.selects_unsent()
            || matches!(self.delivery, Some(DeliveryFilter::None | DeliveryFilter::Blocked));
        self.provider.as_ref().filter(|_| is_about_recipient)
    }

    /// Returns the field `provider` if it is a condition on the last attempt.
    pub fn last_provider(&self) -> Option<&LastProvider> {
        self.provider.as_ref().filter(|_| self.recipient_provider().is_none())
    }
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    #[test]
    fn a_cancellation_asks_about_scheduled_messages_unless_its_filter_means_them() {
        for (conditions, is_unclear) in [
            ("", true),
            ("client=shop status=NOT_YET_SENT priority=BULK", true),
            ("subject=reminder", true),
            ("tag=concert-7", false),
            ("recipient=ada@example.org", false),
            ("correlation_id=7", false),
            ("due_after=1h", false),
            ("due_before=1h", false),
            ("tag=concert-7 accepted_before=1h", true),
            ("accepted_before=1h scheduled=INCLUDED", false),
            ("client=shop scheduled=EXCLUDED", false),
        ] {
            let mut filter = Filter::default();
            for (name, value) in conditions.split(' ').filter_map(|condition| condition.split_once('=')) {
                (Condition::named(name).unwrap().read)(&mut filter, value, datetime!(2026-12-24 00:00 UTC)).unwrap();
            }
            assert_eq!(filter.is_unclear_about_scheduled(), is_unclear, "{conditions}");
        }
    }

    #[test]
    fn the_older_messages_of_a_period_are_those_due_in_it_until_the_present() {
        let at = |hours: i64| OffsetDateTime::UNIX_EPOCH + time::Duration::hours(hours);
        // The present is hour 10. Each period has its start and its end.
        for (accepted, due, expected) in [
            ([Some(7), None], [None, None], Some([7, 10])),
            ([Some(7), Some(9)], [None, None], Some([7, 9])),
            ([Some(7), Some(12)], [Some(8), Some(11)], Some([8, 10])),
            ([Some(7), None], [None, Some(6)], None),
            ([Some(11), None], [None, None], None),
            ([None, Some(9)], [None, None], None),
        ] {
            let [accepted_after, accepted_before] = accepted.map(|hour: Option<i64>| hour.map(at));
            let [due_after, due_before] = due.map(|hour: Option<i64>| hour.map(at));
            let filter = Filter { accepted_after, accepted_before, due_after, due_before, ..Filter::default() };
            let expected = expected.map(|[start, end]: [i64; 2]| Filter {
                accepted_before: accepted_after,
                due_after: Some(at(start)),
                due_before: Some(at(end)),
                ..Filter::default()
            });
            assert_eq!(filter.only_due(at(10)), expected, "{accepted:?} {due:?}");
        }
    }

    #[test]
    fn each_condition_reads_what_it_writes_and_sets_no_other() {
        let now = datetime!(2026-12-24 00:00 UTC);
        for condition in CONDITIONS {
            let texts = match condition.kind {
                ValueKind::Flag => vec![ONLY],
                ValueKind::Choice(words) => words(),
                ValueKind::Time => vec!["2026-12-23T10:00:00.5Z"],
                ValueKind::Text if condition.name == "recipient" => vec!["ada@example.com"],
                ValueKind::Text if condition.label.ends_with("domain") => vec!["example.com"],
                ValueKind::Text if condition.name == "group" => vec!["provider=,tag:event==event%3D7%2C%25%20"],
                ValueKind::Text if condition.name == "late" => vec!["0s", "1m 30s"],
                ValueKind::Text => vec!["7"],
            };
            for text in texts {
                let mut filter = Filter::default();
                (condition.read)(&mut filter, text, now).unwrap();
                let written = Vec::from_iter(filter.conditions().map(|(set, value)| (set.name, value)));
                assert_eq!(written, [(condition.name, text.to_owned())]);
            }
        }
    }
}
