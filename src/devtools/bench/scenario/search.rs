//! Measures how long the first page of a search takes when many messages are stored.

use std::cell::Cell;

use postrider_proto::v1::{ListMessagesRequest, operator_service_client::OperatorServiceClient};
use tokio::time::Instant;

use crate::{
    bench::{BenchError, Figure, ReportRow, figures::percentile, provider::Protocol, testbed::Testbed, with_context},
    sandbox::inbox::InboxLimits,
};

/// The time over which the messages are spread, in milliseconds: nearly the 7 days for which they are kept.
const SPREAD_MS: u64 = 600_000_000;

/// How many messages go to each address.
const PER_ADDRESS: u64 = 5;

/// How many different texts of each kind are searched for, so that none is answered from a cache.
const SEARCHES: u64 = 9;

/// A kind of search: its name, the goal in milliseconds for the first page, and a function that builds the text of the
/// n-th search.
type Case<'a> = (&'a str, f64, &'a dyn Fn(u64) -> String);

/// Times the first page of each kind of search. Searches that use a database index look for old messages. The subject
/// search has to scan, and looks for recent messages.
pub(super) async fn search(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let count = testbed.scale.stored_messages;
    let mut service = testbed.service(Protocol::Smtp, InboxLimits::COUNTS).await?;
    let schema = &service.schema;
    let next = Cell::new(0);
    let now = schema.outbox.clock().now();
    for days in 1..=7 {
        schema.outbox.create_partitions_of((now - time::Duration::days(days)).date()).await?;
    }
    let first_ms = now.unix_timestamp().unsigned_abs() * 1000 - SPREAD_MS;
    let step_ms = SPREAD_MS / count;
    let add =
        async |n| schema.add_searched([first_ms, step_ms, next.replace(next.get() + n), n, count / PER_ADDRESS]).await;
    testbed.generate(count, add).await?;
    service.start_processes(testbed.program, 1, 1, &[]).await?;
    let client = OperatorServiceClient::connect(format!("http://{}", service.processes[0].address)).await;
    let mut client = client.map_err(with_context("no connection to gRPC"))?;

    // Spread the searches over the oldest fifth of the messages. The generated messages are numbered from the oldest.
    // Pick numbers that are multiples of ten, because those messages have a second recipient.
    let old_number = |index: u64| index * (count / PER_ADDRESS / SEARCHES / 10) * 10;
    let cases: [Case<'_>; 7] = [
        ("address", 1_000.0, &|index| format!("Customer.{}@mail.example", old_number(index))),
        ("second recipient", 1_000.0, &|index| format!("copy.{}@mail.example", old_number(index))),
        ("idempotency key", 1_000.0, &|index| format!("KEY-{}", old_number(index))),
        ("correlation ID", 1_000.0, &|index| format!("ORDER-{}", old_number(index))),
        ("provider's ID", 1_000.0, &|index| format!("queued{}", old_number(index))),
        ("message ID", 1_000.0, &|index| {
            format!("{:012x}70008000{:f>12x}", first_ms + old_number(index) * step_ms, old_number(index))
        }),
        ("words of a subject", 2_000.0, &|index| format!("no{}. invoice", count - 1 - index)),
    ];
    let mut rows = Vec::new();
    for (name, limit, text) in cases {
        let mut times = Vec::new();
        for index in 0..SEARCHES {
            let started_at = Instant::now();
            let page = client.list_messages(ListMessagesRequest { search: text(index), ..Default::default() }).await;
            if page.map_err(with_context("a search failed"))?.into_inner().messages.is_empty() {
                return Err(BenchError::Other(format!("a search by {name} found nothing")));
            }
            times.push(started_at.elapsed().as_secs_f64() * 1_000.0);
        }
        let longest = Figure::milliseconds("longest", percentile(&times, 100.0)?).at_most(limit);
        let median = Figure::milliseconds("median", percentile(&times, 50.0)?);
        rows.push(ReportRow::new(format!("{name}, {count} messages"), [longest, median]));
    }
    service.stop().await?;
    Ok(rows)
}
