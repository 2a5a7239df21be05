//! Statements use their indexes, even if they were planned when the tables were empty.

use std::collections::BTreeMap;

use postrider_config as config;
use postrider_email::{
    delivery::{BlockReason, OutcomeClass, Status},
    message::EmailAddress,
};
use postrider_operations::list::{self, Detail};
use postrider_store::{ContentPurge, ErasureMode, Filter, ListQuery, Mode, Outbox, RetryOptions, Settlement, Store};
use postrider_test_support::{
    outbox::{Draft, HOUR, attempt, claim, insert, settlement},
    postgres::Database,
};

/// How many rows of each table were read: by sequential scans, and by an index.
async fn rows_read(db: &Database) -> BTreeMap<String, (i64, i64)> {
    db.sessions_ended().await;
    let sql = "select table_, max(scanned)::bigint, sum(fetched)::bigint
        from (
            select substring(relname::text from '^[a-z]+') as table_, seq_tup_read as scanned, idx_tup_fetch as fetched
            from pg_stat_user_tables
        ) as tables
        where table_ in ('pending', 'message', 'event')
        group by table_";
    let rows: Vec<(String, i64, i64)> = sqlx::query_as(sql).fetch_all(&db.sql).await.unwrap();
    rows.into_iter().map(|(table, scanned, fetched)| (table, (scanned, fetched))).collect()
}

/// Adds a backlog and a history, without what these tests do not read.
async fn fill(db: &Database) {
    let like_it = "(substr(message.id::text, 1, 15) || substr(gen_random_uuid()::text, 16))::uuid";
    db.execute(&format!(
        "insert into pending (id, lane, status, due_at, give_up_at, hold)
        select {like_it}, lane.id, 'NOT_YET_SENT', now(), now() + interval '1 day', false
        from message, lane, generate_series(1, 100000);
        insert into event (message_id, kind, at) select {like_it}, 'RETRIED', now()
        from message, generate_series(1, 20000);
        insert into message (
            id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, correlation_id,
            traceparent, tracestate, size_bytes, content_version, content
        )
        select
            {like_it}, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, correlation_id,
            traceparent, tracestate, size_bytes, content_version, content
        from message, generate_series(1, 20000)"
    ))
    .await;
}

async fn process(outbox: &Outbox) {
    let claimed = claim(outbox, 100).await;
    assert_eq!(claimed.len(), 100);
    let ids: Vec<_> = claimed.iter().map(|one| one.lease.id).collect();
    assert_eq!(outbox.contents(&ids).await.unwrap().len(), 100);
    let settlements: Vec<Settlement> =
        claimed.iter().map(|one| settlement(one, 1, vec![attempt("primary", &[OutcomeClass::Accepted])])).collect();
    assert_eq!(outbox.cancel(&ids, None).await.unwrap(), [Some(Status::InProcess); 100]);
    outbox.settle(&settlements).await.unwrap();
    assert_eq!(outbox.status(&ids, None).await.unwrap().len(), 100);
    let unseen: Vec<_> = ids.iter().map(|id| (*id, None)).collect();
    let seen = outbox.changes(&unseen).await.unwrap().snapshots;
    let seen: Vec<_> = seen.into_iter().map(|told| (told.id, Some(told.version))).collect();
    assert_eq!((seen.len(), outbox.changes(&seen).await.unwrap().snapshots.len()), (100, 0));
}

#[tokio::test]
#[ignore = "slow"]
async fn plans_made_for_empty_tables_use_the_indexes() {
    let db = Database::new().await;
    db.execute("analyze; alter table pending set (autovacuum_enabled = false)").await;
    let way = BlockReason {
        chain: "default".into(),
        bound_to: None,
        left_out: Vec::new(),
        sender_domain: None,
        sender_hash: None,
        awaits_sign_after: None,
        ignores_signs_from: Vec::new(),
        demotion_wait: None,
        limit_demand: None,
    };
    Draft { wait: HOUR, ..Draft::default() }.accept(&db.outbox, 1).await;
    let nobodys = Draft::default().new_message(&db.outbox).message.id;
    let settings = config::Database { max_connections: 1, ..db.settings.clone() };
    let outbox = Store::connect(&settings, &db.url).await.unwrap().outbox;
    // Postgres considers a generic plan after five executions.
    for _ in 0..7 {
        assert!(claim(&outbox, 100).await.is_empty());
        outbox.contents(&[]).await.unwrap();
        outbox.status(&[], None).await.unwrap();
        outbox.cancel(&[nobodys], None).await.unwrap();
        assert!(outbox.block_reasons().await.unwrap().is_empty());
        assert!(outbox.unblock(&way, 100).await.unwrap().is_empty());
    }
    // Due before the backlog, and in the same partition.
    let first: Vec<_> = (0..800).map(|_| Draft::default().new_message(&outbox)).collect();
    // Their times come from our estimate of the database's clock, which can be a little ahead of it.
    let after_them = outbox.clock().now() + time::Duration::MILLISECOND;
    sqlx::query("select pg_sleep_until($1)").bind(after_them).execute(&db.sql).await.unwrap();
    fill(&db).await;
    insert(&outbox, &first).await.unwrap();
    for _ in 0..8 {
        assert!(outbox.block_reasons().await.unwrap().is_empty());
        assert!(outbox.unblock(&way, 100).await.unwrap().is_empty());
        process(&outbox).await;
    }
    outbox.database().close().await;
    db.store.close().await;

    let read = rows_read(&db).await;
    for (table, (scanned, fetched)) in &read {
        // These few were read while the tables were almost empty.
        assert!(*scanned < 100, "{scanned} rows of {table} were read by reading it from end to end");
        assert!(*fetched <= 20 * 800, "{fetched} rows of {table} were read for 800 messages");
    }
}

/// The first query of an operator: messages that need manual action.
fn failed() -> Filter {
    Filter { statuses: Status::ALL.into_iter().filter(|status| status.is_failed()).collect(), ..Filter::default() }
}

#[tokio::test]
#[ignore = "slow"]
async fn queries_of_operators_read_neither_the_backlog_nor_the_history() {
    let db = Database::new().await;
    db.execute("analyze; alter table pending set (autovacuum_enabled = false)").await;
    let ids = Draft::default().accept(&db.outbox, 1).await;
    let claimed = claim(&db.outbox, 1).await;
    let refused = settlement(&claimed[0], 1, vec![attempt("primary", &[OutcomeClass::MessageRejected])]);
    db.outbox.settle(&[refused]).await.unwrap();
    db.store.close().await;
    fill(&db).await;
    db.execute(
        "insert into event (message_id, kind, at, status, finished_at, rounds, attempts)
        select message.id, 'CANCELED', now(), 'CANCELED', now(), 0, 0
        from message
        left join pending on pending.id = message.id
        where pending.id is null;
        insert into tally (day, status, n)
        select day_of(id), 'NOT_YET_SENT', 100000
        from pending
        where failed_at is not null;
        -- The reads of this statement are reported immediately, and not in the middle of what follows.
        select pg_stat_force_next_flush()",
    )
    .await;
    let before = rows_read(&db).await;
    let settings = config::Database { max_connections: 1, ..db.settings.clone() };
    let outbox = Store::connect(&settings, &db.url).await.unwrap().outbox;

    let list = async |filter| {
        list::page(&outbox, &ListQuery { filter, search: None }, Detail::Results, None, 50).await.unwrap()
    };
    let listed = list(failed()).await;
    assert_eq!(listed.messages.iter().map(|row| row.summary.id).collect::<Vec<_>>(), ids);
    assert_eq!(listed.next, None);
    assert_eq!(list(Filter::default()).await.messages.len(), 50);
    let waiting = Filter { statuses: vec![Status::NotYetSent], ..Filter::default() };
    let nobodys = Filter { correlation_id: Some("nobody's".into()), ..Filter::default() };
    for filter in [waiting, nobodys] {
        let page = list(filter.clone()).await;
        assert!(page.messages.is_empty(), "no message is there for the backlog");
        assert!(page.next.is_some() || filter.correlation_id.is_some(), "a page is rather short than slow");
    }
    let retry =
        RetryOptions { include_outcome_unknown: false, include_too_old: false, longest_wait: HOUR, mode: Mode::Write };
    let retried = outbox.retry(&ids, retry).await.unwrap();
    assert_eq!(retried.iter().filter(|change| change.is_applied()).count(), 1);
    outbox.database().close().await;

    let after = rows_read(&db).await;
    for (table, (scanned, fetched)) in &after {
        let (scanned, fetched) = (scanned - before[table].0, fetched - before[table].1);
        assert_eq!(scanned, 0, "rows of {table} were read by reading it from end to end");
        // The most that the last two pages read, and a margin.
        assert!(fetched <= 2 * 20_000 + 1_000, "{fetched} rows of {table} were read");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn messages_that_lose_their_content_are_found_by_an_index() {
    let db = Database::new().await;
    db.execute("analyze; alter table pending set (autovacuum_enabled = false)").await;
    Draft { wait: HOUR, ..Draft::default() }.accept(&db.outbox, 1).await;
    db.store.close().await;
    fill(&db).await;
    db.execute(
        "insert into event (message_id, kind, at, status, finished_at, rounds, attempts)
        select message.id, 'CANCELED', now(), 'SUCCESS_SENT', now(), 0, 0
        from message
        left join pending on pending.id = message.id
        where pending.id is null;
        -- Else it is told some time later what this has read.
        select pg_stat_force_next_flush()",
    )
    .await;
    let before = rows_read(&db).await;
    let settings = config::Database { max_connections: 1, ..db.settings.clone() };
    let outbox = Store::connect(&settings, &db.url).await.unwrap().outbox;
    assert_eq!(ContentPurge::new(outbox.clone(), 1_000).remove_sent_content().await.unwrap(), 20_000);
    let address = EmailAddress::parse("secret-0@example.org").unwrap();
    let (mut erased, mut from) = (0, None);
    loop {
        let part = outbox.erase(&address, from, ErasureMode::Erase).await.unwrap();
        erased += part.count;
        from = part.next;
        if from.is_none() {
            break;
        }
    }
    assert_eq!(erased, 20_000);
    outbox.database().close().await;
    let after = rows_read(&db).await;
    for (table, (scanned, _)) in &after {
        assert_eq!(scanned - before[table].0, 0, "rows of {table} were read by reading it from end to end");
    }
}
