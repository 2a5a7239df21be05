//! Sends a message again, as a copy: a separate message of the same client, linked to the first.
//!
//! Requests with the same idempotency key send only one copy, because the copy's own key is derived from the request's
//! key. Bulk resends (`bulk.rs`) and automatic ones (`automatic.rs`) go through `exclusive.rs` instead.
//!
//! Either way, whoever has copies gets another only if none of them has arrived, at the latest corrected address.

mod automatic;
mod bulk;
mod exclusive;
mod plan;
mod report;
mod skip;
mod tries;

use postrider_config::ClientScope;
use postrider_email::{
    delivery::{ProviderName, SuppressionEntry},
    message::{ClientId, EmailAddress, Message, MessageId},
    policy::request::{MAX_IDEMPOTENCY_KEY_BYTES, is_idempotency_key},
};
use postrider_intake::{CopyOptions, ProviderExclusion, copy_idempotency_key};
use postrider_primitives::boxed;
use postrider_store::{
    AcceptResult, Actor, AuditAction, AuditTarget, CopyResult, IdempotencyKey, MessageStatus, NewCopy, NewMessage,
    StoreError,
};

use super::{Error, Operator, ResendRefusal, audit::target};
pub use automatic::resending_clients;
pub use bulk::{BulkResendPage, BulkResendRequest};
use plan::{Conflict, is_another_address};
pub use plan::{InPlaceOf, ResendPlan};
pub use report::{MAX_LISTED_RECIPIENTS, ResendStep, ResentRecipient, SkippedRecipient};

/// A request to send a message again.
pub struct ResendRequest {
    pub id: MessageId,
    /// The only recipient of the copy; `None` for all recipients of the first message.
    pub to: Option<EmailAddress>,
    pub in_place_of: InPlaceOf,
    /// The provider that must not get the copy. With `None`, a copy of a copy avoids the same provider as the earlier
    /// copy.
    pub not_through: Option<ProviderName>,
    /// Deduplicates requests. If it is empty, each request sends a copy.
    pub idempotency_key: String,
    /// Remove the recipients from the suppression list, instead of refusing.
    pub remove_suppression: bool,
    pub dry_run: bool,
    /// Whether the operator has the permission scope `operate`, and not only `support`. It is needed to send the copy
    /// to another address, and to remove suppressions.
    pub may_operate: bool,
}

/// The result of a resend request. In a dry run, it describes what would happen.
pub struct ResendResult {
    /// The ID of the copy. `None` in a dry run, unless an earlier request with the same key has sent one.
    pub copy: Option<MessageId>,
    /// Whether an earlier request with the same key has sent the copy.
    pub is_duplicate: bool,
    pub plan: ResendPlan,
    /// Empty for a duplicate request.
    pub subject: String,
    /// The suppression entries that were removed. In a dry run, the entries that would block the copy or be removed.
    pub suppressions: Vec<SuppressionEntry>,
    /// The recipients of the first message that have since got an email with the same subject, each with that email.
    pub later_emails: Vec<(EmailAddress, MessageId)>,
}

/// A validated copy, with the suppression entries that must be removed before it can be sent.
struct PreparedCopy {
    copy: NewMessage,
    subject: String,
    suppressions: Vec<SuppressionEntry>,
}

impl Operator {
    /// Sends a copy of a message that is finished or has failed.
    #[boxed]
    pub async fn resend(&self, actor: &Actor, request: ResendRequest) -> Result<ResendResult, Error> {
        self.resend_after(actor, request, None).await
    }

    /// Like `resend`. `newest_seen` is the newest message of the family that the operator knew of when deciding. If it
    /// is given and a newer copy exists, nothing is sent.
    #[boxed]
    pub async fn resend_after(
        &self,
        actor: &Actor,
        request: ResendRequest,
        newest_seen: Option<MessageId>,
    ) -> Result<ResendResult, Error> {
        if !is_idempotency_key(&request.idempotency_key) {
            let cause = format!("is not one line of at most {MAX_IDEMPOTENCY_KEY_BYTES} bytes");
            return Err(Error::invalid("idempotency_key", cause));
        }
        self.check_not_through(request.not_through.as_ref()).await?;
        // Wait for memory before spawning the task, so that no copy is sent if the caller gives up during the wait.
        let first_id = self.message(request.id).await?.id;
        let memory = self.reserve_content(&[first_id]).await?;
        let (operator, actor) = (self.clone(), actor.clone());
        // The resend runs in a separate task, so that the audit log gets the result even if the caller stops waiting.
        let task = tokio::spawn(async move {
            let _memory = memory;
            Box::pin(operator.resend_once(&actor, &request, newest_seen)).await
        });
        task.await.map_err(|_| Error::panicked())?
    }

    async fn resend_once(
        &self,
        actor: &Actor,
        request: &ResendRequest,
        newest_seen: Option<MessageId>,
    ) -> Result<ResendResult, Error> {
        let first = self.message(request.id).await?;
        if !request.may_operate && (is_another_address(&first, request.to.as_ref()) || request.remove_suppression) {
            return Err(ResendRefusal::NeedsOperate.into());
        }
        let copies = self.statuses.copies(&[&first]).await?;
        let links = copies.links();
        let plan = ResendPlan::replacing(&first, request.to.as_ref(), &request.in_place_of, &copies)
            .map_err(Error::Invalid)?;

        let key = copy_idempotency_key(first.id, &request.idempotency_key, request.to.as_ref());
        let prepared = self.prepare_copy(&first, request, &plan).await;
        // Look for an earlier request with the same key after `prepare_copy`, but before using `prepared`. A concurrent
        // request may have sent its copy meanwhile. If that copy has bounced, `prepare_copy` may have found the address
        // on the suppression list. This request must then be reported as a duplicate, not refused.
        if let Some(copy) = self.earlier_copy(&first.client, &key).await? {
            // Drop the warnings: they are about sending another copy, and this request sends none.
            let plan = ResendPlan { warnings: Vec::new(), ..plan };
            return Ok(ResendResult {
                copy: Some(copy),
                is_duplicate: true,
                plan,
                subject: String::new(),
                suppressions: Vec::new(),
                later_emails: Vec::new(),
            });
        }

        // The store refuses a copy that is made from here on, but by then suppressions may have been removed.
        let newest = links.newest_of_family(first.id);
        if newest_seen.is_some_and(|seen| newest > seen) {
            return Err(ResendRefusal::CopiedMeanwhile(newest).into());
        }
        if let Some((original, to)) = links.original_of(first.id).zip(request.to.as_ref())
            && plan.is_to_another_address
        {
            Box::pin(self.refuse_if_missed_by(original, to)).await?;
        }
        let PreparedCopy { copy, subject, suppressions } = prepared?;
        let mut resent =
            ResendResult { copy: None, is_duplicate: false, plan, subject, suppressions, later_emails: Vec::new() };
        self.warn_of_later_emails(&first, &mut resent).await;
        if request.dry_run {
            return Ok(resent);
        }
        if !resent.suppressions.is_empty() && !request.remove_suppression {
            return Err(ResendRefusal::Suppressed(resent.suppressions).into());
        }
        self.remove_entries(actor, &first.client, &mut resent).await?;

        let target = audit_target(first.id, request, &resent.plan);
        let new = NewMessage { idempotency: Some(key), ..copy };
        let copy = NewCopy {
            new,
            first: first.id,
            recipients: resent.plan.covered_recipients.clone(),
            is_exclusive: false,
            known: links.family(first.id),
            revisions: copies.revisions(&first),
        };
        self.store_copy(actor, target, &first, copy, resent).await
    }

    async fn prepare_copy(
        &self,
        first: &MessageStatus,
        request: &ResendRequest,
        plan: &ResendPlan,
    ) -> Result<PreparedCopy, Error> {
        let client = &first.client;
        let message = match self.store.outbox.contents(&[first.id]).await?.pop() {
            None | Some((_, Err(StoreError::Erased))) => return Err(ResendRefusal::ContentGone.into()),
            Some((_, message)) => message?,
        };
        if message.sensitive {
            return Err(ResendRefusal::Sensitive.into());
        }
        if first.status.is_queued() {
            return Err(ResendRefusal::StillQueued.into());
        }

        let subject = message.email.subject.clone();
        let inherited = message.not_through.as_deref().map(ProviderName::new).map(ProviderExclusion::Inherited);
        let options = CopyOptions {
            recipients: plan.copy_recipients(first, request.to.is_some()),
            exclusion: request.not_through.clone().map(ProviderExclusion::Required).or(inherited),
            priority: message.priority,
            expire_at: None,
        };
        let copy = self.build_copy(message, options).await?;
        match plan.conflict {
            Some(Conflict::Standing(copy)) => return Err(ResendRefusal::AlreadySent(copy).into()),
            Some(Conflict::Corrected(copy)) => return Err(ResendRefusal::Corrected(copy).into()),
            None => {}
        }
        let suppressions = self.find_suppressions(client, &plan.recipients).await?;
        Ok(PreparedCopy { copy, subject, suppressions })
    }

    /// Builds a copy, and validates it against the present settings for its client.
    async fn build_copy(&self, first: Message, options: CopyOptions) -> Result<NewMessage, Error> {
        let settings = self.settings();
        let client = first.client.clone();
        let client_settings = settings.clients.get(client.as_str());
        let may_send = client_settings.is_some_and(|client| client.scopes.contains(&ClientScope::Send));
        if !may_send && !settings.clients.is_empty() {
            return Err(ResendRefusal::ClientGone(client).into());
        }
        self.intake.build_copy(first, options).await.map_err(|error| Error::from_refused_copy(error, &client))
    }

    /// A copy of somebody else's copy would not count for this recipient, so the original could be sent as well.
    async fn refuse_if_missed_by(&self, original: MessageId, to: &EmailAddress) -> Result<(), Error> {
        let Some(message) = self.statuses.find(original, None).await? else { return Ok(()) };
        let links = self.store.outbox.copy_links(&[original]).await?;
        let plan = ResendPlan::new(&message, Some(to));
        let is_missed = plan.not_reached.iter().any(|address| address.key() == to.key());
        if is_missed && !plan.covered_recipients.iter().all(|index| links.is_sent_again(original, *index)) {
            let cause = format!("has not got the original, and this copy was for somebody else; send {original} again");
            return Err(Error::invalid("to", cause));
        }
        Ok(())
    }

    /// Rejects an unknown provider. With a misspelled name, copies would go through the provider they should avoid.
    async fn check_not_through(&self, provider: Option<&ProviderName>) -> Result<(), Error> {
        let Some(provider) = provider else { return Ok(()) };
        if self.settings().providers.contains_key(provider.as_str()) {
            return Ok(());
        }
        let states = self.store.cluster.provider_states().await?;
        if states.iter().any(|state| state.provider == *provider) {
            return Ok(());
        }
        Err(Error::invalid("not_through", "is not a provider of any process"))
    }

    async fn earlier_copy(&self, client: &ClientId, key: &IdempotencyKey) -> Result<Option<MessageId>, Error> {
        match self.store.outbox.find_by_key(client, &[key]).await?.pop().flatten() {
            Some(AcceptResult::Duplicate { id, .. }) => Ok(Some(id)),
            Some(AcceptResult::KeyReused { id } | AcceptResult::BodyRemoved { id }) => {
                Err(ResendRefusal::KeyReused(id).into())
            }
            Some(AcceptResult::New) | None => Ok(None),
        }
    }

    /// Removes the recipients from the suppression list, and warns if a provider's own list may still have an address.
    async fn remove_entries(&self, actor: &Actor, client: &ClientId, resent: &mut ResendResult) -> Result<(), Error> {
        let ResendResult { plan: ResendPlan { recipients, warnings, .. }, suppressions, .. } = resent;
        for address in recipients.iter() {
            if suppressions.iter().any(|entry| entry.address == address.key()) {
                let local_only = false;
                let removed = self.unsuppress_for_client(actor, client, address, local_only).await?;
                for (provider, cause) in removed.failures() {
                    warnings.push(format!("provider {provider} may still have the address: {cause}"));
                }
                if removed.has_other_entries {
                    warnings.push("the address has other entries, so the providers keep it too".to_owned());
                }
            }
        }
        Ok(())
    }

    async fn store_copy(
        &self,
        actor: &Actor,
        target: AuditTarget,
        first: &MessageStatus,
        copy: NewCopy,
        resent: ResendResult,
    ) -> Result<ResendResult, Error> {
        let entry = self.begin_audit(actor, AuditAction::ResendMessage, target).await?;
        let (copy, is_duplicate) = match self.accept_copy(&first.client, copy).await {
            Ok(stored) => stored,
            Err(error) => return entry.close(Err(error), describe).await,
        };
        let resent = ResendResult { copy: Some(copy), is_duplicate, ..resent };
        if is_duplicate {
            // The request that has stored the copy has its own audit entry.
            entry.discard().await;
            return Ok(resent);
        }
        tracing::info!(message_id = %copy, first_message_id = %first.id, "an operator sent a message again");
        entry.add_message(copy).await;
        entry.close(Ok::<_, Error>(resent), describe).await
    }

    /// Returns the ID of the copy, and whether an earlier request with the same key has stored it.
    async fn accept_copy(&self, client: &ClientId, copy: NewCopy) -> Result<(MessageId, bool), Error> {
        let key = copy.new.idempotency.clone().unwrap_or_default();
        let result = self.intake.accept_copies(vec![copy]).await.pop().ok_or_else(Error::panicked)?;
        match result.map_err(|error| Error::from_refused_copy(error, client))? {
            CopyResult::Stored { id, .. } => Ok((id, false)),
            CopyResult::Duplicate(id) => Ok((id, true)),
            CopyResult::KeyReused(id) => Err(ResendRefusal::KeyReused(id).into()),
            CopyResult::Changed => Err(ResendRefusal::Changed.into()),
            CopyResult::Conflict(newer) => {
                // After a double click, the newer copy is that of the first click.
                let own = self.earlier_copy(client, &key).await?;
                Ok((own.ok_or(ResendRefusal::CopiedMeanwhile(newer))?, true))
            }
        }
    }
}

fn audit_target(first: MessageId, request: &ResendRequest, plan: &ResendPlan) -> AuditTarget {
    let recipients = match &request.to {
        None => "the same recipients",
        Some(_) if plan.is_to_another_address => "another address",
        Some(_) => "one of its recipients",
    };
    let described =
        target::described(format!("1 message, to {recipients}{}", not_through_suffix(request.not_through.as_ref())));
    AuditTarget { messages: vec![first], address: request.to.clone(), ..described }
}

/// The suffix of an audit log target that names the avoided provider; empty if there is none.
fn not_through_suffix(provider: Option<&ProviderName>) -> String {
    provider.map(|provider| format!(", not through {provider}")).unwrap_or_default()
}

fn describe(resent: &ResendResult) -> String {
    if resent.plan.cancels_first { "copy accepted, first message canceled" } else { "copy accepted" }.to_owned()
}
