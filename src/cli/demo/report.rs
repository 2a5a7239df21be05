//! The report of the demo: its timeline, the emails that arrived, and whether the demo has passed.

use std::{collections::HashMap, fmt, time::Duration};

use postrider_devtools::sandbox::Inbox;
use postrider_primitives::plural::counted;
use postrider_proto::v1;
use time::OffsetDateTime;
use tokio::time::Instant;

use crate::dev::{BACKUP, PRIMARY, SPARE};

/// The time since the start, and what happened then.
pub(super) type Note = (Duration, String);

#[derive(Default)]
pub(super) struct DemoReport {
    /// The accepted emails, keyed by recipient because a resent copy arrives with a different message ID.
    pub(super) accepted: HashMap<String, AcceptedEmail>,
    /// How many messages did not reach SUCCESS_SENT in time.
    pub(super) unsent: usize,
    pub(super) notes: Vec<Note>,
    /// Whether something that the demo waited for did not happen.
    pub(super) has_given_up: bool,
    /// The problem that was reported for the provider `spare`, which has a wrong password on purpose.
    pub(super) warning: Option<v1::ProviderProblem>,
    arrivals: Vec<Arrival>,
}

/// An email that Postrider has accepted.
pub(super) struct AcceptedEmail {
    pub(super) message_id: String,
    pub(super) at: Duration,
}

/// An email in an inbox.
struct Arrival {
    recipient: String,
    provider: String,
    at: Duration,
    times_received: u32,
}

impl DemoReport {
    /// Adds the emails that arrived.
    pub(super) fn read_inbox(&mut self, inbox: &Inbox, start: Instant) {
        let started_at = OffsetDateTime::now_utc() - start.elapsed();
        self.arrivals = inbox
            .all()
            .iter()
            .map(|mail| Arrival {
                recipient: mail.recipients.join(", "),
                provider: mail.provider.to_string(),
                at: (mail.received_at - started_at).try_into().unwrap_or_default(),
                times_received: mail.duplicates + 1,
            })
            .collect();
        if let Some(at) = self.arrivals_through(BACKUP).map(|arrival| arrival.at).min() {
            self.notes.push((at, "first email through backup".to_owned()));
        }
    }

    /// Whether every email is SUCCESS_SENT and arrived exactly once, both working providers were used, and the provider
    /// with the wrong password was reported.
    pub(super) fn has_passed(&self) -> bool {
        let has_delivered_all = self.unsent == 0 && self.misdelivered_count() == 0;
        let has_used_both = self.was_used(BACKUP) && self.was_used(PRIMARY);
        has_delivered_all && !self.has_given_up && self.warning.is_some() && has_used_both
    }

    fn was_used(&self, provider: &str) -> bool {
        self.arrivals_through(provider).next().is_some()
    }

    /// Counts the emails that did not arrive exactly once, plus the unexpected recipients.
    fn misdelivered_count(&self) -> usize {
        let mut times: HashMap<&str, u32> = HashMap::new();
        for arrival in &self.arrivals {
            *times.entry(&arrival.recipient).or_default() += arrival.times_received;
        }
        let unexpected = times.keys().filter(|recipient| !self.accepted.contains_key(**recipient)).count();
        unexpected + self.accepted.keys().filter(|recipient| times.get(recipient.as_str()) != Some(&1)).count()
    }

    fn arrivals_through(&self, provider: &str) -> impl Iterator<Item = &Arrival> {
        self.arrivals.iter().filter(move |arrival| arrival.provider == provider)
    }

    /// For each email that arrived through this provider, the time from the response of `SendEmail` to its arrival. The
    /// shortest time comes first.
    fn delays(&self, provider: &str) -> Vec<Duration> {
        let mut delays = Vec::new();
        for arrival in self.arrivals_through(provider) {
            if let Some(email) = self.accepted.get(&arrival.recipient) {
                delays.push(arrival.at.saturating_sub(email.at));
            }
        }
        delays.sort();
        delays
    }
}

impl fmt::Display for DemoReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "\nWhat happened, in seconds since the first SendEmail:\n")?;
        for (at, text) in &self.notes {
            writeln!(f, "  {:>7.3}  {text}", at.as_secs_f64())?;
        }
        writeln!(f, "\nEmails through each provider, and the time from the response of SendEmail to the inbox:\n")?;
        for (provider, kind) in [(PRIMARY, "http"), (BACKUP, "smtp")] {
            let delays = self.delays(provider);
            let count = delays.len();
            let median = milliseconds(delays.get(count / 2));
            let max = milliseconds(delays.last());
            writeln!(f, "  {provider:<8} {kind}  {count:>5} emails   median {median:>6.1} ms   longest {max:>6.1} ms")?;
        }
        writeln!(f, "\nThe third provider, {SPARE}, has a wrong password. No email was needed to find that out:\n")?;
        match &self.warning {
            Some(problem) => writeln!(f, "  Warning: {SPARE} is failing: {}\n  {}", problem.summary, problem.reply)?,
            None => writeln!(f, "  NO warning was given")?,
        }
        let total = self.accepted.len();
        writeln!(f, "\nAll {total} emails are SUCCESS_SENT: {}", yes_or_no(self.unsent))?;
        writeln!(f, "Each is in exactly one inbox, exactly once: {}", yes_or_no(self.misdelivered_count()))
    }
}

fn milliseconds(delay: Option<&Duration>) -> f64 {
    delay.map_or(0.0, |delay| delay.as_secs_f64() * 1000.0)
}

fn yes_or_no(failures: usize) -> String {
    if failures == 0 { "yes".to_owned() } else { format!("NO, {}", counted(failures as u64, "is not", "are not")) }
}
