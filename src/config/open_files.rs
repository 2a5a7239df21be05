//! Shares the files that a process may open between its callers and its own connections.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::{Role, Settings};

/// The files that a process needs whatever its settings are. The port for metrics takes up to 128 of them.
const BASE_FILES: usize = 256;

/// Callers get at least this fraction of the files.
const MIN_SHARE_DIVISOR: usize = 4;

/// The most connections of callers that each port keeps open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionLimits {
    pub api: usize,
    pub submission: usize,
    pub events: usize,
}

/// Raises the soft limit of open files to the hard one. Containers and shells set it to 1,024, for programs that use
/// select(2).
pub fn raise_file_limit() {
    let hard = getrlimit(Resource::Nofile).maximum;
    // If the system refuses, the connections are fitted to the soft limit.
    setrlimit(Resource::Nofile, Rlimit { current: hard, maximum: hard }).unwrap_or_default();
}

fn file_limit() -> usize {
    getrlimit(Resource::Nofile).current.and_then(|limit| limit.try_into().ok()).unwrap_or(usize::MAX)
}

impl Settings {
    /// The limits that are set, lowered in proportion if callers could otherwise take the files that sending needs.
    pub fn connection_limits(&self) -> ConnectionLimits {
        let wanted = self.files_for_callers();
        let limit = file_limit();
        let available = limit.saturating_sub(self.own_files()).max(limit / MIN_SHARE_DIVISOR).min(wanted);
        let fit = |connections: usize| (connections * available / wanted).max(1);
        ConnectionLimits {
            api: fit(self.server.max_connections),
            submission: fit(self.submission.max_connections),
            events: self.events.listen.map_or(self.events.max_connections, |_| fit(self.events.max_connections)),
        }
    }

    /// Warns if the limit of open files is too low for the settings.
    pub fn file_warning(&self) -> Option<String> {
        let (limit, needed) = (file_limit(), self.own_files() + self.files_for_callers());
        (limit < needed && self.process.roles.has(Role::Api)).then(|| {
            format!(
                "the process may open only {limit} files, so the API keeps at most {} connections open; raise the \
                 limit to {needed} (ulimit -n, LimitNOFILE), or lower max_connections of server, submission and events",
                self.connection_limits().api
            )
        })
    }

    fn files_for_callers(&self) -> usize {
        let has_submission = self.submission.listen.is_some() || self.submission.listen_tls.is_some();
        let submission = if has_submission { self.submission.max_connections } else { 0 };
        self.server.max_connections + submission + self.events.listen.map_or(0, |_| self.events.max_connections)
    }

    fn own_files(&self) -> usize {
        let providers: usize = self.providers.values().map(|provider| provider.concurrency).sum();
        let webhooks: usize = self.clients.values().map(|client| client.webhook.concurrency).sum();
        // A connection to the database may go through a tunnel, which takes three files.
        let database = 3 * self.database.max_connections as usize;
        BASE_FILES + database + providers + webhooks
    }
}
