//! Limits of one client: senders and recipients, call rate, and daily quota.

use std::{
    collections::BTreeSet,
    time::{Duration, SystemTime},
};

use postrider_config::{self as config, ClientPolicy, ClientScope, KeyHash, Settings};
use postrider_proto::v1::{
    GetStatusRequest, SendEmailBatchRequest, SendEmailBatchResult, SendEmailRequest,
    send_email_batch_result::Result as Item,
};
use postrider_test_support::service::{Service, service_with};
use tonic::{Code, Request};

use super::{client, keyed, mailbox, refused, request, with_metadata, wrong_fields};

/// A client whose API key is its name.
fn known(name: &str) -> (String, config::Client) {
    let client = config::Client {
        keys: vec![KeyHash::from_key(name.as_bytes())],
        scopes: BTreeSet::from([ClientScope::Send, ClientScope::Read]),
        ..config::Client::default()
    };
    (name.to_owned(), client)
}

/// A service with the clients `billing`, with these limits, and `orders`, without any.
async fn service(change: impl Fn(&mut config::Client)) -> Service {
    service_with(|settings| know(settings, change)).await
}

fn know(settings: &mut Settings, change: impl Fn(&mut config::Client)) {
    settings.clients = [known("billing"), known("orders")].into();
    change(settings.clients.get_mut("billing").expect("it is known"));
}

fn billing<T>(message: T) -> Request<T> {
    with_metadata(message, &[("authorization", "Bearer billing")])
}

fn orders<T>(message: T) -> Request<T> {
    with_metadata(message, &[("authorization", "Bearer orders")])
}

#[tokio::test]
async fn a_client_uses_only_its_allowed_senders_and_recipients() {
    let words = |words: &[&str]| Some(words.iter().map(|&word| word.to_owned()).collect());
    let service = service(|billing| {
        billing.policy = ClientPolicy {
            sender_domains: words(&["billing.example"]),
            recipients: words(&["*.test.example", "Tester@example.org"]),
            ..ClientPolicy::default()
        };
    })
    .await;
    let mut client = client(&service).await;
    let addressed = |from: &str, to: &[&str]| {
        let mut request = request();
        let email = request.email.as_mut().expect("an email");
        email.from = Some(mailbox(from, ""));
        email.to = to.iter().map(|to| mailbox(to, "")).collect();
        request
    };
    let fine = addressed("a@billing.example", &["tester@Example.org", "x@Qa.test.example"]);
    client.send_email(billing(fine)).await.expect("it may");
    let not_fine = addressed("a@shop.example", &["tester@example.org", "customer@example.org", "x@test.example"]);
    let status = client.send_email(billing(not_fine.clone())).await.expect_err("it may not");
    assert_eq!(wrong_fields(&status), ["email.from.address", "email.to[1].address", "email.to[2].address"]);
    client.send_email(orders(not_fine)).await.expect("the other may");
}

#[tokio::test]
async fn a_client_that_calls_too_often_is_told_when_to_retry() {
    let service = service(|billing| billing.calls_per_second = Some(2)).await;
    let mut client = client(&service).await;
    let ask = || GetStatusRequest { message_id: "0190163d-8694-739b-aea5-966c26f8ad91".into(), ..Default::default() };
    // Even on a slow machine, two of these calls come within half a second.
    let refusal = loop {
        let status = client.get_status(billing(ask())).await.expect_err("there is no such message");
        if status.code() != Code::NotFound {
            break status;
        }
    };
    let details = refused(&refusal, Code::ResourceExhausted, "RATE_LIMITED");
    assert_eq!(details.quota_failure().expect("QuotaFailure").violations.len(), 1);
    let wait = details.retry_info().expect("RetryInfo").retry_delay.expect("a time");
    assert!(wait.as_millis() <= 500, "{wait:?}");
    let other = client.get_status(orders(ask())).await.expect_err("there is no such message");
    assert_eq!(other.code(), Code::NotFound);
}

#[tokio::test]
async fn the_daily_quota_is_shared_by_all_processes() {
    let with_quota = |client: &mut config::Client| client.messages_per_day = Some(5);
    let first = service(with_quota).await;
    let second = first.beside(|settings| know(settings, with_quota)).await;
    let (mut one, mut other) = (client(&first).await, client(&second).await);
    for n in 0..2 {
        one.send_email(billing(keyed(&format!("one-{n}")))).await.expect("there is some left");
        other.send_email(billing(keyed(&format!("other-{n}")))).await.expect("there is some left");
        let duplicate = one.send_email(billing(keyed(&format!("one-{n}")))).await.expect("a duplicate does not count");
        assert!(duplicate.into_inner().deduplicated);
    }
    let batch = SendEmailBatchRequest { requests: vec![SendEmailRequest::default(), keyed("last"), keyed("beyond")] };
    let results = one.send_email_batch(billing(batch)).await.expect("answered").into_inner().results;
    let accepted = |result: &&SendEmailBatchResult| matches!(result.result, Some(Item::Response(_)));
    assert_eq!(results.iter().filter(accepted).count(), 1, "{results:?}");

    for client in [&mut one, &mut other] {
        let status = client.send_email(billing(request())).await.expect_err("nothing is left");
        let details = refused(&status, Code::ResourceExhausted, "QUOTA_USED_UP");
        assert_eq!(details.error_info().expect("ErrorInfo").metadata["messages_per_day"], "5");
        assert!(details.retry_info().expect("RetryInfo").retry_delay.expect("a time").as_secs() <= 24 * 3600);
        let duplicate = client.send_email(billing(keyed("one-0"))).await.expect("a duplicate is still answered");
        assert!(duplicate.into_inner().deduplicated);
    }
    one.send_email(orders(request())).await.expect("the other has no quota");
    let stored: i64 = first.database.scalar("select count(*) from message where client = 'billing'").await;
    assert_eq!(stored, 5);
}

#[tokio::test]
async fn a_canceled_call_does_not_use_up_the_quota() {
    let service = service(|client| client.messages_per_day = Some(1)).await;
    let mut client = client(&service).await;
    let mut lock = service.database.sql.begin().await.expect("a transaction");
    sqlx::query("lock table client_quota in share mode").execute(&mut *lock).await.expect("the lock");
    {
        let hung_up = client.send_email(billing(request()));
        tokio::select! {
            answer = hung_up => panic!("its quota cannot be asked for: {answer:?}"),
            () = service.commit_held() => {}
        }
    }
    // The server sees the cancellation before this call.
    client.get_status(orders(GetStatusRequest::default())).await.expect_err("no id");
    drop(lock);
    client.send_email(billing(request())).await.expect("nothing of its quota is used up");
}

fn to(address: &str, key: &str) -> SendEmailRequest {
    let mut request = keyed(key);
    let email = request.email.as_mut().expect("an email");
    (email.to, email.cc, email.bcc) = (vec![mailbox(address, "")], Vec::new(), Vec::new());
    request
}

#[tokio::test]
async fn reminders_for_later_days_leave_the_limits_for_today() {
    let service = service(|billing| {
        billing.messages_per_day = Some(2);
        billing.policy.emails_per_recipient_per_hour = Some(1);
    })
    .await;
    let mut client = client(&service).await;
    let lesson = |week: u64| {
        let send_at = SystemTime::now() + Duration::from_hours(week * 7 * 24);
        billing(SendEmailRequest { send_at: Some(send_at.into()), ..to("ada@example.org", "") })
    };
    for week in [1, 2] {
        client.send_email(lesson(week)).await.expect("each is due in another hour");
    }
    let status = client.send_email(lesson(3)).await.expect_err("the count for later days is used up");
    refused(&status, Code::ResourceExhausted, "QUOTA_USED_UP");
    for address in ["ada@example.org", "bob@example.org"] {
        client.send_email(billing(to(address, ""))).await.expect("today's emails have their own counts");
    }
}

#[tokio::test]
async fn only_stored_emails_count_against_the_limit_for_one_address() {
    const ADA: &str = "ada@example.org";
    let service = service_with(|settings| {
        settings.policy.emails_per_recipient_per_hour = 3;
        know(settings, |_| {});
        settings.clients.get_mut("orders").expect("it is known").policy.emails_per_recipient_per_hour = Some(0);
    })
    .await;
    let mut client = client(&service).await;
    for key in ["one", "two"] {
        client.send_email(billing(to(ADA, key))).await.expect("it is within the limit");
    }
    let checked = SendEmailRequest { validate_only: true, ..to(ADA, "checked") };
    let mut reused = to(ADA, "two");
    reused.email.as_mut().expect("an email").subject = "Another".into();
    let requests = vec![to(ADA, "one"), reused, checked, to("Ada@Example.org", "three"), to(ADA, "four")];
    let batch = client.send_email_batch(billing(SendEmailBatchRequest { requests })).await.expect("answered");
    let reason = |result: SendEmailBatchResult| match result.result {
        Some(Item::Error(error)) => error.reason,
        _ => String::new(),
    };
    let mut reasons: Vec<String> = batch.into_inner().results.into_iter().map(reason).collect();
    // Either of the last two may get the slot that the first two have not used.
    reasons[3..].sort();
    assert_eq!(reasons, ["", "IDEMPOTENCY_KEY_REUSED", "", "", "RATE_LIMITED"]);

    let status = client.send_email(billing(to(ADA, "five"))).await.expect_err("the limit is reached");
    let details = refused(&status, Code::ResourceExhausted, "RATE_LIMITED");
    assert_eq!(details.error_info().expect("ErrorInfo").metadata["emails_per_recipient_per_hour"], "3");
    let wait = details.retry_info().expect("RetryInfo").retry_delay.expect("a time");
    assert!((1..=3600).contains(&wait.as_secs()) && !status.message().contains('@'), "{status:?}");
    let duplicate = client.send_email(billing(to(ADA, "one"))).await.expect("a duplicate is still answered");
    assert!(duplicate.into_inner().deduplicated);
    client.send_email(billing(to("bob@example.org", "five"))).await.expect("another address has its own count");
    for _ in 0..4 {
        client.send_email(orders(to(ADA, ""))).await.expect("this client has no limit");
    }
    assert_eq!(service.database.count("message").await, 8);
}

#[tokio::test]
async fn concurrent_calls_do_not_exceed_the_limit_for_one_address() {
    let service = service(|billing| billing.policy.emails_per_recipient_per_hour = Some(5)).await;
    let client = client(&service).await;
    let calls = (0..40).map(|_| async { client.clone().send_email(billing(to("ada@example.org", ""))).await });
    let answers = futures_util::future::join_all(calls).await;
    assert_eq!(answers.iter().filter(|answer| answer.is_ok()).count(), 5);
    assert_eq!(service.database.count("message").await, 5);
}

#[tokio::test]
async fn an_email_that_is_stored_after_its_caller_has_gone_counts_for_its_address() {
    let service = service(|billing| billing.policy.emails_per_recipient_per_hour = Some(1)).await;
    let mut client = client(&service).await;
    let lock = service.hold_commits().await;
    tokio::select! {
        answer = client.send_email(billing(to("ada@example.org", ""))) => panic!("it cannot commit: {answer:?}"),
        () = service.commit_held() => {}
    }
    // The server sees the cancellation before this call.
    client.get_status(orders(GetStatusRequest::default())).await.expect_err("no id");
    drop(lock);
    let next = client.send_email(billing(to("ada@example.org", ""))).await;
    assert_eq!(service.database.count("message").await, 1, "{next:?}");
}
