//! The files that Postrider knows, each by its columns, and the words that it knows in them.
//!
//! A list of customers may share some columns with an export, and importing it would suppress them all. So a file has a
//! format only if it has the format's required columns, and no column that the format lacks.

use postrider_email::delivery::SuppressionReason;

use super::table::{ADDRESS_NAMES, CsvTable, Row, normalize};

/// What a column says about its row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Address,
    /// A word that [`RowAction::parse`] knows.
    Reason,
    Time,
    /// A text for people, from which nothing is concluded.
    Note,
    /// An SMTP status, and the reply of the receiving server. They say whether the address is wrong.
    Status,
    Reply,
    /// Mailgun's tags. Only `*`, or no tag, is a wish for no email at all.
    Tags,
    /// Who has made an entry at Postmark. A manual one by the recipient is an unsubscribe from one stream.
    Origin,
    Client,
    Provider,
    MessageId,
    Code,
    Ignored,
}

/// The role of a column, and its names as [`normalize`] returns them, separated by spaces.
type Column = (Role, &'static str);

pub(super) struct Format {
    /// It completes the phrase "read as …".
    pub(super) name: &'static str,
    required: &'static [Column],
    optional: &'static [Column],
    /// The reason of all its rows, if the format has one.
    pub(super) reason: Option<SuppressionReason>,
}

pub(super) static POSTRIDER: Format = Format {
    name: "an export of Postrider",
    required: &[(Role::Address, "address"), (Role::Client, "client"), (Role::Reason, "reason")],
    optional: &[
        (Role::Time, "createdat"),
        (Role::Provider, "provider"),
        (Role::MessageId, "messageid"),
        (Role::Code, "code"),
        (Role::Note, "detail"),
    ],
    reason: None,
};

pub(super) static TABLE: Format = Format {
    name: "a table with addresses",
    required: &[(Role::Address, ADDRESS_NAMES)],
    optional: &[
        (Role::Reason, "reason suppressionreason reasoncode blockedreason"),
        (Role::Time, "time date created createdat lastupdatetime blockedat bouncedat"),
        (Role::Note, "note notes"),
        (Role::Ignored, "name"),
        (Role::Ignored, "firstname"),
        (Role::Ignored, "lastname"),
    ],
    reason: None,
};

pub(super) static FORMATS: [&Format; 7] = [
    &POSTRIDER,
    &Format {
        name: "SendGrid's bounces or blocks",
        required: &[(Role::Address, "email"), (Role::Status, "status"), (Role::Reply, "reason")],
        optional: &[(Role::Time, "created")],
        reason: None,
    },
    &Format {
        name: "Mailgun's bounces",
        required: &[(Role::Address, "address"), (Role::Status, "code"), (Role::Reply, "error")],
        optional: &[(Role::Time, "createdat"), (Role::Ignored, "messagehash")],
        reason: Some(SuppressionReason::Bounce),
    },
    &Format {
        name: "Mailgun's unsubscribes",
        required: &[(Role::Address, "address"), (Role::Tags, "tags")],
        optional: &[(Role::Time, "createdat")],
        reason: Some(SuppressionReason::Unsubscribe),
    },
    &Format {
        name: "Postmark's suppressions",
        required: &[(Role::Address, "emailaddress"), (Role::Reason, "suppressionreason"), (Role::Origin, "origin")],
        optional: &[(Role::Time, "createdat")],
        reason: None,
    },
    &Format {
        name: "Resend's suppressions",
        required: &[(Role::Address, "email"), (Role::Reason, "origin"), (Role::Ignored, "sourceid")],
        optional: &[(Role::Time, "createdat"), (Role::Ignored, "id"), (Role::Ignored, "object")],
        reason: None,
    },
    &TABLE,
];

/// The roles that a format gives to the columns of a file.
pub(super) struct Layout {
    pub(super) format: &'static Format,
    /// `None` for a column that the format lacks, and for a second one of the same kind.
    roles: Vec<Option<Role>>,
    has_required: bool,
}

impl Layout {
    pub(super) fn new(format: &'static Format, table: &CsvTable) -> Self {
        let mut roles = vec![None; table.names.len()];
        let mut assign = |(role, names): &Column| table.position(names).map(|index| roles[index] = Some(*role));
        let found = format.required.iter().filter_map(&mut assign).count();
        format.optional.iter().filter_map(assign).for_each(drop);
        Self { format, roles, has_required: found == format.required.len() }
    }

    /// Whether the header has the columns of the format, and no other that has a name.
    pub(super) fn fits_header(&self, table: &CsvTable) -> bool {
        self.has_required && self.roles.iter().zip(&table.names).all(|(role, name)| role.is_some() || name.is_empty())
    }

    /// The positions of the columns that the format lacks, or that have a word which it does not know. A reason may
    /// be empty if there is a default for it.
    pub(super) fn unknown_columns(&self, table: &CsvTable, default: Option<SuppressionReason>) -> Vec<usize> {
        let named = self.roles.iter().zip(&table.names);
        let mut is_unknown = Vec::from_iter(named.map(|(role, name)| role.is_none() && !name.is_empty()));
        // A row of another shape is invalid, and gets an error of its own.
        for row in table.rows().filter(|row| table.check_shape(row).is_ok()) {
            for (index, role) in self.roles.iter().enumerate() {
                is_unknown[index] = is_unknown[index] || !knows(*role, row.cell(index), default);
            }
        }
        (0..is_unknown.len()).filter(|index| is_unknown[*index]).collect()
    }

    /// Whether the file has nothing but addresses.
    pub(super) fn is_bare(&self) -> bool {
        self.roles.iter().flatten().count() == 1
    }

    pub(super) fn index(&self, role: Role) -> Option<usize> {
        self.roles.iter().position(|own| *own == Some(role))
    }

    /// The text of a cell; empty if the file does not have the column.
    pub(super) fn cell<'a>(&self, row: &'a Row, role: Role) -> &'a str {
        self.index(role).map_or("", |index| row.cell(index))
    }
}

fn knows(role: Option<Role>, value: &str, default: Option<SuppressionReason>) -> bool {
    match role {
        None => value.is_empty(),
        Some(Role::Reason) => RowAction::parse(value).is_some() || (value.is_empty() && default.is_some()),
        // Codes from 600 are Mailgun's own. A spreadsheet turns "5.1.1" into the date 05.01.2001.
        Some(Role::Status) => {
            value.is_empty() || (value.len() >= 3 && value.trim_start_matches('0').starts_with(['4', '5', '6']))
        }
        Some(Role::Origin) => ["recipient", "customer", "admin"].contains(&normalize(value).as_str()),
        Some(_) => true,
    }
}

/// What a row says about its address.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RowAction {
    Suppress(SuppressionReason),
    /// The row is no reason to stop sending, such as a block, a full mailbox or a soft bounce.
    Skip,
}

impl RowAction {
    pub(super) fn reason(self) -> Option<SuppressionReason> {
        if let Self::Suppress(reason) = self { Some(reason) } else { None }
    }

    /// The meaning of a word; `None` if it is unknown.
    pub(super) fn parse(word: &str) -> Option<Self> {
        use SuppressionReason::{Bounce, Complaint, Manual, Unsubscribe};
        Some(match normalize(word).as_str() {
            "bounce" | "bounced" | "hardbounce" | "hardbounced" | "invalidemail" => Self::Suppress(Bounce),
            "complaint" | "complained" | "spam" | "spamcomplaint" | "spamreport" => Self::Suppress(Complaint),
            "manual" | "manualsuppression" | "adminblocked" => Self::Suppress(Manual),
            "unsubscribe" | "unsubscribed" => Self::Suppress(Unsubscribe),
            // Brevo's API has codes, and its download has sentences.
            "contactflaggedasspam" => Self::Suppress(Complaint),
            "unsubscribedviaemail" | "unsubscribedviama" | "unsubscribedviaapi" => Self::Suppress(Unsubscribe),
            sentence if sentence.ends_with("generatedahardbounce") => Self::Suppress(Bounce),
            "contacthasflaggedoneofyouremailsasjunk" => Self::Suppress(Complaint),
            "contacthasunsubscribedfromyouremails" => Self::Suppress(Unsubscribe),
            "softbounce" | "softbounced" | "block" | "blocked" | "mailboxfull" | "deferred" | "delayed" => Self::Skip,
            _ => return None,
        })
    }
}
