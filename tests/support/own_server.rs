//! A Postgres that no other test uses, to be stopped, set read-only and replaced.

use std::{fs, path::PathBuf};

use postrider::sandbox::postgres::{Postgres, PostgresOptions};
use sqlx::{Connection, PgConnection};

/// Starts one with an empty database `postrider`.
///
/// It needs no password, since an unoptimised program takes long to compute the proof for each connection.
pub async fn own_server() -> Postgres {
    let postgres = Postgres::start(PostgresOptions { fsync: false, ..Default::default() }).await.expect("a Postgres");
    let mut admin = PgConnection::connect(&postgres.url("postgres")).await.expect("it takes connections");
    let access: String = sqlx::query_scalar("show hba_file").fetch_one(&mut admin).await.expect("its path");
    fs::write(access, "host all,replication all 127.0.0.1/32 trust\n").expect("the folder is ours");
    sqlx::raw_sql("select pg_reload_conf()").execute(&mut admin).await.expect("it reads its settings again");
    postgres.create_database("postrider").await.expect("a database");
    postgres
}

/// A program of that server, such as `psql`.
pub fn program_of(postgres: &Postgres, name: &str) -> PathBuf {
    fs::read_link(format!("/proc/{}/exe", postgres.pid().unwrap())).unwrap().with_file_name(name)
}
