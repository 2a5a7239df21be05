//! The report of a run with an outage, in the command and in the console.

use std::time::{Duration, SystemTime};

use postrider_proto::v1::{Priority, SendEmailRequest, Status};
use postrider_test_support::{
    caller::until,
    chromium::Scripts,
    program::{CommandOutput, postrider, run},
    visitor::Visitor,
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

async fn report(system: &System, options: &str) -> CommandOutput {
    run(postrider(["report", "--address", system.app.url(), "--timeout", "120"].into_iter().chain(options.split(' '))))
        .await
}

async fn figures(system: &System, options: &str) -> Value {
    serde_json::from_str(report(system, &format!("{options} --output json")).await.expect_success()).unwrap()
}

#[tokio::test]
async fn the_command_gives_the_figures_that_the_providers_have_counted() {
    let system = run_with_outage().await;
    let arrived = |provider: &str| system.inbox.all().iter().filter(|mail| &*mail.provider == provider).count() as u64;
    let arrived = ["primary", "backup"].map(|provider| (provider, arrived(provider)));
    assert_eq!(arrived, [("primary", 3), ("backup", 2)]);

    let weekly = figures(&system, "--since 7d --by tag:organiser-,document-type --within 50s").await;
    let names = ["groups", "emails", "sent", "not_arrived", "canceled", "by_backup", "late", "share_in_time"];
    let rows = Vec::from_iter(weekly["rows"].as_array().unwrap().iter().map(|row| names.map(|name| &row[name])));
    let expected =
        json!([[["organiser-a", ""], 5, 5, 0, 0, 2, 1, 0.8], [["organiser-b", "INVOICE"], 2, 0, 1, 1, 0, 1, 0.0]]);
    assert_eq!(json!(rows), expected);
    assert_eq!((&weekly["total"]["emails"], &weekly["total"]["delivery_rate"]), (&json!(7), &Value::Null));
    assert!(weekly["total"]["p99_seconds"].as_f64().unwrap() > 59.0, "{weekly}");

    // Support sends a code again that has left in time.
    let first: String = system.app.database.scalar("select min(id::text) from message").await;
    run(postrider(["resend", &first, "--address", system.app.url(), "--timeout", "120"])).await.expect_success();
    until("the copy is sent", || async { system.count("outbox where status = 'SUCCESS_SENT'").await == 6 }).await;
    assert_eq!(
        figures(&system, "--since 7d --by tag:organiser-,document-type --within 50s").await["rows"],
        weekly["rows"]
    );

    let codes = figures(&system, "--since 3h --by hour,provider --priority high --within 10s").await;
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
    let total = &figures(&system, "--tag organiser-b").await["total"];
    assert_eq!((&total["canceled"], &total["late"]), (&json!(2), &json!(1)), "{total}");

    let table = report(&system, "--since 30d --by tag").await;
    assert!(table.expect_success().contains("organiser-a") && table.err.contains("may be missing"), "{table:?}");
    let csv = report(&system, "--by priority --output csv").await;
    let lines = Vec::from_iter(csv.expect_success().lines().map(|line| line.split(',').take(2).collect::<Vec<_>>()));
    assert_eq!(lines, [["\u{feff}priority", "emails"], ["HIGH", "5"], ["NORMAL", "2"], ["(total)", "7"]]);
    assert!(report(&system, "--since 1h --before 2h").await.err.contains("the period is empty"));
    for (by, cause) in [("colour", "is not one of"), ("day,tag,client", "more than 2"), ("day:x", "only tag")] {
        let refused = report(&system, &format!("--by {by}")).await;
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
        page.assert(200, "Emails by provider");
        let links = Vec::from_iter(page.body.split("<a href=\"messages?").skip(1));
        assert!(links.len() >= 8, "{}", page.body);
        for link in links {
            let (query, rest) = link.split_once("\">").unwrap();
            let count = visitor.get(&format!("count?{}", query.replace("&amp;", "&"))).await;
            assert_eq!(count.body, rest.split('<').next().unwrap(), "{query}");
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
#[ignore = "needs chromium"]
async fn an_operator_finds_the_outage_on_a_phone() {
    let system = run_with_outage().await;
    let browser = system.browser(Scripts::On, "report").await;
    browser.use_phone().await;
    browser.sees_in(".legend", "primary 3 backup 2").await;
    browser.click("Groups and filters").await;
    browser.choose("Group by", "Provider").await;
    browser.press("Show").await;
    check_page(&browser).await;
    browser.press_near("(none)", "2").await;
    browser.sees("Group of a report: provider=").await;
    assert_eq!(browser.texts("tbody tr").await.len(), 2);
    system.finish(browser).await;
}
