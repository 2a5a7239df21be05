//! A provider at one of our limits: messages wait for it, or go to the next.

use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::{ProviderMode, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{WAIT_TIMEOUT, email_to, emails, history},
    setup::Setup,
};

use super::{gateway, passed_over, taken_by};

/// Gives the first provider one slot. No call counts as slow, since that would add a spare slot.
fn with_one_slot(setup: Setup) -> Setup {
    setup.set("providers.first.concurrency", 1).set("providers.first.breaker.slow_call", "1h")
}

#[tokio::test]
async fn messages_wait_for_a_provider_at_its_limit_or_go_to_the_next_as_configured() {
    let (first, second) = (gateway("first").await, gateway("second").await);
    for (when_busy, expected) in [("wait", "first"), ("next", "second")] {
        let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
        let setup = with_one_slot(setup).set("providers.first.when_busy", when_busy);
        let app = TestApp::start(&setup).await;
        first.set_fault(Fault::Delay(WAIT_TIMEOUT)).unwrap();
        let before = first.inbox().count();
        let slow = app.send(email_to(&format!("slow-{when_busy}@example.net"))).await;
        first.inbox().wait_until(|inbox| inbox.count() > before, WAIT_TIMEOUT).await.expect("it is taken");
        first.set_fault(Fault::None).unwrap();
        let behind = app.send(email_to(&format!("behind-{when_busy}@example.net"))).await;
        let settled = if when_busy == "wait" { Status::InProcess } else { Status::SuccessSent };
        app.wait_for(&behind, settled).await;
        assert_eq!(second.inbox().count(), u64::from(when_busy == "next"));

        // Cuts the slow response off, so that the message is sent again. The waiting one would leave a failing provider.
        app.set_provider_mode("second", ProviderMode::Off).await.unwrap();
        first.cut_connections();
        let behind = app.wait_for(&behind, Status::SuccessSent).await;
        assert_eq!(history(&behind), [format!("1 ATTEMPT {expected} ACCEPTED")]);
        let passed: &[&str] = if when_busy == "next" { &["first: concurrency limit"] } else { &[] };
        let skips = passed_over(&behind.events[0].skipped);
        assert_eq!(Vec::from_iter(skips.iter().filter(|skip| skip.starts_with("first"))), passed);
        assert_eq!(taken_by(&app.wait_for(&slow, Status::SuccessSent).await), "first");
        app.finish().await;
    }
}

fn codes(count: usize) -> Vec<SendEmailRequest> {
    emails("code", count).into_iter().map(|request| SendEmailRequest { sensitive: true, ..request }).collect()
}

#[tokio::test]
#[ignore = "slow"]
async fn codes_leave_a_rate_limit_for_the_backup_while_invoices_wait() {
    for (is_express, invoice_count) in [(true, 3), (false, 3), (false, 0)] {
        let (first, second) = (gateway("first").await, gateway("second").await);
        let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
        let setup = setup.set("providers.first.rate_per_second", 0.01).set("dispatch.express", is_express);
        let app = TestApp::start(&setup).await;
        let within_limit = app.send(SendEmailRequest { sensitive: true, ..email_to("ada@example.net") }).await;
        assert_eq!(taken_by(&app.wait_for(&within_limit, Status::SuccessSent).await), "first");

        let invoices = app.send_all(emails("invoice", invoice_count)).await;
        for code in app.wait_for_all(&app.send_all(codes(12)).await, Status::SuccessSent).await {
            assert_eq!(history(&code), ["1 ATTEMPT second ACCEPTED"]);
            assert_eq!(passed_over(&code.events[0].skipped), ["first: rate limit"]);
        }
        assert_eq!(second.inbox().count(), 12);

        app.set_provider_mode("first", ProviderMode::Off).await.unwrap();
        app.wait_for_all(&invoices, Status::SuccessSent).await;
        app.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_code_waits_for_a_rate_limit_if_the_backup_fails() {
    let (first, second) = (gateway("first").await, gateway("second").await);
    second.set_fault(Fault::Refuse).unwrap();
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
    let app = TestApp::start(&setup.set("providers.first.rate_per_second", 0.25)).await;
    for code in app.wait_for_all(&app.send_all(codes(2)).await, Status::SuccessSent).await {
        assert_eq!(history(&code).last().unwrap(), "1 ATTEMPT first ACCEPTED");
    }
    app.finish().await;
}

#[tokio::test]
async fn codes_also_leave_a_rate_limit_that_is_not_below_the_concurrency() {
    let (first, second) = (gateway("first").await, gateway("second").await);
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
    let setup = setup.set("providers.first.rate_per_second", 1.0).set("providers.first.concurrency", 1);
    let app = TestApp::start(&setup).await;
    app.wait_for_all(&app.send_all(codes(20)).await, Status::SuccessSent).await;
    assert_ne!(second.inbox().count(), 0);
    app.finish().await;
}
