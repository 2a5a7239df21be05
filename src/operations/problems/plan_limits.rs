//! Finds providers that are near a limit of their plan, and says what that means for the emails that wait.

use std::collections::BTreeSet;

use postrider_config::LimitPeriod;
use postrider_monitoring::{
    problem::{Problem, ProblemCode, ProblemSubject, Severity},
    wording,
};
use postrider_primitives::rfc3339;
use postrider_shared_health::{DemotionScope, LimitUsage, bulk_limit};
use postrider_store::{Backlog, Lane, StoreError};

use super::{RELOAD, Snapshot, waits::WaitingEmails};
use crate::{
    operator::Operator,
    providers::{ProviderLabel, ProviderView},
};

/// One problem for each limit, from the point where `BULK` stops until its period ends. Reaching the limit changes only
/// its text, so that there is no second notice. It is critical while emails wait for the next month, or wait at the
/// reserve with no other way out.
pub(super) fn find(snapshot: &Snapshot, backlog: &Backlog, waiting: &[WaitingEmails]) -> Vec<Problem> {
    let mut problems = Vec::new();
    for view in &snapshot.providers {
        let name = &view.provider.name;
        for usage in view.provider.limits.iter().rev() {
            let at_reserve =
                Vec::from_iter(waiting.iter().filter(|emails| emails.reserve_at(view) == Some(usage.period)));
            if !at_reserve.is_empty() {
                let is_critical = at_reserve.iter().any(|emails| have_no_way_out(emails, snapshot));
                problems.push(reserve_problem(
                    name,
                    usage,
                    if is_critical { Severity::Critical } else { Severity::Warning },
                ));
            } else if usage.period == LimitPeriod::Month && holds_emails_for_the_month(view, snapshot, backlog, waiting)
            {
                problems.push(problem(name, usage, Severity::Critical, fate_of_waiting(usage, snapshot)));
            } else if usage.stops_bulk() {
                let reset = rfc3339::rounded_up(usage.resets_at);
                let detail = if usage.is_reached() {
                    let effects = snapshot.effects(view, &DemotionScope::default());
                    format!("It gets no emails until {reset}. {}", snapshot.describe_effects(&effects, "they", "wait"))
                } else {
                    format!("It gets no BULK emails until {reset}. They wait unless another provider takes them.")
                };
                problems.push(problem(name, usage, Severity::Warning, detail));
            }
        }
    }
    problems
}

/// The providers that work, and have come near their hourly limit in this hour or the previous one. The previous one
/// counts because its emails leave in this one. Runs no statement unless a provider has such a limit.
pub(super) async fn paced_by_hour(
    operator: &Operator,
    providers: &[ProviderView],
) -> Result<BTreeSet<String>, StoreError> {
    let mut paced = BTreeSet::new();
    if providers.iter().all(|view| usage_of(view, LimitPeriod::Hour).is_none()) {
        return Ok(paced);
    }
    let hours = operator.store.statistics.deliveries().await?.hours;
    for view in providers {
        let Some(usage) = usage_of(view, LimitPeriod::Hour) else { continue };
        let previous = hours.get(&view.provider.name).and_then(|hours| hours.iter().nth_back(1));
        let is_near = usage.stops_bulk() || previous.is_some_and(|hour| hour.sent >= bulk_limit(usage.limit));
        let has_longer_wait = matches!(view.label, ProviderLabel::AtLimit(LimitPeriod::Day | LimitPeriod::Month));
        if is_near && !has_longer_wait && !is_stopped_apart_from_limits(view) {
            paced.insert(view.provider.name.clone());
        }
    }
    Ok(paced)
}

/// Whether hourly limits set the pace at which the emails of a chain leave. Like a rate limit, that is no outage.
/// A working provider that has only its reserve left takes no mailing, so it does not change the pace.
pub(super) fn is_paced_by_hour(chain: &str, snapshot: &Snapshot) -> bool {
    let providers = snapshot.providers_of(chain);
    let is_paced = |view: &ProviderView| snapshot.paced_by_hour.contains(&view.provider.name);
    providers.iter().any(|view| is_paced(view)) && providers.iter().all(|view| is_paced(view) || is_near_limit(view))
}

fn is_near_limit(view: &ProviderView) -> bool {
    !is_stopped_apart_from_limits(view) && view.is_at_reserve()
}

/// Whether their chain would count as sending nothing if the limits that hold these emails were reached.
fn have_no_way_out(emails: &WaitingEmails, snapshot: &Snapshot) -> bool {
    let is_closed = snapshot.providers_of(&emails.chain).iter().all(|view| {
        let reason = emails.answers.unavailable_reason(&view.provider.name);
        view.is_stopped() || reason.is_some_and(|reason| reason.is_plan_limit())
    });
    is_closed && !is_paced_by_hour(&emails.chain, snapshot)
}

/// Whether emails wait that do not fit into this provider's month, and that no other provider will take in this month
/// unless it is repaired.
fn holds_emails_for_the_month(
    view: &ProviderView,
    snapshot: &Snapshot,
    backlog: &Backlog,
    waiting: &[WaitingEmails],
) -> bool {
    let lanes = snapshot.lanes.iter().map(|due| &due.lane);
    let mut with_emails = lanes.filter(|lane| !lane.paused && backlog.lane(lane.id).waiting > 0);
    with_emails.any(|lane| {
        let providers = snapshot.providers_of(&lane.chain);
        exceeds_month(view, lane, waiting)
            && providers.iter().any(|member| member.provider.name == view.provider.name)
            && providers
                .iter()
                .all(|member| is_stopped_apart_from_limits(member) || exceeds_month(member, lane, waiting))
    })
}

fn exceeds_month(view: &ProviderView, lane: &Lane, waiting: &[WaitingEmails]) -> bool {
    let in_lane = waiting.iter().filter(|emails| emails.lane == lane.id);
    let mut reasons = in_lane.filter_map(|emails| emails.answers.unavailable_reason(&view.provider.name));
    usage_of(view, LimitPeriod::Month).is_some_and(LimitUsage::is_reached)
        || reasons.any(|reason| reason.limit_period() == Some(LimitPeriod::Month))
}

fn is_stopped_apart_from_limits(view: &ProviderView) -> bool {
    view.is_suspended() || (view.is_stopped() && !matches!(view.label, ProviderLabel::AtLimit(_)))
}

fn usage_of(view: &ProviderView, period: LimitPeriod) -> Option<&LimitUsage> {
    view.provider.limits.iter().find(|usage| usage.period == period)
}

fn fate_of_waiting(usage: &LimitUsage, snapshot: &Snapshot) -> String {
    let emails = if usage.is_reached() { "Emails" } else { "BULK emails, or emails with many recipients," };
    let reset = rfc3339::rounded_up(usage.resets_at);
    let longest_wait = wording::duration(snapshot.settings.retry.longest_wait);
    format!(
        "{emails} wait for its next month, which begins at {reset}, unless another provider takes them. An email that \
         was never tried is sent then, however late, if it has not expired. One that was tried fails after {longest_wait}."
    )
}

fn reserve_problem(provider: &str, usage: &LimitUsage, severity: Severity) -> Problem {
    let reset = rfc3339::rounded_up(usage.resets_at);
    let detail = format!(
        "Until {reset}, the rest is its reserve for marked emails and for outages. Other emails wait for the first provider."
    );
    let next_step = format!(
        "To release them, raise `providers.{provider}.{}` or the first provider's limit if the plan allows more, {RELOAD}. \
         Or turn off the providers before {provider}, so that they may use the reserve.",
        usage.period.setting()
    );
    Problem { next_step: next_step.into(), ..problem(provider, usage, severity, detail) }
}

fn problem(provider: &str, usage: &LimitUsage, severity: Severity, detail: String) -> Problem {
    let code = match usage.period {
        LimitPeriod::Hour => ProblemCode::ProviderHourlyLimit,
        LimitPeriod::Day => ProblemCode::ProviderDailyLimit,
        LimitPeriod::Month => ProblemCode::ProviderMonthlyLimit,
    };
    let [used, limit] = [usage.recipients, usage.limit].map(wording::number);
    let summary = format!("Provider {provider} has used {used} of its {} limit of {limit}", usage.period.adjective());
    let next_step =
        format!("If its plan allows more, raise `providers.{provider}.{}`, {RELOAD}.", usage.period.setting());
    Problem { subject: ProblemSubject::provider(provider), detail, ..Problem::new(code, severity, summary, next_step) }
}
