//! A migration that meets the locks of a vacuum or a backup. Its role has no special privileges.

use postrider_test_support::{caller::until, postgres::Database, process::Process, setup::Setup};

use super::server::Server;

/// Undoes a migration that needs an exclusive lock on `pending`.
const UNDO_MIGRATION: &str = "delete from _sqlx_migrations where version = 11;
    alter table pending drop column waits_again;
    alter table provider_state drop column put_back_at_version cascade;";

/// Leaves dead rows in `pending`, for which autovacuum needs many minutes.
const SLOW_VACUUM: &str =
    "alter table pending set (autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1);
    insert into pending (id, lane, status, due_at, give_up_at, hold)
    select gen_random_uuid(), 1, 'NOT_YET_SENT', now(), now(), false from generate_series(1, 50000);
    delete from pending;";

const VACUUMS: &str = "pg_stat_progress_vacuum where relid = 'postrider.pending'::regclass";

async fn start() -> (Server, Database) {
    let server = Server::start().await;
    server.restart(None, "host all all all trust", "autovacuum_naptime = 1").await;
    let database = Database::migrated(&server.url("")).await;
    (server, database)
}

fn migrate(server: &Server) -> Process {
    Process::spawn(&server.url(""), &Setup::new().http("nobody", "http://127.0.0.1:1"), &["migrate"])
}

async fn wait_for_vacuum(server: &Server) {
    let vacuums = format!("select from {VACUUMS}");
    until("autovacuum runs", || async { server.rows(&vacuums).await == 1 }).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_autovacuum_yields_to_a_migration() {
    let (server, database) = start().await;
    server.rows(&format!("set search_path = postrider; {UNDO_MIGRATION} {SLOW_VACUUM}")).await;
    wait_for_vacuum(&server).await;

    assert!(migrate(&server).ended().await.success());
    assert_eq!(database.store.database.missing_migrations().await.unwrap(), 0);
}

#[tokio::test]
#[ignore = "slow"]
async fn an_autovacuum_goes_on_if_no_migration_is_missing() {
    let (server, _database) = start().await;
    server.rows(&format!("set search_path = postrider; {SLOW_VACUUM}")).await;
    wait_for_vacuum(&server).await;
    server.rows(&format!("create table earlier as select pid from {VACUUMS}")).await;

    assert!(migrate(&server).ended().await.success());
    assert_eq!(server.rows(&format!("select from earlier natural join {VACUUMS}")).await, 1);
}

#[tokio::test]
#[ignore = "slow"]
async fn a_migration_names_the_backup_that_it_waits_for() {
    let (server, database) = start().await;
    database.execute(UNDO_MIGRATION).await;
    let lock = "begin; set local application_name = pg_dump; lock table pending in access share mode";
    let mut backup = database.sql.begin_with(lock).await.unwrap();
    let pid: i32 = sqlx::query_scalar("select pg_backend_pid()").fetch_one(&mut *backup).await.unwrap();

    let migration = migrate(&server);
    assert!(migration.wrote(&format!("pg_dump (pid {pid})")).await.contains("migration delayed"));
    backup.commit().await.unwrap();
    assert!(migration.ended().await.success());
}
