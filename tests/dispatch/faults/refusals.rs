//! Relays that refuse everyone, in words that no rule knows. The timers of failover have their defaults.

use std::{net::SocketAddr, time::Duration};

use futures_util::{StreamExt, future::join_all, stream};
use postrider_devtools::sandbox::smtp::SmtpServer;
use postrider_proto::v1::{
    GetStatusResponse, Priority, Problem, ProblemSeverity, ProviderCondition, SendEmailRequest, Status,
};
use postrider_test_support::{
    app::TestApp,
    caller::{at, email_to, history, until},
    postfix::Postfix,
    problems::{listed, problems},
    setup::Setup,
    smtp_peer::{Script, SmtpPeer},
};
use tokio::time::sleep;

use super::relay;

const UNKNOWN_WORDS: &str = "the moon is in the wrong phase";

/// The start of a reply for each meaning that it can have at its stage, and whether it names a fault of the mailbox.
/// The tests of `classify.rs` try all combinations of stages, codes and prefixes.
const REPLIES: &[(&str, &str, bool)] = &[
    ("mail", "421 4.7.0", false),
    ("mail", "450", false),
    ("mail", "450 4.7.1", false),
    ("mail", "530 5.7.0", false),
    ("mail", "550", false),
    ("mail", "550 5.1.1", false),
    ("mail", "554 5.7.1 Client host rejected:", false),
    ("rcpt", "421 4.7.0", false),
    ("rcpt", "450", false),
    ("rcpt", "450 4.1.2 Recipient address rejected:", false),
    ("rcpt", "450 host mx.example.net said:", false),
    ("rcpt", "451 4.3.0", false),
    ("rcpt", "452 4.5.3", false),
    ("rcpt", "530 5.7.0", false),
    ("rcpt", "550", false),
    ("rcpt", "550 5.1.1", true),
    ("rcpt", "552 5.3.4", false),
    ("rcpt", "553 5.1.8 Sender address rejected:", false),
    ("rcpt", "554 5.7.1 Client host rejected:", false),
    ("dot", "450", false),
    ("dot", "451 4.3.0", false),
    ("dot", "452 4.2.2", false),
    ("dot", "530 5.7.0", false),
    ("dot", "550 host mx.example.net said:", false),
    ("dot", "552 5.2.2", true),
    ("dot", "553 5.1.8 Sender address rejected:", false),
    ("dot", "554", false),
    ("dot", "554 5.6.0", false),
    ("dot", "554 5.7.1", false),
    ("dot", "554 5.7.1 Client host rejected:", false),
];

/// After this many emails, a relay whose emails the backup has taken over is reported.
const EMAILS_FOR_WARNING: usize = 8;

/// By this many emails a relay must be reported. Their number decides that, and a busy machine sends them slowly.
const MAX_EMAILS: usize = 50;

/// The database gets more time, for a busy machine.
fn defaults() -> Setup {
    Setup::defaults().set("database.statement_timeout", "30s").set("database.acquire_timeout", "30s")
}

fn with_relay(setup: Setup, name: &str, address: SocketAddr) -> Setup {
    let at = |key: &str| format!("providers.{name}.{key}");
    setup
        .set(&at("kind"), "smtp")
        .set(&at("host"), "127.0.0.1")
        .set(&at("port"), address.port())
        .set(&at("tls"), "none")
}

/// The relay `first`, and `backup` if there is a second address.
pub(super) fn relays(addresses: &[SocketAddr]) -> Setup {
    let names = &["first", "backup"][..addresses.len()];
    let mut setup = defaults().set("chains.default", names).set("dispatch.poll_longest", "200ms");
    for (name, address) in names.iter().zip(addresses) {
        setup = with_relay(setup, name, *address);
    }
    setup
}

pub(super) async fn service(addresses: &[SocketAddr]) -> TestApp {
    TestApp::start(&relays(addresses)).await
}

pub(super) async fn first_round(app: &TestApp, address: &str) -> GetStatusResponse {
    let id = app.send(email_to(address)).await;
    app.wait(&id, |status| !matches!(status.status(), Status::NotYetSent | Status::InProcess)).await
}

fn assert_sent_by_backup_in_time(status: &GetStatusResponse, case: &str) {
    assert_eq!(history(status).last().unwrap(), "1 ATTEMPT backup ACCEPTED", "{case}: {status:#?}");
    assert!(at(status.events.last().unwrap().started_at) - at(status.accepted_at) < Duration::from_secs(30), "{case}");
}

async fn has_condition(app: &TestApp, condition: ProviderCondition) -> bool {
    app.list_providers().await.iter().any(|one| one.name == "first" && one.condition() == condition)
}

fn assert_none_is_critical(problems: &[Problem]) {
    assert!(problems.iter().all(|problem| problem.severity() != ProblemSeverity::Critical), "{problems:#?}");
}

/// A relay that gives one reply to everyone. It is the first of a chain of its own.
struct Case {
    name: String,
    fault: String,
    /// Whether the reply names a fault of the mailbox.
    is_final: bool,
    relay: SmtpServer,
}

impl Case {
    async fn start(number: usize, stage: &str, reply: &str, is_final: bool) -> Self {
        let name = format!("relay{number}");
        let fault = format!("status:{stage}:{reply} {UNKNOWN_WORDS}");
        let relay = relay(&name).await;
        relay.switch().switch_to(&fault).unwrap();
        Self { name, fault, is_final, relay }
    }

    async fn send(&self, app: &TestApp, number: usize) {
        let status = first_round(app, &format!("user{number}@{}.example", self.name)).await;
        if self.is_final {
            assert_eq!(history(&status), [format!("1 ATTEMPT {} RECIPIENT_REJECTED", self.name)], "{}", self.fault);
        } else {
            assert_sent_by_backup_in_time(&status, &self.fault);
        }
    }

    fn is_reported_truthfully(&self, problems: &[Problem]) -> bool {
        let subject = format!("Provider {} ", self.name);
        let codes = ["PROVIDER_FAILING", "MANY_ATTEMPTS_FAILED"];
        let own = problems.iter().find(|one| codes.contains(&&*one.code) && one.summary.starts_with(&subject));
        match own {
            Some(problem) => {
                !self.is_final && problem.reply.contains(UNKNOWN_WORDS) && problem.detail.contains("backup")
            }
            None => self.is_final,
        }
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn the_backup_takes_over_and_the_operator_is_told_whatever_the_stage_the_code_and_the_words() {
    let backup = relay("backup").await;
    let mut setup = with_relay(defaults(), "backup", backup.address()).set("chains.default", ["backup"]);
    let mut cases = Vec::new();
    for &(stage, reply, is_final) in REPLIES {
        let case = Case::start(cases.len(), stage, reply, is_final).await;
        let name = case.name.as_str();
        setup = with_relay(setup, name, case.relay.address())
            .set(&format!("chains.{name}"), [name, "backup"])
            .route(&format!("recipient_domains = [\"{name}.example\"]"), name);
        cases.push(case);
    }
    let app = TestApp::start(&setup).await;
    for number in 0..EMAILS_FOR_WARNING {
        stream::iter(&cases).for_each_concurrent(8, |case| case.send(&app, number)).await;
    }

    // A relay that seems to throttle is asked only once after each cooldown, so it takes further emails.
    let mut unreported = Vec::from_iter(&cases);
    for number in EMAILS_FOR_WARNING.. {
        sleep(Duration::from_secs(11)).await;
        let problems = problems(&app).await;
        assert_none_is_critical(&problems);
        unreported.retain(|case| !case.is_reported_truthfully(&problems));
        if unreported.is_empty() {
            break;
        }
        assert!(number < MAX_EMAILS, "{:#?}", Vec::from_iter(unreported.iter().map(|case| &case.fault)));
        stream::iter(&unreported).for_each_concurrent(2, |case| case.send(&app, number)).await;
    }
    app.finish().await;
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn a_postfix_that_refuses_everyone_delays_no_email() {
    // With the last reply, Postfix answers every recipient while it has no DNS. A table gives it without a lookup.
    for (restrictions, reply) in [
        ("permit_sasl_authenticated, reject", "Access denied"),
        ("check_recipient_access static:{450 4.1.2 Domain not found}", "Domain not found"),
    ] {
        let postfix =
            Postfix::start(&format!("smtpd_tls_security_level = may\nsmtpd_recipient_restrictions = {restrictions}\n"));
        let backup = relay("backup").await;
        let app = service(&[([127, 0, 0, 1], postfix.port).into(), backup.address()]).await;
        for number in 0..30 {
            assert_sent_by_backup_in_time(&first_round(&app, &format!("user{number}@example.com")).await, reply);
        }
        let reply = format!("Recipient address rejected: {reply}");
        listed(&app, "MANY_ATTEMPTS_FAILED", |problem| problem.reply.ends_with(&reply)).await;
        until("it is not known to work", || has_condition(&app, ProviderCondition::Unknown)).await;
        assert_eq!(backup.inbox().all().len(), 30);
        app.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_relay_that_refuses_everyone_is_not_shown_as_working_until_it_accepts_an_email() {
    let (first, backup) = (relay("first").await, relay("backup").await);
    first.switch().switch_to(&format!("status:rcpt:450 4.1.2 {UNKNOWN_WORDS}")).unwrap();
    let app = TestApp::start(&relays(&[first.address(), backup.address()]).set("checks.interval", "1s")).await;
    until("its check has passed", || has_condition(&app, ProviderCondition::Working)).await;
    for number in 0..EMAILS_FOR_WARNING {
        first_round(&app, &format!("user{number}@example.net")).await;
    }
    let later_check = "provider_check as c join provider_traffic as t using (provider) \
        where provider = 'first' and c.passed_at > t.refused_all_at";
    until("a later check has passed", || async { app.database.count(later_check).await == 1 }).await;
    assert!(has_condition(&app, ProviderCondition::Unknown).await);
    let problem = listed(&app, "MANY_ATTEMPTS_FAILED", |problem| problem.reply.ends_with(UNKNOWN_WORDS)).await;
    assert_eq!(problem.summary, "Provider first refuses or defers many emails");

    // The figure only informs, so even an urgent email still asks the relay first.
    first.switch().switch_to("none").unwrap();
    let reset = app.send(SendEmailRequest { priority: Priority::High.into(), ..email_to("ada@example.net") }).await;
    assert_eq!(history(&app.wait_for(&reset, Status::SuccessSent).await), ["1 ATTEMPT first ACCEPTED"]);
    until("it works", || has_condition(&app, ProviderCondition::Working)).await;
    app.finish().await;
}

/// A relay that finds no domain but `example.net`.
async fn relay_with_dns() -> SmtpPeer {
    let reply = "450 4.1.2 Recipient address rejected: Domain not found";
    let defer = |line: &str| (line.starts_with("RCPT") && !line.contains("@example.net")).then(|| reply.into());
    SmtpPeer::start(vec![Script::default().answering(defer); 100]).await
}

#[tokio::test]
#[ignore = "slow"]
async fn mistyped_domains_raise_no_critical_problem_and_hold_up_no_email() {
    let (first, strict, lenient) = (relay_with_dns().await, relay_with_dns().await, relay("backup").await);
    let chains = [vec![first.address], vec![first.address, strict.address], vec![first.address, lenient.address()]];
    join_all(chains.into_iter().map(async |addresses: Vec<SocketAddr>| {
        let app = service(&addresses).await;
        let mut ids = Vec::new();
        for number in 0..5 {
            ids.push(first_round(&app, &format!("ada@typo{number}.example")).await.message_id);
        }
        for round in 2..=5 {
            app.database.end_retry_delays().await;
            for id in &ids {
                app.wait(id, |status| status.rounds == round || status.status() == Status::SuccessSent).await;
            }
        }
        let counted = "provider_traffic where provider = 'first' and cardinality(failed_messages) > 0";
        until("the attempts are stored", || async { app.database.count(counted).await == 1 }).await;
        assert_none_is_critical(&problems(&app).await);
        assert!(!has_condition(&app, ProviderCondition::Failing).await && !app.waits("first"));
        assert_eq!(first_round(&app, "bob@example.net").await.status(), Status::SuccessSent);
        app.finish().await;
    }))
    .await;
}

#[tokio::test]
async fn a_second_address_in_to_does_not_hide_the_deferrals() {
    let (first, backup) = (relay_with_dns().await, relay("backup").await);
    let app = service(&[first.address, backup.address()]).await;
    // The first email does not show yet which address stays the same.
    for number in 0..=EMAILS_FOR_WARNING {
        let mut request = email_to(&format!("user{number}@customers.example"));
        request.email.as_mut().unwrap().to.extend(email_to("accounting@example.net").email.unwrap().to);
        assert_sent_by_backup_in_time(&app.wait_for(&app.send(request).await, Status::SuccessSent).await, "");
    }
    listed(&app, "MANY_ATTEMPTS_FAILED", |problem| problem.reply.ends_with("Domain not found")).await;
    app.finish().await;
}

#[tokio::test]
async fn greylisting_ends_at_the_only_relay() {
    let only = relay("first").await;
    only.switch().switch_to("status:rcpt:450 4.2.0 Recipient address rejected: Greylisted").unwrap();
    let app = service(&[only.address()]).await;
    let mut ids = Vec::new();
    for number in 0..12 {
        ids.push(first_round(&app, &format!("user{number}@example.net")).await.message_id);
    }
    only.switch().switch_to("none").unwrap();
    app.database.end_retry_delays().await;
    for status in app.wait_for_all(&ids, Status::SuccessSent).await {
        assert_eq!(history(&status), ["1 ATTEMPT first DEFERRED", "2 ATTEMPT first ACCEPTED"]);
    }
    app.finish().await;
}

#[tokio::test]
async fn the_attempts_of_an_outage_that_is_over_are_no_problem() {
    let relay = relay("first").await;
    let app = service(&[relay.address()]).await;
    app.wait_for(&app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    let stored = "provider_traffic where accepted_at is not null";
    until("the email is counted", || async { app.database.count(stored).await == 1 }).await;
    let failures = "insert into statistics_provider (step, minute, provider, sent, failures, latency) \
        select 1, extract(epoch from now())::bigint / 60 - 2, 'first', 0, 30, '{}'";
    app.database.execute(failures).await;
    listed(&app, "MANY_ATTEMPTS_FAILED", |_| true).await;

    let outage = "update provider_traffic set failure_kind = 'OUTAGE', failed_at = accepted_at - interval '1 second'";
    app.database.execute(outage).await;
    assert_eq!(problems(&app).await, []);
    app.finish().await;
}
