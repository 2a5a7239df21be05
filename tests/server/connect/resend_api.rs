//! The routes of Resend's API.

use std::time::Duration;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider_config::{ClientScope, KeyHash, Settings};
use postrider_email::message::MessageId;
use postrider_test_support::{
    caller::until,
    json_caller::{JsonAnswer, JsonCaller, client_builder},
    postgres::Database,
    process::Process,
    program::{NOBODY, Program},
    service::{Service, service_with},
    setup::Setup,
};
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};

use super::{KEY, admit, limits::gzip};

/// A service, and a caller with the key of the client `billing`, which may also inspect messages.
struct Api {
    service: Service,
    caller: JsonCaller,
}

impl Api {
    async fn start(change: impl FnOnce(&mut Settings)) -> Self {
        let service = service_with(|settings| {
            admit(settings).scopes.insert(ClientScope::Inspect);
            change(settings);
        })
        .await;
        Self { caller: JsonCaller::new(service.address), service }
    }

    fn anonymous(&self, method: Method, path: &str) -> RequestBuilder {
        self.caller.client.request(method, format!("{}{path}", self.caller.url))
    }

    fn post(&self, path: &str, body: &Value) -> RequestBuilder {
        self.anonymous(Method::POST, path).bearer_auth(KEY).json(body)
    }

    async fn send(&self, email: &Value) -> JsonAnswer {
        JsonAnswer::to(self.post("/emails", email)).await
    }

    async fn batch(&self, emails: &Value, header: &str, value: &str) -> JsonAnswer {
        JsonAnswer::to(self.post("/emails/batch", emails).header(header, value)).await
    }

    async fn call(&self, method: Method, path: &str) -> JsonAnswer {
        JsonAnswer::to(self.anonymous(method, path).bearer_auth(KEY)).await
    }

    /// Sends an email, and returns it as it was stored.
    async fn stored(&self, email: &Value) -> Value {
        let id = json!({"messageId": self.send(email).await.ok()["id"]});
        let request = self.caller.post("OperatorService/GetMessage").bearer_auth(KEY).json(&id);
        JsonAnswer::to(request).await.ok()["request"]["email"].take()
    }

    async fn messages(&self) -> i64 {
        self.service.database.count("message").await
    }
}

/// A valid email with these further fields.
fn email(fields: Value) -> Value {
    let mut email = json!({"from": "shop@example.com", "to": "ada@example.net", "subject": "Invoice", "text": "Hello"});
    email.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    email
}

#[track_caller]
fn assert_error(answer: &JsonAnswer, status: u16, name: &str, text: &str) {
    assert_eq!((answer.status, &answer.body["name"]), (status, &json!(name)), "{answer:?}");
    assert_eq!(answer.body["statusCode"], status);
    assert!(answer.body["message"].as_str().unwrap().contains(text), "{text}: {answer:?}");
}

#[tokio::test]
async fn every_field_is_stored() {
    let api = Api::start(|_| {}).await;
    let fields = json!({
        "from": "Shop (EU), Inc. <shop@example.com>",
        "to": ["\"Lovelace, \\\"Ada\\\"\" <ada@example.net>", "=?utf-8?q?M=C3=BCller?= <m@example.net>"],
        "cc": "<cc@example.net>", "bcc": ["bcc@example.net"], "reply_to": "help@example.com",
        "html": "<img src=\"cid:logo\">", "headers": {"X-Order": "4711"}, "tags": [{"name": "order", "value": "4711"}],
        "attachments": [
            {"filename": "a.CSV", "content": "YSxi\nCg=="},
            {"filename": "b.txt", "content": b"a,b\n", "content_type": "text/markdown", "path": null},
            {"filename": "c.txt", "content": {"type": "Buffer", "data": b"a,b\n"}},
            {"filename": "logo.gif", "content": BASE64_STANDARD.encode(b"GIF89a\x01\0\x01\0"), "content_id": "logo"},
        ],
        "template": null, "topic_id": "", "scheduled_at": null,
    });
    let stored = api.stored(&email(fields)).await;
    for (pointer, expected) in [
        ("/from/name", "Shop (EU), Inc."),
        ("/to/0/name", "Lovelace, \"Ada\""),
        ("/to/1/name", "Müller"),
        ("/cc/0/address", "cc@example.net"),
        ("/bcc/0/address", "bcc@example.net"),
        ("/replyTo/0/address", "help@example.com"),
        ("/subject", "Invoice"),
        ("/text", "Hello"),
        ("/html", "<img src=\"cid:logo\">"),
        ("/headers/0/value", "4711"),
        ("/metadata/order", "4711"),
        ("/attachments/3/contentId", "logo"),
    ] {
        assert_eq!(stored.pointer(pointer), Some(&json!(expected)), "{pointer}");
    }
    for (index, media_type) in ["text/csv", "text/markdown", "text/plain"].into_iter().enumerate() {
        let file = &stored["attachments"][index];
        assert_eq!(file["content"], "YSxiCg==");
        assert!(file["contentType"].as_str().unwrap().starts_with(media_type), "{file}");
    }
}

#[tokio::test]
async fn what_cannot_be_honored_is_refused_by_name() {
    let api = Api::start(|_| {}).await;
    let tag = json!({"name": "a", "value": "b"});
    let long = "x".repeat(100_000);
    let cases = [
        (json!({"template": {"id": "welcome"}}), " template: is not supported"),
        (json!({"topic_id": "news"}), " topic_id: is not supported"),
        (json!({"attachments": [{"path": "http://127.0.0.1:1/a.pdf"}]}), " attachments[0].path: is not supported"),
        (json!({"attachments": [{"filename": "a.txt", "content": [256]}]}), " attachments[0].content: is not base64"),
        (json!({"attachments": [{"filename": "a.txt", "content": [long]}]}), " attachments[0].content: is not base64"),
        (json!({"scheduled_at": "tomorrow at 9am"}), " scheduled_at: is not a time"),
        (json!({"scheduled_at": "2999-01-01T00:00:00Z"}), " scheduled_at: "),
        (json!({"send_at": 1}), "has the unknown field \"send_at\""),
        (json!({long.as_str(): 1}), "has the unknown field \"xxx"),
        (json!({"cc": ["a@example.net", "nobody"]}), " cc[1]: has no"),
        (json!({"cc": "a@example.net, B <b@example.net>"}), " cc: has several mailboxes"),
        (json!({"cc": "\"A\" <a@example.net>, \"B\" <b@example.net>"}), " cc: has several mailboxes"),
        (json!({"subject": 1}), " subject: is not a string"),
        (json!({"headers": {"X-Postrider-Tags": "a"}}), "has \"X-Postrider-Tags\", which this API does not support"),
        (
            json!({"headers": {"Bcc": "a@b.example"}}),
            " headers: has \"Bcc\", which a caller cannot set; use the field bcc",
        ),
        (json!({"tags": long}), " tags: is not a list"),
        (json!({"tags": [tag, tag]}), " tags[1].name: is also"),
        (json!({"tags": [{"name": "a", "value": "v".repeat(501)}]}), " tags[\"a\"]: has 501"),
    ];
    for (fields, text) in &cases {
        let answer = api.send(&email(fields.clone())).await;
        assert_error(&answer, 422, "validation_error", text);
        assert!(answer.body.to_string().len() < 1_000, "{text}");
    }

    let not_json = api.post("/emails", &Value::Null).body("{");
    assert_error(&JsonAnswer::to(not_json).await, 422, "validation_error", "is not JSON");
    for (method, path, name) in [
        (Method::DELETE, "/contacts/ada@example.net", "DELETE /contacts/ID"),
        (Method::GET, "/emails", "GET /emails"),
        (Method::PATCH, "/emails/1", "PATCH /emails/ID"),
        (Method::GET, "/emails/1/attachments", "GET /emails/ID/attachments"),
    ] {
        assert_error(&api.call(method, path).await, 501, "not_implemented", &format!("{name} is not supported"));
    }
    assert_eq!(api.messages().await, 0);
}

#[tokio::test]
async fn a_value_that_cannot_be_read_is_not_also_called_empty() {
    let api = Api::start(|_| {}).await;
    for (fields, cause) in [
        (
            json!({"attachments": [{"filename": "a.txt", "content": "Hello World"}]}),
            "attachments[0].content: is not base64 or a list of bytes",
        ),
        (
            json!({"attachments": [{"path": "http://127.0.0.1:1/a.pdf"}]}),
            "attachments[0].path: is not supported; send the file as content",
        ),
        (json!({"template": {"id": "welcome"}, "text": null}), "template: is not supported; send html or text"),
        (json!({"from": 1}), "from: is not a string"),
    ] {
        assert_eq!(api.send(&email(fields)).await.body["message"], format!("the request is invalid: {cause}"));
    }
}

#[tokio::test]
async fn the_key_of_a_batch_applies_to_each_position() {
    let api = Api::start(|_| {}).await;
    let one = email(json!({}));
    api.batch(&json!([one, one]), "idempotency-key", "k").await.ok();
    api.batch(&json!([one, one, one]), "idempotency-key", "k").await.ok();
    JsonAnswer::to(api.post("/emails", &one).header("idempotency-key", "k")).await.ok();
    assert_eq!(api.messages().await, 4);
}

#[tokio::test]
async fn a_strict_batch_stores_nothing_if_one_email_is_refused() {
    let api = Api::start(|_| {}).await;
    let (valid, other) = (email(json!({})), email(json!({"subject": "Other"})));
    for invalid in [json!({"to": "nobody"}), json!({"template": {"id": "welcome"}})] {
        let answer = api.batch(&json!([valid, email(invalid)]), "x-batch-validation", "strict").await;
        assert_error(&answer, 422, "validation_error", "emails[1]: ");
    }
    assert_eq!(api.messages().await, 0);

    let first = api.batch(&json!([valid, other]), "idempotency-key", "k").await.ok();
    assert_ne!(first["data"][0]["id"], first["data"][1]["id"]);
    assert_eq!(api.batch(&json!([valid, other]), "idempotency-key", "k").await.ok(), first);
    let changed = api.batch(&json!([valid, valid, valid]), "idempotency-key", "k").await;
    assert_error(&changed, 409, "invalid_idempotent_request", "emails[1]: the Idempotency-Key was used");
    assert_eq!(api.messages().await, 2);
}

#[tokio::test]
async fn a_permissive_batch_stores_its_valid_emails() {
    let api = Api::start(|_| {}).await;
    let emails = json!([email(json!({"topic_id": "news"})), email(json!({})), 7]);
    assert_error(&api.batch(&emails, "x-batch-validation", "lax").await, 422, "validation_error", "x-batch-validation");
    let answer = api.batch(&emails, "x-batch-validation", "permissive").await.ok();
    assert_eq!(answer["data"].as_array().unwrap().len(), 1);
    assert_eq!([&answer["errors"][0]["index"], &answer["errors"][1]["index"]], [0, 2]);
    assert_eq!(api.messages().await, 1);
}

#[tokio::test]
async fn a_quota_that_ends_within_a_batch_says_how_many_were_accepted() {
    let api = Api::start(|settings| admit(settings).messages_per_day = Some(2)).await;
    let answer = api.batch(&json!(vec![email(json!({})); 3]), "idempotency-key", "k").await;
    assert_error(&answer, 429, "daily_quota_exceeded", "the batch has 2 accepted emails already");
    assert!(answer.headers.contains_key("retry-after"));
    assert_eq!(api.messages().await, 2);
}

#[tokio::test]
async fn a_client_reads_and_cancels_only_its_own_emails_within_its_scopes() {
    let api = Api::start(|settings| {
        for (name, scope) in [("sender", ClientScope::Send), ("reader", ClientScope::Read)] {
            let client = settings.clients.entry(name.to_owned()).or_default();
            (client.keys, client.scopes) = (vec![KeyHash::from_key(name.as_bytes())], [scope].into());
        }
    })
    .await;
    let tomorrow = time::OffsetDateTime::now_utc().date().next_day().unwrap();
    let (at, tags) = (format!("{tomorrow}T12:00:00Z"), json!([{"name": "order", "value": "4711"}]));
    let id = api.send(&email(json!({"scheduled_at": at, "tags": tags}))).await.ok()["id"].take();
    let path = format!("/emails/{}", id.as_str().unwrap());
    let cancel = format!("{path}/cancel");

    for (key, method, path, status, name) in [
        ("sender", Method::GET, path.as_str(), 401, "restricted_api_key"),
        ("sender", Method::POST, cancel.as_str(), 404, "not_found"),
        ("reader", Method::GET, path.as_str(), 404, "not_found"),
        ("reader", Method::POST, "/emails", 401, "restricted_api_key"),
        ("unknown", Method::POST, "/emails/batch", 403, "invalid_api_key"),
        (KEY, Method::GET, "/emails/1", 422, "validation_error"),
    ] {
        let request = api.anonymous(method, path).bearer_auth(key).json(&json!({}));
        assert_error(&JsonAnswer::to(request).await, status, name, "");
    }
    assert_error(&JsonAnswer::to(api.anonymous(Method::GET, &path)).await, 401, "missing_api_key", "");

    // It is scheduled even if it has something else to wait for.
    api.service.database.execute("update lane set paused = true").await;
    let shown = api.call(Method::GET, &path).await.ok();
    assert_eq!((&shown["id"], &shown["tags"], &shown["to"]), (&id, &tags, &json!(["ada@example.net"])));
    assert_eq!([&shown["last_event"], &shown["scheduled_at"], &shown["subject"]], ["scheduled", at.as_str(), ""]);
    assert_eq!(shown["text"], Value::Null);
    assert_eq!(api.call(Method::POST, &cancel).await.ok(), json!({"object": "email", "id": id}));
    assert_eq!(api.call(Method::GET, &path).await.ok()["last_event"], "canceled");
}

#[tokio::test]
async fn a_server_without_clients_refuses_web_pages() {
    let api = Api::start(|settings| settings.clients.clear()).await;
    let from_page = api.post("/emails", &email(json!({}))).header("origin", "http://127.0.0.1");
    assert_error(&JsonAnswer::to(from_page).await, 403, "validation_error", "origin");
    api.send(&email(json!({}))).await.ok();
}

#[tokio::test]
async fn bytes_count_toward_the_size_limit_and_other_values_toward_the_memory_limit() {
    let api = Api::start(|settings| {
        settings.server.max_request_bytes = 256 * 1024;
        settings.server.max_inflight_bytes = Some(512 * 1024);
    })
    .await;
    let with_bytes = |count| email(json!({"attachments": [{"filename": "a.txt", "content": vec![b'a'; count]}]}));
    let compressed = |email: Value| {
        JsonAnswer::to(api.post("/emails", &email).header("content-encoding", "gzip").body(gzip(email.to_string())))
    };
    api.send(&with_bytes(80_000)).await.ok();
    compressed(with_bytes(80_000)).await.ok();
    assert_error(&api.send(&with_bytes(90_000)).await, 422, "validation_error", "limit of 262144 bytes");
    assert_error(&compressed(with_bytes(90_000)).await, 422, "validation_error", "limit of 262144 bytes");
    assert_error(&api.send(&email(json!({"cc": vec![0; 10_000]}))).await, 422, "validation_error", "more memory");
    assert_error(&api.send(&email(json!({"cc": vec![0; 60_000]}))).await, 422, "validation_error", "50000 values");
    assert_eq!(api.messages().await, 2);
}

#[tokio::test]
async fn refused_emails_are_recorded_and_accepted_ones_are_not() {
    let hash = KeyHash::from_key(KEY.as_bytes());
    let program =
        Program::serve(&format!("[clients.billing]\nkeys = [\"{hash}\"]\nmessages_per_day = 1\n{NOBODY}")).await;
    let caller = JsonCaller::new(program.address.trim_start_matches("http://").parse().unwrap());
    let unsupported = email(json!({"topic_id": "news"}));
    let later = format!("{}T12:00:00Z", time::OffsetDateTime::now_utc().date().next_day().unwrap());
    let valid = email(json!({"scheduled_at": later}));
    for (path, body, status) in [
        ("/emails", unsupported.clone(), 422),
        ("/emails/batch", json!([valid, unsupported]), 422),
        ("/emails/batch", json!([valid, valid]), 429),
    ] {
        let request = caller.client.post(format!("{}{path}", caller.url)).bearer_auth(KEY).json(&body);
        assert_eq!(JsonAnswer::to(request).await.status, status);
    }
    let recorded = "refused_email where protocol = 'http' and client = 'billing' and recipients[1] = 'ada@example.net'";
    until("the refusals are stored", async || program.database().count(recorded).await >= 4).await;
    assert_eq!(program.database().count("refused_email").await, 4);
    program.stop().await;
}

#[tokio::test]
async fn what_resends_libraries_write_is_accepted() {
    let api = Api::start(|_| {}).await;
    let calendar = "BEGIN:VCALENDAR\r\nMETHOD:REQUEST\r\nEND:VCALENDAR\r\n";
    let stored = api
        .stored(&email(json!({
            "headers": {
                "Content-Transfer-Encoding": "7bit", "Message-ID": "<1@shop>", "X-Entity-Ref-ID": 4711,
                "Reply-To": "Help <help@example.com>",
            },
            "tags": {"name": "order", "value": 4711}, "html": "<a href=\"cid:a\">Invoice</a>",
            "attachments": [
                {"filename": "invite.ics", "content": calendar},
                {"filename": false, "content": "JVBERi0xLjc=", "contentType": "application/pdf", "contentId": "a"},
            ],
        })))
        .await;
    assert_eq!(stored["headers"], json!([{"name": "X-Entity-Ref-ID", "value": "4711"}]));
    assert_eq!(stored["replyTo"][0]["address"], "help@example.com");
    assert_eq!(stored["metadata"], json!({"order": "4711"}));
    assert_eq!(stored["attachments"][0]["content"], BASE64_STANDARD.encode(calendar));
    assert_eq!(stored["attachments"][1]["filename"], "attachment.pdf");
    assert_eq!(stored["attachments"][1]["contentId"], "a");
}

/// Released versions have stored the fingerprint of the field for a request with the header.
#[tokio::test]
async fn a_header_reply_to_has_the_fingerprint_of_the_field() {
    let api = Api::start(|_| {}).await;
    let send = |fields| JsonAnswer::to(api.post("/emails", &email(fields)).header("idempotency-key", "a"));
    let by_field = send(json!({"reply_to": "Help <help@example.com>"})).await;
    let by_header = send(json!({"headers": {"Reply-To": "Help <help@example.com>"}})).await;
    assert_eq!(by_field.ok()["id"], by_header.ok()["id"]);
}

#[tokio::test]
async fn a_header_reply_to_may_list_several_addresses() {
    let api = Api::start(|_| {}).await;
    let send = |fields| JsonAnswer::to(api.post("/emails", &email(fields)).header("idempotency-key", "a"));
    let by_field = send(json!({"reply_to": ["a@example.com", "Help <help@example.com>"]})).await;
    let by_header = send(json!({"headers": {"Reply-To": "a@example.com, Help <help@example.com>"}})).await;
    assert_eq!(by_field.ok()["id"], by_header.ok()["id"]);
}

#[tokio::test]
async fn a_delay_in_words_is_kept_and_its_retry_is_a_duplicate() {
    let api = Api::start(|_| {}).await;
    let delayed = email(json!({"scheduled_at": "in 5 min"}));
    let send = || JsonAnswer::to(api.post("/emails", &delayed).header("idempotency-key", "a"));
    assert_eq!(send().await.ok()["id"], send().await.ok()["id"]);
    let is_delayed = "pending join message using (id) where due_at - message.accepted_at = '5 minutes'";
    assert_eq!((api.service.database.count(is_delayed).await, api.messages().await), (1, 1));
}

#[tokio::test]
async fn an_email_with_only_html_gets_a_text_unless_it_has_an_empty_one() {
    let api = Api::start(|_| {}).await;
    let html = r#"<p>Hello, <a href="https://shop.example/reset">reset it</a></p>"#;
    let stored = api.stored(&email(json!({"text": null, "html": html}))).await;
    assert_eq!(stored["text"].as_str().unwrap().trim(), "Hello, reset it <https://shop.example/reset>");
    assert_eq!(api.stored(&email(json!({"text": "", "html": html}))).await["text"], "");
}

#[tokio::test]
async fn the_log_names_a_route_that_is_not_supported() {
    let database = Database::new().await;
    let process = Process::start(&database, &Setup::new().set("process.roles", vec!["api"])).await;
    let request = client_builder().build().unwrap().get(format!("{}/contacts/a@b.example", process.url()));
    assert_eq!(JsonAnswer::to(request).await.status, 501);
    until("it is logged", || async { process.log().contains("GET /contacts/ID") }).await;
    process.finish().await;
}

#[tokio::test]
async fn a_batch_that_has_shifted_under_its_key_stores_nothing() {
    let api = Api::start(|_| {}).await;
    let by_resend = async |names: &[&str], text: &str| {
        let emails = Value::from_iter(names.iter().map(|name| email(json!({"to": name, "text": text}))));
        let request = api.post("/emails/batch", &emails).header("x-batch-validation", "permissive");
        JsonAnswer::to(request.header("idempotency-key", "resend")).await
    };
    let by_call = async |names: &[&str], text: &str| {
        let email = |to| json!({"from": {"address": "shop@example.com"}, "to": [{"address": to}], "text": text});
        let requests = Value::from_iter(names.iter().map(|name| json!({"email": email(name)})));
        let request = api.caller.post("EmailService/SendEmailBatch").bearer_auth(KEY).header("idempotency-key", "call");
        JsonAnswer::to(request.json(&json!({"requests": requests}))).await
    };
    let [ada, bob, cy] = ["Ada@example.net", "bob@example.net", "cy@example.net"];
    for (names, text, status, stored) in [
        (&[ada][..], "Hello", 200, 1),
        (&["nobody", ada], "Hello", 409, 1),
        (&[ada, bob], "Hello", 200, 2),
        (&[cy, ada, bob], "Hello", 409, 2),
        (&[ada, bob, cy], "made again", 200, 3),
    ] {
        for answer in [by_resend(names, text).await, by_call(names, text).await] {
            assert_eq!(answer.status, status, "{names:?}: {answer:?}");
            assert_eq!(answer.body.to_string().contains("the batch has shifted"), status == 409, "{answer:?}");
        }
        assert_eq!(api.messages().await, 2 * stored, "{names:?}");
    }
}

#[tokio::test]
async fn a_batch_that_is_retried_without_its_invalid_email_doubles_nobody() {
    let api = Api::start(|_| {}).await;
    let [ada, bob, cy] = ["ada@example.net", "bob@example.net", "cy@example.net"];
    for (key, names, status, stored) in [
        ("first", &["nobody", ada][..], 200, 1),
        ("first", &[ada], 409, 1),
        ("first", &[bob], 200, 2),
        ("middle", &[ada, "nobody", cy], 200, 4),
        ("middle", &[ada, cy], 409, 4),
        ("middle", &[ada, bob, cy], 200, 5),
        ("twice", &[ada, ada], 200, 7),
        ("twice", &[ada], 200, 7),
    ] {
        let emails = Value::from_iter(names.iter().map(|name| email(json!({"to": name}))));
        let request = api.post("/emails/batch", &emails).header("x-batch-validation", "permissive");
        let answer = JsonAnswer::to(request.header("idempotency-key", key)).await;
        assert_eq!(answer.status, status, "{names:?}: {answer:?}");
        assert_eq!(api.messages().await, stored, "{names:?}");
    }
}

#[tokio::test]
async fn reply_to_may_have_several_addresses_in_one_string() {
    let api = Api::start(|_| {}).await;
    let sales = json!({"address": "a@example.com", "name": ""});
    let help = json!({"address": "help@example.com", "name": "Help"});
    for (reply_to, expected) in [
        (json!("a@example.com, Help <help@example.com>"), json!([sales, help])),
        (json!(["a@example.com,Help <help@example.com>"]), json!([sales, help])),
        (json!("Doe, Jo <jo@example.com>"), json!([{"address": "jo@example.com", "name": "Doe, Jo"}])),
    ] {
        assert_eq!(api.stored(&email(json!({"reply_to": reply_to}))).await["replyTo"], expected, "{reply_to}");
    }
}

#[tokio::test]
async fn a_loop_through_this_api_ends_after_five_passes() {
    let database = Database::new().await;
    let entrance = Process::start(&database, &Setup::new().set("process.roles", ["api"])).await;
    let sender = Process::start(&database, &Setup::new().api("itself", "resend", entrance.url())).await;
    let request = client_builder().build().unwrap().post(format!("{}/emails", entrance.url()));
    JsonAnswer::to(request.json(&email(json!({})))).await.ok();
    until("the loop ends, or has gone on too long", || async {
        database.count("refused_email where detail like '%mail loop%'").await > 0 || database.count("message").await > 5
    })
    .await;
    assert_eq!(database.count("message").await, 5);
    tokio::join!(entrance.finish(), sender.finish());
}

#[tokio::test]
async fn a_key_lasts_a_day_whatever_has_become_of_its_email() {
    let api = Api::start(|_| {}).await;
    let database = &api.service.database;
    let send = async |key: &str| {
        JsonAnswer::to(api.post("/emails", &email(json!({}))).header("idempotency-key", key)).await.ok()["id"].take()
    };
    for (key, hours, is_canceled, lapses) in
        [("young", 23, true, false), ("waiting", 25, false, true), ("payment-failed/cus_17", 25, true, true)]
    {
        let id = send(key).await;
        let id = id.as_str().unwrap();
        if is_canceled {
            api.call(Method::POST, &format!("/emails/{id}/cancel")).await.ok();
        }
        let earlier = MessageId::new_at(time::OffsetDateTime::now_utc() - Duration::from_hours(hours));
        let age = format!(
            "update idempotency set message_id = '{earlier}' where message_id = '{id}';
            update pending set id = '{earlier}' where id = '{id}'"
        );
        database.execute(&age).await;

        let before = api.messages().await;
        let again = send(key).await;
        assert_eq!(again != earlier.to_string(), lapses, "{key}");
        assert_eq!(send(key).await, again, "{key}");
        assert_eq!(api.messages().await - before, i64::from(lapses), "{key}");
    }
}

#[tokio::test]
async fn a_header_of_the_request_marks_its_emails_as_sensitive() {
    let api = Api::start(|_| {}).await;
    let marked = || api.service.database.count("sensitive_message");
    for (value, count) in [("false", 0), ("True", 1)] {
        JsonAnswer::to(api.post("/emails", &email(json!({}))).header("x-postrider-sensitive", value)).await.ok();
        assert_eq!(marked().await, count, "{value}");
    }
    api.batch(&json!([email(json!({})), email(json!({}))]), "x-postrider-sensitive", "true").await.ok();
    assert_eq!(marked().await, 3);
}
