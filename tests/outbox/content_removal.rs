//! Removal of the content of sent messages, if it is configured.

use postrider::{
    delivery::{OutcomeClass, Status},
    store::{ContentPurge, StoreError},
};

use super::{Draft, attempt, claim, settlement};
use crate::support::postgres::Database;

#[tokio::test]
async fn only_sent_messages_lose_their_content_and_keep_their_record() {
    let db = Database::new().await;
    let mut spent = ContentPurge::new(db.outbox.clone(), 3);
    let mut sent = Vec::new();
    for _ in 0..2 {
        sent.extend(Draft::default().accept(&db.outbox, 7).await);
        let claimed = claim(&db.outbox, 7).await;
        let settlements: Vec<_> =
            claimed.iter().map(|one| settlement(one, 1, vec![attempt("primary", &[OutcomeClass::Accepted])])).collect();
        db.outbox.settle(&settlements).await.unwrap();
        assert_eq!(spent.drop_sent().await.unwrap(), 7);
    }
    let refused = Draft::default().accept(&db.outbox, 1).await;
    let claimed = claim(&db.outbox, 1).await;
    let refusal = settlement(&claimed[0], 1, vec![attempt("primary", &[OutcomeClass::MessageRejected])]);
    db.outbox.settle(&[refusal]).await.unwrap();
    let canceled = Draft::default().accept(&db.outbox, 1).await;
    db.outbox.cancel(&canceled, None).await.unwrap();
    let waits = Draft::default().accept(&db.outbox, 1).await;
    assert_eq!(spent.drop_sent().await.unwrap(), 0);
    assert_eq!(ContentPurge::new(db.outbox.clone(), 3).drop_sent().await.unwrap(), 0, "another begins from the first");

    let contents = db.outbox.contents(&sent).await.unwrap();
    assert!(contents.iter().all(|(_, content)| matches!(content, Err(StoreError::Erased))));
    let others = [refused, canceled, waits].concat();
    assert!(db.outbox.contents(&others).await.unwrap().iter().all(|(_, content)| content.is_ok()));
    let told = db.outbox.status(&sent, None).await.unwrap();
    assert_eq!(told.len(), 14);
    for message in told {
        assert_eq!((message.status, message.recipients[0].as_str()), (Status::SuccessSent, "secret-0@example.org"));
        assert_eq!(message.events[0].detail.as_deref(), Some("so it said"));
    }
}
