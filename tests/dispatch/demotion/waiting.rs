//! Emails wait rather than go to a provider that would drop them. Each test runs two processes.

use std::time::Duration;

use axum::{
    Json, Router,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use postrider_email::delivery::{EventCause, ProviderName};
use postrider_proto::v1::{GetStatusResponse, Priority, SendEmailRequest, Status};
use postrider_shared_health::{Demotion, DemotionReason, DemotionScope};
use postrider_test_support::{
    caller::{email_to, until},
    checks::passing_checks,
    events::Sent,
    postgres::Database,
    process::Process,
    setup::Setup,
    web::WebPort,
};
use serde_json::json;
use time::OffsetDateTime;
use tokio::{
    net::TcpListener,
    sync::watch,
    time::{Instant, sleep},
};
use tokio_util::task::AbortOnDropHandle;

use super::{
    OUTLOOK, REFUSED,
    provider::{Event, Provider},
};

const PRIMARY: &str = "primary";
const BACKUP: &str = "backup";

/// How the backup answers.
#[derive(Clone, Copy, PartialEq)]
enum Answer {
    Accepts,
    /// It answers 429.
    Throttles,
    /// It answers 503.
    Fails,
    /// It accepts emails, and answers when this changes.
    Hangs,
}

/// A gateway whose answer the test changes.
struct Backup {
    url: String,
    answer: watch::Sender<Answer>,
    _serving: AbortOnDropHandle<()>,
}

impl Backup {
    async fn start(first: Answer) -> Self {
        let (answer, answers) = watch::channel(first);
        let respond = move |_body: String| {
            let mut answers = answers.clone();
            async move {
                let answer = *answers.wait_for(|answer| *answer != Answer::Hangs).await.unwrap();
                Self::respond(answer)
            }
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/v1/emails", listener.local_addr().unwrap());
        let router = passing_checks(Router::new().fallback(respond));
        let serving = tokio::spawn(async { axum::serve(listener, router).await.unwrap() });
        Self { url, answer, _serving: AbortOnDropHandle::new(serving) }
    }

    fn respond(answer: Answer) -> Response {
        match answer {
            Answer::Fails => StatusCode::SERVICE_UNAVAILABLE.into_response(),
            Answer::Throttles => (StatusCode::TOO_MANY_REQUESTS, [("retry-after", "1")]).into_response(),
            Answer::Accepts | Answer::Hangs => Json(json!({"id": "mail"})).into_response(),
        }
    }

    fn will(&self, answer: Answer) {
        self.answer.send_replace(answer);
    }
}

/// Two processes with SendGrid as their primary.
struct Pair {
    database: Database,
    processes: [Process; 2],
    primary: Provider,
}

impl Pair {
    /// `setup` has the backup. Demotions come from the providers' events, and no trial is due during a test.
    async fn start(setup: Setup) -> Self {
        let primary = Provider::start(PRIMARY.to_owned(), "sendgrid", 0).await;
        let setup = primary
            .configure(setup)
            .set("chains.default", [PRIMARY, BACKUP])
            .set("events.listen", "127.0.0.1:0")
            .set("events.trial_interval", "1h")
            .set("web.listen", "127.0.0.1:0");
        let database = Database::new().await;
        let other = setup.clone().set("process.roles", ["api", "dispatch"]);
        let processes = [Process::start(&database, &setup).await, Process::start(&database, &other).await];
        Self { database, processes, primary }
    }

    /// SendGrid reports the account as deactivated. `slow_after` is short, so that a test outlasts it.
    async fn start_suspended(setup: Setup) -> Self {
        let pair = Self::start(setup.set("events.slow_after", "1s")).await;
        let suspension = json!({
            "event": "account_status_change", "type": "compliance_deactivate",
            "email": null, "postrider_id": null, "sg_message_id": null, "smtp-id": null, "status": null, "reason": null,
        });
        let no_email = Sent { id: String::new(), to: vec![String::new()], custom: json!({}) };
        pair.report(&pair.primary, &no_email, &Event::bounce(REFUSED).with(suspension)).await;
        pair.wait_until_known(PRIMARY, 1).await;
        pair
    }

    /// The primary is blocked at one domain. No process has the role `maintain`, so only the test changes that.
    async fn start_blocked(setup: Setup) -> Self {
        let pair = Self::start(setup.set("process.roles", ["api", "dispatch"])).await;
        let scope = DemotionScope { recipient_domain: Some(OUTLOOK.to_owned()), sender_domain: None };
        pair.set_demotions(&[demotion(scope, EventCause::Ip)]).await;
        pair
    }

    async fn set_demotions(&self, demotions: &[Demotion]) {
        let cluster = &self.database.store.cluster;
        until("the providers are known", || async { cluster.provider_states().await.unwrap().len() == 2 }).await;
        cluster.change_demotions(&ProviderName::new(PRIMARY), |stored| *stored = demotions.to_vec()).await.unwrap();
        self.wait_until_known(PRIMARY, demotions.len()).await;
    }

    async fn report(&self, provider: &Provider, sent: &Sent, event: &Event) {
        drop(postrider_config::crypto_provider().install_default());
        let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
        let listener = self.processes[1].events_address().await;
        let (status, answer) = provider.report(sent, event).send(&client, listener, &provider.name).await;
        assert_eq!((status, &answer["unreadable"]), (200, &json!(0)), "{answer}");
    }

    /// Waits until the metrics of both processes show so many demotions of the provider.
    async fn wait_until_known(&self, provider: &str, count: usize) {
        for process in &self.processes {
            let web = WebPort::of(process).await;
            let shown = async || {
                let metrics = web.metrics().await;
                let series = metrics.series("postrider_provider_demotions");
                series.iter().filter(|(labels, _)| labels["provider"] == provider).map(|(_, count)| count).sum::<f64>()
            };
            until("a process knows the demotions", || async { shown().await as usize == count }).await;
        }
    }

    /// Sends emails to new addresses at this domain, half of them through each process.
    async fn send(&self, count: usize, domain: &str, priority: Priority) -> Vec<String> {
        let mut ids = Vec::new();
        for index in 0..count {
            let request = email_to(&format!("reader-{}@{domain}", rand::random::<u64>()));
            let request = SendEmailRequest { priority: priority.into(), ..request };
            ids.push(self.processes[index % 2].send(request).await);
        }
        ids
    }

    /// Waits until all are sent, and checks who has accepted them.
    async fn expect_through(&self, provider: &str, ids: &[String]) -> Vec<GetStatusResponse> {
        let all = self.processes[0].wait_for_all(ids, Status::SuccessSent).await;
        for sent in &all {
            assert_eq!(sent.events.last().unwrap().provider, provider, "{sent:?}");
        }
        all
    }

    /// Waits until the status of each says that it waits, in these words.
    async fn expect_waiting(&self, ids: &[String], words: &str) {
        for id in ids {
            self.processes[1].wait(id, |status| status.waiting_for.contains(words)).await;
        }
    }

    /// Stops the processes, and returns the primary.
    async fn finish(self) -> Provider {
        for process in self.processes {
            process.finish().await;
        }
        self.primary
    }
}

fn demotion(scope: DemotionScope, cause: EventCause) -> Demotion {
    Demotion::new(scope, DemotionReason::Cause(cause), OffsetDateTime::now_utc(), Duration::from_hours(1))
}

#[tokio::test]
async fn a_suspended_account_gets_nothing_while_the_backup_is_down() {
    let backup = Backup::start(Answer::Fails).await;
    let setup = Setup::new()
        .http(BACKUP, &backup.url)
        .set("providers.backup.breaker.consecutive_failures", 5)
        .set("providers.backup.breaker.open_for", "1s")
        .set("providers.backup.breaker.open_longest", "2s");
    let pair = Pair::start_suspended(setup).await;
    let mut ids = pair.send(6, "example.net", Priority::Normal).await;
    pair.expect_waiting(&ids, "the account is suspended").await;
    // Longer than `slow_after`, and than the circuit stays open.
    sleep(Duration::from_secs(3)).await;

    backup.will(Answer::Accepts);
    ids.extend(pair.send(4, "example.net", Priority::Normal).await);
    pair.expect_through(BACKUP, &ids).await;
    pair.finish().await.assert_no_duplicate();
}

#[tokio::test]
#[ignore = "slow"]
async fn a_mailing_that_waits_for_the_backup_takes_no_send_slots_from_other_domains() {
    let backup = Backup::start(Answer::Hangs).await;
    let setup = Setup::new().http(BACKUP, &backup.url).set("dispatch.concurrency", 8).set("events.slow_after", "1h");
    let pair = Pair::start_blocked(setup.set("providers.backup.breaker.slow_call", "80s")).await;
    let mailing = pair.send(40, OUTLOOK, Priority::Bulk).await;
    let others = pair.send(10, "example.net", Priority::Bulk).await;
    pair.expect_through(PRIMARY, &others).await;
    pair.expect_waiting(&mailing[39..], "so a better provider is awaited until ").await;
    pair.expect_waiting(&mailing[39..], "provider backup: concurrency limit").await;

    backup.will(Answer::Accepts);
    for sent in pair.expect_through(BACKUP, &mailing).await {
        assert_eq!(sent.events.len(), 1, "{sent:?}");
    }
    pair.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_blocked_provider_gets_an_email_that_has_waited_although_the_backup_keeps_throttling() {
    let backup = Backup::start(Answer::Throttles).await;
    let pair = Pair::start_blocked(Setup::new().http(BACKUP, &backup.url).set("events.slow_after", "4s")).await;
    let started_at = Instant::now();
    let ids = pair.send(1, OUTLOOK, Priority::Normal).await;
    pair.expect_through(PRIMARY, &ids).await;
    // The wait ends early once the next cooldown, of just over a second, would outlast it.
    assert!(started_at.elapsed() > Duration::from_secs(2));
    pair.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn waiting_emails_provide_the_trial_and_are_sent_when_the_suspension_ends() {
    let backup = Backup::start(Answer::Accepts).await;
    let setup = Setup::new().http(BACKUP, &backup.url).set("process.roles", ["api", "dispatch"]);
    let setup = setup.set("chains.alone", [PRIMARY]).route("sender_domains = [\"shop.example\"]", "alone");
    let pair = Pair::start(setup).await;
    let suspension = demotion(DemotionScope::default(), EventCause::Account);
    pair.set_demotions(std::slice::from_ref(&suspension)).await;
    let urgent = pair.send(2, "example.net", Priority::High).await;
    let normal = pair.send(18, "example.net", Priority::Normal).await;
    let all = [urgent.as_slice(), &normal].concat();
    pair.expect_waiting(&all, "the account is suspended").await;

    pair.set_demotions(&[Demotion { next_trial_at: OffsetDateTime::now_utc(), ..suspension }]).await;
    until("one is the trial", || async { pair.database.count("pending").await == 19 }).await;
    pair.expect_waiting(&urgent, "the account is suspended").await;
    assert_eq!(pair.database.count("pending where rounds = 0 and attempts = 0").await, 19);

    pair.set_demotions(&[]).await;
    let sent = pair.expect_through(PRIMARY, &all).await;
    let mut skipped = sent.iter().flat_map(|sent| &sent.events[0].skipped);
    assert!(skipped.next().unwrap().reason.starts_with("this email is a trial of primary"));
    assert_eq!(skipped.next(), None);
    pair.finish().await;
}
