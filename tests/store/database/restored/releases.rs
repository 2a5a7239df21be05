//! What becomes of each kind of email while it is held, and after its release.

use std::time::{Duration, SystemTime};

use postrider_config::KeyHash;
use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::{EmailResult, SendEmailRequest, Status};
use postrider_test_support::{
    caller::{email_to, has_unknown, held, until},
    problems::{not_listed, problems},
    process::Process,
    visitor::Visitor,
    web::WebPort,
};

use super::{CODE, ORIGINAL, Site, assert_holds, command, release};

#[tokio::test]
#[ignore = "slow"]
async fn an_email_of_an_old_backup_expires_but_does_not_fail_by_waiting() {
    let mut site = Site::new().await;
    site.gateway.set_fault("defer:*".parse().unwrap()).unwrap();
    let process = Process::start_at(&site.server.url(ORIGINAL), &site.setup().set("retry.pause", "30m")).await;
    let deferred = process.send(email_to("deferred@example.org")).await;
    process.wait_for(&deferred, Status::RequiredResend).await;
    process.finish().await;
    let untried = site.queue(ORIGINAL, ["untried@example.org", "expired@example.org"].map(email_to)).await;
    let long_ago = format!(
        "update pending
        set due_at = now() - interval '9 days', give_up_at = now() - interval '6 days', waits_again = true;
        update pending set expire_at = now() where id = '{}'",
        untried[1]
    );
    site.execute(ORIGINAL, &long_ago).await;
    site.restore(ORIGINAL, "restored").await;
    site.replace_gateway().await;

    let process = site.serve("restored").await;
    assert_eq!(process.wait_for(&untried[1], Status::FailedOutcomeUnknown).await.result(), EmailResult::Unknown);
    let ids = [deferred, untried[0].clone()];
    assert_holds(&process, &ids, "later@example.org").await;
    let codes = Vec::from_iter(problems(&process).await.into_iter().map(|problem| problem.code));
    assert!(!codes.iter().any(|code| code == "LANE_DELAYED"), "{codes:?}");

    // They also get further rounds.
    site.gateway.set_fault("defer:*".parse().unwrap()).unwrap();
    process.finish().await;
    let process = Process::start_at(&site.server.url("restored"), &site.setup().set("retry.pause", "30m")).await;
    release(&process, 2).await;
    let deferred_again = "pending where status = 'REQUIRED_RESEND' and due_at > now() and obstacle is null";
    until("both are deferred", || async { site.count("restored", deferred_again).await == 2 }).await;
    site.gateway.set_fault(Fault::None).unwrap();
    site.execute("restored", "update pending set due_at = now() where failed_at is null").await;
    process.wait_for_all(&ids, Status::SuccessSent).await;
    assert_eq!(site.copies("expired@example.org"), 0);
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_scheduled_email_is_held_until_its_deadline_and_keeps_its_time_after_the_release() {
    let site = Site::new().await;
    let in_hours = |hours| Some((SystemTime::now() + Duration::from_hours(hours)).into());
    let request = SendEmailRequest { send_at: in_hours(24), expire_at: in_hours(48), ..email_to("ada@example.org") };
    let process = site.serve(ORIGINAL).await;
    let ids = process.send_all([request]).await;
    let before = process.status(&ids[0]).await;
    process.finish().await;
    site.restore(ORIGINAL, "restored").await;

    let process = site.serve("restored").await;
    assert_holds(&process, &ids, "later@example.org").await;
    assert_eq!(site.count("restored", "pending where due_at = expire_at").await, 1);
    assert!(command(&process, &format!("postrider retry {}", ids[0])).await.err.contains("(postrider release)"));
    let refused = command(&process, "postrider cancel --before 0s").await;
    assert!(refused.code != 0 && refused.err.contains("1 message that is scheduled for later"), "{refused:?}");
    release(&process, 1).await;
    let after = process.status(&ids[0]).await;
    assert!(before.waiting_for.starts_with("its scheduled time"), "{before:#?}");
    assert_eq!((after.next_attempt_at, after.waiting_for), (before.next_attempt_at, before.waiting_for));
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_that_was_being_sent_is_held_like_any_other() {
    let mut site = Site::new().await;
    site.gateway.set_fault(Fault::Hold).unwrap();
    let process = site.serve(ORIGINAL).await;
    let requests =
        [email_to("resent@example.org"), held(email_to("once@example.org")), email_to("canceled@example.org")];
    let ids = process.send_all(requests).await;
    until("all are at the provider", || async { site.gateway.inbox().count() == 3 }).await;
    site.restore(ORIGINAL, "restored").await;
    site.gateway.set_fault(Fault::None).unwrap();
    process.finish().await;
    site.replace_gateway().await;
    site.execute("restored", "update pending set due_at = now() - interval '1 hour'").await;

    let process = site.serve("restored").await;
    assert_holds(&process, &ids, "later@example.org").await;
    for line in ["postrider list --output json", "postrider lanes"] {
        let shown = command(&process, line).await;
        assert!(!shown.expect_success().contains("3000-01-01"), "the end of the hold is shown as a time: {shown:?}");
    }
    process.cancel(&ids[2]).await;
    process.wait_for(&ids[2], Status::FailedOutcomeUnknown).await;
    release(&process, 1).await;
    assert!(has_unknown(&process.wait_for(&ids[0], Status::SuccessSent).await));
    let copies =
        || ["resent@example.org", "once@example.org", "canceled@example.org"].map(|address| site.copies(address));
    assert_eq!(copies(), [1, 0, 0]);
    command(&process, "postrider release --include-outcome-unknown").await.expect_success();
    process.wait_for(&ids[1], Status::SuccessSent).await;
    assert_eq!(copies(), [1, 1, 0]);
    site.database("restored").await.tally_is_exact().await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_console_shows_the_held_emails_and_releases_them() {
    let site = Site::new().await;
    let requests = [email_to("ada@example.org"), held(email_to("bob@example.org")), email_to("sent@example.org")];
    let ids = site.queue(ORIGINAL, requests).await;
    site.restore(ORIGINAL, "restored").await;
    let setup = site.setup().set("web.listen", "127.0.0.1:0");
    let setup = setup.set("console.keys", vec![KeyHash::from_key(b"k3y").to_string()]);
    let process = Process::start_at(&site.server.url("restored"), &setup).await;
    let console = Visitor::of_console(format!("{}/console/", WebPort::of(&process).await.url)).await;
    let console = console.sign_in("k3y").await;

    let overview = console.get("").await;
    overview.assert(200, "The database was restored, and 3 emails are held");
    overview.assert(200, "0 waiting, 3");
    console.get("lanes").await.assert(200, "and 3 held");
    assert!(overview.body.contains(r#"href="release?held=ONLY&amp;all=1">Release…"#), "{}", overview.body);
    let (before_button, _) = overview.body.split_once(r#"">Show messages"#).unwrap();
    let list = console.get(&before_button.rsplit('"').next().unwrap().replace("&amp;", "&")).await;
    assert!(list.status == 200 && ids.iter().all(|id| list.body.contains(id)), "{}", list.text());
    let rows = list.text();
    assert_eq!(list.body.matches(r#"class="activity">Held<"#).count(), 3, "{rows}");
    assert_eq!(["may have been sent", "has HOLD"].map(|text| rows.matches(text).count()), [3, 1], "{rows}");
    let page = console.get(&format!("message?id={}", ids[0])).await;
    page.assert(200, "because the database was restored");
    console.get("lane-mode?client=default&all=1&mode=pause").await.assert(200, "Held 3 messages");

    let question = console.get(&format!("confirm?id={}", ids[2])).await;
    question.assert(200, "Confirm 1 message?");
    assert_eq!(console.post("confirm", &format!("{}&note=%3Cb%3E4711", question.hidden_fields())).await.status, 303);
    let confirmed = console.get(&format!("message?id={}", ids[2])).await;
    confirmed.assert(200, "Confirmed as sent");
    assert!(confirmed.body.contains("says that it was sent: &lt;b&gt;4711"), "{}", confirmed.body);

    let question = console.get("release?held=ONLY&all=1").await;
    question.assert(200, "Release 1 message?");
    question.assert(200, "The count leaves out 1 message with HOLD");
    console.get(&format!("release?id={}", ids[1])).await.assert(200, "Only messages with HOLD are left");
    let question = console.get("release?held=ONLY&all=1&include_unknown=1").await;
    question.assert(200, "Release 2 messages?");
    assert_eq!(site.gateway.inbox().count(), 0);
    assert_eq!(console.post("release", &question.hidden_fields()).await.status, 303);
    process.wait_for_all(&ids, Status::SuccessSent).await;
    not_listed(&process, CODE).await;
    let audit = console.get("audit").await;
    ["2 released", "1 confirmed", "note &lt;b&gt;4711"].into_iter().for_each(|text| audit.assert(200, text));
    console.get("release?held=ONLY&all=1").await.assert(200, "Nothing to release");
    assert_eq!(site.gateway.inbox().count(), 2);
    process.finish().await;
}
