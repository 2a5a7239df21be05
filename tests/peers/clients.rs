//! From Python's grpcio to aiosmtpd.

use postrider_test_support::{aiosmtpd::Aiosmtpd, program::Program};

use super::{assert_equals_specimen, relay, send_specimens};

/// The recipients of a specimen.
const RECIPIENTS: [&str; 5] =
    ["anna@example.com", "ada@example.com", "plain@example.com", "joerg@example.com", "archive@shop.example"];

#[tokio::test]
#[ignore = "needs python"]
async fn an_email_from_pythons_client_is_read_by_pythons_email_package() {
    let mut server = Aiosmtpd::start().await;
    let program = Program::serve(&relay(&server, "plain")).await;
    let ids = send_specimens(&program, 1, &[]).await;
    let received = server.received().await;
    assert_eq!(received.to, RECIPIENTS);
    assert_equals_specimen(&received.content, &ids[0], &[]).await;
    program.stop().await;
}

#[tokio::test]
#[ignore = "needs python"]
async fn many_messages_arrive_once_and_complete() {
    let mut server = Aiosmtpd::start().await;
    let program = Program::serve(&relay(&server, "login")).await;
    let mut ids = send_specimens(&program, 20, &[]).await;
    for _ in 0..20 {
        let received = server.received().await;
        assert_eq!(received.to, RECIPIENTS);
        let content = String::from_utf8(received.content).expect("ASCII");
        let index = ids.iter().position(|id| content.contains(&format!("<{id}@shop.example>")));
        ids.swap_remove(index.expect("a message that has not arrived before"));
        assert_eq!(content.matches("Content-Disposition:").count(), 3);
        assert!(content.ends_with("_mixed--\r\n"), "its end is missing");
    }
    program.stop().await;
}

#[tokio::test]
#[ignore = "needs python"]
async fn a_second_attempt_sends_the_same_bytes() {
    let mut server = Aiosmtpd::start().await;
    let program = Program::serve(&relay(&server, "plain")).await;
    let arguments = ["send", "--from", "a@shop.example", "--to", "again@example.com", "--text", "Hello", "--wait"];
    let output = program.run(arguments).await;
    assert!(output.expect_success().contains("  SENT\n"), "{output:?}");
    assert!(output.out.contains("451 4.3.0"), "the first attempt is on record: {output:?}");
    let (first, second) = (server.received().await, server.received().await);
    assert_eq!(first.to, second.to);
    assert!(first.content == second.content, "the second attempt differs");
    assert!(first.content.starts_with(b"From: "), "{}", String::from_utf8_lossy(&first.content));
    program.stop().await;
}
