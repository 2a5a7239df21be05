//! `policy.resend_blocked`: which bounces send a copy, how many at a time, and how the client recognizes one.

use std::time::Duration;

use postrider_config::KeyHash;
use postrider_email::{
    delivery::{Bounce, BounceReason, DeliveryEventKind, EventCause, IncomingEvent, ProviderName},
    message::EmailAddress,
};
use postrider_proto::v1::{self, Mailbox, SendEmailRequest, Status, email_service_client::EmailServiceClient};
use postrider_shared_health::{
    ProviderMode,
    demotion::{Demotion, DemotionReason, DemotionScope},
};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, history, until},
    events::reports::{delays, of_client, record},
    http_peer::{Behaviour, HttpPeer, response},
    postgres::Database,
    program::run,
    providers::{brevo, resend, sendgrid},
    setup::Setup,
};
use serde_json::json;
use time::OffsetDateTime;

use super::{reports::command, stream::read, webhooks::with_webhook};

async fn accepting_peer() -> HttpPeer {
    HttpPeer::start(&[Behaviour::Answer(response(200, "Content-Type: application/json\r\n", r#"{"id": "1"}"#))]).await
}

fn resending(gateway: &HttpPeer) -> Setup {
    let setup = Setup::new().http("primary", &gateway.url()).http("backup", &gateway.url());
    setup.set("policy.resend_blocked", true).set("retention.interval", "100ms")
}

fn event(id: &str, kind: DeliveryEventKind, cause: Option<EventCause>) -> IncomingEvent {
    let mut incoming = delays(id, 0..1).remove(0);
    let bounce = Bounce { permanent: true, reason: BounceReason::Blocked };
    (incoming.event.kind, incoming.event.cause) = (kind, cause);
    incoming.event.bounce = (kind == DeliveryEventKind::Bounced).then_some(bounce);
    incoming
}

fn blocked(id: &str) -> IncomingEvent {
    event(id, DeliveryEventKind::Bounced, Some(EventCause::Ip))
}

/// Records the events in one commit, and waits until the job has dealt with them.
async fn report(database: &Database, events: Vec<IncomingEvent>) {
    until("the job has begun", || async { database.count("resend_cursor").await == 1 }).await;
    record(database, events).await;
    let done = "resend_cursor where position = (select max(position) from delivery_event)
        and not exists (select from blocked_recipient where copy_id is null)";
    until("no recipient waits for a copy", || async { database.count(done).await == 1 }).await;
}

#[tokio::test]
async fn a_blocked_recipient_gets_one_copy_whose_events_name_the_first_message() {
    let (gateway, mut endpoint) = (accepting_peer().await, accepting_peer().await);
    let setup = with_webhook(resending(&gateway), "events", &endpoint).set("events.webhook.kinds", json!(["BOUNCED"]));
    let app = TestApp::start(&setup.clone().set("process.roles", vec!["api", "dispatch"])).await;
    let setup = setup.set("process.roles", vec!["maintain"]);
    let one = TestApp::start_on(app.database.clone(), &setup).await;
    let other = TestApp::start_on(app.database.clone(), &setup).await;
    let mut request = email_to("bob@example.org");
    let cc = ["anna@example.net", "vera@example.com"].map(|to| Mailbox { address: to.into(), name: String::new() });
    request.email.as_mut().unwrap().cc = cc.into();
    let id = app.send(request).await;
    app.wait_for(&id, Status::SuccessSent).await;

    let mut copy_id = String::new();
    for (earlier_copies, address) in ["anna@example.net", "vera@example.com"].into_iter().enumerate() {
        let mut bounce = blocked(&id);
        bounce.event.recipient = EmailAddress::parse(address).ok();
        report(&app.database, vec![bounce]).await;
        let copies = app.status(&id).await.copies;
        assert_eq!(copies.len(), earlier_copies + 1);
        copy_id.clone_from(&copies[earlier_copies]);
        let copy = app.wait_for(&copy_id, Status::SuccessSent).await;
        assert_eq!(copy.recipients.iter().map(|to| to.address.as_str()).collect::<Vec<_>>(), [address]);
        assert_eq!((history(&copy).concat().as_str(), &copy.copy_of), ("1 ATTEMPT backup ACCEPTED", &id));
        let data = endpoint.request().await.json()["data"].take();
        assert_eq!((&data["cause"], &data["copy_of"]), (&json!("IP"), &json!(null)));
    }

    report(&app.database, vec![blocked(&copy_id)]).await;
    assert_eq!(app.database.count("message").await, 3, "a copy gets no copy");
    assert_eq!(endpoint.request().await.json()["data"]["copy_of"], json!(id));
    let streamed = read(app.url(), "default", "").await.unwrap();
    assert_eq!(streamed.iter().map(|event| event.copy_of.as_str()).collect::<Vec<_>>(), ["", "", id.as_str()]);
    assert_eq!(streamed[2].delivery.as_ref().unwrap().cause(), v1::EventCause::Ip);
    let text = run(command(app.url(), &format!("status {id}"))).await.expect_success().to_owned();
    assert!(text.contains("BOUNCED (BLOCKED, permanent, cause IP)"), "{text}");
    for app in [one, other] {
        app.finish().await;
    }

    // A process without the setting removes the queue only when no other has served it for long.
    let count_removals = "
        create table removals ();
        create function count_removal() returns trigger language plpgsql
            as 'begin insert into removals default values; return null; end';
        create trigger count_removal after delete on resend_cursor execute function count_removal()";
    app.database.execute(count_removals).await;
    let without = TestApp::start_on(app.database.clone(), &setup.set("policy.resend_blocked", false)).await;
    until("it has looked at the queue", || async { app.database.count("removals").await > 0 }).await;
    assert_eq!((app.database.count("resend_cursor").await, app.database.count("blocked_recipient").await), (1, 2));
    app.database.execute("update resend_cursor set due_at = now() - interval '11 minutes'").await;
    until("the cursor is removed", || async { app.database.count("resend_cursor").await == 0 }).await;
    assert_eq!(app.database.count("blocked_recipient").await, 0);
    for app in [without, app] {
        app.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn blocked_bcc_recipients_get_a_copy_each_through_a_provider_that_requires_to() {
    const HIDDEN: [&str; 2] = ["anna@example.net", "vera@example.com"];
    for subject in [&sendgrid::SUBJECT, &resend::SUBJECT, &brevo::SUBJECT] {
        let gateway = accepting_peer().await;
        let mut backup = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
        let setup = Setup::new().http("primary", &gateway.url()).api("backup", subject.kind, &backup.base());
        let app = TestApp::start(&setup.set("policy.resend_blocked", true).set("retention.interval", "100ms")).await;
        let mut request = email_to("bob@example.org");
        request.email.as_mut().unwrap().bcc =
            HIDDEN.map(|to| Mailbox { address: to.into(), name: String::new() }).into();
        let id = app.send(request).await;
        app.wait_for(&id, Status::SuccessSent).await;

        let bounces = HIDDEN.map(|address| {
            let mut bounce = blocked(&id);
            bounce.event.recipient = EmailAddress::parse(address).ok();
            bounce
        });
        report(&app.database, bounces.into()).await;
        let copies = app.status(&id).await.copies;
        assert_eq!(copies.len(), 1, "{}", subject.kind);
        app.wait_for(&copies[0], Status::SuccessSent).await;
        for expected in [[true, false, false], [false, true, false]] {
            let body = backup.request().await.json().to_string();
            assert_eq!([HIDDEN[0], HIDDEN[1], "bob@example.org"].map(|address| body.contains(address)), expected);
        }
        assert!(backup.is_quiet());
        app.finish().await;
    }
}

#[tokio::test]
async fn only_a_recent_bounce_that_another_provider_may_avoid_sends_a_copy() {
    let gateway = accepting_peer().await;
    let setup = resending(&gateway).toml("chains.alone = [\"primary\"]");
    let app = TestApp::start(&setup.route("recipient_domains = [\"alone.example\"]", "alone")).await;
    let names = ["copied", "delayed", "no-cause", "delivered", "old"];
    let mut requests = names.map(|name| email_to(&format!("{name}@example.net"))).to_vec();
    requests.push(SendEmailRequest { sensitive: true, ..email_to("sensitive@example.net") });
    requests.extend(["anna@demoted.example", "anna@alone.example"].map(email_to));
    let mut ids = Vec::new();
    for request in requests {
        ids.push(app.send(request).await);
    }
    app.wait_for_all(&ids, Status::SuccessSent).await;
    app.database
        .execute(&format!("update event set at = at - interval '25 hours' where message_id = '{}'", ids[4]))
        .await;
    let scope = DemotionScope { recipient_domain: Some("demoted.example".into()), sender_domain: None };
    let (reason, now) = (DemotionReason::Cause(EventCause::Ip), OffsetDateTime::now_utc());
    let demotion = Demotion::new(scope, reason, now, Duration::from_hours(1));
    let (cluster, backup) = (&app.database.store.cluster, ProviderName::new("backup"));
    cluster.change_demotions(&backup, |demotions| demotions.push(demotion.clone())).await.unwrap();

    let mut events = vec![
        blocked(&ids[0]),
        event(&ids[1], DeliveryEventKind::Delayed, Some(EventCause::Ip)),
        event(&ids[2], DeliveryEventKind::Bounced, None),
        event(&ids[3], DeliveryEventKind::Delivered, None),
    ];
    events.extend(ids[3..].iter().map(|id| blocked(id)));
    report(&app.database, events).await;
    let statuses = app.wait_for_all(&ids, Status::SuccessSent).await;
    assert_eq!(statuses.iter().map(|status| status.copies.len()).collect::<Vec<_>>(), [1, 0, 0, 0, 0, 0, 0, 0]);

    for mode in [ProviderMode::Off, ProviderMode::Drain] {
        let id = app.send(email_to("anna@example.net")).await;
        app.wait_for(&id, Status::SuccessSent).await;
        until("the copy is sent", || async { app.database.count("pending").await == 0 }).await;
        cluster.set_provider_mode(&backup, mode).await.unwrap().unwrap();
        report(&app.database, vec![blocked(&id)]).await;
        assert!(app.status(&id).await.copies.is_empty(), "{mode:?}");
    }
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_dropped_email_gets_one_copy_through_its_only_provider_once_that_sends_again() {
    const COOLDOWN: &str =
        "update provider_state set resting_until = now() + interval '1 hour', resting_reason = 'QUOTA_USED_UP'";
    const SUSPENSION: &str = "update provider_state set demotions = '[{\"reason\": \"ACCOUNT\", \"hit\": 0, \"of\": 0,
        \"since\": 0, \"demoted_at\": 0, \"confirmed_at\": 0, \"is_deferral\": false, \"trials_passed\": 0,
        \"next_trial_at\": 9000000000000000, \"trial_interval\": {\"secs\": 900, \"nanos\": 0}}]'";
    const NO_DELIVERY_SINCE: &str =
        "insert into demotion_check (provider, memory) values ('primary', '{\"history\": {\"delivered_until\": 1}}')";
    let gateway = accepting_peer().await;
    let setup = Setup::new().http("primary", &gateway.url()).set("policy.resend_blocked", true);
    let dropped = |id: &str| {
        let mut dropped = event(id, DeliveryEventKind::Bounced, Some(EventCause::Account));
        dropped.event.bounce = Some(Bounce { permanent: false, reason: BounceReason::Other });
        vec![dropped]
    };
    for (hold, release) in [
        (COOLDOWN, "update provider_state set resting_until = null, resting_reason = null, version = version + 1"),
        (SUSPENSION, "update provider_state set demotions = '[]', version = version + 1"),
        (
            NO_DELIVERY_SINCE,
            "update demotion_check set memory = '{\"history\": {\"delivered_until\": 9000000000000000}}'",
        ),
        (NO_DELIVERY_SINCE, "update event set at = at - interval '23 hours 1 minute'"),
    ] {
        let app = TestApp::start(&setup.clone().set("retention.interval", "100ms")).await;
        let database = &app.database;
        let id = app.send(email_to("anna@example.net")).await;
        app.wait_for(&id, Status::SuccessSent).await;
        until("the job has begun", || async { database.count("resend_cursor").await == 1 }).await;
        database.execute(hold).await;
        record(database, dropped(&id)).await;
        until("it is queued", || async { database.count("blocked_recipient").await == 1 }).await;
        let queued_at: String = database.scalar("select now()::text").await;
        let later_run = format!("resend_cursor where due_at - interval '100 ms' between '{queued_at}' and now()");
        until("that run has ended", || async { database.count(&later_run).await == 1 }).await;
        assert_eq!(database.count("blocked_recipient where copy_id is null").await, 1, "{hold}");

        database.execute(release).await;
        until("it has a copy", || async { app.status(&id).await.copies.len() == 1 }).await;
        let copy = app.status(&id).await.copies.remove(0);
        app.wait_for(&copy, Status::SuccessSent).await;
        database.execute("delete from demotion_check").await;
        report(database, dropped(&copy)).await;
        assert_eq!(database.count("message").await, 2, "a copy gets no copy");
        app.finish().await;
    }
}

#[tokio::test]
async fn the_policy_of_a_client_replaces_the_general_one() {
    let gateway = accepting_peer().await;
    for (general, copied) in [(true, "usual"), (false, "own")] {
        let mut setup = resending(&gateway).set("policy.resend_blocked", general);
        for client in ["usual", "own"] {
            setup =
                setup.set(&format!("clients.{client}.keys"), json!([KeyHash::from_key(client.as_bytes()).to_string()]));
        }
        let app = TestApp::start(&setup.set("clients.own.policy.resend_blocked", !general)).await;
        let mut service = EmailServiceClient::new(app.channel());
        let mut events = Vec::new();
        for client in ["usual", "own"] {
            let response = service.send_email(of_client(client, email_to("anna@example.net"))).await.unwrap();
            events.push(blocked(&response.into_inner().message_id));
        }
        until("both are sent", || async { app.database.count("pending").await == 0 }).await;
        report(&app.database, events).await;
        assert_eq!(app.database.scalar::<Vec<String>>("select array(select client from copy_link)").await, [copied]);
        app.finish().await;
    }
}

#[tokio::test]
async fn no_run_begins_while_another_sends_copies() {
    let gateway = accepting_peer().await;
    let setup = resending(&gateway);
    let app = TestApp::start(&setup).await;
    let other = TestApp::start_on(app.database.clone(), &setup).await;
    let id = app.send(email_to("anna@example.net")).await;
    app.wait_for(&id, Status::SuccessSent).await;
    // The run takes many periods between making the copy and recording it.
    let delay_the_record = "
        create function wait() returns trigger language plpgsql as 'begin perform pg_sleep(1); return null; end';
        create trigger wait before update on blocked_recipient execute function wait()";
    app.database.execute(delay_the_record).await;

    report(&app.database, vec![blocked(&id)]).await;

    assert_eq!(app.database.count("blocked_recipient where copy_id is not null").await, 1);
    assert_eq!(app.status(&id).await.copies.len(), 1);
    other.finish().await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_copies_for_a_domain_double_with_each_run_until_one_is_refused() {
    let gateway = accepting_peer().await;
    let app = TestApp::start(&resending(&gateway)).await;
    let ids = app.send_all(emails("anna", 30)).await;
    app.wait_for_all(&ids, Status::SuccessSent).await;
    let count_before_each_run = "
        create table runs (copies bigint);
        create function count_copies() returns trigger language plpgsql
            as 'begin insert into runs select count(*) from copy_link; return null; end';
        create trigger count_copies after update of due_at on resend_cursor for each row execute function count_copies()";
    app.database.execute(count_before_each_run).await;

    report(&app.database, ids[..21].iter().map(|id| blocked(id)).collect()).await;
    let mut events = vec![blocked(&app.status(&ids[0]).await.copies[0])];
    events.extend(ids[21..].iter().map(|id| blocked(id)));
    report(&app.database, events).await;
    until("another run has begun", || async { app.database.count("runs where copies = 30").await > 0 }).await;
    let counts = "select array(select distinct copies from runs where copies > 0 order by copies)";
    assert_eq!(app.database.scalar::<Vec<i64>>(counts).await, [3, 9, 21, 24, 30]);
    app.finish().await;
}

#[tokio::test]
async fn an_email_that_its_application_has_canceled_gets_no_automatic_copy() {
    let gateway = accepting_peer().await;
    let app = TestApp::start(&resending(&gateway)).await;
    let ids = app.send_all(emails("patient", 2)).await;
    app.wait_for_all(&ids, Status::SuccessSent).await;
    app.cancel(&ids[0]).await;
    let of_only_recipient = |id: &String| {
        let mut bounce = blocked(id);
        bounce.event.recipient = None;
        bounce
    };
    report(&app.database, ids.iter().map(of_only_recipient).collect()).await;

    let (canceled, other) = (app.status(&ids[0]).await, app.status(&ids[1]).await);
    assert_eq!((canceled.result(), canceled.copies.len(), other.copies.len()), (v1::EmailResult::NotArrived, 0, 1));
    app.finish().await;
}
