//! The list of messages and its filters.

use postrider_proto::v1::SendEmailRequest;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails},
    chromium::Scripts,
    own_server::own_server,
    postgres::Database,
};

use super::{System, column};

#[tokio::test]
#[ignore = "needs chromium"]
async fn each_filter_selects_its_messages_and_is_in_the_address_bar() {
    let system = System::start().await;
    system.sent(email_to("other@example.net")).await;
    let mut request = SendEmailRequest { correlation_id: "order 7 & 8".into(), ..email_to("ada+1@example.net") };
    let email = request.email.as_mut().unwrap();
    (email.tags, email.document_type) = (vec!["december".into()], "INVOICE".into());
    let id = system.failed("shop", [request]).await.remove(0);
    let browser = system.browser(Scripts::Off, "messages").await;
    let finds = async |parameter: &str, expected: &[&str]| {
        browser.press("Filter").await;
        assert_eq!(browser.texts(".messages .address").await, expected, "{parameter}");
        assert!(browser.url().await.contains(parameter), "{parameter}");
        browser.open_filters().await;
        browser.press("Clear").await;
        browser.open_filters().await;
        browser.click("More filters").await;
    };
    browser.open_filters().await;
    let both = ["ada+1@example.net", "other@example.net"];
    finds("messages", &both).await;
    for (label, text, parameter, found) in [
        ("Recipient", " Ada+1@example.net ", "recipient=", 1),
        ("Client", "shop", "client=shop", 1),
        ("Last provider", "backup", "provider=backup", 0),
        ("Correlation ID", "order 7 & 8", "correlation_id=order", 1),
        ("Tag", "december", "tag=december", 1),
        ("Document type", "INVOICE", "document_type=INVOICE", 1),
    ] {
        browser.fill(label, text).await;
        finds(parameter, &both[..found]).await;
    }
    for (label, choice, parameter, found) in [
        ("Status", "Failed", "status=FAILED", 1),
        ("Last outcome", "Recipient rejected", "last_outcome=RECIPIENT_REJECTED", 1),
        ("Accepted from (UTC)", "2020-01-01T00:00", "accepted_after=2020", 2),
        ("Accepted before (UTC)", "2020-01-01T00:00", "accepted_before=2020", 0),
    ] {
        browser.choose(label, choice).await;
        finds(parameter, &both[..found]).await;
    }

    browser.fill("Recipient", "ada").await;
    browser.press("Filter").await;
    browser.sees_in("[role=alert]", "Recipient: has no").await;
    assert_eq!(browser.texts(".field:has([aria-invalid]) label").await, ["Recipient"]);
    browser.open(&format!("messages?id={id}")).await;
    browser.sees("primary: Recipient rejected 550 5.1.1").await;
    system.finish(browser).await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_million_messages_are_counted_listed_and_searched() {
    // The server's files are removed with it, and its long transaction disturbs no other test.
    let server = own_server().await;
    let mut system = System::start_on(Database::on(&server).await, |setup| setup).await;
    system.failed("shop", emails("rare", 1)).await;
    let database = system.app.database.clone();
    system.app.finish().await;
    database.execute(include_str!("million.sql")).await;
    system.app = TestApp::start_on(database, &system.setup).await;

    let browser = system.browser(Scripts::Off, "").await;
    for (link, newest) in [("1,000,000 Sent", 1_000_000), ("Next page", 999_950), ("First page", 1_000_000)] {
        browser.press(link).await;
        let expected: Vec<String> = (0..50).map(|index| format!("…{:012}", newest - index)).collect();
        assert_eq!(browser.texts(".messages code").await, expected, "{link}");
    }
    for filter in ["status=FAILED&client=shop", "recipient=rare-0@example.net"] {
        browser.open(&format!("messages?{filter}")).await;
        // How far one page searches depends on the machine.
        while column(&browser, "To").await.is_empty() {
            browser.sees("Older messages may match").await;
            browser.press("Continue the search").await;
        }
        assert_eq!(browser.texts(".messages .address").await, ["rare-0@example.net"], "{filter}");
    }

    browser.press("Overview").await;
    browser.press_near("10,000 messages of client billing failed", "Show messages").await;
    assert_eq!(browser.texts(".messages code").await[0], format!("…{:012}", 10_000));
    browser.press("Retry all that match…").await;
    browser.sees_in("h1", "Retry 10,000 messages?").await;
    system.finish(browser).await;
}
