//! `TestProvider`, and the regular test email with its events.

use std::sync::Arc;

use postrider_config as config;
use postrider_devtools::sandbox::{
    events::{EventEndpoint, random_secret},
    http::HttpServer,
};
use postrider_email::delivery::{Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, IncomingEvent, ProviderName};
use postrider_proto::v1::{
    AddSuppressionRequest, EraseMessagesRequest,
    ProviderCondition::{Failing, Working},
    ProviderMode,
};
use postrider_store::EventRecorder;
use postrider_test_support::{
    app::TestApp, caller::until, events::signing, json_caller::client_builder, postgres::Database, setup::Setup,
};
use serde_json::json;
use time::OffsetDateTime;
use tonic::Code;

use super::{FROM, PASSWORD, TO, becomes, gateway, list, operator, provider, relay, test, with_relay};

/// A service that receives the events of its provider `gateway`.
fn with_events(gateway: &HttpServer, secret: &str) -> Setup {
    let setup = Setup::new().http("gateway", &gateway.url()).set("events.listen", "127.0.0.1:0");
    setup.set("providers.gateway.events.secret", secret)
}

fn delivery(provider: &str) -> DeliveryEvent {
    DeliveryEvent {
        kind: DeliveryEventKind::Delivered,
        bounce: None,
        cause: None,
        at: OffsetDateTime::now_utc() - time::Duration::MINUTE,
        recipient: None,
        provider: ProviderName::new(provider),
        code: String::new(),
        detail: String::new(),
    }
}

fn incoming(event: DeliveryEvent) -> IncomingEvent {
    IncomingEvent {
        event,
        deduplication_key: "1".into(),
        message_id: None,
        provider_message_id: None,
        is_about_other_address: false,
    }
}

#[tokio::test]
async fn a_test_email_goes_through_one_provider_even_if_that_is_off_and_in_no_chain() {
    let (primary, relay) = (gateway().await, relay().await);
    let setup = with_relay(Setup::new().http("primary", &primary.url()), &relay, PASSWORD);
    let app = TestApp::start(&setup.default_chain("[\"primary\"]")).await;
    app.set_provider_mode("relay", ProviderMode::Off).await.unwrap();
    let tests = test(&app, "relay", FROM, TO).await.unwrap();
    assert_eq!((tests.len(), tests[0].failed, tests[0].steps.last().unwrap().name.as_str()), (1, false, "email"));
    assert_eq!((relay.inbox().by_recipient(TO).len(), primary.inbox().count()), (1, 0));
    assert!(provider(&app, "relay").await.accepted_at.is_some());
    let entry = "audit_log where action = 'TEST_PROVIDER' and result = 'no step failed' and address is not null";
    assert_eq!((app.database.count(entry).await, app.database.count("message").await), (1, 0));

    relay.set_fault(format!("status:dot:554 5.7.1 {TO} gets nothing").parse().unwrap()).unwrap();
    assert!(test(&app, "relay", FROM, TO).await.unwrap()[0].failed);
    assert!(test(&app, "", "", "").await.unwrap().iter().all(|test| !test.failed));
    assert!(provider(&app, "relay").await.problem.expect("a login does not clear it").reply.contains("gets nothing"));

    let erase = EraseMessagesRequest { address: TO.to_uppercase(), ..Default::default() };
    operator(&app).await.erase_messages(erase).await.unwrap();
    assert_eq!(app.database.columns_containing(TO).await, Vec::<String>::new());
    app.finish().await;
}

#[tokio::test]
async fn the_policy_and_the_suppression_list_apply_and_bad_requests_are_refused() {
    let gateway = gateway().await;
    let setup = Setup::new().http("gateway", &gateway.url()).set("policy.sender_domains", vec!["example.com"]);
    let setup = setup.set("policy.recipients", vec!["example.org"]).set("policy.document_types", vec!["INVOICE"]);
    let app = TestApp::start(&setup).await;
    for (name, from, to, field) in [
        ("gatewya", "", "", "provider"),
        ("a\0b", "", "", "provider"),
        ("gateway", FROM, "", "to"),
        ("gateway", "", TO, "from"),
        ("gateway", "nobody", TO, "from"),
        ("gateway", "shop@example.net", TO, "from"),
        ("gateway", FROM, "ops@example.net", "to"),
    ] {
        let refusal = test(&app, name, from, to).await.unwrap_err();
        assert!(
            refusal.code() == Code::InvalidArgument && refusal.message().contains(&format!("{field}: ")),
            "{refusal}"
        );
    }
    let suppress = AddSuppressionRequest { address: TO.into(), ..Default::default() };
    operator(&app).await.add_suppression(suppress).await.unwrap();
    let tested = test(&app, "gateway", FROM, TO).await.unwrap().remove(0);
    assert!(tested.failed && tested.steps.last().unwrap().detail.contains("suppression list"), "{tested:?}");
    assert_eq!(gateway.inbox().count(), 0);
    assert_eq!(provider(&app, "gateway").await.condition(), Working, "the address is at fault");
    app.finish().await;
}

#[tokio::test]
async fn a_refused_recipient_fails_the_test_and_not_the_provider() {
    let relay = relay().await;
    relay.set_fault("reject:*@example.org".parse().unwrap()).unwrap();
    let app = TestApp::start(&with_relay(Setup::new(), &relay, PASSWORD)).await;
    let tested = test(&app, "relay", FROM, TO).await.unwrap().remove(0);
    assert!(tested.failed && tested.steps.last().unwrap().detail.contains("550 5.1.1"), "{tested:?}");
    assert_eq!(provider(&app, "relay").await.condition(), Working);
    app.finish().await;
}

#[tokio::test]
async fn a_process_without_providers_lets_one_that_sends_make_the_test() {
    let (database, relay) = (Arc::new(Database::new().await), relay().await);
    let sender = with_relay(Setup::new(), &relay, PASSWORD).set("process.roles", vec!["dispatch"]);
    let sender = TestApp::start_on(database.clone(), &sender.set("checks.interval", "1s")).await;
    let api = TestApp::start_on(database.clone(), &Setup::new().set("process.roles", vec!["api"])).await;
    let tested = test(&api, "", FROM, TO).await.unwrap().remove(0);
    assert!(!tested.failed && tested.steps.iter().any(|step| step.name == "login"), "{tested:?}");
    assert_eq!((relay.inbox().count(), database.count("provider_test_request").await), (1, 0));
    until("the chain is known", || async { !list(&api).await.chains.is_empty() }).await;
    assert_eq!(list(&api).await.chains[0].working_providers, ["relay"]);
    tokio::join!(sender.finish(), api.finish());
}

#[tokio::test]
async fn the_regular_email_goes_out_once_for_all_processes_and_not_again_at_a_start() {
    let (database, gateway, relay) = (Arc::new(Database::new().await), gateway().await, relay().await);
    let setup = with_relay(Setup::new().http("gateway", &gateway.url()), &relay, PASSWORD);
    let setup = setup.set("checks.interval", "1s").set("checks.from", FROM).set("checks.to", TO);
    let start = || TestApp::start_on(database.clone(), &setup);
    let (one, two) = tokio::join!(start(), start());
    until("both are accepted", || async { database.count("test_email where accepted").await == 2 }).await;
    tokio::join!(one.finish(), two.finish());

    let (before, app) = (relay.connections(), start().await);
    until("it has been checked twice", || async { relay.connections() >= before + 2 }).await;
    assert_eq!((gateway.inbox().count(), relay.inbox().count()), (1, 1));
    database.execute("update provider_check set email_claimed_at = email_claimed_at - interval '1 day'").await;
    until("the next ones are sent", || async { (gateway.inbox().count(), relay.inbox().count()) == (2, 2) }).await;
    app.finish().await;
}

#[tokio::test]
async fn a_missing_delivery_and_a_bounce_are_reported_until_a_test_email_is_delivered() {
    let (gateway, secret) = (gateway().await, random_secret());
    let app = TestApp::start(&with_events(&gateway, &secret).set("events.report_timeout", "1s")).await;
    let tested = test(&app, "gateway", FROM, TO).await.unwrap().remove(0);
    assert_eq!((tested.failed, tested.steps.last().unwrap().name.as_str()), (false, "delivery"));
    assert!(becomes(&app, "gateway", Failing).await.problem.unwrap().summary.contains("not reported in time"));

    gateway.report_to(EventEndpoint::new(app.events_address(), "gateway", &secret).unwrap());
    test(&app, "gateway", FROM, TO).await.unwrap();
    becomes(&app, "gateway", Working).await;

    test(&app, "gateway", FROM, "blocked@example.org").await.unwrap();
    let problem = || async { provider(&app, "gateway").await.problem.unwrap_or_default() };
    until("it has bounced", || async { problem().await.summary == "the last test email bounced" }).await;
    assert!(problem().await.reply.starts_with('5'));
    // Streams and webhooks read only the events of a client.
    assert_eq!(app.database.count("delivery_event where client is null").await, 2);
    assert_eq!(app.database.count("delivery_event where client is not null").await, 0);
    app.finish().await;
}

#[tokio::test]
async fn a_test_email_that_its_own_recipient_bounces_or_delays_does_not_count_against_the_provider() {
    let (gateway, secret) = (gateway().await, random_secret());
    let app = TestApp::start(&with_events(&gateway, &secret)).await;
    for (kind, reason) in [("BOUNCED", "NO_SUCH_ADDRESS"), ("BOUNCED", "MAILBOX_FULL"), ("DELAYED", "OTHER")] {
        test(&app, "gateway", FROM, TO).await.unwrap();
        let id = app.database.scalar::<String>("select max(id::text) from test_email").await;
        let bounce =
            (kind == "BOUNCED").then(|| Bounce { permanent: false, reason: BounceReason::parse(reason).unwrap() });
        let code = if bounce.is_some() { "550" } else { "452 4.2.2" }.to_owned();
        let event =
            DeliveryEvent { kind: DeliveryEventKind::parse(kind).unwrap(), bounce, code, ..delivery("gateway") };
        let incoming = IncomingEvent { message_id: Some(id.parse().unwrap()), ..incoming(event) };
        let recorder = EventRecorder::new(app.database.store.events.clone(), &config::Suppression::default());
        recorder.record(vec![incoming], &[]).await.unwrap();
        app.database.execute("update test_email set awaited_until = now()").await;
        assert_eq!(provider(&app, "gateway").await.condition(), Working, "{kind} {reason}");
    }
    app.finish().await;
}

#[tokio::test]
async fn the_report_of_a_relay_is_awaited_only_once_it_has_reported_a_delivery() {
    let relay = relay().await;
    let setup = with_relay(Setup::new(), &relay, PASSWORD)
        .set("providers.relay.mapping", "def events: .;")
        .set("providers.relay.events.secret", signing::PASSWORD)
        .set("events.listen", "127.0.0.1:0")
        .set("events.report_timeout", "1s");
    let app = TestApp::start(&setup).await;
    let last_step = || async { test(&app, "relay", FROM, TO).await.unwrap().remove(0).steps.pop().unwrap().name };
    assert_eq!([last_step().await, last_step().await], ["email", "email"]);
    assert_eq!(app.database.count("test_email where awaited_until is not null").await, 0);

    let id = app.database.scalar::<String>("select max(id::text) from test_email").await;
    let post = signing::Post::new(json!({"kind": "DELIVERED", "message_id": id})).with_password(signing::PASSWORD);
    assert_eq!(post.send(&client_builder().build().unwrap(), app.events_address(), "relay").await.0, 200);
    assert_eq!(last_step().await, "delivery");
    assert!(becomes(&app, "relay", Failing).await.problem.unwrap().summary.contains("not reported in time"));

    app.database.execute("delete from test_email where delivered").await;
    assert_eq!(last_step().await, "delivery", "a long silence is still a fault");
    app.finish().await;
}

#[tokio::test]
async fn an_event_finds_its_test_email_by_the_id_of_the_provider_too() {
    let (gateway, secret) = (gateway().await, random_secret());
    let app = TestApp::start(&with_events(&gateway, &secret)).await;
    test(&app, "gateway", FROM, TO).await.unwrap();
    let (events, id) =
        (&app.database.store.events, app.database.scalar::<String>("select id::text from test_email").await);
    // A bounce email is accepted only for a recipient of its message.
    assert_eq!(events.recipient_addresses(id.parse().unwrap()).await.unwrap(), [TO]);

    let provider_message_id = Some(app.database.scalar::<String>("select provider_message_id from test_email").await);
    let recorder = EventRecorder::new(events.clone(), &config::Suppression::default());
    for (provider, delivered) in [("another", 0), ("gateway", 1)] {
        let incoming =
            IncomingEvent { provider_message_id: provider_message_id.clone(), ..incoming(delivery(provider)) };
        recorder.record(vec![incoming], &[]).await.unwrap();
        assert_eq!(app.database.count("test_email where delivered").await, delivered, "{provider}");
    }
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn providers_that_hang_get_their_steps_in_time_also_through_another_process() {
    let (database, good, mute, slow) = (Arc::new(Database::new().await), gateway().await, relay().await, relay().await);
    mute.set_fault("silent:banner".parse().unwrap()).unwrap();
    slow.set_fault("silent:dot".parse().unwrap()).unwrap();
    let setup = with_relay(Setup::new().http("good", &good.url()).smtp("mute", mute.address()), &slow, PASSWORD);
    let sender = TestApp::start_on(database.clone(), &setup).await;
    let api = TestApp::start_on(database, &Setup::new().set("process.roles", vec!["api"])).await;
    // Through another process, only the provider that leaves time to spare on a busy machine.
    let (direct, passed_on) = tokio::join!(test(&sender, "", FROM, TO), test(&api, "mute", FROM, TO));
    let (direct, passed_on) = (direct.unwrap(), passed_on.unwrap());
    for (tests, name, expected) in [
        (&direct, "good", (false, "email", false)),
        (&direct, "mute", (true, "email", true)),
        (&direct, "relay", (true, "email", false)),
        (&passed_on, "mute", (true, "email", true)),
    ] {
        let test = tests.iter().find(|test| test.provider == name).unwrap();
        let last = test.steps.last().unwrap();
        assert_eq!((test.failed, last.name.as_str(), last.detail.starts_with("not sent")), expected, "{test:?}");
    }
    tokio::join!(sender.finish(), api.finish());
}

#[tokio::test]
async fn the_requests_of_a_process_that_has_stopped_are_removed() {
    let database = Arc::new(Database::new().await);
    let requests = format!(
        "insert into provider_test_request (id, provider, requested_at, sender, recipient, is_claimed) values
            (gen_random_uuid(), 'claimed', now() - interval '1 hour', '{FROM}', '{TO}', true),
            (gen_random_uuid(), 'removed', now() - interval '1 hour', '{FROM}', '{TO}', false),
            (gen_random_uuid(), 'waiting', now() + interval '1 hour', '{FROM}', '{TO}', true)"
    );
    database.execute(&requests).await;
    let app = TestApp::start_on(database.clone(), &Setup::new().http("gateway", &gateway().await.url())).await;
    until("the old ones are gone", || async { database.count("provider_test_request").await == 1 }).await;
    assert_eq!(database.count("provider_test_request where provider = 'waiting'").await, 1);
    app.finish().await;
}
