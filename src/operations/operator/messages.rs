//! Lists messages and reads their content. Operators see the messages of every client.

use bytes::Bytes;
use postrider_config::most_similar;
use postrider_email::{
    delivery::{EmailResult, Status},
    eml,
    message::{ClientId, Message, MessageId, mime::MimeCache},
};
use postrider_intake::{DERIVED_KEY_PREFIX, LARGE_REQUEST_BYTES};
use postrider_monitoring::wording::{self, SubjectCounts};
use postrider_net::AnswerMemory;
use postrider_primitives::{blocking, boxed};
use postrider_store::{
    Acceptance, Actor, AuditAction, Filter, ListQuery, MessageStatus, Page, PageCursor, RefusedEmail, StoreError,
};
use uuid::Uuid;

use super::{BulkCounts, Error, MAX_PAGE_SIZE, Operator, audit::target, page_limit};
use crate::{
    list::{self, Detail, ListRow},
    status::Disclosure,
};

/// The bytes of memory to reserve for each byte of content. A read holds three things in memory: the content, its MIME
/// form, and a response that contains both. Together they take five times the content's size. Escaping for JSON and
/// MIME can make them larger than that, so "Memory" in `docs/performance.md` allows for three times the reserved bytes.
const MEMORY_PER_CONTENT_BYTE: usize = 5;

/// The maximum number of refused emails on a page. Even the largest stay below the 4 MiB that gRPC clients accept.
const MAX_REFUSED_PAGE_SIZE: usize = 100;

/// The "not found" error names the client whose messages were searched. Operators search the messages of all clients.
const ANY_CLIENT: &str = "any client";

/// The stored content of a message.
pub struct MessageContent {
    /// For an email submitted as MIME, this has the fields parsed from the original. A sensitive email has no body.
    pub message: Message,
    /// The email as MIME: the original if it was submitted that way. Empty if it is sensitive or cannot be rendered.
    pub mime: Bytes,
    /// The memory reservation. A response built from the content must hold it until the response is sent.
    pub memory: AnswerMemory,
}

impl Operator {
    /// Counts the subjects of the messages that an action would change.
    #[boxed]
    pub async fn count_subjects(&self, preview: &BulkCounts) -> Result<SubjectCounts, Error> {
        let mut counts = SubjectCounts::default();
        let mut rest = &preview.changed[..];
        while !rest.is_empty() && !counts.stop_at_limit() {
            let ids = &rest[..rest.len().min(MAX_PAGE_SIZE)];
            let mut summaries = self.store.outbox.summaries(ids).await?;
            counts.add(ids.iter().rev().map(|id| summaries.remove(id).and_then(|one| one.subject).unwrap_or_default()));
            rest = &rest[ids.len()..];
        }
        Ok(counts)
    }

    /// Returns a page of the messages that match. A short page is not necessarily the last one.
    #[boxed]
    pub async fn list_messages(
        &self,
        query: &ListQuery,
        detail: Detail,
        from: Option<PageCursor>,
        page_size: Option<usize>,
    ) -> Result<Page<ListRow>, Error> {
        Ok(list::page(&self.store.outbox, query, detail, from, page_limit(page_size)).await?)
    }

    /// What follows the result in a row: what has gone wrong, or else what the message waits for.
    pub fn reason(&self, row: &ListRow, disclosure: Disclosure) -> String {
        let why = row.why(disclosure);
        let now = self.store.outbox.clock().now();
        let is_pending = row.headline().is_some_and(|headline| headline.result == EmailResult::Pending);
        let is_waiting =
            |message: &&MessageStatus| matches!(message.status, Status::NotYetSent | Status::RequiredResend);
        let Some(message) = row.status.as_ref().filter(|_| is_pending).filter(is_waiting) else { return why };
        if message.is_restored {
            return held_reason(message);
        }
        if let Some(banner) = self.statuses.banner(message, now) {
            return format!("it waits, since {}", banner.causes);
        }
        let waiting_for = row.result.as_ref().and_then(|result| self.statuses.waiting_for(message, result, now));
        let waiting_for = waiting_for.filter(|_| why.is_empty());
        waiting_for.map_or(why, |waiting_for| wording::waiting(&waiting_for))
    }

    /// Says why a filter has found nothing, if it seems to be a mistake. The text is in lowercase, and has no full stop.
    #[boxed]
    pub async fn filter_hint(&self, filter: &Filter) -> Result<Option<String>, Error> {
        let periods = [filter.accepted_after.zip(filter.accepted_before), filter.due_after.zip(filter.due_before)];
        if periods.into_iter().flatten().any(|(start, end)| start >= end) {
            return Ok(Some(
                "the period is empty: it excludes its end, so one day needs the next day as its end".to_owned(),
            ));
        }
        let Some(client) = filter.client.as_ref().map(ClientId::as_str) else { return Ok(None) };
        // A client that was removed from the settings still has its lanes.
        let (settings, lanes) = (self.settings(), self.store.outbox.list_lanes().await?);
        let known = settings.clients.keys().map(String::as_str).chain(lanes.iter().map(|due| due.lane.client.as_str()));
        Ok(match most_similar(client, known) {
            Some(name) if name == client => None,
            Some(name) => Some(format!("no client is named {client}; the most similar name is {name}")),
            None => Some(format!("no client is named {client}")),
        })
    }

    /// Returns a page of the refused emails that match, and the position at which the next page begins.
    #[boxed]
    pub async fn refused_emails(
        &self,
        query: &ListQuery,
        below: Option<Uuid>,
        page_size: Option<usize>,
    ) -> Result<(Vec<RefusedEmail>, Option<Uuid>), Error> {
        let limit = page_limit(page_size).min(MAX_REFUSED_PAGE_SIZE);
        let mut emails = self.store.outbox.refused_emails().list(query, below, limit + 1).await?;
        let has_more = emails.len() > limit;
        emails.truncate(limit);
        let next = emails.last().filter(|_| has_more).map(|email| email.id);
        Ok((emails, next))
    }

    /// Marks a client's refused emails as seen, which ends the warning about them. Returns how many it changed.
    #[boxed]
    pub async fn mark_refused_emails_seen(&self, actor: &Actor, client: &ClientId) -> Result<u64, Error> {
        let target = target::described(format!("refused emails of client {client}"));
        let entry = self.begin_audit(actor, AuditAction::MarkRefusedEmailsSeen, target).await?;
        let marked = self.store.outbox.refused_emails().mark_seen(client).await;
        entry.close(marked, |count| format!("{count} marked")).await
    }

    /// Returns the message with this ID, which may be an alias (a second ID for the message).
    #[boxed]
    pub async fn message(&self, id: MessageId) -> Result<MessageStatus, Error> {
        Ok(self.statuses.find(id, None).await?.ok_or_else(|| self.statuses.not_found(id, ANY_CLIENT))?)
    }

    /// Returns details of how a message came in, such as whether it was submitted by SMTP, and the idempotency key that
    /// its client chose.
    #[boxed]
    pub async fn acceptance(&self, message: &MessageStatus) -> Result<Acceptance, Error> {
        let acceptance = self.store.outbox.acceptance(message.id).await?;
        let mut acceptance = acceptance.ok_or_else(|| self.statuses.not_found(message.id, ANY_CLIENT))?;

        // Return only keys that the client chose. Postrider generates the key of a copy, and may derive the key of a
        // MIME email. A derived key is a hash of the email, so an operator could use it to test guesses of a sensitive
        // email's body.
        let has_derived_prefix =
            acceptance.idempotency_key.as_ref().is_some_and(|key| key.starts_with(DERIVED_KEY_PREFIX));
        if message.copy_of.is_some() || (acceptance.is_submitted && has_derived_prefix) {
            acceptance.idempotency_key = None;
        }
        Ok(acceptance)
    }

    /// Returns a message with its content, unless that was erased, and records the read in the audit log. For a
    /// sensitive email it returns only the fields that lists show, and records nothing.
    #[boxed]
    pub async fn message_with_content(
        &self,
        actor: &Actor,
        id: MessageId,
    ) -> Result<(MessageStatus, Option<MessageContent>), Error> {
        let status = self.message(id).await?;
        let memory = self.reserve_content(&[status.id]).await?;
        let contents = self.store.outbox.contents(&[status.id]).await?;
        let (_, message) = contents.into_iter().next().ok_or_else(|| self.statuses.not_found(id, ANY_CLIENT))?;
        let content = match message {
            Err(StoreError::Erased) => return Ok((status, None)),
            Ok(mut message) if message.sensitive => {
                message.email.subject = message.shown_subject(self.store.outbox.clock().now());
                return Ok((status, Some(MessageContent { message, mime: Bytes::new(), memory })));
            }
            message => render(message?, memory).await?,
        };
        self.record_view(actor, status.id).await;
        Ok((status, Some(content)))
    }

    /// Waits until there is memory to read the content of these messages.
    pub(super) async fn reserve_content(&self, ids: &[MessageId]) -> Result<AnswerMemory, Error> {
        let size_bytes: usize = self.store.outbox.content_sizes(ids).await?.into_iter().sum();
        Ok(self.memory.reserve_content(size_bytes.saturating_mul(MEMORY_PER_CONTENT_BYTE)).await?)
    }
}

async fn render(mut message: Message, memory: AnswerMemory) -> Result<MessageContent, Error> {
    let is_large = message.email.content_bytes() > LARGE_REQUEST_BYTES as u64;
    let render = move || {
        let mime = MimeCache::default().get_or_render(&message).unwrap_or_default();
        if message.email.original().is_some() {
            message.email = eml::preview(&message.email);
        }
        MessageContent { message, mime, memory }
    };
    blocking::run_if(is_large, render).await.map_err(|_| Error::panicked())
}

/// The outcome of an attempt from before the backup says nothing about what has happened since.
fn held_reason(message: &MessageStatus) -> String {
    let doubt = if message.history().unconfirmed().is_empty() { "" } else { ", and may have been sent" };
    let policy = if message.has_hold { "; it has HOLD" } else { "" };
    format!("it is held because the database was restored{doubt}{policy}")
}
