//! The report of bounces and complaints, with two providers that report on their emails.

use std::sync::Arc;

use postrider_devtools::sandbox::{
    Inbox,
    events::random_secret,
    http::{HttpOptions, HttpServer},
};
use postrider_email::delivery::{
    Bounce, BounceReason,
    DeliveryEventKind::{Bounced, Complained, Delivered, Unsubscribed},
    EventCause,
};
use postrider_proto::v1::{
    AddSuppressionRequest, Mailbox, SendEmailRequest, Status, operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    events::reports::{event, record},
    postgres::Database,
    setup::Setup,
    visitor::Visitor,
};
use serde_json::json;

use super::{check_links, columns, command, figures, listed};
use crate::console::{KEY, hashes};

struct Shop {
    app: TestApp,
    inbox: Inbox,
    _providers: Vec<HttpServer>,
}

impl Shop {
    async fn start() -> Self {
        let inbox = Inbox::default();
        let mut providers = Vec::new();
        let mut setup = Setup::new()
            .set("events.listen", "127.0.0.1:0")
            .set("web.listen", "127.0.0.1:0")
            .set("console.keys", hashes(KEY));
        for name in ["primary", "backup"] {
            let options = HttpOptions { name: name.into(), inbox: inbox.clone(), token: None };
            let provider = HttpServer::start(options).await.unwrap();
            let secret = random_secret();
            setup = setup.http(name, &provider.url()).set(&format!("providers.{name}.events.secret"), secret.as_str());
            providers.push(provider);
        }
        Self { app: TestApp::start_on(Arc::new(Database::new().await), &setup).await, inbox, _providers: providers }
    }

    /// Sends an email with the tag `ticket`, and returns its ID when it has that status.
    async fn send(&self, mut request: SendEmailRequest, status: Status) -> String {
        request.email.as_mut().unwrap().tags = vec!["ticket".into()];
        let id = self.app.send(request).await;
        self.app.wait_for(&id, status).await;
        id
    }

    fn taken_by(&self, provider: &str) -> usize {
        self.inbox.all().iter().filter(|mail| &*mail.provider == provider).count()
    }
}

#[tokio::test]
async fn a_bounce_stands_with_the_provider_that_had_it_and_lowers_its_rate() {
    let shop = Shop::start().await;
    let (app, database) = (&shop.app, &shop.app.database);
    let addresses = ["ada", "bob", "carol", "dan"].map(|name| format!("{name}@example.net"));
    let mut reports = Vec::new();
    for address in &addresses {
        let id = shop.send(email_to(address), Status::SuccessSent).await.parse().unwrap();
        let mut blocked = event(id, "primary", Bounced, address);
        blocked.event.bounce = Some(Bounce { permanent: false, reason: BounceReason::Blocked });
        blocked.event.cause = Some(EventCause::Ip);
        reports.push(if reports.is_empty() { event(id, "primary", Delivered, address) } else { blocked });
    }
    record(database, reports).await;
    command(app, "resend --delivery blocked").await.expect_success();
    until("the copies are sent", || async { database.count("outbox where status = 'SUCCESS_SENT'").await == 7 }).await;
    let mut deliveries = Vec::new();
    for address in &addresses[1..] {
        let copy = format!("select max(id::text) from message where recipients = array['{address}']");
        deliveries.push(event(database.scalar::<String>(&copy).await.parse().unwrap(), "backup", Delivered, address));
    }
    record(database, deliveries).await;

    let [primary, backup] = ["primary", "backup"].map(|provider| shop.taken_by(provider));
    assert_eq!([primary, backup], [4, 3]);
    let names = ["groups", "emails", "delivered", "messages", "bounced", "delivery_rate", "bounce_rate"];
    let expected = json!([[["backup"], 3, 3, backup, 0, 1.0, 0.0], [["primary"], 1, 1, primary, 3, 0.25, 0.75]]);
    assert_eq!(columns(&figures(app, "--by provider").await, &names), expected);
    let by_tag = figures(app, "--by tag").await;
    assert_eq!(columns(&by_tag, &names[..5]), json!([[["ticket"], 4, 4, 7, 3]]));
    assert!((by_tag["rows"][0]["bounce_rate"].as_f64().unwrap() - 3.0 / 7.0).abs() < 1e-9, "{by_tag}");

    let visitor = Visitor::signed_in(app, KEY).await;
    let page = visitor.get("report?by=provider").await;
    page.assert(200, "primary 4 backup 3");
    let queries = check_links(&visitor, &page).await;
    assert!(queries.iter().any(|query| query.contains("carried_by=primary")), "{queries:?}");
    shop.app.finish().await;
}

#[tokio::test]
async fn a_complaint_counts_whatever_came_later() {
    let shop = Shop::start().await;
    let [ada, bob, carol, dan, archive] =
        ["ada", "bob", "carol", "dan", "archive"].map(|it| format!("{it}@example.net"));
    let mut with_cc = email_to(&carol);
    with_cc.email.as_mut().unwrap().cc.push(Mailbox { address: archive.clone(), name: String::new() });
    let mut ids = Vec::new();
    for request in [email_to(&ada), email_to(&bob), with_cc, email_to(&dan)] {
        ids.push(shop.send(request, Status::SuccessSent).await);
    }
    for (index, kind, address) in [
        (0, Complained, &ada),
        (1, Complained, &bob),
        (2, Complained, &carol),
        (1, Unsubscribed, &bob),
        (2, Bounced, &archive),
    ] {
        record(&shop.app.database, vec![event(ids[index].parse().unwrap(), "primary", kind, address)]).await;
    }

    let names = ["messages", "complained", "complaint_rate", "bounced", "bounce_rate"];
    let expected = json!([[shop.taken_by("primary"), 3, 0.75, 1, 0.25]]);
    assert_eq!(columns(&figures(&shop.app, "--by tag").await, &names), expected);
    assert_eq!(listed(&shop.app, "--delivery complained").await, 3);
    shop.app.finish().await;
}

#[tokio::test]
async fn an_email_to_a_suppressed_address_is_neither_late_nor_in_time() {
    let shop = Shop::start().await;
    let request = AddSuppressionRequest { address: "gone@example.net".into(), ..Default::default() };
    OperatorServiceClient::new(shop.app.channel()).add_suppression(request).await.unwrap();
    shop.send(email_to("gone@example.net"), Status::FailedNotRetryable).await;

    let names = ["not_arrived", "messages", "late", "share_in_time"];
    let expected = json!([[1, shop.taken_by("primary"), 0, null]]);
    assert_eq!(columns(&figures(&shop.app, "--by tag --within 0").await, &names), expected);
    assert_eq!(listed(&shop.app, "--late 0").await, 0);
    shop.app.finish().await;
}
