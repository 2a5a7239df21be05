//! Tells whether a request with a reused idempotency key was a retry of an accepted email, or another email.
//!
//! A retry often differs in its content, such as a PDF that was rendered again. So only the recipients and the subject
//! are compared. The codes in the subject of a sensitive email are masked on both sides, since a refusal keeps none.

use std::collections::{BTreeSet, HashMap};

use postrider_email::message::mask_codes;
use uuid::Uuid;

use super::{EmailSummary, RefusedEmail, RefusedEmails};
use crate::{
    StoreError,
    database::BY_INDEX,
    day::id_range,
    outbox::texts::{self, MessageTexts},
};

impl RefusedEmail {
    /// Whether it was refused because an earlier request has its idempotency key.
    pub fn is_key_reused(&self) -> bool {
        self.reason == "IDEMPOTENCY_KEY_REUSED"
    }

    fn is_retry_of(&self, message: &MessageTexts) -> bool {
        let Some(subject) = &message.subject else { return false };
        // The intake repairs the white space of an accepted subject.
        let is_same = |subject: &str| subject.split_whitespace().eq(self.subject.split_whitespace());
        // The digits of the message may be shown again, while those of the refusal are gone.
        (is_same(subject) || is_same(&mask_codes(subject)))
            && address_set(&message.recipients) == address_set(&self.recipients)
    }
}

impl RefusedEmails {
    /// Clears `accepted_as` where the message of a reused key is another email, or was canceled or has expired.
    /// Runs no SQL if no key was reused.
    pub(super) async fn unlink_other_emails(&self, refusals: &mut [RefusedEmail]) -> Result<(), StoreError> {
        let ids: BTreeSet<Uuid> = refusals
            .iter()
            .filter(|refusal| refusal.is_key_reused())
            .filter_map(|refusal| refusal.accepted_as)
            .collect();
        if ids.is_empty() {
            return Ok(());
        }
        let ids = Vec::from_iter(ids);
        let (min_id, max_id) = id_range(&ids);
        let pool = &self.database.general_pool;
        let statement = || async {
            let mut tx = pool.begin(BY_INDEX).await?;
            let unsent = sqlx::query_scalar!(
                "
                select message_id
                from event
                where message_id = any ($1)
                    and message_id between $2 and $3
                    and status in ('CANCELED', 'EXPIRED')
                ",
                &ids,
                min_id,
                max_id
            );
            let unsent = unsent.fetch_all(&mut tx).await?;
            let others = ids.iter().copied().filter(|id| !unsent.contains(id)).collect();
            let messages = texts::read(&mut tx, others).await?;
            tx.commit().await.map(|()| messages)
        };
        let messages = pool.with_retries("list_refusals", statement).await?;
        let messages: HashMap<Uuid, MessageTexts> = messages.into_iter().map(|message| (message.id, message)).collect();
        for refusal in refusals.iter_mut().filter(|refusal| refusal.is_key_reused()) {
            let message = refusal.accepted_as.and_then(|id| messages.get(&id));
            if !message.is_some_and(|message| refusal.is_retry_of(message)) {
                refusal.accepted_as = None;
            }
        }
        Ok(())
    }
}

/// As many addresses as a refusal keeps, regardless of their order and case.
fn address_set(addresses: &[String]) -> BTreeSet<String> {
    addresses.iter().take(EmailSummary::MAX_ADDRESSES).map(|address| address.to_lowercase()).collect()
}
