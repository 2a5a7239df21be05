//! A held email may have been sent, so the rules for an unknown outcome apply to it.

use std::time::{Duration, SystemTime};

use postrider_devtools::sandbox::http::Fault;
use postrider_email::delivery::DeliveryEventKind::{self, Bounced, Delivered};
use postrider_proto::v1::{EmailResult, EventKind, SendEmailRequest, Status};
use postrider_test_support::{
    caller::{email_to, held},
    events::reports::{event, record},
    installed::repository,
    process::Process,
};

use super::{ORIGINAL, Site, assert_holds, command};

/// Restores a dump in which these emails wait, and starts a process on it.
async fn restored(site: &Site, requests: impl IntoIterator<Item = SendEmailRequest>) -> (Process, Vec<String>) {
    let ids = site.queue(ORIGINAL, requests).await;
    site.restore(ORIGINAL, "restored").await;
    (site.serve("restored").await, ids)
}

async fn report(site: &Site, id: &str, kind: DeliveryEventKind, address: &str) {
    record(&site.database("restored").await, vec![event(id.parse().unwrap(), "relay", kind, address)]).await;
}

#[tokio::test]
async fn a_canceled_email_is_unknown_unless_its_time_is_still_ahead() {
    let site = Site::new().await;
    let send_at = Some((SystemTime::now() + Duration::from_hours(24)).into());
    let scheduled = held(SendEmailRequest { send_at, ..email_to("later@example.org") });
    let (process, ids) = restored(&site, [email_to("ada@example.org"), email_to("bob@example.org"), scheduled]).await;

    let waiting = process.status(&ids[0]).await;
    let shown = command(&process, &format!("postrider show {}", ids[0])).await;
    assert!(shown.out.contains("It may have been sent"), "{shown:?}");
    assert_eq!((waiting.events[0].kind(), waiting.events[0].provider.as_str()), (EventKind::Takeover, ""));
    let by_application = process.cancel(&ids[0]).await;
    assert_eq!((by_application.status(), by_application.may_have_been_sent), (Status::FailedOutcomeUnknown, true));

    let canceled = command(&process, "postrider cancel --all --scheduled included").await;
    assert_eq!(canceled.expect_success(), "3 were canceled; 2 of them may have been sent\n");
    let statuses = process.wait_for_all(&ids, Status::Canceled).await;
    let results = Vec::from_iter(statuses.iter().map(|status| status.result()));
    assert_eq!(results, [EmailResult::Unknown, EmailResult::Unknown, EmailResult::NotArrived]);
    let shown = command(&process, &format!("postrider show {}", ids[1])).await;
    assert!(shown.out.contains("it was canceled after a restore, so it may have been sent"), "{shown:?}");
    assert!(process.cancel(&ids[1]).await.may_have_been_sent);
    site.database("restored").await.tally_is_exact().await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_release_takes_a_selection_and_sends_an_email_with_hold_only_on_request() {
    let site = Site::new().await;
    let addresses = ["once@example.org", "lost@example.org", "ada@example.org", "bob@example.org"];
    let [once, lost, ada, bob] = addresses.map(email_to);
    let (process, ids) = restored(&site, [held(once), held(lost), ada, bob]).await;

    let one = command(&process, "postrider release --recipient ada@example.org").await;
    assert_eq!(one.expect_success(), "1 released\n");
    process.wait_for(&ids[2], Status::SuccessSent).await;
    let rest = command(&process, "postrider release").await;
    assert!(rest.expect_success() == "1 released\n" && rest.err.contains("2 emails with HOLD stay held"), "{rest:?}");
    assert_holds(&process, &ids[..2], "later@example.org").await;

    command(&process, &format!("postrider release {} --include-outcome-unknown", ids[0])).await.expect_success();
    process.wait_for(&ids[0], Status::SuccessSent).await;
    site.gateway.set_fault(Fault::DropAfterAccept).unwrap();
    command(&process, "postrider release --include-outcome-unknown").await.expect_success();
    process.wait_for(&ids[1], Status::FailedOutcomeUnknown).await;
    assert_eq!(addresses.map(|address| site.copies(address)), [1; 4]);
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_release_ends_only_the_unknown_outcome_of_the_restore_and_keeps_it_in_the_history() {
    let site = Site::new().await;
    let lost = site.queue(ORIGINAL, [held(email_to("lost@example.org"))]).await;
    site.execute(ORIGINAL, "update pending set unknown_since = now()").await;
    let (process, ids) = restored(&site, [email_to("ada@example.org")]).await;

    site.execute("restored", "update lane set paused = true").await;
    assert_eq!(command(&process, "postrider release --include-outcome-unknown").await.out, "2 released\n");
    assert_eq!(site.count("restored", "pending where unknown_since is null").await, 1);
    let canceled = process.cancel(&ids[0]).await;
    assert_eq!((canceled.status(), canceled.may_have_been_sent), (Status::Canceled, true));
    site.execute("restored", "update lane set paused = false").await;
    process.wait_for(&lost[0], Status::FailedOutcomeUnknown).await;
    assert_eq!(site.gateway.inbox().count(), 0);
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_report_from_any_provider_ends_the_hold_for_its_recipient_and_names_the_provider() {
    let site = Site::new().await;
    let mut two = held(email_to("first@example.org"));
    two.email.as_mut().unwrap().to.extend(email_to("second@example.org").email.unwrap().to);
    let (process, ids) = restored(&site, [email_to("ada@example.org"), email_to("gone@example.org"), two]).await;
    report(&site, &ids[0], Delivered, "ada@example.org").await;
    report(&site, &ids[1], Bounced, "gone@example.org").await;
    report(&site, &ids[2], Delivered, "first@example.org").await;

    let ended = process.wait_for_all(&ids[..2], Status::SuccessSent).await;
    assert_eq!([ended[0].result(), ended[1].result()], [EmailResult::Delivered, EmailResult::NotArrived]);
    assert_eq!(ended[0].recipients[0].provider, "relay");
    assert_eq!(command(&process, "postrider release --include-outcome-unknown").await.out, "1 released\n");
    process.wait_for(&ids[2], Status::SuccessSent).await;
    let copies = ["ada@example.org", "first@example.org", "second@example.org"].map(|address| site.copies(address));
    assert_eq!(copies, [0, 0, 1]);
    site.database("restored").await.tally_is_exact().await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_that_had_bounced_before_the_dump_is_neither_confirmed_nor_released() {
    let site = Site::new().await;
    let addresses = ["confirmed@example.org", "released@example.org"];
    let ids = site.queue(ORIGINAL, addresses.map(email_to)).await;
    let bounces = ids.iter().zip(addresses).map(|(id, address)| event(id.parse().unwrap(), "relay", Bounced, address));
    record(&site.database(ORIGINAL).await, bounces.collect()).await;
    site.restore(ORIGINAL, "restored").await;
    let process = site.serve("restored").await;

    let skipped = command(&process, &format!("postrider confirm {}", ids[0])).await;
    assert!(skipped.code != 0 && skipped.err.contains(&format!("{}: ", ids[0])), "{skipped:?}");
    assert!(skipped.err.contains("reported"), "{skipped:?}");
    assert_eq!(command(&process, "postrider release").await.out, "0 released\n");
    for status in process.wait_for_all(&ids, Status::SuccessSent).await {
        assert_eq!(status.result(), EmailResult::NotArrived);
    }
    assert_eq!(site.gateway.inbox().count(), 0);
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_old_sign_in_code_is_sent_only_by_a_retry_of_its_id() {
    let site = Site::new().await;
    let code = |address| SendEmailRequest { sensitive: true, ..email_to(address) };
    let mut ids = site.queue(ORIGINAL, [code("old@example.org"), held(code("hold@example.org"))]).await;
    ids.extend(site.queue(ORIGINAL, [code("invoice@example.org")]).await);
    // As for an email that only its client's setting has marked.
    site.execute(ORIGINAL, &format!("update sensitive_message set is_marked_itself = false where id = '{}'", ids[2]))
        .await;
    let three_weeks = "due_at = due_at - interval '21 days', give_up_at = give_up_at - interval '21 days'";
    site.execute(ORIGINAL, &format!("update pending set {three_weeks}")).await;
    let (process, fresh) = restored(&site, [code("fresh@example.org")]).await;

    let released = command(&process, "postrider release").await;
    assert!(released.out == "2 released\n" && released.err.contains("2 sensitive emails fail"), "{released:?}");
    process.wait_for_all(&[ids[2].clone(), fresh[0].clone()], Status::SuccessSent).await;
    assert_eq!(process.wait_for(&ids[0], Status::FailedRetriesExhausted).await.result(), EmailResult::Unknown);
    process.wait_for(&ids[1], Status::FailedOutcomeUnknown).await;
    for selection in ["--all".to_owned(), "--recipient old@example.org".to_owned(), ids[..2].join(" ")] {
        let retried = command(&process, &format!("postrider retry --include-outcome-unknown {selection}")).await;
        assert_eq!(retried.out, "0 will be retried\n", "{selection}");
    }
    assert_eq!(site.gateway.inbox().count(), 2);

    command(&process, &format!("postrider retry --include-outcome-unknown {}", ids[0])).await.expect_success();
    process.wait_for(&ids[0], Status::SuccessSent).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_emails_that_0_16_holds_stay_held_in_the_upgrade_and_gain_their_unknown_outcome() {
    let site = Site::new().await;
    let (dump, url) = (repository("tests/released/v21/data.sql"), site.server.url(ORIGINAL));
    site.run("psql", &["--no-psqlrc", "--set=ON_ERROR_STOP=1", "--file", dump.to_str().unwrap(), &url]).await;
    let hold = "update pending set due_before_restore = now() where obstacle = 'RESTORED';
        update pending set due_before_restore = now() + interval '1 day'
        where id = (select id from pending where obstacle = 'RESTORED' order by id desc limit 1)";
    site.execute(ORIGINAL, hold).await;

    site.database(ORIGINAL).await;
    assert_eq!(site.count(ORIGINAL, "pending where is_held(pending)").await, 2);
    assert_eq!(site.count(ORIGINAL, "pending where is_held(pending) and unknown_since is not null").await, 1);
    assert_eq!(site.count(ORIGINAL, "event where code = 'restored' and class = 'OUTCOME_UNKNOWN'").await, 1);
}
