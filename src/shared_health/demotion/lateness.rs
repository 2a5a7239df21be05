//! Finds faults of a provider from late emails. An email is *late* if it is neither delivered nor bounced after
//! `events.slow_after`, whether the provider is silent or reports deferrals.
//!
//! Silence counts only where deliveries are watched. An email to a domain that is always slow or does not exist is
//! late with every provider, so the rules rely on *known* domains: those that have taken an email in time.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    time::Duration,
};

use time::OffsetDateTime;

use super::{
    Demotion, DemotionReason, DemotionScope, MAX_EMAILS, SentEmail, Share,
    context::Context,
    finding::Finding,
    input::Timeliness,
    witnesses::{SEVERAL_RECEIVERS, Witnesses},
};

/// This many addresses in a row must be late, with no later email delivered in time. More traffic means more later
/// emails, so the rule gets stricter with traffic.
const LATE_IN_A_ROW: usize = 4;

/// Late emails at this many receivers move the emails to unknown domains, even if none of the receivers is known.
const MANY_UNKNOWN_RECEIVERS: usize = 8;

/// A domain that still gets some emails in time moves if this many of its addresses are late, and a third of them.
const LATE_AT_ONE_DOMAIN: usize = 15;

/// Scattered late emails count if there are this many, at this many receivers, and at least this share of all.
const MIN_SCATTERED: usize = 5;
const MIN_SCATTERED_RECEIVERS: usize = 3;
const MIN_SCATTERED_SHARE: f64 = 0.1;

/// They must also be so many more than usual that chance explains them less than once in e^14 times, about a million.
const MIN_SURPRISE: f64 = 14.0;

/// The limits of the share of late emails that is taken as usual.
const USUAL_SHARE: (f64, f64) = (0.005, 0.05);

/// How much further back the estimated start of a fault is moved. Earlier decisions may have seen its start, but too
/// little of it to meet a rule.
const DETECTION_MARGIN: Duration = Duration::from_secs(60);

/// A sampled email that was either on time or late.
#[derive(Clone, Copy)]
pub(super) struct Judged<'a> {
    pub(super) sent: &'a SentEmail,
    pub(super) is_late: bool,
}

impl Judged<'_> {
    /// Whether its domain is sure to exist: it is known, or the provider has reported a deferral there.
    pub(super) fn is_telling(&self, context: &Context<'_>) -> bool {
        self.sent.deferral.is_some() || context.is_known(&self.sent.email.recipient_domain)
    }
}

/// The sampled emails that count as evidence, newest first, with only the latest email of each address.
pub(super) fn judge<'a>(context: &Context<'a>) -> Vec<Judged<'a>> {
    let mut addresses = HashSet::new();
    let mut judged = Vec::new();
    for sent in &context.input.emails {
        let Some(is_late) = is_late(sent, context) else { continue };
        if context.cutoffs.is_evidence(&sent.email) && addresses.insert(sent.email.address_hash) {
            judged.push(Judged { sent, is_late });
        }
    }
    judged
}

/// `None` if the email counts neither way.
fn is_late(sent: &SentEmail, context: &Context<'_>) -> Option<bool> {
    let slow_after = context.input.settings.slow_after;
    let timeliness = sent.timeliness(slow_after);
    if timeliness == Timeliness::Neither {
        None
    } else if context.history.watches(&sent.email) {
        Some(timeliness == Timeliness::Late)
    } else if !context.history.is_watched() && sent.email.sent_at + slow_after <= context.input.now {
        // The provider has reported no delivery, like a backup that was never used. Only its deferrals tell.
        Some(timeliness == Timeliness::Late && sent.deferral.is_some())
    } else {
        None
    }
}

/// Returns a demotion for each known domain whose emails are late.
pub(super) fn find_at_one_domain(judged: &[Judged<'_>], context: &Context<'_>) -> Vec<Demotion> {
    let mut by_domain: BTreeMap<&str, Vec<Judged<'_>>> = BTreeMap::new();
    for one in judged.iter().filter(|one| context.is_known(&one.sent.email.recipient_domain)) {
        by_domain.entry(&one.sent.email.registrable_domain).or_default().push(*one);
    }

    let mut found = Vec::new();
    for (domain, emails) in by_domain {
        let records = emails.iter().filter_map(|one| context.history.recipients.get(&one.sent.email.recipient_domain));
        let row = late_in_a_row(&emails, records.filter_map(|record| record.delivered_at).max());
        let late = count_late(&emails);
        let evidence = if row.len() >= LATE_IN_A_ROW {
            row
        } else if late >= LATE_AT_ONE_DOMAIN && late * 3 >= emails.len() {
            &emails
        } else {
            continue;
        };
        found.extend(demotion(Some(domain), evidence, evidence, context));
    }
    found
}

/// Returns demotions for lateness at many receivers: of all sender domains together, and of each one. `is_demoted`
/// says which emails a demotion for their domain explains already.
pub(super) fn find_at_many_domains(
    judged: &[Judged<'_>],
    is_demoted: impl Fn(&SentEmail) -> bool,
    context: &Context<'_>,
) -> Vec<Demotion> {
    let senders = &context.history.senders;
    let mut groups = vec![(judged.to_vec(), senders.values().filter_map(|sender| sender.delivered_at).max())];
    if context.history.has_several_senders(context.input.now) {
        let late = judged.iter().filter(|one| one.is_late);
        for domain in late.map(|one| &one.sent.email.sender_domain).collect::<BTreeSet<_>>() {
            let emails = judged.iter().filter(|one| one.sent.email.sender_domain == *domain).copied().collect();
            groups.push((emails, senders.get(domain).and_then(|sender| sender.delivered_at)));
        }
    }

    let usual = usual_share(context.history.late, &telling_votes(judged, context));
    let mut found = Vec::new();
    for (mut emails, delivered_at) in groups {
        let row = late_in_a_row(&emails, delivered_at);
        let votes = one_per_witness(row);
        if votes.len() >= LATE_IN_A_ROW && is_widespread(&votes, &is_demoted, context) {
            found.extend(demotion(None, &votes, row, context));
            continue;
        }
        emails.retain(|one| !is_demoted(one.sent));
        if let Some(votes) = scattered(&telling_votes(&emails, context), usual, context) {
            found.extend(demotion(None, votes, &emails, context));
        }
    }
    found
}

/// Whether consecutive late emails show a fault of the provider, and not only of their recipient domains.
fn is_widespread(row: &[Judged<'_>], is_demoted: impl Fn(&SentEmail) -> bool, context: &Context<'_>) -> bool {
    let unexplained = Vec::from_iter(row.iter().copied().filter(|one| !is_demoted(one.sent)));
    let unexplained = count_witnesses(&unexplained, context);
    count_witnesses(row, context).are_credible(DemotionReason::Silent)
        || unexplained.known_receivers >= SEVERAL_RECEIVERS
        || unexplained.receivers >= MANY_UNKNOWN_RECEIVERS
}

/// The emails that tell how often emails are late: one for each witness.
pub(super) fn telling_votes<'a>(judged: &[Judged<'a>], context: &Context<'_>) -> Vec<Judged<'a>> {
    let mut votes = one_per_witness(judged);
    votes.retain(|one| one.is_telling(context));
    votes
}

fn one_per_witness<'a>(judged: &[Judged<'a>]) -> Vec<Judged<'a>> {
    let mut seen = HashSet::new();
    judged.iter().copied().filter(|one| seen.insert(one.sent.email.witness_key())).collect()
}

/// The newest emails that are all late, and were sent after the last timely delivery.
fn late_in_a_row<'a, 'b>(emails: &'a [Judged<'b>], delivered_at: Option<OffsetDateTime>) -> &'a [Judged<'b>] {
    let is_in_row = |one: &&Judged<'_>| one.is_late && delivered_at.is_none_or(|at| one.sent.email.sent_at > at);
    &emails[..emails.iter().take_while(is_in_row).count()]
}

/// Finds the run of newest emails whose share of late ones is least likely by chance. `None` if chance can explain
/// every run.
fn scattered<'a, 'b>(votes: &'a [Judged<'b>], usual: f64, context: &Context<'_>) -> Option<&'a [Judged<'b>]> {
    let (mut late, mut most_surprising) = (0, None);
    let mut highest = MIN_SURPRISE;
    for (index, _) in votes.iter().enumerate().filter(|(_, one)| one.is_late) {
        late += 1;
        let examined = index + 1;
        let share = late as f64 / examined as f64;
        let surprise = examined as f64 * relative_entropy(share, usual);
        if late >= MIN_SCATTERED && share >= MIN_SCATTERED_SHARE && surprise >= highest {
            (most_surprising, highest) = (Some(&votes[..examined]), surprise);
        }
    }
    let witnesses = count_witnesses(most_surprising?, context);
    let is_credible = witnesses.are_credible(DemotionReason::Silent) && witnesses.receivers >= MIN_SCATTERED_RECEIVERS;
    most_surprising.filter(|_| is_credible || witnesses.receivers >= MANY_UNKNOWN_RECEIVERS)
}

/// If each of n emails is late with the probability `usual`, then `share` of them or more are late with a probability
/// of at most e^(-n × this value). That is the Chernoff bound.
fn relative_entropy(share: f64, usual: f64) -> f64 {
    let on_time = if share < 1.0 { (1.0 - share) * ((1.0 - share) / (1.0 - usual)).ln() } else { 0.0 };
    share * (share / usual).ln() + on_time
}

/// The share of late emails before the sample. A provider that reports no deferrals has more, since a greylisted email
/// is late there. Without a history it is 2 %.
fn usual_share(history: Share, sample: &[Judged<'_>]) -> f64 {
    let late = (history.matching as usize).saturating_sub(count_late(sample));
    let total = (history.total as usize).saturating_sub(sample.len());
    ((late + 1) as f64 / (total + 50) as f64).clamp(USUAL_SHARE.0, USUAL_SHARE.1)
}

fn count_late(emails: &[Judged<'_>]) -> usize {
    emails.iter().filter(|one| one.is_late).count()
}

fn count_witnesses(votes: &[Judged<'_>], context: &Context<'_>) -> Witnesses {
    Witnesses::count(votes.iter().filter(|one| one.is_late).map(|one| &one.sent.email), context)
}

/// Builds the demotion for the emails that have met a rule. The fault began with the oldest late email of `affected`.
fn demotion(
    domain: Option<&str>,
    examined: &[Judged<'_>],
    affected: &[Judged<'_>],
    context: &Context<'_>,
) -> Option<Demotion> {
    let late: Vec<&SentEmail> = examined.iter().filter(|one| one.is_late).map(|one| one.sent).collect();
    let first = affected.iter().filter(|one| one.is_late).map(|one| one.sent.email.accepted_at).min()?;
    let finding = Finding {
        scope: DemotionScope { recipient_domain: domain.map(str::to_owned), sender_domain: None },
        reason: DemotionReason::Silent,
        since: first - unsampled_time(context),
        deferrals: late.iter().filter(|sent| sent.deferral.is_some()).count(),
        failed: late.into_iter().map(|sent| &sent.email).collect(),
        examined: examined.len(),
    };
    finding.into_demotion(context)
}

/// How long before the oldest sampled email a fault may have begun. A busy provider gets more emails between two
/// decisions than the sample holds, so the first late ones may be missing from it.
fn unsampled_time(context: &Context<'_>) -> time::Duration {
    let oldest = context.input.emails.get(MAX_EMAILS - 1).map(|sent| sent.email.sent_at);
    let Some((oldest, sampled_until)) = oldest.zip(context.sampled_until) else { return time::Duration::ZERO };
    (oldest - (sampled_until - DETECTION_MARGIN)).max(time::Duration::ZERO)
}
