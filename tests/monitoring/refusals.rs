//! Every refusal of an email is logged and counted, by any way in.

use std::collections::BTreeMap;

use postrider_config::KeyHash;
use postrider_proto::v1::SendEmailRequest;
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    caller::{email_to, until},
    json_caller::{JsonAnswer, JsonCaller, email},
    postgres::Database,
    process::Process,
    setup::Setup,
    smtp_client::SmtpClient,
    web::WebPort,
};
use serde_json::{Value, json};
use uuid::Uuid;

const SEND: &str = "EmailService/SendEmail";
const FROM: &str = "shop@example.com";
const MAIL: &str = "MAIL FROM:<shop@example.com>";

fn setup() -> Setup {
    let setup = Setup::new().submission().set("process.roles", json!(["api"])).set("web.listen", "127.0.0.1:0");
    setup.set("server.max_request_bytes", 200_000).set("policy.max_message_bytes", 100_000)
}

fn json_caller(service: &Process) -> JsonCaller {
    JsonCaller::new(service.url().trim_start_matches("http://").parse().unwrap())
}

fn refusal_warnings(service: &Process) -> Vec<Value> {
    let is_warning = |line: &&str| line.contains("an email was refused") && line.contains("\"WARN\"");
    service.log().lines().filter(is_warning).map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Checks the counts by `client protocol reason`, and that each has a warning. Returns the warnings.
async fn assert_recorded(service: &Process, expected: &[(&str, f64)]) -> Vec<Value> {
    let warnings = || refusal_warnings(service);
    let is_logged = |series: &str| {
        let of = |line: &Value| ["client", "protocol", "reason"].map(|name| line[name].as_str().unwrap()).join(" ");
        warnings().iter().any(|line| of(line) == series)
    };
    for (series, _) in expected {
        until(series, || async { is_logged(series) }).await;
    }
    let metrics = WebPort::of(service).await.metrics().await;
    let counted: BTreeMap<String, f64> = (metrics.series("postrider_intake_refusals_total").into_iter())
        .map(|(labels, count)| (["client", "protocol", "reason"].map(|name| labels[name]).join(" "), count))
        .collect();
    assert_eq!(counted, expected.iter().map(|(series, count)| ((*series).to_owned(), *count)).collect());
    assert!(!service.log().contains("-secret"), "{}", service.log());
    warnings()
}

#[tokio::test]
async fn invalid_and_large_emails_are_recorded_by_every_way_in() {
    let (database, setup) = (Database::new().await, setup().set("intake.shop.reader", "table"));
    let setup = setup.set("intake.shop.client", "default");
    sql_intake::install(&setup.settings(&database), "shop").await.unwrap();
    let service = Process::start(&database, &setup).await;

    let invalid = || email_to("ada-secret");
    let only_checked = || SendEmailRequest { validate_only: true, ..invalid() };
    let mut large = email_to("ada@example.org");
    large.email.as_mut().unwrap().text = "x".repeat(200_000);
    for request in [invalid(), only_checked(), large] {
        service.try_send(request).await.unwrap_err();
    }
    service.send_batch(vec![invalid(), email_to("ada@example.org"), only_checked(), invalid()]).await;

    let http = json_caller(&service);
    assert_eq!(http.call(SEND, &json!({"email": {"ada-secret@example.org": 1}})).await.status, 400);
    assert_eq!(JsonAnswer::to(http.post(SEND).header("content-type", "text/plain")).await.status, 415);
    http.call("EmailService/SendEmailBatch", &json!({"requests": [{}]})).await.ok();
    assert_eq!(http.call("EmailService/GetStatus", &json!({})).await.status, 400, "it sends no email");

    let mut smtp = SmtpClient::connect(service.submission_address().await).await;
    smtp.say("AUTH CRAM-MD5", "504").await;
    let reply = smtp.try_send(FROM, &["ada-secret@example.org"], "X-Postrider-Priority: soon\r\n\r\nbody-secret").await;
    assert!(reply.starts_with("554 "), "{reply}");
    for (command, reply) in [
        (format!("{MAIL} SIZE=300000").as_str(), "552"),
        ("RCPT TO:<ada@example.org>", "503"),
        ("DATA", "503"),
        (MAIL, "250"),
        ("RCPT TO:<ada-secret>", "553"),
        ("DATA", "503"),
    ] {
        smtp.say(command, reply).await;
    }

    let mut too_large = email();
    too_large["email"]["text"] = "x".repeat(110_000).into();
    let by_sql = sqlx::query_scalar("select postrider_intake.send_email($1)").bind(&too_large);
    let _: Uuid = by_sql.fetch_one(&database.sql).await.unwrap();

    let expected = [
        ("default grpc INVALID_REQUEST", 3.0),
        ("default grpc REQUEST_TOO_LARGE", 1.0),
        ("default http INVALID_REQUEST", 3.0),
        ("default smtp INVALID_REQUEST", 2.0),
        ("default smtp REQUEST_TOO_LARGE", 1.0),
        ("default sql INVALID_REQUEST", 1.0),
    ];
    let warnings = assert_recorded(&service, &expected).await;
    let says_why = |line: &Value| line["detail"].as_str().unwrap().contains("X-Postrider-Priority: must be");
    assert!(warnings.iter().any(says_why), "{warnings:?}");
    assert!(warnings.iter().all(|line| line["protocol"] == "sql" || line["from"] == "127.0.0.1"), "{warnings:?}");

    // The stop would refuse the open transaction too.
    smtp.say("RSET", "250").await;
    service.terminate();
    let logged = || refusal_warnings(&service).iter().map(|line| line["count"].as_u64().unwrap()).sum::<u64>();
    until("every refusal is in the log", || async { logged() == 11 }).await;
    assert!(!service.log().contains("-secret"), "{}", service.log());
    assert!(service.ended().await.success());
}

#[tokio::test]
async fn refusals_for_a_key_a_scope_or_a_rate_name_the_client_if_it_is_known() {
    let mut setup = setup().set("clients.reader.scopes", json!(["read"])).set("clients.shop.calls_per_second", 1);
    for name in ["reader", "shop"] {
        let hash = KeyHash::from_key(format!("{name}-secret").as_bytes()).to_string();
        setup = setup.set(&format!("clients.{name}.keys"), json!([hash]));
    }
    let database = Database::new().await;
    let service = Process::start(&database, &setup).await;

    service.try_send(email_to("ada@example.org")).await.unwrap_err();
    let http = json_caller(&service);
    let status = async |key: &str| JsonAnswer::to(http.post(SEND).bearer_auth(key).json(&email())).await.status;
    assert_eq!((status("wrong-secret").await, status("reader-secret").await), (401, 403));
    until("the rate is exceeded", || async { status("shop-secret").await == 429 }).await;

    let mut smtp = SmtpClient::connect(service.submission_address().await).await;
    smtp.say(MAIL, "530").await;
    for key in ["reader-secret", "wrong-secret"] {
        assert!(smtp.log_in(key).await.starts_with("535 "));
    }

    let expected = [
        ("(unknown) grpc CREDENTIALS_MISSING", 1.0),
        ("(unknown) http CREDENTIALS_UNKNOWN", 1.0),
        ("reader http SCOPE_MISSING", 1.0),
        ("shop http RATE_LIMITED", 1.0),
        ("(unknown) smtp CREDENTIALS_MISSING", 1.0),
        ("reader smtp SCOPE_MISSING", 1.0),
        ("(unknown) smtp CREDENTIALS_UNKNOWN", 1.0),
    ];
    assert_recorded(&service, &expected).await;
    service.finish().await;
}
