//! The Spring Boot application, with its own timers. It is built once, so one test checks all its behaviour.

use std::{cell::Cell, fs, net::SocketAddr};

use base64::prelude::{BASE64_STANDARD, Engine};
use postrider_devtools::sandbox::{
    http::{Fault, HttpOptions, HttpServer},
    inbox::Inbox,
    postgres::Postgres,
    smtp::{SmtpOptions, SmtpServer},
};
use postrider_proto::v1::Status;
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, until},
    dev::Dev,
    documents::{blocks, read},
    own_server::own_server,
    port::ReservedPort,
    postgres::Database,
    process::Process,
    program::{postrider, run, terminate},
    setup::Setup,
};
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, PgPool};
use tempfile::NamedTempFile;
use tokio::process::{Child, Command};

use super::{Example, KEY, OtherHost, Service, invoice_with_archive, path_with_postrider, rendered_pdf, results};
use crate::monitoring::collector::{self, Received, attribute};

const README: &str = "deploy/examples/java/README.md";
const PDF: &[u8] = b"%PDF-1.7\n";
/// Starts a short-lived JVM with less CPU time.
const QUICK_JVM: &str = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC";
/// Runs a program in a session and a process group of its own. Linux shares the CPU among sessions, and each PostgreSQL
/// backend has one. In the session of the tests, a JVM can take minutes to start.
const OWN_SESSION: &str = "setsid";

#[tokio::test]
#[ignore = "needs java and maven"]
async fn the_spring_application_sends_each_invoice_exactly_once() {
    // The HTTP client needs a crypto provider. Another test may have installed it already.
    drop(postrider_config::crypto_provider().install_default());
    let example = Example::copy("java").await;
    builds_and_passes_its_own_test(&example).await;
    let mut dev = Dev::start().await;
    Box::pin(the_readme_works(&example, &dev)).await;
    terminate(&mut dev.process).await;

    let system = Box::pin(System::start(example)).await;
    Box::pin(loses_nothing(&system)).await;
    Box::pin(calls_with_tls_and_a_key(&system)).await;
}

/// By default, Jakarta Mail waits forever. A reply may take as long as `server.call_timeout`, 30 s.
#[test]
fn the_settings_for_java_mail_sender_have_timeouts() {
    let settings = blocks("docs/smtp.md", "properties").join("\n");
    for (name, min_ms) in [("connectiontimeout", 5_000), ("timeout", 35_000), ("writetimeout", 35_000)] {
        let prefix = format!("spring.mail.properties.mail.smtp.{name}=");
        let value = settings.lines().find_map(|line| line.strip_prefix(&prefix)).expect(name);
        assert!((min_ms..=120_000).contains(&value.parse::<u32>().unwrap()), "{name} is {value}");
    }
}

async fn builds_and_passes_its_own_test(example: &Example) {
    let mut maven = example.command(&[OWN_SESSION, "mvn", "--batch-mode", "--quiet", "package"]);
    example.compile(maven.env("JAVA_TOOL_OPTIONS", QUICK_JVM).env("PATH", path_with_postrider())).await;
    let report = read(example.folder.join("target/surefire-reports/shop.InvoiceEmailTest.txt"));
    assert!(report.contains("Tests run: 1, Failures: 0, Errors: 0, Skipped: 0"), "{report}");
}

async fn the_readme_works(example: &Example, dev: &Dev) {
    let [start, calls] = &blocks(README, "sh")[..] else { panic!("the README has two blocks of commands") };
    let (_, rest) = dev.printed.split_once("postgres://shop:shop@").expect("the URL of the database");
    let database = rest.split_whitespace().next().unwrap();
    let mut maven = example.command(&[OWN_SESSION, "sh", "-c", start]);
    maven.env("SPRING_DATASOURCE_URL", format!("jdbc:postgresql://{database}"));
    let host = OtherHost::leading_to(dev.caller.url()).await;
    let shop = Shop::start(maven.env("POSTRIDER_ADDRESS", host.url())).await;

    let calls = calls.replace("127.0.0.1:8080", &shop.port.address.to_string());
    let output = run(example.command(&["sh", "-ec", &calls])).await;
    assert!(output.expect_success().starts_with(r#"{"number":"1001""#), "{output:?}");
    for number in ["1001", "1002"] {
        shop.wait_for(number, "DELIVERED").await;
    }

    let invoices = PgPool::connect(&format!("postgres://shop:shop@{database}")).await.unwrap();
    sends_to_a_corrected_address(&shop, dev, &invoices).await;
    shows_a_late_bounce_until_a_copy_is_sent(&shop, dev).await;
    Box::pin(records_what_the_customer_got(&shop, dev)).await;
}

async fn records_what_the_customer_got(shop: &Shop, dev: &Dev) {
    let invoices = results::misleading_invoices(dev).await;
    for invoice in &invoices {
        assert_eq!(shop.issue("by-grpc", invoice.number, invoice.customer, PDF).await, 200);
    }
    for invoice in invoices {
        let state = shop.final_state(invoice.number).await;
        assert_eq!((&state["messageId"], &state["emailStatus"]), (&json!(invoice.id), &json!(invoice.result)));
    }
}

async fn sends_to_a_corrected_address(shop: &Shop, dev: &Dev, invoices: &PgPool) {
    for (way, number, mistyped, status) in [
        ("by-grpc", "1003", "bounce@example.org", "NOT_ARRIVED"),
        ("by-sql", "1004", "bounce+2@example.org", "NOT_ARRIVED"),
        ("by-grpc", "1005", "nobody", "REFUSED"),
    ] {
        assert_eq!(shop.issue(way, number, mistyped, PDF).await, 200);
        shop.wait_for(number, status).await;
        // The customer complains after the job has stopped looking.
        let age =
            "update invoice set email_requested_at = now() - interval '30 days', email_due_at = null where number = $1";
        sqlx::query(age).bind(number).execute(invoices).await.unwrap();

        let correction = blocks(README, "sql").concat().replace("1003", number);
        for _ in 0..2 {
            sqlx::query(AssertSqlSafe(correction.as_str())).execute(invoices).await.unwrap();
            let state = shop.final_state(number).await;
            assert!(state["emailStatus"] == "SENT" || state["emailStatus"] == "DELIVERED", "{state}");
            assert_eq!(state["emailError"], Value::Null);
        }
        let inbox = reqwest::get(format!("{}inbox?recipient=ada@example.org", dev.inbox)).await.unwrap();
        let inbox: Vec<Value> = inbox.json().await.unwrap();
        assert_eq!(inbox.iter().filter(|mail| mail["subject"] == format!("Your invoice {number}")).count(), 1);
    }
}

async fn shows_a_late_bounce_until_a_copy_is_sent(shop: &Shop, dev: &Dev) {
    let set_fault = async |fault: &str| {
        let request = shop.client.post(format!("{}faults/primary/{fault}", dev.inbox));
        request.send().await.unwrap().error_for_status().unwrap();
    };
    set_fault("stall").await;
    assert_eq!(shop.issue("by-grpc", "late", "bounce+3@example.org", PDF).await, 200);
    let sent = shop.final_state("late").await;
    assert_eq!(sent["emailStatus"], "SENT");
    set_fault("none").await;
    shop.wait_for("late", "NOT_ARRIVED").await;

    let mut resend = postrider(["resend", sent["messageId"].as_str().unwrap(), "--to", "anna@example.org"]);
    resend.args(["--in-place-of", "bounce+3@example.org"]).env("POSTRIDER_ADDRESS", dev.caller.url());
    run(resend).await.expect_success();
    shop.wait_for("late", "DELIVERED").await;
}

async fn loses_nothing(system: &System) {
    // Postrider is down for longer than the library retries. The pool's one connection serves all other requests.
    let shop = system.start_shop().await;
    system.issue_in_both_ways(&shop).await;
    until("the library gives up", || async {
        assert_eq!(shop.state("0").await["messageId"], Value::Null);
        shop.log().contains("The call for invoice 0 will be retried: DEADLINE_EXCEEDED")
    })
    .await;
    // No call has held a thread of the pool that Spring shares among all `@Async` methods.
    let log = shop.log();
    assert!(
        log.lines().filter(|line| line.contains("will be retried")).all(|line| line.contains("scheduling-")),
        "{log}"
    );
    let postrider = system.start_postrider().await;
    system.each_invoice_arrives_once(&shop).await;

    // The application is killed after its commit, before a call has reached Postrider.
    postrider.finish().await;
    system.issue_in_both_ways(&shop).await;
    drop(shop);
    let (postrider, shop) = (system.start_postrider().await, system.start_shop().await);
    system.each_invoice_arrives_once(&shop).await;

    // Postrider is killed with some emails on their way to the provider, and with calls that it has not answered.
    system.primary.set_fault(Fault::Silent).unwrap();
    system.issue_in_both_ways(&shop).await;
    until("they are being sent", || async { system.outbox.count("outbox where status = 'IN_PROCESS'").await > 0 })
        .await;
    postrider.freeze();
    system.issue_in_both_ways(&shop).await;
    until("the job calls", || system.has_invoice("message_id is null and email_due_at > now()")).await;
    postrider.kill().await;
    system.primary.set_fault(Fault::None).unwrap();
    let postrider = system.start_postrider().await;
    system.each_invoice_arrives_once(&shop).await;

    // The first provider is down.
    system.primary.set_fault(Fault::Status { code: 503, retry_after: None }).unwrap();
    system.issue_in_both_ways(&shop).await;
    system.each_invoice_arrives_once(&shop).await;
    for request in ["http post /invoices/by-grpc", "http post /invoices/by-sql"] {
        until(request, || async { leads_to_the_backup(&system.traces, request) }).await;
    }
    // Neither a run of the job nor a poll has a span.
    let names = system.traces.names();
    assert!(!names.iter().any(|name| name.starts_with("task ") || name.ends_with("/GetStatus")), "{names:?}");

    // An email that fails for good has not arrived.
    system.primary.set_fault("reject:*@example.net".parse().unwrap()).unwrap();
    assert_eq!(shop.issue("by-grpc", "rejected", "nobody@example.net", PDF).await, 200);
    assert_eq!(shop.final_state("rejected").await["emailStatus"], "NOT_ARRIVED");

    Box::pin(decides_by_the_customer(system, &shop, &postrider)).await;
    postrider.finish().await;
}

/// Leaves the lane paused.
async fn decides_by_the_customer(system: &System, shop: &Shop, service: &Process) {
    let id = service.send(invoice_with_archive("anna@example.org", "invoice-sent:1")).await;
    service.wait_for(&id, Status::SuccessSent).await;
    operate(service, &["suppressions", "add", "gone@example.org"]).await;
    let partly = service.send(invoice_with_archive("gone@example.org", "invoice-partly:1")).await;
    service.wait_for(&partly, Status::SuccessSent).await;

    // The archive gets a copy of one invoice, and a needless copy of the other is canceled.
    operate(service, &["resend", &partly, "--to", "archive@shop.example"]).await;
    let copy = service.status(&partly).await.copies.remove(0);
    service.wait_for(&copy, Status::SuccessSent).await;
    operate(service, &["lanes", "pause", "default", "normal", "default"]).await;
    operate(service, &["resend", &id, "--to", "anna@example.org"]).await;
    let copy = service.status(&id).await.copies.remove(0);
    service.cancel(&copy).await;
    service.wait_for(&copy, Status::Canceled).await;

    for (number, customer, status, count) in
        [("sent", "anna@example.org", "SENT", 1), ("partly", "gone@example.org", "NOT_ARRIVED", 0)]
    {
        assert_eq!(shop.issue("by-grpc", number, customer, PDF).await, 200);
        assert_eq!(shop.final_state(number).await["emailStatus"], status);
        assert_eq!(system.inbox.by_recipient(customer).len(), count);
    }
}

async fn operate(service: &Process, arguments: &[&str]) {
    let mut command = postrider(arguments);
    command.env("POSTRIDER_ADDRESS", service.url());
    run(command).await.expect_success();
}

/// Whether a span of that name is an ancestor of an attempt at the backup.
fn leads_to_the_backup(traces: &Received, name: &str) -> bool {
    let spans = traces.spans();
    let attempts = spans.iter().filter(|span| span.name == "attempt");
    let mut at_backup = attempts.filter(|span| attribute(&span.attributes, "postrider.provider").unwrap() == "backup");
    at_backup.any(|attempt| {
        let mut ancestors = std::iter::successors(Some(attempt), |child| {
            spans.iter().find(|span| span.trace_id == child.trace_id && span.span_id == child.parent_span_id)
        });
        ancestors.any(|span| span.name == name)
    })
}

async fn calls_with_tls_and_a_key(system: &System) {
    let service = Service::start().await;
    let (address, relay) = service.lose_first_connection_and_reply().await;
    let mut java = system.java();
    java.env("POSTRIDER_ADDRESS", address).env("POSTRIDER_CA_FILE", &service.ca_file).env("POSTRIDER_API_KEY", KEY);
    let shop = Shop::start(&mut java).await;

    // The library retries a large call by itself.
    let pdf = fs::read(rendered_pdf("20260101120000")).unwrap();
    assert_eq!(shop.issue("by-grpc", "large", "anna@example.com", &pdf).await, 200);
    let id = shop.final_state("large").await["messageId"].clone();
    assert!(relay.has_lost_a_reply() && !shop.log().contains("will be retried"), "{}", shop.log());

    // This service does not know the earlier messages. Their rows keep the status, and an old one is not polled again.
    let age =
        "update invoice set email_requested_at = now() - interval '7 days', email_due_at = now() where number = '1'";
    sqlx::query(age).execute(&system.invoices).await.unwrap();
    until("the polls end", || system.has_invoice("number = '1' and email_due_at is null")).await;
    assert_eq!(shop.state("1").await["emailStatus"], "SENT");

    // A call with other content takes the first ID. For an old invoice there is no call, since its key may be gone.
    let reset = "update invoice set message_id = null, email_status = 'PENDING', email_due_at = now(), pdf = '%PDF-1.7', \
                 email_requested_at = now() - $2::interval where number = $1";
    for (number, age) in [("large", "1 hour"), ("0", "7 days")] {
        sqlx::query(reset).bind(number).bind(age).execute(&system.invoices).await.unwrap();
    }
    assert_eq!(shop.final_state("large").await["messageId"], id);
    assert!(shop.log().contains("Invoice large was accepted earlier with other content"), "{}", shop.log());
    assert_eq!(shop.final_state("0").await["emailStatus"], "UNKNOWN");

    // By SQL, an invalid address rolls the invoice back, so its number stays free. By gRPC, the email is marked.
    assert_eq!(shop.issue("by-sql", "invalid", "nobody", PDF).await, 400);
    assert_eq!(shop.issue("by-grpc", "invalid", "nobody", PDF).await, 200);
    let refused = shop.final_state("invalid").await;
    assert_eq!(refused["emailStatus"], "REFUSED");
    assert!(refused["emailError"].as_str().unwrap().contains("email.to[0].address: has no"), "{refused}");
    assert_eq!(service.calls_with(["INVALID_ARGUMENT"]).await, [1.0]);
    assert_eq!(service.message_ids().await, [id.as_str().unwrap()]);
    drop(shop);

    // Without the CA, the application does not trust the server.
    let shop = Shop::start(java.env_remove("POSTRIDER_CA_FILE")).await;
    assert_eq!(shop.issue("by-grpc", "untrusted", "anna@example.com", PDF).await, 200);
    until("the call fails", || async { shop.log().contains("invoice untrusted will be retried") }).await;
    assert_eq!(service.message_ids().await.len(), 1);
    drop(shop);
    service.stop().await;

    // An address without a scheme does not turn TLS off.
    let mut java = system.java();
    java.env("POSTRIDER_ADDRESS", "127.0.0.2:1").env("SERVER_PORT", "0").env("JAVA_TOOL_OPTIONS", QUICK_JVM);
    let refused = run(java).await;
    assert!(refused.code == 1 && refused.out.contains("POSTRIDER_ADDRESS must begin with https://"), "{refused:?}");
}

/// What outlasts the processes: both databases, two providers with one inbox, and a collector.
struct System {
    example: Example,
    server: Postgres,
    invoices: PgPool,
    issued: Cell<usize>,
    outbox: Database,
    setup: Setup,
    api: ReservedPort,
    primary: HttpServer,
    _backup: SmtpServer,
    inbox: Inbox,
    collector: SocketAddr,
    traces: Received,
}

impl System {
    async fn start(example: Example) -> Self {
        let (server, outbox, api) = (own_server().await, Database::new().await, ReservedPort::any());
        let inbox = Inbox::default();
        let primary = HttpServer::start(HttpOptions { inbox: inbox.clone(), ..Default::default() }).await.unwrap();
        let backup = SmtpServer::start(SmtpOptions { inbox: inbox.clone(), ..Default::default() }).await.unwrap();
        let (collector, traces) = collector::start().await;
        let setup = Setup::new()
            .http("primary", &primary.url())
            .smtp("backup", backup.address())
            .set("server.listen", api.address.to_string())
            .set("intake.shop.url", server.url("postgres"))
            .set("intake.shop.client", "default")
            .env("OTEL_EXPORTER_OTLP_ENDPOINT", &format!("http://{collector}"));
        sql_intake::install(&setup.settings(&outbox), "shop").await.unwrap();
        let invoices = PgPool::connect(&server.url("postgres")).await.unwrap();
        sqlx::query("create role shop login superuser password 'shop'").execute(&invoices).await.unwrap();
        let issued = Cell::new(0);
        Self {
            example,
            server,
            invoices,
            issued,
            outbox,
            setup,
            api,
            primary,
            _backup: backup,
            inbox,
            collector,
            traces,
        }
    }

    async fn start_postrider(&self) -> Process {
        Process::start_as_is(&self.outbox, &self.setup).await
    }

    fn java(&self) -> Command {
        let mut java = self.example.command(&[OWN_SESSION, "java", "-jar", "target/shop-1.0.jar"]);
        java.env("SPRING_DATASOURCE_URL", format!("jdbc:postgresql://127.0.0.1:{}/postgres", self.server.port()));
        // A call that held this connection until its deadline of 20 s would make the other requests fail.
        java.args([
            "--spring.datasource.hikari.maximum-pool-size=1",
            "--spring.datasource.hikari.connection-timeout=15000",
        ]);
        java.env("MANAGEMENT_OPENTELEMETRY_TRACING_EXPORT_OTLP_ENDPOINT", format!("http://{}", self.collector));
        java.env("MANAGEMENT_OPENTELEMETRY_TRACING_EXPORT_OTLP_TRANSPORT", "grpc");
        java
    }

    async fn start_shop(&self) -> Shop {
        Shop::start(self.java().env("POSTRIDER_ADDRESS", format!("http://{}", self.api.address))).await
    }

    /// Issues ten invoices in each way.
    async fn issue_in_both_ways(&self, shop: &Shop) {
        for way in ["by-grpc", "by-sql"].repeat(10) {
            let number = self.issued.replace(self.issued.get() + 1).to_string();
            assert_eq!(shop.issue(way, &number, &format!("{number}@example.org"), PDF).await, 200);
        }
    }

    async fn has_invoice(&self, condition: &str) -> bool {
        let query = AssertSqlSafe(format!("select exists (select from invoice where {condition})"));
        sqlx::query_scalar(query).fetch_one(&self.invoices).await.unwrap()
    }

    async fn each_invoice_arrives_once(&self, shop: &Shop) {
        for number in 0..self.issued.get() {
            let state = shop.final_state(&number.to_string()).await;
            assert_eq!(state["emailStatus"], "SENT", "{state}");
            let mails = self.inbox.by_recipient(&format!("{number}@example.org"));
            let arrived: Vec<_> = mails.iter().map(|mail| (mail.id(), mail.duplicates)).collect();
            assert_eq!(arrived, [(state["messageId"].as_str().unwrap(), 0)]);
        }
    }
}

/// The running application. It is killed when it is dropped.
struct Shop {
    process: Child,
    port: ReservedPort,
    log: NamedTempFile,
    client: reqwest::Client,
}

impl Shop {
    /// The command must begin with [`OWN_SESSION`].
    async fn start(command: &mut Command) -> Self {
        let (port, log) = (ReservedPort::any(), NamedTempFile::new().unwrap());
        command.env("SERVER_PORT", port.number().to_string()).env("JAVA_TOOL_OPTIONS", QUICK_JVM);
        let output = || log.as_file().try_clone().unwrap();
        let process = command.stdout(output()).stderr(output()).spawn().unwrap();
        let client = reqwest::Client::builder().timeout(WAIT_TIMEOUT).build().unwrap();
        let shop = Self { process, port, log, client };
        until("the application starts", || async { shop.log().contains("Started ShopApplication") }).await;
        shop
    }

    fn log(&self) -> String {
        String::from_utf8_lossy(&fs::read(&self.log).unwrap()).into_owned()
    }

    /// Returns the HTTP status.
    async fn issue(&self, way: &str, number: &str, recipient: &str, pdf: &[u8]) -> u16 {
        let invoice = json!({"number": number, "recipient": recipient, "pdf": BASE64_STANDARD.encode(pdf)});
        let request = self.client.post(format!("http://{}/invoices/{way}", self.port.address)).json(&invoice);
        request.send().await.unwrap().status().as_u16()
    }

    async fn state(&self, number: &str) -> Value {
        let response = self.client.get(format!("http://{}/invoices/{number}", self.port.address)).send().await;
        response.unwrap().error_for_status().unwrap().json().await.unwrap()
    }

    async fn wait_for(&self, number: &str, status: &str) {
        until(status, || async { self.state(number).await["emailStatus"] == status }).await;
    }

    async fn final_state(&self, number: &str) -> Value {
        until("the status is final", || async { self.state(number).await["emailStatus"] != "PENDING" }).await;
        self.state(number).await
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        // Maven starts the application as a further process, which must end too.
        let group = self.process.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)).unwrap();
        kill_process_group(group, Signal::KILL).ok();
        if std::thread::panicking() {
            eprintln!("{}", self.log());
        }
    }
}
