//! Refusals that quote an email or its receiver, from a relay and from every HTTP API. Anybody can choose those words,
//! so they never count against the provider.

use std::sync::{Arc, Mutex};

use axum::{Router, body::Bytes, http::StatusCode};
use postrider_email::{
    delivery::ProviderSignal,
    message::{EmailAddress, Mailbox},
};
use postrider_provider::Provider;
use postrider_test_base::generated;
use postrider_test_support::{
    providers::{Way, subject::SUBJECTS},
    smtp_peer::{Script, SmtpPeer},
    specimen::send_request,
};
use proptest::{collection::vec, prelude::*, sample::select};
use serde_json::json;
use tokio::{net::TcpListener, runtime::Runtime};

use super::{build, to_one};

/// Words with which providers report a fault of our account, quota, rate or sender domain.
const PHRASES: &[&str] = &[
    "smtp relay limit",
    "The sending account is disabled",
    "Sender address rejected:",
    "Client host rejected:",
    "daily message quota",
    "maximum sending rate",
    "too many connections",
    "relay access denied",
    "server error",
    "sender identity",
    "domain not found",
    "domain is not verified",
    "not allowed to send",
    "not authorized to send emails from",
    "identities failed the check shop.example",
    "activate your",
    "testing emails",
    "temporary",
    "throttled",
    "spamhaus",
    "spf",
    "quota",
    "credit",
    "limit",
    "sender",
    "'From'",
    "said:",
    "550",
];

const SEPARATORS: &[&str] = &[" ", " ", "> ", " <", "\"", "\\", "@", "  ", ": ", "."];

/// Refusals of a recipient, with the signal that each must give.
const SMTP_REPLIES: &[(&str, ProviderSignal)] = &[
    ("550 5.1.1 <ADDRESS>: Recipient address rejected: User unknown", ProviderSignal::Healthy),
    ("554 5.7.1 <ADDRESS>: no", ProviderSignal::Healthy),
    ("554 5.7.1 <LOCAL@DOMAIN>: no", ProviderSignal::Healthy),
    ("550 ADDRESS is not known here", ProviderSignal::Healthy),
    ("550 5.7.1 user LOCAL is not known here", ProviderSignal::Healthy),
    ("550 5.4.4 no MX for DOMAIN", ProviderSignal::Healthy),
    ("550 5.4.4 no address for HOST", ProviderSignal::Healthy),
    ("550 5.2.1 WORDS", ProviderSignal::Healthy),
    ("450 4.2.2 <ADDRESS>: WORDS", ProviderSignal::Healthy),
    ("550 5.7.1 ADDRESS: host HOST[192.0.2.1] said: 550 WORDS", ProviderSignal::Healthy),
    ("451-Callout verification failed:\r\n451 451 WORDS", ProviderSignal::Healthy),
    ("550 5.7.501 <ADDRESS>: Access denied", ProviderSignal::Misconfigured),
    ("550 5.7.60 <ADDRESS>: Access denied", ProviderSignal::MisconfiguredForSenderDomain),
    ("451 <ADDRESS>: Out of credits", ProviderSignal::Cooldown { retry_after: None }),
];

const API_TEXTS: &[&str] = &[
    "Illegal address 'ADDRESS'",
    "LOCAL@DOMAIN is not valid",
    "Illegal local part LOCAL",
    "no MX for DOMAIN",
    "Illegal name \"NAME\"",
    "ADDRESS has bounced before: 550 5.7.1 WORDS",
];

/// What a stranger chooses.
#[derive(Clone, Debug)]
struct Stranger {
    /// The local part, without quotation marks.
    local: String,
    domain: String,
    name: String,
    /// The name of the receiving server.
    host: String,
    /// The text of the receiving server's reply.
    words: String,
}

impl Stranger {
    fn harmless() -> Self {
        let [local, domain, name, host, words] = ["ada", "example.net", "Ada", "mx.example.net", "no"].map(Into::into);
        Self { local, domain, name, host, words }
    }

    fn address(&self) -> Option<EmailAddress> {
        let local = self.local.replace('\\', "\\\\").replace('"', "\\\"");
        EmailAddress::parse(&format!("\"{local}\"@{}", self.domain)).ok()
    }

    fn quoted_in(&self, text: &str) -> String {
        text.replace("ADDRESS", self.address().unwrap().as_str())
            .replace("LOCAL", &self.local)
            .replace("DOMAIN", &self.domain)
            .replace("NAME", &self.name)
            .replace("HOST", &self.host)
            .replace("WORDS", &self.words)
    }

    /// Sends an email to the stranger. Both signals that leave the provider in use are returned as `Healthy`.
    async fn signal_of(&self, provider: &dyn Provider) -> ProviderSignal {
        let mut message = to_one();
        message.email.to = vec![Mailbox { name: Some(self.name.clone()), address: self.address().unwrap() }];
        match provider.send(send_request(message, &[0])).await.signal {
            ProviderSignal::Neutral => ProviderSignal::Healthy,
            signal => signal,
        }
    }
}

fn words() -> impl Strategy<Value = String> {
    let pieces = vec((select(SEPARATORS), select(PHRASES)), 1..4);
    (pieces, select(&["", "<", ">"][..])).prop_map(|(pieces, end)| {
        let text: String = pieces.into_iter().flat_map(|(separator, phrase)| [separator, phrase]).collect();
        format!("{}{end}", text.trim_start())
    })
}

fn host() -> impl Strategy<Value = String> {
    (select(PHRASES), select(&["", "-", "."][..]), select(&["", "arms"][..])).prop_map(|(phrase, joint, end)| {
        let words: Vec<&str> = phrase.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
        format!("{}{end}.example", words.join(joint).to_lowercase())
    })
}

fn strangers() -> impl Strategy<Value = Stranger> {
    (words(), host(), words(), host(), words())
        .prop_map(|(local, domain, name, host, words)| Stranger { local, domain, name, host, words })
        .prop_map(|stranger| match stranger.address() {
            Some(_) => stranger,
            None => Stranger { local: "ada".to_owned(), ..stranger },
        })
}

/// Any text in Latin-1, which the scripted relay can write.
const ANY_TEXT: &str = "[ -~¡-ÿ]{0,40}";

#[test]
#[ignore = "slow"]
fn no_fuzzed_text_of_a_stranger_changes_what_a_relay_says_about_itself() {
    let runtime = Runtime::new().unwrap();
    let _entered = runtime.enter();
    let reply = Arc::new(Mutex::new(String::new()));
    let current = reply.clone();
    let script =
        Script::default().answering(move |line| line.starts_with("RCPT").then(|| current.lock().unwrap().clone()));
    let peer = runtime.block_on(SmtpPeer::start(vec![script; 1_000]));
    let relay = crate::smtp::provider(&crate::smtp::settings(peer.address));

    generated::check(100, (strangers(), select(SMTP_REPLIES), ANY_TEXT), |(stranger, (text, expected), noise)| {
        let text = stranger.quoted_in(text);
        reply.lock().unwrap().clone_from(&text);
        prop_assert_eq!(runtime.block_on(stranger.signal_of(&relay)), expected, "{}", text);

        // Any other text must only be read without a panic.
        *reply.lock().unwrap() = format!("550 {noise}{}{noise}", stranger.words);
        runtime.block_on(stranger.signal_of(&relay));
        Ok(())
    });
}

/// An error in the formats of all providers together, with each one's code for a bad request.
fn error_body(text: &str) -> String {
    let body = json!({
        "message": text, "name": "validation_error", "code": "invalid_parameter", "__type": "BadRequestException",
        "Message": text, "ErrorCode": 300,
        "errors": [{"message": text}],
        "error": {"message": text, "code": "ErrorInvalidRequest"},
    });
    body.to_string()
}

#[test]
#[ignore = "slow"]
fn no_fuzzed_text_of_a_stranger_changes_what_an_api_says_about_itself() {
    let runtime = Runtime::new().unwrap();
    let _entered = runtime.enter();
    let answer = Arc::new(Mutex::new((StatusCode::OK, String::new())));
    let current = answer.clone();
    let router = Router::new().fallback(move |_: Bytes| std::future::ready(current.lock().unwrap().clone()));
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
    let way = Way::to(&format!("http://{}", listener.local_addr().unwrap()));
    runtime.spawn(async { axum::serve(listener, router).await });
    let accounts: Vec<_> = SUBJECTS.iter().map(|subject| (subject.kind, build(&(subject.settings)(&way)))).collect();

    let statuses = select(vec![StatusCode::BAD_REQUEST, StatusCode::FORBIDDEN, StatusCode::UNPROCESSABLE_ENTITY]);
    let cases = (strangers(), 0..accounts.len(), statuses, select(API_TEXTS), any::<bool>(), "\\PC{0,40}");
    generated::check(100, cases, |(stranger, account, status, text, is_json, noise)| {
        let (kind, account) = &accounts[account];
        let signal_of = |stranger: &Stranger, text: &str| {
            // The provider quotes the name as it has got it.
            let name = stranger.name.chars().take(if *kind == "brevo" { 70 } else { usize::MAX }).collect();
            let text = Stranger { name, ..stranger.clone() }.quoted_in(text);
            *answer.lock().unwrap() = (status, if is_json { error_body(&text) } else { text });
            runtime.block_on(stranger.signal_of(&**account))
        };
        let (usual, found) = (signal_of(&Stranger::harmless(), text), signal_of(&stranger, text));
        // A 403 without a known reason counts against the provider. A stranger may make it count less.
        let is_harmless = found == usual || found == ProviderSignal::Healthy;
        prop_assert!(is_harmless, "{}: {:?} for {}", kind, found, stranger.quoted_in(text));

        // Any other text must only be read without a panic.
        signal_of(&stranger, &format!("{noise}WORDS{noise}"));
        Ok(())
    });
}
