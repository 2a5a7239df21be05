//! What an operator learns about a mailing in the queue, and how the commands and the console stop it.

use postrider_config::KeyHash;
use postrider_email::delivery::ProviderName;
use postrider_proto::v1::{ProblemSeverity, ProviderMode, SendEmailRequest, Status};
use postrider_shared_health::{Demotion, DemotionReason, DemotionScope};
use postrider_test_support::{
    caller::{email_to, until},
    clock::TestClock,
    problems::{listed, problems},
    program::{postrider, run},
    setup::Setup,
    visitor::Visitor,
};
use time::{Duration, OffsetDateTime};

use super::{System, arguments};

const KEY: &str = "k3y";

fn with_console(setup: Setup) -> Setup {
    setup.set("web.listen", "127.0.0.1:0").set("console.keys", [KeyHash::from_key(KEY.as_bytes()).to_string()])
}

fn about(subject: &str) -> SendEmailRequest {
    let mut request = SendEmailRequest { idempotency_key: String::new(), ..email_to("ada@example.net") };
    request.email.as_mut().unwrap().subject = subject.to_owned();
    request
}

async fn in_80_columns(system: &System, command: &str) -> String {
    let mut program = postrider(arguments(command));
    program.env("POSTRIDER_ADDRESS", system.app.url()).env("COLUMNS", "80");
    let text = run(program).await.out;
    assert!(!text.is_empty() && text.lines().all(|line| line.chars().count() <= 80), "{command}:\n{text}");
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[tokio::test]
async fn emails_in_backoff_do_not_count_as_waiting_for_the_rate_limit() {
    let system = System::start_with(|setup| setup.set("providers.primary.rate_per_second", 0.01)).await;
    system.app.send_all((0..51).map(|index| about(&format!("Reminder {index}")))).await;
    let database = &system.app.database;
    until("the first is sent", || async { database.count("pending").await == 50 }).await;
    database
        .execute(
            "with deferred as (
                update pending
                set status = 'REQUIRED_RESEND', due_at = now() + interval '1 hour', attempts = 1, rounds = 1,
                    last_attempt_at = now(), last_provider = 'primary', last_class = 'DEFERRED'
                where id in (select id from pending where status = 'NOT_YET_SENT' order by id desc limit 20 for update)
                returning id
            )
            insert into tally (day, status, n)
            select day, status, n from deferred cross join tally_change(id, 'NOT_YET_SENT', 'REQUIRED_RESEND')",
        )
        .await;
    let sentence = "30 emails wait for the rate limit of primary (0.01 a second). That takes about 50 min.";
    until("only 30 count", || async { in_80_columns(&system, "postrider lanes").await.contains(sentence) }).await;
    system.app.finish().await;
}

#[tokio::test]
async fn a_long_queue_is_explained_and_its_problem_names_the_limit_and_the_idle_backup() {
    let system = System::start_with(|setup| with_console(setup).set("providers.primary.rate_per_second", 0.01)).await;
    let ids = system.app.send_all((0..31).map(|index| about(&format!("Reminder {index}")))).await;
    until("the first is sent", || async { system.app.database.count("pending").await == 30 }).await;
    let sentence = "30 emails wait for the rate limit of primary (0.01 a second). That takes about 50 min.";
    assert!(in_80_columns(&system, "postrider lanes").await.contains(sentence));
    for command in ["postrider overview", "postrider problems"] {
        assert!(system.run(command).await.expect_success().contains(sentence), "{command}");
    }
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    visitor.get("lanes").await.assert(200, sentence);
    let overview = visitor.get("").await;
    overview.assert(200, sentence);
    assert!(!overview.text().contains("delayed") && problems(&system.app).await.is_empty());

    let problem = system.problem_after(Duration::minutes(6), |problem| problem.code == "LANE_DELAYED").await;
    assert!(problem.detail.contains("They wait for the rate limit of primary (0.01 a second)"), "{problem:#?}");
    assert_eq!(problem.severity(), ProblemSeverity::Warning);
    let advice = "or set `providers.primary.when_busy` to \"next\" so that backup helps";
    assert!(problem.next_step.contains("`providers.primary.rate_per_second`") && problem.next_step.contains(advice));

    // A demoted backup would get none of them.
    let cluster = &system.app.database.store.cluster;
    let backup = ProviderName::new("backup");
    let hour = std::time::Duration::from_hours(1);
    let demotion = Demotion::new(DemotionScope::default(), DemotionReason::Silent, OffsetDateTime::now_utc(), hour);
    cluster.change_demotions(&backup, |stored| *stored = vec![demotion.clone()]).await.unwrap();
    let problem = system.problem_after(Duration::minutes(6), |problem| problem.code == "LANE_DELAYED").await;
    assert!(!problem.next_step.contains("helps"), "{problem:#?}");
    cluster.change_demotions(&backup, |stored| stored.clear()).await.unwrap();

    system.app.set_provider_mode("primary", ProviderMode::Off).await.unwrap();
    system.app.wait_for_all(&ids, Status::SuccessSent).await;
    system.app.finish().await;
}

#[tokio::test]
async fn an_email_says_once_that_its_providers_are_failing() {
    let system = System::start_with(|setup| {
        ["primary", "backup"].iter().fold(with_console(setup).unset("retry.pause"), |setup, name| {
            let breaker = |key: &str| format!("providers.{name}.breaker.{key}");
            setup.set(&breaker("consecutive_failures"), 1).set(&breaker("open_for"), "5m")
        })
    })
    .await;
    let fault =
        "status:mail:451 4.3.0 The mail system is full, and will take no further email until it has been repaired";
    for relay in [&system.primary, &system.backup] {
        relay.set_fault(fault.parse().unwrap()).unwrap();
    }
    let id = system.app.send(about("Invoice")).await;
    system.app.wait(&id, |status| status.waiting_for.contains("primary and backup are failing")).await;
    let shown = in_80_columns(&system, &format!("postrider show {id}")).await;
    let page = Visitor::signed_in(&system.app, KEY).await.get(&format!("message?id={id}")).await.text();
    for text in [&shown, &page] {
        assert_eq!(text.matches("primary and backup are failing").count(), 1, "{text}");
        assert!(!text.to_lowercase().contains("rounds 0") && text.contains("until it has been repaired"), "{text}");
    }
    in_80_columns(&system, "postrider providers test --from shop@example.com --to ops@example.org").await;
    system.app.finish().await;
}

#[tokio::test]
async fn a_mailing_is_canceled_by_its_subject_without_the_invoices() {
    let system = System::start_with(with_console).await;
    system.run("postrider lanes pause default normal default").await.expect_success();
    for subject in ["Payment reminder", "Zahlung ÜBERFÄLLIG"] {
        system.app.send_all((0..9).map(|index| about(&format!("{subject} {index}")))).await;
    }
    let invoices = system.app.send_all([about("Your invoice 1"), about("Your invoice 2")]).await;

    let preview = system.run("postrider cancel --of-client default --dry-run").await;
    assert_eq!(preview.expect_success(), "20 would be canceled\n");
    assert!(preview.err.lines().any(|line| line.starts_with("2 ") && line.contains("Your invoice")), "{preview:#?}");
    assert_eq!(system.run("postrider cancel --subject % --dry-run").await.expect_success(), "0 would be canceled\n");
    assert_eq!(system.run("postrider cancel --subject überfällig").await.expect_success(), "9 were canceled\n");

    let visitor = Visitor::signed_in(&system.app, KEY).await;
    assert!(visitor.get("messages?search=reminder").await.body.contains("messages?subject=reminder"));
    let question = visitor.get("cancel?all=1&subject=payment+Reminder").await;
    question.assert(200, "Cancel 9 messages?");
    question.assert(200, "(numbers vary)");
    assert!(!question.text().contains("invoice"));
    visitor.post("cancel", &question.hidden_fields()).await;

    system.run("postrider lanes resume default normal default").await.expect_success();
    system.app.wait_for_all(&invoices, Status::SuccessSent).await;
    assert_eq!((system.app.database.count("pending").await, system.primary.inbox().count()), (0, 2));
    system.assert_lists("postrider list --subject invoice", &invoices).await;
    let resend = system.run("postrider resend --subject invoice --dry-run").await;
    assert!(resend.expect_success().starts_with("2 would be sent again") && resend.out.contains("Your invoice"));
    system.app.finish().await;
}

#[tokio::test]
async fn a_filtered_list_says_how_far_back_it_goes() {
    let system = System::start_with(|setup| with_console(setup).set("retention.finished", "31days")).await;
    system.app.wait_for(&system.app.send(about("Invoice")).await, Status::SuccessSent).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for address in ["ada@example.net", "bob@example.net"] {
        let list = system.run(&format!("postrider list --recipient {address}")).await;
        assert!(list.err.contains("kept for 31 days"), "{list:#?}");
        for page in ["address?address", "messages?recipient", "messages?search"] {
            visitor.get(&format!("{page}={address}")).await.assert(200, "kept for 31 days");
        }
    }
    for search in ["4711", "receipt"] {
        let note = "are hidden from a search";
        assert!(system.run(&format!("postrider list --search {search}")).await.err.contains(note));
        assert!(visitor.get(&format!("messages?search={search}")).await.text().contains(note));
    }
    assert_eq!(system.run("postrider list").await.err, "");
    system.app.finish().await;
}

#[tokio::test]
async fn a_queue_has_no_forecast_while_the_database_takes_no_writes() {
    // The statements of the start must not time out.
    let clock = TestClock::slow();
    let with_limit = |setup: Setup| setup.set("providers.primary.rate_per_second", 0.01);
    let system = System::start_with(|setup| with_limit(setup).set("database.statement_timeout", "1s")).await;
    system.app.send_all((0..31).map(|index| about(&format!("Reminder {index}")))).await;
    until("the first is sent", || async { system.app.database.count("pending").await == 30 }).await;
    assert!(system.run("postrider problems").await.out.contains("That takes about"));
    drop(clock);

    let mut tx = system.app.database.sql.begin().await.unwrap();
    sqlx::query("lock table message in exclusive mode").execute(&mut *tx).await.unwrap();
    // A failed call makes the process check its database.
    drop(system.app.try_send(about("Refused")).await);
    listed(&system.app, "DATABASE_UNAVAILABLE", |problem| problem.since.is_some()).await;
    let shown = system.run("postrider problems").await.out;
    assert!(shown.contains("sends and accepts no email") && !shown.contains("That takes about"), "{shown}");
    tx.rollback().await.unwrap();
    system.app.set_provider_mode("primary", ProviderMode::Off).await.unwrap();
    system.app.finish().await;
}
