//! The primary database fails while messages are accepted, and its standby is promoted.

use std::time::Duration;

use postrider_devtools::sandbox::postgres::{Mode, Postgres};
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{Caller, email_to, until},
    own_server::own_server,
    process::Process,
    setup::Setup,
    standby::{say, signal_all, standby_of},
};
use rustix::process::Signal;
use sqlx::{Connection, PgConnection};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::gateway;

/// The maximum time from the promotion until messages are accepted again.
const BACK_WITHIN: Duration = Duration::from_secs(10);

/// Makes the primary fail, and promotes its standby. Messages accepted before, during and after that must be sent.
async fn fail_over(fail: impl AsyncFnOnce(&Postgres)) {
    let folder = tempfile::tempdir().unwrap();
    let primary = own_server().await;
    let standby = standby_of(&primary, folder.path()).await;
    let hosts = format!("127.0.0.1:{},127.0.0.1:{}", primary.port(), standby.port());
    let url = format!("postgres://postgres@{hosts}/postrider?target_session_attrs=read-write");
    let gateway = gateway().await;
    let service =
        Process::start_at(&url, &Setup::new().set("database.statement_timeout", "5s").http("gateway", &gateway.url()))
            .await;

    let stop = CancellationToken::new();
    let callers = (0..4).map(|caller| tokio::spawn(send_until(stop.clone(), Caller::clone(&service), caller)));
    let callers: Vec<_> = callers.collect();
    until("messages are sent", || async { gateway.inbox().count() > 50 }).await;
    fail(&primary).await;
    say(&standby, "select pg_promote()").await;
    let promoted = Instant::now();
    timeout(BACK_WITHIN, service.send(email_to("after@example.net"))).await.expect("accepted soon again");
    eprintln!("accepted {:.1?} after the promotion", promoted.elapsed());
    until("it says that it is ready", || service.is_ready()).await;
    until("it listens to other processes there", || is_listened_to(&standby)).await;
    stop.cancel();
    for caller in callers {
        let ids = caller.await.unwrap();
        service.wait_for_all(&ids, Status::SuccessSent).await;
    }
    service.finish().await;
    if primary.pid().is_some() {
        signal_all(&primary, Signal::CONT);
        primary.stop(Mode::Immediate).await.unwrap();
    }
}

/// Whether a process listens for notifications on that server.
async fn is_listened_to(server: &Postgres) -> bool {
    let mut admin = PgConnection::connect(&server.url("postgres")).await.expect("the server is there");
    let listening = "select exists (select from pg_stat_activity where application_name = 'postrider listener')";
    sqlx::query_scalar(listening).fetch_one(&mut admin).await.expect(listening)
}

async fn send_until(stop: CancellationToken, service: Caller, caller: usize) -> Vec<String> {
    let mut ids = Vec::new();
    while !stop.is_cancelled() {
        ids.push(service.send(email_to(&format!("reader-{caller}-{}@example.net", ids.len()))).await);
    }
    ids
}

#[tokio::test]
#[cfg(target_os = "linux")]
async fn a_primary_that_is_killed_is_replaced() {
    fail_over(async |primary| primary.stop(Mode::Immediate).await.unwrap()).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_primary_that_stops_responding_is_replaced() {
    fail_over(async |primary| signal_all(primary, Signal::STOP)).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_primary_that_becomes_read_only_is_replaced() {
    fail_over(async |primary| {
        say(primary, "alter system set default_transaction_read_only = on").await;
        say(primary, "select pg_reload_conf()").await;
    })
    .await;
}
