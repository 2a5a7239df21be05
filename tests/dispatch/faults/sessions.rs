//! The only relay fails on one connection or at one of its addresses, with default timeouts.

use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{email_to, emails},
    postgres::Database,
    process::Process,
    setup::Setup,
    smtp_peer::{Action, Script, SmtpPeer, say},
};
use tempfile::NamedTempFile;
use tokio::{net::TcpListener, task::JoinSet};

use super::lines::{assert_sent_at_first_attempt, attempts, only_relay};

#[tokio::test]
#[ignore = "slow"]
async fn a_login_that_is_not_answered_holds_up_no_other() {
    let first = SmtpPeer::start([Script::default().on("AUTH", Action::Silence)]).await;
    let setup = only_relay(first.address).set("providers.first.username", "shop");
    let database = Database::new().await;
    let service = Process::start(&database, &setup.set("providers.first.password", "secret")).await;
    assert_sent_at_first_attempt(&service, vec![email_to("ada@example.net")]).await;
    assert_eq!(first.seen().stored.len(), 1);
    service.finish().await;
}

#[tokio::test]
#[ignore = "needs nss_wrapper"]
async fn a_relay_that_fails_at_its_first_address_is_asked_at_the_second() {
    let unavailable = || say("421 4.3.2 Service not available");
    tokio::join!(
        assert_second_address_is_used(Script::default().on("banner", Action::Silence)),
        assert_second_address_is_used(Script::default().on("banner", unavailable())),
        assert_second_address_is_used(Script::default().on("MAIL", unavailable())),
    );
}

async fn assert_second_address_is_used(at_first_address: Script) {
    let (working, database) = (SmtpPeer::start([]).await, Database::new().await);
    let failing = TcpListener::bind(("127.0.0.2", working.address.port())).await.unwrap();
    let (setup, _hosts) = relay_with_two_addresses(&working, ["127.0.0.2", "127.0.0.1"]);
    let service = Process::start(&database, &setup.set("providers.first.messages_per_connection", 1)).await;

    let mut connections = JoinSet::new();
    let serve = async {
        while let Ok((socket, _)) = failing.accept().await {
            connections.spawn(at_first_address.clone().follow(socket));
            assert_eq!(connections.len(), 1, "the first address is asked again");
        }
    };
    let send = async {
        for request in emails("user", 2) {
            let id = service.send(request).await;
            assert!(attempts(&service.wait_for(&id, Status::SuccessSent).await).len() <= 2);
        }
    };
    tokio::select! {
        () = serve => {}
        () = send => {}
    }
    assert_eq!((connections.len(), working.seen().stored.len()), (1, 2));
    service.finish().await;
}

#[tokio::test]
#[ignore = "needs nss_wrapper"]
async fn an_address_that_does_not_relay_for_us_costs_no_further_attempt() {
    let denied = |line: &str| line.starts_with("RCPT").then(|| "554 5.7.1 Relay access denied".to_owned());
    let invalid = |line: &str| line.starts_with("RCPT").then(|| "550 Invalid recipient: <ada@example.net>".to_owned());
    tokio::join!(
        assert_first_address_is_used_again(Script::default().answering(denied)),
        assert_first_address_is_used_again(Script::default().answering(invalid)),
        assert_first_address_is_used_again(Script::default().on("banner", say("554 5.7.1 Access denied"))),
    );
}

/// The first address fails once, and the second one always refuses.
async fn assert_first_address_is_used_again(at_second_address: Script) {
    let first = SmtpPeer::start([Script::default().on("banner", say("421 4.3.2 Service not available"))]).await;
    let refusing = TcpListener::bind(("127.0.0.2", first.address.port())).await.unwrap();
    let ((setup, _hosts), database) =
        (relay_with_two_addresses(&first, ["127.0.0.1", "127.0.0.2"]), Database::new().await);
    let service = Process::start(&database, &setup).await;

    let mut connections = JoinSet::new();
    let serve = async {
        while let Ok((socket, _)) = refusing.accept().await {
            connections.spawn(at_second_address.clone().follow(socket));
        }
    };
    let send = async {
        let id = service.send(email_to("ada@example.net")).await;
        let status = service.wait(&id, |status| attempts(status).len() > 1).await;
        assert_eq!(attempts(&status), ["1 ATTEMPT first UNAVAILABLE", "2 ATTEMPT first ACCEPTED"]);
        assert_sent_at_first_attempt(&service, emails("user", 3)).await;
    };
    tokio::select! {
        () = serve => {}
        () = send => {}
    }
    assert_eq!((connections.len(), first.seen().stored.len()), (1, 4));
    service.finish().await;
}

/// Settings for a name that has these addresses, and the file that says so.
fn relay_with_two_addresses(relay: &SmtpPeer, [first, second]: [&str; 2]) -> (Setup, NamedTempFile) {
    let hosts = NamedTempFile::new().unwrap();
    std::fs::write(&hosts, format!("{first} relay.test\n{second} relay.test\n")).unwrap();
    let setup = only_relay(relay.address)
        .set("providers.first.host", "relay.test")
        .env("LD_PRELOAD", "libnss_wrapper.so")
        .env("NSS_WRAPPER_HOSTS", hosts.path().to_str().unwrap());
    (setup, hosts)
}
