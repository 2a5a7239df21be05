//! A restored database holds the emails that waited in it, and no other database does.

mod held;
mod originals;
mod releases;
mod unknown_outcomes;

use std::process::Stdio;

use postrider_devtools::sandbox::{
    http::{HttpOptions, HttpServer},
    postgres::Postgres,
};
use postrider_proto::v1::{Problem, SendEmailRequest, Status};
use postrider_test_support::{
    caller::email_to,
    own_server::own_server,
    postgres::Database,
    problems::listed,
    process::Process,
    program::{CommandOutput, postrider, run},
    setup::Setup,
};
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tokio::process::Command;

const CODE: &str = "RESTORED_EMAILS_HELD";

/// The database that [`own_server`] creates.
const ORIGINAL: &str = "postrider";

/// A server for the original database and its copies, and a provider.
struct Site {
    server: Postgres,
    gateway: HttpServer,
}

impl Site {
    async fn new() -> Self {
        Self::on(own_server().await).await
    }

    async fn on(server: Postgres) -> Self {
        Self { server, gateway: HttpServer::start(HttpOptions::default()).await.unwrap() }
    }

    /// Replaces the provider by one that has seen no email, and so cannot hide a second copy.
    async fn replace_gateway(&mut self) {
        self.gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    }

    fn setup(&self) -> Setup {
        Setup::new().http("gateway", &self.gateway.url()).set("providers.gateway.idempotency", "0s")
    }

    async fn serve(&self, database: &str) -> Process {
        Process::start_at(&self.server.url(database), &self.setup()).await
    }

    /// Starts a process that sends nothing.
    async fn serve_api(&self, database: &str) -> Process {
        Process::start_at(&self.server.url(database), &self.setup().set("process.roles", vec!["api"])).await
    }

    /// Leaves these emails waiting in the database, and returns their IDs.
    async fn queue(&self, database: &str, requests: impl IntoIterator<Item = SendEmailRequest>) -> Vec<String> {
        let process = self.serve_api(database).await;
        let ids = process.send_all(requests).await;
        process.finish().await;
        ids
    }

    /// Dumps a database, and loads the dump into a database that it creates.
    async fn restore(&self, from: &str, to: &str) {
        let dump = tempfile::NamedTempFile::new().unwrap();
        let file = dump.path().to_str().unwrap();
        self.run("pg_dump", &["--format=custom", "--schema=postrider", "--file", file, &self.server.url(from)]).await;
        self.server.create_database(to).await.unwrap();
        self.run("pg_restore", &["--no-owner", "--exit-on-error", "--dbname", &self.server.url(to), file]).await;
    }

    async fn run(&self, program: &str, arguments: &[&str]) {
        let mut command = Command::new(self.server.program(program));
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        run(command).await.expect_success();
    }

    async fn connect(&self, database: &str) -> PgConnection {
        let mut connection = PgConnection::connect(&self.server.url(database)).await.unwrap();
        sqlx::raw_sql("set search_path = postrider").execute(&mut connection).await.unwrap();
        connection
    }

    async fn execute(&self, database: &str, sql: &str) {
        let mut connection = self.connect(database).await;
        sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut connection).await.unwrap();
        connection.close().await.unwrap();
    }

    async fn database(&self, name: &str) -> Database {
        Database::migrated(&self.server.url(name)).await
    }

    async fn count(&self, database: &str, from: &str) -> i64 {
        let query = sqlx::query_scalar(AssertSqlSafe(format!("select count(*) from {from}")));
        query.fetch_one(&mut self.connect(database).await).await.unwrap()
    }

    fn copies(&self, address: &str) -> usize {
        self.gateway.inbox().by_recipient(address).len()
    }
}

/// Runs a command of the program that calls this process.
async fn command(process: &Process, line: &str) -> CommandOutput {
    let arguments = line.strip_prefix("postrider ").unwrap().split(' ');
    run(postrider(arguments.chain(["--address", process.url()]))).await
}

async fn release(process: &Process, count: usize) {
    assert_eq!(command(process, "postrider release").await.expect_success(), format!("{count} released\n"));
}

/// Checks that an email to this address is sent, and that exactly the emails with these IDs are held.
async fn assert_holds(process: &Process, ids: &[String], address: &str) -> Problem {
    process.wait_for(&process.send(email_to(address)).await, Status::SuccessSent).await;
    for id in ids {
        let status = process.status(id).await;
        assert!(status.waiting_for.contains("the database was restored"), "{status:#?}");
        assert_eq!(status.next_attempt_at, None);
    }
    let count = format!("and {} email", ids.len());
    listed(process, CODE, |problem| problem.summary.contains(&count)).await
}
