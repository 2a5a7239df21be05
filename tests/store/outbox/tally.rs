//! Counts are exact, and their cost depends neither on the number of messages nor on open snapshots.

use std::sync::Arc;

use postrider_devtools::sandbox::postgres::Postgres;
use postrider_email::delivery::Status;
use postrider_store::Outbox;
use postrider_test_support::{
    app::TestApp, caller::email_to, outbox::Draft, own_server::from_template, postgres::Database, setup::Setup,
};
use sqlx::Connection;

/// How many pages a count reads, as Postgres reports.
async fn pages_read(db: &Database) -> i64 {
    let explain = "explain (analyze, buffers, timing off, format json) select status, n from tally_sum()";
    let mut connection = db.sql.acquire().await.unwrap();
    // The first time in a session the tables' definitions are read too.
    sqlx::query(explain).execute(&mut *connection).await.unwrap();
    let plan: serde_json::Value = sqlx::query_scalar(explain).fetch_one(&mut *connection).await.unwrap();
    let plan = &plan[0]["Plan"];
    plan["Shared Hit Blocks"].as_i64().unwrap() + plan["Shared Read Blocks"].as_i64().unwrap()
}

/// Writes differences as status changes do, each in its own transaction.
async fn write(db: &Database, count: usize) {
    db.execute(&format!(
        "do $$ begin
            for n in 1 .. {count} loop
                insert into tally (day, status, n)
                values (current_date, 'IN_PROCESS', -1), (current_date, 'SUCCESS_SENT', 1);
                commit;
            end loop;
        end $$"
    ))
    .await;
}

async fn count(outbox: &Outbox, status: Status) -> u64 {
    let counts = outbox.counts().await.unwrap();
    counts.iter().find(|(of, _)| *of == status).unwrap().1
}

#[tokio::test]
#[ignore = "slow"]
async fn counting_many_messages_reads_as_little_as_counting_a_few() {
    let db = Database::new().await;
    Draft::default().accept(&db.outbox, 10).await;
    let few = pages_read(&db).await;
    db.execute(
        "insert into pending (id, lane, status, due_at, give_up_at, hold)
        select
            (substr(message.id::text, 1, 14) || substr(gen_random_uuid()::text, 15))::uuid, pending.lane,
            'NOT_YET_SENT', now(), now() + interval '1 day', false
        from (select id from message limit 1) as message
        join pending on pending.id = message.id
        cross join generate_series(1, 50000);
        insert into tally (day, status, n) values (current_date, 'NOT_YET_SENT', 50000)",
    )
    .await;
    assert_eq!(count(&db.outbox, Status::NotYetSent).await, 50_010);
    Draft::default().accept(&db.outbox, 5).await;
    assert_eq!(count(&db.outbox, Status::NotYetSent).await, 50_015);
    let many = pages_read(&db).await;
    assert!(many <= few + 5, "{few} pages for ten, {many} for 50,000");
}

#[tokio::test]
#[ignore = "slow"]
async fn a_held_snapshot_does_not_make_counting_or_folding_slower_and_slower() {
    let server = Postgres::start(from_template()).await.unwrap();
    let db = Database::on(&server).await;
    db.execute("insert into tally (day, status, n) values (current_date, 'IN_PROCESS', 20000)").await;
    let mut reader = db.sql.acquire().await.unwrap();
    let mut open = reader.begin().await.unwrap();
    sqlx::raw_sql("set transaction isolation level repeatable read; select count(*) from tally")
        .execute(&mut *open)
        .await
        .unwrap();
    let mut pages = Vec::new();
    for round in 1..=5 {
        write(&db, 2000).await;
        assert!(db.outbox.compact_tally().await.unwrap() >= 4000);
        db.execute("vacuum tally").await;
        assert_eq!(count(&db.outbox, Status::SuccessSent).await, 2000 * round);
        pages.push(pages_read(&db).await);
    }
    assert!(db.count("tally").await < 10);
    let dead: i64 = db.scalar("select pg_relation_size('tally') / 8192").await;
    assert!(dead > 60, "nothing was held: the table has {dead} pages");
    assert!(pages.iter().all(|&read| read <= pages[0] + 3), "pages read after each round: {pages:?}");
    let seen: i64 = sqlx::query_scalar("select sum(n)::bigint from tally").fetch_one(&mut *open).await.unwrap();
    assert_eq!(seen, 20000, "the held snapshot is unchanged");
}

#[tokio::test]
async fn uncommitted_changes_are_counted_once_they_are_committed() {
    let db = Database::new().await;
    let mut writer = db.sql.begin().await.unwrap();
    sqlx::query("insert into tally (day, status, n) values (current_date, 'EXPIRED', 7)")
        .execute(&mut *writer)
        .await
        .unwrap();
    for round in 1..=3 {
        write(&db, 1000).await;
        assert_eq!(db.outbox.compact_tally().await.unwrap(), 2000);
        assert_eq!(count(&db.outbox, Status::SuccessSent).await, 1000 * round);
    }
    writer.commit().await.unwrap();
    assert_eq!(count(&db.outbox, Status::Expired).await, 7);
    write(&db, 1000).await;
    assert_eq!(db.outbox.compact_tally().await.unwrap(), 2001);
    assert_eq!((count(&db.outbox, Status::Expired).await, count(&db.outbox, Status::SuccessSent).await), (7, 4000));
}

#[tokio::test]
async fn a_few_differences_are_not_folded() {
    let db = Database::new().await;
    write(&db, 400).await;
    assert_eq!(db.outbox.compact_tally().await.unwrap(), 0);
    assert_eq!(db.count("tally").await, 800);
    write(&db, 200).await;
    assert_eq!(db.outbox.compact_tally().await.unwrap(), 1200);
}

#[tokio::test]
async fn counts_are_right_after_the_database_was_copied_to_another_server() {
    let db = Database::new().await;
    // Transactions of another server, which has seen more of them.
    db.execute(
        "insert into tally (day, status, n, xact, is_opening)
        values (current_date, 'SUCCESS_SENT', 5, '9000000000', true);
        insert into tally (day, status, n, xact) values (current_date, 'SUCCESS_SENT', 2, '9000000001')",
    )
    .await;
    Draft::default().accept(&db.outbox, 3).await;
    let told = || async { (count(&db.outbox, Status::SuccessSent).await, count(&db.outbox, Status::NotYetSent).await) };
    assert_eq!(told().await, (7, 3));
    assert!(db.outbox.compact_tally().await.unwrap() > 0);
    assert_eq!(told().await, (7, 3));
    assert_eq!(db.count("tally where xact > '8000000000'").await, 0);
    Draft::default().accept(&db.outbox, 3).await;
    assert_eq!(told().await, (7, 6));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn counts_stay_right_when_transaction_ids_reach_those_of_a_restored_database() {
    let setup = Setup::new().http("nobody", "http://127.0.0.1:1/");
    let database = Arc::new(Database::new().await);
    Draft::default().accept(&database.outbox, 3).await;
    database
        .execute("update tally set is_opening = true, xact = (pg_current_xact_id()::text::bigint + 40)::text::xid8")
        .await;
    let app = TestApp::start_on(database.clone(), &setup).await;
    for index in 0..60 {
        app.send(email_to(&format!("ada-{index}@example.org"))).await;
    }
    app.finish().await;
    assert_eq!(database.outbox.counts().await.unwrap().iter().map(|(_, count)| count).sum::<u64>(), 63);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn several_processes_fold_concurrently_and_counts_stay_exact() {
    let db = Database::new().await;
    db.execute("insert into tally (day, status, n) values (current_date, 'IN_PROCESS', 3000)").await;
    let mut tasks = tokio::task::JoinSet::new();
    for _ in 0..3 {
        let outbox = db.another_process().await.outbox;
        tasks.spawn(async move {
            let mut folded = 0;
            while count(&outbox, Status::SuccessSent).await < 3000 {
                folded += outbox.compact_tally().await.unwrap();
                let counts = outbox.counts().await.unwrap();
                assert_eq!(counts.iter().map(|(_, count)| count).sum::<u64>(), 3000);
            }
            folded
        });
    }
    for _ in 0..6 {
        write(&db, 500).await;
    }
    assert!(tasks.join_all().await.iter().sum::<u64>() > 1000);
    assert_eq!(count(&db.outbox, Status::InProcess).await, 0);
}

#[tokio::test]
async fn the_outbox_works_under_a_publication_for_all_tables() {
    let db = Database::new().await;
    db.execute("create publication warehouse for all tables").await;
    let without_identity: Option<Vec<String>> = db
        .scalar(
            "select array_agg(relname::text)
            from pg_class
            where relnamespace = current_schema()::regnamespace and relkind in ('r', 'p')
                and relreplident <> 'f' and pg_get_replica_identity_index(oid) is null
                and not (relkind = 'p' and exists (select from pg_index where indrelid = oid and indisprimary))",
        )
        .await;
    assert_eq!(without_identity, None, "these tables need a primary key or a replica identity");
    Draft::default().accept(&db.outbox, 1).await;
    db.execute("insert into tally (day, status, n) select current_date, 'EXPIRED', 0 from generate_series(1, 5000)")
        .await;
    assert!(db.outbox.compact_tally().await.unwrap() >= 5000);
    db.tally_is_exact().await;
}
