//! Cancellation of messages.

use HistoryKind::{Attempt, Canceled, Expired};
use postrider_email::{
    delivery::{Next, OutcomeClass, ProviderName, Status},
    message::{ClientId, MessageId, RecipientIndex, UnknownOutcome},
};
use postrider_store::{AttemptStart, ClaimedMessage, HistoryKind, LeaseStatus, SettleResult};
use postrider_test_support::{
    caller::until,
    outbox::{Draft, HOUR, attempt, claim, lost_reply_with_key, settlement, settlement_of},
    postgres::Database,
    statements::StatementCounter,
};

use super::{claimed_one, let_delays_pass};

async fn cancel(db: &Database, id: MessageId) -> Option<Status> {
    db.outbox.cancel(&[id], None).await.unwrap()[0]
}

async fn kinds(db: &Database, id: MessageId) -> Vec<HistoryKind> {
    let status = db.outbox.status(&[id], None).await.unwrap().remove(0);
    status.events.iter().map(|event| event.kind).collect()
}

/// A message after a round with these outcomes, one for each recipient. `next` overrides the decision of the
/// dispatcher.
async fn after_round(db: &Database, draft: Draft, classes: &[OutcomeClass], next: Option<Next>) -> MessageId {
    let draft = Draft { recipients: classes.len(), ..draft };
    let claimed = claimed_one(db, &draft).await;
    let attempts = vec![attempt("primary", classes)];
    let settlement = match next {
        Some(next) => settlement_of(&claimed, attempts, next),
        None => settlement(&claimed, classes.len() as u16, attempts),
    };
    assert_eq!(db.outbox.settle(&[settlement]).await.unwrap(), [SettleResult::Done]);
    claimed.lease.id
}

fn person(status: Status) -> Option<Next> {
    Some(Next::Failed { status, open: vec![RecipientIndex(0)] })
}

fn held() -> Draft {
    Draft { unknown_outcome: UnknownOutcome::Hold, ..Draft::default() }
}

/// A message, its status before and after the cancellation, and its history.
type Case = (MessageId, Status, Status, Vec<HistoryKind>);

async fn those_that_wait(db: &Database) -> Vec<Case> {
    use Status::{
        Canceled as Off, FailedNotRetryable as Refused, FailedOutcomeUnknown as Unknown,
        FailedRetriesExhausted as Exhausted, NotYetSent as New, RequiredResend as Again, SuccessSent as Sent,
    };
    let later = Draft { wait: HOUR, ..Draft::default() };
    let any = Draft::default;
    vec![
        (later.accept(&db.outbox, 1).await[0], New, Off, vec![Canceled]),
        (after_round(db, any(), &[OutcomeClass::Unavailable], None).await, Again, Off, vec![Attempt, Canceled]),
        (after_round(db, any(), &[OutcomeClass::OutcomeUnknown], None).await, Again, Unknown, vec![Attempt, Canceled]),
        (
            after_round(db, any(), &[OutcomeClass::Accepted, OutcomeClass::Deferred], None).await,
            Again,
            Sent,
            vec![Attempt, Canceled],
        ),
        (after_round(db, any(), &[OutcomeClass::MessageRejected], None).await, Refused, Off, vec![Attempt, Canceled]),
        (
            after_round(db, any(), &[OutcomeClass::Unavailable], person(Exhausted)).await,
            Exhausted,
            Off,
            vec![Attempt, Canceled],
        ),
        (
            after_round(db, any(), &[OutcomeClass::OutcomeUnknown], person(Exhausted)).await,
            Exhausted,
            Unknown,
            vec![Attempt, Canceled],
        ),
        (
            after_round(db, held(), &[OutcomeClass::OutcomeUnknown], None).await,
            Unknown,
            Unknown,
            vec![Attempt, Canceled],
        ),
    ]
}

async fn those_that_are_finished(db: &Database) -> Vec<Case> {
    use Status::{Canceled as Off, Expired as Late, SuccessSent as Sent};
    let off = Draft { wait: HOUR, ..Draft::default() }.accept(&db.outbox, 1).await[0];
    assert_eq!(cancel(db, off).await, Some(Off));
    let late = after_round(db, Draft::default(), &[OutcomeClass::Unavailable], Some(Next::Finished(Late))).await;
    vec![
        (off, Off, Off, vec![Canceled]),
        (late, Late, Late, vec![Attempt, Expired, Canceled]),
        (after_round(db, Draft::default(), &[OutcomeClass::Accepted], None).await, Sent, Sent, vec![Attempt, Canceled]),
    ]
}

#[tokio::test]
async fn each_status_has_its_result_however_often_a_message_is_canceled() {
    let db = Database::new().await;
    let mut cases = those_that_wait(&db).await;
    cases.extend(those_that_are_finished(&db).await);
    for (id, before, after, history) in cases {
        let told = db.outbox.status(&[id], None).await.unwrap().remove(0);
        assert_eq!(told.status, before);
        for _ in 0..3 {
            assert_eq!(cancel(&db, id).await, Some(after), "it was {before}");
            assert_eq!(kinds(&db, id).await, history, "it was {before}");
        }
        let told = db.outbox.status(&[id], None).await.unwrap().remove(0);
        assert_eq!((told.status, told.finished_at.is_some()), (after, after.is_finished()));
    }
    let_delays_pass(&db).await;
    assert!(claim(&db.outbox, 100).await.is_empty(), "nothing of it is sent");
    db.tally_is_exact().await;
}

#[tokio::test]
async fn the_last_attempt_is_still_known_after_the_end() {
    let db = Database::new().await;
    let id = after_round(&db, Draft::default(), &[OutcomeClass::Unavailable], None).await;
    cancel(&db, id).await;
    let row: (String, i32, i32, String, String, String) = sqlx::query_as(
        "select status::text, attempts, rounds, last_provider, last_outcome::text, last_code from outbox where id = $1",
    )
    .bind(id.as_uuid())
    .fetch_one(&db.sql)
    .await
    .unwrap();
    let expected = ("CANCELED", 1, 1, "primary", "UNAVAILABLE", "code Unavailable");
    let row = (row.0.as_str(), row.1, row.2, row.3.as_str(), row.4.as_str(), row.5.as_str());
    assert_eq!(row, expected);
}

#[tokio::test]
async fn an_unknown_outcome_keeps_its_provider_and_its_waiting_time() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &Draft::default()).await;
    db.outbox.settle(&[settlement(&claimed, 1, vec![lost_reply_with_key("primary")])]).await.unwrap();
    let unknown = claimed.lease.id;
    let exhausted =
        after_round(&db, Draft::default(), &[OutcomeClass::OutcomeUnknown], person(Status::FailedRetriesExhausted))
            .await;
    db.execute("update pending set failed_at = now() - interval '3 days' where failed_at is not null").await;
    for id in [unknown, exhausted] {
        assert_eq!(cancel(&db, id).await, Some(Status::FailedOutcomeUnknown));
    }
    let told = db.outbox.status(&[unknown], None).await.unwrap().remove(0);
    assert_eq!(told.provider, Some(ProviderName::new("primary")));
    assert_eq!(db.count("pending where failed_at < now() - interval '2 days'").await, 1, "it is not kept longer");
}

/// Settles a message as a dispatcher does once it learns of the cancellation.
async fn give_up(db: &Database, claimed: &ClaimedMessage) {
    let next = Next::Finished(Status::Canceled);
    assert_eq!(db.outbox.settle(&[settlement_of(claimed, Vec::new(), next)]).await.unwrap(), [SettleResult::Done]);
}

#[tokio::test]
async fn the_holder_of_a_canceled_message_asks_no_other_provider() {
    let db = Database::new().await;
    let claimed = claimed_one(&db, &held()).await;
    for _ in 0..2 {
        assert_eq!(cancel(&db, claimed.lease.id).await, Some(Status::InProcess));
    }
    let to = ProviderName::new("primary");
    let holding = db
        .outbox
        .record_attempt_start(&claimed.lease, &AttemptStart::new(1, &[], &[RecipientIndex(0)], &to))
        .await
        .unwrap();
    assert_eq!(holding, LeaseStatus::Held { cancel_requested: true });
    let renewed = db.outbox.renew(&[claimed.lease], HOUR).await.unwrap();
    assert_eq!(renewed, [(claimed.lease, LeaseStatus::Held { cancel_requested: true })]);
    give_up(&db, &claimed).await;
    assert_eq!(cancel(&db, claimed.lease.id).await, Some(Status::Canceled));
    assert_eq!(kinds(&db, claimed.lease.id).await, [Canceled; 2], "the request, and the end");
    db.tally_is_exact().await;
}

#[tokio::test]
async fn a_concurrent_claim_and_cancel_agree_in_any_order() {
    let db = Database::new().await;
    let other = db.another_process().await.outbox;
    let (mut claims, mut cancels) = (0, 0);
    for index in 0..60 {
        let id = Draft::default().accept(&db.outbox, 1).await[0];
        let claiming = async {
            if index % 3 == 0 {
                tokio::task::yield_now().await;
            }
            claim(&other, 1).await
        };
        let canceling = async {
            if index % 3 == 1 {
                tokio::task::yield_now().await;
            }
            cancel(&db, id).await
        };
        let (claimed, canceled) = tokio::join!(claiming, canceling);
        match (&claimed[..], canceled) {
            ([], Some(Status::Canceled)) => cancels += 1,
            ([claimed], Some(Status::InProcess)) => {
                claims += 1;
                give_up(&db, claimed).await;
            }
            other => panic!("{other:?}"),
        }
        assert_eq!(kinds(&db, id).await, vec![Canceled; 1 + claimed.len()]);
    }
    assert_eq!(claims + cancels, 60);
    db.tally_is_exact().await;
}

/// What another statement does to a message during its cancellation: the state of the row, the statement, and the
/// status afterwards.
const IN_BETWEEN: [(&str, &str, Status); 4] = [
    (
        "update pending set due_at = now()",
        "update pending set status = 'IN_PROCESS', token = 7, provider = 'primary', begun_at = now()",
        Status::InProcess,
    ),
    (
        "update pending set status = 'IN_PROCESS', token = 7, provider = 'primary', begun_at = now()",
        "with gone as (delete from pending returning id)
        insert into event (message_id, at, kind, provider, class, status, finished_at, rounds, attempts)
        select id, now(), 'ATTEMPT', 'primary', 'ACCEPTED', 'SUCCESS_SENT', now(), 1, 1 from gone",
        Status::SuccessSent,
    ),
    (
        "update pending set status = 'IN_PROCESS', token = 7, provider = 'primary', begun_at = now()",
        "update pending set status = 'FAILED_RETRIES_EXHAUSTED', token = null, provider = null, begun_at = null,
            due_at = null, failed_at = now(), unknown_since = now(), rounds = 1, attempts = 1, last_attempt_at = now(),
            last_provider = 'primary', last_class = 'OUTCOME_UNKNOWN'",
        Status::FailedOutcomeUnknown,
    ),
    (
        "update pending set status = 'IN_PROCESS', token = 7, provider = 'primary', begun_at = now()",
        "update pending set status = 'REQUIRED_RESEND', token = null, provider = null, begun_at = null, due_at = now(),
            accepted_before = true, rounds = 1, attempts = 1, last_attempt_at = now(), last_provider = 'primary',
            last_class = 'DEFERRED'",
        Status::SuccessSent,
    ),
];

#[tokio::test]
async fn a_cancellation_respects_concurrent_changes() {
    let db = Database::new().await;
    for (before, between, expected) in IN_BETWEEN {
        let id = Draft::default().accept(&db.outbox, 1).await[0];
        db.execute(before).await;
        let mut transaction = db.sql.begin().await.unwrap();
        sqlx::query(between).execute(&mut *transaction).await.unwrap();
        let outbox = db.outbox.clone();
        let canceling = tokio::spawn(async move { outbox.cancel(&[id], None).await.unwrap()[0] });
        let waiting = "pg_locks where not granted
            and pid in (select pid from pg_stat_activity where datname = current_database())";
        until("it waits", || async { db.count(waiting).await > 0 }).await;
        transaction.commit().await.unwrap();
        assert_eq!(canceling.await.unwrap(), Some(expected), "{between}");
        db.execute("delete from pending").await;
    }
}

#[tokio::test]
async fn many_messages_are_canceled_in_one_call_and_each_has_its_result() {
    let db = Database::new().await;
    let ours = Draft::default().accept(&db.outbox, 3).await;
    let theirs = Draft { client: "another", ..Draft::default() }.accept(&db.outbox, 1).await[0];
    let nobodys = Draft::default().new_message(&db.outbox).message.id;
    let client = ClientId::new("shop");
    let statements = StatementCounter::start();
    let ids = [ours[1], theirs, ours[0], nobodys, ours[1], ours[2]];
    let off = Some(Status::Canceled);
    assert_eq!(db.outbox.cancel(&ids[2..3], Some(&client)).await.unwrap(), [off]);
    assert_eq!(statements.take(), 6, "begin, lock, read, write, commit, and a look for copies");
    assert_eq!(db.outbox.cancel(&ids, Some(&client)).await.unwrap(), [off, None, off, None, off, off]);
    assert_eq!(statements.take(), 7, "the same for many, and one for their histories");
    assert_eq!(db.outbox.cancel(&[], None).await.unwrap(), []);
    let status = db.outbox.status(&[theirs], None).await.unwrap().remove(0).status;
    assert_eq!(status, Status::NotYetSent, "the message of another client is not canceled");
    assert_eq!(db.outbox.cancel(&[theirs, nobodys], None).await.unwrap(), [off, None], "an operator may");
    db.tally_is_exact().await;
}
