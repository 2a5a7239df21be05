//! Searches as a support person types them, in the API, the console and `postrider list`.

use Extra::{CorrelationId, File, Key, Nothing, OrderId};
use postrider_config::KeyHash;
use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{
    Attachment, EraseMessagesRequest, ListMessagesRequest, ListMessagesResponse, MessageSummary, SendEmailRequest,
    Status, operator_service_client::OperatorServiceClient,
};
use postrider_store::ContentPurge;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    program::{postrider, run},
    setup::Setup,
    smtp_client::SmtpClient,
    visitor::Visitor,
};
use serde_json::{Value, json};

/// A recipient's name and address, a subject, and a further text.
type Sample = (&'static str, &'static str, &'static str, Extra);

#[derive(Clone, Copy)]
enum Extra {
    Nothing,
    Key(&'static str),
    CorrelationId(&'static str),
    OrderId(&'static str),
    File(&'static str),
}

/// Searches, the email that they must find first, and the newer emails that resemble it.
const SEARCHES: &[(&[&str], Sample, &[Sample])] = &[
    (
        &["invoice 4711", "4711"],
        ("", "anna.berg@example.com", "Your invoice", Key("invoice-4711")),
        &[
            ("", "b@example.com", "Your invoice", Key("invoice-47110")),
            ("", "c@example.com", "Your invoice", Key("invoice-14711")),
            ("", "d@example.com", "Your invoice", Key("invoice-4712")),
            ("", "e@example.com", "Reminder", Key("reminder-847113")),
        ],
    ),
    (
        &["Mueller"],
        ("Jürgen Müller", "jm@example.de", "Welcome", Nothing),
        &[
            ("Eva Miller", "eva@example.com", "Welcome", Nothing),
            ("Tom Muellerschoen", "tom@example.de", "Welcome", Nothing),
        ],
    ),
    (
        &["Schröder"],
        ("", "k.schroeder@example.de", "Password reset", Nothing),
        &[
            ("Lea Schrader", "lea@example.de", "Password reset", Nothing),
            ("", "info@schroederbau.example", "Password reset", Nothing),
        ],
    ),
    (
        &["#90210"],
        ("", "sam@example.com", "Thanks for your order", OrderId("90210")),
        &[
            ("", "f@example.com", "Thanks for your order", OrderId("902101")),
            ("", "g@example.com", "Thanks for your order", OrderId("190210")),
        ],
    ),
    (
        &["Rechnung_2026-0815.pdf"],
        ("", "buchhaltung@example.de", "Ihre Rechnung", File("Rechnung_2026-0815.pdf")),
        &[
            ("", "h@example.de", "Ihre Rechnung", File("Rechnung_2026-08150.pdf")),
            ("", "i@example.de", "Ihre Rechnung", File("Rechnung_2026-0816.pdf")),
        ],
    ),
    (
        &["7f3a9c"],
        ("", "kim@example.com", "Payment received", CorrelationId("req-7f3a9c-checkout")),
        &[
            ("", "j@example.com", "Payment received", CorrelationId("req-7f3a9c41-checkout")),
            ("", "k@example.com", "Payment received", CorrelationId("req-8e2b1d-checkout")),
        ],
    ),
    (
        &["ann@example.org"],
        ("", "ann@example.org", "Your ticket", Nothing),
        &[("", "joann@example.org", "Your ticket", Nothing), ("", "ann@example.org.uk", "Your ticket", Nothing)],
    ),
    (
        &["jose garcia refund"],
        ("José García", "jg@example.es", "Your refund is on its way", Nothing),
        &[
            ("José García", "jg@example.es", "Your order has shipped", Nothing),
            ("Josefa Garcia", "josefa@example.es", "Your refund is on its way", Nothing),
        ],
    ),
    (
        &["O'Brien booking"],
        ("Siobhán O’Brien", "siobhan@example.ie", "Booking confirmed", Nothing),
        &[
            ("Brien Olsen", "bo@example.com", "Booking confirmed", Nothing),
            ("Siobhán O’Brien", "siobhan@example.ie", "Newsletter settings", Nothing),
        ],
    ),
];

fn request((name, address, subject, extra): Sample) -> SendEmailRequest {
    let mut request = SendEmailRequest { idempotency_key: String::new(), ..email_to(address) };
    let email = request.email.as_mut().unwrap();
    (email.to[0].name, email.subject) = (name.into(), subject.into());
    match extra {
        Nothing => {}
        Key(key) => request.idempotency_key = key.into(),
        CorrelationId(id) => request.correlation_id = id.into(),
        OrderId(id) => email.metadata = [("order_id".to_owned(), id.to_owned())].into(),
        File(name) => email.attachments.push(Attachment {
            filename: name.into(),
            content_type: "application/pdf".into(),
            // It is long enough to be compressed.
            content: "%PDF-1.7\n".repeat(1_000).into(),
            ..Default::default()
        }),
    }
    request
}

async fn start() -> (TestApp, SmtpServer) {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let setup = Setup::new().submission().smtp("relay", relay.address()).set("web.listen", "127.0.0.1:0");
    (TestApp::start(&setup.set("console.keys", vec![KeyHash::from_key(b"k3y").to_string()])).await, relay)
}

async fn page(app: &TestApp, request: ListMessagesRequest) -> ListMessagesResponse {
    OperatorServiceClient::new(app.channel()).list_messages(request).await.unwrap().into_inner()
}

async fn find(app: &TestApp, text: &str) -> Vec<MessageSummary> {
    page(app, ListMessagesRequest { search: text.into(), ..Default::default() }).await.messages
}

async fn find_ids(app: &TestApp, text: &str) -> Vec<String> {
    find(app, text).await.into_iter().map(|message| message.message_id).collect()
}

async fn list(app: &TestApp, options: &[&str]) -> String {
    let mut command = postrider([&["list"], options].concat());
    command.env("POSTRIDER_ADDRESS", app.url());
    run(command).await.expect_success().to_owned()
}

fn search_page(text: &str) -> String {
    let encoded: String = text.bytes().map(|byte| format!("%{byte:02X}")).collect();
    format!("messages?search={encoded}")
}

#[tokio::test]
#[ignore = "slow"]
async fn ten_searches_find_their_email_first() {
    let (app, _relay) = start().await;
    let mut wanted = Vec::new();
    for (texts, email, similar) in SEARCHES {
        let id = app.send(request(*email)).await;
        wanted.extend(texts.iter().map(|text| (*text, id.clone())));
        for email in *similar {
            app.send(request(*email)).await;
        }
    }
    assert_eq!(wanted.len(), 10);
    let visitor = Visitor::signed_in(&app, "k3y").await;
    for (text, id) in wanted {
        assert_eq!(find_ids(&app, text).await.first(), Some(&id), "{text}");
        let listed = list(&app, &["--output=json", "--search", text]).await;
        assert!(listed.lines().next().unwrap().contains(&id), "{text}: {listed}");
        let body = visitor.get(&search_page(text)).await.body;
        assert_eq!(&body.split_once(r#"href="message?id="#).unwrap().1[..36], id, "{text}");
    }
    app.finish().await;
}

#[tokio::test]
async fn the_spellings_of_a_name_find_each_other_and_no_other_words() {
    let (app, _relay) = start().await;
    let mut ids = Vec::new();
    for (name, address) in [
        ("Müller", "a@example.de"),
        ("Muller", "b@example.de"),
        ("Mueller", "c@example.de"),
        ("", "j.mueller@example.de"),
    ] {
        ids.insert(0, app.send(request((name, address, "Hello", Nothing))).await);
    }
    for text in ["Müller", "MULLER", "mueller", "Mu\u{308}ller"] {
        assert_eq!(find_ids(&app, text).await, ids, "{text}");
    }

    let key = Key("5cada3e1-77c4-4b0e-9a51-3f2e8d6c1b90");
    app.send(request(("Søren Łoś John", "obrien@example.dk", "Technology evaluation INV0815", key))).await;
    for (text, is_partial) in [
        ("Soeren Los", Some(false)),
        ("O’Brien", Some(false)),
        ("0815", Some(false)),
        ("77c4", Some(false)),
        ("Sore", Some(true)),
        ("3f2e8d", Some(true)),
        ("Joe", None),
        ("Noel", None),
        ("value", None),
        ("Ada", None),
        ("'", None),
    ] {
        assert_eq!(find(&app, text).await.first().map(|message| message.partial_match), is_partial, "{text}");
    }

    app.try_send(SendEmailRequest { priority: 77, ..email_to("mueller@example.com") }).await.unwrap_err();
    until("the refusal is stored", || async { app.database.count("refused_email").await == 1 }).await;
    for (text, count) in [("Müller", 1), ("Muller", 1), ("eller", 1), ("Miller", 0)] {
        assert_eq!(
            list(&app, &["--refused", "--output=json", "--search", text]).await.lines().count(),
            count,
            "{text}"
        );
    }
    app.finish().await;
}

#[tokio::test]
async fn a_row_shows_the_name_and_the_value_that_matched_as_text() {
    let (app, _relay) = start().await;
    let mut request = request(("<i>Jürgen Müller", "jm@example.de", "Welcome", OrderId("<b>77")));
    let email = request.email.as_mut().unwrap();
    email.cc = std::mem::replace(&mut email.to, email_to("first@example.de").email.unwrap().to);
    app.send(request).await;

    let found: Value = serde_json::from_str(&list(&app, &["--output=json", "--search", "mueller 77"]).await).unwrap();
    assert_eq!(found["matched_recipient"], json!({"address": "jm@example.de", "name": "<i>Jürgen Müller"}));
    assert_eq!(found["matched_value"], "order_id: <b>77");
    let table = list(&app, &["--search", "mueller 77"]).await;
    assert!(table.contains("<i>Jürgen Müller <jm@example.de>; order_id: <b>77"), "{table}");
    let visitor = Visitor::signed_in(&app, "k3y").await;
    let page = visitor.get(&search_page("mueller 77")).await;
    page.assert(200, "Welcome order_id: &lt;b&gt;77 &lt;i&gt;Jürgen Müller jm@example.de and 1 more");

    for text in ["", "welcome"] {
        let message = find(&app, text).await.remove(0);
        assert_eq!((message.matched_recipient, message.matched_value.as_str()), (None, ""), "{text}");
    }
    app.finish().await;
}

#[tokio::test]
async fn whole_words_come_first_and_no_message_is_skipped_or_repeated() {
    let (app, _relay) = start().await;
    let mut ids = Vec::new();
    for subject in ["4711", "47110", "4711", "14711", "47111"] {
        ids.push(app.send(request(("", "ada@example.com", subject, Nothing))).await);
    }
    for (page_size, order) in (1..=5).map(|page_size| (page_size, [2, 0, 4, 3, 1])) {
        let mut request = ListMessagesRequest { search: "4711".into(), page_size, ..Default::default() };
        let mut found = Vec::new();
        while found.len() < ids.len() {
            let page = page(&app, request.clone()).await;
            assert!(!page.messages.is_empty());
            found.extend(page.messages.into_iter().map(|message| message.message_id));
            request.page_token = page.next_page_token;
        }
        assert_eq!(found, order.map(|index| ids[index].clone()), "pages of {page_size}");
        assert_eq!(request.page_token, "");
    }
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_whole_word_comes_before_more_than_a_page_of_newer_partial_matches() {
    let (app, _relay) = start().await;
    let wanted = app.send(request(("", "ada@example.com", "Hello", Key("invoice-471")))).await;
    for order in 47_100..47_155 {
        let mut request = request(("", "bob@example.com", "Hello", Nothing));
        request.email.as_mut().unwrap().metadata = [("order".to_owned(), order.to_string())].into();
        app.send(request).await;
    }
    assert!(list(&app, &["--output=json", "--search", "471"]).await.lines().next().unwrap().contains(&wanted));

    let visitor = Visitor::signed_in(&app, "k3y").await;
    let first = visitor.get(&search_page("471")).await.body;
    assert_eq!(&first.split_once(r#"href="message?id="#).unwrap().1[..36], wanted);
    let token = first.split_once("page=").unwrap().1.split(['"', '&']).next().unwrap();
    let second = visitor.get(&format!("{}&page={token}", search_page("471"))).await.body;
    assert!(!second.contains(&wanted));
    for order in 47_100..47_155 {
        let value = format!("order: {order}");
        assert_ne!(first.contains(&value), second.contains(&value), "{value}");
    }
    app.finish().await;
}

#[tokio::test]
async fn a_refusal_is_found_by_a_part_of_its_key_and_a_reused_key_is_never_accepted_later() {
    let (app, _relay) = start().await;
    app.send(request(("", "ada@example.com", "Offer", Key("refkey-5555")))).await;
    app.try_send(request(("", "ada@example.com", "Invoice", Key("refkey-5555")))).await.unwrap_err();
    let invalid = SendEmailRequest { priority: 77, ..request(("", "ada@example.com", "Invoice", Key("other-5555"))) };
    app.try_send(invalid).await.unwrap_err();
    until("the refusals are stored", || async { app.database.count("refused_email").await == 2 }).await;
    app.send(request(("", "ada@example.com", "Invoice", Nothing))).await;

    let listed = list(&app, &["--refused", "--output=json", "--search", "5555"]).await;
    assert_eq!(listed.lines().count(), 2);
    for line in listed.lines() {
        assert_eq!(serde_json::from_str::<Value>(line).unwrap()["accepted_as"], Value::Null, "{line}");
    }
    Visitor::signed_in(&app, "k3y").await.get(&search_page("5555")).await.assert(200, "other-5555");
    app.finish().await;
}

#[tokio::test]
async fn an_email_by_smtp_is_found_by_its_file_name_and_not_by_a_part_of_its_derived_key() {
    let (app, _relay) = start().await;
    let mut ids = Vec::new();
    for is_sensitive in [false, true] {
        let mime = format!(
            "From: shop@example.com\r\nX-Postrider-Sensitive: {is_sensitive}\r\nMessage-ID: <1@shop.example>\r\n\
             Date: Tue, 1 Dec 2026 10:00:00 +0000\r\nContent-Type: text/plain\r\n\
             Content-Disposition: attachment; filename*=UTF-8''K%C3%BCndigung.txt\r\n\r\nHello\r\n"
        );
        let mut client = SmtpClient::connect(app.submission_address()).await;
        ids.push(client.send("shop@example.com", &["ada@example.net"], mime).await);
    }
    assert_eq!(find_ids(&app, "kuendigung").await, ids[..1]);
    let key: String =
        app.database.scalar(&format!("select idempotency_key from message where id = '{}'", ids[0])).await;
    assert!(find(&app, &key[..20]).await.is_empty());
    assert_eq!(find(&app, &key).await[0].matched_value, "");
    app.finish().await;
}

#[tokio::test]
async fn what_is_sensitive_removed_or_erased_is_not_found() {
    let (app, _relay) = start().await;
    let mut ordinary = request(("", "ada@example.net", "Hello", File("diagnosis.pdf")));
    ordinary.email.as_mut().unwrap().metadata = [("ward".to_owned(), "oncology".to_owned())].into();
    let sensitive = app.send(SendEmailRequest { sensitive: true, ..ordinary.clone() }).await;
    (ordinary.idempotency_key, ordinary.correlation_id) = ("letter-lovelace".into(), "case-byron".into());
    let ids = [app.send(ordinary).await];
    app.wait_for_all(&[sensitive, ids[0].clone()], Status::SuccessSent).await;
    for text in ["diagnosis", "oncology", "lovelace", "byron"] {
        assert_eq!(find_ids(&app, text).await, ids, "{text}");
    }

    ContentPurge::new(app.database.outbox.clone(), 10).remove_sent_content().await.unwrap();
    assert!(find(&app, "diagnosis").await.is_empty());
    for text in ["oncology", "lovelace", "byron"] {
        assert_eq!(find_ids(&app, text).await, ids, "{text}");
    }

    let erase = EraseMessagesRequest { address: "ada@example.net".into(), ..Default::default() };
    OperatorServiceClient::new(app.channel()).erase_messages(erase).await.unwrap();
    for text in ["oncology", "lovelace", "byron"] {
        assert!(find(&app, text).await.is_empty(), "{text}");
    }
    assert_eq!(find_ids(&app, "letter-lovelace").await, ids);
    app.finish().await;
}

#[tokio::test]
async fn one_page_reads_a_limited_amount_of_metadata_and_the_search_goes_on() {
    let (app, _relay) = start().await;
    let oldest = app.send(request(("", "ada@example.net", "Goodbye", Nothing))).await;
    for _ in 0..5 {
        app.send(request(("", "ada@example.net", "Hello", Nothing))).await;
    }
    // Each row stands for a hundred emails with the most metadata that is allowed.
    app.database.execute("update message set metadata = decode(repeat('00', 10000000), 'hex')").await;
    let mut request = ListMessagesRequest { search: "goodbye".into(), ..Default::default() };
    let mut found = page(&app, request.clone()).await;
    assert!(found.messages.is_empty());
    while found.messages.is_empty() {
        assert_ne!(found.next_page_token, "");
        request.page_token = found.next_page_token;
        found = page(&app, request.clone()).await;
    }
    assert_eq!(found.messages[0].message_id, oldest);
    app.finish().await;
}

#[tokio::test]
async fn an_email_is_found_by_its_sender() {
    let (app, _relay) = start().await;
    let mut request = email_to("ada@example.net");
    let from = request.email.as_mut().unwrap().from.as_mut().unwrap();
    (from.name, from.address) = ("Bücher Krüger".into(), "billing@books.example".into());
    let id = app.send(request).await;
    app.send(email_to("bob@example.net")).await;
    for text in ["billing@books.example", "kruger", "Krüger <billing@books.example>", "ada billing"] {
        assert_eq!(find_ids(&app, text).await, [id.as_str()], "{text}");
    }
    app.finish().await;
}
