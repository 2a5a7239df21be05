//! The form in which each adapter sends a MIME email.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use memchr::memmem;
use postrider_email::{delivery::OutcomeClass, message::Requirement};
use postrider_provider::{MissingCapability, missing_for_all_providers};
use postrider_test_support::{
    http_peer::{Behaviour, HttpPeer, Received, response},
    original::{self, ENVELOPE, MESSAGE_ID, PDF, REQUIREMENTS, STRANGER},
    providers::{
        self, Way, gateway, graph, postmark, resend, sendgrid, ses,
        subject::{SUBJECTS, Subject},
    },
    specimen::send_request,
};
use serde_json::Value;

use super::damaged::{Damage, Specimen};
use crate::http_api::{build, mailgun, sent};

fn gets_original(subject: &Subject, requirement: Requirement) -> bool {
    match subject.kind {
        "mailgun" => requirement <= Requirement::EightBitBody,
        "ses" => requirement == Requirement::SevenBit,
        _ => false,
    }
}

/// Whether it gets the original with its subject in ASCII.
fn gets_encoded_subject(subject: &Subject, requirement: Requirement) -> bool {
    matches!(subject.kind, "mailgun" | "ses") && requirement == Requirement::Utf8Headers
}

/// The MIME in a request, for the providers that take it.
pub(super) fn mime(subject: &Subject, request: &Received) -> Option<Vec<u8>> {
    match subject.kind {
        "mailgun" => {
            const BEFORE: &[u8] = b"Content-Type: message/rfc822\r\n\r\n";
            let start = memmem::find(&request.body, BEFORE).unwrap() + BEFORE.len();
            let end = memmem::rfind(&request.body, b"\r\n--postrider-").unwrap();
            Some(request.body[start..end].to_vec())
        }
        "ses" => Some(BASE64_STANDARD.decode(request.json()["Content"]["Raw"]["Data"].as_str().unwrap()).unwrap()),
        "graph" => Some(BASE64_STANDARD.decode(&request.body).unwrap()),
        _ => None,
    }
}

/// The part of a request from which the provider takes the recipients.
pub(super) fn addressing(subject: &Subject, request: &Received) -> String {
    match subject.kind {
        "mailgun" => mailgun::of(&mailgun::fields(request), "to").join(" "),
        "ses" => request.json()["Destination"].to_string(),
        "http" => request.json()["recipients"].to_string(),
        _ => String::from_utf8(mime(subject, request).unwrap_or_else(|| request.body.clone())).unwrap(),
    }
}

/// All texts in the JSON, with LF as line end and none at the end.
pub(super) fn texts(json: &Value) -> Vec<String> {
    match json {
        Value::String(text) => vec![text.replace("\r\n", "\n").trim_end().to_owned()],
        Value::Array(items) => items.iter().flat_map(texts).collect(),
        Value::Object(fields) => fields.values().flat_map(texts).collect(),
        _ => Vec::new(),
    }
}

fn assert_fields(subject: &Subject, request: &Received, requirement: Requirement) {
    let found = texts(&request.json());
    let (text, pdf) = (original::text(requirement).replace("\r\n", "\n"), BASE64_STANDARD.encode(PDF));
    for part in [original::subject(requirement), &text, &original::html(requirement), "invoice.pdf", &pdf, "order-4711"]
    {
        assert!(found.iter().any(|text| text == part), "{} lacks {part:?}: {found:?}", subject.kind);
    }
    let keeps_message_id = !matches!(subject.kind, "resend" | "brevo") && !subject.is_mapped();
    assert_eq!(found.iter().any(|text| text == MESSAGE_ID), keeps_message_id, "{}", subject.kind);
}

#[tokio::test]
async fn a_provider_gets_the_original_if_it_can_carry_it_and_else_every_part() {
    for subject in SUBJECTS {
        for requirement in REQUIREMENTS {
            let message = original::message(requirement);
            let (request, _) = sent(subject, message.clone()).await;
            match mime(subject, &request) {
                mime if gets_original(subject, requirement) => {
                    assert_eq!(mime.unwrap(), message.email.original().unwrap().mime, "{}", subject.kind);
                }
                Some(mime) if gets_encoded_subject(subject, requirement) => {
                    original::assert_subject_encoded(&mime, &message)
                }
                Some(mime) if subject.kind != "graph" => {
                    original::assert_part_encoded(&mime, &message.id.to_string(), requirement)
                }
                Some(mime) => original::assert_converted(&mime, &message.id.to_string(), requirement),
                None => assert_fields(subject, &request, requirement),
            }
        }
    }
}

#[tokio::test]
async fn only_the_offered_recipients_of_the_envelope_get_it_and_events_can_name_its_message() {
    for subject in SUBJECTS {
        let mut peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
        let account = build(&(subject.settings)(&Way::to(&peer.base())));
        let message = original::message(Requirement::SevenBit);
        account.send(send_request(message.clone(), &[0, 2])).await;
        let request = peer.request().await;
        let addressing = addressing(subject, &request);
        let named = [ENVELOPE[0], ENVELOPE[1], ENVELOPE[2], STRANGER].map(|address| addressing.contains(address));
        assert_eq!(named, [true, false, true, false], "{}: {addressing}", subject.kind);

        let id = message.id.to_string();
        let has_id = match subject.kind {
            "mailgun" => mailgun::of(&mailgun::fields(&request), "v:postrider_id") == [id.as_str()],
            "graph" => addressing.starts_with(&format!("X-Postrider-Id: {id}\r\n")),
            _ => texts(&request.json()).iter().any(|text| text.ends_with(&id)),
        };
        // MailerSend has no field for it.
        assert_eq!(has_id, subject.kind != "mailersend", "{}", subject.kind);
    }
}

#[tokio::test]
async fn the_body_of_a_signed_email_is_sent_as_it_is_or_not_at_all() {
    for subject in SUBJECTS {
        let mut peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
        let account = build(&(subject.settings)(&Way::to(&peer.base())));
        for requirement in REQUIREMENTS {
            let message = original::message_of(original::signed(requirement).as_bytes(), requirement);
            let (_, verdict) = account.send(send_request(message.clone(), &[0])).await.verdicts.remove(0);
            if gets_original(subject, requirement) {
                assert_eq!(verdict.class, OutcomeClass::Accepted, "{}", subject.kind);
                assert_eq!(mime(subject, &peer.request().await).unwrap(), message.email.original().unwrap().mime);
            } else if gets_encoded_subject(subject, requirement) {
                original::assert_subject_encoded(&mime(subject, &peer.request().await).unwrap(), &message);
            } else {
                assert_eq!(verdict.class, OutcomeClass::Declined, "{}", subject.kind);
                assert!(verdict.detail.ends_with("cannot be converted: a part is signed"), "{}", verdict.detail);
                assert!(peer.is_quiet(), "{}", subject.kind);
            }
        }
    }
}

#[tokio::test]
async fn a_gateway_gets_the_date_of_the_client_a_valid_message_id_and_all_of_a_large_email() {
    let text = "A line of text.\r\n".repeat(20_000);
    let mime = format!("From: billing@shop.example\r\nMessage-ID: <1>\r\nDate: {}\r\n\r\n{text}", original::DATE);
    let message = original::message_of(mime.as_bytes(), Requirement::SevenBit);
    let json = sent(&gateway::SUBJECT, message.clone()).await.0.json();
    assert_eq!(json["internet_message_id"], format!("<{}@shop.example>", message.id));
    assert_eq!(json["date"], "2026-12-01T11:38:29Z");
    assert!(json["text"].as_str().unwrap().lines().eq(text.lines()));
}

#[tokio::test]
async fn an_acceptance_names_the_repairs_that_its_provider_needed() {
    let cron: Damage = |it| it.add("X-Cron-Env: <A=1>\nX-Cron-Env: <B=2>");
    let long: Damage = |it| it.set("Subject", "label ".repeat(200));
    let empty: Damage = |it| it.attach("Content-Type: text/csv; name=orders.csv\n");
    let table: [(&Subject, Damage, &str, &str); 12] = [
        (&sendgrid::SUBJECT, cron, "repeated headers joined or left out", r#""X-Cron-Env":"<A=1>, <B=2>""#),
        (&postmark::SUBJECT, cron, "", r#""Value":"<B=2>""#),
        (&postmark::SUBJECT, long, "subject cut", r#"label la""#),
        (&providers::mailgun::SUBJECT, long, "long header folded", "label\r\n label"),
        (&postmark::SUBJECT, empty, "line end added to an empty file", r#""Content":"Cg==""#),
        (&graph::SUBJECT, empty, "", "orders.csv"),
        (&resend::SUBJECT, |it| it.remove("Subject"), "subject added", r#""subject":"(no subject)""#),
        (&sendgrid::SUBJECT, |it| it.remove("Subject"), "subject added", r#""subject":"(no subject)""#),
        (&postmark::SUBJECT, |it| it.set("From", "root"), "From rewritten", r#""From":"shop@example.com""#),
        (&resend::SUBJECT, |it| it.set("Subject", "a\nb\nBcc: c@example.com"), "broken header joined", r#""a b""#),
        (
            &ses::SUBJECT,
            |it| it.add("DKIM-Signature: s=a\nDKIM-Signature: s=b"),
            "repeated headers joined or left out",
            "DKIM-Signature: s=a\r\nContent-Type",
        ),
        (
            &ses::SUBJECT,
            |it| it.attach("Content-Type: text/plain; name=a.tmp\n\na"),
            "converted; file renamed",
            "a.tmp.txt",
        ),
    ];
    for (subject, damage, repairs, expected) in table {
        let mut specimen = Specimen::new();
        damage(&mut specimen);
        let (request, outcome) = sent(subject, specimen.submit().unwrap()).await;
        let detail = &outcome.verdicts[0].1.detail;
        assert_eq!(detail.split_once("[repaired: ").map_or("", |(_, named)| named.trim_end_matches(']')), repairs);
        let written = String::from_utf8(mime(subject, &request).unwrap_or(request.body)).unwrap();
        assert!(written.contains(expected), "{}: {written}", subject.kind);
    }
}

#[tokio::test]
async fn hidden_recipients_get_a_request_each_until_the_provider_fails() {
    let subject = &resend::SUBJECT;
    let mut specimen = Specimen::new();
    specimen.hide_recipients();
    let message = specimen.submit().unwrap();
    let answers = [(subject.accept)(), response(429, "", subject.throttle_body)];
    let mut peer = HttpPeer::start(&answers.map(Behaviour::Answer)).await;
    let account = build(&(subject.settings)(&Way::to(&peer.base())));
    let classes = async || {
        let verdicts = account.send(send_request(message.clone(), &[0, 1])).await.verdicts;
        verdicts.iter().map(|(_, verdict)| verdict.class).collect::<Vec<_>>()
    };
    assert_eq!(classes().await, [OutcomeClass::Accepted, OutcomeClass::Throttled]);
    let requests = [peer.request().await, peer.request().await];
    for (request, address) in requests.iter().zip(["ada@example.org", "bob@example.org"]) {
        assert_eq!([&request.json()["to"], &request.json()["bcc"]], [&Value::from(vec![address]), &Value::Null]);
    }
    assert_ne!(requests[0].header("idempotency-key"), requests[1].header("idempotency-key"));

    assert_eq!(classes().await, [OutcomeClass::Throttled; 2]);
    peer.request().await;
    assert!(peer.is_quiet());
}

#[tokio::test]
#[ignore = "slow"]
async fn the_size_that_intake_computes_for_graph_is_that_of_the_request() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer((graph::SUBJECT.accept)())]).await;
    let account = build(&(graph::SUBJECT.settings)(&Way::to(&peer.base())));
    let with_pdf = |bytes: usize| {
        let mut message = crate::http_api::carried_by_all();
        message.email.attachments[0].content = vec![0; bytes].into();
        message
    };
    let mut limited = account.capabilities().clone();
    limited.max_bytes = Some(3 * 1024 * 1024);
    let missing = |bytes: usize| missing_for_all_providers(&with_pdf(bytes).email, [&limited].into_iter());
    assert_eq!(missing(2_300 * 1024), Some(vec![MissingCapability::Size(3 * 1024 * 1024)]));
    let sizes: Vec<usize> = (2_200 * 1024..2_300 * 1024).collect();
    let largest = sizes[sizes.partition_point(|bytes| missing(*bytes).is_none()) - 1];
    let outcome = account.send(send_request(with_pdf(largest), &[0, 1, 2, 3])).await;
    assert_eq!(outcome.verdicts[0].1.class, OutcomeClass::Accepted);
    assert!((4 * 1024 * 1024 - 8..=4 * 1024 * 1024).contains(&peer.request().await.body.len()));
}
