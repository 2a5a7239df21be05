//! Which providers get the header Sender of a request.

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_email::message::EmailHeader;
use postrider_test_support::providers::subject::SUBJECTS;

use super::{sent, to_one};

#[tokio::test]
async fn the_header_sender_is_left_out_only_where_it_is_not_taken() {
    for subject in SUBJECTS {
        let mut message = to_one();
        message.email.headers.push(EmailHeader { name: "Sender".into(), value: "agent@shop.example".into() });
        let request = sent(subject, message).await.0;
        let body = match subject.kind {
            "ses" => BASE64_STANDARD.decode(request.json()["Content"]["Raw"]["Data"].as_str().unwrap()).unwrap(),
            "graph" => BASE64_STANDARD.decode(&request.body).unwrap(),
            _ => request.body,
        };
        let is_sent = String::from_utf8_lossy(&body).contains("agent@shop.example");
        assert_eq!(is_sent, !matches!(subject.kind, "brevo" | "mailjet" | "postmark"), "{}", subject.kind);
    }
}
