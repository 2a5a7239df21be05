//! The inbox of `postrider dev`, and its links to the console.

use postrider::proto::v1::Status;

use super::{accessibility::check_page, column};
use crate::support::{browser::Browser, caller::email_to, chromium::Scripts, dev::Dev, program::terminate};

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
        browser.open(&dev.inbox).await;
        browser.press_near("Faults of primary", fault).await;
        assert_eq!(browser.texts("[aria-pressed=true]").await, [fault, "none"]);
        let id = dev.caller.send(email_to(&format!("{provider}@example.net"))).await;
        dev.caller.wait_for(&id, Status::SuccessSent).await;
        browser.press("Inbox").await;
        assert_eq!(column(&browser, "Provider").await[0], provider);
        browser.press_near(provider, "Invoice").await;
        browser.sees_in("dd", &id).await;
        browser.sees(&format!("{provider}: Accepted")).await;
    }

    browser.use_phone().await;
    browser.open(&dev.inbox).await;
    check_page(&browser).await;
    browser.fill("Recipient", "Backup@example.net").await;
    browser.press("Filter").await;
    assert_eq!(column(&browser, "Provider").await, ["backup"]);
    browser.press("Delete these emails").await;
    assert_eq!(column(&browser, "Provider").await, ["primary"]);
    browser.press("Empty the inbox").await;
    browser.sees("The inbox has 0 emails.").await;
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
        browser.open(&dev.inbox).await;
        browser.press_near("Faults of primary", fault).await;
        let mut request = email_to("ada@example.net");
        (request.sensitive, request.idempotency_key) = (true, String::new());
        let email = request.email.as_mut().unwrap();
        (email.text, email.html) = (format!("Open <{link}>."), html.to_owned());
        dev.caller.wait_for(&dev.caller.send(request).await, Status::SuccessSent).await;

        browser.press("Inbox").await;
        browser.press("Open").await;
        browser.press(name).await;
        assert_eq!(browser.url().await, link);
        browser.open(&dev.inbox).await;
        browser.press("Empty the inbox").await;
    }
    browser.finish().await;
    assert!(terminate(&mut dev.process).await.success());
}
