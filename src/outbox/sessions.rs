//! Stores the sessions of the console, by the hash of their cookie. Each call is one statement.

use std::time::Duration;

use super::{Outbox, OutboxError};

impl Outbox {
    /// Stores a session, and removes those that have expired.
    pub(crate) async fn begin_session(&self, hash: &[u8], lifetime: Duration) -> Result<(), OutboxError> {
        let statement = || {
            sqlx::query!(
                "with expired as (
                    delete from console_session
                    where expires_at < now()
                )
                insert into console_session (cookie_hash, expires_at)
                values ($1, now() + make_interval(secs => $2))
                on conflict do nothing",
                hash,
                lifetime.as_secs_f64()
            )
            .execute(&self.database)
        };
        self.database.repeat("begin_session", statement).await.map(drop)
    }

    /// The time since a session began or was renewed; `None` if it has ended or expired.
    pub(crate) async fn session_idle_time(&self, hash: &[u8]) -> Result<Option<Duration>, OutboxError> {
        let statement = || {
            sqlx::query_scalar!(
                r#"select extract(epoch from now() - used_at)::double precision as "seconds!"
                from console_session
                where cookie_hash = $1
                    and expires_at > now()"#,
                hash
            )
            .fetch_optional(&self.database)
        };
        let seconds = self.database.repeat("find_session", statement).await?;
        Ok(seconds.map(|seconds| Duration::try_from_secs_f64(seconds).unwrap_or_default()))
    }

    /// Restarts the idle time of a session.
    pub(crate) async fn renew_session(&self, hash: &[u8]) -> Result<(), OutboxError> {
        let statement = sqlx::query!("update console_session set used_at = now() where cookie_hash = $1", hash);
        statement.execute(&self.database).await?;
        Ok(())
    }

    /// Removes a session. Returns whether it was stored.
    pub(crate) async fn end_session(&self, hash: &[u8]) -> Result<bool, OutboxError> {
        let statement =
            || sqlx::query!("delete from console_session where cookie_hash = $1", hash).execute(&self.database);
        Ok(self.database.repeat("end_session", statement).await?.rows_affected() > 0)
    }
}
