//! Removes the sessions of keys that have left the settings, so that they stay ended if a key is put back.

use std::{sync::Arc, time::Duration};

use tokio::time::{sleep, timeout};

use super::session::{KeyId, key_ids};
use crate::{
    config::{Reloadable, Settings},
    store::SessionStore,
};

/// How long the start of a process waits for the removal. A database may answer reads while its commits hang.
const START_TIMEOUT: Duration = Duration::from_secs(5);

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Ends sessions at the start of a process, and after each reload that removes a key.
pub(crate) struct Revocations {
    current: Reloadable<Settings>,
    store: SessionStore,
    /// The settings that were seen last.
    seen: Arc<Settings>,
    /// Whether the database may still have sessions of removed keys.
    is_due: bool,
}

impl Revocations {
    /// Ends the sessions of all keys that are not in the settings. If that fails, [`Self::run`] retries it.
    pub(crate) async fn start(current: &Reloadable<Settings>, store: SessionStore) -> Self {
        let seen = current.get();
        let ended = timeout(START_TIMEOUT, store.end_sessions_except(&key_ids(&seen))).await;
        Self { current: current.clone(), store, seen, is_due: !matches!(ended, Ok(Ok(()))) }
    }

    /// Ends the sessions of keys that a reload removes. Never returns.
    pub(crate) async fn run(self) {
        let Self { current, store, mut seen, mut is_due } = self;
        // The keys whose sessions stay valid: those in every version of the settings since the last successful removal.
        let mut kept = key_ids(&seen);
        loop {
            tokio::select! {
                biased;
                () = end_other_sessions(&store, kept.clone()), if is_due => {
                    (kept, is_due) = (key_ids(&seen), false);
                }
                reloaded = current.replaced(&seen) => {
                    let keys = key_ids(&reloaded);
                    if is_due {
                        kept.retain(|key| keys.contains(key));
                    } else {
                        is_due = kept.iter().any(|key| !keys.contains(key));
                        kept = keys;
                    }
                    seen = reloaded;
                }
            }
        }
    }
}

/// Retries until it succeeds.
async fn end_other_sessions(store: &SessionStore, kept: Vec<KeyId>) {
    while let Err(error) = store.end_sessions_except(&kept).await {
        tracing::debug!(%error, "the console sessions of removed keys could not be ended; trying again");
        sleep(RETRY_DELAY).await;
    }
}
