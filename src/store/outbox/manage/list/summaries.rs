//! Examines the messages of a window (a batch of message ids that a list goes through), and reads the summaries of
//! those that may match.

use std::collections::{HashMap, HashSet};

use postrider_email::{
    delivery::{DeliveryEventKind, EventCause, OutcomeClass, ProviderName, Status},
    message::{ClientId, MessageId, Priority},
};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    DeliveryFilter, ListQuery, Phase, SearchMatch,
    filter::{is_scheduled, lane_id, recipient_pattern, required_event, sender_pattern, status_names, stored_provider},
    folding::{Fit, fold},
    texts::{self, MessageTexts, RequestFields},
    window::{IdWindow, Lookup, sql_limit},
};
use crate::{
    Outbox, StoreError,
    address_pattern::AddressPattern,
    database::{BY_INDEX, InTurn, Tx},
    day::{Day, IdRange, Span, id_spans},
    error::{read_priority, unreadable},
    outbox::dispatch::history::read_provider,
};

/// A message in a list. No `Debug`, since it has addresses and a subject.
#[derive(Clone, PartialEq)]
pub struct Summary {
    pub id: MessageId,
    /// The client that sent it.
    pub client: ClientId,
    /// Its status; `None` if the database has none, or one that only a later version knows.
    pub status: Option<Status>,
    /// When it was accepted.
    pub accepted_at: OffsetDateTime,
    /// Its `send_at`, or else when it was accepted.
    pub due_since: OffsetDateTime,
    pub priority: Priority,
    /// Its From address.
    pub sender: String,
    pub tags: Vec<String>,
    /// When the message is next due. Also `None` while it is blocked.
    pub due_at: Option<OffsetDateTime>,
    /// When it was finished.
    pub finished_at: Option<OffsetDateTime>,
    /// The number of attempts in its history.
    pub attempts: u32,
    /// How many rounds have counted toward the limit of rounds.
    pub rounds: u32,
    /// The provider that the last attempt called, if any.
    pub last_provider: Option<ProviderName>,
    /// The outcome of that attempt; `None` also for one that only a later version knows.
    pub last_outcome: Option<OutcomeClass>,
    /// The code of that outcome.
    pub last_code: Option<String>,
    /// The caller's id that links the message to the caller's own work.
    pub correlation_id: String,
    /// The kind of document that the message contains, as the caller named it.
    pub document_type: Option<String>,
    /// The addresses in To, Cc and Bcc.
    pub recipients: Vec<String>,
    /// The subject; `None` if the content is gone.
    pub subject: Option<String>,
    pub request: RequestFields,
    /// Whether it was sent again.
    pub has_copy: bool,
    /// Whether it has delivery events, or may be partly sent. Only its history tells more.
    pub has_recipient_details: bool,
    /// Why a search has found it; empty without a search.
    pub matched: SearchMatch,
    /// Whether it matches but for its subject, which is hidden or masked. A page only counts it.
    pub(super) is_uncompared: bool,
}

/// The criteria that the messages of a window must match.
#[derive(Clone, Copy)]
pub(super) struct Criteria<'a> {
    pub query: &'a ListQuery,
    /// Whether the list is at the exact matches of its search, or at the remaining messages.
    pub phase: Phase,
    /// The lookup that identifies the exact matches of the search.
    pub exact: &'a Lookup,
    pub subjects: Subjects,
    /// Matches of whole words count only below this id. An earlier page has the others.
    pub whole_below: Uuid,
    /// Whether the page still takes partial matches.
    pub wants_partial: bool,
}

/// Whether summaries include their subjects, which requires reading the content.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Subjects {
    Read,
    Skip,
}

struct SummaryRow {
    id: Uuid,
    client: String,
    accepted_at: OffsetDateTime,
    due_since: OffsetDateTime,
    priority: String,
    sender: String,
    tags: Vec<String>,
    recipients: Vec<String>,
    correlation_id: String,
    document_type: Option<String>,
    status: Option<String>,
    due_at: Option<OffsetDateTime>,
    finished_at: Option<OffsetDateTime>,
    attempts: Option<i32>,
    rounds: Option<i32>,
    last_provider: Option<String>,
    last_class: Option<String>,
    last_code: Option<String>,
    has_copy: bool,
    has_recipient_details: bool,
}

impl Outbox {
    /// The summaries of these messages, as far as they are stored. Runs at most one transaction.
    #[boxed]
    pub async fn summaries(&self, ids: &[MessageId]) -> Result<HashMap<MessageId, Summary>, StoreError> {
        let criteria = Criteria {
            query: &ListQuery::default(),
            phase: Phase::Remaining,
            exact: &Lookup::default(),
            subjects: Subjects::Read,
            whole_below: Uuid::max(),
            wants_partial: true,
        };
        let (summaries, _) = self.examine(criteria, IdWindow::of(ids), ids.len()).await?;
        Ok(summaries.into_iter().map(|summary| (summary.id, summary)).collect())
    }

    /// Returns up to `wanted` candidates of the window, newest first, and the part of the window that was
    /// examined. Runs at most one transaction.
    pub(super) async fn examine(
        &self,
        criteria: Criteria<'_>,
        window: IdWindow,
        wanted: usize,
    ) -> Result<(Vec<Summary>, IdWindow), StoreError> {
        if window.ids.is_empty() {
            return Ok((Vec::new(), window));
        }
        let subject = criteria.query.filter.subject.as_deref().map(comparable);
        let has_subject = |message: &MessageTexts| {
            subject
                .as_ref()
                .is_none_or(|wanted| message.searched_subject().is_some_and(|own| comparable(own).contains(wanted)))
        };
        let statement = || async {
            let mut tx = self.database.slow_query_pool.begin(BY_INDEX).await?;
            let mut window = window.clone();
            let mut ids = window.ids.clone();
            let mut message_texts = Vec::new();

            // A subject and the remaining matches of a search are compared here, not in SQL.
            let search = criteria.query.search.as_ref().filter(|_| criteria.phase == Phase::Remaining);
            if search.is_some() || subject.is_some() {
                window.truncate_to_read_limit(|_| true);
                message_texts = texts::read(&mut tx, window.ids.clone()).await?;
                message_texts.retain(|message| has_subject(message) || message.withholds_subject());
                if let Some(search) = search {
                    message_texts.retain(|message| match search.fit(message) {
                        Fit::Whole => message.id < criteria.whole_below,
                        Fit::Part => criteria.wants_partial,
                        Fit::Missing => false,
                    });
                }
                ids = message_texts.iter().map(|message| message.id).collect();
                ids.sort_unstable_by(|one, other| other.cmp(one));
            }

            let mut rows = Vec::new();
            let mut spans = InTurn::new(id_spans(ids));
            while rows.len() < wanted
                && let Some(span) = spans.next(&mut tx).await?
            {
                rows.extend(read_matching(&mut tx, criteria, &span, wanted - rows.len()).await?);
            }
            if !rows.is_empty() && message_texts.is_empty() && criteria.subjects == Subjects::Read {
                let matched: HashSet<Uuid> = rows.iter().map(|row| row.id).collect();
                window.truncate_to_read_limit(|id| matched.contains(id));
                rows.retain(|row| window.ids.last().is_some_and(|oldest| row.id >= *oldest));
                message_texts = texts::read(&mut tx, rows.iter().map(|row| row.id).collect()).await?;
            }
            tx.commit().await.map(|()| (rows, message_texts, window))
        };
        let (rows, message_texts, examined) = self.database.slow_query_pool.with_retries("examine", statement).await?;

        let mut by_id: HashMap<Uuid, MessageTexts> = message_texts.into_iter().map(|texts| (texts.id, texts)).collect();
        let mut summaries = Vec::with_capacity(rows.len());
        for row in rows {
            let texts = by_id.remove(&row.id);
            let search = criteria.query.search.as_ref().zip(texts.as_ref());
            let matched = search.map(|(search, texts)| search.explain(texts, criteria.phase)).unwrap_or_default();
            let is_uncompared = texts.as_ref().is_some_and(|texts| !has_subject(texts));
            summaries.push(Summary { is_uncompared, ..row.into_summary(texts, matched)? });
        }
        Ok((summaries, examined))
    }
}

/// A subject in one letter case, with single spaces as a list shows them.
pub(crate) fn comparable(subject: &str) -> String {
    Vec::from_iter(fold(subject).split_whitespace()).join(" ")
}

async fn read_matching(
    tx: &mut Tx,
    criteria: Criteria<'_>,
    Span { items: ids, range }: &Span<Uuid>,
    wanted: usize,
) -> sqlx::Result<Vec<SummaryRow>> {
    let Criteria { query: ListQuery { filter, search }, phase, exact, .. } = criteria;
    let statuses = status_names(filter);
    let results = Vec::from_iter(filter.results.iter().map(|result| result.as_str()));
    sqlx::query_file_as!(
        SummaryRow,
        "outbox/manage/list/summaries.sql",
        ids,
        range.min(),
        range.max(),
        sql_limit(wanted),
        filter.client.as_ref().map(ClientId::as_str),
        filter.correlation_id.as_deref(),
        filter.document_type.as_deref(),
        filter.tag.as_deref(),
        sender_pattern(filter),
        filter.accepted_after,
        filter.accepted_before,
        filter.includes_sent_later(),
        statuses.as_deref() as _,
        lane_id(filter),
        filter.last_provider().map(stored_provider),
        filter.failed_provider.as_ref().map(ProviderName::as_str),
        filter.last_outcome.filter(|_| !filter.selects_unsent()).map(OutcomeClass::as_str),
        recipient_pattern(filter),
        filter.recipient_domain.as_deref(),
        filter.recipient_provider().map(stored_provider),
        filter.cause.map(EventCause::as_str),
        filter.delivery.map(DeliveryFilter::as_str),
        search.as_ref().map(|_| phase == Phase::Exact),
        exact.address.as_ref().map(AddressPattern::exact),
        &exact.names,
        &exact.keys,
        &exact.ids,
        filter.is_canceled,
        is_scheduled(filter),
        (!results.is_empty()).then_some(results.as_slice()) as _,
        required_event(filter).map(DeliveryEventKind::as_str),
        filter.is_held,
        filter.is_by_result() && search.is_none() && filter.recipient.is_none() && filter.recipient_domain.is_none(),
        filter.is_copy,
        filter.due_after,
        filter.due_before,
        filter.priority.map(Priority::as_str),
        IdRange::month_until(Day::from_id(range.max())).min(),
        filter.includes_due,
        filter.lasting_event().is_some() && filter.includes_carriers_of_copies()
    )
    .fetch_all(tx)
    .await
}

impl SummaryRow {
    fn into_summary(self, texts: Option<MessageTexts>, matched: SearchMatch) -> Result<Summary, StoreError> {
        let (subject, request) = texts.map(|texts| (texts.subject, texts.request)).unwrap_or_default();
        Ok(Summary {
            id: MessageId::from_uuid(self.id).map_err(unreadable)?,
            client: ClientId::new(&self.client),
            status: self.status.as_deref().and_then(Status::parse),
            accepted_at: self.accepted_at,
            due_since: self.due_since,
            priority: read_priority(&self.priority)?,
            sender: self.sender,
            tags: self.tags,
            due_at: self.due_at,
            finished_at: self.finished_at,
            attempts: u32::try_from(self.attempts.unwrap_or(0)).unwrap_or(0),
            rounds: u32::try_from(self.rounds.unwrap_or(0)).unwrap_or(0),
            last_provider: read_provider(self.last_provider.as_deref()),
            last_outcome: self.last_class.as_deref().and_then(OutcomeClass::parse),
            last_code: self.last_code,
            correlation_id: self.correlation_id,
            document_type: self.document_type,
            recipients: self.recipients,
            subject,
            request,
            has_copy: self.has_copy,
            has_recipient_details: self.has_recipient_details,
            matched,
            is_uncompared: false,
        })
    }
}
