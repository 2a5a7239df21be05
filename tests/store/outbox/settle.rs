//! Outcomes are written under the lease, and late ones do not change newer state.

use std::collections::BTreeMap;

use postrider_email::{
    delivery::{Next, OutcomeClass, ProviderName, Status},
    message::{MessageId, RecipientIndex, UnknownOutcome},
};
use postrider_store::{
    AttemptStart, ClaimedMessage, HistoryKind, LeaseStatus, MessageStatus, SettleResult, Settlement, StoreError,
};
use postrider_test_support::{
    outbox::{Draft, SECOND, attempt, claim, lost_reply_with_key, settlement, settlement_of},
    postgres::Database,
    statements::StatementCounter,
};
use tokio::task::JoinSet;

use super::{begin, claimed_one, let_delays_pass, let_leases_run_out};

async fn status(db: &Database, id: MessageId) -> MessageStatus {
    db.outbox.status(&[id], None).await.unwrap().remove(0)
}

/// The row of a message as an operator sees it.
async fn row(db: &Database, id: MessageId) -> String {
    db.scalar(&format!(
        "select concat_ws(' ', status, attempts, rounds, last_provider, last_outcome, last_code, provider_message_id,
            case when last_attempt_at is not null then 'tried' end,
            case when finished_at is not null then 'finished' end,
            case when due_at is not null then 'due' end)
        from outbox where id = '{id}'"
    ))
    .await
}

#[tokio::test]
async fn after_each_class_the_row_shows_provider_class_and_code() {
    let db = Database::new().await;
    let table = [
        (OutcomeClass::Accepted, "SUCCESS_SENT 1 1", "finished"),
        (OutcomeClass::RecipientRejected, "FAILED_NOT_RETRYABLE 1 1", ""),
        (OutcomeClass::MessageRejected, "FAILED_NOT_RETRYABLE 1 1", ""),
        (OutcomeClass::Declined, "FAILED_NOT_RETRYABLE 1 1", ""),
        (OutcomeClass::Deferred, "REQUIRED_RESEND 1 1", "due"),
        (OutcomeClass::Unavailable, "REQUIRED_RESEND 1 1", "due"),
        (OutcomeClass::Throttled, "REQUIRED_RESEND 1 0", "due"),
        (OutcomeClass::QuotaUsedUp, "REQUIRED_RESEND 1 0", "due"),
        (OutcomeClass::Misconfigured, "REQUIRED_RESEND 1 0", "due"),
        (OutcomeClass::OutcomeUnknown, "REQUIRED_RESEND 1 1", "due"),
    ];
    assert_eq!(table.map(|(class, ..)| class), OutcomeClass::ALL);
    Draft::default().accept(&db.outbox, table.len()).await;
    let claimed = claim(&db.outbox, table.len()).await;
    // One batch, mixed.
    let settlements: Vec<Settlement> = claimed
        .iter()
        .zip(&table)
        .map(|(one, (class, ..))| settlement(one, 1, vec![attempt("primary", &[*class])]))
        .collect();
    assert_eq!(db.outbox.settle(&settlements).await.unwrap(), vec![SettleResult::Done; table.len()]);
    for (one, (class, head, tail)) in claimed.iter().zip(&table) {
        let expected = format!("{head} primary {} code {class:?} their-id tried {tail}", class.as_str());
        assert_eq!(row(&db, one.lease.id).await, expected.trim_end(), "{class:?}");
        let after = status(&db, one.lease.id).await;
        assert_eq!(after.events.len(), 1);
        assert_eq!(after.events[0].class, Some(*class));
        assert_eq!(after.events[0].detail.as_deref(), Some("so it said"));
        assert_eq!(after.finished_at.is_some(), after.status.is_finished());
    }
    assert_eq!(db.count("pending").await, table.len() as i64 - 1, "sent messages have left it");
}

#[tokio::test]
async fn a_failed_over_message_keeps_every_attempt_and_shows_the_last() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft::default()).await;
    let attempts =
        vec![attempt("primary", &[OutcomeClass::Unavailable]), attempt("secondary", &[OutcomeClass::Accepted])];
    db.outbox.settle(&[settlement(&claimed, 1, attempts)]).await.unwrap();
    let id = claimed.lease.id;
    assert_eq!(row(&db, id).await, "SUCCESS_SENT 2 1 secondary ACCEPTED code Accepted their-id tried finished");
    let classes: Vec<_> = status(&db, id).await.events.iter().map(|event| event.class.unwrap()).collect();
    assert_eq!(classes, [OutcomeClass::Unavailable, OutcomeClass::Accepted]);
}

#[tokio::test]
async fn each_recipient_has_its_own_outcome() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft { recipients: 3, ..Draft::default() }).await;
    let id = claimed.lease.id;
    let first = attempt("primary", &[OutcomeClass::Accepted, OutcomeClass::RecipientRejected, OutcomeClass::Deferred]);
    db.outbox.settle(&[settlement(&claimed, 3, vec![first.clone()])]).await.unwrap();
    assert_eq!(status(&db, id).await.events[0].verdicts, first.outcome.verdicts);

    let_delays_pass(&db).await;
    let again = claim(&db.outbox, 10).await.remove(0);
    assert_eq!((again.open.as_deref(), again.state.accepted_before), (Some(&[RecipientIndex(2)][..]), true));
    assert_eq!(
        (again.provider.as_str(), again.state.try_first.is_some()),
        ("primary", false),
        "a deferral decides no order"
    );
    let mut second = attempt("primary", &[OutcomeClass::RecipientRejected]);
    second.outcome.verdicts[0].0 = RecipientIndex(2);
    db.outbox.settle(&[settlement(&again, 3, vec![second.clone()])]).await.unwrap();
    let after = status(&db, id).await;
    assert_eq!((after.status, after.rounds), (Status::SuccessSent, 2), "one was accepted, none is left");
    assert_eq!(after.events[1].verdicts, second.outcome.verdicts);
}

#[tokio::test]
async fn a_message_fails_after_the_last_round() {
    let db = Database::new().await;
    let id = Draft::default().accept(&db.outbox, 1).await[0];
    for round in 1..=3 {
        let_delays_pass(&db).await;
        let claimed = claim(&db.outbox, 10).await.remove(0);
        assert_eq!(claimed.state.rounds, round - 1);
        db.outbox
            .settle(&[settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::Deferred])])])
            .await
            .unwrap();
    }
    let after = status(&db, id).await;
    assert_eq!((after.status, after.rounds, after.due_at), (Status::FailedRetriesExhausted, 3, None));
    assert_eq!(after.events.iter().map(|event| event.round).collect::<Vec<_>>(), [Some(1), Some(2), Some(3)]);
    assert!(claim(&db.outbox, 10).await.is_empty());
}

#[tokio::test]
async fn an_untried_message_uses_no_round_and_keeps_its_provider() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft::default()).await;
    db.outbox.settle(&[settlement(&claimed, 1, Vec::new())]).await.unwrap();
    let id = claimed.lease.id;
    assert_eq!(row(&db, id).await, "NOT_YET_SENT 0 0 due");

    let_delays_pass(&db).await;
    let second = claim(&db.outbox, 10).await.remove(0);
    db.outbox.settle(&[settlement(&second, 1, vec![lost_reply_with_key("primary")])]).await.unwrap();
    let_delays_pass(&db).await;
    let third = claim(&db.outbox, 10).await.remove(0);
    assert!(third.state.try_first.is_some() && third.state.unknown_since.is_some());
    // The provider that may have it was not ready, so none was asked.
    db.outbox.settle(&[settlement(&third, 1, Vec::new())]).await.unwrap();
    let_delays_pass(&db).await;
    let fourth = claim(&db.outbox, 10).await.remove(0);
    assert_eq!((fourth.provider.as_str(), fourth.state.try_first.is_some(), fourth.state.rounds), ("primary", true, 1));
}

#[tokio::test]
async fn under_hold_an_unknown_outcome_needs_manual_action_and_names_the_provider() {
    let db = Database::new().await;
    let hold = Draft { unknown_outcome: UnknownOutcome::Hold, ..Draft::default() };
    let claimed = claimed_one(&db, &hold).await;
    let (id, provider) = (claimed.lease.id, ProviderName::new("primary"));
    db.outbox
        .record_attempt_start(&claimed.lease, &AttemptStart::new(1, &[], &[RecipientIndex(0)], &provider))
        .await
        .unwrap();
    db.outbox
        .settle(&[settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::OutcomeUnknown])])])
        .await
        .unwrap();
    let after = status(&db, id).await;
    assert_eq!((after.status, after.provider), (Status::FailedOutcomeUnknown, Some(provider)));
}

#[tokio::test]
async fn a_message_canceled_or_expired_meanwhile_shows_what_ended_it() {
    let db = Database::new().await;
    let cases = [
        (
            Next::Finished(Status::Canceled),
            OutcomeClass::Unavailable,
            vec![HistoryKind::Attempt, HistoryKind::Canceled],
        ),
        (Next::Finished(Status::Expired), OutcomeClass::Unavailable, vec![HistoryKind::Attempt, HistoryKind::Expired]),
        (Next::Finished(Status::SuccessSent), OutcomeClass::Accepted, vec![HistoryKind::Attempt]),
        // Sent to some recipients; the others were unfinished when it was canceled.
        (
            Next::Finished(Status::SuccessSent),
            OutcomeClass::Deferred,
            vec![HistoryKind::Attempt, HistoryKind::Canceled],
        ),
    ];
    Draft::default().accept(&db.outbox, cases.len()).await;
    let claimed = claim(&db.outbox, 10).await;
    for (one, (next, class, kinds)) in claimed.iter().zip(cases) {
        let expected = next.clone();
        db.outbox.settle(&[settlement_of(one, vec![attempt("primary", &[class])], next)]).await.unwrap();
        let after = status(&db, one.lease.id).await;
        assert_eq!(Next::Finished(after.status), expected);
        assert_eq!(after.events.iter().map(|event| event.kind).collect::<Vec<_>>(), kinds);
        let shown = row(&db, one.lease.id).await;
        assert!(shown.contains(&format!("1 1 primary {} code {class:?}", class.as_str())), "{shown}");
    }
    assert_eq!(db.count("pending").await, 0);
}

#[tokio::test]
async fn a_message_canceled_while_it_is_settled_is_not_retried() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft::default()).await;
    db.execute("update pending set cancel_requested = true").await;
    db.outbox.settle(&[settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::Unavailable])])]).await.unwrap();
    assert!(claim(&db.outbox, 10).await.is_empty(), "it is due immediately, and not to be sent");
    assert_eq!(status(&db, claimed.lease.id).await.status, Status::Canceled);
}

#[tokio::test]
async fn a_retried_settle_writes_nothing_twice() {
    let db = Database::new().await;
    Draft::default().accept(&db.outbox, 2).await;
    let claimed = claim(&db.outbox, 2).await;
    let settlements = [
        settlement(&claimed[0], 1, vec![attempt("primary", &[OutcomeClass::Accepted])]),
        settlement(&claimed[1], 1, vec![attempt("primary", &[OutcomeClass::Unavailable])]),
    ];
    for _ in 0..2 {
        assert_eq!(db.outbox.settle(&settlements).await.unwrap(), [SettleResult::Done, SettleResult::Done]);
    }
    assert_eq!(db.count("event").await, 2);
    assert_eq!(db.scalar::<i32>("select rounds from pending").await, 1);
    let twice = [settlements[0].clone(), settlements[0].clone()];
    assert_eq!(db.outbox.settle(&twice).await.unwrap(), [SettleResult::Done, SettleResult::Done]);
    assert_eq!(db.outbox.settle(&[]).await.unwrap(), []);
}

/// A message that one dispatcher has sent and another has reclaimed.
pub(super) async fn taken_over(db: &Database, draft: &Draft) -> (ClaimedMessage, ClaimedMessage) {
    let first = claimed_one(db, draft).await;
    let_leases_run_out(db).await;
    let taken = claim(&db.outbox, 10).await;
    let second = taken.into_iter().find(|claimed| claimed.lease.id == first.lease.id).unwrap();
    (first, second)
}

#[tokio::test]
async fn a_late_outcome_is_added_to_the_history_and_does_not_change_newer_state() {
    let db = Database::new().await;
    // While the other still holds it.
    let (first, second) = taken_over(&db, &Draft::default()).await;
    let id = first.lease.id;
    let before: String = db.scalar("select pending::text from pending").await;
    let late = settlement(&first, 1, vec![attempt("primary", &[OutcomeClass::Unavailable])]);
    assert_eq!(db.outbox.settle(std::slice::from_ref(&late)).await.unwrap(), [SettleResult::Late]);
    assert_eq!(db.scalar::<String>("select pending::text from pending").await, before);

    // And after the other has finished it.
    db.outbox.settle(&[settlement(&second, 1, vec![attempt("secondary", &[OutcomeClass::Accepted])])]).await.unwrap();
    let finished = row(&db, id).await;
    let later = settlement(&first, 1, vec![attempt("elsewhere", &[OutcomeClass::MessageRejected])]);
    assert_eq!(db.outbox.settle(&[later]).await.unwrap(), [SettleResult::Late]);
    assert_eq!(row(&db, id).await, finished);
    let kinds: Vec<HistoryKind> = status(&db, id).await.events.iter().map(|event| event.kind).collect();
    assert_eq!(kinds, [HistoryKind::Reclaim, HistoryKind::LateOutcome, HistoryKind::Attempt, HistoryKind::LateOutcome]);
    // Recorded once, however often it is reported.
    assert_eq!(db.outbox.settle(&[late]).await.unwrap(), [SettleResult::Done]);
    assert_eq!(status(&db, id).await.events.len(), 4);
}

#[tokio::test]
async fn a_late_failure_does_not_change_a_waiting_message() {
    let db = Database::new().await;
    let (first, second) = taken_over(&db, &Draft::default()).await;
    db.outbox.settle(&[settlement(&second, 1, vec![attempt("primary", &[OutcomeClass::Deferred])])]).await.unwrap();
    let before: String = db.scalar("select pending::text from pending").await;
    let late = settlement(&first, 1, vec![attempt("primary", &[OutcomeClass::MessageRejected])]);
    assert_eq!(db.outbox.settle(&[late]).await.unwrap(), [SettleResult::Late]);
    assert_eq!(db.scalar::<String>("select pending::text from pending").await, before);
}

#[tokio::test]
async fn a_late_acceptance_finishes_a_waiting_message() {
    let db = Database::new().await;
    let table = [
        (Status::RequiredResend, Status::SuccessSent),
        (Status::FailedOutcomeUnknown, Status::SuccessSent),
        (Status::FailedRetriesExhausted, Status::SuccessSent),
        (Status::FailedNotRetryable, Status::SuccessSent),
    ];
    for (waits, becomes) in table {
        let (first, second) = taken_over(&db, &Draft::default()).await;
        let next = match waits {
            Status::RequiredResend => {
                settlement(&second, 1, vec![attempt("secondary", &[OutcomeClass::Unavailable])]).next
            }
            status => Next::Failed { status, open: vec![RecipientIndex(0)] },
        };
        let waiting = settlement_of(&second, vec![attempt("secondary", &[OutcomeClass::Unavailable])], next);
        db.outbox.settle(&[waiting]).await.unwrap();
        assert_eq!(status(&db, first.lease.id).await.status, waits);
        let late = settlement(&first, 1, vec![attempt("primary", &[OutcomeClass::Accepted])]);
        assert_eq!(db.outbox.settle(&[late]).await.unwrap(), [SettleResult::Late]);
        let after = status(&db, first.lease.id).await;
        assert_eq!(after.status, becomes);
        assert_eq!(after.events.last().unwrap().kind, HistoryKind::LateOutcome);
        if becomes == Status::SuccessSent {
            let shown = row(&db, first.lease.id).await;
            assert_eq!(shown, "SUCCESS_SENT 2 2 primary ACCEPTED code Accepted their-id tried finished");
        }
    }
}

#[tokio::test]
async fn recipients_accepted_late_are_not_sent_to_again() {
    let db = Database::new().await;
    let (first, second) = taken_over(&db, &Draft { recipients: 2, ..Draft::default() }).await;
    let id = first.lease.id;
    db.outbox
        .settle(&[settlement(&second, 2, vec![attempt("secondary", &[OutcomeClass::Unavailable; 2])])])
        .await
        .unwrap();
    let late = settlement(&first, 2, vec![attempt("primary", &[OutcomeClass::Deferred, OutcomeClass::Accepted])]);
    assert_eq!(db.outbox.settle(&[late]).await.unwrap(), [SettleResult::Late]);
    assert_eq!(status(&db, id).await.status, Status::RequiredResend);
    let_delays_pass(&db).await;
    let third = claim(&db.outbox, 10).await.remove(0);
    assert_eq!((third.open, third.state.accepted_before), (Some(vec![RecipientIndex(0)]), true));
}

#[tokio::test]
async fn a_late_acceptance_finishes_a_message_that_another_dispatcher_holds() {
    let db = Database::new().await;
    let (first, second) = taken_over(&db, &Draft::default()).await;
    begin(&db, &second).await;
    let late = settlement(&first, 1, vec![attempt("primary", &[OutcomeClass::Accepted])]);
    assert_eq!(db.outbox.settle(&[late]).await.unwrap(), [SettleResult::Late]);
    let sent = row(&db, first.lease.id).await;
    assert_eq!(sent, "SUCCESS_SENT 2 2 primary ACCEPTED code Accepted their-id tried finished");
    assert_eq!(db.outbox.renew(&[second.lease], 30 * SECOND).await.unwrap(), [(second.lease, LeaseStatus::Lost)]);
    // The holder may never report its started attempt, so that is in the history immediately. If it does report, the
    // outcome is late.
    let kinds = |status: &MessageStatus| status.events.iter().map(|event| event.kind).collect::<Vec<_>>();
    let told = [HistoryKind::Reclaim, HistoryKind::Reclaim, HistoryKind::LateOutcome];
    assert_eq!(kinds(&status(&db, first.lease.id).await), told);
    let failed = settlement(&second, 1, vec![attempt("secondary", &[OutcomeClass::Unavailable])]);
    assert_eq!(db.outbox.settle(&[failed]).await.unwrap(), [SettleResult::Late]);
    assert_eq!(row(&db, first.lease.id).await, sent);
}

#[tokio::test]
async fn the_holder_of_a_message_does_not_reopen_recipients_accepted_late() {
    use OutcomeClass::{Accepted, Deferred, MessageRejected, OutcomeUnknown, RecipientRejected, Unavailable};
    // The second recipient is accepted late; then the holder settles with these outcomes.
    let table = [
        ([Unavailable, Unavailable], Status::RequiredResend),
        ([Deferred, Accepted], Status::RequiredResend),
        ([Accepted, Unavailable], Status::SuccessSent),
        ([RecipientRejected, OutcomeUnknown], Status::SuccessSent),
        ([MessageRejected, MessageRejected], Status::SuccessSent),
    ];
    for (classes, becomes) in table {
        let db = Database::new().await;
        let (first, second) = taken_over(&db, &Draft { recipients: 2, ..Draft::default() }).await;
        let late = settlement(&first, 2, vec![attempt("primary", &[Unavailable, Accepted])]);
        assert_eq!(db.outbox.settle(&[late]).await.unwrap(), [SettleResult::Late]);
        assert_eq!(status(&db, first.lease.id).await.status, Status::InProcess);

        let held = settlement(&second, 2, vec![attempt("secondary", &classes)]);
        assert_eq!(db.outbox.settle(&[held]).await.unwrap(), [SettleResult::Done]);
        let after = status(&db, first.lease.id).await;
        assert_eq!(after.status, becomes, "{classes:?}");
        let kinds: Vec<HistoryKind> = after.events.iter().map(|event| event.kind).collect();
        assert_eq!(kinds, [HistoryKind::Reclaim, HistoryKind::LateOutcome, HistoryKind::Attempt], "{classes:?}");
        let_delays_pass(&db).await;
        let again = claim(&db.outbox, 10).await;
        let open: Vec<_> = again.into_iter().map(|one| (one.open, one.state.accepted_before)).collect();
        let left = (Some(vec![RecipientIndex(0)]), true);
        assert_eq!(open, if becomes == Status::RequiredResend { vec![left] } else { Vec::new() }, "{classes:?}");
    }
}

#[tokio::test]
async fn no_other_provider_is_asked_for_recipients_accepted_late() {
    use OutcomeClass::{Accepted, RecipientRejected, Unavailable};
    let db = Database::new().await;
    let secondary = ProviderName::new("secondary");
    for (classes, open, left) in [
        ([Unavailable; 3], &[0, 1, 2][..], Some(vec![RecipientIndex(0), RecipientIndex(2)])),
        ([RecipientRejected, Unavailable, RecipientRejected], &[1], None),
    ] {
        let (first, second) = taken_over(&db, &Draft { recipients: 3, ..Draft::default() }).await;
        let late = settlement(&first, 3, vec![attempt("primary", &[Unavailable, Accepted, Unavailable])]);
        assert_eq!(db.outbox.settle(&[late]).await.unwrap(), [SettleResult::Late]);

        let tried = vec![attempt("primary", &classes)];
        let open: Vec<RecipientIndex> = open.iter().map(|&index| RecipientIndex(index)).collect();
        let held = db
            .outbox
            .record_attempt_start(&second.lease, &AttemptStart::new(2, &tried, &open, &secondary))
            .await
            .unwrap();
        assert_eq!(held, LeaseStatus::Lost);
        let after = status(&db, first.lease.id).await;
        assert_eq!(after.status, if left.is_some() { Status::RequiredResend } else { Status::SuccessSent });
        assert_eq!(after.events.len(), 3, "the attempt is on record");

        // The other recipients are due immediately, and continue where they were.
        let again = claim(&db.outbox, 10).await;
        let asked: Vec<_> =
            again.iter().map(|one| (one.provider.as_str(), one.state.try_first.is_some(), one.open.clone())).collect();
        assert_eq!(asked, left.into_iter().map(|left| ("secondary", true, Some(left))).collect::<Vec<_>>());
        assert_eq!(db.outbox.settle(&[settlement(&second, 3, tried)]).await.unwrap(), [SettleResult::Done]);
        assert_eq!(status(&db, first.lease.id).await.events.len(), 3, "reported again, it is recorded once");
    }
}

#[tokio::test]
async fn two_late_outcomes_of_one_message_in_one_batch_end_it_once() {
    let db = Database::new().await;
    let (first, second) = taken_over(&db, &Draft::default()).await;
    let_leases_run_out(&db).await;
    let third = claim(&db.outbox, 10).await.remove(0);
    db.outbox
        .settle(&[settlement(&third, 1, vec![attempt("secondary", &[OutcomeClass::OutcomeUnknown])])])
        .await
        .unwrap();
    let late = [
        settlement(&first, 1, vec![attempt("primary", &[OutcomeClass::Accepted])]),
        settlement(&second, 1, vec![attempt("second", &[OutcomeClass::Accepted])]),
    ];
    assert_eq!(db.outbox.settle(&late).await.unwrap(), [SettleResult::Late, SettleResult::Late]);
    assert_eq!(status(&db, first.lease.id).await.status, Status::SuccessSent);
    assert_eq!(db.count("event where status is not null").await, 1);
    assert_eq!(db.count("outbox").await, 1);
}

#[tokio::test]
async fn an_outcome_of_a_removed_message_is_reported_as_such() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft::default()).await;
    db.execute("delete from pending; delete from message").await;
    let late = settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::Accepted])]);
    assert_eq!(db.outbox.settle(&[late]).await.unwrap(), [SettleResult::Gone]);
    assert_eq!(db.count("event").await, 0);
}

#[tokio::test]
async fn the_reply_of_a_provider_may_contain_anything() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft { recipients: 2, ..Draft::default() }).await;
    let mut odd = attempt("primary", &[OutcomeClass::Deferred, OutcomeClass::Accepted]);
    for (_, verdict) in &mut odd.outcome.verdicts {
        verdict.code = "5\u{0}5".into();
        verdict.detail = "it's \\ \"so\" \u{1f4ee} {,}\0".into();
    }
    odd.outcome.provider_message_id = Some("<a\0b>".into());
    db.outbox.settle(&[settlement(&claimed, 2, vec![odd])]).await.unwrap();
    let event = status(&db, claimed.lease.id).await.events.remove(0);
    assert_eq!(event.verdicts[1].1.detail, "it's \\ \"so\" \u{1f4ee} {,}\u{fffd}");
    assert_eq!(event.provider_message_id.as_deref(), Some("<a\u{fffd}b>"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn settles_in_different_orders_do_not_deadlock() {
    let db = Database::new().await;
    let count = 60;
    Draft::default().accept(&db.outbox, count).await;
    for round in 0..10 {
        let_delays_pass(&db).await;
        let claimed = claim(&db.outbox, count).await;
        assert_eq!(claimed.len(), count);
        let mut tasks = JoinSet::new();
        // Each task has messages of its own, and all of them report late outcomes of the others.
        for n in 0..6 {
            let mut batch: Vec<Settlement> =
                claimed.iter().map(|one| settlement_of(one, Vec::new(), waits(&db))).collect();
            batch.rotate_left((n * 7 + round) % count);
            if n % 2 == 1 {
                batch.reverse();
            }
            let outbox = db.outbox.clone();
            tasks.spawn(async move {
                let leases: Vec<_> = batch.iter().map(|settlement| settlement.lease).collect();
                outbox.renew(&leases, 30 * SECOND).await?;
                outbox.settle(&batch).await
            });
        }
        let results: Vec<Result<Vec<SettleResult>, StoreError>> = tasks.join_all().await;
        let done =
            results.into_iter().flat_map(Result::unwrap).filter(|settled| *settled == SettleResult::Done).count();
        assert_eq!(done, count, "each is settled by one");
    }
    assert_eq!(db.deadlocks().await, 0);
}

fn waits(db: &Database) -> Next {
    Next::Retry {
        status: Status::NotYetSent,
        due_at: db.outbox.clock().now(),
        open: vec![RecipientIndex(0)],
        try_first: None,
        block_reason: None,
    }
}

#[tokio::test]
async fn statuses_are_counted_after_mixed_outcomes() {
    let db = Database::new().await;
    Draft::default().accept(&db.outbox, 9).await;
    for (index, one) in claim(&db.outbox, 8).await.iter().enumerate() {
        let class = OutcomeClass::ALL[index % 4];
        db.outbox.settle(&[settlement(one, 1, vec![attempt("primary", &[class])])]).await.unwrap();
    }
    let rows: Vec<(String, i64)> =
        sqlx::query_as("select status::text, count(*) from outbox group by 1").fetch_all(&db.sql).await.unwrap();
    let expected = [("FAILED_NOT_RETRYABLE", 6), ("NOT_YET_SENT", 1), ("SUCCESS_SENT", 2)];
    assert_eq!(
        rows.into_iter().collect::<BTreeMap<_, _>>(),
        expected.map(|(status, count)| (status.to_owned(), count)).into()
    );
}

#[tokio::test]
async fn the_first_provider_is_recorded_by_one_statement() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft::default()).await;
    let statements = StatementCounter::start();
    begin(&db, &claimed).await;
    assert_eq!(statements.take(), 1);
}
