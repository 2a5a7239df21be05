//! An unchanged Django, whose password resets the operator marks as the manual says. All timers have their defaults.

use postrider_devtools::sandbox::smtp::SmtpServer;
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, until},
    documents::blocks,
    installed::{PYTHON, repository},
    program::{Program, run},
    smtp_client::SmtpClient,
};

use super::{Folder, KEY, SENDER, Security, arrived, content, port, relay};

const HELP_DESK_KEY: &str = "postrider_0d6e1b7c3f9a4852b6c0e4d8a2f71935";
pub(super) const LINK: &str = "http://shop.example/reset/";

/// The settings of the client `shop`.
pub(super) fn marking_recipe() -> String {
    let recipe = blocks("docs/security.md", "toml").into_iter().find(|block| block.contains("sensitive_subjects"));
    recipe.unwrap().replace("key_file = \"/run/secrets/shop-key\"", &format!("key = {KEY:?}"))
}

/// Returns the service, its relay and its backup.
async fn start() -> (Program, SmtpServer, SmtpServer) {
    let ((first, first_settings), (backup, backup_settings)) = (relay().await, relay().await);
    let backup_settings = backup_settings.replace("providers.relay", "providers.backup");
    let recipe = marking_recipe();
    let settings = format!(
        "{recipe}\n[clients.desk]\nkey = {HELP_DESK_KEY:?}\nscopes = [\"support\"]\n\
         [submission]\nlisten = \"127.0.0.1:0\"\n\
         {first_settings}{backup_settings}[chains]\ndefault = [\"relay\", \"backup\"]\n"
    );
    (Program::serve(&settings).await, first, backup)
}

async fn send_reset_and_invoice(program: &Program, language: &str) {
    run_django(port(program, Security::None).await, language, &["ada@example.com", "anna@example.com"]).await;
}

/// Sends a reset to the first address, and an invoice to any others.
pub(super) async fn run_django(port: u16, language: &str, addresses: &[&str]) {
    let folder = Folder::new();
    let mut django = folder.command(PYTHON);
    django.arg(repository("tests/peers/submission/with_django_accounts.py")).args(addresses);
    django.env("PORT", port.to_string());
    django.envs([("POSTRIDER_API_KEY", KEY), ("SITE_LANGUAGE", language)]);
    run(django).await.expect_success();
}

#[tokio::test]
#[ignore = "needs django"]
async fn the_help_desk_reads_an_invoice_of_django_but_not_the_link_of_a_reset() {
    let (program, relay, _backup) = start().await;
    for language in ["en", "de"] {
        send_reset_and_invoice(&program, language).await;
    }
    arrived(&relay.inbox(), 4).await;
    for mail in relay.inbox().all() {
        let mut show = program.postrider(["show", mail.id(), "--eml"]);
        show.env("POSTRIDER_API_KEY", HELP_DESK_KEY);
        let shown = run(show).await;
        if mail.recipients == ["ada@example.com"] {
            assert!(content(&mail).contains(LINK));
            assert!(shown.out.is_empty() && shown.err.contains("is sensitive"), "{shown:?}");
        } else {
            assert!(shown.expect_success().contains("Please pay 12 euros."));
        }
    }
    program.stop().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_reset_of_django_leaves_a_hanging_relay_like_a_marked_email() {
    // Each has a service of its own, so that neither learns from the other that the relay hangs.
    let ((program, relay, backup), (other, other_relay, other_backup)) = tokio::join!(start(), start());
    for relay in [&relay, &other_relay] {
        relay.set_fault("silent:dot".parse().unwrap()).unwrap();
    }
    send_reset_and_invoice(&program, "en").await;
    let mut smtp = SmtpClient::connect(other.logged_address("emails are accepted by SMTP").await).await;
    smtp.log_in(KEY).await;
    smtp.send(SENDER, &["ada@example.com"], "X-Postrider-Sensitive: true\r\nSubject: Code\r\n\r\n4711").await;
    drop(smtp);

    // Both give the relay a minute. An email that is not urgent gives it ten, which is longer than this test waits.
    other_backup.inbox().wait_until(|inbox| inbox.count() == 1, WAIT_TIMEOUT).await.expect("the marked email arrives");
    until("the reset arrives", || async { backup.inbox().all().iter().any(|mail| content(mail).contains(LINK)) }).await;
    relay.set_fault("refuse".parse().unwrap()).unwrap();
    let (reset, marked) = (attempt_at_relay(&program).await, attempt_at_relay(&other).await);
    assert!(marked.starts_with("OUTCOME_UNKNOWN: "), "{marked}");
    assert_eq!(reset, marked);
    program.stop().await;
    other.stop().await;
}

/// The class and the detail of the first attempt for Ada's email.
async fn attempt_at_relay(program: &Program) -> String {
    let query = "select class::text || ': ' || detail from event join message on message.id = message_id \
                 where provider = 'relay' and recipients = '{ada@example.com}' order by ordinal limit 1";
    program.database().scalar::<String>(query).await
}
