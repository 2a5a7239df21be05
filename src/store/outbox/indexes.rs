//! The indexes that find messages by their client, a recipient, a correlation ID, a provider's ID or a `send_at`.
//!
//! The indexes are defined on each partition and not on the parent table, since a migration that built them would block
//! a large outbox. A partition gets them when it is created. Maintenance adds them to partitions that an older version
//! has created.
//!
//! Subjects have no index. Each index entry costs CPU time when an email is accepted, and an index of words or trigrams
//! has dozens for a message. A search reads subjects, names and file names from the head of the content, so there is no
//! copy that erasure could miss. The indexes are on expressions, so they cover the rows of older versions too. Where
//! one is missing, a scan finds the same matches in the same order.

use std::{collections::BTreeSet, time::Duration};

use postrider_primitives::boxed;
use sqlx::{AssertSqlSafe, PgConnection};

use super::Outbox;
use crate::{
    StoreError,
    database::{close_connection, quoted, within},
    day::Day,
    error::has_code,
};

/// The timeout for building one index. A build reads the whole partition twice.
const BUILD_TIMEOUT: Duration = Duration::from_secs(6 * 60 * 60);

/// The indexes for `list/scan.sql`, which also works without them.
const BY_CLIENT: &str = "client";
const SCHEDULED: &str = "scheduled";

/// An index on each partition of a table.
struct Index {
    parent: &'static str,
    /// The suffix that follows the partition's name in the name of the index.
    name: &'static str,
    /// The text after the table name in `create index`. `SCHEMA` is replaced with the name of the schema.
    definition: &'static str,
}

/// `list/find_by_index.sql` must use the same expressions and conditions. Writing an index entry takes about 10 µs of
/// database CPU, so the conditions leave out entries that are not needed.
const INDEXES: [Index; 6] = [
    Index { parent: "message", name: SCHEDULED, definition: "(id, send_at) where send_at is not null" },
    Index { parent: "message", name: BY_CLIENT, definition: r#"(client collate "C", id)"# },
    Index { parent: "message", name: "recipient", definition: "(hashtext(lower(recipients[1])), id)" },
    Index {
        parent: "message",
        name: "other_recipients",
        // With `fastupdate`, an occasional insert would stall while it merges the pending list into the index.
        definition: "using gin (SCHEMA.recipient_hashes(recipients[2:])) with (fastupdate = off) \
                     where cardinality(recipients) > 1",
    },
    Index {
        parent: "message",
        name: "correlation_id",
        // If the caller gave no correlation ID, the column holds the trace ID or the message's own ID. The condition
        // leaves these rows out.
        definition: "(hashtext(lower(correlation_id collate \"C\")), id) \
                     where correlation_id <> substr(traceparent, 4, 32) and correlation_id <> id::text",
    },
    Index {
        parent: "event",
        name: "provider_id",
        // Postgres refuses long values in an index, which would prevent storing the outcome of the attempt. So only the
        // start of the ID is indexed.
        definition: r#"(left(provider_message_id, 200) collate "C") where provider_message_id is not null"#,
    },
];

/// An index that a partition lacks.
struct MissingIndex {
    index: &'static Index,
    day: Day,
    /// Whether the index exists but is invalid, because its build was interrupted or is still running.
    is_invalid: bool,
    /// Whether any process is building an index on that partition.
    is_building: bool,
}

impl Outbox {
    /// Builds the indexes that partitions lack, the newest day first, without blocking writers. Replaces an index whose
    /// build was interrupted. Stops if another process is building one. Runs one SQL statement if none is missing.
    #[boxed]
    pub async fn create_indexes(&self) -> Result<(), StoreError> {
        loop {
            let missing = self.missing_indexes().await?;
            let Some(next) = missing.first() else { return Ok(()) };
            if missing.iter().any(|index| index.is_building) {
                return Ok(());
            }

            let mut connection = self.database.general_pool.dedicated_connection().await?;
            let result = within(BUILD_TIMEOUT, next.build(&self.database.schema, &mut connection)).await;
            close_connection(connection).await;
            match result {
                // Another process has begun at the same moment (a deadlock, or the name is taken), or retention has
                // dropped the partition.
                Err(error) if has_code(&error, &["40P01", "42P07", "23505", "42P01"]) => return Ok(()),
                result => result?,
            }
        }
    }

    /// The days whose partitions lack an index for searches. Runs one SQL statement.
    pub(super) async fn days_without_indexes(&self) -> Result<BTreeSet<Day>, StoreError> {
        let missing = self.missing_indexes().await?.into_iter();
        Ok(missing
            .filter(|missing| ![BY_CLIENT, SCHEDULED].contains(&missing.index.name))
            .map(|missing| missing.day)
            .collect())
    }

    /// Lists the missing and invalid indexes, the newest day first.
    async fn missing_indexes(&self) -> Result<Vec<MissingIndex>, StoreError> {
        let (parents, names) = (INDEXES.map(|index| index.parent), INDEXES.map(|index| index.name));
        let statement = || {
            sqlx::query!(
                r#"
                select
                    wanted.name as "name!",
                    day.relname::text as "table!",
                    pg_index.indexrelid is not null as "is_invalid!",
                    exists (
                        select
                        from pg_stat_progress_create_index as building
                        where building.relid = day.oid
                            and building.datname = current_database()
                    ) as "is_busy!"
                from unnest($1::text[], $2::text[]) with ordinality as wanted (parent, name, ordinal)
                join pg_inherits on pg_inherits.inhparent = to_regclass(wanted.parent)
                join pg_class as day on day.oid = pg_inherits.inhrelid
                left join pg_index on pg_index.indexrelid = to_regclass(quote_ident(day.relname || '_' || wanted.name))
                where pg_index.indisvalid is not true
                order by right(day.relname, 8) desc, wanted.ordinal
                "#,
                &parents[..] as _,
                &names[..] as _
            )
        };
        let rows = self.database.general_pool.fetch_all_with_retries("list", statement).await?;
        let missing = rows.into_iter().filter_map(|row| {
            let index = INDEXES.iter().find(|index| index.name == row.name)?;
            let day = Day::parse(index.parent, &row.table)?;
            Some(MissingIndex { index, day, is_invalid: row.is_invalid, is_building: row.is_busy })
        });
        Ok(missing.collect())
    }
}

/// Returns the statements that create the indexes on a day's partition of `parent`, before it is attached.
pub(super) fn create_statements(schema: &str, parent: &str, day: Day) -> String {
    let indexes = INDEXES.iter().filter(|index| index.parent == parent);
    indexes.map(|index| format!("create index {};", index.definition_on(schema, day))).collect()
}

impl Index {
    fn name_on(&self, day: Day) -> String {
        format!("{}_{}", day.table(self.parent), self.name)
    }

    /// Returns the name, table and definition for `create index`. They are schema-qualified, because a connection
    /// through a pooler does not have the schema in its search path.
    fn definition_on(&self, schema: &str, day: Day) -> String {
        let (schema, table) = (quoted(schema), day.table(self.parent));
        format!("{} on {schema}.{table} {}", self.name_on(day), self.definition.replace("SCHEMA", &schema))
    }
}

impl MissingIndex {
    async fn build(&self, schema: &str, connection: &mut PgConnection) -> sqlx::Result<()> {
        let name = self.index.name_on(self.day);
        if self.is_invalid {
            let drop = format!("drop index concurrently if exists {}.{name}", quoted(schema));
            sqlx::raw_sql(AssertSqlSafe(drop)).execute(&mut *connection).await?;
        }
        let create = format!("create index concurrently {}", self.index.definition_on(schema, self.day));
        sqlx::raw_sql(AssertSqlSafe(create)).execute(&mut *connection).await?;
        Ok(())
    }
}
