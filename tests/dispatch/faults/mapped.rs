//! Gateways with their own JSON behind a mapping, such as the one of the manual.

use std::{fs, time::Duration};

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_devtools::sandbox::smtp::SmtpServer;
use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, held, history},
    certificates::TestCa,
    documents::{mapping_of_the_manual, read},
    http_peer::{Behaviour, HttpPeer, response},
    invoice::Invoice,
    postgres::Database,
    process::Process,
    program::{Workspace, postrider, run},
    providers::mappings,
    setup::Setup,
    token_server::{CLIENT_ID, CLIENT_SECRET, SCOPE, TokenServer},
};
use serde_json::json;

use super::relay;

fn answer(body: &str) -> Behaviour {
    Behaviour::Answer(response(200, "Content-Type: application/json\r\n", body))
}

/// The manual's gateway, which recognizes no keys.
fn corp(gateway: &HttpPeer) -> Setup {
    Setup::new().http("corp", &gateway.url()).unset("providers.corp.idempotency")
}

fn accepted() -> Behaviour {
    answer(r#"{"resultCode": "OK", "requestId": "8812"}"#)
}

#[tokio::test]
async fn an_invoice_goes_through_a_gateway_with_oauth_and_a_client_certificate_and_then_to_the_relay() {
    let (ca, tokens, backup) =
        (TestCa::new(), TokenServer::start(Duration::from_secs(3600)).await, relay("relay").await);
    let broken = answer(r#"{"resultCode": "VALIDATION_ERROR", "errorMessage": "topic: unknown field"}"#);
    let mut gateway = HttpPeer::start_tls(&[accepted(), broken], ca.issue("localhost").serving_clients_of(&ca)).await;
    let identity = ca.issue("shop");
    let setup = corp(&gateway)
        .set("providers.corp.mapping", mapping_of_the_manual())
        .set("providers.corp.token", "k3y")
        .set("providers.corp.ca", ca.pem())
        .set("providers.corp.certificate", identity.certificate)
        .set("providers.corp.key", identity.key)
        .set("providers.corp.oauth.token_url", tokens.url())
        .set("providers.corp.oauth.client_id", CLIENT_ID)
        .set("providers.corp.oauth.client_secret", CLIENT_SECRET)
        .set("providers.corp.oauth.scope", SCOPE)
        .smtp("relay", backup.address());
    let app = TestApp::start(&setup).await;

    let status = app.wait_for(&app.send(Invoice(1).request()).await, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT corp ACCEPTED"]);
    let received = gateway.request().await;
    assert!(
        received.header("authorization").unwrap().starts_with("Bearer ") && received.header("x-api-key") == Some("k3y")
    );
    assert_eq!(received.json()["addressees"], json!([Invoice(1).recipient()]));
    assert_eq!(received.json()["files"][0]["data"], BASE64_STANDARD.encode(Invoice(1).pdf()));

    let status = app.wait_for(&app.send(Invoice(2).request()).await, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT corp UNFIT_HERE", "1 ATTEMPT relay ACCEPTED"]);
    let refusal = &status.events[0];
    assert_eq!((&*refusal.code, &*refusal.detail), ("200 VALIDATION_ERROR", "topic: unknown field"));
    let received = backup.inbox().all();
    assert_eq!(received.len(), 1);
    Invoice(2).assert_whole(received[0].content.bytes().unwrap());
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_error_without_a_class_leaves_the_email_to_the_next_provider() {
    for status in [200, 400, 422, 500] {
        let refusal = Behaviour::Answer(response(status, "", r#"{"resultCode": "E_42"}"#));
        let (gateway, backup) = (HttpPeer::start(&[refusal]).await, relay("relay").await);
        let setup = corp(&gateway).set("providers.corp.mapping", mapping_of_the_manual());
        let app = TestApp::start(&setup.smtp("relay", backup.address())).await;
        app.wait_for_all(&app.send_all(emails("ada", 5)).await, Status::SuccessSent).await;
        assert_eq!(backup.inbox().count(), 5, "{status}");
        app.finish().await;
    }
}

#[tokio::test]
async fn a_gateway_that_calls_every_email_invalid_is_left_out_and_none_is_held() {
    let gateway = HttpPeer::start(&[answer(r#"{"resultCode": "VALIDATION_ERROR"}"#)]).await;
    let backup = relay("relay").await;
    let setup = corp(&gateway).set("providers.corp.mapping", mapping_of_the_manual());
    let app = TestApp::start(&setup.set("providers.corp.account_rest", "1h").smtp("relay", backup.address())).await;
    for (index, request) in emails("ada", 4).into_iter().enumerate() {
        let status = app.wait_for(&app.send(held(request)).await, Status::SuccessSent).await;
        assert_eq!(history(&status)[0] == "1 ATTEMPT corp UNFIT_HERE", index < 3, "{status:?}");
    }
    app.finish().await;
}

#[tokio::test]
async fn mapped_events_need_the_password_and_suppress_an_unknown_address() {
    const PASSWORD: &str = "0123456789abcdef";
    let gateway = HttpPeer::start(&[accepted()]).await;
    let setup = corp(&gateway).set("providers.corp.mapping", mapping_of_the_manual());
    let app =
        TestApp::start(&setup.set("providers.corp.events.secret", PASSWORD).set("events.listen", "127.0.0.1:0")).await;
    app.wait_for(&app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;

    let item = |kind: &str| {
        let time = time::OffsetDateTime::now_utc().unix_timestamp();
        json!({"type": kind, "requestId": "8812", "address": "ada@example.net", "reply": "550 5.1.1 User unknown", "time": time})
    };
    let events = json!({"items": [item("opened"), item("bounced")]});
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let url = format!("http://{}/events/corp", app.events_address());
    let table = [
        ("wrong", &events, 401),
        (PASSWORD, &json!({"items": 1}), 503),
        (PASSWORD, &events, 200),
        (PASSWORD, &events, 200),
    ];
    for (password, body, status) in table {
        let answer = client.post(&url).basic_auth("postrider", Some(password)).json(body).send().await.unwrap();
        assert_eq!(answer.status(), status, "{body}");
    }
    assert_eq!((app.database.count("delivery_event").await, app.database.count("suppression").await), (1, 1));
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_error_of_jq_is_not_logged_and_a_corrected_file_is_taken() {
    let (gateway, backup, database) =
        (HttpPeer::start(&[accepted()]).await, relay("relay").await, Database::new().await);
    let file = tempfile::NamedTempFile::new().unwrap();
    let mistake = "def request: if .subject == \"Invoice\" then error(\"Quoted\") else {body: .} end;";
    fs::write(file.path(), format!("{mistake} def response: {{id: 1}};")).unwrap();
    let setup = corp(&gateway).set("providers.corp.mapping_file", file.path().to_str());
    let process =
        Process::start(&database, &setup.smtp("relay", backup.address()).set("telemetry.log_level", "debug")).await;
    for request in emails("ada", 4) {
        let status = process.wait_for(&process.send(request).await, Status::SuccessSent).await;
        assert_eq!(history(&status), ["1 ATTEMPT corp UNFIT_HERE", "1 ATTEMPT relay ACCEPTED"]);
        assert_eq!(status.events[0].detail, "the mapping's `request` (line 1) failed: Quoted");
    }

    fs::write(file.path(), mapping_of_the_manual()).unwrap();
    process.wrote("\"changed\":\"providers.corp.mapping\"").await;
    let status = process.wait_for(&process.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT corp ACCEPTED"]);
    assert!(!process.log().contains("Quoted"));
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn check_config_names_the_line_of_a_mistake_and_a_test_shows_the_answer() {
    let gateway = HttpPeer::start(&[accepted()]).await;
    let settings = format!(
        "[providers.corp]\nkind = \"http\"\nurl = {:?}\nmapping_file = \"corp.jq\"\n[chains]\ndefault = [\"corp\"]\n",
        gateway.url()
    );
    let workspace = Workspace::new(&settings).await;
    let response = "def response: .body;\n";
    // One mistake of the text, and one that a sample email shows. `gateway/samples/tests.rs` has the others.
    for (mapping, expected) in [
        ("def request:\n {body: nothing};", "line 3: there is no function `nothing`"),
        ("def request: {body: {to: .To}};", "leaves out recipient 1 of 1"),
    ] {
        workspace.write("corp.jq", format!("{response}{mapping}"));
        let output = run(workspace.postrider(["check-config"])).await;
        assert!(output.code == 2 && output.err.contains(expected), "{mapping}: {}", output.err);
    }
    for (mapping, expected) in [
        ("def request: {body: .};", "`request` needs a `response`"),
        ("def a: 1;", "expected one of"),
        ("def request: {body: {recipients, subject, html}}; def response: .;", "an email without HTML lacks its body"),
    ] {
        workspace.write("corp.jq", mapping);
        assert!(run(workspace.postrider(["check-config"])).await.err.contains(expected), "{mapping}");
    }

    // As Notepad saves it.
    workspace.write("corp.jq", format!("\u{feff}{}", mapping_of_the_manual().replace('\n', "\r\n")));
    let output = run(workspace.postrider(["check-config", "--show"])).await;
    assert!(output.expect_success().contains("idempotency = \"0s\""));
    let warning =
        read("docs/http-api.md").lines().find(|line| line.starts_with("providers.corp.mapping:")).unwrap().to_owned();
    assert!(output.err.contains(&warning), "{}", output.err);

    let program = workspace.serve().await;
    let output =
        program.run(["providers", "test", "corp", "--from", "shop@example.com", "--to", "ada@example.org"]).await;
    assert!(output.out.contains(r#"accepted: 200 {"resultCode": "OK", "requestId": "8812"}"#), "{}", output.out);
    program.stop().await;
}

/// A gateway with that mapping, and a relay as its backup.
fn with_backup(gateway: &HttpPeer, mapping: &str, backup: &SmtpServer) -> Setup {
    corp(gateway).set("providers.corp.mapping", mapping).smtp("relay", backup.address())
}

/// What `check-config` says about the mappings.
async fn findings(setup: Setup) -> String {
    let file = tempfile::NamedTempFile::new().unwrap();
    setup.write("postgres://127.0.0.1:1/unused", file.path());
    let output = run(postrider(["check-config", "--config", file.path().to_str().unwrap()])).await;
    output.err.lines().filter(|line| output.code != 0 || line.contains("mapping")).collect::<Vec<_>>().join("\n")
}

async fn findings_for(mapping: &str) -> String {
    findings(Setup::new().http("corp", "http://127.0.0.1:1/").set("providers.corp.mapping", mapping)).await
}

#[tokio::test]
async fn replacing_each_line_end_of_a_long_text_takes_little_memory() {
    let (mut gateway, backup, database) =
        (HttpPeer::start(&[accepted()]).await, relay("relay").await, Database::new().await);
    let mapping = r#"def request: {body: {to, html: (.text | gsub("\n"; "<br>"))}}; def response: {id: 1};"#;
    let process = Process::start(&database, &with_backup(&gateway, mapping, &backup)).await;
    let text: String = (0..4_000).map(|line| format!("{line:074}\n")).collect();
    let mut request = email_to("ada@example.net");
    request.email.as_mut().unwrap().text.clone_from(&text);
    let before = process.peak_memory();
    process.wait_for(&process.send(request).await, Status::SuccessSent).await;
    assert_eq!(gateway.request().await.json()["html"], text.replace('\n', "<br>"));
    let growth = process.peak_memory() - before;
    assert!(growth < 100_000_000, "{growth} bytes");
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn replacing_each_tag_of_a_large_table_takes_little_memory() {
    let (mut gateway, backup, database) =
        (HttpPeer::start(&[accepted()]).await, relay("relay").await, Database::new().await);
    let mapping = r#"def request: {body: {to, text: (.text | gsub("<style.*?</style>|<[^>]*>"; " "))}};
        def response: {id: 1};"#;
    let process = Process::start(&database, &with_backup(&gateway, mapping, &backup)).await;
    let mut request = email_to("ada@example.net");
    request.email.as_mut().unwrap().text = "<tr><td>12</td><td>Item</td></tr>\n".repeat(20_000);
    let before = process.peak_memory();
    process.wait_for(&process.send(request).await, Status::SuccessSent).await;
    assert_eq!(gateway.request().await.json()["text"], "  12  Item  \n".repeat(20_000));
    let growth = process.peak_memory() - before;
    assert!(growth < 70_000_000, "{growth} bytes");
    process.finish().await;
}

/// Checks all results of each expression, which may use the functions of the manual.
async fn assert_results(table: &[(&str, &str)]) {
    for (expression, expected) in table {
        let mapping = format!("{} def check: error([{expression}] | tojson);", mapping_of_the_manual());
        let found = findings_for(&mapping).await;
        assert!(found.ends_with(&format!("failed: [{expected}]")), "{expression}: {found}");
    }
}

#[tokio::test]
async fn the_snippets_of_the_manual_take_each_form_of_their_input() {
    assert_results(&[
        (r#"[{name: "X-A", value: "1"}] | from_entries"#, r#"{"X-A":"1"}"#),
        (r#"{address: "a@x.example"} | ., .name = "A" | mailbox"#, r#""a@x.example","\"A\" <a@x.example>""#),
        (
            r#"{items: [{type: "spam", time: (0, "2026-03-14T21:30:00Z", null)}]} | events.occurred_at"#,
            r#""1970-01-01T00:00:00Z","2026-03-14T21:30:00Z",null"#,
        ),
    ])
    .await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_complete_mapping_gets_no_warning() {
    // The blind copies are only in the envelope, `recipients`.
    let mapping = "def request: {body: (del(.bcc) | .headers |= from_entries)}; def response: .body;";
    assert_eq!(findings_for(mapping).await, "");
    for name in ["azure", "cloudflare", "mailersend", "mailjet", "mandrill", "smtp2go"] {
        assert_eq!(findings(mappings::add(Setup::new(), name, name, "http://127.0.0.1:1")).await, "");
    }
}

#[tokio::test]
async fn an_answer_that_looks_like_a_web_page_or_a_redirect_causes_no_second_copy() {
    let html = "Content-Type: text/html\r\n";
    let table = [
        (200, html, "<br />\n<b>Notice</b>: Undefined index<br />\n{\"result\": \"SENT\"}"),
        (200, html, "SENT as <7@gw>"),
        (200, html, "<html><p>SENT</p></html>"),
        (302, "Location: /SENT/7\r\n", ""),
    ];
    let answers = table.map(|(status, headers, body)| Behaviour::Answer(response(status, headers, body)));
    let (gateway, backup, database) = (HttpPeer::start(&answers).await, relay("relay").await, Database::new().await);
    let mapping = r#"def response: select(.headers.location // .body | test("SENT")) | {id: 7};"#;
    let process = Process::start(&database, &with_backup(&gateway, mapping, &backup)).await;
    for (request, (code, _, body)) in emails("ada", 4).into_iter().zip(table) {
        let status = process.wait_for(&process.send(held(request)).await, Status::SuccessSent).await;
        assert_eq!(history(&status), ["1 ATTEMPT corp ACCEPTED"], "{body}");
        assert_eq!(status.events[0].code, code.to_string());
    }
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_account_that_accepts_emails_but_sends_none_is_left_and_reported() {
    let queued =
        r#"[{"email": "ada@example.net", "status": "queued", "queued_reason": "account-suspended", "_id": "1"}]"#;
    let paused = Behaviour::Answer(response(202, "x-message-id: 1\r\nx-send-paused: true\r\n", ""));
    for (name, behaviour, cause) in
        [("mandrill", answer(queued), "account-suspended"), ("mailersend", paused, "paused")]
    {
        let (api, backup) = (HttpPeer::start(&[behaviour]).await, relay("relay").await);
        let setup = mappings::add(Setup::new(), "main", name, &api.base());
        let app = TestApp::start(&setup.smtp("relay", backup.address())).await;
        let status = app.wait_for(&app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
        assert_eq!(history(&status), ["1 ATTEMPT main MISCONFIGURED", "1 ATTEMPT relay ACCEPTED"]);
        let reported =
            async { while !run(postrider(["problems", "--address", app.url()])).await.out.contains(cause) {} };
        tokio::time::timeout(Duration::from_secs(30), reported).await.expect("a problem names the cause");
        app.finish().await;
    }
}

/// Sends two emails through a gateway that revokes the first token. Returns the token server, which gives these answers.
async fn log_in(answers: &[Behaviour], change: fn(Setup) -> Setup) -> HttpPeer {
    let revoked = Behaviour::Answer(response(401, "", ""));
    let (tokens, gateway) = (HttpPeer::start(answers).await, HttpPeer::start(&[accepted(), revoked, accepted()]).await);
    let (backup, database) = (relay("relay").await, Database::new().await);
    let setup = with_backup(&gateway, "def response: {id: 1};", &backup)
        .set("providers.corp.oauth.token_url", tokens.url())
        .set("providers.corp.oauth.client_id", "shop")
        .set("providers.corp.oauth.client_secret", "a:b+c");
    let process = Process::start(&database, &change(setup)).await;
    for request in emails("ada", 2) {
        let status = process.wait_for(&process.send(request).await, Status::SuccessSent).await;
        assert_eq!(history(&status), ["1 ATTEMPT corp ACCEPTED"]);
    }
    process.finish().await;
    tokens
}

#[tokio::test]
async fn a_token_of_apigee_is_a_bearer_token() {
    log_in(&[answer(r#"{"access_token": "t0ken", "token_type": "BearerToken", "expires_in": "1799"}"#)], |setup| setup)
        .await;
}

#[tokio::test]
async fn a_token_server_gets_the_audience() {
    let issued = answer(r#"{"access_token": "t0ken"}"#);
    let request = log_in(&[issued], |setup| setup.set("providers.corp.oauth.audience", "mail")).await.request().await;
    assert_eq!(request.body, b"client_id=shop&client_secret=a%3Ab%2Bc&audience=mail&grant_type=client_credentials");
    assert_eq!(request.header("authorization"), None);
}

#[tokio::test]
async fn a_token_server_that_refuses_the_secret_in_the_body_gets_it_by_basic_from_then_on() {
    let refusal = Behaviour::Answer(response(401, "", r#"{"error": "invalid_client"}"#));
    let mut tokens = log_in(&[refusal, answer(r#"{"access_token": "t0ken"}"#)], |setup| setup).await;
    assert_eq!(tokens.request().await.header("authorization"), None);
    let basic = format!("Basic {}", BASE64_STANDARD.encode("shop:a%3Ab%2Bc"));
    for request in [tokens.request().await, tokens.request().await] {
        assert_eq!(request.header("authorization"), Some(&*basic));
        assert_eq!(request.body, b"grant_type=client_credentials");
    }
}
