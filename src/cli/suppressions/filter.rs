//! Options that select entries of the suppression list.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use postrider_config::is_client_name;
use postrider_email::delivery::SuppressionReason;
use postrider_operations::suppression_csv::import_id;
use postrider_proto::v1;
use prost_types::Timestamp;

use crate::{
    CommandError,
    filter::{not_blank, parse_time},
    input_files::read_file,
};

/// Filters. An entry has to match all that are given.
#[derive(Debug, Args)]
pub(super) struct EntryFilter {
    /// Only addresses at this domain.
    #[arg(long, value_parser = not_blank)]
    domain: Option<String>,
    /// Only entries for this client.
    #[arg(long, value_name = "NAME", value_parser = client_name)]
    pub(super) for_client: Option<String>,
    /// Only this reason.
    #[arg(long, value_enum, ignore_case = true)]
    pub(super) reason: Option<ReasonArg>,
    /// Only entries since: 1h (ago), 2026-12-24 (UTC), or RFC 3339.
    ///
    /// An imported entry has the time from its file; see --added-since.
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Only entries from before this time.
    #[arg(long, value_name = "TIME")]
    before: Option<String>,
    /// Only entries added or imported since this time.
    #[arg(long, value_name = "TIME")]
    added_since: Option<String>,
    /// Only entries added or imported before this time.
    #[arg(long, value_name = "TIME")]
    added_before: Option<String>,
    /// Only entries that an import of this file added.
    ///
    /// The file has to be unchanged. Entries that were on the list before the import do not match.
    #[arg(long, value_name = "FILE")]
    imported_from: Option<PathBuf>,
    /// Only entries that the import with this ID added.
    ///
    /// `import` prints it.
    #[arg(long, value_name = "ID", conflicts_with = "imported_from", value_parser = not_blank)]
    import_id: Option<String>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum ReasonArg {
    Bounce,
    Complaint,
    Unsubscribe,
    Manual,
}

impl EntryFilter {
    pub(super) fn read(&self) -> Result<v1::SuppressionFilter, CommandError> {
        let [created_after, created_before] = parse_period([("--since", &self.since), ("--before", &self.before)])?;
        let [added_after, added_before] =
            parse_period([("--added-since", &self.added_since), ("--added-before", &self.added_before)])?;
        let imported = self.imported_from.as_deref().map(read_file).transpose()?.map(|file| import_id(&file, None));
        Ok(v1::SuppressionFilter {
            address: String::new(),
            domain: self.domain.clone().unwrap_or_default(),
            client: self.for_client.clone().unwrap_or_default(),
            reason: reason_number(self.reason),
            created_after,
            created_before,
            added_after,
            added_before,
            // An import's ID is a hash of the imported file, so it can be computed from the file again.
            import_id: imported.or_else(|| self.import_id.clone()).unwrap_or_default(),
        })
    }

    /// The error for an `--imported-from` or `--import-id` that matches no entry.
    pub(super) fn unknown_import_error(&self) -> CommandError {
        CommandError::NotFound(match &self.imported_from {
            Some(file) => format!(
                "{}: no entry is from a file with this content: it was changed after the import, or its entries are gone\n  \
                 use the --import-id that the import printed, or --added-since TIME",
                file.display()
            ),
            None => "no entry has this --import-id: it is mistyped, or its entries are gone\n  \
                     --added-since TIME selects by the time of an import"
                .to_owned(),
        })
    }
}

impl ReasonArg {
    pub(super) fn reason(self) -> (SuppressionReason, v1::SuppressionReason) {
        match self {
            Self::Bounce => (SuppressionReason::Bounce, v1::SuppressionReason::Bounce),
            Self::Complaint => (SuppressionReason::Complaint, v1::SuppressionReason::Complaint),
            Self::Unsubscribe => (SuppressionReason::Unsubscribe, v1::SuppressionReason::Unsubscribe),
            Self::Manual => (SuppressionReason::Manual, v1::SuppressionReason::Manual),
        }
    }
}

/// Reads the two options of a period, which must not end before it begins.
fn parse_period(options: [(&str, &Option<String>); 2]) -> Result<[Option<Timestamp>; 2], CommandError> {
    let [begin, end] = options.map(|(name, text)| text.as_deref().map(|text| parse_time(name, text)).transpose());
    match [begin?, end?] {
        [Some(begin), Some(end)] if (begin.seconds, begin.nanos) > (end.seconds, end.nanos) => {
            Err(CommandError::Usage(format!("{} is later than {}", options[0].0, options[1].0)))
        }
        period => Ok(period),
    }
}

pub(super) fn reason_number(argument: Option<ReasonArg>) -> i32 {
    argument.map_or(v1::SuppressionReason::Unspecified, |argument| argument.reason().1).into()
}

/// Validates a client name. It also rejects an empty name, which the service would read as all clients.
pub(super) fn client_name(name: &str) -> Result<String, &'static str> {
    if is_client_name(name) { Ok(name.to_owned()) } else { Err("expected the name of a client") }
}
