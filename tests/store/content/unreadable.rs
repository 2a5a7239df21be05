//! Content that cannot be read: a message waits if that may pass, fails if it is damaged, and is never sent empty.

use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    bucket::Bucket,
    caller::{history, until},
    invoice::Invoice,
};

use super::{TestBed, send_batch, submit};

#[tokio::test]
async fn compressed_content_that_is_marked_as_plain_is_not_sent() {
    let bed = TestBed::new().await;
    let accepting = bed.start(&bed.only_accepting().submission()).await;
    let mut ids = send_batch(&accepting, 0..2).await;
    ids.extend([submit(&accepting, Invoice(2)).await, submit(&accepting, Invoice(3)).await]);
    accepting.finish().await;
    assert_eq!(bed.database.count("message where content_version > 2").await, 4);
    for (id, version) in ids.iter().zip([1, 2, 1, 2]) {
        bed.database.execute(&format!("update message set content_version = {version} where id = '{id}'")).await;
    }

    let app = bed.start(&bed.setup()).await;
    app.wait_for_all(&ids, Status::FailedNotRetryable).await;
    assert_eq!(bed.provider.inbox().count(), 0);
    app.finish().await;
}

/// Waits until the messages are postponed, and checks that this has used up nothing.
async fn assert_postponed(app: &TestApp, ids: &[String]) {
    for id in ids {
        let postponed = format!("pending where id = '{id}' and due_at > now() + interval '5 minutes'");
        until("it is postponed", || async { app.database.count(&postponed).await == 1 }).await;
        let status = app.status(id).await;
        assert_eq!((status.status(), status.rounds, history(&status)), (Status::NotYetSent, 0, Vec::new()));
        assert!(status.waiting_for.contains("its content, which could not be read"), "{}", status.waiting_for);
    }
}

#[tokio::test]
#[ignore = "needs weed"]
async fn a_message_waits_for_a_process_with_the_store_and_for_a_missing_object_and_fails_if_its_part_is_damaged() {
    let (bed, bucket) = tokio::join!(TestBed::new(), Bucket::new());
    let make_due = || bed.database.execute("update pending set due_at = now() where status = 'NOT_YET_SENT'");
    let accepting = bed.start(&bucket.add_to(bed.only_accepting())).await;
    let mut ids = send_batch(&accepting, 0..16).await;
    let missing = accepting.send(Invoice(16).request()).await;
    accepting.finish().await;

    let sending = bed.setup().set("retry.pause", "10m");
    let without_store = bed.start(&sending).await;
    assert_postponed(&without_store, &ids).await;
    assert_postponed(&without_store, std::slice::from_ref(&missing)).await;
    without_store.finish().await;

    let missing_object = bed.database.content_row(&missing).await.part.unwrap().object;
    let backup = bucket.read(&missing_object).await;
    bucket.delete(&missing_object).await;
    let damaged = damage_a_part_of_a_shared_object(&bed, &bucket).await;
    make_due().await;
    let app = bed.start(&bucket.add_to(sending)).await;
    assert_postponed(&app, std::slice::from_ref(&missing)).await;
    app.wait_for(&damaged, Status::FailedNotRetryable).await;

    bucket.write(&missing_object, backup).await;
    make_due().await;
    ids.push(missing);
    for (number, id) in ids.iter().enumerate().filter(|(_, id)| **id != damaged) {
        Invoice(number).assert_whole(&bed.received(&app, id).await);
    }
    assert_eq!(bed.provider.inbox().count(), 16);
    app.finish().await;
}

/// Changes one bit of a part that is not the first of its object. Returns the ID of its message.
async fn damage_a_part_of_a_shared_object(bed: &TestBed, bucket: &Bucket) -> String {
    let mut parts = bed.database.content_rows().await.into_iter().map(|(id, row)| (id, row.part.unwrap()));
    let (id, part) = parts.find(|(_, part)| part.range.start > 0).expect("the emails of a batch share objects");
    let mut object = bucket.read(&part.object).await;
    object[part.range.start + part.range.len() / 2] ^= 1;
    bucket.write(&part.object, object).await;
    id
}
