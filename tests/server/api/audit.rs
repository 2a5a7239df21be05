//! Which calls of operators are recorded in the audit log, and how.

use postrider_email::delivery::{self, OutcomeClass};
use postrider_proto::{v1 as pb, v1::MessageFilter};
use postrider_store::{AuditEntry, AuditFilter};
use postrider_test_support::{
    app::TestApp,
    caller::until,
    postgres::Database,
    service::{Service, service},
    setup::Setup,
};
use tonic::Code;

use super::{
    messages::{operator, person, round, send},
    refused, request,
    selection::{ids, matching},
    with_metadata, wrong_fields,
};

/// All entries, oldest first.
async fn entries(database: &Database) -> Vec<AuditEntry> {
    let entries = database.store.audit.list(&AuditFilter::default(), None, 100).await.unwrap();
    entries.into_iter().rev().collect()
}

/// Action, target, private part and result of each entry.
async fn lines(database: &Database) -> Vec<String> {
    let line = |entry: AuditEntry| {
        let [private, result] = [entry.private, entry.result].map(|text| text.unwrap_or("-".into()));
        format!("{} | {} | {private} | {result}", entry.action, entry.target)
    };
    entries(database).await.into_iter().map(line).collect()
}

fn cancel(filter: MessageFilter) -> pb::CancelMessagesRequest {
    pb::CancelMessagesRequest { selection: matching(filter), dry_run: false }
}

fn unsent() -> MessageFilter {
    MessageFilter { statuses: vec![pb::Status::NotYetSent.into()], ..Default::default() }
}

fn pause(chain: &str) -> pb::SetLaneModeRequest {
    let priority = pb::Priority::Bulk.into();
    pb::SetLaneModeRequest { chain: chain.into(), priority, client: "shop".into(), paused: true }
}

fn suppress(address: &str) -> pb::AddSuppressionRequest {
    pb::AddSuppressionRequest { address: address.into(), ..Default::default() }
}

fn import(csv: &'static str) -> pb::ImportSuppressionsRequest {
    pb::ImportSuppressionsRequest { csv: csv.into(), ..Default::default() }
}

fn erase(address: &str) -> pb::EraseMessagesRequest {
    pb::EraseMessagesRequest { address: address.into(), ..Default::default() }
}

async fn has_content(service: &Service, id: &str) -> bool {
    let shown = operator(service)
        .await
        .get_message(pb::GetMessageRequest { message_id: id.into(), ..Default::default() })
        .await;
    shown.unwrap().into_inner().request.is_some()
}

#[tokio::test]
async fn a_retry_is_recorded_with_its_client_messages_and_result() {
    let service = service().await;
    let failed = send(&service, request()).await;
    round(&service, "primary", OutcomeClass::OutcomeUnknown, person(delivery::Status::FailedOutcomeUnknown)).await;
    let waiting = send(&service, request()).await;
    let selection = ids(&[&failed, &waiting, &failed]);
    let retry = pb::RetryMessagesRequest { selection, include_outcome_unknown: true, ..Default::default() };
    operator(&service).await.retry_messages(with_metadata(retry, &[("x-client-id", "grace")])).await.unwrap();

    assert_eq!(
        lines(&service.database).await,
        ["RETRY_MESSAGES | 2 messages, including unknown outcomes | - | 1 retried"]
    );
    let entry = entries(&service.database).await.remove(0);
    assert_eq!((entry.client.as_str(), entry.source.as_str()), ("grace", "grpc"));
    assert!([failed, waiting].iter().all(|id| entry.messages.contains(&id.parse().unwrap())));
}

#[tokio::test]
async fn a_filter_is_described_without_its_addresses_and_tags() {
    let service = service().await;
    let filter = MessageFilter {
        held: false,
        includes_due: false,
        copies: false,
        late: None,
        by_backup: false,
        results: vec![pb::EmailResult::Pending.into()],
        statuses: vec![pb::Status::NotYetSent.into(), pb::Status::RequiredResend.into()],
        client: "shop".into(),
        provider: "primary".into(),
        failed_provider: "backup".into(),
        sender: "billing@shop.example".into(),
        recipient: "Ada@example.com".into(),
        subject: "Dear Ada".into(),
        tag: "overdue".into(),
        correlation_id: "for-bob@example.com".into(),
        document_type: "INVOICE".into(),
        accepted_after: Some(prost_types::Timestamp { seconds: 1_767_225_600, nanos: 0 }),
        accepted_before: Some(prost_types::Timestamp { seconds: 1_767_312_000, nanos: 0 }),
        due_after: Some(prost_types::Timestamp { seconds: 1_767_225_600, nanos: 0 }),
        due_before: None,
        priority: pb::Priority::Bulk.into(),
        last_outcome: pb::OutcomeClass::OutcomeUnknown.into(),
        recipient_domain: "Example.com".into(),
        delivery: pb::DeliveryFilter::Blocked.into(),
        cause: pb::EventCause::Ip.into(),
        scheduled: pb::ScheduledFilter::Excluded.into(),
    };
    operator(&service).await.cancel_messages(cancel(filter)).await.unwrap();
    let expected = "CANCEL_MESSAGES | messages: result PENDING, \
        status NOT_YET_SENT or REQUIRED_RESEND, client shop, provider primary, \
        failed provider backup, one sender, one recipient, one recipient domain, one subject, one tag, one correlation ID, \
        document type INVOICE, priority BULK, last outcome OUTCOME_UNKNOWN, delivery BLOCKED, cause IP, scheduled EXCLUDED, \
        accepted since 2026-01-01T00:00:00Z, accepted before 2026-01-02T00:00:00Z, due since 2026-01-01T00:00:00Z \
        | ada@example.com, sender billing@shop.example, recipient domain example.com, subject Dear Ada, tag overdue, \
        correlation ID for-bob@example.com | 0 canceled";
    assert_eq!(lines(&service.database).await, [expected]);
}

#[tokio::test]
async fn modes_of_providers_and_lanes_are_recorded() {
    let provider = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let app = TestApp::start(&Setup::new().smtp("primary", provider.local_addr().unwrap())).await;
    until("the provider is listed", || async { !app.list_providers().await.is_empty() }).await;
    app.set_provider_mode("primary", pb::ProviderMode::Off).await.unwrap();
    app.set_lane_mode(pause("default")).await.unwrap();
    let expected = [
        "SET_PROVIDER_MODE | provider primary: off | - | off, was on",
        "SET_LANE_MODE | chain default, priority BULK, client shop: pause | - | paused",
    ];
    assert_eq!(lines(&app.database).await, expected);
    app.finish().await;
}

#[tokio::test]
async fn changes_of_suppressions_and_webhooks_are_recorded() {
    let service = service().await;
    let mut operator = operator(&service).await;
    operator.add_suppression(suppress("ada@example.com")).await.unwrap();
    operator.import_suppressions(import("ada@example.com\nbob@example.com\n")).await.unwrap();
    let remove = pb::RemoveSuppressionRequest { address: "bob@example.com".into(), ..Default::default() };
    operator.remove_suppression(remove).await.unwrap();
    operator.retry_webhooks(pb::RetryWebhooksRequest { client: "shop".into(), ..Default::default() }).await.unwrap();
    let expected = [
        "ADD_SUPPRESSION | an address, for all clients, reason MANUAL | ada@example.com | added",
        "IMPORT_SUPPRESSIONS | a file with 2 addresses | - | 1 added",
        "REMOVE_SUPPRESSION | an address, for all clients | bob@example.com | 1 removed",
        "RETRY_WEBHOOKS | failed webhooks of client shop | - | 0 queued",
    ];
    assert_eq!(lines(&service.database).await, expected);
}

#[tokio::test]
async fn dry_runs_and_invalid_requests_are_not_recorded() {
    let service = service().await;
    let (mut operator, dry_run) = (operator(&service).await, true);
    let selection = ids(&[&send(&service, request()).await]);
    operator.cancel_messages(pb::CancelMessagesRequest { selection: selection.clone(), dry_run }).await.unwrap();
    operator.retry_messages(pb::RetryMessagesRequest { selection, dry_run, ..Default::default() }).await.unwrap();
    operator.erase_messages(pb::EraseMessagesRequest { dry_run, ..erase("ada@example.com") }).await.unwrap();
    operator.import_suppressions(pb::ImportSuppressionsRequest { dry_run, ..import("a@example.com") }).await.unwrap();

    let provider = pb::SetProviderModeRequest { provider: "none".into(), mode: pb::ProviderMode::Off.into() };
    let webhook = pb::RetryWebhooksRequest { client: "shop".into(), event_id: "one".into() };
    let refusals = [
        (operator.set_provider_mode(provider).await.err(), "provider"),
        (operator.set_lane_mode(pause("none")).await.err(), "chain"),
        (operator.set_lane_mode(pause("a\0b")).await.err(), "chain"),
        (operator.retry_messages(pb::RetryMessagesRequest::default()).await.err(), "selection"),
        (operator.erase_messages(erase("nobody")).await.err(), "address"),
        (operator.add_suppression(suppress("nobody")).await.err(), "address"),
        (operator.import_suppressions(import("a@example.com\nnobody\n")).await.err(), "csv"),
        (operator.retry_webhooks(webhook).await.err(), "event_id"),
    ];
    for (refusal, field) in refusals {
        assert_eq!(wrong_fields(&refusal.expect(field)), [field]);
    }
    assert_eq!(entries(&service.database).await, []);
}

#[tokio::test]
async fn an_action_is_on_record_before_it_changes_anything() {
    let service = service().await;
    send(&service, request()).await;
    let (mut operator, lock) = (operator(&service).await, service.hold_commits().await);
    let call = tokio::spawn(async move { operator.cancel_messages(cancel(unsent())).await });
    service.commit_held().await;
    assert_eq!(lines(&service.database).await, ["CANCEL_MESSAGES | messages: status NOT_YET_SENT | - | -"]);
    lock.rollback().await.unwrap();
    call.await.unwrap().unwrap();
    assert_eq!(lines(&service.database).await, ["CANCEL_MESSAGES | messages: status NOT_YET_SENT | - | 1 canceled"]);
}

#[tokio::test]
async fn a_failed_action_is_recorded_and_one_that_cannot_be_recorded_is_not_done() {
    let service = service().await;
    let (mut operator, database) = (operator(&service).await, &service.database);
    database.execute("alter table suppression add check (address <> 'ada@example.com')").await;
    operator.add_suppression(suppress("ada@example.com")).await.unwrap_err();
    assert!(entries(database).await.remove(0).result.unwrap().starts_with("failed: "));

    database.execute("alter table audit_log add check (false) not valid").await;
    operator.add_suppression(suppress("bob@example.com")).await.unwrap_err();
    assert_eq!(database.count("suppression").await, 0);
}

#[tokio::test]
async fn reading_content_and_the_first_page_of_an_export_are_recorded() {
    let service = service().await;
    let (id, database) = (send(&service, request()).await, &service.database);
    let rows = "select n || '@example.com', '', 'MANUAL' from generate_series(1, 1001) as n";
    database.execute(&format!("insert into suppression (address, client, reason) {rows}")).await;
    let export = async |domain: &str, page_token| {
        let filter = Some(pb::SuppressionFilter { domain: domain.into(), ..Default::default() });
        let request = pb::ExportSuppressionsRequest { filter, page_token };
        operator(&service).await.export_suppressions(request).await.unwrap().into_inner().next_page_token
    };
    // A reading call does not wait long for its entry, so on a busy machine it may have to be retried.
    until("both are recorded", || async {
        assert!(has_content(&service, &id).await);
        assert_eq!(export("", export("example.com", String::new()).await).await, "");
        database.scalar("select count(distinct action) = 2 from audit_log").await
    })
    .await;
    let mut lines = lines(database).await;
    lines.sort();
    lines.dedup();
    assert_eq!(
        lines,
        ["EXPORT_SUPPRESSIONS | suppressions: one domain | domain example.com | started", "VIEW_CONTENT |  | - | done"]
    );
    assert_eq!(database.count(&format!("audit_log where messages = '{{{id}}}'")).await, 1);
}

#[tokio::test]
async fn reading_works_while_entries_cannot_be_written() {
    let service = service().await;
    let (id, database) = (send(&service, request()).await, &service.database);
    let mut lock = database.sql.begin().await.unwrap();
    sqlx::query("lock table audit_log").execute(&mut *lock).await.unwrap();
    assert!(has_content(&service, &id).await);
    lock.rollback().await.unwrap();

    let name: String = database.scalar("select current_database()::text").await;
    database.execute(&format!("alter database {name} set default_transaction_read_only = on")).await;
    let read_only = service.beside(|_| {}).await;
    assert!(has_content(&read_only, &id).await);
    let mut operator = operator(&read_only).await;
    operator.export_suppressions(pb::ExportSuppressionsRequest::default()).await.unwrap();
    refused(&operator.set_lane_mode(pause("default")).await.unwrap_err(), Code::Unavailable, "DATABASE_UNAVAILABLE");
    assert_eq!(entries(database).await, []);
}

#[tokio::test]
async fn an_erasure_removes_the_address_from_earlier_entries() {
    let service = service().await;
    let mut operator = operator(&service).await;
    for filter in [
        MessageFilter { recipient: "ADA+1@example.com".into(), tag: "kept".into(), ..Default::default() },
        MessageFilter {
            tag: "to-Ada+1@Example.com".into(),
            correlation_id: "ada+1@example.com/7".into(),
            ..Default::default()
        },
    ] {
        operator.cancel_messages(cancel(filter)).await.unwrap();
    }
    operator.add_suppression(suppress("ada+1@example.com")).await.unwrap();
    operator.erase_messages(erase("Ada+1@example.com")).await.unwrap();
    assert_eq!(service.database.columns_containing("ada+1@").await, ["suppression.address"]);

    operator.add_suppression(suppress("nada+1@example.com")).await.unwrap();
    operator.erase_messages(erase("ada+1@example.com")).await.unwrap();
    let private: Vec<_> = entries(&service.database).await.into_iter().filter_map(|entry| entry.private).collect();
    let expected = [
        "erased@erased.invalid, tag kept",
        "tag to-erased@erased.invalid, correlation ID erased@erased.invalid/7",
        "erased@erased.invalid",
        "nada+1@example.com",
    ];
    assert_eq!(private, expected);
}

#[tokio::test]
async fn further_pages_of_an_erasure_that_find_nothing_leave_no_entry() {
    let service = service().await;
    let (id, mut operator) = (send(&service, request()).await, operator(&service).await);
    operator.cancel_messages(cancel(unsent())).await.unwrap();
    let first = pb::EraseMessagesRequest { page_size: 1, ..erase("ada@example.com") };
    let page_token = operator.erase_messages(first.clone()).await.unwrap().into_inner().next_page_token;
    assert_ne!(page_token, "");
    operator.erase_messages(pb::EraseMessagesRequest { page_token, ..first }).await.unwrap();
    // Without content, this is no view.
    assert!(!has_content(&service, &id).await);
    assert_eq!(lines(&service.database).await[1..], ["ERASE_MESSAGES | messages of one address | - | 1 erased"]);
}
