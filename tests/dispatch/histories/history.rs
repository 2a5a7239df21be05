//! A history: the providers of a chain, what goes wrong at each and when, and the emails that arrive meanwhile.

use std::{ops::Range, time::Duration};

use postrider_config::PlanLimits;
use postrider_email::message::{Priority, UnknownOutcome};
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus as Random, seq::IndexedRandom};

pub const SECOND: Duration = Duration::from_secs(1);
pub const MINUTE: Duration = Duration::from_secs(60);
pub const HOUR: Duration = Duration::from_secs(3_600);
pub const DAY: Duration = Duration::from_secs(86_400);

/// Times count from the start of the history.
#[derive(Clone, Debug, PartialEq)]
pub struct History {
    pub providers: Vec<Account>,
    /// Oldest first.
    pub emails: Vec<Email>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Account {
    pub kind: Kind,
    pub incidents: Vec<(Fault, Range<Duration>)>,
    pub limits: PlanLimits,
    /// The setting `rate_per_second`.
    pub rate: Option<f64>,
    /// How much of each limit is used when the history begins.
    pub sent_before: u64,
    /// It refuses the emails with this feature, which the other providers take.
    pub refuses: Option<Feature>,
    /// When that ends, as when a sender is verified. The promises take no notice of it.
    pub refuses_until: Duration,
    /// The providers that have a weight share the first position.
    pub weight: Option<u32>,
    /// For how long an API with keys recognizes one.
    pub key_window: Duration,
    /// It reports each delivery after this time.
    pub reports_after: Option<Duration>,
    /// While it answers with errors, it does so also for the emails that it would refuse.
    pub errs_first: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    Relay,
    Api,
    /// It recognizes a retry by its idempotency key.
    ApiWithKeys,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    /// It refuses connections, or answers 421 or 503.
    Down {
        fails_checks: bool,
    },
    /// It answers one call with 503.
    TransientError,
    /// A relay never greets. A connection to an API times out.
    Silent,
    /// It reads the email, and then hangs or answers 504.
    LosesReplies {
        hangs: bool,
        sends: bool,
    },
    /// It reads the email, and then an API answers 500, and a relay 451 without a reason.
    Errs {
        sends: bool,
        fails_checks: bool,
    },
    /// A gateway answers `200 {"ok": false}`.
    AnswersForeign {
        sends: bool,
    },
    /// It accepts each email after 25 seconds.
    Slow,
    /// It accepts each email after this time, which is too short to count as a failure.
    AnswersAfter(Duration),
    /// A relay greets after this time. This is not generated.
    GreetsLate(Duration),
    /// A relay sends each email, and confirms it after 70 seconds. This is not generated.
    ConfirmsLate,
    /// A relay answers 451 without a reason.
    Defers,
    /// A relay answers `450 4.1.2` to every recipient outside its own domain.
    DefersOtherDomains,
    /// The same with `554 5.7.1 Access denied`.
    RefusesOtherDomains,
    /// The same with `451 4.3.0`, which could also mean an outage. Only long outages have it.
    FailsOtherDomains,
    /// A relay defers each recipient outside its own domain for this long.
    Greylists(Duration),
    /// A relay throttles one call, after the data.
    TransientThrottle,
    QuotaUsedUp,
    /// It answers 429 with a Retry-After of a minute.
    AsksToWait,
    /// An API refuses our key.
    WrongKey,
    /// It takes this many emails a second, and throttles the others without a Retry-After. A relay does so after the
    /// data.
    Throttles {
        per_second: u32,
        limiter: Limiter,
    },
    /// It reports that the account is suspended, and drops what it accepts.
    Suspended,
    /// It accepts emails, and then reports that it has dropped them for its quota.
    DropsForQuota,
    /// It is confirmed that its emails bounce.
    Blocked,
    /// It drops what it accepts, and has lost a test email.
    NeverDelivers,
    /// An operator has set it to off, and sets it to on at the end.
    TurnedOff,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Limiter {
    TokenBucket,
    FixedWindow,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Email {
    pub at: Duration,
    pub priority: Priority,
    pub valid_for: Option<Duration>,
    pub policy: UnknownOutcome,
    /// Whether its request marks it as sensitive.
    pub is_sensitive: bool,
    /// Why no provider takes it.
    pub flaw: Option<Flaw>,
    /// Why one provider may refuse it.
    pub feature: Option<Feature>,
    /// That of its first recipient.
    pub domain: Domain,
    pub further_recipients: [Option<Recipient>; 2],
    /// What an operator does to it, and how long after its arrival.
    pub action: Option<(Action, Duration)>,
    pub crash: Option<Crash>,
    /// At most one email of a history has this.
    pub restore: Option<Restore>,
}

/// How relays answer a further recipient. An API accepts them all.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Recipient {
    Ordinary,
    /// The mailbox does not exist.
    Unknown,
    /// It is deferred for the first five minutes.
    Deferred,
    /// The first provider declines it.
    Declined,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Action {
    Cancel,
    /// Retries it if it has failed, even if it may have been sent.
    Retry,
    /// Puts its last recipient on the suppression list.
    Suppress,
}

/// The process crashes during a round of an email, and another starts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Crash {
    /// See [`Slot::steps_to_crash`](super::round::Slot::steps_to_crash).
    pub after_steps: u8,
    /// Whether the next process has other accounts at the providers. These do not know the earlier keys.
    pub replaces_accounts: bool,
}

/// The outbox is backed up, and later restored. Each time counts from the one before, and the first from the arrival of
/// the email.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Restore {
    pub backup_after: Duration,
    pub restore_after: Duration,
    pub review_after: Duration,
    pub review: Review,
}

/// What the operator does with the held emails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Review {
    /// Releases them without a look, so that those with `HOLD` stay held.
    Release,
    Cancel,
    /// Looks into the providers' logs. Confirms those that all have got, cancels those that only some have, and
    /// releases the others, also with `HOLD`.
    ByLogs,
}

/// The domain of an email's recipient.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Domain {
    Customer,
    /// A relay takes it even while it turns other domains away.
    Own,
    /// It does not exist. A relay defers it, and an API accepts it.
    Dead,
    /// A relay always passes its throttling on. This is not generated.
    Throttling,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Flaw {
    /// Its domain is that of the other emails, and its address is not verified.
    UnverifiedSender,
    /// It is answered like a wrong key.
    Unauthorized,
    /// It is answered like an outage.
    CausesError,
    /// It is sent, and the reply is lost. This is not generated.
    LosesReply { hangs: bool },
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Feature {
    Large,
    /// Its domain is that of the other emails.
    OtherSender,
    LooksLikeSpam,
    /// Its recipient is deferred.
    Greylisted,
}

pub const FEATURES: [Feature; 4] = [Feature::Large, Feature::OtherSender, Feature::LooksLikeSpam, Feature::Greylisted];

impl Fault {
    pub fn fails_checks(self) -> bool {
        use Fault::{Down, Errs, Silent, WrongKey};
        matches!(self, Down { fails_checks: true } | Errs { fails_checks: true, .. } | Silent | WrongKey)
    }

    /// Whether the provider accepts emails, and does not deliver them.
    pub fn drops_emails(self) -> bool {
        matches!(self, Fault::DropsForQuota | Fault::Suspended | Fault::Blocked | Fault::NeverDelivers)
    }

    /// Whether it concerns all emails, and not single recipients or the rate.
    pub fn is_outage(self) -> bool {
        use Fault::{DefersOtherDomains, Greylists, RefusesOtherDomains, Throttles, TransientThrottle};
        !matches!(self, DefersOtherDomains | RefusesOtherDomains | Greylists(_) | TransientThrottle | Throttles { .. })
    }
}

impl Account {
    pub fn healthy(kind: Kind) -> Self {
        Self {
            kind,
            incidents: Vec::new(),
            limits: PlanLimits::default(),
            rate: None,
            sent_before: 0,
            refuses: None,
            refuses_until: Duration::MAX,
            weight: None,
            key_window: DAY,
            reports_after: None,
            errs_first: false,
        }
    }

    pub fn with(mut self, fault: Fault, during: Range<Duration>) -> Self {
        self.incidents.push((fault, during));
        self
    }

    pub fn takes(&self, email: &Email) -> bool {
        self.refuses.is_none() || self.refuses != email.feature
    }

    /// Whether it declines the emails that it refuses. Microsoft Graph declines an unknown sender.
    pub fn declines(&self) -> bool {
        match self.refuses {
            Some(Feature::Large | Feature::LooksLikeSpam) => true,
            Some(Feature::OtherSender) => self.kind == Kind::Api,
            Some(Feature::Greylisted) | None => false,
        }
    }

    pub fn is_ever_turned_off(&self) -> bool {
        self.incidents.iter().any(|(fault, _)| *fault == Fault::TurnedOff)
    }

    pub fn fault_at(&self, time: Duration) -> Option<(Fault, Range<Duration>)> {
        self.incidents.iter().find(|(_, during)| during.contains(&time)).cloned()
    }
}

impl Email {
    pub fn ordinary(at: Duration) -> Self {
        Self {
            at,
            priority: Priority::Normal,
            valid_for: None,
            policy: UnknownOutcome::Resend,
            is_sensitive: false,
            flaw: None,
            feature: None,
            domain: Domain::Customer,
            further_recipients: [None; 2],
            action: None,
            crash: None,
            restore: None,
        }
    }

    /// Its sender has not marked it as sensitive, so it is only awaited, and is not cut.
    pub fn sign_in_code(at: Duration) -> Self {
        Self { priority: Priority::High, valid_for: Some(5 * MINUTE), ..Self::ordinary(at) }
    }

    pub fn marked_code(at: Duration) -> Self {
        Self { is_sensitive: true, ..Self::sign_in_code(at) }
    }

    pub fn is_code(&self) -> bool {
        self.is_sensitive && self.policy == UnknownOutcome::Resend
    }

    /// How relays answer each recipient, apart from the domain of the first.
    pub fn recipients(&self) -> impl Iterator<Item = Recipient> {
        [Recipient::Ordinary].into_iter().chain(self.further_recipients.into_iter().flatten())
    }

    pub fn is_urgent(&self) -> bool {
        let expires_soon = self.valid_for.is_some_and(|time| time <= HOUR);
        self.priority == Priority::High || (self.priority == Priority::Normal && expires_soon)
    }
}

impl History {
    pub fn generate(seed: u64) -> Self {
        let mut generator = Generator::new(seed);
        let mut history = match seed % 20 {
            0 => generator.throttled_burst(),
            1 => generator.blocked_mailing(),
            2 => generator.undelivered(),
            3 => generator.retries_near_limit(),
            4..=6 => generator.flawed_emails(),
            11..=13 => generator.refusing_relay(),
            14 => generator.small_plan(),
            15 | 16 | 18 => generator.outages_and_refusals(),
            19 if seed % 40 == 19 => generator.hanging_mailing(),
            19 => generator.errors_among_traffic(),
            _ => generator.outages(),
        };
        history.emails.sort_by_key(|email| email.at);
        history.with_errors(seed, |fault| matches!(fault, Fault::Down { .. } | Fault::Silent | Fault::QuotaUsedUp))
    }

    /// In two of seven histories, turns most of these faults into errors after which the email may have been sent.
    pub fn with_errors(mut self, seed: u64, is_replaced: fn(Fault) -> bool) -> Self {
        let mut random = Random::seed_from_u64(seed.rotate_left(32));
        for (fault, _) in self.providers.iter_mut().flat_map(|account| &mut account.incidents) {
            if [4, 6].contains(&(seed % 7)) && is_replaced(*fault) && random.random_bool(0.8) {
                *fault = Fault::Errs { sends: random.random_bool(0.5), fails_checks: random.random_bool(0.5) };
            }
        }
        self
    }
}

impl History {
    /// A mailing and a few sign-in codes, with one or two backups whose plans are smaller than the mailing. For half an
    /// hour, the first provider is slowed down or has an outage.
    pub fn generate_with_small_backups(seed: u64, limit: u64) -> Self {
        let mut generator = Generator::new(seed);
        let account = generator.account();
        let relay = Account::healthy(Kind::Relay);
        let during = Duration::ZERO..30 * MINUTE;
        let limiter = generator.pick(&[Limiter::TokenBucket, Limiter::FixedWindow]);
        let first = match seed % 8 {
            0 => account.with(Fault::Throttles { per_second: generator.pick(&[1, 5, 14]), limiter }, during),
            1 => account.with(Fault::Throttles { per_second: 0, limiter: Limiter::FixedWindow }, during),
            2 => Account::healthy(Kind::Api).with(Fault::AsksToWait, during),
            3 | 4 => Account { limits: generator.limits(&[5, 10]), ..account },
            5 => account.with(Fault::Down { fails_checks: generator.0.random_bool(0.5) }, during),
            6 => account.with(Fault::QuotaUsedUp, during),
            _ => relay.with(generator.pick(&[Fault::Defers, Fault::DefersOtherDomains]), during),
        };
        let mut providers = vec![first];
        for _ in 0..generator.pick(&[1, 1, 2]) {
            providers.push(Account { limits: generator.limits(&[limit]), ..generator.account() });
        }
        let interval = generator.pick(&[Duration::ZERO, SECOND, 10 * SECOND]);
        // The expiry is no mark, although it is less than an hour away for most of that half hour.
        let mailing = (0..40).map(|n| Email { valid_for: Some(61 * MINUTE), ..Email::ordinary(MINUTE + interval * n) });
        let mut emails = Vec::from_iter(mailing);
        emails.push(Email::sign_in_code(generator.time(2 * MINUTE..10 * MINUTE)));
        emails.push(Email::sign_in_code(20 * MINUTE));
        emails.sort_by_key(|email| email.at);
        Self { providers, emails }
    }
}

impl Account {
    /// A second provider that works, is down, throttles, has reached a plan limit, or reaches it soon. It refuses the
    /// emails of the history that have a feature.
    pub fn generate_backup(history: &History, seed: u64) -> Self {
        let mut generator = Generator::new(!seed);
        let account = Self { refuses: history.emails.iter().find_map(|email| email.feature), ..generator.account() };
        let always = Duration::ZERO..3 * DAY;
        match generator.0.random_range(0..8) {
            0 => account,
            1..=3 if account.refuses.is_some() => account,
            1 | 2 => account.with(Fault::Down { fails_checks: generator.0.random_bool(0.5) }, always),
            3 => account.with(Fault::Silent, always),
            4 => account.with(Fault::Throttles { per_second: 1, limiter: Limiter::TokenBucket }, always),
            5 => account.with(Fault::QuotaUsedUp, always),
            6 => Self { limits: generator.limits(&[5]), sent_before: 5, ..account },
            _ => Self { limits: generator.limits(&[1, 5]), ..account },
        }
    }
}

impl Email {
    /// Further emails among those of a history, to dead domains or to the own domain: a burst, or one beside each.
    pub fn generate_others(history: &History, seed: u64) -> Vec<Self> {
        let mut generator = Generator::new(!seed);
        let mut times: Vec<Duration> = history.emails.iter().take(40).map(|email| email.at).collect();
        if generator.0.random_bool(0.5) {
            times = vec![generator.pick(&times); generator.pick(&[3, 6, 25])];
        }
        let domain = generator.pick(&[Domain::Dead, Domain::Own]);
        let earlier = generator.time(Duration::ZERO..20 * SECOND);
        times.into_iter().map(|at| Self { domain, ..Self::ordinary(at - earlier) }).collect()
    }
}

impl History {
    /// Each of one to three providers gives one kind of temporary answer, or loses its replies, from the start until the
    /// returned time. After that, at least one of them works.
    pub fn generate_long_outage(seed: u64) -> (Self, Duration) {
        let mut generator = Generator::new(seed);
        let end = HOUR * generator.pick(&[1, 1, 2, 2, 4, 4, 12, 48]) + generator.time(SECOND..10 * MINUTE);
        let weights = generator.pick(&[[None; 3], [None; 3], [Some(19), Some(1), None], [Some(1), Some(2), Some(1)]]);
        let count = generator.pick(&[1, 2, 2, 3]);
        let recovering = generator.0.random_range(0..count);
        let mut providers = Vec::new();
        for (index, weight) in weights.into_iter().take(count).enumerate() {
            // The first provider has each fault in turn.
            let drawn = generator.pick(TEMPORARY_FAULTS);
            let (kind, fault) =
                if index == 0 { TEMPORARY_FAULTS[seed as usize % TEMPORARY_FAULTS.len()] } else { drawn };
            let until = if index == recovering || generator.0.random_bool(0.5) { end } else { 7 * DAY };
            providers.push(Account { weight, ..Account::healthy(kind).with(fault, Duration::ZERO..until) });
        }

        let (count, interval) = generator.pick(&[(1, SECOND), (4, MINUTE), (11, 3 * MINUTE), (50, SECOND)]);
        let mut emails = Vec::from_iter((0..count).map(|n| Email::ordinary(MINUTE + interval * n)));
        // A relay that takes emails to its own domain singles the others out.
        if generator.0.random_bool(0.5) {
            emails.extend((1..=40).map(|n| Email { domain: Domain::Own, ..Email::ordinary(90 * SECOND * n) }));
        }
        emails.sort_by_key(|email| email.at);
        (Self { providers, emails }.with_errors(seed, |fault| !matches!(fault, Fault::LosesReplies { .. })), end)
    }
}

pub const TEMPORARY_FAULTS: &[(Kind, Fault)] = &[
    (Kind::Api, Fault::LosesReplies { hangs: false, sends: false }),
    (Kind::Api, Fault::LosesReplies { hangs: true, sends: true }),
    (Kind::ApiWithKeys, Fault::LosesReplies { hangs: false, sends: true }),
    (Kind::Relay, Fault::LosesReplies { hangs: true, sends: false }),
    (Kind::Api, Fault::Down { fails_checks: false }),
    (Kind::Api, Fault::AsksToWait),
    (Kind::Relay, Fault::Silent),
    (Kind::Relay, Fault::QuotaUsedUp),
    (Kind::Relay, Fault::Throttles { per_second: 0, limiter: Limiter::FixedWindow }),
    (Kind::Relay, Fault::Defers),
    (Kind::Relay, Fault::DefersOtherDomains),
    (Kind::Relay, Fault::FailsOtherDomains),
];

pub struct Generator(pub Random);

impl Generator {
    pub fn new(seed: u64) -> Self {
        Self(Random::seed_from_u64(seed))
    }

    pub fn pick<T: Copy>(&mut self, values: &[T]) -> T {
        *values.choose(&mut self.0).unwrap()
    }

    pub fn time(&mut self, within: Range<Duration>) -> Duration {
        Duration::from_millis(self.0.random_range(within.start.as_millis() as u64..within.end.as_millis() as u64))
    }

    pub fn account(&mut self) -> Account {
        Account::healthy(self.pick(&[Kind::Relay, Kind::Api, Kind::ApiWithKeys]))
    }

    fn accounts(&mut self) -> Vec<Account> {
        (0..self.pick(&[1, 1, 2, 2, 3])).map(|_| self.account()).collect()
    }

    /// Emails at these times. Some sites mark none of them, some all, and some mix.
    pub fn emails(&mut self, times: Vec<Duration>) -> Vec<Email> {
        let site = self.pick(&["unmarked", "codes", "mixed", "mixed"]);
        let email = |at| match site {
            "unmarked" => Email::ordinary(at),
            "codes" => Email::sign_in_code(at),
            _ => Email {
                priority: self.pick(&[Priority::High, Priority::Normal, Priority::Bulk]),
                valid_for: self.pick(&[None, None, Some(2 * MINUTE), Some(15 * MINUTE), Some(DAY)]),
                policy: self.pick(&[UnknownOutcome::Resend, UnknownOutcome::Resend, UnknownOutcome::Hold]),
                ..Email::ordinary(at)
            },
        };
        times.into_iter().map(email).collect()
    }

    /// Arrivals from one a day to bursts. The first is within the first ten minutes.
    fn traffic(&mut self) -> Vec<Email> {
        let (interval, count) =
            self.pick(&[(DAY, 2), (10 * MINUTE, 6), (MINUTE, 30), (20 * SECOND, 60), (3 * SECOND, 90)]);
        let start = self.time(2 * MINUTE..10 * MINUTE);
        let mut times: Vec<_> = (0..count).map(|n| start + interval * n + self.time(Duration::ZERO..SECOND)).collect();
        if self.0.random_bool(0.2) {
            times.extend(vec![self.time(5 * MINUTE..15 * MINUTE); self.pick(&[10, 30, 150])]);
        }
        self.emails(times)
    }

    fn fault(&mut self, kind: Kind) -> Fault {
        let [first, second] = [self.0.random_bool(0.5), self.0.random_bool(0.5)];
        self.pick(&[
            Fault::Down { fails_checks: first },
            Fault::Down { fails_checks: second },
            Fault::TransientError,
            Fault::Silent,
            Fault::LosesReplies { hangs: first, sends: second },
            Fault::LosesReplies { hangs: second, sends: first },
            Fault::Slow,
            Fault::QuotaUsedUp,
            if kind == Kind::Relay { Fault::Silent } else { Fault::AsksToWait },
            if kind == Kind::Relay { Fault::Defers } else { Fault::WrongKey },
        ])
    }

    pub fn outages(&mut self) -> History {
        let (mut providers, emails) = (self.accounts(), self.traffic());
        for (index, account) in providers.iter_mut().enumerate() {
            let mut start = emails[0].at - 2 * MINUTE;
            for _ in 0..if index == 0 { self.pick(&[1, 1, 2]) } else { self.pick(&[0, 0, 1]) } {
                start += self.time(Duration::ZERO..5 * MINUTE);
                let length = self.pick(&[3 * SECOND, 20 * SECOND, 90 * SECOND, 6 * MINUTE, 18 * MINUTE]);
                account.incidents.push((self.fault(account.kind), start..start + length));
                start += length;
            }
        }
        History { providers, emails }
    }

    /// Some emails have a feature, for which one of several providers refuses them.
    pub fn outages_and_refusals(&mut self) -> History {
        let mut history = self.outages();
        if history.providers.len() == 1 {
            history.providers.push(self.account());
        }
        let feature = Some(self.pick(&FEATURES));
        history.providers[self.pick(&[0, 1, 1, 1])].refuses = feature;
        let share = self.pick(&[0.1, 0.3, 1.0]);
        for email in &mut history.emails {
            email.feature = feature.filter(|_| self.0.random_bool(share));
        }
        history
    }

    /// A relay that works, but turns single recipients away.
    pub fn refusing_relay(&mut self) -> History {
        let mut emails = self.traffic();
        let domains = self.pick(&[
            &[Domain::Customer][..],
            &[Domain::Customer, Domain::Own],
            &[Domain::Customer, Domain::Customer, Domain::Customer, Domain::Own, Domain::Dead],
        ]);
        for email in &mut emails {
            email.domain = self.pick(domains);
        }
        let fault = self.pick(&[
            Fault::DefersOtherDomains,
            Fault::RefusesOtherDomains,
            Fault::Greylists(5 * MINUTE),
            Fault::TransientThrottle,
        ]);
        let start = emails[0].at - MINUTE + self.time(Duration::ZERO..3 * MINUTE);
        let length = self.pick(&[90 * SECOND, 6 * MINUTE, 18 * MINUTE, 3 * DAY]);
        let mut providers = vec![Account::healthy(Kind::Relay).with(fault, start..start + length)];
        providers.extend(self.0.random_bool(0.7).then(|| self.account()));
        History { providers, emails }
    }

    fn flawed_emails(&mut self) -> History {
        let (providers, mut emails) = (self.accounts(), self.traffic());
        let flaw = Some(self.pick(&[Flaw::UnverifiedSender, Flaw::Unauthorized, Flaw::CausesError]));
        for _ in 0..self.pick(&[1, 1, 3]) {
            // It expires, since nothing else ends an email that waits for an operator within the time of a history.
            let at = emails[0].at - MINUTE + self.time(Duration::ZERO..3 * MINUTE);
            emails.push(Email { flaw, valid_for: Some(20 * MINUTE), ..Email::ordinary(at) });
        }
        History { providers, emails }
    }

    /// The only provider answers three emails like an outage, and accepts many others meanwhile.
    fn errors_among_traffic(&mut self) -> History {
        let interval = self.pick(&[5 * SECOND, 20 * SECOND]);
        let mut emails = self.emails((0..60).map(|n| MINUTE + interval * n).collect());
        for _ in 0..3 {
            let at = self.time(MINUTE..3 * MINUTE);
            emails.push(Email { flaw: Some(Flaw::CausesError), valid_for: Some(20 * MINUTE), ..Email::ordinary(at) });
        }
        History { providers: vec![self.account()], emails }
    }

    /// A mailing fills all slots of a relay with calls that hang, and these outlast the fault.
    fn hanging_mailing(&mut self) -> History {
        let fault = Fault::LosesReplies { hangs: true, sends: self.0.random_bool(0.5) };
        let relay = Account::healthy(Kind::Relay).with(fault, SECOND..self.time(2 * MINUTE..5 * MINUTE));
        let mut emails = vec![Email::ordinary(MINUTE); 40];
        let start = self.time(2 * MINUTE..3 * MINUTE);
        emails.extend(self.emails((0..30).map(|n| start + 30 * SECOND * n).collect()));
        History { providers: vec![relay, self.account()], emails }
    }

    fn throttled_burst(&mut self) -> History {
        let (per_second, count) = self.pick(&[(1, 30), (2, 30), (5, 100), (14, 200), (50, 600)]);
        let limiter = self.pick(&[Limiter::TokenBucket, Limiter::FixedWindow]);
        let only = self.account().with(Fault::Throttles { per_second, limiter }, Duration::ZERO..DAY);
        History { providers: vec![only], emails: vec![Email::ordinary(self.time(MINUTE..2 * MINUTE)); count] }
    }

    /// The backup needs longer for the mailing than `events.slow_after`.
    fn blocked_mailing(&mut self) -> History {
        let throttle = Fault::Throttles { per_second: 1, limiter: Limiter::TokenBucket };
        let providers = vec![
            self.account().with(Fault::Blocked, Duration::ZERO..DAY),
            self.account().with(throttle, Duration::ZERO..DAY),
        ];
        let priority = self.pick(&[Priority::Normal, Priority::Bulk]);
        History { providers, emails: vec![Email { priority, ..Email::ordinary(MINUTE) }; 360] }
    }

    fn undelivered(&mut self) -> History {
        let mut providers = self.accounts();
        let fault = self.pick(&[Fault::Suspended, Fault::DropsForQuota, Fault::NeverDelivers]);
        let fault = if providers.len() == 1 && fault == Fault::NeverDelivers { Fault::Suspended } else { fault };
        let length = if fault == Fault::NeverDelivers { DAY } else { self.pick(&[5 * MINUTE, 40 * MINUTE]) };
        providers[0].incidents.push((fault, SECOND..SECOND + length));
        let interval = self.pick(&[4 * MINUTE, 20 * MINUTE]);
        History { providers, emails: self.emails((1..=36).map(|n| interval * n).collect()) }
    }

    /// Limits for one period or several, each of one of these sizes.
    fn limits(&mut self, sizes: &[u64]) -> PlanLimits {
        let periods = self.0.random_range(1..8);
        let [per_hour, per_day, per_month] = [1, 2, 4].map(|bit| (periods & bit != 0).then(|| self.pick(sizes)));
        PlanLimits { per_hour, per_day, per_month, billing_day: None }
    }

    /// The first provider has outages. Its backup has a small plan, and a third provider takes the rest.
    fn small_plan(&mut self) -> History {
        let mut history = self.outages();
        let small = Account { limits: self.limits(&[1, 3, 10]), ..self.account() };
        history.providers.truncate(1);
        history.providers.extend([small, self.account()]);
        history
    }

    /// A few emails are retried under their keys for a while. The plan has room for just one more email.
    fn retries_near_limit(&mut self) -> History {
        let fault = Fault::LosesReplies { hangs: false, sends: self.0.random_bool(0.5) };
        let only = Account::healthy(Kind::ApiWithKeys).with(fault, MINUTE..self.time(3 * MINUTE..20 * MINUTE));
        let interval = self.pick(&[SECOND, 20 * SECOND, 2 * MINUTE]);
        let emails = (0..20).map(|n| Email::ordinary(MINUTE + interval * n)).collect();
        History { providers: vec![Account { limits: self.limits(&[21]), ..only }], emails }
    }
}
