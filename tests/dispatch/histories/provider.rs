//! An adapter that answers as its history says, with the default timeouts of a real one.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use postrider_email::{
    delivery::{
        Check, CheckStep, HealthCause, Outcome, OutcomeClass as Class, OutcomeScope as Scope, ProviderName,
        ProviderSignal as Signal, SenderDomains, StepResult, Verdict,
    },
    message::{RecipientIndex, UnknownOutcome},
};
use postrider_provider::{Capabilities, Provider, SendRequest};
use tokio::{
    sync::mpsc::UnboundedSender,
    time::{Instant, sleep},
};

use super::history::{Account, Domain, Email, Fault, Feature, Flaw, Kind, Limiter, MINUTE, Recipient, SECOND};

const LATENCY: Duration = Duration::from_millis(50);
const FAILING: Signal = Signal::Failing { retry_after: None };
const COOLDOWN: Signal = Signal::Cooldown { retry_after: None };

/// One call, as the provider has seen it.
#[derive(Clone, Copy, Debug)]
pub struct Call {
    pub provider: usize,
    pub email: usize,
    pub start: Duration,
    pub end: Duration,
    /// The answer for the first recipient that it was offered.
    pub class: Class,
    pub fault: Option<Fault>,
    /// Whether the provider has read the email, and has not said clearly whether it sends it.
    pub is_unclear: bool,
    /// Whether it has put the email into any inbox.
    pub delivers: bool,
    pub offered: Recipients,
    /// Those into whose inbox it has put the email.
    pub reached: Recipients,
}

/// Says for each recipient of an email whether it is meant.
pub type Recipients = [bool; 3];

/// A provider's report that an email was delivered.
pub struct Delivery {
    pub provider: ProviderName,
    pub email: usize,
    pub recipient: RecipientIndex,
}

pub struct Adapter {
    index: usize,
    name: ProviderName,
    capabilities: Capabilities,
    account: Account,
    emails: Vec<Email>,
    started_at: Instant,
    reports: UnboundedSender<Delivery>,
    pub state: Mutex<State>,
}

#[derive(Default)]
pub struct State {
    pub calls: Vec<Call>,
    /// How often its account was replaced.
    pub account: usize,
    /// When this account has sent each request. One for other recipients has another key.
    keys: BTreeMap<(usize, Recipients), Duration>,
    /// The incidents whose transient error is used up, by their start.
    used_transient_errors: BTreeSet<Duration>,
    /// When each email was first greylisted.
    greylisted_at: BTreeMap<usize, Duration>,
    /// How much of its rate is used, and when that was calculated.
    used: (f64, Duration),
}

type Answer = (Class, Scope, Signal, Duration);

const ACCEPTED: Answer = (Class::Accepted, Scope::Recipient, Signal::Healthy, LATENCY);
const UNAVAILABLE: Answer = (Class::Unavailable, Scope::Provider, FAILING, LATENCY);
const LOST: Answer = (Class::OutcomeUnknown, Scope::Connection, FAILING, LATENCY);
const UNAUTHORIZED: Answer = (Class::Misconfigured, Scope::Account, Signal::Misconfigured, LATENCY);
const SENDER_REFUSED: Answer =
    (Class::Misconfigured, Scope::SenderDomain, Signal::MisconfiguredForSenderDomain, LATENCY);
const DECLINED: Answer = (Class::Declined, Scope::MessageAtProvider, Signal::Healthy, LATENCY);
const DEFERRED: Answer = (Class::Deferred, Scope::RecipientAtProvider, Signal::Healthy, LATENCY);
const FOREIGN: Answer = (Class::OutcomeUnknown, Scope::Message, Signal::Healthy, LATENCY);
const THROTTLED: Answer = (Class::Throttled, Scope::Provider, COOLDOWN, LATENCY);

fn after((class, scope, signal, _): Answer, duration: Duration) -> Answer {
    (class, scope, signal, duration)
}

impl Adapter {
    pub fn new(index: usize, account: Account, emails: Vec<Email>, reports: UnboundedSender<Delivery>) -> Self {
        let mut capabilities = Capabilities::unlimited();
        capabilities.idempotency = (account.kind == Kind::ApiWithKeys).then_some(account.key_window);
        let name = ProviderName::new(&format!("p{index}"));
        Self {
            index,
            name,
            capabilities,
            account,
            emails,
            started_at: Instant::now(),
            reports,
            state: Mutex::default(),
        }
    }

    /// The process has crashed, so the replies to its running calls are lost.
    pub fn cut_off(&self, replaces_account: bool) {
        let (now, mut state) = (self.started_at.elapsed(), self.state.lock());
        for call in state.calls.iter_mut().filter(|call| now < call.end) {
            *call = Call { end: now, class: Class::OutcomeUnknown, is_unclear: true, ..*call };
        }
        if replaces_account {
            state.account += 1;
            state.keys.clear();
        }
    }

    fn answer(&self, request: &SendRequest, email: usize, state: &mut State) -> (Answer, Option<Fault>) {
        let (answer, fault) = self.answer_by_fault(request, email, state);
        // A relay looks at the recipient before it reads the email.
        let reads_email = matches!(answer.0, Class::Accepted | Class::OutcomeUnknown | Class::Throttled)
            || matches!(fault, Some(Fault::Errs { .. }));
        let has_first = request.recipients.contains(&RecipientIndex(0));
        match (self.account.kind, if has_first { self.emails[email].domain } else { Domain::Customer }) {
            _ if self.account.errs_first && matches!(fault, Some(Fault::Errs { .. })) => (answer, fault),
            _ if reads_email && self.refuses(email) => (self.refusal(), None),
            (Kind::Relay, Domain::Dead) if reads_email => (DEFERRED, None),
            (Kind::Relay, Domain::Throttling) if reads_email => (THROTTLED, None),
            _ => (answer, fault),
        }
    }

    /// A relay's own answer for a further recipient. It comes before the relay reads the email.
    fn recipient_verdict(&self, email: &Email, index: RecipientIndex) -> Option<Verdict> {
        let (class, scope) =
            match email.recipients().nth(index.0.into()).filter(|_| self.account.kind == Kind::Relay)? {
                Recipient::Unknown => (Class::RecipientRejected, Scope::Recipient),
                Recipient::Deferred if self.started_at.elapsed() < email.at + 5 * MINUTE => (DEFERRED.0, DEFERRED.1),
                Recipient::Declined if self.index == 0 => (Class::Declined, Scope::RecipientAtProvider),
                Recipient::Ordinary | Recipient::Deferred | Recipient::Declined => return None,
            };
        Some(Verdict { follows_login: true, ..Verdict::new(class, scope, "mock", "") })
    }

    fn report_later(&self, email: usize, reached: Recipients) {
        let Some(delay) = self.account.reports_after else { return };
        for recipient in (0..3).filter(|index| reached[usize::from(*index)]).map(RecipientIndex) {
            let (reports, provider) = (self.reports.clone(), self.name.clone());
            tokio::spawn(async move {
                sleep(delay).await;
                reports.send(Delivery { provider, email, recipient }).ok();
            });
        }
    }

    fn refuses(&self, email: usize) -> bool {
        !self.account.takes(&self.emails[email]) && self.started_at.elapsed() < self.account.refuses_until
    }

    /// Its answer to an email with the feature that it refuses.
    fn refusal(&self) -> Answer {
        match self.account.refuses {
            _ if self.account.declines() => DECLINED,
            Some(Feature::OtherSender) => SENDER_REFUSED,
            _ => DEFERRED,
        }
    }

    fn answer_by_fault(&self, request: &SendRequest, email: usize, state: &mut State) -> (Answer, Option<Fault>) {
        let now = self.started_at.elapsed();
        let is_relay = self.account.kind == Kind::Relay;
        let lost = |hangs: bool| match request.failover_timeouts.after_content {
            _ if !hangs => LOST,
            time if is_relay => after(LOST, time.unwrap_or(10 * MINUTE)),
            _ => after(LOST, 30 * SECOND),
        };
        let Some((fault, during)) = self.account.fault_at(now) else {
            let answer = self.emails[email].flaw.map_or(ACCEPTED, |flaw| match flaw {
                Flaw::UnverifiedSender => SENDER_REFUSED,
                Flaw::Unauthorized => UNAUTHORIZED,
                Flaw::CausesError => UNAVAILABLE,
                Flaw::LosesReply { hangs } => lost(hangs),
            });
            return (answer, None);
        };
        let answer = match fault {
            Fault::TransientError | Fault::TransientThrottle if !state.used_transient_errors.insert(during.start) => {
                return (ACCEPTED, None);
            }
            Fault::DefersOtherDomains | Fault::FailsOtherDomains | Fault::RefusesOtherDomains | Fault::Greylists(_)
                if self.emails[email].domain == Domain::Own =>
            {
                return (ACCEPTED, None);
            }
            Fault::Greylists(time) if *state.greylisted_at.entry(email).or_insert(now) + time <= now => {
                return (ACCEPTED, None);
            }
            Fault::DefersOtherDomains | Fault::Greylists(_) => DEFERRED,
            Fault::RefusesOtherDomains => (Class::Declined, Scope::RecipientAtProvider, Signal::Healthy, LATENCY),
            Fault::TransientThrottle => THROTTLED,
            Fault::Down { .. } | Fault::TransientError | Fault::FailsOtherDomains => UNAVAILABLE,
            Fault::Silent if is_relay => {
                after(UNAVAILABLE, request.failover_timeouts.before_content.unwrap_or(5 * MINUTE))
            }
            Fault::Silent => after(UNAVAILABLE, 10 * SECOND),
            Fault::LosesReplies { hangs, .. } => lost(hangs),
            Fault::AnswersForeign { .. } => FOREIGN,
            Fault::Errs { .. } if !is_relay && request.message.unknown_outcome == UnknownOutcome::Hold => LOST,
            Fault::Errs { .. } => UNAVAILABLE,
            Fault::Slow
                if is_relay && request.failover_timeouts.after_content.is_some_and(|time| time < 25 * SECOND) =>
            {
                after(LOST, request.failover_timeouts.after_content.unwrap())
            }
            Fault::Slow => after(ACCEPTED, 25 * SECOND),
            Fault::AnswersAfter(delay) => after(ACCEPTED, delay),
            Fault::GreetsLate(delay) => match request.failover_timeouts.before_content.filter(|time| *time < delay) {
                Some(time) => after(UNAVAILABLE, time),
                None => after(ACCEPTED, delay),
            },
            Fault::ConfirmsLate => match request.failover_timeouts.after_content.filter(|time| *time < 70 * SECOND) {
                Some(time) => after(LOST, time),
                None => after(ACCEPTED, 70 * SECOND),
            },
            Fault::Defers => (Class::Deferred, Scope::RecipientAtProvider, Signal::Deferring, LATENCY),
            Fault::QuotaUsedUp => (Class::QuotaUsedUp, Scope::Account, COOLDOWN, LATENCY),
            Fault::AsksToWait => {
                (Class::Throttled, Scope::Provider, Signal::Cooldown { retry_after: Some(MINUTE) }, LATENCY)
            }
            Fault::WrongKey => UNAUTHORIZED,
            Fault::Throttles { per_second, limiter } if !state.take_token(per_second, limiter, now) => THROTTLED,
            Fault::Throttles { .. }
            | Fault::DropsForQuota
            | Fault::Suspended
            | Fault::Blocked
            | Fault::NeverDelivers
            | Fault::TurnedOff => ACCEPTED,
        };
        (answer, Some(fault))
    }
}

impl State {
    fn take_token(&mut self, per_second: u32, limiter: Limiter, now: Duration) -> bool {
        let (used, at) = self.used;
        let used = match limiter {
            Limiter::TokenBucket => (used - (now - at).as_secs_f64() * f64::from(per_second)).max(0.0),
            Limiter::FixedWindow if now.as_secs() == at.as_secs() => used,
            Limiter::FixedWindow => 0.0,
        };
        // A bucket holds the tokens of one second, and at least two.
        let size = if limiter == Limiter::TokenBucket { per_second.max(2) } else { per_second };
        let has_token = used + 1.0 <= f64::from(size);
        self.used = (used + f64::from(u8::from(has_token)), now);
        has_token
    }
}

impl Provider for Adapter {
    fn name(&self) -> &ProviderName {
        &self.name
    }

    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    fn send(&self, request: SendRequest) -> BoxFuture<'_, Outcome> {
        let email = request.message.correlation_id.parse().unwrap();
        let mut state = self.state.lock();
        let (mut answer, mut fault) = self.answer(&request, email, &mut state);
        // The deadline of a code can come before the acceptance.
        if self.emails[email].is_code() && answer.0 == Class::Accepted && request.deadline < Instant::now() + answer.3 {
            let has_greeted = !matches!(fault, Some(Fault::GreetsLate(_)));
            answer = after(if has_greeted { LOST } else { UNAVAILABLE }, answer.3);
        }
        let reads_email =
            matches!(answer.0, Class::Accepted | Class::OutcomeUnknown) || matches!(fault, Some(Fault::Errs { .. }));
        let own_verdict = |index: &RecipientIndex| self.recipient_verdict(&self.emails[email], *index);
        let own_verdicts =
            Vec::from_iter(request.recipients.iter().map(|one| own_verdict(one).filter(|_| reads_email)));
        // Without a recipient, a relay does not read the email.
        if let Some(first) = own_verdicts[0].as_ref().filter(|_| own_verdicts.iter().all(Option::is_some)) {
            (answer, fault) = ((first.class, first.scope, Signal::Healthy, LATENCY), None);
        }
        let (class, scope, signal, duration) = answer;
        let sends = match fault {
            Some(fault) if fault.drops_emails() => false,
            Some(Fault::LosesReplies { sends, .. } | Fault::Errs { sends, .. } | Fault::AnswersForeign { sends }) => {
                sends
            }
            Some(Fault::Slow | Fault::ConfirmsLate) => true,
            _ => matches!(class, Class::Accepted | Class::OutcomeUnknown),
        };
        let offered = [0, 1, 2].map(|index| request.recipients.contains(&RecipientIndex(index)));
        let start = self.started_at.elapsed();
        let is_known = state.keys.get(&(email, offered)).is_some_and(|at| start < *at + self.account.key_window);
        let delivers = sends && !(is_known && self.account.kind == Kind::ApiWithKeys);
        state.keys.extend(delivers.then_some(((email, offered), start)));
        let mut reached = Recipients::default();
        for (recipient, own_verdict) in request.recipients.iter().zip(&own_verdicts) {
            reached[usize::from(recipient.0)] = delivers && own_verdict.is_none();
        }
        self.report_later(email, reached);
        let duration = duration.min(request.deadline - Instant::now());
        let errs = matches!(fault, Some(Fault::Errs { .. }));
        let causes_error =
            fault.is_none() && class == Class::Unavailable && self.emails[email].flaw == Some(Flaw::CausesError);
        let is_unclear = class == Class::OutcomeUnknown || errs || causes_error;
        let end = start + duration;
        state.calls.push(Call {
            provider: self.index,
            email,
            start,
            end,
            class,
            fault,
            is_unclear,
            delivers,
            offered,
            reached,
        });
        let call = state.calls.len() - 1;
        let awaits_greeting =
            self.account.kind == Kind::Relay && matches!(fault, Some(Fault::Silent | Fault::GreetsLate(_)));
        Box::pin(async move {
            let alternative = async {
                request.progress.begin_call();
                while !request.progress.has_alternative() {
                    sleep(SECOND).await;
                }
            };
            let (class, scope, signal, _) = tokio::select! {
                biased;
                () = sleep(duration) => (class, scope, signal, duration),
                () = alternative, if awaits_greeting => {
                    let mut state = self.state.lock();
                    let end = self.started_at.elapsed();
                    let (class, reached) = (Class::Unavailable, Recipients::default());
                    state.calls[call] = Call { end, class, delivers: false, reached, ..state.calls[call] };
                    UNAVAILABLE
                }
            };
            let is_relay = self.account.kind == Kind::Relay;
            let is_refused = self.refuses(email);
            let refuses_sender = is_refused && scope == Scope::SenderDomain;
            let is_server_error = causes_error || (errs && !is_relay);
            let verdict = Verdict {
                about_content: is_refused && self.account.refuses == Some(Feature::LooksLikeSpam),
                follows_login: is_relay
                    && (errs || matches!(class, Class::Deferred | Class::Declined | Class::Throttled)),
                is_unclear_after_content: is_relay && errs,
                is_unconfirmed: is_relay && (class == Class::Throttled || refuses_sender),
                ..Verdict::new(class, scope, if is_server_error { "500" } else { "mock" }, "")
            };
            let mut outcome = Outcome::uniform(&request.recipients, &verdict, signal);
            for ((_, verdict), own_verdict) in outcome.verdicts.iter_mut().zip(own_verdicts) {
                *verdict = own_verdict.unwrap_or(verdict.clone());
            }
            outcome.cause = matches!(fault, Some(Fault::AnswersForeign { .. })).then_some(HealthCause::FOREIGN_ANSWER);
            outcome
        })
    }

    fn check(&self) -> BoxFuture<'_, Check> {
        let (result, signal, duration) = match self.account.fault_at(self.started_at.elapsed()) {
            Some((Fault::Down { fails_checks: true } | Fault::Errs { fails_checks: true, .. }, _)) => {
                (StepResult::Failed, FAILING, LATENCY)
            }
            Some((Fault::Silent, _)) => (StepResult::Failed, FAILING, 15 * SECOND),
            Some((Fault::WrongKey, _)) => (StepResult::Failed, Signal::Misconfigured, LATENCY),
            _ => (StepResult::Passed, Signal::Healthy, LATENCY),
        };
        Box::pin(async move {
            sleep(duration).await;
            let steps = vec![CheckStep::new("login", result, "")];
            Check {
                steps,
                signal,
                cause: None,
                backoff: None,
                domains: SenderDomains::default(),
                accepts_anyway: false,
            }
        })
    }
}
