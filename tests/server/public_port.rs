//! One port for the API, the console, providers' events and the probes.

use futures_util::future::join_all;
use postrider_config::KeyHash;
use postrider_proto::v1::email_service_client::EmailServiceClient;
use postrider_test_support::{
    caller::{email_to, until},
    json_caller::{JsonAnswer, client_builder, email},
    postgres::Database,
    process::Process,
    program::{postrider, run},
    setup::Setup,
    smtp_client::SmtpClient,
    visitor::Visitor,
};
use serde_json::json;
use tokio::{io::AsyncWriteExt as _, net::TcpStream};

const PASSWORD: &str = "the-password-for-events";

fn with_clients() -> Setup {
    let hash = |key: &str| vec![KeyHash::from_key(key.as_bytes()).to_string()];
    Setup::new()
        .api("main", "postmark", "http://127.0.0.1:1")
        .set("providers.main.events.secret", PASSWORD)
        .set("clients.shop.keys", hash("shop-key"))
        .set("clients.ada.keys", hash("ada-key"))
        .set("clients.ada.scopes", vec!["operate"])
}

fn public() -> Setup {
    with_clients().set("server.public_url", "https://mail.example.com")
}

async fn get(process: &Process, path: &str, key: &str) -> (u16, String) {
    let request = client_builder().build().unwrap().get(format!("{}{path}", process.url())).bearer_auth(key);
    let response = request.send().await.unwrap();
    (response.status().as_u16(), response.text().await.unwrap())
}

#[tokio::test]
async fn a_stranger_learns_only_whether_the_process_is_ready() {
    let database = Database::new().await;
    let process = Process::start_as_is(&database, &public().set("intake.shop.client", "shop")).await;
    until("it has a warning", || async { !process.is_serving("postrider.sql_intake").await }).await;
    for key in ["", "wrong", "shop-key"] {
        assert_eq!(get(&process, "/livez", key).await, (200, "alive\n".into()));
        assert_eq!(get(&process, "/readyz", key).await, (200, "ready\n".into()));
        for path in ["/metrics", "/problems"] {
            assert_eq!(get(&process, path, key).await.0, 401, "{path} {key}");
        }
    }
    assert!(get(&process, "/metrics", "ada-key").await.1.contains("\npostrider_"));
    assert!(get(&process, "/problems", "ada-key").await.1.contains("\"problems\""));
    // The source is not installed.
    assert!(get(&process, "/readyz", "ada-key").await.1.starts_with("ready\n- "));
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn wrong_keys_of_strangers_are_no_problem() {
    let database = Database::new().await;
    let process = Process::start_as_is(&database, &public()).await;
    let send = format!("{}/postrider.v1.EmailService/SendEmail", process.url());
    for (key, status) in [("wrong", 401), ("shop-key", 400)] {
        for _ in 0..10 {
            let request = client_builder().build().unwrap().post(&send).bearer_auth(key).json(&json!({}));
            assert_eq!(request.send().await.unwrap().status(), status);
        }
    }
    let listed = || async { get(&process, "/problems", "ada-key").await.1.matches("\"EMAILS_REFUSED\"").count() };
    until("the refusals of the shop are listed", || async { listed().await > 0 }).await;
    assert_eq!(listed().await, 1);
    assert!(get(&process, "/problems", "ada-key").await.1.contains("client shop"));
    process.finish().await;
}

/// Calls with a key that is not valid, by one of the ways in.
async fn refuse_key(process: &Process, way: &str, key: &str) {
    let post = async |path: &str| {
        let request = client_builder().build().unwrap().post(format!("{}{path}", process.url()));
        request.bearer_auth(key).json(&email()).send().await.unwrap().status()
    };
    match way {
        "grpc" => {
            let mut request = tonic::Request::new(email_to("ada@example.net"));
            request.metadata_mut().insert("authorization", format!("Bearer {key}").parse().unwrap());
            let refusal = EmailServiceClient::new(process.channel()).send_email(request).await.unwrap_err();
            assert_eq!(refusal.code(), tonic::Code::Unauthenticated);
        }
        "http" => assert_eq!(post("/postrider.v1.EmailService/SendEmail").await, 401),
        "resend" => assert_eq!(post("/emails").await, 403),
        _ => {
            let reply = SmtpClient::connect(process.submission_address().await).await.log_in(key).await;
            assert!(reply.starts_with("535"), "{reply}");
        }
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_replaced_key_is_a_problem_of_its_client_on_every_way_in_and_after_a_restart() {
    const WAYS: [&str; 4] = ["grpc", "http", "resend", "smtp"];
    let hash = |key: &str| KeyHash::from_key(key.as_bytes()).to_string();
    let with_keys = |age: &str| {
        let with_client =
            |setup: Setup, way: &str| setup.set(&format!("clients.{way}.keys"), vec![hash(&format!("{age}-{way}"))]);
        WAYS.into_iter().fold(public().submission(), with_client)
    };
    let database = Database::new().await;
    let first = Process::start_as_is(&database, &with_keys("old")).await;
    until("the keys are remembered", || async { database.count("client_credential").await == 6 }).await;
    first.finish().await;

    let process = Process::start_as_is(&database, &with_keys("next")).await;
    let is_listed = async |text: &str| get(&process, "/problems", "ada-key").await.1.contains(text);
    for way in WAYS {
        let summary = format!("of client {way} were refused in the last 24 hours, the last one as CREDENTIALS_UNKNOWN");
        until(&summary, || async {
            refuse_key(&process, way, &format!("old-{way}")).await;
            is_listed(&summary).await
        })
        .await;
    }

    // After a reload, one email is enough.
    process.reload(&hash("shop-key"), &hash("next-shop"));
    until("the reload is done", || async { database.count("client_credential").await == 11 }).await;
    refuse_key(&process, "smtp", "shop-key").await;
    until("it is listed", || is_listed("An email of client shop was refused")).await;

    let stored: String = database.scalar("select string_agg(to_hex(fingerprint), ' ') from client_credential").await;
    assert!(stored.split(' ').all(|fingerprint| !hash("shop-key").contains(fingerprint)), "{stored}");

    database.execute("update client_credential set listed_at = now() - interval '31 days'").await;
    process.reload(&hash("next-shop"), &hash("shop-key"));
    until("the removed keys are forgotten", || async { database.count("client_credential").await == 6 }).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_removed_key_causes_only_a_warning_that_can_be_marked_as_seen() {
    let hash = |key: &str| KeyHash::from_key(key.as_bytes()).to_string();
    let database = Database::new().await;
    let process = Process::start_as_is(&database, &public().submission()).await;
    until("the keys are remembered", || async { database.count("client_credential").await == 2 }).await;
    process.reload(&hash("shop-key"), &hash("next-shop"));
    until("the reload is done", || async { database.count("client_credential").await == 3 }).await;
    let problems = async || get(&process, "/problems", "ada-key").await.1;

    // The key of `ada` is valid, and may not send. Its calls begin later, and become critical.
    until("the refusals of a valid key are critical", || async {
        refuse_key(&process, "http", "shop-key").await;
        for key in ["shop-key", "ada-key"] {
            // The second refusal has another reason than the login.
            let mut client = SmtpClient::connect(process.submission_address().await).await;
            client.log_in(key).await;
            client.say("MAIL FROM:<shop@example.com>", "530").await;
        }
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        problems().await.contains("CRITICAL")
    })
    .await;
    let listed = problems().await;
    assert!(listed.contains("client shop were refused") && !listed.contains("client shop are being"), "{listed}");

    let mut mark = postrider(["problems", "--mark-seen", "shop"]);
    mark.env("POSTRIDER_ADDRESS", process.url()).env("POSTRIDER_API_KEY", "ada-key");
    run(mark).await.expect_success();
    until("the warning has ended", || async { !problems().await.contains("client shop") }).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_key_itself_works_on_every_way_in_and_is_remembered_when_its_file_changes() {
    let (old, next) = ("Hemlig+3q2/7wAAq83vEjRWeJCrze8SNFZ4kKvN7xI0=", "0123456789abcdef0123456789abcdef");
    let operator_key = "Hemlig/operator+AAq83vEjRWeJCrze8SNFZ4kKvN0=";
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("key");
    std::fs::write(&file, format!("{old}\r\n")).unwrap();
    let setup = public().submission().set("clients.shop.key_file", file.to_str());
    let setup = setup.set("clients.ada.key", format!("{operator_key}\n"));
    let database = Database::new().await;
    let process = Process::start_as_is(&database, &setup).await;
    let post = async |path: &str, key: &str, body: serde_json::Value| {
        let request = client_builder().build().unwrap().post(format!("{}{path}", process.url()));
        request.bearer_auth(key).json(&body).send().await.unwrap().status()
    };
    let send = async |key: &str| post("/postrider.v1.EmailService/SendEmail", key, email()).await;

    for key in [old, "shop-key"] {
        assert_eq!(send(key).await, 200);
        let for_resend = json!({"from": "shop@example.com", "to": "ada@example.net", "subject": "Hi", "text": "Hi"});
        assert_eq!(post("/emails", key, for_resend).await, 200);
        let mut request = tonic::Request::new(email_to("ada@example.net"));
        request.metadata_mut().insert("authorization", format!("Bearer {key}").parse().unwrap());
        EmailServiceClient::new(process.channel()).send_email(request).await.unwrap();
        let reply = SmtpClient::connect(process.submission_address().await).await.log_in(key).await;
        assert!(reply.starts_with("235"), "{reply}");
    }
    let in_form: String = url::form_urlencoded::byte_serialize(operator_key.as_bytes()).collect();
    let operator = Visitor::of_console(format!("{}/console/", process.url())).await.sign_in(&in_form).await;
    assert!(operator.is_signed_in().await);

    until("the keys are remembered", || async { database.count("client_credential").await == 4 }).await;
    std::fs::write(file.with_extension("next"), next).unwrap();
    std::fs::rename(file.with_extension("next"), &file).unwrap();
    until("the next key is remembered", || async { database.count("client_credential").await == 5 }).await;
    assert_eq!(send(next).await, 200);
    until("the old key is a problem of its client", || async {
        refuse_key(&process, "http", old).await;
        get(&process, "/problems", operator_key).await.1.contains("client shop")
    })
    .await;

    let log = process.log();
    assert!(log.contains("clients.shop.key") && !log.contains("Hemlig") && !log.contains(next), "{log}");
    process.finish().await;
}

#[tokio::test]
async fn without_a_public_url_the_port_has_only_the_api() {
    let database = Database::new().await;
    let process = Process::start_as_is(&database, &with_clients()).await;
    for path in ["/", "/livez", "/readyz", "/metrics", "/problems", "/console/sign-in"] {
        assert_eq!(get(&process, path, "ada-key").await.0, 405, "{path}");
    }
    process.finish().await;
}

#[tokio::test]
async fn the_url_for_events_has_a_password_if_a_mapping_reads_them() {
    let database = Database::new().await;
    let nowhere = ([127, 0, 0, 1], 1).into();
    let mut setup = public().smtp("relay", nowhere).smtp("plain-relay", nowhere);
    setup = setup.http("api", "http://127.0.0.1:1").http("plain-api", "http://127.0.0.1:1");
    for name in ["relay", "api"] {
        setup = setup.set(&format!("providers.{name}.mapping"), "def events: .;");
        setup = setup.set(&format!("providers.{name}.events.secret"), PASSWORD);
    }
    let process = Process::start_as_is(&database, &setup).await;
    let operator = Visitor::of_console(format!("{}/console/", process.url())).await.sign_in("ada-key").await;
    for name in ["relay", "api"] {
        operator
            .get("providers")
            .await
            .assert(200, &format!("https://postrider:SECRET@mail.example.com/events/{name}"));
        operator.get("providers").await.assert(200, &format!("https://mail.example.com/events/plain-{name}"));
    }
    process.finish().await;
}

#[tokio::test]
async fn strangers_lock_out_neither_operators_nor_applications_nor_events() {
    let database = Database::new().await;
    // This leaves 4 MiB for events, and room for 32 posts.
    let setup = public().set("process.memory_bytes", 64 << 20).set("server.max_connections", 120);
    let process = Process::start_as_is(&database, &setup.set("server.call_timeout", "5m")).await;
    let console = format!("{}/console/", process.url());
    let stranger = Visitor::of_console(console.clone()).await;
    for answer in join_all((0..20).map(|_| stranger.post("sign-in", "key=wrong"))).await {
        assert_eq!(answer.status, 403);
    }
    let mut held = Vec::new();
    for (count, path, sent) in
        [(150, "", 0), (40, "/console/sign-in", 1), (40, "/events/main", 1), (8, "/events/main", 1 << 20)]
    {
        for _ in 0..count {
            let mut socket = TcpStream::connect(process.url().trim_start_matches("http://")).await.unwrap();
            if sent > 0 {
                let head = format!("POST {path} HTTP/1.1\r\nHost: a\r\nContent-Length: 4000000\r\n\r\n");
                // An evicted post is answered early.
                socket.write_all((head + &" ".repeat(sent)).as_bytes()).await.ok();
            }
            held.push(socket);
        }
    }

    let operator = Visitor::of_console(console).await.sign_in("ada-key").await;
    operator.get("providers").await.assert(200, "https://postrider:SECRET@mail.example.com/events/main");
    for client in [client_builder().build().unwrap(), client_builder().http2_prior_knowledge().build().unwrap()] {
        let post = |path: &str| client.post(format!("{}{path}", process.url()));
        JsonAnswer::to(post("/postrider.v1.EmailService/SendEmail").bearer_auth("shop-key").json(&email())).await.ok();
        let event = json!({"RecordType": "Open", "Padding": " ".repeat(500_000)});
        let answer = JsonAnswer::to(post("/events/main").basic_auth("any", Some(PASSWORD)).json(&event)).await;
        assert_eq!(answer.ok()["ignored"], 1);
    }
    drop(held);
    process.kill().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_burst_that_is_larger_than_the_memory_waits_by_every_protocol() {
    let database = Database::new().await;
    let setup = Setup::new().set("process.roles", vec!["api"]).set("process.memory_bytes", 64 << 20);
    let process = Process::start_as_is(&database, &setup.set("server.call_timeout", "5m")).await;
    // The budget is 4 MiB, so the last one goes alone.
    let sizes = || [400_000; 20].into_iter().chain([5_000_000]);
    for client in [client_builder().build().unwrap(), client_builder().http2_prior_knowledge().build().unwrap()] {
        let send = |bytes: usize| {
            let mut request = email();
            request["email"]["text"] = "a".repeat(bytes).into();
            JsonAnswer::to(client.post(format!("{}/postrider.v1.EmailService/SendEmail", process.url())).json(&request))
        };
        join_all(sizes().map(send)).await.into_iter().for_each(|answer| drop(answer.ok()));
    }
    let send = |bytes: usize| {
        let mut request = postrider_test_support::caller::email_to("ada@example.org");
        request.idempotency_key.clear();
        request.email.as_mut().unwrap().text = "a".repeat(bytes);
        process.send(request)
    };
    join_all(sizes().map(send)).await;
    assert_eq!(database.count("message").await, 63);
    process.finish().await;
}
