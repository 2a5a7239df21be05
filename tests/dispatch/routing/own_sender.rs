//! A provider with the setting `from`, in a chain.

use mail_parser::MessageParser;
use postrider_devtools::sandbox::events::random_secret;
use postrider_email::message::Requirement;
use postrider_proto::v1::{SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, history},
    original::{self, ENVELOPE, MAIL_FROM},
    setup::Setup,
    smtp_client::SmtpClient,
    smtp_peer::SmtpPeer,
};

use super::{gateway, passed_over, relay, status, taken_by};

const OFFICE: &str = "office@mailbox.example";

fn email_from(address: &str, to: &str) -> SendEmailRequest {
    let mut request = email_to(to);
    let from = request.email.as_mut().unwrap().from.as_mut().unwrap();
    (from.name, from.address) = ("Shop".to_owned(), address.to_owned());
    request
}

#[tokio::test]
async fn a_mailbox_takes_over_in_an_outage_and_the_history_names_the_change() {
    let (main, mailbox) = (gateway("main").await, SmtpPeer::mailbox(OFFICE).await);
    main.set_fault(status(503)).unwrap();
    let setup = Setup::new().submission().http("main", &main.url()).smtp("mailbox", mailbox.address);
    let app = TestApp::start(&setup.set("providers.mailbox.from", OFFICE)).await;
    let by_grpc = app.send(email_from("billing@shop.example", "ada@example.net")).await;
    app.wait_for(&by_grpc, Status::SuccessSent).await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    let by_smtp = client.send(MAIL_FROM, &ENVELOPE, &original::mime(Requirement::EightBitBody)).await;

    let message_ids = [format!("<{by_grpc}@shop.example>"), original::MESSAGE_ID.to_owned()];
    for (index, id) in [by_grpc, by_smtp].iter().enumerate() {
        let sent = app.wait_for(id, Status::SuccessSent).await;
        assert_eq!(taken_by(&sent), "mailbox");
        let events = format!("{:?}", sent.events);
        assert!(events.contains("[repaired: sender replaced by the provider's address]"), "{events}");
        let content = mailbox.seen().stored.remove(index);
        let email = MessageParser::default().parse(&content).unwrap();
        for (header, address) in [(email.from(), OFFICE), (email.reply_to(), "billing@shop.example")] {
            let mailboxes: Vec<_> = header.unwrap().mailboxes().map(|one| (one.name(), one.address())).collect();
            assert_eq!(mailboxes, [(Some("Shop"), Some(address))]);
        }
        assert_eq!(email.headers().get("Message-ID").unwrap().raw_value().trim_ascii(), message_ids[index].as_bytes());
    }
    drop(client);
    app.finish().await;
}

#[tokio::test]
async fn a_bounce_address_stays_the_sender_of_the_envelope() {
    let peer = SmtpPeer::start([]).await;
    let setup = Setup::new().smtp("relay", peer.address).set("providers.relay.from", OFFICE);
    let setup = setup.set("events.listen", "127.0.0.1:0").set("providers.relay.events.secret", random_secret());
    let app = TestApp::start(&setup.set("providers.relay.events.bounce_address", "bounces@mailbox.example")).await;
    app.wait_for(&app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    let seen = peer.seen();
    assert!(seen.commands.concat().iter().any(|line| line.starts_with("MAIL FROM:<bounces+")));
    assert!(String::from_utf8_lossy(&seen.stored[0]).contains(OFFICE));
    app.finish().await;
}

#[tokio::test]
async fn a_signed_email_skips_the_provider_and_reaches_the_next_unchanged() {
    let (mailbox, next) = (SmtpPeer::mailbox(OFFICE).await, relay("next").await);
    let setup = Setup::new().submission().smtp("mailbox", mailbox.address).smtp("next", next.address());
    let app = TestApp::start(&setup.set("providers.mailbox.from", OFFICE)).await;
    let pgp = original::signed(Requirement::SevenBit);
    let smime = pgp.replace("pgp-signature", "pkcs7-signature");
    let dkim = format!("DKIM-Signature: v=1; d=shop.example; h=from\r\n{}", original::mime(Requirement::SevenBit));
    for mime in [pgp, smime, dkim] {
        let id = SmtpClient::connect(app.submission_address()).await.send(MAIL_FROM, &ENVELOPE, &mime).await;
        let sent = app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(history(&sent), ["1 ATTEMPT next ACCEPTED"]);
        let reason = "mailbox: sends under its own address, which would break the email's signature";
        assert_eq!(passed_over(&sent.events[0].skipped), [reason]);
    }
    assert!(mailbox.seen().commands.is_empty());
    app.finish().await;
}

#[tokio::test]
async fn a_refused_sender_starts_one_cooldown_for_the_emails_of_all_domains() {
    let (mailbox, next) = (SmtpPeer::mailbox(OFFICE).await, SmtpPeer::mailbox("billing@shop.example").await);
    let last = relay("last").await;
    let setup = Setup::new().smtp("mailbox", mailbox.address).smtp("next", next.address).smtp("last", last.address());
    let setup = setup.set("providers.mailbox.from", "typo@mailbox.example");
    let app = TestApp::start(&setup.set("providers.mailbox.account_rest", "1day")).await;
    let first = app.send(email_from("billing@shop.example", "ada@example.net")).await;
    let first = app.wait_for(&first, Status::SuccessSent).await;
    assert_eq!(taken_by(&first), "next", "the next provider gets the original sender");

    let second = app.send(email_from("news@other.example", "bob@example.net")).await;
    let second = app.wait_for(&second, Status::SuccessSent).await;
    let skipped = passed_over(&second.events[0].skipped);
    assert!(skipped.len() == 1 && skipped[0].contains("mailbox.example"), "{skipped:?}");
    assert_eq!(mailbox.seen().commands.concat().iter().filter(|line| line.starts_with("MAIL")).count(), 1);
    app.finish().await;
}
