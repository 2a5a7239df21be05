//! A process that is killed again and again while clients submit emails by SMTP.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::WAIT_TIMEOUT,
    postgres::Database,
    process::Process,
    setup::Setup,
    slow_provider::{Protocol, SlowProvider},
    smtp_client::{SmtpClient, queued_id},
};
use tokio::{sync::watch, time::timeout};

use super::Form;

const SESSIONS: usize = 32;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn every_email_that_got_250_is_sent_although_the_process_is_killed() {
    let form = Form::chosen();
    let (database, provider) = (Database::new().await, SlowProvider::start(Protocol::Smtp).await);
    let setup = Setup::new().submission().smtp("relay", provider.address).set("dispatch.lease", "3s");
    // An email that is under way at every kill must not run out of rounds.
    let setup = setup.set("retry.max_rounds", 1_000);
    let accepted = watch::Sender::new(Vec::new());
    let kills = form.of(3, 30);
    for _ in 0..kills {
        let service = Process::start(&database, &setup).await;
        let address = service.submission_address().await;
        let clients = join_all((0..SESSIONS).map(|_| SmtpClient::connect(address))).await;
        let enough = accepted.borrow().len() + rand::random_range(100..300);
        let killing = async {
            let mut accepted = accepted.subscribe();
            drop(
                timeout(WAIT_TIMEOUT, accepted.wait_for(|ids| ids.len() >= enough)).await.expect("emails are accepted"),
            );
            service.kill().await;
        };
        tokio::join!(killing, join_all(clients.into_iter().map(|client| send_until_cut_off(client, &accepted))));
    }
    let accepted = accepted.borrow().clone();
    let unsent = database.count("pending").await;
    assert!(unsent > 0, "all was sent before the kill: this proves nothing");

    let service = Process::start(&database, &setup).await;
    service.wait_for_all(&accepted, Status::SuccessSent).await;
    let arrived: BTreeSet<String> = provider.arrivals().into_iter().map(|arrival| arrival.message).collect();
    let lost: Vec<&String> = accepted.iter().filter(|id| !arrived.contains(*id)).collect();
    assert_eq!(lost, Vec::<&String>::new());
    form.report("kills, SMTP", &format_args!("{kills} kills, {} emails got 250, none lost", accepted.len()));
    service.finish().await;
}

/// Sends one email after another, and adds the ID of each that gets 250.
async fn send_until_cut_off(mut client: SmtpClient, accepted: &watch::Sender<Vec<String>>) {
    let email = "Subject: Hello\r\n\r\nHello.\r\n.";
    let steps = [
        ("MAIL FROM:<shop@example.com>", "250"),
        ("RCPT TO:<ada@example.org>", "250"),
        ("DATA", "354"),
        (email, "250"),
    ];
    for (line, code) in steps.into_iter().cycle() {
        let reply = client.command(line).await;
        if reply.is_empty() {
            return;
        }
        assert!(reply.starts_with(code), "{reply}");
        if let Some(id) = queued_id(&reply) {
            accepted.send_modify(|ids| ids.push(id));
        }
    }
}
