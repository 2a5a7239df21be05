//! `postrider lanes` and `postrider overview`.

use std::time::Duration;

use postrider_config::KeyHash;
use postrider_test_support::program::{NOBODY, Program};
use serde_json::{Value, json};

use super::{EMAIL, service};

#[tokio::test]
async fn a_lane_is_paused_and_resumed() {
    let (gateway, program) = service().await;
    let output = program.run(["lanes", "pause", "default", "normal", "shop"]).await;
    assert_eq!(output.expect_success(), "default  NORMAL  shop  paused\n");
    let sent = program.run([&EMAIL[..], &["--client", "shop", "--wait", "0"]].concat()).await;
    assert_eq!(sent.code, 10, "it waits: {sent:?}");

    let output = program.run(["lanes"]).await;
    let shown: Vec<Vec<&str>> = output.expect_success().lines().map(|line| line.split_whitespace().collect()).collect();
    assert_eq!(shown[0][..4], ["CHAIN", "PRIORITY", "CLIENT", "MODE"]);
    assert_eq!(shown[1][..4], ["default", "NORMAL", "shop", "paused"]);
    assert_eq!(shown[0][6..], ["WAITING", "SCHEDULED", "FAILED", "LONGEST", "WAIT"]);
    assert_eq!(shown[1][5..8], ["1", "0", "0"]);
    let output = program.run(["lanes", "--output=json"]).await;
    let told: Value = serde_json::from_str(output.expect_success()).expect("JSON");
    assert_eq!((&told[0]["mode"], told[0]["next_due_at"].is_string()), (&json!("paused"), true));
    assert_eq!((&told[0]["waiting"], told[0]["longest_wait_seconds"].is_number()), (&json!(1), true));

    let output = program.run(["overview"]).await;
    assert!(output.expect_success().contains("NOT_YET_SENT              1\n"), "{output:?}");
    let output = program.run(["overview", "--output=json"]).await;
    let told: Value = serde_json::from_str(output.expect_success()).expect("JSON");
    assert_eq!((&told["messages"]["NOT_YET_SENT"], &told["messages"]["SUCCESS_SENT"]), (&json!(1), &json!(0)));
    assert_eq!(told["oldest_due_seconds"]["NORMAL"], 0.0, "it waits for an operator");

    let output = program.run(["lanes", "resume", "default", "NORMAL", "shop", "--output=json"]).await;
    assert_eq!(serde_json::from_str::<Value>(output.expect_success()).expect("JSON")["mode"], "on");
    let inbox = gateway.inbox();
    inbox.wait_until(|inbox| inbox.count() == 1, Duration::from_secs(10)).await.expect("what waited is sent");
    assert_eq!(program.run(["lanes", "pause", "nowhere", "high", "shop"]).await.code, 5);
    program.stop().await;
}

#[tokio::test]
async fn pausing_the_lane_of_an_unknown_client_warns_with_the_nearest_name() {
    let key = KeyHash::from_key(b"key");
    let program = Program::serve(&format!("{NOBODY}[clients.shop]\nkeys = ['{key}']\nscopes = ['operate']\n")).await;
    let unknown = "postrider: the settings have no client \"shpo\", did you mean \"shop\"?\n";
    for (client, warning) in [("shpo", unknown), ("shop", "")] {
        let output = program.run(["lanes", "pause", "default", "bulk", client, "--api-key=key"]).await;
        assert_eq!(output.expect_success(), format!("default  BULK  {client}  paused\n"));
        assert_eq!(output.err, warning);
    }
    program.stop().await;
}
