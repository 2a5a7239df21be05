//! The replication slot of the log reader: who reads it, and what happens when it is not as the reader left it.

use std::process::Stdio;

use postrider_config::IntakeReader;
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    caller::until,
    intake_source::{ORDER, Shop, reports, reports_nothing},
    problems::{commands, listed},
    process::Process,
};
use tokio::process::Command;

/// A source whose log was read by a process that has stopped.
async fn read_before() -> Shop {
    let shop = Shop::new("log").await;
    let process = shop.start_reading().await;
    shop.execute(ORDER).await;
    shop.slot_catches_up().await;
    process.finish().await;
    shop.slot_is("not active").await;
    shop
}

/// Checks that the log is not read until the operator's command, and that requests arrive all the while.
async fn waits_for_resume(shop: &Shop, process: &Process, reason: &str) {
    reports(process, reason).await;
    shop.execute(ORDER).await;
    assert_eq!(shop.orders_become_messages().await, 2);
    assert!(!process.log().contains("this process reads the log"));

    let problem = listed(process, "SQL_INTAKE_FAILING", |problem| problem.detail.starts_with(reason)).await;
    assert_eq!(commands(&problem), ["postrider intake resume shop"]);
    assert!(shop.command("resume").await.expect_success().contains("Requests committed since 2"));
    process.wrote("this process reads the log").await;
    shop.execute(ORDER).await;
    assert_eq!(shop.orders_become_messages().await, 3);
    reports_nothing(process).await;
    assert!(shop.command("resume").await.expect_success().contains("nothing was skipped"));
}

#[tokio::test]
#[ignore = "slow"]
async fn a_missing_slot_is_not_created_and_a_recreated_one_is_not_read() {
    let shop = read_before().await;
    shop.execute("select pg_drop_replication_slot(slot_name) from pg_replication_slots").await;
    let process = shop.start().await;
    reports(&process, "SLOT_MISSING").await;
    assert!(!shop.has("pg_replication_slots").await);
    shop.command("install").await.expect_success();
    waits_for_resume(&shop, &process, "SLOT_ADVANCED").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_slot_that_falls_behind_is_reported_before_it_is_lost() {
    let shop = read_before().await;
    shop.execute("select pg_logical_emit_message(true, 'other', repeat('x', 2000000))").await;
    let by_table = shop.setup.clone().set("intake.shop.reader", "table").set("intake.shop.slot_warning_bytes", 1 << 20);
    let process = Process::start_as_is(&shop.outbox, &by_table).await;
    reports(&process, "SLOT_UNUSED").await;
    reports(&process, "SLOT_BEHIND").await;
    process.kill().await;

    shop.execute("alter system set max_slot_wal_keep_size = 0").await;
    until("the slot is lost", || async {
        shop.execute("select pg_reload_conf(), pg_switch_wal(); checkpoint").await;
        shop.has("pg_replication_slots where wal_status = 'lost'").await
    })
    .await;
    shop.execute("alter system reset max_slot_wal_keep_size").await;
    shop.execute("select pg_reload_conf()").await;
    waits_for_resume(&shop, &shop.start().await, "SLOT_LOST").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_slot_that_another_program_reads_or_has_advanced_is_reported() {
    let shop = read_before().await;
    let program = shop.text("select setting || '/pg_recvlogical' from pg_config where name = 'BINDIR'").await;
    let slot = shop.text("select slot_name::text from pg_replication_slots").await;
    let mut other = Command::new(program);
    other.args(["--dbname", &shop.server.url("postgres"), "--slot", &slot, "--start", "--file=-", "-s1", "-F1"]);
    other.args(["-oproto_version=1", "-opublication_names=postrider_intake", "-omessages=true"]);
    let mut other = other.stdout(Stdio::null()).kill_on_drop(true).spawn().unwrap();
    shop.slot_is("active").await;
    let process = shop.start().await;
    reports(&process, "SLOT_TAKEN").await;
    assert!(shop.command("resume").await.err.contains("pg_recvlogical"));
    assert!(!shop.log_is_used().await);

    shop.execute("create table written ()").await;
    shop.slot_catches_up().await;
    other.kill().await.unwrap();
    waits_for_resume(&shop, &process, "SLOT_ADVANCED").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn another_process_takes_over_from_a_frozen_reader() {
    let shop = Shop::new("log").await;
    let first = Process::start_as_is(&shop.outbox, &shop.setup.clone().set("intake.shop.timeout", "2s")).await;
    first.wrote("this process reads the log").await;
    first.freeze();
    shop.execute(ORDER).await;
    let _second = shop.start_reading().await;
    assert_eq!(shop.orders_become_messages().await, 1);
    first.thaw();
    shop.execute("create table written ()").await;
    shop.slot_catches_up().await;
    assert_eq!(shop.orders_become_messages().await, 1);
}

#[tokio::test]
#[ignore = "slow"]
async fn while_the_outbox_is_blocked_heartbeats_go_on_and_nothing_is_confirmed() {
    let mut shop = Shop::new("log").await;
    shop.setup = shop.setup.set("intake.shop.timeout", "12s");
    let process = shop.start_reading().await;
    let mut lock = shop.outbox.sql.begin().await.unwrap();
    sqlx::raw_sql("lock table pending in share mode").execute(&mut *lock).await.unwrap();
    // More than one batch, in one transaction.
    shop.execute(&format!("{ORDER} from generate_series(1, 1600)")).await;
    let blocked = "pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'";
    until("the reader is blocked", || async { shop.outbox.count(blocked).await > 0 }).await;
    let answered = format!("pg_stat_replication where reply_time > '{}'", shop.text("select now()::text").await);
    until("a heartbeat arrives", || shop.has(&answered)).await;
    process.kill().await;
    lock.rollback().await.unwrap();

    let _process = shop.start().await;
    assert_eq!(shop.orders_become_messages().await, 1600);
}

#[tokio::test]
async fn the_stored_position_follows_a_source_that_was_restored() {
    let shop = read_before().await;
    shop.outbox.execute("update intake_position set lsn = 1e15").await;
    let process = shop.start_reading().await;
    assert!(process.log().contains("the source was restored"));
    assert_eq!(shop.outbox.count("intake_position where lsn < 1e15").await, 1);
}

#[tokio::test]
async fn a_read_only_transaction_cannot_send_by_the_log() {
    let shop = Shop::new("log").await;
    let _process = shop.start_reading().await;
    let mut read_only = shop.sql.begin_with("begin read only").await.unwrap();
    let call = ORDER.trim_start_matches("insert into orders ");
    let error = sqlx::raw_sql(call).execute(&mut *read_only).await.unwrap_err();
    assert!(error.to_string().contains("read-only transaction"), "{error}");
}

#[tokio::test]
async fn the_slot_can_follow_a_failover_where_postgres_allows_that() {
    let shop = Shop::new("table").await;
    let script = sql_intake::script(IntakeReader::Log);
    shop.execute(&script).await;
    shop.execute(script.lines().last().unwrap().trim_start_matches("-- ")).await;
    // Before Postgres 17 there is no such column.
    assert!(
        shop.has("pg_replication_slots as slot where to_jsonb(slot) ->> 'failover' is distinct from 'false'").await
    );
}

#[tokio::test]
#[ignore = "slow"]
async fn the_log_is_used_only_after_the_reader_has_caught_up() {
    let shop = read_before().await;
    let process = shop.start_reading().await;
    let mut lock = shop.outbox.sql.begin().await.unwrap();
    sqlx::raw_sql("lock table pending in share mode").execute(&mut *lock).await.unwrap();
    assert!(shop.log_is_used().await);
    shop.execute(ORDER).await;
    process.kill().await;
    shop.slot_is("not active").await;

    let process = shop.start().await;
    shop.slot_is("active").await;
    assert!(!shop.log_is_used().await);
    lock.rollback().await.unwrap();
    process.wrote("this process reads the log").await;
    assert!(shop.log_is_used().await);
    assert_eq!(shop.orders_become_messages().await, 2);
}

/// A source with one request in the log that no process has read.
async fn with_unread_request() -> Shop {
    let shop = read_before().await;
    let process = shop.start_reading().await;
    process.freeze();
    shop.execute(ORDER).await;
    process.kill().await;
    shop.slot_is("not active").await;
    assert!(!shop.table_was_used().await);
    shop
}

#[tokio::test]
#[ignore = "slow"]
async fn resume_keeps_a_stuck_slot_that_can_be_decoded_again() {
    let shop = with_unread_request().await;
    shop.outbox.execute("update intake_position set failure = 'it has passed'").await;
    let process = shop.start().await;
    reports(&process, "SLOT_STUCK").await;
    assert!(shop.command("resume").await.expect_success().contains("nothing was skipped"));
    assert_eq!(shop.orders_become_messages().await, 2);
}

#[tokio::test]
async fn requests_in_the_log_of_a_server_that_takes_no_writes_are_read() {
    let shop = with_unread_request().await;
    shop.execute("alter database postgres set default_transaction_read_only = on").await;
    let process = shop.start().await;
    reports(&process, "UNREADABLE").await;
    assert_eq!(shop.orders_become_messages().await, 2);
}
