//! Messages that are blocked for a reason of their own while others of their lane are sent: they are not touched until
//! it is gone, and then they are sent immediately.

use std::{
    sync::{Arc, Mutex},
    time::{Duration, SystemTime},
};

use axum::{Json, Router};
use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::{ProviderMode, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, held, history, until},
    checks::passing_checks,
    postgres::Database,
    setup::Setup,
    statements::StatementCounter,
};
use serde_json::{Value, json};
use tokio::{
    net::TcpListener,
    sync::watch,
    task::JoinHandle,
    time::{Instant, sleep},
};

use super::gateway;

/// How the gateway treats emails from `new.example`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Domain {
    NotSetUp,
    /// It takes its time to refuse them.
    BeingTried,
    SetUp,
}

/// A gateway that does not know a sender domain yet.
struct Registrar {
    url: String,
    domain: watch::Sender<Domain>,
    /// How many emails it was asked to send from that domain.
    asked: Arc<Mutex<usize>>,
    serving: JoinHandle<()>,
}

impl Registrar {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (domain, known) = watch::channel(Domain::NotSetUp);
        let asked = Arc::<Mutex<usize>>::default();
        let count = asked.clone();
        let answer = async move |Json(mail): Json<Value>| {
            if mail["from"].to_string().contains("new.example") {
                *count.lock().unwrap() += 1;
                let mut known = known.clone();
                let domain = *known.wait_for(|domain| *domain != Domain::BeingTried).await.unwrap();
                if domain == Domain::NotSetUp {
                    return Json(json!({ "error": { "class": "misconfigured", "scope": "sender_domain" } }));
                }
            }
            Json(json!({ "id": "mail" }))
        };
        let serving = tokio::spawn(async move {
            axum::serve(listener, passing_checks(Router::new().fallback(answer))).await.unwrap()
        });
        Self { url, domain, asked, serving }
    }

    fn asked(&self) -> usize {
        *self.asked.lock().unwrap()
    }
}

impl Drop for Registrar {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

fn from_new(mut request: SendEmailRequest) -> SendEmailRequest {
    let from = request.email.as_mut().unwrap().from.as_mut().unwrap();
    from.address = "billing@new.example".into();
    request
}

const BEHIND: &str = "pending where obstacle is not null and status <> 'IN_PROCESS'";

/// A value that changes when one of the waiting rows is written.
async fn touched_by(database: &Database) -> String {
    database.scalar(&format!("select coalesce(string_agg(id || ' ' || xmin, ',' order by id), '') from {BEHIND}")).await
}

#[tokio::test]
#[ignore = "slow"]
async fn messages_of_a_refused_sender_domain_wait_until_a_probe_succeeds() {
    let registrar = Registrar::start().await;
    let setup = Setup::new().http("gateway", &registrar.url).set("providers.gateway.account_rest", "500ms");
    let setup = setup.set("dispatch.lease_renewal", "5s");
    // Polling finds messages without a notification. It costs the same however many wait.
    let app = TestApp::start(&setup.set("dispatch.poll_longest", "500ms")).await;
    let first = app.send(from_new(email_to("first@example.net"))).await;
    app.wait(&first, |status| !status.events.is_empty()).await;
    registrar.domain.send_replace(Domain::BeingTried);
    let waiting = app.send_all(emails("waiting", 50).into_iter().map(from_new)).await;
    until("one message tries it out", || async { registrar.asked() == 2 }).await;
    until("the others wait", || async { app.database.count(BEHIND).await == 50 }).await;
    let status = app.status(&waiting[20]).await;
    let words = "provider gateway: misconfigured for sender domain new.example";
    assert!(status.waiting_for.starts_with(words), "{}", status.waiting_for);
    assert_eq!((status.status(), status.rounds, status.next_attempt_at), (Status::NotYetSent, 0, None));

    let (before, statements) = (touched_by(&app.database).await, StatementCounter::start());
    sleep(Duration::from_secs(3)).await;
    let count = statements.take();
    assert!(count <= 30, "{count} statements in 3 s");
    assert_eq!(touched_by(&app.database).await, before);
    assert_eq!(registrar.asked(), 2);

    // Messages of other senders are sent meanwhile.
    let other = app.send(email_to("other@example.net")).await;
    app.wait_for(&other, Status::SuccessSent).await;

    let set_up_at = Instant::now();
    registrar.domain.send_replace(Domain::SetUp);
    app.wait_for_all(&waiting, Status::SuccessSent).await;
    app.wait_for(&first, Status::SuccessSent).await;
    assert!(set_up_at.elapsed() < Duration::from_secs(8), "{:?}", set_up_at.elapsed());
    assert_eq!(registrar.asked(), 52, "there was no unnecessary request");
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_message_bound_to_one_provider_is_sent_as_soon_as_that_is_turned_on() {
    let (database, first, second) = (Arc::new(Database::new().await), gateway().await, gateway().await);
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url()).set("retry.pause", "1h");
    let one = TestApp::start_on(database.clone(), &setup).await;
    first.set_fault(Fault::DropAfterAccept).unwrap();
    // After a lost reply the first provider is failing, so an email goes there only if there is no other.
    one.set_provider_mode("second", ProviderMode::Off).await.unwrap();
    let stays = one.send(held(email_to("stays@example.net"))).await;
    one.wait_for(&stays, Status::RequiredResend).await;
    let in_a_while = Some((SystemTime::now() + Duration::from_secs(2 * 60 * 60)).into());
    let expires = one.send(SendEmailRequest { expire_at: in_a_while, ..held(email_to("ends@example.net")) }).await;
    one.wait_for(&expires, Status::RequiredResend).await;

    one.set_provider_mode("second", ProviderMode::On).await.unwrap();
    one.set_provider_mode("first", ProviderMode::Off).await.unwrap();
    let other = TestApp::start_on(database.clone(), &setup).await;
    database.end_retry_delays().await;
    until("both wait for it", || async { database.count(BEHIND).await == 2 }).await;
    first.set_fault(Fault::None).unwrap();
    let words = "provider first is turned off by an operator";
    let waiting = other.status(&stays).await;
    assert_eq!(waiting.waiting_for, words);
    let until_it_expires = "expire_at - (now() + interval '1 second')";
    let pass = format!("due_at = due_at - ({until_it_expires}), expire_at = expire_at - ({until_it_expires})");
    database.execute(&format!("update pending set {pass} where id = '{expires}'")).await;
    one.wait_for(&expires, Status::FailedOutcomeUnknown).await;

    let turned_on_at = Instant::now();
    other.set_provider_mode("first", ProviderMode::On).await.unwrap();
    let sent = one.wait_for(&stays, Status::SuccessSent).await;
    assert!(turned_on_at.elapsed() < Duration::from_secs(8), "{:?}", turned_on_at.elapsed());
    assert_eq!(*history(&sent).last().unwrap(), format!("{} ATTEMPT first ACCEPTED", waiting.rounds + 1));
    assert_eq!(second.inbox().count(), 0);
    one.finish().await;
    other.finish().await;
}

#[tokio::test]
async fn a_message_declined_by_one_provider_waits_for_the_other_and_uses_no_round() {
    let (first, second) = (gateway().await, gateway().await);
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url()).set("retry.pause", "300ms");
    let app = TestApp::start(&setup.set("retry.max_rounds", 2)).await;
    app.set_provider_mode("first", ProviderMode::Off).await.unwrap();
    second.set_fault(Fault::Status { code: 413, retry_after: None }).unwrap();
    let id = app.send(email_to("ada@example.net")).await;
    until("it waits", || async { app.database.count(BEHIND).await == 1 }).await;
    let status = app.status(&id).await;
    let words = "provider first is turned off by an operator; provider second declined it, so it is set aside until ";
    assert!(status.waiting_for.starts_with(words), "{}", status.waiting_for);
    assert_eq!((status.rounds, status.next_attempt_at), (0, None));

    app.set_provider_mode("first", ProviderMode::On).await.unwrap();
    let sent = history(&app.wait_for(&id, Status::SuccessSent).await);
    assert_eq!(sent, ["1 ATTEMPT second UNFIT_HERE", "1 ATTEMPT first ACCEPTED"]);
    app.finish().await;
}
