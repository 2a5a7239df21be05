//! The steps of "Backup and restore" in `docs/operations.md`, run as the page has them.

use std::{env, path::Path, process::Stdio};

use postrider_config as config;
use postrider_devtools::sandbox::{
    http::{HttpOptions, HttpServer},
    postgres::Postgres,
};
use postrider_email::delivery::{DeliveryEvent, DeliveryEventKind, IncomingEvent, ProviderName};
use postrider_proto::v1::{SendEmailRequest, Status};
use postrider_store::{EventRecorder, Store};
use postrider_test_support::{
    caller::{email_to, emails, until},
    documents::blocks_under,
    intake_source::{ORDER, Shop, reports},
    own_server::{own_server, small_server, unrelated_server},
    process::Process,
    program::{CommandOutput, postrider, run},
    setup::Setup,
    visitor::Visitor,
    web::WebPort,
};
use sqlx::{Connection as _, PgConnection};
use tempfile::TempDir;
use time::OffsetDateTime;
use tokio::process::Command;

use super::server::connect;

/// A word that only the command for a backup by URL has.
const DUMP_BY_URL: &str = "--file=postrider.dump";

/// An outbox, a second server for its backup, a source with the log reader, and a provider.
struct Site {
    first: Postgres,
    second: Postgres,
    shop: Shop,
    gateway: HttpServer,
    folder: TempDir,
}

impl Site {
    async fn new() -> Self {
        let (first, second) = tokio::join!(own_server(), unrelated_server());
        Self::on(first, second).await
    }

    async fn on(first: Postgres, second: Postgres) -> Self {
        let mut shop = Shop::new("log").await;
        let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
        shop.setup = shop.setup.set("providers.nobody.url", gateway.url()).unset("process.roles");
        Self { first, second, shop, gateway, folder: tempfile::tempdir().unwrap() }
    }

    fn setup(&self) -> Setup {
        self.shop.setup.clone()
    }

    async fn serve(&self, server: &Postgres) -> Process {
        let process = Process::start_at(&server.url("postrider"), &self.setup()).await;
        process.wrote("this process reads the log").await;
        process
    }

    /// Runs the commands of the page that contain `word`, for the outbox on that server.
    async fn follow(&self, word: &str, server: &Postgres, variables: &[(&str, &str)]) {
        self.run(&block_with(word), server, variables).await.expect_success();
    }

    async fn run(&self, commands: &str, server: &Postgres, variables: &[(&str, &str)]) -> CommandOutput {
        let (folder, url) = (self.folder.path(), server.url("postrider"));
        self.setup().write(&url, &folder.join("postrider.toml"));
        let programs =
            [Path::new(env!("CARGO_BIN_EXE_postrider")).to_owned(), server.program("psql"), "/usr/bin/xargs".into()];
        let path = env::join_paths(programs.map(|program| program.with_file_name(""))).unwrap();
        let mut shell = Command::new("/bin/sh");
        shell.args(["-ec", commands]).current_dir(folder).env_clear().env("PATH", path).env("HOME", folder);
        shell.env("DATABASE_URL", url).envs(variables.iter().copied());
        shell.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        run(shell).await
    }

    async fn release(&self, process: &Process) {
        self.follow("postrider release", &self.second, &[("POSTRIDER_ADDRESS", process.url())]).await;
    }

    fn copies(&self, address: &str) -> usize {
        self.gateway.inbox().by_recipient(address).len()
    }
}

fn block_with(word: &str) -> String {
    let blocks = blocks_under("docs/operations.md", "Backup and restore", "sh");
    blocks.into_iter().find(|block| block.contains(word)).expect(word)
}

fn scheduled(address: &str) -> SendEmailRequest {
    let tomorrow = std::time::SystemTime::now() + std::time::Duration::from_secs(24 * 3600);
    SendEmailRequest { send_at: Some(tomorrow.into()), ..email_to(address) }
}

async fn make_due(server: &Postgres) {
    let mut sql = PgConnection::connect(&server.url("postrider")).await.unwrap();
    sqlx::raw_sql("update postrider.pending set due_at = now() where token is null").execute(&mut sql).await.unwrap();
}

async fn store_on(server: &Postgres) -> Store {
    connect(&server.url("postrider")).await.unwrap()
}

/// Stores a delivery event with that code.
async fn report(server: &Postgres, id: &str, code: &str) {
    let event = DeliveryEvent {
        kind: DeliveryEventKind::Delayed,
        bounce: None,
        cause: None,
        at: OffsetDateTime::now_utc(),
        recipient: None,
        provider: ProviderName::new("nobody"),
        code: code.into(),
        detail: String::new(),
    };
    let event = IncomingEvent {
        event,
        deduplication_key: code.into(),
        message_id: id.parse().ok(),
        provider_message_id: None,
        is_about_other_address: false,
    };
    let recorder = EventRecorder::new(store_on(server).await.events, &config::Suppression::default());
    recorder.record(vec![event], &[]).await.unwrap();
}

async fn events(process: &Process, options: &[&str]) -> CommandOutput {
    run(postrider([&["events", "--output", "json", "--address", process.url()], options].concat())).await
}

async fn last_cursor(process: &Process) -> String {
    let output = events(process, &[]).await;
    let last: serde_json::Value = serde_json::from_str(output.expect_success().lines().last().unwrap()).unwrap();
    last["cursor"].as_str().unwrap().to_owned()
}

#[tokio::test]
#[ignore = "slow"]
async fn after_the_steps_of_a_restore_only_what_was_neither_confirmed_nor_canceled_is_sent_again() {
    let site = Site::new().await;
    let process = site.serve(&site.first).await;
    let sent = process.send(email_to("ada@example.org")).await;
    process.wait_for(&sent, Status::SuccessSent).await;
    let waiting =
        process.send_all(["canceled@example.org", "again@example.org", "confirmed@example.org"].map(scheduled)).await;
    site.follow(DUMP_BY_URL, &site.first, &[]).await;

    make_due(&site.first).await;
    let later = process.send(email_to("later@example.org")).await;
    process.wait_for_all(&[&waiting[..], std::slice::from_ref(&later)].concat(), Status::SuccessSent).await;
    report(&site.first, &sent, "lost").await;
    let cursor = last_cursor(&process).await;
    site.shop.execute(ORDER).await;
    until("the request is sent", || async { site.copies("ada@example.net") == 1 }).await;
    site.shop.slot_catches_up().await;
    process.finish().await;

    site.follow("pg_restore", &site.second, &[]).await;
    make_due(&site.second).await;
    let process = Process::start_at(&site.second.url("postrider"), &site.setup()).await;
    let variables = [("POSTRIDER_ADDRESS", process.url()), ("MESSAGE_ID", &waiting[0])];
    let log = format!(
        "postfix/cleanup[7]: 4XkQ1: message-id=<{}@shop.example>\nmessage-id=<{later}@shop.example>\n",
        waiting[2]
    );
    std::fs::write(site.folder.path().join("accepted.log"), log).unwrap();
    site.follow("postrider confirm", &site.second, &variables).await;
    assert_eq!(process.status(&waiting[2]).await.status(), Status::SuccessSent);
    let canceled = site.run(&block_with("postrider cancel"), &site.second, &variables).await;
    assert_eq!(canceled.code, 11, "the exit code says that it may have been sent: {canceled:?}");
    assert_ne!(process.status(&sent).await.recipients[0].address, "ada@example.org");
    reports(&process, "SLOT_ADVANCED").await;
    site.run("postrider intake resume shop", &site.second, &[]).await.expect_success();
    assert!(events(&process, &["--cursor", &cursor]).await.err.contains("restored from a backup"));
    report(&site.second, &sent, "next").await;
    assert!(events(&process, &["--cursor", &cursor]).await.expect_success().contains("\"next\""));
    assert_eq!(process.status(&waiting[1]).await.status(), Status::NotYetSent);
    site.release(&process).await;

    process.wrote("this process reads the log").await;
    process.wait_for(&waiting[1], Status::SuccessSent).await;
    process.wait_for(&waiting[0], Status::Canceled).await;
    let retried = process.send(email_to("later@example.org")).await;
    assert_ne!(retried, later, "its key is not in the backup");
    let suppressed = process.send(email_to("bob@example.org")).await;
    process.wait(&suppressed, |status| status.status() != Status::NotYetSent && !status.events.is_empty()).await;
    let copies = ["canceled@example.org", "confirmed@example.org", "bob@example.org", "ada@example.net"];
    assert_eq!(copies.map(|address| site.copies(address)), [1, 1, 0, 1]);
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_move_loses_nothing_and_duplicates_nothing() {
    let site = Site::new().await;
    let process = site.serve(&site.first).await;
    let ids = process.send_all([email_to("sent@example.org"), scheduled("waits@example.org")]).await;
    process.wait_for(&ids[0], Status::SuccessSent).await;
    report(&site.first, &ids[0], "before").await;
    let cursor = last_cursor(&process).await;
    process.finish().await;

    site.follow(DUMP_BY_URL, &site.first, &[]).await;
    site.shop.execute(ORDER).await;
    site.follow("pg_restore", &site.second, &[]).await;
    make_due(&site.second).await;
    let process = site.serve(&site.second).await;
    assert_eq!(process.send(email_to("sent@example.org")).await, ids[0]);
    site.release(&process).await;
    process.wait_for(&ids[1], Status::SuccessSent).await;
    until("the request is sent", || async { site.copies("ada@example.net") == 1 }).await;
    assert_eq!(site.gateway.inbox().count(), 3);
    report(&site.second, &ids[0], "after").await;
    let output = events(&process, &["--cursor", &cursor]).await;
    assert!(output.expect_success().contains("\"after\"") && !output.out.contains("\"before\""), "{output:?}");
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_backup_is_restored_into_a_schema_of_a_shared_database() {
    let site = Site::new().await;
    let process = site.serve(&site.first).await;
    let id = process.send(scheduled("waits@example.org")).await;
    process.finish().await;
    site.follow(DUMP_BY_URL, &site.first, &[]).await;

    let mut admin = PgConnection::connect(&site.second.url("postrider")).await.unwrap();
    let statements = "create role postrider login; create schema postrider authorization postrider";
    sqlx::raw_sql(statements).execute(&mut admin).await.unwrap();
    let url = format!("postgres://postrider@127.0.0.1:{}/postrider", site.second.port());
    site.follow("pg_restore --schema", &site.second, &[("DATABASE_URL", &url)]).await;

    make_due(&site.second).await;
    let process = Process::start_at(&url, &site.setup()).await;
    site.release(&process).await;
    process.wait_for(&id, Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_backup_that_was_restored_into_latin1_is_refused_at_the_start() {
    let site = Site::new().await;
    site.run("postrider migrate", &site.first, &[]).await.expect_success();
    site.follow(DUMP_BY_URL, &site.first, &[]).await;
    let create = "create database postrider encoding 'LATIN1' locale 'C' template template0";
    for statement in ["drop database postrider", create] {
        site.second.execute("postgres", statement).await.unwrap();
    }
    site.run(r#"pg_restore --dbname="$DATABASE_URL" postrider.dump"#, &site.second, &[]).await.expect_success();

    for command in ["postrider migrate", "postrider serve"] {
        let output = site.run(command, &site.second, &[]).await;
        assert!(output.code == 1 && output.err.contains("its encoding is LATIN1"), "{output:?}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_year_of_tables_works_on_a_server_with_25_connections() {
    let (first, second) = tokio::join!(small_server(), small_server());
    let mut site = Site::on(first, second).await;
    site.shop.setup = site.setup().set("retention.finished", "400days").set("web.listen", "127.0.0.1:0");
    site.shop.setup = site.setup().set("console.keys", vec![config::KeyHash::from_key(b"k3y").to_string()]);
    let process = site.serve(&site.first).await;
    let store = store_on(&site.first).await;
    for age in 1..=365 {
        store.outbox.create_partitions_of(OffsetDateTime::now_utc().date() - time::Duration::days(age)).await.unwrap();
    }
    store.close().await;

    let ids = process.send_all(emails("customer", 20)).await;
    process.wait_for_all(&ids, Status::SuccessSent).await;
    report(&site.first, &ids[0], "before").await;
    site.follow(DUMP_BY_URL, &site.first, &[]).await;
    process.finish().await;
    site.follow("pg_restore", &site.second, &[]).await;
    site.run("postrider intake resume shop", &site.second, &[]).await.expect_success();

    let process = site.serve(&site.second).await;
    process.wait_for(&process.send(email_to("ada@example.org")).await, Status::SuccessSent).await;
    assert!(events(&process, &[]).await.expect_success().contains("before"));
    let found = run(postrider(["list", "--search", "customer", "--address", process.url()])).await;
    assert!(found.expect_success().contains(&ids[0]), "{found:?}");
    let console =
        Visitor::of_console(format!("{}/console/", WebPort::of(&process).await.url)).await.sign_in("k3y").await;
    for page in ["", "messages?search=ada%40example.org", "refused", &format!("message?id={}", ids[0])] {
        console.get(page).await.assert(200, "Sign out");
    }
    process.finish().await;
}
