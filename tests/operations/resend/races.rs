//! Operators cancel, retry, resend, confirm and erase the same emails at the same moment, through two processes, one of
//! which is killed now and then. So does the application, which cancels some of them. Each email has `HOLD` and a Bcc. It is
//! judged by what the provider has really taken.
//!
//! To run more: `POSTRIDER_TEST_RACES=0..200 cargo test --test operations races -- --ignored`.

use std::{collections::BTreeMap, env, ops::Range, sync::Arc, time::Duration};

use axum::{Json, Router, extract::State};
use futures_util::future::join_all;
use parking_lot::Mutex;
use postrider_proto::v1::{self as pb, message_selection::Selection, operator_service_client::OperatorServiceClient};
use postrider_test_support::{
    caller::{email_to, held, until},
    postgres::Database,
    process::Process,
    setup::Setup,
};
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus as Random, seq::IndexedRandom};
use serde_json::{Value, json};
use tokio::{net::TcpListener, time::sleep};
use tonic::transport::Channel;

const EMAILS: usize = 40;

/// What the provider does with a recipient. A deferral is final, since a message has one round. An answer that is no
/// status of the gateway's contract is a lost reply.
const FIRST_ANSWERS: [&str; 8] =
    ["deferred", "deferred", "deferred", "deferred", "deferred", "accepted", "takes silently", "drops silently"];
const LATER_ANSWERS: [&str; 6] = ["accepted", "accepted", "accepted", "accepted", "deferred", "takes silently"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Cancel,
    CancelAsApplication,
    Confirm,
    Erase,
    Kill,
    Resend,
    Retry,
}

/// What happens at the same moment. The seed chooses one, and may add another action.
const RACES: [[Action; 2]; 8] = [
    [Action::Resend, Action::CancelAsApplication],
    [Action::Retry, Action::CancelAsApplication],
    [Action::Resend, Action::Retry],
    [Action::Resend, Action::Erase],
    [Action::Resend, Action::Resend],
    [Action::Retry, Action::Erase],
    [Action::Retry, Action::Cancel],
    [Action::Resend, Action::Kill],
];

/// What the provider will answer for an address, last first, and how many emails it has taken for it.
#[derive(Default)]
struct Mailbox {
    answers: Vec<&'static str>,
    taken: usize,
    /// How many attempts the provider has seen for it.
    attempts: usize,
    /// Since its application has canceled the email: the number of attempts that it may have in the end.
    max_attempts: Option<usize>,
}

type Mailboxes = Arc<Mutex<BTreeMap<String, Mailbox>>>;

async fn answer(State(mailboxes): State<Mailboxes>, Json(request): Json<Value>) -> Json<Value> {
    let mut mailboxes = mailboxes.lock();
    let mut results = Vec::new();
    for recipient in request["recipients"].as_array().unwrap() {
        let mailbox = mailboxes.get_mut(recipient["address"].as_str().unwrap()).unwrap();
        mailbox.attempts += 1;
        let status = mailbox.answers.pop().unwrap_or("accepted");
        mailbox.taken += usize::from(["accepted", "takes silently"].contains(&status));
        results.push(json!({"index": recipient["index"], "status": status}));
    }
    Json(json!({"recipients": results}))
}

fn seeds() -> Range<u64> {
    let Ok(range) = env::var("POSTRIDER_TEST_RACES") else { return 0..20 };
    let (start, end) = range.split_once("..").expect("a range, such as 0..1000");
    start.parse().unwrap()..end.parse().unwrap()
}

#[tokio::test]
#[ignore = "slow"]
async fn operators_who_act_at_the_same_moment_double_no_email_and_erase_every_copy() {
    let mut site = Site::start().await;
    let mut breaches = Vec::new();
    for seed in seeds() {
        breaches.extend(site.race(seed).await.err().map(|breach| format!("seed {seed}: {breach}")));
    }
    assert!(breaches.is_empty(), "{}", breaches.join("\n"));
    site.database.tally_is_exact().await;
    assert!(
        site.database.count("copy_link").await > 0 && site.database.count("event where kind = 'RETRIED'").await > 0
    );
    site.steady.finish().await;
    site.victim.unwrap().finish().await;
}

struct Site {
    database: Database,
    setup: Setup,
    mailboxes: Mailboxes,
    steady: Process,
    victim: Option<Process>,
}

impl Site {
    async fn start() -> Self {
        let mailboxes = Mailboxes::default();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let setup = Setup::new().http("gateway", &format!("http://{}", listener.local_addr().unwrap()));
        let router = Router::new().fallback(answer).with_state(mailboxes.clone());
        tokio::spawn(async { axum::serve(listener, router).await });
        let setup = setup.set("retry.max_rounds", 1).set("providers.gateway.idempotency", "0s");
        let setup = setup.set("dispatch.lease", "3s").set("dispatch.lease_renewal", "1s");
        // The provider must be asked although many of its replies are lost.
        let setup = setup.set("providers.gateway.breaker.min_calls", 1_000).set("database.acquire_timeout", "30s");
        let setup = setup.set("providers.gateway.breaker.consecutive_failures", 1_000);
        let database = Database::new().await;
        let (steady, victim) = (Process::start(&database, &setup).await, Process::start(&database, &setup).await);
        Self { database, setup, mailboxes, steady, victim: Some(victim) }
    }

    async fn race(&mut self, seed: u64) -> Result<(), String> {
        let mut random = Random::seed_from_u64(seed);
        let tag = format!("race-{seed}-");
        let requests = Vec::from_iter((0..EMAILS).map(|number| self.invoice(&tag, number, &mut random)));
        let ids = self.steady.send_all(requests).await;
        self.settle().await;

        let mut actions = RACES[seed as usize % RACES.len()].to_vec();
        if seed as usize >= RACES.len() {
            actions.push(*[Action::Cancel, Action::Confirm, Action::Retry, Action::Kill].choose(&mut random).unwrap());
        }
        let is_erased = self.act_at_once(&actions, &ids, &tag, &mut random).await;
        self.settle().await;
        // Whatever the race has left open, another bulk action must not double it.
        self.act_at_once(&[Action::Resend, Action::Retry], &ids, &tag, &mut random).await;
        self.settle().await;

        let judged = if is_erased { self.judge_erasure(&tag).await } else { self.judge_results(&ids, &actions).await };
        let mailboxes = std::mem::take(&mut *self.mailboxes.lock());
        if mailboxes.values().any(|mailbox| mailbox.max_attempts.is_some_and(|max| mailbox.attempts > max)) {
            return Err(format!("an attempt began after the application had canceled its email, after {actions:?}"));
        }
        match mailboxes.values().filter(|mailbox| mailbox.taken > 1).count() {
            0 => judged.map_err(|breach| format!("{breach}, after {actions:?}")),
            doubled => Err(format!("{doubled} people got two emails, after {actions:?}")),
        }
    }

    fn invoice(&self, tag: &str, number: usize, random: &mut Random) -> pb::SendEmailRequest {
        let [customer, archive] = ["customer", "archive"].map(|name| format!("{name}-{number}@{tag}shop.example"));
        for address in [&customer, &archive] {
            let answers = [&LATER_ANSWERS[..], &FIRST_ANSWERS].map(|answers| *answers.choose(random).unwrap());
            self.mailboxes.lock().insert(address.clone(), Mailbox { answers: answers.into(), ..Default::default() });
        }
        let mut request = held(email_to(&customer));
        let email = request.email.as_mut().unwrap();
        email.bcc.push(pb::Mailbox { address: archive, name: String::new() });
        email.tags.push(tag.to_owned());
        request
    }

    /// Starts the actions within 30 ms, through the two processes in turn. Returns whether an erasure has skipped nothing.
    async fn act_at_once(&mut self, actions: &[Action], ids: &[String], tag: &str, random: &mut Random) -> bool {
        let channels = [self.steady.channel(), self.victim.as_ref().unwrap().channel()];
        let mut victim = self.victim.take_if(|_| actions.contains(&Action::Kill));
        let is_killed = victim.is_some();
        let site = &*self;
        let calls = actions.iter().zip(channels.iter().cycle()).map(|(action, channel)| {
            let delay = Duration::from_millis(random.random_range(0..30));
            let victim = victim.take_if(|_| *action == Action::Kill);
            async move {
                sleep(delay).await;
                if let Some(victim) = victim {
                    sleep(delay * 3).await;
                    victim.kill().await;
                }
                if *action == Action::CancelAsApplication {
                    join_all(ids.iter().step_by(2).map(|id| site.cancel_as_application(id))).await;
                }
                let answer = act(*action, OperatorServiceClient::new(channel.clone()), tag).await;
                assert!(answer.is_ok() || is_killed, "{action:?}: {answer:?}");
                answer.unwrap_or(false)
            }
        });
        let is_erased = join_all(calls).await.contains(&true);
        if is_killed {
            self.victim = Some(Process::start(&self.database, &self.setup).await);
        }
        is_erased
    }

    /// Afterwards a recipient is `PENDING` only if an attempt is in progress, which the provider may not have seen yet.
    async fn cancel_as_application(&self, id: &str) {
        self.steady.cancel(id).await;
        for recipient in self.steady.status(id).await.recipients {
            let mut mailboxes = self.mailboxes.lock();
            let mailbox = mailboxes.get_mut(&recipient.address).unwrap();
            mailbox.max_attempts = Some(mailbox.attempts + usize::from(recipient.result() == pb::EmailResult::Pending));
        }
    }

    async fn settle(&self) {
        until("no email waits", || async { self.database.count("pending where failed_at is null").await == 0 }).await;
    }

    async fn judge_erasure(&self, tag: &str) -> Result<(), String> {
        let columns = self.database.columns_containing(&format!("@{tag}shop")).await;
        if columns.is_empty() { Ok(()) } else { Err(format!("all were erased, but {columns:?} keep an address")) }
    }

    async fn judge_results(&self, ids: &[String], actions: &[Action]) -> Result<(), String> {
        for id in ids {
            for recipient in self.steady.status(id).await.recipients {
                // An erased recipient has no address.
                let Some(taken) = self.mailboxes.lock().get(&recipient.address).map(|mailbox| mailbox.taken) else {
                    continue;
                };
                let is_right = match recipient.result() {
                    pb::EmailResult::Sent => taken > 0 || actions.contains(&Action::Confirm),
                    pb::EmailResult::NotArrived => taken == 0,
                    result => result == pb::EmailResult::Unknown,
                };
                if !is_right {
                    return Err(format!("{} has got {taken}, and is {:?}", recipient.address, recipient.result()));
                }
            }
        }
        Ok(())
    }
}

/// Returns whether it was an erasure that has skipped nothing.
async fn act(action: Action, mut operator: OperatorServiceClient<Channel>, tag: &str) -> Result<bool, tonic::Status> {
    let filter = pb::MessageFilter { tag: tag.to_owned(), ..Default::default() };
    let selection = Some(pb::MessageSelection { selection: Some(Selection::Filter(filter.clone())) });
    match action {
        Action::Kill | Action::CancelAsApplication => {}
        Action::Cancel => {
            drop(operator.cancel_messages(pb::CancelMessagesRequest { selection, dry_run: false }).await?)
        }
        Action::Confirm => {
            operator.confirm_messages(pb::ConfirmMessagesRequest { selection, ..Default::default() }).await?;
        }
        Action::Retry => {
            operator.retry_messages(pb::RetryMessagesRequest { selection, ..Default::default() }).await?;
        }
        Action::Resend => {
            let filter = Some(pb::MessageFilter { delivery: pb::DeliveryFilter::NotArrived.into(), ..filter });
            operator.resend_messages(pb::ResendMessagesRequest { filter, ..Default::default() }).await?;
        }
        Action::Erase => {
            let request = pb::EraseMessagesRequest { selection, allow_other_people: true, ..Default::default() };
            let answer = operator.erase_messages(request).await?.into_inner();
            return Ok(answer.still_on_their_way == 0 && answer.next_page_token.is_empty());
        }
    }
    Ok(false)
}
