//! The inbox of `postrider dev`, and its links to the console.

use postrider_proto::v1::Status;
use postrider_test_support::{
    browser::Browser,
    caller::email_to,
    chromium::Scripts,
    dev::Dev,
    http_peer::{Behaviour, HttpPeer, response},
    json_caller::client_builder,
    program::terminate,
};
use serde_json::json;

use super::accessibility::check_page;

const SEND: &str = "Send a sample email";
const LOGO: &str = r#"<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>"#;
const FRAME_URL: &str = "return document.querySelector('#email iframe').src";

/// Waits until the newest email has taken this way, with this result.
async fn sees_newest(browser: &Browser, way: &str, outcome: &str) {
    let script = "const row = document.querySelector('#emails li');
        return textOf(row.querySelector('.way')) === arguments[0] && textOf(row.querySelector('.badge')) === arguments[1]";
    browser.wait(script, &[way, outcome]).await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn three_clicks_show_a_failover() {
    let mut dev = Dev::start().await;
    let browser = Browser::start(Scripts::On).await;
    browser.open(&dev.inbox).await;

    browser.press(SEND).await;
    browser.sees("Send a sample email. Choose is down for primary. Send another").await;
    sees_newest(&browser, "primary", "Delivered").await;
    browser.press_near("primary", "is down").await;
    browser.press(SEND).await;
    sees_newest(&browser, "primary: 503, then backup", "Delivered").await;
    browser.sees_in("#email", "primary: 503, then backup").await;
    assert_eq!(browser.texts("[aria-pressed=true]").await, ["is down", "works"]);
    browser.sees_in(".provider", "primary Postrider sees it as failing").await;

    // An application's email appears without a reload.
    browser.mark_page().await;
    dev.caller.send(email_to("grace@example.net")).await;
    browser.sees_in("#email", "grace@example.net").await;
    assert!(browser.is_on_marked_page().await);

    browser.use_phone().await;
    check_page(&browser).await;
    browser.press("Faults").await;
    check_page(&browser).await;
    browser.finish().await;
    assert!(terminate(&mut dev.process).await.success());
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn with_each_choice_every_sample_arrives_or_the_page_says_why_not() {
    let mut dev = Dev::start().await;
    let browser = Browser::start(Scripts::On).await;
    browser.open(&dev.inbox).await;
    for (choice, emails, state, first_way) in [
        ("works", 1, "working", "primary"),
        ("is blocked", 4, "demoted", "primary: bounced, then backup"),
        ("accepts and holds", 4, "demoted", "primary"),
        ("hangs", 2, "failing", "primary: no answer, then backup"),
        ("is down", 2, "failing", "primary: 503, then backup"),
    ] {
        browser.press_near("primary", choice).await;
        for _ in 0..emails {
            browser.press(SEND).await;
        }
        if choice == "hangs" {
            browser.sees_in("#emails .badge", "Waiting for ").await;
        }
        browser.sees_in(".provider", &format!("primary Postrider sees it as {state}")).await;
        if choice == "accepts and holds" {
            browser.sees_in("#email", "This email has not arrived. Sent to ").await;
            browser.sees_in("#email", "through provider primary; no delivery or bounce has been reported").await;
            browser.sees("Its emails arrive only when you choose “works”.").await;
            browser.press_near("primary", "works").await;
        }
        let badges = "return all('#emails .badge').map(textOf).join() === arguments[0]";
        browser.wait(badges, &[&vec!["Delivered"; emails].join(",")]).await;
        browser.wait("return textOf(all('.way').at(-1)) === arguments[0]", &[first_way]).await;

        browser.press_near("primary", "works").await;
        browser.sees_in(".provider", "primary Postrider sees it as working").await;
        browser.press(SEND).await;
        sees_newest(&browser, "primary", "Delivered").await;
        browser.press("Empty the inbox").await;
        assert!(browser.texts("#emails li").await.is_empty(), "{choice}");
    }
    browser.finish().await;
    assert!(terminate(&mut dev.process).await.success());
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn an_invoice_has_its_logo_its_pdf_and_its_blind_copy() {
    let mut dev = Dev::start().await;
    let browser = Browser::start(Scripts::On).await;
    let client = client_builder().build().unwrap();
    browser.open(&dev.inbox).await;
    // The first provider gets JSON, and the second MIME.
    for (choice, way) in [("works", "primary"), ("is down", "primary: 503, then backup")] {
        browser.press_near("primary", choice).await;
        let image = response(200, "content-type: image/svg+xml\r\n", LOGO);
        let mut site = HttpPeer::start(&[Behaviour::Answer(image)]).await;
        let email = json!({
            "from": { "address": "shop@example.com", "name": "<b>Shop</b>" },
            "to": [{ "address": "ada@example.org" }],
            "cc": [{ "address": "bob@example.org" }],
            "bcc": [{ "address": "archive@example.com" }],
            "html": format!("<img src='{}/logo.svg'> Thank you.", site.base().replace("localhost", "127.0.0.1")),
            "attachments": [{ "filename": "März.pdf", "contentType": "application/pdf", "content": "JVBERi0xLjc=" }],
        });
        let request = client.post(format!("{}/postrider.v1.EmailService/SendEmail", dev.caller.url()));
        request.json(&json!({ "email": email })).send().await.unwrap().error_for_status().unwrap();
        sees_newest(&browser, way, "Delivered").await;
        let headers =
            "From <b>Shop</b> <shop@example.com> To ada@example.org Cc bob@example.org Bcc archive@example.com";
        browser.sees_in("#email", headers).await;
        site.request().await;

        let pdf = client.get(browser.run::<String>("return control('März.pdf').href", &[]).await).send().await.unwrap();
        assert!(pdf.headers()["content-disposition"].to_str().unwrap().starts_with("attachment; "));
        assert_eq!(pdf.text().await.unwrap(), "%PDF-1.7");
        browser.press("Open").await;
        browser.wait("return document.images[0].naturalWidth > 0", &[]).await;
        browser.open(&dev.inbox).await;
    }
    browser.finish().await;
    assert!(terminate(&mut dev.process).await.success());
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn the_printed_link_signs_in_and_each_email_in_the_inbox_leads_to_its_message() {
    let mut dev = Dev::start().await;
    let browser = Browser::start(Scripts::Off).await;
    browser.open(&dev.console).await;
    browser.sees_in("h1", "Overview").await;
    assert!(browser.url().await.ends_with("/console/"), "the key does not stay in the address bar");

    for (fault, provider) in [("none", "primary"), ("status:503", "backup")] {
        browser.press("Sign out").await;
        browser.open(&format!("{}faults", dev.inbox)).await;
        browser.press_near("Faults of primary", fault).await;
        assert_eq!(browser.texts("[aria-pressed=true]").await, [fault, "none"]);
        let id = dev.caller.send(email_to(&format!("{provider}@example.net"))).await;
        dev.caller.wait_for(&id, Status::SuccessSent).await;
        browser.press("Inbox").await;
        browser.sees_in("#email", &format!("{provider}@example.net")).await;
        browser.press("History").await;
        browser.sees_in("dd", &id).await;
        browser.sees(&format!("{provider}: Accepted")).await;
    }
    browser.press("Messages").await;
    assert_eq!(browser.texts("[data-label=Way]").await, ["primary: 503, then backup", "primary"]);

    browser.use_phone().await;
    browser.open(&dev.inbox).await;
    browser.press_near("primary@example.net", "Invoice").await;
    browser.sees_in("#email", "primary@example.net").await;
    browser.fill("Recipient", "Backup@example.net").await;
    browser.press("Filter").await;
    assert_eq!(browser.texts(".way").await, ["primary: 503, then backup"]);
    browser.press("Delete these emails").await;
    assert_eq!(browser.texts(".way").await, ["primary"]);
    browser.press("Empty the inbox").await;
    browser.sees("0 emails received.").await;
    browser.press("Console").await;
    browser.sees("2 Sent").await;
    browser.finish().await;
    assert!(terminate(&mut dev.process).await.success());
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn the_link_of_a_password_reset_can_be_clicked() {
    let mut dev = Dev::start().await;
    let browser = Browser::start(Scripts::Off).await;
    let link = format!("{}?recipient=reset&token=a", dev.inbox);
    let html = format!(r#"<script>document.write("run")</script><a href="{}">Reset</a>"#, link.replace('&', "&amp;"));
    // The first provider gets JSON, and the second MIME.
    for (fault, html, name) in [("none", html.as_str(), "Reset"), ("status:503", &html, "Reset"), ("none", "", &link)] {
        browser.open(&format!("{}faults", dev.inbox)).await;
        browser.press_near("Faults of primary", fault).await;
        let mut request = email_to("ada@example.net");
        (request.sensitive, request.idempotency_key) = (true, String::new());
        let email = request.email.as_mut().unwrap();
        (email.text, email.html) = (format!("Open <{link}>."), html.to_owned());
        dev.caller.wait_for(&dev.caller.send(request).await, Status::SuccessSent).await;

        browser.press("Inbox").await;
        let frame = client_builder().build().unwrap().get(browser.run::<String>(FRAME_URL, &[]).await);
        let frame = frame.send().await.unwrap();
        let policy = frame.headers()["content-security-policy"].to_str().unwrap();
        assert!(policy.starts_with("sandbox allow-popups allow-popups-to-escape-sandbox; default-src 'none'"));
        let frame = frame.text().await.unwrap();
        assert!(frame.contains("<base target=_blank>") && frame.contains("token=a") && !frame.contains("<script"));
        browser.press("Open").await;
        browser.press(name).await;
        assert_eq!(browser.url().await, link);
        browser.open(&dev.inbox).await;
        browser.press("Empty the inbox").await;
    }
    browser.finish().await;
    assert!(terminate(&mut dev.process).await.success());
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn the_filter_stays_after_a_click() {
    let mut dev = Dev::start().await;
    let browser = Browser::start(Scripts::On).await;
    browser.open(&format!("{}?recipient=nobody@example.org", dev.inbox)).await;
    browser.press(SEND).await;
    browser.press_near("primary", "is down").await;
    let is_kept = "return document.querySelector('[name=recipient]').value === arguments[0]
        && document.querySelector('.provider [aria-pressed=true]').textContent === 'is down'";
    browser.wait(is_kept, &["nobody@example.org"]).await;
    browser.finish().await;
    assert!(terminate(&mut dev.process).await.success());
}
