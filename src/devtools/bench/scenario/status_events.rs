//! Measures the cost of status events, which tell clients that the status of a message has changed.

use std::future::ready;

use axum::{Router, body::Bytes};
use postrider_proto::v1::{StreamEventsRequest, email_service_client::EmailServiceClient};
use tokio::{
    net::TcpListener,
    sync::watch,
    task::JoinSet,
    time::{Instant, timeout},
};

use super::sizes::figures;
use crate::{
    bench::{
        BenchError, Figure, ReportRow, cpu,
        figures::rate,
        provider::Protocol,
        service::{SEND_TIMEOUT, TestService, timed_out},
        testbed::Testbed,
        with_context,
    },
    sandbox::inbox::InboxLimits,
};

/// How many events a client has received.
pub(super) type Received = watch::Sender<u64>;

/// Measures messages per second from the call to SUCCESS_SENT, and CPU per message until its event has arrived.
/// Compares three services: one without status events, one that streams them, and one that posts them to a webhook.
pub(super) async fn status_events(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let scale = testbed.scale;
    let streamed = Received::default();
    let posted = Received::default();
    let mut clients = JoinSet::new();
    let webhook = start_endpoint("SENT", posted.clone(), &mut clients).await?;
    let mut services = Vec::new();
    for environment in [&[][..], &[], &webhook] {
        let mut service = testbed.service(Protocol::Smtp, InboxLimits::COUNTS).await?;
        service.start_processes(testbed.program, 1, scale.callers, environment).await?;
        services.push(service);
    }
    start_stream(&services[1], streamed.clone(), &mut clients).await?;
    let send = async |n| {
        // The three values of `measure` for each of the three services.
        let mut measured = [0.0; 9];
        for (index, received) in [None, Some(&streamed), Some(&posted)].into_iter().enumerate() {
            measured[3 * index..][..3].copy_from_slice(&measure(&services[index], n, received).await?);
        }
        Ok(measured)
    };
    let medians = testbed.medians("with and without status events", scale.messages, send).await?;
    for service in &mut services {
        service.finish().await?;
    }
    let without = [Figure::per_second("without", medians[0])];
    Ok(vec![
        ReportRow::new("nobody asks", figures(&medians[..3], None)),
        ReportRow::compare("by stream", figures(&medians[3..6], None), without),
        ReportRow::compare("by webhook", figures(&medians[6..], None), without),
    ])
}

/// Returns the messages per second, and the microseconds of CPU per message of the service and of Postgres.
async fn measure(service: &TestService, messages: u64, received: Option<&Received>) -> Result<[f64; 3], BenchError> {
    let before = service.cpu_microseconds().await?;
    let started_at = Instant::now();
    service.send(messages).await?;
    let time = started_at.elapsed();
    if let Some(mut received) = received.map(Received::subscribe) {
        let all = received.wait_for(|events| *events >= service.callers.sent());
        timeout(SEND_TIMEOUT, all).await.map(drop).map_err(|_| timed_out("status events", SEND_TIMEOUT))?;
    }
    let after = service.cpu_microseconds().await?;
    let [service_cpu, postgres_cpu] = cpu::per_item(before, after, messages);
    Ok([rate(messages, time), service_cpu, postgres_cpu])
}

/// Starts an endpoint that accepts every request, and returns the environment variables that configure it as the
/// service's webhook for these kinds of events.
pub(super) async fn start_endpoint(
    kinds: &str,
    posted: Received,
    tasks: &mut JoinSet<()>,
) -> Result<[(&'static str, String); 4], BenchError> {
    let listener = TcpListener::bind("127.0.0.1:0").await.map_err(with_context("no port for a webhook"))?;
    let address = listener.local_addr().map_err(with_context("no port for a webhook"))?;
    let count = move |_: Bytes| {
        posted.send_modify(|events| *events += 1);
        ready(())
    };
    tasks.spawn(async move { drop(axum::serve(listener, Router::new().fallback(count)).await) });
    Ok([
        ("POSTRIDER_EVENTS__WEBHOOK__URL", format!("http://{address}/")),
        ("POSTRIDER_EVENTS__WEBHOOK__SECRET", format!("whsec_{}", "A".repeat(44))),
        ("POSTRIDER_EVENTS__WEBHOOK__KINDS", kinds.to_owned()),
        ("POSTRIDER_EVENTS__WEBHOOK__ALLOW_PRIVATE_ADDRESSES", "true".to_owned()),
    ])
}

async fn start_stream(service: &TestService, streamed: Received, tasks: &mut JoinSet<()>) -> Result<(), BenchError> {
    let client = EmailServiceClient::connect(format!("http://{}", service.processes[0].address)).await;
    let request = StreamEventsRequest { status_events: true, ..Default::default() };
    let stream = client.map_err(with_context("no connection to gRPC"))?.stream_events(request).await;
    let mut stream = stream.map_err(with_context("no stream of events"))?.into_inner();
    tasks.spawn(async move {
        while let Ok(Some(response)) = stream.message().await {
            streamed.send_modify(|events| *events += response.events.len() as u64);
        }
    });
    Ok(())
}
