//! `postrider dev` with settings, and as it runs in a container.

use std::{fs, io::ErrorKind, net::TcpListener};

use postrider_primitives::webhook_secret::WebhookSecret;
use postrider_test_support::{
    caller::{email_to, until},
    dev::Dev,
    http_peer::{Behaviour, HttpPeer, response},
    json_caller::client_builder,
    program::{postrider, run, terminate},
};
use reqwest::{StatusCode, header, redirect::Policy};
use serde_json::{Value, json};

async fn receiver() -> HttpPeer {
    HttpPeer::start(&[Behaviour::Answer(response(200, "", ""))]).await
}

#[tokio::test]
#[ignore = "slow"]
async fn one_variable_brings_the_bounce_of_an_attachment_and_a_failure_back_by_webhook() {
    let mut receiver = receiver().await;
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("postrider.toml"), "this is not read").unwrap();
    let mut command = Dev::command();
    command.current_dir(&folder).env("POSTRIDER_EVENTS__WEBHOOK__URL", receiver.url());
    let mut dev = Dev::spawn(&mut command).await;
    assert!(dev.printed.starts_with("Ignoring ./postrider.toml: "), "{}", dev.printed);
    assert!(!dev.printed.contains("Warning"), "{}", dev.printed);

    let attachment = json!({ "filename": "invoice.pdf", "contentType": "application/pdf", "content": "JVBERi0xLjc=" });
    let email = json!({
        "from": { "address": "shop@example.com" },
        "to": [{ "address": "bounce+1@example.org" }],
        "text": "Hello",
        "attachments": [attachment],
    });
    let client = client_builder().build().unwrap();
    let request = client.post(format!("{}/postrider.v1.EmailService/SendEmail", dev.caller.url()));
    let accepted: Value = request.json(&json!({ "email": email })).send().await.unwrap().json().await.unwrap();

    // Events arrive in any order.
    let mut requests = [receiver.request().await, receiver.request().await];
    requests.sort_by_key(|request| request.json()["type"].to_string());
    let [posted, sent] = requests;
    assert_eq!(sent.json()["type"], "email.sent");
    let event = posted.json();
    assert_eq!((&event["type"], &event["data"]["message_id"]), (&json!("email.bounced"), &accepted["messageId"]));
    let secret = dev.printed.split_whitespace().find(|word| word.starts_with("whsec_")).expect("a printed secret");
    let [signature, id, timestamp] =
        ["webhook-signature", "webhook-id", "webhook-timestamp"].map(|name| posted.header(name).expect(name));
    assert!(WebhookSecret::parse(secret).unwrap().verifies(signature, id, timestamp.parse().unwrap(), &posted.body));
    let received: Value = client.get(format!("{}inbox/0", dev.inbox)).send().await.unwrap().json().await.unwrap();
    assert_eq!(received["attachments"][0]["content"], "JVBERi0xLjc=");
    let form = client.get(format!("{}console/sign-in", dev.inbox)).send().await.unwrap().text().await.unwrap();
    assert!(form.contains("API key") && !form.contains("key="), "on loopback, the console keeps its key: {form}");

    // The bounce has suppressed the address, so the next email to it fails.
    let request = client.post(format!("{}/postrider.v1.EmailService/SendEmail", dev.caller.url()));
    request.json(&json!({ "email": email })).send().await.unwrap();
    assert_eq!(receiver.request().await.json()["type"], "email.failed");
    assert!(terminate(&mut dev.process).await.success());
}

#[tokio::test]
async fn it_prints_few_lines_in_the_order_that_scripts_expect_and_takes_calls_through_a_proxy() {
    let mut dev = Dev::start().await;
    let lines = Vec::from_iter(dev.printed.lines());
    assert!(lines.len() <= 11, "{}", dev.printed);
    assert_eq!(lines[1], format!("Postrider is running. Open its inbox: {}", dev.inbox));
    let names = lines.iter().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    assert_eq!(Vec::from_iter(names), ["gRPC", "SMTP", "Postgres", "SQL", "console", "inbox"]);

    let url = format!("{}/postrider.v1.OperatorService/ListMessages", dev.caller.url());
    let request = client_builder().build().unwrap().post(url).header("x-forwarded-for", "192.0.2.7");
    assert_eq!(request.json(&json!({})).send().await.unwrap().status(), StatusCode::OK);
    assert!(terminate(&mut dev.process).await.success());
}

/// `REAL` stands for a port that nothing may connect to. The host 0.0.0.0 reaches it, but does not count as loopback.
const PRODUCTION: &str = r#"
process.roles = ["api"]
server = { listen = "0.0.0.0:REAL", tls = { certificate_file = "missing.pem", key_file = "missing.key" } }
database.url = "postgres://postrider:secret@127.0.0.1:REAL/postrider"
content_store.url = "http://127.0.0.1:REAL/bucket"
intake.shop = { url = "postgres://shop:secret@127.0.0.1:REAL/shop", client = "billing" }
providers.primary = { kind = "http", url = "http://127.0.0.1:REAL/", token_file = "missing" }
chains.invoices = ["primary"]
routes = [{ chain = "invoices" }]
alerts.webhook_url = "http://0.0.0.0:REAL/alerts"
policy = { sender_domains = ["*.shop.example"], recipients = ["o'hara@example.net"], document_types = ["INVOICE"] }

[clients.audit]
certificate_names = ["audit.internal"]
scopes = ["read"]
webhook = { url = "http://0.0.0.0:REAL/events", secret_file = "missing" }

[clients.billing]
key_file = "missing"
keys = ["sha256:0000000000000000000000000000000000000000000000000000000000000000"]
webhook = { url = "http://0.0.0.0:REAL/events", secret_file = "missing" }
"#;

#[tokio::test]
#[ignore = "slow"]
async fn a_production_file_gives_its_clients_and_policy_and_reaches_nothing_real() {
    let real = TcpListener::bind("127.0.0.1:0").unwrap();
    real.set_nonblocking(true).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("production.toml");
    fs::write(&file, PRODUCTION.replace("REAL", &real.local_addr().unwrap().port().to_string())).unwrap();
    let mut receiver = receiver().await;
    let mut command = Dev::command();
    command.arg("--config").arg(&file).env("POSTRIDER_CLIENTS__BILLING__WEBHOOK__URL", receiver.url());
    command.env("POSTRIDER_WEB__LISTEN", "127.0.0.1:0");
    let mut dev = Dev::spawn(&mut command).await;
    for ignored in [
        "database, content_store, intake",
        "providers, chains, routes",
        "server.listen, web.listen",
        "server.tls, clients.audit.certificate_names",
        "process",
        "alerts.webhook_url",
        "clients.audit.webhook",
        "clients.billing.key_file, clients.billing.webhook.secret_file",
    ] {
        assert!(dev.printed.contains(&format!("Ignoring {ignored}: ")), "{ignored}: {}", dev.printed);
    }

    let sample = client_builder().build().unwrap().post(format!("{}sample", dev.inbox)).send().await.unwrap();
    assert_eq!(sample.status(), StatusCode::OK);
    // The status event and the delivery event arrive in any order.
    let events = [receiver.request().await.json(), receiver.request().await.json()];
    assert!(events.iter().any(|event| event["data"]["recipient"] == "o'hara@example.net"), "{events:?}");
    let mut refused = postrider(["send", "--address", dev.caller.url(), "--api-key=dev-billing", "--text=Hello"]);
    refused.args(["--from=shop@example.com", "--to=o'hara@example.net", "--document-type=INVOICE"]);
    let refused = run(refused).await;
    assert!(refused.code != 0 && refused.err.contains("from"), "{refused:?}");
    let signed_in = client_builder().redirect(Policy::none()).build().unwrap().get(&dev.console).send().await.unwrap();
    assert!(signed_in.status().is_redirection() && signed_in.headers().contains_key(header::SET_COOKIE));

    assert!(terminate(&mut dev.process).await.success());
    assert_eq!(real.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[tokio::test]
async fn a_bad_setting_is_reported_before_anything_starts() {
    for (variable, value, expected) in [
        ("POSTRIDER_POLICY__MAX_RECIPIENT", "1", "did you mean policy.max_recipients?"),
        ("POSTRIDER_POLICY_MAX_RECIPIENTS", "1", "did you mean POSTRIDER_POLICY__MAX_RECIPIENTS?"),
        ("POSTRIDER_EVENTS__WEBHOOK__URL", "localhost:3000", "events.webhook.url"),
        ("POSTRIDER_EVENTS__WEBHOOK__SECRET_FILE", "missing", "the file cannot be read"),
        ("POSTRIDER_CONFIG", "missing.toml", "missing.toml: cannot be read"),
    ] {
        let mut command = Dev::command();
        command.env(variable, value);
        let output = run(command).await;
        assert_eq!((output.code, output.out.as_str()), (2, ""), "{output:?}");
        assert!(output.err.contains(expected) && output.err.contains("1 problem in"), "{output:?}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn the_inbox_moves_to_a_free_port_if_its_default_one_is_taken_and_shows_refusals() {
    // If this fails, another program has the port.
    let _taken = std::net::TcpListener::bind("127.0.0.1:8025");
    let mut dev =
        Dev::spawn(&mut postrider(["dev", "--listen=127.0.0.1:0", "--submission=127.0.0.1:0", "--web=127.0.0.1:0"]))
            .await;
    assert!(dev.printed.contains("Port 8025 is in use") && !dev.inbox.contains(":8025/"), "{}", dev.printed);
    assert_eq!(client_builder().build().unwrap().get(&dev.inbox).send().await.unwrap().status(), StatusCode::OK);
    assert_inbox_says_why_an_email_was_refused_until_it_is_emptied(&dev).await;
    assert!(terminate(&mut dev.process).await.success());
}

#[tokio::test]
#[ignore = "slow"]
async fn on_a_wildcard_address_the_inbox_takes_any_host_and_the_console_needs_no_key() {
    let mut command = postrider(["dev", "--listen=127.0.0.1:0", "--submission=127.0.0.1:0"]);
    let mut dev = Dev::spawn(command.args(["--inbox=0.0.0.0:0", "--web=0.0.0.0:0"])).await;
    assert!(dev.printed.contains("Warning: this test system is open to whoever reaches 0.0.0.0:"), "{}", dev.printed);
    let client = client_builder().redirect(Policy::none()).build().unwrap();
    let get = |path: &str| client.get(format!("{}{path}", dev.inbox)).header(header::HOST, "postrider:18025").send();

    assert_eq!(get("inbox").await.unwrap().status(), StatusCode::OK);
    let form = get("console/sign-in").await.unwrap().text().await.unwrap();
    let (_, link) = dev.console.split_once("/console/").unwrap();
    assert!(form.contains(&format!("href=\"{link}")) && form.contains("Continue without a key"), "{form}");
    let signed_in = get(&format!("console/{link}")).await.unwrap();
    assert!(signed_in.status().is_redirection() && signed_in.headers().contains_key(header::SET_COOKIE));
    let foreign = client.delete(format!("{}inbox", dev.inbox)).header(header::ORIGIN, "http://other.example");
    assert_eq!(foreign.send().await.unwrap().status(), StatusCode::FORBIDDEN);
    assert!(terminate(&mut dev.process).await.success());
}

async fn assert_inbox_says_why_an_email_was_refused_until_it_is_emptied(dev: &Dev) {
    let client = client_builder().build().unwrap();
    let page = || async { client.get(&dev.inbox).send().await.unwrap().text().await.unwrap() };
    dev.caller.try_send(email_to("no-address")).await.unwrap_err();
    until("it is listed", || async { page().await.contains("Postrider has refused this email") }).await;
    assert!(page().await.contains("email.to[0]"));

    client.delete(format!("{}inbox", dev.inbox)).send().await.unwrap().error_for_status().unwrap();
    assert!(!page().await.contains("no-address"));
}

/// The host 0.0.0.0 reaches the mocks on this machine, but does not count as loopback.
#[tokio::test]
#[ignore = "slow"]
async fn with_the_variables_of_production_no_notice_leaves_and_all_else_that_does_is_named() {
    let (mut chat, mut webhook, collector) = (receiver().await, receiver().await, receiver().await);
    let remote = |peer: &HttpPeer| peer.base().replace("localhost", "0.0.0.0") + "/hook";
    let mut command = Dev::command();
    command.env("POSTRIDER_ALERTS__WEBHOOK_URL", remote(&chat)).env("POSTRIDER_ALERTS__AFTER", "1s");
    command.env("POSTRIDER_EVENTS__WEBHOOK__URL", remote(&webhook) + "?token=Hemlig");
    command.env("POSTRIDER_EVENTS__WEBHOOK__SECRET", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw");
    command.env("OTEL_EXPORTER_OTLP_ENDPOINT", remote(&collector)).env("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf");
    // The variables for another database have no effect.
    command.envs([
        ("PGSSLMODE", "verify-full"),
        ("PGSSLROOTCERT", "missing.pem"),
        ("PGHOSTADDR", "127.0.0.2"),
        ("PGOPTIONS", "-c role=missing"),
    ]);
    let mut dev = Dev::spawn(&mut command).await;
    assert!(dev.printed.contains("Ignoring alerts.webhook_url: "), "{}", dev.printed);
    let warning = dev.printed.split("\n\n").find(|text| text.starts_with("Warning: ")).expect("a warning");
    for expected in ["made-up events", &remote(&webhook), "OTEL_EXPORTER_OTLP_ENDPOINT"] {
        assert!(warning.contains(expected), "{expected}: {warning}");
    }
    assert!(!dev.printed.contains("Hemlig"), "{}", dev.printed);

    let mut send = postrider(["send", "--address", dev.caller.url(), "--text=Hello"]);
    send.args(["--from=shop@example.com", "--to=ada@example.org"]);
    run(send).await.expect_success();
    webhook.request().await;
    assert!(terminate(&mut dev.process).await.success());
    assert!(chat.is_quiet());
}
