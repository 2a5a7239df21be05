//! Accepts a copy of a stored message: a separate message of the same client, under that client's present policy,
//! routes and quota. The limit of emails to one address does not apply.
//!
//! The first message is the one that is copied. The copy keeps that message's correlation ID, and its choice of what to
//! do if it is unknown whether a provider has accepted the email. The first message's priority selects the chain, and
//! `CopyOptions::priority` selects the lane. A copy is due immediately, and respects the suppression list.

use std::{iter, sync::Arc};

use postrider_email::{
    delivery::ProviderName,
    eml,
    message::{Email, EmailAddress, Mailbox, Message, MessageId, Original, Priority, RecipientIndex, TraceContext},
    policy::{Draft, DraftAttachment, DraftHeader, DraftMailbox, EmailRequest, MimeRequest, Violations},
};
use postrider_primitives::boxed;
use postrider_store::{CopyResult, IdempotencyKey, NewCopy, NewMessage};
use time::OffsetDateTime;

use super::{
    Caller, Error, Intake, RequestParser,
    fingerprint::{copy_fingerprint, hash_copy_key},
    parse_requests,
    quotas::quota_key,
};

/// How a copy differs from the first message.
pub struct CopyOptions {
    pub recipients: CopyRecipients,
    pub exclusion: Option<ProviderExclusion>,
    /// The priority of the lane in which the copy waits.
    pub priority: Priority,
    pub expire_at: Option<OffsetDateTime>,
}

/// Who gets a copy.
pub enum CopyRecipients {
    All,
    /// Only this address gets the copy, and the headers name nobody else.
    Only(EmailAddress),
    /// All recipients, at these addresses. The headers of a MIME email stay as they are.
    Corrected(Vec<EmailAddress>),
    /// These recipients of the first message. Those in Bcc stay hidden from each other.
    Among(Vec<RecipientIndex>),
}

/// The provider that a copy must not use.
#[derive(Clone)]
pub enum ProviderExclusion {
    /// The copy is refused if no other provider of its chain can send it.
    Required(ProviderName),
    /// The provider is avoided only if another provider of the chain is known to be able to send the copy.
    IfPossible(ProviderName),
    /// The first message is itself a copy that avoids this provider. Its copy avoids the provider too, unless no other
    /// provider of the chain can send it.
    Inherited(ProviderName),
}

/// Derives the idempotency key of a copy from the first message and `key`. Two requests with the same key are
/// duplicates if they name the same recipient. An empty `key` gives a random key each time.
pub fn copy_idempotency_key(first: MessageId, key: &str, to: Option<&EmailAddress>) -> IdempotencyKey {
    let key = if key.is_empty() { rand::random::<u128>().to_string() } else { key.to_owned() };
    let hash = hash_copy_key(first, &key);
    // The first byte is the version of the hash's format.
    let key = format!("copy:{}", hex::encode(&hash[1..17]));
    // The settings may mark the copy as sensitive. Its fingerprint can stay then, since it does not cover the body.
    let fingerprint = copy_fingerprint(to);
    IdempotencyKey { key, redacted_fingerprint: Some(fingerprint.clone()), fingerprint, ..IdempotencyKey::default() }
}

impl Intake {
    /// Builds and validates a copy, and returns it without an idempotency key. It stores nothing.
    #[boxed]
    pub async fn build_copy(&self, first: Message, options: CopyOptions) -> Result<NewMessage, Error> {
        let caller = Caller { client: first.client.clone(), correlation_id: None, trace: TraceContext::default() };
        let parser = self.parser_for_known_client(caller)?;
        let size_bytes = usize::try_from(first.email.content_bytes()).unwrap_or(usize::MAX);
        let parsed = parse_requests(iter::once_with(move || parser.parse_copy(first, options)), size_bytes).await?;
        parsed.into_iter().next().ok_or(Error::Panicked)?.map_err(Error::Invalid)
    }

    /// Stores validated copies of different messages in one commit, each under a key from [`copy_idempotency_key`].
    /// Returns one result per copy, in the same order.
    #[boxed]
    pub async fn accept_copies(&self, copies: Vec<NewCopy>) -> Vec<Result<CopyResult, Error>> {
        let quotas = self.rules.get().quotas.clone();
        // These errors are placeholders: each one is overwritten below.
        let mut results = vec![Err(Error::Panicked); copies.len()];

        // For each element of `within_quota`, its index in `copies`.
        let mut indexes = Vec::new();
        let mut within_quota = Vec::new();
        for (index, copy) in copies.into_iter().enumerate() {
            match quotas.count(&quota_key(&copy.new.message), &self.outbox).await {
                Ok(()) => {
                    indexes.push(index);
                    within_quota.push(copy);
                }
                Err(refusal) => results[index] = Err(refusal),
            }
        }

        let stored = self.outbox.accept_copies(&within_quota).await;
        for (position, copy) in within_quota.iter().enumerate() {
            let result = stored.as_ref().map(|stored| stored[position]).map_err(|error| Error::Outbox(error.clone()));
            match &result {
                Ok(CopyResult::Stored { lane, .. }) => self.notifier.accepted(*lane, copy.new.send_at),
                _ => quotas.refund(&quota_key(&copy.new.message), &self.outbox).await,
            }
            results[indexes[position]] = result;
        }
        results
    }
}

impl RequestParser {
    fn parse_copy(&self, first: Message, options: CopyOptions) -> Result<NewMessage, Violations> {
        let Message { priority, unknown_outcome, correlation_id, tracking_opt_outs, mut email, .. } = first;
        let priority = Some(priority);
        let unknown_outcome = Some(unknown_outcome);
        let request =
            EmailRequest { priority, unknown_outcome, correlation_id, tracking_opt_outs, ..EmailRequest::default() };
        let to = set_recipients(&mut email, options.recipients);
        let mut new = match email.original() {
            Some(original) => self.copy_mime(request, &email, original, to.as_ref())?,
            None => self.message(EmailRequest { email: Some(to_draft(email)), ..request }, None)?,
        };
        let excluded_provider = self.provider_to_avoid(&new, options.exclusion)?;
        // Move a past expiry to the present. A message is due no later than its expiry, so a past expiry would give it
        // a past due time. Claims would then find the message only after a delay, because each claim reads a lane from
        // the due time at which the previous claim stopped.
        new.expire_at = options.expire_at.map(|at| at.max(self.now).truncate_to_microsecond());
        let message = Arc::make_mut(&mut new.message);
        message.expire_at = new.expire_at;
        message.priority = options.priority;
        // `not_through` names the provider through which the message must not be sent.
        message.not_through = excluded_provider.map(|provider| provider.as_str().to_owned());
        Ok(new)
    }

    /// Decides which provider, if any, the copy must not use. See [`ProviderExclusion`] for the rules.
    fn provider_to_avoid(
        &self,
        copy: &NewMessage,
        exclusion: Option<ProviderExclusion>,
    ) -> Result<Option<ProviderName>, Violations> {
        let Some(exclusion) = exclusion else { return Ok(None) };
        let (ProviderExclusion::Required(provider)
        | ProviderExclusion::IfPossible(provider)
        | ProviderExclusion::Inherited(provider)) = &exclusion;

        // `None` means that this process does not know the chain, and so cannot tell.
        let has_alternative = self.routes.has_alternative_to(&copy.chain, provider, &copy.message.email);
        match (exclusion, has_alternative) {
            (ProviderExclusion::Required(_), Some(false)) => {
                let cause = format!("names the only provider of chain {} that can carry the email", copy.chain);
                Err(Violations::one("not_through", cause))
            }
            (ProviderExclusion::Required(provider), _)
            | (ProviderExclusion::IfPossible(provider), Some(true))
            | (ProviderExclusion::Inherited(provider), Some(true) | None) => Ok(Some(provider)),
            (ProviderExclusion::IfPossible(_) | ProviderExclusion::Inherited(_), _) => Ok(None),
        }
    }

    fn copy_mime(
        &self,
        request: EmailRequest,
        email: &Email,
        original: &Original,
        to: Option<&Mailbox>,
    ) -> Result<NewMessage, Violations> {
        let mime_request = MimeRequest {
            mail_from: original.mail_from.as_ref().map_or("", EmailAddress::as_str).to_owned(),
            recipients: email.recipients().map(|(_, mailbox)| mailbox.address.clone()).collect(),
            data: eml::copy_of_original(&original.mime, to)
                .ok_or_else(|| Violations::one("email", "has too many headers"))?,
        };
        let id = MessageId::new_at(self.now);
        let mut draft = eml::read_mime(&mime_request, id, self.now, &self.policy)?;
        // The draft has its own copy of the data, so free this large buffer early.
        drop(mime_request);
        // Tags, metadata and document type came in headers that the stored original does not have.
        draft.email.tags.clone_from(&email.tags);
        draft.email.metadata.clone_from(&email.metadata);
        draft.email.document_type.clone_from(&email.document_type);
        self.policy.check_mime(&draft, self.now)?;
        // Free the parts first: choosing the chain may convert the email, which decodes them again.
        drop(draft.parts);
        self.route(request, draft.email, id)
    }
}

/// Replaces the recipients of the email. For `Only`, returns that recipient, because the headers of a MIME email must
/// then name nobody else.
fn set_recipients(email: &mut Email, recipients: CopyRecipients) -> Option<Mailbox> {
    match recipients {
        CopyRecipients::All => None,
        CopyRecipients::Only(address) => {
            let to = find_mailbox(email, address);
            email.to = vec![to.clone()];
            email.cc = Vec::new();
            email.bcc = Vec::new();
            Some(to)
        }
        CopyRecipients::Corrected(addresses) => {
            let mailboxes = email.to.iter_mut().chain(&mut email.cc).chain(&mut email.bcc);
            mailboxes.zip(addresses).for_each(|(mailbox, address)| mailbox.address = address);
            None
        }
        CopyRecipients::Among(selected) => {
            let mut indexes = (0..).map(RecipientIndex);
            for list in [&mut email.to, &mut email.cc, &mut email.bcc] {
                list.retain(|_| indexes.next().is_some_and(|index| selected.contains(&index)));
            }
            // Some providers cannot send an email without To.
            if email.to.is_empty() {
                let is_one_in_bcc = email.cc.is_empty() && email.bcc.len() == 1;
                email.to = std::mem::take(if is_one_in_bcc { &mut email.bcc } else { &mut email.cc });
            }
            None
        }
    }
}

/// The mailbox for an address, with its display name if the address is a recipient of the email.
fn find_mailbox(email: &Email, address: EmailAddress) -> Mailbox {
    let key = address.key();
    match email.recipients().find(|(_, mailbox)| mailbox.address.key() == key) {
        Some((_, mailbox)) => mailbox.clone(),
        None => Mailbox { name: None, address },
    }
}

/// Converts a stored email back into a draft, so that it can be checked like a caller's request.
fn to_draft(email: Email) -> Draft {
    let headers = email.headers.into_iter().map(|header| DraftHeader { name: header.name, value: header.value });
    let attachments = email.attachments.into_iter().map(|attachment| DraftAttachment {
        filename: attachment.filename,
        content_type: attachment.content_type,
        content: attachment.content,
        content_id: attachment.content_id.unwrap_or_default(),
    });
    Draft {
        from: Some(email.from.into()),
        to: to_draft_mailboxes(email.to),
        cc: to_draft_mailboxes(email.cc),
        bcc: to_draft_mailboxes(email.bcc),
        reply_to: to_draft_mailboxes(email.reply_to),
        subject: email.subject,
        text: email.text.unwrap_or_default(),
        html: email.html.unwrap_or_default(),
        attachments: attachments.collect(),
        headers: headers.collect(),
        tags: email.tags,
        metadata: email.metadata,
        document_type: email.document_type.unwrap_or_default(),
    }
}

fn to_draft_mailboxes(mailboxes: Vec<Mailbox>) -> Vec<DraftMailbox> {
    mailboxes.into_iter().map(DraftMailbox::from).collect()
}
