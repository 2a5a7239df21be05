use time::{Duration, macros::datetime};

use super::*;
use crate::delivery::{
    Bounce, BounceReason, HistoryKind, OutcomeClass, OutcomeScope, ReportUse, Row, Status, StoredMessage, Verdict,
};

const ONE: RecipientIndex = RecipientIndex(0);

/// Builds a message with one recipient from steps such as `a:500, b:accepted, b:blocked`, a minute apart. A report such
/// as `a:blocked@0` is stamped at the step with that index.
pub(in crate::delivery) fn steps(text: &str) -> (Vec<HistoryEntry>, Vec<RecordedEvent>) {
    let (mut entries, mut reports) = (Vec::new(), Vec::new());
    for (minute, step) in (0..).zip(text.split(", ").filter(|step| !step.is_empty())) {
        let time = |minute| datetime!(2026-01-01 0:00 UTC) + Duration::minutes(minute);
        let at = time(minute);
        let (step, stamp) =
            step.split_once('@').map_or((step, at), |(step, index)| (step, time(index.parse().unwrap())));
        let (provider, what) = step.split_once(':').unwrap_or(("", step));
        let provider = (!provider.is_empty()).then(|| ProviderName::new(provider));
        let entry = |kind, class, scope| HistoryEntry {
            provider: provider.clone(),
            ..HistoryEntry::with_verdict(kind, at, &[ONE], &Verdict::new(class, scope, what, ""))
        };
        let attempt = |class, scope| entry(HistoryKind::Attempt, class, scope);
        let report = |kind, reason: Option<BounceReason>| RecordedEvent {
            event: DeliveryEvent {
                kind,
                bounce: reason.map(|reason| Bounce { permanent: true, reason }),
                cause: None,
                at: stamp,
                recipient: None,
                provider: provider.clone().unwrap(),
                code: String::new(),
                detail: String::new(),
            },
            recipient_index: Some(ONE),
            received_at: at,
            is_about_other_address: false,
        };
        match what {
            "accepted" => entries.push(attempt(OutcomeClass::Accepted, OutcomeScope::Recipient)),
            "rejected" => entries.push(attempt(OutcomeClass::RecipientRejected, OutcomeScope::Recipient)),
            "lost" => entries.push(attempt(OutcomeClass::OutcomeUnknown, OutcomeScope::Connection)),
            "500" | "503" => entries.push(attempt(OutcomeClass::Unavailable, OutcomeScope::Provider)),
            "confirmed" => {
                entries.push(entry(HistoryKind::LateOutcome, OutcomeClass::Accepted, OutcomeScope::Recipient))
            }
            "restored" => {
                entries.push(entry(HistoryKind::Reclaim, OutcomeClass::OutcomeUnknown, OutcomeScope::Connection))
            }
            "delivered" => reports.push(report(DeliveryEventKind::Delivered, None)),
            "complained" => reports.push(report(DeliveryEventKind::Complained, None)),
            "unsubscribed" => reports.push(report(DeliveryEventKind::Unsubscribed, None)),
            "delayed" => reports.push(report(DeliveryEventKind::Delayed, None)),
            "blocked" => reports.push(report(DeliveryEventKind::Bounced, Some(BounceReason::Blocked))),
            "no such address" => reports.push(report(DeliveryEventKind::Bounced, Some(BounceReason::NoSuchAddress))),
            _ => panic!("{step} is no step"),
        }
    }
    (entries, reports)
}

fn ask<T>(text: &str, question: impl FnOnce(History<'_>) -> T) -> T {
    let (entries, reports) = steps(text);
    question(History { entries: &entries, reports: &reports, recipient_count: 1 })
}

#[test]
fn a_recipient_has_the_email_or_may_have_it_or_does_not() {
    let (lost, server_error) = (Reach::Maybe(Doubt::LostReply), Reach::Maybe(Doubt::ServerError));
    for (text, expected) in [
        ("", Reach::No),
        ("a:503", Reach::No),
        ("a:accepted", Reach::Accepted),
        ("a:accepted, a:delivered", Reach::Delivered),
        ("a:accepted, a:blocked", Reach::No),
        ("a:lost", lost),
        ("a:lost, b:rejected", lost),
        ("a:lost, a:blocked", Reach::No),
        ("a:lost, a:lost, a:blocked", lost),
        ("a:lost, b:accepted, b:blocked", lost),
        ("a:lost, b:accepted, b:blocked, a:blocked", Reach::No),
        ("a:lost, confirmed", Reach::Accepted),
        ("a:500", server_error),
        ("a:500, a:503", server_error),
        ("a:500, b:rejected", Reach::No),
        ("a:500, a:accepted, a:blocked", server_error),
        ("a:500, a:accepted, a:blocked, a:blocked", Reach::No),
        ("a:500, a:accepted, a:no such address", Reach::No),
        ("a:500, a:accepted, a:delivered, a:blocked@0", Reach::Delivered),
        ("a:500, a:accepted, a:delivered, a:blocked", Reach::Maybe(Doubt::Disputed)),
        ("a:500, b:rejected, a:lost, confirmed", Reach::Accepted),
        ("a:503, a:accepted, a:blocked", Reach::No),
        ("a:503, a:accepted, a:blocked@0", Reach::Accepted),
        ("a:503, a:lost, a:delayed@0", lost),
        ("a:lost, a:delayed", Reach::Accepted),
        ("a:lost, a:accepted, a:blocked@0", lost),
        ("a:lost, b:accepted, a:blocked", Reach::Accepted),
        ("a:rejected, a:no such address, a:accepted", Reach::Accepted),
        ("a:rejected, b:accepted, a:no such address@0", Reach::Accepted),
        ("a:rejected, a:no such address, a:accepted, a:delivered", Reach::Delivered),
        // A stamp that fits no attempt is wrong, and so was our clock if the report came before the only one.
        ("a:accepted, a:blocked@-9", Reach::No),
        ("a:503, a:accepted, a:blocked@-9", Reach::No),
        ("a:blocked, a:accepted", Reach::No),
        // Two providers share an account.
        ("a:accepted, b:blocked", Reach::No),
        ("a:lost, b:delivered", Reach::Delivered),
        ("a:lost, b:blocked", lost),
        ("a:503, a:delivered", Reach::Delivered),
        ("a:500, b:accepted, b:blocked", server_error),
        ("a:500, b:accepted, b:no such address", Reach::No),
        ("a:500, confirmed, a:blocked", Reach::No),
        ("restored", lost),
        ("restored, a:blocked", Reach::No),
        ("a:blocked, restored", Reach::No),
        ("a:503, a:blocked, restored", lost),
        ("restored, a:503, a:blocked", lost),
    ] {
        assert_eq!(ask(text, |history| history.reach(ONE)), expected, "{text}");
    }
}

#[test]
fn a_confirmation_stands_for_the_first_attempt_if_only_one_provider_can_have_the_email() {
    for (text, provider, minute) in [
        ("a:503, b:accepted", Some("b"), 1),
        ("a:503, b:lost, b:500, confirmed", Some("b"), 1),
        ("a:500, b:lost, confirmed", None, 2),
        ("restored, confirmed", None, 1),
        ("a:lost, restored, confirmed", None, 2),
    ] {
        let found = ask(text, |history| history.handover(ONE).map(|it| (it.provider.cloned(), it.at.minute())));
        assert_eq!(found, Some((provider.map(ProviderName::new), minute)), "{text}");
    }
}

#[test]
fn a_report_shows_by_which_attempt_the_email_has_left() {
    for (text, expected) in [
        ("a:lost, a:delivered", Some(("a", 0))),
        ("a:503, a:lost, b:delivered", Some(("a", 1))),
        ("a:500, b:lost, b:blocked", Some(("b", 1))),
        ("restored, b:delivered", Some(("b", 1))),
        ("a:lost, b:accepted, a:delivered", Some(("b", 1))),
        ("a:503, a:lost, a:delayed", None),
        ("a:500, a:delayed", None),
    ] {
        let found = ask(text, |history| history.handover(ONE).map(|it| (it.provider.cloned(), it.at.minute())));
        assert_eq!(found, expected.map(|(provider, minute)| (Some(ProviderName::new(provider)), minute)), "{text}");
    }
}

/// Each carrier with the step at which it has taken the message, such as `a@0 bounced`.
fn describe(carriers: &[Carrier]) -> String {
    let texts = carriers.iter().map(|one| {
        let words =
            [(one.is_delivered, " delivered"), (one.has_bounce, " bounced"), (one.has_complaint, " complained")];
        let words = String::from_iter(words.into_iter().filter_map(|(is_set, word)| is_set.then_some(word)));
        format!("{}@{}{words}", one.provider.as_str(), one.at.minute())
    });
    Vec::from_iter(texts).join(", ")
}

#[test]
fn a_report_stands_with_the_provider_that_had_the_message() {
    for (text, expected) in [
        ("a:503", ""),
        ("a:lost", ""),
        ("a:accepted", "a@0"),
        ("a:accepted, a:delivered", "a@0 delivered"),
        ("a:accepted, a:blocked", "a@0 bounced"),
        ("a:accepted, a:delivered, a:blocked", "a@0 bounced"),
        ("a:accepted, a:complained, a:unsubscribed", "a@0 delivered complained"),
        ("a:lost, a:accepted, a:delivered", "a@1 delivered"),
        ("a:lost, a:delayed", "a@0"),
        ("a:500, a:delayed", ""),
        ("a:lost, confirmed", "a@0"),
        ("a:lost, b:accepted, b:delivered, a:blocked", "b@1 delivered, a@0 bounced"),
        ("restored, b:delivered", "b@1 delivered"),
        // Two providers share an account.
        ("a:accepted, b:blocked", "a@0 bounced"),
        // The bounce of a refused attempt does not count.
        ("a:rejected, a:no such address", ""),
        ("a:rejected, a:no such address, b:accepted", "b@2"),
        ("a:503, a:accepted, a:blocked@0", "a@1"),
    ] {
        assert_eq!(describe(&ask(text, |history| history.carriers(ONE))), expected, "{text}");
    }
}

#[test]
fn a_complaint_that_names_nobody_counts_if_the_email_has_several_recipients() {
    let (entries, mut reports) = steps("a:accepted, a:complained");
    reports[0].recipient_index = None;
    for (recipient_count, expected) in [(2, "a@0 complained"), (1, "a@0")] {
        let history = History { entries: &entries, reports: &reports, recipient_count };
        assert_eq!(describe(&history.carriers(ONE)), expected);
    }
}

#[test]
fn displays_show_no_report_that_the_answer_has_overruled() {
    use DeliveryEventKind::{Bounced, Delayed, Delivered};
    for (text, expected) in [
        ("a:rejected, a:no such address", Some(Bounced)),
        ("a:rejected, a:no such address, b:accepted", None),
        ("a:rejected, a:no such address, a:accepted, a:delivered", Some(Delivered)),
        ("a:lost, b:accepted, b:delayed, a:blocked", Some(Delayed)),
        ("a:503, a:delayed, b:accepted", None),
        ("a:lost, b:accepted, b:delivered, a:blocked", Some(Delivered)),
        ("a:500, b:accepted, a:delivered, b:blocked", Some(Bounced)),
        ("a:accepted, a:blocked, a:delivered", Some(Bounced)),
    ] {
        assert_eq!(ask(text, |history| history.latest_report(ONE).map(|event| event.kind)), expected, "{text}");
    }
}

#[test]
fn a_report_is_stored_unless_it_can_only_be_about_a_refusal() {
    for (text, expected) in [
        ("a:blocked", ReportUse::Record),
        ("a:accepted, a:blocked", ReportUse::Record),
        ("a:lost, a:blocked", ReportUse::Record),
        ("a:503, b:accepted, a:blocked", ReportUse::Drop),
        ("a:503, a:accepted, a:blocked@0", ReportUse::Drop),
        ("a:503, a:accepted, a:blocked", ReportUse::Record),
        ("a:503, a:lost, a:delayed@0", ReportUse::Drop),
        ("a:503, a:delivered", ReportUse::Record),
        ("a:rejected, a:blocked", ReportUse::Drop),
        ("a:rejected, a:no such address", ReportUse::Record),
        ("a:500, a:no such address", ReportUse::Record),
        ("a:500, a:delayed", ReportUse::Drop),
        ("a:500, a:blocked", ReportUse::AwaitConfirmation),
        ("a:500, a:accepted, a:blocked@0", ReportUse::AwaitConfirmation),
        ("a:500, a:accepted, a:blocked, a:blocked@0", ReportUse::Record),
        ("a:500, b:accepted, b:blocked, a:blocked", ReportUse::Record),
        ("a:500, confirmed, a:blocked", ReportUse::Record),
        ("a:500, a:500, a:blocked, confirmed", ReportUse::Record),
        ("a:500, a:blocked, a:503, confirmed", ReportUse::Record),
        ("a:500, a:blocked, a:500, confirmed", ReportUse::AwaitConfirmation),
        ("a:500, a:blocked, a:lost, confirmed", ReportUse::AwaitConfirmation),
    ] {
        // The question is about the last report.
        let (entries, mut reports) = steps(text);
        let report = reports.pop().unwrap();
        let row = Row::new(Status::RequiredResend, report.received_at);
        let message = StoredMessage { entries, reports, ..StoredMessage::new(row, 1) };
        assert_eq!(message.report_use(&report, report.received_at), expected, "{text}");
    }
}

#[test]
fn a_late_refusal_ends_only_the_doubt_of_the_takeover_before_it() {
    for (kinds, expected) in [
        ([HistoryKind::Reclaim, HistoryKind::LateOutcome], Reach::No),
        ([HistoryKind::LateOutcome, HistoryKind::Reclaim], Reach::Maybe(Doubt::LostReply)),
    ] {
        let entries = kinds.map(|kind| {
            let step = if kind == HistoryKind::Reclaim { "a:lost" } else { "a:503" };
            HistoryEntry { kind, ..steps(step).0.remove(0) }
        });
        assert_eq!(History { entries: &entries, reports: &[], recipient_count: 1 }.reach(ONE), expected);
    }
}
