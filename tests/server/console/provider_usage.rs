//! The totals, limits and forecasts of providers, in the console and in the commands.

use postrider_proto::v1::{ProviderMode, Status};
use postrider_test_support::{
    caller::{email_to, emails, until},
    postgres::Database,
    program::{postrider, run},
    setup::Setup,
    visitor::Visitor,
};
use serde_json::{Value, json};
use time::{OffsetDateTime, Time};

use super::{KEY, OUTAGE, System};

/// A system whose day does not end during the test.
async fn start(change: impl FnOnce(Setup) -> Setup) -> System {
    let time_left = time::Duration::DAY - (OffsetDateTime::now_utc().time() - Time::MIDNIGHT);
    if time_left < time::Duration::minutes(3) {
        tokio::time::sleep(time_left.unsigned_abs()).await;
    }
    System::start_on(Database::new().await, change).await
}

async fn wait_for_totals(system: &System, sent: u64) {
    let counted = format!("(select from statistics_provider_day having sum(sent) = {sent}) as counted");
    until("all recipients are counted", || async { system.app.database.count(&counted).await == 1 }).await;
}

async fn printed(system: &System, command: &str, format: &str) -> String {
    let output = run(postrider([command, "--output", format, "--address", system.app.url()])).await;
    output.expect_success().split_whitespace().collect::<Vec<_>>().join(" ")
}

async fn printed_json(system: &System, command: &str) -> Value {
    serde_json::from_str(&printed(system, command, "json").await).unwrap()
}

#[tokio::test]
#[ignore = "slow"]
async fn a_backup_takes_over_from_a_provider_that_was_tried_or_skipped() {
    let system = start(|setup| setup).await;
    system.sent(email_to("ada@example.net")).await;
    system.set_fault(OUTAGE);
    let mut to_two = email_to("bob@example.net");
    to_two.email.as_mut().unwrap().cc = email_to("cy@example.net").email.unwrap().to;
    system.sent(to_two).await;
    system.app.set_provider_mode("primary", ProviderMode::Off).await.unwrap();
    system.sent(email_to("di@example.net")).await;
    wait_for_totals(&system, 4).await;

    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let page = visitor.get("providers").await;
    page.assert(200, "primary Today 1 0 1 – – None set 7 days 1 0 1 – – This month 1 0 1 – – backup Today 3 3 0");
    let text = printed(&system, "providers", "text").await;
    assert!(text.contains("backup today 3 3 0 - - backup 7 days 3 3 0 - - backup this month 3 3 0 - -"), "{text}");
    let counts = json!({ "sent": 3, "taken_over": 3, "failed_attempts": 0, "delivered": 0, "bounced": 0 });
    let totals = json!({ "today": counts, "week": counts, "month": counts });
    assert_eq!(printed_json(&system, "providers").await[0]["totals"], totals);

    let saved = "Failover has saved 3 emails in the last 7 days";
    visitor.get("").await.assert(200, saved);
    assert!(printed(&system, "overview", "text").await.contains(saved));
    assert_eq!(printed_json(&system, "overview").await["saved_by_failover"], 3);
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_share_by_weight_is_no_takeover_even_when_it_stops_at_half_of_the_month() {
    let system = start(|setup| {
        setup.default_chain("[{ primary = 2, backup = 1 }]").set("providers.backup.messages_per_month", 4)
    })
    .await;
    let ids = system.app.send_all(emails("ada", 60)).await;
    system.app.wait_for_all(&ids, Status::SuccessSent).await;
    wait_for_totals(&system, 60).await;

    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let page = visitor.get("providers").await;
    page.assert(200, "primary Today 58 0 0");
    page.assert(200, "backup Today 2 0 0");
    assert!(!visitor.get("").await.text().contains("Failover has saved"));
    system.app.finish().await;
}

#[tokio::test]
async fn only_a_backup_with_traffic_to_carry_says_how_long_its_limits_would_last() {
    let system = start(|setup| {
        setup
            .set("providers.primary.messages_per_day", 100_000)
            .set("providers.backup.messages_per_hour", 5_000)
            .set("providers.backup.messages_per_month", 20)
    })
    .await;
    assert_eq!(printed_json(&system, "providers").await[0]["forecast"], Value::Null);
    let traffic = "insert into statistics_provider_day (provider, day, sent)
        select unnest(array['primary', 'unrelated']), (now() at time zone 'utc')::date, 43200";
    system.app.database.execute(traffic).await;

    let summary =
        "Its plan could carry the usual traffic (43,200 a day) for about 40 s, until it reaches its monthly limit.";
    let page = Visitor::signed_in(&system.app, KEY).await.get("providers").await;
    page.assert(200, summary);
    page.assert(200, "0 of 5,000 per hour used Resets 20");
    assert!(page.body.contains(r#"<progress value="0" max="20">"#));
    assert!(printed(&system, "providers", "text").await.contains(&format!("backup: {summary}")));

    let providers = printed_json(&system, "providers").await;
    let forecast = json!({ "recipients_per_day": 43_200.0, "lasts_seconds": 40, "summary": summary });
    assert_eq!(providers[0]["forecast"], forecast);
    assert_eq!(providers[0]["messages_per_day"], Value::Null);
    assert_eq!(providers[1]["forecast"], Value::Null);
    let midnight = format!("{}T00:00:00Z", OffsetDateTime::now_utc().date().next_day().unwrap());
    assert_eq!(
        providers[1]["limits"],
        json!([{ "period": "day", "limit": 100_000, "used": 43_200, "resets_at": midnight }])
    );
    system.app.finish().await;
}
