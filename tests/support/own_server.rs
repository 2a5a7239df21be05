//! A Postgres that no other test uses, to be stopped, set read-only and replaced.

use std::{fs, path::PathBuf, process::Child, sync::LazyLock};

use postrider_devtools::sandbox::postgres::{Mode, Postgres, PostgresOptions};
use sqlx::{Connection, PgConnection};

use super::postgres::{cluster_folder, remove_at_exit, run_shared};

/// Starts one with an empty database `postrider`.
///
/// It needs no password, since an unoptimised program takes long to compute the proof for each connection.
pub async fn own_server() -> Postgres {
    start_trusting(from_template()).await
}

/// The same with a system identifier that no other server has.
pub async fn unrelated_server() -> Postgres {
    start_trusting(PostgresOptions { fsync: false, ..Default::default() }).await
}

/// The same with 25 connections, as small hosts have. That also limits how many tables can be locked.
pub async fn small_server() -> Postgres {
    start_trusting(PostgresOptions { settings: vec![("max_connections".into(), "25".into())], ..from_template() }).await
}

/// The options of a temporary cluster that is a copy of an empty one. All copies have the same system identifier.
pub fn from_template() -> PostgresOptions {
    static TEMPLATE: LazyLock<Template> = LazyLock::new(|| run_shared(Template::create));
    PostgresOptions { template: Some(TEMPLATE.folder.clone()), fsync: false, ..Default::default() }
}

/// A stopped, empty cluster that exists until this program ends.
struct Template {
    folder: PathBuf,
    _cleanup: Child,
}

impl Template {
    async fn create() -> Self {
        let parent = cluster_folder();
        let cleanup = remove_at_exit(&parent, None);
        let folder = parent.join("cluster");
        let options = PostgresOptions { dir: Some(folder.clone()), fsync: false, ..Default::default() };
        let postgres = Postgres::start(options).await.expect("a Postgres");
        postgres.stop(Mode::Fast).await.expect("it stops");
        Self { folder, _cleanup: cleanup }
    }
}

/// Starts one with these options.
pub async fn start_trusting(options: PostgresOptions) -> Postgres {
    let postgres = Postgres::start(options).await.expect("a Postgres");
    let mut admin = PgConnection::connect(&postgres.url("postgres")).await.expect("it takes connections");
    let access: String = sqlx::query_scalar("show hba_file").fetch_one(&mut admin).await.expect("its path");
    fs::write(access, "host all,replication all 127.0.0.1/32 trust\n").expect("the folder is ours");
    sqlx::raw_sql("select pg_reload_conf()").execute(&mut admin).await.expect("it reads its settings again");
    sqlx::raw_sql("create database postrider").execute(&mut admin).await.expect("a database");
    admin.close().await.expect("it closes");
    postgres
}
