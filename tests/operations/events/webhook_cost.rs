//! What webhooks cost the database, in pages and in statements.

use std::time::Duration;

use postrider_config::Pooling;
use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_email::message::ClientId;
use postrider_store::{Mode, WebhookSelection};
use postrider_test_support::{
    caller::emails,
    events::reports::{delays, record},
    http_peer::HttpPeer,
    other_version::OtherVersion,
    outbox::Draft,
    own_server::own_server,
    pgbouncer::Pgbouncer,
    postgres::Database,
    process::Process,
    setup::Setup,
    web::WebPort,
};
use secrecy::ExposeSecret as _;
use serde_json::json;

use super::webhooks::{answer, queued, with_webhook};

const EMAILS: usize = 20;

/// The dead rows of an hour with five emails a second, each with two webhooks.
const AN_HOUR_OF_WEBHOOKS: &str = "
    insert into webhook_queue (client, position)
    select name, nextval('delivery_event_position_seq')
    from generate_series(1, 18000), unnest(array['default', 'default status']) as name;
    update webhook_queue set due_at = now() - interval '1 hour';
    delete from webhook_queue;

    insert into status_event_staged (message_id, ended_at, status, client)
    select gen_random_uuid(), now() - interval '1 hour', 'SUCCESS_SENT', 'default'
    from generate_series(1, 18000);
    delete from status_event_staged;

    do $$
    declare
        name text;
        address tid;
        last constant bigint := currval('delivery_event_position_seq');
    begin
        set local enable_seqscan = off;
        foreach name in array array['default', 'default status'] loop
            insert into webhook_cursor values (name, last) returning ctid into address;
            for poll in 1..14400 loop
                update webhook_cursor set position = last where ctid = address returning ctid into address;
            end loop;
        end loop;
    end $$;
    analyze webhook_queue, webhook_cursor, status_event_staged;
    select pg_stat_force_next_flush()";

fn posting_both_logs(gateway: &HttpServer, endpoint: &HttpPeer) -> Setup {
    let setup = with_webhook(Setup::new().http("primary", &gateway.url()), "events", endpoint);
    setup.set("events.webhook.kinds", json!(["SENT", "DELAYED"]))
}

/// The pages that a process reads from its start until it has sent the emails and posted their webhooks.
///
/// `pending` and `tally` are left out. A starting process scans their dead rows, whose number depends on how many
/// earlier emails had to wait, and so on the machine's load.
async fn pages_of_emails(database: &Database, name: &str) -> i64 {
    let pages = "select sum(heap_blks_read + heap_blks_hit + coalesce(idx_blks_read + idx_blks_hit, 0))::bigint
        from pg_statio_user_tables
        where relname not in ('pending', 'tally')";
    database.store.close().await;
    database.sessions_ended().await;
    let before: i64 = database.scalar(pages).await;
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let service =
        Process::start(database, &posting_both_logs(&gateway, &endpoint).unset("dispatch.poll_longest")).await;
    let reporter = Database::migrated(database.url.expose_secret()).await;
    let mut previous: Option<String> = None;
    for email in emails(name, EMAILS) {
        if let Some(id) = &previous {
            record(&reporter, delays(id, 0..1)).await;
        }
        let id = service.send(email).await;
        endpoint.request().await;
        if previous.replace(id).is_some() {
            endpoint.request().await;
        }
    }
    service.finish().await;
    reporter.store.close().await;
    database.sessions_ended().await;
    database.scalar::<i64>(pages).await - before
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_reads_few_more_pages_while_vacuum_cannot_remove_dead_rows() {
    let (fresh, held) = (Database::new().await, Database::new().await);
    let mut dump = held.sql.begin_with("begin isolation level repeatable read").await.unwrap();
    sqlx::query("select count(*) from webhook_queue").execute(&mut *dump).await.unwrap();
    held.execute(AN_HOUR_OF_WEBHOOKS).await;

    let (usual, pages) = tokio::join!(pages_of_emails(&fresh, "anna"), pages_of_emails(&held, "anna"));
    assert!(pages <= 3 * usual, "{pages} pages instead of {usual}");
    dump.commit().await.unwrap();
}

/// Sends emails while a report keeps its snapshot, and analyzes the emptied tables as autovacuum would.
async fn pages_stay_few_after_emails_during_a_report(port: u16) {
    let database = Database::migrated(&format!("postgres://postgres@127.0.0.1:{port}/postgres")).await;
    // The pages that autovacuum reads would be counted.
    database.execute("alter system set autovacuum = off").await;
    database.execute("select pg_reload_conf()").await;
    let usual = pages_of_emails(&database, "anna").await;
    let report = database.sql.begin_with("begin isolation level repeatable read; select 1").await.unwrap();

    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let setup = posting_both_logs(&gateway, &endpoint).set("events.webhook.timeout", "3s");
    let service = Process::start(&database, &setup).await;
    for batch in emails("bert", 3_000).chunks(100) {
        for result in service.send_batch(batch.to_vec()).await {
            result.unwrap();
            endpoint.request().await;
        }
    }
    queued(&database, 0, "true").await;
    service.finish().await;
    // With any plan, polls read a dead row until its lease of 33 seconds is ten seconds past.
    tokio::time::sleep(Duration::from_secs(44)).await;
    database.execute("analyze; select pg_stat_force_next_flush()").await;

    let pages = pages_of_emails(&database, "cleo").await;
    eprintln!("{pages} pages instead of {usual}");
    assert!(pages <= 2 * usual, "{pages} pages instead of {usual}");
    report.commit().await.unwrap();
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_reads_few_more_pages_after_an_analysis_during_a_report() {
    pages_stay_few_after_emails_during_a_report(own_server().await.port()).await;
}

#[tokio::test]
#[ignore = "needs the newest PostgreSQL"]
async fn an_email_reads_few_more_pages_after_an_analysis_on_the_newest_server() {
    let server = OtherVersion::start("conda-postgres-new").await;
    pages_stay_few_after_emails_during_a_report(server.port).await;
}

#[tokio::test]
#[ignore = "needs pgbouncer"]
async fn one_statement_queues_a_webhook_and_one_claims_it() {
    let direct = Database::new().await;
    let pgbouncer = Pgbouncer::start(Pooling::Transaction, &direct.url).await;
    let database = pgbouncer.in_front_of(&direct).await;
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let setup = posting_both_logs(&gateway, &endpoint).set("web.listen", "127.0.0.1:0");
    let service = Process::start(&database, &setup).await;
    for email in emails("anna", EMAILS) {
        service.send(email).await;
        endpoint.request().await;
        queued(&database, 0, "true").await;
    }

    let metrics = WebPort::of(&service).await.metrics().await;
    for operation in ["webhook_enqueue", "webhook_claim"] {
        let count = metrics.value("db_client_operation_duration_seconds_count", &[("db_operation_name", operation)]);
        // The start adds a few. So does a poll that comes before the worker has claimed.
        assert!((EMAILS..2 * EMAILS).contains(&(count as usize)), "{count} times {operation}");
    }
    service.finish().await;
}

#[tokio::test]
async fn rows_committed_late_are_found_by_the_next_poll_and_older_ones_by_a_scan() {
    let database = Database::new().await;
    let (queue, client, kinds) = (&database.store.webhooks, ClientId::new("shop"), ["CANCELED".to_owned()]);
    let poll_and_claim = async || {
        queue.webhook_work(&[(&client, &kinds[..])]).await.unwrap();
        queue.enqueue_webhooks(&client, &kinds).await.unwrap();
        queue.claim_webhooks(&client, WebhookSelection::Due, 10, Duration::from_hours(1)).await.unwrap().len()
    };
    let cancel = async || {
        database.outbox.cancel_many(&Draft::default().accept(&database.outbox, 1).await, Mode::Write).await.unwrap();
    };
    // Commits a staged event and a retry whose times lie that far before the last poll.
    let commit_late = async |age: &str| {
        assert_eq!(poll_and_claim().await, 0);
        let polled_at: String = database.scalar("select now()::text").await;
        cancel().await;
        let time = format!("timestamptz '{polled_at}' - interval '{age}'");
        let sql = format!(
            "update status_event_staged set ended_at = {time};
            update webhook_queue set due_at = {time} where position = (select min(position) from webhook_queue)"
        );
        database.execute(&sql).await;
    };
    assert_eq!(poll_and_claim().await, 0);
    cancel().await;
    assert_eq!(poll_and_claim().await, 1);

    commit_late("1 s").await;
    assert_eq!(poll_and_claim().await, 2);

    commit_late("1 hour").await;
    assert_eq!(poll_and_claim().await, 0);
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(60)).await;
    tokio::time::resume();
    assert_eq!(poll_and_claim().await, 2);
}
