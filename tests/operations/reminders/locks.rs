//! No statement opens the tables of all days.

use postrider_config::KeyHash;
use postrider_email::delivery::DeliveryEventKind;
use postrider_proto::v1::{BatchGetStatusRequest, email_service_client::EmailServiceClient};
use postrider_test_support::{caller::until, process::Process, visitor::Visitor, web::WebPort};
use sqlx::AssertSqlSafe;

use super::{Site, command};

const KEY: &str = "operator-key";

const NO_LOCKS: &str = "out of shared memory";

/// The address of each reminder.
const PATIENT: &str = "secret-0@example.org";

const LISTS: [&str; 14] = [
    "list --limit 1000",
    "list --result pending --limit 1000",
    "list --result pending --provider gateway --since 1h",
    "list --result not-arrived --limit 1000",
    "list --status queued --limit 1000",
    "list --since 1h --limit 1000",
    "list --delivery none --provider gateway --since 1h",
    "list --recipient secret-0@example.org --limit 1000",
    "list --search invoice --limit 1000",
    "list --search order-7 --limit 1000",
    "list --refused",
    "list --output csv",
    "report --since 7d --by day",
    "events",
];

const ACTIONS: [&str; 6] = [
    "resend --result not-arrived --dry-run",
    "resend --result not-arrived --yes",
    "confirm --all --yes",
    "cancel --all --scheduled included --yes",
    "erase secret-0@example.org --yes",
    "erase --tag a --yes",
];

const PAGES: [&str; 12] = [
    "",
    "providers",
    "clients",
    "lanes",
    "webhooks",
    "refused",
    "messages",
    "messages?result=pending",
    "report",
    "address?address=secret-0@example.org",
    "cancel?all=1&scheduled=INCLUDED",
    "resend-all?result=not_arrived",
];

#[tokio::test]
#[ignore = "slow"]
async fn jobs_calls_commands_and_pages_work_on_400_days_with_room_for_the_locks_of_a_few_months() {
    let site = Site::new(400, &[("max_locks_per_transaction", "10"), ("max_connections", "60")]).await;
    let database = &site.database;
    for table in ["message", "event"] {
        let of_all_days =
            sqlx::query(AssertSqlSafe(format!("select count(*) from {table}"))).execute(&database.sql).await;
        assert!(of_all_days.is_err_and(|error| error.to_string().contains(NO_LOCKS)), "{table}");
    }
    let waiting = site.schedule(400).await;
    let [retried, expired, sent] = [site.schedule(40).await, site.schedule(40).await, site.schedule(40).await];
    // Few connections, since several statements for a month each would use up these locks too.
    let setup = site.setup.clone().set("database.max_connections", 4).set("retention.interval", "1s");
    let setup = setup.set("retention.content_after_success", "drop");
    let setup = setup.set("console.keys", [KeyHash::from_key(KEY.as_bytes()).to_string()]);
    let process = Process::start(database, &setup.set("database.acquire_timeout", "60s")).await;

    command(&process, &format!("suppressions add {PATIENT}")).await;
    site.make_due(&retried, "").await;
    site.make_due(&expired, ", expire_at = now()").await;
    site.wait_until_idle().await;
    database.execute("delete from suppression").await;
    assert_eq!(command(&process, "retry --all --yes").await, "40 will be retried\n");
    site.make_due(&sent, "").await;
    site.wait_until_idle().await;
    site.report(&sent, DeliveryEventKind::Delivered).await;
    site.report(&retried, DeliveryEventKind::Bounced).await;
    site.report_unknown_id("unknown".to_owned()).await;

    let message_ids = waiting.iter().chain(&sent).map(ToString::to_string).collect();
    let statuses =
        EmailServiceClient::new(process.channel()).batch_get_status(BatchGetStatusRequest { message_ids }).await;
    assert_eq!(statuses.unwrap().into_inner().messages.len(), 440);
    for line in LISTS {
        command(&process, line).await;
    }
    let visitor = Visitor::of_console(format!("{}/console/", WebPort::of(&process).await.url)).await.sign_in(KEY).await;
    for page in PAGES {
        assert_eq!(visitor.get(page).await.status, 200, "{page}");
    }
    let has_run = "report_check where checked_at > (select max(received_at) from delivery_event)";
    until("the jobs have read the events", || async { database.count(has_run).await == 1 }).await;
    for line in ACTIONS {
        command(&process, line).await;
        site.wait_until_idle().await;
    }

    assert_eq!(database.count("pending").await, 0);
    assert_eq!(command(&process, &format!("list --recipient {PATIENT} --output json")).await, "");
    let log = process.log();
    assert!(!log.contains(NO_LOCKS) && !log.contains("53200"), "{log}");
    process.finish().await;
}
