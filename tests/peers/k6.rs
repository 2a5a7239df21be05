//! k6, a load testing tool, which reads the contract by reflection too.

use postrider_test_support::{
    installed::{installed, repository},
    program::{Program, run},
};

use super::{foreign, gateway};

#[tokio::test]
#[ignore = "needs k6"]
async fn k6_sends_watches_and_prints_what_is_wrong() {
    let mut k6 = foreign(installed("target/peers/conda/bin/k6"));
    let (_sink, settings) = gateway().await;
    let program = Program::serve(&settings).await;
    k6.args(["run", "--quiet", "--no-usage-report", "--log-format", "raw", "--env"]);
    k6.arg(program.address.replace("http://", "ADDRESS=")).arg(repository("tests/peers/k6.js"));
    let output = run(k6).await;
    output.expect_success();
    let lines: Vec<&str> = output.err.lines().collect();
    assert_eq!(lines, ["3 INVALID_REQUEST email.to[0].address", "STATUS_SUCCESS_SENT", "STATUS_SUCCESS_SENT"]);
    program.stop().await;
}
