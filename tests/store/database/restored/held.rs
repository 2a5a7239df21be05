//! Which copies of a database hold their emails, and what they hold.

use std::time::Duration;

use postrider_proto::v1::{ProblemSeverity, Status};
use postrider_store::{Mode, ResendingClients};
use postrider_test_support::{
    caller::{email_to, emails, until},
    outbox::claim,
    problems::{commands, listed, not_listed},
    process::Process,
};
use sqlx::Connection as _;

use super::{CODE, ORIGINAL, Site, assert_holds, command, release};
use crate::database::server::connect;

const WARNING: &str = "the database was restored";

#[tokio::test]
async fn a_restored_database_holds_the_emails_that_waited_until_they_are_released() {
    let mut site = Site::new().await;
    let ids = site.queue(ORIGINAL, ["invoice@example.org", "canceled@example.org"].map(email_to)).await;
    site.restore(ORIGINAL, "restored").await;
    site.replace_gateway().await;

    let process = site.serve("restored").await;
    let problem = assert_holds(&process, &ids, "later@example.org").await;
    assert_eq!(problem.severity(), ProblemSeverity::Critical);
    assert!(process.wrote(WARNING).await.contains(r#""messages":2"#));
    let shown = command(&process, "postrider problems").await.out;
    assert!(shown.starts_with("Some email is not going out, and the rest goes through gateway."), "{shown}");

    let [list, release] = commands(&problem);
    let rows = command(&process, &list).await;
    assert_eq!(rows.expect_success().lines().count(), 3, "{rows:?}");
    assert!(ids.iter().all(|id| rows.out.contains(id)), "{rows:?}");
    let canceled = command(&process, &format!("postrider cancel {}", ids[1])).await;
    assert!(canceled.out.contains("CANCELED  it may still arrive or have arrived"), "{canceled:?}");
    assert_eq!(command(&process, "postrider release --dry-run").await.expect_success(), "1 would be released\n");
    assert_ne!(command(&process, &format!("postrider retry {}", ids[0])).await.code, 0);
    assert_holds(&process, &ids[..1], "even-later@example.org").await;
    assert_eq!(site.gateway.inbox().count(), 2);

    assert_eq!(command(&process, &release).await.expect_success(), "1 released\n");
    process.wait_for(&ids[0], Status::SuccessSent).await;
    process.wait_for(&ids[1], Status::Canceled).await;
    not_listed(&process, CODE).await;
    assert_eq!(["invoice@example.org", "canceled@example.org"].map(|address| site.copies(address)), [1, 0]);
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_restored_database_that_is_restored_again_holds_its_emails_before_and_after_a_release() {
    let site = Site::new().await;
    let mut ids = site.queue(ORIGINAL, [email_to("first@example.org")]).await;
    site.restore(ORIGINAL, "first").await;
    ids.extend(site.queue("first", [email_to("second@example.org")]).await);
    site.restore("first", "before_release").await;
    let process = site.serve_api("first").await;
    release(&process, 1).await;
    process.finish().await;
    site.restore("first", "after_release").await;

    for database in ["before_release", "after_release"] {
        let process = site.serve(database).await;
        assert_holds(&process, &ids, &format!("{database}@example.org")).await;
        release(&process, 2).await;
        process.wait_for_all(&ids, Status::SuccessSent).await;
        process.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_dump_is_noticed_even_if_its_database_and_table_get_the_oids_of_the_original() {
    let site = Site::new().await;
    let ids = site.queue(ORIGINAL, [email_to("ada@example.org")]).await;
    // Loading only the data keeps both OIDs. Two servers that were set up alike can assign the same ones too.
    let dump = tempfile::NamedTempFile::new().unwrap();
    let (file, url) = (dump.path().to_str().unwrap(), site.server.url(ORIGINAL));
    site.run("pg_dump", &["--format=custom", "--table=postrider.restore_marker", "--file", file, &url]).await;
    site.execute(ORIGINAL, "delete from restore_marker").await;
    site.run("pg_restore", &["--data-only", "--dbname", &url, file]).await;

    let process = site.serve(ORIGINAL).await;
    assert_holds(&process, &ids, "later@example.org").await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_copy_by_template_holds_its_emails_also_after_a_restart_and_the_original_sends_them() {
    let site = Site::new().await;
    let ids = site.queue(ORIGINAL, emails("customer", 2)).await;
    site.execute("postgres", "create database staging template postrider").await;

    for address in ["first@example.org", "second@example.org"] {
        let process = site.serve("staging").await;
        assert_holds(&process, &ids, address).await;
        process.finish().await;
    }
    let process = site.serve(ORIGINAL).await;
    process.wait_for_all(&ids, Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn of_processes_that_start_together_one_holds_the_emails_and_the_others_wait_for_it() {
    let site = Site::new().await;
    let ids = site.queue(ORIGINAL, emails("customer", 2)).await;
    site.restore(ORIGINAL, "restored").await;

    let mut connection = site.connect("restored").await;
    let lock = connection.begin_with("begin; select from restore_marker for update").await.unwrap();
    let starting = [(); 3].map(|()| Process::spawn(&site.server.url("restored"), &site.setup(), &["serve"]));
    let waiting =
        "pg_stat_activity where wait_event_type = 'Lock' and query ~ '^(delete from restore_marker|lock table)'";
    until("all have noticed the restore", || async { site.count("restored", waiting).await == 3 }).await;
    lock.rollback().await.unwrap();

    let mut warnings = 0;
    for (index, process) in starting.into_iter().enumerate() {
        let process = process.serving().await;
        assert_holds(&process, &ids, &format!("later-{index}@example.org")).await;
        warnings += process.log().matches("the emails that waited are held").count();
        process.finish().await;
    }
    assert_eq!((warnings, site.gateway.inbox().count()), (1, 3));
}

#[tokio::test]
#[ignore = "slow"]
async fn a_running_process_holds_the_emails_if_its_database_comes_back_from_a_dump() {
    let mut site = Site::new().await;
    let ids = site.queue(ORIGINAL, [email_to("ada@example.org")]).await;
    site.restore(ORIGINAL, "restored").await;
    site.replace_gateway().await;
    let process = site.serve(ORIGINAL).await;
    process.wait_for(&ids[0], Status::SuccessSent).await;

    site.execute("postgres", "drop database postrider with (force)").await;
    until("it has lost its database", || async { !process.is_ready().await }).await;
    site.execute("postgres", "alter database restored rename to postrider").await;
    process.wrote(WARNING).await;
    assert_holds(&process, &ids, "later@example.org").await;
    process.finish().await;
}

/// Dumps the rows of the queue, and returns the file.
async fn dump_rows(site: &Site) -> tempfile::NamedTempFile {
    let dump = tempfile::NamedTempFile::new().unwrap();
    let (file, url) = (dump.path().to_str().unwrap(), site.server.url(ORIGINAL));
    let tables = ["--table=postrider.pending", "--table=postrider.restore_marker"];
    site.run("pg_dump", &["--format=custom", "--data-only", tables[0], tables[1], "--file", file, &url]).await;
    dump
}

async fn load_rows(site: &Site, dump: &tempfile::NamedTempFile, table: &str) {
    let (file, url) = (dump.path().to_str().unwrap(), site.server.url(ORIGINAL));
    site.run("pg_restore", &["--data-only", "--exit-on-error", "--table", table, "--dbname", &url, file]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn tables_that_are_refilled_under_a_running_process_send_nothing_before_or_after_the_marker_is_loaded() {
    let site = Site::new().await;
    let ids = site.queue(ORIGINAL, ["sent@example.org", "interrupted@example.org"].map(email_to)).await;
    let lost_lease = "update pending set status = 'IN_PROCESS', token = 1, provider = 'gateway', begun_at = now()";
    site.execute(ORIGINAL, &format!("{lost_lease} where id = '{}'", ids[1])).await;
    let dump = dump_rows(&site).await;
    let process = site.serve(ORIGINAL).await;
    process.wait_for_all(&ids, Status::SuccessSent).await;

    site.execute(ORIGINAL, "delete from restore_marker; delete from event").await;
    load_rows(&site, &dump, "pending").await;
    listed(&process, "RESTORE_MARKER_MISSING", |problem| problem.severity() == ProblemSeverity::Critical).await;
    let outbox = site.database(ORIGINAL).await.outbox;
    assert!(claim(&outbox, 10).await.is_empty());
    // A process that starts meanwhile does not take the database for an original.
    site.serve(ORIGINAL).await.finish().await;
    assert_eq!(site.count(ORIGINAL, "restore_marker").await, 0);

    load_rows(&site, &dump, "restore_marker").await;
    process.wrote(WARNING).await;
    assert_holds(&process, &ids, "later@example.org").await;
    not_listed(&process, "RESTORE_MARKER_MISSING").await;
    assert_eq!(["sent@example.org", "interrupted@example.org"].map(|address| site.copies(address)), [1, 1]);
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_remedy_for_a_marker_that_stays_missing_holds_the_emails() {
    let site = Site::new().await;
    let ids = site.queue(ORIGINAL, [email_to("ada@example.org"), email_to("bob@example.org")]).await;
    site.execute(ORIGINAL, "delete from restore_marker").await;
    let process = site.serve(ORIGINAL).await;
    let problem = listed(&process, "RESTORE_MARKER_MISSING", |_| true).await;
    let outbox = site.database(ORIGINAL).await.outbox;
    let canceled = [ids[1].parse().unwrap()];
    outbox.cancel_many(&canceled, Mode::Write).await.expect_err("nobody can tell whether it was sent");
    site.execute(ORIGINAL, problem.next_step.split('`').nth(1).unwrap()).await;
    assert_eq!(outbox.cancel_many(&canceled, Mode::Write).await.unwrap(), [(canceled[0].as_uuid(), true)]);
    assert_holds(&process, &ids[..1], "later@example.org").await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_database_that_publishes_all_its_tables_can_replace_its_marker() {
    let site = Site::new().await;
    let ids = site.queue(ORIGINAL, [email_to("ada@example.org")]).await;
    site.restore(ORIGINAL, "restored").await;
    site.execute("restored", "create publication everything for all tables").await;
    let process = site.serve("restored").await;
    assert_holds(&process, &ids, "later@example.org").await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_stays_held_when_it_moves_to_the_default_chain() {
    let site = Site::new().await;
    let ids = site.queue(ORIGINAL, [email_to("ada@example.org")]).await;
    site.execute(ORIGINAL, "update lane set chain = 'only_in_production'").await;
    site.restore(ORIGINAL, "staging").await;

    let process = site.serve("staging").await;
    let store = connect(&site.server.url("staging")).await.unwrap();
    store.outbox.requeue_orphans().await.unwrap();
    let moved = "pending join lane on lane.id = pending.lane where chain = 'default'";
    until("it has moved", || async { site.count("staging", moved).await == 1 }).await;
    assert_holds(&process, &ids, "later@example.org").await;
    release(&process, 1).await;
    process.wait_for(&ids[0], Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn only_a_bounce_after_the_restore_gets_an_automatic_copy() {
    let site = Site::new().await;
    let ids = site.queue(ORIGINAL, emails("customer", 3)).await;
    let bounce = |id: &str| {
        format!(
            "insert into delivery_event (
                message_id, fingerprint, recipient_index, recipient, occurred_at, received_at, kind, bounce_reason,
                permanent, cause, client, provider, code, detail
            )
            values ('{id}', 1, 0, 'a@example.net', now(), now(), 'BOUNCED', 'BLOCKED', true, 'ACCOUNT', 'default',
                'gateway', '550', '')"
        )
    };
    let clients = ResendingClients { resends_by_default: true, exceptions: Vec::new() };
    let original = connect(&site.server.url(ORIGINAL)).await.unwrap().events;
    original.claim_resend_run(Duration::ZERO, &clients).await.unwrap();
    site.execute(ORIGINAL, &bounce(&ids[0])).await;
    original.queue_blocked(&clients).await.unwrap();
    site.execute(ORIGINAL, &bounce(&ids[1])).await;
    site.restore(ORIGINAL, "restored").await;
    assert_eq!(site.count("restored", "blocked_recipient").await, 1);

    let restored = connect(&site.server.url("restored")).await.unwrap();
    restored.outbox.hold_if_restored().await.unwrap();
    site.execute("restored", &bounce(&ids[2])).await;
    restored.events.queue_blocked(&clients).await.unwrap();
    let queued = restored.events.blocked_recipients().await.unwrap().messages;
    assert_eq!(Vec::from_iter(queued.keys().map(ToString::to_string)), ids[2..]);
}
