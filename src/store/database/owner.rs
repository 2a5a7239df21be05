//! Gives what a login has created to the role that the login acts for, which is usually the owner of the schema.
//! Otherwise the next login could not change it, and dropping the login would drop the emails too.

use postrider_primitives::boxed;
use sqlx::{AssertSqlSafe, Row as _};

use super::{Database, Servers, transaction::DDL_LOCK};
use crate::{DatabaseFault, FaultKind, StoreError, day::Day, error::has_code};

impl Servers {
    /// The query for the objects of a schema that have the wrong owner.
    pub fn wrong_owners_sql(&self, schema: &str) -> String {
        include_str!("owner.sql")
            .replace("IS_FROM_FILE", &self.has_url_file().to_string())
            .replace("SCHEMA", &schema.replace('\'', "''"))
    }
}

impl Database {
    /// Corrects the owners of the schema and of Postrider's objects in it. If one is in use, the rest is left to the
    /// next call. Fails if a table belongs to another login. Runs one SQL statement if all owners are right.
    #[boxed]
    pub async fn correct_owners(&self) -> Result<(), StoreError> {
        let pool = &self.general_pool;
        let query = AssertSqlSafe(pool.servers.wrong_owners_sql(&self.schema));
        let mut result = Ok(());
        for row in sqlx::query(query).fetch_all(pool).await? {
            let (kind, name): (&str, &str) = (row.try_get("kind")?, row.try_get("name")?);
            if !is_created_by_postrider(kind, name) {
                continue;
            }
            if row.try_get("may_change")? {
                match self.change_owner(row.try_get("change")?).await {
                    // Lock not available, or retention has dropped the table.
                    Err(error) if has_code(&error, &["55P03", "42P01"]) => break,
                    changed => changed?,
                }
            } else if kind == "table" {
                let remedy: &str = row.try_get("remedy")?;
                let text = format!("the table {name} belongs to another login; an administrator can `{remedy}`");
                result = Err(StoreError::NotSetUp(DatabaseFault::new(FaultKind::NotSetUp, text)));
            }
        }
        result
    }

    /// Other sessions queue behind the statement while it waits for its lock, so it gives up soon.
    async fn change_owner(&self, statement: &str) -> sqlx::Result<()> {
        let sql = format!("select pg_advisory_xact_lock({DDL_LOCK}); set local lock_timeout = '200ms'; {statement}");
        self.general_pool.transact(&sql).await
    }
}

/// The schema may also have objects of an application, which keep their owners.
fn is_created_by_postrider(kind: &str, name: &str) -> bool {
    let migrator = sqlx::migrate!("../../migrations");
    let is_partition = ["message", "event"].into_iter().any(|parent| Day::parse(parent, name).is_some());
    if kind == "schema" || is_partition || name == migrator.table_name {
        return true;
    }
    let statement = format!("create {kind} {name}");
    let mut endings = migrator.iter().flat_map(|migration| migration.sql.as_str().split(&statement).skip(1));
    endings.any(|ending| ending.starts_with([' ', '(', ';', '\n']))
}
