//! The receivers of webhooks that `docs/events.md` links to.

use postrider_primitives::webhook_secret::WebhookSecret;
use postrider_test_support::{
    caller::WAIT_TIMEOUT,
    documents::{blocks, read},
    http_peer::{Behaviour, HttpPeer, Received, response},
    installed::PYTHON,
    json_caller::client_builder,
    program::run,
};
use serde_json::{Value, json};
use tempfile::TempDir;
use time::OffsetDateTime;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader, Lines},
    process::{Child, ChildStdout, Command},
    time::timeout,
};

use crate::peers::foreign;

const PAGE: &str = "docs/events.md";
const HEADERS: [&str; 3] = ["webhook-id", "webhook-timestamp", "webhook-signature"];

/// The language of each receiver, and its file.
const RECEIVERS: [(&str, &str); 3] = [
    ("javascript", "deploy/examples/node/receive-webhook.js"),
    ("python", "deploy/examples/python/receive_webhook.py"),
    ("go", "deploy/examples/go/receiver/main.go"),
];

#[test]
fn the_page_links_to_each_receiver() {
    for (_, file) in RECEIVERS {
        assert!(read(PAGE).contains(&format!("(../{file})")), "{file}");
    }
}

#[tokio::test]
#[ignore = "needs python, node and go"]
async fn after_an_event_a_receiver_asks_for_the_original_until_it_is_not_pending() {
    let secret = "A".repeat(32);
    let key = WebhookSecret::parse(&secret).expect("a secret");
    let event = json!({"type": "email.bounced", "data": {"message_id": "copy", "metadata": {"order": "4711"}}});
    let answer = |status: Value| Behaviour::Answer(response(200, "", &status.to_string()));
    let copy = answer(json!({"messageId": "copy", "copyOf": "original", "result": "EMAIL_RESULT_NOT_ARRIVED"}));
    let original = |result: &str| answer(json!({"messageId": "original", "copyOf": "", "result": result}));
    let answers = [
        Behaviour::Answer(response(503, "", "")),
        copy.clone(),
        original("EMAIL_RESULT_PENDING"),
        copy,
        original("EMAIL_RESULT_DELIVERED"),
    ];
    for (language, file) in RECEIVERS {
        let program = Program::prepare(language, file).await;
        let mut postrider = HttpPeer::start(&answers).await;
        let mut command = program.command(&secret, &postrider.base());
        command.env("POSTRIDER_API_KEY", "the-key");
        let mut receiver = Receiver::start(command).await;
        receiver.expect_accepted(&Request::signed(&key, 0, &event.to_string())).await;
        assert_eq!(receiver.line().await, "original EMAIL_RESULT_DELIVERED", "{language}");

        for id in ["copy", "copy", "original", "copy", "original"] {
            let call = postrider.request().await;
            assert_eq!(call.line, "POST /postrider.v1.EmailService/GetStatus HTTP/1.1", "{language}");
            assert_eq!(call.header("authorization"), Some("Bearer the-key"), "{language}");
            assert_eq!(call.json(), json!({"messageId": id}), "{language}");
        }
        receiver.process.kill().await.expect("it runs");
    }
}

/// Checks each receiver with a real bounce that is signed with this secret, and with the events of the page. `address`
/// is that of the Postrider which has posted the bounce.
pub(super) async fn check(secret: &str, real: &Received, address: &str) {
    let bounced_id = real.json()["data"]["message_id"].as_str().expect("an ID").to_owned();
    let key = WebhookSecret::parse(secret).expect("a secret");
    let headers = HEADERS.map(|name| real.header(name).expect(name).to_owned());
    let real = Request { headers, body: String::from_utf8(real.body.clone()).expect("UTF-8") };
    for (language, file) in RECEIVERS {
        let program = Program::prepare(language, file).await;
        let command = |secret: &str| program.command(secret, address);
        let without_secret = run(command("")).await;
        assert!(without_secret.code != 0 && without_secret.err.contains("is empty"), "{without_secret:?}");

        let mut receiver = Receiver::start(command(secret)).await;
        for (fault, request) in wrong_requests(&key, &real.body) {
            assert_eq!(receiver.post(&request).await, 401, "{language}: {fault}");
        }
        receiver.expect_accepted(&real).await;
        assert_eq!(receiver.line().await, format!("{bounced_id} EMAIL_RESULT_NOT_ARRIVED"), "{language}");
        // Postrider does not know the message of these events, so no result is printed.
        for event in blocks(PAGE, "json") {
            // While a key is replaced, a request has two signatures.
            let mut request = Request::signed(&key, 0, &event.replace("no such user", "Empfänger unbekannt"));
            request.headers[2].insert_str(0, "v1,YW5vdGhlcg== ");
            receiver.expect_accepted(&request).await;
        }
        receiver.process.kill().await.expect("it runs");
    }
}

/// A receiver that is ready to run.
struct Program {
    words: Vec<String>,
    /// It has the program, if that is compiled.
    _folder: TempDir,
}

impl Program {
    async fn prepare(language: &str, file: &str) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let text = read(file);
        let compiled = folder.path().join("receiver").display().to_string();
        let words = match language {
            "javascript" => vec!["node", "--input-type=module", "--eval", &text],
            "python" => vec![PYTHON, "-I", "-c", &text],
            _ => {
                std::fs::write(folder.path().join("main.go"), &text).expect("the file is written");
                let mut go = foreign("go");
                go.args(["build", "-o", &compiled, "main.go"]).current_dir(folder.path()).env("CGO_ENABLED", "0");
                assert!(go.status().await.expect("go runs").success(), "the receiver compiles");
                vec![compiled.as_str()]
            }
        };
        Self { words: words.into_iter().map(str::to_owned).collect(), _folder: folder }
    }

    fn command(&self, secret: &str, address: &str) -> Command {
        let mut command = foreign(&self.words[0]);
        command.args(&self.words[1..]).env("PORT", "0").env("WEBHOOK_SECRET", secret);
        command.env("POSTRIDER_ADDRESS", address).env_remove("POSTRIDER_API_KEY").env("no_proxy", "*");
        command
    }
}

fn wrong_requests(key: &WebhookSecret, body: &str) -> [(&'static str, Request); 9] {
    let another_key = WebhookSecret::parse(&"A".repeat(32)).expect("a secret");
    let with_header = |index: usize, value: &str| {
        let mut request = Request::signed(key, 0, body);
        request.headers[index] = value.to_owned();
        request
    };
    let now = OffsetDateTime::now_utc().unix_timestamp().to_string();
    let mut replayed = Request::signed(key, -600, body);
    replayed.headers[1] = now;
    [
        ("another key", Request::signed(&another_key, 0, body)),
        ("old", Request::signed(key, -310, body)),
        ("from the future", Request::signed(key, 3600, body)),
        ("old, with another timestamp", replayed),
        ("another body", Request { body: format!("{body} "), ..Request::signed(key, 0, body) }),
        ("another ID", with_header(0, "evt_2")),
        ("a timestamp that is no number", with_header(1, "soon")),
        ("a short signature with other letters than ASCII", with_header(2, "v1,ä")),
        ("no headers", Request { headers: Default::default(), body: body.to_owned() }),
    ]
}

struct Request {
    /// The values of [`HEADERS`]. An empty one is not sent.
    headers: [String; 3],
    body: String,
}

impl Request {
    /// A request that is signed so many seconds from now.
    fn signed(key: &WebhookSecret, offset_seconds: i64, body: &str) -> Self {
        let timestamp = OffsetDateTime::now_utc().unix_timestamp() + offset_seconds;
        let signature = key.sign("evt_1", timestamp, body.as_bytes());
        Self { headers: ["evt_1".to_owned(), timestamp.to_string(), signature], body: body.to_owned() }
    }
}

struct Receiver {
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
    url: String,
}

impl Receiver {
    async fn start(mut command: Command) -> Self {
        let mut process = command.spawn().expect("the receiver starts");
        let output = BufReader::new(process.stdout.take().expect("its output")).lines();
        let mut receiver = Self { process, output, url: String::new() };
        let address: Value = serde_json::from_str(&receiver.line().await).expect("JSON");
        receiver.url = format!("http://127.0.0.1:{}/events", address["port"]);
        receiver
    }

    async fn line(&mut self) -> String {
        timeout(WAIT_TIMEOUT, self.output.next_line()).await.expect("in time").unwrap().expect("it runs")
    }

    /// Returns the status of the response.
    async fn post(&self, request: &Request) -> u16 {
        let mut post = client_builder().build().unwrap().post(&self.url).body(request.body.clone());
        for (name, value) in HEADERS.into_iter().zip(&request.headers).filter(|(_, value)| !value.is_empty()) {
            post = post.header(name, value.as_bytes());
        }
        post.send().await.expect("answered").status().as_u16()
    }

    /// Checks that the receiver takes the request, and next prints its event.
    async fn expect_accepted(&mut self, request: &Request) {
        assert_eq!(self.post(request).await, 204);
        let event: Value = serde_json::from_str(&request.body).expect("JSON");
        let line = self.line().await;
        let words: Vec<&str> = line.splitn(3, ' ').collect();
        assert_eq!(event["type"], words[0]);
        assert_eq!(event["data"]["message_id"], words[1]);
        assert_eq!(serde_json::from_str::<Value>(words[2]).expect("JSON")["order"], "4711");
    }
}
