//! Files with secrets, keys and certificates, which are read again without a signal.

use std::{fs, os::unix::fs::symlink, path::Path};

use postrider_devtools::sandbox::{
    Inbox,
    smtp::{SmtpOptions, SmtpServer, SmtpTls},
};
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{email_to, until},
    certificates::{Pair, TestCa},
    setup::Setup,
};
use rcgen::{KeyPair, PKCS_ED25519};

use super::{APPLIED, REFUSED, Server, relay, result_of, results, with_client, without_sending};

/// Writes the file of a volume as Kubernetes does: into a new folder, to which the link `..data` is then moved.
fn publish(volume: &Path, version: &str, content: &str) {
    fs::create_dir(volume.join(version)).unwrap();
    fs::write(volume.join(version).join("password"), content).unwrap();
    symlink(version, volume.join("..data_tmp")).unwrap();
    fs::rename(volume.join("..data_tmp"), volume.join("..data")).unwrap();
}

/// Replaces a file as an editor does.
fn replace(file: &Path, content: &str) {
    fs::write(file.with_extension("new"), content).unwrap();
    fs::rename(file.with_extension("new"), file).unwrap();
}

#[tokio::test]
#[ignore = "slow"]
async fn a_changed_secret_is_used_and_an_edit_of_the_settings_file_is_not() {
    let relay = relay("relay", &Inbox::default(), Some("right")).await;
    let volume = tempfile::tempdir().unwrap();
    let file = volume.path().join("password");
    publish(volume.path(), "..1", "wrong\n");
    symlink("..data/password", &file).unwrap();
    let setup = Setup::new().smtp("relay", relay.address()).set("providers.relay.username", "shop");
    let setup = setup.set("providers.relay.password_file", file.to_str());
    let server = Server::start(&setup).await;
    let id = server.send(email_to("ada@example.net")).await;
    server.wrote("provider left out").await;

    server.write(&with_client(setup, "shop", &["key"], &["send"]));
    let line = result_of(&server, "file", || publish(volume.path(), "..2", "right\n")).await;
    assert!(line["changed"] == "providers.relay.password" && line["added"].is_null(), "{line}");
    server.wait_for(&id, Status::SuccessSent).await;

    let line = result_of(&server, "file", || fs::write(&file, "").unwrap()).await;
    assert!(line["message"] == REFUSED && line["error"].to_string().contains("the file is empty"), "{line}");
    server.shows_failure(true).await;
    assert_eq!(server.provider_for("bob@example.net").await, "relay");
    let line = result_of(&server, "file", || replace(&file, "right")).await;
    assert!(line["message"] == APPLIED && line["changed"].is_null(), "{line}");
    server.shows_failure(false).await;
    assert_eq!(results(&server, "file").len(), 3, "each change is reported once");
    server.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_changed_secret_waits_for_the_signal_if_the_settings_beside_it_were_edited() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("token");
    fs::write(&file, "first").unwrap();
    let setup = without_sending().set("providers.primary.token_file", file.to_str());
    let moved = setup.clone().set("providers.primary.url", "http://127.0.0.1:1/moved");
    let server = Server::start(&setup).await;

    server.write(&moved);
    let line = result_of(&server, "file", || replace(&file, "second")).await;
    assert!(line["message"] == REFUSED && line["error"].to_string().contains("reload Postrider"), "{line}");
    server.shows_failure(true).await;
    let line = result_of(&server, "file", || server.write(&setup)).await;
    assert_eq!(line["changed"], "providers.primary.token", "the edit was taken back");

    server.write(&moved);
    assert_eq!(result_of(&server, "file", || replace(&file, "third")).await["message"], REFUSED);
    assert_eq!(server.reload(&moved).await["changed"], "providers.primary.token, providers.primary.url");
    server.shows_failure(false).await;
    server.finish().await;
}

#[tokio::test]
async fn a_changed_secret_does_not_hide_that_the_settings_file_was_refused() {
    let server = Server::start(&without_sending()).await;
    let file = server.settings_file().with_file_name("token");
    fs::write(&file, "first").unwrap();
    // A file that only reloaded settings name is watched too.
    server.reload(&without_sending().set("providers.primary.token_file", "token")).await;
    fs::write(server.settings_file(), "[half").unwrap();
    server.refusal().await;
    assert_eq!(result_of(&server, "file", || replace(&file, "second")).await["changed"], "providers.primary.token");
    server.shows_failure(true).await;
    server.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn cas_and_dkim_keys_are_read_again_and_half_a_file_is_not_used() {
    let (ca, inbox) = (TestCa::new(), Inbox::default());
    let Pair { certificate, key } = ca.issue("localhost");
    let tls = Some(SmtpTls { certificate_pem: certificate, key_pem: key, implicit: false });
    let relay = SmtpServer::start(SmtpOptions { inbox: inbox.clone(), tls, ..SmtpOptions::default() }).await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let (ca_file, key_file) = (folder.path().join("ca.crt"), folder.path().join("dkim.pem"));
    let dkim_key = || KeyPair::generate_for(&PKCS_ED25519).unwrap().serialize_pem();
    fs::write(&ca_file, TestCa::new().pem()).unwrap();
    fs::write(&key_file, dkim_key()).unwrap();
    let setup = Setup::new().smtp("relay", relay.address()).set("providers.relay.host", "localhost");
    let setup = setup.set("providers.relay.tls", "starttls").set("providers.relay.ca_file", ca_file.to_str());
    let setup = setup.set("providers.relay.dkim.shop.domain", "shop.example");
    let setup = setup.set("providers.relay.dkim.shop.selector", "a");
    let server = Server::start(&setup.set("providers.relay.dkim.shop.key_file", key_file.to_str())).await;
    let id = server.send(email_to("ada@example.net")).await;
    server.wrote("provider left out").await;

    let pem = ca.pem();
    let line = result_of(&server, "file", || replace(&ca_file, &pem[..pem.len() / 2])).await;
    assert_eq!(line["message"], REFUSED);
    assert_eq!(result_of(&server, "file", || replace(&ca_file, &pem)).await["changed"], "providers.relay.ca_file");
    server.wait_for(&id, Status::SuccessSent).await;
    let line = result_of(&server, "file", || replace(&key_file, &dkim_key())).await;
    assert_eq!(line["changed"], "providers.relay.dkim.shop.key_file");
    server.finish().await;
}

#[tokio::test]
async fn the_client_secret_of_graph_is_read_again() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("secret");
    fs::write(&file, "first").unwrap();
    let at = |key: &str| format!("providers.microsoft.{key}");
    let setup = without_sending().set(&at("kind"), "graph").set(&at("url"), "http://127.0.0.1:1");
    let setup = setup.set(&at("oauth.token_url"), "http://127.0.0.1:1/token").set(&at("oauth.client_id"), "shop");
    let server = Server::start(&without_sending()).await;
    server.reload(&setup.set(&at("oauth.client_secret_file"), file.to_str())).await;
    assert_eq!(result_of(&server, "file", || replace(&file, "second")).await["changed"], at("oauth.client_secret"));
    server.finish().await;
}

#[tokio::test]
async fn a_secret_from_a_pipe_is_kept() {
    let folder = tempfile::tempdir().unwrap();
    let pipe = folder.path().join("token");
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let setup = without_sending().set("providers.primary.token_file", pipe.to_str());
    let writer = std::thread::spawn(move || fs::write(pipe, "token").unwrap());
    let server = Server::start(&setup).await;
    until("it was read", || async { writer.is_finished() }).await;
    assert!(server.reload(&setup).await["changed"].is_null());
    server.finish().await;
}
