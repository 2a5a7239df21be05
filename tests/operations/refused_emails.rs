//! An operator finds the emails that were refused, whichever way they came in.

use postrider_config::KeyHash;
use postrider_proto::v1::SendEmailRequest;
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    caller::{email_to, until},
    json_caller::{JsonAnswer, JsonCaller, email},
    postgres::Database,
    problems::{listed, not_listed, problems},
    process::Process,
    program::{CommandOutput, postrider, run},
    setup::Setup,
    smtp_client::SmtpClient,
    visitor::Visitor,
    web::WebPort,
};
use serde_json::{Value, json};

const FROM: &str = "shop@example.com";
const BODY: &str = "words-of-the-body";

/// A header for which an email by SMTP is refused.
const BAD_HEADER: &str = "X-Postrider-Priority: soon\r\n";

/// A service that accepts emails and sends none.
struct System {
    service: Process,
    database: Database,
}

impl System {
    async fn start() -> Self {
        Self::start_with(Setup::new().set("console.keys", json!([KeyHash::from_key(b"k3y").to_string()]))).await
    }

    async fn start_with(setup: Setup) -> Self {
        let setup = setup
            .submission()
            .http("unused", "http://127.0.0.1:1/v1/emails")
            .set("process.roles", json!(["api", "maintain"]))
            .set("web.listen", "127.0.0.1:0")
            .set("intake.shop.reader", "table")
            .set("intake.shop.client", "default");
        let database = Database::new().await;
        sql_intake::install(&setup.settings(&database), "shop").await.unwrap();
        Self { service: Process::start(&database, &setup).await, database }
    }

    async fn run(&self, arguments: &[&str]) -> CommandOutput {
        let mut command = postrider(arguments);
        command.env("POSTRIDER_ADDRESS", self.service.url());
        run(command).await
    }

    /// What `list --refused` finds with these options.
    async fn list(&self, options: &[&str]) -> Vec<Value> {
        let output = self.run(&[&["list", "--refused", "--output=json"], options].concat()).await;
        output.expect_success().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// The one refusal that a search finds.
    async fn find(&self, text: &str) -> Value {
        let mut found = self.list(&["--search", text]).await;
        assert_eq!(found.len(), 1, "{text}: {found:?}");
        found.remove(0)
    }

    async fn stored(&self, count: i64) {
        until("the refusals are stored", || async { self.database.count("refused_email").await == count }).await;
    }

    async fn refuse(&self, request: SendEmailRequest) {
        self.service.try_send(request).await.unwrap_err();
    }

    async fn smtp(&self) -> SmtpClient {
        SmtpClient::connect(self.service.submission_address().await).await
    }

    async fn console(&self) -> Visitor {
        let url = WebPort::of(&self.service).await.url;
        Visitor::of_console(format!("{url}/console/")).await.sign_in("k3y").await
    }
}

/// A request that is refused for its priority.
fn invalid(address: &str, subject: &str) -> SendEmailRequest {
    let mut request = SendEmailRequest { priority: 77, ..email_to(address) };
    let email = request.email.as_mut().unwrap();
    (email.subject, email.text) = (subject.to_owned(), BODY.to_owned());
    request
}

/// A request in JSON that has a bare address instead of a list of mailboxes.
fn invalid_json(name: &str, subject: &str) -> Value {
    let mut request = email();
    request["correlationId"] = format!("id-of-{name}").into();
    request["email"]["to"] = format!("{name}@example.org").into();
    request["email"]["subject"] = subject.into();
    request["email"]["text"] = BODY.repeat(10_000).into();
    request
}

fn mime(name: &str, subject: &str, header: &str) -> String {
    format!("From: {FROM}\r\nSubject: {subject}\r\nMessage-ID: <id-of-{name}@shop.example>\r\n{header}\r\n{BODY}\r\n")
}

#[tokio::test]
#[ignore = "slow"]
async fn a_refusal_is_found_by_address_subject_and_id_on_every_way_in() {
    let system = System::start().await;
    let with_id = |name: &str, subject: &str| SendEmailRequest {
        correlation_id: format!("id-of-{name}"),
        ..invalid(&format!("{name}@example.org"), subject)
    };
    system.refuse(with_id("ada", "Grüße im Mai")).await;
    let only_checked = SendEmailRequest { validate_only: true, ..with_id("nobody", "Checked") };
    system.refuse(only_checked.clone()).await;
    system.service.send_batch(vec![email_to("fine@example.org"), only_checked, with_id("bob", "Receipt")]).await;

    let http = JsonCaller::new(system.service.url().trim_start_matches("http://").parse().unwrap());
    assert_eq!(http.call("EmailService/SendEmail", &invalid_json("cleo", "Reminder")).await.status, 400);
    let batch = json!({"requests": [invalid_json("dan", "Welcome")]});
    assert_eq!(http.call("EmailService/SendEmailBatch", &batch).await.status, 400);

    let reply = system.smtp().await.try_send(FROM, &["eve@example.org"], mime("eve", "Ticket", BAD_HEADER)).await;
    assert!(reply.starts_with("554 "), "{reply}");

    // The function checks types and addresses itself, but not the policy.
    let mut request = invalid_json("finn", "Parcel");
    request["email"]["to"] = json!([{"address": "finn@example.org"}]);
    request["email"]["attachments"] = json!([{"filename": "setup.exe", "content": "TVo="}]);
    let by_sql = sqlx::query("select postrider_intake.send_email($1)").bind(request);
    by_sql.execute(&system.database.sql).await.unwrap();

    system.stored(6).await;
    let console = system.console().await;
    for (name, subject, protocol, cause) in [
        ("ada", "GRÜßE mai", "grpc", "priority"),
        ("bob", "Receipt", "grpc", "priority"),
        ("cleo", "Reminder", "http", "email.to"),
        ("dan", "Welcome", "http", "email.to"),
        ("eve", "Ticket", "smtp", "X-Postrider-Priority"),
        ("finn", "Parcel", "sql", "email.attachments"),
    ] {
        let address = format!("{name}@example.org");
        for text in [address.as_str(), subject, format!("id-of-{name}").as_str()] {
            let found = system.find(text).await;
            assert_eq!(found["recipients"], json!([address]));
            assert_eq!([&found["protocol"], &found["reason"]], [protocol, "INVALID_REQUEST"]);
            assert!(found["detail"].as_str().unwrap().contains(cause), "{found}");
            let page = console.get(&format!("messages?search={text}")).await;
            page.assert(200, &address);
            page.assert(200, cause);
        }
    }
    assert_eq!(system.list(&["--recipient", "Eve@example.org"]).await.len(), 1);
    assert_eq!(system.list(&["--of-client", "default", "--since", "1h"]).await.len(), 6);
    assert_eq!(system.database.columns_containing(BODY).await, Vec::<String>::new());

    // Without --refused, only a note mentions it.
    let output = system.run(&["list", "--output=json", "--search", "ada@example.org"]).await;
    assert!(output.expect_success().is_empty() && output.err.contains("as INVALID_REQUEST"), "{output:?}");
    assert_eq!(system.run(&["list", "--refused", "--status", "failed"]).await.code, 5);

    for id in ["id-of-ada", "id-of-cleo", "id-of-eve", "id-of-finn"] {
        assert!(system.service.wrote(id).await.contains("an email was refused"));
    }
    assert!(!system.service.log().contains('@'), "{}", system.service.log());
    system.service.finish().await;
}

#[tokio::test]
async fn a_refused_recipient_is_found_with_the_subject_of_its_email() {
    let system = System::start().await;
    let mut smtp = system.smtp().await;
    smtp.say(&format!("MAIL FROM:<{FROM}>"), "250").await;
    smtp.say("RCPT TO:<ada@example.org>", "250").await;
    smtp.say("RCPT TO:<grace.example.org>", "553").await;
    smtp.say("DATA", "354").await;
    assert!(smtp.finish(mime("both", "Minutes", "")).await.starts_with("250 "));

    // The client gives up at the refusal.
    smtp.say(&format!("MAIL FROM:<{FROM}>"), "250").await;
    smtp.say("RCPT TO:<alan.example.org>", "553").await;
    drop(smtp);

    system.stored(2).await;
    let found = system.find("Minutes").await;
    assert_eq!(found["recipients"], json!(["grace.example.org"]));
    assert_eq!(found["message_id_header"], "id-of-both@shop.example");
    assert_eq!(found["accepted_as"], Value::Null);
    assert_eq!(system.find("alan").await["sender"], FROM);
    system.service.finish().await;
}

#[tokio::test]
async fn a_mark_in_a_wrong_place_hides_the_subject_of_a_refused_email() {
    let system = System::start().await;
    let late_mark = mime("ada", "Code 482913", "X-Postrider-Priority: soon\r\n\r\nX-Postrider-Sensitive: true\r\n");
    assert!(system.smtp().await.try_send(FROM, &["ada@example.org"], late_mark).await.starts_with('5'));
    let mut request = invalid("bob@example.org", "Code 482913");
    let mark = postrider_proto::v1::Header { name: "x-postrider-sensitive".into(), value: "true".into() };
    request.email.as_mut().unwrap().headers.push(mark);
    system.refuse(request).await;

    let http = JsonCaller::new(system.service.url().trim_start_matches("http://").parse().unwrap());
    let mut in_json = invalid_json("cy", "Code 482913");
    in_json["email"]["headers"] = json!({"X-Postrider-Sensitive": true});
    let for_resend = json!({"from": FROM, "to": "dan@example.org", "subject": "Code 482913", "text": BODY});
    let mut with_header = for_resend.clone();
    with_header["headers"] = json!({"X-Postrider-Sensitive": "yes"});
    let to_resend = || http.client.post(format!("{}/emails", http.url));
    for post in [
        http.post("EmailService/SendEmail").json(&in_json),
        to_resend().json(&with_header),
        to_resend().header("x-postrider-sensitive", "no").json(&for_resend),
    ] {
        assert_ne!(JsonAnswer::to(post).await.status, 200);
    }

    system.stored(5).await;
    let listed = system.list(&[]).await;
    assert_eq!(Vec::from_iter(listed.iter().map(|refusal| &refusal["subject"])), ["(hidden)"; 5]);
    system.service.finish().await;
}

#[tokio::test]
async fn refused_emails_are_counted_and_marked_as_seen_in_the_console() {
    let system = System::start().await;
    for name in ["ada", "bob"] {
        system.refuse(invalid(&format!("{name}@example.org"), "Invoice")).await;
    }
    listed(&system.service, "RECENT_REFUSALS", |problem| problem.summary.starts_with("2 emails of client default"))
        .await;
    let console = system.console().await;
    console.get("").await.assert(200, "Mark as seen");
    console.post("mark-seen", "").await.assert(400, "client: is missing");
    assert_eq!(console.post("mark-seen", "client=default").await.status, 303);
    not_listed(&system.service, "RECENT_REFUSALS").await;
    console.get("refused?client=default").await.assert(200, "ada@example.org");
    system.service.finish().await;
}

#[tokio::test]
async fn one_refusal_is_a_problem_until_its_email_is_accepted() {
    let system = System::start().await;
    system.refuse(invalid("ada@example.org", "Invoice")).await;
    let problem = listed(&system.service, "RECENT_REFUSALS", |_| true).await;
    assert!(problem.next_step.contains("postrider list --refused --of-client default"), "{problem:?}");
    let console = system.console().await;
    console.get("").await.assert(200, "An email of client default was refused");
    console.get("refused?client=default").await.assert(200, "ada@example.org");

    // The corrected request has the same idempotency key.
    let id = system.service.send(email_to("ada@example.org")).await;
    assert_eq!(system.find("ada@example.org").await["accepted_as"], id);
    not_listed(&system.service, "RECENT_REFUSALS").await;

    // Without a key, the recipients and the subject decide.
    let mut smtp = system.smtp().await;
    smtp.try_send(FROM, &["bob@example.org"], mime("first", "Ticket", BAD_HEADER)).await;
    system.stored(2).await;
    smtp.send(FROM, &["bob@example.org"], mime("other", "Ticket closed", "")).await;
    assert_eq!(system.find("bob@example.org").await["accepted_as"], Value::Null);
    let id = smtp.send(FROM, &["bob@example.org"], mime("second", "Ticket", "")).await;
    assert_eq!(system.find("bob@example.org").await["accepted_as"], id);
    system.service.finish().await;
}

#[tokio::test]
async fn only_a_temporary_refusal_with_a_hidden_subject_is_accepted_as_another_such_email() {
    const SENSITIVE: &str = "X-Postrider-Sensitive: true\r\n";
    let system = System::start().await;
    let mut smtp = system.smtp().await;
    for (count, (address, header, is_retry)) in
        (1..).zip([("ada@example.org", "", false), ("bob@example.org", SENSITIVE, true)])
    {
        smtp.try_send(FROM, &[address], mime("first", "Ticket", &format!("{SENSITIVE}{BAD_HEADER}"))).await;
        system.stored(count).await;
        let id = smtp.send(FROM, &[address], mime("second", "Ticket", header)).await;
        assert_eq!(system.find(address).await["accepted_as"], Value::Null);
        system.database.execute("update refused_email set is_temporary = true").await;
        assert_eq!(system.find(address).await["accepted_as"], json!(is_retry.then_some(id)));
    }
    assert_eq!(system.list(&["--subject", "hidden"]).await, [Value::Null; 0]);
    system.service.finish().await;
}

/// A valid request. All have the same idempotency key.
fn with_one_key(address: &str, subject: &str, text: &str) -> SendEmailRequest {
    let mut request = SendEmailRequest { idempotency_key: "invoice".into(), ..email_to(address) };
    let email = request.email.as_mut().unwrap();
    email.subject = subject.into();
    email.text = text.into();
    request
}

/// Sends eight emails with this subject and text, each with a key of its own. Returns whether each was accepted, except
/// the one by SQL.
async fn send_on_every_way(system: &System, subject: &str, text: &str) -> Vec<bool> {
    let request =
        |key: &str| SendEmailRequest { idempotency_key: key.into(), ..with_one_key("ada@Example.org", subject, text) };
    let mut accepted = vec![
        system.service.try_send(request("grpc")).await.is_ok(),
        system.service.try_send(SendEmailRequest { sensitive: true, ..request("sensitive") }).await.is_ok(),
        system.service.send_batch(vec![request("batch")]).await[0].is_ok(),
    ];

    let http = JsonCaller::new(system.service.url().trim_start_matches("http://").parse().unwrap());
    let mut in_json = email();
    in_json["email"]["subject"] = subject.into();
    in_json["email"]["text"] = text.into();
    let for_resend = json!({"from": FROM, "to": "Ada <ada@example.org>", "subject": subject, "text": text});
    for post in [
        http.post("EmailService/SendEmail").header("idempotency-key", "http").json(&in_json),
        http.client.post(format!("{}/emails", http.url)).header("idempotency-key", "resend").json(&for_resend),
    ] {
        accepted.push(JsonAnswer::to(post).await.status == 200);
    }

    for header in ["X-Postrider-Idempotency-Key: smtp\r\n", "Resend-Idempotency-Key: relay\r\n"] {
        let data = mime("ada", subject, header).replace(BODY, text);
        let reply = system.smtp().await.try_send(FROM, &["ada@example.org", "archive@example.com"], data).await;
        accepted.push(reply.starts_with("250 "));
    }

    in_json["idempotencyKey"] = "sql".into();
    sqlx::query("select postrider_intake.send_email($1)").bind(in_json).execute(&system.database.sql).await.unwrap();
    accepted
}

#[tokio::test]
#[ignore = "slow"]
async fn a_retry_with_other_content_is_listed_as_accepted_earlier_and_is_no_problem() {
    let system = System::start().await;
    assert_eq!(Box::pin(send_on_every_way(&system, "Invoice 4711", "Rendered at noon")).await, [true; 7]);
    until("the request by SQL is read", || async { system.database.count("message").await == 8 }).await;
    for text in ["Rendered again", "Rendered once more"] {
        assert_eq!(Box::pin(send_on_every_way(&system, "Invoice 4711", text)).await, [false; 7]);
    }
    system.stored(16).await;

    let owners: Value = system.database.scalar("select jsonb_object_agg(key, message_id) from idempotency").await;
    for refusal in system.list(&[]).await {
        assert_eq!(refusal["reason"], "IDEMPOTENCY_KEY_REUSED");
        let key = refusal["idempotency_key"].as_str().unwrap();
        assert_eq!(refusal["accepted_as"], owners[key].as_str().expect(key), "{refusal}");
    }
    assert_eq!(system.list(&["--search", "sensitive"]).await[0]["subject"], "(hidden)");
    assert!(system.run(&["list", "--refused"]).await.expect_success().contains("earlier, as "));
    system.console().await.get("refused").await.assert(200, "Accepted earlier");

    // A list that has this refusal is recent enough to have the retries too.
    system.refuse(invalid("bob@example.org", "Invoice")).await;
    listed(&system.service, "RECENT_REFUSALS", |problem| problem.summary.starts_with("An email of client")).await;
    assert!(problems(&system.service).await.iter().all(|problem| problem.code != "EMAILS_REFUSED"));
    system.service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_sensitive_email_whose_subject_has_other_digits_is_not_taken_for_a_retry() {
    let system = System::start().await;
    assert_eq!(Box::pin(send_on_every_way(&system, "Invoice 10234", BODY)).await, [true; 7]);
    until("the request by SQL is read", || async { system.database.count("message").await == 8 }).await;
    let retries = async || system.list(&[]).await.iter().filter(|refusal| !refusal["accepted_as"].is_null()).count();

    assert_eq!(Box::pin(send_on_every_way(&system, "Invoice 10234", "Rendered again")).await, [false; 7]);
    system.stored(8).await;
    assert_eq!(retries().await, 8);

    assert_eq!(Box::pin(send_on_every_way(&system, "Invoice 10235", BODY)).await, [false; 7]);
    system.stored(16).await;
    assert_eq!(retries().await, 8);
    listed(&system.service, "RECENT_REFUSALS", |problem| problem.summary.starts_with("7 emails")).await;
    let with_digits = "refused_email where idempotency_key = 'sensitive' and refused_email::text like '%nvoice 1023%'";
    assert_eq!(system.database.count(with_digits).await, 0);
    system.service.finish().await;
}

#[tokio::test]
async fn a_corrected_email_with_the_key_of_a_canceled_one_is_a_problem() {
    let system = System::start().await;
    let send_at = Some((std::time::SystemTime::now() + std::time::Duration::from_secs(3600)).into());
    let first = SendEmailRequest { send_at, ..with_one_key("ada@example.org", "Invoice 4711", BODY) };
    system.service.cancel(&system.service.send(first).await).await;
    system.refuse(with_one_key("ada@example.org", "Invoice 4711", "Corrected")).await;
    listed(&system.service, "RECENT_REFUSALS", |_| true).await;
    system.service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn another_email_with_a_used_key_is_a_problem() {
    let system = System::start().await;
    system.service.send(with_one_key("ada@example.org", "Invoice 4711", BODY)).await;
    system.refuse(with_one_key("ada@example.org", "Invoice 4712", BODY)).await;
    system.refuse(with_one_key("bob@example.org", "Invoice 4711", BODY)).await;
    listed(&system.service, "RECENT_REFUSALS", |problem| problem.summary.starts_with("2 emails")).await;

    for index in 0..10 {
        system.refuse(with_one_key(&format!("{index}@example.org"), "Invoice 4711", BODY)).await;
    }
    listed(&system.service, "EMAILS_REFUSED", |_| true).await;
    system.service.finish().await;
}

#[tokio::test]
async fn an_erasure_deletes_the_refusals_with_the_address() {
    let system = System::start().await;
    for address in ["ada@example.org", "Ada <ADA@example.org>", "canada@example.org"] {
        system.refuse(invalid(address, "Invoice")).await;
    }
    system.stored(3).await;
    let output = system.run(&["erase", "--dry-run", "ada@example.org"]).await;
    assert!(output.out == "0 would be erased (and 2 refused emails)\n", "{output:?}");
    assert_eq!(system.list(&[]).await.len(), 3);

    // This one may not be stored yet.
    system.refuse(invalid("ada@example.org", "Reminder")).await;
    let output = system.run(&["erase", "ada@example.org"]).await;
    assert!(output.code == 0 && output.out == "0 were erased (and 3 refused emails)\n", "{output:?}");
    assert_eq!(system.find("Invoice").await["recipients"], json!(["canada@example.org"]));
    system.service.finish().await;
    assert_eq!(system.database.count("refused_email").await, 1);
}

#[tokio::test]
async fn refusals_are_removed_after_the_retention() {
    let system = System::start_with(Setup::new().set("retention.interval", "100ms")).await;
    system.refuse(invalid("ada@example.org", "6 days")).await;
    system.refuse(invalid("bob@example.org", "8 days")).await;
    system.stored(2).await;
    system.database.execute("update refused_email set refused_at = now() - subject::interval").await;
    system.stored(1).await;
    assert_eq!(system.find("days").await["subject"], "6 days");
    system.service.finish().await;
}

#[tokio::test]
async fn a_client_in_a_loop_pushes_out_only_its_own_oldest_refusals() {
    let system = System::start().await;
    let earlier = "insert into refused_email
        select lpad(n::text, 32, '0')::uuid, now(), case n when 0 then 'other' else 'default' end, 'grpc',
            'INVALID_REQUEST', '', false, '', '{}', '{}', n, '', '', '', ''
        from generate_series(0, 10000) as n";
    system.database.execute(earlier).await;
    let mut large = invalid("ada@example.org", &"ü".repeat(5_000));
    let email = large.email.as_mut().unwrap();
    email.to = vec![email.to[0].clone(); 500];
    system.refuse(large).await;

    until("the oldest is removed", || async { system.database.count("refused_email where subject = '1'").await == 0 })
        .await;
    assert_eq!(system.database.count("refused_email where client = 'default'").await, 10_000);
    assert_eq!(system.list(&["--of-client", "other"]).await.len(), 1);
    let found = system.list(&["--limit", "250"]).await;
    assert_eq!(found.len(), 250);
    assert_eq!(found[249]["subject"], "9752");
    assert_eq!(found[0]["subject"], "ü".repeat(499));
    assert_eq!(found[0]["recipients"].as_array().unwrap().len(), 100);
    system.service.finish().await;
}

#[tokio::test]
async fn markup_and_control_characters_stay_text() {
    let system = System::start().await;
    let text = "<script>x</script>'; --%\0\x1b[2J\r\nsecond row";
    system.refuse(SendEmailRequest { correlation_id: text.into(), ..invalid(text, text) }).await;
    system.stored(1).await;
    assert_eq!(system.find("script> --%").await["subject"], text.replace('\0', "?"));
    assert_eq!(system.list(&["--search", "s%d"]).await, Vec::<Value>::new());

    let output = system.run(&["list", "--refused"]).await;
    assert_eq!(output.expect_success().lines().count(), 2, "{output:?}");
    assert!(!output.out.contains(['\x1b', '\r']), "{output:?}");
    let page = system.console().await.get("messages?search=second").await;
    assert!(page.body.contains("&lt;script&gt;x") && !page.body.contains("<script>x"), "{}", page.body);
    assert!(!system.service.log().contains("script"), "{}", system.service.log());
    system.service.finish().await;
}

#[tokio::test]
async fn nothing_is_kept_of_a_caller_without_a_key() {
    let keys = json!([KeyHash::from_key(b"s3cret").to_string()]);
    let system = System::start_with(Setup::new().set("clients.default.keys", keys)).await;
    system.refuse(invalid("ada@example.org", "Anonymous")).await;
    let mut smtp = system.smtp().await;
    smtp.say(&format!("MAIL FROM:<{FROM}>"), "530").await;
    smtp.log_in("s3cret").await;
    smtp.try_send(FROM, &["bob@example.org"], mime("bob", "Known", BAD_HEADER)).await;

    // The process writes what is left when it stops.
    system.service.finish().await;
    let subjects: Vec<String> = system.database.scalar("select array_agg(subject) from refused_email").await;
    assert_eq!(subjects, ["Known"]);
}
