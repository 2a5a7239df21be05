//! Processes of different versions are shown, and a migration or a filter is refused beside one that is too old for it.

use postrider_config::KeyHash;
use postrider_monitoring::telemetry::version::PREVIOUS;
use postrider_test_support::{
    app::TestApp,
    postgres::Database,
    problems::problems,
    program::{CommandOutput, postrider, run},
    setup::Setup,
    visitor::Visitor,
};
use secrecy::ExposeSecret as _;
use serde_json::{Value, json};

const THIS_VERSION: &str = env!("CARGO_PKG_VERSION");

/// Registers a process of that version. Its heartbeat lies in the future, so that it does not count as stopped on a
/// slow machine.
async fn join(database: &Database, version: &str) {
    let sql = format!(
        "insert into dispatcher (id, started_at, seen_at, version, roles, chains)
        values (gen_random_uuid(), now(), now() + interval '1 hour', '{version}', '{{api}}', '{{default}}')"
    );
    database.execute(&sql).await;
}

async fn leave(database: &Database, version: &str) {
    let sql = format!("update dispatcher set seen_at = now() - interval '31 seconds' where version = '{version}'");
    database.execute(&sql).await;
}

async fn migrate(database: &Database) -> CommandOutput {
    let mut command = postrider(["migrate"]);
    command.env("POSTRIDER_DATABASE__URL", database.url.expose_secret());
    run(command).await
}

fn only_api() -> Setup {
    Setup::new().http("nobody", "http://127.0.0.1:1/").set("process.roles", vec!["api"])
}

async fn overview(app: &TestApp, format: &str) -> String {
    let arguments = ["overview", "--output", format, "--address", app.url(), "--timeout", "120"];
    run(postrider(arguments)).await.expect_success().to_owned()
}

#[tokio::test]
async fn older_processes_are_shown_until_they_stop_and_are_no_problem() {
    let setup =
        only_api().set("web.listen", "127.0.0.1:0").set("console.keys", vec![KeyHash::from_key(b"k3y").to_string()]);
    let app = TestApp::start(&setup).await;
    let visitor = Visitor::signed_in(&app, "k3y").await;

    join(&app.database, PREVIOUS).await;
    join(&app.database, PREVIOUS).await;
    let notice = format!("running: {PREVIOUS} (2 processes), {THIS_VERSION} (1 process).");
    for text in [visitor.get("").await.text(), overview(&app, "text").await] {
        assert!(text.contains(&notice), "{text}");
    }
    let listed = problems(&app).await;
    assert!(listed.iter().all(|problem| !problem.summary.contains("version")), "{listed:?}");

    leave(&app.database, PREVIOUS).await;
    for text in [visitor.get("").await.text(), overview(&app, "text").await] {
        assert!(!text.contains("Different versions"), "{text}");
    }
    let printed: Value = serde_json::from_str(&overview(&app, "json").await).unwrap();
    assert_eq!(printed["versions"], json!([{ "version": THIS_VERSION, "processes": 1 }]));
    app.finish().await;
}

#[tokio::test]
async fn versions_are_sorted_by_their_numbers() {
    let app = TestApp::start(&only_api()).await;
    for version in ["100.0.0", "99.10.0-rc.1", "99.9.0", "0.8.10", "0.8.9"] {
        join(&app.database, version).await;
    }

    let printed: Value = serde_json::from_str(&overview(&app, "json").await).unwrap();
    let sorted = ["0.8.9", "0.8.10", THIS_VERSION, "99.9.0", "99.10.0-rc.1", "100.0.0"];
    let expected = sorted.map(|version| json!({ "version": version, "processes": 1 }));
    assert_eq!(printed["versions"], json!(expected));
    app.finish().await;
}

#[tokio::test]
async fn a_command_sends_no_filter_that_a_running_process_may_ignore() {
    let app = TestApp::start(&only_api()).await;
    let is_refused = async |line: &str| {
        let output = run(postrider(line.split(' ').chain(["--address", app.url(), "--timeout", "120"]))).await;
        let is_refused = output.err.contains("upgrade it first");
        if !is_refused {
            output.expect_success();
        }
        is_refused
    };
    let commands = [
        "list",
        "list --output csv",
        "cancel --dry-run",
        "retry --dry-run",
        "resend --dry-run",
        "erase --dry-run",
        "confirm --dry-run",
    ];
    for (version, refuses) in [("99.0.0", false), (PREVIOUS, true)] {
        join(&app.database, version).await;
        for command in commands {
            assert!(!is_refused(&format!("{command} --sender shop.example")).await, "{version} {command}");
            assert_eq!(is_refused(&format!("{command} --by-backup")).await, refuses, "{version} {command}");
        }
        for line in ["list --late 10s", "report --late 10s"] {
            assert_eq!(is_refused(line).await, refuses, "{version} {line}");
        }
        assert!(!is_refused("release --dry-run").await, "{version}");
        assert!(!is_refused("list").await);
    }
    app.finish().await;
}

#[tokio::test]
async fn a_migration_waits_until_only_the_previous_release_runs() {
    let database = Database::new().await;
    database.execute("delete from _sqlx_migrations where version = 95; drop table page_token_key").await;
    join(&database, PREVIOUS).await;
    join(&database, "0.9.0").await;
    let refused = migrate(&database).await;
    assert!(refused.code == 1 && refused.err.contains("a process of version 0.9.0 is running"), "{refused:?}");
    assert_eq!(database.store.database.missing_migrations().await.unwrap(), 1);

    leave(&database, "0.9.0").await;
    migrate(&database).await.expect_success();
    assert_eq!(database.store.database.missing_migrations().await.unwrap(), 0);
}
