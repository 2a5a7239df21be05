//! Copies of emails that were submitted by SMTP.

use postrider_proto::v1::ResendMessageRequest;
use postrider_test_support::smtp_client::SmtpClient;

use super::{ADA, BOB, HIDDEN, OTHER, System, again, headers, resend};

const HEAD: &str = "DKIM-Signature: v=1; d=shop.example; h=from:to:date:message-id; b=AA==\r\n\
    From: billing@shop.example\r\nTo: ada@example.org\r\nCc: Bob <bob@example.org>\r\nSubject: Invoice\r\n\
    Message-ID: <1@shop.example>\r\nDate: Mon, 5 Jan 2026 10:00:00 +0000\r\nX-Postrider-Tags: invoice\r\n\
    X-Postrider-Priority: HIGH\r\nX-Postrider-Document-Type: INVOICE\r\n\
    Content-Type: multipart/signed; boundary=one; protocol=\"application/pgp-signature\"\r\n\r\n";

const BODY: &str = "--one\r\nContent-Type: text/plain\r\n\r\nEnclosed.  \r\n\
    --one\r\nContent-Type: application/pgp-signature\r\n\r\nsigned\r\n--one--\r\n";

#[tokio::test]
async fn a_copy_has_the_same_body_its_own_id_and_date_and_fitting_recipients() {
    let system = System::start().await;
    let mut client = SmtpClient::connect(system.app.submission_address()).await;
    let first = client.send("bounces@shop.example", &[ADA, BOB, HIDDEN], format!("{HEAD}{BODY}")).await;
    drop(client);
    system.received(&first).await;
    let bob = "\"Bob\" <bob@example.org>";
    let mut latest = first;
    for (to, envelope, in_to, in_cc) in [
        ("", &[ADA, BOB, HIDDEN][..], ADA, &["Bob <bob@example.org>"][..]),
        ("", &[ADA, BOB, HIDDEN], ADA, &["Bob <bob@example.org>"]),
        (BOB, &[BOB], bob, &[]),
        (OTHER, &[OTHER], OTHER, &[]),
    ] {
        let in_place_of = if to == OTHER { BOB } else { "" }.into();
        let request = ResendMessageRequest { in_place_of, ..again(&latest, to) };
        let copy = resend(&system.app, "", request).await.unwrap().message_id;
        latest.clone_from(&copy);
        let (recipients, mime) = system.received(&copy).await;
        assert_eq!(recipients, envelope);
        assert_eq!((headers(&mime, "To"), headers(&mime, "Cc")), (vec![in_to], in_cc.to_vec()));
        assert_eq!(headers(&mime, "Message-ID"), [format!("<{copy}@shop.example>")]);
        assert!(matches!(headers(&mime, "Date")[..], [date] if !date.contains("5 Jan 2026")), "{mime}");
        assert!(
            mime.ends_with(&format!("\r\n\r\n{BODY}")) && !mime.contains("DKIM") && !mime.contains(HIDDEN),
            "{mime}"
        );
    }
    assert!(system.relay.inbox().all().iter().all(|mail| mail.sender == "bounces@shop.example"));
    assert_eq!(
        system.count("message where tags = '{invoice}' and priority = 'HIGH' and document_type = 'INVOICE'").await,
        5
    );
    system.app.finish().await;
}
