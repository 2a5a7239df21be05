//! Builds emails with random attempts, events, cancellations and copies. Each must be in exactly the list of the result
//! that `GetStatus` gives, in place of its copies. Counts, previews, exports and reports must agree with those lists.
//!
//! For more: `POSTRIDER_TEST_OUTBOXES=0..50 cargo test --test server generated_outboxes -- --ignored`.

mod report;

use std::{
    collections::BTreeSet,
    env,
    ops::Range,
    time::{Duration, SystemTime},
};

use postrider_email::{
    delivery::{
        Attempt, Bounce, BounceReason, DeliveryEventKind, EmailResult as StoredResult, EventCause,
        OutcomeClass::{self, *},
        OutcomeScope, Verdict,
    },
    message::RecipientIndex,
};
use postrider_operations::list;
use postrider_proto::v1::{self as pb, EmailResult, GetStatusResponse, MessageFilter, message_selection::Selection};
use postrider_store::{Filter, ListQuery};
use postrider_test_support::{
    events::reports::{event, record},
    outbox::{attempt, claim, settlement},
    service::{Service, service},
};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use super::{
    client, mailbox,
    messages::{operator, round, send},
    request,
};

const RESULTS: [(EmailResult, StoredResult); 5] = [
    (EmailResult::Pending, StoredResult::Pending),
    (EmailResult::Sent, StoredResult::Sent),
    (EmailResult::Delivered, StoredResult::Delivered),
    (EmailResult::NotArrived, StoredResult::NotArrived),
    (EmailResult::Unknown, StoredResult::Unknown),
];

/// The answers after which another provider is asked.
const FAILURES: [(OutcomeClass, &str); 4] =
    [(Deferred, "451"), (Unavailable, "503"), (Unavailable, "500"), (Declined, "554")];
const ENDINGS: [(OutcomeClass, &str); 5] =
    [(Accepted, "250"), (Accepted, "250"), (Accepted, "250"), (RecipientRejected, "550"), (OutcomeUnknown, "")];

/// The number of emails in a whole outbox, without their copies.
const FAMILIES: u32 = 50;

type Ids = BTreeSet<String>;

struct Outbox {
    service: Service,
    random: StdRng,
    /// How many emails the client has sent.
    emails: u64,
}

/// How much is checked. Most of the time goes to PostgreSQL, which plans the statements of each list anew.
struct Effort {
    /// How many copies of copies the outbox must have.
    generations: usize,
    periods: usize,
    /// How many reports are compared with their lists.
    reports: usize,
}

#[tokio::test]
async fn each_email_is_in_exactly_the_list_of_its_result() {
    let mut outbox = Outbox::new(0).await;
    for number in 0..FAMILIES {
        Box::pin(outbox.add_family(number)).await;
        if number >= 10 && has_generations(&outbox.statuses_in_a_batch().await, 2) {
            break;
        }
    }
    Box::pin(outbox.add_one_of_each_result()).await;
    Box::pin(check(outbox, 0, Effort { generations: 2, periods: 1, reports: 3 })).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn in_generated_outboxes_each_email_is_in_exactly_the_list_of_its_result() {
    let range = env::var("POSTRIDER_TEST_OUTBOXES").unwrap_or_else(|_| "1..2".to_owned());
    let (start, end) = range.split_once("..").expect("a range, such as 0..50");
    for seed in start.parse().unwrap()..end.parse().unwrap() {
        let mut outbox = Outbox::new(seed).await;
        for number in 0..FAMILIES {
            Box::pin(outbox.add_family(number)).await;
        }
        Box::pin(check(outbox, seed, Effort { generations: 5, periods: 3, reports: usize::MAX })).await;
    }
}

/// Whether at least so many emails are copies of copies.
fn has_generations(all: &[GetStatusResponse], min: usize) -> bool {
    let is_copy = |id: &String| all.iter().any(|email| email.message_id == *id && !email.copy_of.is_empty());
    all.iter().filter(|email| is_copy(&email.copy_of)).count() >= min
}

async fn check(mut outbox: Outbox, seed: u64, effort: Effort) {
    let all = outbox.statuses().await;
    assert!(has_generations(&all, effort.generations), "seed {seed} has too few copies of copies");
    let originals = Vec::from_iter(all.iter().filter(|email| email.copy_of.is_empty()).cloned());
    assert_eq!(originals.len() as u64, outbox.emails, "seed {seed}");
    let fifth = originals.len() / 5;
    for _ in 0..effort.periods {
        let start = outbox.random.random_range(0..originals.len() - 2 * fifth);
        let end = outbox.random.random_range(start + fifth..originals.len());
        Box::pin(outbox.check_period(&originals, start..end, seed)).await;
    }
    for (result, stored) in RESULTS {
        Box::pin(outbox.check_result(&originals, result, stored, &format!("seed {seed}, {result:?}"))).await;
    }

    let missed = ids(&originals, |email| email.recipients.iter().any(|to| to.result() == EmailResult::NotArrived));
    let filter = MessageFilter { delivery: pb::DeliveryFilter::NotArrived.into(), ..Default::default() };
    assert_eq!(outbox.listed(&filter, false).await, missed, "seed {seed}");
    let by_result = MessageFilter { results: vec![EmailResult::NotArrived.into()], ..Default::default() };
    let not_arrived = ids(&originals, |email| email.result() == EmailResult::NotArrived);
    let (filter, listed) = if seed.is_multiple_of(2) { (by_result, not_arrived) } else { (filter, missed) };
    Box::pin(outbox.check_resend(&originals, filter, &listed)).await;
    Box::pin(outbox.check_retry(&all)).await;
    Box::pin(outbox.check_reports(seed, effort.reports)).await;
}

fn ids(all: &[GetStatusResponse], is_wanted: impl Fn(&GetStatusResponse) -> bool) -> Ids {
    all.iter().filter(|email| is_wanted(email)).map(|email| email.message_id.clone()).collect()
}

fn selection(selection: Selection) -> Option<pb::MessageSelection> {
    Some(pb::MessageSelection { selection: Some(selection) })
}

fn by_id(id: &str) -> Option<pb::MessageSelection> {
    selection(Selection::Ids(pb::MessageIds { message_ids: vec![id.to_owned()] }))
}

impl Outbox {
    async fn new(seed: u64) -> Self {
        Self { service: service().await, random: StdRng::seed_from_u64(seed), emails: 0 }
    }

    /// A small outbox cannot rely on chance for the rare results.
    async fn add_one_of_each_result(&mut self) {
        let service = &self.service;
        let later = "update pending set due_at = now() + interval '1 hour' where due_at is not null";
        service.database.execute(later).await;
        let delivered = send(service, request()).await.parse().unwrap();
        round(service, "primary", Accepted, None).await;
        let delivery = event(delivered, "primary", DeliveryEventKind::Delivered, "ada@example.com");
        record(&service.database, vec![delivery]).await;
        let unknown_outcome_policy = pb::UnknownOutcomePolicy::Hold.into();
        for class in [Accepted, MessageRejected, OutcomeUnknown] {
            send(service, pb::SendEmailRequest { unknown_outcome_policy, ..request() }).await;
            round(service, "primary", class, None).await;
        }
        send(service, request()).await;
        self.emails += 5;
    }

    /// Sends an email, and lets some things happen to it and to its copies.
    async fn add_family(&mut self, number: u32) {
        let mut request = request();
        let email = request.email.as_mut().unwrap();
        let person = |name: &str| mailbox(&format!("{name}.{number}@{name}.example"), "");
        email.to = Vec::from_iter(["ada", "bob"].into_iter().take(self.random.random_range(1..=2)).map(person));
        email.bcc.extend(self.random.random_bool(0.4).then(|| person("archive")));
        let tags = ["organiser-a", "organiser-b", "vip"].into_iter().zip([2, 3, 7]);
        email.tags = tags.filter(|(_, every)| number.is_multiple_of(*every)).map(|(tag, _)| tag.to_owned()).collect();
        email.document_type = if number.is_multiple_of(4) { "INVOICE" } else { "" }.into();
        request.correlation_id = format!("order-{number}");
        let mut family = vec![send(&self.service, request).await];
        self.emails += 1;

        // Every fifth email keeps failing or bouncing, and is sent again each time.
        for step in 0..if number.is_multiple_of(5) { self.random.random_range(2..=4) } else { 0 } {
            let latest = self.status(family.last().unwrap()).await;
            self.miss(&latest).await;
            if self.random.random_bool(0.4) {
                let original = self.status(&family[0]).await;
                family.extend(self.resend(&original, 10 + step).await);
            } else {
                self.resend_family(number, &mut family).await;
            }
        }
        for step in 0..self.random.random_range(0..=7) {
            let is_latest = self.random.random_bool(0.7);
            let id = if is_latest { family.last() } else { family.choose(&mut self.random) }.unwrap().clone();
            let email = self.status(&id).await;
            let is_waiting = matches!(email.status(), pb::Status::NotYetSent | pb::Status::RequiredResend);
            match self.random.random_range(0..10) {
                0..8 if is_waiting => self.round(&email).await,
                0..4 => self.report(&email).await,
                4 => self.resend_family(number, &mut family).await,
                5..8 => family.extend(self.resend(&email, step).await),
                8 => {
                    let request = pb::CancelMessagesRequest { selection: by_id(&id), dry_run: false };
                    operator(&self.service).await.cancel_messages(request).await.unwrap();
                }
                _ => {
                    let request = pb::RetryMessagesRequest { selection: by_id(&id), ..Default::default() };
                    let request = pb::RetryMessagesRequest { include_outcome_unknown: true, ..request };
                    operator(&self.service).await.retry_messages(request).await.unwrap();
                }
            }
        }
    }

    /// Sends a waiting message. Some rounds are its last, some are longer than a list reads in full, and some never end.
    async fn round(&mut self, email: &GetStatusResponse) {
        let (database, id) = (&self.service.database, &email.message_id);
        let ending = ["rounds = rounds", "rounds = rounds", "give_up_at = now()", "hold = true"];
        let ending = ending.choose(&mut self.random).unwrap();
        let later = "update pending set due_at = now() + interval '1 hour' where due_at is not null";
        database.execute(&format!("{later}; update pending set due_at = now(), {ending} where id = '{id}'")).await;
        // The claim ends a message whose time is over.
        let Some(claimed) = claim(&database.outbox, 1).await.pop() else { return };
        if self.random.random_bool(0.05) {
            return;
        }
        let count = u16::try_from(email.recipients.len()).unwrap();
        let open = claimed.open.clone().unwrap_or_else(|| (0..count).map(RecipientIndex).collect());
        let failures = *[0, 0, 0, 1, 2, 12].choose(&mut self.random).unwrap();
        let mut attempts = Vec::from_iter((0..failures).map(|_| self.attempt(&open, &FAILURES)));
        attempts.push(self.attempt(&open, &[&FAILURES[..], &ENDINGS].concat()));
        self.service.database.outbox.settle(&[settlement(&claimed, count, attempts)]).await.unwrap();
    }

    /// Lets a waiting message fail, or bounce for all its recipients.
    async fn miss(&mut self, email: &GetStatusResponse) {
        let (database, id) = (&self.service.database, &email.message_id);
        let later = "update pending set due_at = now() + interval '1 hour' where due_at is not null";
        let due = format!("update pending set due_at = now() where id = '{id}' and failed_at is null");
        database.execute(&format!("{later}; {due}")).await;
        let Some(claimed) = claim(&database.outbox, 1).await.pop() else { return };
        let count = u16::try_from(email.recipients.len()).unwrap();
        let bounces = self.random.random_bool(0.5);
        let answer = if bounces { (Accepted, "250") } else { (RecipientRejected, "550") };
        let attempt = self.attempt(&Vec::from_iter((0..count).map(RecipientIndex)), &[answer]);
        let provider = attempt.provider.clone().unwrap();
        let database = &self.service.database;
        database.outbox.settle(&[settlement(&claimed, count, vec![attempt])]).await.unwrap();
        let bounce = |to: &pb::RecipientStatus| {
            let mut report = event(id.parse().unwrap(), provider.as_str(), DeliveryEventKind::Bounced, &to.address);
            report.event.bounce = Some(Bounce { permanent: false, reason: BounceReason::MailboxFull });
            report
        };
        record(database, email.recipients.iter().filter(|_| bounces).map(bounce).collect()).await;
        database.execute("delete from suppression").await;
    }

    /// Sends again what has not arrived of one email, and adds the copies to its family.
    async fn resend_family(&self, number: u32, family: &mut Vec<String>) {
        let correlation_id = format!("order-{number}");
        let stored = sqlx::query_scalar("select id::text from message where correlation_id = $1 order by message.id");
        let stored = stored.bind(correlation_id.clone());
        let delivery = pb::DeliveryFilter::NotArrived.into();
        let filter = Some(MessageFilter { correlation_id, delivery, ..Default::default() });
        let request = pb::ResendMessagesRequest { filter, ..Default::default() };
        operator(&self.service).await.resend_messages(request).await.unwrap();
        *family = stored.fetch_all(&self.service.database.sql).await.unwrap();
    }

    fn attempt(&mut self, open: &[RecipientIndex], answers: &[(OutcomeClass, &str)]) -> Attempt {
        let mut attempt = attempt(["primary", "backup"].choose(&mut self.random).unwrap(), &[]);
        let shared = answers.choose(&mut self.random).filter(|_| self.random.random_bool(0.6));
        for index in open {
            let (class, code) = shared.or_else(|| answers.choose(&mut self.random)).unwrap();
            attempt.outcome.verdicts.push((*index, Verdict::new(*class, OutcomeScope::Provider, *code, "so it said")));
        }
        attempt
    }

    async fn report(&mut self, email: &GetStatusResponse) {
        use DeliveryEventKind::{Bounced, Complained, Delayed, Delivered};
        let addresses = email.recipients.iter().map(|recipient| recipient.address.as_str());
        let mut events = Vec::new();
        for address in addresses.chain(self.random.random_bool(0.1).then_some("")) {
            let kinds = [Delivered, Delivered, Delivered, Bounced, Bounced, Delayed, Complained];
            let (kind, provider) = (kinds.choose(&mut self.random), ["primary", "backup"].choose(&mut self.random));
            let mut report = event(email.message_id.parse().unwrap(), provider.unwrap(), *kind.unwrap(), address);
            if report.event.kind == Bounced && self.random.random_bool(0.5) {
                report.event.bounce = Some(Bounce { permanent: false, reason: BounceReason::Blocked });
                report.event.cause = Some(EventCause::Ip);
            }
            events.extend(self.random.random_bool(0.8).then_some(report));
        }
        record(&self.service.database, events).await;
    }

    /// Returns the copy, unless the email cannot have one yet.
    async fn resend(&mut self, email: &GetStatusResponse, step: u32) -> Option<String> {
        let address = email.recipients.choose(&mut self.random).unwrap().address.clone();
        let (to, in_place_of) = match self.random.random_range(0..3) {
            0 => (String::new(), String::new()),
            1 => (address, String::new()),
            _ => (format!("right-{step}.{address}"), address),
        };
        let message_id = email.message_id.clone();
        let request =
            pb::ResendMessageRequest { message_id, to, in_place_of, remove_suppression: true, ..Default::default() };
        Some(operator(&self.service).await.resend_message(request).await.ok()?.into_inner().message_id)
    }

    async fn status(&self, id: &str) -> GetStatusResponse {
        let request = pb::GetStatusRequest { message_id: id.to_owned(), ..Default::default() };
        client(&self.service).await.get_status(request).await.unwrap().into_inner()
    }

    async fn stored_ids(&self) -> Vec<String> {
        let stored = sqlx::query_scalar::<_, String>("select id::text from message order by message.id");
        stored.fetch_all(&self.service.database.sql).await.unwrap()
    }

    /// Reads each status alone, so that it cannot share a mistake with the lists, which read many families together.
    async fn statuses(&self) -> Vec<GetStatusResponse> {
        let mut all = Vec::new();
        for id in self.stored_ids().await {
            all.push(self.status(&id).await);
        }
        all
    }

    async fn statuses_in_a_batch(&self) -> Vec<GetStatusResponse> {
        let request = pb::BatchGetStatusRequest { message_ids: self.stored_ids().await };
        let answer = client(&self.service).await.batch_get_status(request).await.unwrap().into_inner();
        assert!(answer.errors.is_empty(), "{:?}", answer.errors);
        answer.messages
    }

    /// Reads a list in small pages.
    async fn listed(&self, filter: &MessageFilter, with_fates: bool) -> Ids {
        let (mut operator, mut found) = (operator(&self.service).await, Ids::new());
        let mut request =
            pb::ListMessagesRequest { filter: Some(filter.clone()), page_size: 7, with_fates, ..Default::default() };
        loop {
            let page = operator.list_messages(request.clone()).await.unwrap().into_inner();
            for row in page.messages {
                assert!(!with_fates || filter.results.contains(&row.result), "{row:?}");
                assert!(found.insert(row.message_id), "an email is listed twice");
            }
            if page.next_page_token.is_empty() {
                return found;
            }
            request.page_token = page.next_page_token;
        }
    }

    async fn count(&self, filter: Filter) -> usize {
        let query = ListQuery { filter, search: None };
        let count = list::count(&self.service.database.outbox, &query, Duration::MAX).await.unwrap();
        count.messages.try_into().unwrap()
    }

    async fn check_result(&self, all: &[GetStatusResponse], result: EmailResult, stored: StoredResult, name: &str) {
        let expected = ids(all, |email| email.result() == result);
        assert!(!expected.is_empty(), "{name}: no email has it");
        let filter = MessageFilter { results: vec![result.into()], ..Default::default() };
        for with_fates in [false, true] {
            let listed = self.listed(&filter, with_fates).await;
            let wrong = all.iter().find(|email| listed.contains(&email.message_id) != (email.result() == result));
            assert!(wrong.is_none(), "{name}: {wrong:#?}");
        }

        let counted = |is_canceled| self.count(Filter { results: vec![stored], is_canceled, ..Filter::default() });
        assert_eq!(counted(None).await, expected.len(), "{name}");
        assert_eq!(counted(Some(true)).await + counted(Some(false)).await, expected.len(), "{name}");
        let with_status = |status| ids(all, |email| email.result() == result && email.status() == status).len();
        // Of a canceled email that some recipients have got, the status is that it was sent.
        let is_given_up = |email: &GetStatusResponse| email.status() == pb::Status::Canceled && email.copies.is_empty();
        let given_up = ids(all, |email| email.result() == result && is_given_up(email)).len();
        let bounds = given_up..=with_status(pb::Status::Canceled) + with_status(pb::Status::SuccessSent);
        assert!(bounds.contains(&counted(Some(true)).await), "{name}");

        let mut operator = operator(&self.service).await;
        let request = pb::ExportMessagesRequest { filter: Some(filter.clone()), ..Default::default() };
        let csv = operator.export_messages(request).await.unwrap().into_inner().csv;
        assert_eq!(ids(all, |email| has_row(&csv, &email.message_id)), expected, "{name}");

        let request = pb::ListMessagesRequest { filter: Some(filter.clone()), ..Default::default() };
        let rows = operator.list_messages(request).await.unwrap().into_inner().messages;
        let deciding = rows.into_iter().flat_map(|row| row.deciding_messages).map(|message| message.message_id);
        let named = pb::MessageIds { message_ids: deciding.collect() };
        let mut previews = Vec::new();
        let with_scheduled = MessageFilter { scheduled: pb::ScheduledFilter::Included.into(), ..filter.clone() };
        for selected in [Selection::Ids(named), Selection::Filter(with_scheduled)] {
            let cancel = pb::CancelMessagesRequest { selection: selection(selected.clone()), dry_run: true };
            let retry =
                pb::RetryMessagesRequest { selection: selection(selected), dry_run: true, ..Default::default() };
            let canceled = operator.cancel_messages(cancel).await.unwrap().into_inner();
            let retried = operator.retry_messages(retry).await.unwrap().into_inner();
            previews.push([canceled.count, canceled.may_have_been_sent, retried.count, retried.may_have_arrived]);
        }
        assert_eq!(previews[0], previews[1], "{name}");

        // In a list for one domain, only the recipient there counts.
        let is_archive = |to: &&pb::RecipientStatus| to.address.ends_with("@archive.example");
        let expected =
            ids(all, |email| email.recipients.iter().find(is_archive).is_some_and(|to| to.result() == result));
        let filter = MessageFilter { recipient_domain: "archive.example".into(), ..filter };
        assert_eq!(self.listed(&filter, true).await, expected, "{name}");
    }

    /// Each person who was missed in a period is in its list, count, export and preview exactly once.
    async fn check_period(&self, originals: &[GetStatusResponse], period: Range<usize>, seed: u64) {
        let [after, before] = [period.start, period.end].map(|index| originals[index].accepted_at.unwrap());
        let emails = &originals[period];
        let is_missed = |to: &&pb::RecipientStatus| to.result() == EmailResult::NotArrived;
        let persons = emails.iter().flat_map(|email| email.recipients.iter().filter(is_missed));
        let mut missed = Vec::from_iter(persons.map(|to| to.address.as_str()));
        missed.sort_unstable();
        // A corrected address ends with the first one.
        let assert_once = |addresses: Vec<String>, place: &str| {
            let person = |address: &String| missed.iter().find(|first| address.ends_with(*first)).copied();
            let mut found = Vec::from_iter(addresses.iter().map(|address| person(address).expect(address)));
            found.sort_unstable();
            assert_eq!(found, missed, "seed {seed}, {place}");
        };

        let mut operator = operator(&self.service).await;
        let period = MessageFilter { accepted_after: Some(after), accepted_before: Some(before), ..Default::default() };
        let filter = Some(MessageFilter { delivery: pb::DeliveryFilter::NotArrived.into(), ..period });
        let request = pb::ListMessagesRequest { filter: filter.clone(), with_fates: true, ..Default::default() };
        let rows = operator.list_messages(request).await.unwrap().into_inner().messages;
        let listed = rows.into_iter().flat_map(|row| row.recipients.into_iter().zip(row.recipient_fates));
        assert_once(
            listed.filter(|(_, to)| to.result() == EmailResult::NotArrived).map(|(to, _)| to).collect(),
            "list",
        );

        let request = pb::ExportMessagesRequest { filter: filter.clone(), ..Default::default() };
        let file = operator.export_messages(request).await.unwrap().into_inner().csv;
        let records = csv::Reader::from_reader(&file[..]).into_records().map(Result::unwrap);
        assert_once(records.filter(|row| &row[12] == "NOT_ARRIVED").map(|row| row[2].to_owned()).collect(), "export");

        let request = pb::ResendMessagesRequest { filter, dry_run: true, ..Default::default() };
        let preview = operator.resend_messages(request).await.unwrap().into_inner();
        let skipped = preview.skipped_recipients.into_iter().map(|to| to.address);
        assert_once(preview.resent_recipients.into_iter().map(|to| to.address).chain(skipped).collect(), "preview");

        let [accepted_after, accepted_before] =
            [after, before].map(|time| Some(SystemTime::try_from(time).unwrap().into()));
        let (results, is_canceled) = (vec![StoredResult::NotArrived], Some(false));
        let tab = Filter { results, is_canceled, accepted_after, accepted_before, ..Filter::default() };
        let query = ListQuery { filter: tab.clone(), search: None };
        let rows =
            list::page(&self.service.database.outbox, &query, list::Detail::Ids, None, 100).await.unwrap().messages;
        assert_eq!(self.count(tab).await, rows.len(), "seed {seed}");
        for email in emails.iter().filter(|email| email.result() == EmailResult::NotArrived) {
            let times = rows.iter().filter(|row| row.summary.id.to_string() == email.message_id).count();
            let is_canceled = email.events.iter().any(|event| event.kind() == pb::EventKind::Canceled);
            let has_copies = email.recipients.iter().all(|to| to.deciding_copy.is_some());
            assert!(times == 1 || (times == 0 && is_canceled && !has_copies), "seed {seed}: {email:#?}");
        }
    }

    /// The preview accounts for each listed email, the resend does what it says, and only the missed get a copy.
    async fn check_resend(&self, all: &[GetStatusResponse], filter: MessageFilter, listed: &Ids) {
        let mut operator = operator(&self.service).await;
        let request = pb::ResendMessagesRequest { filter: Some(filter), ..Default::default() };
        let mut totals = Vec::new();
        for dry_run in [true, false] {
            let mut request = pb::ResendMessagesRequest { dry_run, ..request.clone() };
            let (mut handled, mut resent) = (0, BTreeSet::new());
            loop {
                let page = operator.resend_messages(request.clone()).await.unwrap().into_inner();
                handled += page.count + page.already_sent + page.delivered + page.expired + page.other_skipped;
                resent.extend(page.resent_recipients.into_iter().map(|to| (to.message_id, to.address)));
                request.page_token = page.next_page_token;
                if request.page_token.is_empty() {
                    break;
                }
            }
            assert_eq!(handled, listed.len() as u64);
            totals.push(resent);
        }
        assert_eq!(totals[0], totals[1]);
        for (id, address) in &totals[0] {
            let email = all.iter().find(|email| email.message_id == *id).unwrap();
            let recipient = email.recipients.iter().find(|to| address.ends_with(&to.address)).unwrap();
            assert_eq!(recipient.result(), EmailResult::NotArrived, "{email:#?}");
        }
    }

    /// A retry does what its preview says, and makes nobody wait who may have had the email.
    async fn check_retry(&self, earlier: &[GetStatusResponse]) {
        let before = Vec::from_iter(self.statuses_in_a_batch().await.into_iter().filter(|email| {
            earlier.iter().any(|other| other.message_id == email.message_id)
                && email.status().as_str_name().contains("FAILED")
        }));
        let mut counts = Vec::new();
        for dry_run in [true, false] {
            let selection = selection(Selection::Filter(super::selection::everything()));
            let request = pb::RetryMessagesRequest { selection, dry_run, ..Default::default() };
            counts.push(operator(&self.service).await.retry_messages(request).await.unwrap().into_inner());
        }
        assert_eq!(counts[0], counts[1]);
        assert!(counts[0].count + counts[0].may_have_arrived > 0);
        for email in before {
            let after = self.status(&email.message_id).await;
            for (was, is) in email.recipients.iter().zip(&after.recipients) {
                let is_doubled = was.result() == EmailResult::Unknown && is.result() == EmailResult::Pending;
                assert!(!is_doubled, "{email:#?}");
            }
        }
    }
}

fn has_row(csv: &[u8], id: &str) -> bool {
    // A copy names its original too, but not in a cell of its own.
    str::from_utf8(csv).unwrap().contains(&format!(",{id},"))
}
