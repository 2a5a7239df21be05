//! A database that is no copy holds nothing, whatever has happened to its server.

use std::{
    fs::{self, Permissions},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::Path,
    process::Stdio,
};

use postrider_devtools::sandbox::postgres::{Mode, Postgres, PostgresOptions};
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::email_to,
    installed::repository,
    problems::not_listed,
    program::run,
    standby::{say, standby_of},
};
use tokio::process::Command;

use super::{CODE, ORIGINAL, Site};

/// Checks that a process sends the emails that wait.
async fn assert_sends(site: &Site, ids: &[String]) {
    let process = site.serve(ORIGINAL).await;
    assert_eq!(site.count(ORIGINAL, "pending where obstacle = 'RESTORED'").await, 0);
    process.wait_for_all(ids, Status::SuccessSent).await;
    not_listed(&process, CODE).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_restart_and_a_crash_of_the_server_hold_nothing() {
    let site = Site::new().await;
    for (mode, address) in [(Mode::Fast, "ada@example.org"), (Mode::Immediate, "bob@example.org")] {
        let ids = site.queue(ORIGINAL, [email_to(address)]).await;
        site.server.restart(mode).await.unwrap();
        assert_sends(&site, &ids).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_vacuum_that_freezes_or_rewrites_the_tables_holds_nothing() {
    let site = Site::new().await;
    for (vacuum, address) in [("vacuum freeze", "ada@example.org"), ("vacuum full", "bob@example.org")] {
        let ids = site.queue(ORIGINAL, [email_to(address)]).await;
        site.execute(ORIGINAL, vacuum).await;
        assert_sends(&site, &ids).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_promoted_standby_holds_nothing() {
    let (primary, folder) = (Site::new().await, tempfile::tempdir().unwrap());
    let standby = Site::on(standby_of(&primary.server, folder.path()).await).await;
    let ids = primary.queue(ORIGINAL, [email_to("ada@example.org")]).await;
    primary.server.stop(Mode::Immediate).await.unwrap();
    say(&standby.server, "select pg_promote()").await;
    assert_sends(&standby, &ids).await;
}

/// Starts a server in that folder that needs no password, as `pg_upgrade` has none.
async fn trusting_server(folder: &Path) -> Postgres {
    let options = PostgresOptions { dir: Some(folder.into()), fsync: false, ..PostgresOptions::default() };
    let server = Postgres::start(options).await.unwrap();
    fs::write(folder.join("data/pg_hba.conf"), "local all all trust\nhost all all 127.0.0.1/32 trust\n").unwrap();
    server
}

#[tokio::test]
#[ignore = "slow"]
async fn pg_upgrade_holds_nothing() {
    let folder = tempfile::tempdir().unwrap();
    fs::set_permissions(folder.path(), Permissions::from_mode(0o777)).unwrap();
    let [old_folder, new_folder] = ["old", "new"].map(|name| folder.path().join(name));
    let (old, new) = tokio::join!(trusting_server(&old_folder), trusting_server(&new_folder));
    old.create_database(ORIGINAL).await.unwrap();
    let (old, new) = (Site::on(old).await, Site::on(new).await);
    let ids = old.queue(ORIGINAL, [email_to("ada@example.org")]).await;
    for site in [&old, &new] {
        site.server.stop(Mode::Fast).await.unwrap();
    }

    let program = new.server.program("pg_upgrade");
    let account = fs::metadata(old_folder.join("data")).unwrap();
    let mut upgrade = Command::new(&program);
    upgrade.args(["--old-datadir=old/data", "--new-datadir=new/data", "--username=postgres", "--no-sync"]);
    upgrade.arg("--old-bindir").arg(program.parent().unwrap());
    upgrade.current_dir(folder.path()).uid(account.uid()).gid(account.gid());
    upgrade.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    run(upgrade).await.expect_success();

    new.server.restart(Mode::Fast).await.unwrap();
    assert_sends(&new, &ids).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_upgrade_from_0_15_holds_nothing_and_a_later_restore_is_noticed() {
    let site = Site::new().await;
    let dump = repository("tests/released/v20/data.sql");
    let url = site.server.url(ORIGINAL);
    site.run("psql", &["--no-psqlrc", "--set=ON_ERROR_STOP=1", "--file", dump.to_str().unwrap(), &url]).await;
    let waiting = site.count(ORIGINAL, "pending where failed_at is null").await;
    assert!(waiting > 0);

    site.serve_api(ORIGINAL).await.finish().await;
    assert_eq!(site.count(ORIGINAL, "pending where obstacle = 'RESTORED'").await, 0);

    site.restore(ORIGINAL, "restored").await;
    site.serve_api("restored").await.finish().await;
    assert_eq!(site.count("restored", "pending where obstacle = 'RESTORED'").await, waiting);
}

/// `pg_repack` copies the rows of a table, and skips one that has no unique key.
#[tokio::test]
#[ignore = "needs pg_repack"]
async fn pg_repack_holds_nothing() {
    let site = Site::new().await;
    let ids = site.queue(ORIGINAL, [email_to("ada@example.org")]).await;
    site.execute(ORIGINAL, "create extension pg_repack schema public").await;
    // It takes no URL, and would fall back to the default socket.
    let url = url::Url::parse(&site.server.url(ORIGINAL)).unwrap();
    let mut repack = Command::new(site.server.program("pg_repack"));
    repack.args(["--host=127.0.0.1", "--username", url.username(), "--dbname", ORIGINAL]);
    repack.arg(format!("--port={}", site.server.port())).env("PGPASSWORD", url.password().unwrap_or_default());
    repack.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let repacked = run(repack).await;
    assert!(repacked.code == 0 && repacked.err.contains("postrider.pending"), "{repacked:?}");
    assert_sends(&site, &ids).await;
}
