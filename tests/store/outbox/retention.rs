//! Messages are removed after their retention time, and nothing else is.

use std::{cell::Cell, sync::Arc};

use postrider_config::Retention;
use postrider_email::{
    delivery::{OutcomeClass, Status},
    message::{Email, MessageId},
};
use postrider_store::{AcceptResult, HistoryKind, Outbox, RetentionJob, RetentionResult};
use postrider_test_support::{
    app::TestApp,
    caller::until,
    outbox::{DAY, Draft, HOUR, attempt, claim, insert, settlement},
    postgres::Database,
    problems::{listed, problems},
    setup::Setup,
};
use sqlx::Connection;

use super::let_delays_pass;

/// Creates the partitions of a day in the past.
pub(super) async fn make_day(db: &Database, days_ago: u64) {
    db.outbox.clock().correct(-time::Duration::days(days_ago as i64));
    db.outbox.create_partitions(0).await.unwrap();
    db.store.database.measure_clock().await.unwrap();
}

/// Accepts a message that many days ago, and brings it to a status immediately. Returns its id.
async fn aged(db: &Database, draft: &Draft, days_ago: u32, class: Option<OutcomeClass>) -> MessageId {
    slowly_aged(db, draft, days_ago, days_ago, class).await
}

/// Accepts a message that many days ago, and brings it to a status that many days ago. Returns its id.
async fn slowly_aged(
    db: &Database,
    draft: &Draft,
    days_ago: u32,
    ended: u32,
    class: Option<OutcomeClass>,
) -> MessageId {
    let id = Draft { age: days_ago * DAY, ..draft.clone() }.accept(&db.outbox, 1).await[0];
    db.execute("update pending set give_up_at = now() + interval '1 day'").await;
    if let Some(class) = class {
        let claimed = claim(&db.outbox, 1).await.remove(0);
        assert_eq!(claimed.lease.id, id);
        db.outbox.settle(&[settlement(&claimed, 1, vec![attempt("primary", &[class])])]).await.unwrap();
    }
    let moment = format!("now() - interval '{ended} days'");
    db.execute(&format!("update event set finished_at = {moment} where message_id = '{id}' and status is not null"))
        .await;
    db.execute(&format!("update pending set failed_at = {moment} where id = '{id}' and failed_at is not null")).await;
    db.execute(&format!(
        "update pending set due_at = now() + interval '1 day' where id = '{id}' and due_at is not null"
    ))
    .await;
    id
}

pub(super) fn retention() -> Retention {
    Retention { finished: 7 * DAY, unresolved: 90 * DAY, batch: 3, ..Retention::default() }
}

/// The first run of the job in a process.
pub(super) async fn turn(outbox: &Outbox) -> RetentionResult {
    RetentionJob::new(outbox.clone(), retention()).run_once().await.unwrap()
}

fn finished(count: u64) -> RetentionResult {
    RetentionResult { finished: count, ..RetentionResult::default() }
}

#[tokio::test]
async fn old_finished_messages_are_removed_with_their_history_and_key() {
    let db = Database::new().await;
    make_day(&db, 8).await;
    make_day(&db, 6).await;
    let mut old = Vec::new();
    for n in 0..7 {
        old.push(aged(&db, &Draft::keyed(format!("old-{n}"), "r"), 8, Some(OutcomeClass::Accepted)).await);
    }
    let kept = [
        aged(&db, &Draft::keyed("waits", "r"), 8, Some(OutcomeClass::Unavailable)).await,
        aged(&db, &Draft::keyed("failed", "r"), 8, Some(OutcomeClass::MessageRejected)).await,
        aged(&db, &Draft::keyed("recent", "r"), 6, Some(OutcomeClass::Accepted)).await,
        aged(&db, &Draft::keyed("untried", "r"), 8, None).await,
        slowly_aged(&db, &Draft::keyed("slow", "r"), 8, 6, Some(OutcomeClass::Accepted)).await,
    ];
    assert_eq!(turn(&db.outbox).await, finished(7));
    db.tally_is_exact().await;
    assert!(db.outbox.status(&old, None).await.unwrap().is_empty());
    assert_eq!(db.outbox.status(&kept, None).await.unwrap().len(), 5);
    assert_eq!((db.count("message").await, db.count("event").await, db.count("idempotency").await), (5, 4, 5));
    assert_eq!(turn(&db.outbox).await, finished(0));
    // The keys of the remaining messages are still in use, and the others are free.
    let again = Draft::keyed("waits", "r").new_message(&db.outbox);
    let duplicate = AcceptResult::Duplicate { id: kept[0], status: Some(Status::RequiredResend) };
    assert_eq!(insert(&db.outbox, &[again]).await.unwrap(), [duplicate]);
    Draft::keyed("old-0", "r").accept(&db.outbox, 1).await;
}

#[tokio::test]
async fn keys_aliases_and_links_to_copies_are_removed_with_their_message() {
    let db = Database::new().await;
    make_day(&db, 8).await;
    let old = aged(&db, &Draft::default(), 8, Some(OutcomeClass::Accepted)).await;
    let kept = aged(&db, &Draft::default(), 8, Some(OutcomeClass::MessageRejected)).await;
    let recent = aged(&db, &Draft::default(), 0, None).await;
    let of_a_dropped_day = "01000000-0000-7000-8000-000000000000";
    // Each message has more rows than a batch.
    db.execute(&format!(
        "create table named as
            select id, id || '-' || n as key
            from unnest('{{{old}, {kept}, {recent}, {of_a_dropped_day}}}'::uuid[]) as id, generate_series(1, 4) as n;
        insert into idempotency select 'a', key, id, '' from named;
        insert into message_alias select gen_random_uuid(), id from named;
        insert into copy_link select 'a', key, id from named"
    ))
    .await;

    assert_eq!(turn(&db.outbox).await, finished(1));
    for (table, column) in [("idempotency", "message_id"), ("message_alias", "message_id"), ("copy_link", "first_id")] {
        let ids: Vec<uuid::Uuid> = db.scalar(&format!("select array(select {column} from {table} order by 1)")).await;
        assert_eq!(ids, [[kept.as_uuid(); 4], [recent.as_uuid(); 4]].concat(), "{table}");
    }
}

async fn contents(db: &Database, ids: &[MessageId]) -> Vec<(MessageId, Email)> {
    let contents = db.outbox.contents(ids).await.unwrap();
    contents.into_iter().map(|(id, content)| (id, content.unwrap().email)).collect()
}

#[tokio::test]
async fn remaining_messages_of_a_partition_are_read_and_sent_as_before() {
    let db = Database::new().await;
    make_day(&db, 9).await;
    for _ in 0..3 {
        aged(&db, &Draft::default(), 9, Some(OutcomeClass::Accepted)).await;
    }
    let draft = Draft { recipients: 2, ..Draft::keyed("k", "r") };
    let waits = aged(&db, &draft, 9, Some(OutcomeClass::Unavailable)).await;
    let slow = slowly_aged(&db, &Draft::default(), 9, 2, Some(OutcomeClass::Accepted)).await;
    let ids = [waits, slow];
    let statuses = db.outbox.status(&ids, None).await.unwrap();
    let contents = contents(&db, &ids).await;
    assert_eq!((statuses.len(), statuses[0].events.len(), statuses[1].events.len()), (2, 1, 1));

    assert_eq!(turn(&db.outbox).await, finished(3));
    assert_eq!(db.outbox.status(&ids, None).await.unwrap(), statuses);
    assert!(self::contents(&db, &ids).await == contents);

    let_delays_pass(&db).await;
    let claimed = claim(&db.outbox, 10).await.remove(0);
    assert_eq!(claimed.lease.id, waits);
    let attempts = vec![attempt("primary", &[OutcomeClass::Accepted, OutcomeClass::Accepted])];
    db.outbox.settle(&[settlement(&claimed, 2, attempts)]).await.unwrap();
    let status = db.outbox.status(&[waits], None).await.unwrap().remove(0);
    assert_eq!(status.status, Status::SuccessSent);
    let kinds: Vec<HistoryKind> = status.events.iter().map(|event| event.kind).collect();
    assert_eq!(kinds, [HistoryKind::Attempt, HistoryKind::Attempt]);
    db.tally_is_exact().await;
}

#[tokio::test]
async fn failed_messages_are_removed_after_their_retention_time() {
    let db = Database::new().await;
    make_day(&db, 100).await;
    make_day(&db, 80).await;
    let gone = aged(&db, &Draft::keyed("a", "r"), 100, Some(OutcomeClass::MessageRejected)).await;
    let kept = aged(&db, &Draft::keyed("b", "r"), 80, Some(OutcomeClass::MessageRejected)).await;
    let waits = aged(&db, &Draft::keyed("c", "r"), 100, Some(OutcomeClass::Unavailable)).await;
    let slow = slowly_aged(&db, &Draft::keyed("d", "r"), 100, 80, Some(OutcomeClass::MessageRejected)).await;
    assert_eq!(turn(&db.outbox).await, RetentionResult { unresolved: 1, ..RetentionResult::default() });
    let left: Vec<_> = db.outbox.status(&[gone, kept, waits, slow], None).await.unwrap().iter().map(|s| s.id).collect();
    assert_eq!(left, [kept, waits, slow]);
    assert_eq!((db.count("pending").await, db.count("idempotency").await), (3, 3));
    db.tally_is_exact().await;
}

/// The number of partitions, of messages and of events.
pub(super) async fn days(db: &Database) -> (i64, i64) {
    let tables = |name: &str| format!("pg_class where relkind = 'r' and relname ~ '^{name}_\\d{{8}}$'");
    (db.count(&tables("message")).await, db.count(&tables("event")).await)
}

#[tokio::test]
async fn empty_partitions_of_the_past_are_dropped() {
    let db = Database::new().await;
    let before = days(&db).await;
    for days_ago in [20, 15, 10] {
        make_day(&db, days_ago).await;
    }
    assert_eq!(days(&db).await, (before.0 + 6, before.1 + 6), "each with the day before it");
    let left = aged(&db, &Draft::default(), 15, Some(OutcomeClass::MessageRejected)).await;
    aged(&db, &Draft::default(), 10, Some(OutcomeClass::Accepted)).await;
    assert_eq!(turn(&db.outbox).await, finished(1));
    assert_eq!(days(&db).await, (before.0 + 1, before.1 + 1));
    assert_eq!(db.outbox.status(&[left], None).await.unwrap().len(), 1);
    Draft::default().accept(&db.outbox, 1).await;
}

#[tokio::test]
async fn a_reader_postpones_the_drop_of_empty_partitions_and_blocks_nobody() {
    let db = Database::new().await;
    let before = days(&db).await;
    make_day(&db, 10).await;
    let mut reader = db.sql.acquire().await.unwrap();
    let mut open = reader.begin().await.unwrap();
    sqlx::raw_sql("set transaction isolation level repeatable read").execute(&mut *open).await.unwrap();
    sqlx::query("select count(*) from outbox").execute(&mut *open).await.unwrap();

    let outbox = db.outbox.clone();
    let removing = tokio::spawn(async move { turn(&outbox).await });
    while !removing.is_finished() {
        Draft::default().accept(&db.outbox, 1).await;
        assert!(db.count("outbox").await > 0);
    }
    removing.await.unwrap();
    assert_ne!(days(&db).await, before, "the reader still has them");

    open.commit().await.unwrap();
    turn(&db.outbox).await;
    assert_eq!(days(&db).await, before, "an interrupted cleanup is finished");
}

#[tokio::test]
#[ignore = "slow"]
async fn a_transaction_that_blocks_retention_for_hours_is_a_problem() {
    let db = Arc::new(Database::new().await);
    make_day(&db, 10).await;
    aged(&db, &Draft::default(), 10, Some(OutcomeClass::Accepted)).await;
    let mut open = db.sql.begin().await.unwrap();
    let reader: i32 = sqlx::query_scalar("select pg_backend_pid() from outbox").fetch_one(&mut *open).await.unwrap();

    let app = TestApp::start_on(db.clone(), &Setup::new().set("process.roles", ["api", "maintain"])).await;
    let hours = Cell::new(0);
    until("it is listed", || async {
        app.set_clock_ahead(time::Duration::hours(hours.replace(hours.get() + 1)));
        problems(&app).await.iter().any(|problem| problem.code == "RETENTION_FAILING")
    })
    .await;
    let problem = listed(&app, "RETENTION_FAILING", |_| true).await;
    let advice = problem.next_step.split('`').nth(1).unwrap();
    assert_eq!(db.count(&format!("({advice}) as shown where pid = {reader}")).await, 1);
    open.commit().await.unwrap();
    app.finish().await;
}

#[tokio::test]
async fn finished_messages_are_removed_though_most_of_their_day_is_still_needed() {
    let db = Database::new().await;
    make_day(&db, 9).await;
    // More than two batches.
    for n in 0..7 {
        aged(&db, &Draft::keyed(format!("sent-{n}"), "r"), 9, Some(OutcomeClass::Accepted)).await;
    }
    let mut kept = vec![
        aged(&db, &Draft::default(), 9, Some(OutcomeClass::MessageRejected)).await,
        slowly_aged(&db, &Draft::default(), 9, 2, Some(OutcomeClass::Accepted)).await,
    ];
    for n in 0..8 {
        kept.push(aged(&db, &Draft::keyed(format!("scheduled-{n}"), "r"), 9, None).await);
    }
    let statuses = db.outbox.status(&kept, None).await.unwrap();

    let mut retirement = RetentionJob::new(db.outbox.clone(), retention());
    assert_eq!(retirement.run_once().await.unwrap(), RetentionResult { days_postponed: 1, ..finished(7) });
    assert_eq!((db.count("message").await, db.count("event").await, db.count("idempotency").await), (10, 2, 8));
    assert_eq!(db.outbox.status(&kept, None).await.unwrap(), statuses);
    db.tally_is_exact().await;

    let later = db.outbox.clock().now() + 6 * DAY;
    assert_eq!(retirement.run_at(later).await.unwrap().finished, 1);
    assert_eq!(retirement.run_at(later + DAY).await.unwrap(), finished(0));
    assert_eq!((db.count("message").await, db.count("pending").await), (9, 9));
    db.tally_is_exact().await;
}

#[tokio::test]
async fn cleaning_up_a_partition_corrects_its_tally() {
    let db = Database::new().await;
    make_day(&db, 9).await;
    for class in [OutcomeClass::Accepted, OutcomeClass::Accepted, OutcomeClass::MessageRejected] {
        aged(&db, &Draft::default(), 9, Some(class)).await;
    }
    // As an older version does, beside which this one runs.
    db.execute("delete from tally where status = 'SUCCESS_SENT'").await;
    turn(&db.outbox).await;
    assert_eq!(db.count("message").await, 1);
    db.tally_is_exact().await;
}

#[tokio::test]
async fn an_id_older_than_the_retention_time_is_recognized() {
    let db = Database::new().await;
    let id = |age| MessageId::new_at(db.outbox.clock().now() - age);
    assert!(db.outbox.is_past_retention(id(7 * DAY + HOUR), &retention()));
    assert!(!db.outbox.is_past_retention(id(7 * DAY - HOUR), &retention()));
}

#[tokio::test]
async fn a_step_of_the_local_clock_removes_nothing_early() {
    let db = Database::new().await;
    make_day(&db, 8).await;
    aged(&db, &Draft::keyed("old", "r"), 8, Some(OutcomeClass::Accepted)).await;
    aged(&db, &Draft::keyed("sent", "r"), 0, Some(OutcomeClass::Accepted)).await;
    aged(&db, &Draft::keyed("failed", "r"), 0, Some(OutcomeClass::MessageRejected)).await;
    db.outbox.clock().correct(time::Duration::days(100));
    assert_eq!(turn(&db.outbox).await, finished(1));
    assert_eq!((db.count("message").await, db.count("idempotency").await), (2, 2));
    db.store.database.measure_clock().await.unwrap();
    assert!(db.outbox.partition_status().await.unwrap().is_ready_for_intake, "the empty partitions ahead stay too");
}
