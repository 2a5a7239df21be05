//! A hundred reloads under load.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
    net::SocketAddr,
};

use futures_util::future::join_all;
use postrider_devtools::sandbox::Inbox;
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to, until},
    setup::Setup,
};

use super::{Server, gateway, relay, with_client, with_key};

const RELOADS: usize = 100;
const CALLERS: usize = 8;

/// How many emails must arrive between two reloads, and how many may be on their way.
const BETWEEN: u64 = 10;
const AHEAD: u64 = 100;

/// The settings of the nth reload. It adds a provider, changes one, keeps one and removes one. Gateways and relays take
/// turns, and the providers share one position so that all of them send.
fn settings(index: usize, gateway: &str, relay: SocketAddr) -> Setup {
    let (mut setup, mut shares) = (Setup::new(), Vec::new());
    for number in index..index + 3 {
        let name = format!("p{number}");
        setup = if number.is_multiple_of(2) { setup.http(&name, gateway) } else { setup.smtp(&name, relay) };
        // A connection that is left behind would stay open.
        setup = if number.is_multiple_of(2) { setup } else { setup.set(&format!("providers.{name}.idle"), "1h") };
        setup = setup.set(&format!("providers.{name}.concurrency"), if number == index { 3 } else { 4 });
        shares.push(format!("{name} = 1"));
    }
    let setup = with_client(setup, "shop", &["key", &format!("unused-{index}")], &["send"]);
    setup.default_chain(&format!("[{{ {} }}]", shares.join(", ")))
}

/// The tasks and sockets of a process, without the connections to the database, whose number follows the load.
async fn resources(server: &Server) -> (u64, usize) {
    let tasks = server.web.metrics().await.value("postrider_runtime_tasks", &[]) as u64;
    let port = url::Url::parse(secrecy::ExposeSecret::expose_secret(&server.database.url)).unwrap().port();
    // The kernel's list can skip a socket while others are opened and closed.
    let sockets = (0..5).map(|_| server.tcp_sockets().values().filter(|peer| Some(**peer) != port).count()).max();
    (tasks, sockets.unwrap_or_default())
}

#[tokio::test]
#[ignore = "slow"]
async fn a_hundred_reloads_fail_no_call_lose_and_duplicate_no_email_and_leak_nothing() {
    let inbox = Inbox::default();
    let (gateway, relay) = (gateway("gateway", &inbox).await, relay("relay", &inbox, None).await);
    let idle = with_client(Setup::new().smtp("idle", ([127, 0, 0, 1], 1).into()), "shop", &["key"], &["send"]);
    let server = Server::start(&idle).await;
    let connection = server.connect().await;
    // Only an answer shows that the process has accepted the connection, which is counted before and after.
    connection.clone().send_email(with_key("key", email_to("nobody"))).await.expect_err("it is no address");
    let before = resources(&server).await;
    server.reload(&settings(0, &gateway.url(), relay.address())).await;

    let (is_done, addresses) = (Cell::new(false), RefCell::new(BTreeSet::new()));
    let call = async |caller: usize| {
        for index in (0..).take_while(|_| !is_done.get()) {
            let address = format!("{caller}-{index}@example.net");
            connection.clone().send_email(with_key("key", email_to(&address))).await.expect("no call fails");
            addresses.borrow_mut().insert(address);
            let expected = (addresses.borrow().len() as u64).saturating_sub(AHEAD);
            inbox.wait_until(|inbox| inbox.count() >= expected, WAIT_TIMEOUT).await.expect("they arrive");
        }
    };
    let reloads = async {
        for index in 1..=RELOADS {
            let enough = inbox.count() + BETWEEN;
            let line = server.reload(&settings(index, &gateway.url(), relay.address())).await;
            assert!(
                ["added", "changed", "removed"].iter().all(|field| line[field].to_string().contains("providers.p"))
            );
            inbox.wait_until(|inbox| inbox.count() >= enough, WAIT_TIMEOUT).await.expect("they arrive");
        }
        is_done.set(true);
    };
    tokio::join!(join_all((0..CALLERS).map(call)), reloads);

    let addresses = addresses.into_inner();
    let sent = || server.database.count("outbox where status = 'SUCCESS_SENT'");
    until("all are sent", || async { sent().await == addresses.len() as i64 }).await;
    assert_eq!((inbox.count(), inbox.counts().duplicates), (addresses.len() as u64, 0));
    assert!(addresses.iter().all(|address| inbox.by_recipient(address).len() == 1));
    assert_eq!(server.database.count("event where class <> 'ACCEPTED'").await, 0, "no send was cut short");

    server.reload(&idle).await;
    let after = Cell::new(before);
    let is_back = async || {
        let now = resources(&server).await;
        if after.replace(now) != now {
            eprintln!("tasks and sockets: {now:?}");
        }
        after.get().0 <= before.0 && after.get().1 <= before.1
    };
    until(&format!("tasks and sockets are as before, {before:?}"), is_back).await;
    eprintln!(
        "{RELOADS} reloads, {} emails over {} HTTP and {} SMTP connections; tasks and sockets: {before:?}, then {:?}",
        addresses.len(),
        gateway.connections(),
        relay.connections(),
        after.get()
    );
    server.finish().await;
}
