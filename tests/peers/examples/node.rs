//! The example in Node.js, and its tests, which `docs/develop.md` shows.

use postrider_test_support::program::run;

use super::{Example, KEY, Service, builds_and_sends_an_invoice, check, path_with_postrider, run_with};

#[tokio::test]
#[ignore = "needs node"]
async fn the_node_example_sends_one_email_and_passes_its_own_tests() {
    let example = Example::copy("node").await;
    builds_and_sends_an_invoice(&mut example.readme()).await;
    // grpc-js cannot call an IP address over TLS.
    let service = Service::start_as("localhost").await;
    let send = || example.command(&["node", "send.js"]);
    let without_connection = run_with(send(), &["4713", "anna@example.com"], [&service.address, "", KEY]);
    example.add("tests/peers/examples/keep_calling.js", "keep_calling.js");
    let keep_calling = example.command(&["node", "keep_calling.js"]);
    let (_, waited) = tokio::join!(Box::pin(check(&service, send, keep_calling)), without_connection);
    assert!(waited.err.contains("DEADLINE_EXCEEDED") && waited.err.contains("wait_for_ready"), "{waited:?}");
    service.stop().await;

    let mut npm = example.command(&["npm", "test", "--offline", "--no-update-notifier", "--", "--test-reporter=tap"]);
    // Variables of the user could make `postrider dev` export telemetry.
    npm.env_clear().env("PATH", path_with_postrider());
    let output = run(npm).await;
    assert!(output.expect_success().contains("\n# pass 4\n"), "{output:?}");
}
