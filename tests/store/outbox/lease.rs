//! Renewal, release and loss of leases.

use postrider_email::{
    delivery::{OutcomeClass, ProviderName, Status},
    message::{RecipientIndex, UnknownOutcome},
};
use postrider_store::{AttemptStart, ContentFault, HistoryKind, Lease, LeaseStatus, SettleResult};
use postrider_test_support::{
    outbox::{Draft, HOUR, SECOND, attempt, claim, lost_reply_with_key, settlement},
    postgres::Database,
};

use super::{claimed_one, let_delays_pass, let_leases_run_out};

const HELD: LeaseStatus = LeaseStatus::Held { cancel_requested: false };

#[tokio::test]
async fn a_renewed_lease_is_not_reclaimed() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft::default()).await;
    let_leases_run_out(&db).await;
    let stranger = Lease { token: claimed.lease.token.wrapping_add(1), ..claimed.lease };
    let renewed = db.outbox.renew(&[stranger, claimed.lease], HOUR).await.unwrap();
    assert_eq!(renewed, [(stranger, LeaseStatus::Lost), (claimed.lease, HELD)]);
    assert!(claim(&db.outbox, 10).await.is_empty());
    let status = db.outbox.status(&[claimed.lease.id], None).await.unwrap().remove(0);
    let due_at = status.due_at.unwrap();
    assert!(due_at > db.outbox.clock().now() + HOUR / 2);
}

#[tokio::test]
async fn a_reclaimed_lease_is_invalid_for_every_statement() {
    let db = Database::new().await;
    let first = claimed_one(&db, &Draft::default()).await;
    let_leases_run_out(&db).await;
    let second = claim(&db.outbox, 10).await.remove(0);
    let provider = ProviderName::new("secondary");
    let finished = [attempt("primary", &[OutcomeClass::Unavailable])];
    let lost = db
        .outbox
        .record_attempt_start(&first.lease, &AttemptStart::new(1, &finished, &[RecipientIndex(0)], &provider))
        .await
        .unwrap();
    assert_eq!(lost, LeaseStatus::Lost);
    assert_eq!(db.outbox.renew(&[first.lease], HOUR).await.unwrap(), [(first.lease, LeaseStatus::Lost)]);
    assert_eq!(db.outbox.release(&[first.lease]).await.unwrap(), 0);
    let settled = db.outbox.settle(&[settlement(&first, 1, finished.to_vec())]).await.unwrap();
    assert_eq!(settled, [SettleResult::Late]);
    assert_eq!(db.outbox.renew(&[second.lease], HOUR).await.unwrap(), [(second.lease, HELD)]);
}

#[tokio::test]
async fn a_renewal_reports_a_cancellation() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft::default()).await;
    db.execute("update pending set cancel_requested = true").await;
    let renewed = db.outbox.renew(&[claimed.lease], HOUR).await.unwrap();
    assert_eq!(renewed, [(claimed.lease, LeaseStatus::Held { cancel_requested: true })]);
}

#[tokio::test]
async fn a_released_message_is_due_immediately_and_unchanged() {
    let db = Database::new().await;
    let untried = claimed_one(&db, &Draft::default()).await;
    assert_eq!(db.outbox.release(&[untried.lease]).await.unwrap(), 1);
    let status = || async { db.outbox.status(&[untried.lease.id], None).await.unwrap().remove(0) };
    assert_eq!((status().await.status, status().await.rounds), (Status::NotYetSent, 0));

    let again = claim(&db.outbox, 10).await.remove(0);
    assert!(again.state.untried);
    let unknown = settlement(&again, 1, vec![lost_reply_with_key("secondary")]);
    assert_eq!(db.outbox.settle(&[unknown]).await.unwrap(), [SettleResult::Done]);
    let_delays_pass(&db).await;
    let third = claim(&db.outbox, 10).await.remove(0);
    assert_eq!((third.provider.as_str(), third.state.try_first.is_some(), third.state.rounds), ("secondary", true, 1));
    assert_eq!(db.outbox.release(&[third.lease]).await.unwrap(), 1);
    assert_eq!((status().await.status, status().await.rounds), (Status::RequiredResend, 1));
    let fourth = claim(&db.outbox, 10).await.remove(0);
    assert_eq!(
        (fourth.provider.as_str(), fourth.state.try_first.is_some()),
        ("secondary", true),
        "it still is asked first"
    );
    assert_eq!(status().await.events.len(), 1, "a release is not part of the history");
}

#[tokio::test]
async fn a_postponed_message_is_due_after_the_delay_or_when_it_has_to_end() {
    let db = Database::new().await;
    let drafts = [Draft::default(), Draft { expire_in: Some(HOUR), ..Draft::default() }, Draft::default()];
    let mut ids = Vec::new();
    for draft in drafts {
        ids.extend(draft.accept(&db.outbox, 1).await);
    }
    let claimed = claim(&db.outbox, 10).await;
    let leases: Vec<Lease> = claimed.iter().map(|one| one.lease).collect();
    db.execute(&format!("update pending set cancel_requested = true where id = '{}'", ids[2])).await;
    assert_eq!(db.outbox.postpone(&leases, 2 * HOUR, ContentFault::Other).await.unwrap(), 3);
    let statuses = db.outbox.status(&ids, None).await.unwrap();
    assert!(statuses.iter().all(|one| (one.status, one.rounds, one.events.len()) == (Status::NotYetSent, 0, 0)));
    let minutes: Vec<f64> =
        statuses.iter().map(|one| (one.due_at.unwrap() - one.accepted_at).as_seconds_f64() / 60.0).collect();
    for (minutes, expected) in minutes.iter().zip([120.0, 60.0, 0.0]) {
        assert!((minutes - expected).abs() < 2.0, "{minutes} is not about {expected}");
    }
    assert_eq!(db.outbox.postpone(&leases, HOUR, ContentFault::Other).await.unwrap(), 0, "the leases have ended");
}

#[tokio::test]
async fn the_start_of_an_attempt_records_earlier_ones_and_the_next_provider() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft { recipients: 2, ..Draft::default() }).await;
    let tried = attempt("primary", &[OutcomeClass::Accepted, OutcomeClass::Unavailable]);
    let next = ProviderName::new("secondary");
    // Twice, as after a lost response.
    for _ in 0..2 {
        let held = db
            .outbox
            .record_attempt_start(
                &claimed.lease,
                &AttemptStart::new(1, std::slice::from_ref(&tried), &[RecipientIndex(1)], &next),
            )
            .await
            .unwrap();
        assert_eq!(held, HELD);
    }
    let after = db.outbox.status(&[claimed.lease.id], None).await.unwrap().remove(0);
    assert_eq!(after.provider, Some(next));
    assert_eq!(after.events.len(), 1);
    let event = &after.events[0];
    assert_eq!((event.kind, event.round, event.at), (HistoryKind::Attempt, Some(1), tried.started_at));
    assert_eq!(event.duration, Some(tried.duration));
    assert_eq!(event.verdicts, tried.outcome.verdicts);
    assert_eq!(db.scalar::<i32>("select attempts from outbox").await, 1);

    let_leases_run_out(&db).await;
    let again = claim(&db.outbox, 10).await.remove(0);
    assert_eq!(
        (again.provider.as_str(), again.state.try_first.is_some()),
        ("secondary", true),
        "the second may have it"
    );
    assert_eq!((again.open, again.state.accepted_before), (Some(vec![RecipientIndex(1)]), true));
}

#[tokio::test]
async fn no_attempt_starts_for_a_canceled_message() {
    let db = Database::new().await;
    let hold = Draft { unknown_outcome: UnknownOutcome::Hold, ..Draft::default() };
    let claimed = claimed_one(&db, &hold).await;
    db.execute("update pending set cancel_requested = true").await;
    let provider = ProviderName::new("primary");
    let held = db
        .outbox
        .record_attempt_start(&claimed.lease, &AttemptStart::new(1, &[], &[RecipientIndex(0)], &provider))
        .await
        .unwrap();
    assert_eq!(held, LeaseStatus::Held { cancel_requested: true });
    // If that dispatcher dies now, it is on record that nothing was sent.
    let_leases_run_out(&db).await;
    assert!(claim(&db.outbox, 10).await.is_empty());
    let after = db.outbox.status(&[claimed.lease.id], None).await.unwrap().remove(0);
    assert_eq!(after.status, Status::Canceled);
}

#[tokio::test]
async fn a_renewal_skips_a_locked_row_and_keeps_its_lease() {
    let db = Database::new().await;
    let locked = claimed_one(&db, &Draft::default()).await.lease;
    let mut other = db.sql.begin().await.unwrap();
    sqlx::query("update pending set cancel_requested = true").execute(&mut *other).await.unwrap();
    let free = claimed_one(&db, &Draft::default()).await.lease;

    let renewed = db.outbox.renew(&[locked, free], HOUR).await.unwrap();
    assert_eq!(renewed, [(locked, LeaseStatus::Locked { cancel_requested: false }), (free, HELD)]);
    other.commit().await.unwrap();
    let renewed = db.outbox.renew(&[locked], 30 * SECOND).await.unwrap();
    assert_eq!(renewed, [(locked, LeaseStatus::Held { cancel_requested: true })]);
}
