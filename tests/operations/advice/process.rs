//! Problems of the database, the stores and the settings.

use postrider_proto::v1::ProblemSeverity;
use postrider_test_support::{
    caller::{email_to, until},
    clock::TestClock,
    faulty_store::FaultyStore,
    http_peer::{Behaviour, HttpPeer, response},
    intake_source::{ORDER, ORDERS},
    postgres::Database,
    problems::{commands, listed, not_listed},
    process::Process,
    program::{postrider, run},
    setup::Setup,
};
use secrecy::ExposeSecret;
use sqlx::{AssertSqlSafe, Row};

use super::{System, arguments};

/// A process that repairs nothing by itself.
fn only_api(setup: Setup) -> Setup {
    setup.set("process.roles", vec!["api"]).set("retention.interval", "200ms")
}

pub async fn the_session_that_stops_writes_is_shown(code: &str) {
    assert_lock_is_shown(code, "lock table message in exclusive mode").await;
}

pub async fn the_session_that_stops_the_list_is_shown(code: &str) {
    assert_lock_is_shown(code, "lock table dispatcher").await;
}

async fn assert_lock_is_shown(code: &str, lock: &'static str) {
    // The statements of the start must not time out.
    let clock = TestClock::slow();
    let system = System::start_with(|setup| only_api(setup).set("database.statement_timeout", "1s")).await;
    drop(clock);
    let sql = &system.app.database.sql;
    let mut tx = sql.begin().await.unwrap();
    sqlx::query(lock).execute(&mut *tx).await.unwrap();
    // A failed call makes the process check its database.
    drop(system.app.try_send(email_to("ada@example.net")).await);
    let problem = listed(&system.app, code, |problem| problem.summary.contains("is locked")).await;
    let [query] = commands(&problem);
    let sessions = sqlx::query(AssertSqlSafe(query)).fetch_all(sql).await.unwrap();
    assert!(sessions.iter().any(|session| session.get::<&str, _>("query") == lock));
    tx.rollback().await.unwrap();
    not_listed(&system.app, code).await;
    system.app.finish().await;
}

pub async fn the_tables_for_today_and_the_coming_days_are_created(today: &str, coming: &str) {
    let system = System::start_with(only_api).await;
    let database = &system.app.database;
    for (code, days_ahead) in [(today, 0), (coming, 2)] {
        let day = format!("select to_char((now() at time zone 'UTC')::date + {days_ahead}, 'YYYYMMDD')");
        let day: String = database.scalar(&day).await;
        database.execute(&format!("drop table if exists message_{day}, event_{day}")).await;
        let [migrate] = system.advice(code).await;
        system.run(&migrate).await.expect_success();
        not_listed(&system.app, code).await;
        system.app.send(email_to(&format!("ada-{days_ahead}@example.net"))).await;
    }
    system.app.finish().await;
}

pub async fn the_fault_of_the_content_store_is_shown(code: &str) {
    let store = FaultyStore::start().await;
    store.state().is_down = true;
    let system = System::start_with(|setup| store.add_to(only_api(setup))).await;
    let [check] = system.advice(code).await;
    let checked = system.run(&check).await;
    assert!(checked.code == 1 && checked.err.contains("content"), "{checked:#?}");
    store.state().is_down = false;
    system.run(&check).await.expect_success();
    system.app.finish().await;
}

/// `sql_intake::slot` has the command for a slot that is lost.
pub async fn a_source_is_installed(code: &str) {
    let reading = |setup| only_api(setup).set("intake.shop.reader", "table").set("intake.shop.check_interval", "100ms");
    let system = System::start_with(reading).await;
    let [install] = system.advice(code).await;
    system.run(&install).await.expect_success();
    not_listed(&system.app, code).await;
    system.app.finish().await;
}

pub async fn a_process_with_the_missing_role_is_started(code: &str) {
    let system = System::start_with(only_api).await;
    let database = &system.app.database;
    database.execute("update dispatcher set started_at = now() - interval '1 hour'").await;
    let [serve] = system.advice(code).await;
    let started = Process::spawn(database.url.expose_secret(), &system.setup, &Vec::from_iter(arguments(&serve)));
    not_listed(&system.app, code).await;
    started.kill().await;
    system.app.finish().await;
}

pub async fn the_wrong_setting_is_shown(code: &str) {
    let database = Database::new().await;
    let process = Process::start(&database, &only_api(Setup::new().http("nobody", "http://127.0.0.1:1/"))).await;
    process.reload("retry.pause = \"50ms\"", "retry.pause = \"soon\"");
    let [check] = commands(&listed(&process, code, |_| true).await);
    let mut command = postrider(arguments(&check));
    command.current_dir(process.settings_file().parent().unwrap());
    let checked = run(command).await;
    assert!(checked.code == 2 && checked.err.contains("retry.pause"), "{checked:#?}");
    process.kill().await;
}

pub async fn an_added_source_is_read_after_a_restart(code: &str) {
    let database = Database::new().await;
    let before = only_api(Setup::new().http("nobody", "http://127.0.0.1:1/"));
    let after = before.clone().set("intake.shop.reader", "table");
    let process = Process::start(&database, &before).await;
    let reload = |setup: &Setup| {
        setup.write(database.url.expose_secret(), &process.settings_file());
        process.hang_up();
    };
    let run_beside = |command: &str| {
        let mut command = postrider(arguments(command));
        command.current_dir(process.settings_file().parent().unwrap());
        run(command)
    };

    reload(&after);
    let problem = listed(&process, code, |_| true).await;
    assert_eq!(problem.severity(), ProblemSeverity::Warning);
    assert_eq!(problem.summary, "A restart is needed to apply intake.shop");
    assert!(problem.detail.contains("by SQL"), "{problem:#?}");
    let installed = run_beside("postrider intake install shop").await;
    assert!(installed.code == 0 && installed.err.contains("restart"), "{installed:#?}");
    database.execute(&format!("{ORDERS}; {ORDER}")).await;
    let [check] = commands(&problem);
    run_beside(&check).await.expect_success();

    // Taking the change back ends the problem too.
    reload(&before);
    not_listed(&process, code).await;
    reload(&after.clone().set("retry.max_rounds", 3));
    listed(&process, code, |problem| problem.summary.ends_with("intake.shop, retry.max_rounds")).await;
    assert_eq!(database.count("message").await, 0);

    process.finish().await;
    let process = Process::start(&database, &after).await;
    not_listed(&process, code).await;
    until("the request is read", || async { database.count("message").await == 1 }).await;
    process.kill().await;
}

pub async fn the_refusal_of_a_notice_is_shown(code: &str) {
    let chat = HttpPeer::start(&[Behaviour::Answer(response(404, "", ""))]).await;
    let system =
        System::start_with(|setup| setup.set("alerts.webhook_url", chat.url()).set("alerts.after", "1s")).await;
    system.run("postrider lanes pause default normal shop").await.expect_success();
    let [test] = system.advice(code).await;
    let tested = system.run(&test).await;
    assert!(tested.code == 1 && tested.out.contains("404"), "{tested:#?}");
    system.app.finish().await;
}
