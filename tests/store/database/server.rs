//! A Postgres whose certificate and rules of access a test changes, and `psql` to compare with.

use std::{
    fs::{self, Permissions},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown},
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use postrider_config as config;
use postrider_devtools::sandbox::postgres::{Mode, Postgres};
use postrider_store::Store;
use postrider_test_support::{certificates::Pair, own_server::from_template, program::run};
use sqlx::{AssertSqlSafe, Connection as _, PgConnection, postgres::PgConnectOptions};
use tempfile::TempDir;
use tokio::process::Command;

/// A server with the role and the database `shop`.
pub struct Server {
    postgres: Postgres,
    /// Its data folder, which has its socket.
    pub data: PathBuf,
    /// The home folder of clients.
    pub home: TempDir,
}

impl Server {
    pub async fn start() -> Self {
        let options = from_template().with_logical_replication();
        let postgres = Postgres::start(options).await.unwrap();
        let mut admin = PgConnection::connect(&postgres.url("postgres")).await.unwrap();
        let data: String = sqlx::query_scalar("show data_directory").fetch_one(&mut admin).await.unwrap();
        for sql in ["create role shop login replication password 'a+b'", "create database shop owner shop"] {
            sqlx::raw_sql(sql).execute(&mut admin).await.unwrap();
        }
        Self { postgres, data: data.into(), home: tempfile::tempdir().unwrap() }
    }

    /// Restarts it with these rules of `pg_hba.conf` for TCP and these settings, and with TLS if there is a certificate.
    pub async fn restart(&self, certificate: Option<&Pair>, rules: &str, settings: &str) {
        self.put("pg_hba.conf", &format!("local all all trust\n{rules}\n"));
        self.put("postgresql.auto.conf", &format!("ssl = {}\n{settings}\n", certificate.is_some()));
        if let Some(Pair { certificate, key }) = certificate {
            self.put("server.crt", certificate);
            self.put("server.key", key);
        }
        self.postgres.restart(Mode::Fast).await.unwrap();
    }

    /// Writes a file of the server.
    pub fn put(&self, name: &str, text: &str) {
        let (file, owner) = (self.data.join(name), self.data.metadata().unwrap());
        write_private(&file, text);
        chown(file, Some(owner.uid()), Some(owner.gid())).unwrap();
    }

    /// Writes a file of clients, and returns its path.
    pub fn file(&self, name: &str, text: &str) -> String {
        let file = self.home.path().join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        write_private(&file, text);
        file.display().to_string()
    }

    pub fn port(&self) -> u16 {
        self.postgres.port()
    }

    /// The URL for the host `localhost`. `~` in a parameter stands for the home folder.
    pub fn url(&self, parameters: &str) -> String {
        let parameters = parameters.replace('~', self.home.path().to_str().unwrap());
        format!("postgres://shop@localhost:{}/shop?hostaddr=127.0.0.1&{parameters}", self.port())
    }

    /// Runs statements as the administrator, and returns the number of rows of their result.
    pub async fn rows(&self, sql: &str) -> usize {
        let options = PgConnectOptions::new_without_pgpass().socket(&self.data).port(self.port());
        let mut admin = PgConnection::connect_with(&options.username("postgres").database("shop")).await.unwrap();
        sqlx::raw_sql(AssertSqlSafe(sql)).fetch_all(&mut admin).await.unwrap().len()
    }

    pub async fn psql_connects(&self, url: &str) -> bool {
        let mut psql = Command::new(self.postgres.program("psql"));
        psql.args([url, "--no-password", "--command=select"]).env_clear().env("HOME", self.home.path());
        psql.stdout(Stdio::piped()).stderr(Stdio::piped());
        run(psql).await.code == 0
    }
}

fn write_private(file: &Path, text: &str) {
    fs::write(file, text).unwrap();
    fs::set_permissions(file, Permissions::from_mode(0o600)).unwrap();
}

/// Connects as the service does; the error is its message.
pub async fn connect(url: &str) -> Result<Store, String> {
    let long_timeout = Duration::from_secs(90);
    let settings =
        config::Database { acquire_timeout: long_timeout, statement_timeout: long_timeout, ..Default::default() };
    Store::connect(&settings, &url.into()).await.map_err(|error| error.to_string())
}
