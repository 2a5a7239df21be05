//! Tells whether a request with a reused idempotency key was a retry of an accepted email, or another email.
//!
//! A retry often differs in its content, such as a PDF that was rendered again. So only the recipients and the subject
//! are compared.
//!
//! A stored refusal keeps nothing that is hidden or masked of a subject, nor a hash with which that could be guessed. So
//! such a subject is compared before the refusal is stored, and its detail says if it differs.

use std::collections::{BTreeSet, HashMap};

use postrider_email::message::{ClientId, SubjectPrivacy, is_hidden_subject};
use uuid::Uuid;

use super::{EmailSummary, NewRefusal, RefusedEmail, RefusedEmails, queue::Group};
use crate::{
    StoreError,
    database::BY_INDEX,
    day::{Span, id_spans},
    outbox::texts::{self, MessageTexts},
};

const KEY_REUSED: &str = "IDEMPOTENCY_KEY_REUSED";

/// Ends the detail of a refusal whose subject differs from the message's in what is not shown.
const OTHER_SUBJECT: &str = " (the hidden part of the subject differs)";

/// How that ending begins in stored refusals of every version.
const OTHER_SUBJECT_START: &str = " (the hidden ";

impl RefusedEmail {
    /// Whether it was refused because an earlier request has its idempotency key.
    pub fn is_key_reused(&self) -> bool {
        self.reason == KEY_REUSED
    }

    /// Whether `list.sql` has only found a candidate for `accepted_as`.
    fn has_candidate(&self) -> bool {
        self.is_key_reused() || (self.idempotency_key.is_empty() && is_hidden_subject(&self.subject))
    }

    fn is_retry_of(&self, message: &MessageTexts) -> bool {
        if !self.is_key_reused() {
            // An invoice to the same person is no retry of her password reset.
            let has_same_phrase = message.subject.as_ref() == Some(&self.subject);
            let has_no_phrase = self.subject == SubjectPrivacy::Hidden.show("", None);
            return message.privacy == SubjectPrivacy::Hidden && (has_same_phrase || has_no_phrase);
        }
        looks_like(&self.subject, message)
            && !self.detail.contains(OTHER_SUBJECT_START)
            && address_set(&message.recipients) == address_set(&self.recipients)
    }
}

impl NewRefusal {
    fn has_subject_to_compare(&self) -> bool {
        self.reason == KEY_REUSED
            && self.email.privacy != SubjectPrivacy::Shown
            && !self.detail.ends_with(OTHER_SUBJECT)
    }

    fn differs_unseen_from(&self, message: &MessageTexts) -> bool {
        looks_like(&self.email.visible_subject(), message)
            && !is_same_subject(&message.whole_subject, &self.email.subject)
    }
}

/// Whether what a refusal keeps of its subject may stand for the subject of the message.
fn looks_like(kept: &str, message: &MessageTexts) -> bool {
    let forms = [SubjectPrivacy::Shown, SubjectPrivacy::Masked].map(|form| form.show(&message.whole_subject, None));
    message.subject.is_some() && (is_hidden_subject(kept) || forms.iter().any(|form| is_same_subject(form, kept)))
}

impl RefusedEmails {
    /// Adds [`OTHER_SUBJECT`] to the refusals of a client that need it. Runs no SQL unless a reused key came with a
    /// subject that is hidden or masked.
    pub(super) async fn note_other_subjects(&self, client: &ClientId, group: &mut Group) -> Result<(), StoreError> {
        let refusals: Vec<_> = group.refusals_mut().filter(|refusal| refusal.has_subject_to_compare()).collect();
        if refusals.is_empty() {
            return Ok(());
        }
        let keys: Vec<String> = refusals.iter().map(|refusal| refusal.email.idempotency_key.clone()).collect();
        let pool = &self.database.general_pool;
        let statement = || async {
            let mut tx = pool.begin(BY_INDEX).await?;
            let owners = sqlx::query!(
                "
                select key, message_id
                from idempotency
                where client = $1
                    and key = any ($2)
                ",
                client.as_str(),
                &keys
            );
            let owners = owners.fetch_all(&mut tx).await?;
            let messages = texts::read(&mut tx, owners.iter().map(|owner| owner.message_id).collect()).await?;
            tx.commit().await.map(|()| (owners, messages))
        };
        let (owners, messages) = pool.with_retries("store_refusals", statement).await?;
        let owners: HashMap<String, Uuid> = owners.into_iter().map(|owner| (owner.key, owner.message_id)).collect();
        let messages: HashMap<Uuid, MessageTexts> = messages.into_iter().map(|message| (message.id, message)).collect();
        for refusal in refusals {
            let message = owners.get(&refusal.email.idempotency_key).and_then(|id| messages.get(id));
            if message.is_some_and(|message| refusal.differs_unseen_from(message)) {
                refusal.detail += OTHER_SUBJECT;
            }
        }
        Ok(())
    }

    /// Clears `accepted_as` where a candidate is another email, or was canceled or has expired. Runs no SQL if there is
    /// no candidate.
    pub(super) async fn unlink_other_emails(&self, refusals: &mut [RefusedEmail]) -> Result<(), StoreError> {
        let ids: BTreeSet<Uuid> = refusals
            .iter()
            .filter(|refusal| refusal.has_candidate())
            .filter_map(|refusal| refusal.accepted_as)
            .collect();
        if ids.is_empty() {
            return Ok(());
        }
        let pool = &self.database.general_pool;
        let mut messages = Vec::new();
        for Span { items: ids, range } in id_spans(ids) {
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
                    range.min(),
                    range.max()
                );
                let unsent = unsent.fetch_all(&mut tx).await?;
                let others = ids.iter().copied().filter(|id| !unsent.contains(id)).collect();
                let messages = texts::read(&mut tx, others).await?;
                tx.commit().await.map(|()| messages)
            };
            messages.extend(pool.with_retries("list_refusals", statement).await?);
        }
        let messages: HashMap<Uuid, MessageTexts> = messages.into_iter().map(|message| (message.id, message)).collect();
        for refusal in refusals.iter_mut().filter(|refusal| refusal.has_candidate()) {
            let message = refusal.accepted_as.and_then(|id| messages.get(&id));
            if !message.is_some_and(|message| refusal.is_retry_of(message)) {
                refusal.accepted_as = None;
            }
        }
        Ok(())
    }
}

/// Ignores white space, which the intake repairs in an accepted subject.
fn is_same_subject(one: &str, other: &str) -> bool {
    one.split_whitespace().eq(other.split_whitespace())
}

/// As many addresses as a refusal keeps, regardless of their order and case.
fn address_set(addresses: &[String]) -> BTreeSet<String> {
    addresses.iter().take(EmailSummary::MAX_ADDRESSES).map(|address| address.to_lowercase()).collect()
}
