//! Reminders from each of 400 days keep 400 days of partitions.

use futures_util::future::join_all;
use postrider_email::delivery::Status;
use postrider_test_support::{
    outbox::{DAY, Draft},
    postgres::Database,
};

use super::retention::{make_day, turn};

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
