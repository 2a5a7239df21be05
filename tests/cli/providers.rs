//! `postrider providers`.

use postrider_test_support::{
    http_peer::{Behaviour, HttpPeer, response},
    program::Program,
};
use serde_json::{Value, json};

use super::{EMAIL, service};

#[tokio::test]
async fn providers_are_shown_and_turned_off_and_on() {
    let (gateway, program) = service().await;
    let shown = program.run(["providers"]).await;
    let lines: Vec<Vec<&str>> = shown.expect_success().lines().map(|line| line.split_whitespace().collect()).collect();
    assert_eq!(lines[0][..3], ["NAME", "KIND", "STATE"]);
    assert_eq!(lines[1].join(" "), "gateway http not known to work - -");

    let set = program.run(["providers", "set", "gateway", "off"]).await;
    assert!(set.expect_success().contains("provider gateway is turned off by an operator"), "{set:?}");
    let shown = program.run(["providers", "--output=json"]).await;
    let told: Value = serde_json::from_str(shown.expect_success()).expect("JSON");
    let zeros = json!({ "sent": 0, "taken_over": 0, "failed_attempts": 0, "delivered": 0, "bounced": 0 });
    let expected = json!([{
        "name": "gateway", "kind": "http", "mode": "off", "circuit": "closed", "resting_until": null,
        "reason": "provider gateway is turned off by an operator", "condition": "unknown", "worked_at": null,
        "accepted_at": null, "checked_at": null, "last_event_at": null, "problem": null, "demotions": [],
        "messages_per_day": null, "messages_today": null, "limits": [], "forecast": null,
        "totals": { "today": zeros, "week": zeros, "month": zeros },
        "not_watched": "Deliveries are not watched: its events are not set up.",
        "chains": [{ "name": "default", "has_second_provider": false, "coverage": null }],
    }]);
    assert_eq!(told, expected);

    let sent = program.run([&EMAIL[..], &["--wait", "0"]].concat()).await;
    assert_eq!(sent.code, 10, "it waits: {sent:?}");
    assert_eq!(gateway.inbox().count(), 0);
    let set = program.run(["providers", "set", "gateway", "on", "--output=json"]).await;
    assert_eq!(serde_json::from_str::<Value>(set.expect_success()).expect("JSON")[0]["mode"], "on");
    gateway
        .inbox()
        .wait_until(|inbox| inbox.count() == 1, std::time::Duration::from_secs(10))
        .await
        .expect("what waited is sent");
    program.stop().await;
}

#[tokio::test]
async fn unknown_providers_and_modes_are_refused() {
    let (_gateway, program) = service().await;
    let unknown = program.run(["providers", "set", "gatewya", "off"]).await;
    assert_eq!(unknown.code, 5, "{unknown:?}");
    assert!(unknown.err.contains("not a provider of any process"), "{unknown:?}");
    assert_eq!(program.run(["providers", "set", "gateway", "away"]).await.code, 2);
    program.stop().await;
}

#[tokio::test]
async fn a_test_fails_on_json_that_nothing_reads_and_prints_a_mapping_that_reads_it() {
    let [ok, refused] = [r#"{"ok": true}"#, r#"{"ok": false}"#].map(|body| Behaviour::Answer(response(200, "", body)));
    let gateway = HttpPeer::start(&[ok.clone(), ok, refused]).await;
    let settings =
        format!("[chains]\ndefault = [\"corp\"]\n[providers.corp]\nkind = \"http\"\nurl = {:?}\n", gateway.url());
    let test = ["providers", "test", "corp", "--from", "shop@example.com", "--to", "ada@example.org"];

    let program = Program::serve(&settings).await;
    let output = program.run(test).await;
    assert!(output.code == 1 && output.out.contains(r#"{"ok": true}"#), "{output:?}");
    assert!(output.out.contains("`providers.corp.mapping`"), "{output:?}");
    let mapping = output.out.lines().find_map(|line| Some(&line[line.find("def response:")?..])).expect("a mapping");
    program.stop().await;

    let program = Program::serve(&format!("{settings}mapping = '{mapping}'\n")).await;
    program.run(test).await.expect_success();
    let output = program.run(test).await;
    assert!(output.code == 1 && output.out.contains(r#"{"ok": false}"#), "{output:?}");
    assert!(!output.out.contains("def response:"), "{output:?}");
    program.stop().await;
}
