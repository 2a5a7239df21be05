//! The setting `from` at every HTTP API.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider_config as config;
use postrider_email::{delivery::OutcomeClass, message::Requirement};
use postrider_test_support::{
    original,
    providers::{
        Way, graph,
        subject::{SUBJECTS, Subject},
    },
};

use super::{Behaviour, HttpPeer, Received, all_recipients, build, send_request, summary, to_one};

const OFFICE: &str = "office@mailbox.example";

fn settings(subject: &Subject, peer: &HttpPeer) -> config::Provider {
    config::Provider { from: Some(OFFICE.to_owned()), ..(subject.settings)(&Way::to(&peer.base())) }
}

/// The body of a request, with any MIME in it decoded.
fn text(subject: &Subject, request: &Received) -> String {
    let bytes = match subject.kind {
        "graph" => BASE64_STANDARD.decode(&request.body).unwrap(),
        "ses" => BASE64_STANDARD.decode(request.json()["Content"]["Raw"]["Data"].as_str().unwrap()).unwrap(),
        _ => request.body.clone(),
    };
    String::from_utf8_lossy(&bytes).into_owned()
}

#[tokio::test]
#[ignore = "slow"]
async fn every_api_gets_its_own_address_and_the_original_only_as_reply_to() {
    let mut without_reply_to = to_one();
    without_reply_to.email.reply_to.clear();
    let emails = [(to_one(), 0), (without_reply_to, 1), (original::message(Requirement::SevenBit), 1)];
    for subject in SUBJECTS {
        for (message, originals) in emails.clone() {
            let mut peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
            let recipients = all_recipients(&message);
            let outcome = build(&settings(subject, &peer)).send(send_request(message, &recipients)).await;
            assert_eq!(outcome.verdicts[0].1.class, OutcomeClass::Accepted, "{}: {}", subject.kind, summary(&outcome));
            assert!(outcome.verdicts[0].1.detail.contains("sender replaced"), "{}", subject.kind);

            let request = peer.request().await;
            let text = text(subject, &request);
            let counts = [OFFICE, "billing@shop.example"].map(|address| text.matches(address).count());
            assert_eq!(counts, [1, originals], "{}: {text}", subject.kind);
            match subject.kind {
                "graph" => assert!(request.line.contains(OFFICE), "{}", request.line),
                "mailgun" => assert!(request.line.contains("/mailbox.example/"), "{}", request.line),
                "ses" => {
                    let body = String::from_utf8_lossy(&request.body);
                    assert!(!body.contains("billing@") && !body.contains(original::MAIL_FROM), "{body}");
                }
                _ => {}
            }
        }
    }
}

#[tokio::test]
async fn a_dkim_signature_stops_only_the_apis_that_would_have_sent_it() {
    let mime = format!("DKIM-Signature: v=1; d=shop.example; h=from\r\n{}", original::mime(Requirement::SevenBit));
    for subject in SUBJECTS {
        let peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
        let message = original::message_of(mime.as_bytes(), Requirement::SevenBit);
        let outcome = build(&settings(subject, &peer)).send(send_request(message, &[0, 1, 2])).await;
        let gets_originals = matches!(subject.kind, "mailgun" | "ses");
        let expected = if gets_originals { OutcomeClass::Declined } else { OutcomeClass::Accepted };
        assert_eq!(outcome.verdicts[0].1.class, expected, "{}: {}", subject.kind, summary(&outcome));
    }
}

#[tokio::test]
async fn graph_checks_the_mailbox_of_the_address() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer((graph::SUBJECT.refuse)())]).await.scripting_checks();
    build(&settings(&graph::SUBJECT, &peer)).check().await;
    assert!(peer.request().await.line.contains(&format!("/users/{OFFICE}/sendMail")));
}
