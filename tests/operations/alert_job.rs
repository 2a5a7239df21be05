//! Processes share the sending of notices, and each tells of its database.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use postrider_chain::Chains;
use postrider_config::{Reloadable, Settings};
use postrider_intake::{Intake, IntakeRules};
use postrider_net::MemoryBudget;
use postrider_operations::{alerts::AlertJob, notice::NoticeSender, operator::Operator, status::StatusLookup};
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::Notifier;
use postrider_test_support::{
    app::TestApp, caller::until, chat::Chat, database_relay::DatabaseRelay, postgres::Database, process::Process,
    setup::Setup, statements::StatementCounter, web::WebPort,
};
use secrecy::ExposeSecret as _;

const REFUSED: &str = "EMAILS_REFUSED";

/// Adds a process that reports a problem until [`end_problem`].
pub async fn begin_problem(database: &Database) {
    let sql = r#"insert into dispatcher (id, started_at, seen_at, version, roles, chains, problems)
        values (gen_random_uuid(), now(), now() + interval '1 hour', 'reporter', '{api}', '{}',
            '[{"code": "EMAILS_REFUSED", "severity": "WARNING", "subject": {"client": "shop"},
            "summary": "Emails are refused", "detail": "", "reply": "", "next_step": "Look."}]')"#;
    database.execute(sql).await;
}

async fn end_problem(database: &Database) {
    database.execute("delete from dispatcher where version = 'reporter'").await;
}

async fn ledger_has(database: &Database, path: &str) {
    let from = format!("alert_state where ledger::jsonb @? '{path}'");
    until(path, || async { database.count(&from).await == 1 }).await;
}

#[tokio::test]
async fn one_process_tells_for_all_and_the_next_one_continues() {
    let (chat, database) = (Chat::start().await, Arc::new(Database::new().await));
    let setup = chat.setup().set("alerts.after", "1s");
    let first = TestApp::start_on(database.clone(), &setup).await;
    let second = TestApp::start_on(database.clone(), &setup).await;
    begin_problem(&database).await;
    chat.expect(REFUSED, &["BEGUN"]).await;
    ledger_has(&database, r#"$.open."EMAILS_REFUSED client=shop".told.webhook"#).await;
    tokio::join!(first.finish(), second.finish());

    let saved: String = database.scalar("select ledger from alert_state").await;
    let third = TestApp::start_on(database.clone(), &setup).await;
    until("it looks", || async { database.scalar::<String>("select ledger from alert_state").await != saved }).await;
    end_problem(&database).await;
    chat.expect(REFUSED, &["BEGUN", "ENDED"]).await;
    third.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_end_of_a_problem_has_the_words_of_its_notice_after_a_restart() {
    let (chat, database) = (Chat::start().await, Database::new().await);
    let setup = chat.setup().set("alerts.after", "1s");
    let first = Process::start(&database, &setup).await;
    begin_problem(&database).await;
    ledger_has(&database, r#"$.open."EMAILS_REFUSED client=shop".told.webhook"#).await;
    first.finish().await;

    let change = "update dispatcher set problems = replace(problems::text, 'are refused', 'are being tested')::jsonb
        where version = 'reporter'";
    database.execute(change).await;
    let second = Process::start(&database, &setup).await;
    ledger_has(&database, r#"$.open.*.description ? (@.summary == "Emails are being tested")"#).await;
    end_problem(&database).await;
    chat.expect(REFUSED, &["BEGUN", "ENDED"]).await;
    second.finish().await;
    let mut summaries = chat.state.summaries.lock().clone();
    summaries.retain(|summary| summary.starts_with("Emails are"));
    assert_eq!(summaries, ["Emails are refused"; 2]);
}

#[tokio::test]
#[ignore = "slow"]
async fn a_refused_notice_is_retried_with_what_is_true_by_then() {
    let chat = Chat::start().await;
    chat.state.refuses.store(true, Ordering::SeqCst);
    let app = TestApp::start(&chat.setup().set("alerts.after", "1s")).await;
    begin_problem(&app.database).await;
    until("it is retried", || async { chat.states(REFUSED, false).len() >= 2 }).await;
    end_problem(&app.database).await;
    until("the end is refused", || async { chat.states(REFUSED, false).contains(&"ENDED".to_owned()) }).await;
    chat.state.refuses.store(false, Ordering::SeqCst);
    chat.expect(REFUSED, &["ENDED"]).await;
    app.finish().await;
}

/// Starts a process whose database is down, and checks that it listens only for probes while it waits.
async fn start_waiting(url: &str, setup: &Setup, arguments: &[&str]) -> Process {
    let process = Process::spawn(url, &setup.clone().submission().set("web.listen", "127.0.0.1:0"), arguments);
    process.wrote("the start waits until the database is available").await;
    assert_eq!(process.tcp_sockets().into_values().filter(|port| *port == 0).count(), 1, "{arguments:?}");
    let web = WebPort::of(&process).await;
    for (path, expected) in [("/livez", 200), ("/readyz", 503), ("/problems", 503)] {
        assert_eq!(web.get(path).await.0, expected, "{arguments:?} {path}");
    }
    process
}

#[tokio::test]
#[ignore = "slow"]
#[cfg(target_os = "linux")]
async fn a_process_that_starts_without_its_database_tells_of_that_and_of_the_end() {
    let database = Database::new().await;
    for arguments in [&["serve", "--migrate"][..], &["serve"]] {
        let (chat, mut relay) = (Chat::start().await, DatabaseRelay::before(&database).await);
        let url = relay.url().expose_secret().to_owned();
        relay.close();
        // A signal ends the wait.
        start_waiting(&url, &chat.setup().set("alerts.after", "1h"), arguments).await.finish().await;

        let process = start_waiting(&url, &chat.setup().set("alerts.after", "1s"), arguments).await;
        chat.expect("DATABASE_UNAVAILABLE", &["BEGUN"]).await;
        relay.open();
        let process = process.serving().await;
        chat.expect("DATABASE_UNAVAILABLE", &["BEGUN", "ENDED"]).await;
        let web = WebPort::of(&process).await;
        until("it is ready", || async { web.get("/readyz").await.0 == 200 }).await;
        process.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn the_end_of_a_database_outage_is_told_across_a_restart() {
    let (chat, database) = (Chat::start().await, Database::new().await);
    let (mut relay, setup) = (DatabaseRelay::before(&database).await, chat.setup().set("alerts.after", "1s"));
    let process = Process::start_at(relay.url().expose_secret(), &setup).await;
    ledger_has(&database, "$.is_in_use ? (@ == true)").await;
    relay.close();
    chat.expect("DATABASE_UNAVAILABLE", &["BEGUN"]).await;
    process.kill().await;

    // The first start follows the outage. The second follows an orderly stop.
    for _ in 0..2 {
        database.execute("update alert_state set lease_until = now() - interval '1 hour'").await;
        let process = Process::start(&database, &setup).await;
        until("it polls", || async { database.count("alert_state where lease_until > now()").await == 1 }).await;
        chat.expect("DATABASE_UNAVAILABLE", &["BEGUN", "ENDED"]).await;
        process.finish().await;
    }
    chat.expect("DATABASE_UNAVAILABLE", &["BEGUN", "ENDED"]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_process_tells_of_no_interruption_in_its_own_lifetime() {
    let (chat, database) = (Chat::start().await, Database::new().await);
    let holder = Process::start(&database, &chat.setup().set("alerts.after", "1s")).await;
    ledger_has(&database, "$.is_in_use ? (@ == true)").await;
    let other = Process::start(&database, &chat.plain_setup().set("alerts.after", "1s").toml("#webhook")).await;
    holder.kill().await;
    database.execute("update alert_state set lease_until = now()").await;
    let is_long_ago = "alert_state where lease_until < now() - interval '3 seconds'";
    until("the lease has long expired", || async { database.count(is_long_ago).await == 1 }).await;

    begin_problem(&database).await;
    other.reload("#webhook", &format!("alerts.webhook_url = \"{}/hook\"", chat.base));
    chat.expect(REFUSED, &["BEGUN"]).await;
    chat.expect("DATABASE_UNAVAILABLE", &[]).await;
    other.finish().await;
}

#[tokio::test]
async fn a_reload_turns_alerts_on_and_until_then_nothing_is_written() {
    let (chat, database) = (Chat::start().await, Database::new().await);
    begin_problem(&database).await;
    let process = Process::start(&database, &chat.plain_setup().set("alerts.after", "1s").toml("#webhook")).await;
    assert_eq!(database.count("alert_state").await, 0);
    process.reload("#webhook", &format!("alerts.webhook_url = \"{}/hook\"", chat.base));
    chat.expect(REFUSED, &["BEGUN"]).await;
    process.finish().await;
}

fn job(settings: &Settings, database: &Database) -> AlertJob {
    let (store, current) = (database.store.clone(), Reloadable::new(settings.clone()));
    let notifier = Notifier::new(store.database.clock().clone());
    let statuses = StatusLookup::new(store.outbox.clone(), ProviderRegistry::default(), &settings.retention);
    let rules = Reloadable::new(IntakeRules::new(settings, Chains::new()));
    let intake = Intake::new(settings, store.outbox.clone(), rules, None, notifier.clone());
    let memory = MemoryBudget::new(settings.budgets());
    let operator = Operator::new(&current, store, statuses, intake, Default::default(), notifier, memory);
    AlertJob::new(current, operator, NoticeSender::without_database(settings))
}

#[tokio::test]
#[ignore = "slow"]
async fn a_process_that_cannot_use_the_record_of_notices_tells_of_that() {
    let chat = Chat::start().await;
    let app = TestApp::start(&chat.setup().set("alerts.after", "1s")).await;
    app.database.execute("alter table alert_state rename to hidden").await;
    chat.expect("LIST_INCOMPLETE", &["BEGUN"]).await;
    app.database.execute("alter table hidden rename to alert_state").await;
    chat.expect("LIST_INCOMPLETE", &["BEGUN", "ENDED"]).await;
    app.finish().await;
}

#[tokio::test]
async fn the_log_has_the_error_of_a_list_that_cannot_be_read() {
    let (chat, database) = (Chat::start().await, Database::new().await);
    let process = Process::start(&database, &chat.setup().set("alerts.after", "1s")).await;
    database.execute("alter table ended_demotion rename to hidden").await;
    chat.expect("LIST_INCOMPLETE", &["BEGUN"]).await;
    let message = "the list of problems could not be read";
    let line = process.wrote(message).await;
    assert!(line.contains("ended_demotion"), "{line}");
    assert_eq!(process.log().matches(message).count(), 1);
    process.finish().await;
}

#[tokio::test]
async fn a_list_that_cannot_be_read_is_a_fault_of_the_job_until_it_can() {
    let (chat, database) = (Chat::start().await, Database::new().await);
    let mut job = job(&chat.setup().settings(&database), &database);
    for (rename, expected) in [("roles to hidden", Some("DATABASE_UNAVAILABLE")), ("hidden to roles", None)] {
        database.execute(&format!("alter table dispatcher rename column {rename}")).await;
        job.poll().await;
        assert_eq!(job.fault().borrow().as_ref().map(|problem| problem.code.as_str()), expected);
    }
}

#[tokio::test]
async fn a_poll_makes_few_statements_and_only_one_in_other_processes() {
    let (chat, database) = (Chat::start().await, Database::new().await);
    let settings = chat.setup().settings(&database);
    let (mut holder, mut other) = (job(&settings, &database), job(&settings, &database));
    let counter = StatementCounter::start();
    let interval = holder.poll().await;
    let of_holder = counter.take();
    assert_eq!(other.poll().await, interval);
    let of_others = counter.take();
    eprintln!("{of_holder} and {of_others} statements in {interval:?}");
    assert_eq!((interval, of_others), (Duration::from_secs(15), 1));
    assert!((5..30).contains(&(of_holder + of_others)), "{of_holder}");
}
