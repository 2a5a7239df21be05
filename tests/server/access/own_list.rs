//! The scope `list`: a client lists, sums up and cancels its own messages, and learns nothing of those of other clients.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use postrider_config::ClientScope;
use postrider_proto::v1::{
    CancelMessagesRequest, Email, GetReportRequest, ListMessagesRequest, ListMessagesResponse, MessageFilter,
    MessageIds, MessageSelection, SendEmailRequest, email_service_client::EmailServiceClient,
    message_selection::Selection, operator_service_client::OperatorServiceClient,
};
use postrider_test_support::service::{Service, service_with};
use tonic::{Code, Status};

use super::{UNKNOWN_ID, admit, email, lazy, reason, scoped, with_key};

/// Each client's key is its name.
fn clients(settings: &mut postrider_config::Settings) {
    for name in ["shop", "other"] {
        admit(settings, name, scoped(name, [ClientScope::Send, ClientScope::List]));
    }
    admit(settings, "inspector", scoped("inspector", [ClientScope::Inspect]));
}

async fn send(service: &Service, client: &str, request: SendEmailRequest) -> String {
    let sent = EmailServiceClient::new(lazy(service)).send_email(with_key(request, client)).await;
    sent.expect("accepted").into_inner().message_id
}

fn about(subject: &str) -> SendEmailRequest {
    let request = email();
    let email = Email { subject: subject.into(), tags: vec!["customer-42".into()], ..request.email.expect("an email") };
    SendEmailRequest { email: Some(email), ..request }
}

async fn list(service: &Service, client: &str, request: ListMessagesRequest) -> Result<ListMessagesResponse, Status> {
    let page = OperatorServiceClient::new(lazy(service)).list_messages(with_key(request, client)).await?;
    Ok(page.into_inner())
}

fn searching(text: &str) -> ListMessagesRequest {
    ListMessagesRequest { search: text.into(), ..Default::default() }
}

fn filtered(filter: MessageFilter) -> ListMessagesRequest {
    ListMessagesRequest { filter: Some(filter), ..Default::default() }
}

fn ids(page: &ListMessagesResponse) -> Vec<&str> {
    page.messages.iter().map(|message| message.message_id.as_str()).collect()
}

#[tokio::test]
async fn lists_and_searches_find_only_the_messages_of_the_caller() {
    let service = service_with(clients).await;
    let request = SendEmailRequest { idempotency_key: "key-7".into(), correlation_id: "job-7".into(), ..about("Bill") };
    let own = send(&service, "shop", request.clone()).await;
    let theirs = send(&service, "other", request).await;

    let mut requests = Vec::from(["ada@example.com", "key-7", "job-7", "bill", "customer-42"].map(searching));
    requests.extend([
        ListMessagesRequest::default(),
        ListMessagesRequest { with_fates: true, ..Default::default() },
        filtered(MessageFilter { tag: "customer-42".into(), ..Default::default() }),
        filtered(MessageFilter { recipient: "ada@example.com".into(), ..Default::default() }),
    ]);
    for request in requests {
        let page = list(&service, "shop", ListMessagesRequest { page_size: 1, ..request.clone() }).await.unwrap();
        assert_eq!((ids(&page), page.next_page_token.as_str()), (vec![own.as_str()], ""), "{request:?}");
        assert_eq!(page.messages[0].tags, ["customer-42"]);
        assert_eq!(ids(&list(&service, "inspector", request).await.unwrap()), [&theirs, &own]);
    }

    let of_client = |name: &str| filtered(MessageFilter { client: name.into(), ..Default::default() });
    assert_eq!(ids(&list(&service, "shop", of_client("shop")).await.unwrap()), [&own]);
    for name in ["other", "othre"] {
        let refusal = list(&service, "shop", of_client(name)).await.unwrap_err();
        assert_eq!(reason(&refusal), (Code::PermissionDenied, "SCOPE_MISSING".into()));
        assert!(!refusal.message().contains("other"), "{refusal:?}");
    }
}

#[tokio::test]
async fn the_id_of_another_clients_message_is_searched_like_an_unknown_one() {
    let service = service_with(clients).await;
    let theirs = send(&service, "other", about("Bill")).await;
    let alias = format!("{}ffffffffffff", &theirs[..24]);
    service.database.outbox.store_aliases(&[(alias.parse().unwrap(), theirs.parse().unwrap())]).await.unwrap();
    assert_eq!(ids(&list(&service, "other", searching(&alias)).await.unwrap()), [&theirs]);
    assert!(list(&service, "inspector", searching(UNKNOWN_ID)).await.unwrap().searched_since.is_some());

    let nothing = list(&service, "shop", searching(UNKNOWN_ID)).await.unwrap();
    assert_eq!((nothing.messages.len(), nothing.searched_since), (0, None));
    for text in [&theirs, &alias, &theirs[24..]] {
        assert_eq!(list(&service, "shop", searching(text)).await.unwrap(), nothing, "{text}");
    }

    let own = send(&service, "shop", about(&format!("{theirs} {alias} {UNKNOWN_ID}"))).await;
    for text in [&theirs, &alias, UNKNOWN_ID, &own] {
        assert_eq!(ids(&list(&service, "shop", searching(text)).await.unwrap()), [&own], "{text}");
    }
}

#[tokio::test]
async fn a_page_that_ends_at_another_clients_message_hides_its_id_and_time() {
    let service = service_with(clients).await;
    let own = send(&service, "shop", about("Bill")).await;
    let theirs = send(&service, "other", about("Bill")).await;
    // One page examines fewer messages than these. Their IDs begin alike.
    let more = "insert into message
        select copy.*
        from message, generate_series(1, 21000) as number, jsonb_populate_record(
            message, jsonb_build_object('id', left(message.id::text, 24) || lpad(number::text, 12, '0'))
        ) as copy
        where message.client = 'other'";
    service.database.execute(more).await;
    let start_of_id = uuid::Uuid::parse_str(&theirs).unwrap().into_bytes()[..10].to_vec();
    let shows_id = |token: &str| URL_SAFE_NO_PAD.decode(token).unwrap().windows(10).any(|part| part == start_of_id);

    // Without an address to look up, a page reads only the client's own messages.
    let whole = list(&service, "shop", ListMessagesRequest::default()).await.unwrap();
    assert_eq!((ids(&whole), &*whole.next_page_token), (vec![own.as_str()], ""));

    let recipient = "ada@example.com".into();
    let request = filtered(MessageFilter { client: "shop".into(), recipient, ..Default::default() });
    let plain = list(&service, "inspector", request.clone()).await.unwrap();
    assert!(shows_id(&plain.next_page_token) && plain.searched_back_to.is_some(), "{plain:?}");
    let forged = ListMessagesRequest { page_token: plain.next_page_token, ..request.clone() };
    assert_eq!(list(&service, "shop", forged).await.unwrap_err().code(), Code::InvalidArgument);

    let mut page = list(&service, "shop", request.clone()).await.unwrap();
    let stolen = ListMessagesRequest { page_token: page.next_page_token.clone(), ..Default::default() };
    assert_eq!(list(&service, "other", stolen).await.unwrap_err().code(), Code::InvalidArgument);
    let beside = service.beside(clients).await;
    while !page.next_page_token.is_empty() {
        assert!(page.messages.is_empty() && page.searched_back_to.is_none(), "{page:?}");
        assert!(!shows_id(&page.next_page_token));
        let next = ListMessagesRequest { page_token: page.next_page_token, ..request.clone() };
        page = list(&beside, "shop", next).await.unwrap();
    }
    assert_eq!(ids(&page), [&own]);
}

#[tokio::test]
async fn a_sensitive_email_is_listed_without_its_code_and_metadata() {
    let service = service_with(clients).await;
    let mut request = SendEmailRequest { sensitive: true, ..about("Code 482913") };
    request.email.as_mut().expect("an email").metadata.insert("token".into(), "hidden".into());
    send(&service, "shop", request).await;
    assert_eq!(list(&service, "shop", searching("")).await.unwrap().messages[0].subject, "(hidden)");
    for text in ["Code", "482913", "hidden", "Enclosed"] {
        assert_eq!(list(&service, "shop", searching(text)).await.unwrap().messages, [], "{text}");
    }
}

async fn cancel(
    service: &Service,
    client: &str,
    selection: Selection,
    dry_run: bool,
) -> Result<(u64, Vec<String>), Status> {
    let request = CancelMessagesRequest { selection: Some(MessageSelection { selection: Some(selection) }), dry_run };
    let canceled =
        OperatorServiceClient::new(lazy(service)).cancel_messages(with_key(request, client)).await?.into_inner();
    Ok((canceled.count, canceled.message_ids))
}

#[tokio::test]
async fn a_client_cancels_its_own_messages_as_their_application() {
    let service = service_with(|settings| {
        clients(settings);
        admit(settings, "sender", scoped("sender", [ClientScope::Send]));
        admit(settings, "curious", scoped("curious", [ClientScope::Send, ClientScope::Inspect]));
    })
    .await;
    let mut ids = Vec::new();
    for client in ["shop", "shop", "shop", "other"] {
        ids.push(send(&service, client, about("Reminder")).await);
    }
    // Only an operator cancels an email that may have been sent.
    let unknown = "update pending set status = 'FAILED_OUTCOME_UNKNOWN', due_at = null, failed_at = now()";
    service.database.execute(&format!("{unknown} where id = '{}'", ids[2])).await;
    let by_tag = |client: &str| {
        Selection::Filter(MessageFilter { tag: "customer-42".into(), client: client.into(), ..Default::default() })
    };
    let by_ids = || Selection::Ids(MessageIds { message_ids: vec![ids[0].clone(), ids[3].clone()] });

    for (client, named) in [("sender", ""), ("inspector", ""), ("shop", "other"), ("curious", "other")] {
        assert_eq!(cancel(&service, client, by_tag(named), false).await.unwrap_err().code(), Code::PermissionDenied);
    }
    assert_eq!(cancel(&service, "curious", by_tag(""), false).await.unwrap().0, 0);
    assert_eq!(cancel(&service, "curious", by_ids(), false).await.unwrap().0, 0);
    assert_eq!(cancel(&service, "shop", by_ids(), true).await.unwrap(), (1, vec![ids[0].clone()]));
    assert_eq!(cancel(&service, "shop", by_tag(""), true).await.unwrap().0, 2);
    assert_eq!(service.database.count("pending").await, 4);

    assert_eq!(cancel(&service, "shop", by_ids(), false).await.unwrap().0, 1);
    assert_eq!(cancel(&service, "shop", by_tag("shop"), false).await.unwrap().0, 1);
    let kept = format!("pending where id in ('{}', '{}')", ids[2], ids[3]);
    assert_eq!((service.database.count("pending").await, service.database.count(&kept).await), (2, 2));
}

#[tokio::test]
async fn a_client_gets_the_report_of_its_own_emails() {
    let service = service_with(clients).await;
    for client in ["shop", "other", "shop"] {
        send(&service, client, about("Reminder")).await;
    }
    let rows = async |client: &str, named: &str| {
        let filter = Some(MessageFilter { client: named.into(), ..Default::default() });
        let request = GetReportRequest { filter, group_by: vec!["client".into()], ..Default::default() };
        let mut responses =
            OperatorServiceClient::new(lazy(&service)).get_report(with_key(request, client)).await?.into_inner();
        let rows = responses.message().await?.unwrap().report.unwrap().rows;
        assert!(responses.message().await?.is_none());
        Ok::<_, Status>(Vec::from_iter(rows.into_iter().map(|row| format!("{} {}", row.groups[0], row.emails))))
    };
    assert_eq!(rows("shop", "").await.unwrap(), ["shop 2"]);
    assert_eq!(rows("inspector", "").await.unwrap(), ["other 1", "shop 2"]);
    assert_eq!(rows("shop", "other").await.unwrap_err().code(), Code::PermissionDenied);
}

#[tokio::test]
#[ignore = "slow"]
async fn past_10_000_groups_the_rest_of_a_report_is_one_row() {
    let service = service_with(clients).await;
    for number in 0..105 {
        let id = send(&service, "shop", about("Reminder")).await;
        let tags = format!("array(select '{number}-' || tag from generate_series(1, 10) as tag)");
        service.database.execute(&format!("update message set tags = {tags} where id = '{id}'")).await;
    }
    let request = GetReportRequest { group_by: vec!["tag,tag".into()], ..Default::default() };
    let responses = OperatorServiceClient::new(lazy(&service)).get_report(with_key(request, "shop")).await;
    let report = responses.unwrap().into_inner().message().await.unwrap().unwrap().report.unwrap();
    assert_eq!((report.rows.len(), report.rest.unwrap().emails, report.total.unwrap().emails), (10_000, 5, 105));
}
