//! The totals of each provider by day.

use postrider_email::{
    delivery::{
        Attempt,
        OutcomeClass::{Accepted, RecipientRejected, Unavailable},
    },
    message::MessageId,
};
use postrider_store::{SendingCounts, StatisticsWriter, Store};
use postrider_test_support::{outbox::attempt, postgres::Database, statements::StatementCounter};
use time::{Duration, OffsetDateTime, macros::datetime};

fn set_clock(db: &Database, time: OffsetDateTime) {
    db.outbox.clock().correct(time - OffsetDateTime::now_utc());
}

/// Counts a failed attempt, and a stand-in for two recipients.
async fn write_attempts(store: &Store, started_at: OffsetDateTime) {
    let failed = Attempt { started_at, ..attempt("backup", &[Unavailable, Unavailable]) };
    let accepted = Attempt { started_at, ..attempt("backup", &[Accepted, RecipientRejected, Accepted]) };
    store.statistics.count_attempt(MessageId::new_at(started_at), &failed);
    store.statistics.count_attempt(MessageId::new_at(started_at), &accepted);
    store.statistics.count_stand_in(&accepted);
    StatisticsWriter::new(store.statistics.clone()).write().await.unwrap();
}

#[tokio::test]
async fn the_counts_of_all_processes_are_added_to_the_day_of_the_attempt() {
    let db = Database::new().await;
    let other = db.another_process().await;
    let midnight = datetime!(2100-03-01 0:00 UTC);
    tokio::join!(write_attempts(&db.store, midnight), write_attempts(&other, midnight));
    write_attempts(&other, midnight - Duration::SECOND).await;

    set_clock(&db, midnight + Duration::minutes(90));
    let totals = db.store.statistics.recent_totals().await.unwrap();
    let backup = totals.provider("backup");
    assert_eq!(backup.today, SendingCounts { sent: 4, taken_over: 4, failed_attempts: 2, delivered: 0, bounced: 0 });
    assert_eq!(backup.month, backup.today);
    assert_eq!(totals.saved_by_failover(), 6);
    assert_eq!(totals.week_length.whole_hours(), 25);
}

#[tokio::test]
async fn one_statement_reads_the_day_the_week_and_the_calendar_month_from_a_year() {
    let db = Database::new().await;
    let year = "insert into statistics_provider_day (provider, day, sent)
        select 'primary', date '2026-01-01' + days, 1 from generate_series(0, 364) as days";
    db.execute(year).await;
    let statements = StatementCounter::start();
    for (now, expected) in [(datetime!(2026-10-31 12:30 UTC), [1, 7, 31]), (datetime!(2026-11-02 12:30 UTC), [1, 7, 2])]
    {
        set_clock(&db, now);
        let totals = db.store.statistics.recent_totals().await.unwrap();
        let primary = totals.provider("primary");
        assert_eq!([primary.today.sent, primary.week.sent, primary.month.sent], expected);
        assert_eq!(totals.week_length.whole_hours(), 6 * 24 + 12);
        assert_eq!(statements.take(), 1);
    }
}

#[tokio::test]
async fn days_are_kept_for_13_months() {
    let db = Database::new().await;
    let old = "insert into statistics_provider_day (provider, day)
        values ('kept', current_date - 390), ('removed', current_date - 402)";
    db.execute(old).await;
    write_attempts(&db.store, OffsetDateTime::now_utc()).await;
    let providers = "select string_agg(provider, ' ' order by day) from statistics_provider_day";
    assert_eq!(db.scalar::<String>(providers).await, "kept backup");
}

#[tokio::test]
async fn the_migration_starts_from_the_other_statistics() {
    let db = Database::new().await;
    let before = "drop table statistics_provider_day cascade;
        delete from _sqlx_migrations where version = 79;
        insert into statistics_delivery (minute, provider, sent, delivered, bounced, complained)
        values (0, 'a', 10, 8, 1, 1), (1380, 'a', 5, 4, 1, 0), (1440, 'a', 7, 0, 0, 0);
        insert into statistics_provider (step, minute, provider, sent, failures, latency)
        values (5, 1440, 'a', 6, 3, '{}'), (20, 1440, 'a', 6, 3, '{}'), (20, 1460, 'b', 0, 9, '{}')";
    db.execute(before).await;
    db.store.database.migrate().await.unwrap();
    let rows = "select array_agg(totals::text order by provider, day) from statistics_provider_day as totals";
    let expected = ["(a,1970-01-01,15,0,0,12,2)", "(a,1970-01-02,7,0,3,0,0)", "(b,1970-01-02,0,0,9,0,0)"];
    assert_eq!(db.scalar::<Vec<String>>(rows).await, expected);
}
