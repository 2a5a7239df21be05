//! The counts behind the charts of the console.

use std::time::Duration;

use postrider_email::{
    delivery::{
        Attempt,
        OutcomeClass::{self, Accepted, RecipientRejected, Unavailable},
    },
    message::MessageId,
};
use postrider_store::{Mode, ProviderTotals, RetryOptions, StatisticsWriter, Store, UnfinishedCounts};
use postrider_test_support::{
    caller::until,
    outbox::{DAY, Draft, HOUR, SECOND, attempt, claim, insert, settlement},
    postgres::Database,
    statements::StatementCounter,
};
use time::OffsetDateTime;

async fn write(store: &Store) {
    StatisticsWriter::new(store.statistics.clone()).write().await.unwrap();
}

async fn accept_and_count_attempt(store: &Store) {
    Draft::default().accept(&store.outbox, 1).await;
    store.statistics.count_attempt(MessageId::new_at(OffsetDateTime::now_utc()), &earlier(SECOND, Accepted));
}

async fn accepted_and_attempts(db: &Database, hours: u32) -> (u64, u64) {
    let statistics = db.store.statistics.read(hours).await.unwrap();
    let accepted = statistics.accepted.iter().sum();
    assert_eq!(accepted_by_clients(db, hours).await, accepted);
    (accepted, statistics.provider_totals("primary").attempts)
}

async fn accepted_by_clients(db: &Database, hours: u32) -> u64 {
    db.store.statistics.clients(hours).await.unwrap().clients.iter().map(|client| client.total.accepted).sum()
}

async fn let_hours_pass(db: &Database, hours: u32) {
    for table in ["accepted", "client", "provider", "status", "writer"] {
        db.execute(&format!("update statistics_{table} set minute = minute - 60 * {hours}")).await;
    }
}

#[tokio::test]
async fn counts_and_histograms_of_processes_are_added_up() {
    let db = Database::new().await;
    let other = db.another_process().await;
    for Store { outbox, statistics, .. } in [&db.store, &other] {
        Draft::default().accept(outbox, 3).await;
        // The second is a duplicate.
        insert(outbox, &[Draft::keyed("key", "request").new_message(outbox)]).await.unwrap();
        let mut partly = attempt("primary", &[Accepted, RecipientRejected]);
        partly.started_at -= SECOND;
        statistics.count_attempt(MessageId::new_at(OffsetDateTime::now_utc()), &partly);
    }
    other.statistics.count_attempt(
        MessageId::new_at(OffsetDateTime::now_utc()),
        &Attempt { duration: 2 * SECOND, ..earlier(3 * SECOND, Unavailable) },
    );
    tokio::join!(write(&db.store), write(&other));
    for (hours, intervals, minutes) in [(0, 61, 1), (1, 61, 1), (6, 73, 5), (24, 73, 20), (u32::MAX, 73, 20)] {
        let statistics = other.statistics.read(hours).await.unwrap();
        assert_eq!((statistics.accepted.len(), statistics.step.as_secs()), (intervals, minutes * 60));
        assert_eq!(statistics.accepted.iter().sum::<u64>(), 7);
        assert_eq!(accepted_by_clients(&db, hours).await, 7);
        let ProviderTotals { attempts, failures, median, p95 } = statistics.provider_totals("primary");
        assert_eq!((attempts, failures, median.unwrap().as_millis(), p95.unwrap().as_millis()), (3, 1, 12, 2124));
        assert_eq!(statistics.provider_totals("unknown"), ProviderTotals::default());
    }
}

fn earlier(by: Duration, class: OutcomeClass) -> Attempt {
    let attempt = attempt("primary", &[class]);
    Attempt { started_at: attempt.started_at - by, ..attempt }
}

#[tokio::test]
async fn an_attempt_that_is_written_late_is_in_the_interval_in_which_it_ended() {
    let db = Database::new().await;
    let attempt = earlier(3 * HOUR, Accepted);
    db.store.statistics.count_attempt(MessageId::new_at(OffsetDateTime::now_utc()), &attempt);
    write(&db.store).await;
    for hours in [6, 24] {
        let statistics = db.store.statistics.read(hours).await.unwrap();
        let index = (attempt.started_at + attempt.duration - statistics.start) / statistics.step;
        assert_eq!(statistics.providers["primary"][index as usize].sent, 1);
    }
    let statistics = db.store.statistics.read(1).await.unwrap();
    assert!(statistics.providers["primary"].iter().all(|counts| counts.sent == 0));
}

#[tokio::test]
async fn a_write_takes_one_statement_and_none_if_nothing_has_happened() {
    let db = Database::new().await;
    let mut writer = StatisticsWriter::new(db.store.statistics.clone());
    accept_and_count_attempt(&db.store).await;
    let statements = StatementCounter::start();
    for expected in [1, 0] {
        writer.write().await.unwrap();
        assert_eq!(statements.take(), expected);
    }
}

#[tokio::test]
async fn counts_are_kept_while_writes_fail() {
    let db = Database::new().await;
    let mut writer = StatisticsWriter::new(db.store.statistics.clone());
    db.execute("alter table statistics_provider add constraint refusal check (false)").await;
    for _ in 0..3 {
        accept_and_count_attempt(&db.store).await;
        writer.write().await.unwrap_err();
    }
    db.execute("alter table statistics_provider drop constraint refusal").await;
    writer.write().await.unwrap();
    assert_eq!(accepted_and_attempts(&db, 1).await, (3, 3));
}

#[tokio::test]
async fn a_batch_whose_answer_was_lost_is_not_added_twice() {
    let db = Database::new().await;
    let mut writer = StatisticsWriter::new(db.store.statistics.clone());
    accept_and_count_attempt(&db.store).await;
    writer.write().await.unwrap();

    accept_and_count_attempt(&db.store).await;
    let mut lock = db.sql.begin().await.unwrap();
    sqlx::query("select from statistics_writer for update").execute(&mut *lock).await.unwrap();
    let mut writing = Box::pin(writer.write());
    let waiting = "pg_stat_activity where datname = current_database() and wait_event = 'transactionid'";
    tokio::select! {
        result = &mut writing => panic!("the write did not wait: {result:?}"),
        () = until("the write waits", || async { db.count(waiting).await > 0 }) => {}
    }
    lock.commit().await.unwrap();
    until("the batch is stored", || async { db.count("statistics_writer where batch = 1").await == 1 }).await;
    drop(writing);

    accept_and_count_attempt(&db.store).await;
    writer.write().await.unwrap();
    assert_eq!(db.store.statistics.recent_totals().await.unwrap().provider("primary").week.sent, 3);
    assert_eq!(accepted_and_attempts(&db, 1).await, (3, 3));
}

#[tokio::test]
async fn each_change_of_the_backlog_is_recorded_and_holds_until_the_next() {
    let db = Database::new().await;
    let record = async |hours| {
        write(&db.store).await;
        let_hours_pass(&db, hours).await;
    };
    let ids = Draft::default().accept(&db.outbox, 5).await;
    record(8).await;
    for class in [Unavailable, RecipientRejected] {
        let claimed = claim(&db.outbox, 1).await;
        db.outbox.settle(&[settlement(&claimed[0], 1, vec![attempt("primary", &[class])])]).await.unwrap();
    }
    record(4).await;
    let options =
        RetryOptions { include_outcome_unknown: false, include_too_old: false, longest_wait: DAY, mode: Mode::Write };
    db.outbox.retry(&ids, options).await.unwrap();
    record(2).await;
    db.outbox.cancel_many(&ids, Mode::Write).await.unwrap();
    record(1).await;
    // The current interval needs no write.
    Draft::default().accept(&db.outbox, 1).await;

    let mut levels = db.store.statistics.read(24).await.unwrap().unfinished;
    levels.dedup();
    let level = |waiting, retrying, failed| Some(UnfinishedCounts { waiting, retrying, failed });
    assert_eq!(levels, [None, level(5, 0, 0), level(3, 1, 1), level(3, 2, 0), level(0, 0, 0), level(1, 0, 0)]);
}

#[tokio::test]
async fn old_rows_are_removed_except_the_last_count_of_the_backlog() {
    let db = Database::new().await;
    for hours in [30, 3, 23, 0] {
        accept_and_count_attempt(&db.store).await;
        write(&db.store).await;
        let_hours_pass(&db, hours).await;
    }
    for (table, rows) in [("accepted", 2), ("client", 4), ("provider", 4), ("status", 3), ("writer", 2)] {
        assert_eq!(db.count(&format!("statistics_{table}")).await, rows, "{table}");
    }
    assert_eq!(accepted_and_attempts(&db, 24).await, (2, 2));
    assert_eq!(accepted_and_attempts(&db, 6).await, (1, 1));
    assert_eq!(db.store.statistics.read(24).await.unwrap().unfinished[0].unwrap().waiting, 2);
}

#[tokio::test]
async fn a_chain_keeps_its_latest_thousand_rehearsals_until_its_setup_changes() {
    use postrider_shared_health::Rehearsal::{Ready, Repaired};

    let database = Database::new().await;
    let statistics = &database.store.statistics;
    for (setup, added, expected) in [
        ("first", vec![Ready; 2], vec![Ready; 2]),
        ("first", vec![Repaired], vec![Ready, Ready, Repaired]),
        ("first", vec![Ready; 999], [vec![Repaired], vec![Ready; 999]].concat()),
        ("first", vec![Repaired; 1_500], vec![Repaired; 1_000]),
        ("second", vec![Ready], vec![Ready]),
    ] {
        added.into_iter().for_each(|rehearsal| statistics.record_rehearsal("default", setup, rehearsal));
        StatisticsWriter::new(statistics.clone()).write().await.unwrap();
        assert_eq!(statistics.rehearsals().await.unwrap()["default"], expected);
    }
}

#[tokio::test]
async fn a_refusal_of_a_sender_lasts_until_a_later_email_is_accepted_or_an_operator_clears_it() {
    use postrider_email::delivery::ProviderName;
    use postrider_shared_health::{
        HashedSender,
        SenderAnswer::{Accepted, Refused},
    };

    let database = Database::new().await;
    let store = &database.store;
    let provider = ProviderName::new("backup");
    let start = OffsetDateTime::now_utc() - HOUR;
    let refused = async || {
        let evidence = store.checks.records(&["backup"]).await.unwrap().remove("backup").unwrap().evidence;
        Vec::from_iter((1..=3).filter(|hash| evidence.has_refused_sender(*hash)))
    };
    // Each answer has the hash of its sender, and the second at which its attempt began.
    for (answers, expected) in [
        (vec![(1, Refused, 10), (2, Refused, 10), (3, Refused, 10), (3, Accepted, 11)], vec![1, 2]),
        (vec![(1, Accepted, 9), (3, Accepted, 12)], vec![1, 2]),
        (vec![(1, Accepted, 13)], vec![2]),
        (vec![(3, Refused, 15), (3, Accepted, 14)], vec![2, 3]),
    ] {
        for (hash, answer, second) in answers {
            let sender = HashedSender { domain: "shop.example".to_owned(), hash };
            store.statistics.record_sender_answer(&provider, &sender, answer, start + SECOND * second);
        }
        write(store).await;
        assert_eq!(refused().await, expected);
    }
    store.checks.clear_failures(&provider).await.unwrap();
    assert!(refused().await.is_empty());
}
