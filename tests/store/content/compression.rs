//! Which content is compressed in the database, and when.

use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::email_to,
    invoice::{BODY_WORD, Invoice, SENDER},
};

use super::{TestBed, first_attachment, incompressible, submit_mime, with_every_way_in};

#[tokio::test]
async fn emails_of_every_way_in_are_compressed_unless_they_are_small_or_do_not_shrink() {
    let bed = TestBed::new().await;
    let app = bed.start(&with_every_way_in(bed.setup())).await;
    let ids = bed.send_by_every_way_in(&app).await;
    for (id, version) in ids.iter().zip([3, 3, 3, 3, 3, 4]) {
        let row = bed.database.content_row(id).await;
        assert!(row.version == version && row.part.is_none(), "{row:?}");
        assert!(row.size > Invoice(0).text().len() + Invoice(0).pdf().len() && row.length * 3 < row.size, "{row:?}");
    }

    let (request, pdf) = incompressible();
    let short = format!("From: {SENDER}\r\nSubject: Short\r\n\r\n{BODY_WORD}\r\n");
    let plain = [
        app.send(request).await,
        app.send(email_to("ada@example.net")).await,
        submit_mime(&app, Invoice(6), &short).await,
    ];
    for (id, version) in plain.iter().zip([1, 1, 2]) {
        let row = bed.database.content_row(id).await;
        assert_eq!((row.version, row.length), (version, row.size));
    }
    app.wait_for_all(&plain, Status::SuccessSent).await;
    assert!(first_attachment(&bed.received(&app, &plain[0]).await) == pdf, "the attachment differs");
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_process_with_compression_turned_off_stores_plain_content_and_reads_compressed_content() {
    let bed = TestBed::new().await;
    let compressing = bed.start(&bed.only_accepting()).await;
    let compressed = compressing.send(Invoice(6).request()).await;
    compressing.finish().await;
    assert_eq!(bed.database.content_row(&compressed).await.version, 3);

    let app = bed.start(&with_every_way_in(bed.setup()).set("database.compression", false)).await;
    let ids = bed.send_by_every_way_in(&app).await;
    for (id, version) in ids.iter().zip([1, 1, 1, 1, 1, 2]) {
        let row = bed.database.content_row(id).await;
        assert_eq!((row.version, row.length), (version, row.size));
    }
    Invoice(6).assert_whole(&bed.received(&app, &compressed).await);
    app.finish().await;
}
