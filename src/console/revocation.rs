//! Deletes the console sessions of API keys that were removed from the settings. Otherwise such a session would become
//! valid again if its key were added back.

use std::{sync::Arc, time::Duration};

use postrider_config::{Reloadable, Settings};
use postrider_primitives::boxed;
use postrider_store::SessionStore;
use tokio::time::{sleep, timeout};

use super::session::{KeyId, key_ids};

/// How long a starting process waits for the sessions to be deleted. The wait is limited because a database may answer
/// reads while its commits hang.
const START_TIMEOUT: Duration = Duration::from_secs(5);

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Ends sessions at the start of a process, and after each reload that removes a key.
pub struct Revocations {
    current: Reloadable<Settings>,
    store: SessionStore,
    last_settings: Arc<Settings>,
    /// Whether the database may still have sessions of removed keys.
    needs_cleanup: bool,
}

impl Revocations {
    /// Ends the sessions of all keys that are not in the settings. If that fails, [`Self::run`] retries it.
    #[boxed]
    pub async fn start(current: &Reloadable<Settings>, store: SessionStore) -> Self {
        let last_settings = current.get();
        let result = timeout(START_TIMEOUT, store.end_sessions_except(&key_ids(&last_settings))).await;
        Self { current: current.clone(), store, last_settings, needs_cleanup: !matches!(result, Ok(Ok(()))) }
    }

    /// Ends the sessions of keys that a reload removes. Never returns.
    #[boxed]
    pub async fn run(self) {
        let Self { current, store, mut last_settings, mut needs_cleanup } = self;
        // A key's sessions stay valid only if the key has been in the settings without interruption since sessions were
        // last deleted successfully.
        let mut valid_keys = key_ids(&last_settings);
        loop {
            tokio::select! {
                biased;
                () = end_other_sessions(&store, valid_keys.clone()), if needs_cleanup => {
                    valid_keys = key_ids(&last_settings);
                    needs_cleanup = false;
                }
                reloaded = current.replaced(&last_settings) => {
                    let keys = key_ids(&reloaded);
                    if needs_cleanup {
                        valid_keys.retain(|key| keys.contains(key));
                    } else {
                        needs_cleanup = valid_keys.iter().any(|key| !keys.contains(key));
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
