//! A client of logical replication that reads only logical decoding messages and transaction boundaries (PostgreSQL
//! documentation: Streaming Replication Protocol, and Logical Replication Message Formats).
//!
//! This client exists because sqlx has no replication mode, and the crate `pgwire-replication` stops reading at a
//! message above its size limit. Any database role can write such a message to the log.

mod connection;
mod messages;

use std::time::Duration;

use bytes::BufMut as _;
use postgres_protocol::message::frontend;
use postrider_store::within;
use sqlx::postgres::PgConnectOptions;
use time::OffsetDateTime;
use tokio::time::Instant;

use connection::ReplicationConnection;
pub(super) use messages::LogEvent;
use messages::POSTGRES_EPOCH;

/// The `application_name` by which Postrider's processes recognize each other as the reader of a slot.
pub(super) const APPLICATION_NAME: &str = "postrider intake";

/// The SQLSTATE for a slot that another process reads.
const OBJECT_IN_USE: &str = "55006";

/// The first byte of the message in which a client reports its positions.
const STANDBY_STATUS_UPDATE: u8 = b'r';

/// A replication slot that is being read. Dropping it releases the slot.
pub(super) struct LogStream {
    connection: ReplicationConnection,
    timeout: Duration,
    received_lsn: i64,
    heartbeat_at: Instant,
}

impl LogStream {
    /// Reads the slot from its confirmed position; `None` if another process reads it. The server releases the slot if
    /// it gets no heartbeat for `timeout`.
    pub(crate) async fn start(options: &PgConnectOptions, slot: &str, timeout: Duration) -> sqlx::Result<Option<Self>> {
        let command = format!(
            "START_REPLICATION SLOT {slot} LOGICAL 0/0 \
            (proto_version '1', publication_names 'postrider_intake', messages 'true')"
        );
        let starting = async {
            let mut connection = ReplicationConnection::open(options, timeout).await?;
            connection.send(|out| frontend::query(&command, out)).await?;
            loop {
                let frame = connection.receive().await?;
                if frame.error_code().as_deref() == Some(OBJECT_IN_USE) {
                    return Ok(None);
                }
                // CopyBothResponse.
                if frame.into_result()?.tag == b'W' {
                    return Ok(Some(Self { connection, timeout, received_lsn: 0, heartbeat_at: Instant::now() }));
                }
            }
        };
        within(timeout, Box::pin(starting)).await
    }

    /// Waits for the next event. This is cancel safe.
    pub(crate) async fn next(&mut self) -> sqlx::Result<LogEvent> {
        let event = self.connection.receive().await?.into_event()?;
        if let LogEvent::Keepalive { lsn, wants_reply } = event {
            self.received_lsn = lsn;
            if wants_reply {
                self.heartbeat_at = Instant::now();
            }
        }
        Ok(event)
    }

    /// When the next heartbeat is due.
    pub(crate) fn heartbeat_at(&self) -> Instant {
        self.heartbeat_at
    }

    /// Shows the server that this process is alive, and asks it for a keepalive.
    ///
    /// A heartbeat reports 0 as its flush position. With a real position, a server that shuts down would wait until we
    /// have confirmed the whole log. If the outbox is on that same server, it would wait forever: we confirm a position
    /// only after storing it in the outbox, which is no longer possible then.
    pub(crate) async fn heartbeat_if_due(&mut self) -> sqlx::Result<()> {
        if Instant::now() < self.heartbeat_at {
            return Ok(());
        }
        self.confirm(0).await
    }

    /// Sends a standby status update, which lets the slot advance to `flushed_lsn`.
    pub(crate) async fn confirm(&mut self, flushed_lsn: i64) -> sqlx::Result<()> {
        let now_us = (OffsetDateTime::now_utc() - POSTGRES_EPOCH).whole_microseconds() as i64;
        let mut update = vec![STANDBY_STATUS_UPDATE];
        // The written, flushed and applied positions, then the current time.
        for field in [self.received_lsn, flushed_lsn, flushed_lsn, now_us] {
            update.put_i64(field);
        }
        // Requests a reply.
        update.put_u8(1);
        // Send several heartbeats per timeout, so that a late one does not lose the slot.
        self.heartbeat_at = Instant::now() + self.timeout / 6;
        let sent = self.connection.send(|out| frontend::CopyData::new(update.as_slice()).map(|data| data.write(out)));
        within(self.timeout, sent).await
    }
}
