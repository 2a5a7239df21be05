//! Decides whether the trials of a demoted provider have passed.

use std::time::Duration;

use super::{DecisionInput, DeliveryHistory, Demotion, SentEmail, Trial, input::Timeliness, mailbox_provider};

/// How many trials in a row must pass to end a demotion.
const TRIALS_TO_PASS: u32 = 2;

/// Replaces that number for a fault that hits only some emails, where a trial often passes by luck.
const TRIALS_TO_PASS_IF_PARTIAL: u32 = 5;

/// The trials of a suspended account are at most this many times `events.trial_interval` apart.
const MAX_INTERVAL_FACTOR: u32 = 4;

/// If a provider has never reported a delivery, a silent trial ends its suspension once no event has shown the
/// suspension for this long.
const UNWATCHED_SUSPENSION_LASTS: Duration = Duration::from_hours(24);

enum TrialResult {
    /// The trial has no result yet.
    Pending,
    Passed,
    Failed,
    /// The trial went through another provider, or bounced or was deferred through no fault of this one.
    Inconclusive,
}

pub(super) fn have_passed(demotion: &Demotion) -> bool {
    // An account is suspended for all emails or for none, so one trial tells.
    if demotion.is_suspension() {
        return demotion.trials_passed > 0;
    }
    demotion.trials_passed >= if demotion.is_partial() { TRIALS_TO_PASS_IF_PARTIAL } else { TRIALS_TO_PASS }
}

/// Counts the result of the demotion's trial, once there is one.
pub(super) fn advance(demotion: &mut Demotion, input: &DecisionInput, history: &DeliveryHistory) {
    adopt_trial(demotion, input);
    let Some(trial) = demotion.trial else { return };
    let sent = input.trials.iter().chain(&input.emails).find(|sent| sent.id == trial.id);
    match trial_result(trial, sent, demotion, input, history) {
        TrialResult::Pending => return,
        TrialResult::Passed => demotion.trials_passed += 1,
        TrialResult::Failed => (demotion.trials_passed, demotion.seen_at) = (0, input.now),
        TrialResult::Inconclusive => {}
    }
    demotion.trial = None;
    if let Some(sent) = sent {
        // A suspended account loses its trials, so each one that a client has sent makes the next wait longer.
        if demotion.is_suspension() {
            let interval = input.settings.trial_interval;
            let is_lost = demotion.trials_passed == 0 && !sent.is_test;
            let doubled = if is_lost { demotion.trial_interval * 2 } else { Duration::ZERO };
            demotion.trial_interval = doubled.clamp(interval, interval * MAX_INTERVAL_FACTOR);
        }
        // The trial may have been sent long after it was chosen. Schedule the next trial from the send time, so that
        // `adopt_trial` cannot pick the same email again.
        demotion.next_trial_at = demotion.next_trial_at.max(sent.email.sent_at + demotion.trial_interval);
    }
}

/// If the provider got an email while a trial was due, that email becomes the trial. Such an email reaches a demoted
/// provider if it is a test email, or if no other provider accepted it.
fn adopt_trial(demotion: &mut Demotion, input: &DecisionInput) {
    let oldest_eligible = input
        .emails
        .iter()
        .rfind(|sent| demotion.is_trial_due(sent.email.sent_at) && demotion.covers_email(&sent.email));
    if let Some(sent) = oldest_eligible {
        demotion.start_trial(sent.id, sent.email.sent_at);
    }
}

fn trial_result(
    trial: Trial,
    sent: Option<&SentEmail>,
    demotion: &Demotion,
    input: &DecisionInput,
    history: &DeliveryHistory,
) -> TrialResult {
    let slow_after = input.settings.slow_after;
    // `sent` is `None` if this provider has not accepted the trial email.
    let Some(sent) = sent else {
        return if input.now < trial.started_at + slow_after {
            TrialResult::Pending
        } else {
            TrialResult::Inconclusive
        };
    };
    if sent.has_cause {
        return TrialResult::Failed;
    }
    let is_due = sent.email.sent_at + history.report_due_after(&input.settings) <= input.now;
    let domain = &sent.email.recipient_domain;
    let is_known = mailbox_provider(domain).is_some() || history.recipients.contains_key(domain);
    let drops_silently = demotion.is_silence() || demotion.is_suspension();
    match sent.timeliness(slow_after) {
        Timeliness::OnTime => TrialResult::Passed,
        _ if demotion.is_suspension() && sent.delivered_at.is_some() => TrialResult::Passed,
        _ if !is_due && sent.delivered_at.is_none() => TrialResult::Pending,
        Timeliness::Neither => TrialResult::Inconclusive,
        Timeliness::Late if demotion.is_suspension() && !input.settings.can_report_deliveries => TrialResult::Passed,
        // The webhook may be set up without deliveries, and then no trial could ever show one.
        Timeliness::Late if demotion.is_suspension() && !history.was_ever_watched() => {
            let has_lasted = demotion.seen_at + UNWATCHED_SUSPENSION_LASTS <= sent.email.sent_at;
            if has_lasted { TrialResult::Passed } else { TrialResult::Inconclusive }
        }
        // The domain may not exist, or always be slow.
        Timeliness::Late if !sent.has_event() && !is_known && history.is_watched() => TrialResult::Inconclusive,
        Timeliness::Late if history.watches(&sent.email) => TrialResult::Failed,
        // Its sender domain has no webhook, or only bounces and delays are reported.
        Timeliness::Late if history.is_watched() || sent.has_event() => TrialResult::Inconclusive,
        // No delivery is remembered, since the provider was idle or the fault has lasted long.
        Timeliness::Late if drops_silently && input.settings.can_report_deliveries => TrialResult::Failed,
        // The provider reports only bounces, and none has arrived in time.
        Timeliness::Late => TrialResult::Passed,
    }
}
