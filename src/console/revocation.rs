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
    last_settings: Arc<Settings>,
    /// Whether the database may still have sessions of removed keys.
    is_due: bool,
}

impl Revocations {
    /// Ends the sessions of all keys that are not in the settings. If that fails, [`Self::run`] retries it.
    pub(crate) async fn start(current: &Reloadable<Settings>, store: SessionStore) -> Self {
        let last_settings = current.get();
        let result = timeout(START_TIMEOUT, store.end_sessions_except(&key_ids(&last_settings))).await;
        Self { current: current.clone(), store, last_settings, is_due: !matches!(result, Ok(Ok(()))) }
    }

    /// Ends the sessions of keys that a reload removes. Never returns.
    pub(crate) async fn run(self) {
        let Self { current, store, mut last_settings, mut is_due } = self;
        // The keys whose sessions stay valid: those in every version of the settings since the last successful removal.
        let mut valid_keys = key_ids(&last_settings);
        loop {
            tokio::select! {
                biased;
                () = end_other_sessions(&store, valid_keys.clone()), if is_due => {
                    valid_keys = key_ids(&last_settings);
                    is_due = false;
                }
                reloaded = current.replaced(&last_settings) => {
                    let keys = key_ids(&reloaded);
                    if is_due {
                        valid_keys.retain(|key| keys.contains(key));
                    } else {
                        is_due = valid_keys.iter().any(|key| !keys.contains(key));
                        valid_keys = keys;
                    }
                    last_settings = reloaded;
                }
            }
        }
    }
}

/// Retries until it succeeds.
async fn end_other_sessions(store: &SessionStore, valid_keys: Vec<KeyId>) {
    while let Err(error) = store.end_sessions_except(&valid_keys).await {
        tracing::debug!(%error, "the console sessions of removed keys could not be ended; trying again");
        sleep(RETRY_DELAY).await;
    }
}
