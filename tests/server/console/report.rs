//! The report of a run with an outage, in the command and in the console.

mod events;

use std::time::{Duration, SystemTime};

use http::Method;
use postrider_proto::v1::{Priority, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::until,
    chromium::Scripts,
    program::{CommandOutput, postrider, run},
    visitor::{Answer, Visitor},
};
use serde_json::{Value, json};

use super::{KEY, OUTAGE, System, accessibility::check_page, email_about};

fn email(organiser: &str, document_type: &str, priority: Priority) -> SendEmailRequest {
    let mut request = email_about("ada@example.net", "Hello");
    let email = request.email.as_mut().unwrap();
    (email.tags, email.document_type) = (vec![format!("organiser-{organiser}"), "shop".into()], document_type.into());
    SendEmailRequest { priority: priority.into(), ..request }
}

/// Organiser `a` has 5 codes, of which the backup sends 2, and 1 was due a minute before it could leave. Organiser `b`
/// has an invoice that is rejected, a reminder that is canceled, and one for tomorrow.
async fn run_with_outage() -> System {
    let system = System::start().await;
    let mut codes = Vec::new();
    for number in 0..5 {
        if number == 3 {
            system.failed("shop", [email("b", "INVOICE", Priority::Normal)]).await;
            system.set_fault(OUTAGE);
        }
        codes.push(system.app.send_as("shop", email("a", "", Priority::High)).await);
        system.reach(&codes, Status::SuccessSent).await;
    }
    let database = &system.app.database;
    database
        .execute(&format!("update event set at = at + interval '1 minute' where message_id = '{}'", codes[4]))
        .await;

    let send_at = Some((SystemTime::now() + Duration::from_hours(24)).into());
    let reminder = || SendEmailRequest { send_at, ..email("b", "INVOICE", Priority::Normal) };
    let (canceled, _) = (system.app.send(reminder()).await, system.app.send(reminder()).await);
    system.app.cancel(&canceled).await;
    database.execute(&format!("update message set send_at = now() where id = '{canceled}'")).await;
    system
}

async fn command(app: &TestApp, arguments: &str) -> CommandOutput {
    run(postrider(arguments.split(' ').chain(["--address", app.url(), "--timeout", "120"]))).await
}

async fn report(app: &TestApp, options: &str) -> CommandOutput {
    command(app, &format!("report {options}")).await
}

async fn figures(app: &TestApp, options: &str) -> Value {
    serde_json::from_str(report(app, &format!("{options} --output json")).await.expect_success()).unwrap()
}

/// These figures of each row of a report.
fn columns(report: &Value, names: &[&str]) -> Value {
    let rows = report["rows"].as_array().unwrap().iter();
    rows.map(|row| Value::from_iter(names.iter().map(|name| row[*name].clone()))).collect()
}

/// How many messages `postrider list` has for these options.
async fn listed(app: &TestApp, options: &str) -> usize {
    command(app, &format!("list {options} --output json")).await.expect_success().lines().count()
}

/// Checks that each count of a page leads to a list of that length, and returns the queries of those lists.
async fn check_links(visitor: &Visitor, page: &Answer) -> Vec<String> {
    page.assert(200, "Emails by provider");
    let mut queries = Vec::new();
    for link in page.body.split("<a href=\"messages?").skip(1) {
        let (query, rest) = link.split_once("\">").unwrap();
        let query = query.replace("&amp;", "&");
        let count = visitor.get(&format!("count?{query}")).await;
        assert_eq!(count.body, rest.split('<').next().unwrap(), "{query}");
        queries.push(query);
    }
    queries
}

#[tokio::test]
async fn the_command_gives_the_figures_that_the_providers_have_counted() {
    let system = run_with_outage().await;
    let arrived = |provider: &str| system.inbox.all().iter().filter(|mail| &*mail.provider == provider).count() as u64;
    let arrived = ["primary", "backup"].map(|provider| (provider, arrived(provider)));
    assert_eq!(arrived, [("primary", 3), ("backup", 2)]);

    let weekly = figures(&system.app, "--since 7d --by tag:organiser-,document-type --within 50s").await;
    let names = ["groups", "emails", "sent", "not_arrived", "canceled", "by_backup", "late", "share_in_time"];
    let expected =
        json!([[["organiser-a", ""], 5, 5, 0, 0, 2, 1, 0.8], [["organiser-b", "INVOICE"], 2, 0, 1, 1, 0, 1, 0.0]]);
    assert_eq!(columns(&weekly, &names), expected);
    assert_eq!((&weekly["total"]["emails"], &weekly["total"]["delivery_rate"]), (&json!(7), &Value::Null));
    assert!(weekly["total"]["p99_seconds"].as_f64().unwrap() > 59.0, "{weekly}");
    assert_eq!([listed(&system.app, "--late 50s").await, listed(&system.app, "--by-backup").await], [2, 2]);

    // Support sends a code again that has left in time.
    let first: String = system.app.database.scalar("select min(id::text) from message").await;
    run(postrider(["resend", &first, "--address", system.app.url(), "--timeout", "120"])).await.expect_success();
    until("the copy is sent", || async { system.count("outbox where status = 'SUCCESS_SENT'").await == 6 }).await;
    let again = figures(&system.app, "--since 7d --by tag:organiser-,document-type --within 50s").await;
    assert_eq!(columns(&again, &names), expected);

    let codes = figures(&system.app, "--since 3h --by hour,provider --priority high --within 10s").await;
    for (provider, count) in arrived {
        let rows = codes["rows"].as_array().unwrap().iter().filter(|row| row["groups"][1] == provider);
        assert_eq!(rows.map(|row| row["emails"].as_u64().unwrap()).sum::<u64>(), count, "{codes}");
    }
    assert_eq!(codes["total"]["emails"], 5);

    // An operator clears the failed invoice away, a minute after it was due.
    let database = &system.app.database;
    let rejected: String = database.scalar("select id::text from pending where failed_at is not null").await;
    run(postrider(["cancel", &rejected, "--address", system.app.url(), "--timeout", "120"])).await.expect_success();
    database
        .execute(&format!(
            "update event set finished_at = finished_at + interval '1 minute' where message_id = '{rejected}'"
        ))
        .await;
    let total = &figures(&system.app, "--tag organiser-b").await["total"];
    assert_eq!((&total["canceled"], &total["late"]), (&json!(2), &json!(1)), "{total}");

    assert!(report(&system.app, "--by tag").await.expect_success().contains("organiser-a"));
    let csv = report(&system.app, "--by priority --output csv").await;
    let lines = Vec::from_iter(csv.expect_success().lines().map(|line| line.split(',').take(2).collect::<Vec<_>>()));
    assert_eq!(lines, [["\u{feff}priority", "emails"], ["HIGH", "5"], ["NORMAL", "2"], ["(total)", "7"]]);
    assert!(report(&system.app, "--since 1h --before 2h").await.err.contains("the period is empty"));
    for (by, cause) in [("colour", "is not one of"), ("day,tag,client", "more than 2"), ("day:x", "only tag")] {
        let refused = report(&system.app, &format!("--by {by}")).await;
        assert!(refused.code != 0 && refused.err.contains("--by") && refused.err.contains(cause), "{refused:?}");
    }
    system.app.finish().await;
}

#[tokio::test]
async fn each_count_of_the_page_leads_to_a_list_of_that_length() {
    let system = run_with_outage().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for groups in ["by=tag&tag_prefix=organiser-&then_by=document-type", "by=hour&then_by=provider"] {
        let page = visitor.get(&format!("report?{groups}")).await;
        let queries = check_links(&visitor, &page).await;
        for condition in ["late=10s", "by_backup=ONLY"] {
            assert!(queries.iter().any(|query| query.contains(condition)), "{queries:?}");
        }
    }
    // The list of a row must not offer to send the uncertain emails among it again.
    let list = visitor.get("messages?emails=ONLY&tag=organiser-b").await;
    let resends = list.body.split("href=\"resend-all?").skip(1).map(|link| link.split('"').next().unwrap());
    assert!(resends.into_iter().all(|query| !query.contains("UNKNOWN") && !query.contains("emails=")), "{}", list.body);
    for (query, cause) in
        [("by=colour", "Group by: is not one of"), ("within=soon", "is not a duration"), ("x=1", "not a filter")]
    {
        visitor.get(&format!("report?{query}")).await.assert(400, cause);
    }
    system.app.finish().await;
}

#[tokio::test]
async fn a_report_begins_where_all_emails_are_kept() {
    let system = System::start().await;
    let failed = system.failed("shop", [email_about("ada@example.net", "Hello")]).await.remove(0);
    let aged = format!("update message set accepted_at = accepted_at - interval '10 days' where id = '{failed}'");
    system.app.database.execute(&aged).await;
    system.sent(email_about("bob@example.net", "Hello")).await;

    let month = figures(&system.app, "--since 30d --by day --within 1h").await;
    assert_eq!(columns(&month, &["emails", "share_in_time"]), json!([[1, 1.0]]));
    let note = month["notes"][0].as_str().unwrap();
    assert!(month["begins_at"].is_string() && note.contains("kept for only 7 days"), "{month}");
    assert_eq!(figures(&system.app, "--since 6d").await["begins_at"], Value::Null);
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    visitor.get("report?due_after=30d").await.assert(200, "The report begins at");
    system.app.finish().await;
}

#[tokio::test]
async fn a_provider_is_drawn_when_it_took_an_email_and_a_late_email_when_it_was_due() {
    let system = System::start().await;
    let id = system.sent(email_about("ada@example.net", "Hello")).await;
    let delayed = format!("update event set at = at + interval '43 minutes 30 seconds' where message_id = '{id}'");
    system.app.database.execute(&delayed).await;

    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let page = visitor.get("report").await;
    page.assert(200, "Late emails: 1 of 1 were due between");
    // Each bar has its link, and then its figures.
    let bars = Vec::from_iter(page.body.split("<a href=\"").filter_map(|part| part.split_once("</title></rect></a>")));
    let counted = Vec::from_iter(bars.iter().map(|(bar, _)| bar.split_once('\n').unwrap().1));
    assert_eq!(counted, ["Late: 1", "primary: 1"]);
    let (link, _) = bars[0].0.split_once('"').unwrap();
    visitor.get(&link.replace("&amp;", "&")).await.assert(200, "Total 1 1 – – – 1 0 1");
    system.app.finish().await;
}

#[tokio::test]
async fn a_report_has_its_times_in_one_zone() {
    let system = System::start().await;
    system.sent(email_about("ada@example.net", "Hello")).await;
    system.app.database.execute("update message set send_at = '2099-01-31 23:30Z'").await;
    for (options, expected) in [
        ("--before 2099-01-31T23:31", json!([[["2099-01", "2099-01-31 23:00"]]])),
        ("--before 2099-02-01T00:31 --zone Europe/Berlin", json!([[["2099-02", "2099-02-01 00:00"]]])),
        ("--before 2099-02-01T00:29 --zone Europe/Berlin", json!([])),
    ] {
        let rows = figures(&system.app, &format!("--by month,hour {options}")).await;
        assert_eq!(columns(&rows, &["groups"]), expected, "{options}");
    }
    let refused = report(&system.app, "--zone Berlin").await;
    assert!(refused.code != 0 && refused.err.contains("is not the name of a time zone"), "{refused:?}");

    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let query = "report?by=day&due_before=2099-03-01";
    let in_utc = visitor.get(query).await;
    in_utc.assert(200, "2099-01-31 1 0 – – – 1 0 1");
    in_utc.assert(200, "hours are in UTC");
    let in_berlin =
        Answer::to(visitor.request(Method::GET, query).header("cookie", "postrider-zone=Europe/Berlin")).await;
    in_berlin.assert(200, "2099-02-01 1 0 – – – 1 0 1");
    in_berlin.assert(200, "hours are in Europe/Berlin");
    assert!(in_berlin.body.contains("due_after=2099-01-31T23%3A00%3A00"), "{}", in_berlin.body);
    system.app.finish().await;
}

#[tokio::test]
async fn the_form_keeps_a_period_relative_and_a_link_keeps_the_space_of_a_tag() {
    let system = System::start().await;
    system.sent(email_about("ada@example.net", "Hello")).await;
    system.app.database.execute("update message set tags = array['vip ']").await;

    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let form = visitor.get("report?due_after=7d").await.body;
    assert!(form.contains(r#"name="period" value="7d""#) && form.contains(r#"name="due_after" type="text" value="""#));
    let shown = visitor.get("report?period=7d&by=tag&due_after=&due_before=").await;
    assert!(shown.body.contains(r#"aria-current="true">7 days"#), "{}", shown.body);
    let queries = check_links(&visitor, &shown).await;
    assert!(queries.iter().any(|query| query.contains("vip")), "{queries:?}");
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn an_operator_finds_the_outage_on_a_phone() {
    let system = run_with_outage().await;
    let browser = system.browser(Scripts::On, "report").await;
    browser.use_phone().await;
    browser.use_zone("Europe/Berlin").await;
    browser.open("report?by=hour&due_after=3h").await;
    browser.sees("Months, days and hours are in Europe/Berlin.").await;
    browser.sees_in(".legend", "primary 3 backup 2").await;
    browser.open_filters().await;
    browser.choose("Group by", "Provider").await;
    browser.press("Show").await;
    check_page(&browser).await;
    browser.sees_in("nav [aria-current=true]", "3 hours").await;
    browser.sees("were due between").await;
    browser.press_near("(none)", "2").await;
    browser.sees("Group of a report: provider=").await;
    assert_eq!(browser.texts("tbody tr").await.len(), 2);
    system.finish(browser).await;
}
