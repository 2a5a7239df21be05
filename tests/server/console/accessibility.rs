//! The console by keyboard, on a phone, and in dark mode.

use std::collections::BTreeSet;

use fantoccini::key::Key;
use postrider_proto::v1::{ProviderMode, Status};
use postrider_test_support::{
    browser::{Browser, PHONE_WIDTH},
    caller::{email_to, emails, until},
    chromium::Scripts,
    visitor::url,
};

use super::{KEY, System};

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_message_is_found_and_retried_and_a_provider_turned_off_by_keyboard_alone() {
    let system = System::start().await;
    let ids = system.failed("shop", emails("ada", 2)).await;
    let browser = Browser::start(Scripts::On).await;
    let activate = async |name: &str| {
        browser.tab_to(name).await;
        browser.enter().await;
    };
    browser.open(&url(&system.app, "")).await;
    browser.wait("return document.activeElement === control('API key')", &[]).await;
    browser.type_keys(KEY).await;
    browser.enter().await;

    activate("Messages").await;
    browser.tab_to("Skip to the content").await;
    browser.type_keys(&Key::Enter).await;
    browser.wait("return document.activeElement.matches('main')", &[]).await;
    browser.tab_to("Filters").await;
    browser.type_keys(&Key::Enter).await;
    browser.tab_to("Client").await;
    browser.type_keys("shop").await;
    browser.enter().await;
    assert!(browser.url().await.contains("client=shop"));
    browser.tab_to(&format!("Select {}", ids[0])).await;
    browser.type_keys(" ").await;
    activate("Retry selected…").await;
    activate("Retry 1 message").await;
    system.reach(&ids[..1], Status::SuccessSent).await;
    system.reach(&ids[1..], Status::FailedNotRetryable).await;

    for name in ["Providers", "Test…", "Test now", "Show providers"] {
        activate(name).await;
    }
    browser.tab_to("More about primary").await;
    browser.type_keys(&Key::Enter).await;
    for name in ["Turn off…", "Turn off primary", "Sign out"] {
        activate(name).await;
    }
    until("it is off", || async { system.app.mode_is("primary", "off") }).await;
    assert_eq!(system.count("console_session").await, 0);
    system.finish(browser).await;
}

/// Checks that the page fits a phone, that each control and landmark has a name, and that it is legible in both
/// color schemes.
pub async fn check_page(browser: &Browser) {
    let url = browser.url().await;
    assert_eq!(browser.run::<u32>("return document.documentElement.scrollWidth", &[]).await, PHONE_WIDTH, "{url}");
    let script =
        "return visible('a, button, input, select').filter((each) => !nameOf(each)).map((each) => each.outerHTML)";
    assert_eq!(browser.run::<Vec<String>>(script, &[]).await, [""; 0], "controls without a name at {url}");
    let script = "return visible('nav, [role=search]').map((each) => `${each.role ?? each.tagName} ${each.ariaLabel}`)";
    let landmarks = browser.run::<Vec<String>>(script, &[]).await;
    assert_eq!(BTreeSet::from_iter(&landmarks).len(), landmarks.len(), "{url}: {landmarks:?}");
    for (scheme, expected) in [("dark", 0.0..=0.1), ("light", 0.8..=1.0)] {
        browser.use_color_scheme(scheme).await;
        let (background, faint): (f64, Vec<String>) = browser.run(include_str!("contrast.js"), &[]).await;
        assert!(expected.contains(&background) && faint.is_empty(), "{url}, {scheme}: {background} {faint:#?}");
    }
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn every_page_fits_a_phone_and_is_legible_in_light_and_dark_mode() {
    let system = System::start().await;
    let address = format!("{0}@{0}.example", "w".repeat(60));
    let mut request = email_to(&address);
    let email = request.email.as_mut().unwrap();
    (email.subject, email.text) = ("W".repeat(200), "W".repeat(2_000));
    email.html = "<table width=2000><tr><td>Wide</table>".into();
    request.idempotency_key.clear();
    system.refused("a_client_with_a_very_long_name_that_has_no_place_to_break_a_line", [request]).await;
    system.sent(email_to("ada@example.net")).await;
    system.app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();

    let browser = system.browser(Scripts::On, "add-suppression").await;
    browser.use_phone().await;
    browser.fill("Address", &address).await;
    let subject = "W".repeat(200);
    for (near, links) in [
        ("", &["Suppress the address", "Remove…", "Go back", &address][..]),
        ("", &["Filter them", "Suppressions", "Add an address…"]),
        ("", &["Messages", &subject, "Text", "Source", "Cancel…", "Audit log"]),
        ("", &["Providers", "Turn off…", "Lanes"]),
        ("a_client", &["Pause…"]),
        ("", &["Pause the lane", "Overview", "Retry…"]),
    ] {
        for link in links {
            browser.press_near(near, link).await;
            if *link == "Providers" {
                browser.click("More about primary").await;
            }
            check_page(&browser).await;
        }
    }
    for (page, text) in [
        ("./", "Accepted 2 Sent 1"),
        ("./?hours=168", "Recipients by provider"),
        ("report?by=client&then_by=recipient-domain", "Total"),
        ("setup", "Delivery events"),
        ("clients", "default 1"),
        ("clients?client=default", "Accepted 1 Refused 0"),
        ("messages?accepted_after=x", "is not a time"),
        ("message", "is missing"),
    ] {
        browser.open(page).await;
        browser.sees(text).await;
        check_page(&browser).await;
    }
    browser.press("Sign out").await;
    check_page(&browser).await;
    system.finish(browser).await;
}
