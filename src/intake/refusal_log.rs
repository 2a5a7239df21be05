//! Logs and counts every email that is refused, whichever way it came in, and stores those of known clients.
//!
//! Many programs ignore a refusal, so this may be the only trace of a lost email. Each server calls
//! [`RefusalLog::record`] where it answers, so an email that is refused before it reaches the intake is included.

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    net::IpAddr,
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use postrider_config::Reloadable;
use postrider_email::{
    message::{ClientId, SubjectPrivacy, may_hold_address},
    policy::request::is_correlation_id,
};
use postrider_monitoring::{problem::Problem, telemetry};
use postrider_store::{EmailSummary, NewRefusal, Outbox};
use time::OffsetDateTime;
use tokio::time::sleep;

use super::{
    protocol::Protocol,
    refused_clients::{RefusedCall, RefusedClients},
    rules::IntakeRules,
};

/// After a log line, further refusals with the same client, protocol and reason are collected for this long.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// How many combinations of detail and IP address get a line of their own in one interval. All further refusals share
/// one line.
const MAX_LINES: usize = 10;
const OTHER_DETAILS: &str = "(other)";

/// How many emails a line names by their IDs.
const MAX_IDS: usize = 10;

/// The reasons for which the same request would be refused again.
const PERMANENT_REASONS: [&str; 7] = [
    "CREDENTIALS_UNKNOWN",
    "INVALID_REQUEST",
    "REQUEST_TOO_LARGE",
    "SCOPE_MISSING",
    "CLIENT_MISMATCH",
    "ORIGIN_NOT_ALLOWED",
    "IDEMPOTENCY_KEY_REUSED",
];

/// How many combinations of client, protocol and reason are tracked separately. This limits memory: if the settings
/// list no clients, callers can use any number of client names.
const MAX_SERIES: usize = 1_000;

/// Placeholders for the client in logs and metrics. No real client can have these names.
const UNKNOWN_CLIENT: &str = "(unknown)";
const OTHER_CLIENTS: &str = "(other)";

/// The refusals of a process. Clones share them.
#[derive(Clone, Default)]
pub struct RefusalLog {
    series: Arc<Mutex<HashMap<SeriesKey, Series>>>,
    clients: Arc<Mutex<RefusedClients>>,
    /// Where refused emails are stored, and the rules that say which of them are sensitive.
    storage: Option<(Outbox, Reloadable<IntakeRules>)>,
}

type SeriesKey = (ClientId, Protocol, &'static str);

/// The refusals of one client, protocol and reason.
#[derive(Default)]
struct Series {
    /// The lines to log at the end of the current interval; `None` if no interval is running.
    pending: Option<Vec<Line>>,
}

/// Equal refusals, which share a log line.
struct Line {
    detail: String,
    from: Option<IpAddr>,
    count: u64,
    /// The Message-IDs or correlation IDs of the first emails.
    ids: Vec<String>,
}

impl RefusalLog {
    /// Makes the log also store refused emails, and count them in the statistics that operators see in the overview.
    pub(super) fn with_outbox(self, outbox: Outbox, rules: Reloadable<IntakeRules>) -> Self {
        Self { storage: Some((outbox, rules)), ..self }
    }

    /// Records a refusal, which counts as one. `emails` are stored if the client is known. Needs a Tokio runtime.
    pub fn record(&self, call: RefusedCall<'_>, emails: Vec<EmailSummary>) {
        let RefusedCall { from, protocol, reason, .. } = call;
        let detail = mask_addresses(call.detail);
        self.clients.lock().add_refused(&RefusedCall { detail: &detail, ..call }, fingerprint(reason, &emails));
        let client = call.client.cloned().unwrap_or_else(|| ClientId::new(UNKNOWN_CLIENT));
        let ids = emails.iter().filter_map(id_for_log).take(MAX_IDS).collect();
        let line = Line { detail, from, count: 1, ids };
        if let Some((outbox, rules)) = &self.storage {
            outbox.statistics().count_refusal(&client, reason);
            store(outbox, &rules.get(), call, emails);
        }

        let (key, first_line) = self.add((client, protocol, reason), line);
        telemetry::count_refusal(key.0.as_str(), protocol.as_str(), reason);
        if let Some(line) = first_line {
            line.write(&key);
            tokio::spawn(self.clone().write_after_each_interval(key));
        }
    }

    /// Records that an email was stored, which shows that not all emails of its client are refused.
    pub(super) fn record_accepted(&self, client: &ClientId) {
        self.clients.lock().add_accepted(client);
    }

    /// Returns a problem for each client whose emails are being refused. `lifetime` is how long a burst of refusals
    /// stays reported.
    pub(super) fn problems(&self, now: OffsetDateTime, lifetime: Duration) -> Vec<Problem> {
        self.clients.lock().problems(now, lifetime)
    }

    /// Logs the collected refusals without waiting for the end of their interval. Call it when the process stops.
    pub fn flush(&self) {
        for (key, series) in self.series.lock().iter_mut() {
            for line in series.pending.take().unwrap_or_default() {
                line.write(key);
            }
        }
    }

    /// Adds a refusal to its series, and returns the key of that series. If the refusal begins an interval, also
    /// returns its line, which must be logged immediately.
    fn add(&self, mut key: SeriesKey, line: Line) -> (SeriesKey, Option<Line>) {
        let mut series_by_key = self.series.lock();
        if series_by_key.len() >= MAX_SERIES && !series_by_key.contains_key(&key) {
            key.0 = ClientId::new(OTHER_CLIENTS);
        }
        let series = series_by_key.entry(key.clone()).or_default();
        let Some(pending) = &mut series.pending else {
            series.pending = Some(Vec::new());
            return (key, Some(line));
        };
        line.add_to(pending);
        (key, None)
    }

    /// Logs the collected lines after each interval, until an interval has no refusals.
    async fn write_after_each_interval(self, key: SeriesKey) {
        loop {
            sleep(LOG_INTERVAL).await;
            let lines = self.end_interval(&key);
            if lines.is_empty() {
                return;
            }
            for line in &lines {
                line.write(&key);
            }
        }
    }

    /// Takes the lines of an interval. If there are any, the next interval begins.
    fn end_interval(&self, key: &SeriesKey) -> Vec<Line> {
        let mut series_by_key = self.series.lock();
        let Some(series) = series_by_key.get_mut(key) else { return Vec::new() };
        let lines = series.pending.take().unwrap_or_default();
        if !lines.is_empty() {
            series.pending = Some(Vec::new());
        }
        lines
    }
}

impl Line {
    fn add_to(self, lines: &mut Vec<Self>) {
        let equal = lines.iter().position(|line| line.detail == self.detail && line.from == self.from);
        // The line at index `MAX_LINES`, once it exists, counts all refusals that have no line of their own.
        if let Some(line) = lines.get_mut(equal.unwrap_or(MAX_LINES)) {
            line.count += self.count;
            line.ids.extend(self.ids);
            line.ids.truncate(MAX_IDS);
        } else if lines.len() < MAX_LINES {
            lines.push(self);
        } else {
            lines.push(Self { detail: OTHER_DETAILS.to_owned(), from: None, ..self });
        }
    }

    fn write(&self, (client, protocol, reason): &SeriesKey) {
        tracing::warn!(
            client = client.as_str(),
            protocol = protocol.as_str(),
            reason = *reason,
            detail = self.detail.as_str(),
            count = self.count,
            email_ids = (!self.ids.is_empty()).then(|| tracing::field::display(self.ids.join(", "))),
            from = self.from.map(tracing::field::display),
            "an email was refused"
        );
    }
}

fn store(outbox: &Outbox, rules: &IntakeRules, call: RefusedCall<'_>, emails: Vec<EmailSummary>) {
    let Some(client) = call.client else { return };
    let policy = rules.policies.for_client(client);
    for mut email in emails {
        email.phrase = policy.sensitive.phrase_in(&email.subject).map(str::to_owned);
        if email.phrase.is_some() {
            email.privacy = SubjectPrivacy::Hidden;
        } else if policy.sensitive.blanket_mark(&email.subject).is_some() {
            email.privacy = email.privacy.max(SubjectPrivacy::Masked);
        }
        outbox.refused_emails().add(NewRefusal {
            client: client.clone(),
            protocol: call.protocol.as_str(),
            reason: call.reason,
            detail: EmailSummary::text(call.detail),
            is_temporary: !PERMANENT_REASONS.contains(&call.reason),
            email,
        });
    }
}

/// A number that is the same for the retries of a request. A request that was refused unread cannot be recognized. It
/// gets a number of its own, unless its content was the cause.
fn fingerprint(reason: &str, emails: &[EmailSummary]) -> u64 {
    let recipients = emails.first().map(|email| email.recipients.as_slice()).unwrap_or_default();
    if recipients.is_empty() && !matches!(reason, "INVALID_REQUEST" | "REQUEST_TOO_LARGE") {
        return rand::random();
    }
    BuildHasherDefault::<DefaultHasher>::new().hash_one(recipients)
}

/// Returns the email's Message-ID or correlation ID. A Message-ID looks like an address, so only its part before the
/// "@" is logged, by which a search finds the email too.
fn id_for_log(email: &EmailSummary) -> Option<String> {
    let message_id = email.message_id_header.split('@').next().unwrap_or_default();
    let is_loggable = |id: &&str| is_correlation_id(id) && !may_hold_address(id);
    [message_id, email.correlation_id.as_str()].into_iter().find(is_loggable).map(str::to_owned)
}

/// Masks email addresses in the text of a refusal. That text quotes no values, but it can name an unknown field, and a
/// caller may have put an address there. The text `"@"`, as in `has no "@"`, becomes "at sign", so that searching the
/// log for leaked addresses gives no false match.
fn mask_addresses(text: &str) -> String {
    let text = text.replace(" \"@\"", " at sign");
    text.split(' ').map(|word| if may_hold_address(word) { "…" } else { word }).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(log: &RefusalLog, client: &str, reason: &'static str) -> (ClientId, Option<u64>) {
        let line = Line { detail: String::new(), from: None, count: 1, ids: Vec::new() };
        let ((client, ..), line) = log.add((ClientId::new(client), Protocol::Smtp, reason), line);
        (client, line.map(|line| line.count))
    }

    /// The lines that wait for the end of the interval, as `detail:count`.
    fn pending(log: &RefusalLog) -> Option<Vec<String>> {
        let series_by_key = log.series.lock();
        let lines = series_by_key.values().next()?.pending.as_ref()?;
        Some(lines.iter().map(|line| format!("{}:{}", line.detail, line.count)).collect())
    }

    #[test]
    fn the_first_refusal_of_each_client_and_reason_is_logged_immediately() {
        let log = RefusalLog::default();
        assert_eq!([(); 3].map(|()| add(&log, "shop", "INVALID_REQUEST").1), [Some(1), None, None]);
        assert_eq!(add(&log, "shop", "RATE_LIMITED").1, Some(1));
        assert_eq!(add(&log, "cron", "INVALID_REQUEST").1, Some(1));
    }

    #[tokio::test(start_paused = true)]
    async fn further_refusals_are_logged_by_cause_when_the_interval_ends() {
        let log = RefusalLog::default();
        let call = RefusedCall {
            client: None,
            is_revoked: false,
            from: None,
            protocol: Protocol::Smtp,
            reason: "INVALID_REQUEST",
            detail: "",
        };
        let record = |detail: &str| log.record(RefusedCall { detail, ..call }, Vec::new());
        ["a", "a", "b", "a"].into_iter().for_each(record);
        assert_eq!(pending(&log).unwrap(), ["a:2", "b:1"]);
        sleep(LOG_INTERVAL + Duration::from_secs(1)).await;
        assert_eq!(pending(&log), Some(Vec::new()));

        (0..MAX_LINES + 5).for_each(|index| record(&index.to_string()));
        assert_eq!(pending(&log).unwrap()[MAX_LINES - 1..], ["9:1", "(other):5"]);
        sleep(LOG_INTERVAL * 2).await;
        assert_eq!(pending(&log), None);
    }

    #[test]
    fn names_beyond_the_limit_share_one_series() {
        let log = RefusalLog::default();
        for index in 0..MAX_SERIES + 10 {
            add(&log, &format!("client-{index}"), "INVALID_REQUEST");
        }
        assert_eq!(add(&log, "another", "INVALID_REQUEST"), (ClientId::new(OTHER_CLIENTS), None));
        assert_eq!(add(&log, "client-0", "INVALID_REQUEST").0.as_str(), "client-0");
        assert_eq!(log.series.lock().len(), MAX_SERIES + 1);
    }

    #[test]
    fn a_detail_is_logged_without_addresses() {
        let detail = mask_addresses("to.ada@example.org: is unknown; from: has no \"@\"");
        assert_eq!(detail, "… is unknown; from: has no at sign");
        assert_eq!(mask_addresses("to.ada%40example.org: is unknown"), "… is unknown");
    }
}
