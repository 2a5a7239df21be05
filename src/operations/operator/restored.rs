//! Releases the messages that are held because the database was restored.

use postrider_primitives::boxed;
use postrider_store::{Actor, AuditAction};

use super::{Error, Operator, audit::target};

impl Operator {
    /// Counts the messages that a release would let be sent.
    #[boxed]
    pub async fn count_restored(&self) -> Result<u64, Error> {
        // A cached count could include messages that the operator has just canceled.
        self.backlog.clear();
        Ok(self.backlog.get().await?.restored)
    }

    /// Lets all held messages be sent, and returns how many there were.
    #[boxed]
    pub async fn release_restored(&self, actor: &Actor) -> Result<u64, Error> {
        let target = target::described("messages of a restored database".to_owned());
        let entry = self.begin_audit(actor, AuditAction::ReleaseRestoredMessages, target).await?;
        let release = async {
            let messages = self.store.outbox.release_restored().await?;
            tracing::info!(messages, "the messages of a restored database were released");
            self.notifier.lanes_changed();
            self.backlog.clear();
            Ok::<_, Error>(messages)
        };
        entry.close(release.await, |count| format!("{count} released")).await
    }
}
