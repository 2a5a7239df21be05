//! Operators show, retry, cancel and erase submitted emails, and retention removes them.

use std::time::Duration;

use postrider_config::{KeyHash, Retention};
use postrider_email::message::Requirement::{EightBitBody, SevenBit};
use postrider_proto::v1::{EraseMessagesRequest, GetMessageRequest, ListMessagesRequest, ProviderMode, Status};
use postrider_store::{ContentPurge, RetentionJob};
use postrider_test_support::{
    caller::until,
    original::{self, ENVELOPE, MAIL_FROM, PDF, STRANGER},
    program::{postrider, run},
    visitor::Visitor,
};
use serde_json::{Value, json};

use super::{System, content, email, original_of};

async fn show(system: &System, arguments: &[&str]) -> String {
    let mut command = postrider([&["show"], arguments].concat());
    command.env("POSTRIDER_ADDRESS", system.app.url());
    run(command).await.expect_success().to_owned()
}

#[tokio::test]
async fn a_submitted_email_is_found_by_its_subject_its_recipients_and_its_derived_key() {
    let system = System::start(|setup| setup).await;
    let head = "From: billing@shop.example\r\nTo: Lovelace <anna@example.com>\r\nMessage-ID: <1@shop.example>\r\n\
                Date: Thu, 24 Dec 2020 18:00:00 +0000\r\n";
    let mime = format!("{head}Subject: =?UTF-8?Q?Gr=C3=BC=C3=9Fe?= from the shop\r\n\r\nHello\r\n");
    let id = system.submit(&mime, Status::SuccessSent).await.message_id;
    let untitled = system.submit(&format!("{head}\r\nHello\r\n"), Status::SuccessSent).await.message_id;
    let key: String =
        system.app.database.scalar(&format!("select key from idempotency where message_id = '{id}'")).await;
    assert!(key.starts_with("smtp:"));
    let (titled, empty) = ((id, Some("Grüße from the shop".to_owned())), (untitled, Some(String::new())));
    for (search, expected) in [
        ("SHOP GRÜSSE", vec![titled.clone()]),
        ("Lovelace: Grüße", vec![titled.clone()]),
        (&key.to_uppercase(), vec![titled.clone()]),
        (ENVELOPE[ENVELOPE.len() - 1], vec![empty, titled]),
        ("Hello", vec![]),
    ] {
        let request = ListMessagesRequest { search: search.to_owned(), ..Default::default() };
        let found = system.operator().list_messages(request).await.unwrap().into_inner().messages;
        assert_eq!(
            found.into_iter().map(|message| (message.message_id, Some(message.subject))).collect::<Vec<_>>(),
            expected
        );
    }
    system.app.finish().await;
}

#[tokio::test]
async fn get_message_and_show_have_the_original_and_its_fields() {
    let system = System::start(|setup| setup).await;
    let id = system.submit(&email(0), Status::SuccessSent).await.message_id;
    let request = GetMessageRequest { message_id: id.clone(), ..Default::default() };
    let message = system.operator().get_message(request).await.unwrap().into_inner();
    assert_eq!(message.mime, original_of(&id, &email(0)));
    let fields = message.request.unwrap().email.unwrap();
    let recipients = [fields.to, fields.cc, fields.bcc].concat();
    assert_eq!(recipients.iter().map(|mailbox| &mailbox.address).collect::<Vec<_>>(), ENVELOPE);
    assert_eq!((fields.html, &fields.attachments[0].content[..]), (original::html(EightBitBody), PDF));

    assert_eq!(show(&system, &[&id, "--eml"]).await, original_of(&id, &email(0)));
    let shown = show(&system, &[&id]).await;
    assert!(shown.contains("invoice.pdf  application/pdf") && shown.contains("X-Order: order-4711"), "{shown}");

    let signed = system.submit(&original::signed(SevenBit), Status::SuccessSent).await.message_id;
    let shown: Value = serde_json::from_str(&show(&system, &[&signed, "--output=json"]).await).unwrap();
    assert!(shown["request"]["email"]["text"].as_str().unwrap().starts_with("Regards"), "{shown}");
    system.app.finish().await;
}

#[tokio::test]
async fn the_console_shows_previews_downloads_retries_and_cancels() {
    let keys = json!([KeyHash::from_key(b"k3y").to_string()]);
    let system = System::start(|setup| setup.set("web.listen", "127.0.0.1:0").set("console.keys", keys)).await;
    let (app, visitor) = (&system.app, Visitor::signed_in(&system.app, "k3y").await);
    system.relay.set_fault("reject:*".parse().unwrap()).unwrap();
    let id = system.submit(&email(0), Status::FailedNotRetryable).await.message_id;
    visitor.get(&format!("message?id={id}")).await.assert(200, "invoice.pdf");
    visitor.get(&format!("message?id={id}&view=text")).await.assert(200, "Grüße");
    visitor.get(&format!("message?id={id}&view=source")).await.assert(200, "Received: by app.shop.example");
    visitor.get(&format!("preview?id={id}")).await.assert(200, "word word word");
    assert_eq!(visitor.get(&format!("download?id={id}")).await.body, original_of(&id, &email(0)));

    let confirm = async |action: &str, id: &str| {
        let form = visitor.get(&format!("{action}?id={id}")).await;
        assert_eq!(visitor.post(action, &form.hidden_fields()).await.status, 303);
    };
    system.relay.set_fault("none".parse().unwrap()).unwrap();
    confirm("retry", &id).await;
    app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(content(&system.relay.inbox().all()[0]), original_of(&id, &email(0)));

    for provider in ["relay", "gateway"] {
        until("it is turned off", || async { app.set_provider_mode(provider, ProviderMode::Off).await.is_ok() }).await;
        until("the dispatcher knows it", || async { app.mode_is(provider, "off") }).await;
    }
    let id = system.submit(&email(1), Status::NotYetSent).await.message_id;
    confirm("cancel", &id).await;
    app.wait_for(&id, Status::Canceled).await;
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn erasure_finds_every_address_of_the_envelope_and_the_headers_and_removes_the_original() {
    let system = System::start(|setup| setup).await;
    for (number, address) in [ENVELOPE[2], MAIL_FROM, STRANGER, "Boss@example.org"].into_iter().enumerate() {
        let mime = format!("Disposition-Notification-To: boss@example.org\r\n{}", email(number));
        let id = system.submit(&mime, Status::SuccessSent).await.message_id;
        let request = EraseMessagesRequest { address: address.into(), ..Default::default() };
        let erased = system.operator().erase_messages(request).await.unwrap().into_inner();
        assert_eq!(erased.count, 1, "{address}");
        let message = system
            .operator()
            .get_message(GetMessageRequest { message_id: id, ..Default::default() })
            .await
            .unwrap()
            .into_inner();
        assert!(message.mime.is_empty() && message.request.is_none());
    }
    for word in [MAIL_FROM, STRANGER, "boss@", "order-4711"] {
        assert_eq!(system.app.database.columns_containing(word).await, [""; 0], "{word}");
    }
    system.app.finish().await;
}

#[tokio::test]
async fn retention_removes_the_original_of_a_sent_email_and_keeps_that_of_a_failed_one() {
    let system = System::start(|setup| setup).await;
    let (app, database) = (&system.app, &system.app.database);
    system.submit(&email(0), Status::SuccessSent).await;
    system.relay.set_fault("reject:*".parse().unwrap()).unwrap();
    let failed = system.submit(&email(1), Status::FailedNotRetryable).await.message_id;
    assert_eq!(ContentPurge::new(database.outbox.clone(), 10).remove_sent_content().await.unwrap(), 1);
    assert_eq!(database.count("message where content = ''").await, 1);

    let retention = Retention { unresolved: Duration::from_hours(400 * 24), ..Retention::default() };
    until("retention has removed the sent message", || async {
        let outbox = database.another_process().await.outbox;
        let later = outbox.clock().now() + time::Duration::days(365);
        // It may collide with the maintenance of the service.
        drop(RetentionJob::new(outbox.clone(), retention.clone()).run_at(later).await);
        outbox.database().close().await;
        database.count("message").await == 1
    })
    .await;
    assert_eq!(database.count("message where content_version = 2").await, 1);
    system.relay.set_fault("none".parse().unwrap()).unwrap();
    app.retry(&failed).await;
    app.wait_for(&failed, Status::SuccessSent).await;
    assert_eq!(content(&system.relay.inbox().all()[1]), original_of(&failed, &email(1)));
    system.app.finish().await;
}
