//! A mailing and a reset by SMTP, with the settings of `docs/production.md` and smaller plans.

use std::{
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use axum::{Json, Router, http::StatusCode, routing::post};
use futures_util::future::join_all;
use postrider_config::{KeyHash, PlanLimits};
use postrider_devtools::sandbox::smtp::SmtpServer;
use postrider_email::delivery::ProviderName;
use postrider_shared_health::LimitCharge;
use postrider_test_support::{
    app::TestApp, caller::until, documents::blocks, postgres::Database, setup::Setup, smtp_client::SmtpClient,
};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

use super::relay;

const KEY: &str = "postrider_5b1f0c7e9a2d4c6880e3f7a1b9d5c2e4";
const DAILY_LIMIT: i64 = 25;
const REMINDERS: i64 = 60;

/// The marks that a case sets for the shop, as the page on SMTP advises.
const NO_MARKS: &[&str] = &[];
const SENSITIVE: &[&str] = &["sensitive"];
const BOTH_MARKS: &[&str] = &["sensitive", "sensitive_subjects"];

/// The guide's file with these marks, and with the plan limits of a warm backup.
fn guide(marks: &[&str]) -> Setup {
    let file = blocks("docs/production.md", "toml").remove(0);
    let mut setup = Setup::defaults()
        .set("providers.backup.messages_per_day", 1000)
        .set("providers.backup.messages_per_month", 10000);
    for (name, value) in [("sensitive", json!(true)), ("sensitive_subjects", json!(["password reset"]))] {
        if marks.contains(&name) {
            setup = setup.set(&format!("clients.shop.{name}"), value);
        }
    }
    let mut section = "";
    for line in file.lines().filter_map(|line| line.split("  #").next()) {
        if let Some((name, value)) = line.split_once(" = ") {
            let value: Value = serde_json::from_str(&value.replace('\'', "\"")).unwrap();
            setup = setup.set(&format!("{section}.{name}"), value);
        } else if line.starts_with('[') {
            section = line.trim_matches(['[', ']']);
        }
    }
    setup
}

/// Postmark with a rate limit.
#[derive(Default)]
struct Primary {
    per_second: usize,
    is_down: bool,
    accepted_at: Vec<Instant>,
}

impl Primary {
    fn answer(&mut self) -> Result<Json<Value>, StatusCode> {
        let recent = self.accepted_at.iter().filter(|at| at.elapsed() < Duration::from_secs(1)).count();
        if self.is_down {
            return Err(StatusCode::SERVICE_UNAVAILABLE);
        }
        if recent >= self.per_second {
            return Err(StatusCode::TOO_MANY_REQUESTS);
        }
        self.accepted_at.push(Instant::now());
        Ok(Json(json!({"ErrorCode": 0, "Message": "OK", "MessageID": uuid::Uuid::now_v7()})))
    }
}

struct Shop {
    app: TestApp,
    primary: Arc<Mutex<Primary>>,
    _serving: (AbortOnDropHandle<std::io::Result<()>>, SmtpServer),
}

impl Shop {
    async fn start(setup: Setup, per_second: usize) -> Self {
        let setup = setup.set("providers.backup.messages_per_day", DAILY_LIMIT);
        Self::start_on(Arc::new(Database::new().await), setup, per_second).await
    }

    async fn start_on(database: Arc<Database>, setup: Setup, per_second: usize) -> Self {
        let primary = Arc::new(Mutex::new(Primary { per_second, ..Primary::default() }));
        let state = primary.clone();
        let router = Router::new()
            .route("/email", post(move |_: String| async move { state.lock().unwrap().answer() }))
            .fallback(|| async { Json(json!({"ID": 1, "DeliveryType": "Live"})) });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let backup = relay("backup").await;
        let setup = setup
            .submission()
            .set("server.listen", "127.0.0.1:0")
            .set("clients.shop.keys", [KeyHash::from_key(KEY.as_bytes()).to_string()])
            .set("providers.primary.url", format!("http://{}", listener.local_addr().unwrap()))
            .set("providers.primary.events.secret", "5b1f0c7e9a2d4c6880e3f7a1b9d5c2e4")
            .set("providers.backup.host", "127.0.0.1")
            .set("providers.backup.port", backup.address().port())
            .set("providers.backup.tls", "none")
            .unset("providers.backup.username")
            .unset("providers.backup.password");
        let serving = AbortOnDropHandle::new(tokio::spawn(async { axum::serve(listener, router).await }));
        Self { app: TestApp::start_on(database, &setup).await, primary, _serving: (serving, backup) }
    }

    async fn submit(&self, to: &str, subject: &str) -> String {
        let mut smtp = SmtpClient::connect(self.app.submission_address()).await;
        smtp.log_in(KEY).await;
        smtp.send("shop@example.com", &[to], format!("Subject: {subject}\r\n\r\nHello")).await
    }

    /// Sends the reminders, and returns how many the backup has taken.
    async fn send_mailing(&self) -> i64 {
        let addresses = Vec::from_iter((0..REMINDERS).map(|number| format!("{number}@example.net")));
        for group in addresses.chunks(10) {
            join_all(group.iter().map(|address| self.submit(address, "Reminder"))).await;
        }
        let sent = "event where status = 'SUCCESS_SENT'";
        until("the mailing is sent", || async { self.app.database.count(sent).await == REMINDERS }).await;
        self.app.database.count(&format!("{sent} and provider = 'backup'")).await
    }

    async fn assert_that_a_reset_survives_an_outage(self) {
        self.primary.lock().unwrap().is_down = true;
        let id = self.submit("ada@example.net", "Password reset").await;
        let sent = format!("event where message_id = '{id}' and status = 'SUCCESS_SENT' and provider = 'backup'");
        until("the backup has the reset", || async { self.app.database.count(&sent).await == 1 }).await;
        self.app.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_mailing_leaves_a_fifth_of_the_backups_day_while_the_first_provider_is_busy() {
    let throttled = [NO_MARKS, SENSITIVE, BOTH_MARKS].map(|marks| (guide(marks), 5));
    let limited = (guide(SENSITIVE).set("providers.primary.rate_per_second", 5), usize::MAX);
    let with_cooldowns = (guide(NO_MARKS).set("providers.primary.throttle_rest", "1s"), 5);
    let cases = throttled.into_iter().chain([limited, with_cooldowns]).map(async |(setup, per_second)| {
        let shop = Shop::start(setup, per_second).await;
        let by_backup = shop.send_mailing().await;
        assert!(by_backup <= DAILY_LIMIT * 4 / 5, "{by_backup}");
        shop.assert_that_a_reset_survives_an_outage().await;
    });
    join_all(cases).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn with_phrases_a_sensitive_mailing_waits_for_the_rate_limit() {
    let shop = Shop::start(guide(BOTH_MARKS).set("providers.primary.rate_per_second", 5), usize::MAX).await;
    assert_eq!(shop.send_mailing().await, 0);
    shop.assert_that_a_reset_survives_an_outage().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_warm_backup_with_100_a_month_takes_a_reset_in_an_outage_on_the_25th() {
    let weights = "[{ primary = 19, backup = 1 }]";
    assert!(blocks("docs/backup-provider.md", "sh").iter().any(|block| block.contains(weights)));
    let setup =
        guide(SENSITIVE).unset("chains.default").default_chain(weights).set("providers.backup.messages_per_month", 100);
    let database = Arc::new(Database::new().await);
    // By the 23rd, the weights have used half of the month, and one test email a day some more.
    database.set_clock("2041-03-23 10:23").await;
    let limits = PlanLimits { per_month: Some(100), ..PlanLimits::default() };
    let charge = LimitCharge { recipients: 70, limits, max: limits };
    let store = database.another_process().await;
    store.outbox.charge_limits(&ProviderName::new("backup"), charge).await.unwrap();
    store.close().await;
    for day in 24..=25 {
        database.set_clock(&format!("2041-03-{day:02} 10:{day:02}")).await;
        let shop = Shop::start_on(database.clone(), setup.clone(), usize::MAX).await;
        // By weight alone, these emails would take five more each day.
        for group in 0..10 {
            let addresses = Vec::from_iter((0..10).map(|number| format!("{day}-{group}-{number}@example.net")));
            join_all(addresses.iter().map(|address| shop.submit(address, "Receipt"))).await;
        }
        let tested = "test_email where provider = 'backup' and accepted and sent_at > now() - interval '1 hour'";
        until("all is sent", || async { database.count("pending").await == 0 && database.count(tested).await == 1 })
            .await;
        if day < 25 {
            shop.app.finish().await;
            continue;
        }
        let used: i64 = database.scalar("select sum(recipients)::bigint from provider_daily_count").await;
        assert!((72..75).contains(&used), "{used}");
        shop.assert_that_a_reset_survives_an_outage().await;
    }
}
