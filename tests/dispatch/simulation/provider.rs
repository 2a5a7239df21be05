//! A simulated provider: what it does with the emails that it accepts, and the job that decides about it.

use std::{
    cell::RefCell,
    collections::{BTreeMap, VecDeque},
    mem,
    rc::Rc,
    time::Duration,
};

use postrider_config::Events;
use postrider_email::delivery::{DeliveryEventKind, EventCause};
use postrider_shared_health::demotion::{
    DecisionInput, DecisionState, Deferral, DeliveryHistory, Demotion, DemotionSettings, EmailFacts, MAX_EMAILS,
    MAX_REPORTS, ReportedEvent, SentEmail, decide,
};
use rand::{RngExt, SeedableRng};
use time::{OffsetDateTime, macros::datetime};
use uuid::Uuid;

use super::traffic::{Email, Event, HOUR, MINUTE, Random, SENDER_DOMAIN, ordinary_events};

/// The chain makes one in this many emails of a demoted provider a trial, at most.
const EMAILS_PER_TRIAL: u32 = 10;

/// How often a provider that posts in batches does so.
const BATCH_INTERVAL: Duration = Duration::from_mins(5);

/// Which events a provider posts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reporting {
    Everything,
    NoDeferrals,
    /// As an SMTP relay does.
    OnlyBounces,
    /// Everything, every five minutes.
    InBatches,
    /// Everything, but only the first sender domain has a webhook.
    OneSenderDomain,
}

/// A fault that shows only after the provider has accepted an email.
#[derive(Clone, Copy)]
pub struct Incident {
    pub name: &'static str,
    pub hits: fn(&Email) -> bool,
    /// The share of those emails that it hits.
    pub share: f64,
    pub effect: Effect,
}

#[derive(Clone, Copy, Debug)]
pub enum Effect {
    /// The email is delivered after the incident, and has no event before.
    Held,
    /// The same, and one event says that the account is suspended.
    Suspended,
    /// The email is delivered after the incident, and is reported as delayed, with this cause or without a reason.
    Deferred(Option<EventCause>),
    Bounced(EventCause),
    /// The email is delivered, and its event is posted after the incident.
    NotPosted,
}

/// A sent email, which its events update.
type Row = Rc<RefCell<SentEmail>>;

pub struct Provider {
    /// Every demotion that has begun.
    pub started: Vec<Demotion>,
    pub demotions: Vec<Demotion>,
    /// When a demotion first was a confirmed outage, which is a critical problem.
    pub critical_at: Option<Duration>,
    /// How many emails an incident has hit, without trials.
    pub hit: u32,
    /// How many emails it has accepted, without trials.
    pub accepted: u32,
    pub settings: DemotionSettings,
    reporting: Reporting,
    random: Random,
    incidents: Vec<Incident>,
    suspended_at: Option<Duration>,
    /// The emails that wait for the end of the incident, each with its delivery if that has happened.
    held: Vec<(Row, Option<Duration>)>,
    /// The events that are on their way, by their time and a number that tells them apart.
    events: BTreeMap<(Duration, u32), (Row, Event)>,
    posted: u32,
    last_event_at: Option<Duration>,
    /// The sent emails that are too young for a decision, oldest first.
    young: VecDeque<Row>,
    /// The emails that the next decision gets, newest first.
    sample: VecDeque<Row>,
    trials: Vec<Row>,
    moved_since_trial: u32,
    state: DecisionState,
    decided_at: Duration,
}

impl Provider {
    /// A provider with the default settings.
    pub fn new(reporting: Reporting, start: Duration, seed: u64) -> Self {
        let Events { slow_after, trial_interval, .. } = Events::default();
        let can_report_deliveries = reporting != Reporting::OnlyBounces;
        Self {
            started: Vec::new(),
            demotions: Vec::new(),
            critical_at: None,
            hit: 0,
            accepted: 0,
            settings: DemotionSettings { slow_after, trial_interval, can_report_deliveries },
            reporting,
            random: Random::seed_from_u64(seed),
            incidents: Vec::new(),
            suspended_at: None,
            held: Vec::new(),
            events: BTreeMap::new(),
            posted: 0,
            last_event_at: None,
            young: VecDeque::new(),
            sample: VecDeque::new(),
            trials: Vec::new(),
            moved_since_trial: 0,
            state: DecisionState::default(),
            decided_at: start,
        }
    }

    pub fn history(&self) -> &DeliveryHistory {
        &self.state.history
    }

    pub fn begin(&mut self, incident: Incident, now: Duration) {
        self.incidents.push(incident);
        if matches!(incident.effect, Effect::Suspended) {
            self.suspended_at = Some(Event::about(now, DeliveryEventKind::Bounced, None, &mut self.random).at);
        }
    }

    pub fn end_incidents(&mut self, now: Duration) {
        self.incidents.clear();
        for (row, delivered_at) in mem::take(&mut self.held) {
            let delivered = Event::about(now, DeliveryEventKind::Delivered, None, &mut self.random);
            self.post(&row, Event { occurred_at: delivered_at.unwrap_or(now), ..delivered });
        }
    }

    /// The strongest demotion for the emails between these domains.
    pub fn demotion_for(&self, sender: &str, domain: &str) -> Option<&Demotion> {
        let applicable = self.demotions.iter().filter(|demotion| demotion.covers(sender, domain));
        applicable.max_by_key(|demotion| demotion.strength())
    }

    /// Takes the email as a trial, if it is demoted for it and one is due.
    pub fn try_as_trial(&mut self, id: Uuid, email: &Email) -> bool {
        let mut covering = self.demotions.iter_mut().filter(|demotion| demotion.covers(email.sender, &email.domain));
        let mut covering = covering.by_ref().peekable();
        self.moved_since_trial += u32::from(covering.peek().is_some());
        if self.moved_since_trial < EMAILS_PER_TRIAL
            || !covering.any(|demotion| demotion.start_trial(id, time_at(email.at)))
        {
            return false;
        }
        let (row, _) = self.accept(id, email, email.at);
        self.trials.push(row);
        self.moved_since_trial = 0;
        true
    }

    pub fn send(&mut self, id: Uuid, email: &Email, at: Duration) {
        let (_, is_hit) = self.accept(id, email, at);
        self.accepted += 1;
        self.hit += u32::from(is_hit);
    }

    /// Makes the decision that is due. With little traffic, most decisions would get the same facts as the one before.
    /// They are left out.
    pub fn decide(&mut self, now: Duration, other: &DeliveryHistory) {
        let reports = self.receive_events(now);
        let has_new_emails = self.advance_sample(now);
        let is_newly_suspended = self.suspended_at.is_some_and(|at| self.decided_at < at && at <= now);
        let has_news = has_new_emails || is_newly_suspended || !reports.is_empty() || !self.trials.is_empty();
        if !has_news && now < self.decided_at + if self.demotions.is_empty() { HOUR } else { MINUTE } {
            return;
        }
        let input = DecisionInput {
            now: time_at(now),
            settings: self.settings,
            reports,
            emails: self.sample.iter().map(|row| row.borrow().clone()).collect(),
            trials: self.trials.iter().map(|row| row.borrow().clone()).collect(),
            last_event_at: self.last_event_at.map(time_at),
            posts_refused_at: None,
            suspended_at: self.suspended_at.filter(|at| *at <= now).map(time_at),
            reactivated_at: None,
            account_changed_at: None,
            reenabled_at: None,
        };
        let decision = decide(mem::take(&mut self.demotions), mem::take(&mut self.state), &input, &[other]);
        (self.demotions, self.state, self.decided_at) = (decision.demotions, decision.state, now);
        self.started.extend(decision.started);
        if self.demotions.iter().any(Demotion::is_outage) {
            self.critical_at.get_or_insert(now);
        }
        let is_open = |id| self.demotions.iter().any(|demotion| demotion.trial.is_some_and(|trial| trial.id == id));
        self.trials.retain(|row| is_open(row.borrow().id));
    }

    /// Also returns whether an incident has hit the email.
    fn accept(&mut self, id: Uuid, email: &Email, at: Duration) -> (Row, bool) {
        let (sender, domain) = (email.sender.to_owned(), email.domain.clone());
        let facts = EmailFacts::new(sender, domain, email.address_hash, time_at(email.at), time_at(at));
        let row = Row::new(SentEmail::new(id, facts).into());
        self.young.push_back(row.clone());
        let mut incidents = self.incidents.iter();
        let incident = incidents.find(|incident| (incident.hits)(email) && self.random.random_bool(incident.share));
        let effect = incident.map(|incident| incident.effect);
        let mut report = |kind, cause| vec![Event::about(at, kind, cause, &mut self.random)];
        let events = match effect {
            None => ordinary_events(&Email { at, ..email.clone() }, &mut self.random),
            Some(Effect::Held | Effect::Suspended | Effect::NotPosted) => Vec::new(),
            Some(Effect::Deferred(cause)) => report(DeliveryEventKind::Delayed, cause),
            Some(Effect::Bounced(cause)) => report(DeliveryEventKind::Bounced, Some(cause)),
        };
        if events.iter().all(|event| event.kind == DeliveryEventKind::Delayed) {
            self.held.push((row.clone(), matches!(effect, Some(Effect::NotPosted)).then_some(at)));
        }
        for event in events {
            self.post(&row, event);
        }
        (row, effect.is_some())
    }

    fn post(&mut self, row: &Row, mut event: Event) {
        let is_posted = match self.reporting {
            Reporting::Everything | Reporting::InBatches => true,
            Reporting::NoDeferrals => event.kind != DeliveryEventKind::Delayed,
            Reporting::OnlyBounces => event.kind == DeliveryEventKind::Bounced,
            Reporting::OneSenderDomain => row.borrow().email.sender_domain == SENDER_DOMAIN,
        };
        if self.reporting == Reporting::InBatches {
            event.at = BATCH_INTERVAL.mul_f64(event.at.div_duration_f64(BATCH_INTERVAL).ceil());
        }
        if is_posted {
            self.posted += 1;
            self.events.insert((event.at, self.posted), (row.clone(), event));
        }
    }

    /// Applies the events that have arrived, and returns the newest of them.
    fn receive_events(&mut self, now: Duration) -> Vec<ReportedEvent> {
        let mut reports = Vec::new();
        while let Some(entry) = self.events.first_entry().filter(|entry| entry.key().0 <= now) {
            let (row, Event { at, occurred_at, kind, cause, is_greylisting }) = entry.remove();
            let mut sent = row.borrow_mut();
            sent.has_cause |= cause.is_some();
            match kind {
                DeliveryEventKind::Delivered => sent.delivered_at = Some(time_at(occurred_at)),
                DeliveryEventKind::Delayed if is_greylisting => sent.deferral = Some(Deferral::Mailbox),
                DeliveryEventKind::Delayed => sent.deferral = Some(Deferral::Other),
                _ => sent.has_bounced = true,
            }
            self.last_event_at = Some(at);
            let (occurred_at, received_at) = (time_at(occurred_at), time_at(at));
            reports.push(ReportedEvent { email: sent.email.clone(), kind, cause, occurred_at, received_at });
        }
        reports.reverse();
        reports.truncate(MAX_REPORTS);
        reports
    }

    /// Returns whether the sample has changed.
    fn advance_sample(&mut self, now: Duration) -> bool {
        let until = self.history().sample_until(&self.settings, time_at(now));
        // The end of the sample moves back when the provider turns out to post in batches.
        while let Some(row) = self.sample.pop_front_if(|row| row.borrow().email.sent_at > until) {
            self.young.push_front(row);
        }
        let due = self.young.iter().take_while(|row| row.borrow().email.sent_at <= until).count();
        for row in self.young.drain(..due) {
            self.sample.push_front(row);
        }
        self.sample.truncate(MAX_EMAILS);
        due > 0
    }
}

pub fn time_at(since_start: Duration) -> OffsetDateTime {
    datetime!(2030-01-01 0:00 UTC) + since_start
}
