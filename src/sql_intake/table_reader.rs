//! Reads requests from the table of a source. Any number of processes can do so concurrently.
//!
//! A batch is deleted in a transaction that commits only after the batch was accepted. The reader does not remember the
//! last ID that it read, because it would then skip rows with lower IDs that commit later. It polls instead of using
//! `NOTIFY`, because `NOTIFY` would serialize the commits of callers.

use std::time::Duration;

use postrider_config::IntakeReader;
use postrider_email::message::MessageId;
use sqlx::{Row as _, postgres::PgRow};
use tokio::time::Instant;

use super::{
    SqlRequest,
    context::ReaderContext,
    problems::{Reporter, SourceFault},
    source::SourceConnection,
};

/// The delay after the first empty poll. It doubles with each further empty poll.
const MIN_POLL_DELAY: Duration = Duration::from_millis(5);

/// A long transaction keeps vacuum from removing deleted rows, and each poll then scans all of those rows. So the
/// reader backs off if an empty poll takes longer than `SLOW_POLL`. It waits for the duration of that poll times
/// `SLOW_POLL_FACTOR`, up to `MAX_SLOW_POLL_DELAY`.
const SLOW_POLL: Duration = Duration::from_millis(5);
const SLOW_POLL_FACTOR: u32 = 20;
const MAX_SLOW_POLL_DELAY: Duration = Duration::from_secs(5);

/// Forces an index scan. The table is usually empty, so its statistics lead Postgres to choose a sequential scan, which
/// would read the whole backlog for each batch.
const BY_INDEX: &str = "set local enable_seqscan = off; set local enable_bitmapscan = off; set local jit = off;";

enum Poll {
    Accepted,
    /// There was no request; `server_time` is how long the source took to find that out.
    Empty {
        server_time: Duration,
    },
}

/// Polls the table until the process stops.
pub(crate) async fn run(context: &ReaderContext) {
    let source = &context.source;
    let max_delay = match source.settings.reader {
        IntakeReader::Table => source.settings.poll_longest,
        // This source is set up to write requests to the write-ahead log. Its table is only a fallback, mainly for
        // times when nobody reads that log, so slower polling is enough.
        IntakeReader::Log => source.retry_delay(),
    };
    let mut connection = source.connection();
    let mut delay = Duration::ZERO;
    while !context.stop.is_cancelled() {
        let read = read_batch(context, &mut connection).await;
        delay = match read {
            Ok(Poll::Empty { server_time }) => delay_after_empty_poll(delay, max_delay, server_time),
            Ok(Poll::Accepted) => Duration::ZERO,
            Err(_) => source.delay_after_failure(),
        };
        context.report(Reporter::Table, read.err().as_slice());
        context.sleep(delay).await;
    }
}

fn delay_after_empty_poll(last_delay: Duration, max_delay: Duration, server_time: Duration) -> Duration {
    let usual = (last_delay * 2).max(MIN_POLL_DELAY).min(max_delay);
    if server_time > SLOW_POLL { usual.max((server_time * SLOW_POLL_FACTOR).min(MAX_SLOW_POLL_DELAY)) } else { usual }
}

async fn read_batch(context: &ReaderContext, connection: &mut SourceConnection<'_>) -> Result<Poll, SourceFault> {
    connection.connect().await?;
    let started_at = Instant::now();
    let rows =
        connection.run(&format!("{} {BY_INDEX} {}", context.source.begin_sql(), include_str!("take.sql"))).await?;
    if rows.is_empty() {
        let poll_time = started_at.elapsed();
        let commit_started_at = Instant::now();
        connection.run("commit").await?;
        // The empty commit measures one round trip. Subtract it, because network time is no load on the source.
        return Ok(Poll::Empty { server_time: poll_time.saturating_sub(commit_started_at.elapsed()) });
    }
    let accepted = accept(context, rows).await;
    connection.run(if accepted.is_ok() { "commit" } else { "rollback" }).await?;
    accepted.map(|()| Poll::Accepted)
}

async fn accept(context: &ReaderContext, rows: Vec<PgRow>) -> Result<(), SourceFault> {
    let mut requests = rows.into_iter().map(request_from_row).collect::<sqlx::Result<Vec<_>>>()?;
    requests.sort_by_key(|request| request.id.as_uuid());
    Ok(context.acceptor.accept(requests).await?)
}

fn request_from_row(row: PgRow) -> sqlx::Result<SqlRequest> {
    let id = MessageId::from_uuid(row.try_get("id")?).map_err(sqlx::Error::decode)?;
    Ok(SqlRequest { id, json: row.try_get::<String, _>("body")?.into() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_empty_poll_is_followed_by_a_longer_delay() {
        let ms = Duration::from_millis;
        for (last_delay, server_time, delay) in
            [(0, 1, 5), (40, 1, 80), (100, 70, 1400), (1400, 9000, 5000), (5000, 1, 100)]
        {
            assert_eq!(
                delay_after_empty_poll(ms(last_delay), ms(100), ms(server_time)),
                ms(delay),
                "{last_delay}, {server_time}"
            );
        }
    }
}
