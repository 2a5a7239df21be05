//! With two processes, each incident gives one notice, and one more when it is over. `demotion` tests a demotion.

use std::time::Duration;

use postrider_devtools::sandbox::smtp::{SmtpCredentials, SmtpOptions, SmtpServer};
use postrider_proto::v1::{SendEmailRequest, Status};
use postrider_test_support::{
    caller::{email_to, emails, until},
    chat::Chat,
    database_relay::DatabaseRelay,
    port::ReservedPort,
    postgres::Database,
    process::Process,
    setup::Setup,
};
use secrecy::ExposeSecret as _;
use tokio::time::sleep;

const OPERATOR: &str = "ops@example.org";
const PASSWORD: &str = "right-passw0rd";

/// What the processes work with.
struct Installation {
    chat: Chat,
    database: Database,
    relay: DatabaseRelay,
    primary: SmtpServer,
    backup: SmtpServer,
}

impl Installation {
    async fn new() -> Self {
        let credentials = Some(SmtpCredentials { username: "shop".into(), password: PASSWORD.into() });
        let primary = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        let backup = SmtpServer::start(SmtpOptions { credentials, ..SmtpOptions::default() }).await.unwrap();
        let database = Database::new().await;
        Self { chat: Chat::start().await, relay: DatabaseRelay::before(&database).await, database, primary, backup }
    }

    fn setup(&self, after: &str) -> Setup {
        self.chat
            .add_to(Setup::new())
            .set("alerts.after", after)
            .smtp("primary", self.primary.address())
            .smtp("backup", self.backup.address())
            .set("providers.backup.username", "shop")
            .set("providers.backup.password", PASSWORD)
            .set("checks.interval", "2s")
            .set("dispatch.poll_longest", "1s")
    }

    async fn start(&self, setup: &Setup) -> Process {
        Process::start_at(self.relay.url().expose_secret(), setup).await
    }

    async fn start_two(&self, setup: &Setup) -> [Process; 2] {
        [self.start(setup).await, self.start(setup).await]
    }

    /// Checks that the primary has got one email about a warning, and one about its end.
    async fn expect_emails(&self) {
        let received = || self.primary.inbox().by_recipient(OPERATOR);
        until("the emails arrive", || async { received().len() >= 2 }).await;
        let subjects: Vec<String> = received().iter().map(|mail| mail.subject.clone()).collect();
        assert_eq!(subjects.len(), 2, "{subjects:?}");
        assert!(subjects[0].contains("Warning:") && subjects[1].contains("Resolved:"), "{subjects:?}");
    }

    /// Waits for these notices, and until no problem is left that could cause another. Then stops the processes.
    async fn finish(&self, [first, second]: [Process; 2], notices: &[&str]) {
        self.chat.expect_notices(notices).await;
        let settled = "alert_state where not ledger::jsonb @? '$.open.*'";
        until("no problem is open", || async { self.database.count(settled).await == 1 }).await;
        tokio::join!(first.finish(), second.finish());
        self.chat.expect_notices(notices).await;
    }
}

fn with_email(setup: Setup) -> Setup {
    setup.set("alerts.from", "postrider@shop.example").set("alerts.to", [OPERATOR])
}

#[tokio::test]
#[ignore = "slow"]
async fn a_wrong_backup_password_is_told_also_by_an_email_that_is_not_queued() {
    let notices =
        ["BEGUN NO_SECOND_PROVIDER, BEGUN PROVIDER_FAILING", "ENDED NO_SECOND_PROVIDER, ENDED PROVIDER_FAILING"];
    let site = Installation::new().await;
    let setup = with_email(site.setup("10s")).set("providers.backup.password", "expired-passw0rd");
    let processes = site.start_two(&setup).await;
    site.chat.expect_notices(&notices[..1]).await;
    for process in &processes {
        process.reload("expired-passw0rd", PASSWORD);
    }
    site.expect_emails().await;
    site.finish(processes, &notices).await;
    assert_eq!((site.database.count("message").await, site.primary.inbox().count()), (0, 2));
}

#[tokio::test]
#[ignore = "slow"]
async fn an_outage_of_all_providers_is_told() {
    let notices = [
        "BEGUN NOTHING_SENT, BEGUN PROVIDER_FAILING, BEGUN PROVIDER_FAILING",
        "ENDED NOTHING_SENT, ENDED PROVIDER_FAILING, ENDED PROVIDER_FAILING",
    ];
    let site = Installation::new().await;
    // The checks of both providers have to pass within a fifth of this time.
    let processes = site.start_two(&site.setup("20s")).await;
    for (fault, count) in [("status:banner:421 4.3.2 down", 1), ("none", 2)] {
        site.primary.set_fault(fault.parse().unwrap()).unwrap();
        site.backup.set_fault(fault.parse().unwrap()).unwrap();
        site.chat.expect_notices(&notices[..count]).await;
    }
    site.finish(processes, &notices).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn each_process_tells_of_a_lost_database() {
    let (begun, ended) = ("BEGUN DATABASE_UNAVAILABLE", "ENDED DATABASE_UNAVAILABLE");
    let mut site = Installation::new().await;
    let processes = site.start_two(&site.setup("10s")).await;
    site.relay.close();
    site.chat.expect_notices(&[begun, begun]).await;
    site.relay.open();
    for process in &processes {
        process.wrote("\"ended\":1").await;
    }
    site.finish(processes, &[begun, begun, ended, ended]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn refused_emails_are_told_by_a_process_that_cannot_reach_a_provider() {
    let notices = ["BEGUN EMAILS_REFUSED", "ENDED EMAILS_REFUSED"];
    let (site, closed) = (Installation::new().await, ReservedPort::any());
    let sender = site.setup("10s").unset("alerts.webhook_url");
    let api = with_email(site.setup("10s"))
        .set("process.roles", ["api"])
        .set("providers.primary.port", closed.number())
        .set("providers.backup.port", closed.number());
    let processes = [site.start(&sender).await, site.start(&api).await];
    for (index, process) in processes.iter().cycle().take(6).enumerate() {
        process.try_send(with_key(index % 2, email_to("no address"))).await.unwrap_err();
    }
    site.chat.expect_notices(&notices[..1]).await;
    for (index, (process, email)) in processes.iter().zip(emails("corrected", 2)).enumerate() {
        process.send(with_key(index, email)).await;
    }
    site.expect_emails().await;
    site.finish(processes, &notices).await;
}

/// An email that is accepted under the key of a refused one counts as its correction.
fn with_key(number: usize, email: SendEmailRequest) -> SendEmailRequest {
    SendEmailRequest { idempotency_key: format!("order-{number}"), ..email }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_loop_is_told() {
    let site = Installation::new().await;
    let processes = site.start_two(&site.setup("8s")).await;
    let email = |index| SendEmailRequest { idempotency_key: format!("loop {index}"), ..email_to("ada@example.net") };
    processes[1].send_all((0..230).map(email)).await;
    site.finish(processes, &["BEGUN MANY_EMAILS_TO_ONE_ADDRESS", "ENDED MANY_EMAILS_TO_ONE_ADDRESS"]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn ordinary_traffic_with_restarts_and_reloads_gives_no_notice() {
    let site = Installation::new().await;
    let setup = site.setup("15s");
    let [mut older, mut newer] = site.start_two(&setup).await;
    for round in 0..4 {
        older.finish().await;
        (older, newer) = (newer, site.start(&setup).await);
        newer.reload("concurrency = 200", "concurrency = 100");
        newer.wrote("settings reloaded").await;
        newer.try_send(with_key(round, email_to("a typing error"))).await.unwrap_err();
        newer.send(with_key(round, email_to("corrected@example.net"))).await;
        for (email, process) in emails(&format!("round-{round}"), 10).into_iter().zip([&older, &newer].repeat(5)) {
            process.wait_for(&process.send(email).await, Status::SuccessSent).await;
            // The traffic has to last longer than `alerts.after`.
            sleep(Duration::from_millis(450)).await;
        }
    }
    site.finish([older, newer], &[]).await;
}
