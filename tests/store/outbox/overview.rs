//! The outbox in numbers.

use std::time::Duration;

use postrider_email::{
    delivery::OutcomeClass,
    message::{ClientId, Priority},
};
use postrider_store::LaneMode;
use postrider_test_support::{
    outbox::{Draft, HOUR, attempt, claim, settlement},
    postgres::Database,
};

async fn oldest_due(db: &Database) -> Vec<(Priority, Duration)> {
    db.outbox.oldest_due().await.unwrap()
}

#[tokio::test]
async fn the_oldest_message_to_be_sent_is_reported_by_priority() {
    let db = Database::new().await;
    let none = Priority::ALL.map(|priority| (priority, Duration::ZERO));
    assert_eq!(oldest_due(&db).await, none);
    // One that is not due yet, and one that needs manual action.
    Draft { wait: HOUR, priority: Priority::High, ..Draft::default() }.accept(&db.outbox, 1).await;
    Draft { priority: Priority::Bulk, ..Draft::default() }.accept(&db.outbox, 1).await;
    let claimed = claim(&db.outbox, 1).await.remove(0);
    db.outbox
        .settle(&[settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::MessageRejected])])])
        .await
        .unwrap();
    assert_eq!(oldest_due(&db).await, none);

    for (client, age) in [("a", 1), ("b", 3), ("c", 2)] {
        Draft { client, ..Draft::default() }.accept(&db.outbox, 2).await;
        db.execute(&format!(
            "update pending set due_at = now() - interval '{age} hours' from lane
            where lane.id = pending.lane and lane.client = '{client}'"
        ))
        .await;
    }
    let oldest = oldest_due(&db).await;
    assert_eq!((oldest[0].1, oldest[2].1), (Duration::ZERO, Duration::ZERO));
    assert!((3 * HOUR..4 * HOUR).contains(&oldest[1].1), "{oldest:?}");
    // Messages in a paused lane wait for an operator.
    let set_mode = async |mode| {
        assert!(db.outbox.set_lane_mode("default", Priority::Normal, &ClientId::new("b"), mode).await.unwrap());
        (db.outbox.lanes_paused().await.unwrap(), oldest_due(&db).await[1].1.as_secs() / 3600)
    };
    assert_eq!(set_mode(LaneMode::Paused).await, (1, 2));
    assert_eq!(set_mode(LaneMode::Open).await, (0, 3));
    // Claimed messages do not wait until their leases have expired.
    claim(&db.outbox, 10).await;
    assert_eq!(oldest_due(&db).await, none);
    super::let_leases_run_out(&db).await;
    assert!(oldest_due(&db).await[1].1 >= Duration::from_secs(1));
}
