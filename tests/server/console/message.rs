//! The page of a message: its title, what became of it, its attachments, and suppressed recipients.

use postrider_config as config;
use postrider_email::delivery::{Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, IncomingEvent, ProviderName};
use postrider_proto::v1::{Attachment, Mailbox, Priority, ProviderMode, SendEmailRequest, Status};
use postrider_store::EventRecorder;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    postgres::Database,
    smtp_client::SmtpClient,
    visitor::{Answer, Visitor},
};
use reqwest::Method;
use time::OffsetDateTime;

use super::{KEY, System, hashes};

const ADA: &str = "ada@example.net";
const VIEWS: &str = "audit_log where action = 'VIEW_CONTENT'";

/// A second process, at which the keys `inspect` and `monitor` have these scopes.
async fn with_readers(system: &System) -> TestApp {
    let mut setup = system.setup.clone().unset("console.keys").set("process.roles", vec!["api"]);
    for scope in ["inspect", "monitor"] {
        setup = setup.set(&format!("clients.{scope}.keys"), hashes(scope));
        setup = setup.set(&format!("clients.{scope}.scopes"), vec![scope]);
    }
    TestApp::start_on(system.app.database.clone(), &setup).await
}

async fn bounce(system: &System, id: &str) {
    let event = DeliveryEvent {
        kind: DeliveryEventKind::Bounced,
        bounce: Some(Bounce { permanent: false, reason: BounceReason::MailboxFull }),
        cause: None,
        at: OffsetDateTime::now_utc(),
        recipient: None,
        provider: ProviderName::new("primary"),
        code: "552 5.2.2".into(),
        detail: "over <b>quota</b>".into(),
    };
    let message_id = Some(id.parse().unwrap());
    let incoming = IncomingEvent {
        event,
        deduplication_key: "1".into(),
        message_id,
        provider_message_id: None,
        is_about_other_address: false,
    };
    let recorder = EventRecorder::new(system.app.database.store.events.clone(), &config::Suppression::default());
    recorder.record(vec![incoming], &[]).await.unwrap();
}

#[tokio::test]
async fn a_message_is_titled_and_says_what_became_of_it_but_nothing_personal_to_a_monitor() {
    let system = System::start().await;
    let mut request =
        SendEmailRequest { priority: Priority::High.into(), idempotency_key: "order-7".into(), ..email_to(ADA) };
    request.email.as_mut().unwrap().subject = "Invoice <i>7".into();
    let id = system.sent(request).await;
    let (visitor, page) = (Visitor::signed_in(&system.app, KEY).await, format!("message?id={id}"));
    let update = Answer::to(visitor.request(Method::GET, &page).header("x-live-update", "1")).await;
    update.assert(200, "Sent A provider has accepted the email, and has not reported its delivery.");
    assert!(!update.body.contains("Invoice") && system.count(VIEWS).await == 0);

    bounce(&system, &id).await;
    let shown = visitor.get(&page).await;
    shown.assert(200, "Invoice &lt;i&gt;7 to ada@example.net");
    shown.assert(200, "Not arrived The mailbox is full (recipient ada@example.net). History");
    shown.assert(200, "552 5.2.2 over &lt;b&gt;quota&lt;/b&gt;");
    shown.assert(200, "Send again…");
    assert!(!shown.body.contains("<table"), "one recipient needs no table");
    shown.assert(200, "Priority High");
    shown.assert(200, "Idempotency key order-7");
    assert!(shown.body.contains(r#"href="address?address=ada%40example.net""#) && !shown.body.contains("Submitted by"));

    let beside = with_readers(&system).await;
    let shown = Visitor::signed_in(&beside, "monitor").await.get(&page).await;
    shown.assert(200, "Message Not arrived The mailbox is full. History");
    for hidden in ["Invoice", "example.net", "quota"] {
        assert!(!shown.body.contains(hidden), "{hidden}");
    }
    assert_eq!(system.count(VIEWS).await, 1);
    tokio::join!(system.app.finish(), beside.finish());
}

#[tokio::test]
async fn an_attachment_is_a_file_to_save_whatever_its_name_and_type() {
    let system = System::start_on(Database::new().await, |setup| setup.submission()).await;
    let mut request = email_to(ADA);
    let file = |name: &str, content: &'static str| Attachment {
        filename: name.into(),
        content: content.into(),
        ..Default::default()
    };
    request.email.as_mut().unwrap().attachments = vec![file("a.txt", "first"), file("März \"1\"; 5%.pdf", "%PDF-1.7")];
    let id = system.sent(request).await;
    let mime = "From: shop@example.com\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nHello\r\n--b\r\n\
                Content-Type: text/csv; name=rows.csv\r\nContent-Transfer-Encoding: base64\r\n\r\nYTti\r\n--b--\r\n";
    let mut client = SmtpClient::connect(system.app.submission_address()).await;
    let submitted = client.send("shop@example.com", &[ADA], mime).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for (id, index, content, names) in [
        (&id, 1, "%PDF-1.7", "\"M_rz _1__ 5_.pdf\"; filename*=UTF-8''M%C3%A4rz%20%5F1%5F%3B%205%25%2Epdf"),
        (&submitted, 0, "a;b", "\"rows.csv\"; filename*=UTF-8''rows%2Ecsv"),
    ] {
        let file = visitor.get(&format!("attachment?id={id}&index={index}")).await;
        assert_eq!((file.status, file.body.as_str()), (200, content));
        assert_eq!(file.header("content-disposition"), format!("attachment; filename={names}"));
        assert_eq!(file.header("content-type"), "application/octet-stream");
        assert_eq!(file.header("x-content-type-options"), "nosniff");
        assert!(file.header("content-security-policy").starts_with("sandbox; default-src 'none'"));
    }
    assert_eq!(system.count(VIEWS).await, 2);
    let page = visitor.get(&format!("message?id={submitted}")).await;
    page.assert(200, "Submitted by SMTP");
    page.assert(200, "(no subject) to ada@example.net");
    assert!(page.body.contains(&format!(r#"href="attachment?id={submitted}&amp;index=0""#)));

    visitor.get(&format!("attachment?id={id}&index=2")).await.assert(404, "no such attachment");
    visitor.get(&format!("attachment?id={id}&index=-1")).await.assert(400, "index: is not a number");
    let beside = with_readers(&system).await;
    let monitor = Visitor::signed_in(&beside, "monitor").await;
    monitor.get(&format!("attachment?id={id}&index=0")).await.assert(403, "scope inspect");
    drop(client);
    tokio::join!(system.app.finish(), beside.finish());
}

#[tokio::test]
async fn a_suppressed_address_is_pointed_out_and_can_be_removed_for_a_retry() {
    let system = System::start().await;
    let beside = with_readers(&system).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for client in ["", "shop", "news"] {
        visitor.post("add-suppression", &format!("address={ADA}&client={client}")).await;
    }
    let id = system.failed("shop", [email_to("Ada@example.net")]).await.remove(0);
    let (page, action) = (format!("message?id={id}"), format!("remove-and-retry?id={id}"));
    visitor.get(&page).await.assert(200, "Needs manual action: the address was suppressed.");
    for page in [&page, &format!("retry?id={id}")] {
        let shown = visitor.get(page).await;
        shown.assert(200, "A retry will fail again. ada@example.net is on the suppression list for all clients");
        assert!(shown.body.contains("suppressions?address=ada%40example.net") && shown.body.contains(&action));
    }

    let form = visitor.get(&action).await.hidden_fields();
    for scope in ["inspect", "monitor"] {
        let reader = Visitor::signed_in(&beside, scope).await;
        let shown = reader.get(&page).await;
        shown.assert(200, "the address was suppressed");
        assert!(!shown.body.contains(&action) && shown.body.contains("example.net") == (scope == "inspect"));
        reader.post("remove-and-retry", &form).await.assert(403, "scope operate");
    }
    visitor.post("remove-and-retry", &format!("id={id}&count=1")).await.assert(409, "Nothing was changed");
    assert_eq!(system.count("suppression").await, 3);

    assert_eq!(visitor.post("remove-and-retry", &form).await.header("location"), page);
    system.reach(std::slice::from_ref(&id), Status::SuccessSent).await;
    assert_eq!((system.count("suppression").await, system.count("suppression where client = 'news'").await), (1, 1));
    visitor.post("remove-and-retry", &form).await.assert(400, "Nothing was changed");
    assert_eq!(system.count("audit_log where action in ('REMOVE_SUPPRESSION', 'RETRY_MESSAGES')").await, 3);
    tokio::join!(system.app.finish(), beside.finish());
}

#[tokio::test]
async fn the_warning_before_a_retry_follows_the_list_as_it_is() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let mut two = SendEmailRequest { idempotency_key: "two".into(), ..email_to(ADA) };
    two.email.as_mut().unwrap().cc = vec![Mailbox { address: "bob@example.net".into(), name: String::new() }];
    let notice = SendEmailRequest { ignore_suppression: true, idempotency_key: "notice".into(), ..email_to(ADA) };
    let ids = system.failed("shop", [email_to(ADA), two, notice]).await;
    let retry = async |index: usize| visitor.get(&format!("retry?id={}", ids[index])).await;
    visitor.post("add-suppression", &format!("address={ADA}")).await;
    retry(0).await.assert(200, "A retry will fail again.");
    retry(1).await.assert(200, "A retry leaves out suppressed recipients.");
    visitor.get(&format!("message?id={}", ids[1])).await.assert(200, "Recipients Address Result Provider");
    assert!(!retry(2).await.text().contains("suppression list"));

    system.app.retry(&ids[0]).await;
    system.reach(&ids[..1], Status::FailedNotRetryable).await;
    visitor.post("remove-suppression", &format!("address={ADA}")).await;
    visitor
        .get(&format!("message?id={}", ids[0]))
        .await
        .assert(200, "No recipient is on the suppression list any more");
    assert!(!retry(0).await.text().contains("suppression list"));
    system.app.finish().await;
}

#[tokio::test]
async fn no_removal_and_retry_is_offered_for_an_email_that_may_have_arrived() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let id = system.failed("shop", [email_to(ADA)]).await.remove(0);
    let server_error = "update event set class = 'UNAVAILABLE', scope = 'PROVIDER', code = '500', verdicts = null;
        update pending set last_class = 'UNAVAILABLE', last_code = '500', open_recipients = null";
    system.app.database.execute(server_error).await;
    visitor.post("add-suppression", &format!("address={ADA}")).await;
    let page = visitor.get(&format!("retry?id={id}&include_unknown=1")).await;
    page.assert(200, "A retry will fail again.");
    assert!(!page.body.contains("remove-and-retry"), "{}", page.text());
    system.app.finish().await;
}

#[tokio::test]
async fn an_email_that_waits_for_its_providers_after_a_lost_reply_may_have_been_sent() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    system.app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    system.primary.set_fault("drop-after-dot".parse().unwrap()).unwrap();
    let id = system.app.send(email_to(ADA)).await;
    system.app.wait_for(&id, Status::RequiredResend).await;
    system.app.set_provider_mode("primary", ProviderMode::Off).await.unwrap();
    until("the page says what it waits for", || async {
        let text = visitor.get(&format!("message?id={id}")).await.text();
        assert!(!text.contains("has yet to be sent"), "{text}");
        text.contains("The email may have been sent already")
    })
    .await;
    system.app.finish().await;
}
