//! `RetryMessages` and `CancelMessages`.

use std::time::{Duration, SystemTime};

use postrider_email::{
    delivery::{self, OutcomeClass},
    message::MessageId,
};
use postrider_proto::v1::{
    CancelMessagesRequest, DeliveryFilter, EventCause, EventKind, GetStatusRequest, MessageFilter, MessageIds,
    MessageSelection, RetryMessagesRequest, ScheduledFilter, SendEmailRequest, Status, UnknownOutcomePolicy,
    message_selection::Selection,
};
use postrider_test_support::{
    outbox::{Draft, attempt, claim, settlement},
    service::{Service, service},
};

use super::{
    client,
    messages::{operator, person, round, send},
    request, wrong_fields,
};

pub fn ids(ids: &[&str]) -> Option<MessageSelection> {
    let message_ids = ids.iter().map(|&id| id.to_owned()).collect();
    Some(MessageSelection { selection: Some(Selection::Ids(MessageIds { message_ids })) })
}

pub fn matching(filter: MessageFilter) -> Option<MessageSelection> {
    Some(MessageSelection { selection: Some(Selection::Filter(filter)) })
}

/// A filter that a change accepts, and that every message matches.
pub fn everything() -> MessageFilter {
    MessageFilter {
        accepted_after: Some((SystemTime::UNIX_EPOCH + Duration::from_secs(1)).into()),
        scheduled: ScheduledFilter::Included.into(),
        ..Default::default()
    }
}

/// Retries the selected messages, after a dry run that must report the same count.
async fn retry(service: &Service, selection: Option<MessageSelection>, include_outcome_unknown: bool) -> u64 {
    let mut operator = operator(service).await;
    let before = service.database.count("event").await;
    let request = RetryMessagesRequest { selection, dry_run: true, include_outcome_unknown, ..Default::default() };
    let would = operator.retry_messages(request.clone()).await.expect("counted").into_inner().count;
    assert_eq!(service.database.count("event").await, before, "the dry run changed something");
    let request = RetryMessagesRequest { dry_run: false, ..request };
    let did = operator.retry_messages(request).await.expect("done").into_inner().count;
    assert_eq!(did, would);
    assert_eq!(service.database.count("event").await, before + i64::try_from(did).expect("few"));
    service.database.tally_is_exact().await;
    did
}

/// Cancels the selected messages, after a dry run that must report the same counts. Returns how many are canceled, and
/// how many of them may have been sent.
async fn cancel(service: &Service, selection: Option<MessageSelection>) -> (u64, u64) {
    let mut operator = operator(service).await;
    let request = CancelMessagesRequest { selection, dry_run: true };
    let before = service.database.count("event").await;
    let would = operator.cancel_messages(request.clone()).await.expect("counted").into_inner();
    assert_eq!(service.database.count("event").await, before, "the dry run changed something");
    let request = CancelMessagesRequest { dry_run: false, ..request };
    let did = operator.cancel_messages(request).await.expect("done").into_inner();
    assert_eq!((did.count, did.may_have_been_sent), (would.count, would.may_have_been_sent));
    service.database.tally_is_exact().await;
    (did.count, did.may_have_been_sent)
}

async fn status_of(service: &Service, id: &str) -> Status {
    told(service, id).await.0
}

async fn told(service: &Service, id: &str) -> (Status, Vec<EventKind>) {
    let asked = GetStatusRequest { message_id: id.to_owned(), ..Default::default() };
    let told = client(service).await.get_status(asked).await.expect("found").into_inner();
    (told.status(), told.events.iter().map(|event| event.kind()).collect())
}

/// One message in each status.
struct One {
    unsent: String,
    taken: String,
    again: String,
    refused: String,
    exhausted: String,
    unknown: String,
    expired: String,
    canceled: String,
    sent: String,
}

async fn one_of_each(service: &Service) -> One {
    let held = || SendEmailRequest { unknown_outcome_policy: UnknownOutcomePolicy::Hold.into(), ..request() };
    let sent = send(service, request()).await;
    round(service, "primary", OutcomeClass::Accepted, None).await;
    let refused = send(service, request()).await;
    round(service, "primary", OutcomeClass::MessageRejected, None).await;
    let exhausted = send(service, request()).await;
    round(service, "primary", OutcomeClass::Unavailable, person(delivery::Status::FailedRetriesExhausted)).await;
    let unknown = send(service, held()).await;
    round(service, "primary", OutcomeClass::OutcomeUnknown, None).await;
    let expired = send(service, request()).await;
    let late = delivery::Next::Finished(delivery::Status::Expired);
    round(service, "primary", OutcomeClass::Unavailable, Some(late)).await;
    let canceled = send(service, request()).await;
    assert_eq!(cancel(service, ids(&[&canceled])).await, (1, 0));
    let again = send(service, request()).await;
    round(service, "primary", OutcomeClass::Unavailable, None).await;
    let taken = send(service, request()).await;
    assert_eq!(claim(&service.database.outbox, 1).await.len(), 1);
    let unsent = send(service, request()).await;
    One { unsent, taken, again, refused, exhausted, unknown, expired, canceled, sent }
}

impl One {
    fn all(&self) -> [(&str, Status); 9] {
        [
            (&self.unsent, Status::NotYetSent),
            (&self.taken, Status::InProcess),
            (&self.again, Status::RequiredResend),
            (&self.refused, Status::FailedNotRetryable),
            (&self.exhausted, Status::FailedRetriesExhausted),
            (&self.unknown, Status::FailedOutcomeUnknown),
            (&self.expired, Status::Expired),
            (&self.canceled, Status::Canceled),
            (&self.sent, Status::SuccessSent),
        ]
    }
}

#[tokio::test]
async fn only_failed_messages_are_retried() {
    let service = service().await;
    let one = one_of_each(&service).await;
    for (id, status) in one.all() {
        assert_eq!(status_of(&service, id).await, status);
        let is_retried = matches!(status, Status::FailedNotRetryable | Status::FailedRetriesExhausted);
        assert_eq!(retry(&service, ids(&[id, id]), false).await, u64::from(is_retried), "{status:?}");
        let expected = if is_retried { Status::RequiredResend } else { status };
        assert_eq!(status_of(&service, id).await, expected, "{status:?}");
    }
    assert_eq!(retry(&service, ids(&[&one.unknown]), true).await, 1);
    assert_eq!(
        told(&service, &one.unknown).await,
        (Status::RequiredResend, vec![EventKind::Attempt, EventKind::Retried])
    );
    let nobodys = MessageId::new_at(time::OffsetDateTime::now_utc()).to_string();
    assert_eq!(retry(&service, ids(&[&nobodys]), true).await, 0);
}

#[tokio::test]
async fn a_retried_message_has_all_its_rounds_and_its_time_again() {
    let service = service().await;
    let outbox = &service.database.outbox;
    let id = send(&service, request()).await;
    round(&service, "primary", OutcomeClass::MessageRejected, None).await;
    service.database.execute("update pending set give_up_at = now(), rounds = 2").await;
    assert_eq!(retry(&service, ids(&[&id]), false).await, 1);
    let claimed = claim(outbox, 10).await;
    let [one] = &claimed[..] else { panic!("{claimed:?}") };
    assert_eq!((one.lease.id.to_string(), one.state.rounds, one.open.clone()), (id.clone(), 0, None));
    assert!(one.state.give_up_at > outbox.clock().now() + Duration::from_secs(24 * 3600));
    let accepted = attempt("primary", &[OutcomeClass::Accepted]);
    outbox.settle(&[settlement(one, 1, vec![accepted])]).await.expect("settled");
    let history = vec![EventKind::Attempt, EventKind::Retried, EventKind::Attempt];
    assert_eq!(told(&service, &id).await, (Status::SuccessSent, history));
    service.database.tally_is_exact().await;
}

#[tokio::test]
async fn a_retried_message_without_attempts_is_untried_again() {
    let service = service().await;
    let id = send(&service, request()).await;
    let claimed = claim(&service.database.outbox, 1).await.remove(0);
    let nobody = postrider_email::delivery::Next::Failed {
        status: delivery::Status::FailedNotRetryable,
        open: vec![postrider_email::message::RecipientIndex(0)],
    };
    let usual = settlement(&claimed, 1, vec![]);
    let settlement = postrider_store::Settlement { next: nobody, ..usual };
    service.database.outbox.settle(&[settlement]).await.expect("settled");
    assert_eq!(retry(&service, ids(&[&id]), false).await, 1);
    assert_eq!(status_of(&service, &id).await, Status::NotYetSent);
}

#[tokio::test]
async fn a_retry_after_an_unknown_outcome_asks_the_same_provider_first() {
    let service = service().await;
    let held = SendEmailRequest { unknown_outcome_policy: UnknownOutcomePolicy::Hold.into(), ..request() };
    let id = send(&service, held).await;
    round(&service, "second", OutcomeClass::OutcomeUnknown, None).await;
    assert_eq!(retry(&service, ids(&[&id]), false).await, 0);
    assert_eq!(retry(&service, ids(&[&id]), true).await, 1);
    let claimed = claim(&service.database.outbox, 1).await.remove(0);
    assert_eq!(claimed.provider.as_str(), "second");
    assert_eq!(claimed.state.unknown_outcome, postrider_email::message::UnknownOutcome::Resend);
    assert!(claimed.state.unknown_since.is_some(), "it is still recorded that it may have been sent");
}

#[tokio::test]
async fn messages_that_must_not_be_sent_are_not_retried() {
    let service = service().await;
    let (late, off) = (send(&service, request()).await, send(&service, request()).await);
    for _ in 0..2 {
        round(&service, "primary", OutcomeClass::OutcomeUnknown, person(delivery::Status::FailedRetriesExhausted))
            .await;
    }
    service.database.execute(&format!("update pending set expire_at = now() where id = '{late}'")).await;
    assert_eq!(cancel(&service, ids(&[&off])).await, (1, 1));
    assert_eq!(status_of(&service, &off).await, Status::Canceled);
    assert_eq!(retry(&service, ids(&[&late, &off]), true).await, 0);
}

#[tokio::test]
async fn matching_messages_are_retried_and_dispatchers_are_notified() {
    let service = service().await;
    one_of_each(&service).await;
    let of = |provider: &str| MessageFilter { provider: provider.into(), ..Default::default() };
    assert_eq!(retry(&service, matching(of("other")), true).await, 0);
    let sent = MessageFilter { statuses: vec![Status::SuccessSent.into()], ..Default::default() };
    assert_eq!(retry(&service, matching(sent), true).await, 0);
    let exhausted = MessageFilter { statuses: vec![Status::FailedRetriesExhausted.into()], ..of("primary") };
    service.wake.take();
    assert_eq!(retry(&service, matching(exhausted), false).await, 1);
    assert_eq!(service.wake.take().now.len(), 1, "its lane");
    assert_eq!(retry(&service, matching(of("primary")), false).await, 1, "the one that was refused");
    assert_eq!(retry(&service, matching(everything()), true).await, 1, "the one of unknown outcome");
}

#[tokio::test]
async fn a_selection_larger_than_a_batch_is_retried_completely() {
    let service = service().await;
    Draft::default().accept(&service.database.outbox, 1_010).await;
    let failed = "update pending set status = 'FAILED_RETRIES_EXHAUSTED', failed_at = now(), due_at = null";
    service.database.execute(failed).await;
    let moved = "insert into tally (day, status, n) select day_of(id), v.status, v.n from pending,
        (values ('NOT_YET_SENT'::status, -1), ('FAILED_RETRIES_EXHAUSTED'::status, 1)) as v (status, n)";
    service.database.execute(moved).await;
    assert_eq!(retry(&service, matching(everything()), false).await, 1_010);
    assert_eq!(service.database.count("pending where status = 'NOT_YET_SENT'").await, 1_010);
    assert_eq!(cancel(&service, matching(everything())).await, (1_010, 0));
}

#[tokio::test]
async fn unfinished_messages_are_canceled() {
    let service = service().await;
    let one = one_of_each(&service).await;
    for (id, status) in one.all() {
        let expected = match status {
            Status::InProcess | Status::FailedOutcomeUnknown => (1, 1),
            Status::NotYetSent
            | Status::RequiredResend
            | Status::FailedNotRetryable
            | Status::FailedRetriesExhausted => (1, 0),
            _ => (0, 0),
        };
        assert_eq!(cancel(&service, ids(&[id])).await, expected, "{status:?}");
    }
    assert_eq!(cancel(&service, matching(everything())).await, (1, 1), "the claimed message is still claimed");
}

#[tokio::test]
async fn empty_selections_and_invalid_ids_are_refused() {
    let service = service().await;
    let mut operator = operator(&service).await;
    let many = vec!["x"; 1_001];
    let cases = [
        (None, "selection"),
        (Some(MessageSelection::default()), "selection"),
        (ids(&[]), "selection.ids.message_ids"),
        (ids(&many), "selection.ids.message_ids"),
        (ids(&["nonsense"]), "selection.ids.message_ids[0]"),
        (matching(MessageFilter { statuses: vec![77], ..Default::default() }), "selection.filter.statuses[0]"),
    ];
    for (selection, field) in cases {
        let request = RetryMessagesRequest { selection: selection.clone(), ..Default::default() };
        let status = operator.retry_messages(request).await.expect_err("refused");
        assert_eq!(wrong_fields(&status), [field]);
        let status =
            operator.cancel_messages(CancelMessagesRequest { selection, dry_run: false }).await.expect_err("refused");
        assert_eq!(wrong_fields(&status), [field]);
    }
}

/// The counts of the dry runs: retry without and with unknown outcomes, cancel, and those that may have been sent.
async fn dry_runs(service: &Service, selection: Option<MessageSelection>) -> [u64; 4] {
    let mut operator = operator(service).await;
    let request = RetryMessagesRequest { selection: selection.clone(), dry_run: true, ..Default::default() };
    let without = operator.retry_messages(request.clone()).await.unwrap().into_inner();
    let request = RetryMessagesRequest { include_outcome_unknown: true, ..request };
    let with = operator.retry_messages(request).await.unwrap().into_inner();
    let cancel =
        operator.cancel_messages(CancelMessagesRequest { selection, dry_run: true }).await.unwrap().into_inner();
    [without.count, with.count, cancel.count, cancel.may_have_been_sent]
}

#[tokio::test]
async fn a_filter_is_counted_like_the_ids_of_its_messages() {
    let service = service().await;
    let one = one_of_each(&service).await;
    let columns = "client = 'x', correlation_id = 'c', document_type = 'D', tags = '{t}', recipients = '{R@b.example}'";
    service.database.execute(&format!("update message set {columns} where id = '{}'", one.refused)).await;
    service.database.execute(&format!("update pending set last_provider = 'p' where id = '{}'", one.refused)).await;
    let bounce = format!(
        "insert into delivery_event (message_id, fingerprint, occurred_at, kind, cause, recipient_index, provider, code, detail)
        values ('{}', 0, now(), 'BOUNCED', 'IP', 0, 'p', '', '')",
        one.refused
    );
    service.database.execute(&bounce).await;
    let accepted = format!("select accepted_at from message where id = '{}'", one.refused);
    let accepted: SystemTime = service.database.scalar::<time::OffsetDateTime>(&accepted).await.into();
    let (after, before) = (accepted.into(), (accepted + Duration::from_micros(1)).into());
    let any = MessageFilter::default;
    for filter in [
        MessageFilter { statuses: vec![Status::FailedNotRetryable.into()], ..any() },
        MessageFilter { client: "x".into(), ..any() },
        MessageFilter { correlation_id: "c".into(), ..any() },
        MessageFilter { document_type: "d".into(), ..any() },
        MessageFilter { tag: "t".into(), ..any() },
        MessageFilter { recipient: "r@b.example".into(), ..any() },
        MessageFilter { recipient_domain: "B.example".into(), ..any() },
        MessageFilter { delivery: DeliveryFilter::Bounced.into(), ..any() },
        MessageFilter { cause: EventCause::Ip.into(), ..any() },
        MessageFilter { provider: "p".into(), ..any() },
        MessageFilter { last_outcome: postrider_proto::v1::OutcomeClass::MessageRejected.into(), ..any() },
        MessageFilter { accepted_after: Some(after), accepted_before: Some(before), ..any() },
    ] {
        assert_eq!(dry_runs(&service, matching(filter.clone())).await, [1, 1, 1, 0], "{filter:?}");
    }
    for (id, change, expected) in [
        (&one.again, "event set class = 'ACCEPTED' where message_id", [2, 3, 6, 3]),
        (&one.exhausted, "event set class = 'OUTCOME_UNKNOWN' where message_id", [1, 3, 6, 4]),
        (&one.refused, "pending set expire_at = now() where id", [0, 2, 6, 4]),
        (&one.unknown, "pending set cancel_requested = true where id", [0, 1, 6, 4]),
    ] {
        service.database.execute(&format!("update {change} = '{id}'")).await;
        assert_eq!(dry_runs(&service, matching(everything())).await, expected, "{change}");
        assert_eq!(dry_runs(&service, ids(&one.all().map(|(id, _)| id))).await, expected, "{change}");
    }
}
