//! Adds the fates of their recipients to the messages of a list.

use postrider_email::message::{MessageId, RecipientIndex, address_key};
use postrider_primitives::boxed;
use postrider_store::{CopyLinks, ListQuery, MessageStatus, SearchText, Summary};

use super::{Error, Operator};
use crate::status::{Fate, RecipientFate, matching_recipients, recipient_fates};

/// How many messages a page of rows should have at most, since each row holds a whole history.
pub const MAX_ROWS: usize = 100;

/// A message in a list, as people see it.
pub struct ListRow {
    pub summary: Summary,
    /// `None` if it cannot be read, or was removed a moment ago. The row then has no `recipients`.
    pub status: Option<MessageStatus>,
    /// In a list for one address, this is that recipient's fate. `None` for a status that only a later version knows.
    pub fate: Option<Fate>,
    /// In the order of the summary's recipients.
    pub recipients: Vec<ListedRecipient>,
    /// The index of the recipient that the list is about, if it is for one address.
    pub named: Option<usize>,
    /// The index of the recipient that explains `fate` best.
    pub shown: usize,
    /// If it is a copy, the message that its client has sent.
    pub(super) original: Option<MessageId>,
}

pub struct ListedRecipient {
    pub result: RecipientFate,
    /// `TO`, `CC` or `BCC`; empty if the content is gone.
    pub role: &'static str,
    /// Whether a copy takes the place of the message for this recipient.
    pub is_sent_again: bool,
}

impl Operator {
    /// Makes rows of the messages that this query has found. Runs up to three SQL statements.
    #[boxed]
    pub async fn list_rows(&self, query: &ListQuery, messages: Vec<Summary>) -> Result<Vec<ListRow>, Error> {
        if messages.is_empty() {
            return Ok(Vec::new());
        }
        let ids = Vec::from_iter(messages.iter().map(|message| message.id));
        let mut found = self.statuses.find_all(&ids, None).await?;
        let links = self.store.outbox.copy_links(&ids).await?;
        let rows = messages.into_iter().map(|summary| match found.remove(&summary.id) {
            Some(Ok(status)) => ListRow::new(summary, status, query, &links),
            _ => ListRow::without_history(summary),
        });
        Ok(rows.collect())
    }
}

impl ListRow {
    fn new(summary: Summary, status: MessageStatus, query: &ListQuery, links: &CopyLinks) -> Self {
        let listed = recipient_fates(&status).into_iter().zip(0..).map(|(result, index)| ListedRecipient {
            result,
            role: summary.request.roles.get(usize::from(index)).copied().unwrap_or_default(),
            is_sent_again: links.is_sent_again(status.id, RecipientIndex(index)),
        });
        let recipients = Vec::from_iter(listed);

        let searched = query.search.as_ref().and_then(SearchText::address).map(|address| address.key());
        let wanted = query.filter.recipient.as_deref().map(address_key).or(searched);
        let named = wanted.and_then(|wanted| status.recipients.iter().position(|address| address.key() == wanted));
        let fate = named.map_or_else(|| Fate::of_message(&status), |index| recipients[index].result.fate);

        let matching = matching_recipients(&status, &query.filter);
        let worst = (0..recipients.len()).min_by_key(|&index| {
            let ListedRecipient { result, is_sent_again, .. } = &recipients[index];
            // An archive that has not reported yet must not take the place of the customer.
            let fate = result.fate.min(Fate::Sent);
            let is_fine = result.reason.is_empty();
            (!matching.contains(&&status.recipients[index]), is_fine, *is_sent_again && !is_fine, fate)
        });
        Self {
            original: links.original_of(status.id),
            summary,
            status: Some(status),
            fate: Some(fate),
            recipients,
            named,
            shown: named.or(worst).unwrap_or(0),
        }
    }

    fn without_history(summary: Summary) -> Self {
        let fate = summary.status.map(Fate::of_status);
        Self { summary, status: None, fate, recipients: Vec::new(), named: None, shown: 0, original: None }
    }

    /// Whether the row says that there is a copy. Beside a recipient who got nothing, that must be true for this one.
    pub fn is_sent_again(&self) -> bool {
        match self.trouble() {
            Some(_) => self.recipients[self.shown].is_sent_again,
            None => self.summary.has_copy,
        }
    }

    /// The fate of the [shown](Self::shown) recipient, if something has gone wrong for it.
    pub fn trouble(&self) -> Option<&RecipientFate> {
        self.recipients.get(self.shown).map(|recipient| &recipient.result).filter(|result| !result.reason.is_empty())
    }
}
