//! grpcurl, which reads the contract by reflection.

use postrider_test_support::{
    installed::installed,
    program::{CommandOutput, NOBODY, Program, run},
};
use serde_json::{Value, json};

use super::{foreign, gateway};

struct Grpcurl {
    address: String,
}

impl Grpcurl {
    fn new(program: &Program) -> Self {
        Self { address: program.address.replace("http://", "") }
    }

    async fn run(&self, options: &[&str], arguments: &[&str]) -> CommandOutput {
        let mut command = foreign(installed("target/peers/conda/bin/grpcurl"));
        command.arg("-plaintext").args(options).arg(&self.address).args(arguments);
        run(command).await
    }

    async fn send(&self, email: Value) -> CommandOutput {
        let request = json!({ "idempotency_key": "invoice-4711", "email": email }).to_string();
        self.run(&["-d", &request], &["postrider.v1.EmailService/SendEmail"]).await
    }
}

#[tokio::test]
#[ignore = "needs grpcurl"]
async fn grpcurl_lists_sends_and_prints_what_is_wrong() {
    let program = Program::serve(NOBODY).await;
    let grpcurl = Grpcurl::new(&program);
    let listed = grpcurl.run(&[], &["list"]).await;
    let services: Vec<&str> = listed.expect_success().lines().collect();
    for service in ["postrider.v1.EmailService", "postrider.v1.OperatorService", "grpc.health.v1.Health"] {
        assert!(services.contains(&service), "{services:?}");
    }
    let described = grpcurl.run(&[], &["describe", "postrider.v1.Email.bcc"]).await;
    assert!(
        described.expect_success().contains("// Recipients in no header."),
        "the comments are shown too: {described:?}"
    );
    let healthy = grpcurl.run(&[], &["grpc.health.v1.Health/Check"]).await;
    assert!(healthy.expect_success().contains("\"SERVING\""));

    let email = json!({
        "from": { "address": "billing@shop.example", "name": "Магазин" },
        "to": [{ "address": "anna@example.com" }],
        "subject": "Счёт",
        "text": "Во вложении.",
        "attachments": [{ "filename": "Счёт.pdf", "content": "JVBERi0xLjcK" }],
    });
    let sent = grpcurl.send(email.clone()).await;
    let sent: Value = serde_json::from_str(sent.expect_success()).expect("JSON");
    assert_eq!(sent["status"], "STATUS_NOT_YET_SENT");

    let mut wrong = email;
    wrong["to"][0]["address"] = "nobody".into();
    let refused = grpcurl.send(wrong).await;
    // The exit code is 64 plus the gRPC code.
    assert_eq!(refused.code, 64 + tonic::Code::InvalidArgument as i32, "{refused:?}");
    for word in ["google.rpc.BadRequest", "email.to[0].address", "google.rpc.ErrorInfo", "INVALID_REQUEST"] {
        assert!(refused.err.contains(word), "{word} is not in {}", refused.err);
    }
    let [messages, pending, _, keys] = program.stored().await;
    assert_eq!([messages, pending, keys], [1, 1, 1]);
    program.stop().await;
}

#[tokio::test]
#[ignore = "needs grpcurl"]
async fn grpcurl_watches_a_message_until_it_is_sent() {
    let (_sink, settings) = gateway().await;
    let program = Program::serve(&settings).await;
    let grpcurl = Grpcurl::new(&program);
    let email = json!({
        "from": { "address": "billing@shop.example" }, "to": [{ "address": "anna@example.com" }], "text": "Enclosed.",
    });
    let sent = grpcurl.send(email).await;
    let sent: Value = serde_json::from_str(sent.expect_success()).expect("JSON");
    let which = json!({ "message_id": sent["messageId"] }).to_string();

    let watched = grpcurl.run(&["-d", &which], &["postrider.v1.EmailService/WatchStatus"]).await;
    let changes = serde_json::Deserializer::from_str(watched.expect_success()).into_iter::<Value>();
    let last = changes.last().expect("a change").expect("JSON");
    assert_eq!(last["message"]["status"], "STATUS_SUCCESS_SENT");
    let told = grpcurl.run(&["-d", &which], &["postrider.v1.EmailService/GetStatus"]).await;
    assert_eq!(serde_json::from_str::<Value>(told.expect_success()).expect("JSON"), last["message"]);
    program.stop().await;
}
