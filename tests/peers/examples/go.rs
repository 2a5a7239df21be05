//! The example in Go. A second program follows its message by a stream.

use super::{Example, KEY, Service, builds_and_sends_an_invoice, check, run_with};

#[tokio::test]
#[ignore = "needs go"]
async fn the_go_example_sends_one_email_that_can_be_followed() {
    let example = compiled().await;
    let service = Service::start().await;
    let send = || example.command(&["./shop"]);
    let id = check(&service, send, example.command(&["./bin/keep-calling"])).await;

    let variables = [service.address.as_str(), &service.ca_file, KEY];
    let followed = run_with(example.command(&["./bin/follow"]), &[&id], variables).await;
    assert_eq!(
        followed.expect_success(),
        "STATUS_SUCCESS_SENT STATUS_SUCCESS_SENT INVOICE\nInvalidArgument INVALID_REQUEST\n"
    );
    let refused = run_with(send(), &["4712", "nobody"], variables).await;
    assert_eq!(refused.out, "email.to[0].address: has no \"@\"\n", "{refused:?}");
    service.stop().await;
}

async fn compiled() -> Example {
    let example = Example::copy("go").await;
    let variables = [("CGO_ENABLED", "0")];
    builds_and_sends_an_invoice(example.readme().envs(variables)).await;

    example.add("tests/peers/examples/follow.go", "follow/follow.go");
    example.compile(example.command(&["go", "build", "-o", "bin/", "./follow"]).envs(variables)).await;
    example.add("tests/peers/examples/keep_calling.go", "keep_calling.go");
    example.compile(example.command(&["go", "build", "-o", "bin/keep-calling"]).envs(variables)).await;
    example
}
