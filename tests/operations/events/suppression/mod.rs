//! The suppression list: what adds an address, what it means for a message, and how operators change the list.

mod calls;
mod causes;
mod commands;
mod outage;
mod providers;
mod removal;
mod sending;

use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_proto::{
    v1 as pb,
    v1::{Status, operator_service_client::OperatorServiceClient},
};
use postrider_test_support::{
    app::TestApp,
    caller::email_to,
    http_peer::{Behaviour, response},
    setup::Setup,
};
use tonic::transport::{Channel, Endpoint};

const GONE: &str = "gone@example.net";
const ADA: &str = "ada@example.net";

async fn gateway() -> HttpServer {
    HttpServer::start(HttpOptions::default()).await.unwrap()
}

/// A service whose only provider, `first`, accepts everything.
async fn service(setup: Setup) -> (HttpServer, TestApp) {
    let gateway = gateway().await;
    let app = TestApp::start(&setup.http("first", &gateway.url())).await;
    (gateway, app)
}

fn answer(status: u16, json: &str) -> Behaviour {
    Behaviour::Answer(response(status, "content-type: application/json\r\n", json))
}

fn operator(app: &TestApp) -> OperatorServiceClient<Channel> {
    OperatorServiceClient::new(Endpoint::from_shared(app.url().to_owned()).unwrap().connect_lazy())
}

/// A request without an idempotency key.
pub(super) fn email(to: &str, cc: &[&str], bcc: &[&str]) -> pb::SendEmailRequest {
    let mailbox = |address: &&str| pb::Mailbox { address: (*address).into(), name: String::new() };
    let (cc, bcc) = (cc.iter().map(mailbox).collect(), bcc.iter().map(mailbox).collect());
    pb::SendEmailRequest { email: Some(pb::Email { cc, bcc, ..email_to(to).email.unwrap() }), ..Default::default() }
}

fn to(address: &str) -> pb::SendEmailRequest {
    email(address, &[], &[])
}

pub(super) async fn suppress(app: &TestApp, address: &str) {
    let request = pb::AddSuppressionRequest { address: address.into(), ..Default::default() };
    assert!(operator(app).add_suppression(request).await.unwrap().into_inner().added);
}

async fn remove(app: &TestApp, address: &str) -> pb::RemoveSuppressionResponse {
    let request = pb::RemoveSuppressionRequest { address: address.into(), ..Default::default() };
    operator(app).remove_suppression(request).await.unwrap().into_inner()
}

async fn entries(app: &TestApp) -> Vec<pb::Suppression> {
    operator(app).list_suppressions(pb::ListSuppressionsRequest::default()).await.unwrap().into_inner().suppressions
}

/// Waits until the message is sent or has failed.
async fn ended(app: &TestApp, id: &str) -> pb::GetStatusResponse {
    let waiting = [Status::NotYetSent, Status::InProcess, Status::RequiredResend];
    app.wait(id, |message| !waiting.contains(&message.status())).await
}

async fn send(app: &TestApp, request: pb::SendEmailRequest) -> pb::GetStatusResponse {
    ended(app, &app.send(request).await).await
}

fn suppressed(message: &pb::GetStatusResponse) -> Vec<&str> {
    let rejected = message.recipients.iter().filter(|recipient| recipient.state() == pb::RecipientState::Rejected);
    rejected.filter(|recipient| recipient.code == "SUPPRESSED").map(|recipient| recipient.address.as_str()).collect()
}
