//! `ResendMessages`, `postrider resend` with filters, and the rule that a recipient with a copy gets no other.

use futures_util::future::join_all;
use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{
    DeliveryFilter, ListMessagesRequest, Mailbox, MessageFilter, Priority, ProviderMode, ResendMessageRequest,
    ResendMessagesRequest, ResendMessagesResponse, SendEmailRequest, SetLaneModeRequest, Status,
};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, until},
    setup::Setup,
    slow_provider::{Protocol, SlowProvider},
    smtp_client::SmtpClient,
};
use serde_json::Value;

use super::{
    ADA, BOB, HIDDEN, OTHER, System, again, api::in_an_hour, assert_refused, cli::run_as, described, headers, operator,
    resend, to_three, with_key,
};

const HAS_A_COPY: &str = "RESEND_REFUSED: a recipient has a copy already";

/// A system whose chain has a backup behind the relay. No provider is demoted.
async fn start(change: impl FnOnce(Setup) -> Setup) -> (System, SmtpServer) {
    let backup = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let with_backup = |setup: Setup| change(setup.smtp("backup", backup.address()).set("events.slow_after", "0s"));
    (System::start_with(with_backup).await, backup)
}

fn with_bounce_emails(setup: Setup) -> Setup {
    setup.set("providers.relay.events.secret", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
}

/// Lets the relay report deliveries.
fn with_events(setup: Setup) -> Setup {
    let mapping = concat!(env!("CARGO_MANIFEST_DIR"), "/deploy/gateway/smtp2go.jq");
    with_bounce_emails(setup).set("providers.relay.mapping_file", mapping)
}

/// Records an event for each recipient of the messages so far that meets a condition on `id` and `address`. A bounce has
/// the cause `IP`.
pub(super) async fn report(system: &System, kind: &str, condition: &str) {
    let bounce = if kind == "BOUNCED" { "'BLOCKED', true, 'IP'" } else { "null, null, null" };
    let sql = format!(
        "insert into delivery_event (
            message_id, fingerprint, occurred_at, kind, bounce_reason, permanent, cause, recipient_index, client,
            recipient, provider, code, detail
        )
        select id, place, now(), '{kind}', {bounce}, place - 1, client, address, 'relay', '', ''
        from message, unnest(recipients) with ordinality as listed (address, place)
        where {condition}"
    );
    system.app.database.execute(&sql).await;
}

fn matching(delivery: DeliveryFilter, domain: &str) -> ResendMessagesRequest {
    let filter = MessageFilter { delivery: delivery.into(), recipient_domain: domain.into(), ..Default::default() };
    ResendMessagesRequest { filter: Some(filter), ..Default::default() }
}

fn of_the_client() -> ResendMessagesRequest {
    let filter = MessageFilter { client: "default".into(), ..Default::default() };
    ResendMessagesRequest { filter: Some(filter), ..Default::default() }
}

async fn resend_page(app: &TestApp, request: ResendMessagesRequest) -> Result<ResendMessagesResponse, String> {
    let answer = operator(app).resend_messages(with_key(request, "operate")).await;
    answer.map(tonic::Response::into_inner).map_err(described)
}

/// The sums of all pages: sent, already sent, delivered, expired, sensitive, other.
async fn resend_all(app: &TestApp, mut request: ResendMessagesRequest) -> [u64; 6] {
    let mut sums = [0; 6];
    loop {
        let page = resend_page(app, request.clone()).await.unwrap();
        let counts = [page.count, page.already_sent, page.delivered, page.expired, page.sensitive, page.other_skipped];
        sums.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
        if page.next_page_token.is_empty() {
            return sums;
        }
        request.page_token = page.next_page_token;
    }
}

/// Waits until nothing is left to send, and returns the recipients of all emails that the server has, sorted.
pub(super) async fn arrived(system: &System, server: &SmtpServer) -> Vec<String> {
    until("all are sent", || async { system.count("pending where failed_at is null").await == 0 }).await;
    let mut recipients: Vec<String> = server.inbox().all().iter().flat_map(|mail| mail.recipients.clone()).collect();
    recipients.sort();
    recipients
}

fn with_cc(mut request: SendEmailRequest, address: &str) -> SendEmailRequest {
    request.email.as_mut().unwrap().cc.push(Mailbox { address: address.into(), name: String::new() });
    request
}

#[tokio::test]
async fn each_recipient_that_was_hit_gets_one_copy_through_another_provider() {
    let (system, backup) = start(|setup| setup).await;
    let (app, first) = (&system.app, system.sent(with_cc(to_three(), OTHER)).await);
    report(&system, "DELIVERED", &format!("address = '{ADA}'")).await;
    report(&system, "BOUNCED", &format!("address <> '{ADA}'")).await;

    let at_one_domain = matching(DeliveryFilter::Blocked, "example.org");
    let planned = resend_page(app, ResendMessagesRequest { dry_run: true, ..at_one_domain.clone() }).await.unwrap();
    assert_eq!((planned.count, planned.warnings.len(), system.count("message").await), (1, 0, 1));
    assert_eq!(resend_all(app, at_one_domain.clone()).await, [1, 0, 0, 0, 0, 0]);
    assert_eq!(arrived(&system, &backup).await, [BOB, HIDDEN]);
    let mime = String::from_utf8(backup.inbox().all()[0].content.bytes().unwrap().to_vec()).unwrap();
    assert!(headers(&mime, "To")[0].contains(BOB) && !mime.contains(HIDDEN), "{mime}");

    assert_eq!(resend_all(app, at_one_domain).await, [0, 1, 0, 0, 0, 0]);
    assert_eq!(resend_all(app, matching(DeliveryFilter::Bounced, "")).await, [1, 0, 0, 0, 0, 0]);
    // This filter also matches the two copies, which are not counted, and the recipient that has the email.
    assert_eq!(resend_all(app, of_the_client()).await, [0, 1, 0, 0, 0, 0]);
    for (to, dry_run) in [("", true), ("", false), (BOB, false), (OTHER, false)] {
        let request = ResendMessageRequest { dry_run, in_place_of: String::new(), ..again(&first, to) };
        assert_refused(resend(app, "", request).await, HAS_A_COPY);
    }
    assert_eq!(arrived(&system, &backup).await, [BOB, HIDDEN, OTHER]);
    assert_eq!((system.relay.inbox().count(), app.status(&first).await.copies.len()), (1, 2));
    let entries = "audit_log where action = 'RESEND_MESSAGES' and result = '1 sent again'";
    assert_eq!(system.count(entries).await, 2);

    // An operator can still send it to an address without a copy, or send the copy again.
    let copy = app.status(&first).await.copies.remove(0);
    system.received(&resend(app, "", again(&first, ADA)).await.unwrap().message_id).await;
    // A copy of a copy avoids the same provider, unless the request names one.
    let inheriting = resend(app, "", again(&copy, "")).await.unwrap().message_id;
    app.wait_for(&inheriting, Status::SuccessSent).await;
    assert!(backup.inbox().all().iter().any(|mail| mail.id() == inheriting.as_str()));
    let through_relay = ResendMessageRequest { not_through: "backup".into(), ..again(&inheriting, "") };
    let extra = ResendMessageRequest { extra: true, ..again(&first, "new@example.com") };
    for request in [through_relay, extra] {
        system.received(&resend(app, "", request).await.unwrap().message_id).await;
    }
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_new_email_is_sent_while_copies_wait_for_a_backup_that_does_not_answer() {
    let backup = SlowProvider::start(Protocol::Http).await;
    let url = format!("http://{}/backup", backup.address);
    let with_backup =
        |setup: Setup| setup.http("backup", &url).set("events.slow_after", "0s").set("dispatch.concurrency", 16);
    let system = System::start_with(with_backup).await;
    let ids = system.app.send_all(emails("hit", 200)).await;
    system.app.wait_for_all(&ids, Status::SuccessSent).await;

    backup.hold_answers();
    assert_eq!(resend_all(&system.app, of_the_client()).await, [200, 0, 0, 0, 0, 0]);
    until("the copies have their send slots", || async { backup.arrivals().len() >= 12 }).await;
    let id = system.app.send(email_to(ADA)).await;
    assert_eq!(system.received(&id).await.0, [ADA]);
    assert_eq!(backup.arrivals().len(), 12, "three quarters of the send slots");

    backup.release_answers();
    until("all are sent", || async { system.count("pending").await == 0 }).await;
    assert_eq!((system.relay.inbox().count(), backup.arrivals().len()), (201, 200));
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn resends_of_every_kind_at_two_processes_send_each_recipient_one_copy() {
    let (system, backup) =
        start(|setup| setup.set("policy.resend_blocked", true).set("retention.interval", "200ms")).await;
    let other = system.with_clients(|setup| setup).await;
    until("the job has run", || async { system.count("resend_cursor").await == 1 }).await;
    let (mut requests, mut expected) = (Vec::new(), Vec::new());
    for number in 0..24 {
        let (to, cc) = (format!("{number}@example.net"), format!("{number}@example.org"));
        requests.push(with_cc(email_to(&to), &cc));
        expected.extend([to, cc]);
    }
    expected.sort();
    let ids = system.app.send_all(requests).await;
    system.app.wait_for_all(&ids, Status::SuccessSent).await;
    let through_backup = |id: &str| ResendMessageRequest { not_through: "relay".into(), ..again(id, "") };
    let has_seen_all = "resend_cursor where position = (select max(position) from delivery_event)";
    let wait_for_the_job = async || {
        until("the job has dealt with every bounce", || async {
            system.count(has_seen_all).await == 1
                && system.count("blocked_recipient where copied_at is null").await == 0
        })
        .await;
    };

    // One has its copy from the job, and one from a single resend, before anything else tries.
    resend(&system.app, "", through_backup(&ids[1])).await.unwrap();
    report(&system, "BOUNCED", &format!("id in ('{}', '{}')", ids[0], ids[1])).await;
    wait_for_the_job().await;
    assert_refused(resend(&system.app, "", through_backup(&ids[0])).await, HAS_A_COPY);
    assert_eq!(resend_all(&other, matching(DeliveryFilter::Blocked, "")).await, [0, 2, 0, 0, 0, 0]);

    report(&system, "BOUNCED", &format!("id in ('{}')", ids[2..].join("', '"))).await;
    let apps = || [&system.app, &other].into_iter().cycle();
    let domains = ["example.net", "example.org", "", ""].into_iter().zip(apps());
    let bulk = join_all(domains.map(|(domain, app)| resend_all(app, matching(DeliveryFilter::Blocked, domain))));
    let single = join_all(ids[2..12].iter().zip(apps()).map(|(id, app)| resend(app, "operate", through_backup(id))));
    let (_, single, ()) = tokio::join!(bulk, single, wait_for_the_job());
    for refusal in single.into_iter().filter_map(Result::err) {
        assert!(refusal.starts_with(HAS_A_COPY) || refusal.contains("another copy was made meanwhile"), "{refusal}");
    }
    assert_eq!(arrived(&system, &backup).await, expected);
    assert_eq!(system.relay.inbox().count(), 24);
    tokio::join!(system.app.finish(), other.finish());
}

#[tokio::test]
async fn emails_that_must_not_be_sent_again_are_skipped_and_counted() {
    let (system, backup) = start(|setup| setup).await;
    let (app, database) = (&system.app, &system.app.database);
    let to = |name: &str| email_to(&format!("{name}@example.org"));
    system.failed(to("failed")).await;
    system.sent(SendEmailRequest { sensitive: true, ..to("sensitive") }).await;
    let expired = system.sent(SendEmailRequest { expire_at: in_an_hour(), ..to("expired") }).await;
    // A later value of the field `expire_at_us` replaces the first.
    database
        .execute(&format!("update message set content = content || '\\xb80101'::bytea where id = '{expired}'"))
        .await;
    system.sent(to("suppressed")).await;
    system.suppress("suppressed@example.org", "").await;
    system.sent(to("delivered")).await;
    report(&system, "DELIVERED", "address = 'delivered@example.org'").await;
    let (corrected, by_older_version) = (system.sent(to("misspelled")).await, system.sent(to("older")).await);
    let correction = ResendMessageRequest { in_place_of: "misspelled@example.org".into(), ..again(&corrected, OTHER) };
    system.received(&resend(app, "", correction).await.unwrap().message_id).await;
    system.received(&resend(app, "", again(&by_older_version, "")).await.unwrap().message_id).await;
    database.execute(&format!("update copy_link set recipients = null where first_id = '{by_older_version}'")).await;
    // An older version has written a link, and has then failed to store the copy.
    let silent = system.sent(to("silent")).await;
    database.execute(&format!("insert into copy_link values ('default', 'copy:lost', '{silent}')")).await;

    let planned = resend_page(app, ResendMessagesRequest { dry_run: true, ..of_the_client() }).await.unwrap();
    for words in ["may still deliver", "suppression list", "retry it", "copies are left out"] {
        assert!(planned.warnings.concat().contains(words), "{planned:?}");
    }
    assert_eq!(resend_all(app, of_the_client()).await, [1, 2, 1, 1, 1, 2]);
    assert_eq!(arrived(&system, &backup).await, ["silent@example.org"]);

    // The last report counts. `report` gives all events of a recipient the same fingerprint.
    database.execute("update delivery_event set fingerprint = 0").await;
    report(&system, "BOUNCED", "address = 'delivered@example.org'").await;
    app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    let blocked = ResendMessagesRequest { dry_run: true, ..matching(DeliveryFilter::Blocked, "") };
    for (not_through, words) in [("backup", "the provider that had the email"), ("", "off or draining")] {
        let request = ResendMessagesRequest { not_through: not_through.into(), ..blocked.clone() };
        let planned = resend_page(app, request).await.unwrap();
        assert_eq!((planned.count, planned.warnings.len()), (1, 1), "{planned:?}");
        assert!(planned.warnings[0].contains(words), "{planned:?}");
    }
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn copies_wait_in_the_bulk_lane_keep_their_expiry_and_can_be_sent_in_parts() {
    let (system, backup) = start(|setup| setup).await;
    let (app, expire_at) = (&system.app, in_an_hour());
    let requests = emails("hit", 110).into_iter().map(|request| SendEmailRequest { expire_at, ..request }).collect();
    assert!(app.send_batch(requests).await.iter().all(Result::is_ok));
    let hit = arrived(&system, &system.relay).await;
    report(&system, "DELAYED", "true").await;
    let (chain, client) = ("default".to_owned(), "default".to_owned());
    let lane = SetLaneModeRequest { chain, priority: Priority::Bulk.into(), client, paused: true };
    app.set_lane_mode(lane.clone()).await.unwrap();

    let request = ResendMessagesRequest { not_through: "relay".into(), ..matching(DeliveryFilter::Delayed, "") };
    let part = resend_page(app, ResendMessagesRequest { max_count: 3, ..request.clone() }).await.unwrap();
    assert_eq!(part.count, 3);
    let continued = ResendMessagesRequest { max_count: 2, page_token: part.next_page_token, ..request.clone() };
    let part = resend_page(app, continued).await.unwrap();
    assert_eq!((part.count, part.already_sent), (2, 0));
    assert_eq!(resend_all(app, request.clone()).await, [105, 5, 0, 0, 0, 0]);

    // A copy that an operator has canceled does not count, unless it was itself sent again.
    let two = "select array(select id::text from pending order by id limit 2)";
    let canceled: Vec<String> = app.database.scalar(two).await;
    for id in &canceled {
        run_as(app, "operate", &format!("cancel {id}")).await.expect_success();
    }
    let through_backup = ResendMessageRequest { not_through: "relay".into(), ..again(&canceled[0], "") };
    resend(app, "", through_backup).await.unwrap();
    let list = ListMessagesRequest { filter: request.filter.clone(), page_size: 200, ..Default::default() };
    let listed = operator(app).list_messages(with_key(list, "operate")).await.unwrap().into_inner().messages;
    let without_copy = listed.into_iter().filter(|message| !message.has_copy).map(|message| message.message_id);
    assert_eq!(without_copy.collect::<Vec<_>>(), [app.status(&canceled[1]).await.copy_of]);
    assert_eq!(resend_all(app, request.clone()).await, [1, 109, 0, 0, 0, 0]);
    assert_eq!(resend_all(app, request).await, [0, 110, 0, 0, 0, 0]);

    let with_expiry = format!("pending where expire_at = to_timestamp({})", expire_at.unwrap().seconds);
    system.received(&app.send(email_to(ADA)).await).await;
    assert_eq!((system.count(&with_expiry).await, backup.inbox().count()), (109, 0));
    app.set_lane_mode(SetLaneModeRequest { paused: false, ..lane }).await.unwrap();
    assert_eq!(arrived(&system, &backup).await, hit);
    system.app.finish().await;
}

#[tokio::test]
async fn a_chain_of_one_provider_sends_the_copy_itself_unless_that_is_forbidden() {
    let system = System::start_with(with_events).await;
    let app = &system.app;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    let data = format!("From: billing@shop.example\r\nTo: {ADA}, {OTHER}\r\nSubject: Invoice\r\n\r\nEnclosed.\r\n");
    let first = client.send("bounces@shop.example", &[ADA, OTHER], data).await;
    drop(client);
    system.received(&first).await;

    let request = matching(DeliveryFilter::None, "example.net");
    let avoiding = |name: &str| ResendMessagesRequest { not_through: name.into(), ..request.clone() };
    let invalid = "INVALID_REQUEST: the request is invalid:";
    assert_refused(resend_page(app, avoiding("rellay")).await, &format!("{invalid} not_through"));
    assert_refused(resend_page(app, ResendMessagesRequest::default()).await, &format!("{invalid} filter"));
    let skipped = resend_page(app, avoiding("relay")).await.unwrap();
    assert!(skipped.other_skipped == 1 && skipped.warnings[0].contains("the only provider"), "{skipped:?}");
    let single = ResendMessageRequest { not_through: "relay".into(), ..again(&first, "") };
    assert_refused(resend(app, "", single).await, "RESEND_REFUSED: the present settings");
    let printed = run_as(app, "operate", "resend --delivery none --not-through relay").await;
    assert!(printed.err.contains("the only provider of chain default"), "{printed:?}");
    let planned = run_as(app, "operate", "resend --delivery none --dry-run").await;
    assert!(planned.err.contains("the provider that had the email"), "{planned:?}");
    assert_eq!(system.count("message").await, 1);

    assert_eq!(resend_all(app, request).await, [1, 0, 0, 0, 0, 0]);
    let (recipients, mime) = system.received(&app.status(&first).await.copies[0]).await;
    assert_eq!(recipients, [OTHER]);
    assert_eq!(headers(&mime, "To"), [format!("{ADA}, {OTHER}")]);
    system.app.finish().await;
}

#[tokio::test]
async fn the_command_counts_sends_and_continues_after_the_quota_was_used_up() {
    let (system, backup) = start(with_events).await;
    let ids = system.app.send_all([ADA, BOB, OTHER].map(email_to)).await;
    system.app.wait_for_all(&ids, Status::SuccessSent).await;
    let app = system.with_clients(|setup| setup.set("clients.default.messages_per_day", 1)).await;
    let line = "resend --provider relay --delivery none --since 3h --not-through relay";
    for wrong in ["resend".to_owned(), format!("{line} {}", ids[0]), format!("{line} --to {ADA}")] {
        assert_eq!(run_as(&app, "operate", &wrong).await.code, 2, "{wrong}");
    }
    let refused = run_as(&app, "support", line).await;
    assert!(refused.code == 5 && refused.err.contains("scope operate"), "{refused:?}");

    let planned = run_as(&app, "operate", &format!("{line} --dry-run")).await;
    assert!(planned.out.starts_with("3 would be sent again\n") && planned.out.lines().count() == 4, "{planned:?}");
    assert!(planned.err.contains("may still deliver"), "{planned:?}");
    let started = run_as(&app, "operate", line).await;
    assert_eq!(started.out, "1 will be sent again\n2 skipped: other reasons\n", "{started:?}");
    assert!(started.err.contains("has used up its quota"), "{started:?}");
    let continued = run_as(&system.app, "operate", &format!("{line} --output=json")).await;
    let counts: Value = serde_json::from_str(&continued.out).unwrap();
    assert_eq!((counts["count"].as_u64(), counts["already_sent"].as_u64()), (Some(2), Some(1)));

    let single = system.sent(email_to(HIDDEN)).await;
    assert_eq!(run_as(&system.app, "operate", &format!("resend {single} --not-through relay")).await.code, 0);
    assert_eq!(arrived(&system, &backup).await, [ADA, BOB, HIDDEN, OTHER]);
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
async fn emails_without_an_event_get_no_copy_if_their_provider_reports_no_deliveries() {
    let without_events: fn(Setup) -> Setup = |setup| setup;
    for change in [without_events, with_bounce_emails] {
        let (system, backup) = start(change).await;
        system.sent(email_to(ADA)).await;
        for line in ["resend --delivery none --dry-run", "resend --delivery none", "resend --result sent"] {
            let printed = run_as(&system.app, "operate", line).await;
            assert!(printed.out.starts_with("0 ") && printed.out.contains("1 skipped"), "{printed:?}");
            assert!(printed.err.contains("no events of deliveries are set up for provider relay"), "{printed:?}");
        }
        assert_eq!((system.count("message").await, backup.inbox().count()), (1, 0));
        system.app.finish().await;
    }
}
