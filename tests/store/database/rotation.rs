//! Logins that are members of one role, and are replaced and dropped while Postrider runs.

use std::fs;

use postrider_config::Pooling;
use postrider_proto::v1::Problem;
use postrider_test_support::{
    caller::{email_to, emails, until},
    intake_source::{ORDER, ORDERS, reading_by},
    pgbouncer::Pgbouncer,
    problems::{not_listed, problems},
    process::Process,
    program::{postrider, run},
    setup::Setup,
};

use super::server::{Server, connect};

/// A server on which `first` and `second` are members of `shop`, the owner of the database.
struct Site {
    server: Server,
    /// The port of the server, or of a pooler in front of it.
    port: u16,
}

impl Site {
    async fn new() -> Self {
        let server = Server::start().await;
        server.restart(None, "host all all 127.0.0.1/32 trust", "").await;
        for login in ["first", "second"] {
            server.rows(&format!("create role {login} login replication in role shop")).await;
        }
        Self { port: server.port(), server }
    }

    fn url(&self, login: &str) -> String {
        format!("postgres://{login}@127.0.0.1:{}/shop", self.port)
    }

    /// Replaces the URL's file in one step, and returns its path.
    fn use_login(&self, login: &str) -> String {
        let file = self.server.home.path().join("url");
        fs::rename(self.server.file("next", &self.url(login)), &file).unwrap();
        file.display().to_string()
    }

    async fn serve(&self, login: &str, setup: &Setup) -> Process {
        let setup = setup.clone().env("POSTRIDER_DATABASE__URL_FILE", &self.use_login(login));
        Process::start_at(&self.url(login), &setup).await
    }

    async fn objects_of(&self, login: &str) -> usize {
        self.server.rows(&format!("select from pg_shdepend where refobjid = '{login}'::regrole")).await
    }

    /// A dropped login has no name.
    async fn only_second_is_connected(&self) {
        let others = "select from pg_stat_activity where client_addr is not null and usename is distinct from 'second'";
        until("the first login is not connected", || async { self.server.rows(others).await == 0 }).await;
    }

    /// Drops the first login without notice, and checks that no call fails and no email is lost.
    async fn rotate(&self, process: &Process) {
        let mut ids = process.send_all(emails("before", 5)).await;
        self.use_login("second");
        self.server.rows("drop owned by first; drop role first").await;
        for request in emails("after", 5) {
            process.status(&ids[0]).await;
            ids.push(process.try_send(request).await.unwrap());
        }
        assert_eq!(self.server.rows("select from postrider.message").await, ids.len());
    }
}

fn setup() -> Setup {
    let setup = Setup::new().http("nobody", "http://127.0.0.1:1/").set("process.roles", ["api", "maintain"]);
    setup.set("database.acquire_timeout", "90s").set("retention.interval", "200ms")
}

#[tokio::test]
async fn no_call_fails_and_no_email_is_lost_when_the_login_is_dropped() {
    let site = Site::new().await;
    let process = site.serve("first", &setup()).await;
    site.rotate(&process).await;
    site.only_second_is_connected().await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_login_without_rights_does_not_replace_one_that_works() {
    let site = Site::new().await;
    let process = site.serve("first", &setup()).await;
    site.server.rows("create role stranger login").await;
    site.use_login("stranger");
    process.wrote("its login has no rights in the schema postrider").await;
    process.try_send(email_to("ada@example.org")).await.unwrap();
    process.finish().await;
}

#[tokio::test]
#[ignore = "needs pgbouncer"]
async fn the_login_can_be_dropped_behind_a_pooler() {
    let mut site = Site::new().await;
    let pooler = Pgbouncer::for_logins(&["first", "second"], Pooling::Transaction, site.port).await;
    site.port = pooler.port();
    let process = site.serve("first", &setup()).await;
    // A pooler holds the statements of a dropped login until they time out, so the manual asks for this order.
    site.use_login("second");
    process.wrote("connections use its login").await;
    site.rotate(&process).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn every_kind_of_connection_changes_to_a_login_once_it_works() {
    let site = Site::new().await;
    let setup = reading_by("log").set("process.roles", ["api", "dispatch"]);
    let file = site.server.file("postrider.toml", "");
    setup.write(&site.url("first"), file.as_ref());
    let mut install = postrider(["intake", "install", "--config", &file]);
    install.env("POSTRIDER_DATABASE__URL_FILE", site.use_login("first"));
    run(install).await.expect_success();
    let process = site.serve("first", &setup).await;
    process.wrote("this process reads the log").await;
    assert_eq!(site.objects_of("first").await, 0);

    site.server.rows("alter role second nologin").await;
    site.use_login("second");
    process.wrote("url_file cannot be used").await;
    process.send(email_to("ada@example.org")).await;

    site.server.rows("alter role second login").await;
    site.only_second_is_connected().await;
    site.server.rows("drop role first").await;
    for connection in ["application_name = 'postrider listener'", "backend_type = 'walsender'"] {
        let open = format!("select from pg_stat_activity where {connection}");
        until(connection, || async { site.server.rows(&open).await == 1 }).await;
    }
    site.server.rows(&format!("{ORDERS}; {ORDER}")).await;
    until("the request is read", || async { site.server.rows("select from postrider.message").await == 2 }).await;
    process.finish().await;
}

#[tokio::test]
async fn a_daily_table_never_belongs_to_the_login() {
    let site = Site::new().await;
    site.server.rows("create schema postrider authorization shop").await;
    let store = connect(&site.url("first")).await.unwrap();
    store.database.migrate().await.unwrap();
    assert!(store.outbox.create_partitions(2).await.unwrap() > 0);
    assert_eq!(site.objects_of("first").await, 0);
}

#[tokio::test]
#[ignore = "slow"]
async fn tables_that_an_earlier_version_left_to_logins_are_handed_over_or_reported() {
    let site = Site::new().await;
    let process = site.serve("second", &setup()).await;
    site.server.rows("alter table postrider.pending owner to second; alter table postrider.tally owner to first").await;

    let remedy = "reassign owned by first to shop";
    // The database also refuses emails meanwhile, since the login cannot write that table.
    let names_remedy = |problem: &Problem| problem.code == "RETENTION_FAILING" && problem.detail.contains(remedy);
    until("the remedy is named", || async { problems(&process).await.iter().any(names_remedy) }).await;
    until("its own table is handed over", || async { site.objects_of("second").await == 0 }).await;
    site.server.rows(remedy).await;
    not_listed(&process, "RETENTION_FAILING").await;
    process.finish().await;
}

#[tokio::test]
async fn in_a_shared_schema_the_objects_of_an_application_keep_their_owner() {
    let site = Site::new().await;
    site.server.rows("set role first; create table public.orders (); create table public.mess ()").await;
    site.serve("first", &setup().set("database.schema", "public")).await.finish().await;
    assert_eq!(site.objects_of("first").await, 2);
    assert_eq!(site.server.rows("select from pg_tables where tableowner = 'first'").await, 2);
}

#[tokio::test]
async fn a_permanent_login_keeps_its_schema_from_the_roles_that_it_is_a_member_of() {
    let site = Site::new().await;
    connect(&site.url("first")).await.unwrap().database.migrate().await.unwrap();
    assert_eq!(site.server.rows("select from pg_tables where tableowner = 'shop'").await, 0);
    assert_eq!(site.server.rows("select from pg_namespace where nspowner = 'first'::regrole").await, 1);
}
