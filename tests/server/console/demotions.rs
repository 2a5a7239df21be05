//! Providers that accept emails and do not deliver them, and sending those emails again.

use postrider_devtools::sandbox::events::{EventEndpoint, random_secret};
use postrider_email::delivery::{EventCause, ProviderName};
use postrider_proto::v1::{ProviderMode, Status};
use postrider_shared_health::{Demotion, DemotionReason, DemotionScope};
use postrider_test_support::{
    caller::{email_to, emails, until},
    chromium::Scripts,
    postgres::Database,
    setup::Setup,
    visitor::Visitor,
};
use time::{Duration, OffsetDateTime, macros::datetime};

use super::{KEY, System, accessibility::check_page, column};

const BLOCKED: DemotionReason = DemotionReason::Cause(EventCause::Ip);

fn demotion(reason: DemotionReason, domain: Option<&str>) -> Demotion {
    let scope = DemotionScope { recipient_domain: domain.map(str::to_owned), sender_domain: None };
    let started = Demotion::new(scope, reason, OffsetDateTime::now_utc(), std::time::Duration::from_hours(1));
    Demotion { since: datetime!(2020-01-02 10:00 UTC), affected: 3, examined: 6, is_confirmed: true, ..started }
}

async fn set_demotions(system: &System, provider: &str, demotions: &[Demotion]) {
    let cluster = &system.app.database.store.cluster;
    cluster.change_demotions(&ProviderName::new(provider), |stored| *stored = demotions.to_vec()).await.unwrap();
}

/// The target of the first link to that page.
fn link_to(body: &str, page: &str) -> String {
    let body = body.split_once("Needs attention").map_or(body, |(_, problems)| problems);
    let (_, rest) = body.split_once(&format!("href=\"{page}?")).unwrap_or_else(|| panic!("{page}: {body}"));
    format!("{page}?{}", rest.split('"').next().unwrap().replace("&amp;", "&"))
}

#[tokio::test]
async fn a_block_says_so_if_its_emails_are_sent_again_automatically() {
    let system = System::start_on(Database::new().await, |setup| setup.set("policy.resend_blocked", true)).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for (reason, backup, is_automatic) in [
        (BLOCKED, ProviderMode::On, true),
        (DemotionReason::Silent, ProviderMode::On, false),
        (BLOCKED, ProviderMode::Off, false),
    ] {
        system.app.set_provider_mode("backup", backup).await.unwrap();
        set_demotions(&system, "primary", &[demotion(reason, None)]).await;
        let text = visitor.get("").await.text();
        assert_eq!(text.contains("sends bounced emails again by itself"), is_automatic, "{text}");
    }
    system.app.finish().await;
}

#[tokio::test]
async fn a_bounce_without_a_problem_leaves_the_figure_of_lost_emails_neutral() {
    let system = System::start_with_events().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    system.reported("full@example.net", "Invoice").await;
    let figure = "1 not arrived in the last 7 days";
    until(figure, || async { visitor.get("").await.text().contains(figure) }).await;
    assert!(visitor.get("").await.body.contains(r#"class="notice neutral" id="not-arrived""#));
    system.app.finish().await;
}

#[tokio::test]
async fn the_figure_of_lost_emails_links_those_of_a_silent_provider() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let id = system.sent(email_to("ada@example.net")).await;
    let figure = async || {
        let body = visitor.get("").await.body;
        let end = body.find(r#"id="chains""#).unwrap();
        body[body[..end].rfind("<p ").unwrap()..end].to_owned()
    };
    until("it is counted", || async { figure().await.contains("0 not arrived") }).await;
    let quiet = figure().await;
    assert!(
        quiet.contains("notice neutral") && quiet.contains("in the last ") && !quiet.contains("Unknown"),
        "{quiet}"
    );

    set_demotions(&system, "primary", &[demotion(DemotionReason::Silent, None)]).await;
    let silent = figure().await;
    assert!(silent.contains("notice warning") && silent.contains("primary has not reported on"), "{silent}");
    let (_, unknown) = silent.split_once("Unknown").unwrap();
    assert!(visitor.get(&link_to(unknown, "messages")).await.body.contains(&id));

    system.refused("shop", emails("cy", 1)).await;
    until("a problem concerns it", || async { figure().await.contains("notice bad") }).await;
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_demotion_is_a_problem_with_its_real_start_its_emails_and_where_others_go() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let (silent, blocked) = (demotion(DemotionReason::Silent, None), demotion(BLOCKED, Some("outlook.example")));
    let silent_at_domain = demotion(DemotionReason::Silent, Some("outlook.example"));
    let deferred = Demotion { is_deferral: true, ..blocked.clone() };
    let suspended = Demotion { affected: 0, ..demotion(DemotionReason::Cause(EventCause::Account), None) };
    let mut of_sender = demotion(BLOCKED, None);
    of_sender.scope.sender_domain = Some("shop.example".to_owned());
    for (demotion, title, filter) in [
        (&of_sender, "from shop.example bounced at provider primary", "sender=shop.example&cause=IP"),
        (&silent, "Provider primary accepted emails and reported nothing", "delivery=NONE"),
        (
            &silent_at_domain,
            "Provider primary reported nothing about emails to outlook.example",
            "recipient_domain=outlook.example&delivery=NONE",
        ),
        (&suspended, "The account at provider primary was suspended", "delivery=NONE"),
        (
            &deferred,
            "to outlook.example were deferred at provider primary",
            "recipient_domain=outlook.example&cause=IP",
        ),
        (&blocked, "to outlook.example bounced at provider primary", "recipient_domain=outlook.example&cause=IP"),
    ] {
        set_demotions(&system, "primary", std::slice::from_ref(demotion)).await;
        let overview = visitor.get("").await;
        overview.assert(200, title);
        overview.assert(200, " go through backup.");
        overview.assert(200, "Since 2020-01-02 10:00:00");
        overview.assert(200, "(1) Overview");
        assert!(!overview.text().contains("again by itself"), "{}", overview.text());
        let filter = format!("provider=primary&{filter}&accepted_after=2020-01-02T10%3A00%3A00");
        for (page, text) in [("messages", "No message matches"), ("resend-all", "Nothing to send again")] {
            assert_eq!(link_to(&overview.body, page), format!("{page}?{filter}"));
            visitor.get(&format!("{page}?{filter}")).await.assert(200, text);
        }
        let card = format!("Demoted for {}: {}. First email hit: 2020-01-02", demotion.scope, demotion.evidence());
        visitor.get("providers").await.assert(200, &card);
    }

    set_demotions(&system, "primary", &[Demotion { is_confirmed: false, ..blocked.clone() }]).await;
    let overview = visitor.get("").await;
    overview.assert(200, "Ask the provider why its emails are blocked.");
    assert!(!overview.body.contains("resend"), "an unconfirmed demotion suggests a resend");
    visitor.get("providers").await.assert(200, "Deliveries are not watched: its events are not set up.");
    set_demotions(&system, "primary", std::slice::from_ref(&blocked)).await;

    for (backup, text) in [
        (demotion(BLOCKED, Some("other.example")), "go through backup, which is demoted for some emails"),
        (blocked, "take their usual way, since backup has the same problem"),
        (silent, "go through backup, which is demoted and may get them only after a wait."),
    ] {
        set_demotions(&system, "backup", &[backup]).await;
        visitor.get("").await.assert(200, text);
    }
    visitor.post("provider-mode", "provider=backup&mode=off").await;
    visitor.get("").await.assert(200, "stay with primary, since no other provider can take them");
    set_demotions(&system, "primary", &[suspended]).await;
    let overview = visitor.get("").await;
    overview.assert(200, "Further emails wait, since no other provider can take them");
    overview.assert(200, "No email is going out.");
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_problem_outlasts_its_demotion_until_the_emails_are_sent_again() {
    let system = System::start_with_events().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    system.set_fault("blocked:*@outlook.example");
    // Two addresses demote nothing.
    for address in ["ada@outlook.example", "bob@outlook.example", "eve@example.net"] {
        system.reported(address, "Invoice").await;
    }
    let mut blocked = demotion(BLOCKED, Some("outlook.example"));
    set_demotions(&system, "primary", &[blocked.clone()]).await;
    blocked.next_trial_at += Duration::HOUR;
    set_demotions(&system, "primary", &[blocked]).await;
    assert_eq!(system.count("ended_demotion").await, 0, "a demotion that changes has not ended");
    set_demotions(&system, "primary", &[]).await;

    let title = "Emails to outlook.example were not delivered by provider primary";
    let overview = visitor.get("").await;
    overview.assert(200, &format!("{title} 2 emails may need to be sent again."));
    overview.assert(200, "sensitive, expired and suppressed ones cannot be sent again");
    let page = link_to(&overview.body, "resend-all");
    let question = visitor.get(&page).await;
    question.assert(200, "Send 2 emails again?");
    let form = question.hidden_fields();
    visitor.post("resend-all", &format!("{form}&not_through=primray")).await.assert(400, "is not a provider");
    visitor.post("resend-all", &form).await.assert(200, "Sent 2 emails again");
    visitor.get(&page).await.assert(200, "Skipped: 2 already sent again.");
    // The form brings the counts of earlier steps.
    let result = visitor.post("resend-all", &format!("{form}&skipped_already_sent=1&skipped_sensitive=4")).await;
    result.assert(200, "Sent 0 emails again");
    result.assert(200, "Skipped: 3 already sent again, 4 sensitive.");
    visitor.get("").await.assert(200, "Nothing needs attention");
    until("the copies have arrived", || async { system.inbox.count() == 3 }).await;
    assert_eq!(system.count("message").await, 5);
    system.app.finish().await;
}

#[tokio::test]
async fn a_single_copy_avoids_the_provider_that_is_chosen() {
    let system = System::start().await;
    let first = system.sent(email_to("ada@example.net")).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let form = visitor.get(&format!("resend?id={first}")).await;
    form.assert(200, "Do not send through Any provider may be used backup primary");
    let submit =
        async |name: &str| visitor.post("resend", &format!("{}&not_through={name}", form.hidden_fields())).await;
    submit("primray").await.assert(400, "Do not send through: is not a provider");
    assert_eq!(submit("primary").await.status, 303);
    until("the copy has arrived", || async { system.inbox.count() == 2 }).await;
    assert_eq!(&*system.inbox.get(1).unwrap().provider, "backup");
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn emails_that_bounce_at_one_domain_go_from_the_overview_to_delivered_in_three_clicks() {
    let secret = random_secret();
    let with_events = |setup: Setup| {
        setup
            .set("events.listen", "127.0.0.1:0")
            .set("events.slow_after", "1s")
            .set("providers.primary.events.secret", secret.as_str())
            .set("providers.backup.events.secret", secret.as_str())
    };
    let system = System::start_on(Database::new().await, with_events).await;
    let endpoint = |provider| EventEndpoint::new(system.app.events_address(), provider, &secret).unwrap();
    system.primary.report_to(endpoint("primary"));
    system.backup.report_to(endpoint("backup"));
    system.set_fault("blocked:*@outlook.com");
    // The third bounce demotes the provider, so all of these go through it.
    let hit = ["ada@outlook.com", "bob@outlook.com", "eve@outlook.com"];
    for address in ["zoe@example.net"].into_iter().chain(hit) {
        system.reported(address, "Invoice").await;
    }
    let confirmed = "provider_state where (demotions -> 0 -> 'is_confirmed')::boolean";
    until("the demotion is confirmed", || async { system.count(confirmed).await == 1 }).await;

    let browser = system.browser(Scripts::Off, "").await;
    browser.use_phone().await;
    check_page(&browser).await;
    browser.press_near("Emails to outlook.com bounced at provider primary", "Send again…").await;
    check_page(&browser).await;
    browser.press("Send 3 emails again").await;
    check_page(&browser).await;
    let delivered = "delivery_event where provider = 'backup' and kind = 'DELIVERED'";
    until(delivered, || async { system.count(delivered).await == 3 }).await;
    until("all are sent", || async { system.count("pending").await == 0 }).await;
    browser.press("Show the copies and later messages").await;

    assert_eq!(browser.texts(".messages .badge").await, ["Delivered"; 3]);
    let mut recipients = column(&browser, "To").await;
    recipients.sort();
    assert_eq!(recipients, hit);
    assert_eq!(system.inbox.count(), 4);
    system.finish(browser).await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_long_resend_shows_its_progress_can_be_stopped_and_continues_by_itself_with_scripts() {
    let with_long_timeout = |setup: Setup| setup.set("database.statement_timeout", "1m");
    let system = System::start_on(Database::new().await, with_long_timeout).await;
    let ids = system.app.send_all(emails("ada", 201)).await;
    system.reach(&ids, Status::SuccessSent).await;
    let reported_earlier = "insert into statistics_delivery (minute, provider, sent, delivered, bounced, complained)
        values (extract(epoch from now() - interval '1 day')::bigint / 3600 * 60, 'primary', 1, 1, 0, 0)";
    system.app.database.execute(reported_earlier).await;
    // A full group of copies outlasts a step.
    let slow_groups = "
        create function slow_group() returns trigger language plpgsql as $$
        begin
            perform pg_sleep(5.1) from added having count(*) = 100;
            return null;
        end $$;
        create trigger slow_group after insert on copy_link referencing new table as added
        for each statement execute function slow_group()";
    system.app.database.execute(slow_groups).await;

    let (visitor, list) = (Visitor::signed_in(&system.app, KEY).await, "messages?provider=primary&delivery=NONE");
    for unfiltered in ["messages", "messages?status=&client="] {
        assert!(!visitor.get(unfiltered).await.body.contains("resend-all"), "{unfiltered}");
    }
    let question = visitor.get(&link_to(&visitor.get(list).await.body, "resend-all")).await;
    question.assert(200, "may still deliver");
    let progress = visitor.post("resend-all", &question.hidden_fields()).await;
    progress.assert(200, "100 of 201 are on their way.");
    assert_eq!(system.count("copy_link").await, 100);

    let browser = system.browser(Scripts::On, list).await;
    browser.press("Send all that match again…").await;
    browser.choose("Do not send through", "primary").await;
    browser.press("Send 101 emails again").await;
    browser.sees_in("h1", "Sent 101 emails again").await;
    until("all copies have arrived", || async { system.inbox.count() == 402 }).await;
    assert_eq!(system.inbox.all().iter().filter(|mail| &*mail.provider == "backup").count(), 201);
    system.finish(browser).await;
}
