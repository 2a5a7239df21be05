//! The example in Python.

use postrider_test_support::program::{Program, run};

use super::{Example, KEY, Service, builds_and_sends_an_invoice, check, gateway, run_with};

#[tokio::test]
#[ignore = "needs python"]
async fn the_python_example_sends_one_email() {
    let example = Example::copy("python").await;
    builds_and_sends_an_invoice(&mut example.readme()).await;
    the_shortest_program_sends_and_polls(&example).await;
    let send = || example.command(&[".venv/bin/python", "send.py"]);
    let service = Service::start().await;
    example.add("tests/peers/examples/keep_calling.py", "keep_calling.py");
    check(&service, send, example.command(&[".venv/bin/python", "keep_calling.py"])).await;

    let refused = run_with(send(), &["4712", "nobody"], [&service.address, &service.ca_file, KEY]).await;
    assert_eq!(refused.out, "email.to[0].address: has no \"@\"\n", "{refused:?}");
    service.stop().await;
}

async fn the_shortest_program_sends_and_polls(example: &Example) {
    let (sink, settings) = gateway().await;
    let program = Program::serve(&settings).await;
    let address = program.address.trim_start_matches("http://");
    let output = run(example.command(&[".venv/bin/python", "first_email.py", address])).await;
    assert_eq!((output.expect_success(), sink.inbox().count()), ("STATUS_SUCCESS_SENT\n", 1));
    assert_eq!(sink.inbox().all()[0].subject, "Your order", "Resend, SendGrid and Brevo need a subject");
    program.stop().await;
}
