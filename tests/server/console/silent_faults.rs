//! Problems during which no email fails: complaints, refused events, missing roles, failing cleanups, and the emails
//! of ended demotions.

use postrider_devtools::sandbox::events::random_secret;
use postrider_email::delivery::ProviderName;
use postrider_proto::v1::{Problem, ProblemSeverity};
use postrider_shared_health::{Demotion, DemotionReason, DemotionScope};
use postrider_store::Member;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    json_caller::client_builder,
    postgres::Database,
    problems::{listed, not_listed, problems},
    program::{postrider, run},
    setup::Setup,
};
use serde_json::json;
use time::OffsetDateTime;

use super::System;

/// Runs the command that a problem suggests, and returns its output.
async fn follow_advice(app: &TestApp, problem: &Problem) -> String {
    let line = problem.next_step.split('`').find_map(|part| part.strip_prefix("postrider ")).unwrap();
    let mut command = postrider(line.split(' '));
    command.env("POSTRIDER_ADDRESS", app.url());
    run(command).await.expect_success().to_owned()
}

/// Posts an event to the endpoint of the first provider without a signature.
async fn post_without_signature(system: &System, id: &str) {
    let url = format!("http://{}/events/primary", system.app.events_address());
    let body = json!({"events": [{"type": "delivered", "message_id": id}]});
    let response = client_builder().build().unwrap().post(url).json(&body).send().await.unwrap();
    assert_eq!(response.status(), 401);
}

/// Posts as a provider whose signature is not accepted, and waits until the refusal is stored.
async fn refuse_post_of_provider(system: &System, id: &str) {
    post_without_signature(system, id).await;
    let refused = "provider_traffic where post_refused_at is not null";
    until(refused, || async { system.count(refused).await == 1 }).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn complaints_are_a_problem_from_five_recipients_and_one_in_a_thousand() {
    let system = System::start_with_events().await;
    let (app, database) = (&system.app, &system.app.database);
    let content = system.reported("ada@example.net", "Invoice").await;
    for number in 1..5 {
        system.reported(&format!("complaint+{number}@example.net"), "Offer").await;
    }
    for client in ["one", "two"] {
        app.send_as(client, email_to("complaint+1@example.net")).await;
    }
    until("they have complained", || async { system.count("suppression").await == 6 }).await;
    not_listed(app, "MANY_COMPLAINTS").await;

    let unwanted = system.reported("complaint+5@example.net", "Offer").await;
    let problem = listed(app, "MANY_COMPLAINTS", |problem| problem.detail.contains("That is 63 %")).await;
    assert_eq!((problem.severity(), problem.subject["provider"].as_str()), (ProblemSeverity::Warning, "primary"));
    assert!(problem.detail.ends_with("Client shop has the most complaints."), "{problem:#?}");
    let shown = follow_advice(app, &problem).await;
    assert!(shown.contains(&unwanted) && !shown.contains(&content), "{shown}");

    let mailing = "insert into statistics_delivery
        values (floor(extract(epoch from now()) / 3600) * 60 - 3 * 24 * 60, 'primary', 5001, 0, 0, 0)";
    database.execute(mailing).await;
    not_listed(app, "MANY_COMPLAINTS").await;
    database.execute("update statistics_delivery set sent = 5000 where sent = 5001").await;
    listed(app, "MANY_COMPLAINTS", |problem| problem.detail.contains("That is 0.1 %")).await;
    database.execute("update suppression set created_at = now() - interval '25 hours'").await;
    not_listed(app, "MANY_COMPLAINTS").await;
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn refused_posts_are_a_problem_only_while_the_events_of_the_provider_have_stopped() {
    let system = System::start_with_events().await;
    let app = &system.app;
    let reported = system.reported("ada@example.net", "Invoice").await;
    // Its recipient knows its ID.
    post_without_signature(&system, &reported).await;
    system.reported("bob@example.net", "Invoice").await;
    let stored = "statistics_delivery having sum(sent) = 2 and sum(delivered) = 2";
    until(stored, || async { system.count(&format!("(select from {stored}) as written")).await == 1 }).await;
    assert_eq!(system.count("provider_traffic where post_refused_at is not null").await, 0);
    not_listed(app, "EVENTS_REFUSED").await;

    // How many minutes ago the provider took its last email, its last event arrived, and a post was refused.
    for (email, event, refusal, is_problem) in
        [(1, 2, 0, false), (1_600, 1_500, 0, false), (1, 1_500, 61, false), (1, 1_500, 59, true)]
    {
        let ago = |minutes: u32| format!("now() - interval '{minutes} minutes'");
        let [email, event, refusal] = [email, event, refusal].map(ago);
        let times = format!("accepted_at = {email}, last_event_at = {event}, post_refused_at = {refusal}");
        app.database.execute(&format!("update provider_traffic set {times} where provider = 'primary'")).await;
        assert_eq!(problems(app).await.iter().any(|problem| problem.code == "EVENTS_REFUSED"), is_problem, "{times}");
    }
    system.reported("eve@example.net", "Invoice").await;
    not_listed(app, "EVENTS_REFUSED").await;
    system.app.finish().await;
}

/// A system whose first provider has settings for events, and reports nothing.
async fn without_reports() -> System {
    let secret = random_secret();
    let change = |setup: Setup| {
        setup.set("events.listen", "127.0.0.1:0").set("providers.primary.events.secret", secret.as_str())
    };
    System::start_on(Database::new().await, change).await
}

#[tokio::test]
async fn a_webhook_that_has_never_worked_is_a_warning_with_its_emails() {
    let system = without_reports().await;
    let id = system.sent(email_to("ada@example.net")).await;
    refuse_post_of_provider(&system, &id).await;
    let problem = listed(&system.app, "EVENTS_REFUSED", |_| true).await;
    assert_eq!((problem.severity(), problem.subject["provider"].as_str()), (ProblemSeverity::Warning, "primary"));
    assert!(follow_advice(&system.app, &problem).await.contains(&id));
    system.app.finish().await;
}

#[tokio::test]
async fn a_refused_post_may_name_its_email_by_the_id_that_the_provider_gave() {
    let system = without_reports().await;
    system.sent(email_to("ada@example.net")).await;
    let id = "0123456789abcdef0123";
    system
        .app
        .database
        .execute(&format!("update event set provider_message_id = '{id}' where class = 'ACCEPTED'"))
        .await;
    refuse_post_of_provider(&system, id).await;
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_emails_of_every_ended_demotion_are_listed_and_may_have_arrived_if_posts_were_refused() {
    let system = without_reports().await;
    let (cluster, primary) = (&system.app.database.store.cluster, ProviderName::new("primary"));
    let since = OffsetDateTime::now_utc() - time::Duration::MINUTE;
    for number in 0..8 {
        let domain = format!("company-{number}.example");
        system.sent(email_to(&format!("ada@{domain}"))).await;
        let scope = DemotionScope { recipient_domain: Some(domain), sender_domain: None };
        let started = Demotion::new(scope, DemotionReason::Silent, since, std::time::Duration::from_hours(1));
        let demotion = Demotion { since, is_confirmed: true, ..started };
        cluster.change_demotions(&primary, |stored| *stored = vec![demotion.clone()]).await.unwrap();
        cluster.change_demotions(&primary, |stored| stored.clear()).await.unwrap();
    }
    let count = async |text: &str| {
        let all = problems(&system.app).await;
        let has_text = |problem: &&Problem| problem.summary.contains(text) || problem.detail.contains(text);
        all.iter().filter(|problem| problem.code == "EMAILS_NOT_DELIVERED").filter(has_text).count()
    };
    until("all are listed", || async { count("were not reported as delivered").await == 8 }).await;
    assert_eq!(count("may have arrived").await, 0);
    let id = system.app.database.scalar::<String>("select min(id::text) from message").await;
    refuse_post_of_provider(&system, &id).await;
    assert_eq!((count("may have arrived").await, count("were not delivered").await), (8, 0));
    system.app.finish().await;
}

#[tokio::test]
async fn the_role_maintain_is_missing_after_a_minute_until_a_process_has_it() {
    let setup = Setup::new().set("process.roles", ["api"]);
    let app = TestApp::start(&setup).await;
    app.database.execute("update dispatcher set started_at = now() + interval '1 hour'").await;
    not_listed(&app, "ROLE_MISSING").await;
    app.database.execute("update dispatcher set started_at = now() - interval '1 minute'").await;
    let problem = listed(&app, "ROLE_MISSING", |problem| problem.subject["name"] == "maintain").await;
    assert_eq!(problem.severity(), ProblemSeverity::Warning);
    assert!(problem.next_step.contains("`postrider serve --roles maintain`"), "{problem:#?}");
    let maintainer = TestApp::start_on(app.database.clone(), &setup.set("process.roles", ["maintain"])).await;
    not_listed(&app, "ROLE_MISSING").await;
    maintainer.finish().await;
    app.database.execute("update dispatcher set seen_at = now() - interval '90 s' where roles = '{maintain}'").await;
    listed(&app, "ROLE_MISSING", |_| true).await;
    app.finish().await;
}

#[tokio::test]
async fn the_role_api_is_missing_for_a_day_after_its_last_process_has_stopped() {
    let database = Database::new().await;
    let cluster = &database.store.cluster;
    let operator = super::problem_list::operator(database.store.clone(), Default::default());
    let member = |roles: &str| Member::new(&roles.parse().unwrap(), []);
    let (worker, old, replacement) = (member("dispatch,maintain"), member("api"), member("api"));
    let list = async || {
        cluster.heartbeat(&worker).await.unwrap();
        operator.problems().await.iter().map(|problem| format!("{problem:?}")).collect::<Vec<_>>()
    };
    let missing = ["CRITICAL ROLE_MISSING name=api: No process with the role api is running"];
    assert_eq!(list().await, [""; 0], "there never was one");

    cluster.heartbeat(&old).await.unwrap();
    cluster.heartbeat(&replacement).await.unwrap();
    cluster.leave(&old).await.unwrap();
    assert_eq!(list().await, [""; 0], "a rolling restart");
    cluster.leave(&replacement).await.unwrap();
    assert_eq!(list().await, missing);
    database.execute("update dispatcher set seen_at = now() - interval '23 hours' where roles = '{api}'").await;
    assert_eq!(list().await, missing);
    database.execute("update dispatcher set seen_at = now() - interval '25 hours' where roles = '{api}'").await;
    assert_eq!(list().await, [""; 0]);
}

#[tokio::test]
async fn a_cleanup_that_keeps_failing_is_listed_by_every_process_until_it_works() {
    let setup = Setup::new().set("retention.interval", "100ms");
    let app = TestApp::start(&setup.clone().set("process.roles", ["api"])).await;
    let maintainer = TestApp::start_on(app.database.clone(), &setup.set("process.roles", ["maintain"])).await;
    let refuse = "
        create function refuse() returns trigger language plpgsql as $$ begin raise 'no deletes'; end $$;
        create trigger refuse before delete on ended_demotion execute function refuse()";
    app.database.execute(refuse).await;
    let problem = listed(&app, "RETENTION_FAILING", |problem| problem.detail.contains("remove old demotions")).await;
    assert_eq!(problem.severity(), ProblemSeverity::Warning);
    assert!(problem.detail.contains("no deletes"), "{problem:#?}");
    app.database.execute("drop trigger refuse on ended_demotion").await;
    not_listed(&app, "RETENTION_FAILING").await;
    maintainer.finish().await;
    app.finish().await;
}
