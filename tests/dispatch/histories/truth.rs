//! Checks what became of one email against what its providers have really sent.

use postrider_email::{
    delivery::{EmailResult, OutcomeClass},
    message::UnknownOutcome,
};

use super::{
    history::{Action, Fault, Kind, MINUTE, Recipient, SECOND},
    promises::{Case, Finding, require},
    provider::Call,
};

impl Case<'_> {
    /// The calls in which a provider has sent the email to this recipient. A relay that answers 451 says plainly that it
    /// has not, so nothing is promised about those.
    fn admitted_copies(&self, recipient: usize) -> usize {
        let is_denied = |call: &Call| self.kind(call) == Kind::Relay && call.class == OutcomeClass::Unavailable;
        self.calls.iter().filter(|call| call.reached[recipient] && !is_denied(call)).count()
    }

    /// Nobody gets it twice under `HOLD`, unless an operator has asked for that.
    pub fn is_held_from_duplicates(&self) -> Finding {
        let has_risk = self.calls.len() > 1 || self.may_be_sent();
        if self.email.policy != UnknownOutcome::Hold || !has_risk || self.has_had(Action::Retry) {
            return None;
        }
        let doubled = (0..3).find(|recipient| self.admitted_copies(*recipient) > 1);
        require(doubled.is_none(), || format!("recipient {doubled:?} got it twice"))
    }

    /// `NOT_ARRIVED` and `SENT` are never false. `SENT` says that a provider has accepted the email.
    pub fn has_true_results(&self) -> Finding {
        let is_false = |(recipient, result): &(usize, &EmailResult)| {
            let is_taken = |call: &Call| call.reached[*recipient] || call.fault.is_some_and(Fault::drops_emails);
            let has_mailbox = self.email.recipients().nth(*recipient) != Some(Recipient::Unknown);
            match result {
                EmailResult::NotArrived => has_mailbox && self.admitted_copies(*recipient) > 0,
                EmailResult::Sent | EmailResult::Delivered => !self.calls.iter().any(is_taken),
                EmailResult::Unknown | EmailResult::Pending => false,
            }
        };
        let wrong = self.fate.results.iter().enumerate().find(is_false);
        require(wrong.is_none(), || format!("the result for one recipient is {wrong:?}"))
    }

    /// No call begins for a recipient who is suppressed, or for an email that is canceled or has expired.
    pub fn is_not_sent_after_its_end(&self) -> Finding {
        let last = self.email.recipients().count() - 1;
        let expiry = self.email.valid_for.map(|time| self.email.at + time);
        let cancellation = self.fate.acted_at.filter(|_| self.has_had(Action::Cancel));
        // A round that has begun does not look at the list again.
        let suppression = self.fate.acted_at.filter(|_| self.has_had(Action::Suppress));
        let suppression =
            suppression.and_then(|at| self.fate.claims.iter().map(|claim| claim.at).find(|next| at < *next));
        expiry.or(cancellation).or(suppression)?;
        let is_late = |call: &&Call| {
            let mut ends = [expiry, cancellation, suppression.filter(|_| call.offered[last])].into_iter().flatten();
            ends.any(|end| end < call.start)
        };
        let late = self.calls.iter().find(is_late);
        require(late.is_none(), || format!("{late:?}"))
    }

    /// Once a provider's report has shown that a recipient has the email, no further round sends it there.
    pub fn is_not_sent_after_its_report(&self) -> Finding {
        let lost = self.lost_replies().find(|call| call.delivers && self.fate.interruptions.is_empty())?;
        let reported_at = lost.start + self.history.providers[lost.provider].reports_after?;
        let next_claim = self.fate.claims.iter().find(|claim| lost.end.max(reported_at) < claim.at);
        let is_needless = |call: &&Call| {
            next_claim.is_some_and(|claim| claim.at <= call.start)
                && (0..3).any(|recipient| lost.reached[recipient] && call.reached[recipient])
        };
        let needless = self.calls.iter().find(is_needless);
        require(needless.is_none(), || format!("{needless:?}"))
    }

    /// It is not claimed in vain whenever another email is accepted.
    pub fn is_claimed_seldom(&self) -> Finding {
        let mut idle = Vec::from_iter(self.fate.claims.iter().filter(|claim| claim.is_idle).map(|claim| claim.at));
        let accepted = || self.run.calls.iter().filter(|call| call.class == OutcomeClass::Accepted);
        idle.first()?;
        idle.retain(|at| accepted().any(|call| (call.end..call.end + SECOND).contains(at)));
        let crowded = idle.windows(MAX_IDLE_CLAIMS + 1).find(|times| {
            let during = times[0]..times[MAX_IDLE_CLAIMS];
            during.end - during.start < MINUTE && !self.calls.iter().any(|call| during.contains(&call.start))
        });
        require(crowded.is_none(), || format!("it was claimed in vain at {crowded:?}"))
    }

    /// A gateway whose answer could not be read does not get the email again.
    pub fn spares_foreign_gateway(&self) -> Finding {
        let first = self.calls.iter().position(is_foreign)?;
        let is_forgotten = self.run.crashes.contains(&self.calls[first].end);
        if self.has_had(Action::Retry) || is_forgotten {
            return None;
        }
        let again = self.calls[first + 1..].iter().find(|call| call.provider == self.calls[first].provider);
        require(again.is_none(), || format!("{again:?}"))
    }

    /// After such an answer, an email asks a working backup first. An only gateway gets it without delay.
    pub fn asks_foreign_gateway_last(&self) -> Finding {
        let (at, first) = (self.email.at, self.calls.first());
        let is_recent = |call: &&Call| is_foreign(call) && (call.end..call.end + 10 * SECOND).contains(&at);
        let foreign = self.run.calls.iter().rfind(is_recent)?;
        let gateway = foreign.provider;
        let is_undisturbed = self.run.crashes.is_empty() && self.fate.acted_at.is_none();
        let [(_, during)] = &self.history.providers[gateway].incidents[..] else { return None };
        let holds = match &self.history.providers[..] {
            // A provider counts as working for 10 seconds after it has accepted an email.
            _ if !is_undisturbed || !during.contains(&at) || foreign.end < during.start + 11 * SECOND => return None,
            [_] => first.is_some_and(|call| call.start < at + SECOND),
            [_, backup] if gateway == 0 && backup.incidents.is_empty() && backup.refuses.is_none() => {
                first.is_some_and(|call| call.provider != gateway)
            }
            _ => return None,
        };
        require(holds, || format!("it arrived at {at:?}, and its first call was {first:?}"))
    }
}

/// The most such claims within a minute. The probes of providers that are down cause some, whatever the traffic.
const MAX_IDLE_CLAIMS: usize = 12;

pub fn is_foreign(call: &Call) -> bool {
    matches!(call.fault, Some(Fault::AnswersForeign { .. }))
}
