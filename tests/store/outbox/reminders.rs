//! Reminders from each of 400 days keep 400 days of partitions.

use futures_util::future::join_all;
use postrider_email::delivery::Status;
use postrider_store::{AcceptResult, RetentionJob};
use postrider_test_support::{
    outbox::{DAY, Draft},
    postgres::Database,
};

use super::retention::{make_day, retention, turn};

#[tokio::test]
#[ignore = "slow"]
async fn those_of_400_days_are_kept_and_many_readers_do_not_use_up_the_locks() {
    let db = Database::new().await;
    let mut ids = Vec::new();
    for days_ago in 0..400 {
        make_day(&db, days_ago.into()).await;
        let reminder =
            Draft { age: days_ago * DAY, wait: (days_ago + 1) * DAY, ..Draft::keyed(days_ago.to_string(), "a") };
        ids.extend(reminder.accept(&db.outbox, 1).await);
    }
    db.execute("update pending set due_at = now() + interval '1 day', give_up_at = now() + interval '4 days'").await;
    assert_eq!(turn(&db.outbox).await.finished, 0);
    assert_eq!(db.count("idempotency").await, 400);

    let read = async || {
        let (statuses, contents) = tokio::join!(db.outbox.status(&ids, None), db.outbox.contents(&ids));
        assert_eq!(Vec::from_iter(statuses.unwrap().iter().map(|status| status.id)), ids);
        assert!(contents.unwrap().into_iter().all(|(_, message)| message.is_ok()));
    };
    join_all((0..8).map(|_| read())).await;
    assert_eq!(db.outbox.cancel(&ids, None).await.unwrap(), [Some(Status::Canceled); 400]);
}

#[tokio::test]
async fn a_canceled_reminder_keeps_its_key_until_retention_has_passed_since_it_was_due() {
    // With a batch of one, the day's other rows are deleted. Otherwise its tables are emptied.
    for batch in [1, 1_000] {
        let db = Database::new().await;
        let reminder = |key: &str| Draft { wait: 60 * DAY, ..Draft::keyed(key.to_owned(), "a") };
        let mut ids = Draft::default().accept(&db.outbox, 1).await;
        for key in ["first", "second"] {
            ids.extend(reminder(key).accept(&db.outbox, 1).await);
        }
        db.outbox.cancel(&ids, None).await.unwrap();
        let mut job = RetentionJob::new(db.outbox.clone(), postrider_config::Retention { batch, ..retention() });
        let now = db.outbox.clock().now();
        let due_and_kept = now + 60 * DAY + retention().finished;

        assert_eq!(job.run_at(now + 10 * DAY).await.unwrap().finished, 1);
        assert_eq!(job.run_at(due_and_kept - DAY).await.unwrap().finished, 0);
        let repeated = reminder("first").new_message(&db.outbox);
        let results = db.outbox.resolve_duplicates(&[&repeated]).await.unwrap();
        assert_eq!(results, [Some(AcceptResult::Duplicate { id: ids[1], status: Some(Status::Canceled) })]);
        assert_eq!(job.run_at(due_and_kept + 2 * DAY).await.unwrap().finished, 2);
        assert_eq!(db.count("idempotency").await, 0);
    }
}
