//! How much a claim reads while a long transaction holds back vacuum, and by which plan.

use std::{collections::BTreeMap, time::Duration};

use postrider_config as config;
use postrider_email::delivery::OutcomeClass;
use postrider_store::{ClaimRequest, Outbox, Remaining, Settlement, Store};
use postrider_test_support::{
    outbox::{Draft, HOUR, attempt, request, settlement},
    postgres::Database,
};
use sqlx::{AssertSqlSafe, Connection, PgConnection, Row};
use time::OffsetDateTime;

/// How many pages of `pending` and its indexes were read, and how many index entries of due messages, including those
/// of dead rows.
async fn read(db: &Database) -> (i64, i64) {
    db.sessions_ended().await;
    let pages = "select (heap_blks_read + heap_blks_hit + idx_blks_read + idx_blks_hit)::bigint
        from pg_statio_user_tables where relname = 'pending'";
    let entries = "select idx_tup_read::bigint from pg_stat_user_indexes where indexrelname = 'pending_due'";
    (db.scalar(pages).await, db.scalar(entries).await)
}

/// An outbox whose sessions report what they read when it is closed.
async fn outbox(db: &Database) -> Outbox {
    let settings = config::Database { max_connections: 2, ..db.settings.clone() };
    Store::connect(&settings, &db.url).await.unwrap().outbox
}

/// Adds rows that became due an hour ago, a millisecond apart.
async fn fill(db: &Database, count: u32) {
    Draft { wait: HOUR, ..Draft::default() }.accept(&db.outbox, 1).await;
    db.execute(&format!(
        "insert into pending (id, lane, status, due_at, give_up_at, hold)
        select
            (substr(message.id::text, 1, 15) || substr(gen_random_uuid()::text, 16))::uuid,
            lane.id, 'NOT_YET_SENT', now() - interval '1 hour' + n * interval '1 ms', now() + interval '1 day', false
        from message, lane, generate_series(1, {count}) as n"
    ))
    .await;
}

/// Claims and settles like a dispatcher, each time from the position that the last claim reached. Returns that
/// position.
async fn work(outbox: &Outbox, mut request: ClaimRequest, batches: usize) -> (usize, Option<OffsetDateTime>) {
    let (mut done, mut position) = (0, request.lanes[0].since);
    for _ in 0..batches {
        request.lanes[0].since = position.map(|position| position - Duration::from_secs(1));
        let claims = outbox.claim(&request).await.unwrap();
        let settlements: Vec<Settlement> = claims
            .messages
            .iter()
            .map(|one| settlement(one, 1, vec![attempt("primary", &[OutcomeClass::Accepted])]))
            .collect();
        outbox.settle(&settlements).await.unwrap();
        done += settlements.len();
        position = match claims.lanes[0].remaining {
            Remaining::From(position) => Some(position),
            Remaining::Nothing => Some(claims.at),
        };
    }
    (done, position)
}

#[tokio::test]
#[ignore = "slow"]
async fn a_claim_reads_no_more_while_vacuum_cannot_remove_dead_rows() {
    let db = Database::new().await;
    db.execute("alter table pending set (autovacuum_enabled = false)").await;
    fill(&db, 10_000).await;
    let mut reader = db.sql.acquire().await.unwrap();
    let mut open = reader.begin().await.unwrap();
    sqlx::raw_sql("set transaction isolation level repeatable read").execute(&mut *open).await.unwrap();
    sqlx::query("select count(*) from outbox").execute(&mut *open).await.unwrap();

    let first = outbox(&db).await;
    let all = request(&first, 1000).await;
    let (done, position) = work(&first, all.clone(), 11).await;
    assert_eq!(done, 10_000);
    first.database().close().await;
    Draft::default().accept(&db.outbox, 300).await;
    db.store.close().await;

    let before = read(&db).await;
    let second = outbox(&db).await;
    let mut from_there = ClaimRequest { limit: 100, ..all.clone() };
    from_there.lanes[0].limit = 100;
    from_there.lanes[0].since = position;
    let mut claimed = 0;
    for _ in 0..3 {
        claimed += second.claim(&from_there).await.unwrap().messages.len();
    }
    second.database().close().await;
    let after = read(&db).await;
    assert_eq!(claimed, 300);
    // About nine pages for each message: its row is found, locked, written, and added to two indexes. The entries are
    // those of the 300 messages, and of earlier ones that were due less than a second before.
    let (pages, entries) = (after.0 - before.0, after.1 - before.1);
    assert!(pages < 300 * 20 && entries <= 3 * 300, "{pages} pages and {entries} entries for 300 messages");

    // For comparison: from the beginning, every dead row is read.
    let third = outbox(&db).await;
    assert!(third.claim(&all).await.unwrap().messages.is_empty());
    third.database().close().await;
    let spared = read(&db).await.1 - after.1;
    assert!(spared >= 10_000, "the dead rows were not there: {spared}");
    open.commit().await.unwrap();
}

/// The generic plan of a statement, in a session like those of the outbox.
async fn plan(sql: &mut PgConnection, statement: &str, types: &str, values: &str) -> String {
    let prepare = format!("prepare statement ({types}) as {statement}");
    sqlx::raw_sql(AssertSqlSafe(prepare)).execute(&mut *sql).await.unwrap();
    let explain = format!("explain execute statement ({values})");
    let rows = sqlx::raw_sql(AssertSqlSafe(explain)).fetch_all(&mut *sql).await.unwrap();
    rows.iter().map(|row| row.get::<String, _>(0) + "\n").collect()
}

#[tokio::test]
async fn a_claim_uses_the_index_of_due_messages_even_if_planned_for_empty_tables() {
    let db = Database::new().await;
    db.execute("analyze").await;
    let mut sql = db.sql.acquire().await.unwrap();
    sqlx::raw_sql(
        "set plan_cache_mode = force_generic_plan; set enable_seqscan = off; set enable_bitmapscan = off; set jit = off",
    )
    .execute(&mut *sql)
    .await
    .unwrap();
    let plan = plan(
        &mut sql,
        include_str!("../../../src/store/outbox/dispatch/claim.sql"),
        "int[], timestamptz[], int[], text[], bigint, interval, bigint[], boolean, bigint[]",
        "'{1}', '{1970-01-01}', '{100}', '{p}', 100, '30 s', '{7}', true, '{}'",
    )
    .await;
    assert!(plan.contains("Index Scan using pending_due on pending"), "{plan}");
    assert!(plan.contains("Tid Scan on pending"), "{plan}");
    let scans = plan.lines().filter(|line| line.contains("Scan") && line.contains(" on pending"));
    let by_way: BTreeMap<bool, usize> = scans.fold(BTreeMap::new(), |mut ways, line| {
        *ways.entry(line.contains("Seq Scan") || line.contains("pending_pkey")).or_insert(0) += 1;
        ways
    });
    assert_eq!(by_way, BTreeMap::from([(false, 2)]), "{plan}");
}

#[tokio::test]
async fn messages_committed_late_are_claimed_and_those_behind_the_position_are_found_by_a_scan() {
    let db = Database::new().await;
    Draft::default().accept(&db.outbox, 1).await;
    let all = request(&db.outbox, 10).await;
    let (done, position) = work(&db.outbox, all.clone(), 2).await;
    assert_eq!(done, 1);
    let position = position.unwrap();
    let from_there = {
        let mut request = all.clone();
        request.lanes[0].since = Some(position - Duration::from_secs(1));
        request
    };
    let due_before = |time: Duration| {
        let age = db.outbox.clock().now() - position + time;
        Draft { age: age.try_into().unwrap(), ..Draft::default() }
    };
    let late = due_before(Duration::from_millis(800)).accept(&db.outbox, 1).await;
    let claimed = db.outbox.claim(&from_there).await.unwrap().messages;
    assert_eq!(claimed.iter().map(|one| one.lease.id).collect::<Vec<_>>(), late, "its commit took its time");

    let hidden = due_before(Duration::from_secs(60)).accept(&db.outbox, 1).await;
    assert!(db.outbox.claim(&from_there).await.unwrap().messages.is_empty());
    let earliest = db.outbox.list_lanes().await.unwrap()[0].earliest.unwrap();
    assert!(earliest < position, "it is behind the position");
    let mut back = all;
    back.lanes[0].since = Some(earliest);
    let claimed = db.outbox.claim(&back).await.unwrap().messages;
    assert_eq!(claimed.iter().map(|one| one.lease.id).collect::<Vec<_>>(), hidden);
}
