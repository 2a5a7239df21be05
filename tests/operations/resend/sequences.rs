//! Holds the promises of sending again against generated sequences of refusals, bounces, lost replies, reports that
//! disagree, and actions of operators. Each sequence has one original, and is judged by what the provider has received.
//! Reports come late and in any order. The provider also reports its refusals, and does so before its reply too. Each
//! display must show the result of each email. `make sequences` runs 2,000.
//!
//! To look at one: `POSTRIDER_TEST_SEQUENCES=17..18 cargo test --test operations generated_sequences -- --ignored`.

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    ops::Range,
    sync::Arc,
    time::Duration,
};

use axum::{Json, Router, extract::State};
use futures_util::{StreamExt, stream};
use parking_lot::Mutex;
use postrider_email::delivery::{
    Bounce, BounceReason,
    DeliveryEventKind::{Bounced, Delayed, Delivered},
    IncomingEvent,
};
use postrider_proto::v1::{self as pb, message_selection::Selection, operator_service_client::OperatorServiceClient};
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to},
    events::reports::{event, record},
    postgres::Database,
    process::Process,
    setup::Setup,
};
use rand::{
    RngExt, SeedableRng,
    rngs::Xoshiro256PlusPlus as Random,
    seq::{IndexedRandom, SliceRandom},
};
use serde_json::{Value, json};
use tokio::{
    net::TcpListener,
    time::{Instant, sleep},
};
use tonic::{Code, transport::Channel};

use super::displays::Displays;

/// What the provider does with a recipient. A deferral is final, since a message has one round.
const ANSWERS: [&str; 6] = ["delivers", "delivers", "bounces", "rejected", "rejected", "deferred"];

/// The provider takes the email or not, and tells nothing about it, neither in its reply nor in an event.
const LOST_REPLIES: [&str; 2] = ["delivers silently", "drops silently"];

/// The provider accepts the email, and the reports about it disagree. `reports` has them.
const DISAGREEMENTS: [&str; 5] = [
    "delivers beside a bounce",
    "delivers after a bounce",
    "bounces after a delivery",
    "bounces by its clock",
    "disputed",
];

/// The answers after which a delivery stands.
const DELIVERIES: [&str; 3] = ["delivers", "delivers beside a bounce", "delivers after a bounce"];

/// The events that follow an answer, if it is an acceptance.
fn reports(answer: &str, id: &str, address: &str) -> Vec<IncomingEvent> {
    let report = |provider, kind, second: u64| {
        let mut report = event(id.parse().unwrap(), provider, kind, address);
        // Some seconds pass before the receiver answers.
        report.event.at += Duration::from_secs(5 + second);
        report
    };
    let temporary_bounce = |code: &str, second| {
        let mut report = report("gateway", Bounced, second);
        report.event.bounce = Some(Bounce { permanent: false, reason: BounceReason::Other });
        report.event.code = code.to_owned();
        report
    };
    match answer {
        "delivers" => vec![report("gateway", Delivered, 0)],
        "bounces" => vec![report("gateway", Bounced, 0)],
        "delivers beside a bounce" => vec![report("other", Delivered, 0), report("gateway", Bounced, 1)],
        "delivers after a bounce" => vec![temporary_bounce("452 4.2.2", 0), report("gateway", Delivered, 1)],
        "bounces after a delivery" => vec![report("gateway", Delivered, 0), temporary_bounce("452 4.2.2", 1)],
        "bounces by its clock" => vec![report("gateway", Bounced, 0), report("gateway", Delivered, 1)],
        "disputed" => vec![report("gateway", Delivered, 0), temporary_bounce("", 1), report("other", Bounced, 2)],
        _ => Vec::new(),
    }
}

/// The event that repeats a refusal, if it is one. The provider's clock is behind, so that the retry of an operator can
/// follow without a wait.
fn report_of_refusal(answer: &str, id: &str, address: &str, call: usize) -> Option<IncomingEvent> {
    let kind = match answer {
        "rejected" => Bounced,
        "deferred" => Delayed,
        _ => return None,
    };
    let mut report = event(id.parse().unwrap(), "gateway", kind, address);
    report.event.at -= Duration::from_secs(2);
    Some(IncomingEvent { deduplication_key: format!("call {call}"), ..report })
}

/// The person in Bcc. All others are in To.
const ARCHIVE: &str = "archive";

/// An address is `person.seed@domain`. Correcting it changes the domain.
fn person_of(address: &str) -> &str {
    address.split('@').next().unwrap()
}

/// What the provider knows of one person.
#[derive(Default)]
struct Mailbox {
    answer: &'static str,
    /// Whether the report of a refusal comes before the reply.
    reports_early: bool,
    /// Each message that was offered for the person, and whether it has arrived.
    offered: BTreeMap<String, bool>,
    /// The message and the answer of each call.
    calls: Vec<(String, &'static str)>,
    unreported: Vec<IncomingEvent>,
}

type Mailboxes = Arc<Mutex<BTreeMap<String, Mailbox>>>;

async fn answer(
    State((mailboxes, database)): State<(Mailboxes, Arc<Database>)>,
    Json(request): Json<Value>,
) -> Json<Value> {
    let (results, early_reports) = take(&mailboxes, &request);
    record(&database, early_reports).await;
    Json(json!({"recipients": results}))
}

/// Returns the result for each recipient, and the reports that overtake the reply.
fn take(mailboxes: &Mailboxes, request: &Value) -> (Vec<Value>, Vec<IncomingEvent>) {
    let id = request["message_id"].as_str().unwrap();
    let mut mailboxes = mailboxes.lock();
    let mut early_reports = Vec::new();
    let mut results = Vec::new();
    for recipient in request["recipients"].as_array().unwrap() {
        let address = recipient["address"].as_str().unwrap();
        let mailbox = mailboxes.get_mut(person_of(address)).unwrap();
        let arrives = mailbox.answer == "delivers";
        let reports = reports(mailbox.answer, id, address);
        let is_accepted = !reports.is_empty();
        mailbox.calls.push((id.to_owned(), mailbox.answer));
        mailbox.offered.insert(id.to_owned(), arrives);
        mailbox.unreported.extend(reports);
        let refusal = report_of_refusal(mailbox.answer, id, address, mailbox.calls.len());
        if mailbox.reports_early { &mut early_reports } else { &mut mailbox.unreported }.extend(refusal);
        results.push(
            json!({"index": recipient["index"], "status": if is_accepted { "accepted" } else { mailbox.answer }}),
        );
    }
    (results, early_reports)
}

fn seeds() -> Range<u64> {
    let Ok(range) = env::var("POSTRIDER_TEST_SEQUENCES") else { return 0..12 };
    let (start, end) = range.split_once("..").expect("a range, such as 0..1000");
    start.parse().unwrap()..end.parse().unwrap()
}

#[tokio::test]
#[ignore = "slow"]
async fn generated_sequences_double_no_email_and_hide_nobody() {
    drop(postrider_config::crypto_provider().install_default());
    let mailboxes = Mailboxes::default();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let setup = Setup::new().http("gateway", &format!("http://{}", listener.local_addr().unwrap()));
    let database = Arc::new(Database::new().await);
    let router = Router::new().fallback(answer).with_state((mailboxes.clone(), database.clone()));
    tokio::spawn(async { axum::serve(listener, router).await });
    let setup = setup.set("retry.max_rounds", 1).set("database.acquire_timeout", "30s");
    let service = Process::start(&database, &setup).await;
    let displays = Box::pin(Displays::start(database.clone(), setup)).await;

    let sequences =
        stream::iter(seeds()).map(|seed| Box::pin(Sequence::new(seed, &service, &database, &mailboxes).run(&displays)));
    let results: Vec<_> = sequences.buffer_unordered(3).collect().await;
    let broken = Vec::from_iter(results.into_iter().filter_map(Result::err));
    assert!(broken.is_empty(), "{} of {} sequences:\n{}", broken.len(), seeds().count(), broken.join("\n"));
    let copies = database.count("copy_link").await;
    assert!(seeds().count() == 1 || copies as usize > seeds().count(), "only {copies} copies were made");
    service.finish().await;
    displays.app.finish().await;
}

struct Sequence<'a> {
    seed: u64,
    random: Random,
    service: &'a Process,
    operator: OperatorServiceClient<Channel>,
    database: &'a Database,
    mailboxes: &'a Mailboxes,
    /// The recipients of the original.
    persons: Vec<String>,
    /// The original and its copies, oldest first, each with its addresses.
    messages: Vec<(String, Vec<String>)>,
    log: Vec<String>,
}

impl<'a> Sequence<'a> {
    fn new(seed: u64, service: &'a Process, database: &'a Database, mailboxes: &'a Mailboxes) -> Self {
        let names = ["customer", ARCHIVE, "partner"].into_iter().take(1 + seed as usize % 3);
        Self {
            seed,
            random: Random::seed_from_u64(seed),
            service,
            operator: OperatorServiceClient::new(service.channel()),
            database,
            mailboxes,
            persons: names.map(|name| format!("{name}.{seed}")).collect(),
            messages: Vec::new(),
            log: Vec::new(),
        }
    }

    async fn run(mut self, displays: &Displays) -> Result<(), String> {
        let lost_replies: &[&str] = if self.seed % 2 == 1 { &LOST_REPLIES } else { &[] };
        let disagreements: &[&str] = if self.seed % 4 >= 2 { &DISAGREEMENTS } else { &[] };
        let answers = [&ANSWERS, lost_replies, disagreements].concat();
        self.choose_answers(&answers[1..]);
        let mut request = email_to(&format!("{}@example.net", self.persons[0]));
        request.correlation_id = self.filter().correlation_id;
        let email = request.email.as_mut().unwrap();
        let mailboxes = self
            .persons
            .iter()
            .map(|person| pb::Mailbox { address: format!("{person}@example.net"), name: String::new() });
        (email.bcc, email.to) = mailboxes.partition(|mailbox| mailbox.address.starts_with(ARCHIVE));
        self.service.send(request).await;
        self.settle().await;
        for step in 0..self.random.random_range(1..=6) {
            // Some events arrive only after the next action.
            self.report(0.8).await;
            self.choose_answers(&answers);
            self.act(step).await;
            self.settle().await;
        }
        self.report(1.0).await;
        self.judge(displays).await.map_err(|breach| format!("seed {}: {breach}: {}", self.seed, self.log.join("; ")))
    }

    fn has_disagreed(&self) -> bool {
        let mailboxes = self.mailboxes.lock();
        let mut calls = self.persons.iter().flat_map(|person| &mailboxes[person].calls);
        calls.any(|(_, answer)| DISAGREEMENTS.contains(answer))
    }

    fn filter(&self) -> pb::MessageFilter {
        pb::MessageFilter { correlation_id: format!("order-{}", self.seed), ..Default::default() }
    }

    fn not_arrived(&self) -> Option<pb::MessageFilter> {
        Some(pb::MessageFilter { delivery: pb::DeliveryFilter::NotArrived.into(), ..self.filter() })
    }

    fn choose_answers(&mut self, answers: &[&'static str]) {
        for person in &self.persons {
            let answer = *answers.choose(&mut self.random).unwrap();
            let mut mailboxes = self.mailboxes.lock();
            let mailbox = mailboxes.entry(person.clone()).or_default();
            mailbox.answer = answer;
            mailbox.reports_early = self.random.random();
            self.log.push(format!("{person} {answer}"));
        }
    }

    /// Waits until none of its messages is queued.
    async fn settle(&mut self) {
        let read =
            "select id::text, recipients, exists (select from pending where id = message.id and failed_at is null)
                    from message where correlation_id = $1 order by message.id";
        let deadline = Instant::now() + WAIT_TIMEOUT;
        loop {
            let query = sqlx::query_as(read).bind(self.filter().correlation_id);
            let rows: Vec<(String, Vec<String>, bool)> = query.fetch_all(&self.database.sql).await.unwrap();
            if rows.iter().all(|(.., is_queued)| !is_queued) {
                self.messages = rows.into_iter().map(|(id, addresses, _)| (id, addresses)).collect();
                return;
            }
            assert!(Instant::now() < deadline, "seed {}: a message stays queued", self.seed);
            sleep(Duration::from_millis(30)).await;
        }
    }

    /// Reports this share of the events that are due, in any order.
    async fn report(&mut self, share: f64) {
        for person in &self.persons {
            let mut due = std::mem::take(&mut self.mailboxes.lock().get_mut(person).unwrap().unreported);
            due.shuffle(&mut self.random);
            let (reported, late): (Vec<_>, Vec<_>) = due.into_iter().partition(|_| self.random.random_bool(share));
            self.mailboxes.lock().get_mut(person).unwrap().unreported.extend(late);
            for event in reported {
                record(self.database, vec![event]).await;
            }
        }
    }

    async fn act(&mut self, step: u32) {
        let index = self.random.random_range(0..self.messages.len());
        let (id, addresses) = self.messages[index].clone();
        let address = addresses.choose(&mut self.random).unwrap().clone();
        let actions = [
            "resend",
            "resend",
            "resend to one",
            "correct",
            "resend all",
            "retry",
            "retry all",
            "cancel",
            "cancel latest",
        ];
        let action = *actions.choose(&mut self.random).unwrap();
        self.log.push(format!("{action} (message {index}, {address})"));
        match action {
            "resend" => self.resend(id, String::new(), String::new()).await,
            "resend to one" => self.resend(id, address, String::new()).await,
            "correct" => self.resend(id, format!("{}@right-{step}.example", person_of(&address)), address).await,
            "resend all" => drop(self.resend_all(pb::ResendMessagesRequest::default()).await),
            "retry" => self.retry(Selection::Ids(pb::MessageIds { message_ids: vec![id] })).await,
            "retry all" => self.retry(Selection::Filter(self.filter())).await,
            "cancel latest" => drop(self.service.cancel(&self.messages.last().unwrap().0).await),
            _ => drop(self.service.cancel(&id).await),
        }
    }

    async fn resend(&mut self, message_id: String, to: String, in_place_of: String) {
        let request =
            pb::ResendMessageRequest { message_id, to, in_place_of, remove_suppression: true, ..Default::default() };
        if let Err(refusal) = self.operator.resend_message(request).await {
            assert!(
                refusal.code() == Code::FailedPrecondition && refusal.message().contains("a copy already"),
                "{refusal}"
            );
        }
    }

    async fn resend_all(&mut self, request: pb::ResendMessagesRequest) -> pb::ResendMessagesResponse {
        let request = pb::ResendMessagesRequest { filter: self.not_arrived(), ..request };
        self.operator.resend_messages(request).await.unwrap().into_inner()
    }

    async fn retry(&mut self, selection: Selection) {
        let selection = Some(pb::MessageSelection { selection: Some(selection) });
        self.operator.retry_messages(pb::RetryMessagesRequest { selection, ..Default::default() }).await.unwrap();
    }

    async fn judge(&mut self, displays: &Displays) -> Result<(), String> {
        self.judge_result().await?;
        let ids = Vec::from_iter(self.messages.iter().map(|(id, _)| id.as_str()));
        Box::pin(displays.check(&self.filter().correlation_id, &ids)).await?;
        if self.has_disagreed() {
            return self.judge_preview().await;
        }
        // The list leaves out unknown outcomes, and a retry after a lost reply may double an email.
        if self.with_lost_reply().is_empty() { self.judge_list().await } else { Ok(()) }
    }

    /// A resend must not select a recipient whose bounce the result overrules.
    async fn judge_preview(&mut self) -> Result<(), String> {
        let preview = self.resend_all(pb::ResendMessagesRequest { dry_run: true, ..Default::default() }).await;
        for to in preview.resent_recipients {
            let recipients = self.service.status(&to.message_id).await.recipients;
            let result =
                recipients.iter().find(|one| person_of(&one.address) == person_of(&to.address)).unwrap().result();
            if result != pb::EmailResult::NotArrived {
                return Err(format!("{} is {result:?}, and would get a copy", to.address));
            }
        }
        Ok(())
    }

    /// The messages for which a reply was lost.
    fn with_lost_reply(&self) -> BTreeSet<String> {
        let mailboxes = self.mailboxes.lock();
        let calls = self.persons.iter().flat_map(|person| &mailboxes[person].calls);
        calls.filter(|(_, answer)| LOST_REPLIES.contains(answer)).map(|(id, _)| id.clone()).collect()
    }

    async fn judge_result(&self) -> Result<(), String> {
        use pb::EmailResult::{Delivered, NotArrived, Sent, Unknown};
        let status = self.service.status(&self.messages[0].0).await;
        let with_lost_reply = self.with_lost_reply();
        for recipient in &status.recipients {
            let calls = self.counting_calls(&recipient.address).await;
            let has_answered = |wanted: &str| calls.iter().any(|(_, answer)| *answer == wanted);
            let is_delivered = DELIVERIES.into_iter().any(has_answered);
            let has_lost_reply = calls.iter().any(|(id, _)| with_lost_reply.contains(id));
            let is_right = match recipient.result() {
                Delivered => is_delivered,
                NotArrived => !is_delivered && !has_answered("delivers silently") && !has_answered("disputed"),
                Unknown => !is_delivered && (has_lost_reply || has_answered("disputed")),
                // Nothing is queued, and each acceptance has its event.
                _ => false,
            };
            if !is_right {
                return Err(format!("{} is {:?} after {calls:?}", recipient.address, recipient.result()));
            }
        }

        let in_to = status.recipients.iter().filter(|recipient| !recipient.address.starts_with(ARCHIVE));
        let results = Vec::from_iter(in_to.map(pb::RecipientStatus::result));
        let worst = [NotArrived, Unknown, Sent, Delivered].into_iter().find(|result| results.contains(result));
        if worst != Some(status.result()) {
            return Err(format!("the email is {:?}, and those in To are {results:?}", status.result()));
        }
        Ok(())
    }

    /// The message and the answer of each call for a person, except those from before the address was last corrected.
    async fn counting_calls(&self, first_address: &str) -> Vec<(String, &'static str)> {
        let person = person_of(first_address);
        let mut known = BTreeSet::new();
        let mut corrected_by = "";
        for (id, addresses) in &self.messages {
            // Each correction invents an address.
            if addresses.iter().any(|address| person_of(address) == person && known.insert(address)) {
                let status = self.service.status(id).await;
                if status.status() != pb::Status::Canceled || !status.copies.is_empty() {
                    corrected_by = id;
                }
            }
        }
        let calls = self.mailboxes.lock()[person].calls.clone();
        calls.into_iter().filter(|(id, _)| id.as_str() >= corrected_by).collect()
    }

    async fn judge_list(&mut self) -> Result<(), String> {
        let listed = self.listed_persons().await?;
        let mut served = Vec::new();
        for person in &self.persons {
            let mailboxes = self.mailboxes.lock();
            let Mailbox { offered, calls, .. } = &mailboxes[person];
            if !offered.values().any(|has_arrived| *has_arrived) && !listed.contains(person) {
                return Err(format!("{person} got nothing, and is not listed"));
            }
            if offered.values().last() == Some(&true) {
                if listed.contains(person) {
                    return Err(format!("{person} got the latest copy, and is listed"));
                }
                served.push((person.clone(), calls.len()));
            }
        }

        self.choose_answers(&["delivers"]);
        self.resend_all(pb::ResendMessagesRequest::default()).await;
        self.retry(Selection::Filter(self.filter())).await;
        self.settle().await;
        match served.iter().find(|(person, calls)| self.mailboxes.lock()[person].calls.len() > *calls) {
            Some((person, _)) => Err(format!("{person} got the latest copy, and a bulk action sent another")),
            None => Ok(()),
        }
    }

    /// The persons in "Not arrived", if the list, its JSON, its CSV and the preview agree.
    async fn listed_persons(&mut self) -> Result<BTreeSet<String>, String> {
        let request = pb::ListMessagesRequest { filter: self.not_arrived(), with_fates: true, ..Default::default() };
        let mut listed = Vec::new();
        let messages = self.operator.list_messages(request).await.unwrap().into_inner().messages;
        for message in &messages {
            let recipients = message.recipients.iter().zip(&message.recipient_fates);
            let missed = recipients.filter(|(_, fate)| fate.result() == pb::EmailResult::NotArrived);
            listed.extend(missed.map(|(address, _)| person_of(address).to_owned()));
        }
        listed.sort_unstable();

        let preview = self.resend_all(pb::ResendMessagesRequest { dry_run: true, ..Default::default() }).await;
        let resent = preview.resent_recipients.into_iter().map(|to| to.address);
        let skipped = preview.skipped_recipients.into_iter().map(|to| to.address);
        let mut previewed = Vec::from_iter(resent.chain(skipped).map(|address| person_of(&address).to_owned()));
        previewed.sort_unstable();
        if previewed != listed || messages.len() > 1 {
            return Err(format!("the preview has {previewed:?}, and the list {listed:?}, of {:?}", self.messages));
        }

        let ids = BTreeSet::from_iter(messages.iter().map(|message| message.message_id.as_str()));
        let request = pb::ExportMessagesRequest { filter: self.not_arrived(), ..Default::default() };
        let csv = self.operator.export_messages(request).await.unwrap().into_inner().csv;
        let in_csv = str::from_utf8(&csv).unwrap().lines().skip(1).filter_map(|row| row.split(',').nth(10));
        let json = self.list_as_json().await;
        let in_json = json["messages"].as_array().into_iter().flatten().filter_map(|row| row["messageId"].as_str());
        if BTreeSet::from_iter(in_csv) != ids || BTreeSet::from_iter(in_json) != ids {
            return Err("the CSV or the JSON differs from the list".to_owned());
        }
        Ok(listed.into_iter().collect())
    }

    async fn list_as_json(&self) -> Value {
        let filter = json!({"correlationId": self.filter().correlation_id, "delivery": "DELIVERY_FILTER_NOT_ARRIVED"});
        let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
        let request = client.post(format!("{}/postrider.v1.OperatorService/ListMessages", self.service.url()));
        request.json(&json!({"filter": filter})).send().await.unwrap().json().await.unwrap()
    }
}
