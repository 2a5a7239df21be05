//! An email that goes on after its tenth round. The retry settings have their defaults, and the test ends each backoff.
//! `transition/tests.rs` says after which answers it does.

use postrider_proto::v1::Status;
use postrider_test_support::caller::{email_to, until};

use super::{refusals::service, relay};

#[tokio::test]
async fn an_email_that_a_relay_greylists_is_sent_after_its_twelfth_round() {
    let only = relay("first").await;
    only.switch().switch_to("status:rcpt:450 4.2.0 Greylisted").unwrap();
    let app = service(&[only.address()]).await;
    let id = app.send(email_to("ada@example.net")).await;
    until("it has had its rounds, or has failed", || async {
        // The second round becomes the tenth.
        let end_backoff = "update pending set rounds = greatest(rounds, 9), due_at = now() \
                           where status = 'REQUIRED_RESEND' and rounds < 12";
        app.database.execute(end_backoff).await;
        app.database.count("pending where rounds = 12 and status = 'REQUIRED_RESEND' or due_at is null").await == 1
    })
    .await;
    let status = app.status(&id).await;
    assert_eq!((status.status(), status.rounds), (Status::RequiredResend, 12));
    assert_eq!(app.database.count("pending where due_at > last_attempt_at + interval '10 minutes'").await, 1);

    only.switch().switch_to("none").unwrap();
    app.database.end_retry_delays().await;
    app.wait_for(&id, Status::SuccessSent).await;
    app.finish().await;
}
