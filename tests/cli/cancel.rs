//! `postrider cancel` and `postrider watch`.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
};

use postrider_config::KeyHash;
use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::email_to,
    port::ReservedPort,
    postgres::Database,
    process::Process,
    program::{NOBODY, Program, address, postrider, run},
    setup::Setup,
};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt as _, BufReader, copy_bidirectional},
    net::{TcpListener, TcpStream},
    task::JoinHandle,
};

use super::{EMAIL, service};

async fn send(program: &Program, options: &[&str]) -> String {
    let output = program.run([&EMAIL[..], options].concat()).await;
    output.expect_success().split(' ').next().expect("an id").to_owned()
}

#[tokio::test]
async fn waiting_messages_are_canceled_and_each_is_reported() {
    let (gateway, program) = service().await;
    gateway.set_fault(Fault::Status { code: 503, retry_after: None }).expect("a fault");
    let send_at = (time::OffsetDateTime::now_utc() + time::Duration::days(1))
        .format(&time::format_description::well_known::Rfc3339)
        .expect("a time");
    let later = ["--send-at", send_at.as_str()];
    let (one, two) = (send(&program, &later).await, send(&program, &later).await);
    for _ in 0..2 {
        let output = program.run(["cancel", &one, &two]).await;
        assert_eq!(output.expect_success(), format!("{one}  CANCELED\n{two}  CANCELED\n"));
    }
    let output = program.run(["cancel", "--output=json", &one]).await;
    let told: Value = serde_json::from_str(output.expect_success()).expect("JSON");
    assert_eq!(told, json!({"message_id": one, "status": "CANCELED", "may_have_been_sent": false}));
    let output = program.run(["status", &one]).await;
    assert_eq!(output.code, 12, "{output:?}");

    let three = send(&program, &later).await;
    let unknown = "01a231ab-bfb8-7e39-84bf-7aabb408eade";
    let output = program.run(["cancel", unknown, &three]).await;
    assert_eq!((output.code, output.out), (4, format!("{three}  CANCELED\n")), "the others are still canceled");
    assert!(output.err.contains(unknown), "{}", output.err);

    gateway.set_fault(Fault::None).expect("no fault");
    let sent = send(&program, &["--wait"]).await;
    let output = program.run(["cancel", &sent]).await;
    assert_eq!((output.code, output.out), (13, format!("{sent}  SUCCESS_SENT  it was sent\n")));
    program.stop().await;
}

#[tokio::test]
async fn an_idempotency_key_takes_the_place_of_the_id() {
    let (_gateway, program) = service().await;
    program.run(["lanes", "pause", "default", "normal", "shop"]).await.expect_success();
    let id = send(&program, &["--client", "shop", "--idempotency-key", "invoice-4711"]).await;
    let by_key = ["cancel", "--idempotency-key", "invoice-4711", "--client", "shop"];
    for more in ["--all", "--tag=invoice", id.as_str()] {
        assert_eq!(program.run([&by_key[..], &[more]].concat()).await.code, 2, "{more}");
    }
    let other = program.run(["cancel", "--idempotency-key", "invoice-4711", "--client", "news"]).await;
    assert!(other.code == 4 && other.err.contains("postrider list --search KEY"), "{other:?}");

    assert_eq!(program.run([&by_key[..], &["--dry-run"]].concat()).await.expect_success(), "1 would be canceled\n");
    assert_eq!(program.run(["status", "--client", "shop", &id]).await.code, 10, "it still waits");
    assert_eq!(program.run(by_key).await.expect_success(), format!("{id}  CANCELED\n"));
    program.stop().await;
}

#[tokio::test]
async fn a_profile_on_the_command_line_beats_the_address_in_a_variable() {
    let (production, staging) = tokio::join!(Program::serve(NOBODY), Program::serve(NOBODY));
    production.workspace.write("profiles.toml", format!("[staging]\naddress = {:?}\n", staging.address));
    let tomorrow = (time::OffsetDateTime::now_utc() + time::Duration::DAY)
        .format(&time::format_description::well_known::Rfc3339)
        .expect("a time");
    for program in [&production, &staging] {
        send(program, &["--send-at", &tomorrow]).await;
    }

    let output =
        production.run("cancel --all --scheduled included --profiles profiles.toml --profile staging".split(' ')).await;
    assert_eq!([production.database().count("pending").await, staging.database().count("pending").await], [1, 0]);
    assert_eq!((output.code, output.err.as_str()), (0, ""), "{output:?}");
    tokio::join!(production.stop(), staging.stop());
}

#[tokio::test]
async fn a_variable_that_overrides_the_address_of_the_profile_is_named_once() {
    let (_gateway, program) = service().await;
    let staging = ReservedPort::any();
    program.workspace.write("profiles.toml", format!("[staging]\naddress = \"http://{}\"\n", staging.address));
    let warning = format!(
        "postrider: warning: POSTRIDER_ADDRESS overrides the profile \"staging\", so the server is {};",
        program.address
    );
    // With an ID, the command connects twice.
    for (selection, code) in [("--all", 0), ("01a231ab-bfb8-7e39-84bf-7aabb408eade", 4)] {
        let mut command = program.postrider(["cancel", selection, "--profiles", "profiles.toml"]);
        command.env("POSTRIDER_PROFILE", "staging");
        let output = run(command).await;
        assert!(output.code == code && output.err.starts_with(&warning), "{output:?}");
        assert_eq!(output.err.matches("warning").count(), 1, "{output:?}");
    }
    program.stop().await;
}

#[tokio::test]
async fn an_operator_cancels_a_message_of_any_client() {
    let client = |name: &str| format!("[clients.{name}]\nkeys = [\"{}\"]\n", KeyHash::from_key(name.as_bytes()));
    let clients = [client("shop"), client("other"), client("operator"), "scopes = [\"operate\"]\n".into()].concat();
    let program = Program::serve(&format!("{NOBODY}{clients}")).await;
    let send_at = (time::OffsetDateTime::now_utc() + time::Duration::days(1))
        .format(&time::format_description::well_known::Rfc3339)
        .expect("a time");
    let id = send(&program, &["--api-key", "shop", "--send-at", &send_at]).await;
    let output = program.run(["cancel", "--api-key", "other", &id]).await;
    assert_eq!((output.code, output.out.as_str()), (4, ""), "{output:?}");
    for _ in 0..2 {
        let output = program.run(["cancel", "--api-key", "operator", &id]).await;
        assert_eq!(output.expect_success(), format!("{id}  CANCELED\n"));
    }
    program.stop().await;
}

#[tokio::test]
async fn all_matching_messages_are_canceled_in_one_call() {
    let (_gateway, program) = service().await;
    let later = "2099-01-01T00:00:00Z";
    let soon = (time::OffsetDateTime::now_utc() + time::Duration::days(1))
        .format(&time::format_description::well_known::Rfc3339)
        .expect("a time");
    let mut ids = Vec::new();
    for tag in ["one", "one", "two"] {
        ids.push(send(&program, &["--send-at", &soon, "--tag", tag]).await);
    }
    for wrong in [&["cancel"][..], &["cancel", "--dry-run"], &["cancel", "--all", &ids[0]]] {
        assert_eq!(program.run(wrong).await.code, 2, "{wrong:?}");
    }
    let all = ["cancel", "--all", "--scheduled=included"];
    assert_eq!(program.run([&all[..], &["--dry-run"]].concat()).await.expect_success(), "3 would be canceled\n");
    assert_eq!(program.run(["cancel", "--dry-run", &ids[0]]).await.expect_success(), "1 would be canceled\n");
    assert_eq!(program.run(["cancel", "--tag", "one"]).await.expect_success(), "2 were canceled\n");
    assert_eq!(program.run(["cancel", "--since", later]).await.expect_success(), "0 were canceled\n");
    assert_eq!(program.run(["cancel", "--status", "success_sent"]).await.expect_success(), "0 were canceled\n");
    let output = program.run([&all[..], &["--output=json"]].concat()).await;
    let told: Value = serde_json::from_str(output.expect_success()).expect("JSON");
    assert_eq!(told, json!({"count": 1, "may_have_been_sent": 0, "dry_run": false}));
    program.stop().await;
}

#[tokio::test]
async fn watch_shows_each_change_until_the_end() {
    let (gateway, program) = service().await;
    gateway.set_fault(Fault::Status { code: 503, retry_after: None }).expect("a fault");
    let id = send(&program, &[]).await;
    let watching = program.run(["watch", "--output=json", &id]);
    let healing = async {
        while program.database().count("event").await < 2 {
            tokio::task::yield_now().await;
        }
        gateway.set_fault(Fault::None).expect("no fault");
    };
    let (output, ()) = tokio::join!(watching, healing);
    let told: Vec<Value> =
        output.expect_success().lines().map(|line| serde_json::from_str(line).expect("a line of JSON")).collect();
    assert!(told.iter().all(|told| told["message_id"] == json!(id)));
    assert_eq!(told.last().expect("a line")["status"], "SUCCESS_SENT");

    let output = program.run(["watch", &id]).await;
    assert!(output.expect_success().ends_with(&format!("{id}  SENT\n")), "{output:?}");
    assert!(output.out.contains("ATTEMPT  gateway  ACCEPTED"), "{output:?}");

    let output = program.run(["watch", "01a231ab-bfb8-7e39-84bf-7aabb408eade"]).await;
    assert_eq!((output.code, output.out.as_str()), (4, ""), "{output:?}");
    program.stop().await;
}

/// A proxy whose target can be changed.
async fn in_front_of(target: Arc<Mutex<SocketAddr>>) -> (String, JoinHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let forwarding = tokio::spawn(async move {
        while let Ok((mut caller, _)) = listener.accept().await {
            let target = *target.lock().expect("the target");
            tokio::spawn(async move {
                let mut service = TcpStream::connect(target).await.expect("the service listens");
                // Either side may end the connection.
                drop(copy_bidirectional(&mut caller, &mut service).await);
            });
        }
    });
    (url, forwarding)
}

fn listens_at(process: &Process) -> SocketAddr {
    let url = address(&process.log()).expect("it says where it serves");
    url.trim_start_matches("http://").parse().expect("an address")
}

#[tokio::test]
async fn watch_continues_with_another_process_when_one_stops() {
    let database = Database::new().await;
    let setup = Setup::new().set("process.roles", json!(["api"]));
    let (first, second) = tokio::join!(Process::start(&database, &setup), Process::start(&database, &setup));
    let target = Arc::new(Mutex::new(listens_at(&first)));
    let (url, forwarding) = in_front_of(target.clone()).await;
    let id = first.send(email_to("ada@example.net")).await;

    let mut watching = postrider(["watch", "--address", &url, &id]).spawn().expect("the program starts");
    let mut lines = BufReader::new(watching.stdout.take().expect("its answer")).lines();
    let mut line = async || lines.next_line().await.expect("it can be read").expect("a line");
    assert!(line().await.starts_with(&format!("{id}  PENDING  NOT_YET_SENT  waiting for ")));
    *target.lock().expect("the target") = listens_at(&second);
    first.finish().await;
    assert_eq!(second.cancel(&id).await.status(), Status::Canceled);
    let happened = line().await;
    assert!(happened.contains("  CANCELED  "), "{happened}");
    assert_eq!(
        line().await,
        format!("{id}  NOT_ARRIVED: it was canceled before it was sent (recipient ada@example.net)")
    );
    assert_eq!(watching.wait().await.expect("it ends").code(), Some(12));
    second.finish().await;
    forwarding.abort();
}

#[tokio::test]
async fn canceling_old_messages_is_refused_if_some_are_scheduled_and_no_option_says_what_to_do() {
    let (gateway, program) = service().await;
    gateway.set_fault("defer:*".parse().expect("a fault")).expect("a fault");
    let next_week = time::OffsetDateTime::now_utc() + time::Duration::days(7);
    let next_week = next_week.format(&time::format_description::well_known::Rfc3339).expect("a time");
    let reminder = send(&program, &["--subject", "Reminder", "--send-at", &next_week]).await;
    send(&program, &["--subject", "Invoice"]).await;
    let cancel = async |options: &[&str]| program.run([&["cancel", "--before", "0s"], options].concat()).await;

    for options in [&["--status", "pending"][..], &["--dry-run"], &["--subject", "n"], &["--since", "1h"]] {
        let refused = cancel(options).await;
        assert!(refused.code == 5 && refused.err.contains("1 message that is scheduled for later"), "{refused:?}");
        assert!(refused.err.contains("--scheduled excluded") && refused.err.contains("--scheduled included"));
    }
    assert_eq!(program.database().count("pending where not cancel_requested").await, 2);
    for (options, count) in [(["--subject", "Invoice"], 1), (["--scheduled", "included"], 2)] {
        let planned = cancel(&[&options[..], &["--dry-run"]].concat()).await;
        assert!(planned.expect_success().starts_with(&format!("{count} would be canceled")), "{planned:?}");
    }

    assert!(cancel(&["--scheduled", "excluded"]).await.expect_success().starts_with("1 was canceled"));
    assert_eq!(program.run(["status", &reminder]).await.code, 10);
    assert!(program.run(["list", "--scheduled", "only"]).await.expect_success().contains(&reminder));
    program.stop().await;
}
