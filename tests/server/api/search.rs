//! `ListMessages` with `search` and `delivery`.

#![expect(deprecated, reason = "the API promises these fields")]

use postrider_email::delivery::OutcomeClass;
use postrider_proto::v1::{
    Attachment, DeliveryEventKind, EraseMessagesRequest, ListMessagesRequest, ListMessagesResponse, MessageFilter,
    MessageSummary, SendEmailRequest, Status,
};
use postrider_store::ContentPurge;
use postrider_test_support::{
    caller::until,
    service::{Service, service},
};

use super::{
    mailbox,
    messages::{operator, round, send},
    request, wrong_fields,
};

fn email(recipients: &[&str], subject: &str) -> SendEmailRequest {
    let mut request = request();
    let email = request.email.as_mut().expect("an email");
    email.to = recipients.iter().map(|address| mailbox(address, "")).collect();
    email.subject = subject.into();
    request
}

fn search(text: &str) -> ListMessagesRequest {
    ListMessagesRequest { search: text.into(), ..Default::default() }
}

async fn page(service: &Service, request: ListMessagesRequest) -> ListMessagesResponse {
    operator(service).await.list_messages(request).await.expect("listed").into_inner()
}

/// The messages of all pages, and how many pages there were.
async fn all_pages(service: &Service, mut request: ListMessagesRequest) -> (Vec<MessageSummary>, usize) {
    let mut messages = Vec::new();
    for pages in 1..200 {
        let page = page(service, request.clone()).await;
        messages.extend(page.messages);
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            return (messages, pages);
        }
    }
    panic!("the list does not end");
}

fn ids(messages: &[MessageSummary]) -> Vec<&str> {
    messages.iter().map(|message| message.message_id.as_str()).collect()
}

/// Checks what one call finds for each text.
async fn assert_finds(service: &Service, cases: &[(&str, &[&str])]) {
    for (text, expected) in cases {
        let page = page(service, search(text)).await;
        assert_eq!((&ids(&page.messages)[..], page.next_page_token.as_str()), (*expected, ""), "{text}");
        assert!(page.search_applied);
    }
}

/// Leaves the partitions as an older version creates them.
async fn drop_indexes(service: &Service) {
    let sql = "do $$ declare name text; begin
        for name in select indexname from pg_indexes
            where indexname ~ '^(message|event)_[0-9]{8}_(recipient|other_recipients|correlation_id|provider_id)$'
        loop execute 'drop index ' || name; end loop;
    end $$";
    service.database.execute(sql).await;
}

/// Adds copies of a message with older ids and these recipients, which may use `index`.
async fn add_older(service: &Service, id: &str, count: usize, recipients: &str) {
    let sql = format!(
        "insert into message (
            id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, correlation_id,
            traceparent, tracestate, size_bytes, content_version, content
        )
        select
            (left(id::text, 14) || '70000000' || lpad(to_hex(nth), 12, '0'))::uuid, client, accepted_at, chain,
            priority, unknown_outcome, sender, {recipients}, tags, '', '', '', size_bytes, content_version, content
        from message, generate_series(1, {count}) as nth
        where id = '{id}'"
    );
    service.database.execute(&sql).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn one_text_finds_addresses_subjects_keys_and_ids_with_and_without_indexes() {
    let service = service().await;
    let mut first = email(&["Ada.Lovelace@example.com"], "Ihre Rechnung für die Große Straße");
    (first.idempotency_key, first.correlation_id) = ("Order/Seven".into(), "Checkout-77".into());
    let content = first.email.as_mut().unwrap();
    (content.document_type, content.tags) = ("INVOICE".into(), vec!["Monthly".into()]);
    let first = &*send(&service, first).await;
    round(&service, "primary", OutcomeClass::Accepted, None).await;
    let second = email(&["bob@example.org", "Jörg@bücher.example"], r"100% off_peak C:\temp");
    let second = &*send(&service, SendEmailRequest { idempotency_key: "key-8".into(), ..second }).await;
    let third = &*send(&service, email(&["carol@example.org", "BOB@example.org"], "СЧЁТ İstanbul")).await;
    let alias = "01a231ab-bfb8-7e39-84bf-7aabb408eade";
    let sql = format!(
        "update event set provider_message_id = '<aB3.Xy@Relay.example>';
        update message set correlation_id = repeat('ab', 16), traceparent = '00-' || repeat('ab', 16) || '-1-01'
            where id = '{third}';
        insert into message_alias values ('{alias}', '{second}')"
    );
    service.database.execute(&sql).await;

    let (header, short, upper) =
        (format!("<{first}@example.com>"), format!("…{}", &third[24..]), second.to_uppercase());
    let cases: &[(&str, &[&str])] = &[
        (" ada.lovelace@EXAMPLE.com ", &[first]),
        ("Ada L. <ada.lovelace@example.com>", &[first]),
        ("LOVEL", &[first]),
        ("@example.org", &[third, second]),
        ("Bob@example.org", &[third, second]),
        ("JÖRG@BÜCHER.example", &[second]),
        ("BÜCH", &[second]),
        ("xn--bcher-kva", &[second]),
        ("GROSSE rechnung", &[first]),
        ("\"Ihre Rechnung\"", &[first]),
        ("ada.lovelace@example.com.", &[first]),
        ("fu\u{308}r", &[first]),
        ("rechnung peak", &[]),
        ("istanbul счёт", &[third]),
        ("%", &[second]),
        ("_", &[second]),
        (r"\", &[second]),
        ("a%a", &[]),
        ("b_b@example.org", &[]),
        ("'); select 1; --", &[]),
        ("Order/Seven", &[first]),
        ("order/SEVEN", &[first]),
        ("KEY-8", &[second]),
        ("Order/S", &[first]),
        ("checkout-77", &[first]),
        ("ABababababababababababababababab", &[third]),
        ("invoice", &[first]),
        ("MONTHLY", &[first]),
        ("<aB3.Xy@Relay.example>", &[first]),
        ("Ab3.xY@relay.EXAMPLE", &[first]),
        (&upper, &[second]),
        (alias, &[second]),
        (&header, &[first]),
        (&short, &[third]),
        (&first[28..], &[first]),
        ("Enclosed", &[]),
        ("billing@example.com", &[third, second, first]),
    ];
    assert_finds(&service, cases).await;
    let filter = Some(MessageFilter { correlation_id: "ab".repeat(16), ..Default::default() });
    assert_eq!(ids(&page(&service, ListMessagesRequest { filter, ..Default::default() }).await.messages), [third]);
    drop_indexes(&service).await;
    assert_finds(&service, cases).await;
    // Two concurrent processes. One that gives way leaves the rest to the next run.
    let other = service.database.another_process().await.outbox;
    tokio::try_join!(service.database.outbox.create_indexes(), other.create_indexes()).unwrap();
    let built =
        "pg_index where indisvalid and indexrelid::regclass::text ~ '_[0-9]{8}_(.*recipients?|.*r_id|correlation_id)$'";
    let days = service.database.count("pg_inherits where inhparent = 'message'::regclass").await;
    let run_again = || async {
        other.create_indexes().await.unwrap();
        service.database.count(built).await == 4 * days
    };
    until("later runs have built the rest", run_again).await;
    assert_finds(&service, cases).await;
}

#[tokio::test]
async fn words_match_subjects_addresses_and_names_and_the_last_page_says_how_far_back() {
    let service = service().await;
    assert_eq!(page(&service, search("Ada")).await.searched_since, None);
    let mut named = email(&[], "Your invoice 4711");
    let content = named.email.as_mut().unwrap();
    content.from = Some(mailbox("billing@example.com", "Accounts"));
    content.to = vec![mailbox("countess@example.org", "Ada Lovelace")];
    // The last name is beyond the bytes that are read first.
    content.cc = (0..20).map(|index| mailbox(&format!("c{index}@example.org"), "Charles Babbage")).collect();
    content.bcc = vec![mailbox("m@example.org", "Mary Somerville")];
    let named = &*send(&service, named).await;
    let plain = &*send(&service, email(&["ada@example.net"], "Invoice #4711")).await;
    let cases: &[(&str, &[&str])] = &[
        ("Ada invoice 4711", &[plain, named]),
        ("invoice #4711", &[plain, named]),
        ("Ada Lovelace", &[named]),
        ("Babbage, 4711", &[named]),
        ("somerville", &[named]),
        ("4711 (ada@example.net)", &[plain]),
        ("Ada invoice 4712", &[]),
        ("Accounts", &[named]),
    ];
    assert_finds(&service, cases).await;

    let accepted = page(&service, search(named)).await.messages[0].accepted_at.unwrap();
    let since = page(&service, search("nobody")).await.searched_since.unwrap();
    assert_eq!(since.seconds, accepted.seconds - accepted.seconds % 86_400);
    let filter = Some(MessageFilter { accepted_after: Some(accepted), ..Default::default() });
    assert_eq!(page(&service, ListMessagesRequest { filter, ..search("nobody") }).await.searched_since, Some(accepted));
}

#[tokio::test]
async fn exact_matches_come_first_and_pages_have_no_gaps_or_duplicates() {
    let service = service().await;
    let mut sent = Vec::new();
    for (recipients, subject) in [
        (&["ada@x.example"][..], "Hello"),
        (&["b@x.example"], "About <ada@x.example>."),
        (&["bob@x.example", "ADA@x.example"], "Hello"),
        (&["nevada@x.example", "mary-ada@x.example", "ada@x.example.org"], "About nevada@x.example"),
    ] {
        for _ in 0..2 {
            sent.push(send(&service, email(recipients, subject)).await);
        }
    }
    let expected = [5, 4, 1, 0, 3, 2].map(|index| sent[index].as_str());
    for page_size in 1..=7 {
        let (messages, _) = all_pages(&service, ListMessagesRequest { page_size, ..search("ada@x.example") }).await;
        assert_eq!(ids(&messages), expected, "pages of {page_size}");
    }

    let request = ListMessagesRequest { page_size: 3, ..search("ada@x.example") };
    let first = page(&service, request.clone()).await;
    drop_indexes(&service).await;
    let rest = ListMessagesRequest { page_token: first.next_page_token, ..request };
    assert_eq!(ids(&all_pages(&service, rest.clone()).await.0), expected[3..]);
    let other = ListMessagesRequest { search: "bob".into(), ..rest };
    assert_eq!(wrong_fields(&operator(&service).await.list_messages(other).await.unwrap_err()), ["page_token"]);

    let filter = Some(MessageFilter { recipient: "bob@x.example".into(), ..Default::default() });
    assert_eq!(ids(&page(&service, ListMessagesRequest { filter, ..search("ada") }).await.messages), expected[..2]);
    let filter = Some(MessageFilter { statuses: vec![Status::SuccessSent.into()], ..Default::default() });
    assert!(page(&service, ListMessagesRequest { filter, ..search("ada@x.example") }).await.messages.is_empty());
}

#[tokio::test]
async fn pages_continue_across_days_with_and_without_indexes() {
    let service = service().await;
    let id = send(&service, email(&["bob@x.example"], "About ada@x.example")).await;
    let today = uuid::Uuid::parse_str(&id).unwrap().as_u128();
    let (mut exact, mut partial) = (Vec::new(), vec![id.clone()]);
    for days in 1..=3 {
        let time = time::OffsetDateTime::from_unix_timestamp((today >> 80) as i64 / 1_000 - days * 86_400).unwrap();
        service.database.outbox.create_partitions_of(time.date()).await.unwrap();
        for (index, address, list) in [(0, "ada@x.example", &mut exact), (1, "nevada@x.example", &mut partial)] {
            let older = uuid::Uuid::from_u128(today - ((days as u128 * 86_400_000) << 80) - index);
            let sql = format!(
                "create temporary table older as select * from message where id = '{id}';
                update older set id = '{older}', recipients = '{{{address}}}';
                insert into message select * from older;
                drop table older;
                insert into tally (day, status, n) values (day_of('{older}'), 'SUCCESS_SENT', 1)"
            );
            service.database.execute(&sql).await;
            list.push(older.to_string());
        }
        if days == 2 {
            let day = time.date().to_string().replace('-', "");
            service.database.execute(&format!("drop index message_{day}_recipient")).await;
        }
    }
    for page_size in 1..=4 {
        let (messages, _) = all_pages(&service, ListMessagesRequest { page_size, ..search("ada@x.example") }).await;
        assert_eq!(ids(&messages), [&exact[..], &partial[..]].concat(), "pages of {page_size}");
    }
    for id in &exact {
        assert_finds(&service, &[(id, &[id])]).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn an_old_address_is_found_immediately_and_other_searches_go_on_page_by_page() {
    let service = service().await;
    let id = send(&service, email(&["new@x.example"], "Hello")).await;
    add_older(&service, &id, 21_000, "array['c' || nth || '@x.example', 'copy' || least(nth, 3) || '@x.example']")
        .await;

    for address in ["c1@x.example", "copy2@x.example"] {
        let found = page(&service, search(address)).await;
        assert!(found.messages[0].recipients.contains(&address.to_owned()) && found.searched_back_to.is_some());
        let filter = Some(MessageFilter { recipient: address.into(), ..Default::default() });
        let listed = page(&service, ListMessagesRequest { filter, ..Default::default() }).await;
        assert_eq!((listed.messages, listed.next_page_token.as_str()), (found.messages, ""));
    }
    // Too many for the index of further recipients.
    let copies = page(&service, ListMessagesRequest { page_size: 2, ..search("copy3@x.example") }).await;
    let firsts: Vec<&str> = copies.messages.iter().map(|message| message.recipients[0].as_str()).collect();
    assert_eq!(firsts, ["c21000@x.example", "c20999@x.example"]);

    let (messages, pages) = all_pages(&service, search("c1@")).await;
    assert!(messages.len() == 1 && pages > 1, "{} messages on {pages} pages", messages.len());
    assert_eq!(all_pages(&service, search(&id)).await.1, 1, "a message ID ends the search");
}

#[tokio::test]
#[ignore = "slow"]
async fn subjects_are_read_after_many_recipients_and_from_large_contents() {
    let service = service().await;
    let recipients: Vec<String> = (0..50).map(|index| format!("{}{index}@x.example", "long".repeat(15))).collect();
    let subject = format!("{} last", "я".repeat(990));
    let mut large = email(&recipients.iter().map(String::as_str).collect::<Vec<_>>(), &subject);
    let content = "line of a report\n".repeat(100_000).into();
    let report =
        Attachment { filename: "a.txt".into(), content_type: "text/plain".into(), content, ..Default::default() };
    large.email.as_mut().unwrap().attachments = vec![report];
    let id = send(&service, large).await;
    let found = page(&service, search("LAST")).await.messages;
    assert_eq!((found[0].subject.as_str(), &found[0].recipients), (subject.as_str(), &recipients));

    // Together their addresses and subjects are more than a gRPC client accepts.
    add_older(&service, &id, 800, "recipients").await;
    let (messages, pages) = all_pages(&service, ListMessagesRequest { page_size: 1_000, ..Default::default() }).await;
    assert!(pages > 1 && messages.len() == 801 && messages.iter().all(|message| message.subject == subject));
    assert!(ids(&messages).is_sorted_by(|newer, older| newer > older));
}

#[tokio::test]
async fn erasure_and_the_removal_of_content_take_the_subject_from_lists_and_searches() {
    let service = service().await;
    let mut sent = Vec::new();
    for address in ["ada@x.example", "bob@x.example"] {
        let mut request = email(&[], "Your diagnosis");
        request.email.as_mut().unwrap().to = vec![mailbox(address, "Patient")];
        sent.push(send(&service, request).await);
        round(&service, "primary", OutcomeClass::Accepted, None).await;
    }
    let (ada, bob) = (sent[0].as_str(), sent[1].as_str());
    assert_finds(&service, &[("diagnosis", &[bob, ada]), ("patient", &[bob, ada])]).await;

    let erase = EraseMessagesRequest { address: "ada@x.example".into(), ..Default::default() };
    operator(&service).await.erase_messages(erase).await.unwrap();
    assert_finds(&service, &[("diagnosis", &[bob]), ("patient", &[bob]), ("ada@x.example", &[]), (ada, &[ada])]).await;
    ContentPurge::new(service.database.outbox.clone(), 10).remove_sent_content().await.unwrap();
    assert_finds(&service, &[("diagnosis", &[]), ("patient", &[]), ("bob@x.example", &[bob])]).await;
    let listed = page(&service, ListMessagesRequest::default()).await.messages;
    assert_eq!(listed.iter().map(|message| message.subject.as_str()).collect::<Vec<_>>(), ["", ""]);
    assert!(service.database.columns_containing("diagnosis").await.is_empty());
}

#[tokio::test]
async fn a_list_goes_by_the_worst_of_the_latest_events_but_finds_each_bounce() {
    use DeliveryEventKind::{Bounced, Complained, Delayed, Delivered, Unspecified};
    let service = service().await;
    // The recipient and the kind of each event, the oldest first.
    let cases = [
        ("(0, 'DELIVERED'), (0, 'DELAYED')", Delivered),
        ("(0, 'DELIVERED'), (0, 'BOUNCED'), (1, 'DELIVERED')", Bounced),
        ("(0, 'COMPLAINED'), (0, 'DELIVERED'), (1, 'BOUNCED'), (1, 'DELIVERED')", Complained),
        ("(0, 'DELIVERED'), (1, 'DELAYED')", Delayed),
    ];
    let mut sent = Vec::new();
    for (events, _) in cases {
        let id = send(&service, email(&["ada@x.example", "bob@x.example"], "Hello")).await;
        let sql = format!(
            "insert into delivery_event (message_id, fingerprint, occurred_at, kind, recipient_index, provider, code, detail)
            select '{id}', row_number() over (), now() + row_number() over () * interval '1s', kind::delivery_event_kind, nth, 'p', '', ''
            from (values {events}) as reported (nth, kind)"
        );
        service.database.execute(&sql).await;
        sent.push(id);
    }
    send(&service, request()).await;
    assert_eq!(page(&service, ListMessagesRequest::default()).await.messages[0].delivery(), Unspecified);
    for (id, (_, kind)) in sent.iter().zip(cases) {
        // The third email has bounced too, before it was delivered.
        let expected = if kind == Bounced { vec![sent[2].as_str(), id.as_str()] } else { vec![id.as_str()] };
        for text in ["", "ob@", "hello"] {
            let found = page(&service, ListMessagesRequest { delivery: kind.into(), ..search(text) }).await.messages;
            assert_eq!(ids(&found), expected);
            assert!(found.iter().all(|message| message.delivery() == kind), "{kind:?}");
        }
    }
    let filter = Some(MessageFilter { recipient: "BOB@x.example".into(), ..Default::default() });
    for request in [search("bob@x.example"), ListMessagesRequest { filter, ..Default::default() }] {
        let of_bob: Vec<_> = page(&service, request).await.messages.iter().map(MessageSummary::delivery).collect();
        assert_eq!(of_bob, [Delayed, Delivered, Delivered, Unspecified], "only his own events count");
    }
}

#[tokio::test]
async fn invalid_searches_are_refused() {
    let service = service().await;
    let mut operator = operator(&service).await;
    for text in ["a\0b", "  ", &"x".repeat(1_001)] {
        assert_eq!(wrong_fields(&operator.list_messages(search(text)).await.unwrap_err()), ["search"]);
    }
    let unknown = ListMessagesRequest { delivery: 99, ..Default::default() };
    assert_eq!(wrong_fields(&operator.list_messages(unknown).await.unwrap_err()), ["delivery"]);
    assert_finds(&service, &[(&"x".repeat(1_000), &[]), ("<>", &[]), ("mailto:", &[]), ("@", &[])]).await;
}
