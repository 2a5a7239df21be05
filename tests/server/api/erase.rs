//! `EraseMessages`: which data of an erased person remains.

use std::{
    collections::{BTreeSet, HashMap},
    time::Duration,
};

use postrider_email::{
    delivery::{Attempt, OutcomeClass, ProviderName, Verdict},
    message::RecipientIndex,
};
use postrider_proto::v1::{
    Attachment, CancelEmailRequest, CancelMessagesRequest, EraseMessagesRequest, EraseMessagesResponse,
    GetMessageRequest, GetStatusRequest, Header, ListMessagesRequest, MessageFilter, MessageIds, MessageSelection,
    ResendMessageRequest, RetryMessagesRequest, ScheduledFilter, SendEmailRequest, Status, UnknownOutcomePolicy,
    message_selection::Selection,
};
use postrider_store::SettleResult;
use postrider_test_support::{
    outbox::{Draft, attempt, claim, settlement},
    service::{Service, service},
};

use super::{
    client, mailbox,
    messages::{operator, round, send},
    request, with_metadata, wrong_fields,
};

const ANNA: &str = "anna@example.org";
const NOBODY: &str = "erased@erased.invalid";

async fn erase(service: &Service, request: EraseMessagesRequest) -> EraseMessagesResponse {
    operator(service).await.erase_messages(request).await.expect("erased").into_inner()
}

/// Erases an address, after a dry run that must change nothing and report the same counts. Returns how many messages
/// are erased, and how many are still to be sent.
async fn erase_all(service: &Service, address: &str) -> (u64, u64) {
    let request = EraseMessagesRequest { address: address.into(), dry_run: true, ..Default::default() };
    let before = service.database.columns_containing(address).await;
    let would = erase(service, request.clone()).await;
    assert_eq!(service.database.columns_containing(address).await, before, "the dry run changed something");
    let did = erase(service, EraseMessagesRequest { dry_run: false, ..request }).await;
    assert_eq!((&did, did.next_page_token.as_str()), (&would, ""));
    (did.count, did.still_on_their_way)
}

fn selected(selection: Selection) -> EraseMessagesRequest {
    EraseMessagesRequest { selection: Some(MessageSelection { selection: Some(selection) }), ..Default::default() }
}

fn matching(filter: MessageFilter) -> EraseMessagesRequest {
    selected(Selection::Filter(filter))
}

fn tagged(tag: &str) -> EraseMessagesRequest {
    matching(MessageFilter { tag: tag.into(), ..Default::default() })
}

/// Like `erase_all`, for a selection.
async fn erase_selected(service: &Service, request: EraseMessagesRequest) -> (u64, u64) {
    let traces = async || {
        (service.database.count("message where content = ''").await, service.database.count("audit_log").await)
    };
    let before = traces().await;
    let would = erase(service, EraseMessagesRequest { dry_run: true, ..request.clone() }).await;
    assert_eq!(traces().await, before, "the dry run changed something");
    let did = erase(service, request).await;
    assert_eq!((&did, did.next_page_token.as_str()), (&would, ""));
    (did.count, did.still_on_their_way)
}

/// An email with personal data in each field.
fn telling() -> SendEmailRequest {
    let mut request = request();
    let email = request.email.as_mut().expect("an email");
    email.to = vec![mailbox("Anna@Example.org", "Anna Marker-Name"), mailbox("bob@example.org", "")];
    email.subject = "Marker-Subject".into();
    email.text = "Marker-Text".into();
    email.html = "<p>Marker-Html</p>".into();
    email.headers = vec![Header { name: "X-Reference".into(), value: "Marker-Header".into() }];
    email.tags = vec!["Marker-Tag".into()];
    email.metadata = HashMap::from([("customer".into(), "Marker-Metadata".into())]);
    email.attachments = vec![Attachment {
        filename: "Marker-File.txt".into(),
        content_type: "text/plain".into(),
        content: "Marker-Content".into(),
        ..Default::default()
    }];
    SendEmailRequest { idempotency_key: format!("welcome {ANNA}"), correlation_id: format!("signup/{ANNA}"), ..request }
}

const MARKERS: [&str; 10] =
    ["Name", "Subject", "Text", "Html", "Header", "Tag", "Metadata", "File", "Content", "Words"];

/// An attempt whose provider reply contains personal data.
fn talkative(classes: &[OutcomeClass]) -> Attempt {
    let mut attempt = attempt("primary", classes);
    for (RecipientIndex(index), verdict) in &mut attempt.outcome.verdicts {
        let Verdict { class, scope, code, .. } = verdict.clone();
        *verdict = Verdict::new(class, scope, code, &format!("Marker-Words {index} of <{ANNA}>"));
    }
    attempt.outcome.provider_message_id = Some(format!("for-{ANNA}-1"));
    attempt
}

async fn talkative_round(service: &Service, classes: &[OutcomeClass]) {
    let outbox = &service.database.outbox;
    let claimed = claim(outbox, 1).await.remove(0);
    let recipients = u16::try_from(classes.len()).expect("few");
    let settled = outbox.settle(&[settlement(&claimed, recipients, vec![talkative(classes)])]).await;
    assert_eq!(settled.expect("settled"), [SettleResult::Done]);
}

#[tokio::test]
#[ignore = "slow"]
async fn only_a_record_without_personal_data_is_left() {
    let service = service().await;
    let sent = send(&service, telling()).await;
    talkative_round(&service, &[OutcomeClass::Accepted, OutcomeClass::RecipientRejected]).await;
    let mut answered = request();
    answered.email.as_mut().expect("an email").reply_to = vec![mailbox("ANNA@example.org", "")];
    let refused = send(&service, answered).await;
    talkative_round(&service, &[OutcomeClass::MessageRejected]).await;
    let later = std::time::SystemTime::now() + Duration::from_secs(3600);
    let mut waits = SendEmailRequest { send_at: Some(later.into()), ..request() };
    waits.email.as_mut().expect("an email").bcc = vec![mailbox(ANNA, "")];
    let waits = send(&service, waits).await;
    for marker in MARKERS {
        assert!(
            !service.database.columns_containing(&format!("Marker-{marker}")).await.is_empty(),
            "{marker} is stored"
        );
    }

    assert_eq!(erase_all(&service, "anna@EXAMPLE.org").await, (2, 1));
    let mut client = client(&service).await;
    client.cancel_email(CancelEmailRequest { message_id: waits, ..Default::default() }).await.expect("canceled");
    assert_eq!(erase_all(&service, ANNA).await, (1, 0));
    assert_eq!(erase_all(&service, ANNA).await, (0, 0));
    for word in MARKERS.map(|marker| format!("Marker-{marker}")).iter().map(String::as_str).chain([ANNA]) {
        assert_eq!(service.database.columns_containing(word).await, Vec::<String>::new(), "{word} is still there");
    }

    let told = client
        .get_status(GetStatusRequest { message_id: sent.clone(), ..Default::default() })
        .await
        .expect("found")
        .into_inner();
    assert_eq!((told.status(), told.correlation_id.as_str()), (Status::SuccessSent, sent.as_str()));
    let recipients: Vec<_> = told.recipients.iter().map(|each| (each.address.as_str(), each.code.as_str())).collect();
    assert_eq!(recipients, [(NOBODY, "code Accepted"), ("bob@example.org", "code RecipientRejected")]);
    assert_eq!(told.events.len(), 1);
    let told = client
        .get_status(GetStatusRequest { message_id: refused, ..Default::default() })
        .await
        .expect("found")
        .into_inner();
    assert_eq!((told.status(), told.recipients[0].address.as_str()), (Status::FailedNotRetryable, "ada@example.com"));
    service.database.tally_is_exact().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_longer_address_is_not_erased() {
    let service = service().await;
    for address in ["joanna@example.org", "anna@example.org.example.com", "anna+news@example.org"] {
        let mut named = request();
        let email = named.email.as_mut().expect("an email");
        email.to = vec![mailbox(address, ANNA)];
        email.reply_to = vec![mailbox(address, ANNA)];
        email.text = format!("{ANNA}\n{ANNA}");
        send(&service, named).await;
        round(&service, "primary", OutcomeClass::Accepted, None).await;
    }
    assert_eq!(erase_all(&service, ANNA).await, (0, 0));
    assert_eq!(erase_all(&service, "JoAnna@example.org").await, (1, 0));
    assert_eq!(service.database.count("message where content = ''").await, 1);
}

/// The test database has the locale C, in which Postgres knows the case of ASCII letters only.
#[tokio::test]
async fn lists_and_erasure_find_an_address_in_any_spelling() {
    let service = service().await;
    let long = ["Long", "lONG", "along"].map(|local| format!("{local}@{0}.{0}.example", "d".repeat(60)));
    for (stored, asked, other) in [
        ("Émile@example.org", "éMILE@example.org", "emile@example.org"),
        ("ada@Bücher.example", "ADA@xn--bcher-kva.example", "ada@bucher.example"),
        ("STRAẞE@example.co", "straße@example.co", "straße@example.com"),
        ("İpek@example.org", "i\u{307}pek@example.org", "ipek@example.org"),
        ("ΣΟΦΟΣ@example.org", "σοφος@example.org", "σοφοσ@example.org"),
        ("Константин@example.org", "кОНСТАНТИН@example.org", "константин@example.com"),
        ("A.b*+c|@example.org", "a.B*+c|@example.org", "axb*+c|@example.org"),
        (long[0].as_str(), long[1].as_str(), long[2].as_str()),
    ] {
        let mut ids = Vec::new();
        for address in [stored, other] {
            let [mut to, mut cc, mut reply_to] = [request(), request(), request()];
            to.email.as_mut().expect("an email").to = vec![mailbox(address, "")];
            to.idempotency_key = format!("welcome {address}");
            cc.email.as_mut().expect("an email").cc = vec![mailbox(address, "")];
            reply_to.email.as_mut().expect("an email").reply_to = vec![mailbox(address, "")];
            for request in [to, cc, reply_to] {
                ids.push(send(&service, request).await);
            }
        }
        let fail = "update pending set status = 'FAILED_NOT_RETRYABLE', due_at = null, failed_at = now()";
        service.database.execute(fail).await;
        let filter = MessageFilter { recipient: asked.into(), ..Default::default() };
        let list = ListMessagesRequest { filter: Some(filter), ..Default::default() };
        let listed = operator(&service).await.list_messages(list).await.expect("listed").into_inner().messages;
        let listed: BTreeSet<&String> = listed.iter().map(|message| &message.message_id).collect();
        assert_eq!(listed, ids[..2].iter().collect(), "{stored}");

        let erased = erase(&service, EraseMessagesRequest { address: asked.into(), ..Default::default() }).await;
        assert_eq!((erased.count, erased.as_sender), (3, 0), "{stored}");
        for (address, keys) in [(stored, 0), (other, 1)] {
            let named = format!("idempotency where key = 'welcome {address}'");
            assert_eq!(service.database.count(&named).await, keys, "{address}");
        }
    }
}

#[tokio::test]
async fn only_whole_addresses_are_erased_from_the_audit_log() {
    let service = service().await;
    let table = [
        ("Äda2@example.org", NOBODY),
        ("<a\u{308}da2@Example.org>, äda2@example.org.", "<erased@erased.invalid>, erased@erased.invalid."),
        ("neväda2@example.org", "neväda2@example.org"),
        ("éäda2@example.org", "éäda2@example.org"),
        ("mary.äda2@example.org", "mary.äda2@example.org"),
        ("äda2@example.org.uk", "äda2@example.org.uk"),
        ("äda2@example.organic", "äda2@example.organic"),
    ];
    for (tag, _) in table {
        let filter = MessageFilter { tag: tag.into(), ..Default::default() };
        let selection = Some(MessageSelection { selection: Some(Selection::Filter(filter)) });
        let cancel = CancelMessagesRequest { selection, dry_run: false };
        operator(&service).await.cancel_messages(cancel).await.expect("canceled");
    }
    erase(&service, EraseMessagesRequest { address: "äda2@example.org".into(), ..Default::default() }).await;
    let terms = "select array_agg(terms order by at) from audit_log where terms is not null";
    assert_eq!(service.database.scalar::<Vec<String>>(terms).await, table.map(|(_, left)| format!("tag {left}")));
}

#[tokio::test]
async fn an_erased_message_is_shown_without_content_and_never_sent_again() {
    let service = service().await;
    let mut held = telling();
    held.set_unknown_outcome_policy(UnknownOutcomePolicy::Hold);
    held.email.as_mut().expect("an email").to.truncate(1);
    let id = send(&service, held.clone()).await;
    let outbox = &service.database.outbox;
    let claimed = claim(outbox, 1).await.remove(0);
    let unknown = settlement(&claimed, 1, vec![talkative(&[OutcomeClass::OutcomeUnknown])]);
    assert_eq!(outbox.settle(&[unknown]).await.expect("settled"), [SettleResult::Done]);
    assert_eq!(erase_all(&service, ANNA).await, (1, 0));

    let mut operator = operator(&service).await;
    let selection = Selection::Ids(MessageIds { message_ids: vec![id.clone()] });
    let retry = RetryMessagesRequest {
        selection: Some(MessageSelection { selection: Some(selection) }),
        include_outcome_unknown: true,
        ..Default::default()
    };
    assert_eq!(operator.retry_messages(retry).await.expect("nothing to do").into_inner().count, 0);
    let shown = operator
        .get_message(GetMessageRequest { message_id: id.clone(), ..Default::default() })
        .await
        .expect("found")
        .into_inner();
    assert!(shown.request.is_none() && shown.mime.is_empty());
    assert_eq!(shown.status.expect("its status").status(), Status::FailedOutcomeUnknown);
    let named = MessageFilter { recipient: ANNA.into(), ..Default::default() };
    for (filter, expected) in [(named, vec![]), (MessageFilter::default(), vec![id.clone()])] {
        let request = ListMessagesRequest { filter: Some(filter), ..Default::default() };
        let listed = operator.list_messages(request).await.expect("listed").into_inner().messages;
        assert_eq!(listed.into_iter().map(|message| message.message_id).collect::<Vec<_>>(), expected);
    }

    // The dispatcher that held the message reports a late outcome, with personal data.
    let late = Attempt { provider: Some(ProviderName::new("late")), ..talkative(&[OutcomeClass::Accepted]) };
    let late = settlement(&claimed, 1, vec![late]);
    assert_eq!(outbox.settle(&[late]).await.expect("settled"), [SettleResult::Late]);
    let told = client(&service)
        .await
        .get_status(GetStatusRequest { message_id: id, ..Default::default() })
        .await
        .expect("found");
    assert_eq!(told.into_inner().status(), Status::SuccessSent);
    assert_eq!(service.database.columns_containing("Marker-").await, Vec::<String>::new());
}

#[tokio::test]
#[ignore = "slow"]
async fn a_retried_request_does_not_email_an_erased_person_again() {
    let service = service().await;
    let mut request = telling();
    request.idempotency_key = "signup-4711".into();
    let id = send(&service, request.clone()).await;
    talkative_round(&service, &[OutcomeClass::Accepted, OutcomeClass::Accepted]).await;
    assert_eq!(erase_all(&service, ANNA).await, (1, 0));
    let again = client(&service).await.send_email(request).await.expect("known").into_inner();
    assert_eq!((again.message_id, again.deduplicated), (id, true));
}

#[tokio::test]
#[ignore = "slow"]
async fn messages_can_be_erased_page_by_page() {
    let service = service().await;
    let draft = Draft::default();
    draft.accept(&service.database.outbox, 2_020).await;
    service
        .database
        .execute("update pending set status = 'FAILED_NOT_RETRYABLE', due_at = null, failed_at = now()")
        .await;
    let (mut counts, mut page_token) = (Vec::new(), String::new());
    loop {
        let address = "secret-0@example.org".to_owned();
        let request = EraseMessagesRequest { address, page_size: 1, page_token, ..Default::default() };
        let erased = erase(&service, request).await;
        counts.push(erased.count);
        page_token = erased.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    assert_eq!(counts.iter().sum::<u64>(), 2_020);
    assert!(counts.len() > 1 && counts.iter().all(|count| *count <= 2_000), "{counts:?}");
    assert_eq!(service.database.columns_containing("secret-0").await, Vec::<String>::new());
}

#[tokio::test]
#[ignore = "slow"]
async fn other_people_are_counted_over_all_pages_before_anything_is_erased() {
    let service = service().await;
    Draft::default().accept(&service.database.outbox, 2_020).await;
    // Each of the two pages has six other people.
    let spread = "update pending set status = 'FAILED_NOT_RETRYABLE', due_at = null, failed_at = now();
        update message set recipients = array['archive@shop.example', place || '@example.org']
        from (select id, row_number() over (order by id) as place from message) as numbered
        where message.id = numbered.id and (place <= 6 or place > 2014)";
    service.database.execute(spread).await;

    let first = EraseMessagesRequest { address: "archive@shop.example".into(), page_size: 1, ..Default::default() };
    let page_token = erase(&service, first.clone()).await.next_page_token;
    let refused = operator(&service).await.erase_messages(EraseMessagesRequest { page_token, ..first }).await;
    assert!(refused.expect_err("refused").message().contains("12 other people"));
    assert_eq!(service.database.count("message where content = ''").await, 0);
}

#[tokio::test]
async fn a_selection_loses_every_address_and_other_emails_to_the_same_person_stay() {
    let service = service().await;
    send(&service, telling()).await;
    talkative_round(&service, &[OutcomeClass::Accepted, OutcomeClass::RecipientRejected]).await;
    let filter = MessageFilter { tag: "Marker-Tag".into(), recipient: ANNA.into(), ..Default::default() };
    assert_eq!(erase_selected(&service, matching(filter)).await, (1, 0));
    for word in [ANNA, "Anna@Example.org", "bob@example.org", "billing@example.com"] {
        assert_eq!(service.database.columns_containing(word).await, [""; 0], "{word} is still there");
    }
    let entry = "select concat_ws(' | ', target, terms, result) from audit_log";
    let expected = "messages: one recipient, one tag | tag Marker-Tag | 1 erased";
    assert_eq!(service.database.scalar::<String>(entry).await, expected);
    service.database.execute("delete from audit_log").await;
    assert_eq!(service.database.columns_containing("Marker-").await, [""; 0]);

    let of_customer = |tag: &str| {
        let mut request = SendEmailRequest { idempotency_key: format!("invoice of {tag}"), ..request() };
        request.email.as_mut().expect("an email").tags = vec![tag.into()];
        request
    };
    let erased = send(&service, of_customer("customer-1")).await;
    round(&service, "primary", OutcomeClass::Accepted, None).await;
    send(&service, of_customer("customer-2")).await;
    round(&service, "primary", OutcomeClass::Accepted, None).await;
    let of_another_client = with_metadata(of_customer("customer-1"), &[("x-client-id", "orders")]);
    client(&service).await.send_email(of_another_client).await.expect("accepted");
    round(&service, "primary", OutcomeClass::Accepted, None).await;

    let filter = MessageFilter { client: "default".into(), tag: "customer-1".into(), ..Default::default() };
    assert_eq!(erase_selected(&service, matching(filter)).await, (1, 0));
    assert_eq!(service.database.count("message where content <> '' and recipients = '{ada@example.com}'").await, 2);
    let again = client(&service).await.send_email(of_customer("customer-1")).await.expect("known").into_inner();
    assert_eq!((again.message_id, again.deduplicated), (erased, true));
    service.database.tally_is_exact().await;
}

#[tokio::test]
async fn a_selected_message_is_erased_with_its_copies_once_none_is_to_be_sent() {
    let service = service().await;
    let first = send(&service, request()).await;
    let alias = format!("{}ffffffffffff", &first[..24]);
    service.database.outbox.store_aliases(&[(alias.parse().unwrap(), first.parse().unwrap())]).await.unwrap();
    let by_ids = |ids: &[&String]| {
        selected(Selection::Ids(MessageIds { message_ids: ids.iter().map(|&id| id.clone()).collect() }))
    };
    assert_eq!(erase_selected(&service, by_ids(&[&first])).await, (0, 1));
    round(&service, "primary", OutcomeClass::Accepted, None).await;

    let resend = ResendMessageRequest { message_id: first.clone(), to: ANNA.into(), extra: true, ..Default::default() };
    let copy = operator(&service).await.resend_message(resend).await.expect("a copy").into_inner().message_id;
    assert_eq!(erase_selected(&service, by_ids(&[&first])).await, (0, 1));
    round(&service, "primary", OutcomeClass::Accepted, None).await;
    let both = EraseMessagesRequest { dry_run: true, ..by_ids(&[&first, &copy, &alias]) };
    assert_eq!(erase(&service, both).await.count, 2);

    // As `retention.content_after_success` leaves it.
    service.database.execute(&format!("update message set content = '' where id = '{copy}'")).await;
    assert_eq!(erase_selected(&service, by_ids(&[&alias])).await, (2, 0));
    assert_eq!(service.database.count(&format!("message where recipients || sender <@ '{{{NOBODY}}}'")).await, 2);
    assert_eq!(erase_selected(&service, by_ids(&[&first, &copy])).await, (0, 0));
}

#[tokio::test]
async fn a_selection_of_many_people_is_erased_page_by_page() {
    let service = service().await;
    Draft { recipients: 12, ..Draft::default() }.accept(&service.database.outbox, 5).await;
    let fail = "update pending set status = 'FAILED_NOT_RETRYABLE', due_at = null, failed_at = now()";
    service.database.execute(fail).await;
    let of_shop = matching(MessageFilter { client: "shop".into(), ..Default::default() });
    for (dry_run, page_size) in [(true, 0), (false, 0), (false, 2)] {
        let request = EraseMessagesRequest { dry_run, page_size, ..of_shop.clone() };
        let refused = operator(&service).await.erase_messages(request).await.expect_err("too many people");
        assert_eq!(wrong_fields(&refused), ["selection.filter"]);
    }
    assert_eq!(service.database.count("message where content = ''").await, 0);
    let of_shop = EraseMessagesRequest { allow_other_people: true, ..of_shop };

    let (mut counts, mut page_token) = (Vec::new(), String::new());
    loop {
        let erased = erase(&service, EraseMessagesRequest { page_size: 2, page_token, ..of_shop.clone() }).await;
        counts.push(erased.count);
        page_token = erased.next_page_token;
        if page_token.is_empty() {
            break;
        }
        let of_another_filter = EraseMessagesRequest { page_token: page_token.clone(), ..tagged("other") };
        let refused = operator(&service).await.erase_messages(of_another_filter).await.expect_err("refused");
        assert_eq!(wrong_fields(&refused), ["page_token"]);
    }
    assert_eq!(counts, [2, 2, 1]);
    assert_eq!(service.database.columns_containing("secret-").await, [""; 0]);
    assert_eq!(service.database.count("audit_log where target = 'messages: client shop, continued'").await, 2);
    assert_eq!(erase_selected(&service, of_shop).await, (0, 0));
}

#[tokio::test]
async fn invalid_addresses_selections_and_pages_are_refused() {
    let service = service().await;
    let mut operator = operator(&service).await;
    let of = |address: &str| EraseMessagesRequest { address: address.into(), ..Default::default() };
    for (request, field) in [
        (of(""), "address"),
        (of("%"), "address"),
        (EraseMessagesRequest { address: ANNA.into(), ..tagged("customer-42") }, "selection"),
        (EraseMessagesRequest { selection: Some(MessageSelection::default()), ..of("") }, "selection"),
        (matching(MessageFilter::default()), "selection.filter"),
        (EraseMessagesRequest { dry_run: true, ..tagged("") }, "selection.filter"),
        (
            matching(MessageFilter { scheduled: ScheduledFilter::Excluded.into(), ..Default::default() }),
            "selection.filter",
        ),
        (EraseMessagesRequest { page_size: -1, ..of(ANNA) }, "page_size"),
        (EraseMessagesRequest { page_token: "nonsense".into(), ..of(ANNA) }, "page_token"),
    ] {
        let status = operator.erase_messages(request).await.expect_err("refused");
        assert_eq!(wrong_fields(&status), [field]);
    }
}
