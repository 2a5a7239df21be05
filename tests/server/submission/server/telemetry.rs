//! What sessions leave in logs and metrics.

use postrider_test_support::{caller::until, process::Process, smtp_client::SmtpClient, web::WebPort};

use super::*;

#[tokio::test]
async fn replies_are_counted_and_only_refused_logins_are_logged_above_debug() {
    let database = Database::new().await;
    let setup = with_client(accepting(), "billing").set("web.listen", "127.0.0.1:0");
    let service = Process::start(&database, &setup.set("telemetry.log_level", "info,postrider=debug")).await;
    let (address, web) = (service.submission_address().await, WebPort::of(&service).await);
    let mut client = SmtpClient::connect(address).await;
    // Probes leave before or after the greeting.
    drop(SmtpClient::open(address).await.unwrap());
    drop(SmtpClient::connect(address).await);
    client.log_in("wrong-secret").await;
    client.log_in("billing-key").await;
    client.send(FROM, TO, EMAIL).await;
    client.say(MAIL, "250").await;
    client.say("RCPT TO:<name-secret>", "553").await;
    let is_alone = || async { web.metrics().await.value("postrider_submission_sessions", &[]) == 1.0 };
    until("the probes are gone", is_alone).await;

    let metrics = web.metrics().await;
    for (code, reason, count) in [
        ("250", "OK", 1.0),
        ("535", "CREDENTIALS_UNKNOWN", 1.0),
        ("553", "INVALID_REQUEST", 1.0),
        ("451", "DATABASE_UNAVAILABLE", 0.0),
    ] {
        assert_eq!(metrics.value("postrider_submission_replies_total", &[("code", code), ("reason", reason)]), count);
    }
    client.say("RCPT", "501").await;
    service.wrote("\"code\":\"501\"").await;
    let log = service.log();
    let is_loud = |line: &&str| line.contains("postrider::server::submission::session") && !line.contains("\"DEBUG\"");
    let [refusal] = log.lines().filter(is_loud).collect::<Vec<_>>()[..] else { panic!("{log}") };
    assert!(refusal.contains("an SMTP login was refused") && refusal.contains("\"from\":\"127.0.0.1:"), "{refusal}");
    assert_eq!(log.matches("an SMTP session ended without QUIT").count(), 2, "{log}");
    for secret in ["-secret", "billing-key", FROM, TO[0], "Hello"] {
        assert!(!log.contains(secret), "{secret}: {log}");
    }
    service.finish().await;
}
