//! Blocked messages are found and released by their block reason.

use postrider_email::{
    delivery::{BlockReason, Next, ProviderName, Status},
    message::{MessageId, RecipientIndex},
};
use postrider_store::{ClaimedMessage, Settlement};
use postrider_test_support::{
    outbox::{Draft, HOUR, claim, settlement_of},
    postgres::Database,
};

fn of_domain(domain: &str) -> BlockReason {
    BlockReason {
        chain: "default".into(),
        bound_to: None,
        left_out: Vec::new(),
        sender_domain: Some(domain.into()),
        sender_hash: None,
        awaits_sign_after: None,
        ignores_signs_from: Vec::new(),
        demotion_wait: None,
        limit_demand: None,
    }
}

/// A round in which the block reason was found.
fn met(db: &Database, claimed: &ClaimedMessage, block_reason: Option<&BlockReason>) -> Settlement {
    let next = Next::Retry {
        status: Status::NotYetSent,
        due_at: db.outbox.clock().now() + HOUR,
        open: vec![RecipientIndex(0)],
        try_first: None,
        block_reason: block_reason.cloned(),
    };
    settlement_of(claimed, Vec::new(), next)
}

async fn ids(db: &Database) -> Vec<MessageId> {
    let mut ids: Vec<MessageId> = claim(&db.outbox, 100).await.iter().map(|one| one.lease.id).collect();
    ids.sort();
    ids
}

#[tokio::test]
async fn messages_wait_by_block_reason_and_the_oldest_are_released_first() {
    let db = Database::new().await;
    assert!(db.outbox.block_reasons().await.unwrap().is_empty());
    Draft::default().accept(&db.outbox, 10).await;
    let mut claimed = claim(&db.outbox, 10).await;
    claimed.sort_by_key(|one| one.lease.id);
    let (one, other) =
        (of_domain("one.example"), BlockReason { bound_to: Some(ProviderName::new("first")), ..of_domain("x") });
    let way = |index| [Some(&one), Some(&other), None][index % 3];
    let settlements: Vec<Settlement> =
        claimed.iter().enumerate().map(|(index, claimed)| met(&db, claimed, way(index))).collect();
    db.outbox.settle(&settlements).await.unwrap();
    assert!(ids(&db).await.is_empty());
    let mut seen = db.outbox.block_reasons().await.unwrap();
    seen.sort();
    assert_eq!(seen, [one.clone(), other.clone()]);

    let first_three: Vec<MessageId> = claimed.iter().step_by(3).map(|one| one.lease.id).take(3).collect();
    let let_go = db.outbox.unblock(&one, 3).await.unwrap();
    assert_eq!(let_go.iter().map(|lane| (lane.lane, lane.count)).collect::<Vec<_>>(), [(claimed[0].lane, 3)]);
    assert!(let_go[0].due_at <= db.outbox.clock().now() && let_go[0].due_at > db.outbox.clock().now() - HOUR);
    assert_eq!(ids(&db).await, first_three);
    // Claimed messages are not released.
    assert_eq!(db.outbox.unblock(&one, 100).await.unwrap()[0].count, 1);
    assert_eq!(db.outbox.block_reasons().await.unwrap(), [other]);
    assert!(db.outbox.unblock(&one, 100).await.unwrap().is_empty());
}

#[tokio::test]
async fn a_message_that_is_not_released_is_due_in_time_and_expires() {
    let db = Database::new().await;
    Draft { expire_in: Some(2 * HOUR), ..Draft::default() }.accept(&db.outbox, 2).await;
    let claimed = claim(&db.outbox, 2).await;
    let way = of_domain("one.example");
    db.outbox.settle(&claimed.iter().map(|one| met(&db, one, Some(&way))).collect::<Vec<_>>()).await.unwrap();
    let pass = "update pending set due_at = due_at - interval '1 hour'";
    db.execute(pass).await;
    let again = claim(&db.outbox, 1).await;
    assert_eq!(again.len(), 1);
    assert_eq!(db.outbox.release(&[again[0].lease]).await.unwrap(), 1);
    assert_eq!(db.outbox.unblock(&way, 100).await.unwrap()[0].count, 1, "released messages are not blocked");
    db.execute("update pending set expire_at = now() - interval '1 second'").await;
    assert!(claim(&db.outbox, 2).await.is_empty());
    assert_eq!(db.count("pending").await, 0);
}
