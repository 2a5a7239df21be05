//! The backup refuses an email while the first provider is out of service. The timers have their defaults.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
};

use postrider_devtools::sandbox::smtp::SmtpServer;
use postrider_proto::v1::{GetStatusResponse, Mailbox, ProviderMode, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{Caller, email_to, emails, history, until},
    postfix::Postfix,
    postgres::Database,
    problems::{listed, problems},
    process::Process,
    setup::Setup,
    smtp_peer::{Script, SmtpPeer},
};

use super::{refusals::relays, relay};

const TOO_LARGE: &str = "status:dot:552 5.3.4 Message too big for system";
const OUTAGE: &str = "status:mail:421 4.3.2 Shutting down";

async fn relay_with(name: &str, fault: &str) -> SmtpServer {
    let relay = relay(name).await;
    relay.switch().switch_to(fault).unwrap();
    relay
}

/// The backoff lasts a minute, which a busy machine can use up. So this makes it last until the test ends it.
async fn until_set_aside(database: &Database, count: i64) {
    let extend = "update pending \
        set due_at = now() + interval '1 hour', skipped = jsonb_set(skipped, '{-1,until}', '\"2100-01-01T00:00:00Z\"') \
        where status = 'REQUIRED_RESEND' and obstacle is not null and skipped -> -1 ? 'refused_at'";
    until("the backup is set aside", || async {
        database.execute(extend).await;
        database.count("pending where skipped -> -1 ->> 'until' like '2100%'").await == count
    })
    .await;
}

fn offers_to(provider: &str, status: &GetStatusResponse) -> usize {
    status.events.iter().filter(|event| event.provider == provider).count()
}

/// The first circuit opens at the first failure, and is probed five times a second.
fn probed_often(first: SocketAddr, backup: SocketAddr) -> Setup {
    relays(&[first, backup])
        .set("providers.first.breaker.consecutive_failures", 1)
        .set("providers.first.breaker.open_for", "200ms")
        .set("providers.first.breaker.open_longest", "200ms")
}

async fn turn_first_off(caller: &Caller) {
    caller.set_provider_mode("first", ProviderMode::Off).await.unwrap();
    until("it is off", || async {
        caller.list_providers().await.iter().any(|one| one.name == "first" && one.mode() == ProviderMode::Off)
    })
    .await;
}

#[tokio::test]
async fn the_probes_of_the_first_provider_leave_the_backup_alone_even_after_a_restart() {
    let refusal = "status:rcpt:450 4.2.0 Greylisted";
    let (first, backup) = (relay_with("first", OUTAGE).await, relay_with("backup", refusal).await);
    let setup = probed_often(first.address(), backup.address());
    let app = TestApp::start(&setup).await;
    let id = app.send(email_to("ada@example.net")).await;
    let database = app.database.clone();
    until_set_aside(&database, 1).await;
    app.finish().await;

    let app = TestApp::start_on(database, &setup).await;
    let before = app.status(&id).await;
    let waiting = app.wait(&id, |status| offers_to("first", status) > offers_to("first", &before) + 1).await;
    assert_eq!(offers_to("backup", &waiting), offers_to("backup", &before));
    assert_eq!(waiting.rounds, 0);
    first.switch().switch_to("none").unwrap();
    app.wait_for(&id, Status::SuccessSent).await;
    app.finish().await;
}

#[tokio::test]
async fn the_problem_quotes_the_backup_and_setting_it_to_on_asks_it_again() {
    let (first, backup) = (relay_with("first", OUTAGE).await, relay_with("backup", TOO_LARGE).await);
    let setup = relays(&[first.address(), backup.address()]).set("providers.first.breaker.consecutive_failures", 1);
    let setup = setup.set("providers.first.breaker.open_for", "1h").set("providers.first.breaker.open_longest", "1h");
    let app = TestApp::start(&setup).await;
    let id = app.send(email_to("ada@example.net")).await;
    until_set_aside(&app.database, 1).await;
    let reason = "provider backup declined it, so it is set aside until 2100-01-01T00:00:00Z (message too large)";
    assert_eq!(app.status(&id).await.waiting_for, format!("provider first is failing; {reason}"));

    let is_quoted = |reply: &str| reply.starts_with("backup: 552 5.3.4 Message too big for system\nfirst: 421");
    let problem = listed(&app, "PROVIDER_FAILING", |problem| is_quoted(&problem.reply)).await;
    assert!(
        problem.detail.starts_with("1 email waits, since backup declines such emails (message too large)."),
        "{problem:?}"
    );
    assert!(problem.next_step.contains("`postrider providers set backup on`"), "{problem:?}");

    backup.switch().switch_to("none").unwrap();
    app.set_provider_mode("backup", ProviderMode::On).await.unwrap();
    assert_eq!(app.wait_for(&id, Status::SuccessSent).await.events.pop().unwrap().provider, "backup");
    app.finish().await;
}

#[tokio::test]
async fn a_reload_asks_the_backup_again_only_if_it_changes_the_backup() {
    let (first, backup) = (relay("first").await, relay_with("backup", TOO_LARGE).await);
    let setup = relays(&[first.address(), backup.address()]);
    let setup = setup.set("providers.first.concurrency", 11).set("providers.backup.concurrency", 21);
    let database = Database::new().await;
    let process = Process::start(&database, &setup).await;
    turn_first_off(&process).await;
    let id = process.send(email_to("ada@example.net")).await;
    until_set_aside(&database, 1).await;
    backup.switch().switch_to("none").unwrap();

    let settled_at: String = database.scalar("select not_before::text from pending").await;
    process.reload("concurrency = 11", "concurrency = 12");
    let has_had_round = format!("pending where status = 'REQUIRED_RESEND' and not_before > '{settled_at}'");
    until("it has had another round", || async { database.count(&has_had_round).await == 1 }).await;
    assert_eq!(backup.inbox().count(), 0);

    process.reload("concurrency = 21", "concurrency = 22");
    process.wait_for(&id, Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
async fn the_refusals_of_a_backup_are_not_reported_as_its_failures() {
    let (first, backup) = (relay("first").await, relay_with("backup", TOO_LARGE).await);
    let app = TestApp::start(&relays(&[first.address(), backup.address()])).await;
    turn_first_off(&app).await;
    let ids = app.send_all(emails("invoice", 25)).await;
    until_set_aside(&app.database, 25).await;
    backup.switch().switch_to("none").unwrap();
    app.wait_for(&app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    let counted = "(select from statistics_provider where provider = 'backup' and step = 20 \
        having sum(failures) >= 25 and sum(sent) > 0) as counted";
    until("the attempts are stored", || async { app.database.count(counted).await == 1 }).await;
    assert!(problems(&app).await.iter().all(|problem| problem.code != "MANY_ATTEMPTS_FAILED"));

    app.set_provider_mode("first", ProviderMode::On).await.unwrap();
    app.wait_for_all(&ids, Status::SuccessSent).await;
    assert!(problems(&app).await.iter().all(|problem| problem.code != "MANY_ATTEMPTS_FAILED"));
    app.finish().await;
}

#[tokio::test]
async fn the_retries_at_a_provider_that_is_set_aside_are_not_counted_as_failures() {
    let (first, backup) = (relay_with("first", TOO_LARGE).await, relay("backup").await);
    let app = TestApp::start(&relays(&[first.address(), backup.address()])).await;
    app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    listed(&app, "PROVIDER_OFF", |_| true).await;
    app.send_all(emails("invoice", 6)).await;
    let end_backoff = "update pending \
        set due_at = now(), skipped = jsonb_set(skipped, '{-1,until}', '\"2000-01-01T00:00:00Z\"') \
        where status = 'REQUIRED_RESEND' and skipped -> -1 ? 'refused_at'";
    until("each was declined four times", || async {
        app.database.execute(end_backoff).await;
        app.database.count("event where provider = 'first'").await >= 24
    })
    .await;
    until_set_aside(&app.database, 6).await;
    first.switch().switch_to("none").unwrap();
    app.wait_for(&app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;

    let counted = "statistics_provider where provider = 'first' and step = 20 and sent > 0";
    until("the attempts are stored", || async { app.database.count(counted).await > 0 }).await;
    let failures = "select sum(failures)::bigint from statistics_provider where step = 20";
    assert_eq!(app.database.scalar::<i64>(failures).await, 6);
    assert!(problems(&app).await.iter().all(|problem| problem.code != "MANY_ATTEMPTS_FAILED"));
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_chain_whose_backup_declines_every_email_stays_reported_between_the_offers() {
    let (first, backup) = (relay_with("first", OUTAGE).await, relay_with("backup", TOO_LARGE).await);
    let app = TestApp::start(&probed_often(first.address(), backup.address())).await;
    app.send_all(emails("invoice", 5)).await;
    until_set_aside(&app.database, 5).await;
    let counted = "(select from statistics_provider where provider = 'backup' and step = 20 \
        having sum(failures) >= 5) as counted";
    until("the attempts are stored", || async { app.database.count(counted).await == 1 }).await;
    // The emails have waited for ten minutes, in which the backup was not asked.
    app.database.execute("delete from statistics_provider where provider = 'backup'").await;
    app.database.execute("update pending set give_up_at = give_up_at - interval '10 minutes'").await;
    let problem = listed(&app, "NOTHING_SENT", |problem| problem.reply.starts_with("backup: 552")).await;
    assert!(problem.next_step.contains("`postrider providers set backup on`"), "{problem:?}");
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_backup_that_refuses_one_process_gets_the_email_from_the_other() {
    let script = |_| {
        let is_stranger = Arc::<AtomicBool>::default();
        Script::default().answering(move |line| {
            is_stranger.fetch_or(line == "EHLO refused.example", SeqCst);
            let is_refused = line.starts_with("RCPT") && is_stranger.load(SeqCst);
            is_refused.then(|| "554 5.7.1 <unknown[192.0.2.1]>: Client host rejected: Access denied".to_owned())
        })
    };
    let (first, backup) = (relay("first").await, SmtpPeer::start((0..100).map(script)).await);
    let named = |name: &str| relays(&[first.address(), backup.address]).set("providers.backup.hello_name", name);
    let database = Database::new().await;
    let served = Process::start(&database, &named("served.example")).await;
    // With scans every 200 ms, it would find each email that it has handed over as early as the other process.
    let refused = Process::start(&database, &named("refused.example").unset("dispatch.poll_longest")).await;
    refused.wrote("\"processes\":2").await;
    turn_first_off(&refused).await;

    // Either process may claim an email, so it can take some until one is refused.
    for number in 0.. {
        assert!(number < 30, "no email was refused");
        let id = refused.send(email_to(&format!("ada-{number}@example.net"))).await;
        let status =
            served.wait(&id, |status| status.status() == Status::SuccessSent || !status.events.is_empty()).await;
        assert!(!status.waiting_for.contains("set aside"), "{status:?}");
        let sent = history(&served.wait_for(&id, Status::SuccessSent).await);
        if sent[0] == "1 ATTEMPT backup MISCONFIGURED" {
            break;
        }
    }
    served.finish().await;
    refused.finish().await;
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn a_postfix_that_refuses_one_sender_is_not_asked_at_each_probe() {
    let postfix = Postfix::start(
        "smtpd_tls_security_level = may\n\
         virtual_mailbox_domains = example.net, example.org\n\
         smtpd_sender_restrictions = check_sender_access inline:{billing@example.org=REJECT}\n",
    );
    let first = relay_with("first", OUTAGE).await;
    let app = TestApp::start(&probed_often(first.address(), ([127, 0, 0, 1], postfix.port).into())).await;
    let from = |sender: &str, number: usize| {
        let mut email = email_to(&format!("customer{number}@example.net")).email.unwrap();
        email.from = Some(Mailbox { address: sender.to_owned(), name: String::new() });
        SendEmailRequest { email: Some(email), ..Default::default() }
    };
    let mut invoices = Vec::new();
    for number in 0..5 {
        invoices.push(app.send(from("billing@example.org", number)).await);
        until_set_aside(&app.database, invoices.len() as i64).await;
        app.wait_for(&app.send(from("shop@example.org", number)).await, Status::SuccessSent).await;
    }
    let at_backup = "event where provider = 'backup' and class <> 'ACCEPTED'";
    let offers = app.database.count(at_backup).await;
    let probes = app.database.count("event where provider = 'first'").await;
    until("it was probed", || async { app.database.count("event where provider = 'first'").await > probes + 5 }).await;
    assert_eq!(app.database.count(at_backup).await, offers);

    first.switch().switch_to("none").unwrap();
    app.wait_for_all(&invoices, Status::SuccessSent).await;
    assert_eq!((postfix.delivered(5).await.len(), first.inbox().count()), (5, 5));
    app.finish().await;
}
