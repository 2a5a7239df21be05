//! The scope `list`: a client lists its own messages, and learns nothing of those of other clients.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use postrider_config::ClientScope;
use postrider_proto::v1::{
    Email, ListMessagesRequest, ListMessagesResponse, MessageFilter, SendEmailRequest,
    email_service_client::EmailServiceClient, operator_service_client::OperatorServiceClient,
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
