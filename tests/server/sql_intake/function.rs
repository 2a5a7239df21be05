//! The function as callers see it: what it refuses in their transaction, and how drivers call it.

use std::{process::Stdio, sync::Arc};

use postrider_config::IntakeReader;
use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_proto::{DESCRIPTORS, v1::Status};
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    app::TestApp,
    caller::until,
    database_relay::DatabaseRelay,
    documents::read,
    installed::{PYTHON, repository},
    intake_source::reading_by,
    postgres::Database,
    program::run,
    setup::Setup,
};
use prost::Message as _;
use prost_types::FileDescriptorSet;
use secrecy::ExposeSecret as _;
use serde_json::{Value, json};
use sqlx::postgres::PgDatabaseError;
use tokio::process::Command;
use uuid::Uuid;

async fn start() -> (TestApp, HttpServer) {
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    let setup = Setup::new().http("gateway", &gateway.url()).set("intake.shop.reader", "table");
    let database = Arc::new(Database::new().await);
    sql_intake::install(&setup.settings(&database), "shop").await.unwrap();
    (TestApp::start_on(database, &setup).await, gateway)
}

/// A valid request, with that value at a path such as `email.to.0.address`.
fn request_with(path: &str, value: Value) -> Value {
    let mut request = json!({"email": {
        "from": {"address": "shop@example.com"}, "to": [{"address": "ada@example.net"}], "text": "Hello",
        "headers": [{"name": "References", "value": "<a@example.com>"}],
        "attachments": [{"filename": "a.pdf", "content": "JVBERi0xLjcK"}],
    }});
    let node = path.split('.').fold(&mut request, |node, step| match step.parse::<usize>() {
        Ok(index) => &mut node[index],
        Err(_) => &mut node[step],
    });
    *node = value;
    request
}

/// The id, or the field and the text of the error.
async fn send(app: &TestApp, request: Value) -> Result<Uuid, (String, String)> {
    let call = sqlx::query_scalar("select postrider_intake.send_email($1)").bind(request);
    call.fetch_one(&app.database.sql).await.map_err(|error| {
        let error = error.into_database_error().unwrap().downcast::<PgDatabaseError>();
        assert_eq!(error.code(), "22023", "{error}");
        (error.column().unwrap().to_owned(), error.message().to_owned())
    })
}

async fn is_sent(app: &TestApp, id: &str) {
    until("the request is read", || async { app.database.count(&format!("message where id = '{id}'")).await == 1 })
        .await;
    let status = app.wait(id, |status| !status.events.is_empty()).await;
    assert_eq!(status.status(), Status::SuccessSent, "{status:?}");
}

#[tokio::test]
#[ignore = "slow"]
async fn what_is_plainly_wrong_is_refused_with_its_field_and_without_its_value() {
    let (app, _gateway) = start().await;
    let addresses = [
        "",
        "secret",
        "secret@",
        "secret@example",
        "\"a\"@b.c, \"secret\"@b.c",
        "a secret@b.c",
        "a..secret@b.c",
        "A <secret@b.c>",
        "a@b.c,secret@b.c",
    ];
    let others = [
        ("email", Value::Null),
        ("email.from", json!("secret@example.com")),
        ("email.to", json!([])),
        ("email.to.0", Value::Null),
        ("email.headers.0", json!([])),
        ("email.attachments.0.content", json!(format!("{}={0}", "A".repeat(300_000)))),
        ("email.attachments.0.content", json!(format!("{}ä", "A".repeat(600_000)))),
        ("idempotency_key", json!("secret\t")),
        ("email.body", json!("secret")),
        ("email.subject", json!("s".repeat(999))),
        ("email.metadata", json!({"order": 4711})),
        ("email.metadata", json!(["secret"])),
        ("email.headers.0.name", json!("X: y")),
        ("email.attachments.0.content", json!("\\x25504446")),
        ("email.attachments.0.content", json!("")),
        ("email.attachments.0.content", Value::Null),
        ("email.attachments.0.path", json!("secret.pdf")),
        ("send_at", json!("2026-12-24 18:00")),
        ("send_at", json!("2999-01-01T00:00:00Z")),
        ("send_at", json!("1970-01-01T00:00:00Z")),
        ("expire_at", json!("1970-01-01T00:00:00Z")),
        ("expire_at", json!("2027-02-30T00:00:00Z")),
        ("priority", json!("URGENT")),
        ("unknown_outcome_policy", json!(3)),
        ("validate_only", json!(true)),
        ("sensitive", json!("yes")),
        ("idempotency_key", json!("k".repeat(257))),
    ];
    for (path, value) in addresses.map(|address| ("email.to.0.address", json!(address))).into_iter().chain(others) {
        let (field, text) = send(&app, request_with(path, value)).await.expect_err(path);
        assert_eq!(field, path.replace(".0", "[0]"), "{text}");
        assert!(text.contains(&field) && !text.contains("secret"), "{text}");
    }
    let (_, text) = send(&app, request_with("email.html", json!("x".repeat(25 << 20)))).await.unwrap_err();
    assert!(text.ends_with("has 26214414 bytes in bodies and attachments; the limit is 26214400"), "{text}");
    let empty_pdf = json!({"filename": "a.pdf", "contentId": "invoice", "content": ""});
    let (field, _) = send(&app, request_with("email.attachments.0", empty_pdf)).await.unwrap_err();
    assert_eq!(field, "email.attachments[0].content");
    let mut without_content = request_with("email.attachments", Value::Null);
    without_content["email"]["text"] = json!("");
    assert_eq!(send(&app, without_content).await.unwrap_err().0, "email.text");
    assert_eq!(send(&app, json!([])).await.unwrap_err().0, "request");
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn unusual_but_valid_requests_are_sent() {
    let (app, _gateway) = start().await;
    for (path, value) in [
        ("email.to.0.address", json!("\u{feff} o'neil+1@münchen.example\n")),
        ("email.to.0.address", json!("\"a b\"@example.net")),
        ("email.replyTo", Value::Null),
        ("email.metadata", json!({"order": "4711", "coupon": null})),
        ("email.headers.0.value", json!("<a@example.com>\r\n <b@example.com>")),
        ("email.attachments.0.content", json!("JVBERi0x\nLjc=")),
        ("email.attachments.0.content", json!(format!("JVBERi0xLjcK{}AA==\r\n", "AAAA\n".repeat(104_855)))),
        ("email.headers.0.value", json!("<a@example.com>\t<b@example.com>")),
        ("email.subject", json!("Grüße\u{a0}😀")),
        ("email.attachments", Value::Null),
        ("email.to.0.name", json!("Ada\nBcc: x")),
        ("email.subject", json!("a\u{1b}b\u{85}c\u{2028}")),
        ("email.metadata", json!({"order": "4711\t"})),
        ("email.tags", json!(["a\tb"])),
        ("email.headers.0", json!({"name": "X-Order", "value": "a\r\nBcc: x"})),
        ("email.attachments.0.filename", json!("a\u{7f}.pdf")),
        ("email.attachments.0", json!({"filename": "logo.png", "contentId": "logo", "content": ""})),
        ("email.attachments.0", json!({"filename": "rows.csv", "content": ""})),
        ("email.attachments.0.filename", json!("счёт ".repeat(60) + ".pdf")),
        ("email.text", json!("")),
        ("sendAt", json!("2020-01-01T01:00:00.123456+01:00")),
        ("priority", json!("high")),
        ("unknownOutcomePolicy", json!(2)),
    ] {
        is_sent(&app, &send(&app, request_with(path, value)).await.unwrap().to_string()).await;
    }
    app.finish().await;
}

#[tokio::test]
async fn the_function_knows_every_field_of_the_contract() {
    let (app, _gateway) = start().await;
    let files = FileDescriptorSet::decode(DESCRIPTORS).unwrap().file;
    for (name, path) in [
        ("SendEmailRequest", ""),
        ("Email", "email."),
        ("Mailbox", "email.from."),
        ("Attachment", "email.attachments.0."),
        ("Header", "email.headers.0."),
    ] {
        let message = files.iter().flat_map(|file| &file.message_type).find(|message| message.name() == name).unwrap();
        for field in message.field.iter().flat_map(|field| [field.name(), field.json_name()]) {
            let answer = send(&app, request_with(&format!("{path}{field}"), Value::Null)).await;
            assert!(!answer.is_err_and(|(_, text)| text.contains("unknown field")), "check.sql lacks {path}{field}");
        }
    }
    app.finish().await;
}

#[tokio::test]
#[ignore = "needs python, go and java"]
async fn each_driver_sends_after_a_commit_and_not_after_a_rollback() {
    let (app, gateway) = start().await;
    // JDBC needs TCP.
    let relay = DatabaseRelay::before(&app.database).await;
    let url = relay.url().expose_secret();
    let request = request_with("email.subject", json!("Invoice")).to_string();
    let call = format!("select postrider_intake.send_email('{request}')");
    let (rolled_back, jar) = (format!("begin; {call}; rollback"), "/usr/share/java/postgresql.jar");
    let drivers: [(&str, &[&str]); 4] = [
        ("/usr/bin/psql", &["-XqAt", "-c", &rolled_back, "-c", &call, url]),
        (PYTHON, &["send.py", url, &request]),
        ("java", &["-cp", jar, "Send.java", url, &request]),
        ("go", &["run", "send.go", url, &request]),
    ];
    for (sent, (program, arguments)) in (1..).zip(drivers) {
        let mut command = Command::new(program);
        command.args(arguments).current_dir(repository("tests/server/sql_intake/drivers"));
        command.env("CGO_ENABLED", "0");
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        is_sent(&app, run(command).await.expect_success().lines().last().unwrap()).await;
        assert_eq!(gateway.inbox().count(), sent, "{program}");
    }
    app.finish().await;
}

#[tokio::test]
async fn default_privileges_open_neither_the_function_nor_its_secret() {
    let database = Database::new().await;
    for objects in ["schemas", "tables", "functions"] {
        database.execute(&format!("alter default privileges grant all on {objects} to pg_monitor")).await;
    }
    sql_intake::install(&reading_by("table").settings(&database), "shop").await.unwrap();
    let is_open = "select has_table_privilege('pg_monitor', 'postrider_intake.installation', 'select')
        or has_function_privilege('pg_monitor', 'postrider_intake.send_email(jsonb)', 'execute')";
    assert!(!database.scalar::<bool>(is_open).await);
}

#[tokio::test]
async fn a_request_that_cannot_be_converted_to_utf_8_is_refused() {
    let database = Database::new().await;
    let name: String = database.scalar("select current_database()::text").await;
    database.execute(&format!("create database {name}_ascii template template0 encoding 'SQL_ASCII' locale 'C'")).await;
    let url = database.url.expose_secret().replace(&name, &format!("{name}_ascii"));
    let settings = reading_by("table").set("intake.shop.url", url.clone()).settings(&database);
    sql_intake::install(&settings, "shop").await.unwrap();
    let call = sqlx::query("select postrider_intake.send_email(replace($1, '?', chr(129)))");
    let call = call.bind(request_with("email.subject", json!("?")).to_string());
    let error = call.execute(&sqlx::PgPool::connect(&url).await.unwrap()).await.unwrap_err();
    assert!(error.to_string().contains("invalid byte sequence"), "{error}");
}

#[tokio::test]
async fn a_setting_of_the_database_changes_the_size_limit() {
    let database = Database::new().await;
    sql_intake::install(&reading_by("table").settings(&database), "shop").await.unwrap();
    let name: String = database.scalar("select current_database()::text").await;
    database.execute(&format!("alter database {name} set postrider_intake.max_message_bytes = 100")).await;
    let session = sqlx::PgPool::connect(database.url.expose_secret()).await.unwrap();
    let call =
        sqlx::query("select postrider_intake.send_email($1)").bind(request_with("email.text", json!("x".repeat(100))));
    let error = call.execute(&session).await.unwrap_err();
    assert!(error.to_string().contains("the limit is 100"), "{error}");
}

#[tokio::test]
async fn ids_sort_in_the_order_of_the_calls() {
    let database = Database::new().await;
    sql_intake::install(&reading_by("table").settings(&database), "shop").await.unwrap();
    let request = request_with("email.subject", json!("Invoice"));
    database.execute(&format!("select postrider_intake.send_email('{request}') from generate_series(1, 200)")).await;
    let same = "select array_agg(id order by id) = array_agg(id order by created_at, id) from postrider_intake.request";
    assert!(database.scalar::<bool>(same).await);
}

#[tokio::test]
async fn text_that_postgres_cannot_store_gets_its_error() {
    let database = Database::new().await;
    sql_intake::install(&reading_by("table").settings(&database), "shop").await.unwrap();
    let page = read("docs/sql.md");
    for (escape, code) in [("\\u0000", "22P05"), ("\\ud83d", "22P02")] {
        let request = request_with("email.text", json!("?")).to_string().replace('?', escape);
        let call = sqlx::query("select postrider_intake.send_email($1)").bind(request);
        let error = call.execute(&database.sql).await.unwrap_err();
        assert_eq!(error.as_database_error().unwrap().code().unwrap(), code);
        assert!(page.lines().any(|line| line.contains(escape) && line.contains(code)), "{escape}");
    }
}

#[test]
fn the_script_has_no_placeholder_of_a_migration_tool() {
    let script = sql_intake::script(IntakeReader::Log);
    assert!(!script.contains('?') && !script.contains("${"));
}
