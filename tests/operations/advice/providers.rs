//! Problems of providers and chains.

use postrider_email::delivery::{EventCause, ProviderName};
use postrider_proto::v1::{Problem, ProviderMode, Status};
use postrider_shared_health::{Demotion, DemotionReason, DemotionScope};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, history, until},
    http_peer::{Behaviour, HttpPeer, response},
    problems::{commands, listed, not_listed, problems},
    setup::Setup,
    slow_provider::{Protocol, SlowProvider},
};
use time::{Duration, OffsetDateTime};

use super::{System, set_fault};

/// A fault that sends emails on to the next provider.
const OUTAGE: &str = "status:mail:451 4.3.0 mail system full";

pub async fn the_stopped_providers_are_shown(of_backup: &str, of_both: &str) {
    let system = System::start().await;
    let mut names = Vec::new();
    for (name, code) in [("backup", of_backup), ("primary", of_both)] {
        system.app.set_provider_mode(name, ProviderMode::Off).await.unwrap();
        names.push(name);
        let [show] = system.advice(code).await;
        let shown = system.run(&show).await;
        let off = shown.expect_success().lines().filter(|row| row.contains("  off  "));
        let mut off = Vec::from_iter(off.filter_map(|row| row.split(' ').next()));
        off.sort_unstable();
        assert_eq!(off, names, "{shown:#?}");
    }
    system.app.finish().await;
}

pub async fn the_provider_at_which_emails_hang_is_shown(code: &str) {
    let slow = SlowProvider::start(Protocol::Smtp).await;
    slow.hold_answers();
    let hanging = |setup: Setup| setup.set("providers.primary.port", slow.address.port()).set("dispatch.lease", "5m");
    let system = System::start_with(hanging).await;
    system.app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    let ids = system.send("hanging", 2, Status::InProcess).await;
    until("both hang", || async { slow.arrivals().len() == 2 }).await;
    let is_stall = |problem: &Problem| problem.code == code && problem.summary.contains("hang");
    let [show] = commands(&system.problem_after(Duration::seconds(31), is_stall).await);
    let shown = system.run(&show).await;
    assert!(shown.out.contains("the answer of provider primary"), "{shown:#?}");
    let all = problems(&system.app).await;
    let suggests_draining = all.iter().any(|problem| problem.next_step.contains("drain"));
    assert!(all.iter().all(|problem| !problem.next_step.contains("turn it off")), "{all:#?}");
    assert!(!(all.iter().any(is_stall) && suggests_draining), "{all:#?}");

    // Beside a backup that works, the relay is only slow.
    system.app.set_provider_mode("backup", ProviderMode::On).await.unwrap();
    system.problem_after(Duration::seconds(31), |problem| problem.next_step.contains("set primary drain")).await;
    let all = problems(&system.app).await;
    assert!(!all.iter().any(is_stall), "{all:#?}");
    slow.release_answers();
    system.app.wait_for_all(&ids, Status::SuccessSent).await;
    system.app.finish().await;
}

pub async fn emails_that_all_providers_reject_are_listed(code: &str) {
    let system = System::start().await;
    let (app, database) = (&system.app, &system.app.database);
    let is_listed = async || problems(app).await.iter().any(|problem| problem.code == code);
    set_fault(&system.primary, "status:dot:552 5.3.4 too big");
    set_fault(&system.backup, "status:dot:552 5.3.4 too big");
    let ids = system.send("rejected", 10, Status::FailedNotRetryable).await;
    database.execute("update pending set failed_at = now()").await;
    assert!(!is_listed().await, "one bad batch is no outage");
    let spread = format!("update pending set failed_at = now() - interval '30 seconds' where id = '{}'", ids[0]);
    database.execute(&spread).await;
    let [list] = system.advice(code).await;
    system.assert_lists(&list, &ids).await;
    let shown = system.run("postrider problems").await.out;
    assert!(shown.starts_with("No email is going out.") && !shown.contains("WARNING"), "{shown}");

    // Once a good email is among them, further bad ones are no outage.
    set_fault(&system.backup, "none");
    system.send("good", 1, Status::SuccessSent).await;
    not_listed(app, code).await;
    set_fault(&system.backup, "status:dot:552 5.3.4 too big");
    system.send("bad", 10, Status::FailedNotRetryable).await;
    assert!(!is_listed().await);

    // Unless that goes on for minutes.
    let minutes = "update provider_traffic set accepted_at = now() - interval '10 minutes';
        update pending set failed_at = now() - interval '1 day' where id = (select id from pending order by id limit 1);
        insert into statistics_provider
        select 1, floor(extract(epoch from now()) / 60) - ago, 'backup', 0, 2, array[2::bigint]
        from generate_series(4, 8) as ago";
    for statement in minutes.split(';') {
        database.execute(statement).await;
    }
    listed(app, code, |_| true).await;
    system.app.finish().await;
}

pub async fn a_provider_is_turned_on(code: &str) {
    let system = System::start().await;
    system.app.set_provider_mode("primary", ProviderMode::Drain).await.unwrap();
    let [turn_on] = system.advice(code).await;
    system.run(&turn_on).await.expect_success();
    not_listed(&system.app, code).await;
    system.app.finish().await;
}

pub async fn a_failing_provider_is_tested_and_put_back(code: &str) {
    let system = System::start_with(|setup| setup.set("providers.primary.breaker.consecutive_failures", 2)).await;
    set_fault(&system.primary, "status:banner:421 4.3.2 down for repairs");
    system.send("failed-over", 3, Status::SuccessSent).await;
    let [test] = system.advice(code).await;
    let put_back = "postrider providers set primary on";
    let tested = system.run(&test).await;
    assert!(tested.code == 1 && tested.out.contains("down for repairs"), "{tested:#?}");
    // Turning it on is no proof that it works.
    system.run(put_back).await.expect_success();
    assert!(problems(&system.app).await.iter().any(|problem| problem.code == code));
    set_fault(&system.primary, "none");
    system.run(&test).await.expect_success();
    system.run(put_back).await.expect_success();
    not_listed(&system.app, code).await;
    system.app.finish().await;
}

pub async fn a_refusal_that_no_check_sees_is_tested_with_an_email(code: &str) {
    let system = System::start().await;
    set_fault(&system.primary, "status:mail:550 5.7.1 Sender address is not verified");
    system.send("failed-over", 1, Status::SuccessSent).await;
    let problem = listed(&system.app, code, |problem| problem.summary.contains("refuses a sender address")).await;
    let table = system.run("postrider providers").await;
    let row = table.expect_success().lines().find(|line| line.starts_with("primary ")).unwrap();
    assert!(row.contains("refusing a sender"), "{row}");
    let [test, end_warning] = commands(&problem);
    let checked = system.run("postrider providers test primary").await;
    assert!(checked.expect_success().contains("inconclusive  not sent; it has failed with an email"), "{checked:#?}");
    let tested = system.run(&test).await;
    assert!(tested.code == 1 && tested.out.contains("is not verified"), "{tested:#?}");
    set_fault(&system.primary, "none");
    system.run(&test).await.expect_success();
    system.run(&end_warning).await.expect_success();
    not_listed(&system.app, code).await;
    system.app.finish().await;
}

pub async fn an_account_that_awaits_approval_is_tested_with_an_email(code: &str) {
    let replies = include_str!("../../provider/http_api/real_replies/postmark.json");
    let replies: Vec<serde_json::Value> = serde_json::from_str(replies).unwrap();
    let body = replies.iter().filter_map(|reply| reply["body"].as_str()).find(|body| body.contains("pending approval"));
    let api = HttpPeer::start(&[Behaviour::Answer(response(422, "Connection: close\r\n", body.unwrap()))]).await;
    let settings = |setup: Setup| setup.api("main", "postmark", &api.base()).set("chains.default", ["main", "backup"]);
    let system = System::start_with(settings).await;
    system.send("failed-over", 1, Status::SuccessSent).await;
    let problem = listed(&system.app, code, |problem| problem.summary.contains("does not let our account send")).await;
    assert!(problem.next_step.contains("a recipient outside your domain"), "{problem:#?}");
    let [test] = commands(&problem);
    let tested = system.run(&test).await;
    assert!(tested.code == 1 && tested.out.contains("pending approval"), "{tested:#?}");
    system.app.finish().await;
}

pub async fn draining_moves_emails_to_a_faster_provider(code: &str) {
    let system = System::start().await;
    // Ten attempts of about 17 s, two minutes ago.
    let make_slow = async |provider: &str| {
        let insert = format!(
            "insert into statistics_provider
            select 1, floor(extract(epoch from now()) / 60) - 2, '{provider}', 10, 0,
                array_fill(0::bigint, array[69]) || 10::bigint"
        );
        system.app.database.execute(&insert).await;
    };
    make_slow("primary").await;
    let [drain] = system.advice(code).await;

    // Without a faster provider, draining would stop or delay the emails.
    system.app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    let [] = system.advice(code).await;
    system.app.set_provider_mode("backup", ProviderMode::On).await.unwrap();
    make_slow("backup").await;
    let slow = Vec::from_iter(problems(&system.app).await.into_iter().filter(|problem| problem.code == code));
    assert!(slow.len() == 2 && slow.iter().all(|problem| !problem.next_step.contains("drain")), "{slow:#?}");

    system.run(&drain).await.expect_success();
    until("it is draining", || async { system.app.mode_is("primary", "drain") }).await;
    until("the backup is on", || async { system.app.mode_is("backup", "on") }).await;
    let ids = system.send("moved", 1, Status::SuccessSent).await;
    assert!(history(&system.app.status(&ids[0]).await).contains(&"1 ATTEMPT backup ACCEPTED".to_owned()));
    system.app.finish().await;
}

pub async fn a_slow_backup_is_not_blamed_on_the_first_provider(code: &str) {
    let slow = SlowProvider::start(Protocol::Smtp).await;
    slow.hold_answers();
    let system = System::start_with(|setup| {
        let setup = setup.set("providers.backup.port", slow.address.port()).set("providers.backup.concurrency", 1);
        setup.set("dispatch.lease", "5m")
    })
    .await;
    // The first provider answers immediately. One email then hangs at the backup, and the others wait for its slot.
    set_fault(&system.primary, OUTAGE);
    let ids = system.app.send_all(emails("failed-over", 3)).await;
    slow.takes_mail_of(|_| true).await;
    let failures = "statistics_provider where provider = 'primary' and step = 1 having sum(failures) = 3";
    until("all have failed over", || async {
        system.app.database.scalar::<bool>(&format!("select exists (select from {failures})")).await
    })
    .await;
    system.app.database.execute("update pending set begun_at = begun_at - interval '1 minute'").await;

    let reader =
        TestApp::start_on(system.app.database.clone(), &system.setup.clone().set("process.roles", vec!["api"])).await;
    until("the call hangs", || async {
        // Maintenance corrects the clock from time to time.
        system.app.set_clock_ahead(Duration::seconds(31));
        problems(&reader).await.iter().any(|problem| problem.code == code)
    })
    .await;
    assert_eq!(listed(&reader, code, |_| true).await.subject["provider"], "backup");
    slow.release_answers();
    system.app.wait_for_all(&ids, Status::SuccessSent).await;
    not_listed(&reader, code).await;
    reader.finish().await;
    system.app.finish().await;
}

pub async fn emails_that_failed_over_are_listed(code: &str) {
    let system = System::start().await;
    // An outage that is over would not count, so the provider declines the emails.
    set_fault(&system.primary, "status:dot:552 5.3.4 too big");
    let mut ids = Vec::new();
    for index in 0..20 {
        ids.extend(system.send(&format!("failed-over-{index}"), 1, Status::SuccessSent).await);
    }
    set_fault(&system.backup, "reject:*");
    ids.extend(system.send("failed", 1, Status::FailedNotRetryable).await);
    set_fault(&system.primary, "none");
    system.send("sent", 1, Status::SuccessSent).await;
    let [end_warning] = commands(&listed(&system.app, code, |problem| problem.detail.starts_with("A backup")).await);
    system.run(&end_warning).await.expect_success();
    let [list] = commands(&listed(&system.app, code, |problem| !problem.detail.starts_with("A backup")).await);
    system.assert_lists(&list, &ids).await;
    assert!(system.run(&format!("postrider show {}", ids[0])).await.out.contains("too big"));

    // The condition holds for changes too.
    set_fault(&system.primary, "reject:*");
    let other = system.send("rejected", 1, Status::FailedNotRetryable).await;
    system.run("postrider cancel --failed-provider backup").await.expect_success();
    assert_eq!(system.app.status(&ids[20]).await.status(), Status::Canceled);
    assert_eq!(system.app.status(&other[0]).await.status(), Status::FailedNotRetryable);
    system.app.finish().await;
}

/// A system whose first provider has reported on none of its emails. Returns the two that its demotion is about.
async fn with_silent_provider() -> (System, Demotion, Vec<String>) {
    let system = System::start().await;
    system.app.wait_for(&system.app.send(email_to("earlier@example.net")).await, Status::SuccessSent).await;
    let reported_earlier = "insert into statistics_delivery (minute, provider, sent, delivered, bounced, complained)
        values (extract(epoch from now() - interval '1 day')::bigint / 3600 * 60, 'primary', 1, 1, 0, 0)";
    system.app.database.execute(reported_earlier).await;
    let since: OffsetDateTime = system.app.database.scalar("select now() from pg_sleep(0.002)").await;
    let ids = system.send("held", 2, Status::SuccessSent).await;
    let trial_delay = std::time::Duration::from_hours(1);
    let started =
        Demotion::new(DemotionScope::default(), DemotionReason::Silent, OffsetDateTime::now_utc(), trial_delay);
    (system, Demotion { since, affected: 2, examined: 2, is_confirmed: true, ..started }, ids)
}

async fn set_demotions(system: &System, demotions: &[Demotion]) {
    let cluster = &system.app.database.store.cluster;
    cluster.change_demotions(&ProviderName::new("primary"), |stored| *stored = demotions.to_vec()).await.unwrap();
}

/// Checks that the command counts the two emails, and sends nothing.
async fn assert_two_are_counted(system: &System, count: &str) {
    let counted = system.run(&format!("{count} --output json")).await;
    let counted: serde_json::Value = serde_json::from_str(counted.expect_success()).unwrap();
    assert_eq!(counted["count"], 2, "{counted}");
    assert_eq!(system.app.database.count("message").await, 3);
}

pub async fn the_emails_of_a_demotion_are_listed_and_counted(code: &str, when_ended: &str) {
    let (system, confirmed, ids) = with_silent_provider().await;
    set_demotions(&system, &[Demotion { is_confirmed: false, ..confirmed.clone() }]).await;
    let [list] = system.advice(code).await;
    system.assert_lists(&list, &ids).await;
    set_demotions(&system, &[confirmed]).await;
    let [count] = system.advice(code).await;
    assert_two_are_counted(&system, &count).await;
    set_demotions(&system, &[]).await;
    let [count] = system.advice(when_ended).await;
    assert_two_are_counted(&system, &count).await;
    system.app.finish().await;
}

pub async fn a_suspended_provider_is_put_back(code: &str) {
    let (system, silent, _) = with_silent_provider().await;
    set_demotions(&system, &[Demotion { reason: DemotionReason::Cause(EventCause::Account), affected: 0, ..silent }])
        .await;
    let [count] = system.advice(code).await;
    assert_two_are_counted(&system, &count).await;
    system.run("postrider providers set primary on").await.expect_success();
    not_listed(&system.app, code).await;
    system.app.finish().await;
}
