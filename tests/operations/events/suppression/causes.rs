//! Which events and refusals suppress an address, and for whom.

use postrider_config::{ComplaintScope, Settings, Suppression};
use postrider_email::{
    delivery::{Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, IncomingEvent, NoticeEmail, ProviderName},
    message::EmailAddress,
};
use postrider_operations::checks::notice_message;
use postrider_store::EventRecorder;
use postrider_test_support::{
    caller::until,
    smtp_peer::{Script, SmtpPeer, say},
};
use time::OffsetDateTime;

use super::*;

/// A permanent bounce for that reason, or else a complaint.
fn event(id: &str, recipient: Option<&str>, bounce: Option<BounceReason>) -> IncomingEvent {
    let event = DeliveryEvent {
        kind: if bounce.is_some() { DeliveryEventKind::Bounced } else { DeliveryEventKind::Complained },
        bounce: bounce.map(|reason| Bounce { permanent: true, reason }),
        cause: None,
        at: OffsetDateTime::now_utc(),
        recipient: recipient.map(|address| EmailAddress::parse(address).unwrap()),
        provider: ProviderName::new("first"),
        code: "550".into(),
        detail: "the server's text".into(),
    };
    let (deduplication_key, message_id) = (format!("{bounce:?}"), Some(id.parse().unwrap()));
    IncomingEvent { event, deduplication_key, message_id, provider_message_id: None, is_about_other_address: false }
}

/// Records events as another process does.
async fn report(app: &TestApp, complaints: ComplaintScope, events: Vec<IncomingEvent>) {
    let settings = Suppression { complaints, ..Suppression::default() };
    EventRecorder::new(app.database.store.events.clone(), &settings).record(events, &[]).await.unwrap();
}

#[tokio::test]
async fn a_hard_bounce_at_one_provider_keeps_the_address_from_all_even_after_erasure() {
    let (first, second) = (gateway().await, gateway().await);
    let app = TestApp::start(&Setup::new().http("first", &first.url()).http("second", &second.url())).await;
    let id = send(&app, to(GONE)).await.message_id;
    report(&app, ComplaintScope::Client, vec![event(&id, None, Some(BounceReason::NoSuchAddress))]).await;
    let entry = entries(&app).await.remove(0);
    assert_eq!((entry.reason(), &entry.message_id, &*entry.client), (pb::SuppressionReason::Bounce, &id, ""));
    assert_eq!(suppressed(&send(&app, to(GONE)).await), [GONE]);

    let erasure = pb::EraseMessagesRequest { address: GONE.into(), ..Default::default() };
    operator(&app).erase_messages(erasure).await.unwrap();
    assert_eq!(entries(&app).await, [pb::Suppression { message_id: String::new(), detail: String::new(), ..entry }]);

    app.set_provider_mode("first", pb::ProviderMode::Off).await.unwrap();
    until("the provider is off", || async { app.mode_is("first", "off") }).await;
    assert_eq!(suppressed(&send(&app, to(GONE)).await), [GONE]);
    assert_eq!((first.inbox().count(), second.inbox().count()), (1, 0));
    app.finish().await;
}

#[tokio::test]
async fn a_complaint_suppresses_for_the_client_that_wrote_or_by_setting_for_all() {
    let (_gateway, app) = service(Setup::new()).await;
    let own = app.send(to("own@example.net")).await;
    let other = app.send_as("other", email("other@example.net", &["all@example.net"], &[])).await;
    let complaints = vec![event(&own, None, None), event(&other, Some("other@example.net"), None)];
    report(&app, ComplaintScope::Client, complaints).await;
    report(&app, ComplaintScope::All, vec![event(&other, Some("all@example.net"), None)]).await;
    let message = send(&app, email("own@example.net", &["other@example.net", "all@example.net"], &[])).await;
    assert_eq!(suppressed(&message), ["own@example.net", "all@example.net"]);
    app.finish().await;
}

#[tokio::test]
async fn other_bounces_and_events_without_a_certain_recipient_suppress_nobody() {
    let (_gateway, app) = service(Setup::new()).await;
    let id = send(&app, email(ADA, &[GONE], &[])).await.message_id;
    let reasons = [BounceReason::MailboxFull, BounceReason::Blocked, BounceReason::Content];
    let mut events = reasons.map(|reason| event(&id, Some(ADA), Some(reason))).to_vec();
    events.extend([event(&id, None, Some(BounceReason::NoSuchAddress)), event(&id, None, None)]);
    report(&app, ComplaintScope::All, events).await;
    assert_eq!((app.database.count("delivery_event").await, entries(&app).await), (5, vec![]));
    app.finish().await;
}

/// Metrics, statistics and problems count only the events that are stored.
#[tokio::test]
async fn the_events_of_a_notice_are_not_stored_and_suppress_nobody() {
    let (_gateway, app) = service(Setup::new()).await;
    let email = NoticeEmail {
        from: "postrider@example.com".into(),
        to: vec![ADA.into()],
        subject: "No email is being sent".into(),
        text: "No provider works.".into(),
    };
    let id = notice_message(&Settings::default(), &email, OffsetDateTime::now_utc()).unwrap().id.to_string();
    let mut events = vec![event(&id, Some(ADA), Some(BounceReason::NoSuchAddress)), event(&id, Some(ADA), None)];
    report(&app, ComplaintScope::All, events.clone()).await;
    assert_eq!((app.database.count("delivery_event").await, entries(&app).await), (0, vec![]));

    let of_client = send(&app, to(GONE)).await.message_id;
    events.push(event(&of_client, None, Some(BounceReason::NoSuchAddress)));
    report(&app, ComplaintScope::All, events).await;
    let listed: Vec<String> = entries(&app).await.into_iter().map(|entry| entry.address).collect();
    assert_eq!((app.database.count("delivery_event").await, listed), (1, vec![GONE.to_owned()]));
    app.finish().await;
}

#[tokio::test]
async fn a_refusal_of_an_unknown_mailbox_suppresses_if_the_settings_say_so() {
    let with_events = Setup::new().set("events.listen", "127.0.0.1:0");
    for (setup, expected) in [
        (Setup::new(), None),
        (Setup::new().set("suppression.refusals", true), Some(GONE)),
        (with_events.clone(), Some(GONE)),
        (with_events.set("suppression.refusals", false), None),
    ] {
        let script = Script::default()
            .on("RCPT TO:<gone", say("550 5.1.1 no such user"))
            .on("RCPT TO:<full", say("552 5.2.2 mailbox full"))
            .on("RCPT TO:<ada", say("550 5.1.1 <billing@shop.example>: Sender address rejected: User unknown"));
        let relay = SmtpPeer::start([script]).await;
        let app = TestApp::start(&setup.smtp("relay", relay.address)).await;
        let id = app.send(email(GONE, &["full@example.net", ADA], &[])).await;
        app.wait(&id, |message| !message.events.is_empty()).await;
        let database = app.database.clone();
        app.finish().await;
        let listed: Option<String> = database.scalar("select string_agg(address, ' ') from suppression").await;
        assert_eq!(listed.as_deref(), expected);
    }
}

#[tokio::test]
async fn a_refusal_suppresses_only_if_it_says_that_the_mailbox_does_not_exist() {
    let replies = [
        ("RCPT TO:<a@", "550 5.1.10 RESOLVER.ADR.RecipientNotFound"),
        ("RCPT TO:<b@", "550 No such user here"),
        ("RCPT TO:<c@", "550 Unrouteable address"),
        ("RCPT TO:<d@", "550 5.1.1 <billing@shop.example>... User unknown"),
        ("RCPT TO:<e@", "550 5.1.1 TLS required"),
    ];
    let script = replies.into_iter().fold(Script::default(), |script, (command, reply)| script.on(command, say(reply)));
    let relay = SmtpPeer::start([script]).await;
    let app = TestApp::start(&Setup::new().set("suppression.refusals", true).smtp("relay", relay.address)).await;
    let copies = ["b@example.net", "c@example.net", "d@example.net", "e@example.net"];
    let id = app.send(email("a@example.net", &copies, &[])).await;
    app.wait(&id, |message| !message.events.is_empty()).await;
    let database = app.database.clone();
    app.finish().await;
    let listed: String =
        database.scalar("select string_agg(left(address, 1), '' order by address) from suppression").await;
    assert_eq!(listed, "ab");
}
