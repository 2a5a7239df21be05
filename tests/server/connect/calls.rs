//! What calls read and answer.

use std::sync::Arc;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider_proto::v1::{SendEmailResponse, Status};
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    intake_source::reading_by,
    json_caller::{JsonAnswer, JsonCaller, email},
    postgres::Database,
    process::Process,
    service::service,
    setup::Setup,
    web::WebPort,
};
use prost::Message as _;
use serde_json::{Value, json};
use uuid::Uuid;

use super::SEND;

const GET_MESSAGE: &str = "OperatorService/GetMessage";

#[tokio::test]
async fn an_answer_has_names_in_camel_case_enums_by_name_and_default_values() {
    let service = service().await;
    for caller in JsonCaller::of_both_versions(service.address) {
        let sent = caller.call(SEND, &email()).await.ok();
        let id = &sent["messageId"];
        assert_eq!(sent, json!({"messageId": id, "status": "STATUS_NOT_YET_SENT", "deduplicated": false}));
        let status = caller.call("EmailService/GetStatus", &json!({"message_id": id})).await.ok();
        assert_eq!((&status["rounds"], &status["events"], status.get("finishedAt")), (&json!(0), &json!([]), None));
        assert!(status["acceptedAt"].as_str().unwrap().ends_with('Z'), "{status}");
        let selection = json!({"selection": {"ids": {"messageIds": [id]}}});
        let canceled = caller.call("OperatorService/CancelMessages", &selection).await.ok();
        assert_eq!(
            canceled,
            json!({"count": "1", "mayHaveBeenSent": "0", "messageIds": [], "uncomparedSubjects": "0"})
        );
    }
}

#[tokio::test]
async fn protobuf_is_answered_with_protobuf_and_its_errors_with_json() {
    let service = service().await;
    for caller in JsonCaller::of_both_versions(service.address) {
        let post = |body: Vec<u8>| caller.post(SEND).header("content-type", "application/proto").body(body);
        let response = post(email_to("ada@example.net").encode_to_vec()).send().await.unwrap();
        assert_eq!(response.headers()["content-type"], "application/proto");
        let sent = SendEmailResponse::decode(response.bytes().await.unwrap()).unwrap();
        assert_eq!(sent.status(), Status::NotYetSent);
        assert!(JsonAnswer::to(post(Vec::new())).await.violation().starts_with("email: "));
        assert_eq!(JsonAnswer::to(post(vec![0xff; 4])).await.error(), (400, "invalid_argument", "INVALID_REQUEST"));
    }
    assert_eq!(service.database.count("message").await, 1, "the second call duplicates the first");
}

#[tokio::test]
async fn a_charset_a_byte_order_mark_and_an_empty_body_are_accepted() {
    let service = service().await;
    let caller = JsonCaller::new(service.address);
    for (content_type, start) in
        [("application/json; charset=utf-8", ""), ("Application/JSON;charset=UTF-8", "\u{feff}")]
    {
        let request = caller.post(SEND).header("content-type", content_type).body(format!("{start}{}", email()));
        JsonAnswer::to(request).await.ok();
    }
    let empty = caller.post("OperatorService/ListMessages").header("content-type", "application/json");
    assert_eq!(JsonAnswer::to(empty).await.ok()["messages"].as_array().unwrap().len(), 2);
}

#[tokio::test]
async fn headers_are_the_metadata_of_the_call_but_those_of_grpc_have_no_effect() {
    let service = service().await;
    let caller = JsonCaller::new(service.address);
    let mut request = caller.post(SEND).json(&email()).header("x-client-id", "shop").header("x-request-id", "r-1");
    for (name, value) in [("grpc-accept-encoding", "gzip"), ("grpc-encoding", "lz4"), ("grpc-timeout", "0S")] {
        request = request.header(name, value);
    }
    let id = JsonAnswer::to(request).await.ok()["messageId"].take();
    let message = caller.call(GET_MESSAGE, &json!({"messageId": id})).await.ok();
    assert_eq!((&message["client"], &message["status"]["correlationId"]), (&json!("shop"), &json!("r-1")));
}

#[tokio::test]
async fn the_header_idempotency_key_is_the_key_of_emails_without_one() {
    let service = service().await;
    let caller = JsonCaller::new(service.address);
    let call = async |name: &str, body: &Value| {
        JsonAnswer::to(caller.post(name).header("Idempotency-Key", "order-1").json(body)).await.ok()
    };
    let (first, second) = (call(SEND, &email()).await, call(SEND, &email()).await);
    assert_eq!((&second["messageId"], &second["deduplicated"]), (&first["messageId"], &json!(true)));

    let batch = json!({"requests": [email(), {"idempotencyKey": "own", "email": email()["email"]}, email()]});
    for is_duplicate in [false, true] {
        let answer = call("EmailService/SendEmailBatch", &batch).await;
        assert!((0..3).all(|index| answer["results"][index]["response"]["deduplicated"] == is_duplicate), "{answer}");
    }
    let keys = "select string_agg(idempotency_key, ' ' order by idempotency_key collate \"C\") from message";
    assert_eq!(service.database.scalar::<String>(keys).await, "order-1 order-1[0] order-1[2] own");
}

#[tokio::test]
async fn a_large_email_is_stored_and_returned() {
    let service = service().await;
    let content = BASE64_STANDARD.encode([b"%PDF-1.7\n", &[0xfb; 1_000_000][..]].concat());
    let mut request = email();
    request["email"]["attachments"] = json!([{"filename": "a.pdf", "content": content}]);
    for caller in JsonCaller::of_both_versions(service.address) {
        let id = caller.call(SEND, &request).await.ok()["messageId"].take();
        let message = caller.call(GET_MESSAGE, &json!({"messageId": id})).await.ok();
        assert!(message["request"]["email"]["attachments"][0]["content"] == content);
        assert!(BASE64_STANDARD.decode(message["mime"].as_str().unwrap()).unwrap().len() > content.len());
    }
}

#[tokio::test]
async fn an_invalid_email_of_a_batch_fails_alone_and_an_unreadable_one_fails_all() {
    let service = service().await;
    let caller = JsonCaller::new(service.address);
    let send =
        async |second: Value| caller.call("EmailService/SendEmailBatch", &json!({"requests": [email(), second]})).await;
    assert_eq!(send(json!({"subject": "Hello"})).await.violation(), "requests[1].subject: is not a known field");
    assert_eq!(service.database.count("message").await, 0);
    let results = send(json!({})).await.ok()["results"].take();
    assert_eq!(results[0]["response"]["status"], "STATUS_NOT_YET_SENT");
    assert_eq!(results[1]["error"]["fieldViolations"][0]["field"], "email");
}

/// A duplicate with the same key is recognized only if its request is the same.
#[tokio::test]
async fn a_request_is_read_as_the_sql_function_reads_it() {
    let (database, setup) = (Arc::new(Database::new().await), reading_by("table"));
    sql_intake::install(&setup.settings(&database), "shop").await.unwrap();
    let app = TestApp::start_on(database, &setup).await;
    let caller = JsonCaller::new(app.url().trim_start_matches("http://").parse().unwrap());
    let pdf = |content: &str| json!([{"filename": "a.pdf", "contentType": null, "content": content}]);
    let cases = [
        ("/priority", json!("high")),
        ("/unknown_outcome_policy", json!(2)),
        ("/sendAt", json!("2020-01-01T01:00:00.123456+01:00")),
        ("/email/reply_to", json!([{"address": "help@example.com", "name": null}])),
        ("/email/metadata", json!({"order": "4711", "coupon": null})),
        ("/email/metadata", json!([])),
        ("/email/attachments", pdf("JVBERi0x\nLjc")),
        ("/email/attachments", pdf("JVBERi0xLjcK-_8=")),
    ];
    for (index, (path, value)) in cases.into_iter().enumerate() {
        let (mut request, (parent, field)) = (email(), path.rsplit_once('/').unwrap());
        request.pointer_mut(parent).unwrap()[field] = value;
        request["idempotencyKey"] = json!(format!("case-{index}"));
        let call = sqlx::query_scalar("select postrider_intake.send_email($1)").bind(&request);
        let id: Uuid = call.fetch_one(&app.database.sql).await.expect(path);
        until("it is read", || async { app.database.count(&format!("message where id = '{id}'")).await == 1 }).await;
        let expected = json!({"messageId": id.to_string(), "status": "STATUS_NOT_YET_SENT", "deduplicated": true});
        assert_eq!(caller.call(SEND, &request).await.ok(), expected, "{path}");
        let batch = caller.call("EmailService/SendEmailBatch", &json!({"requests": [request]})).await.ok();
        assert_eq!(batch["results"][0]["response"], expected, "{path}");
    }
    let mut request = email();
    request["email"]["attachments"] = json!([{"path": "Cargo.toml"}]);
    assert_eq!(caller.call(SEND, &request).await.violation(), "email.attachments[0]: path is not a known field");
    app.finish().await;
}

#[tokio::test]
async fn calls_are_measured_under_their_protocol() {
    let database = Database::new().await;
    let setup = Setup::new().set("process.roles", json!(["api"])).set("web.listen", "127.0.0.1:0");
    let process = Process::start(&database, &setup.http("nobody", "http://127.0.0.1:1/")).await;
    let caller = JsonCaller::new(process.url().trim_start_matches("http://").parse().unwrap());
    caller.call(SEND, &email()).await.ok();
    assert_eq!(caller.call(SEND, &json!({"to": "ada@example.net"})).await.status, 400);
    process.send(email_to("ada@example.net")).await;
    let metrics = WebPort::of(&process).await.metrics().await;
    for (system, code) in [("connectrpc", "OK"), ("connectrpc", "INVALID_ARGUMENT"), ("grpc", "OK")] {
        let method = ("rpc_method", "postrider.v1.EmailService/SendEmail");
        let labels = [method, ("rpc_system_name", system), ("rpc_status_code", code)];
        assert_eq!(metrics.value("rpc_server_call_duration_seconds_count", &labels), 1.0);
    }
    assert!(!process.log().contains("ada@example.net"));
    process.finish().await;
}
