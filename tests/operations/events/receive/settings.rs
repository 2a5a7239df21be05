//! The table `[providers.NAME.events]`.

use postrider_config as config;
use postrider_test_support::{
    app::TestApp,
    events::signing::{PASSWORD, SECRET},
};

use super::{Account, Kind, UNKNOWN_USER};

#[test]
fn settings_that_cannot_authenticate_events_are_refused() {
    for (kind, setting, error) in [
        ("http", "secret = 'hunter2'", "secret"),
        ("postmark", "secret = 'hunter2'", "secret"),
        ("mailgun", "previous_secret = 'hunter2-hunter2-hunter2'", "secret"),
        ("smtp", "bounce_address = 'bounces@shop.example'", "secret"),
        ("smtp", "bounce_address = 'sixteen-letters-@shop.example'", "bounce_address"),
        ("sendgrid", "secret = 'hunter2'", "secret"),
        ("sendgrid", "public_keys = ['MFkw']", "public_keys"),
        ("ses", "topics = ['arn:aws:sns:a.example/:1:events']", "topics"),
        ("ses", "sns_url = 'https://sns.example'", "topics"),
    ] {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("[providers.mail]\nkind = '{kind}'\nevents.{setting}")).unwrap();
        let errors = config::load::<&str, &str>(Some(file.path()), []).unwrap_err().to_string();
        assert!(errors.contains(&format!("providers.mail.events.{error}")) && !errors.contains("hunter2"), "{errors}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn signatures_and_return_paths_of_the_previous_secret_stay_valid() {
    for (kind, previous) in [(Kind::Smtp, SECRET), (Kind::Mailgun, PASSWORD), (Kind::Brevo, PASSWORD)] {
        let mut account = Account::start(kind).await;
        let sent = account.send(&["anna@example.net"]).await;
        account.remove_messages().await;
        let setup = account.setup.clone().set("providers.mail.events.previous_secret", previous);
        let setup = setup.set("providers.mail.events.secret", "whsec_AAAAAAAAAAAAAAAAAAAAAAAA");
        let rotated = TestApp::start_on(account.app.database.clone(), &setup).await;
        std::mem::replace(&mut account.app, rotated).finish().await;
        account.report(&[account.event(&sent, UNKNOWN_USER)]).await;
        assert!(account.is_suppressed("anna@example.net").await, "{kind:?}");
        account.app.finish().await;
    }
}
