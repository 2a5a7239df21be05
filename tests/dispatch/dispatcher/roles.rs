//! Processes with different roles on one database.

use postrider_devtools::sandbox::postgres::Mode;
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{email_to, emails, history, until},
    own_server::own_server,
    postgres::Database,
    process::Process,
    setup::Setup,
};
use serde_json::json;
use tonic::Code;

use super::gateway;

fn setup(roles: &[&str]) -> Setup {
    Setup::new().set("process.roles", json!(roles)).set("retention.interval", "100ms")
}

#[tokio::test]
async fn one_process_accepts_another_sends_and_a_third_maintains() {
    let (database, gateway) = (Database::new().await, gateway().await);
    // Only the process that sends needs providers. It hardly polls, so it depends on notifications.
    let sending = setup(&["dispatch"]).http("gateway", &gateway.url()).set("dispatch.poll_longest", "10m");
    let (api, maintain) = (setup(&["api"]), setup(&["maintain"]).set("retention.days_ahead", 9));
    let (api, dispatch, maintain) = tokio::join!(
        Process::start(&database, &api),
        Process::start(&database, &sending),
        Process::start(&database, &maintain)
    );
    for process in [&api, &dispatch, &maintain] {
        assert!(process.is_ready().await);
    }
    let ids = api.send_all(emails("ada", 20)).await;
    for status in api.wait_for_all(&ids, Status::SuccessSent).await {
        assert_eq!(history(&status), ["1 ATTEMPT gateway ACCEPTED"]);
    }
    assert_eq!((gateway.inbox().count(), gateway.inbox().counts().duplicates), (20, 0));
    for other in [&dispatch, &maintain] {
        let status = other.try_send(email_to("ada@example.net")).await.unwrap_err();
        assert_eq!(status.code(), Code::Unimplemented);
    }

    // Only the third process does this.
    let days = "pg_inherits where inhparent = 'message'::regclass";
    let before = database.count(days).await;
    let (newest, table): (String, String) = sqlx::query_as(
        "select inhparent::regclass::text, inhrelid::regclass::text from pg_inherits
        where inhparent = 'event'::regclass order by 2 desc limit 1",
    )
    .fetch_one(&database.sql)
    .await
    .unwrap();
    let day = table.trim_start_matches("event_");
    database.execute(&format!("drop table {newest}_{day}, message_{day}")).await;
    until("the day is there again", || async { database.count(days).await == before }).await;
    database.tally_is_exact().await;
    for process in [api, dispatch, maintain] {
        process.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_message_names_its_chain_while_no_process_that_sends_has_it() {
    let (database, gateway) = (Database::new().await, gateway().await);
    let with = |roles| setup(roles).http("gateway", &gateway.url());
    let routed =
        |roles| with(roles).set("chains.letters", json!(["gateway"])).route("clients = [\"default\"]", "letters");
    let api = Process::start(&database, &routed(&["api"])).await;
    let other = Process::start(&database, &with(&["api", "dispatch"])).await;
    let id = api.send(email_to("ada@example.net")).await;
    let expected = "a dispatcher for chain letters: no running process that sends has this chain";
    for process in [&api, &other] {
        assert_eq!(process.status(&id).await.waiting_for, expected);
    }
    // A dispatcher with the chain that claims nothing.
    let busy = "select gen_random_uuid(), now(), now(), '', '{dispatch}', '{letters}'";
    database.execute(&format!("insert into dispatcher (id, started_at, seen_at, version, roles, chains) {busy}")).await;
    let either = "a free dispatcher, or its turn at a provider's rate or concurrency limit";
    assert_eq!(api.status(&id).await.waiting_for, either);

    let sending = Process::start(&database, &routed(&["dispatch"])).await;
    api.wait_for(&id, Status::SuccessSent).await;
    for process in [api, other, sending] {
        process.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn processes_that_only_accept_or_maintain_report_a_database_outage() {
    let postgres = own_server().await;
    let url = postgres.url("postrider");
    let setups = [setup(&["api"]), setup(&["maintain"])].map(|setup| setup.set("database.acquire_timeout", "3s"));
    let [api, maintain] = setups.each_ref().map(|setup| Process::start_at(&url, setup));
    let (api, maintain) = tokio::join!(api, maintain);
    postgres.stop(Mode::Immediate).await.unwrap();
    for process in [&api, &maintain] {
        until("it is not ready", || async { !process.is_ready().await }).await;
        process.wrote("the database does not answer").await;
    }
    postgres.restart(Mode::Fast).await.unwrap();
    for process in [&api, &maintain] {
        until("it is ready", || async { process.is_ready().await }).await;
        process.wrote("the database is back").await;
    }
    api.send(email_to("ada@example.net")).await;
    api.finish().await;
    maintain.finish().await;
}
