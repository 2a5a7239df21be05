//! Shares a value that is replaced when the settings are reloaded.

use std::{fmt, sync::Arc};

use tokio::sync::watch;

/// A value that a reload replaces. Clones share it.
///
/// Call `get` once for each request or step, and do not keep the result longer. A replaced value that is still held
/// keeps its connections open.
pub struct Reloadable<T>(watch::Sender<Arc<T>>);

impl<T> Reloadable<T> {
    pub fn new(value: T) -> Self {
        Self(watch::Sender::new(Arc::new(value)))
    }

    /// The current value.
    pub fn get(&self) -> Arc<T> {
        self.0.borrow().clone()
    }

    /// Replaces the value. Callers that hold the previous one keep using it until they drop it.
    pub fn set(&self, value: T) {
        self.0.send_replace(Arc::new(value));
    }

    /// Waits until `previous` has been replaced, and returns the current value.
    pub async fn replaced(&self, previous: &Arc<T>) -> Arc<T> {
        // Cannot fail: `self` holds the sender.
        drop(self.0.subscribe().wait_for(|value| !Arc::ptr_eq(value, previous)).await);
        self.get()
    }
}

impl<T> Clone for Reloadable<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T: Default> Default for Reloadable<T> {
    fn default() -> Self {
        Self::new(T::default())
    }
}

impl<T> fmt::Debug for Reloadable<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reloadable").finish_non_exhaustive()
    }
}
