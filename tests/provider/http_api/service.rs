//! A service with a provider of one of these kinds, from `SendEmail` to `GetStatus`.

use postrider_proto::v1::{GetStatusResponse, Mailbox, RecipientState, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, history},
    providers::JSON,
    setup::Setup,
    smtp_peer::{Script, SmtpPeer, say},
};

use super::{Behaviour, HttpPeer, response};

const ANNA: &str = "anna@example.net";
const BORIS: &str = "boris@example.net";
const VERA: &str = "vera@example.net";

fn to_three() -> SendEmailRequest {
    let mut request = email_to(ANNA);
    let mailbox = |address: &str| Mailbox { address: address.into(), name: String::new() };
    let email = request.email.as_mut().unwrap();
    email.cc = vec![mailbox(BORIS)];
    email.bcc = vec![mailbox(VERA)];
    request
}

fn fates(status: &GetStatusResponse) -> Vec<(&str, RecipientState)> {
    status.recipients.iter().map(|one| (one.address.as_str(), one.state())).collect()
}

#[tokio::test]
async fn a_recipient_that_postmark_leaves_out_is_rejected_and_the_others_are_sent() {
    let message = format!("Message OK, but will not deliver to these inactive addresses: {BORIS}");
    let body = serde_json::json!({"ErrorCode": 0, "Message": message, "MessageID": "pm-1"}).to_string();
    let mut postmark = HttpPeer::start(&[Behaviour::Answer(response(200, JSON, &body))]).await;
    let app = TestApp::start(&Setup::new().api("mail", "postmark", &postmark.base())).await;
    let id = app.send(to_three()).await;
    let sent = app.wait_for(&id, Status::SuccessSent).await;
    let expected =
        [(ANNA, RecipientState::Accepted), (BORIS, RecipientState::Rejected), (VERA, RecipientState::Accepted)];
    assert_eq!(fates(&sent), expected);
    assert_eq!(postmark.request().await.json()["Metadata"]["postrider_id"], id);
    assert!(postmark.is_quiet());
    app.finish().await;
}

/// The response by which Resend refuses a message because of one recipient.
fn refused_for(address: &str) -> Behaviour {
    let message = format!("Invalid `to` field. The email address {address} is not valid.");
    let error = serde_json::json!({"statusCode": 422, "name": "validation_error", "message": message});
    Behaviour::Answer(response(422, JSON, &error.to_string()))
}

fn accepted() -> Behaviour {
    Behaviour::Answer(response(200, JSON, r#"{"id":"re-1"}"#))
}

#[tokio::test]
async fn bad_addresses_are_left_out_one_by_one_until_the_api_accepts_the_others() {
    let mut resend = HttpPeer::start(&[refused_for(BORIS), refused_for(VERA), accepted()]).await;
    let app = TestApp::start(&Setup::new().api("mail", "resend", &resend.base())).await;
    let id = app.send(to_three()).await;
    let sent = app.wait_for(&id, Status::SuccessSent).await;
    let expected =
        [(ANNA, RecipientState::Accepted), (BORIS, RecipientState::Rejected), (VERA, RecipientState::Rejected)];
    assert_eq!(fates(&sent), expected);
    assert_eq!(history(&sent), ["1 ATTEMPT mail UNFIT_HERE", "1 ATTEMPT mail UNFIT_HERE", "1 ATTEMPT mail ACCEPTED"]);
    assert!(!app.waits("mail"), "it did what it should");
    let requests = [resend.request().await, resend.request().await, resend.request().await];
    let named = requests.each_ref().map(|request| {
        let json = request.json();
        ["to", "cc", "bcc"].map(|list| json[list].as_array().map_or(0, Vec::len))
    });
    assert_eq!(named, [[1, 1, 1], [1, 0, 1], [1, 0, 0]]);
    let keys: std::collections::BTreeSet<_> =
        requests.iter().map(|request| request.header("idempotency-key").unwrap()).collect();
    assert_eq!(keys.len(), 3, "another request under the same key would be refused, or taken for the first");
    assert!(resend.is_quiet());
    app.finish().await;
}

#[tokio::test]
async fn recipients_left_after_a_bad_address_can_wait_for_the_next_round() {
    let busy = Behaviour::Answer(response(503, "", ""));
    let mut resend = HttpPeer::start(&[refused_for(BORIS), busy, accepted()]).await;
    let app = TestApp::start(&Setup::new().api("mail", "resend", &resend.base())).await;
    let id = app.send(to_three()).await;
    let sent = app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&sent), ["1 ATTEMPT mail UNFIT_HERE", "1 ATTEMPT mail UNAVAILABLE", "2 ATTEMPT mail ACCEPTED"]);
    let _whole = resend.request().await;
    let (first, second) = (resend.request().await, resend.request().await);
    assert_eq!(first.header("idempotency-key"), second.header("idempotency-key"));
    assert!(first.body == second.body, "a retry is the same request");
    app.finish().await;
}

#[tokio::test]
async fn when_sendgrid_names_no_recipient_the_next_provider_is_asked_in_the_same_round() {
    let error = serde_json::json!({"message": "not valid", "field": "personalizations.0.cc"});
    let body = serde_json::json!({"errors": [error]}).to_string();
    let sendgrid = HttpPeer::start(&[Behaviour::Answer(response(400, JSON, &body))]).await;
    let relay = SmtpPeer::start([Script::default().on("RCPT TO:<boris", say("550 5.1.1 no"))]).await;
    let setup = Setup::new().api("first", "sendgrid", &sendgrid.base()).smtp("second", relay.address);
    let app = TestApp::start(&setup).await;
    let id = app.send(to_three()).await;
    let sent = app.wait_for(&id, Status::SuccessSent).await;
    let expected =
        [(ANNA, RecipientState::Accepted), (BORIS, RecipientState::Rejected), (VERA, RecipientState::Accepted)];
    assert_eq!(fates(&sent), expected);
    assert_eq!(history(&sent), ["1 ATTEMPT first UNFIT_HERE", "1 ATTEMPT second ACCEPTED"]);
    let commands = relay.seen().commands.concat();
    let offered = commands.iter().filter(|command| command.starts_with("RCPT TO:")).count();
    assert_eq!(offered, 3, "{commands:?}");
    app.finish().await;
}
