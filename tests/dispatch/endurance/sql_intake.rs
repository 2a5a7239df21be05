//! Sessions send by SQL while Postrider, the connections of its readers and the caller's Postgres are killed in turn,
//! and while the caller's database is restored.

use std::{
    sync::atomic::{AtomicBool, AtomicUsize, Ordering},
    time::Duration,
};

use futures_util::future::join_all;
use postrider_devtools::sandbox::postgres::Mode;
use postrider_test_support::{
    caller::until,
    intake_source::{ORDER, Shop, reports_nothing},
    process::Process,
};
use sqlx::AssertSqlSafe;
use tokio::time::sleep;
use uuid::Uuid;

use super::Form;

const SESSIONS: usize = 20;

#[tokio::test]
#[ignore = "slow"]
async fn each_request_in_the_table_becomes_one_message() {
    survives_kills("table").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn each_request_in_the_log_becomes_one_message() {
    survives_kills("log").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn no_request_is_lost_when_the_publication_is_created_again_or_restored() {
    let form = Form::chosen();
    let rounds = form.of(2, 12);
    let shop = Shop::new("log").await;
    let processes = [shop.start().await, shop.start().await];
    until("the log is used", || shop.log_is_used()).await;
    let (committed, is_over) = (AtomicUsize::new(0), AtomicBool::new(false));
    let load = join_all((0..SESSIONS / 4).map(|_| async {
        while !is_over.load(Ordering::Relaxed) {
            // It fails while a restore has dropped the function or a table.
            let is_committed = sqlx::raw_sql(ORDER).execute(&shop.sql).await.is_ok();
            committed.fetch_add(is_committed.into(), Ordering::Relaxed);
            sleep(Duration::from_millis(10)).await;
        }
    }));
    let disturb = async {
        for round in 0..rounds {
            more_are_committed(&committed).await;
            recreate_publication(round, &shop, &committed).await;
            more_are_committed(&committed).await;
            until("the log is used again", || async {
                shop.command("resume").await.expect_success();
                shop.execute("checkpoint").await;
                shop.log_is_used().await
            })
            .await;
            each_order_has_a_message(&shop).await;
        }
        is_over.store(true, Ordering::Relaxed);
    };
    tokio::join!(load, Box::pin(disturb));
    let orders = each_order_has_a_message(&shop).await;
    for process in &processes {
        reports_nothing(process).await;
    }
    form.report("publication", &format_args!("created again {rounds} times; {orders} orders, each with its message"));
}

async fn more_are_committed(committed: &AtomicUsize) {
    let before = committed.load(Ordering::Relaxed);
    until("more are committed", || async { committed.load(Ordering::Relaxed) > before + 50 }).await;
}

async fn recreate_publication(round: usize, shop: &Shop, committed: &AtomicUsize) {
    if round % 2 == 1 {
        return shop.dump_and_restore().await;
    }
    shop.execute("drop publication postrider_intake").await;
    more_are_committed(committed).await;
    shop.execute("create publication postrider_intake").await;
}

/// Returns the number of orders. There can be more messages: a restore removes the orders that came after its dump.
async fn each_order_has_a_message(shop: &Shop) -> usize {
    let orders: Vec<Uuid> = sqlx::query_scalar("select message_id from orders").fetch_all(&shop.sql).await.unwrap();
    until("each order has a message", || async {
        let count = sqlx::query_scalar::<_, i64>("select count(*) from message where id = any ($1)").bind(&orders);
        count.fetch_one(&shop.outbox.sql).await.unwrap() == orders.len() as i64
    })
    .await;
    orders.len()
}

async fn survives_kills(reader: &str) {
    let form = Form::chosen();
    let (rounds, commits) = form.of((3, 5), (20, 50));
    let shop = Shop::new(reader).await;
    let mut processes = vec![shop.start().await, shop.start().await];
    for round in 0..rounds {
        if reader == "log" {
            shop.slot_catches_up().await;
            until("the log is used", || shop.log_is_used()).await;
        }
        let committed = AtomicUsize::new(0);
        let disturb = async {
            until("half is sent", || async { committed.load(Ordering::Relaxed) >= SESSIONS * commits / 2 }).await;
            kill(round, &shop, &mut processes).await;
        };
        tokio::join!(join_all((0..SESSIONS).map(|_| session(&shop, commits, &committed))), Box::pin(disturb));
    }
    if reader == "log" {
        shop.slot_catches_up().await;
    }
    // There are more if a commit was retried because its answer was lost.
    let messages = shop.orders_become_messages().await;
    assert!(messages >= rounds * SESSIONS * commits);
    shop.outbox.tally_is_exact().await;
    for process in &processes {
        reports_nothing(process).await;
    }
    form.report(reader, &format_args!("{rounds} kills; {messages} committed requests, one message each"));
}

/// Commits that many requests, and rolls one back before every fifth.
async fn session(shop: &Shop, commits: usize, committed: &AtomicUsize) {
    for index in 0..commits {
        let sql = if index % 5 == 0 { &format!("begin; {ORDER}; rollback; {ORDER}") } else { ORDER };
        until("it commits", || async { sqlx::raw_sql(AssertSqlSafe(sql)).execute(&shop.sql).await.is_ok() }).await;
        committed.fetch_add(1, Ordering::Relaxed);
    }
}

async fn kill(round: usize, shop: &Shop, processes: &mut Vec<Process>) {
    match round % 3 {
        0 => {
            join_all(processes.drain(..).map(Process::kill)).await;
            processes.extend([shop.start().await, shop.start().await]);
        }
        1 => {
            let readers = "pg_stat_activity where application_name like 'postrider%'";
            shop.execute(&format!("select pg_terminate_backend(pid) from {readers}")).await;
        }
        _ => shop.server.restart(Mode::Immediate).await.unwrap(),
    }
}
