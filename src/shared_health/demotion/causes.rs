//! Finds faults of a provider from bounces and deferrals that blame its IP address, the sender authentication or our
//! account. What an event blames is its *cause*; other events have none. An address whose event has a cause is a *hit*.
//! A *decision* is one periodic run of the rules of demotion for a provider.
//!
//! A scope is a set of emails: all emails, or only those to one domain, from one domain, or both. For each scope with a
//! hit, a sliding window of its latest addresses is kept from one decision to the next. So a small domain is judged by
//! its own addresses, however many emails go elsewhere.

use std::{cmp::Reverse, collections::HashSet, mem};

use postrider_email::delivery::{DeliveryEventKind, EventCause};

use super::{
    AddressResult, Demotion, DemotionReason, DemotionScope, EmailFacts, ResultWindow,
    context::{Context, Cutoffs},
    finding::Finding,
    state::ResultWindows,
    witnesses::{SEVERAL_RECEIVERS, Witnesses},
};

/// A rule is met if at least `hits` of the last `examined` results are hits.
struct Rule {
    hits: usize,
    examined: usize,
    /// A rule applies only if at least one in this many results since the last decision is a hit. With little traffic,
    /// a single hit is enough. With much traffic, this keeps a few hits that are close together by chance from causing
    /// a demotion.
    results_per_hit: usize,
}

const AT_ONE_DOMAIN: Rule = Rule { hits: 3, examined: 6, results_per_hit: 4 };

/// For a provider that fails everywhere. Its witnesses must be credible, or several.
const IN_A_ROW: Rule = Rule { hits: 3, examined: 3, results_per_hit: 4 };

/// For one receiver that hosts the domains of many companies. Its witnesses must be several.
const SCATTERED: Rule = Rule { hits: 6, examined: 40, results_per_hit: 10 };

const MAX_WINDOWS: usize = 200;

/// Adds the results since the last decision to the windows, and returns those results.
pub(super) fn update(windows: &mut ResultWindows, context: &Context<'_>) -> Vec<AddressResult> {
    let mut results = new_results(context);
    results.retain(|result| context.cutoffs.is_evidence(&result.email));
    for result in &results {
        for scope in scopes_hit_by(result) {
            let since = result.email.accepted_at;
            let window = windows.entry(scope).or_insert(ResultWindow { since, results: Vec::new() });
            window.since = window.since.min(since);
        }
    }
    for (scope, window) in windows.iter_mut() {
        window.add(scope, &results, &context.cutoffs);
    }
    drop_windows(windows);
    results
}

/// Returns a demotion for each recipient domain that has too many hits. `new` is what [`update`] has returned.
pub(super) fn find_at_one_domain(
    windows: &ResultWindows,
    new: &[AddressResult],
    context: &Context<'_>,
) -> Vec<Demotion> {
    let mut found = Vec::new();
    for (scope, window) in windows.iter().filter(|(scope, _)| scope.recipient_domain.is_some()) {
        let results = Vec::from_iter(&window.results);
        if AT_ONE_DOMAIN.is_met(&results, new, scope) {
            found.extend(demotion(scope, window, &results, context));
        }
    }
    found
}

/// Returns demotions for hits at many receivers. `is_demoted` says which emails a demotion for their domain explains
/// already.
pub(super) fn find_at_many_domains(
    windows: &ResultWindows,
    new: &[AddressResult],
    is_demoted: impl Fn(&EmailFacts) -> bool,
    context: &Context<'_>,
) -> Vec<Demotion> {
    let mut found = Vec::new();
    for (scope, window) in windows.iter().filter(|(scope, _)| scope.recipient_domain.is_none()) {
        let row = with_one_cause(window.results.iter().take_while(|result| result.cause.is_some()));
        let is_credible = count_witnesses(&row, context).are_credible(DemotionReason::Cause(most_frequent_cause(&row)));
        let unexplained_row = Vec::from_iter(row.iter().copied().filter(|result| !is_demoted(&result.email)));
        let is_widespread = is_credible || count_witnesses(&unexplained_row, context).receivers >= SEVERAL_RECEIVERS;
        let unexplained = with_one_cause(window.results.iter().filter(|result| !is_demoted(&result.email)));
        if is_widespread && IN_A_ROW.is_met(&row, new, scope) {
            found.extend(demotion(scope, window, &row, context));
        } else if SCATTERED.is_met(&unexplained, new, scope)
            && count_witnesses(&unexplained, context).receivers >= SEVERAL_RECEIVERS
        {
            found.extend(demotion(scope, window, &unexplained, context));
        }
    }
    found
}

/// Collects the delivery results that became known since the last decision, newest first.
fn new_results(context: &Context<'_>) -> Vec<AddressResult> {
    let input = context.input;
    let mut results = Vec::new();
    for report in &input.reports {
        // Skip an event that has no cause and happened more than `events.slow_after` after the email was sent. Such a late
        // delivery or bounce does not show that the provider works, so it must not replace an earlier deferral of that
        // address in the window.
        if report.cause.is_none() && report.occurred_at > report.email.sent_at + input.settings.slow_after {
            continue;
        }
        let is_deferral = report.kind == DeliveryEventKind::Delayed;
        results.push(AddressResult { email: report.email.clone(), cause: report.cause, is_deferral });
    }
    // If its delivery would not be reported, an email counts as delivered until it bounces. Add each such email only
    // once, in the first decision that reads it.
    for sent in input.emails.iter().filter(|sent| context.is_newly_sampled(&sent.email)) {
        if !sent.has_event() && !context.history.watches(&sent.email) {
            results.push(AddressResult { email: sent.email.clone(), cause: None, is_deferral: false });
        }
    }
    results
}

/// The scopes that a result counts against. An IP block affects all senders; other causes may affect only one sender
/// domain.
fn scopes_hit_by(result: &AddressResult) -> Vec<DemotionScope> {
    let senders = match result.cause {
        None => return Vec::new(),
        Some(EventCause::Ip) => vec![None],
        Some(EventCause::Authentication | EventCause::Account) => vec![None, Some(result.email.sender_domain.clone())],
    };
    let mut scopes = Vec::new();
    for sender_domain in senders {
        scopes.push(DemotionScope { recipient_domain: None, sender_domain: sender_domain.clone() });
        scopes.push(DemotionScope { recipient_domain: Some(result.email.registrable_domain.clone()), sender_domain });
    }
    scopes
}

/// Drops the windows without a hit. If too many windows remain, also drops the windows with the fewest and oldest hits.
fn drop_windows(windows: &mut ResultWindows) {
    windows.retain(|_, window| window.hits().next().is_some());
    if windows.len() > MAX_WINDOWS {
        let mut all = Vec::from_iter(mem::take(windows));
        all.sort_by_cached_key(|(_, window)| {
            Reverse((window.hits().count(), window.hits().map(|hit| hit.email.sent_at).max()))
        });
        windows.extend(all.into_iter().take(MAX_WINDOWS));
    }
}

impl ResultWindow {
    /// Prepends the newer results that are in the scope, and drops those that they replace or push out.
    fn add(&mut self, scope: &DemotionScope, newer: &[AddressResult], cutoffs: &Cutoffs) {
        let newer = newer.iter().filter(|result| result.email.is_in(scope));
        let had_hits = self.hits().next().is_some();
        self.results.retain(|result| cutoffs.is_evidence(&result.email));
        if had_hits && self.hits().next().is_none() {
            // All earlier hits have been dropped, so the newer ones start a separate incident.
            let hits = newer.clone().filter(|result| result.cause.is_some());
            self.since = hits.map(|hit| hit.email.accepted_at).min().unwrap_or(self.since);
        }
        if newer.clone().next().is_none() {
            return;
        }

        let all = newer.chain(&self.results);
        self.results = if scope.recipient_domain.is_some() {
            let mut addresses = HashSet::new();
            let latest = all.filter(|result| addresses.insert(result.email.address_hash));
            latest.take(AT_ONE_DOMAIN.examined).cloned().collect()
        } else {
            let mut witnesses = HashSet::new();
            let latest = all.filter(|result| witnesses.insert(result.email.witness_key()));
            latest.take(SCATTERED.examined).cloned().collect()
        };
    }

    fn hits(&self) -> impl Iterator<Item = &AddressResult> {
        self.results.iter().filter(|result| result.cause.is_some())
    }
}

impl Rule {
    fn is_met(&self, results: &[&AddressResult], new: &[AddressResult], scope: &DemotionScope) -> bool {
        if results.iter().take(self.examined).filter(|result| result.cause.is_some()).count() < self.hits {
            return false;
        }
        let new = new.iter().filter(|result| result.email.is_in(scope));
        let new_hits = new.clone().filter(|result| result.cause.is_some()).count();
        new_hits > 0 && new_hits * self.results_per_hit >= new.count()
    }
}

fn count_witnesses(results: &[&AddressResult], context: &Context<'_>) -> Witnesses {
    Witnesses::count(results.iter().filter(|result| result.cause.is_some()).map(|hit| &hit.email), context)
}

/// Leaves out the hits that do not have the most frequent cause.
fn with_one_cause<'a>(results: impl Iterator<Item = &'a AddressResult>) -> Vec<&'a AddressResult> {
    let mut results = Vec::from_iter(results);
    let cause = most_frequent_cause(&results);
    results.retain(|result| result.cause.is_none_or(|other| other == cause));
    results
}

fn most_frequent_cause(results: &[&AddressResult]) -> EventCause {
    let count = |cause: &EventCause| results.iter().filter(|result| result.cause == Some(*cause)).count();
    EventCause::ALL.into_iter().max_by_key(count).expect("there are causes")
}

fn demotion(
    scope: &DemotionScope,
    window: &ResultWindow,
    examined: &[&AddressResult],
    context: &Context<'_>,
) -> Option<Demotion> {
    let hits = examined.iter().filter(|result| result.cause.is_some());
    let finding = Finding {
        scope: DemotionScope { sender_domain: None, ..scope.clone() },
        reason: DemotionReason::Cause(most_frequent_cause(examined)),
        since: window.since,
        failed: hits.clone().map(|hit| &hit.email).collect(),
        deferrals: hits.filter(|hit| hit.is_deferral).count(),
        examined: examined.len(),
    };
    finding.into_demotion(context)
}
