//! Providers, problems, metrics and notices all say what the chain does.

use std::time::Duration;

use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{ProblemSeverity, Status};
use postrider_test_support::{
    caller::{at, email_to, emails, until},
    postgres::Database,
    problems::{listed, not_listed, problems},
    process::Process,
    program::{postrider, run},
    setup::Setup,
    web::WebPort,
};
use time::{OffsetDateTime, Time};

/// Two relays, and settings with which they are checked every second.
async fn relays() -> (SmtpServer, SmtpServer, Setup) {
    let primary = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let backup = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let setup = Setup::new().smtp("primary", primary.address()).smtp("backup", backup.address());
    (primary, backup, setup.set("checks.interval", "1s").set("web.listen", "127.0.0.1:0"))
}

async fn is_out(web: &WebPort, provider: &str, reason: &str) -> bool {
    web.metrics().await.value("postrider_provider_out", &[("provider", provider), ("reason", reason)]) == 1.0
}

#[tokio::test]
async fn providers_at_their_daily_limit_are_shown_as_unavailable_and_still_send_the_notice() {
    // The day must not end during the test.
    let time_left = (time::Duration::DAY - (OffsetDateTime::now_utc().time() - Time::MIDNIGHT)).unsigned_abs();
    if time_left < Duration::from_mins(3) {
        tokio::time::sleep(time_left).await;
    }
    let (database, (primary, _backup, setup)) = (Database::new().await, relays().await);
    let setup = setup.set("providers.primary.messages_per_day", 1).set("providers.backup.messages_per_day", 1);
    let process = Process::start(&database, &setup).await;
    process.wait_for_all(&process.send_all(emails("sent", 2)).await, Status::SuccessSent).await;
    process.send(email_to("waiting@example.net")).await;
    listed(&process, "NOTHING_SENT", |problem| problem.severity() == ProblemSeverity::Critical).await;
    not_listed(&process, "PROVIDER_FAILING").await;

    let tomorrow = OffsetDateTime::now_utc().date().next_day().unwrap();
    let web = WebPort::of(&process).await;
    for provider in process.list_providers().await {
        let name = &provider.name;
        assert_eq!(provider.reason, format!("provider {name} is at its daily limit until {tomorrow}T00:00:00Z"));
        assert_eq!(at(provider.resting_until), tomorrow.midnight().assume_utc());
        until("the reason is exported", || is_out(&web, name, "DAILY_LIMIT")).await;
    }
    until("no provider counts as working", || async {
        web.metrics().await.value("postrider_chain_providers", &[("state", "working")]) == 0.0
    })
    .await;
    let shown = run(postrider(["providers", "--address", process.url()])).await;
    assert_eq!(shown.expect_success().matches("  at its daily limit  ").count(), 2, "{shown:?}");
    process.finish().await;

    let setup = setup.set("alerts.from", "postrider@shop.example").set("alerts.to", ["ops@example.org"]);
    let process = Process::start(&database, &setup.set("alerts.after", "1s")).await;
    let notices = || primary.inbox().by_recipient("ops@example.org");
    until("the notice arrives", || async { notices().iter().any(|mail| mail.subject.contains("Critical")) }).await;
    assert!(primary.inbox().by_recipient("waiting@example.net").is_empty());
    process.finish().await;
}

#[tokio::test]
async fn failed_checks_are_critical_from_the_first_email_until_a_provider_works() {
    let (database, (primary, backup, setup)) = (Database::new().await, relays().await);
    for relay in [&primary, &backup] {
        relay.set_fault("status:banner:421 4.3.2 down".parse().unwrap()).unwrap();
    }
    let process = Process::start(&database, &setup).await;
    database.postpone_retries().await;
    listed(&process, "NOTHING_SENT", |_| true).await;
    let critical = async || {
        problems(&process).await.iter().filter(|problem| problem.severity() == ProblemSeverity::Critical).count()
    };
    assert_eq!(critical().await, 0);

    let id = process.send(email_to("ada@example.net")).await;
    assert_eq!(critical().await, 3, "the chain and both providers");
    process.wait_for(&id, Status::RequiredResend).await;
    process.cancel(&id).await;
    until("they are critical although nothing waits", || async { critical().await == 3 }).await;

    primary.set_fault("none".parse().unwrap()).unwrap();
    process.wait_for(&process.send(email_to("bob@example.net")).await, Status::SuccessSent).await;
    until("none is critical", || async { critical().await == 0 }).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_used_up_quota_is_one_problem_with_one_start_between_its_probes() {
    let (database, (primary, _backup, setup)) = (Database::new().await, relays().await);
    primary.set_fault("status:dot:554 5.7.0 limit exceeded".parse().unwrap()).unwrap();
    let process = Process::start(&database, &setup.set("providers.primary.account_rest", "3s")).await;
    let web = WebPort::of(&process).await;
    let mut starts = Vec::new();
    for email in emails("probe", 2) {
        let is_later = format!("resting_until > '{}'", database.scalar::<String>("select now()::text").await);
        process.wait_for(&process.send(email).await, Status::SuccessSent).await;
        // The process adds up to a tenth of the cooldown as jitter.
        let has_passed = format!("provider_state where {is_later} and resting_until < now() - interval '0.5 s'");
        until("the cooldown has passed", || async { database.count(&has_passed).await == 1 }).await;
        let problem = listed(&process, "PROVIDER_FAILING", |problem| !problem.reply.is_empty()).await;
        assert_eq!(problem.summary, "Provider primary says that our quota is used up");
        starts.push(at(problem.since));
        until("the reason is exported", || is_out(&web, "primary", "QUOTA_USED_UP")).await;
    }
    assert_eq!(starts[0], starts[1]);

    primary.set_fault("none".parse().unwrap()).unwrap();
    process.wait_for(&process.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    not_listed(&process, "PROVIDER_FAILING").await;
    until("the reason is gone", || async { !is_out(&web, "primary", "QUOTA_USED_UP").await }).await;
    process.finish().await;
}

#[tokio::test]
async fn a_relay_is_shown_as_failing_while_its_call_still_hangs() {
    let (database, (primary, _backup, setup)) = (Database::new().await, relays().await);
    primary.set_fault("silent:dot".parse().unwrap()).unwrap();
    let process = Process::start(&database, &setup.set("providers.primary.breaker.slow_call", "1s")).await;
    process.send(email_to("ada@example.net")).await;
    let problem = listed(&process, "PROVIDER_FAILING", |_| true).await;
    assert!(problem.summary.contains("slow answers"), "{problem:?}");
    process.wait_for(&process.send(email_to("bob@example.net")).await, Status::SuccessSent).await;
    assert_eq!(database.count("outbox where status = 'IN_PROCESS'").await, 1);
    process.kill().await;
}

#[tokio::test]
async fn an_email_whose_sender_every_provider_refuses_says_so() {
    let (database, (primary, backup, setup)) = (Database::new().await, relays().await);
    for relay in [&primary, &backup] {
        relay.set_fault("status:mail:550 5.7.1 Sender address is not verified".parse().unwrap()).unwrap();
    }
    let process = Process::start(&database, &setup).await;
    // The first email is refused, and the second is held back without an attempt.
    for request in emails("waiting", 2) {
        let id = process.send(request).await;
        let blocked = process
            .wait(&id, |status| {
                !status.waiting_for.is_empty()
                    && status.next_attempt_at.is_none()
                    && status.status() != Status::InProcess
            })
            .await;
        let reasons: Vec<&str> = blocked.waiting_for.split("; ").collect();
        assert!(reasons.len() == 2 && reasons.iter().all(|reason| reason.contains("sender")), "{reasons:?}");
    }
    process.finish().await;
}
