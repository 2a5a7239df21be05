//! Looks for the result that a caller gets on each display of an email. The generated sequences use it.

use std::sync::Arc;

use postrider_config::KeyHash;
use postrider_monitoring::wording::{capitalized, label};
use postrider_proto::v1::{self as pb, operator_service_client::OperatorServiceClient};
use postrider_test_support::{
    app::TestApp,
    postgres::Database,
    program::{CommandOutput, run},
    setup::Setup,
    visitor::Visitor,
};
use serde_json::Value;

use crate::events::reports::command;

/// A process that only shows emails, with its console.
pub struct Displays {
    pub app: TestApp,
    console: Visitor,
    http: reqwest::Client,
}

/// What the caller is told of one email.
struct Told {
    status: pb::GetStatusResponse,
    result: &'static str,
    /// The reason and its address; empty if nothing has gone wrong.
    why: String,
}

impl Displays {
    pub async fn start(database: Arc<Database>, setup: Setup) -> Self {
        let setup = setup.set("process.roles", vec!["api"]).set("web.listen", "127.0.0.1:0");
        let setup = setup.set("console.keys", vec![KeyHash::from_key(b"k3y").to_string()]);
        let app = TestApp::start_on(database, &setup).await;
        let http = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
        Self { console: Visitor::signed_in(&app, "k3y").await, app, http }
    }

    /// Checks the emails with this correlation ID, none of which may be queued.
    pub async fn check(&self, correlation_id: &str, ids: &[&str]) -> Result<(), String> {
        let mut emails = Vec::new();
        for id in ids {
            let told = Told::new(self.app.status(id).await);
            self.check_email(&told).await?;
            emails.push(told);
        }
        self.check_lists(correlation_id, &emails).await?;
        self.check_recipients(correlation_id, &emails).await
    }

    async fn check_email(&self, told: &Told) -> Result<(), String> {
        let Told { status, result, why } = told;
        let id = &status.message_id;
        let page = self.console.get(&format!("message?id={id}")).await;
        let banner = page.body.split(r#"id="result""#).nth(1).and_then(|rest| rest.split("</p>").next());
        let banner = banner.unwrap_or_default();
        expect("the page", banner, &format!(">{}</span> {}", label(result), capitalized(why)))?;
        ensure("the page's mark of a copy", banner, banner.contains("A copy of") == told.is_copy())?;

        let first_line = format!("{id}  {result}{}{why}", if why.is_empty() { "" } else { ": " });
        for line in [format!("status {id}"), format!("show {id}"), format!("watch {id} --until-failed")] {
            let CommandOutput { code, out: printed, .. } = run(command(self.app.url(), &line)).await;
            let is_right = code == told.exit_code() || line.starts_with("show");
            ensure(&format!("the exit code {code} of {line}"), &printed, is_right)?;
            expect(&line, &printed, &first_line)?;
            ensure(&line, &printed, printed.contains("  copy of ") == told.is_copy())?;
        }

        let email: Value =
            self.http.get(format!("{}/emails/{id}", self.app.url())).send().await.unwrap().json().await.unwrap();
        let last_event = email["last_event"].as_str().unwrap_or_default();
        let is_right = match status.result() {
            pb::EmailResult::Delivered => last_event == "delivered",
            pb::EmailResult::NotArrived => ["bounced", "failed", "canceled", "suppressed"].contains(&last_event),
            _ => !last_event.is_empty(),
        };
        ensure(&format!("last_event of an email that is {result}"), last_event, is_right)
    }

    async fn check_lists(&self, correlation_id: &str, emails: &[Told]) -> Result<(), String> {
        let page = self.console.get(&format!("messages?correlation_id={correlation_id}")).await.body;
        let table = self.print(&format!("list --correlation-id {correlation_id}")).await;
        let json = self.print(&format!("list --correlation-id {correlation_id} --output=json")).await;
        for told in emails {
            let Told { status, result, .. } = told;
            let id = &status.message_id;
            let row = row_of(&page, id);
            if told.deciding().deciding_copy.is_some() {
                told.check_row_of_try(row)?;
            } else {
                told.check_row(row)?;
            }
            if !told.is_copy() {
                let by_result = format!("messages?correlation_id={correlation_id}&result={result}");
                told.check_row(row_of(&self.console.get(&by_result).await.body, id))?;
            }
            ensure("the list's mark of a copy", row, row.contains(">Copy<") == told.is_copy())?;

            let mark = if told.is_copy() { "(copy)" } else { " " };
            expect("the table", &table, &format!("{id}  {result} {mark}"))?;
            let mut lines = json.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
            ensure("the JSON", &json, lines.any(|line| line["message_id"] == **id && line["result"] == *result))?;
        }
        Ok(())
    }

    /// The export, and a list for one address, have the result of that recipient.
    async fn check_recipients(&self, correlation_id: &str, emails: &[Told]) -> Result<(), String> {
        let mut operator = OperatorServiceClient::new(self.app.channel());
        let filter = pb::MessageFilter { correlation_id: correlation_id.to_owned(), ..Default::default() };
        let request = pb::ExportMessagesRequest { filter: Some(filter.clone()), ..Default::default() };
        let csv =
            String::from_utf8(operator.export_messages(request).await.unwrap().into_inner().csv.to_vec()).unwrap();
        for Told { status, .. } in emails {
            let id = &status.message_id;
            for recipient in &status.recipients {
                let address = &recipient.address;
                let mut rows = csv.lines().filter(|row| row.contains(&format!(",{id},")));
                let row = rows.find(|row| row.split(',').nth(2) == Some(address));
                let cell = row.and_then(|row| row.rsplit(',').nth(7));
                ensure(&format!("the CSV for {address}"), &csv, cell == Some(name(recipient.result())))?;

                let filter = Some(pb::MessageFilter { recipient: address.clone(), ..filter.clone() });
                let request = pb::ListMessagesRequest { filter, with_fates: true, ..Default::default() };
                let rows = operator.list_messages(request).await.unwrap().into_inner().messages;
                let listed = rows.iter().find(|row| row.message_id == *id).map(pb::MessageSummary::result);
                ensure(&format!("the list for {address}"), &format!("{listed:?}"), listed == Some(recipient.result()))?;
            }
        }
        Ok(())
    }

    async fn print(&self, line: &str) -> String {
        run(command(self.app.url(), line)).await.out
    }
}

fn row_of<'a>(page: &'a str, id: &str) -> &'a str {
    page.split("<tr>").find(|row| row.contains(&format!("message?id={id}"))).unwrap_or_default()
}

impl Told {
    fn check_row(&self, row: &str) -> Result<(), String> {
        expect("the console's list", row, &format!(">{}</span>", label(self.result)))?;
        expect("the console's list", row, &capitalized(&self.deciding().reason))
    }

    /// A try whose copy decides shows what became of itself, unless that is unknown.
    fn check_row_of_try(&self, row: &str) -> Result<(), String> {
        let recipient = self.deciding();
        let own = match recipient.delivery.as_ref().map(pb::DeliveryEvent::kind) {
            Some(pb::DeliveryEventKind::Delivered) => "Delivered",
            Some(pb::DeliveryEventKind::Bounced) => "Not arrived",
            _ if recipient.state() == pb::RecipientState::Accepted => "Sent",
            _ => "Not arrived",
        };
        let is_right = [own, "Unknown"].iter().any(|badge| row.contains(&format!(">{badge}</span>")));
        ensure(&format!("the row of a try that is {own}"), row, is_right)
    }

    fn new(status: pb::GetStatusResponse) -> Self {
        let mut told = Self { result: name(status.result()), why: String::new(), status };
        let pb::RecipientStatus { address, reason, deciding_copy, .. } = told.deciding();
        if !reason.is_empty() {
            told.why = format!("{reason} (recipient {})", deciding_copy.as_ref().map_or(address, |copy| &copy.address));
        }
        told
    }

    fn deciding(&self) -> &pb::RecipientStatus {
        self.status.recipients.iter().find(|recipient| recipient.result == self.status.result).unwrap()
    }

    fn exit_code(&self) -> i32 {
        match self.result {
            "SENT" | "DELIVERED" => 0,
            "PENDING" => 10,
            "UNKNOWN" => 11,
            _ if self.status.status().as_str_name().starts_with("STATUS_FAILED_") => 11,
            _ => 12,
        }
    }

    fn is_copy(&self) -> bool {
        !self.status.copy_of.is_empty()
    }
}

fn name(result: pb::EmailResult) -> &'static str {
    result.as_str_name().trim_start_matches("EMAIL_RESULT_")
}

fn expect(display: &str, shown: &str, wanted: &str) -> Result<(), String> {
    ensure(&format!("{display}, which should have \"{wanted}\","), shown, shown.contains(wanted))
}

fn ensure(display: &str, shown: &str, is_right: bool) -> Result<(), String> {
    if is_right { Ok(()) } else { Err(format!("{display} is wrong: {shown}")) }
}
