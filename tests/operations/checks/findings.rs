//! Accounts that accept emails and send nothing, as users report of Brevo and Mailjet.

use std::sync::Arc;

use axum::{
    Json, Router,
    extract::State,
    http::{StatusCode, Uri},
};
use parking_lot::Mutex;
use postrider_proto::v1::{
    ProviderCondition::{Failing, Working},
    ProviderMode, SendEmailRequest, Status,
};
use postrider_test_support::{
    caller::{Caller, email_to, until},
    postgres::Database,
    problems::{commands, listed, not_listed},
    process::Process,
    program::{postrider, run},
    providers::mappings,
    setup::Setup,
};
use serde_json::{Value, json};
use tokio::{net::TcpListener, task::JoinHandle};

use super::{TO, becomes, gateway, list, provider, test};

const SHOP: &str = "shop.example";
const NEWS: &str = "news.example";

struct Account {
    credits: u32,
    /// The sender domains that may send.
    domains: &'static [&'static str],
    /// The single addresses that may send.
    addresses: &'static [&'static str],
    /// A path that is answered with an error status.
    error: Option<(&'static str, u16)>,
    accepted: usize,
}

const GOOD: Account = Account { credits: 300, domains: &[SHOP, NEWS], addresses: &[], error: None, accepted: 0 };
const NO_CREDITS: Account = Account { credits: 0, ..GOOD };
const NO_SENDER: Account = Account { domains: &[], ..GOOD };

/// The APIs of Brevo and Mailjet for one account. They accept every email.
struct Vendor {
    account: Arc<Mutex<Account>>,
    url: String,
    server: JoinHandle<()>,
}

impl Vendor {
    async fn start(account: Account) -> Self {
        let account = Arc::new(Mutex::new(account));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let router = Router::new().fallback(answer).with_state(account.clone());
        Self { account, url, server: tokio::spawn(async { axum::serve(listener, router).await.unwrap() }) }
    }

    /// Settings with this account as the provider `main`.
    fn setup(&self, kind: &str) -> Setup {
        let setup = Setup::new().set("checks.interval", "1h");
        if kind == "brevo" { setup.api("main", kind, &self.url) } else { mappings::add(setup, "main", kind, &self.url) }
    }

    /// Sends an email from that domain, and returns whether this account has got it.
    async fn gets_email(&self, service: &Caller, domain: &str) -> bool {
        self.gets_email_from(service, &format!("office@{domain}")).await
    }

    async fn gets_email_from(&self, service: &Caller, sender: &str) -> bool {
        let before = self.account.lock().accepted;
        let mut request = SendEmailRequest { idempotency_key: rand::random::<u64>().to_string(), ..email_to(TO) };
        request.email.as_mut().unwrap().from.as_mut().unwrap().address = sender.to_owned();
        service.wait_for(&service.send(request).await, Status::SuccessSent).await;
        self.account.lock().accepted > before
    }

    async fn check_as(&self, service: &Caller, account: Account) {
        *self.account.lock() = account;
        test(service, "main", "", "").await.unwrap();
    }
}

impl Drop for Vendor {
    fn drop(&mut self) {
        self.server.abort();
    }
}

async fn answer(State(account): State<Arc<Mutex<Account>>>, uri: Uri, email: String) -> (StatusCode, Json<Value>) {
    let mut account = account.lock();
    if let Some((_, status)) = account.error.filter(|(path, _)| *path == uri.path()) {
        let error = if status == 403 { json!({"code": "permission_denied"}) } else { json!({}) };
        return (StatusCode::from_u16(status).unwrap(), Json(error));
    }
    account.accepted += usize::from(!email.is_empty());
    let body = match uri.path() {
        "/v3/smtp/email" => return (StatusCode::CREATED, Json(json!({"messageId": "<1@smtp-relay.mailin.fr>"}))),
        "/v3/account" => json!({"plan": [{"type": "free", "credits": account.credits}], "relay": {"enabled": true}}),
        "/v3/senders" => {
            let senders = account.addresses.iter().map(|address| json!({"email": address, "active": true}));
            json!({"senders": Value::from_iter(senders)})
        }
        "/v3/senders/domains" => {
            let domains =
                [SHOP, NEWS].map(|name| json!({"domain_name": name, "authenticated": account.domains.contains(&name)}));
            json!({"domains": domains})
        }
        "/v3.1/send" => json!({"Messages": [{"Status": "success", "To": [{"MessageID": 1}]}]}),
        "/v3/REST/sender" if !account.domains.is_empty() || !account.addresses.is_empty() => {
            let domains = account.domains.iter().map(|domain| format!("*@{domain}"));
            let senders = domains.chain(account.addresses.iter().map(|address| (*address).to_owned()));
            let data = Vec::from_iter(senders.map(|sender| json!({"Email": sender, "Status": "Active"})));
            json!({"Count": data.len(), "Data": data})
        }
        "/v3/REST/sender" if uri.to_string().contains("Status=Active") => json!({"Count": 0, "Data": []}),
        "/v3/REST/sender" => json!({"Count": 1, "Data": [{"Status": "Inactive"}]}),
        other => panic!("unexpected request for {other}"),
    };
    (StatusCode::OK, Json(body))
}

/// `path` is that of the request that shows the fault.
async fn assert_skipped_until_a_check_passes(kind: &str, account: Account, path: &'static str, cause: &str) {
    let (database, vendor, backup) = (Database::new().await, Vendor::start(account).await, gateway().await);
    let service = Process::start(&database, &vendor.setup(kind).http("backup", &backup.url())).await;
    becomes(&service, "main", Failing).await;
    assert!(!vendor.gets_email(&service, SHOP).await);
    for status in [503, 429] {
        vendor.check_as(&service, Account { error: Some((path, status)), ..GOOD }).await;
        assert!(!vendor.gets_email(&service, SHOP).await, "a {status} has ended the finding");
    }
    listed(&service, "PROVIDER_FAILING", |problem| problem.summary.contains(cause)).await;

    vendor.check_as(&service, GOOD).await;
    assert!(vendor.gets_email(&service, SHOP).await);
    assert_eq!((backup.inbox().count(), provider(&service, "main").await.condition()), (3, Working));
    service.finish().await;
}

#[tokio::test]
async fn brevo_without_credits_is_skipped_until_a_check_passes() {
    assert_skipped_until_a_check_passes("brevo", NO_CREDITS, "/v3/account", "quota is used up").await;
}

#[tokio::test]
async fn brevo_without_an_authenticated_domain_is_skipped_until_a_check_passes() {
    assert_skipped_until_a_check_passes("brevo", NO_SENDER, "/v3/senders/domains", "has not verified").await;
}

#[tokio::test]
async fn mailjet_without_a_validated_sender_is_skipped_until_a_check_passes() {
    assert_skipped_until_a_check_passes("mailjet", NO_SENDER, "/v3/REST/sender", "has not verified").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_only_provider_gets_its_emails_and_keeps_its_problem() {
    for account in [NO_CREDITS, NO_SENDER] {
        let (database, vendor) = (Database::new().await, Vendor::start(account).await);
        let service = Process::start(&database, &vendor.setup("brevo")).await;
        let problem = becomes(&service, "main", Failing).await.problem;
        assert!(vendor.gets_email(&service, SHOP).await);
        until("the email is noted", || async { provider(&service, "main").await.accepted_at.is_some() }).await;
        assert_eq!(provider(&service, "main").await.problem, problem);
        listed(&service, "PROVIDER_FAILING", |problem| problem.detail.contains("may be lost")).await;
        service.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_waits_for_a_backup_that_is_down_but_not_for_one_that_is_off() {
    let (database, vendor, backup) = (Database::new().await, Vendor::start(NO_CREDITS).await, gateway().await);
    backup.set_fault("refuse".parse().unwrap()).unwrap();
    let setup = vendor.setup("brevo").http("backup", &backup.url()).unset("retry.pause");
    let service = Process::start(&database, &setup).await;
    becomes(&service, "main", Failing).await;
    let id = service.send(email_to(TO)).await;
    let waiting = service.wait(&id, |status| status.events.iter().any(|event| event.provider == "backup")).await;
    assert!(waiting.events.iter().flat_map(|event| &event.skipped).any(|skip| skip.cause == "quota used up"));
    assert_eq!(vendor.account.lock().accepted, 0);

    service.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    service.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(vendor.account.lock().accepted, 1);
    service.finish().await;
}

#[tokio::test]
async fn only_the_emails_from_a_domain_that_brevo_lacks_go_to_the_backup() {
    let vendor = Vendor::start(Account { domains: &[SHOP], ..GOOD }).await;
    let (database, backup) = (Database::new().await, gateway().await);
    let setup = vendor.setup("brevo").http("backup", &backup.url()).set("policy.sender_domains", vec![SHOP, NEWS]);
    let service = Process::start(&database, &setup).await;
    becomes(&service, "main", Working).await;
    for path in ["/v3/account", "/v3/senders"] {
        vendor.check_as(&service, Account { error: Some((path, 429)), ..GOOD }).await;
        assert!(vendor.gets_email(&service, SHOP).await);
        assert!(!vendor.gets_email(&service, NEWS).await);
    }
    vendor.check_as(&service, GOOD).await;
    assert!(vendor.gets_email(&service, NEWS).await);
    service.finish().await;
}

const ONE_ADDRESS: Account = Account { domains: &[NEWS], addresses: &["Owner@shop.example"], ..GOOD };

#[tokio::test]
#[ignore = "slow"]
async fn a_validated_address_covers_only_itself() {
    for kind in ["brevo", "mailjet"] {
        let (database, vendor, backup) = (Database::new().await, Vendor::start(ONE_ADDRESS).await, gateway().await);
        let setup = vendor.setup(kind).http("backup", &backup.url());
        let checking = Process::start(&database, &setup).await;
        becomes(&checking, "main", Working).await;
        checking.finish().await;

        // This process knows only what is stored.
        let service = Process::start(&database, &setup.set("checks.interval", "0s")).await;
        for (sender, is_validated) in [
            ("office@shop.example", false),
            ("owner@other.example", false),
            ("owner@shop.example", true),
            ("OWNER@shop.example", true),
            ("anyone@news.example", true),
        ] {
            assert_eq!(vendor.gets_email_from(&service, sender).await, is_validated, "{kind}: {sender}");
        }
        assert_eq!(provider(&service, "main").await.condition(), Working);
        vendor.check_as(&service, GOOD).await;
        assert!(vendor.gets_email(&service, SHOP).await, "{kind}");
        service.finish().await;
    }
}

#[tokio::test]
async fn an_unvalidated_address_stays_with_an_only_provider_and_with_one_that_has_its_own_sender() {
    let (database, vendor, backup) = (Database::new().await, Vendor::start(ONE_ADDRESS).await, gateway().await);
    let own_sender =
        vendor.setup("brevo").http("backup", &backup.url()).set("providers.main.from", "owner@shop.example");
    for setup in [vendor.setup("brevo"), own_sender] {
        let service = Process::start(&database, &setup).await;
        vendor.check_as(&service, ONE_ADDRESS).await;
        assert!(vendor.gets_email(&service, SHOP).await);
        service.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_that_waits_for_the_backup_leaves_when_its_address_is_validated() {
    let (database, vendor, backup) = (Database::new().await, Vendor::start(ONE_ADDRESS).await, gateway().await);
    backup.set_fault("refuse".parse().unwrap()).unwrap();
    let setup = vendor.setup("brevo").http("backup", &backup.url()).unset("retry.pause");
    let service = Process::start(&database, &setup).await;
    becomes(&service, "main", Working).await;
    let mut request = email_to(TO);
    request.email.as_mut().unwrap().from.as_mut().unwrap().address = "office@shop.example".to_owned();
    let id = service.send(request).await;
    let waiting = service.wait(&id, |status| status.events.iter().any(|event| !event.provider.is_empty())).await;
    assert_eq!(vendor.account.lock().accepted, 0, "{:?}", waiting.events);

    vendor.check_as(&service, Account { addresses: &["office@shop.example"], ..ONE_ADDRESS }).await;
    service.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(vendor.account.lock().accepted, 1);
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_check_warns_if_it_cannot_read_all_senders() {
    let full_page = Account { addresses: &["owner@shop.example"; 100], ..NO_SENDER };
    for (kind, account) in [("brevo", Account { error: Some(("/v3/senders", 403)), ..GOOD }), ("mailjet", full_page)] {
        let (database, vendor, backup) = (Database::new().await, Vendor::start(account).await, gateway().await);
        let service = Process::start(&database, &vendor.setup(kind).http("backup", &backup.url())).await;
        let warns = || async { format!("{:?}", test(&service, "main", "", "").await.unwrap()).contains("warning") };
        assert!(warns().await, "{kind}");
        becomes(&service, "main", Working).await;
        assert!(vendor.gets_email(&service, SHOP).await);
        *vendor.account.lock() = GOOD;
        assert!(!warns().await, "{kind}");
        service.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_busy_account_that_runs_out_of_credits_loses_the_traffic_of_every_process() {
    let (database, vendor, backup) = (Database::new().await, Vendor::start(GOOD).await, gateway().await);
    let setup = vendor.setup("brevo").http("backup", &backup.url());
    let checking = Process::start(&database, &setup.clone().set("checks.interval", "3s")).await;
    let other = Process::start(&database, &setup.set("checks.interval", "0s")).await;
    becomes(&checking, "main", Working).await;
    assert!(vendor.gets_email(&checking, SHOP).await);
    vendor.account.lock().credits = 0;
    until("the backup gets emails", || async { !vendor.gets_email(&checking, SHOP).await }).await;
    becomes(&other, "main", Failing).await;
    checking.finish().await;
    until("the other process has read the finding", || async { !vendor.gets_email(&other, SHOP).await }).await;
    other.finish().await;
}

#[tokio::test]
async fn a_process_that_starts_with_a_backlog_knows_the_finding() {
    let (database, vendor, backup) = (Database::new().await, Vendor::start(NO_CREDITS).await, gateway().await);
    let setup = vendor.setup("brevo").http("backup", &backup.url());
    let api = Process::start(&database, &setup.clone().set("process.roles", ["api"])).await;
    let first = Process::start(&database, &setup).await;
    becomes(&api, "main", Failing).await;
    first.finish().await;
    let id = api.send(email_to(TO)).await;

    let second = Process::start(&database, &setup).await;
    api.wait_for(&id, Status::SuccessSent).await;
    assert_eq!((vendor.account.lock().accepted, backup.inbox().count()), (0, 1));
    second.finish().await;
    api.finish().await;
}

#[tokio::test]
async fn a_key_that_may_not_ask_ends_a_finding_and_gets_the_traffic() {
    let (database, vendor, backup) = (Database::new().await, Vendor::start(GOOD).await, gateway().await);
    let setup = vendor.setup("brevo").http("backup", &backup.url()).set("policy.sender_domains", vec![SHOP]);
    let service = Process::start(&database, &setup).await;
    becomes(&service, "main", Working).await;
    for path in ["/v3/account", "/v3/senders"] {
        vendor.check_as(&service, NO_CREDITS).await;
        vendor.check_as(&service, Account { error: Some((path, 403)), ..GOOD }).await;
        assert!(vendor.gets_email(&service, SHOP).await);
    }
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn emails_without_a_backup_are_a_warning_until_their_sender_is_validated() {
    let database = Database::new().await;
    let vendor = Vendor::start(ONE_ADDRESS).await;
    let first = gateway().await;
    let setup = vendor.setup("mailjet").http("first", &first.url()).set("chains.default", ["first", "main"]);
    let setup = setup.set("providers.main.messages_per_day", 300);
    let earlier = Process::start(&database, &setup).await;
    becomes(&earlier, "main", Working).await;
    assert!(!vendor.gets_email_from(&earlier, "owner@shop.example").await);
    assert!(!vendor.gets_email(&earlier, SHOP).await);
    let coverage = async || list(&earlier).await.chains.remove(0).coverage.unwrap_or_default();
    until("both emails are counted", || async { coverage().await.emails == 2 }).await;
    assert!(!coverage().await.needs_attention, "one email is no real share");
    earlier.finish().await;

    let service = Process::start(&database, &setup).await;
    assert!(!vendor.gets_email(&service, SHOP).await);
    let problem = listed(&service, "EMAILS_WITHOUT_BACKUP", |_| true).await;
    assert_eq!(problem.summary, "Emails of chain default have no backup: main has not validated their sender");
    assert!(!format!("{problem:?}").contains('@'), "{problem:?}");
    let [show] = commands(&problem);
    let shown = run(postrider(show.split(' ').skip(1).chain(["--address", service.url()]))).await;
    assert!(shown.expect_success().contains("office@shop.example"));
    assert!(list(&service).await.chains[0].has_second_provider);
    let output = run(postrider(["providers", "--address", service.url()])).await;
    for text in ["not for all emails", "1 of the last 3 emails had a backup.", "2 had none: main", "whatever its plan"]
    {
        assert!(output.expect_success().contains(text), "{text}: {}", output.expect_success());
    }

    vendor.check_as(&service, GOOD).await;
    not_listed(&service, "EMAILS_WITHOUT_BACKUP").await;
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_test_email_warns_of_a_sender_that_is_not_validated() {
    for kind in ["brevo", "mailjet"] {
        let database = Database::new().await;
        let vendor = Vendor::start(ONE_ADDRESS).await;
        let setup = vendor.setup(kind).set("checks.from", "office@shop.example").set("checks.to", TO);
        let service = Process::start(&database, &setup).await;
        let problem = listed(&service, "TEST_SENDER_NOT_VALIDATED", |_| true).await;
        assert_eq!(problem.summary, "Provider main has not validated the sender of the test emails");
        // Brevo sends for a validated address, but replaces its domain unless that is authenticated.
        let domain_warning = (kind == "brevo").then_some("domain shop.example");
        for (sender, expected) in [("office@shop.example", Some("sender")), ("Owner@shop.example", domain_warning)] {
            let result = test(&service, "main", sender, TO).await.unwrap().remove(0);
            assert!(!result.failed, "{result:?}");
            let warning = result.steps.iter().find(|step| step.detail.starts_with("warning"));
            assert_eq!(warning.map(|step| step.name.as_str()), expected, "{result:?}");
        }
        vendor.check_as(&service, GOOD).await;
        not_listed(&service, "TEST_SENDER_NOT_VALIDATED").await;
        service.finish().await;
    }
}
