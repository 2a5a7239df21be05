//! Providers that accept emails while something else says that they have trouble.

use std::{sync::Arc, time::Duration};

use axum::{
    Json, Router,
    extract::State,
    http::{StatusCode, Uri},
};
use parking_lot::Mutex;
use postrider_proto::v1::{Priority, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{Caller, email_to, history},
    problems::{listed, not_listed},
    setup::Setup,
};
use serde_json::{Value, json};
use tokio::{net::TcpListener, task::JoinHandle, time::sleep};

use super::{TO, gateway, test};

const MAIN: &str = "1 ATTEMPT main ACCEPTED";
const BACKUP: &str = "1 ATTEMPT backup ACCEPTED";

/// The APIs of Resend and Postmark. They accept every email.
struct Vendor {
    /// The status with which Resend lists its domains, and whether Postmark announces a delay.
    state: Arc<Mutex<(u16, bool)>>,
    url: String,
    server: JoinHandle<()>,
}

impl Vendor {
    async fn start() -> Self {
        let state = Arc::new(Mutex::new((503, false)));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let router = Router::new().fallback(answer).with_state(state.clone());
        Self { state, url, server: tokio::spawn(async { axum::serve(listener, router).await.unwrap() }) }
    }

    async fn serve(&self, kind: &str, backup_url: &str) -> TestApp {
        TestApp::start(&Setup::new().api("main", kind, &self.url).http("backup", backup_url)).await
    }
}

impl Drop for Vendor {
    fn drop(&mut self) {
        self.server.abort();
    }
}

async fn answer(State(state): State<Arc<Mutex<(u16, bool)>>>, uri: Uri, _email: String) -> (StatusCode, Json<Value>) {
    let (status, is_delaying) = *state.lock();
    let body = match uri.path() {
        "/domains" => {
            // A failure that takes a second is costly.
            sleep(Duration::from_millis(1_100)).await;
            return (StatusCode::from_u16(status).unwrap(), Json(json!({"data": [], "has_more": false})));
        }
        "/emails" => json!({"id": "1"}),
        // As in https://github.com/anymail/django-anymail/issues/392.
        "/email" if is_delaying => {
            json!({"Message": "Message accepted, but delivery may be delayed.", "MessageID": "1"})
        }
        "/email" => json!({"ErrorCode": 0, "Message": "OK", "MessageID": "1"}),
        other => panic!("unexpected request for {other}"),
    };
    (StatusCode::OK, Json(body))
}

/// Sends an email, and returns its attempts.
async fn send(service: &Caller, priority: Priority) -> String {
    let idempotency_key = rand::random::<u64>().to_string();
    let request = SendEmailRequest { idempotency_key, priority: priority.into(), ..email_to(TO) };
    history(&service.wait_for(&service.send(request).await, Status::SuccessSent).await).concat()
}

#[tokio::test]
#[ignore = "slow"]
async fn a_server_error_of_the_check_does_not_outweigh_accepted_emails() {
    let (vendor, backup) = (Vendor::start().await, gateway().await);
    let app = vendor.serve("resend", &backup.url()).await;
    assert_eq!(send(&app, Priority::Normal).await, MAIN);
    for priority in [Priority::Normal, Priority::High] {
        assert!(test(&app, "main", "", "").await.unwrap()[0].failed);
        assert_eq!(send(&app, priority).await, MAIN);
    }

    // The account has no domain.
    vendor.state.lock().0 = 200;
    assert!(test(&app, "main", "", "").await.unwrap()[0].failed);
    assert_eq!(send(&app, Priority::High).await, BACKUP);
    app.finish().await;
}

#[tokio::test]
async fn a_slow_server_error_of_the_check_counts_while_no_email_is_accepted() {
    let (vendor, backup) = (Vendor::start().await, gateway().await);
    let app = vendor.serve("resend", &backup.url()).await;
    assert!(test(&app, "main", "", "").await.unwrap()[0].failed);
    assert_eq!(send(&app, Priority::Normal).await, BACKUP);
    app.finish().await;
}

#[tokio::test]
async fn awaited_emails_prefer_a_working_backup_while_postmark_announces_delays() {
    let (vendor, backup) = (Vendor::start().await, gateway().await);
    let app = vendor.serve("postmark", &backup.url()).await;
    vendor.state.lock().1 = true;
    assert_eq!(send(&app, Priority::Normal).await, MAIN);
    assert_eq!(send(&app, Priority::High).await, MAIN, "the backup is not known to work");

    test(&app, "backup", "", "").await.unwrap();
    assert_eq!(send(&app, Priority::High).await, BACKUP);
    assert_eq!(send(&app, Priority::Normal).await, MAIN);
    listed(&app, "PROVIDER_SLOW", |problem| problem.detail.contains("announces delays")).await;

    vendor.state.lock().1 = false;
    assert_eq!(send(&app, Priority::Normal).await, MAIN);
    assert_eq!(send(&app, Priority::High).await, MAIN);
    not_listed(&app, "PROVIDER_SLOW").await;
    app.finish().await;
}
