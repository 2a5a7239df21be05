//! Removes the sessions of keys that have left the settings, so that they stay ended if a key is put back.

use std::time::Duration;

use tokio::time::sleep;

use super::session::{KeyId, key_ids};
use crate::{
    config::{Reloadable, Settings},
    store::SessionStore,
};

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Acts at the start, and after each reload that removes a key. Never returns.
pub(super) async fn end_revoked_sessions(current: Reloadable<Settings>, store: SessionStore) {
    let mut settings = current.get();
    // The keys whose sessions stay: those that were in all settings since the last removal that succeeded.
    let mut kept = key_ids(&settings);
    let mut is_due = true;
    loop {
        tokio::select! {
            biased;
            () = end_other_sessions(&store, kept.clone()), if is_due => {
                (kept, is_due) = (key_ids(&settings), false);
            }
            reloaded = current.replaced(&settings) => {
                let keys = key_ids(&reloaded);
                if is_due {
                    kept.retain(|key| keys.contains(key));
                } else {
                    is_due = kept.iter().any(|key| !keys.contains(key));
                    kept = keys;
                }
                settings = reloaded;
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
