//! Failover between providers that take different forms, and suppression.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider_email::message::Requirement::{Conversion, EightBitBody, SevenBit};
use postrider_proto::v1::{AddSuppressionRequest, ProviderMode, Status};
use postrider_test_support::{
    caller::{history, until},
    original::{self, ENVELOPE, MAIL_FROM, MESSAGE_ID, PDF, STRANGER},
};
use serde_json::{Value, json};

use super::{System, content, email, original_of};

const RELAY_OUTAGE: &str = "status:mail:451 4.3.0 mail system full";

#[tokio::test]
async fn a_provider_that_takes_fields_gets_every_part_when_the_relay_fails() {
    let system = System::start(|setup| setup).await;
    system.relay.set_fault(RELAY_OUTAGE.parse().unwrap()).unwrap();
    let status = system.submit(&email(0), Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT relay UNAVAILABLE", "1 ATTEMPT gateway ACCEPTED"]);

    let mail = system.gateway.inbox().all().remove(0);
    assert_eq!(mail.recipients, ENVELOPE);
    assert!(!content(&mail).contains(STRANGER));
    let json: Value = serde_json::from_str(content(&mail)).unwrap();
    assert!(json["text"].as_str().unwrap().lines().eq(original::text(EightBitBody).lines()));
    assert_eq!(json["html"], original::html(EightBitBody));
    assert_eq!(json["attachments"][0]["content"], BASE64_STANDARD.encode(PDF));
    assert_eq!([&json["message_id"], &json["internet_message_id"]], [status.message_id.as_str(), MESSAGE_ID]);
    system.app.finish().await;
}

#[tokio::test]
async fn the_relay_gets_the_original_after_the_converted_form_has_failed() {
    let system = System::start(|setup| setup.set("chains.default", json!(["gateway", "relay"]))).await;
    system.gateway.set_fault("status:503".parse().unwrap()).unwrap();
    let status = system.submit(&email(0), Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT gateway UNAVAILABLE", "1 ATTEMPT relay ACCEPTED"]);
    let mail = system.relay.inbox().all().remove(0);
    assert_eq!(content(&mail), original_of(&status.message_id, &email(0)));
    assert_eq!(mail.recipients, ENVELOPE);
    assert_eq!(mail.sender, MAIL_FROM);

    let status = system.submit(&original::mime(Conversion), Status::SuccessSent).await;
    let mail = system.relay.inbox().all().remove(1);
    original::assert_part_encoded(content(&mail).as_bytes(), &status.message_id, Conversion);
    let detail = &status.events.last().unwrap().detail;
    assert!(detail.ends_with(" [repaired: part encoded again]"), "{detail}");
    system.app.finish().await;
}

#[tokio::test]
async fn a_signed_email_skips_a_provider_that_takes_fields_and_waits_for_the_relay() {
    let system = System::start(|setup| setup.set("chains.default", json!(["gateway", "relay"]))).await;
    let (app, signed) = (&system.app, original::signed(SevenBit));
    let knows_relay = || async { app.set_provider_mode("relay", ProviderMode::Off).await.is_ok() };
    until("the relay is turned off", knows_relay).await;
    until("the dispatcher knows it", || async { app.mode_is("relay", "off") }).await;
    let id = system.client().await.send(MAIL_FROM, &ENVELOPE, &signed).await;
    let waiting = app.wait(&id, |status| status.skipped.iter().any(|skip| skip.provider == "gateway")).await;
    assert_eq!(history(&waiting), [""; 0]);

    app.set_provider_mode("relay", ProviderMode::On).await.unwrap();
    let status = app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT relay ACCEPTED"]);
    let skipped: Vec<_> = status.events[0].skipped.iter().map(|skip| (&*skip.provider, &*skip.reason)).collect();
    assert_eq!(skipped, [("gateway", "does not take the original, which cannot be converted: a part is signed")]);
    assert!(content(&system.relay.inbox().all()[0]).ends_with(&signed));
    assert_eq!(system.gateway.inbox().count(), 0);
    system.app.finish().await;
}

#[tokio::test]
async fn an_email_that_no_provider_can_carry_is_refused_with_each_reason() {
    let system = System::start(|setup| setup).await;
    let reply = system.client().await.try_send(MAIL_FROM, &ENVELOPE, original::signed(Conversion)).await;
    let reason = "(does not take the original, which cannot be converted: a part is signed)";
    let expected = format!("cannot be carried by any provider of chain default: relay {reason}, gateway {reason}");
    assert!(reply.starts_with("554 5.6.0 ") && reply.contains(&expected), "{reply}");
    assert_eq!(system.app.database.count("message").await, 0);
    system.app.finish().await;
}

#[tokio::test]
async fn a_suppressed_recipient_gets_nothing_in_either_form() {
    let system = System::start(|setup| setup).await;
    let request = AddSuppressionRequest { address: ENVELOPE[1].into(), ..Default::default() };
    system.operator().add_suppression(request).await.unwrap();
    for (number, inbox) in [system.relay.inbox(), system.gateway.inbox()].into_iter().enumerate() {
        let status = system.submit(&email(number), Status::SuccessSent).await;
        assert_eq!(status.recipients[1].code, "SUPPRESSED");
        assert_eq!(inbox.all()[0].recipients, [ENVELOPE[0], ENVELOPE[2]]);
        system.relay.set_fault(RELAY_OUTAGE.parse().unwrap()).unwrap();
    }
    system.app.finish().await;
}
