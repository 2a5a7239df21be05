//! Sending a message again, and the scope `support`: by the API, the command line and the console.

mod api;
mod bulk;
mod cancellations;
mod cli;
mod console;
mod displays;
mod extra_copies;
mod races;
mod sequences;
mod submitted;
mod timing;
mod tries;

use postrider_config::KeyHash;
use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{
    AddSuppressionRequest, Mailbox, ResendMessageRequest, ResendMessageResponse, SendEmailRequest, Status,
    operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{app::TestApp, caller::email_to, setup::Setup};
use tonic::{Request, transport::Channel};
use tonic_types::StatusExt as _;

const ADA: &str = "ada@example.org";
const BOB: &str = "bob@example.org";
const HIDDEN: &str = "hidden@example.org";
const OTHER: &str = "other@example.net";

/// A service without clients, and its relay. The messages belong to the client `default`.
struct System {
    app: TestApp,
    relay: SmtpServer,
    setup: Setup,
}

impl System {
    async fn start() -> Self {
        Self::start_with(|setup| setup).await
    }

    async fn start_with(change: impl FnOnce(Setup) -> Setup) -> Self {
        let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        let setup = change(Setup::new().smtp("relay", relay.address()).set("database.acquire_timeout", "30s"));
        Self { app: TestApp::start(&setup.clone().submission()).await, relay, setup }
    }

    /// A second process that only answers calls. It has clients, whose keys are their names.
    async fn with_clients(&self, change: impl FnOnce(Setup) -> Setup) -> TestApp {
        let mut setup = self.setup.clone().set("process.roles", vec!["api"]).set("web.listen", "127.0.0.1:0");
        for (name, scope) in
            [("default", "send"), ("operate", "operate"), ("support", "support"), ("inspect", "inspect")]
        {
            setup = setup.set(&format!("clients.{name}.keys"), vec![KeyHash::from_key(name.as_bytes()).to_string()]);
            setup = setup.set(&format!("clients.{name}.scopes"), vec![scope]);
        }
        TestApp::start_on(self.app.database.clone(), &change(setup)).await
    }

    async fn sent(&self, request: SendEmailRequest) -> String {
        let id = self.app.send(request).await;
        self.app.wait_for(&id, Status::SuccessSent).await;
        id
    }

    /// Sends an email while the relay has a fault, and returns its ID once it has that status.
    async fn sent_with_fault(&self, request: SendEmailRequest, fault: &str, status: Status) -> String {
        self.relay.set_fault(fault.parse().unwrap()).unwrap();
        let id = self.app.send(request).await;
        self.app.wait_for(&id, status).await;
        self.relay.set_fault("none".parse().unwrap()).unwrap();
        self.app.database.execute("delete from suppression").await;
        id
    }

    async fn failed(&self, request: SendEmailRequest) -> String {
        self.sent_with_fault(request, "reject:*", Status::FailedNotRetryable).await
    }

    /// Waits until the message is sent, and returns its envelope recipients and its MIME.
    async fn received(&self, id: &str) -> (Vec<String>, String) {
        self.app.wait_for(id, Status::SuccessSent).await;
        let mail = self.relay.inbox().all().into_iter().find(|mail| mail.id() == id).expect("it has arrived");
        (mail.recipients.clone(), String::from_utf8(mail.content.bytes().unwrap().to_vec()).unwrap())
    }

    async fn suppress(&self, address: &str, client: &str) {
        let request = AddSuppressionRequest { address: address.into(), client: client.into(), ..Default::default() };
        operator(&self.app).add_suppression(request).await.unwrap();
    }

    async fn count(&self, rows: &str) -> i64 {
        self.app.database.count(rows).await
    }
}

fn operator(app: &TestApp) -> OperatorServiceClient<Channel> {
    OperatorServiceClient::new(app.channel())
}

fn with_key<T>(message: T, key: &str) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("authorization", format!("Bearer {key}").parse().unwrap());
    request
}

/// A copy to [`OTHER`] corrects the address of Ada.
fn again(id: &str, to: &str) -> ResendMessageRequest {
    let in_place_of = if to == OTHER { ADA } else { "" }.into();
    ResendMessageRequest { message_id: id.into(), to: to.into(), in_place_of, ..Default::default() }
}

/// Returns the response, or the reason and the message of the error. A service without clients ignores the key.
async fn resend(app: &TestApp, key: &str, request: ResendMessageRequest) -> Result<ResendMessageResponse, String> {
    operator(app).resend_message(with_key(request, key)).await.map(tonic::Response::into_inner).map_err(described)
}

fn described(status: tonic::Status) -> String {
    format!("{}: {}", status.get_details_error_info().expect("a reason").reason, status.message())
}

#[track_caller]
fn assert_refused<T: std::fmt::Debug>(answer: Result<T, String>, beginning: &str) {
    let error = answer.expect_err(beginning);
    assert!(error.starts_with(beginning), "{error}");
}

/// An email to Ada, with Bob in Cc and a recipient in Bcc.
fn to_three() -> SendEmailRequest {
    let mut request = SendEmailRequest { idempotency_key: String::new(), ..email_to(ADA) };
    let email = request.email.as_mut().unwrap();
    email.cc = vec![Mailbox { address: BOB.into(), name: "Bob".into() }];
    email.bcc = vec![Mailbox { address: HIDDEN.into(), name: String::new() }];
    request
}

/// The values of the headers of this name.
fn headers<'a>(mime: &'a str, name: &str) -> Vec<&'a str> {
    let fields = mime.split("\r\n").take_while(|line| !line.is_empty()).filter_map(|line| line.split_once(": "));
    fields.filter(|(field, _)| field.eq_ignore_ascii_case(name)).map(|(_, value)| value).collect()
}
