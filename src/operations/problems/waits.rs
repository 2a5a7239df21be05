//! Finds the emails that no provider takes, by the status of one email of each kind.

use std::collections::BTreeSet;

use postrider_email::delivery::ProviderName;
use postrider_monitoring::{problem::Problem, wording};
use postrider_shared_health::{LimitPeriod, UnavailableReason};
use postrider_store::{Backlog, LaneId, StoreError};

use super::{Snapshot, of_provider};
use crate::{operator::Operator, providers::ProviderView, status::ProviderAnswers};

/// How many kinds of waiting emails are examined.
const MAX_GROUPS: usize = 50;

/// How many reasons a problem names for them.
const MAX_REASONS: usize = 5;

/// Emails of one lane that find no provider, for the same reasons.
pub(super) struct WaitingEmails {
    pub(super) lane: LaneId,
    pub(super) chain: String,
    count: u64,
    pub(super) answers: ProviderAnswers,
}

impl WaitingEmails {
    pub(super) fn has_set_aside(&self, provider: &str) -> bool {
        self.answers.set_aside.iter().any(|(name, _)| name.as_str() == provider)
    }

    /// If they wait at a reserve of this provider, its period.
    pub(super) fn reserve_at(&self, view: &ProviderView) -> Option<LimitPeriod> {
        match self.answers.unavailable_reason(&view.provider.name)? {
            UnavailableReason::Reserve(period) => Some(*period),
            _ => None,
        }
    }
}

/// The largest group first. Runs no statement unless a round has left an email waiting.
pub(super) async fn find(operator: &Operator, backlog: &Backlog) -> Result<Vec<WaitingEmails>, StoreError> {
    let ids = Vec::from_iter(backlog.unsent.iter().take(MAX_GROUPS).map(|group| group.oldest));
    let mut waiting = Vec::new();
    if ids.is_empty() {
        return Ok(waiting);
    }
    let mut messages = operator.statuses.find_all(&ids, None).await?;
    let now = operator.store.outbox.clock().now();
    for group in &backlog.unsent {
        let Some(Ok(message)) = messages.remove(&group.oldest) else { continue };
        let is_waiting = !message.status.is_finished() && !message.status.is_failed() && !message.is_paused;
        let answers = operator.statuses.provider_answers(&message, now);
        if is_waiting && answers.finds_no_provider {
            waiting.push(WaitingEmails { lane: group.lane, chain: message.chain, count: group.count, answers });
        }
    }
    Ok(waiting)
}

/// Says why emails wait in a chain that sends others. The problem of its first provider that has one says so.
///
/// The problem of a chain that sends nothing says so only if a provider is set aside, since its repair is not noticed.
pub(super) fn explain(problems: &mut [Problem], snapshot: &Snapshot, waiting: &[WaitingEmails]) {
    let mut quoted = BTreeSet::new();
    for route in snapshot.routes() {
        let groups = Vec::from_iter(waiting.iter().filter(|emails| emails.chain == route.chain));
        let refusal = groups.iter().find_map(|emails| emails.answers.set_aside.first());
        let stop = problems.iter().find(|problem| problem.stops(route.chain));
        if groups.is_empty() || (stop.is_some() && refusal.is_none()) {
            continue;
        }
        let key = stop.or_else(|| route.views().find_map(|view| of_provider(problems, &view.provider.name)));
        let key = key.map(Problem::key);
        let Some(problem) = problems.iter_mut().find(|problem| Some(problem.key()) == key) else { continue };
        let mut reasons = Vec::new();
        for reason in groups.iter().flat_map(|emails| emails.answers.clauses()) {
            if reasons.len() < MAX_REASONS && !reasons.contains(&reason) {
                reasons.push(reason);
            }
        }
        let emails = wording::count(groups.iter().map(|emails| emails.count).sum(), "email");
        problem.detail += &format!(" No provider takes {emails} of chain {}: {}.", route.chain, reasons.join("; "));
        if let Some((provider, reply)) = refusal
            && quoted.insert(problem.key())
        {
            add_refusal(problem, provider, reply);
        }
    }
}

/// Quotes the provider that is set aside, before the problem's own provider, and says how to have it asked again.
fn add_refusal(problem: &mut Problem, provider: &ProviderName, reply: &str) {
    let own = problem.subject.provider.as_ref().filter(|own| *own != provider.as_str() && !problem.reply.is_empty());
    let own_reply = own.map(|own| format!("; {own}: {}", problem.reply)).unwrap_or_default();
    problem.reply = format!("{provider}: {}{own_reply}", reply.trim_end_matches('.'));
    let ask_again = format!(
        "If you repair {provider} instead, `postrider providers set {provider} on` offers it the waiting emails \
         immediately."
    );
    problem.next_step = format!("{} {ask_again}", problem.next_step).into();
}
