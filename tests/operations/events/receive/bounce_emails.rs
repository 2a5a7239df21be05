//! Bounces that come as email: what they must prove, and `postrider bounce`.

use std::fs;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider_email::message::MessageId;
use postrider_proto::v1::Status;
use postrider_test_support::{
    events::{
        Sent,
        bodies::Fact,
        now,
        signing::{PASSWORD, SECRET, standard_webhook},
    },
    postfix::Postfix,
    program::{CommandOutput, postrider, run_with_input},
};
use serde_json::{Value, json};
use time::OffsetDateTime;

use super::{Account, Kind, UNKNOWN_USER, email_to_all, particulars::suspended_at};

async fn pipe(account: &Account, secret: &str, options: &[&str], email: &[u8]) -> CommandOutput {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, format!("{secret}\n")).unwrap();
    let mut command = postrider(["bounce", "--url", &format!("http://{}/events/mail", account.app.events_address())]);
    command.arg("--secret-file").arg(file.path()).args(options);
    run_with_input(command, email).await
}

fn bounce_of(account: &Account, sent: &Sent) -> String {
    account.event(sent, UNKNOWN_USER).as_str().unwrap().to_owned()
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn a_bounce_that_postfix_writes_is_recorded_for_each_recipient() {
    let settings = "smtpd_tls_security_level = none\nsmtpd_reject_unlisted_recipient = no\ndefault_transport = error\n\
        transport_maps = inline:{ {gone@example.com = error:5.1.1 User unknown}, \
        {full@example.com = error:5.2.2 Mailbox full}, {jörg@example.com = error:5.1.1 User unknown} }\n";
    let postfix = Postfix::start(settings);
    let account = Account::start_with(Kind::Smtp, |setup| setup.set("providers.mail.port", postfix.port)).await;
    let ascii = account.app.send(email_to_all(&["full@example.com", "anna@example.com", "gone@example.com"])).await;
    let international = account.app.send(email_to_all(&["jörg@example.com"])).await;
    account.app.wait_for_all(&[ascii.clone(), international.clone()], Status::SuccessSent).await;
    for email in postfix.delivered(3).await {
        assert_eq!(pipe(&account, SECRET, &[], &email).await.expect_success(), "");
    }
    assert_eq!(account.latest(&ascii).await, ["Bounced MailboxFull", "", "Bounced NoSuchAddress"]);
    assert_eq!(account.latest(&international).await, ["Bounced NoSuchAddress"]);
    assert!(account.is_suppressed("gone@example.com").await && !account.is_suppressed("full@example.com").await);
    account.app.finish().await;
}

#[tokio::test]
async fn a_recipient_cannot_use_the_return_path_to_suppress_another_address() {
    let mut account = Account::start(Kind::Smtp).await;
    let sent = account.send(&["forger@example.net"]).await;
    assert_eq!(sent.custom.as_str().unwrap().find('@'), Some(64), "the longest local part");
    let id = MessageId::new_at(OffsetDateTime::now_utc()).to_string();
    let invented = Sent { id, custom: Value::Null, to: Vec::new() };
    let forged =
        |sent| [UNKNOWN_USER, Fact::Complained].map(|fact| account.event_at(sent, "victim@example.net", fact, now()));
    account.report(&[forged(&sent), forged(&invented)].concat()).await;
    // Another address in a complaint counts as the redacted address of the only recipient.
    assert_eq!(account.latest(&sent.id).await, ["Complained"]);
    assert_eq!(account.app.database.count("delivery_event").await, 1);
    account.remove_messages().await;
    account.report(&forged(&sent)).await;
    assert!(!account.is_suppressed("victim@example.net").await);
    account.app.finish().await;
}

/// A bounce in the form of Exchange Online. As with Graph, only the Message-ID of the returned email identifies it.
fn exchange_report(sent: &Sent, status: &str, text: &str) -> String {
    let (id, recipient) = (&sent.id, &sent.to[0]);
    format!(
        "From: Microsoft Outlook <MicrosoftExchange0123@shop.example>\nTo: <shop@shop.example>\n\
         Subject: Undeliverable: Your order\n\
         Content-Type: multipart/report; report-type=delivery-status; boundary=b\n\n\
         --b\nContent-Type: text/plain\n\nDelivery has failed to these recipients or groups:\n\n{recipient}\n\n\
         Diagnostic information for administrators:\n\n{recipient}\nRemote server returned '550 {status} {text}'\n\n\
         --b\nContent-Type: message/delivery-status\n\nReporting-MTA: dns;mail.outlook.example\n\n\
         Final-Recipient: rfc822;{recipient}\nAction: failed\nStatus: {status}\n\
         Diagnostic-Code: smtp;550 {status} {text}\n\n\
         --b\nContent-Type: message/rfc822\n\nFrom: shop@shop.example\nMessage-ID: <{id}@shop.example>\n\n--b--\n"
    )
}

#[tokio::test]
async fn a_limit_of_microsoft_365_is_a_bounce_because_of_the_account() {
    let mut account = Account::start(Kind::Smtp).await;
    let sent = account.send(&["tenant@example.net"]).await;
    let bounce = exchange_report(&sent, "5.1.8", "Access denied, bad outbound sender AS(42004)");
    pipe(&account, SECRET, &[], bounce.as_bytes()).await.expect_success();
    assert_eq!(account.latest(&sent.id).await, ["Bounced Blocked Account"]);
    assert_eq!(account.app.database.count("suppression").await, 0);
    // Any receiver could have written this email.
    assert_eq!(suspended_at(&account).await, "");
    account.app.finish().await;
}

#[tokio::test]
async fn reports_are_read_in_the_forms_that_servers_give_them() {
    let mut account = Account::start(Kind::Smtp).await;
    let forms: [fn(String) -> String; 5] = [
        |email| email.to_uppercase(),
        |email| format!("From MAILER-DAEMON Fri Dec 25 10:00:00 2026\n{}", email.replace('\r', "")),
        |email| format!("Content-Type: multipart/mixed; boundary=outer\n\n--outer\n{email}\n--outer--\n"),
        |email| email.replace("text/rfc822-headers\r\n\r\n", &"message/rfc822\r\n\r\nContent-Type: ".repeat(15_000)),
        |email| {
            let fields = &email[email.find("\r\nReporting-MTA").unwrap()..email.rfind("\r\n--b/1\r\n").unwrap()];
            email.replace(fields, &format!("Content-Transfer-Encoding: base64\n\n{}", BASE64_STANDARD.encode(fields)))
        },
    ];
    for (index, form) in forms.into_iter().enumerate() {
        let sent = account.send(&[format!("form-{index}@example.net")]).await;
        account.report(&[form(bounce_of(&account, &sent)).into()]).await;
        assert_eq!(account.latest(&sent.id).await, ["Bounced NoSuchAddress"], "{index}");
    }
    let tagged = account.send(&["ada+shop@example.net"]).await;
    let in_xtext =
        bounce_of(&account, &tagged).replace("Final-", "Original-Recipient: rfc822; ada+2Bshop@example.net\r\nFinal-");
    account.report(&[in_xtext.into()]).await;
    assert_eq!(account.latest(&tagged.id).await, ["Bounced NoSuchAddress"]);
    let alias = account.send(&["team@example.net"]).await;
    let forwarded =
        bounce_of(&account, &alias).replace("Final-", "Final-Recipient: rfc822; left@example.org\r\nOriginal-");
    account.report(&[forwarded.into()]).await;
    assert_eq!(account.latest(&alias.id).await, ["Bounced Other"]);
    assert_eq!(account.app.database.count("delivery_event where is_about_other_address").await, 1);
    account.app.finish().await;
}

#[tokio::test]
async fn the_command_ignores_other_emails_and_exits_with_75_until_a_bounce_is_stored() {
    let mut account = Account::start(Kind::Smtp).await;
    let sent = account.send(&["anna@example.net"]).await;
    let options = ["--recipient", sent.custom.as_str().unwrap()];
    let json = json!({"events": [{"id": "1", "kind": "DELAYED", "message_id": sent.id}]}).to_string();
    for other in [&b"Auto-Submitted: auto-replied\n\nI am away. 550 5.1.1"[..], b"", b"\xff\0", json.as_bytes()] {
        pipe(&account, SECRET, &options, other).await.expect_success();
    }
    assert_eq!(account.history(&sent.id).await, []);
    assert_eq!(account.post(&standard_webhook("webhook", PASSWORD, now(), json)).await.1["accepted"], 1);

    // Only the option identifies the message.
    let bounce = bounce_of(&account, &Sent { id: "other".to_owned(), custom: Value::Null, to: sent.to.clone() });
    for (secret, error) in [("whsec_AAAAAAAAAAAAAAAAAAAAAAAA", "401: signature"), ("?", "--secret-file")] {
        let output = pipe(&account, secret, &options, bounce.as_bytes()).await;
        assert!(output.code == 75 && output.err.contains(error), "{output:?}");
    }
    let large = bounce + &"the returned attachment\n".repeat(250_000);
    pipe(&account, SECRET, &options, large.as_bytes()).await.expect_success();
    assert_eq!(account.latest(&sent.id).await, ["Bounced NoSuchAddress"]);
    account.app.finish().await;
}

#[tokio::test]
async fn a_bounce_in_free_text_and_a_complaint_of_outlook_find_their_message_and_recipient() {
    let mut account = Account::start(Kind::Smtp).await;
    let daemon = "From: MAILER-DAEMON@mx.example";
    let emails = [
        "X-Failed-Recipients: RECIPIENT\nReferences: <earlier@shop.example> <ID@shop.example>\n\n550 No such user"
            .to_owned(),
        format!("{daemon}\n\n<RECIPIENT>:\nNo such user\n\n--- Original message\n\nMessage-ID: <ID@shop.example>"),
        format!("{daemon}\nTo: <RETURN_PATH>\n\n550 <RECIPIENT> No such user"),
        "From: staff@hotmail.com\nContent-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: message/rfc822\n\n\
         X-HmXmrOriginalRecipient: RECIPIENT\nMessage-ID: <ID@shop.example>\n\n--b--\n"
            .to_owned(),
    ];
    for (index, email) in emails.iter().enumerate() {
        let sent = account.send(&[format!("free-{index}@example.net")]).await;
        let email = email.replace("RECIPIENT", &sent.to[0]).replace("<ID@", &format!("<{}@", sent.id));
        let email = email.replace("RETURN_PATH", sent.custom.as_str().unwrap());
        account.report(&[email.into()]).await;
        assert_eq!(account.latest(&sent.id).await, [if index < 3 { "Bounced NoSuchAddress" } else { "Complained" }]);
        assert!(account.is_suppressed(&sent.to[0]).await, "{index}");
    }
    let without_address = |path: &str| format!("{daemon}\nTo: <{path}>\n\n550 bob... User unknown");
    let one = account.send(&["alice@example.net"]).await;
    account.report(&[without_address(one.custom.as_str().unwrap()).into()]).await;
    assert_eq!(account.latest(&one.id).await, ["Bounced Other"]);
    let two = account.send(&["anna@example.net", "ben@example.net"]).await;
    account.report(&[without_address(two.custom.as_str().unwrap()).into()]).await;
    assert_eq!(account.history(&two.id).await[0].recipient, "");
    assert_eq!(account.app.database.count("suppression").await, 4);
    account.app.finish().await;
}
