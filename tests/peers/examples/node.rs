//! The example in Node.js, and its tests, which `docs/application-tests.md` shows.

use std::{env, os::unix::fs::symlink, path::Path};

use super::{Example, Service, check};
use crate::support::{installed::installed, program::run};

#[tokio::test]
#[ignore = "needs node"]
async fn the_node_example_sends_one_email() {
    let example = with_packages().await;
    let service = Service::start().await;
    check(&service, || example.command(&["node", "send.js"])).await;
    service.stop().await;
}

#[tokio::test]
#[ignore = "needs node"]
async fn the_tests_of_an_application_pass_with_postrider_dev() {
    let example = with_packages().await;
    let programs = Path::new(env!("CARGO_BIN_EXE_postrider")).parent().expect("a folder");
    let path = format!("{}:{}", programs.display(), env::var("PATH").expect("a PATH"));
    let mut node = example.command(&["node", "--test", "--test-reporter=tap"]);
    // Variables of the user could make `postrider dev` export telemetry.
    node.env_clear().env("PATH", path);
    let output = run(node).await;
    assert!(output.expect_success().contains("\n# pass 4\n"), "{output:?}");
}

async fn with_packages() -> Example {
    let example = Example::copy("node").await;
    symlink(installed("target/peers/npm/node_modules"), example.folder.join("node_modules")).expect("a link");
    example
}
