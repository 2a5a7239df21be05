//! The overview tells only of emails that really wait, and its cards lead to the repair.

use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{Priority, ProblemSeverity, ProviderMode, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, until},
    problems::{listed, problems},
    setup::Setup,
    visitor::Visitor,
};
use time::Duration;

use super::{KEY, hashes, routes::list_later};

const DOWN: &str = "status:mail:421 4.3.2 Service not available";

/// A service with the relays `main` and `backup`, which have passed their checks.
struct Site {
    app: TestApp,
    visitor: Visitor,
    main: SmtpServer,
    backup: SmtpServer,
}

impl Site {
    async fn start() -> Self {
        let main = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        let backup = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        let setup = Setup::new().smtp("main", main.address()).smtp("backup", backup.address());
        let setup = setup.set("web.listen", "127.0.0.1:0").set("console.keys", hashes(KEY));
        let app = TestApp::start(&setup.set("providers.main.breaker.consecutive_failures", 1)).await;
        let visitor = Visitor::signed_in(&app, KEY).await;
        for name in ["main", "backup"] {
            visitor.test_provider(&format!("provider={name}")).await.assert(200, "Greeting: passed");
        }
        Self { app, visitor, main, backup }
    }

    async fn test(&self, provider: &str, from: &str, result: &str) {
        let fields = format!("provider={provider}&from={from}&to=ops@example.org");
        self.visitor.test_provider(&fields).await.assert(200, &format!("Email: {result}"));
    }

    async fn sees(&self, text: &str) {
        until(text, || async { self.visitor.get("").await.text().contains(text) }).await;
    }

    /// Waits until the first problem counts the emails of `billing@`, as it does 40 seconds after their last attempt.
    async fn shows_refused_emails(&self, count: &str, severity: ProblemSeverity) {
        self.sees("The refused sender is billing@shop.example.").await;
        until(&format!("{count}, which is {severity:?}"), || async {
            let list = list_later(&self.app).await;
            self.app.set_clock_ahead(Duration::ZERO);
            let first = list.problems.first().unwrap();
            list.headline == "Some email is not going out, and the rest goes through backup."
                && first.summary == "Provider backup refuses a sender address at shop.example"
                && first.detail.starts_with(count)
                && first.severity() == severity
        })
        .await;
    }
}

fn set_fault(relay: &SmtpServer, fault: &str) {
    relay.set_fault(fault.parse().unwrap()).unwrap();
}

fn email_from(sender: &str) -> SendEmailRequest {
    let mut request = SendEmailRequest { idempotency_key: sender.into(), ..email_to("ada@example.net") };
    request.email.as_mut().unwrap().from.as_mut().unwrap().address = sender.into();
    request
}

#[tokio::test]
async fn a_test_that_fails_for_its_own_addresses_moves_no_email() {
    let site = Site::start().await;
    set_fault(&site.main, "defer:ops@example.org");
    site.test("main", "shop@shop.example", "failed").await;
    site.visitor.get("").await.assert(200, "Email is going out through main. Nothing needs attention.");

    set_fault(&site.main, "refuse-sender:typo@*");
    site.test("main", "typo@shop.example", "failed").await;
    let overview = site.visitor.get("").await;
    for text in ["Email is going out through main.", "If main fails", "Provider main refuses a sender address"] {
        overview.assert(200, text);
    }
    site.app.wait_for(&site.app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    assert_eq!(site.main.inbox().count(), 1);
    site.app.finish().await;
}

#[tokio::test]
async fn a_refused_test_of_the_only_provider_that_is_on_is_not_critical() {
    let site = Site::start().await;
    site.app.set_provider_mode("main", ProviderMode::Off).await.unwrap();
    site.app.wait_for(&site.app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    let counted = "statistics_provider where provider = 'backup'";
    until("the email is counted", || async { site.app.database.count(counted).await > 0 }).await;
    set_fault(&site.backup, "status:rcpt:554 5.7.1 Relay access denied");
    site.test("backup", "shop@shop.example", "failed").await;

    let overview = site.visitor.get("").await;
    overview.assert(200, "Some email may not be going out through backup.");
    assert!(!overview.text().contains("Emails wait") && !overview.body.contains("headline bad"), "{}", overview.text());
    let problems = problems(&site.app).await;
    assert!(problems.iter().all(|problem| problem.severity() == ProblemSeverity::Warning), "{problems:#?}");
    site.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_backup_that_has_taken_over_and_refuses_a_sender_is_critical_only_from_five_emails() {
    // Postfix refuses a sender only after RCPT, where the refusal starts no cooldown at first.
    for fault in ["refuse-sender:billing@*", "status:mail:550 5.7.1 Sender address is not verified"] {
        let site = Site::start().await;
        set_fault(&site.main, DOWN);
        site.app.wait_for(&site.app.send(email_from("shop@shop.example")).await, Status::SuccessSent).await;
        set_fault(&site.backup, fault);
        site.app.send_all(emails("first", 4)).await;
        site.shows_refused_emails("4 emails wait", ProblemSeverity::Warning).await;
        site.app.send_all(emails("fifth", 1)).await;
        site.shows_refused_emails("5 emails wait", ProblemSeverity::Critical).await;
        site.app.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_backup_that_refuses_the_sender_of_its_first_email_in_an_outage_is_critical_and_still_sends_for_others() {
    let site = Site::start().await;
    set_fault(&site.main, DOWN);
    set_fault(&site.backup, "refuse-sender:billing@*");
    site.app.send_all(emails("first", 1)).await;
    site.shows_refused_emails("1 email waits", ProblemSeverity::Critical).await;
    site.app.wait_for(&site.app.send(email_from("shop@shop.example")).await, Status::SuccessSent).await;
    site.shows_refused_emails("1 email waits", ProblemSeverity::Warning).await;

    // The card stays, although the backup's own record of the refusal ends.
    site.app.database.execute("update provider_state set domains = '{}', version = version + 1").await;
    site.app.wait_for(&site.app.send(email_from("news@shop.example")).await, Status::SuccessSent).await;
    site.shows_refused_emails("1 email waits", ProblemSeverity::Warning).await;
    site.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_card_names_each_refused_sender_and_a_passed_test_releases_the_emails() {
    let site = Site::start().await;
    site.app.set_provider_mode("main", ProviderMode::Off).await.unwrap();
    set_fault(&site.backup, "status:mail:550 5.7.1 Sender address is not verified");
    let ids = site.app.send_all(["billing@shop.example", "news@blog.example"].map(email_from)).await;
    site.sees("The refused senders are billing@shop.example, news@blog.example.").await;
    site.sees("Provider backup refuses a sender address at blog.example, shop.example").await;
    assert_eq!(site.visitor.get("").await.body.matches(">Try it again</button>").count(), 1);

    let form = site.visitor.get("test-provider?provider=backup").await.body;
    assert!(
        ["billing@shop.example", "news@blog.example"].iter().any(|from| form.contains(&format!("value=\"{from}\"")))
    );

    // Without the test, they would be offered again only after 5 minutes.
    set_fault(&site.backup, "none");
    site.test("backup", "billing@shop.example", "passed").await;
    site.app.wait_for_all(&ids, Status::SuccessSent).await;
    until("the card is gone", || async { !site.visitor.get("").await.text().contains("Verify the address") }).await;
    site.app.finish().await;
}

#[tokio::test]
async fn a_passed_test_does_not_turn_on_a_provider_that_had_refused_its_sender() {
    let site = Site::start().await;
    set_fault(&site.backup, "refuse-sender:billing@*");
    site.test("backup", "billing@shop.example", "failed").await;
    site.sees("The refused sender is billing@shop.example.").await;
    site.app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    set_fault(&site.backup, "none");
    site.test("backup", "billing@shop.example", "passed").await;
    assert_eq!(site.app.database.count("provider_state where provider = 'backup' and mode = 'off'").await, 1);
    site.app.finish().await;
}

#[tokio::test]
async fn the_emails_of_a_paused_lane_do_not_count_as_waiting_for_a_provider() {
    let site = Site::start().await;
    for name in ["main", "backup"] {
        site.app.set_provider_mode(name, ProviderMode::Off).await.unwrap();
    }
    let bulk = |request| SendEmailRequest { priority: Priority::Bulk.into(), ..request };
    site.app.send_all(emails("news", 9).into_iter().map(bulk)).await;
    site.app.send_all(emails("invoice", 2)).await;
    site.sees("11 emails wait").await;
    site.app.database.execute("update lane set paused = true where priority = 'BULK'").await;
    listed(&site.app, "NOTHING_SENT", |problem| problem.detail == "2 emails wait.").await;
    site.visitor.get("").await.assert(200, "2 emails wait, since no other provider can take over.");
    site.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn turning_a_provider_off_names_the_emails_that_the_backup_refuses_and_asks_again() {
    let site = Site::start().await;
    let question = async || site.visitor.get("provider-mode?provider=main&mode=off").await;
    let before = question().await;
    before.assert(200, "Chain default continues with backup. Turn off main");

    set_fault(&site.backup, "refuse-sender:billing@*");
    site.test("backup", "billing@shop.example", "failed").await;
    let warning = "Some emails will have no provider: backup has refused an email from their sender.";
    until(warning, || async {
        let invoice = SendEmailRequest { idempotency_key: String::new(), ..email_from("billing@shop.example") };
        site.app.wait_for(&site.app.send(invoice).await, Status::SuccessSent).await;
        question().await.text().contains(warning)
    })
    .await;

    let again = site.visitor.post("provider-mode", &before.hidden_fields()).await;
    again.assert(409, warning);
    assert!(!again.body.contains("notice good") && site.app.mode_is("main", "on"));
    assert_eq!(site.visitor.post("provider-mode", &question().await.hidden_fields()).await.status, 303);
    site.app.finish().await;
}

#[tokio::test]
async fn a_test_takes_addresses_with_names_and_says_plainly_that_a_relay_cannot_be_reached() {
    let site = Site::start().await;
    site.test("main", "Shop+%3Cshop@shop.example%3E", "passed").await;
    site.visitor.post("test-provider", "provider=main").await.assert(400, "is missing");
    set_fault(&site.main, "refuse");
    site.app.wait_for(&site.app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    site.sees("Provider main cannot be reached").await;
    site.app.finish().await;
}
