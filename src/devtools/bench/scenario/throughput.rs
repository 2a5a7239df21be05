//! Throughput scenarios. Each is compared with a baseline, which does the same work without Postrider. The report calls
//! the rate of a baseline its *floor*, because that work is the least that any service must do.

use std::sync::Arc;

use postrider_primitives::plural::counted;
use tokio::time::Instant;

use crate::{
    bench::{
        BenchError, Figure, ReportRow, Unit,
        baseline::{
            self, smtp,
            sql::{self, WRITE_BATCH, WriteKind},
        },
        figures::rate,
        provider::{Protocol, TestProvider},
        service::TestService,
        testbed::Testbed,
    },
    sandbox::{Inbox, inbox::InboxLimits},
};

/// The scenario `accept` measures its baseline a second time with a larger connection pool. This caps the size of that
/// pool. A Postgres with default settings can spare this many connections.
const MAX_CONNECTIONS: usize = 48;

/// Caps the goal of the scenario `accept`: the service never has to reach more than this fraction of the best possible
/// rate. The best possible rate is that of a bare gRPC call plus a bare insert. The fraction is a little below what the
/// service reaches on two cores.
const SHARE_OF_BEST: f64 = 0.62;

/// The goal for sending a backlog, as a fraction of the baseline. It is a little below what the service reaches on two
/// cores.
const DRAIN_GOAL: f64 = 0.55;

/// Measures the maximum write rates of the database on this machine. There is no goal: other goals are relative to
/// these figures.
pub(super) async fn floors(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let scale = testbed.scale;
    let schema = testbed.schema(&Inbox::new(InboxLimits::COUNTS)).await?;
    // Each client has its own connection.
    let table = Arc::new(schema.plain_table(scale.callers.max(sql::CLIENTS) as u32).await?);
    let (few, many) = ((scale.messages / 10).max(10), scale.messages * 4);
    let mut rows = Vec::new();
    for (case, kind, clients, contents) in [
        (
            format!("a commit each, {}", counted(scale.callers as u64, "client", "clients")),
            WriteKind::Record,
            scale.callers,
            scale.messages,
        ),
        ("a commit each, 1 client".to_owned(), WriteKind::Record, 1, few),
        (format!("{WRITE_BATCH} records a commit"), WriteKind::Records, sql::CLIENTS, many),
        (format!("{WRITE_BATCH} rows a commit"), WriteKind::Rows, sql::CLIENTS, many),
    ] {
        let write = async |n| Ok([sql::write(&table, kind, clients, n).await?]);
        let [rate] = testbed.medians(&case, contents, write).await?;
        rows.push(ReportRow::new(case, [Figure::per_second("rate", rate)]));
    }
    Ok(rows)
}

/// SendEmail calls answered per second, compared with a handler that commits one plain insert per call. That handler
/// has as many database connections as the service; its rate with more connections is reported too. The service has no
/// provider, so it sends nothing.
pub(super) async fn accept(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let scale = testbed.scale;
    let inbox = Inbox::new(InboxLimits::COUNTS);
    let mut service = TestService::new(testbed.schema(&inbox).await?, inbox);
    let few = service.settings.database.max_connections;
    let many = few.max(scale.callers.min(MAX_CONNECTIONS) as u32);
    let mut rows = Vec::new();
    // Concurrent calls can share a commit. The calls of a single caller cannot, so its goal is lower.
    for (callers, messages, min_ratio) in
        [(scale.callers, scale.messages, 3.0), (1, (scale.messages / 10).max(10), 0.8)]
    {
        service.start(callers).await?;
        let (_few, floor) = baseline::insert_callers(&service.schema, few, callers).await?;
        let (_many, floor_with_more) = baseline::insert_callers(&service.schema, many, callers).await?;
        let case = counted(callers as u64, "caller", "callers");
        let calls = async |n| {
            let [rate, wal, commits] = service.schema.with_cost(n, service.callers.send(n)).await?;
            Ok([rate, wal, commits, floor.send(n).await?, floor_with_more.send(n).await?])
        };
        let [rate, wal, commits, floor, floor_with_more] = testbed.medians(&case, messages, calls).await?;
        service.stop().await?;
        // The service is faster than the plain handler because its calls share commits. On a fast disk, commits cost so
        // little that no service could reach `min_ratio`, so cap the goal.
        let best = baseline::call_and_insert(testbed, callers, messages).await?;
        let min_ratio = f64::min(min_ratio, (SHARE_OF_BEST * best.value / floor * 100.0).round() / 100.0);
        let against = [
            Figure::per_second("floor", floor),
            Figure::per_second("floor_with_more_connections", floor_with_more),
            best,
        ];
        rows.push(ReportRow::compare(case, with_cost([rate, wal, commits]), against).at_least(min_ratio));
    }
    Ok(rows)
}

/// Turns a rate, the write-ahead log bytes per message and the commits per message into figures.
fn with_cost([rate, wal, commits]: [f64; 3]) -> Vec<Figure> {
    vec![
        Figure::per_second("rate", rate),
        Figure::new("wal_a_message", wal, Unit::Bytes),
        Figure::new("commits_a_message", commits, Unit::Count),
    ]
}

/// Compares a rate with the combined rate of the baseline steps. The steps share the same cores, so their times are
/// added.
fn compare_with_steps(case: &str, measured: Vec<Figure>, steps: &[Figure]) -> ReportRow {
    ReportRow::compare(case, measured, [&[Figure::from_steps("floor", steps)], steps].concat())
}

/// Messages per second from the gRPC call to SUCCESS_SENT, compared with the baselines of all steps together.
pub(super) async fn end_to_end(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let scale = testbed.scale;
    let mut rows = Vec::new();
    for (case, protocol, express) in [
        ("smtp", Protocol::Smtp, true),
        ("smtp, without express", Protocol::Smtp, false),
        ("http", Protocol::Http, true),
    ] {
        let mut service = testbed.service(protocol, InboxLimits::COUNTS).await?;
        service.settings.dispatch.express = express;
        service.start(scale.callers).await?;
        let send = async |n| service.schema.with_cost(n, service.send(n)).await;
        let mut measured = with_cost(testbed.medians(case, scale.messages, send).await?);
        service.finish().await?;
        measured.push(service.schema.dead_rows(service.callers.sent()).await?);
        let steps = baseline::steps(testbed, protocol).await?;
        rows.push(compare_with_steps(case, measured, &steps).at_least(0.7));
    }
    Ok(rows)
}

/// Messages per second that the SMTP adapter sends, compared with a client that only writes bytes. There is no goal: it
/// shows the cost of rendering, of reading replies and of managing connections, without a database.
pub(super) async fn sends(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let mut rows = Vec::new();
    for connections in [1, 8] {
        let case = counted(connections as u64, "connection", "connections");
        let provider = TestProvider::start(Protocol::Smtp, "smtp", &Inbox::new(InboxLimits::COUNTS)).await?;
        let adapter = smtp::adapter(&provider)?;
        let send = async |n| {
            let floor = smtp::send_bytes(provider.address(), connections, n);
            Ok([smtp::send(&adapter, connections, n).await?, floor.await?])
        };
        let [rate, floor] = testbed.medians(&case, testbed.scale.messages, send).await?;
        let (rate, floor) = (Figure::per_second("rate", rate), Figure::per_second("floor", floor));
        rows.push(ReportRow::compare(case, [rate], [floor]));
    }
    Ok(rows)
}

/// Messages per second from a backlog to an SMTP provider, compared with claim, settle and raw sends together.
pub(super) async fn drain(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let backlog = testbed.scale.messages;
    let mut service = testbed.service(Protocol::Smtp, InboxLimits::COUNTS).await?;
    sql::accept(&service.schema.outbox, service.callers.reserve_numbers(backlog)).await?;
    service.start(1).await?;
    // Start timing after the first tenth has arrived, to exclude the service's startup.
    let counted_from = service.wait_for_arrivals(backlog / 10).await?;
    let started_at = Instant::now();
    service.wait_until_sent().await?;
    let drained = rate(backlog - counted_from, started_at.elapsed());
    service.finish().await?;
    // Leave out the first two steps, the gRPC call and the insert, because the backlog is already stored.
    let [_, _, steps @ ..] = baseline::steps(testbed, Protocol::Smtp).await?;
    Ok(vec![compare_with_steps("smtp", vec![Figure::per_second("rate", drained)], &steps).at_least(DRAIN_GOAL)])
}
