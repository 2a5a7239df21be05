//! Refusals that users of the providers have published, each given to its adapter over HTTP or SMTP.
//!
//! The folder `real_replies` has one file for each kind. Names, addresses and IDs in the replies are replaced: the email
//! is from `shop@example.com` to `user@example.net`. The meanings and the expected values are model-labelled, from the
//! source and the provider's documentation. Each entry has these fields:
//!
//! | field | meaning |
//! | --- | --- |
//! | `status`, `headers`, `body` | the response of an API |
//! | `relay`, `step`, `reply` | the reply of a relay, and the command that it answers (`.` is the end of the content) |
//! | `step` of Graph | `token` for a response of the token server |
//! | `source` | where the reply is quoted |
//! | `exact` | `false` if a part of its shape is inferred; `note` says which |
//! | `means` | what was wrong |
//! | `expected` | the class and scope of the outcome, and the signal about the provider |
//! | `cause` | what operators are told, if the account or the sender is not set up |

use std::{collections::BTreeMap, path::Path};

use postrider_config as config;
use postrider_email::{
    delivery::{Outcome, OutcomeClass},
    message::Message,
};
use postrider_provider::{Provider, SendRequest};
use postrider_test_support::{
    providers::{Way, graph, subject::SUBJECTS},
    smtp_peer::{Script, SmtpPeer, say},
    specimen::mailbox,
};
use serde::Deserialize;
use serde_json::Value;

use super::{Behaviour, HttpPeer, build, health, response, send_request, to_one};
use crate::smtp;

const KINDS: [&str; 8] = ["brevo", "graph", "mailgun", "postmark", "resend", "sendgrid", "ses", "smtp"];

#[derive(Clone, Deserialize)]
struct RealReply {
    #[serde(default)]
    status: u16,
    #[serde(default)]
    headers: BTreeMap<String, String>,
    #[serde(alias = "reply")]
    body: String,
    step: Option<String>,
    source: String,
    expected: String,
    cause: Option<String>,
}

fn replies(kind: &str) -> Vec<RealReply> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/provider/http_api/real_replies");
    let replies: Vec<RealReply> =
        serde_json::from_slice(&std::fs::read(folder.join(format!("{kind}.json"))).unwrap()).unwrap();
    assert!(replies.len() >= 10, "{kind} has too few replies");
    replies
}

fn request() -> SendRequest {
    let mut message: Message = to_one();
    message.email.from = mailbox(None, "shop@example.com");
    message.email.to = vec![mailbox(None, "user@example.net")];
    send_request(message, &[0])
}

async fn outcome_by_smtp(reply: &RealReply) -> Outcome {
    let step = ["AUTH", "MAIL", "RCPT", "DATA", "."].into_iter().find(|step| reply.step.as_deref() == Some(step));
    let relay = SmtpPeer::start([Script::default().on(step.unwrap(), say(&reply.body))]).await;
    let settings = config::SmtpProvider { username: Some("login".to_owned()), ..smtp::settings(relay.address) };
    smtp::provider(&settings).send(request()).await
}

async fn outcome_by_http(kind: &str, reply: &RealReply) -> Outcome {
    let headers: String = reply.headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
    let peer = HttpPeer::start(&[Behaviour::Answer(response(reply.status, &headers, &reply.body))]).await;
    let way = Way::to(&peer.base());
    let settings = match reply.step.as_deref() {
        Some("token") => graph::account(&way, &peer.base(), None, None),
        _ => (SUBJECTS.iter().find(|subject| subject.kind == kind).unwrap().settings)(&way),
    };
    build(&settings).send(request()).await
}

/// Describes how the adapter misreads the reply; `None` if it reads it right.
async fn misreading(kind: &str, reply: &RealReply) -> Option<String> {
    let outcome = if kind == "smtp" { outcome_by_smtp(reply).await } else { outcome_by_http(kind, reply).await };
    let verdict = &outcome.verdicts[0].1;
    let found = format!("{} {} / {}", verdict.class.as_str(), verdict.scope.as_str(), health(outcome.signal));
    let cause = outcome.health_cause().filter(|_| verdict.class == OutcomeClass::Misconfigured);
    let found = (found.as_str(), cause.as_ref().map(|cause| cause.as_str()));
    let expected = (reply.expected.as_str(), reply.cause.as_deref());
    let RealReply { body, source, .. } = reply;
    (found != expected).then(|| format!("{kind}: {body:?}\n  {source}\n  expected {expected:?}\n  found    {found:?}"))
}

#[tokio::test]
async fn each_real_reply_has_its_outcome() {
    let mut wrong = Vec::new();
    for kind in KINDS {
        for reply in replies(kind) {
            wrong.extend(misreading(kind, &reply).await);
        }
    }
    assert!(wrong.is_empty(), "{} are misread:\n{}", wrong.len(), wrong.join("\n"));
}

/// Resend and Brevo leave out the name or code of some errors. SendGrid may leave out `help`, and a `field` that is null.
#[tokio::test]
async fn a_real_reply_means_the_same_without_its_optional_fields() {
    let mut wrong = Vec::new();
    for (kind, object, fields) in [
        ("resend", "", &["name", "statusCode"][..]),
        ("brevo", "", &["code"]),
        ("sendgrid", "/errors/0", &["help"]),
        ("graph", "/error", &["innerError"]),
    ] {
        for reply in replies(kind) {
            let mut json: Value = serde_json::from_str(&reply.body).unwrap_or_default();
            let Some(error) = json.pointer_mut(object).and_then(Value::as_object_mut) else { continue };
            error.retain(|name, value| !value.is_null() && !fields.contains(&name.as_str()));
            wrong.extend(misreading(kind, &RealReply { body: json.to_string(), ..reply }).await);
        }
    }
    assert!(wrong.is_empty(), "{} are misread:\n{}", wrong.len(), wrong.join("\n"));
}
