//! What goes to the store, and into which objects.

use std::sync::Arc;

use futures_util::future::join_all;
use postrider_email::message::MessageId;
use postrider_intake::CommitQueue;
use postrider_store::{NewMessage, Notifier, Outbox};
use postrider_test_support::{
    bucket::Bucket,
    caller::email_to,
    invoice::{BODY_WORD, Invoice},
    outbox::Draft,
    postgres::Database,
};

use super::{TestBed, first_attachment, incompressible, resend, with_every_way_in};

/// The first bytes of every zstd frame (RFC 8878, section 3.1.1).
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

fn contains(bytes: &[u8], wanted: &[u8]) -> bool {
    memchr::memmem::find(bytes, wanted).is_some()
}

#[tokio::test]
#[ignore = "needs weed"]
async fn emails_of_every_way_in_are_encrypted_in_the_store_unless_they_are_small() {
    let (bed, bucket) = tokio::join!(TestBed::new(), Bucket::new());
    let app = bed.start(&bucket.add_to(with_every_way_in(bed.setup()))).await;
    let mut ids = bed.send_by_every_way_in(&app).await;
    let (request, pdf) = incompressible();
    ids.push(app.send(request).await);
    assert!(first_attachment(&bed.received(&app, &ids[6]).await) == pdf, "the attachment differs");
    for (id, version) in ids.iter().zip([3, 3, 3, 3, 3, 4, 3]) {
        let row = bed.database.content_row(id).await;
        assert!(row.version == version && row.size > 4_000 && row.length < 500, "{row:?}");
        let part = row.part.expect("it is in the store");
        let object = bucket.read(&part.object).await;
        assert!(!object[part.range].starts_with(&ZSTD_MAGIC), "the part is only compressed");
        for plain in [BODY_WORD.as_bytes(), b"example.net", b"invoice.pdf", &pdf[1_000..1_016]] {
            assert!(!contains(&object, plain), "{plain:?}");
        }
    }
    let largest_row: i32 = bed.database.scalar("select max(pg_column_size(message.*)) from message").await;
    assert!(largest_row < 1_000, "{largest_row}");

    let small = app.send(email_to("ada@example.net")).await;
    bed.received(&app, &small).await;
    assert_eq!(bed.database.content_row(&small).await.version, 1);
    app.finish().await;

    // A process that does not write still reads.
    let reading = bed.start(&bucket.add_to(bed.setup()).set("content_store.write", false)).await;
    let copy = resend(&reading, &ids[0]).await.unwrap();
    Invoice(0).assert_whole(&bed.received(&reading, &copy).await);
    let row = bed.database.content_row(&copy).await;
    assert!(row.version == 3 && row.part.is_none(), "{row:?}");
    reading.finish().await;
}

fn new_message(outbox: &Outbox, invoice: Invoice) -> NewMessage {
    let mut new = Draft::default().new_message(outbox);
    Arc::make_mut(&mut new.message).email.text = Some(invoice.text());
    new
}

async fn text_of(outbox: &Outbox, id: MessageId) -> String {
    outbox.contents(&[id]).await.unwrap().remove(0).1.unwrap().email.text.unwrap()
}

#[tokio::test]
#[ignore = "needs weed"]
async fn the_commit_queue_uploads_into_shared_objects_of_the_right_day() {
    let (database, bucket) = tokio::join!(Database::new(), Bucket::new());
    let outbox = bucket.outbox(&database).await;
    let queue = CommitQueue::new(outbox.clone(), 64 << 20, None, Notifier::default());
    let uploads = Uploads { database, bucket, outbox, queue };
    concurrent_calls_share_objects(&uploads).await;
    a_message_that_gets_an_id_of_another_day_is_uploaded_again(&uploads).await;
}

struct Uploads {
    database: Database,
    bucket: Bucket,
    outbox: Outbox,
    queue: CommitQueue,
}

async fn concurrent_calls_share_objects(Uploads { database, bucket, outbox, queue }: &Uploads) {
    let receipts = join_all((0..64).map(|number| queue.accept(new_message(outbox, Invoice(number))))).await;
    let ids: Vec<MessageId> = receipts.into_iter().map(|receipt| receipt.unwrap().id).collect();

    let objects = bucket.objects().await;
    assert!((1..=16).contains(&objects.len()), "{} objects for 64 calls", objects.len());
    assert_eq!(database.needed_objects().await, objects);
    assert_eq!(database.content_rows().await.values().filter(|row| row.part.is_some()).count(), 64);
    let contents = outbox.contents(&ids).await.unwrap();
    assert_eq!(contents.len(), 64);
    for (id, content) in contents {
        let number = ids.iter().position(|accepted| *accepted == id).unwrap();
        assert_eq!(content.unwrap().email.text, Some(Invoice(number).text()));
    }
}

async fn a_message_that_gets_an_id_of_another_day_is_uploaded_again(uploads: &Uploads) {
    let Uploads { database, bucket, outbox, queue } = uploads;
    for (number, hours) in [-30, 30].into_iter().enumerate() {
        outbox.clock().correct(time::Duration::hours(hours));
        let new = new_message(outbox, Invoice(number));
        let id = queue.accept(new.clone()).await.unwrap().id;
        assert_ne!(id.time().date(), new.message.id.time().date());
        let part = database.content_row(&id.to_string()).await.part.expect("it is in the store");
        assert!(bucket.objects().await.contains(&part.object), "{part:?}");
        assert_eq!(text_of(outbox, id).await, Invoice(number).text());
    }
}
