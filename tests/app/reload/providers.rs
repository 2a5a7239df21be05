//! Providers, chains and routes.

use postrider_devtools::sandbox::{Inbox, http::Fault};
use postrider_proto::v1::{ProviderMode, Status};
use postrider_test_support::{
    caller::{email_to, emails, held, until},
    process::Process,
    setup::Setup,
    smtp_peer::SmtpPeer,
};
use secrecy::ExposeSecret as _;

use super::{APPLIED, Server, gateway, relay, result_of};

async fn listed(server: &Server, expected: &[&str]) {
    let names = async || server.list_providers().await.into_iter().map(|one| one.name).collect::<Vec<_>>();
    until("the providers are listed", || async { names().await == expected }).await;
}

#[tokio::test]
#[cfg(target_os = "linux")]
async fn an_unchanged_provider_keeps_its_connection_and_its_circuit() {
    let inbox = Inbox::default();
    let (down, relay) = (gateway("down", &inbox).await, relay("relay", &inbox, None).await);
    down.set_fault(Fault::Status { code: 503, retry_after: None }).unwrap();
    let setup = Setup::new().http("down", &down.url()).smtp("relay", relay.address());
    let setup = setup.set("providers.down.breaker.consecutive_failures", 1).set("providers.relay.idle", "10m");
    let setup = setup.set("providers.down.breaker.open_for", "1h").set("providers.down.breaker.open_longest", "1h");
    let server = Server::start(&setup).await;
    assert_eq!(server.provider_for("ada@example.net").await, "relay");
    down.set_fault(Fault::None).unwrap();
    let connections = server.connections_to(relay.address());

    let setup = setup.http("added", "http://127.0.0.1:1/");
    server.reload(&setup).await;
    assert_eq!(server.provider_for("bob@example.net").await, "relay", "the circuit is still open");
    assert!(!connections.is_disjoint(&server.connections_to(relay.address())), "the connection is still open");

    server.reload(&setup.set("providers.down.token", "repaired")).await;
    assert_eq!(server.provider_for("eve@example.net").await, "down", "a changed provider is tried immediately");
    server.finish().await;
}

#[tokio::test]
async fn changed_credentials_are_tried_immediately() {
    let relay = relay("relay", &Inbox::default(), Some("right")).await;
    let setup = Setup::new().smtp("relay", relay.address()).set("providers.relay.username", "shop");
    let setup = setup.set("providers.relay.password", "wrong").set("providers.relay.account_rest", "1day");
    let server = Server::start(&setup).await;
    let id = server.send(email_to("ada@example.net")).await;
    let misconfigured = || server.database.count("provider_state where misconfigured_until is not null");
    until("all processes know it", || async { misconfigured().await == 1 }).await;

    // The delay of the previous settings is longer than that of these.
    server.reload(&setup.set("providers.relay.password", "right").set("providers.relay.account_rest", "1h")).await;
    server.wait_for(&id, Status::SuccessSent).await;
    until("all processes know that it works", || async { misconfigured().await == 0 }).await;
    server.finish().await;
}

#[tokio::test]
async fn the_sends_of_a_changed_provider_finish_and_count_against_its_limit() {
    let inbox = Inbox::default();
    let (gateway, other) = (gateway("gateway", &inbox).await, gateway("other", &Inbox::default()).await);
    let setup = Setup::new().http("other", &other.url()).http("gateway", &gateway.url());
    let setup = setup.set("chains.default", ["gateway"]).set("chains.other", ["other"]);
    let setup = setup.set("providers.gateway.concurrency", 2).set("providers.gateway.breaker.slow_call", "10m");
    let setup = setup.route("recipient_domains = [\"example.org\"]", "other");
    gateway.set_fault(Fault::Hold).unwrap();
    let server = Server::start(&setup).await;
    let mut ids = server.send_all(emails("before", 2)).await;
    until("both slots are in use", || async { inbox.count() == 2 }).await;

    let changed = setup.set("providers.gateway.token", "another");
    server.reload(&changed).await;
    ids.extend(server.send_all(emails("after", 6)).await);
    assert_eq!(server.provider_for("later@example.org").await, "other");
    assert_eq!(inbox.count(), 2);
    server.reload(&changed.set("providers.gateway.concurrency", 3)).await;
    until("the added slot is in use", || async { inbox.count() >= 3 }).await;
    assert_eq!(server.provider_for("still-later@example.org").await, "other");
    assert_eq!(inbox.count(), 3);

    gateway.set_fault(Fault::None).unwrap();
    let sent = server.wait_for_all(&ids, Status::SuccessSent).await;
    assert!(sent.iter().all(|status| status.events.iter().filter(|event| !event.provider.is_empty()).count() == 1));
    assert_eq!((inbox.count(), inbox.counts().duplicates), (8, 0));
    server.finish().await;
}

#[tokio::test]
#[cfg(target_os = "linux")]
async fn a_removed_provider_finishes_its_send_closes_its_connections_and_leaves_metrics_and_lists() {
    let inbox = Inbox::default();
    let (slow, stays) = (gateway("slow", &inbox).await, gateway("stays", &inbox).await);
    let relay = relay("relay", &inbox, None).await;
    let setup = Setup::new().http("slow", &slow.url()).smtp("relay", relay.address());
    let setup = setup.set("providers.relay.idle", "10m").set("providers.slow.breaker.slow_call", "10m");
    let server = Server::start(&setup).await;
    slow.set_fault(Fault::Status { code: 503, retry_after: None }).unwrap();
    assert_eq!(server.provider_for("ada@example.net").await, "relay");
    slow.set_fault(Fault::Hold).unwrap();
    let id = server.send(email_to("bob@example.net")).await;
    until("the send is under way", || async { inbox.count() == 2 }).await;

    let line = server.reload(&Setup::new().http("stays", &stays.url())).await;
    assert_eq!(line["removed"], "providers.relay, providers.slow");
    assert_eq!(server.provider_for("eve@example.net").await, "stays");
    let is_closed = async |address| server.connections_to(address).is_empty();
    until("the idle connection is closed immediately", || is_closed(relay.address())).await;
    listed(&server, &["stays"]).await;

    slow.set_fault(Fault::None).unwrap();
    assert_eq!(server.wait_for(&id, Status::SuccessSent).await.events.last().unwrap().provider, "slow");
    until("the last connection is closed", || is_closed(slow.address())).await;
    let metrics = server.web.metrics().await.0;
    assert!(metrics.contains("=\"stays\"") && !metrics.contains("=\"slow\"") && !metrics.contains("=\"relay\""));
    assert_eq!(inbox.count(), 3);
    server.finish().await;
}

#[tokio::test]
async fn a_provider_that_is_off_stays_off_when_it_is_changed_or_added_again() {
    let inbox = Inbox::default();
    let (first, second) = (gateway("first", &inbox).await, gateway("second", &inbox).await);
    let both = Setup::new().http("first", &first.url()).http("second", &second.url());
    let server = Server::start(&both).await;
    server.set_provider_mode("first", ProviderMode::Off).await.unwrap();
    server.wrote("provider mode changed").await;
    server.reload(&both.clone().set("providers.first.token", "another")).await;
    assert_eq!(server.provider_for("ada@example.net").await, "second");
    server.reload(&Setup::new().http("second", &second.url())).await;
    listed(&server, &["second"]).await;
    server.reload(&both).await;
    assert_eq!(server.provider_for("bob@example.net").await, "second");
    server.finish().await;
}

#[tokio::test]
async fn an_added_chain_is_claimed_and_the_messages_of_a_removed_one_go_through_the_default() {
    let inbox = Inbox::default();
    let (usual, mass) = (gateway("usual", &inbox).await, gateway("mass", &inbox).await);
    let plain = Setup::new().http("usual", &usual.url()).set("dispatch.express", false);
    let server = Server::start(&plain).await;
    let routed = plain.clone().http("mass", &mass.url()).set("chains.default", ["usual"]).set("chains.bulk", ["mass"]);
    server.reload(&routed.route("recipient_domains = [\"example.org\"]", "bulk")).await;
    assert_eq!(server.provider_for("ada@example.org").await, "mass");
    assert_eq!(server.provider_for("ada@example.net").await, "usual");

    listed(&server, &["mass", "usual"]).await;
    server.set_provider_mode("mass", ProviderMode::Off).await.unwrap();
    server.wrote("provider mode changed").await;
    let id = server.send(email_to("bob@example.org")).await;
    server.reload(&plain).await;
    assert_eq!(server.wait_for(&id, Status::SuccessSent).await.events.last().unwrap().provider, "usual");
    server.finish().await;
}

#[tokio::test]
async fn an_added_or_changed_provider_is_checked_and_a_removed_one_has_no_condition() {
    let inbox = Inbox::default();
    let (first, relay) = (gateway("first", &inbox).await, relay("relay", &inbox, Some("right")).await);
    let alone = Setup::new().http("first", &first.url()).set("checks.interval", "0s");
    let server = Server::start(&alone).await;
    let setup = alone.clone().set("checks.interval", "1day").smtp("relay", relay.address());
    let setup = setup.set("providers.relay.username", "shop");
    let is_in = async |condition: &str| {
        let metrics = server.web.metrics().await;
        let mut series = metrics.series("postrider_provider_condition").into_iter();
        series.any(|(labels, value)| labels["provider"] == "relay" && labels["state"] == condition && value == 1.0)
    };
    server.reload(&setup.clone().set("providers.relay.password", "wrong")).await;
    until("the check fails", || is_in("failing")).await;
    server.reload(&setup.set("providers.relay.password", "right")).await;
    until("the check passes", || is_in("working")).await;
    server.reload(&alone).await;
    // The exported list of problems follows later.
    let metrics = server.web.metrics().await.0;
    let mut series = metrics.lines().filter(|line| !line.starts_with("postrider_problems{"));
    assert_eq!(series.find(|line| line.contains("=\"relay\"")), None);
    assert_eq!(inbox.count(), 0);
    server.finish().await;
}

#[tokio::test]
async fn other_processes_learn_of_a_reload_and_divide_the_limits_again() {
    let inbox = Inbox::default();
    let (shared, own) = (gateway("shared", &inbox).await, gateway("own", &inbox).await);
    let server = Server::start(&Setup::new().http("shared", &shared.url())).await;
    let setup = Setup::new().http("own", &own.url());
    let other = Process::start(&server.database, &setup).await;
    let setup = setup.http("shared", &shared.url()).set("chains.bulk", ["shared"]);
    setup.write(server.database.url.expose_secret(), &other.settings_file());
    assert_eq!(result_of(&other, "SIGHUP", || other.hang_up()).await["message"], APPLIED);
    let line = server.wrote("the number of processes that share a provider account has changed").await;
    assert!(line.contains("\"shared\"") && line.contains("\"processes\":2"), "{line}");
    assert_eq!(server.database.count("dispatcher where 'bulk' = any (chains)").await, 1);
    other.finish().await;
    server.finish().await;
}

#[tokio::test]
async fn a_held_message_with_an_unknown_outcome_is_retried_only_at_the_same_account() {
    let (first, other) = (gateway("first", &Inbox::default()).await, gateway("other", &Inbox::default()).await);
    let setup = Setup::new().http("gateway", &first.url()).set("retry.pause", "10m");
    let server = Server::start(&setup).await;
    for (changed, expected) in [
        (setup.clone().set("providers.gateway.concurrency", 3), Status::SuccessSent),
        (setup.clone().set("providers.gateway.url", other.url()), Status::FailedOutcomeUnknown),
    ] {
        first.set_fault(Fault::DropAfterAccept).unwrap();
        let id = server.send(held(email_to(&format!("{expected:?}@example.net")))).await;
        server.wait_for(&id, Status::RequiredResend).await;
        first.set_fault(Fault::None).unwrap();
        server.reload(&changed).await;
        server.database.execute("update pending set due_at = now() where status = 'REQUIRED_RESEND'").await;
        server.wait_for(&id, expected).await;
    }
    assert_eq!((first.inbox().count(), other.inbox().count()), (2, 0));
    server.finish().await;
}

#[tokio::test]
async fn a_sender_that_a_reload_sets_is_used_although_the_original_one_was_refused() {
    let mailbox = SmtpPeer::mailbox("office@mailbox.example").await;
    let setup = Setup::new().smtp("mailbox", mailbox.address).set("providers.mailbox.account_rest", "1day");
    let server = Server::start(&setup).await;
    let id = server.send(email_to("ada@example.net")).await;
    server.wait(&id, |status| status.events.iter().any(|event| event.provider == "mailbox")).await;

    server.reload(&setup.set("providers.mailbox.from", "office@mailbox.example")).await;
    assert_eq!(server.provider_for("bob@example.net").await, "mailbox");
    server.finish().await;
}
