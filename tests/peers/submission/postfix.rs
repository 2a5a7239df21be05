//! Postfix with Postrider as its relay host.

use std::time::Duration;

use postrider_devtools::sandbox::postgres::Mode;
use postrider_test_support::{
    own_server::own_server,
    postfix::Postfix,
    postgres::Database,
    program::{Workspace, run},
};

use super::{
    Folder, KEY, ONLY_THE_RELAY, RECIPIENTS, Security, arrived,
    clients::{BOTH, curl, sends},
    eml, port, relay,
};

#[tokio::test]
#[ignore = "needs postfix, curl and root"]
async fn postfix_sends() {
    sends(BOTH, async |folder, port, security| {
        let postfix = postfix_with_invoice(folder, port, security).await;
        wait_for_log(&postfix, "status=sent (250 2.0.0 Ok: queued as ").await;
    })
    .await;
}

#[tokio::test]
#[ignore = "needs postfix, curl and root"]
async fn postfix_keeps_an_email_while_the_database_is_away_and_delivers_it_later() {
    let (folder, postgres, (relay, provider)) = (Folder::new(), own_server().await, relay().await);
    let database = "[database]\nacquire_timeout = \"2s\"\n";
    let mut workspace = Workspace::new(&(folder.settings_with_tls() + database + &provider + ONLY_THE_RELAY)).await;
    workspace.database = Database::on(&postgres).await;
    let program = workspace.serve().await;
    postgres.stop(Mode::Fast).await.unwrap();

    let postfix = postfix_with_invoice(&folder, port(&program, Security::StartTls).await, Security::StartTls).await;
    wait_for_log(&postfix, "status=deferred (host 127.0.0.1[127.0.0.1] said: 451 4.3.0 DATABASE_UNAVAILABLE").await;
    assert_eq!(relay.inbox().count(), 0);

    postgres.restart(Mode::Fast).await.unwrap();
    wait_for_log(&postfix, "status=sent (250 2.0.0 Ok: queued as ").await;
    assert_eq!(arrived(&relay.inbox(), 1).await.recipients.len(), RECIPIENTS.len());
    assert_eq!(program.database().count("message").await, 1);
}

/// A Postfix that has accepted the invoice, and passes everything on to that port.
async fn postfix_with_invoice(folder: &Folder, port: u16, security: Security) -> Postfix {
    let ca_file = folder.file("server.crt").display().to_string();
    let tls = format!("smtp_tls_security_level = secure\nsmtp_tls_CAfile = {ca_file}\n")
        + "smtp_tls_secure_cert_match = localhost\n";
    let tls = match security {
        Security::None => String::new(),
        Security::StartTls => tls,
        Security::Implicit => tls + "smtp_tls_wrappermode = yes\n",
    };
    let postfix = Postfix::start(&format!(
        "relayhost = [127.0.0.1]:{port}\nsmtp_sasl_auth_enable = yes\nsmtp_sasl_password_maps = static:shop:{KEY}\n\
         smtp_sasl_security_options = noanonymous\n{tls}\
         virtual_mailbox_domains =\nsmtpd_tls_security_level = none\nsmtp_connection_cache_on_demand = no\n\
         queue_run_delay = 1s\nminimal_backoff_time = 5s\nmaximal_backoff_time = 5s\n"
    ));
    folder.write("crlf.eml", eml().replace('\n', "\r\n"));
    run(curl(folder, postfix.port, Security::None, "crlf.eml")).await.expect_success();
    postfix
}

/// Waits until Postfix has logged that result for each recipient.
async fn wait_for_log(postfix: &Postfix, result: &str) {
    let deadline = tokio::time::Instant::now() + Duration::from_secs(90);
    while postfix.log().matches(result).count() < RECIPIENTS.len() {
        assert!(tokio::time::Instant::now() < deadline, "no {result:?} in: {}", postfix.log());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
