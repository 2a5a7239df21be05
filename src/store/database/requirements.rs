//! Checks that the server and the role have what Postrider needs, and finds out whether a pooler stands in front.

use postrider_email::delivery::{CheckStep, StepResult};
use postrider_primitives::boxed;
use sqlx::{AssertSqlSafe, PgConnection, Row as _};

use super::{
    Database,
    transaction::{CONNECTION_CHECK, OptionalSettings},
};
use crate::{
    DatabaseFault, FaultKind, StoreError,
    error::{INVALID_PARAMETER_VALUE, UNTRANSLATABLE_CHARACTER, has_code},
};

const OLDEST_VERSION: i32 = 15;

/// An SQL condition that is true if the connection leads straight to PostgreSQL.
///
/// Our `application_name` is a startup parameter, and its source is `client` only if the server got our own startup
/// packet. A pooler opens its connections beforehand: it applies the name with `set`, or not at all. Its mode cannot be
/// found out, so the mode that shares connections must be assumed.
pub const IS_DIRECT: &str = "exists (select from pg_catalog.pg_settings \
    where name = 'application_name' and setting = 'postrider' and source = 'client')";

/// What the first connection finds out.
pub(super) struct ServerFacts {
    pub(super) is_direct: bool,
    pub(super) optional_settings: OptionalSettings,
    version: i32,
    encoding: String,
    has_outbox: bool,
    takes_statements: bool,
}

impl ServerFacts {
    /// Leaves nothing in the session. A pooler accepts connections even if the database is down, so only this statement
    /// shows that it is up.
    pub(super) async fn read(connection: &mut PgConnection, schema: &str) -> sqlx::Result<Self> {
        let schema = schema.replace('\'', "''");
        let sql = format!(
            "select
                {IS_DIRECT},
                current_setting('server_version_num')::integer / 10000,
                current_setting('server_encoding'),
                exists (
                    select
                    from pg_catalog.pg_class
                    join pg_catalog.pg_namespace on pg_namespace.oid = relnamespace
                    where nspname = '{schema}' and relname = 'message'
                )"
        );
        let row = sqlx::raw_sql(AssertSqlSafe(sql)).fetch_one(&mut *connection).await?;
        let encoding: String = row.try_get(2)?;
        let takes_statements = encoding == "UTF8" || takes_statements(connection).await?;
        Ok(Self {
            is_direct: row.try_get(0)?,
            optional_settings: optional_settings(connection).await?,
            version: row.try_get(1)?,
            encoding,
            has_outbox: row.try_get(3)?,
            takes_statements,
        })
    }

    /// Fails if the server is too old, or its encoding cannot store all of Unicode. Only warns if the database already
    /// has an outbox that works, because its messages must still be sent.
    pub(super) fn check(&self) -> Result<(), StoreError> {
        let Self { version, encoding, has_outbox, .. } = self;
        if *version < OLDEST_VERSION {
            let text = format!("it is PostgreSQL {version}, and Postrider needs {OLDEST_VERSION} or later");
            if !has_outbox {
                return Err(StoreError::NotSetUp(DatabaseFault::new(FaultKind::NotSetUp, text)));
            }
            tracing::warn!("the database is too old: {text}");
        }
        // `SQL_ASCII` stores the bytes of UTF-8 as they are.
        if matches!(encoding.as_str(), "UTF8" | "SQL_ASCII") {
            return Ok(());
        }
        if *has_outbox && self.takes_statements {
            tracing::warn!(encoding, "the database cannot store every text; move the outbox to one in UTF8");
            return Ok(());
        }
        let text = format!("its encoding is {encoding}, which cannot store every text; create it with encoding 'UTF8'");
        Err(StoreError::NotSetUp(DatabaseFault::new(FaultKind::NotSetUp, text)))
    }
}

/// Whether the encoding has the ellipsis, which is in the comments of the statements that store and claim messages.
/// WIN1252 has it. LATIN1 does not, so Postgres refuses those statements.
async fn takes_statements(connection: &mut PgConnection) -> sqlx::Result<bool> {
    match sqlx::raw_sql("select '…'").execute(connection).await {
        Err(error) if has_code(&error, &[UNTRANSLATABLE_CHARACTER]) => Ok(false),
        result => result.map(|_| true),
    }
}

/// Tries the settings that some servers refuse. The statements of one query form a transaction, with which the setting
/// ends.
async fn optional_settings(connection: &mut PgConnection) -> sqlx::Result<OptionalSettings> {
    let (name, value) = CONNECTION_CHECK;
    match sqlx::raw_sql(AssertSqlSafe(format!("set local {name} = {value}; select"))).execute(connection).await {
        Ok(_) => Ok(&[CONNECTION_CHECK]),
        Err(error) if has_code(&error, &[INVALID_PARAMETER_VALUE]) => Ok(&[]),
        Err(error) => Err(error),
    }
}

impl Database {
    /// Returns a failed step for each thing that would show only later, or never: what a migration or retention lacks,
    /// and who else can read the emails. Runs one SQL statement.
    #[boxed]
    pub async fn unmet_requirements(&self) -> Result<Vec<CheckStep>, StoreError> {
        let found = sqlx::query_file!("database/requirements.sql", &*self.schema as _);
        let found = found.fetch_one(&self.general_pool).await?;
        let (schema, database, role) = (&self.schema, found.database, found.role);
        let mut steps = Vec::new();
        let mut fail = |name, detail: String| steps.push(CheckStep::new(name, StepResult::Failed, detail));
        if found.version < OLDEST_VERSION {
            fail("version", format!("it is PostgreSQL {}, expected {OLDEST_VERSION} or later", found.version));
        }
        if !found.has_lz4 {
            fail("compression", "this PostgreSQL was built without LZ4, which the tables need".to_owned());
        }
        if !found.may_create_tables {
            let statement = format!("create schema {schema} authorization {role}");
            fail("schema", format!("the role may not create tables in {schema}; an administrator can `{statement}`"));
        }
        if !found.has_temporary {
            let statement = format!("grant temporary on database {database} to {role}");
            fail("privileges", format!("retention needs temporary tables: `{statement}`"));
        }
        if let Some(readers) = found.readers {
            fail(
                "privacy",
                format!("{readers} can read the emails in the schema {schema}; choose another database.schema"),
            );
        }
        Ok(steps)
    }

    /// Says how the server is reached, for `check-config`.
    pub fn describe_connection(&self) -> &'static str {
        if self.general_pool.keeps_sessions() { "connected and logged in" } else { "connected through a pooler" }
    }
}
