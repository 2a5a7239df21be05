//! Each answer of a provider has an outcome class, which the outbox shows. What each class means for the
//! message is checked with a gateway. The relay's other replies are in the tables of `smtp/classify.rs`.

use std::sync::Arc;

use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, history},
    postgres::Database,
    setup::Setup,
};

use super::{gateway, relay};

/// For each class, the fault of a provider that causes it, and the code in the row afterwards.
type Faults = &'static [(&'static str, &'static str, &'static str)];

const GATEWAY: Faults = &[
    ("ACCEPTED", "none", "200"),
    ("RECIPIENT_REJECTED", "reject:*", "550 5.1.1"),
    ("MESSAGE_REJECTED", "status:400", "400 SANDBOX_FAULT"),
    ("UNFIT_HERE", "status:413", "413 SANDBOX_FAULT"),
    ("DEFERRED", "defer:*", "451 4.7.1"),
    ("UNAVAILABLE", "status:503", "503 SANDBOX_FAULT"),
    ("THROTTLED", "status:429", "429 SANDBOX_FAULT"),
    ("QUOTA_USED_UP", "status:402", "402 SANDBOX_FAULT"),
    ("MISCONFIGURED", "status:401", "401 SANDBOX_FAULT"),
    ("OUTCOME_UNKNOWN", "status:502", "502 SANDBOX_FAULT"),
];

const RELAY: Faults = &[
    ("ACCEPTED", "none", "250 2.0.0"),
    ("MESSAGE_REJECTED", "status:dot:554 5.6.0 not wanted", "554 5.6.0"),
    ("OUTCOME_UNKNOWN", "drop-after-dot", "eof"),
];

/// The status of a message after an attempt of that class, and the rounds that it used.
fn meaning(class: &str) -> (Status, u32) {
    match class {
        "ACCEPTED" => (Status::SuccessSent, 1),
        "RECIPIENT_REJECTED" | "MESSAGE_REJECTED" | "UNFIT_HERE" => (Status::FailedNotRetryable, 1),
        "THROTTLED" | "QUOTA_USED_UP" | "MISCONFIGURED" => (Status::RequiredResend, 0),
        _ => (Status::RequiredResend, 1),
    }
}

/// Sends a message, and checks what the outbox shows after its first attempt.
async fn show(setup: &Setup, class: &str, code: &str) {
    // Each case has its own service and database, since provider health is shared.
    let database = Arc::new(Database::new().await);
    let app = TestApp::start_on(database.clone(), setup).await;
    database.postpone_retries().await;
    let id = app.send(email_to(&format!("{class}@example.net"))).await;
    let status = app.wait(&id, |status| !status.events.is_empty() && status.status() != Status::InProcess).await;
    let mut attempts = history(&status);
    // A throttle without a time is followed by paced attempts in the same round.
    attempts.dedup_by(|next, earlier| class == "THROTTLED" && next == earlier);
    assert_eq!(attempts, [format!("1 ATTEMPT provider {class}")]);
    assert_eq!((status.status(), status.rounds), meaning(class), "{class}");
    let row: (String, String, String) =
        sqlx::query_as("select last_provider, last_outcome::text, last_code from outbox where id = $1::uuid")
            .bind(&id)
            .fetch_one(&database.sql)
            .await
            .unwrap();
    assert_eq!(row, ("provider".into(), class.into(), code.into()));
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn every_answer_of_a_gateway_is_classified_and_shown() {
    let sink = gateway("gateway").await;
    let setup = Setup::new().http("provider", &sink.url());
    for &(class, fault, code) in GATEWAY {
        sink.switch().switch_to(fault).unwrap();
        show(&setup, class, code).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn the_answers_of_a_relay_are_classified_and_shown() {
    let sink = relay("relay").await;
    let setup = Setup::new().smtp("provider", sink.address());
    for &(class, fault, code) in RELAY {
        sink.switch().switch_to(fault).unwrap();
        show(&setup, class, code).await;
    }
}
