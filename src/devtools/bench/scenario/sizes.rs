//! Measures what it costs to accept and to send emails of different sizes.

use postrider_proto::v1::{ProviderMode, SendEmailRequest};
use tokio::time::Instant;

use crate::{
    bench::{
        BenchError, Figure, ReportRow, Unit, cpu, figures::rate, mail, provider::Protocol, service::TestService,
        testbed::Testbed,
    },
    sandbox::inbox::InboxLimits,
};

struct Size {
    name: &'static str,
    request: fn(u64) -> SendEmailRequest,
    /// The number of messages in a measurement is divided by this, so that all sizes take about as long.
    divisor: u64,
    /// The goal: the maximum service CPU time to send one email, in microseconds.
    goal: Option<f64>,
}

const SIZES: [Size; 3] = [
    Size { name: "4 KB text", request: mail::request, divisor: 1, goal: Some(200.0) },
    Size { name: "73 KB HTML", request: mail::html_request, divisor: 4, goal: Some(500.0) },
    Size { name: "1 MB PDF", request: mail::pdf_request, divisor: 40, goal: None },
];

/// This many concurrent requests of the largest size fit into the service's memory budget, so no call is refused and
/// retried.
const MAX_CALLERS: usize = 32;

/// Messages per second and CPU per message of a service process: while it accepts emails with its provider switched
/// off, and while it sends them over SMTP afterwards.
pub(super) async fn sizes(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let mut rows = Vec::new();
    for Size { name, request, divisor, goal } in SIZES {
        let mut service = testbed.service(Protocol::Smtp, InboxLimits::COUNTS).await?;
        service.callers.request = request;
        service.start_processes(testbed.program, 1, testbed.scale.callers.min(MAX_CALLERS), &[]).await?;
        let accept_and_send = async |n| {
            service.set_provider_mode(ProviderMode::Off).await?;
            let accept = measure(&service, n, service.callers.send(n)).await?;
            let drain = async {
                service.set_provider_mode(ProviderMode::On).await?;
                service.wait_until_sent().await
            };
            let send = measure(&service, n, drain).await?;
            Ok([accept[0], accept[1], accept[2], send[0], send[1], send[2]])
        };
        let medians = testbed.medians(name, testbed.scale.messages.div_ceil(divisor), accept_and_send).await?;
        service.finish().await?;
        testbed.remove_schemas().await?;
        rows.push(ReportRow::new(format!("{name}, accept"), figures(&medians[..3], None)));
        rows.push(ReportRow::new(format!("{name}, send"), figures(&medians[3..], goal)));
    }
    Ok(rows)
}

/// Returns the messages per second of `work`, and the microseconds of CPU per message of the service and of Postgres.
async fn measure<T>(
    service: &TestService,
    messages: u64,
    work: impl Future<Output = Result<T, BenchError>>,
) -> Result<[f64; 3], BenchError> {
    let before = service.cpu_microseconds().await?;
    let started_at = Instant::now();
    work.await?;
    let time = started_at.elapsed();
    let after = service.cpu_microseconds().await?;
    let [service_cpu, postgres_cpu] = cpu::per_item(before, after, messages);
    Ok([rate(messages, time), service_cpu, postgres_cpu])
}

/// Turns a rate, the service's CPU time and Postgres's CPU time into figures. Leaves out values that could not be
/// measured (NaN). `goal` is the limit for the service's CPU time.
pub(super) fn figures(measured: &[f64], goal: Option<f64>) -> Vec<Figure> {
    let figures = [
        Figure::per_second("rate", measured[0]),
        Figure { max: goal, ..Figure::new("service_cpu", measured[1], Unit::Microseconds) },
        Figure::new("postgres_cpu", measured[2], Unit::Microseconds),
    ];
    figures.into_iter().filter(|figure| !figure.value.is_nan()).collect()
}
