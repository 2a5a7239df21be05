//! Lists and retries failed webhooks.

use postrider_config::is_client_name;
use postrider_email::message::{ClientId, MessageId};
use postrider_primitives::boxed;
use postrider_store::{Actor, AuditAction, EventId, FailedWebhook};

use super::{Error, ListPage, Operator, audit::target, page_limit};

impl Operator {
    /// Returns a page of the failed webhooks of one client, or of all clients. An empty token requests the first page.
    #[boxed]
    pub async fn failed_webhooks(
        &self,
        client: Option<&ClientId>,
        token: &str,
        page_size: Option<usize>,
    ) -> Result<ListPage<FailedWebhook>, Error> {
        let limit = page_limit(page_size);
        let found = self.store.webhooks.failed_webhooks(client, read_token(token)?, limit + 1).await?;
        Ok(ListPage::new(found, limit, |last| format!("{}/{}", last.client, last.position)))
    }

    /// Queues a client's failed webhook for `event` again, or all its failed webhooks if `event` is `None`. Returns how
    /// many were queued.
    #[boxed]
    pub async fn retry_webhooks(
        &self,
        actor: &Actor,
        client: &ClientId,
        event: Option<EventId>,
    ) -> Result<usize, Error> {
        let mut target = target::described(format!("failed webhooks of client {client}"));
        if let Some(event) = &event {
            target.description += &format!(": event {event}");
            target.messages.extend(MessageId::from_uuid(event.message_id).ok());
        }
        let entry = self.begin_audit(actor, AuditAction::RetryWebhooks, target).await?;
        let queued = self.store.webhooks.retry_webhooks(client, event).await;
        let count = entry.close(queued, |count| format!("{count} queued")).await?;
        tracing::info!(client = client.as_str(), count, "failed webhooks were queued again");
        Ok(count)
    }
}

/// Parses a page token into the client and the position after which the page begins. A position is the sequence number
/// of a webhook's event. An empty token gives the start of the list.
fn read_token(token: &str) -> Result<(&str, i64), Error> {
    if token.is_empty() {
        return Ok(("", 0));
    }
    if let Some((client, position)) = token.split_once('/')
        && is_client_name(client)
        && let Ok(position) = position.parse()
    {
        return Ok((client, position));
    }
    Err(Error::invalid("page_token", "is not a next_page_token of this call"))
}
