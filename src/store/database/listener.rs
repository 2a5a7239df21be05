//! A connection that receives notifications. It fails when it is lost or its server is no longer the primary.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use sqlx::{
    Row as _,
    postgres::{PgListener, PgNotification, PgPoolOptions},
};
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

use super::{Runner, Servers, close_connection, pool::no_answer, servers::WRITE_CHECK};

/// After this long without a notification, the server is asked whether it is still the primary. It is asked immediately
/// when another connection is lost or turns out to be read-only.
const PRIMARY_CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// A listening connection. It does not reconnect.
pub(crate) struct ListenConnection {
    listener: PgListener,
    servers: Arc<Servers>,
    /// The index of the connection's server in `servers`.
    server: usize,
    opened_at: Instant,
    /// Notified when another connection of this process fails.
    suspects: watch::Receiver<Option<Instant>>,
    statement_timeout: Duration,
}

impl Runner {
    pub(crate) async fn listen(&self, channel: &str) -> sqlx::Result<ListenConnection> {
        match self.try_listen(channel).await {
            // The server refused the connection. Opening a dedicated connection picks up a changed login or TLS mode,
            // which the second try then uses.
            Err(sqlx::Error::Database(_)) => close_connection(self.dedicated_connection().await?).await,
            listening => return listening,
        }
        self.try_listen(channel).await
    }

    async fn try_listen(&self, channel: &str) -> sqlx::Result<ListenConnection> {
        let (servers, limit) = (self.servers.clone(), self.statement_timeout);
        // Subscribe before connecting, so that the failure of another connection meanwhile is not missed.
        let suspects = servers.suspects.watch();
        let server = servers.first_to_try();
        let opened_at = Instant::now();
        let pool = PgPoolOptions::new()
            .max_connections(1)
            .idle_timeout(None)
            .max_lifetime(None)
            .acquire_timeout(self.pool.acquire_timeout())
            .connect_lazy_with(servers.options_of(server).application_name("postrider listener"));
        let listening = async {
            let mut listener = PgListener::connect_with(&pool).await?;
            listener.eager_reconnect(false);
            listener.listen(channel).await?;
            let mut listening =
                ListenConnection { listener, servers, server, opened_at, suspects, statement_timeout: limit };
            listening.expect_primary().await?;
            Ok::<_, sqlx::Error>(listening)
        };
        timeout(self.pool.acquire_timeout() + limit, listening).await.map_err(|_| no_answer(limit))?
    }
}

impl ListenConnection {
    /// Waits for the next notification; `None` when the connection is lost or its login was replaced. Fails if the
    /// server is no longer the primary.
    pub(crate) async fn next(&mut self) -> sqlx::Result<Option<PgNotification>> {
        loop {
            tokio::select! {
                received = self.listener.try_recv() => return received,
                Ok(()) = self.suspects.changed() => {}
                () = sleep(PRIMARY_CHECK_INTERVAL) => {}
            }
            if self.servers.has_replaced_login(self.opened_at) {
                return Ok(None);
            }
            self.expect_primary().await?;
        }
    }

    /// Fails if the server does not answer or is not the primary.
    async fn expect_primary(&mut self) -> sqlx::Result<()> {
        let answer = sqlx::raw_sql(WRITE_CHECK).fetch_one(&mut self.listener);
        let row = timeout(self.statement_timeout, answer).await.map_err(|_| no_answer(self.statement_timeout))??;
        let write_state: String = row.try_get(0)?;
        Ok(self.servers.expect_primary(self.server, &write_state)?)
    }
}
