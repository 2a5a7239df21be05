//! Decides when watched files have changed and should be reloaded.
//!
//! The caller polls its files, and hashes them each time. Files are written in parts and one after another, so a change
//! counts only when two consecutive polls find the same hash.

use std::time::Duration;

/// How often watched files are polled for changes.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Compares the hashes of a set of files from one poll to the next.
pub struct ChangeDetector<Hash> {
    last_seen: Option<Hash>,
    /// The hash at the last reload, even if that reload failed, so that invalid files are reported only once.
    handled: Option<Hash>,
}

impl<Hash: Copy + Eq> ChangeDetector<Hash> {
    /// `loaded` is the hash of the files in use. If it is unknown, the first stable hash counts as a change.
    pub fn new(loaded: Option<Hash>) -> Self {
        Self { last_seen: loaded, handled: loaded }
    }

    /// Records the result of a poll, and returns whether the files should be reloaded.
    pub fn observe(&mut self, hash: Hash) -> bool {
        let is_stable = self.last_seen.replace(hash) == Some(hash);
        is_stable && self.handled != Some(hash)
    }

    /// Records that a reload of the files with this hash was attempted.
    pub fn mark_handled(&mut self, hash: Hash) {
        self.handled = Some(hash);
    }

    /// Makes the next stable hash count as a change, even if it was handled before.
    pub fn forget_handled(&mut self) {
        self.handled = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_counts_from_its_second_check_until_it_is_handled() {
        let mut detector = ChangeDetector::new(Some(1));
        assert_eq!([1, 2, 3, 3, 3].map(|hash| detector.observe(hash)), [false, false, false, true, true]);
        detector.mark_handled(3);
        assert!(!detector.observe(3));
        detector.forget_handled();
        assert!(detector.observe(3));
    }
}
