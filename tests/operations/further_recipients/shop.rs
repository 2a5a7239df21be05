//! A service that sends invoices, and what its operator can see and do.

use postrider_config::KeyHash;
use postrider_email::delivery::DeliveryEventKind;
use postrider_proto::v1::{Mailbox, RecipientState, SendEmailRequest};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    events::reports::{event, record},
    problems::problems,
    program::{CommandOutput, run},
    setup::Setup,
    visitor::Visitor,
};
use serde_json::Value;

use super::{
    ARCHIVE, CUSTOMERS, Further,
    providers::{Kind, Provider},
};
use crate::events::reports::command;

pub struct Shop {
    pub app: TestApp,
    pub console: Visitor,
    pub first: Provider,
    backup: Option<Provider>,
}

impl Shop {
    pub async fn start(first: Kind, backup_kind: Option<Kind>, change: fn(Setup) -> Setup) -> Self {
        let first = Provider::start(first).await;
        let mut setup = first.add_to(Setup::new(), "first");
        let mut backup = None;
        if let Some(kind) = backup_kind {
            setup = backup.insert(Provider::start(kind).await).add_to(setup, "backup");
        }
        let setup = setup.set("web.listen", "127.0.0.1:0").set("database.acquire_timeout", "30s");
        let setup = change(setup.set("console.keys", vec![KeyHash::from_key(b"k3y").to_string()]));
        let app = Box::pin(TestApp::start(&setup)).await;
        Self { console: Visitor::signed_in(&app, "k3y").await, app, first, backup }
    }

    pub async fn run(&self, line: &str) -> CommandOutput {
        run(command(self.app.url(), line)).await
    }

    pub async fn suppress(&self, address: &str) {
        assert_eq!(self.console.post("add-suppression", &format!("address={address}")).await.status, 303);
    }

    pub async fn wait_until_idle(&self) {
        until("no email waits", || async { self.app.database.count("pending where failed_at is null").await == 0 })
            .await;
    }

    /// Reports a delivery for each recipient that a provider has accepted.
    pub async fn report_deliveries(&self, id: &str) {
        for recipient in self.app.status(id).await.recipients {
            if recipient.state() == RecipientState::Accepted {
                self.report_delivery(id, &recipient.provider, &recipient.address).await;
            }
        }
    }

    pub async fn report_delivery(&self, id: &str, provider: &str, address: &str) {
        let delivery = event(id.parse().unwrap(), provider, DeliveryEventKind::Delivered, address);
        record(&self.app.database, vec![delivery]).await;
    }

    /// How many emails the providers have taken for an address.
    pub fn received_by(&self, address: &str) -> usize {
        let all = self.backup.iter().chain([&self.first]).flat_map(Provider::recipients);
        all.filter(|recipient| recipient == address).count()
    }

    /// Leaves out the rate of failed attempts, which appears only once the statistics are written, and outlasts a remedy.
    pub async fn problem_codes(&self) -> Vec<String> {
        problems(&self.app)
            .await
            .into_iter()
            .map(|problem| problem.code)
            .filter(|code| code != "MANY_ATTEMPTS_FAILED")
            .collect()
    }

    /// What Resend's API says has become of an email.
    pub async fn last_event(&self, id: &str) -> String {
        let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
        let answer = client.get(format!("{}/emails/{id}", self.app.url())).send().await.unwrap();
        answer.json::<Value>().await.unwrap()["last_event"].as_str().unwrap().to_owned()
    }

    /// The badge on the page of a message, or in the first row of a list.
    pub async fn badge(&self, page: &str) -> String {
        let body = self.console.get(page).await.body;
        let start = body.find(r#"id="result""#).or_else(|| body.find(r#"data-label="Result""#)).expect(page);
        let (_, badge) = body[start..].split_once("badge").unwrap();
        badge.split(['>', '<']).nth(1).unwrap().to_owned()
    }
}

pub fn customer(number: usize) -> String {
    format!("customer-{number}@{CUSTOMERS}")
}

pub fn invoice(number: usize, further: Further) -> SendEmailRequest {
    let mut request = email_to(&customer(number));
    let email = request.email.as_mut().unwrap();
    let archive = Mailbox { address: ARCHIVE.into(), name: String::new() };
    match further {
        Further::Nobody => {}
        Further::Bcc => email.bcc.push(archive),
        Further::Cc => email.cc.push(archive),
    }
    request
}
