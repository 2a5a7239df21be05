//! A receiver that claims for a while that good addresses do not exist.

use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_email::delivery::{Bounce, BounceReason, DeliveryEventKind};
use postrider_proto::v1::{SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::email_to,
    events::reports::{event, record},
    problems::{listed, not_listed},
    program::run,
    setup::Setup,
};

use crate::events::reports::command;

const CODE: &str = "GOOD_ADDRESSES_SUPPRESSED";

/// Sends an email to each of so many addresses at a domain, and reports the first `bounces` of them as unknown
/// addresses and the others as delivered.
async fn send(app: &TestApp, domain: &str, count: usize, bounces: usize) {
    let addresses: Vec<String> = (0..count).map(|number| format!("user{number}@{domain}")).collect();
    let email = |address: &String| SendEmailRequest { idempotency_key: String::new(), ..email_to(address) };
    let ids = app.send_all(addresses.iter().map(email).collect::<Vec<_>>()).await;
    app.wait_for_all(&ids, Status::SuccessSent).await;
    let mut events = Vec::new();
    for (index, id) in ids.iter().enumerate() {
        let mut incoming = event(id.parse().unwrap(), "relay", DeliveryEventKind::Delivered, "");
        if index < bounces {
            incoming.event.kind = DeliveryEventKind::Bounced;
            incoming.event.bounce = Some(Bounce { permanent: true, reason: BounceReason::NoSuchAddress });
        }
        events.push(incoming);
    }
    record(&app.database, events).await;
}

#[tokio::test]
async fn a_problem_names_the_domain_and_its_step_lifts_the_entries_of_the_outage() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let app = TestApp::start(&Setup::new().smtp("relay", relay.address())).await;
    send(&app, "never-delivered.example", 12, 12).await;
    send(&app, "mail.example", 12, 0).await;
    not_listed(&app, CODE).await;

    send(&app, "mail.example", 12, 12).await;
    let others = "insert into suppression (address, client, reason, provider, created_at)
        select address, '', reason::suppression_reason, 'relay', (select max(created_at) from suppression) - age::interval
        from (values ('old@mail.example', 'BOUNCE', '10 minutes'), ('angry@mail.example', 'COMPLAINT', '0'))
            as entry (address, reason, age)";
    app.database.execute(others).await;
    let problem = listed(&app, CODE, |_| true).await;
    assert_eq!(problem.summary, "mail.example has rejected 12 addresses as unknown");

    let step = problem.next_step.split('`').nth(1).unwrap().strip_prefix("postrider ").unwrap();
    assert_eq!(run(command(app.url(), step)).await.expect_success(), "entries removed: 12\n");
    assert_eq!(app.database.count("suppression").await, 14);
    not_listed(&app, CODE).await;
    app.finish().await;
}
