//! Keeps a demotion in effect up to date: its evidence, the domains that it spares, and whether it is confirmed.
//!
//! Moving traffic costs little, so weak evidence is enough for that. Waking an operator and sending emails again cost
//! much, so both wait for a confirmation.

use time::OffsetDateTime;

use super::{
    Demotion, DemotionReason, DemotionStrength, EmailFacts,
    context::Context,
    input::Timeliness,
    lateness::Judged,
    mailbox_provider,
    witnesses::{self, Witnesses},
};

/// A fault has lasted when its demotion is this many times `events.slow_after` old. By then, a provider has made up for
/// a pause of its webhooks, and most greylisted emails have arrived.
const LASTS_AFTER: u32 = 3;

pub(super) fn update(demotion: &mut Demotion, judged: &[Judged<'_>], context: &Context<'_>) {
    if demotion.spared.is_some() {
        demotion.spared = Some(spared_domains(demotion, context).into());
    }
    add_evidence(demotion, judged, context);
    if demotion.is_suspension() {
        (demotion.is_total, demotion.is_confirmed) = (true, true);
        return;
    }
    let has_failed_test = has_failed_test_email(demotion, context);
    demotion.is_total = is_total(demotion, has_failed_test, context);
    demotion.is_confirmed |= is_confirmed(demotion, has_failed_test, context);
}

/// The domains whose emails stay with the demoted provider, because its last email there was delivered. If the
/// witnesses are credible, a domain also needs a delivery since the fault began, unless it is a public mailbox
/// provider.
fn spared_domains(demotion: &Demotion, context: &Context<'_>) -> Vec<String> {
    let is_credible = Witnesses::count(&demotion.witnesses, context).are_credible(demotion.reason);
    let delivering = context.history.recipients.iter().filter(|(_, record)| record.is_delivering());
    let spared = delivering.filter(|(domain, record)| {
        !is_credible || mailbox_provider(domain).is_some() || record.has_delivery_since(demotion.since)
    });
    spared.map(|(domain, _)| domain.clone()).collect()
}

/// Adds further emails that the fault has affected: moves its start back, and the time when it was last seen forward.
/// Events may arrive in any order.
fn add_evidence(demotion: &mut Demotion, judged: &[Judged<'_>], context: &Context<'_>) {
    let mut failed: Vec<(&EmailFacts, OffsetDateTime)> = match demotion.reason {
        DemotionReason::Cause(cause) => {
            let hits = context.input.reports.iter().filter(|report| report.cause == Some(cause));
            hits.map(|report| (&report.email, report.received_at)).collect()
        }
        DemotionReason::Silent => {
            let late = judged.iter().filter(|one| one.is_late && one.sent.email.sent_at >= demotion.since);
            let late = late.filter(|one| one.is_telling(context));
            late.map(|one| (&one.sent.email, one.sent.email.sent_at)).collect()
        }
    };
    failed.retain(|(email, _)| demotion.covers_email(email) && context.cutoffs.is_evidence(email));
    for (email, seen_at) in &failed {
        demotion.since = demotion.since.min(email.accepted_at);
        demotion.seen_at = demotion.seen_at.max(*seen_at);
    }
    demotion.witnesses =
        witnesses::keep_newest(demotion.witnesses.iter().chain(failed.iter().map(|(email, _)| *email)));
}

/// Whether the provider delivers nothing: enough emails have failed since its last delivery, or a test email has. The
/// failure of a minor sender domain is never total.
fn is_total(demotion: &Demotion, has_failed_test: bool, context: &Context<'_>) -> bool {
    let is_for_main_sender =
        demotion.scope.sender_domain.as_ref().is_none_or(|domain| context.history.is_main_sender(domain));
    let since_last_delivery = demotion.witnesses.iter().filter(|email| is_after_last_delivery(email, context));
    // If it delivered some emails when it was demoted, the last ones may have failed by chance.
    let all_have_failed = demotion.scope.recipient_domain.is_none()
        && demotion.affected == demotion.examined
        && Witnesses::count(since_last_delivery, context).show_fault_at_every_receiver(demotion.reason);
    is_for_main_sender && (has_failed_test || all_have_failed)
}

fn is_confirmed(demotion: &Demotion, has_failed_test: bool, context: &Context<'_>) -> bool {
    let input = context.input;
    let has_lasted = demotion.demoted_at + input.settings.slow_after * LASTS_AFTER <= input.now;
    let backup_delivers = demotion.witnesses.iter().any(|email| {
        let mut records = context.others.iter().filter_map(|other| other.recipients.get(&email.recipient_domain));
        records.any(|record| record.has_delivery_since(demotion.since))
    });
    if demotion.strength() == DemotionStrength::Slow {
        // Late emails usually arrive in the end, so only a total failure counts. It needs a second sign, unless no
        // backup could give one.
        let has_failed_again = demotion.witnesses.iter().any(|email| email.sent_at > demotion.demoted_at);
        let has_control = context.others.iter().any(|other| other.is_watched());
        let is_supported = has_failed_test || backup_delivers || has_failed_again || !has_control;
        return demotion.is_total && has_lasted && is_supported && !demotion.is_unheard(input.posts_refused_at);
    }
    // Sending a bounced email again causes no duplicate. The only question is whether another provider does better.
    let has_known_receiver = Witnesses::count(&demotion.witnesses, context).known_receivers > 0;
    has_failed_test || backup_delivers || (has_lasted && (demotion.is_total || has_known_receiver))
}

/// Whether a test email has failed since the fault began, and nothing was delivered after it. For a demotion of one
/// domain, every other known domain must have failed too: the sender may have only a few.
fn has_failed_test_email(demotion: &Demotion, context: &Context<'_>) -> bool {
    let delivers_somewhere = context.history.recipients.values().any(|record| record.is_delivering());
    if demotion.scope.recipient_domain.is_some() && delivers_somewhere {
        return false;
    }
    let slow_after = context.input.settings.slow_after;
    context.input.emails.iter().filter(|sent| sent.is_test).any(|sent| {
        let is_late = sent.timeliness(slow_after) == Timeliness::Late && context.history.watches(&sent.email);
        (sent.has_cause || is_late)
            && sent.email.sent_at >= demotion.since
            && is_after_last_delivery(&sent.email, context)
    })
}

fn is_after_last_delivery(email: &EmailFacts, context: &Context<'_>) -> bool {
    context.history.delivered_until.is_none_or(|until| email.sent_at > until)
}
