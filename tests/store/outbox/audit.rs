//! The audit log in the database: duplicate views, filters and retention.

use futures_util::future::try_join_all;
use postrider_config::Retention;
use postrider_email::message::{ClientId, MessageId};
use postrider_store::{Actor, AuditAction, AuditFilter, AuditRetention, AuditSource};
use postrider_test_support::postgres::Database;

fn actor(client: &str, source: AuditSource) -> Actor {
    Actor { client: ClientId::new(client), source }
}

async fn fill(db: &Database, count: u32, client: &str, action: AuditAction, days_ago: u32) {
    db.execute(&format!(
        "insert into audit_log (key, at, client, source, action, target, messages)
        select gen_random_uuid(), now() - interval '{days_ago} days', '{client}', 'grpc', '{}', '', '{{}}'
        from generate_series(1, {count})",
        action.as_str()
    ))
    .await;
}

#[tokio::test]
async fn views_of_a_message_by_one_actor_are_recorded_once_in_ten_minutes() {
    let db = Database::new().await;
    let [one, other] = [(); 2].map(|()| MessageId::new_at(db.outbox.clock().now()));
    let view = async |client, source, id| {
        db.store.audit.record(&actor(client, source), AuditAction::ViewContent, Some(id)).await
    };
    try_join_all((0..4).map(|_| view("ada", AuditSource::Console, one))).await.unwrap();
    assert_eq!(db.count("audit_log").await, 1);
    view("ada", AuditSource::Console, other).await.unwrap();
    view("ada", AuditSource::Grpc, one).await.unwrap();
    view("bob", AuditSource::Console, one).await.unwrap();
    assert_eq!(db.count("audit_log").await, 4);
    db.execute("update audit_log set at = at - interval '11 minutes'").await;
    view("ada", AuditSource::Console, one).await.unwrap();
    assert_eq!(db.count("audit_log").await, 5);
}

#[tokio::test]
async fn filters_find_old_entries_without_reading_the_newer_ones() {
    let db = Database::new().await;
    let id = MessageId::new_at(db.outbox.clock().now());
    db.store.audit.record(&actor("bob", AuditSource::Grpc), AuditAction::RetryMessages, Some(id)).await.unwrap();
    fill(&db, 4_999, "ada", AuditAction::SignIn, 0).await;
    fill(&db, 5_000, "bob", AuditAction::SignOut, 0).await;
    db.execute("analyze audit_log").await;
    let filter =
        |client: Option<&str>, action, message| AuditFilter { client: client.map(Into::into), action, message };
    for (filter, before, expected) in [
        (filter(None, None, None), None, &[10_000, 9_999][..]),
        (filter(None, None, None), Some(7_000), &[6_999, 6_998]),
        (filter(Some("ada"), None, None), None, &[5_000, 4_999]),
        (filter(Some("bob"), None, None), Some(5_002), &[5_001, 1]),
        (filter(None, Some(AuditAction::SignIn), None), None, &[5_000, 4_999]),
        (filter(Some("bob"), Some(AuditAction::SignIn), None), None, &[]),
        (filter(None, None, Some(id)), None, &[1]),
        (filter(Some("bob"), None, Some(id)), None, &[1]),
    ] {
        let found = db.store.audit.list(&filter, before, 2).await.unwrap();
        assert_eq!(found.iter().map(|entry| entry.id).collect::<Vec<_>>(), expected, "{filter:?}");
    }
    db.store.close().await;
    db.sessions_ended().await;
    let read = "select seq_tup_read + idx_tup_fetch from pg_stat_user_tables where relname = 'audit_log'";
    let read: i64 = db.scalar(read).await;
    assert!(read < 100, "{read} rows were read");
}

#[tokio::test]
async fn entries_are_removed_after_a_year_in_batches() {
    let db = Database::new().await;
    fill(&db, 7, "old", AuditAction::SignIn, 367).await;
    fill(&db, 2, "kept", AuditAction::SignIn, 364).await;
    // Only the time of the database counts.
    db.outbox.clock().correct(time::Duration::days(10));
    AuditRetention::new(db.store.audit.clone(), Retention { batch: 3, ..Retention::default() })
        .run_once()
        .await
        .unwrap();
    assert_eq!(db.scalar::<Vec<String>>("select array_agg(client) from audit_log").await, ["kept", "kept"]);
}
