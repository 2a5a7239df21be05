//! A person whose email was blocked or is held asks again, and gets the other provider.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use postrider_proto::v1::{GetStatusResponse, ProviderMode, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{Caller, WAIT_TIMEOUT, email_to, until},
    events::{
        Sent,
        undelivered::{count_reads, wait_until_read},
    },
    postgres::Database,
    process::Process,
    setup::Setup,
    statements::StatementCounter,
};
use tokio::time::sleep;

use super::{
    BANNED_IP,
    provider::{Event, Provider},
    replay::{BACKUP, PRIMARY, TakenRoute, with_sender},
};

const ADA: &str = "ada@outlook.example";
const BOB: &str = "bob@outlook.example";

/// The times within which the backup is promised.
const AFTER_A_BLOCK: Duration = Duration::from_secs(15);
const AFTER_SILENCE: Duration = Duration::from_secs(60);

/// A primary and a backup, which both post events.
struct Site {
    providers: [Provider; 2],
    client: reqwest::Client,
}

impl Site {
    async fn new() -> Self {
        Self::with_primary(Provider::start("primary".to_owned(), "http", 0).await).await
    }

    async fn with_primary(primary: Provider) -> Self {
        drop(postrider_config::crypto_provider().install_default());
        let backup = Provider::start("backup".to_owned(), "http", 0).await;
        let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
        Self { providers: [primary, backup], client }
    }

    /// Checks, polls and everything about events have their default times.
    fn setup(&self) -> Setup {
        let setup = self.providers.iter().fold(Setup::new(), |setup, provider| provider.configure(setup));
        let shortened =
            ["checks.interval", "dispatch.poll_shortest", "dispatch.poll_longest", "dispatch.lease_renewal"];
        shortened
            .into_iter()
            .fold(setup, Setup::unset)
            .set("dispatch.lease", "2m")
            .set("chains.default", ["primary", "backup"])
            .set("events.listen", "127.0.0.1:0")
            .set("web.listen", "127.0.0.1:0")
            .set("policy.resend_blocked", true)
    }

    /// Sends an email, and returns its way and what its provider needs for a report.
    async fn send(&mut self, caller: &Caller, request: SendEmailRequest) -> (TakenRoute, Sent) {
        let to = request.email.as_ref().unwrap().to[0].address.clone();
        let id = caller.send(request).await;
        let route = route_of(&caller.wait_for(&id, Status::SuccessSent).await);
        let sent = self.providers[route.position].take_accepted(&id, &to).await;
        (route, sent)
    }

    /// Sends a code, which the provider at this position must get.
    async fn expect(&mut self, caller: &Caller, to: &str, position: usize) -> (TakenRoute, Sent) {
        let (route, sent) = self.send(caller, code_to(to)).await;
        assert_eq!(route.position, position, "{to}: {route:?}");
        (route, sent)
    }

    async fn report(&self, listener: SocketAddr, position: usize, sent: &Sent, event: &Event) {
        let provider = &self.providers[position];
        let (status, answer) = provider.report(sent, event).send(&self.client, listener, &provider.name).await;
        assert_eq!(status, 200, "{answer}");
    }

    fn assert_no_copy(mut self) {
        self.providers.iter_mut().for_each(Provider::assert_no_duplicate);
    }
}

fn code_to(address: &str) -> SendEmailRequest {
    let idempotency_key = format!("code {}", rand::random::<u64>());
    SendEmailRequest { sensitive: true, idempotency_key, ..email_to(address) }
}

fn route_of(status: &GetStatusResponse) -> TakenRoute {
    let accepted = status.events.last().unwrap();
    let skipped = accepted.skipped.iter().map(|skip| format!("{} {}", skip.provider, skip.reason)).collect();
    TakenRoute { position: if accepted.provider == "primary" { PRIMARY } else { BACKUP }, skipped }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_person_whose_code_was_blocked_gets_the_backup_in_every_process() {
    let (mut site, database) = (Site::new().await, Database::new().await);
    let express = Process::start(&database, &site.setup()).await;
    let setup = site.setup().set("process.roles", ["api", "dispatch"]).set("dispatch.express", false);
    let claiming = Process::start(&database, &setup).await;
    let listener = express.events_address().await;

    let (_, first) = site.expect(&express, ADA, PRIMARY).await;
    site.report(listener, PRIMARY, &first, &Event::bounce(BANNED_IP)).await;
    sleep(AFTER_A_BLOCK).await;

    let (route, second) = site.expect(&express, ADA, BACKUP).await;
    assert!(route.skipped.starts_with("primary asked last: an email to this address was blocked"), "{route:?}");
    assert!(route.skipped.ends_with("because of its IP address"), "{route:?}");
    site.report(listener, BACKUP, &second, &Event::delivery()).await;
    let unmarked = SendEmailRequest { sensitive: false, ..code_to(ADA) };
    assert_eq!(site.send(&express, unmarked).await.0.position, BACKUP);

    // Other people stay with the primary. A copy changes nothing.
    site.expect(&express, BOB, PRIMARY).await;
    let mut with_copy = code_to(BOB);
    with_copy.email.as_mut().unwrap().cc = email_to(ADA).email.unwrap().to;
    let (route, mut with_copy) = site.send(&express, with_copy).await;
    assert_eq!(route.position, PRIMARY);
    with_copy.to = vec![ADA.to_owned()];
    let mut to_both = code_to(ADA);
    to_both.email.as_mut().unwrap().cc = email_to(BOB).email.unwrap().to;
    assert_eq!(site.send(&express, to_both).await.0.position, BACKUP);

    express.finish().await;
    site.expect(&claiming, "Ada@Outlook.example", BACKUP).await;
    site.report(claiming.events_address().await, PRIMARY, &with_copy, &Event::delivery()).await;
    sleep(AFTER_A_BLOCK).await;
    assert_eq!(site.expect(&claiming, ADA, PRIMARY).await.0.skipped, "");
    claiming.finish().await;
    site.assert_no_copy();
}

#[tokio::test]
#[ignore = "slow"]
async fn a_person_whose_code_is_held_gets_the_backup_after_a_minute() {
    let (mut site, database) = (Site::new().await, Database::new().await);
    let process = Process::start(&database, &site.setup()).await;
    let listener = process.events_address().await;
    let (_, earlier) = site.expect(&process, BOB, PRIMARY).await;
    site.report(listener, PRIMARY, &earlier, &Event::delivery()).await;

    // The primary has never reported on this sender domain, so its silence says nothing.
    let unwatched = || with_sender(code_to("cy@outlook.example"), "other.example");
    site.send(&process, unwatched()).await;
    site.expect(&process, ADA, PRIMARY).await;
    let held_at = Instant::now();
    for _ in 0..2 {
        sleep(AFTER_SILENCE / 3).await;
        site.send(&process, code_to(ADA)).await;
    }
    sleep(AFTER_SILENCE.saturating_sub(held_at.elapsed())).await;

    let (route, _) = site.expect(&process, ADA, BACKUP).await;
    assert!(route.skipped.starts_with("primary asked last: it has reported no delivery"), "{route:?}");
    site.expect(&process, BOB, PRIMARY).await;
    assert_eq!(site.send(&process, unwatched()).await.0.position, PRIMARY);
    process.finish().await;
    site.assert_no_copy();
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_stays_with_a_provider_whose_backup_is_not_shown_as_working() {
    let primary = Provider::start("primary".to_owned(), "smtp", 0).await;
    let (mut site, database) = (Site::with_primary(primary).await, Database::new().await);
    let process = Process::start(&database, &site.setup().set("checks.interval", "0s")).await;

    let (_, first) = site.expect(&process, ADA, PRIMARY).await;
    site.report(process.events_address().await, PRIMARY, &first, &Event::bounce(BANNED_IP)).await;
    wait_until_read(&process).await;
    // Without checks, nothing has shown yet that the backup works.
    site.expect(&process, ADA, PRIMARY).await;

    for (mode, position) in [(ProviderMode::Off, BACKUP), (ProviderMode::On, PRIMARY)] {
        process.set_provider_mode("primary", mode).await.unwrap();
        let deadline = Instant::now() + WAIT_TIMEOUT;
        while site.send(&process, code_to(BOB)).await.0.position != position {
            assert!(Instant::now() < deadline, "the process has not learned of the mode");
        }
    }
    site.expect(&process, ADA, BACKUP).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_idle_process_reads_nothing_until_another_receives_a_bounce() {
    let (mut site, database) = (Site::new().await, Database::new().await);
    let receiving = Process::start(&database, &site.setup().set("process.roles", ["api"])).await;
    let sending = Process::start(&database, &site.setup()).await;
    let (_, first) = site.expect(&sending, ADA, PRIMARY).await;
    // The process that has sent the email is replaced.
    sending.finish().await;
    let sending = Process::start(&database, &site.setup()).await;

    let is_quiet = || async {
        let before = count_reads(&sending).await;
        sleep(Duration::from_secs(6)).await;
        before > 0.0 && count_reads(&sending).await == before
    };
    until("the process stops reading", is_quiet).await;
    site.report(receiving.events_address().await, PRIMARY, &first, &Event::bounce(BANNED_IP)).await;
    sleep(AFTER_A_BLOCK).await;
    site.expect(&sending, ADA, BACKUP).await;
    sending.finish().await;
    receiving.finish().await;
}

/// Sends emails one after another, so that they share no statement, and returns the number of statements for one. It is
/// the lower quartile, since the periodic jobs add to some.
async fn statements_per_email(site: &mut Site, app: &TestApp, to: &str, position: usize) -> usize {
    let (statements, mut counts) = (StatementCounter::start(), Vec::new());
    for _ in 0..40 {
        let id = app.send(code_to(to)).await;
        site.providers[position].take_accepted(&id, to).await;
        let mut own_statements = 1;
        while app.database.count("pending").await > 0 {
            own_statements += 1;
        }
        counts.push(statements.take() - own_statements);
    }
    // An email's last statement can be counted with the next email, since its commit shows before its reply arrives.
    // So a group of emails lacks at most one statement.
    let mut means: Vec<_> = counts.chunks(4).map(|group| (group.iter().sum::<usize>() + 1) / group.len()).collect();
    means.sort_unstable();
    means[means.len() / 4]
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_costs_no_further_statement_whether_it_moves_or_stays() {
    let mut site = Site::new().await;
    let setup = site.setup().unset("web.listen").set("dispatch.poll_shortest", "1m").set("dispatch.poll_longest", "1m");
    let app = TestApp::start(&setup.clone().set("events.slow_after", "0s")).await;
    let without = statements_per_email(&mut site, &app, "cy@outlook.example", PRIMARY).await;
    app.finish().await;

    let app = TestApp::start(&setup).await;
    let (_, first) = site.expect(&app, ADA, PRIMARY).await;
    site.report(app.events_address(), PRIMARY, &first, &Event::bounce(BANNED_IP)).await;
    sleep(AFTER_A_BLOCK).await;
    assert_eq!(statements_per_email(&mut site, &app, BOB, PRIMARY).await, without);
    assert_eq!(statements_per_email(&mut site, &app, ADA, BACKUP).await, without);
    app.finish().await;
}
