//! What holds for the events of every kind of provider. The checks of one kind share a service.

use postrider_app::App;
use postrider_proto::v1::Status;
use postrider_test_support::{
    database_relay::DatabaseRelay,
    events::{
        Sent,
        bodies::Fact,
        now,
        signing::{Post, Signer},
    },
};
use serde_json::{Value, json};

use super::{Account, Kind, UNKNOWN_USER};

const DAY: i64 = 24 * 3600;

macro_rules! conformance {
    ($($(#[$attribute:meta])* $name:ident: $kind:ident,)*) => {$(
        #[tokio::test]
        $(#[$attribute])*
        async fn $name() {
            Box::pin(check(Kind::$kind)).await;
        }
    )*};
}

conformance! {
    smtp: Smtp,
    mailgun: Mailgun,
    postmark: Postmark,
    resend: Resend,
    #[ignore = "slow"]
    gateway: Http,
    #[ignore = "slow"]
    sendgrid: Sendgrid,
    #[ignore = "slow"]
    ses: Ses,
    #[ignore = "slow"]
    brevo: Brevo,
    #[ignore = "slow"]
    mailjet: Mailjet,
    #[ignore = "slow"]
    mandrill: Mandrill,
}

async fn check(kind: Kind) {
    let mut account = Account::start(kind).await;
    an_event_without_our_custom_field_finds_its_message(&mut account).await;
    only_unknown_addresses_and_complaints_suppress(&mut account).await;
    forged_requests_are_refused(&mut account).await;
    a_duplicate_event_is_stored_once_with_all_its_fields(&mut account).await;
    a_delay_that_arrives_a_day_late_does_not_replace_the_delivery(&mut account).await;
    an_event_changes_only_the_recipient_that_it_names(&mut account).await;
    all_events_of_a_batch_are_stored(&mut account).await;
    an_unreadable_event_does_not_lose_the_others(&mut account).await;
    after_an_error_of_the_database_the_provider_is_asked_to_retry(&mut account).await;
    // These take long, and are alike for all kinds except for the return path of SMTP and the retry status of Brevo.
    if matches!(kind, Kind::Smtp | Kind::Brevo) {
        without_an_answer_of_the_database_the_provider_is_asked_to_retry(&mut account).await;
        a_bounce_of_a_removed_message_still_suppresses(&mut account).await;
    }
    account.app.finish().await;
}

/// By the provider's ID, or for SMTP by the Message-ID.
async fn an_event_without_our_custom_field_finds_its_message(account: &mut Account) {
    let sent = Sent { custom: Value::Null, ..account.send(&["first@example.net"]).await };
    account.report(&[account.event(&sent, Fact::Delivered)]).await;
    assert_eq!(account.latest(&sent.id).await, ["Delivered"]);
}

async fn only_unknown_addresses_and_complaints_suppress(account: &mut Account) {
    let cases = [
        (Fact::Delayed, "Delayed", false),
        (Fact::Opened, "", false),
        (Fact::Complained, "Complained", true),
        (UNKNOWN_USER, "Bounced NoSuchAddress", true),
        (Fact::HardBounce("552 5.2.2 Mailbox full"), "Bounced MailboxFull", false),
        (Fact::HardBounce("550 5.1.1 Client host blocked using Spamhaus"), "Bounced Blocked Ip", false),
        (Fact::HardBounce("554 5.7.1 Message contains a virus"), "Bounced Content", false),
        (Fact::HardBounce("550 5.1.1 <billing@shop.example>... User unknown"), "Bounced Other", false),
        (Fact::HardBounce("550 Zustellung abgelehnt"), "Bounced Other", false),
    ];
    for (index, (fact, shown, is_suppressed)) in cases.into_iter().enumerate() {
        let sent = account.send(&[format!("kind-{index}@example.net")]).await;
        account.report(&[account.event(&sent, fact)]).await;
        assert_eq!(account.latest(&sent.id).await, [shown], "{fact:?}");
        assert_eq!(account.is_suppressed(&sent.to[0]).await, is_suppressed, "{fact:?}");
    }
}

async fn forged_requests_are_refused(account: &mut Account) {
    let sent = account.send(&["genuine@example.net", "victim@example.net"]).await;
    let events = [account.event(&sent, UNKNOWN_USER)];
    let genuine = account.signed(&events);
    assert_eq!(account.post(&genuine).await.0, 200);
    let mut forged = vec![Post::new(&events[0]), Post::new(""), account.signed_by(Signer::Forger, now(), &events)];
    if !matches!(account.kind, Kind::Postmark | Kind::Brevo | Kind::Mailjet | Kind::Mandrill) {
        forged.push(Post { body: genuine.body.replace("genuine@", "victim@"), ..genuine });
        forged.extend([-3, 3].map(|days| account.signed_by(Signer::Provider, now() + days * DAY, &events)));
    }
    for (index, post) in forged.iter().enumerate() {
        assert_eq!(account.post(post).await.0, 401, "{index}");
    }
    assert_eq!(account.history(&sent.id).await.len(), 1);
    assert!(!account.is_suppressed("victim@example.net").await);
}

async fn a_duplicate_event_is_stored_once_with_all_its_fields(account: &mut Account) {
    let (sent, at) = (account.send(&["Repeated@example.net"]).await, now() - 100);
    let post = account.signed(&[account.event_at(&sent, "repeated@EXAMPLE.net", UNKNOWN_USER, at)]);
    let (first, second) = tokio::join!(account.post(&post), account.post(&post));
    assert_eq!([first.0, second.0, account.post(&post).await.0], [200; 3]);
    let [event] = &account.history(&sent.id).await[..] else { panic!("expected one event") };
    assert_eq!([&event.provider, &event.recipient, &event.code], ["mail", "Repeated@example.net", "550 5.1.1"]);
    assert!(event.permanent && event.detail.ends_with("User unknown"), "{event:?}");
    assert_eq!(event.occurred_at.unwrap().seconds, at);
    assert_eq!(account.app.status(&sent.id).await.status(), Status::SuccessSent);
}

async fn a_delay_that_arrives_a_day_late_does_not_replace_the_delivery(account: &mut Account) {
    let sent = account.send(&["late@example.net"]).await;
    account.report(&[account.event(&sent, Fact::Delivered)]).await;
    let delay = account.event_at(&sent, &sent.to[0], Fact::Delayed, now() - DAY);
    let signs_each_attempt = matches!(account.kind, Kind::Http | Kind::Smtp | Kind::Resend);
    let signed_at = if signs_each_attempt { now() } else { now() - DAY };
    assert_eq!(account.post(&account.signed_by(Signer::Provider, signed_at, &[delay])).await.0, 200);
    assert_eq!(account.latest(&sent.id).await, ["Delivered"]);
    assert_eq!(account.history(&sent.id).await.len(), 2);
}

async fn an_event_changes_only_the_recipient_that_it_names(account: &mut Account) {
    let sent = account.send(&["anna@example.net", "boris@example.net", "vera@example.net"]).await;
    let facts = [(1, UNKNOWN_USER), (2, Fact::Complained)];
    account.report(&facts.map(|(index, fact)| account.event_at(&sent, &sent.to[index], fact, now()))).await;
    let expected = match account.kind {
        Kind::Ses => ["", "Bounced NoSuchAddress", ""],
        _ => ["", "Bounced NoSuchAddress", "Complained"],
    };
    assert_eq!(account.latest(&sent.id).await, expected);
    assert_eq!(account.history(&sent.id).await.len(), 2);
    for (address, shown) in sent.to.iter().zip(expected) {
        assert_eq!(account.is_suppressed(address).await, !shown.is_empty(), "{address}");
    }
}

/// 500 in one body, or 5 requests from a provider that has no batches.
async fn all_events_of_a_batch_are_stored(account: &mut Account) {
    let to: Vec<String> = (0..25).map(|index| format!("many-{index}@example.net")).collect();
    let (sent, start) = (account.send(&to).await, now());
    let count = if account.kind.has_batches() { 500 } else { 5 };
    let event = |index: usize| account.event_at(&sent, &to[index % to.len()], Fact::Delayed, start - index as i64);
    account.report(&(0..count).map(event).collect::<Vec<_>>()).await;
    assert_eq!(account.history(&sent.id).await.len(), count);
}

async fn an_unreadable_event_does_not_lose_the_others(account: &mut Account) {
    if !account.kind.has_batches() {
        return;
    }
    let sent = account.send(&["readable@example.net"]).await;
    let events = [
        json!(7),
        account.event_at(&sent, "no address", UNKNOWN_USER, now()),
        account.event(&sent, Fact::Opened),
        account.event(&sent, Fact::HardBounce("552 Mailbox full \0")),
    ];
    let (status, answer) = account.post(&account.signed(&events)).await;
    assert_eq!(json!([status, answer["accepted"], answer["ignored"], answer["unreadable"]]), json!([200, 1, 1, 2]));
    assert!(answer["errors"][1].as_str().unwrap().starts_with("events[1]: recipient: "), "{answer}");
    assert_eq!(account.latest(&sent.id).await, ["Bounced MailboxFull"]);
}

fn retry_status(kind: Kind) -> u16 {
    if kind == Kind::Brevo { 429 } else { 503 }
}

async fn after_an_error_of_the_database_the_provider_is_asked_to_retry(account: &mut Account) {
    let sent = account.send(&["retried@example.net"]).await;
    let post = account.signed(&[account.event(&sent, Fact::Delivered)]);
    account.app.database.execute("alter table delivery_event add constraint refuse check (false) not valid").await;
    assert_eq!(account.post(&post).await.0, retry_status(account.kind));
    account.app.database.execute("alter table delivery_event drop constraint refuse").await;
    assert_eq!(account.post(&post).await.0, 200);
    assert_eq!(account.history(&sent.id).await.len(), 1);
}

async fn without_an_answer_of_the_database_the_provider_is_asked_to_retry(account: &mut Account) {
    let sent = account.send(&["unanswered@example.net"]).await;
    let relay = DatabaseRelay::before(&account.app.database).await;
    let setup = account.setup.clone().set("process.roles", ["api"]).set("server.call_timeout", "200ms");
    let mut settings = setup.settings(&account.app.database);
    settings.database.url = Some(relay.url().clone());
    let cut_off = App::start(&settings).await.unwrap();
    relay.freeze_all();
    let post = account.signed(&[account.event(&sent, Fact::Delivered)]);
    assert_eq!(account.post_to(cut_off.events_address().unwrap(), &post).await.0, retry_status(account.kind));
    drop((relay, cut_off));
}

async fn a_bounce_of_a_removed_message_still_suppresses(account: &mut Account) {
    let sent = account.send(&["removed@example.net"]).await;
    account.remove_messages().await;
    account.report(&[account.event(&sent, UNKNOWN_USER)]).await;
    assert!(account.is_suppressed("removed@example.net").await);
}
