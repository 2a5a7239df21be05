//! An .eml file written by Python's email package, sent with `postrider send` to aiosmtpd, and read by Python's email
//! package.

use postrider_test_support::{aiosmtpd::Aiosmtpd, program::Program};

use super::{assert_equals_specimen, python, relay};

#[tokio::test]
#[ignore = "needs python"]
async fn an_eml_file_of_another_program_arrives_unchanged() {
    let mut server = Aiosmtpd::start().await;
    let program = Program::serve(&relay(&server, "plain")).await;
    let specimen = python("specimen.py").output().await.expect("Python runs");
    assert!(specimen.status.success(), "{}", String::from_utf8_lossy(&specimen.stderr));
    program.workspace.write("specimen.eml", &specimen.stdout);

    let sent = program.run(["send", "--eml", "specimen.eml", "--bcc", "archive@shop.example", "--wait"]).await;
    let id = sent.expect_success().split(' ').next().expect("an id");
    let received = server.received().await;
    assert_eq!(received.to.last().map(String::as_str), Some("archive@shop.example"));
    // Only those headers of an .eml file are kept that are meant for the recipient.
    assert_equals_specimen(&received.content, id, &["X-Order", "X-Campaign"]).await;
    program.stop().await;
}
