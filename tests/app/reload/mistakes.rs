//! Wrong settings, and settings that need a restart.

use std::fs;

use postrider_devtools::sandbox::Inbox;
use postrider_test_support::{
    caller::{email_to, until},
    process::Process,
    program::postrider,
    setup::Setup,
};
use rustix::process::{Pid, Signal, kill_process};
use secrecy::ExposeSecret as _;
use tokio::{net::unix::pipe, process::Command};
use tonic::Code;

use super::{REFUSED, Server, gateway, result_of, with_client, without_sending};

const SHOWN: &str = "A process could not reload its settings";

#[tokio::test]
async fn wrong_settings_change_nothing_and_are_reported_until_they_are_corrected() {
    let first = gateway("first", &Inbox::default()).await;
    let setup = with_client(Setup::new().http("first", &first.url()), "shop", &["old"], &["send", "monitor"]);
    let server = Server::start(&setup).await;
    server.shows_failure(false).await;
    let changed = with_client(without_sending(), "shop", &["new"], &["send"]).set("telemetry.log_level", "debug");
    let folder = tempfile::tempdir().unwrap();
    let weak_key = folder.path().join("p256.pem");
    fs::write(&weak_key, rcgen::KeyPair::generate().unwrap().serialize_pem()).unwrap();
    let signing = |setup: Setup| {
        let setup = setup.smtp("relay", first.address()).set("providers.relay.dkim.shop.domain", "shop.example");
        setup
            .set("providers.relay.dkim.shop.selector", "a")
            .set("providers.relay.dkim.shop.key_file", weak_key.to_str())
    };
    for (wrong, expected) in [
        (changed.clone().toml("[providers"), "not valid TOML"),
        (changed.clone().set("chains.bulk", ["missing"]), "chains.bulk"),
        (changed.clone().set("server.call_timeout", "never"), "server.call_timeout"),
        (changed.clone().set("providers.primary.token_file", "/no/such/file"), "providers.primary.token_file"),
        // Only building the adapter finds this.
        (signing(changed.clone()), "provider relay"),
        // Valid only with a setting that needs a restart.
        (
            changed.clone().set("providers.primary.timeout", "10m").set("dispatch.attempt_timeout", "20m"),
            "dispatch.attempt_timeout: needs a restart",
        ),
    ] {
        server.write(&wrong);
        let error = server.refusal().await;
        assert!(error.contains(expected), "{expected}: {error}");
    }
    assert_eq!(server.send_with("new", email_to("ada@example.net")).await.unwrap_err().code(), Code::Unauthenticated);
    server.send_with("old", email_to("ada@example.net")).await.unwrap();
    until("the previous provider sends", || async { first.inbox().count() == 1 }).await;
    assert!(!server.log().contains("DEBUG"), "the log level stays too");

    server.shows_failure(true).await;
    let reloads = server.web.metrics().await.value("postrider_settings_reloads_total", &[("result", "failed")]);
    assert_eq!(reloads, 6.0);
    let console = server.console("old").await;
    let shows = async |text: &str| console.get("").await.text().contains(text);
    until("the console shows it", || async { shows(SHOWN).await && shows("dispatch.attempt_timeout").await }).await;
    server.reload(&setup).await;
    server.shows_failure(false).await;
    until("the console shows nothing", || async { !shows(SHOWN).await }).await;
    server.finish().await;
}

#[tokio::test]
async fn the_console_shows_the_failure_of_another_process() {
    let server = Server::start(&with_client(without_sending(), "ada", &["key"], &["monitor"])).await;
    let setup = without_sending().set("process.roles", ["dispatch"]);
    let other = Process::start(&server.database, &setup).await;
    setup.set("policy.max_recipient", 5).write(server.database.url.expose_secret(), &other.settings_file());
    assert_eq!(result_of(&other, "SIGHUP", || other.hang_up()).await["message"], REFUSED);
    let console = server.console("key").await;
    let is_shown = async || console.get("").await.text().contains("policy.max_recipient: unknown setting");
    until("it is shown", is_shown).await;
    other.finish().await;
    assert!(!is_shown().await, "a process that has stopped has no settings");
    server.finish().await;
}

#[tokio::test]
async fn a_reload_never_turns_authentication_off() {
    let server = Server::start(&with_client(without_sending(), "shop", &["key"], &["send"])).await;
    server.write(&without_sending());
    assert!(server.refusal().await.contains("removing the last one needs a restart"));
    fs::write(server.settings_file(), "").unwrap();
    server.refusal().await;
    fs::remove_file(server.settings_file()).unwrap();
    assert!(server.refusal().await.contains("cannot be read"));
    assert_eq!(server.try_send(email_to("ada@example.net")).await.unwrap_err().code(), Code::Unauthenticated);
    server.finish().await;
}

#[tokio::test]
async fn the_log_names_what_changed_and_what_needs_a_restart_without_values() {
    let before = without_sending().set("providers.primary.token", "first-s3cret").set("chains.old", ["primary"]);
    let server = Server::start(&before).await;
    let unchanged = server.reload(&before.clone().set("policy.max_attachments", 20)).await;
    assert!(["added", "removed"].iter().all(|field| unchanged[field].is_null()), "{unchanged}");
    server.reload(&before).await;

    let after = Setup::new().http("primary", "http://127.0.0.1:1/?key=s3cret").http("backup", "http://127.0.0.1:2/");
    let after = after.set("providers.primary.token", "second-s3cret").set("retry.max_rounds", 3);
    let after = after.set("server.max_watchers", 7).route("tags = [\"a\"]", "default");
    let line = server.reload(&after).await;
    assert_eq!(line["added"], "providers.backup, routes[0]");
    assert_eq!(line["changed"], "chains.default, providers.primary.token, providers.primary.url");
    assert_eq!(line["removed"], "chains.old");

    // Only the query differs, which is never shown.
    let line = server.reload(&after.set("providers.primary.url", "http://127.0.0.1:1/?key=other-s3cret")).await;
    assert_eq!(line["changed"], "providers.primary.url");
    let log = server.log();
    let warnings: Vec<_> = log.lines().filter(|line| line.contains("changed settings need a restart")).collect();
    assert_eq!(warnings.len(), 2, "at each reload until the restart");
    assert!(warnings[1].contains("\"retry.max_rounds, server.max_watchers\""), "{warnings:?}");
    assert!(!log.contains("s3cret"), "{log}");
    server.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_key_can_be_revoked_while_the_database_does_not_answer() {
    let server = Server::start(&with_client(without_sending(), "shop", &["old"], &["send"])).await;
    let mut lock = server.database.sql.begin().await.unwrap();
    sqlx::query("lock table provider_state").execute(&mut *lock).await.unwrap();
    let changed = without_sending().http("backup", "http://127.0.0.1:2/");
    server.reload(&with_client(changed, "shop", &["new"], &["send"])).await;
    assert_eq!(server.send_with("old", email_to("ada@example.net")).await.unwrap_err().code(), Code::Unauthenticated);
    lock.rollback().await.unwrap();
    server.finish().await;
}

#[tokio::test]
async fn a_hangup_before_the_settings_are_read_does_not_end_the_process() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("postrider.toml");
    assert!(Command::new("mkfifo").arg(&file).status().await.unwrap().success());
    let process = postrider(["serve", "--config"]).arg(&file).spawn().unwrap();
    // Opening fails until the process reads, and the process waits until the pipe is closed.
    let writer = std::sync::OnceLock::new();
    let open = async || pipe::OpenOptions::new().open_sender(&file).is_ok_and(|opened| writer.set(opened).is_ok());
    until("it reads the settings", open).await;
    kill_process(Pid::from_raw(process.id().unwrap().cast_signed()).unwrap(), Signal::HUP).unwrap();
    drop(writer);
    let output = process.wait_with_output().await.unwrap();
    assert_eq!(output.status.code(), Some(2), "it goes on to refuse the empty settings: {output:?}");
}
