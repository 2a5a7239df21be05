use std::sync::Arc;

use postrider_config::{self as config, PlanLimits};
use postrider_email::{
    delivery::{LimitDemand, OutcomeClass, ProviderName, ProviderSignal, Round, SkipEnd},
    message::{Message, Priority},
};
use postrider_shared_health::ProviderMode;
use time::{Duration, OffsetDateTime};

use crate::{
    BlockState, ChainCapacity,
    test_support::{
        MockAnswer, MockAttemptLog, MockProvider, TestChain, answer, attachment, down, first_ready, message, offer_of,
        settings, summary,
    },
};

fn per_day(limit: u64) -> config::Provider {
    config::Provider { limits: PlanLimits { per_day: Some(limit), ..PlanLimits::default() }, ..settings() }
}

/// A chain whose first provider, `small`, has a daily limit of 10.
struct Limited {
    test: TestChain,
    log: Arc<MockAttemptLog>,
}

impl Limited {
    fn new(others: &[&str], log: MockAttemptLog) -> Self {
        let small = (MockProvider::new("small"), per_day(10));
        let others = others.iter().map(|name| (MockProvider::new(name), settings()));
        Self { test: TestChain::with_settings([small].into_iter().chain(others)), log: Arc::new(log) }
    }

    async fn send(&self, recipients: u16, priority: Priority) -> Round {
        let offer = offer_of(Message { priority, ..message(recipients) });
        self.test.send(offer.with_log(self.log.clone())).await
    }

    fn count(&self) -> u64 {
        *self.log.limit_count.lock()
    }

    /// Counts recipients as another process does, without this one noticing.
    fn set_count(&self, count: u64) {
        *self.log.limit_count.lock() = count;
    }
}

#[tokio::test]
async fn bulk_moves_on_at_four_fifths_and_the_rest_at_the_limit_and_neither_is_a_failover() {
    let limited = Limited::new(&["large"], MockAttemptLog::default());
    limited.set_count(7);
    for (recipients, priority, expected) in [
        (1, Priority::Bulk, "small:ACCEPTED"),
        (1, Priority::Bulk, "large:ACCEPTED small(at its daily limit for BULK)"),
        (3, Priority::High, "large:ACCEPTED,ACCEPTED,ACCEPTED small(at its daily limit)"),
        (2, Priority::Normal, "small:ACCEPTED,ACCEPTED"),
        (1, Priority::High, "large:ACCEPTED small(at its daily limit)"),
    ] {
        assert_eq!(summary(&limited.send(recipients, priority).await), expected);
    }
    assert_eq!((limited.count(), first_ready(&limited.test.chain)), (10, Some(ProviderName::new("large"))));
    let small = limited.test.providers.get(&ProviderName::new("small")).unwrap();
    assert!(small.health.record_failover(), "no failover was recorded before");
}

#[tokio::test]
async fn a_code_asks_for_the_reserve_and_a_reminder_that_expires_as_soon_does_not() {
    let now = OffsetDateTime::now_utc();
    for (accepted_at, is_awaited) in [(now, true), (now - Duration::DAY, false)] {
        let limited = Limited::new(&[], MockAttemptLog::default());
        limited.set_count(8);
        let mut offer = offer_of(Message { accepted_at, scheduled_for: Some(now), ..message(3) });
        offer.times.expire_at = Some(now + Duration::minutes(30));
        let round = limited.test.send(offer.with_log(limited.log.clone())).await;
        assert_eq!(round.block_reason.unwrap().limit_demand.unwrap().is_awaited, is_awaited);
    }
}

#[tokio::test]
async fn only_accepted_recipients_count() {
    use OutcomeClass::{Accepted, Deferred, OutcomeUnknown, RecipientRejected};
    let limited = Limited::new(&[], MockAttemptLog::default());
    limited.test.mock("small").will([MockAnswer::Each(vec![Accepted, RecipientRejected, Deferred, OutcomeUnknown])]);
    limited.send(4, Priority::Normal).await;
    assert_eq!(limited.count(), 1);

    let stopped = Limited::new(&[], MockAttemptLog::stopping_before("small"));
    stopped.send(4, Priority::Normal).await;
    assert_eq!((stopped.count(), stopped.test.mock("small").calls()), (0, 0));
}

#[tokio::test]
async fn messages_that_do_not_fit_wait_for_the_next_day_while_others_are_sent() {
    let limited = Limited::new(&[], MockAttemptLog::default());
    let chain = &limited.test.chain;
    limited.set_count(8);
    let mut block_reasons = Vec::new();
    for (recipients, priority) in [(1, Priority::Bulk), (3, Priority::High)] {
        let round = limited.send(recipients, priority).await;
        assert!(!round.counts() && round.attempts.is_empty());
        let block_reason = round.block_reason.unwrap();
        let demand = LimitDemand {
            recipients: recipients.into(),
            is_bulk: priority == Priority::Bulk,
            is_awaited: priority == Priority::High,
        };
        assert_eq!(
            (block_reason.limit_demand, limited.test.check_block(&block_reason)),
            (Some(demand), BlockState::Blocked)
        );
        block_reasons.push(block_reason);
    }

    assert_eq!(summary(&limited.send(2, Priority::High).await), "small:ACCEPTED,ACCEPTED");
    assert!(limited.send(1, Priority::Bulk).await.block_reason.unwrap().blocks_whole_chain());
    assert!(matches!(chain.readiness(), ChainCapacity::UnavailableUntil(_)));
    let tomorrow = OffsetDateTime::now_utc().date().next_day().unwrap();
    let expected = format!("provider small is at its daily limit until {tomorrow}T00:00:00Z");
    assert_eq!(limited.test.waiting_for(), Some(expected));

    limited.test.providers.context.clock.correct(Duration::DAY);
    assert!(matches!(chain.readiness(), ChainCapacity::Ready(_)));
    assert!(block_reasons.iter().all(|reason| matches!(limited.test.check_block(reason), BlockState::Clear(_))));
}

#[tokio::test]
async fn a_message_does_not_wait_for_a_limit_that_it_never_fits_into() {
    let limited = Limited::new(&[], MockAttemptLog::default());
    let round = limited.send(9, Priority::Bulk).await;
    assert_eq!(summary(&round), "small(9 recipients, and messages_per_day allows 8)");
    assert_eq!((round.skipped[0].until, round.block_reason), (SkipEnd::Never, None));
}

#[tokio::test(start_paused = true)]
async fn the_last_fifth_is_for_awaited_emails_only_while_the_first_provider_has_no_outage() {
    let small = (MockProvider::new("small"), per_day(100));
    let test = TestChain::with_settings([(MockProvider::new("first"), settings()), small]);
    let limited = Limited { test, log: Arc::default() };
    limited.set_count(80);
    limited.test.mock("first").will([down()]);
    assert_eq!(summary(&limited.send(1, Priority::Normal).await), "first:UNAVAILABLE small:ACCEPTED");
    tokio::time::advance(std::time::Duration::from_secs(1)).await;
    assert_eq!(summary(&limited.send(1, Priority::Normal).await), "first:ACCEPTED");

    let signal = ProviderSignal::Cooldown { retry_after: Some(std::time::Duration::from_secs(60)) };
    limited.test.mock("first").will([answer(OutcomeClass::Throttled, signal)]);
    let round = limited.send(1, Priority::Normal).await;
    assert_eq!(summary(&round), "first:THROTTLED small(at its daily limit for emails that can wait)");
    let block_reason = round.block_reason.unwrap();
    assert_eq!(limited.test.check_block(&block_reason), BlockState::Blocked);
    assert!(limited.send(1, Priority::High).await.has_class(OutcomeClass::Accepted));

    limited.test.set_mode("first", ProviderMode::Off, 1);
    assert!(matches!(limited.test.check_block(&block_reason), BlockState::Clear(_)));
    assert!(limited.send(1, Priority::Normal).await.has_class(OutcomeClass::Accepted));
}

#[tokio::test]
async fn each_period_has_its_reserve_and_the_longest_one_without_room_is_named() {
    let limits = PlanLimits { per_hour: Some(10), per_month: Some(20), ..PlanLimits::default() };
    for (count, priority, expected) in [
        (7, Priority::Bulk, "small:ACCEPTED"),
        (8, Priority::Bulk, "small(at its hourly limit for BULK)"),
        (9, Priority::Normal, "small:ACCEPTED"),
        (10, Priority::High, "small(at its hourly limit)"),
        (16, Priority::Bulk, "small(at its monthly limit for BULK)"),
        (16, Priority::High, "small(at its hourly limit)"),
        (20, Priority::High, "small(at its monthly limit)"),
    ] {
        let small = (MockProvider::new("small"), config::Provider { limits, ..settings() });
        let limited = Limited { test: TestChain::with_settings([small]), log: Arc::default() };
        limited.set_count(count);
        assert_eq!(summary(&limited.send(1, priority).await), expected);
    }
}

#[tokio::test]
async fn a_mailing_beyond_an_hourly_limit_leaves_the_reserve_of_the_backup() {
    let limits = PlanLimits { per_hour: Some(10), ..PlanLimits::default() };
    let first = (MockProvider::new("first"), config::Provider { limits, ..settings() });
    let limited = Limited {
        test: TestChain::with_settings([first, (MockProvider::new("small"), per_day(100))]),
        log: Arc::default(),
    };
    limited.set_count(79);
    assert!(limited.send(1, Priority::Normal).await.has_class(OutcomeClass::Accepted));
    let round = limited.send(1, Priority::Normal).await;
    assert_eq!(summary(&round), "first(at its hourly limit) small(at its daily limit for emails that can wait)");
    assert_eq!(limited.test.check_block(&round.block_reason.unwrap()), BlockState::Blocked);
    assert!(limited.send(1, Priority::High).await.has_class(OutcomeClass::Accepted));
}

#[tokio::test]
async fn a_blocked_email_that_may_use_the_reserve_is_released_to_it() {
    let limits = PlanLimits { per_hour: Some(10), ..PlanLimits::default() };
    let first = (MockProvider::new("first"), config::Provider { limits, ..settings() });
    let limited = Limited {
        test: TestChain::with_settings([first, (MockProvider::new("small"), per_day(12))]),
        log: Arc::default(),
    };
    // Two recipients fit only into the reserve of `small`.
    limited.set_count(9);
    limited.test.set_mode("small", ProviderMode::Off, 1);
    let code = limited.send(2, Priority::High).await.block_reason.unwrap();
    limited.test.set_mode("small", ProviderMode::On, 2);
    let mailing = limited.send(2, Priority::Normal).await.block_reason.unwrap();

    assert_eq!(limited.test.check_block(&mailing), BlockState::Blocked);
    assert!(matches!(limited.test.check_block(&code), BlockState::Clear(_)));
    assert!(limited.send(2, Priority::High).await.has_class(OutcomeClass::Accepted));
}

#[tokio::test(start_paused = true)]
async fn with_weights_the_heaviest_provider_decides_about_the_reserve() {
    for (weights, is_sent) in [([1, 9], false), ([9, 1], true)] {
        let mut test = TestChain::with_settings([
            (MockProvider::new("small"), per_day(100)),
            (MockProvider::new("full"), per_day(10)),
        ]);
        let members = test.chain.providers().cloned().zip(weights).collect();
        test.chain.positions = [crate::ChainPosition(members)].into();
        let limited = Limited { test, log: Arc::default() };
        limited.set_count(80);
        for _ in 0..10 {
            assert_eq!(
                limited.send(1, Priority::Normal).await.has_class(OutcomeClass::Accepted),
                is_sent,
                "{weights:?}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_unmarked_email_waits_out_a_brief_throttle_only_before_a_backup_with_a_limit() {
    for signal in [ProviderSignal::Cooldown { retry_after: None }, ProviderSignal::ConnectionLimit { others: 3 }] {
        for (backup, when_busy, priority, sent_by) in [
            (per_day(100), config::WhenBusy::Wait, Priority::Normal, "first"),
            (per_day(100), config::WhenBusy::Wait, Priority::Bulk, "first"),
            (per_day(100), config::WhenBusy::Wait, Priority::High, "backup"),
            (per_day(100), config::WhenBusy::Next, Priority::Normal, "backup"),
            (settings(), config::WhenBusy::Wait, Priority::Normal, "backup"),
        ] {
            let first = (MockProvider::new("first"), config::Provider { when_busy, ..settings() });
            let limited = Limited {
                test: TestChain::with_settings([first, (MockProvider::new("backup"), backup)]),
                log: Arc::default(),
            };
            limited.test.mock("first").will([answer(OutcomeClass::Throttled, signal)]);
            assert_eq!(summary(&limited.send(1, priority).await), format!("first:THROTTLED {sent_by}:ACCEPTED"));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_unmarked_email_waits_out_nine_refused_connections_while_others_are_open() {
    for (refusals, sent_by) in [(4, "first"), (9, "first"), (10, "backup")] {
        let first = (MockProvider::new("first"), settings());
        let backup = (MockProvider::new("backup"), per_day(100));
        let limited = Limited { test: TestChain::with_settings([first, backup]), log: Arc::default() };
        let refusal = |_| answer(OutcomeClass::Throttled, ProviderSignal::ConnectionLimit { others: 3 });
        limited.test.mock("first").will((0..refusals).map(refusal));
        let expected = format!("{}{sent_by}:ACCEPTED", "first:THROTTLED ".repeat(refusals));
        assert_eq!(summary(&limited.send(1, Priority::Normal).await), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn an_unmarked_email_is_repaired_before_it_takes_the_reserve() {
    let first = MockProvider::new("first").with(|capabilities| capabilities.inline_images = false);
    let test = TestChain::with_settings([(first, settings()), (MockProvider::new("backup"), per_day(10))]);
    let log = Arc::new(MockAttemptLog::default());
    *log.limit_count.lock() = 7;
    for (priority, sent_by) in [(Priority::Normal, "backup"), (Priority::Normal, "first"), (Priority::High, "backup")] {
        let mut message = Message { priority, ..message(1) };
        message.email.attachments.push(attachment(10, Some("logo")));
        let round = summary(&test.send(offer_of(message).with_log(log.clone())).await);
        assert!(round.starts_with(&format!("{sent_by}:ACCEPTED")), "{round}");
    }
}
