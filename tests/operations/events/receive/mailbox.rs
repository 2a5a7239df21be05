//! The manual's recipe for bounces that arrive in a mailbox, with Dovecot and getmail.

use std::{fs, path::Path};

use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{history, until},
    documents,
    events::{Sent, signing::SECRET},
    installed::installed,
    mail_server::Script,
    port::ReservedPort,
    program,
};
use tokio::process::Command;

use super::{Account, Kind};

/// What cPanel's Exim returns when a domain has reached its hourly limit.
fn bounce(sent: &Sent) -> String {
    let (id, recipient) = (&sent.id, &sent.to[0]);
    format!(
        "From: Mail Delivery System <Mailer-Daemon@host.example>\nTo: shop@shop.example\n\
         X-Failed-Recipients: {recipient}\nSubject: Mail delivery failed: returning message to sender\n\n\
         This message was created automatically by mail delivery software.\n\n\
         A message that you sent could not be delivered to one or more of its\n\
         recipients. This is a permanent error. The following address(es) failed:\n\n  {recipient}\n    \
         Domain shop.example has exceeded the max emails per hour (200/200 (100%)) allowed. Message discarded.\n\n\
         ------ This is a copy of the message, including all the headers. ------\n\n\
         From: shop@shop.example\nMessage-ID: <{id}@shop.example>\n\nYour order\n"
    )
}

/// Writes the manual's `getmailrc`, with the addresses and files of this test.
fn write_recipe(folder: &str, imap: &ReservedPort, account: &Account) {
    let mut recipe = documents::blocks("docs/events.md", "ini").remove(0);
    for (in_manual, here) in [
        ("imap.example.com", format!("localhost\nport = {}", imap.number())),
        ("/etc/ssl/certs/ca-certificates.crt", format!("{folder}/certificate.pem")),
        ("/run/secrets", folder.to_owned()),
        ("/usr/bin/postrider", format!("{}\nallow_root_commands = true", program::path())),
        ("127.0.0.1:8080/events/relay", format!("{}/events/mail", account.app.events_address())),
    ] {
        assert!(recipe.contains(in_manual), "{in_manual}");
        recipe = recipe.replace(in_manual, &here);
    }
    fs::write(Path::new(folder).join("getmailrc"), recipe).unwrap();
}

/// Runs getmail, and returns its report.
async fn fetch(folder: &str) -> String {
    let packages = installed("target/peers/debian-mailbox");
    let mut getmail = Command::new(installed("/usr/bin/python3"));
    getmail.arg(packages.join("usr/bin/getmail")).args(["--getmaildir", folder]);
    getmail.env("PYTHONPATH", packages.join("usr/lib/python3/dist-packages")).kill_on_drop(true);
    let output = getmail.output().await.unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[tokio::test]
#[ignore = "needs dovecot, getmail and root"]
async fn emails_that_a_shared_host_bounces_into_the_mailbox_reach_the_backup() {
    let backup = HttpServer::start(HttpOptions::default()).await.unwrap();
    let account = Account::start_with(Kind::Smtp, |setup| {
        let setup = setup.unset("providers.mail.events.bounce_address").http("backup", &backup.url());
        setup.set("policy.resend_blocked", true).set("retention.interval", "100ms")
    })
    .await;
    until("resending has begun", || async { account.app.database.count("resend_cursor").await == 1 }).await;
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path().to_str().unwrap();
    let write = |name: &str, text: &str| fs::write(temporary.path().join(name), text).unwrap();
    fs::create_dir(temporary.path().join("new")).unwrap();
    write("new/reply", "From: anna@example.net\nSubject: Re: Your order\n\nThank you.\n");
    let mut bounced = Vec::new();
    for recipient in ["anna@example.net", "ben@example.org"] {
        let id = account.app.send(super::email_to(recipient)).await;
        account.app.wait_for(&id, Status::SuccessSent).await;
        let sent = Sent { id, to: vec![recipient.to_owned()], custom: serde_json::Value::Null };
        write(&format!("new/{recipient}"), &bounce(&sent));
        bounced.push(sent.id);
    }
    let port = ReservedPort::any();
    let _dovecot = Script::dovecot(folder, &port).await;
    write_recipe(folder, &port, &account);
    write("mailbox-password", "secret\n");

    // An email that the service has not taken is fetched again.
    write("events-secret", "whsec_AAAAAAAAAAAAAAAAAAAAAAAA");
    let report = fetch(folder).await;
    assert!(report.contains("401"), "{report}");
    write("events-secret", SECRET);
    let report = fetch(folder).await;
    assert!(report.contains(" 3 messages"), "{report}");
    for id in &bounced {
        let copies = account.app.wait(id, |status| !status.copies.is_empty()).await.copies;
        let copy = account.app.wait_for(&copies[0], Status::SuccessSent).await;
        assert_eq!(history(&copy), ["1 ATTEMPT backup ACCEPTED"]);
    }

    // The emails stay in the mailbox, and are not read twice.
    let report = fetch(folder).await;
    assert!(report.contains(" 0 messages") && report.contains("3 skipped"), "{report}");
    assert_eq!((backup.inbox().count(), account.app.database.count("suppression").await), (2, 0));
    account.app.finish().await;
}
