//! The options that select messages, and the splitting of a selection into batches of one call each.

use std::{collections::BTreeMap, time::SystemTime};

use clap::Args;
use prost_types::Timestamp;

use super::{
    CommandError, confirmation,
    connection::{ConnectionOptions, OperatorClient},
    input_files,
    output::{self, table},
    status::strip,
};
use crate::{
    contract::from_proto::has_recipient_filter,
    plural::counted,
    proto::v1::{
        DeliveryFilter, EventCause, ListMessagesRequest, ListMessagesResponse, MessageFilter, MessageIds,
        MessageSelection, MessageSummary, OutcomeClass, Status, message_selection::Selection,
    },
};

/// Message filters. A message has to match all that are given.
#[derive(Debug, Args)]
#[command(next_help_heading = "Which messages")]
pub(super) struct FilterArgs {
    /// With one of these statuses, such as `sent`, `queued` or `failed`.
    ///
    /// `sent` is SUCCESS_SENT, `queued` the three statuses of messages that are still to be sent, and `failed` the three
    /// FAILED_ statuses.
    #[arg(long = "status", value_name = "STATUS", value_delimiter = ',')]
    statuses: Vec<String>,
    /// Of this client.
    #[arg(long, value_name = "NAME", value_parser = not_blank)]
    of_client: Option<String>,
    /// For which this provider was called last.
    #[arg(long, value_name = "NAME", value_parser = not_blank)]
    provider: Option<String>,
    /// With this address among the recipients.
    #[arg(long, value_name = "ADDRESS", value_parser = not_blank)]
    recipient: Option<String>,
    /// With a recipient at this domain.
    #[arg(long, value_name = "DOMAIN", value_parser = not_blank)]
    recipient_domain: Option<String>,
    /// Reported last as this, such as `bounced`, `blocked` or `none`.
    ///
    /// One of `delivered`, `delayed`, `bounced`, `complained` and `unsubscribed`; `blocked` for a bounce with a cause;
    /// `none` for a recipient that a provider has accepted and has not reported on.
    #[arg(long, value_name = "KIND")]
    delivery: Option<String>,
    /// Bounced or delayed because of `ip`, `authentication` or `account`.
    #[arg(long, value_name = "CAUSE")]
    cause: Option<String>,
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
    /// Whose last attempt ended with this class, such as MISCONFIGURED.
    #[arg(long, value_name = "CLASS")]
    outcome: Option<String>,
}

/// Statuses of failed messages, which need manual action.
pub(super) const FAILED: [Status; 3] =
    [Status::FailedNotRetryable, Status::FailedRetriesExhausted, Status::FailedOutcomeUnknown];

/// Statuses of messages that are still to be sent.
const QUEUED: [Status; 3] = [Status::NotYetSent, Status::InProcess, Status::RequiredResend];

/// Statuses of messages that can still be canceled.
pub(super) const UNFINISHED: [Status; 6] = [
    Status::NotYetSent,
    Status::InProcess,
    Status::RequiredResend,
    Status::FailedNotRetryable,
    Status::FailedRetriesExhausted,
    Status::FailedOutcomeUnknown,
];

impl FilterArgs {
    /// Rejects `--client`, which users mistake for a filter, unless `--of-client` is given too.
    pub(super) fn check_client(&self, service: &ConnectionOptions) -> Result<(), CommandError> {
        if self.of_client.is_some() { Ok(()) } else { service.refuse_client_option("use --of-client") }
    }

    /// Converts the options to the filter of the API.
    pub(super) fn read(&self) -> Result<MessageFilter, CommandError> {
        let mut statuses = Vec::new();
        for given in &self.statuses {
            match given.to_ascii_uppercase().as_str() {
                "FAILED" => statuses.extend(FAILED.map(i32::from)),
                "QUEUED" => statuses.extend(QUEUED.map(i32::from)),
                "SENT" => statuses.push(Status::SuccessSent.into()),
                _ => statuses.push(read_word("--status", given, "STATUS_", Status::as_str_name)?.into()),
            }
        }
        let read_class = |given| read_word("--outcome", given, "OUTCOME_CLASS_", OutcomeClass::as_str_name);
        let outcome = self.outcome.as_deref().map(read_class).transpose()?;
        let read_delivery = |given| read_word("--delivery", given, "DELIVERY_FILTER_", DeliveryFilter::as_str_name);
        let delivery = self.delivery.as_deref().map(read_delivery).transpose()?;
        let read_cause = |given| read_word("--cause", given, "EVENT_CAUSE_", EventCause::as_str_name);
        let cause = self.cause.as_deref().map(read_cause).transpose()?;
        let time = |name: &str, text: &Option<String>| text.as_ref().map(|text| read_time(name, text)).transpose();
        let text = |text: &Option<String>| text.clone().unwrap_or_default();
        Ok(MessageFilter {
            statuses,
            client: text(&self.of_client),
            provider: text(&self.provider),
            recipient: text(&self.recipient),
            tag: text(&self.tag),
            correlation_id: text(&self.correlation_id),
            document_type: text(&self.document_type),
            accepted_after: time("--since", &self.since)?,
            accepted_before: time("--before", &self.before)?,
            last_outcome: outcome.unwrap_or_default().into(),
            recipient_domain: text(&self.recipient_domain),
            delivery: delivery.unwrap_or_default().into(),
            cause: cause.unwrap_or_default().into(),
        })
    }
}

/// Fails if an older service ignored a condition that it does not support, and so listed too many messages.
pub(super) fn check_applied(request: &ListMessagesRequest, page: &ListMessagesResponse) -> Result<(), CommandError> {
    if (!request.search.is_empty() || request.delivery != 0) && !page.search_applied {
        return Err(CommandError::other("the service has a version without --search and --delivery"));
    }
    if request.filter.as_ref().is_some_and(has_recipient_filter) && !page.recipient_filter_applied {
        return Err(CommandError::other(
            "the service is too old for --recipient-domain, --cause or this use of --delivery",
        ));
    }
    Ok(())
}

/// Refuses an empty value, as from a shell variable that is not set. The service would read it as no condition.
pub(super) fn not_blank(text: &str) -> Result<String, &'static str> {
    if text.trim().is_empty() { Err("it is empty") } else { Ok(text.to_owned()) }
}

/// Parses `given` as a protobuf enum value, without `prefix` and in any letter case. The error lists the valid words.
pub(super) fn read_word<T: TryFrom<i32>>(
    option: &str,
    given: &str,
    prefix: &str,
    name: fn(&T) -> &'static str,
) -> Result<T, CommandError> {
    let known = || (1..).map_while(|number| T::try_from(number).ok());
    known().find(|value| strip(name(value), prefix).eq_ignore_ascii_case(given)).ok_or_else(|| {
        let words: Vec<&str> = known().map(|value| strip(name(&value), prefix)).collect();
        CommandError::Usage(format!("{option}: {given:?} is not one of {}", words.join(", ")))
    })
}

/// Parses a relative time (`1h` means an hour ago) or an RFC 3339 time. The offset, the seconds and the time of day are
/// optional.
fn read_time(option: &str, text: &str) -> Result<Timestamp, CommandError> {
    let completed = |rest: &&str| input_files::timestamp(option, &format!("{text}{rest}")).ok();
    // Require a unit, because `humantime` accepts a bare "0" as a duration.
    let ago = humantime::parse_duration(text).ok().filter(|_| text.ends_with(char::is_alphabetic));
    let past = ago.and_then(|ago| SystemTime::now().checked_sub(ago)).map(Timestamp::from);
    past.or_else(|| ["", "Z", ":00Z", "T00:00:00Z"].iter().find_map(completed)).ok_or_else(|| {
        CommandError::Usage(format!("{option}: {text:?} is not a time like 1h, 7d, 2026-12-24 or 2026-12-24T18:00:00Z"))
    })
}

pub(super) fn selection_of(message_ids: Vec<String>) -> MessageSelection {
    MessageSelection { selection: Some(Selection::Ids(MessageIds { message_ids })) }
}

/// The maximum number of messages per call, which keeps each call short.
const STEP: usize = 1_000;

/// Messages that are still to be processed.
pub(super) enum SelectedMessages {
    /// Messages with these IDs.
    Ids(Vec<String>),
    /// All that match, from this page on.
    Matching { filter: Box<MessageFilter>, page_token: String },
    /// No more messages.
    Nothing,
}

impl SelectedMessages {
    /// Builds the selection from the options. A filter matches only messages whose status is in `concerned`. Fails
    /// without IDs, a filter or `--all`, so that no command changes every message by mistake.
    pub(super) fn read(
        ids: &[String],
        filter: &FilterArgs,
        all: bool,
        concerned: &[Status],
        service: &ConnectionOptions,
    ) -> Result<Self, CommandError> {
        if ids.is_empty() {
            filter.check_client(service)?;
        }
        let mut filter = filter.read()?;
        let names_some = filter != MessageFilter::default();
        let is_wanted = |status: &i32| filter.statuses.is_empty() || filter.statuses.contains(status);
        filter.statuses = concerned.iter().map(|&status| status.into()).filter(is_wanted).collect();
        match (ids.is_empty(), names_some || all) {
            (true, false) => Err(CommandError::usage("select messages by their IDs, by filter options, or with --all")),
            (false, true) => Err(CommandError::usage("use either message IDs or filter options, not both")),
            (false, false) => Ok(Self::Ids(ids.to_vec())),
            (true, true) if filter.statuses.is_empty() => Ok(Self::Nothing),
            (true, true) => Ok(Self::Matching { filter: filter.into(), page_token: String::new() }),
        }
    }

    /// Shows how many messages of each client would change, and asks whether to `verb` them. `count` makes the dry-run
    /// call. Returns the IDs that were counted, so that messages that arrive later are not changed.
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
        let (mut counts, mut confirmed) = (BTreeMap::<String, u64>::new(), Vec::new());
        while let Some(page) = self.next_page(service, client).await? {
            let mut by_client = BTreeMap::<String, Vec<String>>::new();
            for message in page {
                by_client.entry(message.client).or_default().push(message.message_id);
            }
            for (name, ids) in by_client {
                let found = count(client, selection_of(ids.clone())).await?;
                if found > 0 {
                    *counts.entry(name).or_default() += found;
                    confirmed.extend(ids);
                }
            }
            output::progress(&format!("{} counted …", counts.values().sum::<u64>()));
        }
        output::progress("");
        if counts.is_empty() {
            return Ok(Self::Nothing);
        }
        let question = format!("{verb} {}?", counted(counts.values().sum(), "message", "messages"));
        let rows = counts.into_iter().map(|(name, count)| [name, count.to_string()]);
        confirmation::ask(&table(["CLIENT", "MESSAGES"], rows), &question)?;
        Ok(Self::Ids(confirmed))
    }

    /// The messages for the next call; `None` at the end.
    pub(super) async fn next(
        &mut self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
    ) -> Result<Option<MessageSelection>, CommandError> {
        if let Self::Ids(ids) = self {
            return Ok((!ids.is_empty()).then(|| selection_of(ids.drain(..ids.len().min(STEP)).collect())));
        }
        let page = self.next_page(service, client).await?;
        Ok(page.map(|page| selection_of(page.into_iter().map(|message| message.message_id).collect())))
    }

    /// The next messages that match the filter; `None` at the end.
    async fn next_page(
        &mut self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
    ) -> Result<Option<Vec<MessageSummary>>, CommandError> {
        while let Self::Matching { filter, page_token } = self {
            let page_size = i32::try_from(STEP).unwrap_or(i32::MAX);
            let filter = Some(MessageFilter::clone(filter));
            let request =
                ListMessagesRequest { filter, page_size, page_token: page_token.clone(), ..Default::default() };
            let page = client.list_messages(service.request(request.clone())).await?.into_inner();
            check_applied(&request, &page)?;
            *page_token = page.next_page_token;
            if page_token.is_empty() {
                *self = Self::Nothing;
            }
            // A page may be empty although others follow.
            if !page.messages.is_empty() {
                return Ok(Some(page.messages));
            }
        }
        Ok(None)
    }
}
