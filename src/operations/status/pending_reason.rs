//! Describes what a message is waiting for, for people to read.
//!
//! A process sees a provider's limits only by its own calls. For a claimed message without a call in this process, the
//! reason therefore names both the provider's answer and its limits. After a kill, it stays so until the lease expires.

use postrider_email::{
    delivery::{OutcomeClass, Status},
    message::Priority,
};
use postrider_intake::RefusalCode;
use postrider_primitives::rfc3339;
use postrider_shared_health::{registry::ProviderRegistry, skip_text};
use postrider_store::MessageStatus;
use time::OffsetDateTime;

use super::{ProviderAnswers, Recipient, has_expired, recipients};

/// Describes what the message is waiting for; `None` once it is finished.
pub(super) fn pending_reason(
    message: &MessageStatus,
    registry: &ProviderRegistry,
    now: OffsetDateTime,
) -> Option<String> {
    if message.is_restored {
        return Some("its release by an operator, because the database was restored".to_owned());
    }
    match message.status {
        Status::NotYetSent | Status::RequiredResend => Some(waiting_for_dispatcher(message, registry, now)),
        Status::InProcess => {
            Some(registry.calls.claimed_text(message.id).unwrap_or_else(|| claimed_elsewhere(message, now)))
        }
        Status::FailedNotRetryable => Some(format!("manual action: {}", rejection_text(message))),
        Status::FailedRetriesExhausted if has_expired(message) => {
            let when = if !message.history().unconfirmed().is_empty() {
                "before a provider confirmed it for everybody"
            } else {
                "before it was sent to everybody"
            };
            Some(format!("manual action: it expired {when}; send it again or cancel it"))
        }
        Status::FailedRetriesExhausted => {
            let text = "manual action: the retries or the time to wait are used up";
            Some(match message.content_fault {
                Some(fault) => format!("{text}; its content could not be read{}", fault.cause_text()),
                None if message.skipped.is_empty() => text.to_owned(),
                None => format!("{text}; {}", skips_text(message)),
            })
        }
        Status::FailedOutcomeUnknown => {
            Some("manual action: it may have been sent, and must not be sent twice".to_owned())
        }
        Status::Expired | Status::Canceled | Status::SuccessSent => None,
    }
}

/// Describes a claimed message that has no call in this process. Its row does not say whether its call has begun.
fn claimed_elsewhere(message: &MessageStatus, now: OffsetDateTime) -> String {
    if message.due_at.is_some_and(|lease_end| lease_end <= now) {
        return "a dispatcher that takes it over: its lease has expired".to_owned();
    }
    match &message.provider {
        Some(provider) => format!("the answer of provider {provider}, or its turn at that provider's limits"),
        None => "the dispatcher that claimed it".to_owned(),
    }
}

/// Explains why a message is not retryable.
fn rejection_text(message: &MessageStatus) -> String {
    if !message.skipped.is_empty() {
        return format!("no provider of chain {} can carry it: {}", message.chain, skips_text(message));
    }
    let advice = if message.forbids_retry { "" } else { "; a retry sends it" };
    if is_refused_as(message, RefusalCode::QuotaUsedUp) {
        return format!("its client's quota was used up{advice}");
    }
    if is_refused_as(message, RefusalCode::RateLimited) {
        return format!("its client had reached the limit of emails to one address{advice}");
    }
    let recipients = recipients(message);
    let are_suppressed = !recipients.is_empty() && recipients.iter().all(Recipient::is_suppressed);
    let last_outcome = message.events.iter().rfind(|entry| entry.class.is_some());
    let class = last_outcome.and_then(|entry| entry.class);
    let provider = last_outcome.and_then(|entry| entry.provider.as_ref());
    match (class, provider, recipients.len()) {
        (_, _, 1) if are_suppressed => "the address was suppressed".to_owned(),
        _ if are_suppressed => "all addresses were suppressed".to_owned(),
        (Some(OutcomeClass::RecipientRejected), Some(provider), 1) => {
            format!("provider {provider} rejected the recipient")
        }
        (Some(OutcomeClass::RecipientRejected), ..) => "all recipients were rejected".to_owned(),
        (Some(OutcomeClass::MessageRejected | OutcomeClass::Declined), Some(provider), _) => {
            format!("provider {provider} rejected the email")
        }
        (Some(OutcomeClass::MessageRejected), None, _) => "the request was refused".to_owned(),
        _ => "it cannot be sent".to_owned(),
    }
}

/// Whether the message came by SQL, was refused with this code, and has not been retried.
fn is_refused_as(message: &MessageStatus, code: RefusalCode) -> bool {
    message.events.last().is_some_and(|event| event.provider.is_none() && event.code.as_deref() == Some(code.as_str()))
}

/// Describes what keeps a queued message from being claimed, followed by its due time if that is in the future.
fn waiting_for_dispatcher(message: &MessageStatus, registry: &ProviderRegistry, now: OffsetDateTime) -> String {
    let future_due_at = message.due_at.filter(|due_at| *due_at > now);

    let mut reasons = Vec::new();
    if message.is_paused {
        let priority = message.priority.map_or("", Priority::as_str);
        reasons.push(format!(
            "its lane, which is paused (chain {}, priority {priority}, client {})",
            message.chain, message.client
        ));
    }
    if message.lacks_dispatcher && future_due_at.is_none() {
        reasons.push(format!("a dispatcher for chain {}: no running process that sends has this chain", message.chain));
    }
    let answers = ProviderAnswers::new(message, registry, now);
    let waits_for_turn = reasons.is_empty() && !answers.finds_no_provider && message.content_fault.is_none();
    if !message.is_scheduled {
        match answers.all_failing() {
            Some(text) => reasons.push(format!("providers {text}")),
            None => reasons.extend(answers.answers.into_iter().map(|answer| answer.text)),
        }
    }
    if let Some(fault) = message.content_fault {
        reasons.push(format!("its content, which could not be read{}", fault.cause_text()));
    }
    if let Some(due_at) = future_due_at {
        reasons.push(due_text(message, due_at));
    } else if waits_for_turn {
        reasons.push(registry.turn_text(&message.chain));
    }
    reasons.join("; ")
}

fn due_text(message: &MessageStatus, due: OffsetDateTime) -> String {
    let at = rfc3339::rounded_up(due);
    match message.content_fault {
        Some(_) => format!("the next try is at {at}"),
        None if message.is_scheduled => format!("its scheduled time, {at}"),
        None => format!("round {} at {at}", message.rounds + 1),
    }
}

fn skips_text(message: &MessageStatus) -> String {
    message.skipped.iter().map(skip_text).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
pub(crate) mod tests {
    use postrider_email::{
        delivery::{self, OutcomeScope, ProviderName, Skip, SkipEnd},
        message::{ClientId, EmailAddress, MessageId},
    };
    use postrider_shared_health::{OpenCircuit, SharedHealth, registry::ProviderState};
    use postrider_store::{ContentFault, HistoryEntry, HistoryKind, Metadata};
    use time::macros::datetime;

    use super::*;

    const NOW: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);
    const OPEN: &str = "provider primary is failing";
    const DUE: &str = "a free dispatcher, or its turn at a provider's rate or concurrency limit";
    const CLAIMED: &str = "the answer of provider primary, or its turn at that provider's limits";
    const LATER: OffsetDateTime = datetime!(2026-12-01 12:05:00.4 UTC);

    pub(crate) fn message(status: Status, due_at: OffsetDateTime, provider: Option<&str>) -> MessageStatus {
        let accepted_at = datetime!(2026-12-01 12:00:00.25 UTC);
        let recipients = ["ada@example.com", "bob@example.com"];
        MessageStatus {
            id: MessageId::new_at(accepted_at),
            client: ClientId::new("orders"),
            status,
            accepted_at,
            due_at: Some(due_at),
            finished_at: None,
            rounds: 1,
            priority: Some(Priority::Normal),
            skipped: Vec::new(),
            provider: provider.map(ProviderName::new),
            chain: "default".into(),
            is_paused: false,
            is_scheduled: status == Status::NotYetSent && due_at > NOW,
            lacks_dispatcher: false,
            is_restored: false,
            content_fault: None,
            bound_to: None,
            has_hold: false,
            forbids_retry: false,
            correlation_id: "c-1".into(),
            document_type: Some("INVOICE".into()),
            recipients: recipients.map(|address| EmailAddress::parse(address).expect("an address")).to_vec(),
            tags: Vec::new(),
            metadata: Metadata::default(),
            copy_of: None,
            copies: Vec::new(),
            has_removed_copy: false,
            to_count: 1,
            events: Vec::new(),
            delivery_events: Vec::new(),
        }
    }

    fn registry(until: Option<OffsetDateTime>) -> ProviderRegistry {
        let registry = ProviderRegistry::default();
        let primary = ProviderName::new("primary");
        registry.set_chain("default", vec![primary.clone()]);
        let circuit = until.map(|until| OpenCircuit { until, reopened: 0 });
        let health = SharedHealth { circuit, ..SharedHealth::default() };
        registry.set(&primary, ProviderState { health, ..ProviderState::default() });
        registry
    }

    #[test]
    fn a_message_says_what_it_waits_for() {
        let ready = registry(None);
        let broken = registry(Some(datetime!(2026-12-01 12:00:30 UTC)));
        let cases = [
            (Status::NotYetSent, NOW, None, &ready, Some(DUE)),
            (Status::NotYetSent, LATER, None, &ready, Some("its scheduled time, 2026-12-01T12:05:01Z")),
            (Status::NotYetSent, LATER, None, &broken, Some("its scheduled time, 2026-12-01T12:05:01Z")),
            (Status::RequiredResend, LATER, None, &ready, Some("round 2 at 2026-12-01T12:05:01Z")),
            (Status::RequiredResend, NOW, None, &broken, Some(OPEN)),
            (Status::RequiredResend, LATER, None, &broken, Some(&format!("{OPEN}; round 2 at 2026-12-01T12:05:01Z"))),
            (Status::InProcess, LATER, Some("primary"), &broken, Some(CLAIMED)),
            (Status::InProcess, LATER, None, &ready, Some("the dispatcher that claimed it")),
        ];
        for (status, due_at, provider, registry, expected) in cases {
            let text = pending_reason(&message(status, due_at, provider), registry, NOW);
            assert_eq!(text.as_deref(), expected, "{status}");
        }
    }

    #[test]
    fn a_failed_message_needs_manual_action_and_a_finished_one_nothing() {
        for status in Status::ALL {
            let text = pending_reason(&message(status, NOW, None), &registry(None), NOW);
            assert_eq!(text.is_none(), status.is_finished(), "{status}");
            assert_eq!(text.is_some_and(|text| text.starts_with("manual action: ")), status.is_failed(), "{status}");
        }
    }

    fn skip(provider: &str, reason: &str, until: SkipEnd) -> Skip {
        Skip { provider: ProviderName::new(provider), reason: delivery::SkipReason::parse(reason), until, cause: None }
    }

    #[test]
    fn a_provider_skipped_for_this_message_is_named_if_no_other_can_take_it() {
        let domain = "misconfigured for sender domain shop.example";
        let until = datetime!(2026-12-01 12:01 UTC);
        let (ready, nowhere) = (registry(None), ProviderRegistry::default());
        let waits = |skipped: Vec<Skip>, registry: &ProviderRegistry| {
            let message = MessageStatus { skipped, ..message(Status::RequiredResend, NOW, None) };
            pending_reason(&message, registry, NOW).unwrap()
        };
        let expected = "provider primary: misconfigured for sender domain shop.example until 2026-12-01T12:01:00Z";
        assert_eq!(waits(vec![skip("primary", domain, SkipEnd::At(until))], &ready), expected);
        assert_eq!(waits(vec![skip("primary", domain, SkipEnd::At(until))], &nowhere), expected);
        assert_eq!(waits(vec![skip("primary", domain, SkipEnd::At(NOW))], &ready), DUE, "it has passed");
        let off = "turned off by an operator";
        assert_eq!(waits(vec![skip("primary", off, SkipEnd::Unknown)], &ready), DUE, "it is on again");
        assert_eq!(waits(vec![skip("gone", "not in this chain", SkipEnd::Never)], &ready), DUE);
    }

    #[test]
    fn a_block_reason_is_named_even_after_its_time_has_passed() {
        let domain = "misconfigured for sender domain shop.example";
        let skipped = vec![skip("primary", domain, SkipEnd::At(NOW))];
        let message = MessageStatus { skipped, due_at: None, ..message(Status::RequiredResend, NOW, None) };
        let text = "provider primary: misconfigured for sender domain shop.example";
        assert_eq!(pending_reason(&message, &registry(None), NOW).unwrap(), text);
    }

    fn refused_by_primary(scope: OutcomeScope, due_at: Option<OffsetDateTime>) -> MessageStatus {
        let attempt = HistoryEntry {
            cancel_cause: None,
            kind: HistoryKind::Attempt,
            at: NOW,
            duration: None,
            round: Some(1),
            provider: Some(ProviderName::new("primary")),
            class: Some(OutcomeClass::Misconfigured),
            scope: Some(scope),
            code: None,
            detail: None,
            provider_message_id: None,
            verdicts: Vec::new(),
            skipped: Vec::new(),
        };
        MessageStatus { events: vec![attempt], due_at, ..message(Status::RequiredResend, NOW, None) }
    }

    #[test]
    fn a_refusal_is_named_while_it_blocks_the_message() {
        for (scope, due_at, expected) in [
            (OutcomeScope::SenderDomain, None, "provider primary refuses its sender address"),
            (OutcomeScope::Account, None, "provider primary did not accept it at the last attempt"),
            (OutcomeScope::SenderDomain, Some(NOW), DUE),
            (OutcomeScope::Provider, Some(LATER), "round 2 at 2026-12-01T12:05:01Z"),
        ] {
            assert_eq!(pending_reason(&refused_by_primary(scope, due_at), &registry(None), NOW).unwrap(), expected);
        }

        let with_new_backup = registry(None);
        with_new_backup.set_chain("default", ["primary", "backup"].map(ProviderName::new).to_vec());
        let blocked = refused_by_primary(OutcomeScope::SenderDomain, None);
        assert_eq!(
            pending_reason(&blocked, &with_new_backup, NOW).unwrap(),
            "provider primary refuses its sender address"
        );
    }

    #[test]
    fn a_provider_that_was_skipped_before_the_last_attempt_is_named() {
        let broken = registry(Some(LATER));
        broken.set_chain("default", ["primary", "backup"].map(ProviderName::new).to_vec());
        for due_at in [None, Some(NOW)] {
            let mut message = refused_by_primary(OutcomeScope::Provider, due_at);
            message.events[0].skipped.push(skip("backup", "misconfigured", SkipEnd::Unknown));
            assert_eq!(
                pending_reason(&message, &broken, NOW).unwrap(),
                format!("{OPEN}; provider backup: misconfigured")
            );
        }
    }

    #[test]
    fn neither_a_provider_that_is_asked_last_nor_one_of_another_chain_is_a_reason() {
        let ready = registry(None);
        ready.set_chain("default", ["primary", "backup"].map(ProviderName::new).to_vec());
        let mut lost = refused_by_primary(OutcomeScope::Connection, Some(NOW));
        lost.events[0].skipped.push(skip("backup", "failing, so it is asked last", SkipEnd::Never));
        assert_eq!(pending_reason(&lost, &ready, NOW).unwrap(), DUE);

        let without_chains = registry(Some(LATER));
        without_chains.retain_chains(|_| false);
        without_chains.set(&ProviderName::new("other"), ProviderState::default());
        assert_eq!(pending_reason(&message(Status::NotYetSent, NOW, None), &without_chains, NOW).unwrap(), DUE);
    }

    #[test]
    fn every_reason_for_which_a_provider_blocks_a_message_is_named() {
        use postrider_shared_health::{LimitPeriod::*, UnavailableReason::*};
        let for_sender = MisconfiguredForSenderDomain("shop.example".into());
        for (reason, expected) in [
            (CircuitOpen, "circuit of provider primary is open"),
            (BeingProbed, "provider primary is being probed"),
            (AskedToWait, "provider primary is in cooldown (Retry-After)"),
            (Throttled, "provider primary is in cooldown after throttling"),
            (QuotaUsedUp, "quota of provider primary is used up"),
            (Misconfigured, "provider primary: misconfigured"),
            (for_sender, "provider primary: misconfigured for sender domain shop.example"),
            (TurnedOff, "provider primary is turned off by an operator"),
            (Draining, "provider primary is being drained for an operator"),
            (ConcurrencyLimit, "provider primary: concurrency limit"),
            (RateLimit, "provider primary: rate limit"),
            (PlanLimit(Day), "provider primary: at its daily limit"),
            (BulkLimit(Hour), "provider primary: at its hourly limit for BULK"),
            (Reserve(Month), "provider primary: at its monthly limit for emails that can wait"),
        ] {
            let skipped = vec![skip("primary", &reason.to_string(), SkipEnd::Unknown)];
            let message = MessageStatus { skipped, due_at: None, ..message(Status::RequiredResend, NOW, None) };
            assert_eq!(pending_reason(&message, &registry(None), NOW).unwrap(), expected);
        }
    }

    #[test]
    fn unreadable_content_is_named_and_no_provider_is_blamed() {
        for fault in
            [ContentFault::StoreUnavailable, ContentFault::Missing, ContentFault::NoMemory, ContentFault::Other]
        {
            let message =
                MessageStatus { content_fault: Some(fault), ..refused_by_primary(OutcomeScope::Account, None) };
            let expected = format!("its content, which could not be read{}", fault.cause_text());
            assert_eq!(pending_reason(&message, &registry(None), NOW).unwrap(), expected);
        }
    }

    #[test]
    fn a_wait_for_a_better_provider_is_named_with_its_end() {
        let ready = registry(None);
        ready.set_chain("default", ["primary", "backup"].map(ProviderName::new).to_vec());
        let demoted = skip("primary", "demoted for all emails", SkipEnd::AfterWait(LATER));
        let wait =
            "provider primary is demoted for all emails, so a better provider is awaited until 2026-12-01T12:05:01Z";
        let waits = |skipped: Vec<Skip>, due_at| {
            let message = MessageStatus { skipped, due_at, ..message(Status::RequiredResend, NOW, None) };
            pending_reason(&message, &ready, NOW).unwrap()
        };
        let busy = skip("backup", "rate limit", SkipEnd::Unknown);
        assert_eq!(waits(vec![busy, demoted.clone()], None), format!("{wait}; provider backup: rate limit"));
        assert_eq!(waits(vec![demoted], Some(LATER)), format!("{wait}; round 2 at 2026-12-01T12:05:01Z"));
    }

    #[test]
    fn a_message_bound_to_a_provider_waits_for_that_one() {
        let broken = registry(Some(datetime!(2026-12-01 12:00:30 UTC)));
        broken.set_chain("default", ["primary", "backup"].map(ProviderName::new).to_vec());
        let bound = |to: Option<&str>| MessageStatus {
            bound_to: to.map(ProviderName::new),
            ..message(Status::RequiredResend, NOW, to)
        };
        assert_eq!(pending_reason(&bound(None), &broken, NOW).unwrap(), format!("{OPEN}; {DUE}"));
        assert_eq!(pending_reason(&bound(Some("primary")), &broken, NOW).unwrap(), OPEN);
    }

    #[test]
    fn failing_providers_are_named_together() {
        let broken = registry(Some(datetime!(2026-12-01 12:00:30 UTC)));
        let [primary, backup] = ["primary", "backup"].map(ProviderName::new);
        broken.set(&backup, broken.provider(&primary).unwrap());
        broken.set_chain("default", vec![primary, backup]);
        let text = pending_reason(&message(Status::RequiredResend, NOW, None), &broken, NOW).unwrap();
        assert_eq!(text, "providers primary and backup are failing");
    }

    #[test]
    fn a_paused_lane_is_named_with_chain_priority_and_client() {
        let paused = MessageStatus { is_paused: true, ..message(Status::NotYetSent, NOW, None) };
        let text = "its lane, which is paused (chain default, priority NORMAL, client orders)";
        assert_eq!(pending_reason(&paused, &registry(None), NOW).unwrap(), text);
    }

    #[test]
    fn a_chain_without_a_dispatcher_is_named_once_the_message_is_due() {
        let waits = |due_at| {
            let message = MessageStatus { lacks_dispatcher: true, ..message(Status::NotYetSent, due_at, None) };
            pending_reason(&message, &registry(None), NOW).unwrap()
        };
        assert_eq!(waits(NOW), "a dispatcher for chain default: no running process that sends has this chain");
        assert_eq!(waits(LATER), "its scheduled time, 2026-12-01T12:05:01Z");
    }

    #[test]
    fn a_message_that_no_provider_can_send_says_why() {
        let incapable = skip("primary", "does not show images inside the HTML", SkipEnd::Never);
        let failed = MessageStatus { skipped: vec![incapable], ..message(Status::FailedNotRetryable, NOW, None) };
        let text = "manual action: no provider of chain default can carry it: \
                     provider primary: does not show images inside the HTML";
        assert_eq!(pending_reason(&failed, &registry(None), NOW).unwrap(), text);
    }
}
