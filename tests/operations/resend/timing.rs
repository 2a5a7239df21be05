//! Copies of emails that were sent or delivered late.

use std::time::SystemTime;

use postrider_email::delivery::{Bounce, BounceReason, DeliveryEventKind};
use postrider_proto::v1::{
    EmailResult, MessageFilter, ProviderMode, ResendMessageRequest, ResendMessagesRequest, ResendMessagesResponse,
    SendEmailRequest, Status,
};
use postrider_test_support::{
    caller::{email_to, until},
    events::reports::{event, record},
};

use super::{ADA, BOB, HIDDEN, OTHER, System, again, operator, resend, to_three};

async fn report(system: &System, id: &str, kind: DeliveryEventKind, address: &str) {
    record(&system.app.database, vec![event(id.parse().unwrap(), "relay", kind, address)]).await;
}

async fn set_mode(system: &System, mode: ProviderMode) {
    system.app.set_provider_mode("relay", mode).await.unwrap();
    let name = if mode == ProviderMode::On { "on" } else { "off" };
    until("the mode applies", || async { system.app.mode_is("relay", name) }).await;
}

async fn resend_matching(system: &System, filter: MessageFilter, dry_run: bool) -> ResendMessagesResponse {
    let request = ResendMessagesRequest { filter: Some(filter), dry_run, ..Default::default() };
    operator(&system.app).resend_messages(request).await.unwrap().into_inner()
}

#[tokio::test]
async fn a_waiting_copy_goes_only_to_those_who_still_lack_the_email() {
    let system = System::start().await;
    let (to_one, to_many) = (system.sent(email_to(OTHER)).await, system.sent(to_three()).await);
    set_mode(&system, ProviderMode::Off).await;
    let filter = MessageFilter { client: "default".into(), ..Default::default() };
    assert_eq!(resend_matching(&system, filter, false).await.count, 2);
    report(&system, &to_one, DeliveryEventKind::Delivered, OTHER).await;
    report(&system, &to_many, DeliveryEventKind::Delivered, ADA).await;
    report(&system, &to_many, DeliveryEventKind::Delayed, BOB).await;

    let copy = system.app.status(&to_one).await.copies.remove(0);
    assert_eq!(system.app.status(&copy).await.status(), Status::Canceled);
    set_mode(&system, ProviderMode::On).await;
    let copy = system.app.status(&to_many).await.copies.remove(0);
    assert_eq!(system.received(&copy).await.0, [BOB, HIDDEN]);
    system.app.finish().await;
}

#[tokio::test]
async fn a_delivery_cancels_a_single_copy_only_if_that_was_to_replace_the_email() {
    let system = System::start().await;
    let first = system.sent(email_to(ADA)).await;
    set_mode(&system, ProviderMode::Off).await;
    let replacement = resend(&system.app, "", again(&first, "")).await.unwrap().message_id;
    let extra = ResendMessageRequest { extra: true, in_place_of: String::new(), ..again(&first, OTHER) };
    let redirected = resend(&system.app, "", extra).await.unwrap().message_id;
    report(&system, &first, DeliveryEventKind::Delivered, ADA).await;
    assert_eq!(system.app.status(&replacement).await.status(), Status::Canceled);

    system.app.database.execute("update delivery_event set received_at = now() - interval '1 minute'").await;
    let deliberate = resend(&system.app, "", again(&first, "")).await.unwrap().message_id;
    report(&system, &first, DeliveryEventKind::Delivered, ADA).await;
    set_mode(&system, ProviderMode::On).await;
    system.app.wait_for_all(&[redirected, deliberate], Status::SuccessSent).await;
    system.app.finish().await;
}

#[tokio::test]
async fn a_late_report_of_a_delivery_cancels_a_copy_only_if_it_stands() {
    let system = System::start().await;
    let (elsewhere, overruled) = (system.sent(email_to(ADA)).await, system.sent(email_to(BOB)).await);
    set_mode(&system, ProviderMode::Off).await;
    for (id, address, provider, seconds, expected) in
        [(&elsewhere, ADA, "other", -5, EmailResult::NotArrived), (&overruled, BOB, "relay", 5, EmailResult::Pending)]
    {
        report(&system, id, DeliveryEventKind::Bounced, address).await;
        let copy = resend(&system.app, "", again(id, "")).await.unwrap().message_id;
        let mut delivery = event(id.parse().unwrap(), provider, DeliveryEventKind::Delivered, address);
        delivery.event.at += time::Duration::seconds(seconds);
        record(&system.app.database, vec![delivery]).await;
        assert_eq!(system.app.status(&copy).await.result(), expected, "{provider}");
    }
    system.app.finish().await;
}

#[tokio::test]
async fn a_delivery_in_the_second_of_a_temporary_bounce_cancels_no_copy() {
    let system = System::start().await;
    let id = system.sent(email_to(ADA)).await;
    set_mode(&system, ProviderMode::Off).await;
    let mut bounce = event(id.parse().unwrap(), "relay", DeliveryEventKind::Bounced, ADA);
    bounce.event.bounce = Some(Bounce { permanent: false, reason: BounceReason::MailboxFull });
    bounce.event.at = bounce.event.at.truncate_to_second();
    let mut delivery = event(id.parse().unwrap(), "relay", DeliveryEventKind::Delivered, ADA);
    delivery.event.at = bounce.event.at + time::Duration::milliseconds(412);

    record(&system.app.database, vec![bounce]).await;
    let copy = resend(&system.app, "", again(&id, "")).await.unwrap().message_id;
    record(&system.app.database, vec![delivery]).await;
    assert_eq!(system.app.status(&copy).await.result(), EmailResult::Pending);
    system.app.finish().await;
}

#[tokio::test]
async fn a_period_includes_the_emails_that_were_accepted_earlier_and_sent_in_it() {
    let system = System::start().await;
    for (address, hours) in [(ADA, 0), (BOB, 2), (OTHER, 4)] {
        let id = system.sent(SendEmailRequest { idempotency_key: String::new(), ..email_to(address) }).await;
        let later = format!("interval '{hours} hours'");
        let sql = format!(
            "update event set at = at + {later}, finished_at = finished_at + {later} where message_id = '{id}'"
        );
        system.app.database.execute(&sql).await;
    }
    let in_hours = |hours| Some((SystemTime::now() + std::time::Duration::from_hours(hours)).into());
    for (recipient, accepted_before, count) in
        [("", None, 2), ("", in_hours(3), 1), (BOB, in_hours(3), 1), (ADA, None, 0)]
    {
        let filter = MessageFilter {
            recipient: recipient.into(),
            provider: "relay".into(),
            accepted_after: in_hours(1),
            accepted_before,
            ..Default::default()
        };
        assert_eq!(resend_matching(&system, filter, true).await.count, count, "{recipient} {accepted_before:?}");
    }
    system.app.finish().await;
}
