//! Scenarios that measure the resource use of a service process: memory, SQL statements, and the cost of tracing.

use std::time::Duration;

use tokio::{net::TcpListener, time::sleep};

use crate::{
    bench::{
        BenchError, Figure, ReportRow, STATEMENT_TARGET, Unit, figures::rate, grpc::TestCollector, mail,
        provider::Protocol, testbed::Testbed, with_context,
    },
    sandbox::inbox::InboxLimits,
};

/// The number of concurrent callers in the scenario `large`. It is small because each call in progress unavoidably
/// holds its whole message in the service's memory.
const CALLERS: usize = 8;

/// The peak memory of a service that sends messages with attachments of 5 MB. The callers are faster than the provider,
/// so that large messages wait.
pub(super) async fn large(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let messages = testbed.scale.large_messages;
    let mut service = testbed.service(Protocol::Smtp, InboxLimits::COUNTS).await?;
    service.callers.request = mail::large_request;
    service.start_processes(testbed.program, 1, CALLERS, &[]).await?;
    let rate = service.send(messages).await?;
    let peak = service.processes[0].memory_megabytes("VmHWM");
    service.finish().await?;
    let peak = peak.ok_or_else(|| BenchError::Other("only Linux tells the memory of a process".to_owned()))?;
    let peak = Figure::new("peak_memory", peak, Unit::Megabytes).at_most(300.0);
    let case = format!("{messages} messages of 5 MB, {CALLERS} callers");
    Ok(vec![ReportRow::new(case, [peak, Figure::per_second("rate", rate)])])
}

/// How long an idle service runs before counting starts.
const WARM_UP: Duration = Duration::from_secs(3);

/// Statements per second and memory of a service process that has nothing to do. The statements are counted in its log.
pub(super) async fn idle(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let time = testbed.scale.idle_duration;
    let mut service = testbed.service(Protocol::Http, InboxLimits::COUNTS).await?;
    let log_level = ("RUST_LOG", format!("info,{STATEMENT_TARGET}=debug"));
    service.start_processes(testbed.program, 1, 0, &[log_level]).await?;
    let process = &service.processes[0];
    sleep(WARM_UP.min(time)).await;
    let before = process.statements();
    sleep(time).await;
    let statements = rate(process.statements() - before, time);
    let mut measured = vec![Figure::per_second("statements", statements)];
    let memory = process.memory_megabytes("VmRSS");
    measured.extend(memory.map(|memory| Figure::new("memory", memory, Unit::Megabytes).at_most(60.0)));
    service.stop().await?;
    Ok(vec![ReportRow::new("1 process", measured)])
}

/// Each message has at least three tracing spans: the `SendEmail` call, the round and the attempt.
const SPANS_PER_MESSAGE: u64 = 3;

/// Measures messages per second from the call to SUCCESS_SENT for three services. The first exports no spans, and is
/// the baseline. The second exports every span. The third exports to a collector that never answers.
pub(super) async fn telemetry(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let scale = testbed.scale;
    let collector = TestCollector::start().await?;
    // This listener never accepts a connection, so it acts as a collector that hangs.
    let hanging = TcpListener::bind("127.0.0.1:0").await.map_err(with_context("no port for a collector"))?;
    let hanging_address = hanging.local_addr().map_err(with_context("no port for a collector"))?;
    let mut services = Vec::new();
    for address in [None, Some(collector.address()), Some(hanging_address)] {
        let mut service = testbed.service(Protocol::Smtp, InboxLimits::COUNTS).await?;
        let variable = address.map(|address| ("OTEL_EXPORTER_OTLP_ENDPOINT", format!("http://{address}")));
        service.start_processes(testbed.program, 1, scale.callers, variable.as_slice()).await?;
        services.push(service);
    }
    let send = async |n| Ok([services[0].send(n).await?, services[1].send(n).await?, services[2].send(n).await?]);
    let [without, exported, not_answered] = testbed.medians("with and without export", scale.messages, send).await?;
    collector.expect_spans(SPANS_PER_MESSAGE * services[1].callers.sent()).await?;
    for service in &mut services {
        service.finish().await?;
    }
    let row = |case, rate, min_ratio| {
        let (rate, without) = (Figure::per_second("rate", rate), Figure::per_second("without", without));
        ReportRow::compare(case, [rate], [without]).at_least(min_ratio)
    };
    Ok(vec![row("every span exported", exported, 0.85), row("a collector that hangs", not_answered, 0.95)])
}
