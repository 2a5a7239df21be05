//! Reads the state of a source and of its replication slot, and decides what is wrong with them.

use postrider_config::{IntakeReader, IntakeSource};
use postrider_store::{IntakePosition, IntakePositions};
use secrecy::SecretSlice;
use sqlx::{Row as _, postgres::PgRow};

use super::{
    problems::{Reason, SourceFault},
    replication::APPLICATION_NAME,
    source::SourceConnection,
};

/// A snapshot of a source's installation and replication slot.
pub(crate) struct SourceState {
    /// Whether the SQL function was installed for the log reader, which takes requests from the write-ahead log. The
    /// other choice is the table reader, which takes them from a table.
    pub uses_log: bool,
    secret: Option<SecretSlice<u8>>,
    pub has_publication: bool,
    /// `false` if the server is a standby or is set to read-only.
    pub takes_writes: bool,
    /// The name of a table in which row-level security may hide rows from this role.
    table_with_hidden_rows: Option<String>,
    /// The age of the oldest request in the table.
    pub oldest_seconds: u64,
    pub slot: Option<Slot>,
}

/// The replication slot of a source.
pub(crate) struct Slot {
    pub name: String,
    /// Identifies the slot across servers and databases: the server's system identifier and the slot's name.
    pub identity: String,
    /// The log position (LSN) up to which the slot's reader has confirmed that it processed everything.
    pub confirmed_lsn: i64,
    /// The end of the flushed write-ahead log (WAL).
    pub end_lsn: i64,
    /// How much write-ahead log the server keeps because of this slot.
    pub retained_bytes: u64,
    /// The PID of the walsender that is reading the slot, if any.
    pub active_pid: Option<i32>,
    application_name: Option<String>,
    /// How many more bytes of log can be written before `max_slot_wal_keep_size` is reached.
    safe_bytes: Option<u64>,
    /// Whether Postgres has invalidated the slot.
    is_lost: bool,
}

impl SourceState {
    pub(crate) async fn read(connection: &mut SourceConnection<'_>) -> Result<Self, SourceFault> {
        let rows = connection.transact(include_str!("inspect.sql")).await?;
        let row = rows.first().ok_or(sqlx::Error::RowNotFound)?;
        let slot_name: Option<String> = row.try_get("slot_name")?;
        Ok(Self {
            uses_log: row.try_get("uses_log")?,
            secret: row.try_get::<Option<Vec<u8>>, _>("secret")?.map(Into::into),
            has_publication: row.try_get("has_publication")?,
            takes_writes: row.try_get("takes_writes")?,
            table_with_hidden_rows: row.try_get("table_with_hidden_rows")?,
            oldest_seconds: non_negative(row, "oldest_seconds")?.unwrap_or(0),
            slot: slot_name.map(|name| Slot::from_row(name, row)).transpose()?,
        })
    }

    /// The key with which the function signs messages in the log.
    pub(crate) fn secret(&self) -> Result<SecretSlice<u8>, SourceFault> {
        if let Some(secret) = &self.secret {
            return Ok(secret.clone());
        }
        Err(self
            .hidden_rows_fault()
            .unwrap_or_else(|| Reason::NotInstalled.with("postrider_intake.installation is empty")))
    }

    /// Returns the slot if it is usable and reading from it would skip no request. `positions` has the position up to
    /// which Postrider has read each source's log.
    pub(crate) async fn intact_slot(&self, source: &str, positions: &IntakePositions) -> Result<&Slot, SourceFault> {
        let slot = self.slot.as_ref().ok_or_else(|| Reason::SlotMissing.with("further requests use the table"))?;
        if slot.is_lost {
            return Err(Reason::SlotLost.with(format_args!("Postgres has invalidated {}", slot.name)));
        }
        if let Some((pid, program)) = slot.active_pid.zip(slot.application_name.as_deref())
            && program != APPLICATION_NAME
        {
            return Err(Reason::SlotTaken.with(format_args!("{} is read by {program:?}, PID {pid}", slot.name)));
        }
        // A reader stores its position before it confirms that position to the slot. So read the stored position after
        // the slot's state; otherwise the slot could appear to be ahead of it.
        match positions.intake_position(source).await? {
            Some(stored) => slot.check_position(&stored).map(|()| slot),
            None => Ok(slot),
        }
    }

    /// The faults that do not keep the source from being read.
    pub(crate) fn warnings(&self, settings: &IntakeSource) -> Vec<SourceFault> {
        let mut warnings = Vec::new();
        if self.oldest_seconds >= settings.backlog_warning.as_secs() {
            warnings.push(Reason::Backlog.with(format_args!("the oldest is {} s old", self.oldest_seconds)));
        }
        warnings.extend(self.hidden_rows_fault());
        if settings.reader == IntakeReader::Log {
            warnings.extend(self.missing_for_log().map(|detail| Reason::NotInstalled.with(detail)));
        }
        let Some(Slot { name, retained_bytes, safe_bytes, .. }) = &self.slot else { return warnings };
        if settings.reader == IntakeReader::Table {
            warnings.push(Reason::SlotUnused.with(name));
        }
        // Warn above `slot_warning_bytes`, and also once the slot has used over half of `max_slot_wal_keep_size`. The
        // latter is the case when `retained_bytes` (the used part) exceeds `safe_bytes` (the rest).
        if *retained_bytes > settings.slot_warning_bytes.min(safe_bytes.unwrap_or(u64::MAX)) {
            warnings.push(Reason::SlotBehind.with(format_args!("{name} retains {retained_bytes} bytes")));
        }
        warnings
    }

    fn hidden_rows_fault(&self) -> Option<SourceFault> {
        let table = self.table_with_hidden_rows.as_ref()?;
        Some(Reason::Unreadable.with(format_args!(
            "row-level security can hide rows of postrider_intake.{table} from this role: disable it for that table"
        )))
    }

    /// Describes what the installation lacks for the log reader, if anything.
    fn missing_for_log(&self) -> Option<&'static str> {
        if self.secret.is_none() {
            // The method `secret` reports a missing secret.
            None
        } else if !self.uses_log {
            Some("it is installed for the table reader")
        } else if !self.has_publication {
            Some("the publication postrider_intake does not exist")
        } else {
            None
        }
    }
}

impl Slot {
    fn from_row(name: String, row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            identity: format!("{}/{name}", row.try_get::<i64, _>("system_identifier")?),
            name,
            confirmed_lsn: row.try_get("confirmed_lsn")?,
            end_lsn: row.try_get("end_lsn")?,
            retained_bytes: non_negative(row, "retained_bytes")?.unwrap_or(0),
            active_pid: row.try_get("active_pid")?,
            application_name: row.try_get("application_name")?,
            safe_bytes: non_negative(row, "safe_wal_size")?,
            is_lost: row.try_get("is_lost")?,
        })
    }

    /// Fails if the slot was replaced, has advanced past the stored position, or cannot be decoded from there.
    fn check_position(&self, stored: &IntakePosition) -> Result<(), SourceFault> {
        if stored.slot != self.identity {
            let detail = format!("the slot is {}, but {} was read before", self.identity, stored.slot);
            return Err(Reason::SlotAdvanced.with(detail));
        }
        if self.confirmed_lsn > stored.lsn {
            let detail = format!("{} is {} bytes ahead of what was read", self.name, self.confirmed_lsn - stored.lsn);
            return Err(Reason::SlotAdvanced.with(detail));
        }
        match &stored.failure {
            Some(failure) => Err(Reason::SlotStuck.with(failure)),
            None => Ok(()),
        }
    }
}

/// Reads a number. A negative value counts as zero.
fn non_negative(row: &PgRow, column: &str) -> sqlx::Result<Option<u64>> {
    Ok(row.try_get::<Option<i64>, _>(column)?.map(|number| u64::try_from(number).unwrap_or(0)))
}
