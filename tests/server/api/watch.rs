//! `WatchStatus`.

use std::time::Duration;

use postrider_email::{
    delivery::{Next, OutcomeClass},
    message::MessageId,
};
use postrider_proto::v1::{
    CancelEmailRequest, GetStatusRequest, GetStatusResponse, Status, WatchStatusRequest, WatchStatusResponse,
    email_service_client::EmailServiceClient,
};
use postrider_store::{Outbox, SettleResult};
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, until},
    outbox::{Draft, attempt, claim, settlement},
    service::{Service, service, service_with, service_without_database},
    statements::StatementCounter,
};
use tokio::time::timeout;
use tonic::{Code, Streaming, transport::Channel};

use super::{client, refused, request, statuses::make_unreadable, with_metadata, wrong_fields};

type Changes = Streaming<WatchStatusResponse>;

fn watched(message_id: impl ToString) -> WatchStatusRequest {
    WatchStatusRequest { message_id: message_id.to_string(), ..Default::default() }
}

async fn watch(client: &mut EmailServiceClient<Channel>, id: impl ToString) -> Changes {
    client.watch_status(watched(id)).await.expect("the watch starts").into_inner()
}

async fn next(changes: &mut Changes) -> GetStatusResponse {
    let change = timeout(WAIT_TIMEOUT, changes.message()).await.expect("in time").expect("no error").expect("a change");
    change.message.expect("a message")
}

async fn ended(changes: &mut Changes) {
    let end = timeout(WAIT_TIMEOUT, changes.message()).await.expect("in time").expect("no error");
    assert!(end.is_none(), "{end:?}");
}

async fn send(service: &Service) -> String {
    client(service).await.send_email(request()).await.expect("accepted").into_inner().message_id
}

/// Sends a due message once, with that outcome, from another process.
async fn round(service: &Service, outbox: &Outbox, class: OutcomeClass) {
    service.database.execute("update pending set due_at = now() where status = 'REQUIRED_RESEND'").await;
    let claimed = claim(outbox, 1).await.remove(0);
    let settled = outbox.settle(&[settlement(&claimed, 1, vec![attempt("primary", &[class])])]).await;
    assert_eq!(settled.expect("settled"), [SettleResult::Done]);
}

#[tokio::test]
async fn the_current_state_is_followed_by_changes_of_other_processes() {
    let service = service().await;
    let other = service.database.another_process().await.outbox;
    let mut client = client(&service).await;
    let id = send(&service).await;
    let mut changes = watch(&mut client, &id).await;
    let present = next(&mut changes).await;
    assert_eq!((present.status(), present.message_id.as_str()), (Status::NotYetSent, id.as_str()));
    let asked = client
        .get_status(GetStatusRequest { message_id: id.clone(), ..Default::default() })
        .await
        .expect("found")
        .into_inner();
    assert_eq!(present, asked);

    let claimed = claim(&other, 1).await.remove(0);
    assert_eq!(next(&mut changes).await.status(), Status::InProcess);
    other
        .settle(&[settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::Unavailable])])])
        .await
        .expect("settled");
    let again = next(&mut changes).await;
    assert_eq!((again.status(), again.rounds, again.events.len()), (Status::RequiredResend, 1, 1));
    round(&service, &other, OutcomeClass::Accepted).await;
    let last = loop {
        let change = next(&mut changes).await;
        if change.status() != Status::InProcess {
            break change;
        }
    };
    assert_eq!((last.status(), last.events.len()), (Status::SuccessSent, 2));
    assert!(last.finished_at.is_some());
    ended(&mut changes).await;
}

#[tokio::test]
async fn a_watch_ends_at_a_final_status() {
    let service = service().await;
    let mut client = client(&service).await;
    let mut canceled = watch(&mut client, send(&service).await).await;
    let id = next(&mut canceled).await.message_id;
    client.cancel_email(CancelEmailRequest { message_id: id.clone(), ..Default::default() }).await.expect("canceled");
    assert_eq!(next(&mut canceled).await.status(), Status::Canceled);
    ended(&mut canceled).await;

    let mut finished = watch(&mut client, id).await;
    assert_eq!(next(&mut finished).await.status(), Status::Canceled, "a finished message is still reported");
    ended(&mut finished).await;

    let expired = send(&service).await;
    let claimed = claim(&service.database.outbox, 1).await.remove(0);
    let mut changes = watch(&mut client, expired).await;
    assert_eq!(next(&mut changes).await.status(), Status::InProcess);
    let mut settlement = settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::Unavailable])]);
    settlement.next = Next::Finished(postrider_email::delivery::Status::Expired);
    service.database.outbox.settle(&[settlement]).await.expect("settled");
    assert_eq!(next(&mut changes).await.status(), Status::Expired);
    ended(&mut changes).await;
}

#[tokio::test]
async fn a_watch_ends_at_a_failed_status_only_if_requested() {
    let service = service().await;
    let mut client = client(&service).await;
    let id = send(&service).await;
    let request = WatchStatusRequest { until_failed: true, ..watched(&id) };
    let mut until_failed = client.watch_status(request.clone()).await.expect("watched").into_inner();
    let mut goes_on = watch(&mut client, &id).await;
    round(&service, &service.database.outbox, OutcomeClass::MessageRejected).await;
    for changes in [&mut until_failed, &mut goes_on] {
        while next(changes).await.status() != Status::FailedNotRetryable {}
    }
    ended(&mut until_failed).await;
    let mut late = client.watch_status(request).await.expect("watched").into_inner();
    assert_eq!(next(&mut late).await.status(), Status::FailedNotRetryable);
    ended(&mut late).await;

    client.cancel_email(CancelEmailRequest { message_id: id, ..Default::default() }).await.expect("canceled");
    assert_eq!(next(&mut goes_on).await.status(), Status::Canceled);
    ended(&mut goes_on).await;
}

#[tokio::test]
async fn a_late_outcome_is_reported_and_a_lease_renewal_is_not() {
    let service = service().await;
    let outbox = &service.database.outbox;
    let mut client = client(&service).await;
    let id = send(&service).await;
    let first = claim(outbox, 1).await.remove(0);
    let mut changes = watch(&mut client, &id).await;
    assert_eq!(next(&mut changes).await.status(), Status::InProcess);
    outbox.renew(&[first.lease], Duration::from_secs(3600)).await.expect("renewed");
    service.database.execute("update pending set due_at = now() - interval '1 second'").await;
    let second = claim(outbox, 1).await.remove(0);
    let taken_over = next(&mut changes).await;
    assert_eq!((taken_over.status(), taken_over.events.len()), (Status::InProcess, 1), "the renewal is not reported");
    let late = settlement(&first, 1, vec![attempt("primary", &[OutcomeClass::Unavailable])]);
    assert_eq!(outbox.settle(&[late]).await.expect("settled"), [SettleResult::Late]);
    assert_eq!(next(&mut changes).await.events.len(), 2);
    outbox.release(&[second.lease]).await.expect("released");
    assert_eq!(next(&mut changes).await.status(), Status::RequiredResend);
}

#[tokio::test]
async fn a_refused_watch_has_an_error_with_the_reason() {
    let service = service().await;
    let mut client = client(&service).await;
    for nonsense in ["", "nonsense", "6ba7b810-9dad-11d1-80b4-00c04fd430c8"] {
        let status = client.watch_status(watched(nonsense)).await.expect_err("not an id");
        assert_eq!(wrong_fields(&status), ["message_id"], "{nonsense:?}");
    }
    let now = time::OffsetDateTime::now_utc();
    let cases = [(now, "MESSAGE_NOT_FOUND"), (now - Duration::from_secs(9 * 24 * 3600), "RETENTION_PASSED")];
    for (time, reason) in cases {
        let status = client.watch_status(watched(MessageId::new_at(time))).await.expect_err("no such message");
        refused(&status, Code::NotFound, reason);
    }
    let id = send(&service).await;
    let stranger = with_metadata(watched(&id), &[("x-client-id", "orders")]);
    let status = client.watch_status(stranger).await.expect_err("not theirs");
    refused(&status, Code::NotFound, "MESSAGE_NOT_FOUND");
    // Also while the client that owns the message watches it.
    let mut owner = watch(&mut client, &id).await;
    next(&mut owner).await;
    let stranger = with_metadata(watched(&id), &[("x-client-id", "orders")]);
    let status = client.watch_status(stranger).await.expect_err("not theirs");
    refused(&status, Code::NotFound, "MESSAGE_NOT_FOUND");
}

#[tokio::test]
async fn watches_are_limited_and_a_closed_one_frees_its_slot() {
    let service = service_with(|settings| settings.server.max_watchers = 2).await;
    let mut client = client(&service).await;
    let id = send(&service).await;
    let mut first = watch(&mut client, &id).await;
    let second = watch(&mut client, &id).await;
    let status = client.watch_status(watched(&id)).await.expect_err("too many");
    let details = refused(&status, Code::ResourceExhausted, "TOO_MANY_WATCHERS");
    assert!(details.retry_info().is_some());
    drop(second);
    until("there is room again", || {
        let mut client = client.clone();
        let id = id.clone();
        async move { client.watch_status(watched(id)).await.is_ok() }
    })
    .await;
    assert_eq!(next(&mut first).await.status(), Status::NotYetSent, "the first watch still gets changes");
}

#[tokio::test]
async fn one_client_cannot_use_all_slots_for_watches() {
    let service = service_with(|settings| settings.server.max_watchers = 16).await;
    let mut client = client(&service).await;
    let id = send(&service).await;
    let mut watches = Vec::new();
    let refusal = loop {
        match client.watch_status(watched(&id)).await {
            Ok(watch) => watches.push(watch),
            Err(refusal) => break refusal,
        }
    };
    refused(&refusal, Code::ResourceExhausted, "TOO_MANY_WATCHERS");
    assert_eq!(watches.len(), 14, "the other slots are for other clients");
    let other = client.watch_status(with_metadata(watched(&id), &[("x-client-id", "other")])).await;
    refused(&other.expect_err("it is another's message"), Code::NotFound, "MESSAGE_NOT_FOUND");
}

#[tokio::test]
async fn shutdown_ends_watches_and_does_not_wait_for_them() {
    let service = service().await;
    let mut client = client(&service).await;
    let mut changes = watch(&mut client, send(&service).await).await;
    next(&mut changes).await;
    let stopped = service.stop();
    let status = timeout(WAIT_TIMEOUT, changes.message()).await.expect("in time").expect_err("it stops");
    let details = refused(&status, Code::Unavailable, "STOPPING");
    assert!(details.retry_info().is_some());
    drop(client);
    let served = timeout(Duration::from_secs(10), stopped).await.expect("stops soon");
    served.expect("no panic").expect("no error");
}

#[tokio::test]
async fn a_watch_ends_when_its_message_is_removed() {
    let service = service().await;
    let mut client = client(&service).await;
    let mut changes = watch(&mut client, send(&service).await).await;
    let id = next(&mut changes).await.message_id;
    for table in ["pending", "message"] {
        service.database.execute(&format!("delete from {table}")).await;
    }
    // A later watch reads the message again.
    let status = client.watch_status(watched(&id)).await.expect_err("gone");
    refused(&status, Code::NotFound, "MESSAGE_NOT_FOUND");
    let status = timeout(WAIT_TIMEOUT, changes.message()).await.expect("in time").expect_err("gone");
    refused(&status, Code::NotFound, "MESSAGE_NOT_FOUND");
}

#[tokio::test]
async fn an_unreadable_message_ends_only_its_own_watch() {
    let service = service().await;
    let mut client = client(&service).await;
    let (bad, good) = (send(&service).await, send(&service).await);
    let (mut bad_changes, mut good_changes) = (watch(&mut client, &bad).await, watch(&mut client, &good).await);
    next(&mut bad_changes).await;
    next(&mut good_changes).await;
    make_unreadable(&service, &bad).await;
    let status = timeout(WAIT_TIMEOUT, bad_changes.message()).await.expect("in time").expect_err("it cannot be read");
    refused(&status, Code::Internal, "INTERNAL_ERROR");
    let status = client.watch_status(watched(&bad)).await.expect_err("it cannot be read");
    refused(&status, Code::Internal, "INTERNAL_ERROR");
    client.cancel_email(CancelEmailRequest { message_id: good, ..Default::default() }).await.expect("canceled");
    assert_eq!(next(&mut good_changes).await.status(), Status::Canceled);
}

#[tokio::test]
async fn a_new_watch_reports_an_unavailable_database() {
    let service = service_without_database().await;
    let id = MessageId::new_at(time::OffsetDateTime::now_utc());
    let status = client(&service).await.watch_status(watched(id)).await.expect_err("not known");
    refused(&status, Code::Unavailable, "DATABASE_UNAVAILABLE");
}

#[tokio::test]
async fn a_watch_survives_a_database_outage() {
    let service = service().await;
    let mut client = client(&service).await;
    let id = send(&service).await;
    let mut changes = watch(&mut client, &id).await;
    next(&mut changes).await;
    service.database.execute("alter table message rename to away").await;
    let theirs = "pg_stat_activity where datname = current_database() and application_name = 'postrider'";
    service.database.execute(&format!("select pg_terminate_backend(pid) from {theirs}")).await;
    let newcomer = client.watch_status(watched(&id)).await;
    newcomer.expect_err("its status cannot be read");
    service.database.execute("alter table away rename to message").await;
    service.database.execute("update pending set status = 'IN_PROCESS', token = 1, provider = 'primary'").await;
    assert_eq!(next(&mut changes).await.status(), Status::InProcess);
}

const CROWD: usize = 2_000;

/// Streams on each connection.
const STREAMS: usize = 200;

#[tokio::test]
#[ignore = "slow"]
async fn two_thousand_watches_take_four_statements_a_second_and_none_after_they_end() {
    let service = service().await;
    let outbox = &service.database.outbox;
    let mut crowd = Vec::new();
    let draft = Draft { client: "default", wait: Duration::from_secs(3600), ..Draft::default() };
    for _ in 0..CROWD / STREAMS {
        let client = client(&service).await;
        let ids = draft.accept(outbox, STREAMS).await;
        let started = ids.into_iter().map(|id| {
            let mut client = client.clone();
            async move { watch(&mut client, id).await }
        });
        crowd.extend(futures_util::future::join_all(started).await);
    }
    for changes in &mut crowd {
        assert_eq!(next(changes).await.status(), Status::NotYetSent);
    }

    let statements = StatementCounter::start();
    let began = std::time::Instant::now();
    tokio::time::sleep(Duration::from_secs(3)).await;
    let (count, seconds) = (statements.take(), began.elapsed().as_secs_f64());
    assert!(count > 0 && count as f64 <= 4.0 * seconds + 1.0, "{count} statements in {seconds} s");

    let table = "with moved as (select id from pending limit 100) update pending
        set status = 'IN_PROCESS', token = 1, provider = 'primary' from moved where pending.id = moved.id";
    service.database.execute(table).await;
    statements.take();
    let began = std::time::Instant::now();
    let changed = futures_util::future::join_all(crowd.iter_mut().map(|changes| async {
        let change = timeout(Duration::from_secs(5), changes.message()).await.ok();
        change.map(|change| change.expect("no error").expect("a change").message.expect("a message").status())
    }));
    let changed: Vec<Status> = changed.await.into_iter().flatten().collect();
    assert_eq!(changed, vec![Status::InProcess; 100], "only the hundred changes are reported");
    let (count, seconds) = (statements.take(), began.elapsed().as_secs_f64());
    assert!(count as f64 <= 4.0 * seconds + 2.0, "{count} statements in {seconds} s");

    drop(crowd);
    until("nobody is looked for any more", || async {
        statements.take();
        tokio::time::sleep(Duration::from_millis(600)).await;
        statements.take() == 0
    })
    .await;
}
