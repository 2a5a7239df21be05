//! Each statement that ends a message writes one status event, if the client has asked for them.

use postrider_config as config;
use postrider_email::{
    delivery::{Next, OutcomeClass, RecipientState, Status, StatusEvent},
    message::{ClientId, MessageId, RecipientIndex, UnknownOutcome},
};
use postrider_store::{
    EventBody, EventRetention, Member, Mode, RetentionJob, RetryOptions, StreamBounds, StreamPosition, StreamSelection,
    WebhookSelection,
};
use postrider_test_support::{
    caller::until,
    outbox::{DAY, Draft, HOUR, attempt, claim, settlement, settlement_of},
    postgres::Database,
};

use super::{begin, claimed_one, erase::erase, let_leases_run_out, settle::taken_over};

/// The advisory lock under which events get their positions.
const EVENT_POSITIONS: i64 = 0x0070_6f73_7472_696e;

/// Reads the events of the client "shop".
struct Reader<'a> {
    db: &'a Database,
    position: StreamPosition,
}

fn shop() -> StreamSelection {
    StreamSelection { client: ClientId::new("shop"), includes_status_events: true }
}

async fn bounds(db: &Database) -> StreamBounds {
    db.store.events.poll_streams(&[shop()]).await.unwrap()[0]
}

impl<'a> Reader<'a> {
    async fn new(db: &'a Database) -> Self {
        Self { db, position: bounds(db).await.removed }
    }

    /// The events of one read.
    async fn events(&mut self) -> Vec<StatusEvent> {
        bounds(self.db).await;
        let events = self.db.store.events.events_after(&shop(), self.position, 200).await.unwrap().expect("no gap");
        events.iter().for_each(|event| self.position.advance(event));
        let status = |event| if let EventBody::Status(event) = event { event } else { panic!("a delivery event") };
        events.into_iter().map(|stored| status(stored.event)).collect()
    }

    /// The same in short: the status, and the state and the outcome of each recipient.
    async fn lines(&mut self) -> Vec<String> {
        let line = |event: StatusEvent| {
            let recipients = event.recipients.iter().map(|recipient| {
                let outcome = recipient.verdict.as_ref().map_or("-", |verdict| verdict.class.as_str());
                format!(", {} {outcome}", recipient.state.as_str())
            });
            format!("{}{}", event.status, recipients.collect::<String>())
        };
        self.events().await.into_iter().map(line).collect()
    }
}

/// Sends a message with these outcomes for its recipients. The result is stored twice, as after a lost answer.
async fn send(db: &Database, client: &'static str, classes: &[OutcomeClass]) -> MessageId {
    let claimed = claimed_one(db, &Draft { client, recipients: classes.len(), ..Draft::default() }).await;
    let result = [settlement(&claimed, classes.len().try_into().unwrap(), vec![attempt("primary", classes)])];
    for _ in 0..2 {
        db.outbox.settle(&result).await.unwrap();
    }
    claimed.lease.id
}

async fn retry(db: &Database, id: MessageId) {
    let options =
        RetryOptions { include_outcome_unknown: true, include_too_old: false, longest_wait: DAY, mode: Mode::Write };
    assert!(db.outbox.retry(&[id], options).await.unwrap()[0].is_applied());
}

#[tokio::test]
async fn a_round_that_ends_its_message_has_one_event_and_another_round_has_none() {
    use OutcomeClass::{Accepted, Deferred, RecipientRejected};
    let db = Database::new().await;
    let mut reader = Reader::new(&db).await;
    send(&db, "shop", &[Accepted]).await;
    send(&db, "shop", &[RecipientRejected, Accepted]).await;
    send(&db, "shop", &[RecipientRejected]).await;
    let waiting = send(&db, "shop", &[Accepted, Deferred]).await;
    let expected = [
        "SUCCESS_SENT, ACCEPTED ACCEPTED",
        "SUCCESS_SENT, REJECTED RECIPIENT_REJECTED, ACCEPTED ACCEPTED",
        "FAILED_NOT_RETRYABLE, REJECTED RECIPIENT_REJECTED",
    ];
    assert_eq!(reader.lines().await, expected);
    for _ in 0..2 {
        db.outbox.cancel(&[waiting], None).await.unwrap();
    }
    assert_eq!(reader.lines().await, ["SUCCESS_SENT, ACCEPTED ACCEPTED, OPEN DEFERRED"]);
}

#[tokio::test]
async fn each_end_of_a_retried_message_shows_its_recipients_as_they_were_then() {
    let db = Database::new().await;
    let mut reader = Reader::new(&db).await;
    let id = send(&db, "shop", &[OutcomeClass::RecipientRejected]).await;
    retry(&db, id).await;
    let again = claim(&db.outbox, 1).await.remove(0);
    db.outbox
        .settle(&[settlement(&again, 1, vec![attempt("backup", &[OutcomeClass::MessageRejected])])])
        .await
        .unwrap();
    db.outbox.cancel(&[id], None).await.unwrap();
    let expected = [
        "FAILED_NOT_RETRYABLE, REJECTED RECIPIENT_REJECTED",
        "FAILED_NOT_RETRYABLE, REJECTED MESSAGE_REJECTED",
        "CANCELED, REJECTED MESSAGE_REJECTED",
    ];
    assert_eq!(reader.lines().await, expected);
}

#[tokio::test]
async fn a_late_outcome_has_an_event_only_if_it_changes_the_status() {
    let db = Database::new().await;
    let mut reader = Reader::new(&db).await;
    let (first, second) = taken_over(&db, &Draft::default()).await;
    let next = Next::Failed { status: Status::FailedRetriesExhausted, open: vec![RecipientIndex(0)] };
    let failed = settlement_of(&second, vec![attempt("backup", &[OutcomeClass::Unavailable])], next);
    db.outbox.settle(&[failed]).await.unwrap();
    for provider in ["primary", "third"] {
        db.outbox.settle(&[settlement(&first, 1, vec![attempt(provider, &[OutcomeClass::Accepted])])]).await.unwrap();
    }
    assert_eq!(reader.lines().await, ["FAILED_RETRIES_EXHAUSTED, OPEN UNAVAILABLE", "SUCCESS_SENT, ACCEPTED ACCEPTED"]);
}

#[tokio::test]
async fn a_reclaim_that_ends_a_message_has_one_event() {
    let db = Database::new().await;
    let mut reader = Reader::new(&db).await;
    let held = claimed_one(&db, &Draft { unknown_outcome: UnknownOutcome::Hold, ..Draft::default() }).await;
    begin(&db, &held).await;
    let_leases_run_out(&db).await;
    assert!(claim(&db.outbox, 10).await.is_empty());
    Draft { wait: HOUR, ..Draft::default() }.accept(&db.outbox, 1).await;
    let past = "now() - interval '1 second'";
    db.execute(&format!("update pending set due_at = {past}, expire_at = {past} where due_at is not null")).await;
    assert!(claim(&db.outbox, 10).await.is_empty());
    assert_eq!(reader.lines().await, ["FAILED_OUTCOME_UNKNOWN, OPEN OUTCOME_UNKNOWN", "EXPIRED, OPEN -"]);
}

#[tokio::test]
async fn an_erasure_and_the_removal_of_a_message_clear_its_event_and_add_none() {
    let db = Database::new().await;
    let start = Reader::new(&db).await.position;
    send(&db, "shop", &[OutcomeClass::RecipientRejected]).await;
    let read = async || Reader { db: &db, position: start }.events().await;
    let shown = async || {
        let [event] = &read().await[..] else { panic!("one event") };
        let recipient = &event.recipients[0];
        format!("{}: {}", recipient.address, recipient.verdict.as_ref().unwrap().detail)
    };
    assert_eq!(shown().await, "secret-0@example.org: so it said");
    assert_eq!(erase(&db.outbox, "secret-0@example.org").await, 1);
    assert_eq!(shown().await, "erased@erased.invalid: ");
    assert_eq!(db.columns_containing("secret-0").await, Vec::<String>::new());

    db.execute("update pending set failed_at = now() - interval '91 days'").await;
    let removed = RetentionJob::new(db.outbox.clone(), config::Retention::default()).run_once().await.unwrap();
    let [event] = &read().await[..] else { panic!("one event") };
    assert_eq!((removed.unresolved, event.status, event.recipients.len()), (1, Status::FailedNotRetryable, 0));
}

#[tokio::test]
async fn many_recipients_are_all_named_with_few_texts_and_few_events_in_a_read() {
    let db = Database::new().await;
    let mut reader = Reader::new(&db).await;
    let mut classes = vec![OutcomeClass::RecipientRejected; 1_000];
    classes[..10].fill(OutcomeClass::Accepted);
    for _ in 0..2 {
        send(&db, "shop", &classes).await;
    }
    for _ in 0..2 {
        let [event] = &reader.events().await[..] else { panic!("one event") };
        let rejected = event.recipients.iter().filter(|recipient| recipient.state == RecipientState::Rejected);
        assert_eq!((event.recipients.len(), rejected.count()), (1_000, 990));
        let has_text = |index: &usize| !event.recipients[*index].verdict.as_ref().unwrap().detail.is_empty();
        assert!((0..1_000).filter(has_text).eq(10..110));
    }
}

#[tokio::test]
async fn a_message_ends_while_another_process_holds_the_lock_of_positions() {
    let db = Database::new().await;
    let mut reader = Reader::new(&db).await;
    let mut other = db.sql.begin().await.unwrap();
    sqlx::query("select pg_advisory_xact_lock($1)").bind(EVENT_POSITIONS).execute(&mut *other).await.unwrap();
    send(&db, "shop", &[OutcomeClass::Accepted]).await;
    let release = async {
        let waiting = "pg_stat_activity where wait_event = 'advisory' and datname = current_database()";
        until("the reader waits", || async { db.count(waiting).await == 1 }).await;
        assert_eq!(db.count("status_event").await, 0);
        other.commit().await.unwrap();
    };
    assert_eq!(tokio::join!(reader.lines(), release).0, ["SUCCESS_SENT, ACCEPTED ACCEPTED"]);
}

#[tokio::test]
async fn nothing_is_written_for_other_clients_other_kinds_or_after_the_subscription_has_lapsed() {
    let db = Database::new().await;
    let end_three = async |client| {
        send(&db, client, &[OutcomeClass::Accepted]).await;
        let failed = send(&db, client, &[OutcomeClass::MessageRejected]).await;
        db.outbox.cancel(&[failed], None).await.unwrap();
    };
    let (client, kinds) = (ClientId::new("shop"), ["BOUNCED", "FAILED", "CANCELED"].map(str::to_owned));
    db.store.webhooks.webhook_work(&[(&client, &kinds[..1])]).await.unwrap();
    end_three("shop").await;
    assert_eq!(db.count("status_subscription").await + db.count("status_event_staged").await, 0);

    db.store.webhooks.webhook_work(&[(&client, &kinds[..])]).await.unwrap();
    end_three("other").await;
    end_three("shop").await;
    let staged = "select string_agg(client || ' ' || status, ', ' order by ordinal) from status_event_staged";
    assert_eq!(db.scalar::<String>(staged).await, "shop FAILED_NOT_RETRYABLE, shop CANCELED");

    // Only the kind that the webhook still has is renewed.
    db.execute("update status_subscription set expires_at = now()").await;
    db.store.webhooks.webhook_work(&[(&client, &kinds[..2])]).await.unwrap();
    end_three("shop").await;
    assert_eq!(db.scalar::<String>(staged).await, "shop FAILED_NOT_RETRYABLE");
}

#[tokio::test]
async fn maintenance_publishes_unread_events_and_removes_old_ones_with_their_webhooks() {
    let db = Database::new().await;
    let (queue, client, kinds) = (&db.store.webhooks, ClientId::new("shop"), ["CANCELED".to_owned()]);
    queue.webhook_work(&[(&client, &kinds[..])]).await.unwrap();
    db.outbox.cancel_many(&Draft::default().accept(&db.outbox, 7).await, Mode::Write).await.unwrap();
    let maintain = async || {
        let messages = config::Retention { batch: 2, ..Default::default() };
        EventRetention::new(db.store.events.clone(), &config::Events::default(), messages).run_once().await.unwrap();
    };
    maintain().await;
    assert_eq!([db.count("status_event_staged").await, db.count("status_event").await], [0, 7]);
    queue.enqueue_webhooks(&client, &kinds).await.unwrap();
    // A version without status events moves the cursor, and claims the rows, that have the client's name.
    assert_eq!(db.count("webhook_queue where client = 'shop'").await, 0);
    db.execute("update webhook_cursor set position = 1000 where client = 'shop'").await;

    db.execute("update status_event set received_at = now() - interval '8 days' where position <= 5").await;
    maintain().await;
    assert_eq!((db.count("status_event").await, bounds(&db).await.removed.status), (2, 5));
    assert_eq!(queue.remove_orphaned_webhooks().await.unwrap(), 5);
    assert_eq!(queue.claim_webhooks(&client, WebhookSelection::Due, 10, HOUR).await.unwrap().len(), 2);
}

#[tokio::test]
async fn after_a_restore_no_id_and_no_position_is_used_again() {
    let db = Database::new().await;
    let start = bounds(&db).await.removed;
    let id = send(&db, "shop", &[OutcomeClass::MessageRejected]).await;
    let fail_again = async || {
        retry(&db, id).await;
        let claimed = claim(&db.outbox, 1).await.remove(0);
        let result = settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::MessageRejected])]);
        db.outbox.settle(&[result]).await.unwrap();
        bounds(&db).await;
        db.store.events.events_after(&shop(), start, 200).await.unwrap().expect("no gap").remove(1)
    };
    bounds(&db).await;
    let ordinal: i64 = db.scalar("select last_value from event_ordinal").await;
    let position: i64 = db.scalar("select last_value from delivery_event_position_seq").await;
    let lost = fail_again().await;

    let restore = format!(
        "delete from event where ordinal > {ordinal};
        delete from status_event where position > {position};
        select setval('event_ordinal', {ordinal}), setval('delivery_event_position_seq', {position})"
    );
    db.execute(&restore).await;
    db.store.cluster.heartbeat(&Member::new(&"api".parse().unwrap(), [])).await.unwrap();
    let later = fail_again().await;
    assert_ne!(later.id, lost.id);
    assert!(later.position > lost.position);
}
