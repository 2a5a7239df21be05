//! `providers.NAME.messages_per_day`, with real processes.

use std::time::Duration;

use postrider_devtools::sandbox::http::Fault;
use postrider_email::delivery::ProviderName;
use postrider_proto::v1::{
    Mailbox, Priority, ProviderCondition, SendEmailRequest, Status, TestAlertsRequest, TestProviderRequest,
    operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    caller::{Caller, PATIENCE, email_to, emails, history, until},
    chat::Chat,
    postgres::Database,
    problems::{listed, not_listed, problems},
    process::Process,
    program::{postrider, run},
    setup::Setup,
    web::WebPort,
};
use time::{OffsetDateTime, Time};

use super::{gateway, passed_over, status, taken_by};

const LIMIT: &str = "providers.small.messages_per_day";
const WARNING: &str = "PROVIDER_DAILY_LIMIT";

/// A database whose day does not end during the test.
async fn database() -> Database {
    let since_midnight = OffsetDateTime::now_utc().time() - Time::MIDNIGHT;
    let time_left = (time::Duration::DAY - since_midnight).unsigned_abs();
    if time_left < Duration::from_mins(3) {
        tokio::time::sleep(time_left).await;
    }
    Database::new().await
}

fn bulk(request: SendEmailRequest) -> SendEmailRequest {
    SendEmailRequest { priority: Priority::Bulk.into(), ..request }
}

fn email_to_many(name: &str, recipients: usize) -> SendEmailRequest {
    let mut request = email_to(&format!("{name}@example.net"));
    let copies = (1..recipients).map(|n| Mailbox { address: format!("{name}-{n}@example.net"), name: String::new() });
    request.email.as_mut().unwrap().cc = copies.collect();
    request
}

async fn used(caller: &Caller) -> u64 {
    caller.list_providers().await.iter().find(|provider| provider.name == "small").unwrap().messages_today
}

async fn sent_by(caller: &Caller, request: SendEmailRequest) -> String {
    let id = caller.send(request).await;
    taken_by(&caller.wait_for(&id, Status::SuccessSent).await)
}

/// Sends this many emails to each process concurrently, and waits until all are sent.
async fn burst(one: &Process, other: &Process, requests: Vec<SendEmailRequest>) {
    let (first, second) = requests.split_at(requests.len() / 2);
    let (first, second) = tokio::join!(one.send_all(first.to_vec()), other.send_all(second.to_vec()));
    for status in one.wait_for_all(&[first, second].concat(), Status::SuccessSent).await {
        assert_eq!(status.events.len(), 1, "{:?}", history(&status));
    }
}

#[tokio::test]
async fn two_processes_keep_the_limit_exactly_and_the_next_provider_takes_over_with_one_warning() {
    let (database, small, large) = (database().await, gateway("small").await, gateway("large").await);
    let chat = Chat::start().await;
    let setup = Setup::new().http("small", &small.url()).http("large", &large.url()).set(LIMIT, 100);
    let setup = chat.add_to(setup).set("alerts.after", "1s").set("web.listen", "127.0.0.1:0");
    let (one, other) = (Process::start(&database, &setup).await, Process::start(&database, &setup).await);

    burst(&one, &other, emails("news", 120).into_iter().map(bulk).collect()).await;
    assert_eq!((small.inbox().count(), large.inbox().count()), (80, 40));
    listed(&one, WARNING, |problem| problem.detail.contains("no BULK emails")).await;
    chat.expect_notices(&["BEGUN PROVIDER_DAILY_LIMIT"]).await;

    burst(&one, &other, emails("reset", 120)).await;
    assert_eq!((small.inbox().count(), large.inbox().count()), (100, 140));
    listed(&other, WARNING, |problem| problem.summary.ends_with("100 of its daily limit of 100")).await;
    assert_eq!(problems(&one).await.len(), 1);
    assert!(one.list_providers().await.iter().all(|provider| provider.condition() != ProviderCondition::Failing));
    for process in [&one, &other] {
        assert!(!process.log().contains("went on through another provider"), "{}", process.log());
        let metrics = WebPort::of(process).await.metrics().await;
        for name in ["postrider_provider_out", "postrider_chain_failovers_total"] {
            let is_expected =
                |(labels, value): &(_, f64)| *value == 0.0 || format!("{labels:?}").contains("DAILY_LIMIT");
            assert!(metrics.series(name).iter().all(is_expected), "{}", metrics.0);
        }
    }
    let shown = run(postrider(["providers", "--address", one.url()])).await;
    assert!(
        shown.expect_success().lines().any(|line| line.split_whitespace().eq(["small", "100", "100"])),
        "{shown:?}"
    );
    chat.expect_notices(&["BEGUN PROVIDER_DAILY_LIMIT"]).await;

    one.kill().await;
    other.finish().await;
    let setup = setup.unset(LIMIT).env("POSTRIDER_PROVIDERS__SMALL__MESSAGES_PER_DAY", "100");
    let restarted = Process::start(&database, &setup).await;
    let id = restarted.send(email_to("later@example.net")).await;
    let sent = restarted.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(passed_over(&sent.events[0].skipped), ["small: at its daily limit"]);
    assert_eq!(small.inbox().count(), 100);
    restarted.finish().await;
}

#[tokio::test]
async fn without_another_provider_emails_wait_until_the_limit_is_raised_or_the_day_ends() {
    let (database, small) = (database().await, gateway("small").await);
    let setup = Setup::new().http("small", &small.url()).set(LIMIT, 5).set("dispatch.concurrency", 4);
    let sender = Process::start(&database, &setup).await;
    let api = Process::start(&database, &setup.clone().set("process.roles", vec!["api"])).await;
    let midnight = format!("until {}T00:00:00Z", OffsetDateTime::now_utc().date().next_day().unwrap());

    // More emails wait than there are send slots.
    let news = api.send_all(emails("news", 14).into_iter().map(bulk)).await;
    until("ten are blocked", || async { database.count("pending where obstacle is not null").await == 10 }).await;
    let blocked: String = database.scalar("select id::text from pending where obstacle is not null limit 1").await;
    let waiting = api.status(&blocked).await;
    assert_eq!(waiting.waiting_for, format!("provider small: at its daily limit for BULK {midnight}"));
    assert_eq!((waiting.status(), waiting.rounds), (Status::NotYetSent, 0));

    let versions = "select string_agg(xmin::text, ' ' order by id) from pending where obstacle is not null";
    let before: String = database.scalar(versions).await;
    assert_eq!(sent_by(&api, email_to("reset@example.net")).await, "small");
    let late = api.send(email_to("late@example.net")).await;
    let expected = format!("provider small is at its daily limit {midnight}");
    api.wait(&late, |status| status.waiting_for == expected).await;
    assert_eq!(database.scalar::<String>(versions).await, before, "waiting emails are not claimed again");
    listed(&api, "NOTHING_SENT", |_| true).await;
    assert!(sender.is_ready().await, "emails are still accepted");
    assert_eq!(small.inbox().count(), 5);

    sender.reload("messages_per_day = 5", "messages_per_day = 6");
    assert_eq!(api.wait_for(&late, Status::SuccessSent).await.rounds, 1);
    assert_eq!(small.inbox().count(), 6);

    database.execute("update provider_daily_count set day = day - 1").await;
    small.inbox().wait_until(|inbox| inbox.count() == 10, PATIENCE).await.expect("the next day takes four more");

    sender.reload("providers.small.messages_per_day = 6", "");
    assert!(api.wait_for_all(&news, Status::SuccessSent).await.iter().all(|status| status.rounds == 1));
    not_listed(&api, WARNING).await;
    assert_eq!(small.inbox().count(), 16);
    api.finish().await;
    sender.finish().await;
}

#[tokio::test]
async fn a_mailing_waits_for_as_many_days_of_the_limit_as_it_needs() {
    let (database, small) = (database().await, gateway("small").await);
    let process = Process::start(&database, &Setup::new().http("small", &small.url()).set(LIMIT, 5)).await;
    let bulk = |request| SendEmailRequest { priority: Priority::Bulk.into(), ..request };
    let ids = process.send_all(emails("news", 6).into_iter().map(bulk)).await;
    let blocked = "pending where obstacle is not null and give_up_at > now()";
    until("two wait", || async { database.count(blocked).await == 2 && database.count("pending").await == 2 }).await;

    database.execute("update pending set due_at = now(), give_up_at = now(), waits_again = true").await;
    until("they wait on", || async { database.count(blocked).await == 2 }).await;
    database.execute("update provider_daily_count set day = day - 1").await;
    process.wait_for_all(&ids, Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
async fn recipients_unknown_outcomes_test_emails_and_notices_count_and_refusals_do_not() {
    let (database, small, large) = (database().await, gateway("small").await, gateway("large").await);
    let setup = Setup::new().http("small", &small.url()).http("large", &large.url()).set(LIMIT, 6);
    let setup = setup.set("alerts.from", "postrider@shop.example").set("alerts.to", vec!["ops@example.org"]);
    let process = Process::start(&database, &setup.set("retry.pause", "1h")).await;
    let operator = OperatorServiceClient::new(process.channel());
    let test_email = async || {
        let (from, to) = ("shop@shop.example".to_owned(), "ops@example.org".to_owned());
        let request = TestProviderRequest { provider: "small".into(), from, to, full: false };
        operator.clone().test_provider(request).await.unwrap().into_inner().tests.remove(0).steps.pop().unwrap().detail
    };
    let notice =
        async || operator.clone().test_alerts(TestAlertsRequest {}).await.unwrap().into_inner().tests.remove(0);

    small.set_fault(status(503)).unwrap();
    assert_eq!(sent_by(&process, email_to_many("refused", 2)).await, "large");
    test_email().await;
    assert_eq!(used(&process).await, 0);

    small.set_fault(Fault::DropAfterAccept).unwrap();
    let unknown = process.send(email_to("unknown@example.net")).await;
    process.wait_for(&unknown, Status::RequiredResend).await;
    assert_eq!(used(&process).await, 1);

    small.set_fault(Fault::None).unwrap();
    assert!(test_email().await.starts_with("accepted"));
    assert_eq!(sent_by(&process, email_to_many("three", 3)).await, "small");
    assert_eq!(sent_by(&process, email_to_many("two", 2)).await, "large");
    let is_working = || async {
        process.list_providers().await.iter().all(|provider| provider.condition() == ProviderCondition::Working)
    };
    until("both work, so that a notice takes the first", is_working).await;
    assert_eq!((notice().await.detail.as_str(), used(&process).await), ("small: accepted", 6));

    assert_eq!(test_email().await, "not sent: the provider's daily limit is reached");
    assert!(notice().await.detail.ends_with("large: accepted"));
    assert!(is_working().await);
    assert_eq!((small.inbox().count(), used(&process).await), (4, 6));
    process.finish().await;
}

#[tokio::test]
async fn concurrent_counts_never_exceed_the_limit_and_a_refusal_reports_the_count() {
    let database = database().await;
    let (outbox, provider) = (&database.store.outbox, ProviderName::new("small"));
    assert!(!outbox.add_to_daily_count(&provider, 21, 20).await.unwrap().is_granted);
    let counts = (0..30).map(async |_| outbox.add_to_daily_count(&provider, 3, 20).await.unwrap());
    let counts = futures_util::future::join_all(counts).await;
    assert_eq!(counts.iter().filter(|count| count.is_granted).count(), 6);
    assert!(counts.iter().all(|count| count.is_granted || count.recipients == 18), "{counts:?}");
}
