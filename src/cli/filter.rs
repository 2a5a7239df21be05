//! The options that select messages.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use clap::Args;
use postrider_email::{
    delivery::Status,
    filter::{self, Zone, choose},
};
use postrider_monitoring::{
    telemetry::version,
    wording::{SubjectCounts, uncompared_subjects},
};
use postrider_operations::status::{EmailResult, Fate};
use postrider_proto::v1::{
    self, DeliveryFilter, EventCause, GetOverviewRequest, ListMessagesResponse, MessageFilter, OutcomeClass,
    ScheduledFilter,
};
use postrider_server::contract::to_proto;
use prost_types::Timestamp;
use time::OffsetDateTime;
use tonic::Code;

use super::{
    CommandError,
    connection::{ConnectionOptions, OperatorClient},
    duration,
    output::{self, table},
    table::fit_lines,
    values::enum_name,
};

/// Message filters. A message has to match all that are given.
#[derive(Debug, Args)]
#[command(next_help_heading = "Which messages")]
pub(super) struct FilterArgs {
    /// `pending`, `sent`, `delivered`, `not-arrived` or `unknown`.
    ///
    /// With one of these results, as `status` shows it. With --recipient or --recipient-domain, only those recipients
    /// count.
    #[arg(long = "result", value_name = "RESULT", value_delimiter = ',')]
    results: Vec<String>,
    /// With one of these statuses, such as `sent`, `pending` or `failed`.
    ///
    /// `sent` is SUCCESS_SENT, `pending` or `queued` the three statuses of messages that are still to be sent, and
    /// `failed` the three FAILED_ statuses.
    #[arg(long = "status", value_name = "STATUS", value_delimiter = ',')]
    statuses: Vec<String>,
    /// Of this client.
    #[arg(long, value_name = "NAME", value_parser = not_blank)]
    of_client: Option<String>,
    /// Whose last attempt was at this provider, or at "(none)".
    #[arg(long, value_name = "NAME", value_parser = not_blank)]
    provider: Option<String>,
    /// With any failed attempt at this provider.
    #[arg(long, value_name = "NAME", value_parser = not_blank)]
    failed_provider: Option<String>,
    /// From this address or domain.
    #[arg(long, value_name = "SENDER", value_parser = not_blank)]
    sender: Option<String>,
    /// With this address among the recipients.
    #[arg(long, value_name = "ADDRESS", value_parser = not_blank)]
    recipient: Option<String>,
    /// With a recipient at this domain.
    #[arg(long, value_name = "DOMAIN", value_parser = not_blank)]
    recipient_domain: Option<String>,
    /// With such a recipient: `not-arrived`, `bounced`, `none` and more.
    ///
    /// `not-arrived` is for any recipient with that result, also a Cc or Bcc; `arrived` is delivered to everybody.
    ///
    /// Or one of `delivered`, `delayed`, `bounced`, `complained` and `unsubscribed`; `blocked` for a bounce with a cause;
    /// `none` for a recipient that a provider has accepted and has not reported on; `unsent` for one that got nothing
    /// and is neither waiting nor sent a copy, even if others got the email. A bounce or a complaint counts whatever came
    /// later.
    #[arg(long, value_name = "KIND")]
    delivery: Option<String>,
    /// Bounced or delayed because of `ip`, `authentication` or `account`.
    #[arg(long, value_name = "CAUSE")]
    cause: Option<String>,
    /// Those that a report with this --within counts as late.
    ///
    /// A provider has accepted them more than this long after they were due, or they are overdue, have failed or have
    /// expired.
    #[arg(long, value_name = "DURATION", value_parser = duration::parser(0..=u64::from(u32::MAX)))]
    late: Option<Duration>,
    /// Those that left by another provider than their first.
    #[arg(long)]
    by_backup: bool,
    /// Whose subject contains this text, in any letter case.
    #[arg(long, value_name = "TEXT", value_parser = not_blank)]
    subject: Option<String>,
    /// With this tag.
    #[arg(long, value_name = "TAG", value_parser = not_blank)]
    tag: Option<String>,
    /// With this correlation ID.
    #[arg(long, value_name = "ID", value_parser = not_blank)]
    correlation_id: Option<String>,
    /// With this document type.
    #[arg(long, value_name = "TYPE", value_parser = not_blank)]
    document_type: Option<String>,
    /// Accepted since: 1h (ago), 2026-12-24 (UTC), or RFC 3339.
    ///
    /// A scheduled message also matches if it has become due since then, except in `cancel` and `erase`.
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Accepted before this time, written as for --since.
    #[arg(long, value_name = "TIME")]
    before: Option<String>,
    /// Due since this time: by its send_at, or else its acceptance.
    #[arg(long, value_name = "TIME")]
    due_since: Option<String>,
    /// Due before this time.
    #[arg(long, value_name = "TIME")]
    due_before: Option<String>,
    /// With this priority: `high`, `normal` or `bulk`.
    #[arg(long, value_name = "PRIORITY")]
    priority: Option<String>,
    /// Those scheduled for later: `included`, `excluded` or `only`.
    #[arg(long, value_name = "WORD")]
    scheduled: Option<String>,
    /// Those that are held because the database was restored.
    #[arg(long)]
    held: bool,
    /// Only the copies that a resend has made.
    #[arg(long)]
    copies: bool,
    /// Whose last attempt ended with this class, such as MISCONFIGURED.
    #[arg(long, value_name = "CLASS")]
    outcome: Option<String>,
}

impl FilterArgs {
    /// Rejects `--client`, which users mistake for a filter, unless `--of-client` is given too.
    /// A wildcard only gets a note, since `*@example.com` is a valid address.
    pub(super) fn check_mistakes(&self, service: &ConnectionOptions) -> Result<(), CommandError> {
        for (address, option) in [(&self.sender, "--sender"), (&self.recipient, "--recipient-domain")] {
            if let Some(domain) = address.as_deref().and_then(|address| address.strip_prefix("*@")) {
                output::print_note(&format!("* is not a wildcard; {option} {domain} selects the whole domain"))?;
            }
        }
        if self.of_client.is_some() { Ok(()) } else { service.refuse_client_option("use --of-client") }
    }

    /// Connects to the service. Fails if one of its processes may ignore a condition, and so select too many messages.
    pub(super) async fn connect(&self, service: &ConnectionOptions) -> Result<OperatorClient, CommandError> {
        let filter = self.read()?;
        let mut client = service.connect_as_operator().await?;
        require_support(&filter, service, &mut client).await?;
        Ok(client)
    }

    /// Converts the options to the filter of the API.
    pub(super) fn read(&self) -> Result<MessageFilter, CommandError> {
        self.read_in(&Zone::default())
    }

    /// Like [`Self::read`], but times without an offset are in this zone.
    pub(super) fn read_in(&self, zone: &Zone) -> Result<MessageFilter, CommandError> {
        let mut statuses = Vec::new();
        for text in &self.statuses {
            statuses.extend(parse_statuses(text)?.into_iter().map(|status| i32::from(to_proto::status(status))));
        }
        let mut results = Vec::new();
        for text in &self.results {
            results.push(parse_enum("--result", text, "EMAIL_RESULT_", v1::EmailResult::as_str_name)?.into());
        }
        let outcome = parse_optional_enum("--outcome", &self.outcome, "OUTCOME_CLASS_", OutcomeClass::as_str_name)?;
        let delivery =
            parse_optional_enum("--delivery", &self.delivery, "DELIVERY_FILTER_", DeliveryFilter::as_str_name)?;
        let cause = parse_optional_enum("--cause", &self.cause, "EVENT_CAUSE_", EventCause::as_str_name)?;
        let scheduled =
            parse_optional_enum("--scheduled", &self.scheduled, "SCHEDULED_FILTER_", ScheduledFilter::as_str_name)?;
        let accepted_after = self.since.as_deref().map(|text| parse_time_in("--since", text, zone)).transpose()?;
        let accepted_before = self.before.as_deref().map(|text| parse_time_in("--before", text, zone)).transpose()?;
        let due_after = self.due_since.as_deref().map(|text| parse_time_in("--due-since", text, zone)).transpose()?;
        let due_before =
            self.due_before.as_deref().map(|text| parse_time_in("--due-before", text, zone)).transpose()?;
        let priority = parse_optional_enum("--priority", &self.priority, "PRIORITY_", v1::Priority::as_str_name)?;

        Ok(MessageFilter {
            statuses,
            results,
            client: self.of_client.clone().unwrap_or_default(),
            provider: self.provider.clone().unwrap_or_default(),
            failed_provider: self.failed_provider.clone().unwrap_or_default(),
            sender: self.sender.clone().unwrap_or_default(),
            recipient: self.recipient.clone().unwrap_or_default(),
            subject: self.subject.clone().unwrap_or_default(),
            tag: self.tag.clone().unwrap_or_default(),
            correlation_id: self.correlation_id.clone().unwrap_or_default(),
            document_type: self.document_type.clone().unwrap_or_default(),
            accepted_after,
            accepted_before,
            includes_due: self.since.is_some(),
            last_outcome: outcome.into(),
            recipient_domain: self.recipient_domain.clone().unwrap_or_default(),
            delivery: delivery.into(),
            cause: cause.into(),
            scheduled: scheduled.into(),
            held: self.held,
            copies: self.copies,
            due_after,
            due_before,
            priority: priority.into(),
            late: self.late.and_then(|within| within.try_into().ok()),
            by_backup: self.by_backup,
        })
    }

    /// Like [`Self::read`], for an action that cannot be undone. Its period goes only by the time of acceptance: who
    /// cancels the emails of a wrong import does not mean the reminders that are due at the same time.
    pub(super) fn read_by_acceptance(&self) -> Result<MessageFilter, CommandError> {
        Ok(MessageFilter { includes_due: false, ..self.read()? })
    }
}

/// Fails if a process of the previous release runs, and the filter has a condition that it would ignore.
async fn require_support(
    filter: &MessageFilter,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<(), CommandError> {
    if filter.late.is_none() && !filter.by_backup {
        return Ok(());
    }
    let needed = version::NUMBER;
    let running = match client.get_overview(service.request(GetOverviewRequest::default())).await {
        Ok(overview) => overview.into_inner().versions,
        // Only the scope `list` can select messages but not ask this. It reaches only its own.
        Err(status) if status.code() == Code::PermissionDenied => return Ok(()),
        Err(status) => return Err(status.into()),
    };
    // The oldest version is listed first.
    let oldest = running.first().map_or("an unknown version", |oldest| &oldest.version);
    if version::numbers(oldest) < version::numbers(needed) {
        let text = format!("this selection needs version {needed}, but a process runs {oldest}: upgrade it first");
        return Err(CommandError::Other(text));
    }
    Ok(())
}

/// Reads a value of `--status`: a status or a group of them. For any other result or fate that lists and exports show,
/// the error names the filter that finds it.
fn parse_statuses(text: &str) -> Result<Vec<Status>, CommandError> {
    filter::parse_statuses(text).map_err(|cause| {
        let result = choose(text, &EmailResult::ALL, EmailResult::as_str);
        CommandError::usage(match (result, choose(text, &Fate::ALL, Fate::as_str)) {
            (Ok(_), _) => format!("--result {text} selects those messages"),
            (_, Ok(Fate::PartlySent)) => "--delivery unsent selects partly sent messages".to_owned(),
            (_, Ok(_)) => format!("--delivery {text} selects those messages"),
            (Err(_), Err(_)) => format!("--status: {text:?} {cause}"),
        })
    })
}

/// Prints why the service thinks that the filter has found nothing. A command may read its list twice.
pub(super) fn print_hint(page: &ListMessagesResponse) -> Result<(), CommandError> {
    static IS_PRINTED: AtomicBool = AtomicBool::new(false);
    if !page.hint.is_empty() && !IS_PRINTED.swap(true, Ordering::Relaxed) {
        output::print_note(&page.hint)?;
    }
    Ok(())
}

/// Says how many messages a filter by subject could not compare, if any.
pub(super) fn note_uncompared(count: u64) -> Result<(), CommandError> {
    uncompared_subjects(count).map_or(Ok(()), |text| output::print_note(&text))
}

/// `counted` is the heading of the counts.
pub(super) fn subject_counts_table(counted: &'static str, counts: &SubjectCounts) -> String {
    let rows = Vec::from_iter(counts.rows().into_iter().map(|[count, subject]| [count, subject.replace('\n', " ")]));
    if rows.is_empty() { String::new() } else { fit_lines(&table([counted, "SUBJECT"], rows)) }
}

/// Refuses an empty value, as from a shell variable that is not set. The service would read it as no condition.
pub(super) fn not_blank(text: &str) -> Result<String, &'static str> {
    if text.trim().is_empty() { Err("it is empty") } else { Ok(text.to_owned()) }
}

/// Parses `text` as a protobuf enum value, without `prefix`, in any letter case, and with `-` or `_`. The error lists
/// the valid words.
pub(super) fn parse_enum<T: TryFrom<i32> + Copy>(
    option: &str,
    text: &str,
    prefix: &str,
    name: fn(&T) -> &'static str,
) -> Result<T, CommandError> {
    let values = Vec::from_iter((1..).map_while(|number| T::try_from(number).ok()));
    choose(text, &values, |value| enum_name(name(&value), prefix))
        .map_err(|cause| CommandError::Usage(format!("{option}: {text:?} {cause}")))
}

/// Like `parse_enum`. An option that is not given becomes the enum's unspecified value.
fn parse_optional_enum<T: TryFrom<i32> + Copy + Default>(
    option: &str,
    text: &Option<String>,
    prefix: &str,
    name: fn(&T) -> &'static str,
) -> Result<T, CommandError> {
    text.as_deref().map_or(Ok(T::default()), |text| parse_enum(option, text, prefix, name))
}

/// Parses a time such as `1h`, which means an hour ago, or `2026-12-24`.
pub(super) fn parse_time(option: &str, text: &str) -> Result<Timestamp, CommandError> {
    parse_time_in(option, text, &Zone::default())
}

fn parse_time_in(option: &str, text: &str, zone: &Zone) -> Result<Timestamp, CommandError> {
    let time = filter::parse_time_in(text, OffsetDateTime::now_utc(), zone);
    let time = time.map_err(|cause| CommandError::Usage(format!("{option}: {text:?} {cause}")))?;
    // `--since 1970-01-01T00:00:00Z` is a way to select everything, but the API refuses that time as an empty one.
    Ok(if time == OffsetDateTime::UNIX_EPOCH { Timestamp { seconds: 0, nanos: 1 } } else { to_proto::timestamp(time) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_fate_selects_its_status_or_names_the_filter_that_does() {
        for status in Status::ALL {
            let selected = parse_statuses(Fate::of_status(status).as_str()).unwrap();
            assert_eq!(selected, parse_statuses(status.as_str()).unwrap());
        }
        for error in Fate::ALL.iter().filter_map(|fate| parse_statuses(fate.as_str()).err()) {
            let text = error.to_string();
            match Vec::from_iter(text.split(' '))[..] {
                ["--delivery", value, ..] => {
                    parse_enum("--delivery", value, "DELIVERY_FILTER_", DeliveryFilter::as_str_name).unwrap();
                }
                ["--result", value, ..] => {
                    parse_enum("--result", value, "EMAIL_RESULT_", v1::EmailResult::as_str_name).unwrap();
                }
                _ => panic!("{text}"),
            }
        }
    }

    #[test]
    fn each_result_selects_statuses_or_names_the_filter_that_finds_it() {
        assert_eq!(parse_statuses("pending").unwrap(), parse_statuses("queued").unwrap());
        assert_eq!(parse_statuses("failed-outcome-unknown").unwrap(), [Status::FailedOutcomeUnknown]);
        for (result, filter) in [
            ("not-arrived", "--result not-arrived "),
            ("DELIVERED", "--result DELIVERED "),
            ("unknown", "--result unknown "),
            ("bounced", "--delivery bounced "),
        ] {
            let error = parse_statuses(result).unwrap_err().to_string();
            assert!(error.starts_with(filter), "{error}");
        }
    }
}
