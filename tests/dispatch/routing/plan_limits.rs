//! The limits of a provider's plan, with real processes and a moved clock.

use std::time::SystemTime;

use postrider_config::PlanLimits;
use postrider_devtools::sandbox::http::{Fault, HttpServer};
use postrider_email::{delivery::ProviderName, message::MessageId};
use postrider_proto::v1::{
    ListProblemsRequest, Mailbox, Priority, Problem, ProblemSeverity, ProviderCondition, ProviderMode,
    SendEmailRequest, Status, TestAlertsRequest, TestProviderRequest, operator_service_client::OperatorServiceClient,
};
use postrider_shared_health::LimitCharge;
use postrider_test_support::{
    caller::{Caller, WAIT_TIMEOUT, email_to, emails, history, until},
    chat::Chat,
    postfix::Postfix,
    postgres::Database,
    problems::{listed, not_listed, problems},
    process::Process,
    program::{postrider, run},
    setup::Setup,
    web::WebPort,
};
use time::OffsetDateTime;

use super::{gateway, passed_over, status, taken_by};

const LIMIT: &str = "providers.small.messages_per_day";
const HOURLY: &str = "providers.small.messages_per_hour";
const MONTHLY: &str = "providers.small.messages_per_month";
const WARNING: &str = "PROVIDER_DAILY_LIMIT";

/// A database whose hour does not end during the test.
async fn database() -> Database {
    let database = Database::new().await;
    database.set_clock("2041-02-26 10:00").await;
    database
}

/// Settings with the provider `small`, for processes that soon follow a moved clock.
fn with_small(small: &HttpServer) -> Setup {
    Setup::new().http("small", &small.url()).set("retention.interval", "1s")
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
#[ignore = "slow"]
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
    let row = ["small", "100", "100", "day", "[##########]"];
    assert!(shown.expect_success().lines().any(|line| line.split_whitespace().take(5).eq(row)), "{shown:?}");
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
#[ignore = "slow"]
async fn without_another_provider_emails_wait_until_the_limit_is_raised_or_the_day_ends() {
    let (database, small) = (database().await, gateway("small").await);
    let setup = with_small(&small).set(LIMIT, 5).set("dispatch.concurrency", 4);
    let sender = Process::start(&database, &setup).await;
    let api = Process::start(&database, &setup.clone().set("process.roles", vec!["api"])).await;
    let midnight = "until 2041-02-27T00:00:00Z";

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

    database.set_clock("2041-02-27 00:00").await;
    small.inbox().wait_until(|inbox| inbox.count() == 10, WAIT_TIMEOUT).await.expect("the next day takes four more");

    sender.reload("providers.small.messages_per_day = 6", "");
    assert!(api.wait_for_all(&news, Status::SuccessSent).await.iter().all(|status| status.rounds == 1));
    not_listed(&api, WARNING).await;
    assert_eq!(small.inbox().count(), 16);
    api.finish().await;
    sender.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_mailing_waits_for_as_many_days_of_the_limit_as_it_needs() {
    let (database, small) = (database().await, gateway("small").await);
    let process = Process::start(&database, &with_small(&small).set(LIMIT, 5)).await;
    let bulk = |request| SendEmailRequest { priority: Priority::Bulk.into(), ..request };
    let ids = process.send_all(emails("news", 6).into_iter().map(bulk)).await;
    let blocked = "pending where obstacle is not null and give_up_at > now()";
    until("two wait", || async { database.count(blocked).await == 2 && database.count("pending").await == 2 }).await;

    database.execute("update pending set due_at = now(), give_up_at = now(), waits_again = true").await;
    until("they wait on", || async {
        // A round that was running has not seen the changed times, and has stored a due time of its own.
        database.execute("update pending set due_at = now() where give_up_at <= now() and obstacle is not null").await;
        database.count(blocked).await == 2
    })
    .await;
    database.set_clock("2041-02-27 00:00").await;
    process.wait_for_all(&ids, Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn recipients_test_emails_and_notices_count_and_refusals_and_unknown_outcomes_do_not() {
    let (database, small, large) = (database().await, gateway("small").await, gateway("large").await);
    let setup = Setup::new().http("small", &small.url()).http("large", &large.url()).set(LIMIT, 5);
    let setup = setup.set("alerts.from", "postrider@shop.example").set("alerts.to", vec!["ops@example.org"]);
    let process = Process::start(&database, &setup).await;
    database.postpone_retries().await;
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
    assert_eq!(used(&process).await, 0);

    small.set_fault(Fault::None).unwrap();
    assert!(test_email().await.starts_with("accepted"));
    assert_eq!(sent_by(&process, email_to_many("three", 3)).await, "small");
    assert_eq!(sent_by(&process, email_to_many("two", 2)).await, "large");
    let is_working = || async {
        process.list_providers().await.iter().all(|provider| provider.condition() == ProviderCondition::Working)
    };
    until("both work, so that a notice takes the first", is_working).await;
    assert_eq!((notice().await.detail.as_str(), used(&process).await), ("small: accepted", 5));

    assert_eq!(test_email().await, "not sent: the provider's daily limit is reached");
    assert!(notice().await.detail.ends_with("large: accepted"));
    assert!(is_working().await);
    assert_eq!((small.inbox().count(), used(&process).await), (4, 5));
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn two_processes_pass_an_hour_a_day_and_the_end_of_february_within_all_limits() {
    let (database, small, large) = (database().await, gateway("small").await, gateway("large").await);
    let setup = with_small(&small).http("large", &large.url()).set("web.listen", "127.0.0.1:0");
    let setup = setup.set(HOURLY, 10).set(LIMIT, 15).set(MONTHLY, 22).set("providers.small.billing_day", 31);
    let (one, other) = (Process::start(&database, &setup).await, Process::start(&database, &setup).await);

    for (step, (time, total, reason)) in [
        ("2041-02-26 10:00", 10, "hourly limit until 2041-02-26T11"),
        ("2041-02-26 11:00", 15, "daily limit until 2041-02-27T00"),
        ("2041-02-27 00:00", 22, "monthly limit until 2041-02-28T00"),
        ("2041-02-27 23:00", 22, "monthly limit until 2041-02-28T00"),
        ("2041-02-28 00:00", 32, "hourly limit until 2041-02-28T01"),
        ("2041-03-01 00:00", 42, "hourly limit until 2041-03-01T01"),
        ("2041-03-02 00:00", 44, "monthly limit until 2041-03-31T00"),
    ]
    .into_iter()
    .enumerate()
    {
        database.set_clock(time).await;
        tokio::join!(follows_clock(&one, &database), follows_clock(&other, &database));
        burst(&one, &other, emails(&format!("step{step}"), 24)).await;
        assert_eq!(small.inbox().count(), total, "{time}");
        let expected = format!("provider small is at its {reason}:00:00Z");
        until(&expected, || async { one.list_providers().await.iter().any(|provider| provider.reason == expected) })
            .await;
    }

    let web = WebPort::of(&other).await;
    until("the limits are exported", || async { web.metrics().await.series("postrider_provider_limit").len() == 3 })
        .await;
    for (period, used, limit) in [("hour", 2.0, 10.0), ("day", 2.0, 15.0), ("month", 22.0, 22.0)] {
        let labels = [("provider", "small"), ("period", period)];
        until(period, || async { web.metrics().await.value("postrider_provider_limit_used", &labels) == used }).await;
        assert_eq!(web.metrics().await.value("postrider_provider_limit", &labels), limit);
    }
    one.finish().await;
    other.finish().await;
}

/// Waits until a process has the database's time, which the ID of an email shows. That email is scheduled, and not sent.
async fn follows_clock(process: &Process, database: &Database) {
    let now: OffsetDateTime = database.scalar("select now()").await;
    let send_at = Some(SystemTime::from(now + time::Duration::days(6)).into());
    until("the process has the time", || async {
        let id = process
            .send(SendEmailRequest { send_at, idempotency_key: String::new(), ..email_to("later@example.net") })
            .await;
        id.parse::<MessageId>().unwrap().time() >= now
    })
    .await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_mailing_at_an_hourly_limit_is_no_alarm_until_an_urgent_email_is_late() {
    let (database, small, chat) = (database().await, gateway("small").await, Chat::start().await);
    let setup = chat.add_to(with_small(&small)).set("alerts.after", "1s").set(HOURLY, 5);
    let process = Process::start(&database, &setup).await;
    let mut ids = process.send_all(emails("news", 8)).await;
    until("three wait", || async { database.count("pending").await == 3 }).await;
    until("none is claimed", || async { database.count("pending where status = 'IN_PROCESS'").await == 0 }).await;

    // Without a process, the jump of the clock does not look like a lost heartbeat.
    process.finish().await;
    database.set_clock("2041-02-26 10:20").await;
    let process = Process::start(&database, &setup).await;
    listed(&process, "PROVIDER_HOURLY_LIMIT", |problem| problem.summary.ends_with("5 of its hourly limit of 5")).await;
    assert_eq!(problems(&process).await.len(), 1);

    ids.push(process.send(SendEmailRequest { priority: Priority::High.into(), ..email_to("code@example.net") }).await);
    process.finish().await;
    database.set_clock("2041-02-26 10:40").await;
    let process = Process::start(&database, &setup).await;
    listed(&process, "LANE_DELAYED", |problem| problem.subject["priority"] == "HIGH").await;
    chat.expect_notices(&["BEGUN LANE_DELAYED"]).await;

    process.reload("messages_per_hour = 5", "messages_per_hour = 9");
    process.wait_for_all(&ids, Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_mailing_at_an_hourly_limit_is_not_late_beside_a_backup_at_its_monthly_reserve() {
    let (database, small, backup) = (database().await, gateway("small").await, gateway("backup").await);
    let setup = with_small(&small).http("backup", &backup.url()).set(HOURLY, 5);
    let setup = setup.set("providers.backup.messages_per_month", 5);
    let process = Process::start(&database, &setup).await;
    for request in emails("early", 9) {
        sent_by(&process, request).await;
    }
    let ids = process.send_all(emails("late", 3)).await;
    until("three wait", || async { database.count("pending where obstacle is not null").await == 3 }).await;

    process.finish().await;
    database.set_clock("2041-02-26 10:20").await;
    let process = Process::start(&database, &setup).await;
    listed(&process, "PROVIDER_HOURLY_LIMIT", |_| true).await;
    let mut codes = Vec::from_iter(problems(&process).await.into_iter().map(|problem| problem.code));
    codes.sort();
    assert_eq!(codes, ["PROVIDER_HOURLY_LIMIT", "PROVIDER_MONTHLY_LIMIT"]);

    process.reload("messages_per_hour = 5", "messages_per_hour = 9");
    process.wait_for_all(&ids, Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
async fn unmarked_emails_wait_at_the_reserve_with_a_critical_problem_until_the_first_provider_is_off() {
    for (setting, code) in [("messages_per_day", WARNING), ("messages_per_month", "PROVIDER_MONTHLY_LIMIT")] {
        let database = database().await;
        let small = gateway("small").await;
        let backup = gateway("backup").await;
        let setup = with_small(&small).http("backup", &backup.url()).set(&format!("providers.backup.{setting}"), 10);
        let process = Process::start(&database, &setup.set(&format!("providers.small.{setting}"), 2)).await;
        for request in emails("reminder", 10) {
            sent_by(&process, request).await;
        }
        let id = process.send(email_to("last@example.net")).await;
        let at_backup = async || {
            problems(&process)
                .await
                .into_iter()
                .find(|problem| problem.code == code && problem.subject["provider"] == "backup" && is_critical(problem))
        };
        until("the reserve is critical", || async { at_backup().await.is_some() }).await;
        let raise = format!("To release them, raise `providers.backup.{setting}` or the first provider's limit");
        assert!(at_backup().await.unwrap().next_step.starts_with(&raise));
        let list = OperatorServiceClient::new(process.channel()).list_problems(ListProblemsRequest {}).await;
        let headline = list.unwrap().into_inner().headline;
        assert_eq!(headline, "NORMAL and BULK emails have to wait, and HIGH emails go through backup.");

        let reset = SendEmailRequest { sensitive: true, ..email_to("reset@example.net") };
        assert_eq!(sent_by(&process, reset).await, "backup");
        assert_eq!(backup.inbox().count(), 9);
        process.set_provider_mode("small", ProviderMode::Off).await.unwrap();
        process.wait_for(&id, Status::SuccessSent).await;
        process.finish().await;
    }
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn a_mailing_leaves_the_plan_of_the_backup_to_a_postfix_that_is_only_slowed_down() {
    let three_connections = "smtpd_client_connection_count_limit = 3";
    let ten_an_hour = "smtpd_client_message_rate_limit = 10\nanvil_rate_time_unit = 1h";
    for (limit, waiting, by_backup) in [(three_connections, 0, 0), (ten_an_hour, 22, 8)] {
        let postfix = Postfix::start(&format!(
            "{limit}\nsmtpd_client_event_limit_exceptions =\nsmtpd_tls_security_level = none\n"
        ));
        let database = database().await;
        let small = gateway("small").await;
        let setup = Setup::defaults().smtp("relay", ([127, 0, 0, 1], postfix.port).into()).http("small", &small.url());
        let process = Process::start(&database, &setup.unset("providers.relay.concurrency").set(LIMIT, 10)).await;
        process.send_all((0..40).map(|n| email_to(&format!("{n}@example.com")))).await;
        let has_settled = || async {
            database.count("pending").await == waiting && database.count("pending where obstacle is null").await == 0
        };
        until("the mailing is sent or blocked", has_settled).await;
        assert_eq!(small.inbox().count(), by_backup, "{limit}");
        process.finish().await;
    }
}

fn is_critical(problem: &Problem) -> bool {
    problem.severity() == ProblemSeverity::Critical
}

#[tokio::test]
#[ignore = "slow"]
async fn a_monthly_limit_starts_from_what_was_sent_and_is_critical_while_emails_wait_for_it() {
    for waiting in [bulk(email_to("news@example.net")), email_to_many("three", 3)] {
        let database = database().await;
        let small = gateway("small").await;
        for (time, count) in [("2041-01-31 10:00", 2), ("2041-02-01 10:00", 5), ("2041-02-02 10:00", 3)] {
            database.set_clock(time).await;
            let process = Process::start(&database, &with_small(&small)).await;
            burst(&process, &process, emails(&format!("unlimited{count}"), count)).await;
            process.finish().await;
        }
        assert_eq!(database.count("provider_daily_count").await, 0, "nothing is counted without a limit");

        let process = Process::start(&database, &with_small(&small).set(MONTHLY, 10)).await;
        let warning = listed(&process, "PROVIDER_MONTHLY_LIMIT", |problem| !is_critical(problem)).await;
        assert_eq!(warning.summary, "Provider small has used 8 of its monthly limit of 10");
        let id = process.send(waiting).await;
        let problem = listed(&process, "PROVIDER_MONTHLY_LIMIT", is_critical).await;
        assert!(
            problem.detail.contains("2041-03-01T00:00:00Z") && problem.detail.starts_with("1 email waits"),
            "{problem:?}"
        );
        assert!(problem.next_step.contains(MONTHLY), "{problem:?}");

        process.reload("messages_per_month = 10", "messages_per_month = 20");
        process.wait_for(&id, Status::SuccessSent).await;
        not_listed(&process, "PROVIDER_MONTHLY_LIMIT").await;
        process.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_lesser_weight_stops_at_half_of_a_limit_and_test_emails_before_the_reserve() {
    tokio::join!(own_traffic_leaves_room(MONTHLY), own_traffic_leaves_room(LIMIT));
}

async fn own_traffic_leaves_room(setting: &str) {
    let (database, small, large) = (database().await, gateway("small").await, gateway("large").await);
    let setup =
        with_small(&small).http("large", &large.url()).default_chain("[{ large = 3, small = 2 }]").set(setting, 10);
    let (one, other) = (Process::start(&database, &setup).await, Process::start(&database, &setup).await);
    burst(&one, &other, emails("receipt", 120)).await;
    assert_eq!(small.inbox().count(), 5);
    one.finish().await;
    other.finish().await;

    let setup = setup.set("checks.from", "shop@shop.example").set("checks.to", "ops@example.org");
    let process = Process::start(&database, &setup.set("checks.email_interval", "1s")).await;
    until("only one provider goes on", || async { large.inbox().count() >= 115 + 5 }).await;
    assert_eq!((small.inbox().count(), problems(&process).await), (7, vec![]));

    large.set_fault(status(503)).unwrap();
    assert_eq!(sent_by(&process, email_to_many("three", 3)).await, "small");
    process.finish().await;
}

#[tokio::test]
async fn concurrent_counts_never_exceed_a_limit_and_a_refusal_reports_the_count() {
    let database = database().await;
    let outbox = database.another_process().await.outbox;
    let wide = PlanLimits { per_hour: Some(99), per_day: Some(99), per_month: Some(99), billing_day: None };
    for (name, limits) in [
        ("hour", PlanLimits { per_hour: Some(20), ..wide }),
        ("day", PlanLimits { per_day: Some(20), ..wide }),
        ("month", PlanLimits { per_month: Some(20), ..wide }),
    ] {
        let provider = ProviderName::new(name);
        let charge = async |recipients| {
            outbox.charge_limits(&provider, LimitCharge { recipients, limits, max: limits }).await.unwrap()
        };
        assert_eq!(charge(21).await.granted_at, None);
        let mut counts = futures_util::future::join_all((0..30).map(|_| charge(3))).await;
        counts.retain(|count| count.granted_at.is_none());
        assert_eq!(counts.len(), 24);
        assert!(counts.iter().all(|count| count.usage.iter().map(|usage| usage.recipients).eq([18; 3])), "{counts:?}");
    }
}

#[tokio::test]
async fn attempts_that_are_counted_together_are_each_judged_by_their_own_maximum() {
    let database = database().await;
    let outbox = database.another_process().await.outbox;
    let provider = ProviderName::new("small");
    let daily = |limit| PlanLimits { per_day: Some(limit), ..PlanLimits::default() };
    let charge = async |(recipients, max)| {
        let charge = LimitCharge { recipients, limits: daily(10), max: daily(max) };
        outbox.charge_limits(&provider, charge).await.unwrap().granted_at
    };
    let together = futures_util::future::join_all([(3, 8), (3, 10)].map(charge)).await;
    assert!(together[0].is_some() && together[0] == together[1], "{together:?}");
    let granted =
        futures_util::future::join_all([(3, 8), (1, 8), (1, 8), (1, 8), (1, 10), (2, 10), (1, 10)].map(charge)).await;
    assert_eq!(Vec::from_iter(granted.iter().map(Option::is_some)), [false, true, true, false, true, false, true]);
}

#[tokio::test]
async fn two_processes_that_count_in_groups_fill_a_limit_exactly() {
    let database = database().await;
    let outboxes = [database.another_process().await.outbox, database.another_process().await.outbox];
    let provider = ProviderName::new("small");
    let limits = PlanLimits { per_month: Some(301), ..PlanLimits::default() };
    let send_until_refused = async |sender: usize| {
        let charge = LimitCharge { recipients: 1, limits, max: limits };
        let mut sent = 0;
        while sent < 400 && outboxes[sender % 2].charge_limits(&provider, charge).await.unwrap().granted_at.is_some() {
            sent += 1;
        }
        sent
    };
    assert_eq!(futures_util::future::join_all((0..32).map(send_until_refused)).await.iter().sum::<u64>(), 301);
}

#[tokio::test]
async fn a_refund_goes_to_the_periods_of_its_charge() {
    let database = database().await;
    let outbox = database.another_process().await.outbox;
    let provider = ProviderName::new("small");
    let limits = PlanLimits { per_hour: Some(9), per_day: Some(9), per_month: Some(9), billing_day: None };
    let charge = |recipients| LimitCharge { recipients, limits, max: limits };
    let granted_at = outbox.charge_limits(&provider, charge(3)).await.unwrap().granted_at.unwrap();
    for (time, expected) in
        [("2041-02-26 11:00", [2, 4, 4]), ("2041-02-27 10:00", [2, 2, 5]), ("2041-03-01 10:00", [2; 3])]
    {
        database.set_clock(time).await;
        outbox.charge_limits(&provider, charge(2)).await.unwrap();
        let usage = outbox.refund_limits(&provider, charge(1), granted_at).await.unwrap();
        assert_eq!(Vec::from_iter(usage.iter().map(|usage| usage.recipients)), expected, "{time}");
    }
}

#[tokio::test]
async fn a_month_ends_on_the_billing_day_or_on_the_last_day_of_a_shorter_month() {
    let database = Database::new().await;
    for (billing_day, time, end) in [
        ("null", "2040-12-31 23:59:59", "2041-01-01"),
        ("15", "2041-01-14 23:59:59", "2041-01-15"),
        ("15", "2041-01-15 00:00", "2041-02-15"),
        ("31", "2040-02-28 00:00", "2040-02-29"),
        ("30", "2041-03-29 00:00", "2041-03-30"),
        ("31", "2041-03-31 00:00", "2041-04-30"),
    ] {
        let limits = format!("jsonb_build_object('month', 1, 'billing_day', {billing_day})");
        let reset = format!("(plan_usage('small', {limits}, '{time}Z') -> 'month' ->> 'resets_at')::bigint");
        assert!(database.scalar::<bool>(&format!("select to_timestamp({reset}) = '{end} 00:00Z'")).await, "{time}");
    }
}

#[tokio::test]
async fn a_stop_gives_back_what_was_counted_and_not_sent() {
    let (database, small) = (database().await, gateway("small").await);
    let process = Process::start(&database, &with_small(&small).set(LIMIT, 100)).await;
    assert_eq!(sent_by(&process, email_to("first@example.net")).await, "small");
    let mut lock = database.sql.begin().await.unwrap();
    sqlx::query("lock table provider_daily_count in share mode").execute(&mut *lock).await.unwrap();
    process.send(email_to("second@example.net")).await;
    let counting = "pg_stat_activity
        where datname = current_database() and wait_event_type = 'Lock' and query like '%count_recipients%'";
    until("the count waits", || async { database.count(counting).await == 1 }).await;

    process.terminate();
    process.wrote("another signal stops it").await;
    // Nothing shows when the dispatcher has seen the signal. If that is later, it sends the email.
    tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    lock.commit().await.unwrap();
    assert!(process.ended().await.success());
    let counted: i64 = database.scalar("select sum(recipients)::bigint from provider_daily_count").await;
    assert_eq!(counted, small.inbox().count() as i64);
}
