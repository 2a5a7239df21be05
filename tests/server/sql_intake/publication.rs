//! A publication that is dropped and created again. Postgres before 18 cannot decode what was written in between.

use postrider_config::IntakeReader;
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    caller::until,
    intake_source::{ORDER, Shop, reports, reports_nothing},
    process::Process,
};

const DROP: &str = "drop publication postrider_intake";
const CREATE: &str = "create publication postrider_intake";

/// Waits for the problem, and checks that requests arrive before and after the operator has repaired it.
async fn is_stuck_until_resumed(shop: &Shop, process: &Process) {
    if shop.has("pg_settings where name = 'server_version_num' and setting::integer < 180000").await {
        reports(process, "SLOT_STUCK").await;
        assert!(process.wrote("SLOT_STUCK").await.contains("publication"));
        shop.slot_is("not active").await;
        // Neither does a process that starts later take the slot.
        reports(&shop.start().await, "SLOT_STUCK").await;
        shop.execute(ORDER).await;
        shop.orders_become_messages().await;
        assert!(shop.command("resume").await.expect_success().contains("Requests committed since 2"));
    } else {
        shop.command("resume").await.expect_success();
    }
    until("the log is used again", || async {
        // A checkpoint lets the slot pass old transactions without delay.
        shop.execute("checkpoint").await;
        shop.log_is_used().await
    })
    .await;
    shop.execute(ORDER).await;
    shop.orders_become_messages().await;
    reports_nothing(process).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn requests_after_a_restore_are_not_lost() {
    let shop = Shop::new("log").await;
    let process = shop.start_reading().await;
    shop.execute(ORDER).await;
    shop.dump_and_restore().await;
    for _ in 0..50 {
        shop.execute(ORDER).await;
    }
    assert_eq!(shop.orders_become_messages().await, 51);
    is_stuck_until_resumed(&shop, &process).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_publication_is_dropped_after_the_requests_in_the_log_and_other_callers_do_not_wait() {
    let shop = Shop::new("log").await;
    let process = shop.start_reading().await;
    let mut early = shop.sql.begin().await.unwrap();
    sqlx::raw_sql(ORDER).execute(&mut *early).await.unwrap();
    assert!(!shop.table_was_used().await);
    let callers = async {
        until("the drop waits", || shop.has("pg_locks where locktype = 'object' and not granted")).await;
        shop.execute(ORDER).await;
        assert!(shop.table_was_used().await);
        // The reader gets this request and the failure together.
        process.freeze();
        early.commit().await.unwrap();
    };
    tokio::join!(shop.execute(DROP), callers);
    shop.execute(ORDER).await;
    process.thaw();
    assert_eq!(shop.orders_become_messages().await, 3);
    reports(&process, "NOT_INSTALLED").await;
    is_stuck_until_resumed(&shop, &process).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_log_is_not_used_while_a_transaction_that_missed_the_publication_is_open() {
    let shop = Shop::new("log").await;
    let process = shop.start_reading().await;
    shop.execute(ORDER).await;
    // It began before the publication was dropped, and its snapshot has the first one.
    let mut old = shop.sql.begin_with("begin isolation level repeatable read; select 1").await.unwrap();
    shop.execute(DROP).await;
    let mut between = shop.sql.begin().await.unwrap();
    sqlx::raw_sql(ORDER).execute(&mut *between).await.unwrap();
    shop.execute(CREATE).await;
    shop.execute("checkpoint").await;
    shop.slot_catches_up().await;
    assert!(!shop.log_is_used().await);

    between.commit().await.unwrap();
    sqlx::raw_sql(ORDER).execute(&mut *old).await.unwrap();
    old.commit().await.unwrap();
    assert_eq!(shop.orders_become_messages().await, 3);
    is_stuck_until_resumed(&shop, &process).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_renamed_publication_is_reported_even_if_postgres_fails_before_the_reader_has_checked_the_slot() {
    let shop = Shop::new("log").await;
    let process = shop.start_reading().await;
    shop.execute(ORDER).await;
    shop.orders_become_messages().await;
    // Each check of the source takes longer than Postgres needs to fail and to release the slot.
    shop.execute(
        "alter table postrider_intake.installation rename to stored;
        create view postrider_intake.installation as select stored.* from postrider_intake.stored, pg_sleep(0.3)",
    )
    .await;
    shop.execute("alter publication postrider_intake rename to other").await;
    shop.execute(ORDER).await;
    shop.execute("alter publication other rename to postrider_intake").await;
    shop.execute(ORDER).await;
    assert_eq!(shop.orders_become_messages().await, 3);
    is_stuck_until_resumed(&shop, &process).await;
}

#[tokio::test]
async fn the_statement_that_creates_the_slot_can_be_retried() {
    let shop = Shop::new("log").await;
    let script = sql_intake::script(IntakeReader::Log);
    let statement = script.lines().last().unwrap().strip_prefix("-- ").unwrap();
    shop.execute(statement).await;
    shop.execute("select pg_drop_replication_slot(slot_name) from pg_replication_slots").await;
    shop.execute(statement).await;
    assert!(shop.has("pg_replication_slots").await);
}
