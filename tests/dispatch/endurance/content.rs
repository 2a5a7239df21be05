//! Content in a store of three nodes, while a node is killed, the store is frozen and the service is killed.

use std::{cell::RefCell, collections::BTreeMap, ops::Range, time::Duration};

use futures_util::stream::{self, StreamExt as _};
use postrider_config::Retention;
use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_email::message::MessageId;
use postrider_proto::v1::{ProviderMode, SendEmailRequest};
use postrider_store::RetentionJob;
use postrider_test_support::{
    bucket::Bucket,
    caller::{Caller, WAIT_TIMEOUT, until},
    invoice::Invoice,
    postgres::Database,
    process::Process,
    seaweed::Seaweed,
    setup::Setup,
    web::WebPort,
};
use tokio::time::{Instant, sleep};

use super::{Form, load::may_be_retried};

const CALLERS: usize = 32;

/// `content_store.timeout`.
const TIMEOUT: Duration = Duration::from_secs(3);

/// For so many invoices that arrive, one more is rejected and stays as a failed message.
const SENT_PER_FAILED: usize = 100;

/// Callers of a service that may be replaced.
struct Callers {
    current: RefCell<Caller>,
    /// The number of each accepted invoice, by the ID of its message.
    accepted: RefCell<BTreeMap<String, usize>>,
}

impl Callers {
    /// Sends these invoices. `disturb` runs when half of them are accepted, and the next are under way.
    async fn send(&self, numbers: Range<usize>, disturb: impl AsyncFnOnce()) {
        let half = numbers.len() / 2;
        let mut calls = stream::iter(numbers).map(|number| self.send_one(number)).buffer_unordered(CALLERS);
        calls.by_ref().take(half).count().await;
        disturb().await;
        calls.count().await;
    }

    async fn send_one(&self, number: usize) {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        let id = loop {
            let caller = self.current.borrow().clone();
            match caller.try_send(request(number)).await {
                Ok(id) => break id,
                Err(status) => assert!(may_be_retried(&status) && Instant::now() < deadline, "{status:?}"),
            }
            sleep(Duration::from_millis(20)).await;
        };
        assert_eq!(self.accepted.borrow_mut().insert(id, number), None, "two emails, one message");
    }
}

fn is_rejected(number: usize) -> bool {
    number.is_multiple_of(SENT_PER_FAILED + 1)
}

fn request(number: usize) -> SendEmailRequest {
    match is_rejected(number) {
        true => Invoice(number).request_to(&format!("reader-{number}@bad.example")),
        false => Invoice(number).request(),
    }
}

#[tokio::test]
#[ignore = "needs weed"]
async fn all_emails_arrive_whole_through_failures_of_the_store_and_only_needed_objects_stay() {
    let form = Form::chosen();
    let to_send = form.of(1_000, 10_000);
    let (database, bucket) = tokio::join!(Database::new(), async { Bucket::at(Seaweed::replicated().await).await });
    let provider = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    provider.set_fault("reject:*@bad.example".parse().unwrap()).unwrap();
    // Without the express path, every email that arrives was read from where it is stored.
    let setup = Setup::new().smtp("relay", provider.address()).set("dispatch.express", false);
    let setup = bucket.add_to(setup).set("content_store.timeout", format!("{}s", TIMEOUT.as_secs()));
    let setup = setup.set("providers.relay.concurrency", 16).set("dispatch.lease", "5s");
    let setup = setup.set("dispatch.lease_renewal", "1s").set("web.listen", "127.0.0.1:0");

    let all = to_send + to_send / SENT_PER_FAILED;
    let (service, accepted) = send_through_failures(&database, &bucket, &setup, all).await;
    for count in (0..=to_send as u64).step_by(500) {
        provider.inbox().wait_until(|inbox| inbox.count() >= count, WAIT_TIMEOUT).await.expect("they arrive");
    }
    until("all have ended", || async { database.count("pending where due_at is not null").await == 0 }).await;
    service.finish().await;

    let mails = provider.inbox().all();
    assert_eq!((mails.len(), database.count("outbox where status = 'SUCCESS_SENT'").await), (to_send, to_send as i64));
    for mail in &mails {
        Invoice(accepted[mail.id()]).assert_whole(mail.content.bytes().unwrap());
    }
    let rows = database.content_rows().await;
    assert!(rows.keys().eq(accepted.keys()), "other messages are stored than were accepted");
    let in_store = rows.values().filter(|row| row.part.is_some()).count();
    assert!(all / 2 < in_store && in_store < all, "{in_store} of {all} went to the store");

    let swept = retain_and_sweep(&database, &bucket, &accepted).await;
    let duplicates = provider.inbox().counts().duplicates;
    let counts = format!("{all} accepted, {in_store} in the store, {to_send} arrived whole, {duplicates} duplicates");
    form.report("content store", &format_args!("{counts}; {swept}"));
}

/// Sends that many invoices in four parts, with a failure in each of the first three. Returns the service that runs in
/// the end, and the number of each invoice by its ID.
async fn send_through_failures(
    database: &Database,
    bucket: &Bucket,
    setup: &Setup,
    all: usize,
) -> (Process, BTreeMap<String, usize>) {
    let part = |index: usize| index * all / 4..(index + 1) * all / 4;
    let first = Process::start(database, setup).await;
    let web = WebPort::of(&first).await;
    let is_up = || async { web.metrics().await.series("postrider_content_store_up").iter().any(|(_, up)| *up == 1.0) };
    let callers = Callers { current: RefCell::new(Caller::clone(&first)), accepted: RefCell::default() };

    until("the store works", is_up).await;
    // Nothing is sent before the node is killed, so all that it has is read from the other nodes.
    first.set_provider_mode("relay", ProviderMode::Off).await.unwrap();
    let kill_node = async || {
        assert!(bucket.server.kill_volume_server() > 5_000, "the node had no content: this proves nothing");
        first.set_provider_mode("relay", ProviderMode::On).await.unwrap();
    };
    callers.send(part(0), kill_node).await;
    until("the store works", is_up).await;

    let freeze = async || {
        bucket.server.freeze();
        sleep(2 * TIMEOUT).await;
    };
    callers.send(part(1), freeze).await;
    bucket.server.thaw();
    until("the store works", is_up).await;

    let mut second = None;
    let restart = async || {
        first.kill().await;
        let service = second.insert(Process::start(database, setup).await);
        callers.current.replace(Caller::clone(service));
    };
    callers.send(part(2), restart).await;
    callers.send(part(3), async || ()).await;
    (second.expect("it was started"), callers.accepted.take())
}

/// Runs retention and the sweep nine days later, and checks what is left. Returns the counts.
async fn retain_and_sweep(database: &Database, bucket: &Bucket, accepted: &BTreeMap<String, usize>) -> String {
    let before = bucket.objects().await.len();
    let unnamed = before - database.needed_objects().await.len();
    let outbox = bucket.outbox(database).await;
    outbox.clock().correct(time::Duration::days(9));
    let mut job = RetentionJob::new(outbox.clone(), Retention::default());
    // Autovacuum may be using a partition.
    while job.run_at(outbox.clock().now()).await.unwrap().days_locked > 0 {}
    let deleted = job.sweep().await.unwrap();

    let left = bucket.objects().await;
    assert_eq!(left, database.needed_objects().await);
    assert!(deleted > 0 && !left.is_empty(), "{deleted} objects were deleted, and {} are left", left.len());
    let failed = accepted.iter().filter(|(_, number)| is_rejected(**number));
    let failed: Vec<MessageId> = failed.map(|(id, _)| id.parse().unwrap()).collect();
    let contents = outbox.contents(&failed).await.unwrap();
    assert_eq!((contents.len(), database.count("message").await), (failed.len(), failed.len() as i64));
    for (id, content) in contents {
        let (email, invoice) = (content.unwrap().email, Invoice(accepted[&id.to_string()]));
        assert!(email.text == Some(invoice.text()) && email.attachments[0].content == invoice.pdf(), "{invoice:?}");
    }
    let (left, failed) = (left.len(), failed.len());
    format!("{before} objects ({unnamed} that no row named), {deleted} swept, {left} left for {failed} failed messages")
}
