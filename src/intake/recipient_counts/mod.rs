//! Counts the emails of each client to each address, for `policy.emails_per_recipient_per_hour` and to find mail loops.
//!
//! Each process counts for itself, and keeps only keyed hashes of addresses. Bcc recipients are counted only if the
//! email has no To or Cc, because some clients send every email to an archive by Bcc.
//!
//! The emails that are scheduled for a later hour have a count for each such hour. So 26 weekly lessons are no loop, and
//! leave room for today's password reset. Like any count, it is kept for an hour after its first email.

mod table;
#[cfg(test)]
mod tests;

use std::{
    collections::BTreeMap,
    hash::{BuildHasher as _, RandomState},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use postrider_email::message::{ClientId, Message, MessageId};
use postrider_monitoring::problem::{Problem, ProblemCode, ProblemSubject, Severity};
use postrider_primitives::plural::counted;
use time::OffsetDateTime;
use tokio::{sync::Notify, time::Instant};

use self::table::RecipientTable;

/// This many refusals for one address within its one-hour window are reported as a problem.
const MANY_REFUSALS: u32 = 3;

/// The maximum number of clients whose mail loops are reported. This limits memory: if the settings list no clients,
/// callers can use any number of client names.
const MAX_LOOPS: usize = 20;

/// A client has sent as many emails to an address as it may in an hour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "this client may send {} an hour to one address, and recipient {} of this email has reached that",
    counted(u64::from(*.emails_per_hour), "email", "emails"),
    .index + 1
)]
pub struct RecipientLimited {
    /// The client's `policy.emails_per_recipient_per_hour`.
    pub emails_per_hour: u32,
    /// The position of the address among To, Cc and Bcc, from 0.
    pub(crate) index: usize,
    /// The time until the one-hour window of that address ends.
    pub retry_after: Duration,
}

/// The counts of a process. Clones share them.
#[derive(Clone)]
pub(super) struct RecipientCounts(Arc<Shared>);

struct Shared {
    hasher: RandomState,
    created_at: Instant,
    state: Mutex<State>,
    /// Notified when a held reservation is confirmed or dropped.
    released: Notify,
}

struct State {
    table: RecipientTable,
    loops: BTreeMap<ClientId, MailLoop>,
}

/// A client that sends unusually many emails to at least one address.
struct MailLoop {
    began_at: Instant,
    /// `began_at` by the database's clock. It is computed once, so that it stays the same.
    since: Option<OffsetDateTime>,
    last_email_at: Instant,
    /// A recent message to the address. Addresses are not kept here, so an operator finds the address through it.
    example: Option<MessageId>,
    /// The most emails to one address that this process has accepted within an hour.
    count: u32,
    /// Whether the hourly limit has refused many of the emails.
    is_limited: bool,
}

/// A reservation for an email that is being committed. The email counts only if the reservation is
/// [confirmed](Self::confirm).
pub(super) struct RecipientReservation {
    counts: RecipientCounts,
    client: ClientId,
    /// The distinct hashes of its addresses, each with its position in the email.
    keys: Vec<(u64, usize)>,
    /// The client's hourly limit per address, or 0 if it has none.
    limit: u32,
    /// Whether this reservation is counted in the `reserved` field of the table entry of each of its addresses. It is
    /// held only if the client has a limit, and only until it is confirmed or dropped.
    is_held: bool,
}

/// Whether the limit admits an email.
enum Admission {
    Admitted,
    /// The answer depends on emails that are still being committed. They may turn out to be duplicates, or fail.
    Undecided,
    Refused(RecipientLimited),
}

impl RecipientCounts {
    pub(super) fn new() -> Self {
        let state = Mutex::new(State { table: RecipientTable::new(), loops: BTreeMap::new() });
        Self(Arc::new(Shared {
            hasher: RandomState::new(),
            created_at: Instant::now(),
            state,
            released: Notify::new(),
        }))
    }

    /// Reserves one email for each recipient's address, or refuses the email. `limit` is the client's hourly limit per
    /// address, or 0 for no limit. It may wait for the commits of other emails to the same address.
    pub(super) async fn reserve(
        &self,
        message: &Message,
        limit: u32,
    ) -> Result<RecipientReservation, RecipientLimited> {
        let keys = self.keys(message);
        let is_held = limit > 0;
        if is_held {
            self.hold(&keys, limit).await?;
        }
        Ok(RecipientReservation { counts: self.clone(), client: message.client.clone(), keys, limit, is_held })
    }

    /// Records a refusal. Call it only once the email is known not to be a duplicate.
    pub(super) fn record_refusal(&self, message: &Message, refusal: RecipientLimited) {
        let Some((_, mailbox)) = message.email.recipients().nth(refusal.index) else { return };
        let key = self.key(message, &mailbox.address.key());
        let mut state = self.0.state.lock();
        let Some(entry) = state.table.find(key) else { return };
        if entry.add_refused() >= MANY_REFUSALS {
            let example = entry.last_message;
            if let Some(mail_loop) = state.record_loop(&message.client, example) {
                mail_loop.is_limited = true;
            }
        }
    }

    /// Returns one problem for each client with a mail loop. The problem ends `lifetime` after the last email of the
    /// loop.
    pub(super) fn problems(&self, now: OffsetDateTime, lifetime: Duration) -> Vec<Problem> {
        let mut state = self.0.state.lock();
        state.loops.retain(|_, mail_loop| mail_loop.last_email_at.elapsed() < lifetime);
        state.loops.iter_mut().map(|(client, mail_loop)| mail_loop.problem(client, now)).collect()
    }

    fn keys(&self, message: &Message) -> Vec<(u64, usize)> {
        let email = &message.email;
        let visible = email.to.len() + email.cc.len();
        let mailboxes = email.recipients().take(if visible > 0 { visible } else { usize::MAX });
        let hashes = mailboxes.map(|(_, mailbox)| self.key(message, &mailbox.address.key()));
        let mut keys: Vec<(u64, usize)> = hashes.zip(0..).collect();
        keys.sort_unstable();
        keys.dedup_by_key(|(key, _)| *key);
        keys
    }

    fn key(&self, message: &Message, address_key: &str) -> u64 {
        self.0.hasher.hash_one((&message.client, address_key, later_hour(message)))
    }

    async fn hold(&self, keys: &[(u64, usize)], limit: u32) -> Result<(), RecipientLimited> {
        loop {
            // Create the future before checking, so that no release is missed.
            let released = self.0.released.notified();
            match self.try_hold(keys, limit) {
                Admission::Admitted => return Ok(()),
                Admission::Undecided => released.await,
                Admission::Refused(refusal) => return Err(refusal),
            }
        }
    }

    /// Reserves one email for every address, or for none of them. A refusal names the address with the longest wait.
    fn try_hold(&self, keys: &[(u64, usize)], limit: u32) -> Admission {
        let mut state = self.0.state.lock();
        let now_ms = self.now_ms();
        let mut longest_wait = None;
        let mut is_undecided = false;
        for &(key, index) in keys {
            let Some(entry) = state.table.find(key) else { continue };
            let accepted = entry.accepted(now_ms);
            if accepted >= limit {
                longest_wait = longest_wait.max(Some((entry.until_hour_ends(now_ms), index)));
            }
            is_undecided |= accepted.saturating_add(entry.reserved) >= limit;
        }

        if let Some((retry_after, index)) = longest_wait {
            return Admission::Refused(RecipientLimited { emails_per_hour: limit, index, retry_after });
        }
        if is_undecided {
            return Admission::Undecided;
        }
        for &(key, _) in keys {
            state.table.find_or_add(key, now_ms).reserved += 1;
        }
        Admission::Admitted
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.0.created_at.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

impl RecipientReservation {
    /// Counts the email, once it has been stored as the message `id`.
    pub(super) fn confirm(mut self, id: MessageId) {
        let counts = self.counts.clone();
        let mut state = counts.0.state.lock();
        let now_ms = counts.now_ms();
        for &(key, _) in &self.keys {
            let entry = state.table.find_or_add(key, now_ms);
            let is_unusual = entry.add_accepted(id, self.limit, now_ms);
            let count = entry.accepted(now_ms);
            if is_unusual && let Some(mail_loop) = state.record_loop(&self.client, Some(id)) {
                mail_loop.count = mail_loop.count.max(count);
            }
        }
        self.release(&mut state.table);
    }

    fn release(&mut self, table: &mut RecipientTable) {
        if !std::mem::take(&mut self.is_held) {
            return;
        }
        for &(key, _) in &self.keys {
            if let Some(entry) = table.find(key) {
                entry.reserved = entry.reserved.saturating_sub(1);
            }
        }
        self.counts.0.released.notify_waiters();
    }
}

impl Drop for RecipientReservation {
    fn drop(&mut self) {
        if self.is_held {
            let counts = self.counts.clone();
            self.release(&mut counts.0.state.lock().table);
        }
    }
}

impl State {
    fn record_loop(&mut self, client: &ClientId, example: Option<MessageId>) -> Option<&mut MailLoop> {
        if self.loops.len() >= MAX_LOOPS && !self.loops.contains_key(client) {
            return None;
        }
        let now = Instant::now();
        let new_loop =
            MailLoop { began_at: now, since: None, last_email_at: now, example, count: 0, is_limited: false };
        let mail_loop = self.loops.entry(client.clone()).or_insert(new_loop);
        mail_loop.last_email_at = now;
        mail_loop.example = example;
        Some(mail_loop)
    }
}

impl MailLoop {
    fn problem(&mut self, client: &ClientId, now: OffsetDateTime) -> Problem {
        let (summary, remedy) = if self.is_limited {
            (
                format!("Client {client} has reached its limit of emails to one address, and further ones are refused"),
                "Correct the application, or raise `policy.emails_per_recipient_per_hour`.",
            )
        } else {
            (
                format!("Client {client} sends unusually many emails to one address"),
                "If it is a loop, pause the client until the application is corrected, and cancel the emails that wait.",
            )
        };
        let hint = self.example.map(|id| format!(" `postrider show {id}` shows the address.")).unwrap_or_default();
        let count = (self.count > 1).then(|| format!("At least {} emails within an hour.", self.count));
        Problem {
            detail: count.unwrap_or_default(),
            subject: ProblemSubject { client: Some(client.to_string()), ..ProblemSubject::default() },
            since: Some(*self.since.get_or_insert(now - self.began_at.elapsed())),
            example: self.example,
            ..Problem::new(ProblemCode::ManyEmailsToOneAddress, Severity::Warning, summary, remedy.to_owned() + &hint)
        }
    }
}

/// The hour since 1970 in which a message is due, unless it was accepted in that hour.
fn later_hour(message: &Message) -> Option<i64> {
    let [accepted, due] = [message.accepted_at, message.first_due_at()].map(|time| time.unix_timestamp() / 3_600);
    (due > accepted).then_some(due)
}
