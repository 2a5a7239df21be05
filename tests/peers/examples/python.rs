//! The example in Python, with the packages that its page names.

use super::{Example, KEY, Service, check, documented, run_with};
use crate::support::installed::{PYTHON, installed};

#[tokio::test]
#[ignore = "needs python"]
async fn the_python_example_sends_one_email() {
    let packages = installed("target/peers/pip");
    let example = Example::copy("python").await;
    example.compile(documented("--python_out").env("PYTHONPATH", &packages)).await;
    let send = || {
        let mut python = example.command(&[PYTHON, "send.py"]);
        python.env("PYTHONPATH", &packages);
        python
    };
    let service = Service::start().await;
    check(&service, send).await;

    let refused = run_with(send(), &["4712", "nobody"], [&service.address, &service.ca_file, KEY]).await;
    assert_eq!(refused.out, "email.to[0].address: has no \"@\"\n", "{refused:?}");
    service.stop().await;
}
