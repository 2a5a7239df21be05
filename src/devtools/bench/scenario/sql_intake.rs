//! Measures SQL intake: the throughput of each reader, the cost to the caller's transaction, and the latency.
//!
//! A *reader* takes requests from the caller's database, either from a table or from the write-ahead log.

use std::time::Duration;

use postrider_config::{IntakeReader, IntakeSource};
use postrider_sql_intake as sql_intake;
use tokio::time::{Instant, sleep};

use super::latency::KEEP_ARRIVAL_TIMES;
use crate::{
    bench::{
        BenchError, Figure, ReportRow,
        figures::{percentile, percentiles, rate},
        load::{AnsweredCall, run_in_batches},
        provider::Protocol,
        service::{Delivery, TestService, milliseconds},
        source::{INSERT, SEND, SESSIONS, SqlCaller},
        testbed::Testbed,
        with_context,
    },
    sandbox::postgres::{Postgres, PostgresOptions},
};

/// The maximum delay before each transaction of `send_singles`. The delay is random, so that the transactions do not
/// fall into step with the reader's polls.
const MAX_DELAY: Duration = Duration::from_millis(100);

/// Measures the table reader and the log reader. The source is always a private Postgres, because the user's server may
/// hold real requests or lack logical replication.
pub(super) async fn readers(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let postgres = Postgres::start(PostgresOptions::default().with_logical_replication()).await?;
    let mut rows = Vec::new();
    for (name, reader) in [("table", IntakeReader::Table), ("log", IntakeReader::Log)] {
        postgres.create_database(name).await?;
        let caller = SqlCaller::connect(&postgres.url(name)).await?;
        let mut service = testbed.service(Protocol::Smtp, KEEP_ARRIVAL_TIMES).await?;
        let source = IntakeSource { url: Some(postgres.url(name).into()), reader, ..IntakeSource::default() };
        service.settings.intake.insert(name.to_owned(), source);
        sql_intake::install(&service.settings, name).await.map_err(with_context("the function was not installed"))?;
        service.start(1).await?;
        if reader == IntakeReader::Log {
            caller.wait_for_log_reader().await?;
        }

        let measure = async |messages| rates(&service, &caller, messages).await;
        let [backlog, with_callers] = testbed.medians(name, testbed.scale.messages, measure).await?;
        testbed.begin_step(&format!("{name}, single transactions"));
        let (answers, [send, insert]) = send_singles(&service, &caller, testbed.scale.single_messages).await?;
        service.finish().await?;

        let delays: Vec<f64> = service.deliveries(&answers).iter().map(Delivery::delay).collect();
        let median = Figure::milliseconds("median", percentile(&delays, 50.0)?);
        let median = if reader == IntakeReader::Log { median.at_most(50.0) } else { median };
        let rates = [Figure::per_second("rate", backlog), Figure::per_second("with_callers", with_callers)];
        let (send, insert) = (Figure::milliseconds("send_email", send), Figure::milliseconds("insert", insert));
        rows.extend([
            ReportRow::new(format!("{name}, rate"), rates),
            ReportRow::compare(format!("{name}, transaction"), [send], [insert]),
            ReportRow::new(
                format!("{name}, latency"),
                [median, Figure::milliseconds("p99", percentile(&delays, 99.0)?)],
            ),
        ]);
        testbed.remove_schemas().await?;
    }
    Ok(rows)
}

/// Returns two rates, in requests per second until all are SUCCESS_SENT. For the first rate, one transaction commits
/// all requests, and the timing starts at that commit. For the second, concurrent sessions commit one request at a
/// time, and the timing starts at their first call.
async fn rates(service: &TestService, caller: &SqlCaller, messages: u64) -> Result<[f64; 2], BenchError> {
    caller.send_together(service.callers.reserve_numbers(messages)).await?;
    let committed = Instant::now();
    service.wait_until_sent().await?;
    let backlog = rate(messages, committed.elapsed());

    let started_at = Instant::now();
    let caller = caller.clone();
    run_in_batches(SESSIONS, service.callers.reserve_numbers(messages), 1, move |numbers| {
        let caller = caller.clone();
        async move { Ok(caller.commit(SEND, numbers.start).await.map(drop)?) }
    })
    .await?;
    service.wait_until_sent().await?;
    Ok([backlog, rate(messages, started_at.elapsed())])
}

/// Commits one request at a time, alternating `send_email` calls with plain inserts. Returns the answers to the sends,
/// and the median milliseconds of a send and of an insert.
async fn send_singles(
    service: &TestService,
    caller: &SqlCaller,
    messages: u64,
) -> Result<(Vec<AnsweredCall>, [f64; 2]), BenchError> {
    let after_delay = async |statement, number| {
        sleep(MAX_DELAY.mul_f64(rand::random())).await;
        caller.commit(statement, number).await
    };
    let mut answers = Vec::new();
    let mut times = Vec::new();
    for number in service.callers.reserve_numbers(messages) {
        let sent = after_delay(SEND, number).await?;
        let inserted = after_delay(INSERT, number).await?;
        times.push([sent, inserted].map(|answer| milliseconds(answer.answered_at - answer.called_at)));
        answers.push(sent);
    }
    service.wait_until_sent().await?;
    Ok((answers, percentiles(&times, 50.0)?))
}
