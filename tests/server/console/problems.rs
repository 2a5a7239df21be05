//! What the overview and the lanes report.

use std::{
    cell::Cell,
    time::{Duration, SystemTime},
};

use postrider_proto::v1::{Priority, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, held, until},
    chromium::Scripts,
    postgres::Database,
    visitor::Visitor,
};

use super::{KEY, System, column, short};

/// For faults that only the HTTP provider has.
async fn gateway_first() -> System {
    System::start_on(Database::new().await, |setup| setup.set("chains.default", vec!["backup", "primary"])).await
}

#[tokio::test]
#[ignore = "slow"]
async fn failed_messages_are_grouped_by_client_across_lanes_and_their_provider_is_named() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    visitor.get("").await.assert(200, "Nothing needs attention");
    let urgent = SendEmailRequest { priority: Priority::High.into(), ..email_to("b@example.net") };
    system.refused("shop", emails("a", 14).into_iter().chain([urgent])).await;
    for client in ["c1", "c2", "c3", "c4", "c5"] {
        system.refused(client, emails(client, 1)).await;
    }
    let overview = visitor.get("").await;
    overview.assert(200, "15 messages of client shop rejected Last outcome: message rejected, at provider backup");
    overview.assert(200, "And 1 more group 1 message rejected.");
    let warning = "Many attempts have failed at provider primary 20 of 20";
    until(warning, || async { visitor.get("").await.text().contains(warning) }).await;

    // The smallest group comes first if a retry is likely to help it.
    system.defer_all();
    let late = [system.app.send_as("late", email_to("late@example.net")).await];
    system.reach(&late, Status::RequiredResend).await;
    system.app.database.execute("update pending set give_up_at = now(), due_at = now() where failed_at is null").await;
    system.reach(&late, Status::FailedRetriesExhausted).await;
    visitor.get("").await.assert(200, "Needs attention 1 message of client late failed: retries exhausted");
    system.app.finish().await;
}

#[tokio::test]
async fn a_missing_dispatcher_and_the_longest_wait_are_shown_and_scheduled_messages_do_not_count() {
    let System { app: dispatcher, setup, .. } = System::start().await;
    let app = TestApp::start_on(dispatcher.database.clone(), &setup.set("process.roles", vec!["api"])).await;
    dispatcher.finish().await;
    let send_at = Some((SystemTime::now() + Duration::from_secs(86_400)).into());
    app.send(SendEmailRequest { send_at, ..email_to("later@example.net") }).await;
    let oldest = app.send(email_to("a@example.net")).await;
    app.send(email_to("b@example.net")).await;
    let visitor = Visitor::signed_in(&app, KEY).await;
    let stopped = "No process with the role dispatch is running 2 emails wait. Start one.";
    until(stopped, || async { visitor.get("").await.text().contains(stopped) }).await;
    let overview = visitor.get("").await;
    overview.assert(200, &format!("message {}", short(&oldest)));
    assert!(!overview.text().contains("is delayed"));
    let delayed = "is delayed 2 messages waiting, the oldest for 2 h";
    until(delayed, || async {
        // Maintenance corrects the clock from time to time.
        app.set_clock_ahead(time::Duration::minutes(130));
        visitor.get("").await.text().contains(delayed)
    })
    .await;
    let lanes = visitor.get("lanes").await.body;
    assert!(lanes.contains(r#""Waiting">2<"#) && lanes.contains(r#""Scheduled">1<"#), "{lanes}");
    app.finish().await;
}

#[tokio::test]
async fn a_paused_lane_is_reported_with_the_start_of_its_pause() {
    let system = System::start().await;
    let (visitor, database) = (Visitor::signed_in(&system.app, KEY).await, &system.app.database);
    let set_mode = async |mode: &str| {
        let form = format!("client=shop&chain=default&priority=NORMAL&mode={mode}");
        assert_eq!(visitor.post("lane-mode", &form).await.status, 303);
    };
    database
        .execute("insert into lane (chain, priority, client, paused) values ('default', 'NORMAL', 'shop', true)")
        .await;
    visitor.get("").await.assert(200, "is paused 0 messages waiting. Resume it");
    database.execute("update lane set paused_since = '2020-01-02 03:04:05Z'").await;
    set_mode("pause").await;
    visitor.get("").await.assert(200, "Since 2020-01-02 03:04:05");
    set_mode("resume").await;
    assert_eq!(system.count("lane where paused_since is not null").await, 0);
    set_mode("pause").await;
    assert_eq!(system.count("lane where paused_since > now() - interval '1 hour'").await, 1);
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_call_that_hangs_is_reported() {
    let system = gateway_first().await;
    system.backup.set_fault("hold".parse().unwrap()).unwrap();
    system.app.send(email_to("a@example.net")).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let slow = "Provider backup is slow to answer A call has had no answer for more than 30 s.";
    let ahead = Cell::new(time::Duration::ZERO);
    until(slow, || async {
        system.app.set_clock_ahead(ahead.replace(ahead.get() + time::Duration::SECOND));
        visitor.get("").await.text().contains(slow)
    })
    .await;
    system.backup.set_fault("none".parse().unwrap()).unwrap();
    system.app.finish().await;
}

#[tokio::test]
async fn the_calls_of_a_dispatcher_that_has_died_do_not_make_their_provider_slow() {
    let System { app: dispatcher, setup, .. } = System::start().await;
    let app = TestApp::start_on(dispatcher.database.clone(), &setup.set("process.roles", vec!["api"])).await;
    dispatcher.finish().await;
    app.send(email_to("a@example.net")).await;
    let claim = "update pending
        set status = 'IN_PROCESS', token = 1, provider = 'primary', begun_at = now() - interval '1 minute'";
    app.database.execute(claim).await;
    let visitor = Visitor::signed_in(&app, KEY).await;
    let stopped = "No process with the role dispatch is running";
    until(stopped, || async { visitor.get("").await.text().contains(stopped) }).await;
    assert!(!visitor.get("").await.text().contains("slow to answer"));
    app.database.execute("update pending set status = 'NOT_YET_SENT', token = null, begun_at = null").await;
    app.finish().await;
}

#[tokio::test]
async fn a_provider_is_slow_from_its_first_slow_minute_until_it_is_fast_again() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    // Ten attempts of about 17 s (bucket 69) or 0.1 s (bucket 40).
    let add = async |minutes_ago: u32, bucket: u32| -> String {
        let insert = format!(
            "insert into statistics_provider
            select 1, floor(extract(epoch from now()) / 60) - {minutes_ago}, 'primary', 10, 0,
                array_fill(0::bigint, array[{bucket}]) || 10::bigint
            returning to_char(to_timestamp(minute * 60) at time zone 'UTC', 'YYYY-MM-DD HH24:MI:SS')"
        );
        system.app.database.scalar(&insert).await
    };
    add(40, 69).await;
    add(30, 40).await;
    let since = add(20, 69).await;
    visitor.get("").await.assert(200, "Nothing needs attention");
    add(2, 69).await;
    let overview = visitor.get("").await;
    overview.assert(200, "primary is slow to answer Emails are delayed: the median attempt takes 16 s.");
    overview.assert(200, &format!("drain Since {since}"));
    add(1, 40).await;
    visitor.get("").await.assert(200, "Nothing needs attention");
    system.app.finish().await;
}

#[tokio::test]
async fn many_bounces_are_reported_with_their_client_and_reason() {
    let system = System::start().await;
    let id = system.sent(email_to("a@example.net")).await;
    let (visitor, database) = (Visitor::signed_in(&system.app, KEY).await, &system.app.database);
    let add = async |count: u32, kind_and_reason: &str, age: &str| {
        let insert = format!(
            "insert into delivery_event (
                message_id, fingerprint, occurred_at, received_at, kind, bounce_reason, client, provider, code, detail
            )
            select '{id}', (select count(*) from delivery_event) + nth, now(), now() - interval '{age}',
                {kind_and_reason}, 'default', 'primary', '', ''
            from generate_series(1, {count}) as nth"
        );
        database.execute(&insert).await;
        visitor.get("").await
    };
    add(30, "'BOUNCED', 'CONTENT'", "2 hours").await.assert(200, "Nothing needs attention");
    add(19, "'BOUNCED', 'BLOCKED'", "1 minute").await.assert(200, "Nothing needs attention");
    let overview = add(1, "'BOUNCED', 'MAILBOX_FULL'", "0").await;
    overview.assert(200, "Many emails of client default bounce at provider primary 20 bounces in the last hour.");
    overview.assert(200, "Most frequent reason: blocked. Those emails have not arrived. Read the bounces");
    assert!(overview.body.contains(&format!(r#"href="message?id={id}">Show the latest"#)));

    // They are less than 5% of what the provider has sent.
    let sent = "insert into statistics_provider
        values (1, floor(extract(epoch from now()) / 60) - 10, 'primary', 5000, 0, '{}')";
    database.execute(sent).await;
    visitor.get("").await.assert(200, "Nothing needs attention");
    // Once it reports deliveries, the client's own events decide.
    add(1, "'DELIVERED', null", "0").await.assert(200, "20 bounces among its last 21 delivery events");
    add(979, "'DELIVERED', null", "0").await.assert(200, "Nothing needs attention");
    add(50, "'BOUNCED', 'BLOCKED'", "0").await.assert(200, "50 bounces among its last 1,000 delivery events");
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn expired_messages_are_reported_and_listed() {
    let system = System::start().await;
    system.sent(email_to("sent@example.net")).await;
    system.defer_all();
    let expire_at = Some((SystemTime::now() + Duration::from_secs(86_400)).into());
    let ids = [system.app.send(SendEmailRequest { expire_at, ..email_to("late@example.net") }).await];
    system.reach(&ids, Status::RequiredResend).await;
    system.app.database.execute("update pending set expire_at = now(), due_at = now()").await;
    system.reach(&ids, Status::Expired).await;
    let browser = system.browser(Scripts::Off, "").await;
    browser.press_near("expired before a provider accepted them 1 of 2 accepted", "Show messages").await;
    assert_eq!(column(&browser, "To").await, ["late@example.net It expired before it could be sent"]);

    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let add_sent = async |count: i32| {
        let insert =
            format!("insert into tally (day, status, n) values (day_of('{}'), 'SUCCESS_SENT', {count})", ids[0]);
        system.app.database.execute(&insert).await;
        visitor.get("").await
    };
    add_sent(98).await.assert(200, "1 of 100 accepted");
    add_sent(1).await.assert(200, "Nothing needs attention");
    // `finish` checks that the tally is exact.
    add_sent(-99).await;
    system.finish(browser).await;
}

#[tokio::test]
async fn a_chain_is_not_said_to_continue_with_a_provider_that_has_problems_itself() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for (state, text, is_good) in [
        (r#"domains = '{"shop.example": "2999-01-01T00:00:00Z"}'"#, "backup, which is refusing a sender", false),
        // No email tests a backup, so its passed check must do.
        ("domains = '{}', open_until = now() - interval '1 minute'", "backup, which is being tested", true),
    ] {
        system.app.database.execute(&format!("update provider_state set {state}")).await;
        let overview = visitor.get("").await;
        overview.assert(200, text);
        assert_eq!(overview.body.contains(r#"class="answer good""#), is_good, "{state}");
        visitor.get("provider-mode?provider=primary&mode=off").await.assert(200, text);
    }
    system.app.finish().await;
}

#[tokio::test]
async fn the_cause_is_shown_again_if_a_provider_still_fails_after_its_cooldown_was_ended() {
    let system = gateway_first().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let end_cooldown = || visitor.post("provider-mode", "provider=backup&mode=on&only_if_on=1");
    system.backup.set_fault("status:401".parse().unwrap()).unwrap();
    for _ in 0..2 {
        until("the provider is unavailable", || async {
            system.sent(SendEmailRequest { idempotency_key: String::new(), ..email_to("a@example.net") }).await;
            system.count("provider_state where misconfigured_until > now()").await == 1
        })
        .await;
        visitor.get("providers").await.assert(200, "(401 SANDBOX_FAULT)");
        end_cooldown().await;
    }
    visitor.post("provider-mode", "provider=backup&mode=off").await;
    end_cooldown().await;
    assert_eq!(system.count("provider_state where mode = 'off'").await, 1, "an outdated page turned it on");
    system.app.finish().await;
}

#[tokio::test]
async fn the_link_of_a_lane_lists_and_cancels_only_its_messages() {
    let system = System::start().await;
    let bulk = SendEmailRequest { priority: Priority::Bulk.into(), ..email_to("bulk@example.net") };
    let ids = system.failed("shop", [bulk, email_to("normal@example.net")]).await;
    let lane: i32 = system.app.database.scalar("select id from lane where priority = 'BULK'").await;
    let (visitor, list) = (Visitor::signed_in(&system.app, KEY).await, format!("messages?lane={lane}"));
    assert!(visitor.get("lanes").await.body.contains(&list));
    let listed = visitor.get(&list).await.text();
    assert!(listed.contains("bulk@example.net") && !listed.contains("normal@"), "{listed}");
    let question = visitor.get(&format!("cancel?all=1&lane={lane}")).await;
    question.assert(200, "Cancel 1 message? Lane Client shop (chain default, bulk priority)");
    visitor.post("cancel", &question.hidden_fields()).await;
    let canceled = visitor.get(&format!("message?id={}", ids[0])).await;
    canceled.assert(
        200,
        "Not arrived It was canceled after the address was rejected (recipient bulk@example.net). History",
    );
    canceled.assert(200, " Canceled 20");
    let failed = visitor.get(&format!("message?id={}", ids[1])).await;
    failed.assert(200, "Not arrived The address was rejected (recipient normal@example.net). Needs manual action");
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn wrong_addresses_are_a_problem_only_above_a_rate() {
    let system = System::start().await;
    let (visitor, database) = (Visitor::signed_in(&system.app, KEY).await, &system.app.database);
    system.failed("shop", emails("rejected", 2)).await;
    for index in 0..18 {
        visitor.post("add-suppression", &format!("address=listed-{index}@example.net")).await;
    }
    let mut listed = emails("listed", 18);
    let last = listed.split_off(17);
    let ids = system.failed("shop", listed).await;
    let follow = async |after: &str| {
        let overview = visitor.get("").await.body;
        let (_, link) = overview.split_once(after).unwrap().1.split_once("href=\"messages?status=FAILED_NOT").unwrap();
        let link = link.split('"').next().unwrap().replace("&amp;", "&");
        visitor.get(&format!("messages?status=FAILED_NOT{link}")).await.text()
    };
    let overview = visitor.get("").await;
    overview.assert(200, "Nothing needs attention");
    assert!(!overview.body.contains("card bad"), "no figure is red");
    let list = follow("Messages by status").await;
    assert!(list.contains("rejected-1@") && list.contains("listed-16@"), "{list}");

    system.failed("shop", last).await;
    let cause =
        "20 messages not sent, against 0 sent. The largest group is 18 of client shop, on the suppression list.";
    visitor.get("").await.assert(200, &format!("Many addresses are wrong In the last hour: {cause}"));
    let list = follow("Many addresses are wrong").await;
    assert!(!list.contains("rejected-1@") && list.contains("listed-17@"), "{list}");
    database.execute("update pending set failed_at = failed_at - interval '2 hours'").await;
    visitor.get("").await.assert(200, &format!("Today and yesterday: {cause}"));

    let add_sent = async |count: i32| {
        let day = format!("day_of('{}')", ids[0]);
        database.execute(&format!("insert into tally (day, status, n) values ({day}, 'SUCCESS_SENT', {count})")).await;
        visitor.get("").await
    };
    add_sent(400).await.assert(200, "20 messages not sent, against 400 sent");
    add_sent(1).await.assert(200, "Nothing needs attention");
    // `finish` checks that the tally is exact.
    add_sent(-401).await;
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn the_filter_for_no_provider_lists_and_cancels_only_suppressed_recipients() {
    let system = System::start().await;
    let rejected = system.failed("shop", emails("rejected", 1)).await;
    let suppress = "address=listed-0@example.net";
    Visitor::signed_in(&system.app, KEY).await.post("add-suppression", suppress).await;
    let suppressed = system.failed("shop", emails("listed", 1)).await;
    let browser = system.browser(Scripts::Off, "messages?status=FAILED&provider=(none)").await;
    browser.open_filters().await;
    browser.choose("Status", "Any").await;
    browser.press("Filter").await;
    assert_eq!(column(&browser, "To").await, ["listed-0@example.net The address was on the suppression list"]);
    browser.open("cancel?all=1&provider=(none)").await;
    browser.press("Cancel 1 message").await;
    system.reach(&suppressed, Status::Canceled).await;
    system.reach(&rejected, Status::FailedNotRetryable).await;
    assert_eq!(system.count("audit_log where target like '%provider (none)%'").await, 1);
    system.finish(browser).await;
}

#[tokio::test]
async fn no_retry_is_offered_for_messages_that_cannot_be_retried() {
    let system = System::start().await;
    let ids = system.refused("shop", emails("a", 2)).await;
    let (visitor, database) = (Visitor::signed_in(&system.app, KEY).await, &system.app.database);
    for (index, change, has_retry) in [(0, "expire_at = now()", true), (1, "cancel_requested = true", false)] {
        database.execute(&format!("update pending set {change} where id = '{}'", ids[index])).await;
        let overview = visitor.get("").await;
        overview.assert(200, &format!("{} cannot be retried", index + 1));
        assert_eq!((overview.text().contains("Retry…"), overview.text().contains("Cancel…")), (has_retry, true));
    }
    system.app.finish().await;
}

#[tokio::test]
async fn unknown_outcomes_need_attention_while_they_can_be_retried() {
    let system = System::start().await;
    system.set_fault("drop-after-dot");
    let ids = [system.app.send(held(email_to("unknown@example.net"))).await];
    system.reach(&ids, Status::FailedOutcomeUnknown).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for (change, is_shown) in
        [("failed_at = now() - interval '30 days'", true), ("failed_at = now(), cancel_requested = true", false)]
    {
        system.app.database.execute(&format!("update pending set {change}")).await;
        let overview = visitor.get("").await;
        overview.assert(200, "1 Failed: outcome unknown");
        assert_eq!(overview.text().contains("1 message of client default failed"), is_shown, "{change}");
    }
    system.app.finish().await;
}

#[tokio::test]
async fn a_deferred_message_delays_its_lane_only_after_an_hour() {
    let system = System::start().await;
    system.defer_all();
    system.reach(&[system.app.send(email_to("a@example.net")).await], Status::RequiredResend).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for (minutes, is_delayed) in [(20, false), (70, true)] {
        let wait = format!("Longest wait: {}", if is_delayed { "1 h" } else { "2" });
        until(&wait, || async {
            // The process corrects its clock, and its heartbeat, from time to time.
            system.app.set_clock_ahead(time::Duration::minutes(minutes));
            system.app.database.execute("update dispatcher set seen_at = now() + interval '2 hours'").await;
            let overview = visitor.get("").await.text();
            let is_ahead =
                overview.contains(&wait) && overview.contains(" min, message") && !overview.contains("No process with");
            // A correction can fall between the reads of one page, so a missing problem proves nothing.
            assert!(is_delayed || !overview.contains("is delayed"), "{overview}");
            is_ahead && overview.contains("is delayed") == is_delayed
        })
        .await;
    }
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_half_open_provider_without_traffic_can_be_marked_as_available() {
    let system = System::start().await;
    let half_open = "update provider_state set open_until = now() - interval '1 minute' where provider = 'backup'";
    system.app.database.execute(half_open).await;
    let browser = system.browser(Scripts::Off, "").await;
    browser.press_near("Provider backup has failed, and has not yet shown", "Show providers").await;
    browser.click("More about backup").await;
    browser.press("Try it again").await;
    browser.press("Overview").await;
    browser.sees("Nothing needs attention.").await;
    browser.press("Audit log").await;
    assert_eq!(column(&browser, "Result").await[0], "was on; recorded problems cleared");
    system.finish(browser).await;
}
