//! Recognizes which provider's export a file is.
//!
//! A list of customers may share some column names with an export, and importing it would suppress them all. So a file
//! counts as an export only if it has all required columns of the format, no column that the format rules out, and
//! values as the provider writes them.

use postrider_email::delivery::SuppressionReason::{self, Manual, Unsubscribe};

use super::{
    columns::{Column, RowAction},
    table::{CsvTable, Row},
    times,
};

/// How many rows are checked against a format. More than half of them must match it.
const SAMPLE_ROWS: usize = 100;

/// The kind of a file. It decides how to treat a row that has no recognized reason.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FileKind {
    /// An export of Postrider, which also names clients, providers and messages.
    Postrider,
    /// A log of all events of sent emails, so a row may be a delivery.
    Log,
    /// Each row is a bounce (the address is wrong) or a block (the receiver refuses the sender); the reply of the
    /// receiving server says which.
    BouncesOrBlocks,
    /// Each row is a bounce, unless the server's reply names another cause.
    Bounces,
    /// Every row has this reason.
    AllOf(SuppressionReason),
    /// A provider's suppression list in which each row states its reason.
    Reasons,
    /// An unrecognized file.
    Other,
}

/// The export of a provider. Names of columns are in lower case, without spaces and punctuation.
pub(super) struct ExportFormat {
    /// The name of the format for people. It completes the phrase "read as …".
    pub(super) name: &'static str,
    pub(super) kind: FileKind,
    required: &'static [&'static str],
    /// The other columns that the file may have. `None` allows any, for formats in which each row states its own
    /// reason.
    optional: Option<&'static [&'static str]>,
    matches_row: fn(&CsvTable, &Row) -> bool,
}

static FORMATS: [ExportFormat; 12] = [
    ExportFormat {
        name: "an export of Postrider",
        kind: FileKind::Postrider,
        required: &["address", "client", "reason"],
        optional: None,
        matches_row: has_known_reason,
    },
    ExportFormat {
        name: "Brevo's log",
        kind: FileKind::Log,
        required: &["sttext"],
        optional: None,
        matches_row: |_, _| true,
    },
    ExportFormat {
        name: "a log of events",
        kind: FileKind::Log,
        required: &["event"],
        optional: None,
        matches_row: |_, _| true,
    },
    ExportFormat {
        name: "SendGrid's bounces or blocks",
        kind: FileKind::BouncesOrBlocks,
        required: &["email", "status", "reason"],
        optional: None,
        matches_row: |table, row| match table.cell(row, Column::Code) {
            "" => has_unix_time(table, row),
            status => is_smtp_status(status),
        },
    },
    ExportFormat {
        name: "SendGrid's invalid emails",
        kind: FileKind::Bounces,
        required: &["email", "reason", "created"],
        optional: Some(&[]),
        matches_row: |table, row| {
            let reason = table.cell(row, Column::Reason).to_lowercase();
            has_unix_time(table, row) && ["domain", "syntax", "invalid"].iter().any(|word| reason.contains(word))
        },
    },
    ExportFormat {
        name: "SendGrid's group unsubscribes",
        kind: FileKind::AllOf(Unsubscribe),
        required: &["email", "groupid", "groupname"],
        optional: Some(&["createdat"]),
        matches_row: has_unix_time,
    },
    ExportFormat {
        name: "Mailgun's bounces",
        kind: FileKind::Bounces,
        required: &["address", "code", "error"],
        optional: Some(&["createdat", "messagehash"]),
        // Codes from 600 are Mailgun's own.
        matches_row: |table, row| matches!(table.cell(row, Column::Code).parse::<f32>(), Ok(400.0..700.0)),
    },
    ExportFormat {
        name: "Mailgun's unsubscribes",
        kind: FileKind::AllOf(Unsubscribe),
        required: &["address", "tags"],
        optional: Some(&["createdat"]),
        // Some tag is `*` (all emails), or the time is written as in RFC 2822.
        matches_row: |table, row| {
            let time = table.cell(row, Column::CreatedAt);
            let has_asterisk = table.rows().take(SAMPLE_ROWS).any(|other| table.cell(&other, Column::Tags) == "*");
            has_asterisk || (time.starts_with(char::is_alphabetic) && time.ends_with("UTC"))
        },
    },
    ExportFormat {
        name: "Postmark's suppressions",
        kind: FileKind::Reasons,
        required: &["emailaddress", "suppressionreason"],
        optional: None,
        matches_row: has_known_reason,
    },
    ExportFormat {
        name: "the suppressions of Amazon SES",
        kind: FileKind::Reasons,
        required: &["emailaddress", "reason", "lastupdatetime"],
        optional: None,
        matches_row: has_known_reason,
    },
    ExportFormat {
        name: "Brevo's blocked contacts",
        kind: FileKind::Reasons,
        required: &["email", "reason", "blockedat"],
        optional: None,
        matches_row: has_known_reason,
    },
    ExportFormat {
        name: "Resend's suppressions",
        kind: FileKind::Reasons,
        required: &["email", "origin"],
        optional: Some(&["createdat", "id", "object", "sourceid"]),
        // In a list of customers, the origin "manual" means that the customer was entered by hand. So such a row
        // matches only if the file also has Resend's column "sourceid".
        matches_row: |table, row| {
            let is_manual = RowAction::parse(table.cell(row, Column::Reason)) == Some(RowAction::Suppress(Manual));
            has_known_reason(table, row) && (!is_manual || table.columns.has(&["sourceid"]))
        },
    },
];

/// Exports whose columns look like a list of customers or sign-ups, each with advice on the `--reason` that imports it.
const AMBIGUOUS_EXPORTS: [(&[&str], &str); 4] = [
    (&["email", "created"], "SendGrid's unsubscribes, use --reason unsubscribe"),
    (&["email", "created", "ip"], "SendGrid's spam reports, use --reason complaint"),
    (&["address", "createdat", "count"], "Mailgun's complaints, use --reason complaint"),
    (&["email", "origin", "createdat", "id", "object"], "Resend's suppressions, use --reason manual"),
];

static UNRECOGNIZED_FORMAT: ExportFormat = ExportFormat {
    name: "a list of addresses",
    kind: FileKind::Other,
    required: &[],
    optional: None,
    matches_row: |_, _| true,
};

impl ExportFormat {
    pub(super) fn detect(table: &CsvTable) -> &'static Self {
        let sample: Vec<Row> = table.rows().take(SAMPLE_ROWS).collect();
        FORMATS.iter().find(|format| format.matches(table, &sample)).unwrap_or(&UNRECOGNIZED_FORMAT)
    }

    fn matches(&self, table: &CsvTable, sample: &[Row]) -> bool {
        if !table.columns.has(self.required) {
            return false;
        }
        if let Some(optional) = self.optional
            && !table.columns.are_among(&[self.required, optional].concat())
        {
            return false;
        }
        let matching = sample.iter().filter(|row| (self.matches_row)(table, row)).count();
        sample.is_empty() || 2 * matching > sample.len()
    }
}

/// The advice to append to an error if the file may be an ambiguous export: "; if it has …". Otherwise it is empty.
pub(super) fn advice(table: &CsvTable) -> String {
    for (names, advice) in AMBIGUOUS_EXPORTS {
        // The first two columns are required.
        if table.columns.has(&names[..2]) && table.columns.are_among(names) {
            return format!("; if it has {advice}");
        }
    }
    String::new()
}

fn has_known_reason(table: &CsvTable, row: &Row) -> bool {
    RowAction::parse(table.cell(row, Column::Reason)).is_some()
}

fn has_unix_time(table: &CsvTable, row: &Row) -> bool {
    times::is_unix_time(table.cell(row, Column::CreatedAt))
}

/// Whether a text is an SMTP status such as "550" or "5.1.1", even one that a spreadsheet turned into the date
/// 05.01.2001.
fn is_smtp_status(text: &str) -> bool {
    text.len() >= 3 && text.trim_start_matches('0').starts_with(['4', '5'])
}
