//! The job behind `policy.resend_blocked`. After a bounce that is the provider's fault, it sends a copy through another
//! provider. A bounce event has a `cause` only if it is the provider's fault.
//!
//! The bounce shows that this provider has stopped trying. So the recipient gets the email twice only if another provider
//! has it too, after a lost reply. But the receiver may be blocking the sender rather than the provider, and then the
//! copies bounce too. So a recipient domain gets only a few copies at first, and no copies once the other providers are
//! also demoted for that domain.
//!
//! An email that the provider has dropped itself, as for a quota, may also go through the same provider. It gets only
//! one copy, so it stays in the queue until that provider sends again.

use std::{collections::BTreeMap, time::Duration};

use postrider_config::Settings;
use postrider_email::{
    delivery::{Bounce, BounceReason, DeliveryEvent, EventCause, ProviderName, Status},
    message::{MessageId, RecipientIndex},
};
use postrider_primitives::boxed;
use postrider_shared_health::{Demotion, ProviderMode, ProviderStatus, demotion::DeliveryHistory};
use postrider_store::{BlockedMessage, BlockedRecipients, MessageStatus, ResendingClients, StoreError};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{exclusive::Avoid, skip::ResendSkip};
use crate::{
    operator::{Error, Operator},
    status,
};

/// The base allowance: how many copies a recipient domain may get in one run. Each recent copy to that domain raises
/// the allowance by one, so the allowance doubles with each run, as long as no copy is refused.
///
/// When the domain refuses a copy, the earlier copies stop counting. A copy counts as refused if it bounced or was
/// deferred through the provider's fault.
const BASE_COPIES_PER_RUN: u64 = 3;

/// An email gets no copy if its first attempt is older than this.
const MAX_AGE: Duration = Duration::from_hours(24);

/// If no delivery shows that a provider sends again, an email that it has dropped gets its copy at this age.
const LAST_CHANCE_AGE: Duration = Duration::from_hours(23);

/// How long a run that sends copies keeps other runs away. It starts no copy in the second half of this time.
const LEASE: Duration = Duration::from_secs(30);

/// How a recipient gets its copy.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum CopyRoute {
    /// Through another provider than this one, through which the email has bounced.
    Avoiding(ProviderName),
    /// Through any provider, since this one, which has dropped the email, sends again.
    Including(ProviderName),
}

/// The settings and state that one run of the job uses.
struct Run<'a> {
    settings: &'a Settings,
    clients: ResendingClients<'a>,
    providers: Vec<ProviderStatus>,
    histories: BTreeMap<String, DeliveryHistory>,
    now: OffsetDateTime,
    /// How many more copies each domain may get.
    allowances: BTreeMap<String, u64>,
}

/// Returns the clients for which `policy.resend_blocked` is on.
pub fn resending_clients(settings: &Settings) -> ResendingClients<'_> {
    let resends_by_default = settings.policy.resend_blocked;
    let exceptions = settings
        .clients
        .iter()
        .filter(|(_, client)| client.policy.applied_to(&settings.policy).resend_blocked != resends_by_default);
    ResendingClients { resends_by_default, exceptions: exceptions.map(|(name, _)| name.as_str()).collect() }
}

impl Operator {
    /// Sends the copies that are due, unless a process has begun a run within the last `period`, or is still in one.
    #[boxed]
    pub async fn resend_blocked(&self, settings: &Settings, period: Duration) -> Result<(), StoreError> {
        let events = &self.store.events;
        let clients = resending_clients(settings);
        let Some(next_run_at) = events.claim_resend_run(period, &clients).await? else { return Ok(()) };
        // Add the recipients of new bounces to a queue in the database, then read those that have waited longest. Here,
        // a `BlockedMessage` is a message with such recipients.
        events.queue_blocked(&clients).await?;
        let blocked = events.blocked_recipients().await?;
        let (lease_end, stop_at) = (self.store.outbox.clock().now() + LEASE, Instant::now() + LEASE / 2);
        if blocked.messages.is_empty() || !events.move_resend_run(next_run_at, lease_end).await? {
            return Ok(());
        }
        let result = self.resend_waiting(settings, blocked, stop_at).await;
        events.move_resend_run(lease_end, next_run_at).await?;
        result
    }

    async fn resend_waiting(
        &self,
        settings: &Settings,
        blocked: BlockedRecipients,
        stop_at: Instant,
    ) -> Result<(), StoreError> {
        let clients = resending_clients(settings);
        let providers = self.store.cluster.provider_states().await?;
        let histories = self.store.events.delivery_histories().await?;
        // `unrefused_copies` has, for each domain, the number of copies since the domain last refused one.
        let allowances =
            blocked.unrefused_copies.into_iter().map(|(domain, copies)| (domain, BASE_COPIES_PER_RUN + copies));
        let now = self.store.outbox.clock().now();
        let mut run = Run { settings, clients, providers, histories, now, allowances: allowances.collect() };
        for (id, mut message) in blocked.messages.into_iter().take_while(|_| Instant::now() < stop_at) {
            message.recipients.retain(|(_, domain)| run.allowances.get(domain).is_some_and(|left| *left > 0));
            if !message.recipients.is_empty() {
                self.resend_blocked_message(&mut run, id, &message).await?;
            }
        }
        Ok(())
    }

    async fn resend_blocked_message(
        &self,
        run: &mut Run<'_>,
        id: MessageId,
        message: &BlockedMessage,
    ) -> Result<(), StoreError> {
        let snapshot = self.store.outbox.statuses(&[id], None).await?.pop();
        let Some(first) = snapshot.and_then(|snapshot| snapshot.status.ok()) else {
            let all: Vec<RecipientIndex> = message.recipients.iter().map(|(index, _)| *index).collect();
            return self.give_up(id, &all, "it is removed or cannot be read").await;
        };
        let mut by_route = BTreeMap::<CopyRoute, Vec<RecipientIndex>>::new();
        for (index, domain) in &message.recipients {
            match run.route(&first, *index, &message.sender_domain, domain) {
                Ok(Some(route)) => by_route.entry(route).or_default().push(*index),
                Ok(None) => {}
                Err(reason) => self.give_up(id, &[*index], reason).await?,
            }
        }
        for (route, recipients) in by_route {
            let (provider, avoid) = match &route {
                CopyRoute::Avoiding(provider) => (provider, Avoid::Provider(provider)),
                CopyRoute::Including(provider) => (provider, Avoid::Nothing),
            };
            match self.resend_to(&first, &recipients, avoid).await {
                Ok(Ok(copy)) => {
                    tracing::info!(message_id = %copy, first_message_id = %id, %provider, "a blocked email was sent again");
                    run.count_copy(message, &recipients);
                    self.store.events.dequeue_blocked(id, &recipients, Some(copy)).await?;
                }
                // The bounce arrived before the provider's response to the send was stored. The next run tries again.
                Ok(Err(ResendSkip::NotAccepted)) if first.status == Status::InProcess => {}
                // The next run reads what has happened to it.
                Ok(Err(ResendSkip::Changed)) => {}
                Ok(Err(skip)) => self.give_up(id, &recipients, &skip.to_string()).await?,
                Err(Error::DatabaseUnavailable | Error::ContentStoreUnavailable | Error::MemoryFull) => {
                    // Use up the allowance anyway, so that a run does not try every message during an outage.
                    run.count_copy(message, &recipients);
                }
                Err(error) => self.give_up(id, &recipients, &error.to_string()).await?,
            }
        }
        Ok(())
    }

    async fn give_up(&self, id: MessageId, recipients: &[RecipientIndex], reason: &str) -> Result<(), StoreError> {
        tracing::info!(message_id = %id, reason, "a blocked email is not sent again");
        self.store.events.dequeue_blocked(id, recipients, None).await
    }
}

impl Run<'_> {
    /// Returns how this recipient gets its copy, or `None` if it has to wait. The error says why it gets no copy.
    fn route(
        &self,
        first: &MessageStatus,
        recipient: RecipientIndex,
        sender_domain: &str,
        domain: &str,
    ) -> Result<Option<CopyRoute>, &'static str> {
        if !self.clients.contains(first.client.as_str()) {
            return Err("policy.resend_blocked was turned off");
        }
        if first.copy_of.is_some() {
            return Err("it is a copy itself");
        }
        // The age counts from the first attempt, since a scheduled email may have been accepted much earlier.
        let first_attempt_at = first.events.first().map_or(first.accepted_at, |entry| entry.at);
        if first_attempt_at + MAX_AGE < self.now {
            return Err("it is older than a day");
        }
        let bounce = status::blocking_bounce(first, recipient)?;
        let recipients = status::recipients(first);
        let sent_by = recipients.get(usize::from(recipient.0)).and_then(|entry| status::sending_provider(first, entry));
        let provider = sent_by.unwrap_or(&bounce.provider);
        let chain = self.settings.chains.get(&first.chain).ok_or("its chain is not in the settings")?;
        let mut others = chain.providers().filter(|other| *other != provider.as_str());
        if others.any(|other| self.is_alternative(other, sender_domain, domain)) {
            return Ok(Some(CopyRoute::Avoiding(provider.clone())));
        }
        if !is_dropped_for_account(bounce) {
            return Err("its chain has no other provider that is on and not demoted");
        }
        let is_last_chance = first_attempt_at + LAST_CHANCE_AGE < self.now;
        let sends_again = !self.is_held(provider) && (is_last_chance || !self.awaits_delivery(provider, bounce.at));
        Ok(sends_again.then(|| CopyRoute::Including(provider.clone())))
    }

    /// Whether the provider is in cooldown, otherwise unavailable, or suspended.
    fn is_held(&self, provider: &ProviderName) -> bool {
        let Some(state) = self.providers.iter().find(|state| state.provider == *provider) else { return false };
        state.known.unavailable(self.now).is_some() || state.demotions.iter().any(Demotion::is_suspension)
    }

    /// Whether emails of the provider are known to have arrived, but none that was sent after this time. A quota
    /// usually outlasts its cooldown.
    fn awaits_delivery(&self, provider: &ProviderName, since: OffsetDateTime) -> bool {
        let delivered_until = self.histories.get(provider.as_str()).and_then(|history| history.delivered_until);
        delivered_until.is_some_and(|until| until <= since)
    }

    /// Whether the provider takes new emails, and is not demoted for these domains.
    fn is_alternative(&self, provider: &str, sender_domain: &str, domain: &str) -> bool {
        let Some(state) = self.providers.iter().find(|state| state.provider.as_str() == provider) else { return true };
        let own_domain = self.settings.providers.get(provider).and_then(|provider| provider.sender_domain());
        let sender_domain = own_domain.as_deref().unwrap_or(sender_domain);
        let is_demoted = state.demotions.iter().any(|demotion| demotion.covers(sender_domain, domain));
        state.mode == ProviderMode::On && !is_demoted
    }

    fn count_copy(&mut self, message: &BlockedMessage, recipients: &[RecipientIndex]) {
        for (_, domain) in message.recipients.iter().filter(|(index, _)| recipients.contains(index)) {
            if let Some(left) = self.allowances.get_mut(domain) {
                *left = left.saturating_sub(1);
            }
        }
    }
}

/// Whether the bounce is what the adapters make of an email that the provider did not send because of our account.
fn is_dropped_for_account(bounce: &DeliveryEvent) -> bool {
    bounce.cause == Some(EventCause::Account)
        && bounce.bounce == Some(Bounce { permanent: false, reason: BounceReason::Other })
}
