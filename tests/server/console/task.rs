//! "The customer did not get the invoice": from the overview to the second email, with the clicks counted.

use postrider_proto::v1::Status;
use postrider_test_support::{browser::Browser, caller::until, chromium::Scripts, visitor::url};

use super::{System, access::with_clients, accessibility::check_page, column, sign_in};

const INVOICE: &str = "Invoice 2026-1042";

/// What the whole task may take besides one search.
const MAX_CLICKS: u32 = 5;

/// Somebody at the console. A click into a field counts too.
struct User<'a> {
    browser: &'a Browser,
    clicks: u32,
}

impl<'a> User<'a> {
    async fn at_overview(browser: &'a Browser, console: &str, key: &str) -> Self {
        browser.open(console).await;
        sign_in(browser, key).await;
        browser.sees_in("h1", "Overview").await;
        Self { browser, clicks: 0 }
    }

    async fn press(&mut self, name: &str) {
        self.clicks += 1;
        self.browser.press(name).await;
    }

    async fn fill(&mut self, label: &str, text: &str) {
        self.clicks += 1;
        self.browser.fill(label, text).await;
    }

    async fn choose(&mut self, label: &str, choice: &str) {
        self.clicks += 1;
        self.browser.choose(label, choice).await;
    }

    async fn search(&mut self, text: &str) {
        self.clicks += 1;
        self.browser.search(text).await;
    }
}

/// Sends the invoice to that address, between emails that a search must tell from it.
async fn send_invoices(system: &System, address: &str) {
    system.reported("ada@example.net", "Invoice 2026-1041").await;
    system.reported(address, INVOICE).await;
    system.reported("bob@example.net", "Order 1042 has shipped").await;
}

/// Waits until the provider has the fourth email, and checks that it is the invoice.
async fn copy_arrives(system: &System, browser: &Browser, address: &str) {
    let copy = browser.url().await.split_once("message?id=").expect("the page of the copy").1.to_owned();
    system.reach(std::slice::from_ref(&copy), Status::SuccessSent).await;
    until("the provider has the copy", || async { system.inbox.count() == 4 }).await;
    let mail = system.inbox.get(3).unwrap();
    assert_eq!((&*mail.subject, &mail.recipients, mail.id()), (INVOICE, &vec![address.to_owned()], &*copy));
    assert_eq!(system.count("outbox where client = 'shop'").await, 4);
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn support_finds_a_bounced_invoice_sees_why_and_sends_it_again() {
    let system = System::start_with_events().await;
    send_invoices(&system, "full@customer.example").await;
    let (api, browser) = (with_clients(&system).await, Browser::start(Scripts::On).await);
    let mut user = User::at_overview(&browser, &url(&api, ""), "support").await;

    user.search("INVOICE 1042").await;
    assert_eq!(browser.texts(".messages .address").await, ["full@customer.example"]);
    assert_eq!(browser.texts(".messages .reason").await, ["The mailbox is full"]);
    assert_eq!(column(&browser, "Result").await, ["Not arrived"]);
    user.press(INVOICE).await;
    browser.sees_in("h1", INVOICE).await;
    browser.sees_in(".notice", "mailbox is full").await;
    user.press("Send again…").await;
    user.press("Send again").await;

    copy_arrives(&system, &browser, "full@customer.example").await;
    assert!(user.clicks <= MAX_CLICKS, "{} clicks", user.clicks);
    system.finish(browser).await;
    api.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn on_a_phone_a_bounced_invoice_is_found_and_sent_to_the_corrected_address() {
    let system = System::start_with_events().await;
    send_invoices(&system, "bounce@customer.example").await;
    let (api, browser) = (with_clients(&system).await, Browser::start(Scripts::Off).await);
    browser.use_phone().await;
    let mut user = User::at_overview(&browser, &url(&api, ""), "operate").await;

    user.search("Bounce@customer.example").await;
    browser.sees("is suppressed for").await;
    assert_eq!(column(&browser, "Result").await, ["Not arrived"]);
    check_page(&browser).await;
    user.press(INVOICE).await;
    browser.sees_in(".notice", "does not exist").await;
    check_page(&browser).await;
    user.press("Send again…").await;
    browser.sees("is on the suppression list").await;
    check_page(&browser).await;
    user.fill("Send to another address instead", "accounts@customer.example").await;
    user.choose("A copy to another address counts for", "bounce@customer.example, whose address it corrects").await;
    user.press("Send to the other address").await;

    copy_arrives(&system, &browser, "accounts@customer.example").await;
    // Only the user knows for whom the copy counts, so that question takes a further click.
    assert!(user.clicks <= MAX_CLICKS + 1, "{} clicks", user.clicks);
    system.finish(browser).await;
    api.finish().await;
}
