//! The port for operators: probes and `/problems`, as supervisors and monitors use them, and `postrider ready`.

use std::time::Duration;

use postrider_devtools::sandbox::{
    http::{Fault, HttpOptions, HttpServer},
    postgres::Mode,
};
use postrider_proto::v1::ProviderMode;
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to, emails, until},
    own_server::own_server,
    postgres::Database,
    process::Process,
    program::{NOBODY, Workspace, address, postrider, run},
    setup::Setup,
    web::WebPort,
};
use serde_json::Value;
use tokio::{io::AsyncReadExt as _, net::TcpStream, time::timeout};

fn setup(gateway: &HttpServer) -> Setup {
    Setup::new().http("gateway", &gateway.url()).set("web.listen", "127.0.0.1:0")
}

/// The port of a service, once it reports that it is ready, which is a moment after it serves.
async fn port(service: &Process) -> WebPort {
    let web = WebPort::of(service).await;
    until("it is ready", || async { web.get("/readyz").await.0 == 200 }).await;
    web
}

async fn gateway() -> HttpServer {
    HttpServer::start(HttpOptions::default()).await.expect("a gateway")
}

/// The program as a container's health check runs it.
async fn ready(web: &WebPort) -> (i32, String) {
    ready_with(web, NOBODY).await
}

/// The same with these settings besides the port.
async fn ready_with(web: &WebPort, rest: &str) -> (i32, String) {
    let workspace =
        Workspace::new(&format!("[web]\nlisten = {:?}\n{rest}", web.url.trim_start_matches("http://"))).await;
    let output = run(workspace.postrider(["ready"])).await;
    (output.code, output.out + &output.err)
}

/// The status of `/problems`, and the codes that it lists.
async fn problems(web: &WebPort) -> (u16, Vec<String>) {
    let (status, text) = web.get("/problems").await;
    let answer: Value = serde_json::from_str(&text).expect(&text);
    let problems = answer["problems"].as_array().expect("a list");
    (status, problems.iter().map(|problem| problem["code"].as_str().expect("a code").to_owned()).collect())
}

/// Whether the exported list is complete, and its series as `severity code provider`.
async fn exported_problems(web: &WebPort) -> (bool, Vec<String>) {
    let metrics = web.metrics().await;
    let is_complete = metrics.series("postrider_problem_list_complete").iter().any(|(_, value)| *value > 0.0);
    let series = metrics.series("postrider_problems").into_iter();
    let series = series.map(|(labels, _)| format!("{} {} {}", labels["severity"], labels["code"], labels["provider"]));
    let mut series: Vec<String> = series.collect();
    series.sort();
    (is_complete, series)
}

#[tokio::test]
async fn a_process_of_any_role_exports_the_problems_while_they_last() {
    let (database, gateway) = (Database::new().await, gateway().await);
    let often = || setup(&gateway).set("retention.interval", "1s");
    let api = Process::start(&database, &often()).await;
    let dispatcher = Process::start(&database, &often().set("process.roles", vec!["dispatch"])).await;
    let ports = [port(&api).await, port(&dispatcher).await];

    let stopped = ["warning NOTHING_SENT ", "warning PROVIDER_OFF gateway"].map(str::to_owned).to_vec();
    for (mode, series) in [(ProviderMode::Off, stopped), (ProviderMode::On, Vec::new())] {
        api.set_provider_mode("gateway", mode).await.expect("the mode is set");
        let expected = (true, series);
        for web in &ports {
            until("the list is exported", || async { exported_problems(web).await == expected }).await;
        }
    }

    database.execute("alter table postrider.lane rename to hidden_lane").await;
    let incomplete = |(is_complete, series): (bool, Vec<String>)| {
        !is_complete && series.iter().any(|series| series == "warning LIST_INCOMPLETE ")
    };
    until("the list is incomplete", || async { incomplete(exported_problems(&ports[0]).await) }).await;
    database.execute("alter table postrider.hidden_lane rename to lane").await;
    tokio::join!(api.finish(), dispatcher.finish());
}

#[tokio::test]
async fn a_process_of_any_role_tells_a_monitor_of_a_critical_problem() {
    let (database, gateway) = (Database::new().await, gateway().await);
    let api = Process::start(&database, &setup(&gateway).set("console.enabled", false)).await;
    let dispatcher = Process::start(&database, &setup(&gateway).set("process.roles", vec!["dispatch"])).await;
    let (of_api, of_dispatcher) = (port(&api).await, port(&dispatcher).await);
    assert_eq!(problems(&of_api).await, (200, Vec::new()));

    api.set_provider_mode("gateway", ProviderMode::Off).await.expect("it is turned off");
    let gauge = [("provider", "gateway"), ("reason", "OFF")];
    for web in [&of_api, &of_dispatcher] {
        until("it is off", || async { web.metrics().await.value("postrider_provider_out", &gauge) == 1.0 }).await;
    }
    api.send(email_to("ada@example.net")).await;
    // The other port has not been asked yet, so it has no answer to reuse.
    let (status, codes) = problems(&of_dispatcher).await;
    assert!(status == 503 && codes[0] == "NOTHING_SENT", "{status} {codes:?}");
    let head = reqwest::Client::new().head(format!("{}/problems", of_dispatcher.url)).send().await;
    assert_eq!(head.expect("an answer").status(), 503);
    tokio::join!(api.finish(), dispatcher.finish());
}

#[tokio::test]
async fn the_address_in_the_log_leads_to_the_console() {
    let (database, gateway) = (Database::new().await, gateway().await);
    let service = Process::start(&database, &setup(&gateway)).await;
    let web = port(&service).await;
    service.wrote(&format!("\"console\":\"{}/console/\"", web.url)).await;
    let (status, page) = web.get("/").await;
    assert!(status == 200 && page.contains("No key can sign in yet"), "{status}: {page}");
    service.finish().await;
}

#[tokio::test]
async fn silent_connections_make_room_for_a_probe() {
    let (database, gateway) = (Database::new().await, gateway().await);
    let service = Process::start(&database, &setup(&gateway)).await;
    let web = WebPort::of(&service).await;
    let mut silent = Vec::new();
    for _ in 0..130 {
        silent.push(TcpStream::connect(web.url.trim_start_matches("http://")).await.expect("it listens"));
    }
    assert_eq!(web.get("/livez").await.0, 200);
    for oldest in &mut silent[..3] {
        assert_eq!(timeout(WAIT_TIMEOUT, oldest.read(&mut [0])).await.expect("it is closed").expect("in order"), 0);
    }
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn it_is_ready_while_the_database_answers_and_says_what_is_missing() {
    let postgres = own_server().await;
    let gateway = gateway().await;
    let setup = setup(&gateway).set("retention.days_ahead", 2);
    let service = Process::start_at(&postgres.url("postrider"), &setup).await;
    let web = port(&service).await;
    assert_eq!(web.get("/livez").await, (200, "alive\n".to_owned()));
    assert_eq!(web.get("/readyz").await, (200, "ready\n".to_owned()));
    assert_eq!(ready(&web).await, (0, "ready\n".to_owned()));

    postgres.stop(Mode::Immediate).await.expect("it stops");
    until("it is not ready", || async { web.get("/readyz").await.0 == 503 }).await;
    let missing = "not ready\n- the database does not answer\n";
    assert_eq!(web.get("/readyz").await.1, missing);
    assert_eq!(web.get("/livez").await.0, 200, "another start would not help");
    assert_eq!(ready(&web).await, (3, format!("postrider: {missing}")));

    assert_eq!(problems(&web).await, (503, vec!["DATABASE_UNAVAILABLE".to_owned()]));
    let shown = run(postrider(["problems", "--address", &address(&service.log()).expect("it serves")])).await;
    assert!(shown.code == 1 && shown.out.contains("CRITICAL  The database does not answer\n"), "{shown:?}");
    service.kill().await;
}

#[tokio::test]
async fn a_stopping_process_is_alive_and_not_ready() {
    let (database, gateway) = (Database::new().await, gateway().await);
    gateway.set_fault(Fault::Silent).expect("it can");
    let service = Process::start(&database, &setup(&gateway)).await;
    let web = WebPort::of(&service).await;
    service.send_all(emails("ada", 1)).await;
    until("it is being sent", || async { gateway.connections() == 1 }).await;

    service.terminate();
    until("it is not ready", || async { web.get("/readyz").await.0 == 503 }).await;
    let (_, text) = web.get("/readyz").await;
    assert!(text.contains("stopping"), "{text}");
    assert_eq!(web.get("/problems").await.0, 503);
    assert_eq!(web.get("/livez").await.0, 200);
    gateway.set_fault(Fault::Refuse).expect("it can");
    assert!(service.ended().await.success());
}

#[tokio::test]
async fn without_an_available_provider_it_is_ready_and_reports_that() {
    let (database, gateway) = (Database::new().await, gateway().await);
    gateway.set_fault(Fault::Status { code: 503, retry_after: Some(3600) }).expect("it can");
    let service = Process::start(&database, &setup(&gateway)).await;
    let web = WebPort::of(&service).await;
    service.send_all(emails("ada", 1)).await;
    until("it says that mail waits", || async { web.get("/readyz").await.1.contains("messages wait") }).await;
    assert_eq!(web.get("/readyz").await.0, 200, "accepted emails are stored safely");
    service.finish().await;
}

#[tokio::test]
async fn a_health_check_needs_only_the_port_setting() {
    let (database, gateway) = (Database::new().await, gateway().await);
    let service = Process::start(&database, &setup(&gateway)).await;
    let web = port(&service).await;
    // Without a provider, as beside `serve --roles api`, and while a certificate is being renewed.
    let rest = "[server.tls]\ncertificate_file = \"gone.pem\"\nkey_file = \"gone.key\"\n";
    assert_eq!(ready_with(&web, rest).await, (0, "ready\n".to_owned()));
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_port_in_use_is_reported_with_its_setting() {
    let taken = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = taken.local_addr().expect("its address").to_string();
    let workspace = Workspace::new(&format!("[web]\nlisten = {address:?}\n{NOBODY}")).await;
    let output = run(workspace.postrider(["serve"])).await;
    assert_eq!(output.code, 1, "{output:?}");
    for word in [address.as_str(), "metrics and probes", "web.listen"] {
        assert!(output.err.contains(word), "{word}: {output:?}");
    }

    // The other process does not answer, and the check waits no longer than a supervisor does.
    let began = std::time::Instant::now();
    let output = run(workspace.postrider(["ready"])).await;
    assert_eq!(output.code, 3, "{output:?}");
    assert!(began.elapsed() < Duration::from_secs(20));
}

#[tokio::test]
async fn without_the_setting_there_is_no_port() {
    let workspace = Workspace::new(NOBODY).await;
    let output = run(workspace.postrider(["ready"])).await;
    assert_eq!(output.code, 2, "{output:?}");
    assert!(output.err.contains("web.listen"), "{output:?}");
    let program = workspace.serve().await;
    program.stop().await;
}
