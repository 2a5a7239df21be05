//! The console and `postrider overview` show it when processes of different versions run.

use postrider_config::KeyHash;
use postrider_test_support::{
    app::TestApp,
    problems::problems,
    program::{postrider, run},
    setup::Setup,
    visitor::Visitor,
};
use serde_json::{Value, json};

const THIS_VERSION: &str = env!("CARGO_PKG_VERSION");

/// One process as releases 0.1 and 0.2 register it, and two as 0.3 does. Their heartbeats lie in the future, so that
/// they do not count as stopped on a slow machine.
const OLDER_PROCESSES: &str = "
    insert into dispatcher (id, started_at, seen_at, version, roles, chains, content_version)
    select gen_random_uuid(), now(), now() + interval '1 hour', '0.1.0', '{api}', '{default}', content_version
    from (values (null), (4), (4)) as older (content_version)";

async fn overview(app: &TestApp, format: &str) -> String {
    let arguments = ["overview", "--output", format, "--address", app.url(), "--timeout", "120"];
    run(postrider(arguments)).await.expect_success().to_owned()
}

#[tokio::test]
async fn older_processes_are_shown_until_they_stop_and_are_no_problem() {
    let setup = Setup::new()
        .http("nobody", "http://127.0.0.1:1/")
        .set("process.roles", vec!["api"])
        .set("web.listen", "127.0.0.1:0")
        .set("console.keys", vec![KeyHash::from_key(b"k3y").to_string()]);
    let app = TestApp::start(&setup).await;
    let visitor = Visitor::signed_in(&app, "k3y").await;

    app.database.execute(OLDER_PROCESSES).await;
    let notice = format!("running: 0.1 or 0.2 (1 process), 0.3 (2 processes), {THIS_VERSION} (1 process).");
    for text in [visitor.get("").await.text(), overview(&app, "text").await] {
        assert!(text.contains(&notice), "{text}");
    }
    let listed = problems(&app).await;
    assert!(listed.iter().all(|problem| !problem.summary.contains("version")), "{listed:?}");

    app.database.execute("update dispatcher set seen_at = now() - interval '31 seconds' where version = '0.1.0'").await;
    for text in [visitor.get("").await.text(), overview(&app, "text").await] {
        assert!(!text.contains("Different versions"), "{text}");
    }
    let printed: Value = serde_json::from_str(&overview(&app, "json").await).unwrap();
    assert_eq!(printed["versions"], json!([{ "version": THIS_VERSION, "processes": 1 }]));
    app.finish().await;
}

#[tokio::test]
async fn versions_are_sorted_by_their_numbers() {
    let setup = Setup::new().http("nobody", "http://127.0.0.1:1/").set("process.roles", vec!["api"]);
    let app = TestApp::start(&setup).await;
    let other_processes = "
        insert into dispatcher (id, started_at, seen_at, version, roles, chains, content_version)
        select gen_random_uuid(), now(), now() + interval '1 hour', version, '{api}', '{default}', 4
        from (values ('100.0.0'), ('99.10.0-rc.1'), ('99.9.0'), ('0.8.10'), ('0.8.9')) as other (version)";
    app.database.execute(other_processes).await;

    let printed: Value = serde_json::from_str(&overview(&app, "json").await).unwrap();
    let sorted = ["0.8.9", "0.8.10", THIS_VERSION, "99.9.0", "99.10.0-rc.1", "100.0.0"];
    let expected = sorted.map(|version| json!({ "version": version, "processes": 1 }));
    assert_eq!(printed["versions"], json!(expected));
    app.finish().await;
}
