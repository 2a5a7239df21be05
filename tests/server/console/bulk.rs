//! Retrying and canceling messages.

use std::time::{Duration, SystemTime};

use postrider_email::delivery::DeliveryEventKind;
use postrider_proto::v1::{ProviderMode, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, held, until},
    chromium::Scripts,
    events::reports::{event, record},
    visitor::Visitor,
};

use super::{KEY, System, column};

const RETRIED: &str = "event where kind = 'RETRIED'";

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_bulk_action_shows_its_count_first_and_changes_only_those_messages() {
    let system = System::start().await;
    let counted = system.refused("shop", emails("shop", 53)).await;
    let others = system.refused("billing", emails("billing", 2)).await;
    let browser = system.browser(Scripts::Off, "").await;
    browser.press_near("53 messages of client shop rejected", "Show messages").await;
    assert!(browser.texts("[data-needs-script]").await.is_empty(), "scripts are off");
    browser.press("Retry all that match…").await;
    browser.sees_in("h1", "Retry 53 messages?").await;
    browser.press("Go back").await;
    browser.press("Retry all that match…").await;
    assert_eq!(system.count(RETRIED).await, 0);

    let later = system.refused("shop", emails("later", 1)).await;
    browser.press("Retry 53 messages").await;
    browser.sees("Retried 53 messages. 1 more message matches, and was left for the next time.").await;
    system.reach(&counted, Status::SuccessSent).await;
    assert_eq!((system.count(RETRIED).await, system.inbox.count()), (53, 53));
    assert_eq!(column(&browser, "To").await, ["later-0@example.net The email was rejected"]);

    browser.press("Overview").await;
    browser.press_near("client billing", "Cancel…").await;
    browser.press("Cancel 2 messages").await;
    system.reach(&others, Status::Canceled).await;
    system.reach(&later, Status::FailedNotRetryable).await;
    browser.open("messages?client=billing").await;
    assert_eq!(browser.texts(".bulk").await, [""; 0], "finished messages have no buttons");
    browser.open("cancel?all=1&client=billing").await;
    browser.sees_in("h1", "Nothing to cancel").await;
    browser.press("Audit log").await;
    assert_eq!(column(&browser, "Action").await, ["Cancel messages", "Retry messages", "Sign in"]);
    assert_eq!(column(&browser, "Result").await[1], "53 retried");
    system.finish(browser).await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_resend_goes_to_those_whom_its_preview_has_named() {
    let system = System::start().await;
    let mut named = Vec::new();
    for address in ["anna@example.net", "ben@example.net"] {
        named.push(system.sent(email_to(address)).await);
    }
    let others = [system.sent(email_to("cleo@example.net")).await, system.sent(email_to("dan@example.net")).await];
    let bounce = async |ids: &[String]| {
        let bounce = |id: &String| event(id.parse().unwrap(), "primary", DeliveryEventKind::Bounced, "");
        record(&system.app.database, ids.iter().map(bounce).collect()).await;
    };
    bounce(&named).await;
    let browser = system.browser(Scripts::On, "messages?result=not_arrived").await;
    browser.press("Send what did not arrive…").await;
    assert_eq!(column(&browser, "To").await, ["ben@example.net", "anna@example.net"]);

    bounce(&others).await;
    browser.press("Send 2 emails again").await;
    browser.sees_in(".warning", "2 more messages match, and were left for the next time.").await;
    for (ids, copies) in [(&named[..], 1), (&others, 0)] {
        for id in ids {
            assert_eq!(system.app.status(id).await.copies.len(), copies);
        }
    }
    system.finish(browser).await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_confirmation_changes_nothing_if_its_email_has_left_the_list_and_another_has_entered() {
    let system = System::start().await;
    system.set_fault("drop-after-dot");
    system.app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    let shown = system.app.send(held(email_to("anna@example.net"))).await;
    system.app.wait_for(&shown, Status::FailedOutcomeUnknown).await;
    let browser = system.browser(Scripts::On, "messages?result=unknown").await;
    browser.press("Confirm all that match as sent…").await;
    assert_eq!(column(&browser, "To").await, ["anna@example.net"]);

    let other = system.app.send(held(email_to("ben@example.net"))).await;
    system.app.wait_for(&other, Status::FailedOutcomeUnknown).await;
    let delivery = event(shown.parse().unwrap(), "primary", DeliveryEventKind::Delivered, "anna@example.net");
    record(&system.app.database, vec![delivery]).await;
    system.app.wait_for(&shown, Status::SuccessSent).await;
    browser.press("Confirm 1 message").await;
    let told =
        "Nothing was changed. The status of 1 message had changed meanwhile. 1 more message matches, and was left";
    browser.sees_in(".warning", told).await;
    assert_eq!(system.app.status(&other).await.status(), Status::FailedOutcomeUnknown);
    system.finish(browser).await;
}

#[tokio::test]
async fn a_counted_message_is_canceled_even_if_an_attempt_has_taken_it_out_of_the_list() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let set_modes = async |mode| {
        for provider in ["primary", "backup"] {
            system.app.set_provider_mode(provider, mode).await.unwrap();
        }
    };
    set_modes(ProviderMode::Off).await;
    let id = system.app.send(email_to("anna@example.net")).await;
    let form = visitor.get("cancel?all=1&status=NOT_YET_SENT,IN_PROCESS").await.hidden_fields();
    system.defer_all();
    system.app.database.postpone_retries().await;
    set_modes(ProviderMode::On).await;
    system.app.wait_for(&id, Status::RequiredResend).await;

    visitor.post("cancel", &form.replace("all=1", "all=1&client=other")).await.assert(409, "already submitted");
    assert_eq!(visitor.post("cancel", &form).await.status, 303);
    system.app.wait_for(&id, Status::Canceled).await;
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn selected_messages_are_retried_and_canceled() {
    let system = System::start().await;
    let ids = system.refused("shop", emails("ada", 6)).await;
    for client in ["a", "b", "c", "d", "e"] {
        system.refused(client, emails(client, 1)).await;
    }
    let browser = system.browser(Scripts::Off, "").await;
    browser.press_near("And 1 more group", "Show all").await;
    assert_eq!(column(&browser, "Subject").await.len(), 11);
    assert_eq!(browser.texts(".bulk button").await, [""; 0], "nothing is selected");
    browser.open("cancel").await;
    browser.sees("select at least one message").await;
    for (verb, selected, status) in
        [("Retry", &ids[..2], Status::SuccessSent), ("Cancel", &ids[2..4], Status::Canceled)]
    {
        browser.open("messages?client=shop").await;
        for id in selected {
            browser.click(&format!("Select {id}")).await;
        }
        browser.press(&format!("{verb} selected…")).await;
        browser.press(&format!("{verb} 2 messages")).await;
        assert!(browser.url().await.ends_with("/messages?client=shop"), "the list keeps its filter");
        system.reach(selected, status).await;
    }

    browser.open(&format!("message?id={}", ids[4])).await;
    browser.press("Cancel…").await;
    browser.press("Cancel 1 message").await;
    browser.sees_in(".badge", "Not arrived").await;
    system.reach(&ids[2..5], Status::Canceled).await;
    system.reach(&ids[5..], Status::FailedNotRetryable).await;
    assert_eq!(system.inbox.count(), 2);
    system.finish(browser).await;
}

#[tokio::test]
async fn canceling_by_a_filter_says_how_many_messages_are_scheduled() {
    let system = System::start().await;
    system.failed("shop", emails("failed", 2)).await;
    let send_at = Some((SystemTime::now() + Duration::from_secs(86_400)).into());
    system.app.send_as("shop", SendEmailRequest { send_at, ..email_to("later@example.net") }).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let all = visitor.get("cancel?all=1&scheduled=INCLUDED").await;
    all.assert(200, "Cancel 3 messages?");
    all.assert(200, "The count includes 1 message scheduled for later.");
    assert!(!visitor.get("cancel?all=1&status=FAILED").await.text().contains("scheduled for later"));
    visitor.get("cancel?all=1&scheduled=EXCLUDED").await.assert(200, "Cancel 2 messages?");

    let unstated = visitor.get("cancel?all=1&client=shop").await;
    unstated.assert(200, "Cancel 2 messages?");
    unstated.assert(200, "The count leaves out 1 message scheduled for later.");
    visitor.get("cancel?all=1&recipient=later@example.net").await.assert(200, "Cancel 1 message?");
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_message_that_may_have_arrived_is_retried_only_after_a_warning() {
    let system = System::start().await;
    let mut ids = system.failed("shop", emails("ada", 1)).await;
    system.set_fault("drop-after-dot");
    ids.push(system.app.send(held(email_to("unknown@example.net"))).await);
    system.reach(&ids[1..], Status::FailedOutcomeUnknown).await;
    system.set_fault("none");

    let browser = system.browser(Scripts::On, "messages").await;
    browser.click("Select this page").await;
    browser.press("Retry selected…").await;
    browser.sees("Retry 1 message? You selected 2 messages.").await;
    browser.press("Include them").await;
    browser.press("Leave them out").await;
    browser.sees_in("h1", "Retry 1 message?").await;
    browser.press("Include them").await;
    browser.sees_in(".warning", "They may arrive twice.").await;
    let second_click = "const event = new MouseEvent('click', { detail: 2, bubbles: true, cancelable: true });
        return control('Retry 2 messages').dispatchEvent(event)";
    assert!(!browser.run::<bool>(second_click, &[]).await, "the second click of a double click posts nothing");
    browser.press("Retry 2 messages").await;
    system.reach(&ids, Status::SuccessSent).await;
    system.finish(browser).await;
}

#[tokio::test]
async fn a_retry_form_is_carried_out_once_even_if_its_messages_fail_again() {
    let system = System::start().await;
    let ids = system.failed("shop", emails("ada", 1)).await;
    let api_only = system.setup.clone().set("process.roles", vec!["api"]);
    let second = TestApp::start_on(system.app.database.clone(), &api_only).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let at_second = visitor.at(&second);
    system.set_fault("reject:*");
    let by_id = format!("retry?id={}", ids[0]);
    for (retries, page) in [(1, by_id.as_str()), (2, by_id.as_str()), (3, "retry?all=1")] {
        let form = visitor.get(page).await.hidden_fields();
        let (one, other) = tokio::join!(visitor.post("retry", &form), at_second.post("retry", &form));
        assert_eq!((one.status.min(other.status), one.status.max(other.status)), (303, 409));
        system.reach(&ids, Status::FailedNotRetryable).await;
        visitor.post("retry", &form).await.assert(409, "This form was already submitted");
        assert_eq!(system.count(RETRIED).await, retries);
        assert!(!visitor.get(page).await.body.contains("counted_at="), "no link leads to a form that was submitted");
    }
    tokio::join!(system.app.finish(), second.finish());
}

#[tokio::test]
async fn a_session_keeps_the_messages_of_its_last_20_previews() {
    let system = System::start().await;
    system.failed("shop", emails("ada", 1)).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let mut forms = Vec::new();
    for _ in 0..21 {
        forms.push(visitor.get("cancel?all=1").await.hidden_fields());
    }
    let refusal = visitor.post("cancel", &forms[0]).await;
    refusal.assert(409, "This form was already submitted, or is too old");
    assert!(refusal.body.contains(r#"href="cancel?all=1">Count again"#), "{}", refusal.body);
    assert_eq!(visitor.post("cancel", &forms[1]).await.status, 303);
    visitor.post("sign-out", "").await;
    assert_eq!(system.count("console_preview").await, 0);
    system.app.finish().await;
}

#[tokio::test]
async fn the_tab_of_failed_messages_offers_a_retry_and_says_where_copies_are_sent() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    system.failed("shop", emails("ada", 1)).await;
    let failed = visitor.get("messages?status=FAILED&client=shop").await;
    failed.assert(200, "Retry all that match…");
    failed.assert(200, "send copies from Not arrived");
    assert!(!failed.body.contains("resend-all"), "{}", failed.text());
    let copies = visitor.get("messages?client=shop&delivery=NOT_ARRIVED&canceled=EXCLUDED").await;
    copies.assert(200, "Send what did not arrive…");
    system.app.finish().await;
}

#[tokio::test]
async fn the_number_of_waiting_emails_opens_them() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let sent = system.sent(email_to("ada@example.net")).await;
    for provider in ["primary", "backup"] {
        system.app.set_provider_mode(provider, ProviderMode::Off).await.unwrap();
    }
    let tomorrow = SystemTime::now() + Duration::from_hours(24);
    let mut waiting = Vec::new();
    for (client, send_at, label) in [
        ("shop", None, "1 waiting"),
        ("news", Some(tomorrow.into()), "1 waiting, 1\u{a0}scheduled"),
        ("billing", None, "2 waiting, 1\u{a0}scheduled"),
    ] {
        waiting.push(system.app.send_as(client, SendEmailRequest { send_at, ..email_to("bob@example.net") }).await);
        let label = format!("\">{label}</a>");
        until(&label, || async { visitor.get("").await.body.contains(&label) }).await;
        let overview = visitor.get("").await.body;
        let url = overview.split_once(&label).unwrap().0.rsplit('"').next().unwrap().replace("&amp;", "&");
        let list = visitor.get(&url).await.body;
        assert!(waiting.iter().all(|id| list.contains(id)) && !list.contains(&sent), "{url}: {list}");
    }
    let tab = visitor.get("messages?result=pending").await.body;
    assert!(
        tab.contains(r#"aria-current="true">Pending <span class="total">3<"#)
            && waiting.iter().all(|id| tab.contains(id)),
        "{tab}"
    );
    system.app.finish().await;
}
