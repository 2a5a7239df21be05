//! Slow lines and silent connections, with default timeouts: a call ends for silence and not for being slow, and a
//! silent connection holds nothing for long.

use std::net::SocketAddr;

use postrider_devtools::sandbox::{
    http::{Fault, HttpServer},
    smtp::{SmtpOptions, SmtpServer, SmtpTls},
};
use postrider_proto::v1::{Attachment, GetStatusResponse, Priority, SendEmailRequest, Status};
use postrider_test_support::{
    caller::{Caller, email_to, emails, held, history, until},
    certificates::TestCa,
    line::Line,
    postgres::Database,
    process::Process,
    setup::Setup,
    smtp_peer::{Action, Script, SmtpPeer, say},
};
use rand::{Rng, SeedableRng, rngs::StdRng};

use super::{arrivals, gateway, relay};

const ACCEPTED: &str = "1 ATTEMPT first ACCEPTED";

/// Settings with the default timeouts, retries, limits and circuit breakers.
pub(super) fn with_defaults(setup: Setup) -> Setup {
    let keys = [
        "timeout",
        "command_timeout",
        "data_timeout",
        "concurrency",
        "breaker.min_calls",
        "breaker.consecutive_failures",
    ];
    let paths = ["first", "backup"].into_iter().flat_map(|name| keys.map(|key| format!("providers.{name}.{key}")));
    let setup = paths.fold(setup, |setup, path| setup.unset(&path));
    let paths = ["attempt_timeout", "poll_shortest", "poll_longest", "lease", "lease_renewal"];
    paths.iter().fold(setup, |setup, key| setup.unset(&format!("dispatch.{key}"))).unset("retry.pause")
}

pub(super) fn only_relay(address: SocketAddr) -> Setup {
    with_defaults(Setup::new().smtp("first", address))
}

pub(super) fn gateway_behind(line: &Line, server: &HttpServer) -> Setup {
    Setup::new().http("first", &server.url().replace(&server.address().to_string(), &line.address.to_string()))
}

pub(super) fn urgent(request: SendEmailRequest) -> SendEmailRequest {
    SendEmailRequest { priority: Priority::High.into(), ..request }
}

pub(super) fn with_attachment(mut request: SendEmailRequest, bytes: usize) -> SendEmailRequest {
    let mut content = vec![0; bytes];
    StdRng::seed_from_u64(1).fill_bytes(&mut content);
    let attachment = Attachment { filename: "invoice.pdf".into(), content: content.into(), ..Default::default() };
    request.email.as_mut().unwrap().attachments.push(attachment);
    request
}

pub(super) fn attempts(status: &GetStatusResponse) -> Vec<String> {
    history(status).into_iter().filter(|line| line.contains("ATTEMPT")).collect()
}

/// Sends the emails together, and checks that the first provider accepts each in its first attempt.
pub(super) async fn assert_sent_at_first_attempt(service: &Caller, requests: Vec<SendEmailRequest>) {
    let ids = service.send_all(requests).await;
    assert_first_attempt_succeeds(service, &ids).await;
}

pub(super) async fn assert_first_attempt_succeeds(service: &Caller, ids: &[String]) {
    for id in ids {
        let status = service.wait(id, |status| !attempts(status).is_empty()).await;
        assert_eq!(attempts(&status), [ACCEPTED], "{:?}", status.events);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn invoices_that_share_a_slow_uplink_are_sent_once_and_the_api_stays_in_use() {
    let (first, backup, database) = (gateway("first").await, gateway("backup").await, Database::new().await);
    let line = Line::with_uplink(first.address(), 5);
    let setup = with_defaults(gateway_behind(&line, &first).http("backup", &backup.url()));
    let service = Process::start(&database, &setup).await;
    let invoices = emails("customer", 40).into_iter().map(|request| with_attachment(request, 500_000));
    assert_sent_at_first_attempt(&service, invoices.collect()).await;
    assert_eq!(arrivals(&first.inbox()), [1; 40]);
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_upload_may_outlast_the_timeouts_of_the_request_and_of_the_round() {
    let (first, database) = (gateway("first").await, Database::new().await);
    let line = Line::with_uplink(first.address(), 2);
    let setup = with_defaults(gateway_behind(&line, &first)).set("providers.first.connect_timeout", "2s");
    let service = Process::start(&database, &setup.set("dispatch.attempt_timeout", "32s")).await;
    assert_sent_at_first_attempt(&service, vec![with_attachment(email_to("ada@example.net"), 7_000_000)]).await;
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn urgent_emails_that_share_a_slow_uplink_stay_with_their_relay() {
    let (ca, folder) = (TestCa::new(), tempfile::tempdir().unwrap());
    let (pair, ca_file) = (ca.issue("localhost"), folder.path().join("ca.pem"));
    std::fs::write(&ca_file, ca.pem()).unwrap();
    let tls = Some(SmtpTls { certificate_pem: pair.certificate, key_pem: pair.key, implicit: true });
    let first = SmtpServer::start(SmtpOptions { tls, ..SmtpOptions::default() }).await.unwrap();
    let (backup, database) = (gateway("backup").await, Database::new().await);
    let line = Line::with_uplink(first.address(), 2);
    let setup = with_defaults(Setup::new().smtp("first", line.address).http("backup", &backup.url()))
        .set("providers.first.host", "localhost")
        .set("providers.first.tls", "implicit")
        .set("providers.first.ca_file", ca_file.to_str().unwrap());
    let service = Process::start(&database, &setup).await;
    // They fill all its slots. A further one would go to the backup after 3 s.
    let tickets = emails("guest", 32).into_iter().map(|request| urgent(with_attachment(request, 200_000)));
    assert_sent_at_first_attempt(&service, tickets.collect()).await;
    assert_eq!(arrivals(&first.inbox()), [1; 32]);
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn silence_after_a_large_upload_ends_with_the_timeout() {
    let (first, database) = (gateway("first").await, Database::new().await);
    first.set_fault(Fault::Silent).unwrap();
    let setup = Setup::new().http("first", &first.url()).set("providers.first.timeout", "3s");
    let service = Process::start(&database, &setup).await;
    let id = service.send(held(with_attachment(email_to("ada@example.net"), 1_000_000))).await;
    let status = service.wait(&id, |status| !attempts(status).is_empty()).await;
    assert_eq!(attempts(&status)[0], "1 ATTEMPT first OUTCOME_UNKNOWN");
    service.kill().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn codes_leave_when_the_only_relay_greets_again() {
    // The first connection of each code is silent, and so is the second.
    let first = SmtpPeer::start(vec![Script::default().on("banner", Action::Silence); 24]).await;
    let database = Database::new().await;
    let service = Process::start(&database, &only_relay(first.address)).await;
    assert_sent_at_first_attempt(&service, emails("user", 12).into_iter().map(urgent).collect()).await;
    assert_eq!(first.seen().stored.len(), 12);
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn codes_leave_after_a_router_has_forgotten_the_idle_connections() {
    let (first, database) = (relay("first").await, Database::new().await);
    let line = Line::fast(first.address());
    let service = Process::start(&database, &only_relay(line.address)).await;
    first.set_fault("delay:dot:2s".parse().unwrap()).unwrap();
    assert_sent_at_first_attempt(&service, emails("earlier", 5)).await;

    line.forget_connections();
    assert_sent_at_first_attempt(&service, emails("user", 5).into_iter().map(urgent).collect()).await;
    assert_eq!(arrivals(&first.inbox()), [1; 10]);
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_code_goes_back_from_a_silent_backup_to_the_provider_that_works_again() {
    let (first, backup, database) = (gateway("first").await, relay("backup").await, Database::new().await);
    first.set_fault(Fault::Status { code: 503, retry_after: None }).unwrap();
    backup.set_fault("silent:banner".parse().unwrap()).unwrap();
    let setup = with_defaults(Setup::new().http("first", &first.url()).smtp("backup", backup.address()));
    let service = Process::start(&database, &setup).await;
    let id = service.send(urgent(email_to("ada@example.net"))).await;
    until("the code waits at the backup", || async { backup.connections() > 0 }).await;

    first.set_fault(Fault::None).unwrap();
    let expected = ["1 ATTEMPT first UNAVAILABLE", "1 ATTEMPT backup UNAVAILABLE", "2 ATTEMPT first ACCEPTED"];
    assert_eq!(attempts(&service.wait_for(&id, Status::SuccessSent).await), expected);
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_second_of_two_relays_that_greet_late_is_waited_for() {
    let (first, backup, database) = (relay("first").await, relay("backup").await, Database::new().await);
    for relay in [&first, &backup] {
        relay.set_fault("delay:banner:30s".parse().unwrap()).unwrap();
    }
    let setup = with_defaults(Setup::new().smtp("first", first.address()).smtp("backup", backup.address()));
    let service = Process::start(&database, &setup.unset("checks.interval")).await;
    let checks = "provider_check where is_failure_costly";
    until("both checks have failed", || async { database.count(checks).await == 2 }).await;

    let id = service.send(email_to("ada@example.net")).await;
    let status = service.wait(&id, |status| attempts(status).len() > 1).await;
    assert_eq!(attempts(&status), ["1 ATTEMPT first UNAVAILABLE", "1 ATTEMPT backup ACCEPTED"]);
    service.kill().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn codes_share_the_connection_of_a_relay_that_serves_one_at_a_time() {
    let (first, database) = (relay("first").await, Database::new().await);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (front, back) = (listener.local_addr().unwrap(), first.address());
    let serving = tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            // All emails open their connections before the first is served.
            tokio::time::sleep(std::time::Duration::from_secs(1)).await;
            let mut server = tokio::net::TcpStream::connect(back).await.unwrap();
            drop(tokio::io::copy_bidirectional(&mut client, &mut server).await);
        }
    });
    let service = Process::start(&database, &only_relay(front)).await;
    assert_sent_at_first_attempt(&service, emails("reader", 12).into_iter().map(urgent).collect()).await;
    service.kill().await;
    serving.abort();
}

#[tokio::test]
async fn a_session_that_takes_no_more_recipients_is_replaced() {
    let two_recipients = Script::default().on("RCPT", Action::Usual).on("RCPT", Action::Usual);
    let script = two_recipients.on("RCPT", say("452 4.5.3 Too many recipients"));
    let first = SmtpPeer::start([script.clone(), script.pipelining()]).await;
    let database = Database::new().await;
    let service = Process::start(&database, &only_relay(first.address)).await;
    for request in emails("customer", 6) {
        assert_sent_at_first_attempt(&service, vec![request]).await;
    }
    // A pipelined DATA without a recipient is ended with empty content.
    let stored = first.seen().stored.iter().filter(|content| !content.is_empty()).count();
    assert_eq!((stored, first.seen().commands.len()), (6, 3));
    service.finish().await;
}

#[tokio::test]
async fn a_stop_before_the_greeting_leaves_an_email_to_the_next_process() {
    let (first, database) = (relay("first").await, Database::new().await);
    first.set_fault("silent:banner".parse().unwrap()).unwrap();
    let setup = only_relay(first.address()).set("dispatch.drain_limit", "200ms");
    let service = Process::start(&database, &setup).await;
    let id = service.send(held(email_to("ada@example.net"))).await;
    until("it waits for the greeting", || async { first.connections() > 0 }).await;
    service.finish().await;

    first.set_fault("none".parse().unwrap()).unwrap();
    let service = Process::start(&database, &setup).await;
    assert_first_attempt_succeeds(&service, &[id]).await;
    service.finish().await;
}

#[tokio::test]
async fn a_stop_before_the_greeting_of_the_backup_does_not_fail_a_declined_email() {
    let (first, backup, database) = (gateway("first").await, relay("backup").await, Database::new().await);
    first.set_fault(Fault::Status { code: 413, retry_after: None }).unwrap();
    backup.set_fault("silent:banner".parse().unwrap()).unwrap();
    let setup = Setup::new().http("first", &first.url()).smtp("backup", backup.address());
    let setup = setup.set("dispatch.drain_limit", "200ms");
    let service = Process::start(&database, &setup).await;
    let id = service.send(email_to("ada@example.net")).await;
    until("it waits for the greeting", || async { backup.connections() > 0 }).await;
    service.finish().await;

    backup.set_fault("none".parse().unwrap()).unwrap();
    let service = Process::start(&database, &setup).await;
    service.wait_for(&id, Status::SuccessSent).await;
    service.finish().await;
}

#[cfg(target_os = "linux")]
#[tokio::test]
#[ignore = "slow"]
async fn connections_that_are_forgotten_after_the_final_dot_keep_their_wait_and_hold_up_no_other_email() {
    let never_confirms = Script::default().on(".", Action::Silence);
    let (first, database) = (SmtpPeer::start(vec![never_confirms; 32]).await, Database::new().await);
    let line = Line::fast(first.address);
    let service = Process::start(&database, &only_relay(line.address)).await;
    let ids = service.send_all(emails("reader", 32).into_iter().map(held)).await;
    let dots = || first.seen().commands.iter().flatten().filter(|line| *line == ".").count();
    until("all slots wait for their reply", || async { dots() == 32 }).await;

    line.drop_packets();
    let id = service.send(urgent(email_to("ada@example.net"))).await;
    // Longer than a connection may go unacknowledged before the final dot.
    let interruption = tokio::time::sleep(std::time::Duration::from_secs(35));
    tokio::join!(service.wait_for(&id, Status::SuccessSent), interruption);
    assert_eq!(service.status(&ids[0]).await.status(), Status::InProcess);
    service.kill().await;
}
