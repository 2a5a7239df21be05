//! Runs a history in paused time, through the dispatcher's own rules and the real chain, with default settings. An
//! outbox in memory and a short loop take the place of PostgreSQL and the claim loop.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use postrider_chain::{BlockState, ChainCapacity, DemotionPolicy};
use postrider_config::{Dispatch, Events, Retry};
use postrider_dispatch::{CheckedRecipients, RoundRules};
use postrider_email::{
    delivery::{BlockReason, Canceler, EmailResult, Event, OutcomeClass, RetryPolicy, Status, SuppressionReason},
    message::{self, ClientId, Clock, Message, MessageId, Priority, RecipientIndex},
};
use postrider_shared_health::ProviderMode;
use postrider_test_support::specimen::mailbox;
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus as Random};
use sha2::{Digest, Sha256};
use time::{OffsetDateTime, macros::datetime};
use tokio::{
    sync::mpsc::{UnboundedReceiver, unbounded_channel},
    time::{Instant, sleep_until},
};

use super::{
    history::{Action, Email, Fault, Feature, Flaw, HOUR, History, Review, SECOND},
    outbox::Stored,
    overview::Overview,
    process::Process,
    provider::{Adapter, Call, Delivery, Recipients},
    records::{Row, Shown},
    round::{Ending, RoundLog, Slot},
};

pub const START: OffsetDateTime = datetime!(2030-01-01 0:00 UTC);

/// How long a claim takes.
pub const STATEMENT: Duration = Duration::from_millis(5);

/// How long a history goes on after its last email has arrived.
const LONGEST_RUN: Duration = Duration::from_hours(12);

/// What has happened in a history.
#[derive(Default)]
pub struct Run {
    /// In the order of their start.
    pub calls: Vec<Call>,
    /// One for each email.
    pub fates: Vec<Fate>,
    /// How many rounds were begun, each of which costs statements.
    pub claims: usize,
    /// When a process has crashed.
    pub crashes: Vec<Duration>,
    /// What the overview said when an email arrived while no other was being sent, by the index of that email.
    pub overviews: BTreeMap<usize, Overview>,
    /// The emails that a restore has held, by their index.
    pub held: BTreeMap<usize, Held>,
}

impl Run {
    /// A hash of all calls and fates, with their times.
    pub fn fingerprint(&self) -> String {
        hex::encode(&Sha256::digest(format!("{:?} {:?}", self.calls, self.fates))[..8])
    }
}

#[derive(Debug, Default)]
pub struct Fate {
    /// How each provider was shown when the email arrived.
    pub shown: Vec<Shown>,
    /// Its final status, and when it got it.
    pub end: Option<(Status, Duration)>,
    /// What `GetStatus` says about each recipient at the end of the run.
    pub results: Vec<EmailResult>,
    pub claims: Vec<Claim>,
    /// The rounds that a crash has interrupted.
    pub interruptions: Vec<Interruption>,
    /// When an operator's action has changed it.
    pub acted_at: Option<Duration>,
}

#[derive(Clone, Copy, Debug)]
pub struct Held {
    pub since: Duration,
    /// When the operator has released it.
    pub released_at: Option<Duration>,
    /// The recipients whose delivery was reported while it was held.
    pub reported: Recipients,
    /// Whether it had an unknown outcome in the backup.
    pub has_lost_reply: bool,
}

/// The beginning of a round.
#[derive(Clone, Copy, Debug)]
pub struct Claim {
    pub at: Duration,
    /// Whether the round has asked no provider.
    pub is_idle: bool,
}

#[derive(Clone, Copy, Debug)]
pub struct Interruption {
    /// The provider that the row names as asked, if it says that an attempt has begun.
    pub provider: Option<usize>,
    pub lease_end: Duration,
}

/// What happens at a time that the history has set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Command {
    TurnOff(usize),
    TurnOn(usize),
    Act(usize),
    BackUp,
    Restore,
    Review(Review),
}

struct World<'a> {
    history: &'a History,
    adapters: Vec<Arc<Adapter>>,
    process: Process,
    policy: DemotionPolicy,
    retry: RetryPolicy,
    outbox: Vec<Arc<Slot>>,
    backup: Vec<Stored>,
    /// The due time of each message, and the reason why it is blocked, as of its last change.
    indexed: Vec<(Option<OffsetDateTime>, Option<BlockReason>)>,
    /// The messages that are neither being sent nor finished, by their due time.
    waiting: BTreeSet<(OffsetDateTime, usize)>,
    commands: BTreeSet<(Duration, Command)>,
    /// The last repair after which the waits were ended.
    repaired_at: Option<OffsetDateTime>,
    deliveries: UnboundedReceiver<Delivery>,
    jitter: Jitter,
    run: Run,
}

/// The source of the random numbers of a run; `None` if it has no jitter.
struct Jitter(Option<Random>);

impl Jitter {
    fn next(&mut self) -> f64 {
        self.0.as_mut().map_or(0.5, |random| random.random())
    }
}

pub fn run(history: &History, seed: u64) -> Run {
    run_for(history, seed, LONGEST_RUN)
}

/// Stops that long after the last email has arrived.
pub fn run_for(history: &History, seed: u64, length: Duration) -> Run {
    run_with_retry(history, seed, length, &Retry::default())
}

pub fn run_with_retry(history: &History, seed: u64, length: Duration, retry: &Retry) -> Run {
    run_with(history, Jitter(Some(Random::seed_from_u64(seed))), length, retry)
}

/// For runs that are compared with each other. An hour after the last email, only those remain that never leave.
pub fn run_without_jitter(history: &History) -> Run {
    run_with(history, Jitter(None), HOUR, &Retry::default())
}

fn run_with(history: &History, jitter: Jitter, length: Duration, retry: &Retry) -> Run {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let mut world = World::new(history, jitter, retry);
        world.dispatch(length).await;
        let World { mut run, adapters, outbox, .. } = world;
        run.calls = adapters.iter().flat_map(|adapter| adapter.state.lock().calls.clone()).collect();
        run.calls.sort_by_key(|call| call.start);
        for (fate, slot) in run.fates.iter_mut().zip(outbox) {
            fate.results = slot.stored.lock().results();
        }
        run
    })
}

impl<'a> World<'a> {
    fn new(history: &'a History, mut jitter: Jitter, retry: &Retry) -> Self {
        let (reports, deliveries) = unbounded_channel();
        let adapter =
            |(index, account)| Arc::new(Adapter::new(index, account, history.emails.clone(), reports.clone()));
        let adapters = Vec::from_iter(history.providers.iter().cloned().enumerate().map(adapter));
        let rows = history.providers.iter().map(|account| Row::new(account).into()).collect();
        let mut commands = BTreeSet::new();
        for (index, account) in history.providers.iter().enumerate() {
            for (_, during) in account.incidents.iter().filter(|(fault, _)| *fault == Fault::TurnedOff) {
                commands.extend([(during.start, Command::TurnOff(index)), (during.end, Command::TurnOn(index))]);
            }
        }
        let (slow_after, send_slots) = (Events::default().slow_after, Dispatch::default().concurrency);
        Self {
            history,
            process: Process::start(history, &adapters, rows, Clock::starting_at(START), jitter.next()),
            adapters,
            policy: DemotionPolicy { slow_after, has_test_emails: false, send_slots },
            retry: RetryPolicy::from(retry),
            outbox: Vec::new(),
            backup: Vec::new(),
            indexed: Vec::new(),
            waiting: BTreeSet::new(),
            commands,
            repaired_at: None,
            deliveries,
            jitter,
            run: Run::default(),
        }
    }

    fn now(&self) -> OffsetDateTime {
        self.process.records.clock.now()
    }

    fn elapsed(&self) -> Duration {
        (self.now() - START).unsigned_abs()
    }

    /// Runs until every email has ended, or for `length` after the last one has arrived.
    async fn dispatch(&mut self, length: Duration) {
        let started_at = Instant::now();
        let end = self.history.emails.last().unwrap().at + length;
        while started_at.elapsed() < end {
            while let Some(&(_, command)) = self.commands.first().filter(|(at, _)| *at <= started_at.elapsed()) {
                self.commands.pop_first();
                self.carry_out(command);
            }
            while let Some(email) = self.history.emails.get(self.outbox.len()).filter(|e| e.at <= started_at.elapsed())
            {
                self.accept(email);
            }
            let next_email = self.history.emails.get(self.outbox.len()).map(|email| email.at);
            let has_actions =
                self.commands.iter().any(|(_, command)| !matches!(command, Command::TurnOff(_) | Command::TurnOn(_)));
            if next_email.is_none() && self.waiting.is_empty() && self.process.rounds.is_empty() && !has_actions {
                break;
            }
            if self.process.chain().repaired_at() > self.repaired_at {
                self.end_waits_after_repair();
            }
            self.unblock();
            let next_event = next_email.into_iter().chain(self.commands.first().map(|(at, _)| *at)).fold(end, Ord::min);
            let wake_at = (Instant::now() + self.claim()).min(started_at + next_event);
            tokio::select! {
                biased;
                () = self.process.records.crash.notified() => self.crash(),
                Some(joined) = self.process.rounds.join_next() => self.settle(joined.unwrap()),
                Some(delivery) = self.deliveries.recv() => self.report(&delivery),
                () = self.process.records.changed.notified(), if !self.waiting.is_empty() => {}
                () = sleep_until(wake_at) => {}
            }
        }
    }

    fn accept(&mut self, email: &Email) {
        let (now, index) = (self.now(), self.outbox.len());
        let from = match (email.flaw, email.feature) {
            (Some(Flaw::UnverifiedSender), _) => "cron@shop.example",
            (_, Some(Feature::OtherSender)) => "billing@shop.example",
            _ => "shop@shop.example",
        };
        let to = ["r", "s", "t"].iter().zip(email.recipients());
        let to = to.map(|(letter, _)| mailbox(None, &format!("{letter}{index}@gmail.com"))).collect();
        // The ID decides the order among providers with weights, so it must not be random.
        let time_bits = MessageId::new_at(now).as_uuid().as_u128() >> 80 << 80;
        let id = uuid::Builder::from_u128(time_bits | index as u128).with_version(uuid::Version::SortRand);
        let message = Message {
            id: MessageId::from_uuid(id.into_uuid()).unwrap(),
            correlation_id: index.to_string(),
            priority: email.priority,
            unknown_outcome: email.policy,
            sensitive: email.is_sensitive,
            expire_at: email.valid_for.map(|time| now + time),
            ..Message::new(ClientId::new("shop"), now, message::Email::new(mailbox(None, from), to))
        };
        let steps_to_crash = Mutex::new(email.crash.map(|crash| crash.after_steps));
        self.outbox.push(Arc::new(Slot { stored: Stored::new(message, &self.retry).into(), steps_to_crash }));
        self.commands.extend(email.action.map(|(_, delay)| (email.at + delay, Command::Act(index))));
        if let Some(restore) = email.restore {
            let backup_at = email.at + restore.backup_after;
            let restore_at = backup_at + restore.restore_after;
            self.commands.extend([(backup_at, Command::BackUp), (restore_at, Command::Restore)]);
            self.commands.insert((restore_at + restore.review_after, Command::Review(restore.review)));
        }

        let Process { records, settings, rounds, .. } = &self.process;
        let summaries = Vec::from_iter((0..self.history.providers.len()).map(|index| records.summary(index)));
        let is_idle = rounds.is_empty() && self.waiting.first().is_none_or(|(due_at, _)| *due_at > now + SECOND);
        if is_idle && !records.may_wait_for_jitter() {
            self.run.overviews.insert(index, Overview::read(settings, &summaries, email.priority, now));
        }
        let shown = summaries.iter().map(|summary| Shown::new(summary, now)).collect();
        self.run.fates.push(Fate { shown, ..Fate::default() });
        self.indexed.push((None, None));
        self.update(index, |_| ());
    }

    /// Changes a message, and then the indexes and its fate.
    fn update<T>(&mut self, index: usize, change: impl FnOnce(&mut Stored) -> T) -> T {
        let (elapsed, mut stored) = (self.elapsed(), self.outbox[index].stored.lock());
        let result = change(&mut stored);
        let row = stored.row();
        if let (Some(due_at), _) = self.indexed[index] {
            self.waiting.remove(&(due_at, index));
        }
        self.waiting.extend(row.due_at.map(|due_at| (due_at, index)));
        self.indexed[index] = (row.due_at, stored.block_reason().cloned());
        let end = &mut self.run.fates[index].end;
        if end.is_none_or(|(status, _)| status != row.status) {
            *end = (!row.status.is_queued()).then_some((row.status, elapsed));
        }
        result
    }

    /// Like the statement, this takes the oldest messages, and makes them due as of their acceptance.
    fn unblock(&mut self) {
        let max = self.policy.send_slots - self.process.rounds.len();
        for batch in self.process.block_reasons.take_unblocked(&self.process.chains, self.policy, max) {
            let is_blocked = |index: &usize| self.indexed[*index].1.as_ref() == Some(&batch.block_reason);
            let blocked = Vec::from_iter((0..self.outbox.len()).filter(is_blocked).take(batch.count));
            for &index in &blocked {
                self.update(index, |Stored { state, message, .. }| {
                    (state.row.wait_reason, state.row.due_at) = (None, Some(message.accepted_at));
                });
            }
            if blocked.len() < batch.count {
                self.process.block_reasons.forget(&batch);
            }
        }
    }

    /// Claims as many due messages as the chain takes, and ends the expired ones. Returns when to look again.
    fn claim(&mut self) -> Duration {
        let now = self.now();
        let due: Vec<_> = self.waiting.iter().copied().take_while(|(at, _)| *at <= now).collect();
        let mut free = match self.process.chain().readiness() {
            ChainCapacity::Ready(ready) => ready.free.min(self.policy.send_slots - self.process.rounds.len()),
            ChainCapacity::UnavailableUntil(_) => 0,
        };
        for (_, index) in due {
            if self.outbox[index].stored.lock().message.expire_at.is_some_and(|expire_at| expire_at <= now) {
                self.start_round(index);
            } else if free > 0 {
                free -= 1;
                self.start_round(index);
            } else if self.history.emails[index].priority == Priority::High && self.has_room_for_high() {
                self.start_round(index);
            }
        }
        match self.waiting.first() {
            Some((at, _)) if *at > now && !self.may_unblock_soon() => (*at - now).unsigned_abs(),
            Some((at, _)) if *at > now => SECOND.min((*at - now).unsigned_abs()),
            Some(_) => SECOND,
            None => 24 * HOUR,
        }
    }

    fn has_room_for_high(&self) -> bool {
        self.process.rounds.len() < self.policy.send_slots && self.process.chain().room_for_high() > 0
    }

    /// Whether time alone may unblock a message. One for which all providers are held back needs a sign, which wakes the
    /// loop. Looking every second would make long outages slow.
    fn may_unblock_soon(&self) -> bool {
        self.indexed.iter().filter_map(|(_, reason)| reason.as_ref()).any(|reason| {
            reason.left_out.len() < self.history.providers.len()
                || self.process.chain().check_block(reason, self.policy) != BlockState::Blocked
        })
    }

    /// Starts a round, unless the claim ends the message.
    fn start_round(&mut self, index: usize) {
        let (chain, retry, now) = (self.process.chain().clone(), self.retry.clone(), self.now());
        let Some(claimed) = self.update(index, |stored| stored.claim(&chain, &retry, now)) else { return };
        self.run.claims += 1;
        self.run.fates[index].claims.push(Claim { at: (now - START).unsigned_abs(), is_idle: false });
        let slot = self.outbox[index].clone();
        let (message, recipients) = {
            let Stored { message, state, suppressed, .. } = &*slot.stored.lock();
            (message.clone(), CheckedRecipients::new(state.open(), suppressed.clone(), &[], now))
        };
        let reservation = chain.first_for(message.id).and_then(|first| chain.reserve(&first));
        let rules = RoundRules { claimed, message, recipients, chain, retry };
        let log = Arc::new(RoundLog { rules, records: self.process.records.clone(), slot, recorded: 0.into() });
        let round = log.clone().run(self.policy, reservation);
        self.process.rounds.spawn(async move { (index, log, round.await) });
    }

    fn settle(&mut self, (index, log, ending): (usize, Arc<RoundLog>, Ending)) {
        let now = self.now();
        let settlement = match ending {
            Ending::Release => {
                return self.update(index, |stored| stored.put_back(now));
            }
            Ending::Settlement(settlement) => *settlement,
            Ending::Round(round) => {
                self.run.fates[index].claims.last_mut().unwrap().is_idle = round.attempts.is_empty();
                log.rules.settlement(*round, log.recorded(), now, self.jitter.next())
            }
        };
        self.update(index, |stored| stored.settle(&settlement, now));
        if let Some(reason) = &self.indexed[index].1 {
            self.process.block_reasons.record(reason.clone());
        }
    }

    fn report(&mut self, Delivery { provider, email, recipient }: &Delivery) {
        let now = self.now();
        if let Some(held) = self.run.held.get_mut(email) {
            held.reported[usize::from(recipient.0)] |= self.outbox[*email].stored.lock().row().is_held();
        }
        self.update(*email, |stored| stored.report_delivery(provider, *recipient, now));
    }

    /// Ends all rounds where they are, and starts a process that knows only what is stored.
    fn crash(&mut self) {
        let (elapsed, lease) = (self.elapsed(), Dispatch::default().lease);
        self.run.crashes.push(elapsed);
        let mut replaces_accounts = false;
        for index in 0..self.outbox.len() {
            let row = self.update(index, |stored| stored.row().clone());
            if row.status == Status::InProcess && row.due_at.is_none() {
                let named = |name| self.process.chain().provider_names().position(|other| *other == name);
                let provider = row.begun_at.and(row.provider).and_then(named);
                self.run.fates[index].interruptions.push(Interruption { provider, lease_end: elapsed + lease });
                self.update(index, |stored| stored.state.row.due_at = Some(START + elapsed + lease));
                replaces_accounts |= self.history.emails[index].crash.is_some_and(|crash| crash.replaces_accounts);
            }
        }
        for adapter in &self.adapters {
            adapter.cut_off(replaces_accounts);
        }
        let records = self.process.records.clone();
        let jitter = self.jitter.next();
        self.process =
            Process::start(self.history, &self.adapters, records.rows.clone(), records.clock.clone(), jitter);
        self.process.records.read_all();
        for reason in self.indexed.iter().filter_map(|(_, reason)| reason.clone()) {
            self.process.block_reasons.record(reason);
        }
    }

    fn carry_out(&mut self, command: Command) {
        match command {
            Command::TurnOff(provider) => self.process.records.set_mode(provider, ProviderMode::Off),
            Command::TurnOn(provider) => {
                self.process.records.set_mode(provider, ProviderMode::On);
                self.end_waits_after_repair();
            }
            Command::Act(index) => self.act(index),
            Command::BackUp => self.backup = self.outbox.iter().map(|slot| slot.stored.lock().clone()).collect(),
            Command::Restore => self.restore(),
            Command::Review(review) => self.review(review),
        }
    }

    /// Puts the backup in the place of the outbox, and starts a process on it. Later emails are gone.
    fn restore(&mut self) {
        let (now, elapsed) = (self.now(), self.elapsed());
        for index in 0..self.outbox.len() {
            let Some(earlier) = self.backup.get(index).cloned() else {
                self.update(index, |stored| {
                    // It has no lease to wait for, since it is gone.
                    stored.put_back(now);
                    stored.apply(Event::Canceled(Canceler::Operator), now)
                });
                continue;
            };
            // The database has forgotten a cancellation or a suppression. A retry may have caused a duplicate.
            let is_remembered = earlier.row().cancel_requested || !earlier.suppressed.0.is_empty();
            let is_retry = self.history.emails[index].action.is_some_and(|(action, _)| action == Action::Retry);
            self.run.fates[index].acted_at.take_if(|_| !is_remembered && !is_retry);
            let held = self.update(index, |stored| {
                *stored = earlier;
                let has_lost_reply = stored.row().unknown_since.is_some();
                stored.apply(Event::Restored, now);
                stored.row().is_held().then_some(Held {
                    since: elapsed,
                    released_at: None,
                    reported: [false; 3],
                    has_lost_reply,
                })
            });
            self.run.held.extend(held.map(|held| (index, held)));
        }
        self.crash();
    }

    fn review(&mut self, review: Review) {
        let (now, longest_wait) = (self.now(), self.retry.longest_wait);
        let calls = Vec::from_iter(self.adapters.iter().flat_map(|adapter| adapter.state.lock().calls.clone()));
        for index in Vec::from_iter(self.run.held.keys().copied()) {
            let is_reached =
                |one: &RecipientIndex| calls.iter().any(|call| call.email == index && call.reached[usize::from(one.0)]);
            let is_released = self.update(index, |stored| {
                let open = stored.state.open();
                let reached = open.iter().filter(|one| is_reached(one)).count();
                let release = |includes_unknown| Event::Released { includes_unknown, longest_wait };
                let event = match review {
                    _ if !stored.row().is_held() => return false,
                    Review::Release => release(false),
                    Review::ByLogs if reached == 0 => release(true),
                    Review::ByLogs if reached == open.len() => Event::Confirmed("it is in the log"),
                    Review::ByLogs | Review::Cancel => Event::Canceled(Canceler::Operator),
                };
                stored.apply(event, now) && matches!(event, Event::Released { .. })
            });
            self.run.held.get_mut(&index).unwrap().released_at = is_released.then_some(self.elapsed());
        }
    }

    /// `Outbox::end_waits_after_repair`.
    fn end_waits_after_repair(&mut self) {
        use OutcomeClass::{Misconfigured, QuotaUsedUp, Throttled};
        let now = self.now();
        self.repaired_at = self.process.chain().repaired_at();
        for (_, index) in self.waiting.clone() {
            self.update(index, |stored| {
                let row = stored.row();
                let last_class = row.last_attempt.as_ref().map(|last| last.class);
                let may_be_repaired = match stored.block_reason() {
                    _ if row.is_held() => false,
                    Some(reason) => !reason.left_out.is_empty(),
                    None => row.rounds == 0 && matches!(last_class, Some(Throttled | QuotaUsedUp | Misconfigured)),
                };
                let row = &mut stored.state.row;
                if may_be_repaired && row.status != Status::InProcess {
                    (row.due_at, row.wait_reason) = (row.due_at.min(Some(now)), None);
                }
            });
        }
    }

    fn act(&mut self, index: usize) {
        let (now, retry, (action, _)) = (self.now(), self.retry.clone(), self.history.emails[index].action.unwrap());
        let has_changed = self.update(index, |stored| match action {
            Action::Cancel => stored.apply(Event::Canceled(Canceler::Application), now),
            Action::Retry => stored.retry(&retry, now),
            Action::Suppress => {
                let (last, _) = stored.message.email.recipients().last().unwrap();
                stored.suppressed.0.push((last, SuppressionReason::Manual));
                stored.row().status.is_queued()
            }
        });
        self.run.fates[index].acted_at = has_changed.then_some(self.elapsed());
    }
}
