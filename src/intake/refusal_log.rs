//! Logs and counts every email that is refused, whichever way it came in, and remembers the last refusal of each client.
//!
//! Many programs ignore a refusal, so this may be the only trace of a lost email. Each server calls
//! [`RefusalLog::record`] where it answers, so refusals from before the intake are included.

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, SystemTime},
};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{message::ClientId, telemetry};

/// The shortest time between two log lines with the same client, protocol and reason.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// How many combinations of client, protocol and reason are told apart. Without clients in the settings, callers choose
/// their own names.
const MAX_SERIES: usize = 1_000;

/// Stand for the client in logs and metrics. No client can have these names.
const UNKNOWN_CLIENT: &str = "(unknown)";
const OTHER_CLIENTS: &str = "(other)";

/// The refusals of a process. Clones share them.
#[derive(Clone, Default)]
pub struct RefusalLog {
    series: Arc<Mutex<HashMap<SeriesKey, Series>>>,
}

/// The way by which an email came in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Protocol {
    /// A call by gRPC.
    Grpc,
    /// A call by plain HTTP.
    Http,
    /// The SMTP server.
    Smtp,
    /// The SQL function.
    Sql,
}

/// When and why an email was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedRefusal {
    /// The time, by the clock of this process.
    pub at: SystemTime,
    /// How the email came in.
    pub protocol: Protocol,
    /// The reason of the API, such as `INVALID_REQUEST`.
    pub reason: &'static str,
    /// What the client was told, without addresses.
    pub detail: String,
}

type SeriesKey = (ClientId, Protocol, &'static str);

/// The refusals of one client, protocol and reason.
struct Series {
    last: RecordedRefusal,
    logged_at: Option<Instant>,
    /// How many there were since the last log line.
    unlogged: u64,
}

impl RefusalLog {
    /// Records that an email was refused. `client` is `None` if the caller is not authenticated, and `detail` is the
    /// message for the caller.
    pub fn record(&self, client: Option<&ClientId>, protocol: Protocol, reason: &'static str, detail: &str) {
        let detail = mask_addresses(detail);
        let refusal = RecordedRefusal { at: SystemTime::now(), protocol, reason, detail: detail.clone() };
        let (client, count) = self.add(client.cloned().unwrap_or_else(|| ClientId::new(UNKNOWN_CLIENT)), refusal);
        let (client, protocol) = (client.as_str(), protocol.as_str());
        telemetry::count_refusal(client, protocol, reason);
        if let Some(count) = count {
            tracing::warn!(client, protocol, reason, detail, count, "an email was refused");
        }
    }

    /// The last refusal of a client since this process started.
    pub fn last_of(&self, client: &ClientId) -> Option<RecordedRefusal> {
        let all = self.series.lock();
        let of_client = all.iter().filter(|((owner, ..), _)| owner == client);
        of_client.map(|(_, series)| &series.last).max_by_key(|last| last.at).cloned()
    }

    /// Returns the client that the refusal counts for and, if a log line is due, how many refusals that stands for.
    fn add(&self, client: ClientId, refusal: RecordedRefusal) -> (ClientId, Option<u64>) {
        let mut all = self.series.lock();
        let mut key = (client, refusal.protocol, refusal.reason);
        if all.len() >= MAX_SERIES && !all.contains_key(&key) {
            key.0 = ClientId::new(OTHER_CLIENTS);
        }
        let client = key.0.clone();
        let series = all.entry(key).or_insert_with(|| Series { last: refusal.clone(), logged_at: None, unlogged: 0 });
        series.last = refusal;
        series.unlogged += 1;
        if series.logged_at.is_some_and(|at| at.elapsed() < LOG_INTERVAL) {
            return (client, None);
        }
        series.logged_at = Some(Instant::now());
        (client, Some(std::mem::take(&mut series.unlogged)))
    }
}

impl Protocol {
    /// The word in logs and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Grpc => "grpc",
            Self::Http => "http",
            Self::Smtp => "smtp",
            Self::Sql => "sql",
        }
    }
}

/// A refusal quotes no value, but it names an unknown field, and a caller may have put an address there.
fn mask_addresses(text: &str) -> String {
    let is_address = |word: &str| word.contains('@') && word.contains(char::is_alphanumeric);
    text.split(' ').map(|word| if is_address(word) { "…" } else { word }).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(log: &RefusalLog, client: &str, reason: &'static str) -> (ClientId, Option<u64>) {
        let refusal =
            RecordedRefusal { at: SystemTime::now(), protocol: Protocol::Smtp, reason, detail: String::new() };
        log.add(ClientId::new(client), refusal)
    }

    #[tokio::test(start_paused = true)]
    async fn each_client_and_reason_is_logged_once_a_minute_with_its_count() {
        let log = RefusalLog::default();
        assert_eq!([(); 3].map(|()| add(&log, "shop", "INVALID_REQUEST").1), [Some(1), None, None]);
        assert_eq!(add(&log, "shop", "RATE_LIMITED").1, Some(1));
        assert_eq!(add(&log, "cron", "INVALID_REQUEST").1, Some(1));
        tokio::time::advance(LOG_INTERVAL).await;
        assert_eq!([(); 2].map(|()| add(&log, "shop", "INVALID_REQUEST").1), [Some(3), None]);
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
    fn the_last_refusal_of_a_client_is_kept_without_addresses() {
        let (log, shop) = (RefusalLog::default(), ClientId::new("shop"));
        let earlier = RecordedRefusal {
            at: SystemTime::UNIX_EPOCH,
            protocol: Protocol::Grpc,
            reason: "RATE_LIMITED",
            detail: String::new(),
        };
        log.add(shop.clone(), earlier);
        log.record(
            Some(&shop),
            Protocol::Http,
            "INVALID_REQUEST",
            "to.ada@example.org: is unknown; from: has no \"@\"",
        );
        log.record(None, Protocol::Smtp, "CREDENTIALS_UNKNOWN", "unknown API key");
        let last = log.last_of(&shop).expect("a refusal");
        assert_eq!((last.reason, last.detail.as_str()), ("INVALID_REQUEST", "… is unknown; from: has no \"@\""));
        assert_eq!(log.last_of(&ClientId::new("cron")), None);
    }
}
