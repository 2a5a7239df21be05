//! Erased data stays erased, whatever else is done with the tables.

use postrider_config::Retention;
use postrider_email::{delivery::OutcomeClass, message::EmailAddress};
use postrider_store::{ErasureMode, Outbox, RetentionJob, Settlement};
use postrider_test_support::{
    outbox::{attempt, claim, settlement},
    postgres::Database,
};

use super::{
    retention::retention,
    retirement::{accept_old, old_day},
};

/// Erases an address in the whole outbox, and returns how many messages were erased.
pub(super) async fn erase(outbox: &Outbox, address: &str) -> u64 {
    let address = EmailAddress::parse(address).unwrap();
    let (mut count, mut from) = (0, None);
    loop {
        let erased = outbox.erase(&address, from, ErasureMode::Erase).await.unwrap();
        count += erased.count;
        from = erased.next;
        if from.is_none() {
            return count;
        }
    }
}

/// Settles all due messages as refused, so that they need manual action.
async fn refuse_all(db: &Database) {
    let claimed = claim(&db.outbox, 100).await;
    let refused: Vec<Settlement> = claimed
        .iter()
        .map(|one| settlement(one, 1, vec![attempt("primary", &[OutcomeClass::MessageRejected])]))
        .collect();
    db.outbox.settle(&refused).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn data_erased_while_its_partition_is_cleaned_up_does_not_come_back() {
    let db = Database::new().await;
    old_day(&db, 10, 20).await;
    for round in 0..25 {
        refuse_all(&db).await;
        let settings = Retention { batch: 1000, ..retention() };
        let (outbox, other) = (db.outbox.clone(), db.outbox.clone());
        let emptying = tokio::spawn(async move { RetentionJob::new(outbox, settings).run_once().await.unwrap() });
        let erasing = tokio::spawn(async move { erase(&other, "secret-0@example.org").await });
        let (_, erased) = (emptying.await.unwrap(), erasing.await.unwrap());
        assert!(erased >= 20, "{erased} in round {round}");
        assert_eq!(db.columns_containing("secret-0").await, Vec::<String>::new(), "round {round}");

        // Other messages for the next round: some that are finished, and some that stay.
        accept_old(&db.outbox, &format!("over-{round}"), 5).await;
        refuse_all(&db).await;
        db.execute(
            "with gone as (delete from pending where id not in (select id from message where content = '') returning id)
            insert into event (message_id, kind, at, status, finished_at, rounds, attempts)
            select id, 'CANCELED', now(), 'CANCELED', now() - interval '9 days', 0, 0 from gone",
        )
        .await;
        accept_old(&db.outbox, &format!("stays-{round}"), 20).await;
    }
}
