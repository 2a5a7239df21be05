//! After retention, the sweep deletes the objects that no row needs, and no others.

use std::collections::BTreeSet;

use futures_util::stream::{self, StreamExt as _};
use postrider_config::Retention;
use postrider_email::message::MessageId;
use postrider_proto::v1::Status;
use postrider_store::{Outbox, RetentionJob, StoreError};
use postrider_test_support::{bucket::Bucket, caller::email_to, invoice::Invoice, process::Process};
use time::{Duration, OffsetDateTime, macros::format_description};
use uuid::Uuid;

use super::{TestBed, send_batch};

/// Longer than finished messages are kept.
const LATER: Duration = Duration::days(9);

/// The name of an object that was written at that time.
fn object_in(folder: &str, written_at: OffsetDateTime) -> String {
    format!("{folder}/{}", MessageId::new_at(written_at))
}

/// The first run of retention and the sweep in a process. Returns how many objects were deleted.
async fn retain_and_sweep(outbox: &Outbox) -> Result<u64, StoreError> {
    let mut job = RetentionJob::new(outbox.clone(), Retention::default());
    job.run_at(outbox.clock().now()).await.unwrap();
    job.sweep().await
}

/// Sends invoices of which the first and the last fail, so each day has a failed one. Returns the IDs of these.
async fn send_and_fail(bed: &TestBed, bucket: &Bucket) -> [String; 2] {
    let app = bed.start(&bucket.add_to(bed.setup())).await;
    // Its row is kept too, and names no object.
    app.wait_for(&app.send(email_to("small@bad.example")).await, Status::FailedNotRetryable).await;
    let first = app.send(Invoice(0).request_to("first@bad.example")).await;
    let sent = [send_batch(&app, 2..10).await, send_batch(&app, 10..18).await].concat();
    let last = app.send_batch(vec![Invoice(18).request(), Invoice(1).request_to("last@bad.example")]).await;
    let [beside, last] = <[_; 2]>::try_from(last).unwrap().map(Result::unwrap);
    app.wait_for_all(&[sent, vec![beside]].concat(), Status::SuccessSent).await;
    let failed = [first, last];
    app.wait_for_all(&failed, Status::FailedNotRetryable).await;
    app.finish().await;
    failed
}

#[tokio::test]
#[ignore = "needs weed"]
async fn the_sweep_deletes_exactly_the_objects_that_no_row_needs() {
    let (bed, bucket) = tokio::join!(TestBed::new(), Bucket::new());
    let failed = send_and_fail(&bed, &bucket).await;
    let object = bed.database.content_row(&failed[0]).await.part.unwrap().object;
    let (folder, now) = (object.rsplit_once('/').unwrap().0, OffsetDateTime::now_utc());
    let day = folder.split_once('/').unwrap().1;
    let others = BTreeSet::from([
        object_in(folder, now + LATER - Duration::hours(20)),
        format!("{folder}/notes.txt"),
        object_in(&format!("{folder}/backup"), now),
        object_in(&format!("{}/{day}", Uuid::now_v7()), now),
    ]);
    // An upload whose commit has failed.
    let orphan = object_in(folder, now);
    for name in others.iter().chain([&orphan]) {
        bucket.write(name, "some bytes").await;
    }
    let all = bucket.objects().await;

    let outbox = bucket.outbox(&bed.database).await;
    outbox.clock().correct(Duration::days(3));
    assert_eq!(retain_and_sweep(&outbox).await.unwrap(), 0, "the day is not past retention");

    outbox.clock().correct(LATER);
    bed.database.execute("update message set content_version = 99 where content_version = 3").await;
    // It is unknown which objects the rows of a later version need.
    let skipped = retain_and_sweep(&outbox).await;
    assert!(matches!(skipped, Ok(0) | Err(StoreError::NewerVersion { .. })), "{skipped:?}");
    assert_eq!((bed.database.count("message").await, &bucket.objects().await), (3, &all));

    bed.database.execute("update message set content_version = 3 where content_version = 99").await;
    let as_a_copy = "update outbox_identity set owner = 'the original' where owner is not null";
    bed.database.execute(as_a_copy).await;
    assert_eq!(retain_and_sweep(&outbox).await.unwrap(), 0, "a copy of the database deletes nothing");
    bed.database.execute("update outbox_identity set owner = null").await;
    let deleted = retain_and_sweep(&outbox).await.unwrap();
    let left = bucket.objects().await;
    assert_eq!(left, &bed.database.needed_objects().await | &others);
    assert!(deleted >= 3 && deleted == (all.len() - left.len()) as u64, "{deleted} of {all:#?}");
    for (number, id) in failed.iter().enumerate() {
        let message = outbox.contents(&[id.parse().unwrap()]).await.unwrap().remove(0).1.unwrap();
        assert!(message.email.attachments[0].content == Invoice(number).pdf(), "the attachment differs");
    }
    assert_eq!(retain_and_sweep(&outbox).await.unwrap(), 0);

    bed.database.execute("update pending set failed_at = now() - interval '100 days'").await;
    retain_and_sweep(&outbox).await.unwrap();
    assert_eq!((bed.database.count("message").await, bucket.objects().await), (0, others));
}

#[tokio::test]
#[ignore = "needs weed"]
async fn a_process_that_maintains_sweeps_more_objects_than_one_page_lists() {
    let (bed, bucket) = tokio::join!(TestBed::new(), Bucket::new());
    let outbox = bucket.outbox(&bed.database).await;
    outbox.clock().correct(-LATER);
    let then = outbox.clock().now();
    outbox.create_partitions(0).await.unwrap();
    let identity: Uuid = bed.database.scalar("select id from outbox_identity").await;
    let day = then.format(format_description!("[year][month][day]")).unwrap();
    let folder = format!("{identity}/{day}");
    // S3 lists 1,000 objects a page.
    let orphans: Vec<String> = (0..1_020).map(|_| object_in(&folder, then)).collect();
    stream::iter(&orphans).for_each_concurrent(8, |orphan| bucket.write(orphan, "")).await;

    let service = Process::start(&bed.database, &bucket.add_to(bed.setup()).set("retention.interval", "200ms")).await;
    let swept = service.wrote("objects that no message needs were deleted").await;
    assert!(swept.contains("\"objects\":1020"), "{swept}");
    assert!(!bucket.objects().await.iter().any(|object| object.starts_with(&folder)));
    service.finish().await;
}
