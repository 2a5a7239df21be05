//! Which processes open the port, and what a stop does to sessions.

use std::net::TcpListener;

use postrider_app::App;
use postrider_proto::v1::Status;
use postrider_test_support::{
    dev::Dev,
    process::Process,
    program::terminate,
    smtp_client::{SmtpClient, queued_id},
};
use serde_json::json;

use super::*;

const STOPPING: &str = "421 4.3.2 STOPPING: ";

#[tokio::test]
async fn a_stop_ends_sessions_with_421_after_the_email_whose_data_has_begun() {
    let database = Database::new().await;
    let service = Process::start(&database, &accepting().set("server.call_timeout", "5m")).await;
    let address = service.submission_address().await;
    let (idle, mut addressing) = (SmtpClient::connect(address).await, SmtpClient::connect(address).await);
    addressing.say(MAIL, "250").await;
    let mut sending = SmtpClient::connect(address).await;
    sending.begin(FROM, TO).await;
    sending.write(EMAIL).await;

    service.terminate();
    for mut client in [idle, addressing] {
        client.expect(STOPPING).await;
        client.expect_close().await;
    }
    let id = queued_id(&sending.command(&format!("The rest.\r\n.\r\n{MAIL}")).await).expect("accepted");
    sending.expect(STOPPING).await;
    sending.expect_close().await;
    assert!(service.ended().await.success());
    assert_eq!(client_of(&database, &id).await, "default");
}

#[tokio::test]
async fn an_email_that_never_ends_delays_the_stop_only_by_the_call_timeout() {
    let database = Database::new().await;
    let service = Process::start(&database, &accepting().set("server.call_timeout", "2s")).await;
    let address = service.submission_address().await;
    // The call timeout also limits the wait for EHLO, so the command is there before the session begins.
    service.freeze();
    let mut client = SmtpClient::open(address).await.unwrap();
    client.write("EHLO client.example\r\n").await;
    service.thaw();
    client.expect("220 ").await;
    client.expect("250").await;
    client.begin(FROM, TO).await;
    client.write(EMAIL).await;
    service.terminate();
    client.expect(STOPPING).await;
    assert!(service.ended().await.success());
    assert_eq!(database.count("message").await, 0);
}

#[tokio::test]
async fn a_taken_port_is_reported_by_a_process_with_the_role_api_only() {
    let (database, taken) = (Database::new().await, TcpListener::bind("127.0.0.1:0").unwrap());
    let address = taken.local_addr().unwrap();
    let setup = accepting().set("submission.listen", address.to_string());
    let error = App::start(&setup.settings(&database)).await.err().expect("the port is taken").to_string();
    assert!(error.starts_with(&format!("cannot listen on {address} for SMTP: ")), "{error}");
    assert!(error.ends_with("(submission.listen)"), "{error}");

    let app = App::start(&setup.set("process.roles", json!(["maintain"])).settings(&database)).await.unwrap();
    assert_eq!(app.submission_addresses().plain, None);
    app.stop().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn dev_takes_another_port_if_its_default_is_taken() {
    // If this fails, something else has the port.
    let _taken = TcpListener::bind("127.0.0.1:2525");
    let mut dev = Dev::start_with(&[]).await;
    assert!(dev.submission.ip().is_loopback() && dev.submission.port() != 2525, "{}", dev.submission);
    let id = SmtpClient::connect(dev.submission).await.send(FROM, TO, EMAIL).await;
    dev.caller.wait_for(&id, Status::SuccessSent).await;
    assert!(terminate(&mut dev.process).await.success());
}
