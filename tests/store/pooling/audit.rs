//! The audit log through a pooler in transaction mode.

use postrider_config::Pooling;
use postrider_email::message::{ClientId, MessageId};
use postrider_store::{Actor, AuditAction, AuditFilter, AuditSource};

use super::Pooled;

#[tokio::test]
#[ignore = "needs pgbouncer"]
async fn entries_are_written_and_found() {
    let db = Pooled::new(Pooling::Transaction).await;
    let actor = Actor { client: ClientId::new("ada"), source: AuditSource::Console };
    let message = Some(MessageId::new_at(db.outbox.clock().now()));
    db.store.audit.record(&actor, AuditAction::SignIn, None).await.unwrap();
    db.store.audit.record(&actor, AuditAction::ViewContent, message).await.unwrap();
    let found = db.store.audit.list(&AuditFilter { message, ..AuditFilter::default() }, None, 10).await.unwrap();
    assert_eq!(found.iter().map(|entry| entry.action.as_str()).collect::<Vec<_>>(), ["VIEW_CONTENT"]);
}
