//! Delivery events that settle an unknown outcome.

use postrider_email::{
    delivery::{Attempt, DeliveryEventKind, IncomingEvent, OutcomeClass, ProviderName, Reach, Status},
    message::{RecipientIndex, UnknownOutcome},
};
use postrider_store::{ClaimedMessage, Mode};
use postrider_test_support::{
    events::reports::{event, record},
    outbox::{Draft, attempt, claim, settlement},
    postgres::Database,
};

use super::{begin, claimed_one, let_delays_pass, let_leases_run_out};

const POLICIES: [UnknownOutcome; 2] = [UnknownOutcome::Resend, UnknownOutcome::Hold];

async fn report(db: &Database, claimed: &ClaimedMessage, provider: &str, kind: DeliveryEventKind, address: &str) {
    record(db, vec![event(claimed.lease.id, provider, kind, address)]).await;
}

async fn status(db: &Database, claimed: &ClaimedMessage) -> Status {
    db.tally_is_exact().await;
    db.outbox.status(&[claimed.lease.id], None).await.unwrap().remove(0).status
}

/// Stores an attempt with these outcomes that began a minute ago.
async fn settle(db: &Database, claimed: &ClaimedMessage, classes: &[OutcomeClass]) {
    let mut attempt = attempt("primary", classes);
    attempt.started_at -= time::Duration::MINUTE;
    let recipients = u16::try_from(classes.len()).unwrap();
    db.outbox.settle(&[settlement(claimed, recipients, vec![attempt])]).await.unwrap();
}

#[tokio::test]
async fn an_event_settles_an_attempt_that_a_crash_has_interrupted() {
    let db = Database::new().await;
    for unknown_outcome in POLICIES {
        let claimed = claimed_one(&db, &Draft { unknown_outcome, ..Draft::default() }).await;
        begin(&db, &claimed).await;
        report(&db, &claimed, "primary", DeliveryEventKind::Delivered, "").await;
        assert_eq!(status(&db, &claimed).await, Status::InProcess, "the outcome may still come");

        let_leases_run_out(&db).await;
        assert!(claim(&db.outbox, 10).await.is_empty());
        assert_eq!(status(&db, &claimed).await, Status::SuccessSent);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn every_kind_of_event_settles_a_timeout_whichever_is_stored_first() {
    use DeliveryEventKind::{Bounced, Complained, Delayed, Delivered, Unsubscribed};
    let db = Database::new().await;
    for kind in [Delivered, Delayed, Bounced, Complained, Unsubscribed] {
        for unknown_outcome in POLICIES {
            for is_event_first in [true, false] {
                let claimed = claimed_one(&db, &Draft { unknown_outcome, ..Draft::default() }).await;
                if is_event_first {
                    report(&db, &claimed, "primary", kind, "").await;
                }
                settle(&db, &claimed, &[OutcomeClass::OutcomeUnknown]).await;
                if !is_event_first {
                    report(&db, &claimed, "primary", kind, "").await;
                }
                let case = format!("{kind:?} {unknown_outcome:?} {is_event_first}");
                assert_eq!(status(&db, &claimed).await, Status::SuccessSent, "{case}");
            }
        }
    }
}

#[tokio::test]
async fn an_event_that_overtakes_the_reply_of_the_backup_is_not_credited_to_the_first_provider() {
    let db = Database::new().await;
    for is_during_attempt in [true, false] {
        let first = claimed_one(&db, &Draft::default()).await;
        settle(&db, &first, &[OutcomeClass::OutcomeUnknown]).await;
        let_delays_pass(&db).await;
        let second = ClaimedMessage { provider: ProviderName::new("backup"), ..claim(&db.outbox, 1).await.remove(0) };
        begin(&db, &second).await;
        if !is_during_attempt {
            db.execute("update pending set begun_at = now() + interval '1 hour'").await;
        }
        report(&db, &second, "backup", DeliveryEventKind::Delivered, "").await;
        let expected = if is_during_attempt { Status::InProcess } else { Status::SuccessSent };
        assert_eq!(status(&db, &second).await, expected);

        db.outbox.settle(&[settlement(&second, 1, vec![attempt("backup", &[OutcomeClass::Accepted])])]).await.unwrap();
        assert_eq!(status(&db, &second).await, Status::SuccessSent);
        assert_eq!(db.count("event where code = 'event'").await, i64::from(!is_during_attempt));
    }
}

/// Posts a bounce with a text while the provider is being called.
async fn overtaken(db: &Database) -> ClaimedMessage {
    let claimed = claimed_one(db, &Draft::default()).await;
    let mut bounce = event(claimed.lease.id, "primary", DeliveryEventKind::Bounced, "");
    bounce.event.detail = "no entry".into();
    record(db, vec![bounce]).await;
    assert_eq!(db.count(&format!("delivery_event where message_id = '{}'", claimed.lease.id)).await, 0);
    claimed
}

#[tokio::test]
async fn a_bounce_that_overtakes_its_reply_waits_for_the_outcome() {
    use OutcomeClass::{Accepted, OutcomeUnknown, Unavailable};
    let db = Database::new().await;
    for (calls, reach, stored) in [
        (&[("primary", Accepted)][..], Reach::No, &["no entry"][..]),
        (&[("primary", OutcomeUnknown)], Reach::No, &["no entry"]),
        (&[("primary", Unavailable), ("backup", Accepted)], Reach::Accepted, &[]),
    ] {
        let claimed = overtaken(&db).await;
        let attempts = calls.iter().map(|(provider, class)| attempt(provider, &[*class]));
        let attempts = attempts.map(|it| Attempt { started_at: it.started_at - time::Duration::MINUTE, ..it });
        db.outbox.settle(&[settlement(&claimed, 1, attempts.collect())]).await.unwrap();

        let message = db.outbox.status(&[claimed.lease.id], None).await.unwrap().remove(0);
        let texts = Vec::from_iter(message.delivery_events.iter().map(|recorded| &recorded.event.detail));
        assert_eq!((message.status, message.history().reach(RecipientIndex(0))), (Status::SuccessSent, reach));
        assert_eq!(texts, stored, "{calls:?}");
    }
    assert_eq!(db.count("withheld_bounce").await, 0);
    db.tally_is_exact().await;
}

#[tokio::test]
async fn a_delay_that_overtakes_its_deferral_is_dropped() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft::default()).await;
    report(&db, &claimed, "primary", DeliveryEventKind::Delayed, "").await;
    settle(&db, &claimed, &[OutcomeClass::Deferred]).await;
    assert_eq!((db.count("delivery_event").await, db.count("withheld_bounce").await), (0, 0));
}

#[tokio::test]
async fn a_bounce_whose_attempt_has_crashed_is_recorded_by_maintenance_or_by_the_takeover() {
    let db = Database::new().await;
    for (stored, is_by_maintenance) in [(0, true), (1, false)] {
        let claimed = overtaken(&db).await;
        db.outbox.release_withheld_bounces().await.unwrap();
        assert_eq!(db.count("delivery_event").await, stored);

        let_leases_run_out(&db).await;
        if is_by_maintenance {
            db.outbox.release_withheld_bounces().await.unwrap();
        } else {
            assert!(claim(&db.outbox, 1).await.is_empty());
        }
        assert_eq!((status(&db, &claimed).await, db.count("delivery_event").await), (Status::SuccessSent, stored + 1));
    }
}

#[tokio::test]
async fn each_of_many_lost_replies_needs_its_own_bounce() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft::default()).await;
    let attempts = (0..9).map(|_| attempt("primary", &[OutcomeClass::OutcomeUnknown]));
    db.outbox.settle(&[settlement(&claimed, 1, attempts.collect())]).await.unwrap();
    for number in 1..=9 {
        let bounce = event(claimed.lease.id, "primary", DeliveryEventKind::Bounced, "");
        record(&db, vec![IncomingEvent { deduplication_key: number.to_string(), ..bounce }]).await;
        let message = db.outbox.condensed_statuses(&[claimed.lease.id]).await.unwrap().remove(0).status.unwrap();
        assert_eq!(message.history().may_have(RecipientIndex(0)), number < 9, "{number}");
    }
}

#[tokio::test]
async fn a_message_that_a_report_or_a_confirmation_settles_counts_as_partly_sent() {
    let db = Database::new().await;
    for is_confirmed in [false, true] {
        let draft = Draft { unknown_outcome: UnknownOutcome::Hold, recipients: 2, ..Draft::default() };
        let claimed = claimed_one(&db, &draft).await;
        settle(&db, &claimed, &[OutcomeClass::RecipientRejected, OutcomeClass::OutcomeUnknown]).await;
        if is_confirmed {
            db.outbox.confirm(&[claimed.lease.id], "", Mode::Write).await.unwrap();
        } else {
            report(&db, &claimed, "primary", DeliveryEventKind::Delivered, "secret-1@example.org").await;
        }
        let rows = "partly_sent where (class, provider, recipients) = ('RECIPIENT_REJECTED', 'primary', '{0}')";
        assert_eq!(db.count(&format!("{rows} and message_id = '{}'", claimed.lease.id)).await, 1, "{is_confirmed}");
    }
}

#[tokio::test]
async fn an_event_settles_only_the_recipient_that_it_names() {
    let db = Database::new().await;
    let draft = Draft { unknown_outcome: UnknownOutcome::Hold, recipients: 2, ..Draft::default() };
    let claimed = claimed_one(&db, &draft).await;
    settle(&db, &claimed, &[OutcomeClass::OutcomeUnknown; 2]).await;
    for address in ["", "stranger@example.org", "secret-1@example.org", "secret-1@example.org"] {
        report(&db, &claimed, "primary", DeliveryEventKind::Delivered, address).await;
    }
    assert_eq!(status(&db, &claimed).await, Status::FailedOutcomeUnknown);
    assert_eq!(db.count("pending where open_recipients = '{0}'").await, 1);
    assert_eq!(db.count("event where kind = 'LATE_OUTCOME'").await, 1);

    report(&db, &claimed, "primary", DeliveryEventKind::Delivered, "secret-0@example.org").await;
    assert_eq!(status(&db, &claimed).await, Status::SuccessSent);
}

#[tokio::test]
async fn a_bounce_that_is_not_about_an_unknown_outcome_settles_nothing() {
    let db = Database::new().await;
    for (class, provider) in [(OutcomeClass::OutcomeUnknown, "secondary"), (OutcomeClass::Deferred, "primary")] {
        let claimed = claimed_one(&db, &Draft::default()).await;
        settle(&db, &claimed, &[class]).await;
        report(&db, &claimed, provider, DeliveryEventKind::Bounced, "").await;
        assert_eq!(status(&db, &claimed).await, Status::RequiredResend, "{class:?}");
    }
}

#[tokio::test]
async fn a_bounce_or_a_delay_is_dropped_only_if_its_provider_has_refused_the_recipient() {
    use DeliveryEventKind::{Bounced, Delayed, Delivered};
    use OutcomeClass::{Accepted, Declined, OutcomeUnknown, RecipientRejected};
    let db = Database::new().await;
    let second = "secret-1@example.org";
    for (classes, provider, kind, address, stored) in [
        ([Declined, Declined], "primary", Bounced, second, 0),
        ([Declined, Declined], "primary", Delayed, "", 0),
        ([Accepted, Declined], "primary", Bounced, second, 0),
        ([Accepted, Declined], "primary", Bounced, "", 1),
        ([Declined, Accepted], "primary", Bounced, second, 1),
        ([Declined, OutcomeUnknown], "primary", Bounced, second, 1),
        ([Declined, RecipientRejected], "primary", Bounced, second, 0),
        ([Declined, Declined], "primary", Delivered, second, 1),
        ([Declined, Declined], "secondary", Bounced, second, 1),
    ] {
        let claimed = claimed_one(&db, &Draft { recipients: 2, ..Draft::default() }).await;
        settle(&db, &claimed, &classes).await;
        report(&db, &claimed, provider, kind, address).await;
        let found = db.count(&format!("delivery_event where message_id = '{}'", claimed.lease.id)).await;
        assert_eq!(found, stored, "{classes:?} {provider} {kind:?} {address}");
        db.execute("update pending set due_at = now() + interval '1 hour' where due_at is not null").await;
    }
}
