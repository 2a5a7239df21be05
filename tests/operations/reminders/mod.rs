//! Reminders that were accepted on many days, each of which has tables of its own.

mod costs;
mod locks;

use postrider_devtools::sandbox::{
    http::{HttpOptions, HttpServer},
    postgres::{Postgres, PostgresOptions},
};
use postrider_email::{
    delivery::{DeliveryEventKind, IncomingEvent},
    message::MessageId,
};
use postrider_test_support::{
    caller::until,
    events::{
        reports::{event, record},
        signing::SECRET,
    },
    http_peer::HttpPeer,
    outbox::{DAY, Draft, insert},
    own_server::{from_template, start_trusting},
    postgres::Database,
    process::Process,
    program::{postrider, run},
    setup::Setup,
};
use time::OffsetDateTime;

use crate::events::webhooks::{answer, with_webhook};

/// A database with the tables of many days, on a server of its own.
struct Site {
    database: Database,
    days: u32,
    setup: Setup,
    _gateway: HttpServer,
    _endpoint: HttpPeer,
    server: Postgres,
}

impl Site {
    async fn new(days: u32, settings: &[(&str, &str)]) -> Self {
        let settings = settings.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        let server = start_trusting(PostgresOptions { settings, ..from_template() }).await;
        let database = Database::migrated(&server.url("postrider")).await;
        for age in 0..days {
            database.outbox.create_partitions_of((OffsetDateTime::now_utc() - age * DAY).date()).await.unwrap();
        }
        let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
        let endpoint = HttpPeer::start(&[answer(200, "")]).await;
        let setup = Setup::new().http("gateway", &gateway.url()).set("web.listen", "127.0.0.1:0");
        let setup = setup.set("events.listen", "127.0.0.1:0").set("providers.gateway.events.secret", SECRET);
        let setup = with_webhook(setup, "events", &endpoint);
        Self { database, days, setup, _gateway: gateway, _endpoint: endpoint, server }
    }

    /// Stores reminders for tomorrow, which were accepted evenly over all days. Returns their IDs, the newest first.
    async fn schedule(&self, count: u32) -> Vec<MessageId> {
        let reminder = |number| {
            let age = number * self.days / count * DAY;
            let draft = Draft { client: "default", age, wait: age + DAY, ..Draft::default() };
            let mut new = draft.new_message(&self.database.outbox);
            new.give_up_at = new.send_at + DAY;
            new
        };
        let reminders = Vec::from_iter((0..count).map(reminder));
        for some in reminders.chunks(10) {
            insert(&self.database.outbox, some).await.unwrap();
        }
        reminders.iter().map(|new| new.message.id).collect()
    }

    /// Lets the time of these reminders come. `columns` may set more of their rows.
    async fn make_due(&self, ids: &[MessageId], columns: &str) {
        self.move_send_at(ids).await;
        self.wake(ids, columns).await;
    }

    async fn move_send_at(&self, ids: &[MessageId]) {
        for some in ids.chunks(10) {
            self.database
                .execute(&format!("update message set send_at = now() where id = any ({})", array(some)))
                .await;
        }
    }

    async fn wake(&self, ids: &[MessageId], columns: &str) {
        let due = format!("update pending set due_at = now() {columns} where id = any ({})", array(ids));
        self.database.execute(&due).await;
    }

    async fn wait_until_idle(&self) {
        let due = "pending where due_at < now() + interval '1 hour'";
        until("no email is due", || async { self.database.count(due).await == 0 }).await;
        until("no webhook waits", || async { self.database.count("webhook_queue").await == 0 }).await;
    }

    async fn report(&self, ids: &[MessageId], kind: DeliveryEventKind) {
        record(&self.database, ids.iter().map(|id| event(*id, "gateway", kind, "")).collect()).await;
    }

    /// An event about an email that somebody else has sent with the same account.
    async fn report_unknown_id(&self, provider_id: String) {
        let mut unknown =
            event(MessageId::new_at(OffsetDateTime::now_utc()), "gateway", DeliveryEventKind::Delayed, "");
        // A younger event would wait for the outcome of its attempt.
        unknown.event.at -= time::Duration::MINUTE;
        let unknown = IncomingEvent { message_id: None, provider_message_id: Some(provider_id), ..unknown };
        record(&self.database, vec![unknown]).await;
    }
}

fn array(ids: &[MessageId]) -> String {
    format!("'{{{}}}'", Vec::from_iter(ids.iter().map(MessageId::to_string)).join(","))
}

/// Runs a command that must succeed, and returns its output.
async fn command(process: &Process, line: &str) -> String {
    let output = run(postrider(line.split(' ').chain(["--timeout", "120", "--address", process.url()]))).await;
    assert_eq!(output.code, 0, "{line}: {output:?}");
    output.out
}
