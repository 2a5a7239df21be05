use time::{Duration, macros::datetime};

use super::*;
use crate::delivery::{Bounce, OutcomeScope, Verdict};

const ONE: RecipientIndex = RecipientIndex(0);

/// Builds a message with one recipient from steps such as `a:500, b:accepted, b:blocked`, a minute apart.
pub(in crate::delivery) fn steps(text: &str) -> (Vec<HistoryEntry>, Vec<RecordedEvent>) {
    let (mut entries, mut reports) = (Vec::new(), Vec::new());
    for (minute, step) in (0..).zip(text.split(", ").filter(|step| !step.is_empty())) {
        let at = datetime!(2026-01-01 0:00 UTC) + Duration::minutes(minute);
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
                at,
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
        ("a:500, a:accepted, a:blocked", Reach::No),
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
fn a_bounce_counts_unless_its_provider_has_refused_the_email() {
    let bounce = steps("a:blocked").1.remove(0).event;
    for (text, expected) in [
        ("", ReportUse::Record),
        ("a:accepted", ReportUse::Record),
        ("a:lost", ReportUse::Record),
        ("a:503, b:accepted", ReportUse::Drop),
        ("a:500", ReportUse::Withhold),
        ("a:500, confirmed", ReportUse::Record),
    ] {
        assert_eq!(ask(text, |history| history.report_use(&bounce, ONE, None)), expected, "{text}");
    }
}

#[test]
fn a_withheld_bounce_says_nothing_about_a_later_attempt_unless_the_address_does_not_exist() {
    for (text, expected) in [
        ("a:500, a:500, a:blocked, confirmed", ReportUse::Record),
        ("a:500, a:blocked, a:500, confirmed", ReportUse::Withhold),
        ("a:500, a:blocked, a:lost, confirmed", ReportUse::Withhold),
        ("a:500, a:no such address, a:500, confirmed", ReportUse::Record),
    ] {
        let (entries, reports) = steps(text);
        let history = History { entries: &entries, reports: &[], recipient_count: 1 };
        assert_eq!(history.report_use(&reports[0].event, ONE, Some(reports[0].received_at)), expected, "{text}");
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
