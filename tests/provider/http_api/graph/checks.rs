//! Checks of an application that may only send.

use postrider_email::delivery::Check;
use postrider_test_support::{
    checks::{detail, steps},
    providers::{
        JSON, Way,
        graph::{SUBJECT, account, refusal},
    },
    token_server::MAILBOX,
};
use serde_json::json;

use super::{DENIED, issued, jwt, permitted};
use crate::http_api::{Behaviour, HttpPeer, build, health, response, send_request, summary, to_one};

fn in_short(check: &Check) -> String {
    format!("{} / {}", steps(check).trim_start_matches("token, connection, login "), health(check.signal))
}

#[tokio::test]
async fn a_missing_permission_is_found_as_far_as_it_can_be_known() {
    let no_recipients = refusal(400, "ErrorInvalidRecipients", "It contains no recipients.");
    let (unknown, denied) = (refusal(404, "ErrorInvalidUser", "Invalid."), refusal(403, "ErrorAccessDenied", DENIED));
    let (permitted, unlisted) = (permitted(), jwt(&json!({"aud": "https://graph.microsoft.com"})));
    for (mailbox, token, answer, expected, text) in [
        (Some(MAILBOX), &*unlisted, &no_recipients, "passed / healthy", "may use the mailbox"),
        (Some(MAILBOX), &unlisted, &denied, "failed / misconfigured", DENIED),
        (Some(MAILBOX), &permitted, &unknown, "failed / misconfigured", "404 ErrorInvalidUser"),
        (None, &permitted, &unknown, "passed / healthy", "has the permission Mail.Send"),
        (None, &permitted, &denied, "passed / healthy", "has the permission Mail.Send"),
        (None, "opaque", &unknown, "passed / healthy", "accepted"),
        (None, &unlisted, &unknown, "inconclusive / neutral", "does not list the permission Mail.Send"),
        (None, "opaque", &denied, "inconclusive / neutral", "Mail.Send may be missing"),
    ] {
        let entra = HttpPeer::start(&[issued(token)]).await;
        let mut graph = HttpPeer::start(&[Behaviour::Answer(answer.clone())]).await.scripting_checks();
        let check = build(&account(&Way::to(&graph.base()), &entra.base(), mailbox, None)).check().await;
        assert!(in_short(&check) == expected && detail(&check).contains(text), "{mailbox:?} {answer}: {check:?}");
        let path = format!("POST /v1.0/users/{}/sendMail HTTP/1.1", mailbox.unwrap_or("check@postrider.invalid"));
        assert_eq!(graph.request().await.line, path);
    }
}

#[tokio::test]
async fn an_expired_secret_is_found_while_the_last_token_still_sends() {
    let expired = json!({"error": "invalid_client", "error_description": "AADSTS7000222: The keys are expired."});
    let entra = HttpPeer::start(&[issued("one"), Behaviour::Answer(response(401, JSON, &expired.to_string()))]).await;
    let graph = HttpPeer::start(&[Behaviour::Answer((SUBJECT.accept)())]).await;
    let settings = account(&Way::to(&graph.base()), &entra.base(), None, None);
    let running = build(&settings);
    assert_eq!(in_short(&running.check().await), "passed / healthy");
    let check = running.check().await;
    assert_eq!(in_short(&check), "token failed / neutral");
    assert_eq!(detail(&check), "the token server refused the client secret, invalid_client AADSTS7000222");
    assert_eq!(summary(&running.send(send_request(to_one(), &[0])).await), "ACCEPTED RECIPIENT 202 / healthy");

    let restarted = build(&settings);
    assert_eq!(in_short(&restarted.check().await), "token failed / misconfigured");
    let outcome = restarted.send(send_request(to_one(), &[0])).await;
    assert_eq!(summary(&outcome), "MISCONFIGURED ACCOUNT credentials / misconfigured");
}
