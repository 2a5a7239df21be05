//! Daily partitions are created ahead by any process, while others read.

use std::time::Duration;

use postrider_config as config;
use postrider_store::{PartitionStatus, Store};
use postrider_test_support::{
    outbox::{DAY, Draft, insert},
    postgres::Database,
};
use sqlx::Connection;
use tokio::task::JoinSet;

const DAYS: &str = "pg_inherits where inhparent in ('message'::regclass, 'event'::regclass)";

#[tokio::test]
async fn partitions_are_created_once() {
    let db = Database::new().await;
    // The template has them from yesterday to the day after tomorrow.
    assert_eq!(db.outbox.create_partitions(2).await.unwrap(), 0);
    assert_eq!(db.outbox.create_partitions(5).await.unwrap(), 3);
    assert_eq!(db.outbox.create_partitions(5).await.unwrap(), 0);
    assert_eq!(db.count(DAYS).await, 2 * 7);
    assert_eq!(db.count("pg_class where relkind = 'r' and relispartition").await, 2 * 7);
}

#[tokio::test]
async fn partitions_ahead_are_counted_up_to_the_first_missing_one() {
    let db = Database::new().await;
    let made = || async { db.outbox.partition_status().await.unwrap() };
    assert_eq!(made().await, PartitionStatus { is_ready_for_intake: true, ahead: 2 });
    db.outbox.create_partitions(6).await.unwrap();
    assert_eq!(made().await.ahead, 6);
    let third: String = db.scalar("select to_char((now() at time zone 'UTC')::date + 3, 'YYYYMMDD')").await;
    db.execute(&format!("drop table event_{third}")).await;
    assert_eq!(made().await, PartitionStatus { is_ready_for_intake: true, ahead: 2 });
    db.outbox.clock().correct(time::Duration::days(3));
    assert_eq!(made().await, PartitionStatus { is_ready_for_intake: false, ahead: 3 }, "today is missing");
    db.execute(&format!("alter table message detach partition message_{third}; drop table message_{third}")).await;
    db.outbox.create_partitions(0).await.unwrap();
    assert_eq!(made().await, PartitionStatus { is_ready_for_intake: true, ahead: 3 });
    // At the end of the last day.
    db.outbox.clock().correct(time::Duration::days(6));
    let day_ends = db.outbox.clock().now().replace_time(time::macros::time!(23:30));
    db.outbox.clock().correct(day_ends - time::OffsetDateTime::now_utc());
    assert_eq!(made().await, PartitionStatus { is_ready_for_intake: false, ahead: 0 });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn several_processes_create_partitions_concurrently() {
    let db = Database::new().await;
    let mut processes = JoinSet::new();
    for _ in 0..6 {
        let outbox = db.another_process().await.outbox;
        processes.spawn(async move { outbox.create_partitions(20).await.unwrap() });
    }
    assert_eq!(processes.join_all().await.iter().sum::<usize>(), 18, "each partition is created by one process");
    assert_eq!(db.count(DAYS).await, 2 * 22);
}

#[tokio::test]
async fn creating_partitions_does_not_wait_for_a_long_reader() {
    let db = Database::new().await;
    Draft::default().accept(&db.outbox, 1).await;
    let mut reader = db.sql.acquire().await.unwrap();
    let mut open = reader.begin().await.unwrap();
    sqlx::raw_sql("set transaction isolation level repeatable read").execute(&mut *open).await.unwrap();
    sqlx::query("select count(*) from outbox").execute(&mut *open).await.unwrap();
    assert_eq!(db.outbox.create_partitions(4).await.unwrap(), 2);
    Draft::default().accept(&db.outbox, 1).await;
    open.commit().await.unwrap();
}

#[tokio::test]
async fn waiting_for_a_locked_table_does_not_block_others() {
    let db = Database::new().await;
    let mut other = db.sql.acquire().await.unwrap();
    let mut open = other.begin().await.unwrap();
    // The lock of a vacuum or another change of the table: reads and writes continue.
    sqlx::query("lock table message in share update exclusive mode").execute(&mut *open).await.unwrap();
    let outbox = db.outbox.clone();
    let making = tokio::spawn(async move { outbox.create_partitions(3).await });
    // Until it waits for the lock.
    let waiting = "pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'";
    while db.count(waiting).await == 0 {
        Draft::default().accept(&db.outbox, 1).await;
    }
    Draft::default().accept(&db.outbox, 1).await;
    open.commit().await.unwrap();
    assert_eq!(making.await.unwrap().unwrap(), 1);
}

#[tokio::test]
async fn a_message_without_a_partition_is_refused_and_the_others_are_not() {
    let db = Database::new().await;
    let lost = Draft { age: 5 * DAY, ..Draft::default() }.new_message(&db.outbox);
    let error = insert(&db.outbox, &[lost]).await.unwrap_err();
    assert!(error.to_string().contains("no partition"), "{error}");
    Draft::default().accept(&db.outbox, 1).await;
}

#[tokio::test]
async fn a_partition_has_its_storage_settings() {
    let db = Database::new().await;
    let options: Vec<String> = db
        .scalar(
            "select array_agg(distinct array_to_string(reloptions, ' ')) from pg_class
            where relkind = 'r' and relname ~ '^message_2'",
        )
        .await;
    assert_eq!(options, ["autovacuum_vacuum_insert_threshold=-1"]);
    let lz4 = "pg_attribute where attname = 'content' and attcompression = 'l' and attrelid in
        (select oid from pg_class where relname ~ '^message_2')";
    assert_eq!(db.count(lz4).await, 4);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_and_rerun_migrations_work_in_a_schema_of_any_name() {
    let db = Database::new().await;
    let settings = config::Database { schema: "Post \"rider\"".into(), ..db.settings.clone() };
    let mut processes = JoinSet::new();
    for _ in 0..4 {
        let (settings, url) = (settings.clone(), db.url.clone());
        processes.spawn(async move {
            let outbox = Store::connect(&settings, &url).await.unwrap().outbox;
            outbox.database().migrate().await.unwrap();
            outbox.database().migrate().await.unwrap();
            outbox.create_partitions(0).await.unwrap();
            Draft::default().accept(&outbox, 1).await;
        });
    }
    processes.join_all().await;
    assert_eq!(db.count(r#""Post ""rider""".outbox"#).await, 4);
    assert_eq!(db.count("outbox").await, 0);
}

#[tokio::test]
#[ignore = "slow"]
async fn a_migration_that_waits_for_a_lock_does_not_block_others() {
    let db = Database::new().await;
    // One migration that changes `pending` is missing.
    db.execute(
        "delete from _sqlx_migrations where version = 11;
        alter table pending drop column waits_again;
        alter table provider_state drop column put_back_at_version cascade",
    )
    .await;
    // A backup reads the table in a long transaction.
    let mut backup = db.sql.begin().await.unwrap();
    sqlx::query("lock table pending in access share mode").execute(&mut *backup).await.unwrap();
    let outbox = Store::connect(&db.settings, &db.url).await.unwrap().outbox;
    let migrating = tokio::spawn(async move { outbox.database().migrate().await });
    for _ in 0..40 {
        let mut user = db.sql.begin().await.unwrap();
        sqlx::raw_sql("set local lock_timeout = '10s'; select from pending for update")
            .execute(&mut *user)
            .await
            .unwrap();
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert!(!migrating.is_finished());
    backup.commit().await.unwrap();
    migrating.await.unwrap().unwrap();
    assert_eq!(db.store.database.missing_migrations().await.unwrap(), 0);
}

#[tokio::test]
async fn without_our_compression_postgres_compresses_a_small_email_and_keeps_it_in_its_row() {
    let db = Database::new().await;
    let mut new = Draft::default().new_message(&db.outbox);
    std::sync::Arc::make_mut(&mut new.message).email.text = Some("Thank you. ".repeat(400));
    insert(&db.outbox.clone().with_compression(false), &[new]).await.unwrap();
    assert_eq!(db.count("message where pg_column_compression(content) = 'lz4'").await, 1);
    let movable = "pg_attribute where attrelid = (select tableoid from message) and attstorage not in ('p', 'm')";
    assert_eq!(db.count(movable).await, 0, "a column is missing in KEPT_IN_ROW");
}
