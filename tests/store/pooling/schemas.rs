//! The tables may be in a schema of any name, and do not see other schemas.

use postrider_config::{self as config, Pooling, Retention};
use postrider_email::delivery::{OutcomeClass, Status};
use postrider_store::{Outbox, RetentionJob, SettleResult, Store};
use postrider_test_support::{
    outbox::{Draft, attempt, settlement},
    postgres::Database,
};

use super::{BOTH, Pooled, claim_of};

/// Names that are misread if they are not quoted.
const ODD: [&str; 3] = ["Re set \"Mail\"", "select", "$user, public; --"];

/// An outbox in a schema of its own.
async fn outbox_in(schema: &str, seen: &Database) -> Outbox {
    let settings = config::Database { schema: schema.to_owned(), ..seen.settings.clone() };
    let outbox = Store::connect(&settings, &seen.url).await.unwrap().outbox;
    outbox.database().migrate().await.unwrap();
    outbox.create_partitions(1).await.unwrap();
    outbox
}

/// How many messages are SUCCESS_SENT, and how many are not.
async fn sent_and_others(outbox: &Outbox) -> (u64, u64) {
    let counts = outbox.counts().await.unwrap();
    let (sent, others): (Vec<_>, Vec<_>) = counts.into_iter().partition(|(status, _)| *status == Status::SuccessSent);
    let sum = |counts: Vec<(Status, u64)>| counts.iter().map(|(_, count)| count).sum();
    (sum(sent), sum(others))
}

/// Does everything with messages in each schema in turn.
async fn by_turns(outboxes: &[Outbox]) {
    for round in 1..=4 {
        let mut ids = Vec::new();
        for (index, outbox) in outboxes.iter().enumerate() {
            ids.push(Draft::keyed(format!("key {round}"), "request").accept(outbox, 1).await);
            Draft::default().accept(outbox, index).await;
        }
        for (index, outbox) in outboxes.iter().enumerate() {
            let claimed = claim_of(outbox, "default", 100).await;
            assert_eq!(claimed.len(), index + 1, "its own alone");
            assert_eq!(outbox.contents(&ids[index]).await.unwrap().len(), 1);
            let (sent, refused) = claimed.split_at(1);
            let sent = settlement(&sent[0], 1, vec![attempt("primary", &[OutcomeClass::Accepted])]);
            assert_eq!(outbox.settle(&[sent]).await.unwrap(), [SettleResult::Done]);
            for one in refused {
                let refused = settlement(one, 1, vec![attempt("primary", &[OutcomeClass::MessageRejected])]);
                assert_eq!(outbox.settle(&[refused]).await.unwrap(), [SettleResult::Done]);
            }
        }
        for (index, outbox) in outboxes.iter().enumerate() {
            for (other, ids) in ids.iter().enumerate() {
                let known = outbox.status(ids, None).await.unwrap();
                assert_eq!(known.len(), usize::from(other == index));
                assert!(known.iter().all(|one| one.status == Status::SuccessSent));
            }
            assert_eq!(sent_and_others(outbox).await, (round, round * index as u64));
        }
    }
}

async fn of_any_name(seen: &Database) {
    let mut outboxes = Vec::new();
    for schema in ODD {
        outboxes.push(outbox_in(schema, seen).await);
    }
    by_turns(&outboxes).await;
    // Retention in one schema does not affect the others.
    let no_retention = Retention { finished: std::time::Duration::ZERO, ..Retention::default() };
    let later = outboxes[1].clock().now() + 2 * time::Duration::DAY;
    RetentionJob::new(outboxes[1].clone(), no_retention).run_at(later).await.unwrap();
    for (index, outbox) in outboxes.iter().enumerate() {
        assert_eq!(sent_and_others(outbox).await.0, if index == 1 { 0 } else { 4 });
        outbox.database().close().await;
    }
    assert_eq!(seen.count("outbox").await, 0, "nor in the schema of the default name");
    assert_eq!(seen.count("pg_extension").await, 1, "plpgsql, which every database has");
    for table in ["message", "pending"] {
        let tables = format!("pg_class where relkind in ('r', 'p') and relname = '{table}'");
        assert_eq!(seen.count(&tables).await, 1 + ODD.len() as i64);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn schemas_of_any_name_in_one_database_do_not_see_each_other() {
    for pooling in BOTH {
        let mut db = Database::new().await;
        db.settings.pooling = Some(pooling);
        of_any_name(&db).await;
    }
}

#[tokio::test]
#[ignore = "needs pgbouncer"]
async fn schemas_do_not_see_each_other_on_the_shared_connections_of_a_pooler() {
    let pooled = Pooled::new(Pooling::Transaction).await;
    of_any_name(&pooled).await;
}
