//! A relay that works, but defers or throttles some emails. All timers have their defaults.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use postrider_devtools::sandbox::{Inbox, smtp};
use postrider_proto::v1::{
    GetStatusResponse, Mailbox, Priority, ProviderCondition, ProviderMode, RecipientState, SendEmailRequest, Status,
};
use postrider_store::BacklogCache;
use postrider_test_support::{
    app::TestApp,
    caller::{Caller, email_to, emails, held, history, until},
    postfix::Postfix,
    postfix_daemons::PolicyServer,
    postgres::Database,
    problems::{listed, not_listed, problems},
    process::Process,
    smtp_peer::{Script, SmtpPeer},
};

use super::{
    refusals::{first_round, relays, service},
    relay,
};

const THROTTLING: &str = "454 Throttling failure: Maximum sending rate exceeded.";
const DOMAIN_NOT_FOUND: &str = "450 4.1.2 Domain not found";
const BACKUP_LIMIT: &str = "providers.backup.messages_per_day";

/// An email to two recipients. The first relay defers one and accepts the other.
fn to_two() -> SendEmailRequest {
    let mut request = email_to("ada@slow.example");
    let email = request.email.as_mut().unwrap();
    email.cc = vec![Mailbox { address: "bob@example.net".into(), name: String::new() }];
    request
}

fn recipients(inbox: &Inbox) -> Vec<Vec<String>> {
    inbox.all().iter().map(|mail| mail.recipients.clone()).collect()
}

fn reset(address: &str) -> SendEmailRequest {
    SendEmailRequest { priority: Priority::High.into(), ..email_to(address) }
}

async fn sent(caller: &Caller, request: SendEmailRequest) -> GetStatusResponse {
    caller.wait_for(&caller.send(request).await, Status::SuccessSent).await
}

/// A relay that gives this reply to the recipients at `slow.example`.
async fn relay_that_answers(reply: &'static str) -> SmtpPeer {
    let answer = move |line: &str| (line.starts_with("RCPT") && line.contains("@slow.example")).then(|| reply.into());
    SmtpPeer::start(vec![Script::default().answering(answer); 100]).await
}

/// A Postfix that asks the policy server at this stage, such as `recipient`.
fn postfix_with(stage: &str, policy: &PolicyServer) -> (Postfix, SocketAddr) {
    let restrictions = format!("smtpd_{stage}_restrictions = check_policy_service inet:127.0.0.1:{}", policy.port);
    let postfix = Postfix::start(&format!(
        "smtpd_tls_security_level = may\nvirtual_mailbox_domains = example.net, shop.example\n{restrictions}\n"
    ));
    let address = ([127, 0, 0, 1], postfix.port).into();
    (postfix, address)
}

/// Lets five emails a second through, by a token bucket.
async fn five_per_second() -> PolicyServer {
    let mut tokens = 5.0_f64;
    let mut filled_at = Instant::now();
    let throttle = move |_: &str| {
        tokens = (tokens + 5.0 * filled_at.elapsed().as_secs_f64()).min(5.0);
        filled_at = Instant::now();
        if tokens < 1.0 {
            return Some(THROTTLING);
        }
        tokens -= 1.0;
        None
    };
    PolicyServer::start(throttle).await
}

#[tokio::test]
async fn a_deferred_recipient_goes_to_the_next_provider_in_the_same_round() {
    let (first, backup) = (relay("first").await, relay("backup").await);
    first.set_fault("defer:*@slow.example".parse::<smtp::Fault>().unwrap()).unwrap();
    let app = service(&[first.address(), backup.address()]).await;
    let status = sent(&app, to_two()).await;
    let expected = ["1 ATTEMPT first DEFERRED", "1 ATTEMPT backup ACCEPTED"];
    assert_eq!(history(&status), expected);
    assert!(status.recipients.iter().all(|one| one.state() == RecipientState::Accepted));
    assert_eq!(recipients(&first.inbox()), [["bob@example.net"]]);
    assert_eq!(recipients(&backup.inbox()), [["ada@slow.example"]], "no recipient gets it twice");

    // A relay that defers a message does not have it, so a message under HOLD goes to the next provider too.
    assert_eq!(history(&sent(&app, held(email_to("eve@slow.example"))).await), expected);
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_deferred_email_may_use_the_reserve_although_the_relay_accepts_other_emails() {
    for reply in ["450 4.2.0 Greylisted", "450 4.7.0 Come back later"] {
        let (first, backup) = (relay_that_answers(reply).await, relay("backup").await);
        let app = TestApp::start(&relays(&[first.address, backup.address()]).set(BACKUP_LIMIT, 5)).await;
        for number in 0..6 {
            app.wait_for_all(&app.send_all(emails(&format!("reader{number}"), 4)).await, Status::SuccessSent).await;
            first_round(&app, &format!("reader{number}@slow.example")).await;
        }
        assert_eq!(backup.inbox().count(), 5, "{reply}");
        app.finish().await;
    }
}

#[tokio::test]
async fn an_email_that_the_backup_declines_still_waits_as_a_deferred_one() {
    let first = relay_that_answers(DOMAIN_NOT_FOUND).await;
    let backup = relay_that_answers("554 5.7.1 Access denied").await;
    let app = service(&[first.address, backup.address]).await;
    let status = first_round(&app, "ada@slow.example").await;
    assert_eq!(history(&status), ["1 ATTEMPT first DEFERRED", "1 ATTEMPT backup UNFIT_HERE"]);
    let backlog = BacklogCache::new(app.database.outbox.clone(), Duration::ZERO).get().await.unwrap();
    let lanes = app.database.outbox.list_lanes().await.unwrap();
    let lane = backlog.lane(lanes[0].lane.id);
    assert!(lane.oldest.is_some() && lane.oldest_not_deferred.is_none());
    app.finish().await;
}

#[tokio::test]
async fn a_reload_releases_an_email_that_waits_for_the_limit_of_the_backup() {
    let (first, backup) = (relay_that_answers("554 5.7.1 Relay access denied").await, relay("backup").await);
    // With this backoff, only the reload can release the email.
    let setup = relays(&[first.address, backup.address()]).set(BACKUP_LIMIT, 1).set("retry.pause", "1h");
    let database = Database::new().await;
    let process = Process::start(&database, &setup).await;
    sent(&process, reset("ada@slow.example")).await;
    let waiting = process.send(reset("bob@slow.example")).await;
    process.wait_for(&waiting, Status::RequiredResend).await;

    process.reload("messages_per_day = 1", "messages_per_day = 2");
    process.wait_for(&waiting, Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
async fn a_reload_releases_an_email_that_was_too_large_for_the_limit_of_the_backup() {
    let (first, backup) = (relay("first").await, relay("backup").await);
    let setup = relays(&[first.address(), backup.address()]).set(BACKUP_LIMIT, 1);
    let database = Database::new().await;
    let process = Process::start(&database, &setup).await;
    process.set_provider_mode("first", ProviderMode::Off).await.unwrap();
    let waiting = process.send(to_two()).await;
    until("it is blocked", || async { database.count("pending where obstacle is not null").await == 1 }).await;

    process.reload("messages_per_day = 1", "messages_per_day = 5");
    process.wait_for(&waiting, Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
async fn a_recipient_that_is_always_throttled_gets_few_attempts_before_its_backoff() {
    let only = relay_that_answers("450 4.7.1 Recipient address rejected: rate limit exceeded").await;
    let app = service(&[only.address]).await;
    let throttled = app.send(email_to("ada@slow.example")).await;
    for status in app.wait_for_all(&app.send_all(emails("reader", 30)).await, Status::SuccessSent).await {
        assert_eq!(history(&status), ["1 ATTEMPT first ACCEPTED"]);
    }
    assert!(app.wait_for(&throttled, Status::RequiredResend).await.events.len() <= 10);
    let backing_off = "pending where due_at > last_attempt_at + interval '50 s'";
    assert_eq!(app.database.count(backing_off).await, 1);
    app.finish().await;
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn a_throttled_reset_does_not_wait_for_the_daily_limit_of_the_backup() {
    let mut throttled = vec!["ada@example.net", "bob@example.net"];
    let once = move |recipient: &str| throttled.pop_if(|next| *next == recipient).map(|_| THROTTLING);
    let (policy, backup) = (PolicyServer::start(once).await, relay("backup").await);
    let (_postfix, address) = postfix_with("end_of_data", &policy);
    let app = TestApp::start(&relays(&[address, backup.address()]).set(BACKUP_LIMIT, 1)).await;
    for (recipient, last) in [("bob@example.net", "backup"), ("ada@example.net", "first")] {
        let expected = ["1 ATTEMPT first THROTTLED".to_owned(), format!("1 ATTEMPT {last} ACCEPTED")];
        assert_eq!(history(&sent(&app, reset(recipient)).await), expected);
    }
    app.finish().await;
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn a_postfix_that_takes_only_its_own_domain_delays_no_email_and_is_reported() {
    for reply in [DOMAIN_NOT_FOUND, "554 5.7.1 Access denied"] {
        let policy = PolicyServer::start(move |to| (!to.ends_with("@shop.example")).then_some(reply)).await;
        let ((postfix, address), backup) = (postfix_with("recipient", &policy), relay("backup").await);
        let app = service(&[address, backup.address()]).await;
        for order in 0..10 {
            let to_customer = sent(&app, reset(&format!("customer{order}@example.net"))).await;
            assert_eq!(history(&to_customer)[1..], ["1 ATTEMPT backup ACCEPTED"]);
            let to_shop = sent(&app, email_to(&format!("order{order}@shop.example"))).await;
            assert_eq!(history(&to_shop), ["1 ATTEMPT first ACCEPTED"]);
        }
        let detail = "A backup has sent 10 of its last 20 emails instead.";
        let warning = listed(&app, "MANY_ATTEMPTS_FAILED", |problem| problem.detail == detail).await;
        assert!(warning.reply.starts_with(&reply[..9]) && warning.reply.ends_with(&reply[10..]), "{warning:?}");
        assert_eq!((postfix.delivered(10).await.len(), problems(&app).await.len()), (10, 1));

        app.set_provider_mode("first", ProviderMode::On).await.unwrap();
        not_listed(&app, "MANY_ATTEMPTS_FAILED").await;
        app.finish().await;
    }
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn the_dead_domains_of_a_newsletter_leave_a_healthy_postfix_working() {
    let policy = PolicyServer::start(|to| to.contains("@dead").then_some(DOMAIN_NOT_FOUND)).await;
    let ((postfix, address), backup) = (postfix_with("recipient", &policy), relay("backup").await);
    let app = service(&[address, backup.address()]).await;
    let mut newsletter = emails("reader", 194);
    newsletter.extend((0..6).map(|number| email_to(&format!("reader@dead{number}.example"))));
    app.wait_for_all(&app.send_all(newsletter).await, Status::SuccessSent).await;
    let counted = "statistics_provider where step = 20 and provider = 'first' having sum(sent + failures) = 200";
    let counted = format!("(select from {counted}) as counted");
    until("the attempts are stored", || async { app.database.count(&counted).await == 1 }).await;

    assert_eq!(problems(&app).await, []);
    assert!(app.list_providers().await.iter().all(|one| one.condition() == ProviderCondition::Working));
    assert_eq!(history(&sent(&app, reset("ada@example.net")).await), ["1 ATTEMPT first ACCEPTED"]);
    assert_eq!((postfix.delivered(195).await.len(), backup.inbox().count()), (195, 6));
    app.finish().await;
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn a_postfix_that_throttles_after_the_data_is_paced() {
    let policy = five_per_second().await;
    let (postfix, address) = postfix_with("end_of_data", &policy);
    let app = service(&[address]).await;
    let statuses = app.wait_for_all(&app.send_all(emails("reader", 100)).await, Status::SuccessSent).await;
    // First attempts are not paced until a throttled email has been accepted, so each may be throttled. Without a pace,
    // most later ones are too, and the relay is left out for a while after every few.
    let throttled_retries: usize = statuses.iter().map(|status| status.events.len().saturating_sub(2)).sum();
    assert!(throttled_retries < 50, "{throttled_retries}");
    let mut skips = statuses.iter().flat_map(|status| &status.events).flat_map(|event| &event.skipped);
    assert_eq!(skips.find(|skip| skip.reason.contains("cooldown")), None);
    assert_eq!(postfix.delivered(100).await.len(), 100);
    app.finish().await;
}
