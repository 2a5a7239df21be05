//! Bounces and delivery events find their message, although its Message-ID is the client's.

use postrider_devtools::sandbox::events::EventEndpoint;
use postrider_proto::v1::{DeliveryEventKind, GetStatusResponse, Status};
use postrider_test_support::{
    events::signing::SECRET,
    original::{ENVELOPE, MAIL_FROM, MESSAGE_ID, STRANGER},
    program::{postrider, run_with_input},
    setup::Setup,
};

use super::{System, content, email};

fn with_events(setup: Setup) -> Setup {
    let setup = setup.set("events.listen", "127.0.0.1:0");
    setup.set("providers.relay.events.secret", SECRET).set("providers.gateway.events.secret", SECRET)
}

fn reported(status: &GetStatusResponse) -> Vec<Option<DeliveryEventKind>> {
    status.recipients.iter().map(|recipient| recipient.delivery.as_ref().map(|event| event.kind())).collect()
}

/// Pipes an email to `postrider bounce`.
async fn report(system: &System, email: &str) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, SECRET).unwrap();
    let mut command = postrider(["bounce", "--url", &format!("http://{}/events/relay", system.app.events_address())]);
    command.arg("--secret-file").arg(file.path());
    run_with_input(command, email.as_bytes()).await.expect_success();
}

fn status_notification(to: &str, recipient: &str, returned: &str) -> String {
    format!(
        "From: MAILER-DAEMON@mx.example\r\nTo: <{to}>\r\nIn-Reply-To: {MESSAGE_ID}\r\n\
         Content-Type: multipart/report; report-type=delivery-status; boundary=b\r\n\r\n\
         --b\r\nContent-Type: message/delivery-status\r\n\r\nFinal-Recipient: rfc822; {recipient}\r\n\
         Action: failed\r\nStatus: 5.1.1\r\nDiagnostic-Code: smtp; 550 5.1.1 User unknown\r\n\r\n\
         --b\r\nContent-Type: message/rfc822\r\n\r\n{returned}\r\n--b--\r\n"
    )
}

#[tokio::test]
async fn a_bounce_without_verp_is_matched_by_our_header_whatever_the_message_id_names() {
    const BOUNCED: Option<DeliveryEventKind> = Some(DeliveryEventKind::Bounced);
    let system = System::start(with_events).await;
    let first = system.submit(&email(0), Status::SuccessSent).await.message_id;
    let imitating = email(1).replace(MESSAGE_ID, &format!("<{first}@shop.example>"));
    let second = system.submit(&imitating, Status::SuccessSent).await.message_id;
    let mails = system.relay.inbox().all();

    report(&system, &status_notification(MAIL_FROM, ENVELOPE[0], content(&mails[1]))).await;
    let notice = format!("From: MAILER-DAEMON@mx.example\r\n\r\n<{}>:\r\n550 No such user\r\n\r\n", ENVELOPE[1]);
    report(&system, &(notice + content(&mails[0]))).await;
    // A header names this address, but the email was not sent to it.
    report(&system, &status_notification(MAIL_FROM, STRANGER, content(&mails[0]))).await;

    assert_eq!(reported(&system.app.status(&first).await), [None, BOUNCED, None]);
    assert_eq!(reported(&system.app.status(&second).await), [BOUNCED, None, None]);
    assert_eq!(system.app.database.count("suppression").await, 2);
    system.app.finish().await;
}

#[tokio::test]
async fn verp_replaces_the_envelope_sender_of_the_client() {
    let verp = |setup| with_events(setup).set("providers.relay.events.bounce_address", "bounces@shop.example");
    let system = System::start(verp).await;
    let id = system.submit(&email(0), Status::SuccessSent).await.message_id;
    let sender = system.relay.inbox().all()[0].sender.clone();
    assert!(sender.starts_with("bounces+"), "{sender}");
    report(&system, &status_notification(&sender, ENVELOPE[0], "Subject: Invoice")).await;
    assert_eq!(reported(&system.app.status(&id).await), [Some(DeliveryEventKind::Bounced), None, None]);
    system.app.finish().await;
}

#[tokio::test]
async fn the_test_providers_tell_emails_with_one_message_id_apart_and_report_on_each() {
    let system = System::start(with_events).await;
    let endpoint = |provider| EventEndpoint::new(system.app.events_address(), provider, SECRET).unwrap();
    system.relay.report_to(endpoint("relay"));
    system.gateway.report_to(endpoint("gateway"));
    for (index, inbox) in [system.relay.inbox(), system.gateway.inbox()].into_iter().enumerate() {
        let mut ids = Vec::new();
        for number in [2 * index, 2 * index + 1] {
            let id = system.submit(&email(number), Status::SuccessSent).await.message_id;
            system.app.wait(&id, |status| reported(status) == [Some(DeliveryEventKind::Delivered); 3]).await;
            ids.push(id);
        }
        assert_eq!(inbox.all().iter().map(|mail| mail.id()).collect::<Vec<_>>(), ids);
        assert_eq!(inbox.counts().duplicates, 0);
        system.relay.set_fault("status:mail:451 4.3.0 mail system full".parse().unwrap()).unwrap();
    }
    system.app.finish().await;
}
