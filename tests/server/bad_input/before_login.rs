//! Long repetitions in everything that a process parses before it knows the caller, on every port. Each gets an answer,
//! and none ends the process.

use std::net::SocketAddr;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider_primitives::rfc3339;
use postrider_test_base::generated;
use postrider_test_support::{
    caller::WAIT_TIMEOUT,
    events::signing::{SECRET, TOPIC},
    port::ReservedPort,
    postgres::Database,
    process::Process,
    setup::Setup,
};
use proptest::{prelude::*, sample::select};
use serde_json::json;
use time::OffsetDateTime;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};

const PIECES: [&str; 18] = [
    "blob:", "a", "1", "../", "/", "%", "%25", "[", "{\"a\":", "(", "<", "\"", "\\", "a=1&", "a=1;", ",", "xn--a.", "ü",
];

/// Just below and far above the limits of fields, lines and headers.
const LENGTHS: [usize; 5] = [2_000, 12_000, 30_000, 60_000, 1_000_000];

const HEADERS: [&str; 16] = [
    "Authorization: Bearer ",
    "Authorization: Basic ",
    "Cookie: ",
    "Content-Type: ",
    "Content-Encoding: ",
    "Accept: ",
    "Origin: ",
    "Referer: ",
    "Idempotency-Key: ",
    "X-Client-Id: ",
    "Traceparent: ",
    "Tracestate: ",
    "Grpc-Timeout: ",
    "Connect-Timeout-Ms: ",
    "Svix-Id: 1\r\nSvix-Signature: v1,\r\nSvix-Timestamp: ",
    "Svix-Id: 1\r\nSvix-Timestamp: 1\r\nSvix-Signature: ",
];

const PATHS: [(Port, &str); 9] = [
    (Port::Api, "/postrider.v1.EmailService/SendEmail"),
    (Port::Api, "/grpc.health.v1.Health/Check"),
    (Port::Api, "/emails"),
    (Port::Web, "/console/sign-in"),
    (Port::Web, "/console/messages"),
    (Port::Web, "/problems"),
    (Port::Events, "/events/ses"),
    (Port::Events, "/events/mailgun"),
    (Port::Events, "/events/resend"),
];

const SNS_FIELDS: [&str; 5] = ["SigningCertURL", "Timestamp", "Signature", "TopicArn", "Message"];
const MAILGUN_FIELDS: [&str; 3] = ["timestamp", "token", "signature"];
const COMMANDS: [&str; 6] = ["", "EHLO ", "AUTH PLAIN ", "AUTH LOGIN\r\n", "MAIL FROM:<", "MAIL FROM:<a@b.example> "];

#[derive(Clone, Copy, Debug)]
enum Port {
    Api,
    Web,
    Events,
    Smtp,
}

/// Where the repetition is put.
#[derive(Clone, Copy, Debug)]
enum Location {
    Path((Port, &'static str)),
    Query((Port, &'static str)),
    Header((Port, &'static str), &'static str),
    Body((Port, &'static str)),
    Sns(&'static str),
    Mailgun(&'static str),
    Command(&'static str),
}

fn locations() -> impl Strategy<Value = Location> {
    let path = || select(&PATHS[..]);
    prop_oneof![
        1 => path().prop_map(Location::Path),
        1 => path().prop_map(Location::Query),
        4 => (path(), select(&HEADERS[..])).prop_map(|(path, header)| Location::Header(path, header)),
        1 => path().prop_map(Location::Body),
        2 => select(&SNS_FIELDS[..]).prop_map(Location::Sns),
        1 => select(&MAILGUN_FIELDS[..]).prop_map(Location::Mailgun),
        2 => select(&COMMANDS[..]).prop_map(Location::Command),
    ]
}

fn post(path: &str, header: &str, body: &str) -> String {
    let usual = format!("Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close", body.len());
    format!("POST {path} HTTP/1.1\r\nHost: localhost\r\n{header}{usual}\r\n\r\n{body}")
}

fn request(location: Location, text: &str) -> (Port, String) {
    let now = OffsetDateTime::now_utc();
    match location {
        Location::Path((port, path)) => (port, post(&format!("{path}/{text}"), "", "{}")),
        Location::Query((port, path)) => {
            (port, format!("GET {path}?next={text} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"))
        }
        Location::Header((port, path), header) => (port, post(path, &format!("{header}{text}\r\n"), "{}")),
        Location::Body((port, path)) => (port, post(path, "", &format!("{{\"a\":{text}"))),
        Location::Sns(field) => {
            let mut message = json!({
                "Type": "Notification", "MessageId": "1", "TopicArn": TOPIC, "Message": "", "Signature": "",
                "Timestamp": rfc3339::seconds(now).unwrap(), "SignatureVersion": "2", "SigningCertURL": "",
            });
            message[field] = text.into();
            (Port::Events, post("/events/ses", "", &message.to_string()))
        }
        Location::Mailgun(field) => {
            let mut signature = json!({"timestamp": now.unix_timestamp(), "token": "", "signature": ""});
            signature[field] = text.into();
            (Port::Events, post("/events/mailgun", "", &json!({"signature": signature, "event-data": {}}).to_string()))
        }
        Location::Command(command) => {
            let text = if command.starts_with("AUTH") { &BASE64_STANDARD.encode(text) } else { text };
            (Port::Smtp, format!("EHLO client.example\r\n{command}{text}\r\n*\r\nQUIT\r\n"))
        }
    }
}

/// What the server answers until it closes the connection. It may do so before it has read the whole request.
async fn exchange(address: SocketAddr, request: &str) -> String {
    let mut socket = TcpStream::connect(address).await.expect("the process is running");
    let (mut reader, mut writer) = socket.split();
    let mut answer = Vec::new();
    let both = async { tokio::join!(writer.write_all(request.as_bytes()), reader.read_to_end(&mut answer)) };
    drop(timeout(WAIT_TIMEOUT, both).await.expect("the server ends the connection"));
    String::from_utf8_lossy(&answer).into_owned()
}

async fn start(database: &Database, nobody: SocketAddr) -> (Process, [SocketAddr; 4]) {
    let url = format!("http://{nobody}");
    let setup = Setup::new().submission().set("events.listen", "127.0.0.1:0").set("web.listen", "127.0.0.1:0");
    let setup = ["ses", "mailgun", "resend"]
        .into_iter()
        .fold(setup, |setup, kind| setup.api(kind, kind, &url))
        .set("providers.ses.region", "eu-central-1")
        .set("providers.ses.access_key_id", "AKIDEXAMPLE")
        .set("providers.ses.events.topics", [TOPIC])
        .set("providers.ses.events.sns_url", url.as_str())
        .set("providers.mailgun.events.secret", SECRET)
        .set("providers.resend.events.secret", SECRET)
        .set("clients.shop.key", "a-key-that-no-request-of-this-test-has")
        .set("clients.shop.scopes", ["send", "operate"]);
    let process = Process::start(database, &setup).await;
    let web: serde_json::Value = process.wrote("metrics and probes are served").await.parse().unwrap();
    let addresses = [
        process.url().trim_start_matches("http://").parse().unwrap(),
        web["address"].as_str().unwrap().parse().unwrap(),
        process.events_address().await,
        process.submission_address().await,
    ];
    (process, addresses)
}

#[test]
#[ignore = "slow"]
fn no_fuzzed_repetition_ends_the_process_or_causes_an_error() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let database = runtime.block_on(Database::new());
    let nobody = ReservedPort::any();
    let (process, addresses) = runtime.block_on(start(&database, ([127, 0, 0, 1], nobody.number()).into()));
    let send = |location, text: &str| {
        let (port, request) = request(location, text);
        runtime.block_on(exchange(addresses[port as usize], &request))
    };

    assert!(send(Location::Sns("SigningCertURL"), &"blob:".repeat(12_000)).starts_with("HTTP/1.1 401"));
    generated::check(200, (locations(), select(&PIECES[..]), select(&LENGTHS[..])), |(location, piece, length)| {
        let answer = send(location, &piece.repeat(length / piece.len()));
        prop_assert!(!answer.starts_with("HTTP/1.1 500") && !answer.contains("\r\n235 "), "{answer:.300}");
        if matches!(location, Location::Sns(_) | Location::Mailgun(_)) {
            prop_assert!(answer.starts_with("HTTP/1.1 401"), "{answer:.300}");
        }
        Ok(())
    });
    assert!(!process.log().contains("panicked"), "{}", process.log());
    runtime.block_on(process.finish());
}
