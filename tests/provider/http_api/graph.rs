//! The adapter for Microsoft Graph: its requests and tokens, and the outcomes of responses.

mod checks;
mod service;

use std::time::Duration;

use base64::{
    Engine,
    prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD},
};
use mail_parser::{AddressList, MessageParser};
use postrider_email::message::mime;
use postrider_test_support::{
    providers::{
        JSON, Way,
        graph::{SHARED_TOKEN_URL, SUBJECT, account, error, refusal},
    },
    specimen::mailbox,
    token_server::{MAILBOX, SCOPE},
};
use serde_json::{Value, json};

use super::{
    Behaviour, HttpPeer, Received, build, carried_by_all, response, send_request, sent, summary, to_one,
    verdicts::assert_verdicts_for,
};

const DENIED: &str = "Access is denied. Check credentials and try again.";
const BY_POLICY: &str =
    "Access to OData is disabled: [RAOP] : Blocked by tenant configured AppOnly AccessPolicy settings.";

fn issued(token: &str) -> Behaviour {
    let body = json!({"token_type": "Bearer", "expires_in": 3599, "access_token": token});
    Behaviour::Answer(response(200, JSON, &body.to_string()))
}

/// A token in the form of Entra ID, with these claims.
fn jwt(claims: &Value) -> String {
    format!("e30.{}.c2ln", BASE64_URL_SAFE_NO_PAD.encode(claims.to_string()))
}

fn permitted() -> String {
    jwt(&json!({"roles": ["Mail.Send"]}))
}

/// The addresses in To, Cc and Bcc of the email in a request.
fn recipients(request: &Received) -> [String; 3] {
    let bytes = BASE64_STANDARD.decode(&request.body).unwrap();
    let email = MessageParser::new().parse(&bytes).unwrap();
    let addresses =
        |list: AddressList<'_>| list.mailboxes().filter_map(|one| one.address()).collect::<Vec<_>>().join(" ");
    [email.to(), email.cc(), email.bcc()].map(|list| list.map(addresses).unwrap_or_default())
}

#[tokio::test]
async fn an_email_is_posted_as_mime_in_base64_with_its_blind_copies() {
    let message = carried_by_all();
    let (request, outcome) = sent(&SUBJECT, message.clone()).await;
    assert_eq!(request.line, "POST /v1.0/users/billing@shop.example/sendMail HTTP/1.1");
    assert_eq!((request.header("content-type"), outcome.provider_message_id), (Some("text/plain"), None));
    let posted = String::from_utf8(BASE64_STANDARD.decode(&request.body).unwrap()).unwrap();
    let (before, after) = posted.split_once("Bcc: archive@shop.example\r\n").unwrap();
    assert!([before, after].concat().as_bytes() == mime::render(&message).unwrap(), "the rest is as over SMTP");
}

#[tokio::test]
async fn each_recipient_stays_in_its_list_if_others_are_left_out() {
    let mut graph = HttpPeer::start(&[Behaviour::Answer((SUBJECT.accept)())]).await;
    let account = build(&(SUBJECT.settings)(&Way::to(&graph.base())));
    for (offered, expected) in [
        (&[3, 1][..], ["boris@example.com", "", "archive@shop.example"]),
        (&[2], ["", "vera@example.com", ""]),
        (&[3], ["", "", "archive@shop.example"]),
    ] {
        account.send(send_request(carried_by_all(), offered)).await;
        assert_eq!(recipients(&graph.request().await), expected);
    }
}

#[tokio::test]
async fn the_mailbox_is_one_escaped_segment_below_the_url() {
    let mut graph = HttpPeer::start(&[Behaviour::Answer((SUBJECT.accept)())]).await;
    for (base, sender, setting, path) in [
        ("", "a+b/c?d#e%f'@shop.example", None, "/v1.0/users/a%2Bb%2Fc%3Fd%23e%25f%27@shop.example"),
        ("/proxy/", "news@shop.example", Some(MAILBOX), "/proxy/v1.0/users/billing@shop.example"),
        ("/v1.0", "news@shop.example", None, "/v1.0/users/news@shop.example"),
    ] {
        let way = Way::to(&format!("{}{base}", graph.base()));
        let mut message = to_one();
        message.email.from = mailbox(None, sender);
        build(&account(&way, &SHARED_TOKEN_URL, setting, Some(SCOPE))).send(send_request(message, &[0])).await;
        assert_eq!(graph.request().await.line, format!("POST {path}/sendMail HTTP/1.1"));
    }
}

#[tokio::test]
async fn a_token_is_for_the_cloud_of_the_url_is_shared_and_is_replaced_once_if_it_is_refused() {
    let [accepts, refuses] = [SUBJECT.accept, SUBJECT.bad_credentials].map(|answer| Behaviour::Answer(answer()));
    let mut entra = HttpPeer::start(&["one", "two", "three"].map(issued)).await;
    let mut graph = HttpPeer::start(&[accepts.clone(), refuses.clone(), accepts, refuses]).await;
    let account = build(&account(&Way::to(&graph.base()), &entra.base(), None, None));
    let accepted = "ACCEPTED RECIPIENT 202 / healthy";
    for (tokens, expected) in [
        (&["one"][..], accepted),
        (&["one", "two"], accepted),
        (&["two", "three"], "MISCONFIGURED ACCOUNT 401 InvalidAuthenticationToken / misconfigured"),
    ] {
        assert_eq!(summary(&account.send(send_request(to_one(), &[0])).await), expected);
        for token in tokens {
            assert_eq!(graph.request().await.header("authorization"), Some(&*format!("Bearer {token}")));
        }
        assert!(graph.is_quiet());
    }
    let form = entra.request().await.body;
    let scope = url::form_urlencoded::parse(&form).find(|(name, _)| name == "scope").unwrap().1;
    assert_eq!(scope, format!("{}/.default", graph.base()));
}

#[tokio::test]
async fn a_silent_token_server_uses_up_the_failover_timeout() {
    let (entra, mut graph) = (HttpPeer::start(&[Behaviour::Silent]).await, HttpPeer::start(&[Behaviour::Silent]).await);
    let mut request = send_request(to_one(), &[0]);
    request.failover_timeouts.before_content = Some(Duration::from_millis(100));
    let outcome = build(&account(&Way::to(&graph.base()), &entra.base(), None, None)).send(request).await;
    assert_eq!(summary(&outcome), "UNAVAILABLE PROVIDER credentials / failing");
    assert_eq!(outcome.cause.unwrap().as_str(), "no token in time");
    assert!(graph.is_quiet());
}

/// The class and scope of the outcome for a refusal, and the signal.
async fn meaning(token: &str, mailbox: Option<&str>, (status, code, text): (u16, &str, &str)) -> String {
    let entra = HttpPeer::start(&[issued(token)]).await;
    let graph = HttpPeer::start(&[Behaviour::Answer(refusal(status, code, text))]).await;
    let account = build(&account(&Way::to(&graph.base()), &entra.base(), mailbox, None));
    summary(&account.send(send_request(to_one(), &[0])).await).replace(&format!(" {status} {code}"), "")
}

#[tokio::test]
async fn a_problem_of_a_mailbox_stops_the_provider_only_if_that_mailbox_sends_all_emails() {
    const UNFIT: &str = "UNFIT_HERE MESSAGE_AT_PROVIDER / healthy";
    const LATER: &str = "UNAVAILABLE MESSAGE_AT_PROVIDER / healthy";
    const NOT_SET_UP: &str = "MISCONFIGURED ACCOUNT / misconfigured";
    const UNCLEAR: &str = "MISCONFIGURED ACCOUNT / Refusing";
    const USED_UP: &str = "QUOTA_USED_UP ACCOUNT / cooldown";
    const THROTTLED: &str = "THROTTLED PROVIDER / cooldown";
    for (refusal, of_sender, of_all) in [
        ((404, "ErrorInvalidUser", "The requested user 'billing@shop.example' is invalid."), UNFIT, NOT_SET_UP),
        ((404, "MailboxNotEnabledForRESTAPI", "The mailbox is inactive."), UNFIT, NOT_SET_UP),
        ((403, "ErrorAccountDisabled", "The account is disabled."), UNFIT, NOT_SET_UP),
        ((403, "ErrorAccessDenied", DENIED), UNFIT, NOT_SET_UP),
        ((403, "ErrorSendAsDenied", "The user account does not have the right to send mail."), UNFIT, UNFIT),
        ((403, "ErrorExceededMessageLimit", "Daily Message/Recipient limit exceeded."), LATER, USED_UP),
        ((423, "resourceLocked", "The resource is locked."), UNFIT, NOT_SET_UP),
        ((507, "quotaLimitReached", "No space is left."), LATER, USED_UP),
        ((400, "ErrorMessageSizeExceeded", "The message exceeds the maximum supported size."), UNFIT, UNFIT),
        ((400, "ErrorInvalidRecipients", "A message can't be sent because it contains no recipients."), UNFIT, UNFIT),
        ((509, "activityLimitReached", "Throttled."), THROTTLED, THROTTLED),
        ((403, "Authorization_RequestDenied", "Insufficient privileges."), UNCLEAR, UNCLEAR),
    ] {
        assert_eq!(meaning(&permitted(), None, refusal).await, of_sender, "{refusal:?}");
        assert_eq!(meaning(&permitted(), Some(MAILBOX), refusal).await, of_all, "{refusal:?}");
    }
    for (token, text, expected) in [
        (jwt(&json!({"roles": ["User.Read.All"]})), DENIED, "MISCONFIGURED ACCOUNT / Refusing"),
        (jwt(&json!({"scp": "User.Read Mail.Send"})), DENIED, UNFIT),
        ("opaque".to_owned(), DENIED, "MISCONFIGURED ACCOUNT / Refusing"),
        ("opaque".to_owned(), BY_POLICY, UNFIT),
    ] {
        assert_eq!(meaning(&token, None, (403, "ErrorAccessDenied", text)).await, expected, "{token} {text}");
    }
}

#[tokio::test]
async fn a_recipient_that_is_named_is_rejected_and_only_202_is_an_acceptance() {
    let text = "At least one recipient is not valid., Recipient 'vera@example.com' is not resolved.";
    let unknown = format!("{} / failing", ["OUTCOME_UNKNOWN"; 4].join(" "));
    let rows = [
        (
            400,
            JSON,
            &*error("ErrorInvalidRecipients", text),
            "UNFIT_HERE UNFIT_HERE RECIPIENT_REJECTED UNFIT_HERE / healthy",
        ),
        (200, "", "", &unknown),
    ];
    assert_verdicts_for(&SUBJECT, &carried_by_all(), &rows).await;
}
