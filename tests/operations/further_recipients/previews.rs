//! A bulk action takes what its filter says, previews exactly that, and says what it could not compare.

use postrider_proto::v1::{
    CancelMessagesRequest, MessageFilter, MessageSelection, SendEmailRequest, Status, message_selection::Selection,
    operator_service_client::OperatorServiceClient,
};
use postrider_test_support::caller::held;

use super::{ACCESS_DENIED, Further, GREYLISTED, Kind, Shop, invoice};

fn about(number: usize, subject: &str) -> SendEmailRequest {
    let mut request = invoice(number, Further::Nobody);
    request.email.as_mut().unwrap().subject = subject.into();
    request
}

fn for_next_week(request: SendEmailRequest) -> SendEmailRequest {
    let send_at = std::time::SystemTime::now() + std::time::Duration::from_hours(7 * 24);
    SendEmailRequest { send_at: Some(send_at.into()), ..request }
}

#[tokio::test]
async fn the_command_that_stops_copies_leaves_other_invoices_alone() {
    let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup)).await;
    shop.first.set_refusal(Some(ACCESS_DENIED));
    let mut for_a_bcc = about(1, "Your invoice");
    let email = for_a_bcc.email.as_mut().unwrap();
    email.bcc = std::mem::replace(&mut email.to, invoice(0, Further::Bcc).email.unwrap().bcc);
    shop.app.send_all([about(0, "Your invoice"), for_a_bcc]).await;
    shop.wait_until_idle().await;
    shop.first.set_refusal(Some(GREYLISTED));
    assert!(shop.run("resend --delivery not-arrived").await.out.starts_with("2 will be sent again"));
    let others = shop.app.send_all([about(2, "Your invoice"), for_next_week(about(3, "Your invoice"))]).await;

    assert_eq!(shop.run("list --copies --output json").await.out.lines().count(), 2);
    let stopped = shop.run("cancel --copies --result pending --subject invoice --since 7d").await;
    assert!(stopped.expect_success().starts_with("2 were canceled"), "{stopped:?}");
    for id in &others {
        assert_eq!(shop.app.status(id).await.result(), postrider_proto::v1::EmailResult::Pending);
    }
    shop.app.finish().await;
}

#[tokio::test]
async fn a_preview_has_only_the_messages_that_the_action_would_change() {
    let shop = Box::pin(Shop::start(Kind::Gateway, None, |setup| setup.set("retry.max_rounds", 1))).await;
    let mut ids = Vec::new();
    for (number, subject, fault) in [(0, "Refused", "status:503"), (1, "In doubt", "status:500"), (2, "Lost", "drop")] {
        shop.first.set_fault(fault);
        ids.push(shop.app.send(held(about(number, subject))).await);
        shop.wait_until_idle().await;
    }
    let selected = Vec::from_iter(ids.iter().map(|id| format!("id={id}"))).join("&");

    for (action, shown, left_out) in [("retry", "Refused", "In doubt"), ("confirm", "In doubt", "Refused")] {
        let previews = [
            shop.run(&format!("{action} --all --dry-run")).await.err,
            shop.console.get(&format!("{action}?all=1")).await.text(),
            shop.console.get(&format!("{action}?{selected}")).await.text(),
        ];
        for preview in previews {
            assert!(preview.contains(shown) && !preview.contains(left_out), "{action}: {preview}");
        }
    }
    shop.app.finish().await;
}

#[tokio::test]
async fn a_filter_by_subject_says_how_many_subjects_it_could_not_compare() {
    let shop = Box::pin(Shop::start(Kind::Gateway, None, |setup| setup)).await;
    let secret = |number| SendEmailRequest { sensitive: true, ..about(number, "Reminder: your code is KXWQPZ") };
    let sent = shop.app.send(secret(9)).await;
    shop.app.wait_for(&sent, Status::SuccessSent).await;
    for request in [secret(0), about(1, "Reminder"), secret(2), about(3, "Reminder"), secret(4), about(5, "Other")] {
        shop.app.send(for_next_week(request)).await;
    }

    let note = |count| format!("out {count} messages with a hidden or masked subject");
    for (line, count) in [
        ("list", 4),
        ("list --status pending", 3),
        ("cancel --dry-run --scheduled included", 3),
        ("erase --dry-run", 4),
    ] {
        let output = shop.run(&format!("{line} --subject reminder")).await;
        assert!(output.err.contains(&note(count)) && !output.out.contains("KXWQPZ"), "{line}: {output:?}");
    }
    shop.console.get("messages?subject=reminder").await.assert(200, &note(4));
    shop.console.get("cancel?all=1&subject=reminder&scheduled=INCLUDED").await.assert(200, &note(3));

    // Each is counted on one page only.
    let mut operator = OperatorServiceClient::new(shop.app.channel());
    let filter = MessageFilter { subject: "reminder".into(), ..Default::default() };
    let mut request =
        postrider_proto::v1::ListMessagesRequest { filter: Some(filter.clone()), page_size: 1, ..Default::default() };
    let mut counts = Vec::new();
    while counts.is_empty() || !request.page_token.is_empty() {
        let page = operator.list_messages(request.clone()).await.unwrap().into_inner();
        counts.push(page.uncompared_subjects);
        request.page_token = page.next_page_token;
    }
    assert_eq!(counts, [1, 3]);

    let filter = MessageFilter { scheduled: postrider_proto::v1::ScheduledFilter::Included.into(), ..filter };
    let selection = Some(MessageSelection { selection: Some(Selection::Filter(filter)) });
    let canceled = operator.cancel_messages(CancelMessagesRequest { selection, dry_run: false }).await.unwrap();
    assert_eq!((canceled.get_ref().count, canceled.get_ref().uncompared_subjects), (2, 3));
    shop.app.finish().await;
}
