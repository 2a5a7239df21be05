//! What operators and maintenance do with content is the same wherever it is stored.

use postrider_config::KeyHash;
use postrider_proto::v1::{
    EraseMessagesRequest, ListMessagesRequest, ProviderMode, SendEmailRequest,
    operator_service_client::OperatorServiceClient,
};
use postrider_store::ContentPurge;
use postrider_test_support::{
    app::TestApp,
    bucket::Bucket,
    caller::until,
    invoice::{BODY_WORD, Invoice},
    setup::Setup,
    visitor::Visitor,
};

use super::{TestBed, resend, show, submit, submit_mime, with_every_way_in};

const FIELDS: Invoice = Invoice(1);
const SUBMITTED: Invoice = Invoice(2);

#[tokio::test]
#[ignore = "slow"]
async fn compressed_emails_are_found_shown_sent_again_erased_and_dropped() {
    let bed = TestBed::new().await;
    operate(&bed, bed.setup()).await;
}

#[tokio::test]
#[ignore = "needs weed"]
async fn emails_in_the_store_are_found_shown_sent_again_erased_and_dropped() {
    let (bed, bucket) = tokio::join!(TestBed::new(), Bucket::new());
    operate(&bed, bucket.add_to(bed.setup())).await;
}

async fn operate(bed: &TestBed, setup: Setup) {
    let setup = with_every_way_in(setup).set("retention.interval", "200ms").set("web.listen", "127.0.0.1:0");
    let setup = setup.set("console.keys", vec![KeyHash::from_key(b"k3y").to_string()]);
    let has_store = setup.settings(&bed.database).content_store.write;
    let app = bed.start(&setup).await;
    let visitor = Visitor::signed_in(&app, "k3y").await;
    let emails = [
        (FIELDS, app.send(FIELDS.request()).await, FIELDS.reply_to(), 3),
        (SUBMITTED, submit(&app, SUBMITTED).await, SUBMITTED.copied(), 4),
    ];
    for (invoice, id, other_address, version) in emails {
        bed.received(&app, &id).await;
        assert_eq!(search(&app, &invoice.subject()).await, [(id.clone(), invoice.subject())]);
        assert_shown(&app, &visitor, &id, invoice).await;

        let copy = resend(&app, &id).await.unwrap();
        invoice.assert_whole(&bed.received(&app, &copy).await);
        for id in [&id, &copy] {
            let row = bed.database.content_row(id).await;
            assert_eq!((row.version, row.part.is_some()), (version, has_store));
            assert_eq!(show(&app, id).await.unwrap().submitted_by_smtp, version == 4);
        }

        assert_eq!(erase(&app, &other_address).await, 2, "{other_address}");
        assert_eq!(
            bed.database.count(&format!("message where content_version = {version} and content <> ''")).await,
            0
        );
        assert_eq!(search(&app, &invoice.subject()).await, []);
        let erased = show(&app, &id).await.unwrap();
        assert!(erased.mime.is_empty() && erased.submitted_by_smtp == (version == 4), "{erased:?}");
    }
    sensitive_bodies_are_removed(bed, &app).await;
    sent_content_is_dropped(bed, &app).await;
    app.finish().await;
}

/// The API and the console have the whole email.
async fn assert_shown(app: &TestApp, visitor: &Visitor, id: &str, invoice: Invoice) {
    invoice.assert_whole(&show(app, id).await.unwrap().mime);
    visitor.get(&format!("message?id={id}")).await.assert(200, &invoice.subject());
    let attachment = visitor.get(&format!("attachment?index=0&id={id}")).await;
    assert_eq!((attachment.status, attachment.body.into_bytes()), (200, invoice.pdf()));
}

async fn sensitive_bodies_are_removed(bed: &TestBed, app: &TestApp) {
    let (fields, submitted) = (Invoice(3), Invoice(4));
    // No body is removed until the test has seen how it is stored.
    app.set_provider_mode("relay", ProviderMode::Off).await.unwrap();
    until("it knows", || async { app.mode_is("relay", "off") }).await;
    let marked = format!("X-Postrider-Sensitive: true\r\n{}", submitted.mime());
    let emails = [
        (fields, app.send(SendEmailRequest { sensitive: true, ..fields.request() }).await, 3),
        (submitted, submit_mime(app, submitted, &marked).await, 4),
    ];
    for (_, id, version) in &emails {
        assert_eq!(bed.database.content_row(id).await.version, *version);
        assert!(!format!("{:?}", show(app, id).await.unwrap()).contains(BODY_WORD));
    }
    app.set_provider_mode("relay", ProviderMode::On).await.unwrap();

    until("the bodies are removed", || async { bed.database.count("sensitive_message").await == 0 }).await;
    for (invoice, id, version) in &emails {
        invoice.assert_whole(bed.provider.inbox().by_recipient(&invoice.recipient())[0].content.bytes().unwrap());
        let row = bed.database.content_row(id).await;
        assert!(row.version == version - 2 && row.length == row.size && row.part.is_none(), "{row:?}");
        let shown = show(app, id).await.unwrap();
        assert_eq!(shown.submitted_by_smtp, *version == 4);
        assert_eq!(shown.request.unwrap().email.unwrap().subject, "(hidden)");
    }
    assert_eq!(bed.database.columns_containing(BODY_WORD).await, [""; 0]);
    assert_eq!(erase(app, &fields.reply_to()).await + erase(app, &submitted.copied()).await, 2);
}

/// What `retention.content_after_success = "drop"` does.
async fn sent_content_is_dropped(bed: &TestBed, app: &TestApp) {
    let ids = [app.send(Invoice(5).request()).await, submit(app, Invoice(6)).await];
    for id in &ids {
        bed.received(app, id).await;
    }
    assert_eq!(ContentPurge::new(bed.database.outbox.clone(), 10).remove_sent_content().await.unwrap(), 2);
    assert_eq!(bed.database.count("message where content <> '' or size_bytes > 0").await, 0);
    for (id, is_submitted) in ids.iter().zip([false, true]) {
        let shown = show(app, id).await.unwrap();
        assert!(shown.mime.is_empty() && shown.submitted_by_smtp == is_submitted, "{shown:?}");
    }
}

/// The ID and the subject of each message that is found.
async fn search(app: &TestApp, text: &str) -> Vec<(String, String)> {
    let request = ListMessagesRequest { search: text.into(), ..Default::default() };
    let found = OperatorServiceClient::new(app.channel()).list_messages(request).await.unwrap().into_inner();
    found.messages.into_iter().map(|message| (message.message_id, message.subject)).collect()
}

async fn erase(app: &TestApp, address: &str) -> u64 {
    let request = EraseMessagesRequest { address: address.into(), ..Default::default() };
    OperatorServiceClient::new(app.channel()).erase_messages(request).await.unwrap().into_inner().count
}
