//! A provider that gets the simulated emails unless it is demoted for them, and the job that decides about it.

use std::{
    cell::RefCell,
    collections::{BTreeMap, VecDeque},
    mem,
    rc::Rc,
    time::Duration,
};

use postrider::{
    config::Events,
    delivery::{DeliveryEventKind, EventCause},
    provider_health::demotion::{
        DecisionInput, DecisionState, Demotion, DemotionSettings, EmailFacts, MAX_EMAILS, MAX_REPORTS, ReportedEvent,
        SentEmail, decide,
    },
};
use rand::{RngExt, SeedableRng};
use time::{OffsetDateTime, macros::datetime};
use uuid::Uuid;

use super::traffic::{Email, Event, HOUR, Random, Traffic, ordinary_events};

pub const SENDER_DOMAIN: &str = "shop.example";

/// The chain makes one in this many emails of a demoted provider a trial, at most.
const EMAILS_PER_TRIAL: u32 = 10;

/// Which events a provider posts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reporting {
    Everything,
    NoDeferrals,
    /// As an SMTP relay does.
    OnlyBounces,
}

/// A fault of the provider that shows only after it has accepted an email.
#[derive(Clone, Copy)]
pub struct Incident {
    pub name: &'static str,
    /// The recipient domains that it hits; all if there are none.
    pub domains: &'static [&'static str],
    /// The share of their emails that it hits.
    pub share: f64,
    pub effect: Effect,
}

#[derive(Clone, Copy)]
pub enum Effect {
    /// The email is delivered after the incident, and has no event before.
    Held,
    /// The same, and one event says that the account is suspended.
    Suspended,
    /// The email is delivered after the incident, and is reported as delayed with this cause.
    Deferred(EventCause),
    Bounced(EventCause),
}

/// A sent email, which its events update.
type Row = Rc<RefCell<SentEmail>>;

pub struct World {
    pub now: Duration,
    /// Every demotion that has begun.
    pub started: Vec<Demotion>,
    pub demotions: Vec<Demotion>,
    /// How many emails an incident has hit, without trials.
    pub hit: u32,
    /// How many emails have gone to the backup.
    pub moved: u32,
    /// How many emails there were.
    pub emails: u32,
    settings: DemotionSettings,
    reporting: Reporting,
    traffic: Traffic,
    random: Random,
    incident: Option<Incident>,
    suspended_at: Option<Duration>,
    held: Vec<Row>,
    /// The events that are on their way, by their time and a number that tells them apart.
    events: BTreeMap<(Duration, u32), (Row, Event)>,
    /// The sent emails that are too young for a decision, oldest first.
    young: VecDeque<Row>,
    /// The emails that the next decision gets, newest first.
    sample: VecDeque<Row>,
    trials: Vec<Row>,
    moved_since_trial: u32,
    state: DecisionState,
    decided_at: Duration,
}

impl World {
    /// A world with the default settings, which begins at this time of the first day.
    pub fn new(per_day: u32, reporting: Reporting, start: Duration, seed: u64) -> Self {
        let Events { slow_after, trial_interval, .. } = Events::default();
        let can_report_deliveries = reporting != Reporting::OnlyBounces;
        Self {
            now: start,
            started: Vec::new(),
            demotions: Vec::new(),
            hit: 0,
            moved: 0,
            emails: 0,
            settings: DemotionSettings { slow_after, trial_interval, can_report_deliveries },
            reporting,
            traffic: Traffic::new(per_day, start, seed),
            random: Random::seed_from_u64(!seed),
            incident: None,
            suspended_at: None,
            held: Vec::new(),
            events: BTreeMap::new(),
            young: VecDeque::new(),
            sample: VecDeque::new(),
            trials: Vec::new(),
            moved_since_trial: 0,
            state: DecisionState::default(),
            decided_at: start,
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

    pub fn begin(&mut self, incident: Incident) {
        self.incident = Some(incident);
        if matches!(incident.effect, Effect::Suspended) {
            self.suspended_at = Some(Event::about(self.now, DeliveryEventKind::Bounced, None, &mut self.random).at);
        }
    }

    pub fn end_incident(&mut self) {
        self.incident = None;
        for row in mem::take(&mut self.held) {
            let delivered = Event::about(self.now, DeliveryEventKind::Delivered, None, &mut self.random);
            self.post(&row, delivered);
        }
    }

    /// Whether the provider is demoted for the emails to this domain.
    pub fn is_demoted_for(&self, domain: &str) -> bool {
        self.demotions.iter().any(|demotion| demotion.scope.covers(SENDER_DOMAIN, domain))
    }

    /// Sends the emails up to the next decision, and makes it.
    fn step(&mut self) {
        let previous = self.now;
        self.now += DemotionSettings::decision_interval(self.settings.slow_after);
        while let Some(email) = self.traffic.next_until(self.now) {
            self.route(&email);
        }
        let reports = self.receive_events();
        let has_new_emails = self.advance_sample();
        let is_newly_suspended = self.suspended_at.is_some_and(|at| previous < at && at <= self.now);
        // With little traffic, most decisions would get the same facts as the one before. They are left out.
        let has_news = has_new_emails || is_newly_suspended || !reports.is_empty() || !self.trials.is_empty();
        if has_news || self.now >= self.decided_at + HOUR {
            self.decide(reports);
        }
    }

    fn route(&mut self, email: &Email) {
        self.emails += 1;
        let id = Uuid::from_u128(self.emails.into());
        if !self.is_demoted_for(&email.domain) {
            let (_, is_hit) = self.send(id, email);
            self.hit += u32::from(is_hit);
        } else if self.claim_trial(id, email) {
            let (row, _) = self.send(id, email);
            self.trials.push(row);
            self.moved_since_trial = 0;
        } else {
            self.moved += 1;
            self.moved_since_trial += 1;
        }
    }

    fn claim_trial(&mut self, id: Uuid, email: &Email) -> bool {
        let mut covering =
            self.demotions.iter_mut().filter(|demotion| demotion.scope.covers(SENDER_DOMAIN, &email.domain));
        self.moved_since_trial + 1 >= EMAILS_PER_TRIAL
            && covering.any(|demotion| demotion.start_trial(id, time_at(email.at)))
    }

    /// Also returns whether the incident has hit the email.
    fn send(&mut self, id: Uuid, email: &Email) -> (Row, bool) {
        let facts = EmailFacts {
            sender_domain: SENDER_DOMAIN.to_owned(),
            recipient_domain: email.domain.clone(),
            address_hash: email.address_hash,
            accepted_at: time_at(email.at),
            sent_at: time_at(email.at),
        };
        let row =
            Row::new(SentEmail { id, email: facts, has_event: false, has_cause: false, delivered_at: None }.into());
        self.young.push_back(row.clone());
        let incident = self.incident.filter(|incident| {
            let is_in_scope = incident.domains.is_empty() || incident.domains.contains(&email.domain.as_str());
            is_in_scope && self.random.random_bool(incident.share)
        });
        let mut with_cause = |kind, cause| vec![Event::about(email.at, kind, Some(cause), &mut self.random)];
        let events = match incident.map(|incident| incident.effect) {
            None => ordinary_events(email, &mut self.random),
            Some(Effect::Held | Effect::Suspended) => Vec::new(),
            Some(Effect::Deferred(cause)) => with_cause(DeliveryEventKind::Delayed, cause),
            Some(Effect::Bounced(cause)) => with_cause(DeliveryEventKind::Bounced, cause),
        };
        if events.iter().all(|event| event.kind == DeliveryEventKind::Delayed) {
            self.held.push(row.clone());
        }
        for event in events {
            self.post(&row, event);
        }
        (row, incident.is_some())
    }

    fn post(&mut self, row: &Row, event: Event) {
        let is_posted = match self.reporting {
            Reporting::Everything => true,
            Reporting::NoDeferrals => event.kind != DeliveryEventKind::Delayed,
            Reporting::OnlyBounces => event.kind == DeliveryEventKind::Bounced,
        };
        if is_posted {
            self.events.insert((event.at, row.borrow().id.as_u128() as u32), (row.clone(), event));
        }
    }

    /// Applies the events that have arrived, and returns the newest of them.
    fn receive_events(&mut self) -> Vec<ReportedEvent> {
        let mut reports = Vec::new();
        while let Some(entry) = self.events.first_entry().filter(|entry| entry.key().0 <= self.now) {
            let (row, Event { at, kind, cause }) = entry.remove();
            let mut sent = row.borrow_mut();
            sent.has_event = true;
            sent.has_cause |= cause.is_some();
            if kind == DeliveryEventKind::Delivered {
                sent.delivered_at = Some(time_at(at));
            }
            reports.push(ReportedEvent { email: sent.email.clone(), kind, cause, received_at: time_at(at) });
        }
        reports.reverse();
        reports.truncate(MAX_REPORTS);
        reports
    }

    /// Returns whether the sample has changed.
    fn advance_sample(&mut self) -> bool {
        if self.young.is_empty() {
            return false;
        }
        let until = self.settings.sample_until(time_at(self.now));
        let due = self.young.iter().take_while(|row| row.borrow().email.sent_at <= until).count();
        for row in self.young.drain(..due) {
            self.sample.push_front(row);
        }
        self.sample.truncate(MAX_EMAILS);
        due > 0
    }

    fn decide(&mut self, reports: Vec<ReportedEvent>) {
        let input = DecisionInput {
            now: time_at(self.now),
            settings: self.settings,
            reports,
            emails: self.sample.iter().map(|row| row.borrow().clone()).collect(),
            trials: self.trials.iter().map(|row| row.borrow().clone()).collect(),
            suspended_at: self.suspended_at.filter(|at| *at <= self.now).map(time_at),
            reenabled_at: None,
        };
        let decision = decide(mem::take(&mut self.demotions), mem::take(&mut self.state), &input);
        (self.demotions, self.state, self.decided_at) = (decision.demotions, decision.state, self.now);
        self.started.extend(decision.started);
        let is_open = |id| self.demotions.iter().any(|demotion| demotion.trial.is_some_and(|trial| trial.id == id));
        self.trials.retain(|row| is_open(row.borrow().id));
    }
}

fn time_at(since_start: Duration) -> OffsetDateTime {
    datetime!(2030-01-01 0:00 UTC) + since_start
}
