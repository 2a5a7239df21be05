//! Which addresses a process remembers as undelivered. Time passes by moving the stored times back.

use postrider_config::Settings;
use postrider_email::{delivery::EventCause, message::EmailAddress};
use postrider_shared_health::undelivered::{MAX_ADDRESSES, UndeliveredAddresses, UndeliveredEmail};
use postrider_store::{ErasureMode, UndeliveredReader};
use postrider_test_support::{events::signing::SECRET, setup::Setup, statements::StatementCounter};
use time::{Duration, OffsetDateTime};
use uuid::Uuid;

use super::demotion_check::East;

/// A process for which the deliveries of `east` are watched, and those of `west` are not.
struct Reading {
    east: East,
    settings: Settings,
    addresses: UndeliveredAddresses,
    reader: UndeliveredReader,
}

impl Reading {
    async fn new() -> Self {
        let east = East::new().await;
        east.database.execute("update event set finished_at = finished_at - interval '1 hour'").await;
        east.run().await;
        let mut setup = Setup::new().set("events.listen", "127.0.0.1:0");
        for name in ["east", "west"] {
            setup = setup.http(name, "http://127.0.0.1:1").set(&format!("providers.{name}.events.secret"), SECRET);
        }
        let addresses = UndeliveredAddresses::default();
        let reader = UndeliveredReader::new(east.database.store.events.clone(), addresses.clone());
        Self { settings: setup.settings(&east.database), east, addresses, reader }
    }

    async fn read(&mut self) {
        self.reader.run_once(&self.settings).await.unwrap();
    }

    async fn let_a_minute_pass(&self) {
        self.east.database.execute("update event set finished_at = finished_at - interval '1 minute'").await;
    }

    fn has(&self, provider: &str, address: &str) -> bool {
        self.addresses.get(provider, address, OffsetDateTime::now_utc()).is_some()
    }
}

#[tokio::test]
async fn silence_counts_only_where_it_speaks_against_the_provider() {
    let mut reading = Reading::new().await;
    let east = &reading.east;
    east.send("east", &["held@a.example"]).await;
    east.send("west", &["unwatched@a.example"]).await;
    let to_two = east.send("east", &["one@a.example", "two@a.example"]).await;
    east.report("east", to_two, 1, "DELIVERED", None).await;
    east.send("east", &["later@a.example"]).await;
    let reported = [
        ("later", "DELIVERED"),
        ("delivered", "DELIVERED"),
        ("unknown", "BOUNCED"),
        ("deferred", "DELAYED"),
        ("full", "DELAYED"),
    ];
    for (name, kind) in reported {
        let id = east.send("east", &[&format!("{name}@a.example")]).await;
        east.report("east", id, 0, kind, None).await;
    }
    east.database.execute("update delivery_event set code = '452 4.2.2' where recipient = 'full@a.example'").await;
    reading.let_a_minute_pass().await;
    reading.east.send("east", &["recent@a.example"]).await;
    reading
        .east
        .database
        .execute("update event set finished_at = now() + '1 minute' where finished_at > now() - interval '45 s'")
        .await;

    let statements = StatementCounter::start();
    reading.read().await;
    assert!(statements.take() <= 7, "four statements and three commits");
    let names = ["held", "one", "two", "later", "delivered", "unknown", "deferred", "full", "recent"];
    let remembered = names.into_iter().filter(|name| reading.has("east", &format!("{name}@a.example")));
    assert_eq!(Vec::from_iter(remembered), ["held", "one", "deferred"]);
    assert!(!reading.has("west", "unwatched@a.example") && !reading.has("west", "held@a.example"));
}

#[tokio::test]
async fn an_address_is_remembered_until_that_provider_delivers_there_or_half_an_hour_has_passed() {
    let mut reading = Reading::new().await;
    let held = reading.east.send("east", &["held@a.example"]).await;
    let unknown = reading.east.send("east", &["unknown@a.example"]).await;
    reading.let_a_minute_pass().await;
    reading.east.block("west", "Ada.L+shop@gmail.com").await;
    reading.read().await;
    assert!(reading.has("east", "held@a.example") && reading.has("east", "unknown@a.example"));

    let elsewhere = reading.east.send("east", &["adal@gmail.com"]).await;
    for (id, kind) in [(held, "DELIVERED"), (unknown, "BOUNCED"), (elsewhere, "DELIVERED")] {
        reading.east.report("east", id, 0, kind, None).await;
    }
    reading.read().await;
    assert!(!reading.has("east", "held@a.example") && !reading.has("east", "unknown@a.example"));
    let blocked = reading.addresses.get("west", "adal@gmail.com", OffsetDateTime::now_utc()).unwrap();
    assert_eq!(blocked.cause, Some(EventCause::Ip));
    let after = |minutes| reading.addresses.get("west", "adal@gmail.com", blocked.at + Duration::minutes(minutes));
    assert_eq!((after(29), after(30)), (Some(blocked), None));
}

#[tokio::test]
async fn an_erased_address_is_forgotten_at_the_next_cleanup() {
    let mut reading = Reading::new().await;
    reading.east.send("east", &["ada@a.example"]).await;
    reading.let_a_minute_pass().await;
    reading.east.block("west", "ada@a.example").await;
    reading.east.block("west", "bob@a.example").await;
    reading.read().await;
    assert!(reading.has("east", "ada@a.example") && reading.has("west", "ada@a.example"));

    let (address, store) = (EmailAddress::parse("ada@a.example").unwrap(), &reading.east.database.store);
    let mut from = None;
    while let Some(next) = store.outbox.erase(&address, from, ErasureMode::Erase).await.unwrap().next {
        from = Some(next);
    }
    store.events.clean_up_undelivered(&reading.addresses).await.unwrap();
    assert!(!reading.has("east", "ada@a.example") && !reading.has("west", "ada@a.example"));
    assert!(reading.has("west", "bob@a.example"));
}

#[test]
fn a_full_set_forgets_its_oldest_addresses() {
    let (addresses, now) = (UndeliveredAddresses::default(), OffsetDateTime::now_utc());
    let email = |at| UndeliveredEmail { message_id: Uuid::nil(), at, cause: None };
    let older = Vec::from_iter((0..1_000).map(|number| format!("older-{number}@a.example")));
    for address in &older {
        addresses.insert("east", address, email(now - Duration::MINUTE));
    }
    let newer = Vec::from_iter((0..MAX_ADDRESSES - 400).map(|number| format!("newer-{number}@b.example")));
    for (number, address) in newer.iter().enumerate() {
        addresses.insert("east", address, email(now));
        // All these spellings take one entry.
        addresses.insert("east", &format!("stranger+{number}@gmail.com"), email(now));
    }
    addresses.trim(now);
    let count = |all: &[String]| all.iter().filter(|address| addresses.get("east", address, now).is_some()).count();
    assert_eq!((count(&older), count(&newer)), (399, newer.len()));
}

#[tokio::test]
async fn a_block_of_an_email_that_another_provider_sent_is_not_remembered() {
    let mut reading = Reading::new().await;
    let id = reading.east.send("west", &["ada@a.example"]).await;
    reading.east.report("east", id, 0, "BOUNCED", Some("IP")).await;
    reading.east.block("east", "bob@a.example").await;
    reading.read().await;
    assert!(!reading.has("east", "ada@a.example") && reading.has("east", "bob@a.example"));
}

#[tokio::test]
async fn a_reminder_without_a_report_counts_although_an_email_with_a_higher_id_was_delivered_before() {
    let mut reading = Reading::new().await;
    let east = &reading.east;
    let earlier = east.send("east", &["ada@a.example"]).await;
    east.report("east", earlier, 0, "DELIVERED", None).await;
    east.database.execute("update delivery_event set received_at = now() - interval '10 minutes'").await;
    east.remind("ada@a.example", 5).await;
    reading.let_a_minute_pass().await;
    reading.read().await;
    assert!(reading.has("east", "ada@a.example"));
}
