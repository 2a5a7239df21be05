//! Mappings: what they send, how their results are read, and what their mistakes do.

use serde_json::json;

use super::*;

const TOKEN: &str = "k3y-0123456789abcdef";

/// Passes on every recipient and file.
const REQUEST: &str = "def request: {headers: {\"X-Key\": $token}, body: {to, cc, bcc, attachments, from, text}};";
const RESPONSE: &str = "def response: .body;";

fn mapped_settings(url: &str, mapping: &str) -> config::HttpProvider {
    let settings = format!(
        "database.url = \"postgres://localhost/x\"\nchains.default = [\"api\"]\n[providers.api]\nkind = \"http\"\n\
         url = {url:?}\ntoken = {TOKEN:?}\nmapping = '''\n{mapping}'''"
    );
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), settings).unwrap();
    let settings = config::load::<&str, &str>(Some(file.path()), []).unwrap_or_else(|errors| panic!("{errors}"));
    let config::ProviderKind::Http(http) = settings.providers["api"].kind.clone() else { panic!("another kind") };
    http
}

fn mapped(url: &str, mapping: &str) -> HttpApiProvider {
    gateway::provider(ProviderName::new("api"), &mapped_settings(url, mapping)).unwrap()
}

fn all_recipients(message: &Message) -> Vec<u16> {
    let Email { to, cc, bcc, .. } = &message.email;
    (0..(to.len() + cc.len() + bcc.len()) as u16).collect()
}

fn to_ada() -> Message {
    let mut message = bare(UnknownOutcome::Resend);
    let (to, subject) = (vec![mailbox(None, "ada@example.org")], "Secret subject".to_owned());
    message.email = Email { to, cc: Vec::new(), bcc: Vec::new(), subject, ..message.email };
    message
}

/// Sends the message to a peer that accepts it. `special` replaces the request for emails with a secret subject, so that
/// the samples pass.
async fn send_with(special: &str, message: Message) -> (Outcome, HttpPeer) {
    let peer = HttpPeer::start(&[Behaviour::Answer(response(200, "", r#"{"id":"1"}"#))]).await;
    let mapping = format!(
        "def request: if .subject == \"Secret subject\" then {special} else {{body: .}} end; {RESPONSE} def t: $token;"
    );
    let recipients = all_recipients(&message);
    let outcome = mapped(&peer.url(), &mapping).send(send_request(message, &recipients)).await;
    (outcome, peer)
}

async fn outcome_for(response_function: &str, answer: String, message: Message) -> Outcome {
    let peer = HttpPeer::start(&[Behaviour::Answer(answer)]).await;
    let recipients = all_recipients(&message);
    mapped(&peer.url(), &format!("{REQUEST} {response_function}")).send(send_request(message, &recipients)).await
}

#[tokio::test]
async fn a_request_has_the_mapped_path_headers_and_body_and_only_the_offered_recipients() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer(response(200, "", r#"{"id":"1"}"#))]).await;
    let request = r#"def request: {path: "/v2/\(.tags | length)?x=1", headers: {"X-Key": $token, "X-None": null},
        body: {to, cc, bcc, files: [.attachments[].content]}};"#;
    let provider = mapped(&peer.url(), &format!("{request} {RESPONSE}"));
    let mut message = to_ada();
    message.email.tags.clear();
    message.email.to.push(mailbox(Some("Bob"), "bob@example.org"));
    message.email.attachments =
        vec![postrider_test_support::specimen::attachment("a.pdf", "application/pdf", None, vec![1; 4])];
    let outcome = provider.send(send_request(message, &[1])).await;
    assert_eq!(outcome.provider_message_id.as_deref(), Some("1"));

    let received = peer.request().await;
    assert_eq!(received.line, "POST /v2/0?x=1 HTTP/1.1");
    let to = json!([{"address": "bob@example.org", "name": "Bob"}]);
    assert_eq!(received.json(), json!({"to": to, "cc": [], "bcc": [], "files": ["AQEBAQ=="]}));
    let headers = ["x-key", "x-none", "authorization", "idempotency-key"].map(|name| received.header(name));
    assert_eq!(headers, [Some(TOKEN), None, None, None]);
    let capabilities = provider.capabilities();
    assert!(!capabilities.separate_envelope && capabilities.idempotency.is_none());
}

#[tokio::test]
async fn a_token_that_the_mapping_does_not_place_is_a_bearer_token() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer(response(200, "", r#"{"id":"1"}"#))]).await;
    let mapping = format!("# No $token here.\ndef request: {{body: .}}; {RESPONSE}");
    let settings =
        config::HttpProvider { idempotency: Duration::from_secs(60), ..mapped_settings(&peer.url(), &mapping) };
    let message = to_ada();
    let id = message.id.to_string();
    gateway::provider(ProviderName::new("api"), &settings).unwrap().send(send_request(message, &[0])).await;
    let received = peer.request().await;
    assert_eq!(received.header("authorization"), Some(&*format!("Bearer {TOKEN}")));
    assert_eq!(received.header("idempotency-key"), Some(&*id));
}

#[tokio::test]
async fn a_mistake_in_a_request_sends_nothing_and_leaves_the_email_to_the_next_provider() {
    let mut message = to_ada();
    // The blind copy goes to the sender, whose address is in the request anyway.
    message.email.bcc = vec![message.email.from.clone()];
    message.email.attachments =
        vec![postrider_test_support::specimen::attachment("a.pdf", "application/pdf", None, vec![1])];
    let table = [
        ("{body: {from, bcc, attachments}}", "leaves out recipient 1 of 2"),
        ("{body: {from, to, attachments}}", "leaves out recipient 2 of 2"),
        ("{body: {to, bcc}}", "leaves out attachment 1"),
        ("{body: (.attachments[0].content |= .[:20])}", "leaves out attachment 1"),
        ("error(\"no invoices here\")", "failed: no invoices here"),
        ("error($token)", "failed: [secret]"),
        ("{body: (.subject + 1)}", "failed: cannot calculate \"Secret subject\" + 1"),
        ("empty", "must give an object"),
        ("{to, bcc, attachments}", "no other keys than body"),
        ("{headers: {}}", "gives no body"),
        ("{body: .}, {body: .}", "several results"),
        ("{body: (. + {size: infinite})}", "not JSON"),
        ("{body: ., path: \"//other.example/x\"}", "on the host of `url`"),
        ("{body: ., path: \"https://other.example/\"}", "on the host of `url`"),
        ("{body: ., path: \"//localhost:1/\"}", "on the host of `url`"),
        ("{body: ., headers: {Host: \"other.example\"}}", "may not set the header host"),
        ("{body: ., headers: {\"Content-Length\": 1}}", "may not set the header content-length"),
        ("{body: ., headers: {A: \"1\\r\\nB: 2\"}}", "line break"),
        ("{body: ., headers: {\"A: 1\\r\\nB\": \"2\"}}", "invalid name"),
        ("(def f: try f catch 1; f)", "does not end"),
        ("(def f: [f]; f)", "does not end"),
        ("last(repeat(1))", "does not end"),
    ];
    for (special, expected) in table {
        let (outcome, mut peer) = send_with(special, message.clone()).await;
        let scope = OutcomeScope::MessageAtProvider;
        assert_outcome(&outcome, OutcomeClass::Declined, scope, "mapping", ProviderSignal::Neutral);
        let detail = &outcome.verdicts[0].1.detail;
        assert!(
            detail.starts_with("the mapping's `request` (line 1) ") && detail.contains(expected),
            "{special}: {detail}"
        );
        assert!(peer.is_quiet(), "{special}");
    }
    let (outcome, mut peer) = send_with("{body: {from, to, bcc, attachments}}", message).await;
    assert_eq!(outcome.verdicts[1].1.class, OutcomeClass::Accepted);
    assert_eq!(peer.request().await.json()["to"][0]["address"], "ada@example.org");
}

#[tokio::test]
async fn the_history_of_a_sensitive_email_gets_no_error_of_jq_and_no_answer() {
    let sensitive = || Message { sensitive: true, ..to_ada() };
    let answer = || response(200, "", r#"{"echo":"Secret subject"}"#);
    for outcome in [
        send_with(".subject + 1", sensitive()).await.0,
        send_with("error(.subject)", sensitive()).await.0,
        outcome_for("def response: .body.echo + 1;", answer(), sensitive()).await,
    ] {
        let detail = &outcome.verdicts[0].1.detail;
        assert!(detail.ends_with("its error is not kept for a sensitive email"), "{detail}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn success_must_be_said_and_some_statuses_keep_their_meaning() {
    use OutcomeClass::*;
    let table = [
        (200, "{id: .body.ref}", Accepted),
        (202, "{id: .headers[\"x-id\"]}", Accepted),
        (200, "{status: \"accepted\"}", Accepted),
        (200, "{recipients: [.request.recipients[] | {address, status: \"accepted\"}]}", Accepted),
        (200, "{recipients: [{address: \"other@example.org\", status: \"accepted\"}]}", OutcomeUnknown),
        (200, "{id: .body.missing}", OutcomeUnknown),
        (200, "{}", OutcomeUnknown),
        (200, "empty", OutcomeUnknown),
        (200, "true", OutcomeUnknown),
        (200, ".body.ref + 1", OutcomeUnknown),
        (200, "{id: 1}, {id: 2}", OutcomeUnknown),
        (200, "{error: {code: \"VALIDATION_ERROR\"}}", Unavailable),
        (200, "{error: {class: \"recipient_rejected\"}}", RecipientRejected),
        (400, "error", Declined),
        (400, "{error: {code: \"VALIDATION_ERROR\"}}", Declined),
        (400, "{error: {class: \"message_rejected\"}}", MessageRejected),
        (500, "{id: .body.ref}", Unavailable),
        (401, "{error: {code: \"x\"}}", Misconfigured),
        (401, "{error: {class: \"quota_used_up\"}}", QuotaUsedUp),
        (429, "{id: .body.ref}", Throttled),
        (503, "{recipients: [{index: 0, status: \"rejected\"}]}", Unavailable),
        (302, "{id: 1}", Misconfigured),
        (302, "{id: .headers[\"x-id\"]}", Misconfigured),
        (301, "if .body.error then {error: {}} else {id: 1} end", Misconfigured),
        (302, "{error: {code: .body.ref}}", Misconfigured),
        (302, "{error: {class: \"message_rejected\", detail: .body}}", Misconfigured),
        (302, "select(.status == 302) | {id: 1}", Misconfigured),
        (302, "{id: .headers.location}", Misconfigured),
        (302, "select(.headers.location == \"/sent\") | {id: 1}", Accepted),
    ];
    for (status, function, class) in table {
        let answer = response(status, "X-Id: 7\r\nLocation: /sent\r\n", r#"{"ref":"r-1"}"#);
        let outcome = outcome_for(&format!("def response: {function};"), answer, to_ada()).await;
        assert_eq!(outcome.verdicts[0].1.class, class, "{status} {function}");
    }
}

#[tokio::test]
async fn a_mapping_reads_lists_and_texts_but_takes_no_login_page_for_success() {
    let html = "Content-Type: text/html\r\n";
    let function =
        "def response: select(.body == \"OK\" or .body == [1] or .body == null or .status == 201) | {id: 1};";
    for (answer, class) in [
        (response(200, html, "OK"), OutcomeClass::Accepted),
        (response(200, html, "Queued"), OutcomeClass::OutcomeUnknown),
        (response(200, html, "<b>Notice</b> {\"id\": 1}"), OutcomeClass::OutcomeUnknown),
        (response(200, "", "[1]"), OutcomeClass::Accepted),
        (response(200, "", ""), OutcomeClass::Accepted),
        (response(200, "", &"[".repeat(60_000)), OutcomeClass::OutcomeUnknown),
        (response(201, html, "<p>Log in</p>"), OutcomeClass::Misconfigured),
    ] {
        assert_eq!(outcome_for(function, answer, to_ada()).await.verdicts[0].1.class, class);
    }
    let outcome = outcome_for(function, response(200, "", &format!("{{\"key\": \"{TOKEN}\"}}")), to_ada()).await;
    let expected = "the mapping's `response` gives no id, status or error; the answer: {\"key\": \"[secret]\"}";
    assert_eq!(outcome.verdicts[0].1.detail, expected);
}

#[tokio::test]
async fn a_check_posts_no_email() {
    use postrider_email::delivery::StepResult::*;
    let check = "def check: {path: \"/account\"};";
    let (get_url, get_account) = ("GET /v1/emails?tenant=7 HTTP/1.1", "GET /account HTTP/1.1");
    let table = [
        ("", 405, "", get_url, Inconclusive, ProviderSignal::Neutral),
        ("", 401, "", get_url, Inconclusive, ProviderSignal::Neutral),
        ("", 503, "", get_url, Failed, FAILING),
        (check, 200, r#"{"name":"shop"}"#, get_account, Passed, ProviderSignal::Healthy),
        (check, 200, r#"{"error":{"code":"x"}}"#, get_account, Passed, ProviderSignal::Healthy),
        (check, 200, r#"{"error":{"class":"misconfigured"}}"#, get_account, Failed, ProviderSignal::Misconfigured),
        (check, 401, "", get_account, Failed, ProviderSignal::Misconfigured),
        (check, 404, "", get_account, Failed, ProviderSignal::Refusing),
        (
            "def check: {body: {key: $token}};",
            200,
            "\"PONG!\"",
            "POST /v1/emails?tenant=7 HTTP/1.1",
            Passed,
            ProviderSignal::Healthy,
        ),
    ];
    for (check, status, body, line, result, signal) in table {
        let mut peer = HttpPeer::start(&[Behaviour::Answer(response(status, "", body))]).await.scripting_checks();
        let checked = mapped(&peer.url(), &format!("{REQUEST} {RESPONSE} {check}")).check().await;
        assert_eq!((checked.result(), checked.signal), (result, signal), "{check} {status} {body}");
        assert_eq!(peer.request().await.line, line);
        let detail = &checked.steps.last().unwrap().detail;
        assert!(result != Passed || *detail == format!("{status} {body}"), "{detail}");
    }
}

#[tokio::test]
async fn a_header_may_have_characters_beyond_ascii() {
    let (outcome, _peer) = send_with("{body: ., headers: {\"X-Campaign\": \"März\"}}", to_ada()).await;
    assert_eq!(outcome.verdicts[0].1.class, OutcomeClass::Accepted);
}
