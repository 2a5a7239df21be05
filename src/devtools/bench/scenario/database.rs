//! Scenarios that stress the database: a large backlog, a long transaction, planner statistics of empty tables, and the
//! removal of an expired day (one day's messages whose retention has passed).

use std::time::Duration;

use postrider_config::{DEFAULT_CHAIN, Retention};
use postrider_store::RetentionJob;
use tokio::time::{Instant, sleep};

use crate::{
    bench::{
        BenchError, Figure, ReportRow, Unit,
        baseline::sql::{STATEMENT_BATCH, claim_request},
        database::{ExpiredDay, Schema},
        figures::{percentile, percentiles, rate},
        load::AnsweredCall,
        provider::Protocol,
        service::{TestService, milliseconds, timed_out},
        testbed::Testbed,
    },
    sandbox::{Inbox, inbox::InboxLimits},
};

/// The size of the small backlog.
const SMALL_BACKLOG: u64 = 20_000;

/// The number of lanes in which messages wait.
const LANES: u32 = 10;

/// How long a claim takes while millions of messages wait, compared with a small backlog.
///
/// The database generates the messages. They need no content, because a claim does not read it. Nothing is sent.
pub(super) async fn backlog(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let scale = testbed.scale;
    let few = SMALL_BACKLOG.min(scale.backlog);
    let mut schemas = Vec::new();
    for messages in [scale.backlog, few] {
        let schema = testbed.schema(&Inbox::new(InboxLimits::COUNTS)).await?;
        testbed.generate(messages, async |n| schema.add_waiting(DEFAULT_CHAIN, LANES, n).await).await?;
        schema.vacuum_pending().await?;
        schemas.push(schema);
    }
    testbed.begin_step("claims");
    // The small backlog must not run out.
    let claims = u64::from(scale.claims).min((few / STATEMENT_BATCH as u64).div_ceil(2)).max(1);
    let mut times = Vec::new();
    for _ in 0..claims {
        times.push([claim(&schemas[0]).await?, claim(&schemas[1]).await?]);
    }
    let [median, median_of_few] = percentiles(&times, 50.0)?;
    let [p99, p99_of_few] = percentiles(&times, 99.0)?;
    let measured = [Figure::milliseconds("claim", median), Figure::milliseconds("p99", p99)];
    let against = [Figure::milliseconds("claim_of_few", median_of_few), Figure::milliseconds("p99_of_few", p99_of_few)];
    let case = format!("{} against {few} waiting", scale.backlog);
    Ok(vec![ReportRow::compare(case, measured, against).at_most(1.2)])
}

/// Makes one claim and returns how many milliseconds it took.
async fn claim(schema: &Schema) -> Result<f64, BenchError> {
    let request = claim_request(&schema.outbox).await?;
    let started_at = Instant::now();
    let claimed = schema.outbox.claim(&request).await?.messages.len();
    let time = started_at.elapsed();
    if claimed == 0 {
        return Err(BenchError::Other("too few waiting messages".to_owned()));
    }
    Ok(time.as_secs_f64() * 1_000.0)
}

/// The scenario `held` sends in this many consecutive parts, and reports the rate of the last part separately. By then,
/// the dead row versions of the earlier parts have piled up.
const PARTS: u32 = 4;

/// Messages per second from the call to SUCCESS_SENT while another transaction that has read every table stays open,
/// compared with the rate without that transaction. While it is open, Postgres cannot vacuum the row versions that were
/// replaced after it began.
pub(super) async fn held(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let time = testbed.scale.open_transaction_duration;
    let mut service = testbed.service(Protocol::Smtp, InboxLimits::COUNTS).await?;
    service.start(testbed.scale.callers).await?;
    send_for(&service, time / PARTS).await?;
    testbed.begin_step("without the transaction");
    let without = send_in_parts(&service, time).await?;
    testbed.begin_step("with the transaction");
    let reader = service.schema.read_everything().await?;
    let with = send_in_parts(&service, time).await?;
    reader.commit().await?;
    service.finish().await?;
    let measured = [Figure::per_second("rate", with[0]), Figure::per_second("rate_at_the_end", with[1])];
    let against = [Figure::per_second("without", without[0]), Figure::per_second("without_at_the_end", without[1])];
    Ok(vec![ReportRow::compare(format!("{} s", time.as_secs_f64()), measured, against).at_least(0.8)])
}

/// Sends emails for this long. Returns the messages per second in the whole time, and in its last part.
async fn send_in_parts(service: &TestService, time: Duration) -> Result<[f64; 2], BenchError> {
    let mut total_sent = 0;
    let mut total_time = Duration::ZERO;
    let mut last_rate = 0.0;
    for _ in 0..PARTS {
        let (sent, elapsed) = send_for(service, time / PARTS).await?;
        total_sent += sent;
        total_time += elapsed;
        last_rate = rate(sent, elapsed);
    }
    Ok([rate(total_sent, total_time), last_rate])
}

/// Sends emails for this long. Returns how many, and how long it took until the last was settled.
async fn send_for(service: &TestService, time: Duration) -> Result<(u64, Duration), BenchError> {
    let before = service.callers.sent();
    let started_at = Instant::now();
    service.callers.send_for(time).await?;
    service.wait_until_sent().await?;
    Ok((service.callers.sent() - before, started_at.elapsed()))
}

/// Messages per second from the call to SUCCESS_SENT after the empty tables were analyzed, compared with tables without
/// planner statistics. The risk is that Postgres picks a sequential scan for an empty table, and keeps using it when
/// the table is full.
pub(super) async fn planner(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let scale = testbed.scale;
    let mut after = testbed.service(Protocol::Smtp, InboxLimits::COUNTS).await?;
    let mut before = testbed.service(Protocol::Smtp, InboxLimits::COUNTS).await?;
    after.schema.analyze().await?;
    after.start(scale.callers).await?;
    before.start(scale.callers).await?;
    let send = async |n| Ok([after.send(n).await?, before.send(n).await?]);
    let [rate, rate_before] = testbed.medians("after and before ANALYZE", scale.messages, send).await?;
    after.finish().await?;
    before.finish().await?;
    let (rate, before) = (Figure::per_second("rate", rate), Figure::per_second("before", rate_before));
    Ok(vec![ReportRow::compare("smtp", [rate], [before]).at_least(0.9)])
}

/// The delay between two runs of the retention job. The job postpones the removal while another transaction uses the
/// tables.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// The longest that removing the day may take.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(900);

const YEAR: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// How long calls take while an expired day is removed and another transaction reads, compared with the same load
/// before the removal.
///
/// The reader's transaction has read every table and stays open for a while. Statements that wait for it must not block
/// anything else.
pub(super) async fn retention(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let scale = testbed.scale;
    let mut service = testbed.service(Protocol::Smtp, InboxLimits::COUNTS).await?;
    // This scenario removes the day itself; the service keeps everything.
    service.settings.retention.finished = YEAR;
    service.settings.retention.unresolved = YEAR;
    service.start(scale.callers).await?;
    let day = service.schema.create_expired_day().await?;
    testbed.generate(scale.expired_messages, async |n| day.fill(n).await).await?;

    testbed.begin_step("steady load");
    let load = service.half_rate(scale.messages).await?;
    let (steady, ()) = service.callers.send_during(load, sleep(scale.retention_phase)).await?;
    testbed.begin_step("removing the expired day");
    let (during, removed_in) = service.callers.send_during(load, remove_day(testbed, &service.schema, &day)).await?;
    let removed_in = removed_in?;
    service.wait_until_sent().await?;
    service.finish_with_others(ExpiredDay::retained_count(scale.expired_messages)).await?;

    let (during, steady) = (answer_times(&during), answer_times(&steady));
    let measured = [
        Figure::milliseconds("p99", percentile(&during, 99.0)?),
        Figure::milliseconds("longest", percentile(&during, 100.0)?),
        Figure::new("retired_in", removed_in.as_secs_f64(), Unit::Seconds),
        Figure::per_second("rate", load),
    ];
    let against = [
        Figure::milliseconds("steady_p99", percentile(&steady, 99.0)?),
        Figure::milliseconds("steady_longest", percentile(&steady, 100.0)?),
    ];
    Ok(vec![ReportRow::compare(format!("{} messages", scale.expired_messages), measured, against).at_most(2.0)])
}

/// Milliseconds from each call to its answer.
pub(super) fn answer_times(answers: &[AnsweredCall]) -> Vec<f64> {
    answers.iter().map(|call| milliseconds(call.answered_at - call.called_at)).collect()
}

/// Removes the expired day and returns how long that took. For the first `Scale::retention_phase`, another transaction
/// that has read every table stays open.
async fn remove_day(testbed: &Testbed<'_>, schema: &Schema, day: &ExpiredDay) -> Result<Duration, BenchError> {
    let mut reader = Some(schema.read_everything().await?);
    let started_at = Instant::now();
    while started_at.elapsed() < REMOVAL_TIMEOUT {
        // Run the job that the service runs periodically.
        RetentionJob::new(schema.outbox.clone(), Retention::default()).run_once().await?;
        let is_removed = day.has_at_most(ExpiredDay::retained_count(testbed.scale.expired_messages)).await?;
        if started_at.elapsed() >= testbed.scale.retention_phase
            && let Some(reader) = reader.take()
        {
            reader.commit().await?;
        } else if is_removed && reader.is_none() {
            return Ok(started_at.elapsed());
        }
        sleep(RETRY_DELAY).await;
    }
    Err(timed_out("the expired day to be removed", REMOVAL_TIMEOUT))
}
