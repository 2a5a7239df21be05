//! An extra copy is seen, and counts nowhere.

use postrider_proto::v1::{self as pb, ResendMessageRequest};
use postrider_test_support::{caller::email_to, visitor::Visitor};

use super::{ADA, BOB, OTHER, System, again, assert_refused, operator, resend, to_three};

const ACCOUNTANT: &str = "accountant@example.com";

fn extra(id: &str) -> ResendMessageRequest {
    ResendMessageRequest { extra: true, ..again(id, ACCOUNTANT) }
}

#[tokio::test]
async fn the_form_and_the_history_say_where_each_copy_went_and_the_report_has_one_email() {
    let system = System::start().await;
    let api = system.with_clients(|setup| setup).await;
    let id = system.sent(email_to(ADA)).await;
    let first = resend(&system.app, "", extra(&id)).await.unwrap();
    assert_eq!(first.warnings, [""; 0]);
    let first = first.message_id;
    system.received(&first).await;
    system.bounce(&id).await;
    let corrected = resend(&system.app, "", again(&id, OTHER)).await.unwrap().message_id;
    let further = resend(&system.app, "", again(&first, "")).await.unwrap().message_id;
    system.received(&corrected).await;
    system.received(&further).await;

    let visitor = Visitor::signed_in(&api, "operate").await;
    let is_extra = format!("to {ACCOUNTANT}, an extra copy that counts for nobody");
    let to_other = format!("to {OTHER}");
    let history = visitor.get(&format!("message?id={id}")).await.text();
    let form = visitor.get(&format!("resend?id={id}")).await.text();
    let may_have_it = format!("The email may arrive twice: {OTHER}, {ACCOUNTANT} may have got it already.");
    for (text, in_order) in [
        (&history, ["History", &is_extra, "Bounced", &to_other, &is_extra]),
        (&form, [&may_have_it, &is_extra, &to_other, &is_extra, "The copy"]),
    ] {
        let rest = in_order.into_iter().try_fold(text.as_str(), |rest, part| Some(rest.split_once(part)?.1));
        assert!(rest.is_some(), "{in_order:?}: {text}");
    }
    let another = resend(&system.app, "", ResendMessageRequest { dry_run: true, ..extra(&id) }).await.unwrap();
    assert_eq!(another.warnings, [format!("the email may arrive twice: {ACCOUNTANT} may have got its copy {further}")]);

    let mut answers = operator(&system.app).get_report(pb::GetReportRequest::default()).await.unwrap().into_inner();
    let mut counted = 0;
    while let Some(answer) = answers.message().await.unwrap() {
        counted = answer.emails_counted;
    }
    assert_eq!(counted, 1);
    tokio::join!(system.app.finish(), api.finish());
}

#[tokio::test]
async fn a_correction_to_another_recipient_is_refused() {
    let system = System::start().await;
    let id = system.sent(to_three()).await;
    let correction = ResendMessageRequest { in_place_of: ADA.into(), ..again(&id, BOB) };
    assert_refused(
        resend(&system.app, "", correction).await,
        "INVALID_REQUEST: the request is invalid: in_place_of: cannot",
    );
    assert_eq!(system.count("copy_link").await, 0);
    system.app.finish().await;
}
