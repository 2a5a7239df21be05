//! The request by which each kind of HTTP API is checked, and what its own responses mean.

use postrider_config::{ApiService, MailgunRegion};
use postrider_devtools::sandbox::http::{Fault, HttpOptions, HttpServer};
use postrider_email::delivery::Check;
use postrider_test_support::{
    checks::{detail, steps},
    providers::{JSON, KEY, Way, api, brevo, gateway, mailgun, postmark, resend, sendgrid, ses, subject::Subject},
};
use serde_json::json;

use super::{Behaviour, HttpPeer, build, health, response};

const MAILGUN_WITH_DOMAIN: Subject = Subject {
    settings: |way: &Way| {
        let domain = Some("shop.example".to_owned());
        api(ApiService::Mailgun { region: MailgunRegion::Us, domain }, way)
    },
    ..mailgun::SUBJECT
};

const MAILGUN_IN_SANDBOX: Subject = Subject {
    settings: |way: &Way| {
        let domain = Some("sandbox1a.mailgun.org".to_owned());
        api(ApiService::Mailgun { region: MailgunRegion::Us, domain }, way)
    },
    ..mailgun::SUBJECT
};

/// The result of the login, and the signal.
fn summary(check: &Check) -> String {
    format!("{} / {}", steps(check).trim_start_matches("connection, login "), health(check.signal))
}

/// Checks the request, and what each response means.
async fn assert_checks(subject: &Subject, asked: &str, answers: &[(u16, &str, &str)]) {
    let behaviours: Vec<Behaviour> =
        answers.iter().map(|(status, body, _)| Behaviour::Answer(response(*status, JSON, body))).collect();
    let mut peer = HttpPeer::start(&behaviours).await.scripting_checks();
    let account = build(&(subject.settings)(&Way::to(&peer.base())));
    for (status, body, expected) in answers {
        assert_eq!(summary(&account.check().await), *expected, "{status} {body}");
        let request = peer.request().await;
        assert_eq!(request.line, format!("{asked} HTTP/1.1"));
        let keys = ["authorization", "x-postmark-server-token", "api-key"];
        assert!(keys.iter().any(|name| request.header(name).is_some()), "without the key");
    }
}

const WORKS: &str = "passed / healthy";
const UNCLEAR: &str = "inconclusive / neutral";
const NOT_SET_UP: &str = "failed / misconfigured";
const DOWN: &str = "failed / failing";
/// A failure after which an email is still tried.
const REFUSED: &str = "failed / Refusing";
const USED_UP: &str = "failed / cooldown";

#[tokio::test]
async fn sendgrid_is_asked_for_the_permissions_of_the_key() {
    let answers = [
        (200, r#"{"scopes":["mail.send"]}"#, WORKS),
        (200, r#"{"scopes":["alerts.read"]}"#, NOT_SET_UP),
        (200, "{}", UNCLEAR),
        (403, r#"{"errors":[{"field":null,"message":"access forbidden"}]}"#, UNCLEAR),
        (403, "", NOT_SET_UP),
        (401, r#"{"errors":[{"message":"authorization required"}]}"#, NOT_SET_UP),
        (401, r#"{"errors":[{"message":"Maximum credits exceeded"}]}"#, USED_UP),
        (500, "", DOWN),
    ];
    assert_checks(&sendgrid::SUBJECT, "GET /v3/scopes", &answers).await;
}

#[tokio::test]
async fn mailgun_gets_an_empty_message_or_is_asked_for_its_domains() {
    let answers = [
        (400, r#"{"message":"from parameter is missing"}"#, WORKS),
        (400, r#"{"message":"Please activate your Mailgun account"}"#, NOT_SET_UP),
        (400, "bad request", UNCLEAR),
        (401, "Forbidden", NOT_SET_UP),
        (404, r#"{"message":"Domain not found: shop.example"}"#, NOT_SET_UP),
        (200, "Mailgun Magnificent API", NOT_SET_UP),
    ];
    assert_checks(&MAILGUN_WITH_DOMAIN, "POST /v3/shop.example/messages", &answers).await;
    let answers = [
        (200, r#"{"total_count":1,"items":[{"name":"shop.example"}]}"#, WORKS),
        (200, r#"{"total_count":1,"items":[{"name":"sandbox1a.mailgun.org"}]}"#, REFUSED),
        (200, r#"{"total_count":2,"items":[{"name":"sandbox1a.mailgun.org"}]}"#, WORKS),
        (401, r#"{"message":"Invalid private key"}"#, REFUSED),
        (403, r#"{"message":"Forbidden"}"#, UNCLEAR),
        (404, "", REFUSED),
    ];
    assert_checks(&mailgun::SUBJECT, "GET /v4/domains?limit=50", &answers).await;
    let answers = [(400, r#"{"message":"from parameter is missing"}"#, REFUSED), (401, "Forbidden", NOT_SET_UP)];
    assert_checks(&MAILGUN_IN_SANDBOX, "POST /v3/sandbox1a.mailgun.org/messages", &answers).await;
}

#[tokio::test]
async fn postmark_is_asked_for_its_server() {
    let answers = [
        (200, r#"{"ID":1,"DeliveryType":"Live"}"#, WORKS),
        (200, r#"{"ID":1,"DeliveryType":"Sandbox"}"#, REFUSED),
        (401, r#"{"ErrorCode":10}"#, NOT_SET_UP),
    ];
    assert_checks(&postmark::SUBJECT, "GET /server", &answers).await;

    let maintenance = response(503, JSON, r#"{"ErrorCode":100,"Message":"Maintenance"}"#);
    let peer = HttpPeer::start(&[Behaviour::Answer(maintenance)]).await.scripting_checks();
    let check = build(&(postmark::SUBJECT.settings)(&Way::to(&peer.base()))).check().await;
    assert_eq!(
        (&*summary(&check), detail(&check)),
        (DOWN, "503 100 Maintenance (a server error, not a refused login)")
    );
    assert_eq!(check.cause.unwrap().as_str(), "503 100");
}

#[tokio::test]
async fn resend_is_asked_for_its_domains() {
    let answers = [
        (200, r#"{"data":[]}"#, WORKS),
        (401, r#"{"name":"restricted_api_key","message":"This API key is restricted to only send emails"}"#, WORKS),
        (401, r#"{"name":"missing_api_key","message":"Missing"}"#, NOT_SET_UP),
        (400, r#"{"name":"validation_error","message":"API key is invalid"}"#, NOT_SET_UP),
    ];
    assert_checks(&resend::SUBJECT, "GET /domains", &answers).await;
}

#[tokio::test]
async fn ses_is_asked_for_its_account() {
    let answers = [
        (200, r#"{"SendingEnabled":true,"ProductionAccessEnabled":true}"#, WORKS),
        (200, r#"{"SendingEnabled":false}"#, NOT_SET_UP),
        (200, r#"{"SendingEnabled":true,"EnforcementStatus":"SHUTDOWN"}"#, NOT_SET_UP),
        (200, r#"{"SendingEnabled":true,"EnforcementStatus":"PROBATION"}"#, WORKS),
        (200, r#"{"SendingEnabled":true,"ProductionAccessEnabled":false}"#, REFUSED),
        (200, r#"{"SendQuota":{"Max24HourSend":50000.0,"SentLast24Hours":50000.0}}"#, USED_UP),
        (200, r#"{"SendQuota":{"Max24HourSend":50000.0,"SentLast24Hours":49999.0}}"#, WORKS),
        (200, r#"{"SendQuota":{"Max24HourSend":-1.0,"SentLast24Hours":7.0}}"#, WORKS),
        (403, r#"{"__type":"AccessDeniedException","message":"may not ses:GetAccount"}"#, UNCLEAR),
        (403, r#"{"__type":"UnrecognizedClientException","message":"no"}"#, NOT_SET_UP),
        (400, r#"{"__type":"ThrottlingException","message":"Rate exceeded"}"#, "inconclusive / cooldown"),
        (403, "", NOT_SET_UP),
    ];
    assert_checks(&ses::SUBJECT, "GET /v2/email/account", &answers).await;
}

#[tokio::test]
async fn brevo_is_asked_for_its_account() {
    let answers = [
        (200, r#"{"email":"a@shop.example"}"#, WORKS),
        (200, r#"{"relay":{"enabled":false},"plan":[{"type":"free","credits":300}]}"#, NOT_SET_UP),
        (200, r#"{"relay":{"enabled":true},"plan":[{"type":"free","credits":0},{"type":"sms","credits":9}]}"#, USED_UP),
        (200, r#"{"plan":[{"type":"free","credits":0},{"type":"payAsYouGo","credits":9}]}"#, WORKS),
        (200, r#"{"plan":[{"type":"sms","credits":0}]}"#, WORKS),
        (401, r#"{"code":"unauthorized","message":"Key not found"}"#, NOT_SET_UP),
        (403, r#"{"code":"permission_denied","message":"no"}"#, UNCLEAR),
        (403, r#"{"message":"Access denied for resource \"account\"."}"#, UNCLEAR),
    ];
    assert_checks(&brevo::SUBJECT, "GET /v3/account", &answers).await;
}

#[tokio::test]
async fn a_gateway_that_does_not_know_checks_is_not_taken_for_broken() {
    let answers = [
        (200, "{}", WORKS),
        (202, r#"{"id":"gw-1"}"#, WORKS),
        (400, r#"{"error":{"code":"NO_RECIPIENTS"}}"#, WORKS),
        (403, r#"{"error":{"class":"misconfigured","scope":"sender_domain"}}"#, WORKS),
        (422, r#"{"detail":[{"type":"too_short"}]}"#, UNCLEAR),
        (200, r#"{"success":false}"#, UNCLEAR),
        (403, "sender not allowed", UNCLEAR),
        (500, "index out of range", UNCLEAR),
        (502, r#"{"error":{"detail":"554 no valid recipients"}}"#, UNCLEAR),
        (500, r#"{"error":{"class":"unavailable"}}"#, DOWN),
        (503, "the email sender is down", DOWN),
        (401, "", NOT_SET_UP),
        (403, "", REFUSED),
        (404, "", REFUSED),
    ];
    assert_checks(&gateway::SUBJECT, "POST /", &answers).await;
}

#[tokio::test]
async fn a_gateway_that_closes_the_connection_is_broken_only_if_it_answers_nothing() {
    let closes = Behaviour::AnswerAndClose(String::new());
    for (next, expected) in [(Behaviour::Answer(response(405, "", "")), UNCLEAR), (closes.clone(), DOWN)] {
        let mut peer = HttpPeer::start(&[closes.clone(), next]).await.scripting_checks();
        assert_eq!(summary(&build(&(gateway::SUBJECT.settings)(&Way::to(&peer.base()))).check().await), expected);
        let request = peer.request().await;
        let json = request.json();
        assert_eq!(["recipients", "to", "cc", "bcc"].map(|list| &json[list]), [&json!([]); 4]);
        assert_eq!(request.header("idempotency-key"), json["message_id"].as_str());
        assert_eq!(request.header("postrider-check"), Some("true"));
        assert_eq!(peer.request().await.line, "GET / HTTP/1.1");
    }
}

#[tokio::test]
async fn the_test_gateway_answers_checks_by_its_token_and_fault_and_keeps_nothing() {
    let table = [
        (KEY, Fault::None, WORKS),
        (KEY, Fault::Hold, WORKS),
        (KEY, Fault::Status { code: 503, retry_after: None }, DOWN),
        ("another", Fault::None, NOT_SET_UP),
    ];
    for (token, fault, expected) in table {
        let options = HttpOptions { token: Some(token.to_owned()), ..HttpOptions::default() };
        let server = HttpServer::start(options).await.unwrap();
        server.set_fault(fault).unwrap();
        assert_eq!(summary(&build(&(gateway::SUBJECT.settings)(&Way::to(&server.url()))).check().await), expected);
        assert_eq!(server.inbox().count(), 0);
    }
}
