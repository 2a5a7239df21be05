//! The rows of MIME emails.

use std::sync::Arc;

use postrider_email::message::{EmailAddress, Message, Requirement};
use postrider_store::{NewMessage, StoreError};
use postrider_test_support::{
    original::{self, MAIL_FROM, STRANGER},
    outbox::{Draft, insert},
    postgres::Database,
};

use super::erase::erase;

fn new_mime_message(db: &Database, message: Message) -> NewMessage {
    let new = Draft::default().new_message(&db.outbox);
    NewMessage { message: Arc::new(Message { email: message.email, ..Message::clone(&new.message) }), ..new }
}

#[tokio::test]
async fn only_mime_emails_have_version_2_whether_alone_or_in_a_batch() {
    let db = Database::new().await;
    let with_fields = || Draft::default().new_message(&db.outbox);
    let [a, b, c, d] = original::REQUIREMENTS.map(|requirement| new_mime_message(&db, original::message(requirement)));
    let batches = [vec![a], vec![with_fields()], vec![with_fields(), b, c, with_fields(), d]];
    for batch in &batches {
        insert(&db.outbox.clone().with_compression(false), batch).await.unwrap();
    }
    for NewMessage { message, .. } in batches.iter().flatten() {
        let version: i16 = db.scalar(&format!("select content_version from message where id = '{}'", message.id)).await;
        assert_eq!(version, if message.email.original().is_some() { 2 } else { 1 });
        let (_, read) = db.outbox.contents(&[message.id]).await.unwrap().remove(0);
        assert_eq!(read.unwrap().email, message.email);
    }

    // A row that claims an original and has none must not be sent as an empty email.
    db.execute("update message set content_version = 2").await;
    let (_, read) = db.outbox.contents(&[batches[1][0].message.id]).await.unwrap().remove(0);
    assert!(matches!(read, Err(StoreError::Unreadable(_))));
}

#[tokio::test]
async fn erasure_finds_the_last_of_any_number_of_addresses_and_none_in_the_text() {
    let db = Database::new().await;
    let in_text = "mentioned-only-in-the-text@example.org";
    for address in [MAIL_FROM, STRANGER, "Other-9999@example.org"] {
        // This line has the bytes of an encoded address.
        let mime = format!("Subject: Marker\r\n\r\n{}{in_text}\r\n", char::from(in_text.len() as u8));
        let mut message = original::message_of(mime.as_bytes(), Requirement::SevenBit);
        let others = (0..10_000).map(|n| EmailAddress::parse(&format!("other-{n}@example.org")).unwrap());
        original::of(&mut message).other_addresses.extend(others);
        let new = new_mime_message(&db, message);
        let id = new.message.id;
        insert(&db.outbox, &[new]).await.unwrap();
        db.outbox.cancel(&[id], None).await.unwrap();

        assert_eq!(erase(&db.outbox, in_text).await, 0);
        assert_eq!(erase(&db.outbox, address).await, 1, "{address}");
        assert_eq!(db.count("message where content <> ''").await, 0);
        assert_eq!(erase(&db.outbox, address).await, 0);
    }
}
