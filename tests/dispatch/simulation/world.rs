//! A shop with a primary and a backup. The choice between them is a model of the chain, with the chain's own rule for
//! waiting. `tests/dispatch/demotion` holds the real chain to the same behavior.

use std::{collections::VecDeque, mem, time::Duration};

use postrider_chain::{BetterProvider, MessageTimes};
use postrider_shared_health::{
    DemotionStrength, UnavailableReason,
    demotion::{Demotion, DemotionSettings},
};
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    provider::{Incident, Provider, Reporting, time_at},
    traffic::{Email, SECOND_SENDER_DOMAIN, SENDER_DOMAIN, Traffic},
};

/// Which emails the backup takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Capacity {
    Unlimited,
    /// This many in each step of 10 seconds. It answers 429 to the others.
    Throttled(u32),
    /// None between these times.
    Down(Duration, Duration),
}

pub struct World {
    pub now: Duration,
    pub primary: Provider,
    pub backup: Provider,
    pub backup_capacity: Capacity,
    pub has_two_senders: bool,
    /// Further emails among the ordinary ones, oldest first.
    pub sign_ups: VecDeque<Email>,
    /// How many emails there were.
    pub emails: u32,
    /// How many have had to wait for the backup.
    pub waited: u32,
    traffic: Traffic,
    waiting: Vec<Waiting>,
    /// How many emails the backup has taken in this step.
    taken: u32,
    backup_took_at: Option<Duration>,
}

struct Waiting {
    id: Uuid,
    email: Email,
    until: Option<OffsetDateTime>,
}

impl World {
    /// A world with the default settings, which begins at this time of the first day.
    pub fn new(per_day: u32, reporting: Reporting, start: Duration, seed: u64) -> Self {
        Self {
            now: start,
            primary: Provider::new(reporting, start, !seed),
            backup: Provider::new(Reporting::Everything, start, seed.rotate_left(32) + 1),
            backup_capacity: Capacity::Unlimited,
            has_two_senders: reporting == Reporting::OneSenderDomain,
            sign_ups: VecDeque::new(),
            emails: 0,
            waited: 0,
            traffic: Traffic::new(per_day, start, seed),
            waiting: Vec::new(),
            taken: 0,
            backup_took_at: None,
        }
    }

    pub fn run_for(&mut self, time: Duration) {
        self.run_until(time, |_| false);
    }

    /// Returns how long it took until the condition held; `None` if it did not hold within `max`.
    pub fn run_until(&mut self, max: Duration, condition: impl Fn(&Self) -> bool) -> Option<Duration> {
        let start = self.now;
        while !condition(self) {
            if self.now >= start + max {
                return None;
            }
            self.step();
        }
        Some(self.now - start)
    }

    /// Begins an incident of the primary.
    pub fn begin(&mut self, incident: Incident) {
        self.primary.begin(incident, self.now);
    }

    /// Whether the primary is demoted for the first sender's emails to this domain.
    pub fn is_demoted_for(&self, domain: &str) -> bool {
        self.primary.demotion_for(SENDER_DOMAIN, domain).is_some()
    }

    pub fn is_critical(&self) -> bool {
        self.primary.critical_at.or(self.backup.critical_at).is_some()
    }

    pub fn has_waiting_emails(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Sends the emails up to the next decision, and makes it.
    fn step(&mut self) {
        let previous = self.now;
        self.now += DemotionSettings::decision_interval(self.primary.settings.slow_after);
        self.taken = 0;
        for waiting in mem::take(&mut self.waiting) {
            self.offer(waiting, previous);
        }
        for email in self.next_emails() {
            let id = Uuid::from_u128(self.emails.into());
            self.emails += 1;
            if !self.primary.try_as_trial(id, &email) && !self.backup.try_as_trial(id, &email) {
                let (waiting_before, at) = (self.waiting.len(), email.at);
                self.offer(Waiting { id, email, until: None }, at);
                self.waited += u32::from(self.waiting.len() > waiting_before);
            }
        }
        self.primary.decide(self.now, self.backup.history());
        self.backup.decide(self.now, self.primary.history());
    }

    fn next_emails(&mut self) -> Vec<Email> {
        let mut emails = Vec::new();
        while let Some(mut email) = self.traffic.next_until(self.now) {
            if self.has_two_senders && email.address_hash % 5 == 0 {
                email.sender = SECOND_SENDER_DOMAIN;
            }
            emails.push(email);
        }
        while let Some(email) = self.sign_ups.pop_front_if(|email| email.at <= self.now) {
            emails.push(email);
        }
        emails.sort_by_key(|email| email.at);
        emails
    }

    /// The less demoted provider gets the email, and the primary if they are equal.
    fn offer(&mut self, mut waiting: Waiting, at: Duration) {
        let Waiting { id, email, .. } = &waiting;
        let of_backup = self.backup.demotion_for(email.sender, &email.domain).map(Demotion::strength);
        let demotion = self.primary.demotion_for(email.sender, &email.domain);
        let Some(demotion) = demotion.filter(|demotion| Some(demotion.strength()) > of_backup) else {
            return self.primary.send(*id, email, at);
        };
        let Some(backup) = self.unavailable_backup(at) else {
            (self.taken, self.backup_took_at) = (self.taken + 1, Some(at));
            return self.backup.send(*id, email, at);
        };

        let slow_after = self.primary.settings.slow_after;
        let times = MessageTimes { due_since: time_at(email.at), expire_at: None, wait_ends_at: waiting.until };
        let until = times.wait_end(demotion, self.backup_took_at.map(time_at), slow_after, time_at(at));
        let time_left = (until - time_at(at)).try_into().unwrap_or_default();
        if demotion.strength() == DemotionStrength::Suspended || backup.is_worth_waiting_for(time_left, slow_after) {
            waiting.until = Some(until);
            self.waiting.push(waiting);
        } else {
            self.primary.send(*id, email, at);
        }
    }

    /// The state of the backup, if it takes no email at this time.
    fn unavailable_backup(&self, at: Duration) -> Option<BetterProvider> {
        let (reason, down_for) = match self.backup_capacity {
            Capacity::Throttled(max) if self.taken >= max => (UnavailableReason::Throttled, Duration::ZERO),
            Capacity::Down(from, until) if (from..until).contains(&at) => (UnavailableReason::CircuitOpen, at - from),
            _ => return None,
        };
        Some(BetterProvider { reason: Some(reason), unavailable_for: Duration::from_secs(1), down_for })
    }
}
