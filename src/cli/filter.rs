//! The options that select messages, and the splitting of a selection into batches of one call each.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicBool, Ordering},
};

use clap::Args;
use postrider_email::{
    delivery::Status,
    filter::{self, choose},
};
use postrider_monitoring::{telemetry::version, wording::SubjectCounts};
use postrider_operations::status::{EmailResult, Fate};
use postrider_primitives::plural::counted;
use postrider_proto::v1::{
    self, DecidingMessage, DeliveryFilter, EventCause, GetOverviewRequest, ListMessagesRequest, ListMessagesResponse,
    MessageFilter, MessageIds, MessageSelection, MessageSummary, OutcomeClass, ScheduledFilter,
    message_selection::Selection,
};
use postrider_server::contract::{
    from_proto::{awaiting_copy, has_condition, is_by_result},
    to_proto,
};
use prost_types::Timestamp;
use time::OffsetDateTime;
use tonic::Code;

use super::{
    CommandError,
    bulk::BulkOptions,
    confirmation,
    connection::{ConnectionOptions, OperatorClient},
    output::{self, table},
    table::fit_lines,
    values::{enum_name, time_text},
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
    /// and is neither waiting nor sent a copy, even if others got the email.
    #[arg(long, value_name = "KIND")]
    delivery: Option<String>,
    /// Bounced or delayed because of `ip`, `authentication` or `account`.
    #[arg(long, value_name = "CAUSE")]
    cause: Option<String>,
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
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Accepted before this time, written as for --since.
    #[arg(long, value_name = "TIME")]
    before: Option<String>,
    /// Those scheduled for later: `included`, `excluded` or `only`.
    #[arg(long, value_name = "WORD")]
    scheduled: Option<String>,
    /// Those that are held because the database was restored.
    #[arg(long)]
    held: bool,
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
        if filter != MessageFilter::default() {
            // A condition that the previous release lacks needs this one.
            let needed = if filter.held { version::NUMBER } else { version::PREVIOUS };
            require_version(needed, service, &mut client).await?;
        }
        Ok(client)
    }

    /// Converts the options to the filter of the API.
    pub(super) fn read(&self) -> Result<MessageFilter, CommandError> {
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
        let accepted_after = self.since.as_deref().map(|text| parse_time("--since", text)).transpose()?;
        let accepted_before = self.before.as_deref().map(|text| parse_time("--before", text)).transpose()?;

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
            last_outcome: outcome.into(),
            recipient_domain: self.recipient_domain.clone().unwrap_or_default(),
            delivery: delivery.into(),
            cause: cause.into(),
            scheduled: scheduled.into(),
            held: self.held,
        })
    }
}

/// Fails unless every running process has at least this version. A process ignores the fields that it does not know.
pub(super) async fn require_version(
    needed: &str,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<(), CommandError> {
    let running = match client.get_overview(service.request(GetOverviewRequest::default())).await {
        Ok(overview) => overview.into_inner().versions,
        // Only the scope `list` can select messages but not ask this. It changes none of them.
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
    let time = filter::parse_time(text, OffsetDateTime::now_utc());
    let time = time.map_err(|cause| CommandError::Usage(format!("{option}: {text:?} {cause}")))?;
    // `--since 1970-01-01T00:00:00Z` is a way to select everything, but the API refuses that time as an empty one.
    Ok(if time == OffsetDateTime::UNIX_EPOCH { Timestamp { seconds: 0, nanos: 1 } } else { to_proto::timestamp(time) })
}

pub(super) fn id_selection(message_ids: Vec<String>) -> MessageSelection {
    MessageSelection { selection: Some(Selection::Ids(MessageIds { message_ids })) }
}

/// The maximum number of messages per call, which keeps each call short.
const BATCH_SIZE: usize = 1_000;

/// The selected messages that a command has not processed yet.
#[derive(Clone)]
pub(super) enum SelectedMessages {
    Ids(Vec<String>),
    /// All messages that match `filter`, starting at the page `page_token`.
    Matching {
        filter: Box<MessageFilter>,
        /// The statuses that the action takes; empty for all.
        eligible: Vec<i32>,
        page_token: String,
        /// The messages of the last page that did not fit into its batch.
        rest: Vec<String>,
        /// What is selected after these.
        then: Box<Self>,
    },
    Nothing,
}

/// A row of a list, and the messages that the action takes for it.
struct SelectedRow {
    client: String,
    subject: String,
    ids: Vec<String>,
}

impl SelectedRow {
    fn new(row: MessageSummary, eligible: &[i32]) -> Option<Self> {
        let own = DecidingMessage { message_id: row.message_id, status: row.status };
        let mut messages = if row.deciding_messages.is_empty() { vec![own] } else { row.deciding_messages };
        messages.retain(|message| eligible.is_empty() || eligible.contains(&message.status));
        let ids = Vec::from_iter(messages.into_iter().map(|message| message.message_id));
        (!ids.is_empty()).then_some(Self { client: row.client, subject: row.subject, ids })
    }
}

impl SelectedMessages {
    /// Selects the messages with these IDs. Without IDs, selects those that match the filter and whose status
    /// `is_eligible`. Fails without IDs, a filter or `--all`, so that no command changes every message by mistake.
    pub(super) fn read(
        options: &BulkOptions,
        ids: &[String],
        all: bool,
        is_eligible: fn(Status) -> bool,
    ) -> Result<Self, CommandError> {
        if ids.is_empty() {
            options.filter.check_mistakes(&options.service)?;
        }
        let mut filter = options.filter.read()?;
        if !ids.is_empty() {
            if all || filter != MessageFilter::default() {
                return Err(CommandError::usage("use either message IDs or filter options, not both"));
            }
            return Ok(Self::Ids(ids.to_vec()));
        }
        if !all && !has_condition(&filter) {
            return Err(CommandError::usage("select messages by their IDs, by filter options, or with --all"));
        }

        let eligible = Status::ALL.into_iter().filter(|status| is_eligible(*status));
        let eligible: Vec<i32> = eligible.map(|status| to_proto::status(status).into()).collect();
        if !is_by_result(&filter) {
            let is_wanted = |status: &&i32| filter.statuses.is_empty() || filter.statuses.contains(status);
            filter.statuses = eligible.iter().filter(is_wanted).copied().collect();
            if filter.statuses.is_empty() {
                return Ok(Self::Nothing);
            }
        }
        Ok(Self::matching(filter, eligible))
    }

    /// All messages that match `filter` and have one of the `eligible` statuses; any status if that is empty.
    pub(super) fn matching(filter: MessageFilter, eligible: Vec<i32>) -> Self {
        Self::Nothing.after(filter, eligible)
    }

    /// Puts the emails of a filter first whose automatic copy is still to be made.
    pub(super) fn after_awaiting_copies(self, filter: &MessageFilter) -> Self {
        match awaiting_copy(filter) {
            Some(awaiting) if !matches!(self, Self::Ids(_)) => {
                self.after(awaiting, vec![v1::Status::SuccessSent.into()])
            }
            _ => self,
        }
    }

    fn after(self, filter: MessageFilter, eligible: Vec<i32>) -> Self {
        Self::Matching {
            filter: filter.into(),
            eligible,
            page_token: String::new(),
            rest: Vec::new(),
            then: self.into(),
        }
    }

    /// A table of the most frequent subjects. It is empty if nothing matches.
    pub(super) async fn subjects_table(
        mut self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
    ) -> Result<String, CommandError> {
        let mut counts = SubjectCounts::default();
        while let Some(page) = self.next_page(service, client).await? {
            counts.add(page.into_iter().map(|row| row.subject));
            if matches!(self, Self::Matching { .. }) && counts.stop_at_limit() {
                break;
            }
        }
        output::clear_progress();
        Ok(subject_counts_table("MATCHING", &counts))
    }

    /// Shows the subjects, and how many messages of each client would change, and asks for confirmation. `verb` starts
    /// the question, as in "Cancel 3 messages?". `count` counts the affected messages with a dry run. Returns the IDs
    /// that were counted, so that messages that arrive later are not changed.
    pub(super) async fn confirm(
        mut self,
        verb: &str,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
        count: impl AsyncFn(&mut OperatorClient, MessageSelection) -> Result<u64, CommandError>,
    ) -> Result<Self, CommandError> {
        if !matches!(self, Self::Matching { .. }) {
            return Ok(self);
        }
        let subjects = self.clone().subjects_table(service, client).await?;
        let mut counts = BTreeMap::<String, u64>::new();
        let mut confirmed = Vec::new();
        while let Some(page) = self.next_page(service, client).await? {
            let mut by_client = BTreeMap::<String, Vec<String>>::new();
            for row in page {
                by_client.entry(row.client).or_default().extend(row.ids);
            }
            for (name, ids) in &by_client {
                for ids in ids.chunks(BATCH_SIZE) {
                    let found = count(client, id_selection(ids.to_vec())).await?;
                    if found > 0 {
                        *counts.entry(name.clone()).or_default() += found;
                        confirmed.extend_from_slice(ids);
                    }
                }
            }
            output::show_progress(&format!("{} counted …", counts.values().sum::<u64>()));
        }
        output::clear_progress();
        if counts.is_empty() {
            return Ok(Self::Nothing);
        }
        let question = format!("{verb} {}?", counted(counts.values().sum(), "message", "messages"));
        let rows = counts.into_iter().map(|(name, count)| [name, count.to_string()]);
        confirmation::ask(service, &(subjects + "\n" + &table(["CLIENT", "MESSAGES"], rows)), &question)?;
        Ok(Self::Ids(confirmed))
    }

    /// The messages for the next call; `None` at the end. Adds those that a filter has selected to `subjects`.
    pub(super) async fn next_batch(
        &mut self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
        subjects: &mut SubjectCounts,
    ) -> Result<Option<MessageSelection>, CommandError> {
        if let Self::Ids(ids) | Self::Matching { rest: ids, .. } = self
            && !ids.is_empty()
        {
            let batch = ids.drain(..ids.len().min(BATCH_SIZE)).collect();
            return Ok(Some(id_selection(batch)));
        }
        let Some(page) = self.next_page(service, client).await? else { return Ok(None) };
        if !subjects.is_partial() {
            subjects.add(page.iter().map(|row| row.subject.clone()));
            if matches!(self, Self::Matching { .. }) {
                subjects.stop_at_limit();
            }
        }
        let mut batch = Vec::from_iter(page.into_iter().flat_map(|row| row.ids));
        let further = batch.split_off(batch.len().min(BATCH_SIZE));
        match self {
            Self::Matching { rest, .. } => *rest = further,
            _ => *self = Self::Ids(further),
        }
        Ok(Some(id_selection(batch)))
    }

    /// The next messages that match the filter; `None` at the end.
    async fn next_page(
        &mut self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
    ) -> Result<Option<Vec<SelectedRow>>, CommandError> {
        while let Self::Matching { filter, eligible, page_token, then, .. } = self {
            let page_size = i32::try_from(BATCH_SIZE).unwrap_or(i32::MAX);
            let filter = Some(MessageFilter::clone(filter));
            let request =
                ListMessagesRequest { filter, page_size, page_token: page_token.clone(), ..Default::default() };
            let page = client.list_messages(service.request(request)).await?.into_inner();
            if matches!(**then, Self::Nothing) {
                print_hint(&page)?;
            }
            *page_token = page.next_page_token;
            let rows = Vec::from_iter(page.messages.into_iter().filter_map(|row| SelectedRow::new(row, eligible)));
            if page_token.is_empty() {
                *self = std::mem::replace(then, Self::Nothing);
            }
            // A page may be empty although more pages follow, so go on to the next one.
            if !rows.is_empty() {
                return Ok(Some(rows));
            }
            if page.searched_back_to.is_some() {
                output::show_progress(&format!("searched back to {} …", time_text(page.searched_back_to)));
            }
        }
        Ok(None)
    }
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
