//! A partition is cleaned up in one step, while other processes use it.

use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
};

use postrider_config::{self as config, Pooling};
use postrider_email::{
    delivery::{OutcomeClass, Status},
    message::MessageId,
};
use postrider_store::{AcceptResult, Outbox, RetentionJob, RetentionResult, Settlement, Store};
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, until},
    outbox::{DAY, Draft, attempt, claim, insert, settlement},
    postgres::Database,
};
use sqlx::Connection;
use tokio::{task::JoinSet, time::timeout};

use super::{
    let_delays_pass,
    retention::{days, make_day, retention, turn},
};

/// The age of the messages in the old partition, in days.
const AGE: u32 = 9;

/// Moves the end of the finished messages into the past.
const TIME_PASSES: &str = "update event set finished_at = finished_at - interval '9 days'
    where finished_at > now() - interval '1 day' and day_of(message_id) < current_date - 7";

/// Makes failed messages due again, before all messages that were accepted since.
const AGAIN: &str = "update pending set due_at = now() - interval '1 day', rounds = 0
    where status = 'REQUIRED_RESEND' and due_at > now()";

/// Accepts messages in the old partition, each with a key, that may wait until tomorrow.
pub(super) async fn accept_old(outbox: &Outbox, keys: &str, count: usize) -> Vec<MessageId> {
    let mut ids = Vec::new();
    for n in 0..count {
        let mut new = Draft { age: AGE * DAY, ..Draft::keyed(format!("{keys}-{n}"), "r") }.new_message(outbox);
        new.give_up_at = outbox.clock().now() + DAY;
        ids.push(new.message.id);
        assert_eq!(insert(outbox, &[new]).await.unwrap(), [AcceptResult::New]);
    }
    ids
}

/// Claims and sends up to that many messages.
async fn send(outbox: &Outbox, limit: usize) -> Vec<MessageId> {
    let claimed = claim(outbox, limit).await;
    let ids: Vec<MessageId> = claimed.iter().map(|one| one.lease.id).collect();
    assert!(outbox.contents(&ids).await.unwrap().iter().all(|(_, content)| content.is_ok()));
    let settlements: Vec<Settlement> =
        claimed.iter().map(|one| settlement(one, 1, vec![attempt("primary", &[OutcomeClass::Accepted])])).collect();
    outbox.settle(&settlements).await.unwrap();
    ids
}

/// An old partition, with that many messages sent long ago, and that many that wait.
pub(super) async fn old_day(db: &Database, sent: usize, waiting: usize) -> (Vec<MessageId>, Vec<MessageId>) {
    make_day(db, u64::from(AGE)).await;
    let gone = accept_old(&db.outbox, "gone", sent).await;
    assert_eq!(send(&db.outbox, sent).await.len(), sent);
    db.execute("update event set finished_at = finished_at - interval '9 days'").await;
    let waits = accept_old(&db.outbox, "waits", waiting).await;
    (gone, waits)
}

/// Tasks that work on messages of an old partition and of today until they are stopped.
#[derive(Clone)]
struct Traffic {
    db: Arc<Database>,
    /// The messages of the old partition.
    old: Arc<Mutex<BTreeSet<MessageId>>>,
    sent: Arc<Mutex<Vec<MessageId>>>,
    stop: Arc<AtomicBool>,
}

impl Traffic {
    fn goes_on(&self) -> bool {
        !self.stop.load(Ordering::SeqCst)
    }

    /// Accepts messages for today and, for a while, late ones for the old partition.
    async fn accept(self) {
        for round in 0.. {
            if !self.goes_on() {
                return;
            }
            Draft::default().accept(&self.db.outbox, 5).await;
            if round < 100 {
                let late = accept_old(&self.db.outbox, &format!("late-{round}"), 1).await;
                self.old.lock().unwrap().extend(late);
            }
        }
    }

    /// Sends, and fails one in four for a while.
    async fn send(self) {
        while self.goes_on() {
            let claimed = claim(&self.db.outbox, 7).await;
            let class = |index: usize| if index % 4 == 3 { OutcomeClass::Unavailable } else { OutcomeClass::Accepted };
            let settlements: Vec<Settlement> = claimed
                .iter()
                .enumerate()
                .map(|(index, one)| settlement(one, 1, vec![attempt("primary", &[class(index)])]))
                .collect();
            self.db.outbox.settle(&settlements).await.unwrap();
            let sent = claimed.iter().enumerate().filter(|(index, _)| class(*index) == OutcomeClass::Accepted);
            self.sent.lock().unwrap().extend(sent.map(|(_, one)| one.lease.id));
            self.db.execute(AGAIN).await;
        }
    }

    /// Makes the sent messages older.
    async fn age(self) {
        while self.goes_on() {
            self.db.execute(TIME_PASSES).await;
            tokio::task::yield_now().await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nothing_is_lost_when_partitions_are_cleaned_up_during_accept_claim_and_settle() {
    let db = Arc::new(Database::new().await);
    make_day(&db, u64::from(AGE)).await;
    let old = Mutex::new(accept_old(&db.outbox, "old", 200).await.into_iter().collect());
    let traffic = Traffic { db: db.clone(), old: Arc::new(old), sent: Arc::default(), stop: Arc::default() };
    let mut tasks = JoinSet::new();
    tasks.spawn(traffic.clone().accept());
    tasks.spawn(traffic.clone().send());
    tasks.spawn(traffic.clone().send());
    tasks.spawn(traffic.clone().age());

    let (mut removed, mut turns) = (0, 0);
    let all_sent = || {
        let (old, sent) = (traffic.old.lock().unwrap(), traffic.sent.lock().unwrap());
        old.len() == 300 && sent.iter().filter(|id| old.contains(id)).count() == 300
    };
    let going = async {
        // All messages are copied each time, so that the partition is cleaned up again and again.
        let settings = postrider_config::Retention { batch: 1000, ..retention() };
        while !all_sent() {
            let before = removed;
            removed += RetentionJob::new(db.outbox.clone(), settings.clone()).run_once().await.unwrap().finished;
            turns += u32::from(removed > before);
            db.tally_is_exact().await;
        }
    };
    timeout(WAIT_TIMEOUT, going).await.expect("each is sent in the end");
    traffic.stop.store(true, Ordering::SeqCst);
    while let Some(ended) = tasks.join_next().await {
        ended.unwrap();
    }

    assert!(turns > 3, "the day was emptied {turns} times, which proves little");
    let sent = traffic.sent.lock().unwrap().clone();
    assert_eq!(sent.len(), sent.iter().collect::<BTreeSet<_>>().len(), "none was sent twice");
    let without = "pending where not exists (select from message where message.id = pending.id)";
    assert_eq!(db.count(without).await, 0);
    db.execute(TIME_PASSES).await;
    removed += turn(&db.outbox).await.finished;
    assert_eq!(removed, 300);
    assert_eq!(db.count("idempotency").await, 0);
    db.tally_is_exact().await;
}

#[tokio::test]
async fn a_reader_of_a_partition_postpones_its_cleanup_and_nobody_else_waits() {
    let db = Database::new().await;
    let (gone, waits) = old_day(&db, 5, 2).await;
    let mut reader = db.sql.acquire().await.unwrap();
    let mut open = reader.begin().await.unwrap();
    sqlx::query("select count(*) from outbox").execute(&mut *open).await.unwrap();

    // Statements that do not use that partition must not wait at all.
    db.execute("do $$ begin execute format('alter database %I set lock_timeout = 1', current_database()); end $$")
        .await;
    let hasty = db.another_process().await.outbox;
    let outbox = db.outbox.clone();
    let mut retirement = RetentionJob::new(outbox, retention());
    let turns = tokio::spawn(async move {
        let removed = [retirement.run_once().await.unwrap(), retirement.run_once().await.unwrap()];
        (retirement, removed)
    });
    while !turns.is_finished() {
        let ids = Draft::default().accept(&hasty, 3).await;
        assert_eq!(hasty.status(&ids, None).await.unwrap().len(), 3);
        hasty.counts().await.unwrap();
    }
    let (mut retirement, removed) = turns.await.unwrap();
    assert_eq!(removed, [RetentionResult { days_locked: 1, ..RetentionResult::default() }; 2]);
    assert_eq!(retirement.backlog().await.unwrap().overdue, 5);
    assert_eq!(db.outbox.status(&gone, None).await.unwrap().len(), 5);

    open.commit().await.unwrap();
    assert_eq!(retirement.run_once().await.unwrap(), RetentionResult { finished: 5, ..RetentionResult::default() });
    assert_eq!(retirement.backlog().await.unwrap().overdue, 0);
    assert!(db.outbox.status(&gone, None).await.unwrap().is_empty());
    assert_eq!(db.outbox.status(&waits, None).await.unwrap().len(), 2);
    db.tally_is_exact().await;
}

#[tokio::test]
async fn a_snapshot_alone_does_not_postpone_the_cleanup() {
    let db = Database::new().await;
    let (_, waits) = old_day(&db, 5, 2).await;
    let mut reader = db.sql.acquire().await.unwrap();
    let mut open = reader.begin().await.unwrap();
    sqlx::raw_sql("set transaction isolation level repeatable read; select count(*) from lane")
        .execute(&mut *open)
        .await
        .unwrap();
    assert_eq!(turn(&db.outbox).await.finished, 5);
    assert_eq!(db.outbox.status(&waits, None).await.unwrap().len(), 2);
    db.tally_is_exact().await;
    let_delays_pass(&db).await;
    assert_eq!(send(&db.outbox, 10).await.len(), 2);
    db.tally_is_exact().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn several_processes_clean_up_a_partition_once() {
    let db = Database::new().await;
    let before = days(&db).await;
    old_day(&db, 60, 0).await;
    let mut processes = JoinSet::new();
    for _ in 0..4 {
        let outbox = db.another_process().await.outbox;
        processes.spawn(async move { turn(&outbox).await.finished });
    }
    assert_eq!(processes.join_all().await.iter().sum::<u64>(), 60);
    turn(&db.outbox).await;
    assert_eq!((db.count("message").await, db.count("event").await, db.count("idempotency").await), (0, 0, 0));
    assert_eq!(days(&db).await, before);
    db.tally_is_exact().await;
}

#[tokio::test]
async fn keys_left_by_a_killed_process_are_removed_by_the_next() {
    let db = Database::new().await;
    let (gone, waits) = old_day(&db, 5, 3).await;
    let killed = db.another_process().await.outbox;
    let mut hold = db.sql.begin().await.unwrap();
    sqlx::query("select from idempotency for update").execute(&mut *hold).await.unwrap();
    let trimming = tokio::spawn(async move { turn(&killed).await });
    // It has cleaned up the partition, and waits for the lock on the keys.
    let waiting = "pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'";
    until("it waits for the keys", || async { db.count(waiting).await > 0 }).await;
    assert!(db.outbox.status(&gone, None).await.unwrap().is_empty());
    trimming.abort();
    db.execute(&format!("select pg_terminate_backend(pid) from {waiting}")).await;
    until("it has gone", || async { db.count(waiting).await == 0 }).await;
    hold.rollback().await.unwrap();
    assert_eq!(db.count("idempotency").await, 8, "no key is removed before its message");

    assert_eq!(turn(&db.outbox).await, RetentionResult::default());
    let ids: Vec<uuid::Uuid> =
        sqlx::query_scalar("select message_id from idempotency order by message_id").fetch_all(&db.sql).await.unwrap();
    let mut expected: Vec<uuid::Uuid> = waits.iter().map(|id| id.as_uuid()).collect();
    expected.sort();
    assert_eq!(ids, expected);
}

#[tokio::test]
async fn an_outcome_for_a_removed_partition_finds_no_message() {
    let db = Database::new().await;
    make_day(&db, u64::from(AGE)).await;
    let id = accept_old(&db.outbox, "k", 1).await[0];
    let claimed = claim(&db.outbox, 1).await.remove(0);
    let late = settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::Accepted])]);
    db.outbox.settle(std::slice::from_ref(&late)).await.unwrap();
    db.execute("update event set finished_at = finished_at - interval '9 days'").await;
    assert_eq!(turn(&db.outbox).await.finished, 1);
    let settled = db.outbox.settle(&[late]).await;
    // Its partition may not exist.
    assert!(settled.as_ref().is_ok_and(|settled| settled[0] == postrider_store::SettleResult::Gone), "{settled:?}");
    assert!(db.outbox.status(&[id], None).await.unwrap().is_empty());
    let counts = db.outbox.counts().await.unwrap();
    assert!(counts.iter().all(|(_, count)| *count == 0), "{counts:?}");
    assert_eq!(counts.len(), Status::ALL.len());
}

#[tokio::test]
async fn partitions_are_cleaned_up_counted_and_dropped_behind_a_pooler() {
    let db = Database::new().await;
    let before = days(&db).await;
    let (gone, waits) = old_day(&db, 5, 2).await;
    let settings = config::Database { pooling: Some(Pooling::Transaction), ..db.settings.clone() };
    let outbox = Store::connect(&settings, &db.url).await.unwrap().outbox;
    assert_eq!(turn(&outbox).await.finished, 5);
    assert_eq!(outbox.status(&[gone, waits].concat(), None).await.unwrap().len(), 2);
    assert_eq!(days(&db).await, (before.0 + 1, before.1 + 1), "the empty partition was dropped");
    assert_eq!(db.count("idempotency").await, 2);

    let mut reader = db.sql.begin().await.unwrap();
    sqlx::query("select count(*) from outbox").execute(&mut *reader).await.unwrap();
    send(&outbox, 2).await;
    db.execute(TIME_PASSES).await;
    assert_eq!(turn(&outbox).await, RetentionResult { days_locked: 1, ..RetentionResult::default() });
    reader.commit().await.unwrap();
    // A vacuum, or a slow machine, may hold the partition for a moment.
    let removed = loop {
        let removed = turn(&outbox).await;
        if removed.days_locked == 0 {
            break removed;
        }
    };
    assert_eq!(removed.finished, 2);
    assert_eq!(days(&db).await, before);
    db.execute(
        "insert into tally (day, status, n) select current_date, 'EXPIRED', n from generate_series(1, 1000) as n",
    )
    .await;
    assert!(outbox.compact_tally().await.unwrap() >= 1000);
    assert_eq!(outbox.counts().await.unwrap()[6], (Status::Expired, 500_500));
    assert!(outbox.partition_status().await.unwrap().is_ready_for_intake);
}

#[tokio::test]
async fn cleaning_up_a_partition_reads_only_the_remaining_messages() {
    let db = Database::new().await;
    let (_, waits) = old_day(&db, 1, 10).await;
    // With any statistics of the planner: none, or those from before the partition was filled.
    db.execute("analyze").await;
    let like_it = "(substr(message.id::text, 1, 14) || substr(gen_random_uuid()::text, 15))::uuid";
    db.execute(&format!(
        "create temporary table more as
        select {like_it} as id from (select id from message order by id limit 1) as message, generate_series(1, 20000);
        insert into message (
            id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, correlation_id,
            traceparent, tracestate, size_bytes, content_version, content
        )
        select
            more.id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, correlation_id,
            traceparent, tracestate, size_bytes, content_version, content
        from more, (select * from message order by id limit 1) as message;
        insert into event (message_id, kind, at, status, finished_at, rounds, attempts)
        select id, 'CANCELED', now() - interval '9 days', 'CANCELED', now() - interval '9 days', 0, 0 from more;
        insert into tally (day, status, n) select day_of(id), 'CANCELED', 1 from more"
    ))
    .await;
    let outbox = db.another_process().await.outbox;
    let read_before = rows_read(&db).await;
    let removed = turn(&outbox).await;
    assert_eq!(removed.finished, 20_001);
    outbox.database().close().await;
    db.store.close().await;
    db.sessions_ended().await;
    let read = rows_read(&db).await - read_before;
    // Each remaining message is found, copied, and copied back.
    assert!(read < 20 * waits.len() as i64, "{read} rows were read for {} that stay", waits.len());
    db.tally_is_exact().await;
}

/// How many rows of the partitions were read so far, by scans and by indexes.
async fn rows_read(db: &Database) -> i64 {
    db.scalar(
        "select sum(seq_tup_read + coalesce(idx_tup_fetch, 0))::bigint from pg_stat_user_tables
        where relname ~ '^(message|event)_'",
    )
    .await
}
