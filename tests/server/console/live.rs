//! Pages that keep themselves current: figures, charts, and an outage of the database.

use postrider_devtools::sandbox::postgres::Mode;
use postrider_proto::v1::ProviderMode;
use postrider_test_support::{
    caller::{email_to, emails},
    chromium::Scripts,
    own_server::own_server,
    postgres::Database,
};

use super::{OUTAGE, System};

#[tokio::test]
#[ignore = "needs chromium"]
async fn figures_and_charts_change_without_a_reload_and_keep_the_focus() {
    let system = System::start().await;
    let browser = system.browser(Scripts::On, "").await;
    browser.sees("Nothing needs attention.").await;
    browser.sees("No emails in this period.").await;
    browser.mark_page().await;
    browser.run::<()>("control('0 Sent').focus()", &[]).await;

    system.refused("shop", emails("failed", 2)).await;
    system.sent(email_to("first@example.net")).await;
    system.set_fault(OUTAGE);
    system.sent(email_to("second@example.net")).await;
    browser.sees("2 messages of client shop rejected").await;
    browser.sees_in("a:focus", "2 Sent").await;
    let shows_chart = async |legend: &str| {
        browser.sees_in(".legend", legend).await;
        let all_are_drawn =
            "const isDrawn = (path) => path.getBBox().height > 0 && getComputedStyle(path).fill !== 'none';
            const drawn = visible('#chart .plot, #attempts .plot').filter((plot) => all('path', plot).some(isDrawn));
            return drawn.length === 1";
        browser.wait(all_are_drawn, &[]).await;
    };
    let of_overview = "Accepted 4 Sent 2 primary 1 backup 1 Failed attempts 5";
    shows_chart(of_overview).await;
    assert!(browser.is_on_marked_page().await);
    browser.wait("return document.title === '(1) Overview · Postrider'", &[]).await;

    for (page, legend) in [("Overview", of_overview), ("Providers", "primary 3 backup 2")] {
        browser.press(page).await;
        for period in ["6 hours", "24 hours", "1 hour"] {
            browser.press(period).await;
            assert_eq!(browser.texts("[aria-label=Period] [aria-current]").await, [period]);
            shows_chart(legend).await;
        }
    }
    system.finish(browser).await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn commands_are_folded_away_and_stay_open_in_an_update() {
    let system = System::start().await;
    system.app.set_provider_mode("primary", ProviderMode::Off).await.unwrap();
    let browser = system.browser(Scripts::On, "").await;
    browser.sees("Turn on").await;
    let is_shown = "return all('.command code').some((code) => code.checkVisibility())";
    assert!(!browser.run::<bool>(is_shown, &[]).await);

    browser.run::<()>("all('.problems summary')[0].click()", &[]).await;
    let loaded = browser.texts("#updated").await.remove(0);
    browser.wait("return textOf(all('#updated')[0]) !== arguments[0]", &[&loaded]).await;
    assert!(browser.run::<bool>(is_shown, &[]).await);
    system.finish(browser).await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn updates_can_be_turned_off_and_lead_to_the_sign_in_form_when_the_session_has_ended() {
    let system = System::start().await;
    let browser = system.browser(Scripts::On, "lanes").await;
    browser.click("Update every 5 seconds").await;
    // The script sets its timer again after each turn, with or without a request. Turns without one are shortened.
    let observe = "const { fetch, setTimeout } = window;
        window.calls = [];
        window.fetch = (...given) => (calls.push('fetch'), fetch(...given));
        window.setTimeout = (action, delay) => {
            const isIdleTurn = delay === 5000 && !calls.includes('fetch');
            if (isIdleTurn) calls.push('timer');
            return setTimeout(action, isIdleTurn ? 50 : delay);
        }";
    browser.run::<()>(observe, &[]).await;
    browser.wait("return calls.length >= 2", &[]).await;
    assert!(!browser.run::<bool>("return calls.includes('fetch')", &[]).await);

    system.app.database.execute("delete from console_session").await;
    browser.press("Update every 5 seconds").await;
    browser.sees_in("h1", "Sign in").await;
    system.finish(browser).await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn pages_say_that_the_database_is_away_and_come_back_with_it() {
    let server = own_server().await;
    let system = System::start_on(Database::on(&server).await, |setup| setup.unset("database.acquire_timeout")).await;
    system.sent(email_to("before@example.net")).await;
    let (plain, live) = (system.browser(Scripts::Off, "").await, system.browser(Scripts::On, "").await);
    live.sees("1 Sent").await;
    live.mark_page().await;

    server.stop(Mode::Fast).await.unwrap();
    plain.press("Messages").await;
    plain.sees("The database does not answer Since ").await;
    live.sees_in("[role=alert]", "The database does not answer. This page shows the state of").await;
    live.sees("1 Sent").await;
    assert_eq!(live.texts("#problems .good").await, [""; 0], "it does not say that nothing needs attention");
    live.wait("return document.title === 'The database does not answer · Postrider'", &[]).await;

    server.restart(Mode::Fast).await.unwrap();
    system.sent(email_to("after@example.net")).await;
    plain.sees("before@example.net").await;
    live.sees("2 Sent").await;
    live.wait("return visible('[role=alert]').length === 0", &[]).await;
    live.wait("return document.title.endsWith('Overview · Postrider')", &[]).await;
    assert!(live.is_on_marked_page().await);
    plain.finish().await;
    system.finish(live).await;
}
