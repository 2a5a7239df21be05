//! A store that refuses connections or does not answer delays emails, and fails none.

use std::cell::Cell;

use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    bucket::Bucket,
    caller::{email_to, history, until},
    invoice::{Invoice, SENDER},
    process::Process,
    setup::Setup,
    smtp_client::SmtpClient,
    socket_relay::SocketRelay,
    web::WebPort,
};
use tonic::Code;
use tonic_types::StatusExt as _;

use super::{TestBed, resend, send_batch, show, with_every_way_in};

/// A service that reaches the store through a relay, and a second one that only accepts and reaches it directly.
struct System {
    bed: TestBed,
    relay: SocketRelay,
    service: Process,
    web: WebPort,
    unaffected: TestApp,
    _bucket: Bucket,
}

impl System {
    /// The service starts while the store refuses connections.
    async fn start(change: impl FnOnce(Setup) -> Setup) -> Self {
        let (bed, bucket) = tokio::join!(TestBed::new(), Bucket::new());
        let mut relay = SocketRelay::to(bucket.server.socket());
        relay.close();
        let setup = bucket.add_to(bed.setup()).set("content_store.url", format!("http://{}", relay.address()));
        let setup = setup.set("content_store.timeout", "1s").set("web.listen", "127.0.0.1:0");
        let service = Process::start(&bed.database, &change(setup)).await;
        let unaffected = bed.start(&bucket.add_to(bed.only_accepting())).await;
        Self { web: WebPort::of(&service).await, bed, relay, service, unaffected, _bucket: bucket }
    }

    /// How many messages have met that fate because the store was away.
    async fn missed(&self, action: &str) -> f64 {
        let metrics = self.web.metrics().await;
        let series = metrics.series("postrider_content_store_missed_total");
        series.iter().filter(|(labels, _)| labels["action"] == action).map(|(_, count)| count).sum()
    }

    /// Waits until the metric and `/readyz` show whether the store works. The service is ready in either case.
    async fn shows_store_as_up(&self, is_up: bool) {
        until("the state of the store is shown", || async {
            let metrics = self.web.metrics().await;
            let up = metrics.series("postrider_content_store_up").first().map(|(_, up)| *up == 1.0);
            let (status, text) = self.web.get("/readyz").await;
            up == Some(is_up) && status == 200 && text.contains("content store") != is_up
        })
        .await;
    }

    /// Ends the outage, and waits until content goes to the store again.
    async fn recover(&mut self, first_number: usize) {
        self.relay.open();
        self.relay.thaw();
        self.shows_store_as_up(true).await;
        // On a busy machine, a request may time out at any time.
        let number = Cell::new(first_number);
        until("content goes to the store", || async {
            let id = self.service.send(Invoice(number.replace(number.get() + 1)).request()).await;
            self.service.wait_for(&id, Status::SuccessSent).await;
            self.bed.database.content_row(&id).await.part.is_some()
        })
        .await;
    }

    async fn finish(self) {
        let log = self.service.log();
        // The SQL intake logs an error whenever its requests wait.
        let is_error = |line: &str| line.contains("\"ERROR\"") && !line.contains("NOT_ACCEPTED");
        assert!(!log.lines().any(is_error), "{log}");
        for word in ["panicked", "s3cret", "@"] {
            assert!(!log.contains(word), "{word:?} is in the log: {log}");
        }
        self.service.finish().await;
        self.unaffected.finish().await;
    }
}

#[tokio::test]
#[ignore = "needs weed"]
async fn while_the_store_is_away_content_stays_in_the_database_and_stored_messages_wait() {
    let mut system = System::start(|setup| setup).await;
    pass_outage(&mut system, 0).await;
    system.relay.freeze_all();
    pass_outage(&mut system, 10_000).await;

    let metrics = system.web.metrics().await;
    for operation in ["write", "read"] {
        assert!(metrics.value("postrider_content_store_transferred_bytes_total", &[("operation", operation)]) > 0.0);
    }
    let requests = metrics.series("postrider_content_store_request_duration_seconds_count");
    assert!(requests.iter().any(|(labels, _)| labels.get("error_type") == Some(&"timeout")), "{requests:?}");
    system.finish().await;
}

/// Sends emails during an outage, ends it, and checks that all arrive. Uses the invoices from that number on.
async fn pass_outage(system: &mut System, first: usize) {
    let (postponed, kept) = (system.missed("postponed").await, system.missed("kept_in_database").await);
    let stored = send_batch(&system.unaffected, first..first + 3).await;
    let invoice = Invoice(first + 3);
    let in_database = system.service.send(invoice.request()).await;
    let row = system.bed.database.content_row(&in_database).await;
    assert!(row.version == 3 && row.part.is_none(), "{row:?}");
    assert_eq!(system.missed("kept_in_database").await, kept + 1.0);

    until("each is postponed twice", || async { system.missed("postponed").await >= postponed + 6.0 }).await;
    invoice.assert_whole(&system.bed.received(&system.service, &in_database).await);
    let small = system.service.send(email_to(&format!("small-{first}@example.net"))).await;
    system.bed.received(&system.service, &small).await;
    for id in &stored {
        let status = system.service.status(id).await;
        assert_eq!((status.rounds, history(&status)), (0, Vec::new()));
    }
    system.shows_store_as_up(false).await;

    system.recover(first + 4).await;
    for (number, id) in (first..).zip(&stored) {
        Invoice(number).assert_whole(&system.bed.received(&system.service, id).await);
    }
}

#[track_caller]
fn assert_unavailable<T: std::fmt::Debug>(answer: Result<T, tonic::Status>) {
    let status = answer.unwrap_err();
    let reason = status.get_details_error_info().map(|info| info.reason);
    assert_eq!(
        (status.code(), reason.as_deref()),
        (Code::Unavailable, Some("CONTENT_STORE_UNAVAILABLE")),
        "{status:?}"
    );
}

#[tokio::test]
#[ignore = "needs weed"]
async fn while_the_store_is_away_calls_are_refused_if_so_configured_and_requests_by_sql_wait() {
    let mut system =
        System::start(|setup| with_every_way_in(setup).set("content_store.when_unavailable", "refuse")).await;
    let System { bed, service, .. } = &system;
    assert_unavailable(service.try_send(Invoice(0).request()).await);
    let batch = service.send_batch(vec![Invoice(0).request(), email_to("ada@example.net")]).await;
    assert_eq!(batch[0], Err("CONTENT_STORE_UNAVAILABLE".to_owned()));
    bed.received(service, batch[1].as_ref().expect("a small email needs no store")).await;
    let mut client = SmtpClient::connect(service.submission_address().await).await;
    let reply = client.try_send(SENDER, &[&Invoice(1).recipient()], Invoice(1).mime()).await;
    assert!(reply.starts_with("451 "), "{reply}");
    drop(client);
    assert_eq!((system.missed("refused").await, bed.database.count("message").await), (3.0, 1));

    let by_sql = bed.request_by_sql(Invoice(2)).await;
    until("the request is tried twice", || async { system.missed("refused").await >= 5.0 }).await;
    assert_eq!(bed.database.count("message").await, 1);

    let stored = system.unaffected.send(Invoice(3).request()).await;
    assert_unavailable(show(service, &stored).await);
    assert_unavailable(resend(service, &stored).await);

    system.recover(4).await;
    let System { bed, service, .. } = &system;
    // The refusal has not used up the idempotency key.
    let retried = service.send(Invoice(0).request()).await;
    for (number, id) in [(0, retried), (2, by_sql), (3, stored)] {
        Invoice(number).assert_whole(&bed.received(service, &id).await);
        assert!(bed.database.content_row(&id).await.part.is_some());
    }
    system.finish().await;
}
