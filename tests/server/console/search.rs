//! The search box, the states in the list of messages, and the list on a phone.

use postrider_proto::v1::SendEmailRequest;
use postrider_test_support::{
    caller::{email_to, emails, until},
    chromium::Scripts,
    visitor::Visitor,
};

use super::{KEY, System, access::with_clients, column, email_about, short};

/// The IDs of the messages that a page lists.
async fn listed(visitor: &Visitor, page: &str) -> Vec<String> {
    let answer = visitor.get(page).await;
    assert_eq!(answer.status, 200, "{page}: {}", answer.text());
    let links = answer.body.split(r#"href="message?id="#).skip(1);
    links.filter(|rest| !rest[36..].starts_with("\">last copy")).map(|rest| rest[..36].to_owned()).collect()
}

#[tokio::test]
async fn the_list_shows_subject_recipient_and_state_and_is_narrowed_by_a_search_and_a_state() {
    let system = System::start_with_events().await;
    let delivered = system.reported("ada@example.net", "Invoice <b>7</b>").await;
    let bounced = system.reported("full@example.net", "Invoice 8").await;
    let other = system.reported("full@example.org", "Welcome").await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let all = visitor.get("messages").await;
    all.assert(200, "Not arrived Invoice 8 full@example.net The mailbox is full shop");
    all.assert(200, "Delivered Invoice &lt;b&gt;7&lt;/b&gt; ada@example.net shop");
    assert!(!all.text().contains("4.2.2"), "{}", all.text());
    visitor.get(&format!("message?id={bounced}")).await.assert(200, "452 4.2.2");
    let copy =
        system.sent(SendEmailRequest { idempotency_key: "copy".into(), ..email_about("ada@example.net", "Copy") });
    let copy = copy.await;
    system.app.wait(&copy, |status| status.fate == "DELIVERED").await;
    let block = format!(
        "update delivery_event set cause = 'IP', detail = 'private <i>' where message_id = '{other}';
        insert into copy_link (client, idempotency_key, first_id)
        select client, key, '{other}' from idempotency where message_id = '{copy}'"
    );
    system.app.database.execute(&block).await;
    let blocked = visitor.get("messages?delivery=blocked").await;
    blocked.assert(200, "Not arrived Sent again; last copy: delivered Welcome");
    visitor.get(&format!("message?id={other}")).await.assert(200, "private &lt;i&gt;");
    assert!(!blocked.text().contains("primary: Accepted"), "{}", blocked.text());
    for (query, expected) in [
        ("delivery=bounced&recipient_domain=example.net".to_owned(), vec![&*bounced]),
        ("cause=IP".to_owned(), vec![&*other]),
        ("delivery=none&search=invoice".to_owned(), vec![]),
        ("search=INVOICE".to_owned(), vec![&*bounced, &*delivered]),
        ("search=Ada+invoice+%237".to_owned(), vec![&*delivered]),
        ("search=ull@exam".to_owned(), vec![&*other, &*bounced]),
        (format!("search={}", short(&other)), vec![&*other]),
        ("delivery=bounced".to_owned(), vec![&*other, &*bounced]),
        ("delivery=BOUNCED&search=invoice".to_owned(), vec![&*bounced]),
        ("search=invoice&client=other".to_owned(), vec![]),
    ] {
        assert_eq!(listed(&visitor, &format!("messages?{query}")).await, expected, "{query}");
    }
    let quoted = visitor.get("messages?search=%22%3E%3Cb%3E").await;
    assert!(quoted.body.contains(r#"value="&quot;&gt;&lt;b&gt;""#) && !quoted.body.contains("<b>"), "{}", quoted.body);
    let empty = visitor.get("messages?search=Ada+Byron").await;
    for text in ["No message matches “Ada Byron”.", "senders, recipients", "IDs, back to 20", "kept for 7 days"] {
        empty.assert(200, text);
    }
    visitor.get(&format!("messages?search={}", "a".repeat(5_000))).await.assert(400, "Search: ");

    // Without its copy, the blocked email has not arrived.
    system.app.database.execute("delete from copy_link").await;
    let api = with_clients(&system).await;
    let for_monitor = Visitor::signed_in(&api, "monitor").await.get("messages?cause=ip").await;
    for_monitor.assert(200, "The receiver objects to the provider's IP address");
    assert!(!for_monitor.body.contains("private"), "{}", for_monitor.body);
    tokio::join!(system.app.finish(), api.finish());
}

#[tokio::test]
async fn a_whole_message_id_leads_to_its_message_and_a_key_of_that_form_is_searched() {
    let system = System::start().await;
    let key = "01a231ab-bfb8-7e39-84bf-7aabb408eade";
    let id = system.sent(SendEmailRequest { idempotency_key: key.into(), ..email_to("ada@example.net") }).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let answer = visitor.get(&format!("messages?search=+{}", id.to_uppercase())).await;
    assert_eq!(answer.header("location"), format!("message?id={id}"));
    assert_eq!(listed(&visitor, &format!("messages?search={key}")).await, [id]);
    system.app.finish().await;
}

#[tokio::test]
async fn a_search_continues_on_the_next_page_and_offers_no_action_on_all_that_match() {
    let system = System::start().await;
    let mut ids = system.failed("shop", emails("ada", 52)).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let (mut next, mut found) = (Some("messages?search=ada-".to_owned()), Vec::new());
    while let Some(page) = next {
        found.extend(listed(&visitor, &page).await);
        let body = visitor.get(&page).await.body;
        assert!(!body.contains("all that match"), "{body}");
        let link = body.split_once(r#"rel="next" href=""#).and_then(|(_, rest)| rest.split('"').next());
        next = link.map(|link| link.replace("&amp;", "&"));
    }
    found.sort();
    ids.sort();
    assert_eq!(found, ids);
    visitor.get("messages?search=ada-").await.assert(200, "Retry selected…");
    for unfiltered in ["messages", "messages?client=&status="] {
        assert!(!visitor.get(unfiltered).await.body.contains("all that match"), "{unfiltered}");
    }
    visitor.get("messages?client=shop").await.assert(200, "Retry all that match…");
    visitor.get("retry?all=1&search=ada-").await.assert(400, "Search: cannot be used for an action");
    system.app.finish().await;
}

#[tokio::test]
async fn a_monitor_cannot_search_but_reaches_a_message_by_its_id() {
    let system = System::start().await;
    let id = system.sent(email_about("private@example.net", "Private subject")).await;
    system.app.try_send(email_about("private.example.net", "Private subject")).await.unwrap_err();
    until("the refusal is stored", || async { system.app.database.count("refused_email").await == 1 }).await;
    let api = with_clients(&system).await;
    let (monitor, reader) = (Visitor::signed_in(&api, "monitor").await, Visitor::signed_in(&api, "inspect").await);
    for page in ["", "messages", "refused", "providers", "lanes", "audit", "unknown", &format!("message?id={id}")] {
        assert!(reader.get(page).await.body.contains(r#"name="search""#), "{page}");
        let body = monitor.get(page).await.body.to_lowercase();
        assert!(!body.contains(r#"name="search""#) && !body.contains("private"), "{page}: {body}");
    }
    for page in ["messages?search=private", "messages?search=other", "address?address=private@example.net"] {
        monitor.get(page).await.assert(403, "scope inspect");
    }
    for name in ["search", "id"] {
        assert_eq!(monitor.get(&format!("messages?{name}={id}")).await.header("location"), format!("message?id={id}"));
    }
    monitor.get("messages").await.assert(200, &short(&id));
    monitor.get(&format!("messages?id={}", short(&id))).await.assert(400, "Message ID: ");
    tokio::join!(system.app.finish(), api.finish());
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn an_update_of_the_page_keeps_what_is_being_typed_into_the_search_box() {
    let system = System::start().await;
    let browser = system.browser(Scripts::On, "").await;
    browser.fill("Search messages", "ada@ex").await;
    system.sent(email_to("ada@example.net")).await;
    browser.sees("1 Sent").await;
    browser.type_keys("ample.net").await;
    browser.enter().await;
    browser.sees("ada@example.net is not suppressed.").await;
    assert_eq!(column(&browser, "To").await, ["ada@example.net"]);
    system.finish(browser).await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_phone_shows_the_first_message_immediately_and_the_buttons_for_selected_ones_only_with_a_selection() {
    let system = System::start().await;
    let ids = system.failed("shop", emails("ada", 10)).await;
    let browser = system.browser(Scripts::Off, "messages?status=FAILED&client=shop").await;
    browser.use_phone().await;
    let lines = "return new Set(visible('header nav a').map((link) => link.offsetTop)).size";
    assert_eq!(browser.run::<u32>(lines, &[]).await, 1);
    let edges = "const { top, bottom } = visible(arguments[0])[0].getBoundingClientRect();
        return top >= 0 && bottom <= innerHeight * Number(arguments[1])";
    assert!(browser.run::<bool>(edges, &[".messages tbody tr", "0.6"]).await, "the first message is too far down");
    assert_eq!(browser.texts(".chip").await, ["Status: Failed", "Client: shop"]);
    assert_eq!(browser.texts(".field, .bulk button").await, [""; 0]);
    assert_eq!(browser.texts(".bulk a").await, ["Retry all that match…", "Cancel all that match…"]);

    browser.click(&format!("Select {}", ids[9])).await;
    assert!(browser.run::<bool>(edges, &[".bulk button", "1"]).await, "the buttons are not on the screen");
    browser.press("Retry selected…").await;
    browser.sees_in("h1", "Retry 1 message?").await;
    system.finish(browser).await;
}
