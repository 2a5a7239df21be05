//! The mappings in `deploy/gateway`. Every test uses the settings that the comment of the mapping shows.

pub mod azure;
pub mod cloudflare;
mod mailersend;
mod mailjet;
mod mandrill;
pub mod smtp2go;

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_email::message::Message;
use postrider_test_base::generated;
use postrider_test_support::{
    checks::steps,
    providers::{
        JSON, Way,
        mappings::{self, email_in},
        subject::Subject,
    },
    specimen::{attachment, mailbox},
};
use proptest::{collection::vec, prelude::*, sample::select};
use serde_json::Value;
use tokio::runtime::Runtime;

use super::{Behaviour, HttpPeer, Received, build, carried_by_all, health, response, send_request, to_one};

/// An email with every kind of recipient, a small file and an image.
fn with_every_field() -> Message {
    let mut message = carried_by_all();
    let email = &mut message.email;
    (email.subject, email.text, email.html) = ("Invoice".to_owned(), Some("Hi".to_owned()), Some("<p>Hi".to_owned()));
    email.attachments = vec![
        attachment("a.pdf", "application/pdf", None, b"PDF".to_vec()),
        attachment("b.png", "image/png", Some("logo"), b"PNG".to_vec()),
    ];
    message
}

/// Checks what each response to a check means, and returns the last request.
async fn assert_checks(subject: &Subject, answers: &[(u16, &str, &str)]) -> Received {
    let mut last = None;
    for (status, body, expected) in answers {
        let mut peer = HttpPeer::start(&[Behaviour::Answer(response(*status, JSON, body))]).await.scripting_checks();
        let check = build(&(subject.settings)(&Way::to(&peer.base()))).check().await;
        let found = format!("{} / {}", steps(&check).trim_start_matches("connection, login "), health(check.signal));
        assert_eq!(found, *expected, "{status} {body}");
        last = Some(peer.request().await);
    }
    last.unwrap()
}

/// Texts that mean something in jq, in JSON or to a provider's templates.
const SYNTAX: &[&str] =
    &["\\(.subject)", "$token", "\"", "\\", "\\u0041", "null", "[]", "{}", "*|A|*", "\u{2028}", "\u{feff}", "😀", " "];

fn line() -> impl Strategy<Value = String> {
    vec(prop_oneof!["\\PC{1,8}", select(SYNTAX).prop_map(str::to_owned)], 1..5).prop_map(|pieces| pieces.concat())
}

fn body() -> impl Strategy<Value = String> {
    vec(prop_oneof![line(), "[\\x00-\\x1f\\x7f]", "(?s).{1,20}"], 1..8).prop_map(|pieces| pieces.concat())
}

#[test]
#[ignore = "slow"]
fn fuzzed_texts_and_files_arrive_unchanged() {
    // Where a request has the subject, the text, the HTML, two names, and the name and content of a file.
    let table = [
        (
            &mappings::mailjet::SUBJECT,
            "Subject TextPart HTMLPart From/Name To/0/Name",
            "Attachments",
            "Filename Base64Content",
        ),
        (&mappings::mandrill::SUBJECT, "subject text html from_name to/0/name", "attachments", "name content"),
        (&cloudflare::SUBJECT, "subject text html from/name to/0/name", "attachments", "filename content"),
        (&mappings::mailersend::SUBJECT, "subject text html from/name to/0/name", "attachments", "filename content"),
    ];
    let runtime = Runtime::new().unwrap();
    let _entered = runtime.enter();
    for (subject, fields, files, file_fields) in table {
        let peer = std::cell::RefCell::new(runtime.block_on(HttpPeer::start(&[Behaviour::Answer((subject.accept)())])));
        let account = build(&(subject.settings)(&Way::to(&peer.borrow().base())));
        let cases = ((line(), body(), body(), line(), line()), vec((line(), vec(any::<u8>(), 1..200)), 0..3));
        generated::check(25, cases, |((title, text, html, sender, recipient), attached)| {
            let mut message = to_one();
            let email = &mut message.email;
            (email.subject, email.text, email.html) = (title.clone(), Some(text.clone()), Some(html.clone()));
            email.from = mailbox(Some(&sender), "billing@shop.example");
            email.to = vec![mailbox(Some(&recipient), "anna@example.com")];
            for (name, content) in &attached {
                email.attachments.push(attachment(name, "application/pdf", None, content.clone()));
            }
            let outcome = runtime.block_on(account.send(send_request(message, &[0])));
            prop_assert!(outcome.provider_message_id.is_some(), "{}: {:?}", subject.kind, outcome);

            let json = email_in(subject.kind, &runtime.block_on(peer.borrow_mut().request()));
            prop_assert_eq!(texts_at(&json, fields), [title, text, html, sender, recipient], "{}", subject.kind);
            let found = json[files].as_array().into_iter().flatten().map(|file| texts_at(file, file_fields));
            let expected = attached.into_iter().map(|(name, content)| vec![name, BASE64_STANDARD.encode(content)]);
            prop_assert_eq!(found.collect::<Vec<_>>(), expected.collect::<Vec<_>>(), "{}", subject.kind);
            Ok(())
        });
    }
}

/// The texts at these paths, which are separated by spaces.
fn texts_at(json: &Value, paths: &str) -> Vec<String> {
    let text_at = |path| json.pointer(&format!("/{path}")).and_then(Value::as_str).unwrap_or_default().to_owned();
    paths.split(' ').map(text_at).collect()
}
