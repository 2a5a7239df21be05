//! Sends a person's second email through the backup if the first did not arrive, as when they ask for another code.
//!
//! Delivery events show which provider has not delivered to an address, so one without events is never passed over. An
//! email to that address asks that provider last, unless it may already have this very email. If
//! only the provider's events are lost, such emails go to the backup needlessly, until the provider is demoted.
//!
//! An email holds a send slot while it queues for the backup. So only a limited number are moved at a time (see
//! `ManagedProvider::free_diversion_slots`), and the others keep the usual order.

use std::sync::Arc;

use postrider_email::{
    delivery::{EventCause, ProviderName},
    message::{Message, Urgency},
};
use postrider_primitives::rfc3339;
use postrider_shared_health::{Rank, undelivered::UndeliveredEmail};

use super::{
    CapacityReservation, Chain, Offer, call_context::CallContext, decision::Preference, demotions::DemotedProviders,
    managed_provider::ManagedProvider,
};

/// The providers that an email passes over because of its address.
#[derive(Default)]
pub(crate) struct PassedOver {
    /// Each with the reason for the history.
    pub(crate) providers: Vec<(ProviderName, String)>,
    /// The email's diversion slot at the provider that it asks first. With a limited number of these, emails to dead
    /// addresses cannot fill the send slots while they queue for a small backup.
    diversion_slot: Option<CapacityReservation>,
}

impl PassedOver {
    /// Whether the address has changed the order of the providers.
    pub(crate) fn has_changed_order(&self) -> bool {
        self.diversion_slot.is_some()
    }
}

impl Chain {
    /// The provider that a new message will probably ask first. If the express path stores it with the message, no
    /// further statement has to record it.
    pub fn first_for_new(&self, message: &Message) -> Option<ProviderName> {
        let usual = self.first_for(message.id)?;
        if self.undelivered_by(&usual, message).is_none() {
            return Some(usual);
        }
        let available = self.provider_order(message.id).filter(|provider| self.should_claim_for(provider));
        let working = available.filter(|provider| provider.health.view(CallContext::ANY_MESSAGE).is_proven_backup);
        let best = working.min_by_key(|provider| self.undelivered_by(provider.name(), message).map(|email| email.at));
        Some(best.map_or(usual, |provider| provider.name().clone()))
    }

    /// The latest email to a main recipient of this message that the provider has not delivered. Copies do not count:
    /// one lost event of an archive would move every email.
    pub(crate) fn undelivered_by(&self, provider: &ProviderName, message: &Message) -> Option<UndeliveredEmail> {
        if self.undelivered.is_empty() {
            return None;
        }
        let now = self.clock.now();
        let main = message.email.recipients().filter(|(index, _)| message.email.is_main_recipient(*index));
        let emails =
            main.filter_map(|(_, mailbox)| self.undelivered.get(provider.as_str(), mailbox.address.as_str(), now));
        emails.max_by_key(|email| email.at)
    }

    /// Puts the providers that have not delivered to the address behind the working ones. If all have failed there,
    /// the one that did so longest ago comes first, so they take turns.
    pub(crate) fn pass_over_undelivered(
        &self,
        order: &mut [Arc<ManagedProvider>],
        offer: &Offer,
        demoted: &DemotedProviders,
    ) -> PassedOver {
        let undelivered = |provider: &ManagedProvider| self.undelivered_by(provider.name(), &offer.message);
        if order.iter().all(|provider| undelivered(provider).is_none()) {
            return PassedOver::default();
        }
        // `None` sorts first: a provider without an undelivered email is the best.
        let failed_at = |provider: &ManagedProvider| undelivered(provider).map(|email| email.at);
        let sort_key = |provider: &ManagedProvider| (!self.can_stand_in(provider, offer, demoted), failed_at(provider));
        let mut sorted = order.to_vec();
        sorted.sort_by_cached_key(|provider| sort_key(provider));
        let Some(backup) = sorted.first().filter(|first| self.can_stand_in(first, offer, demoted)) else {
            return PassedOver::default();
        };

        let earlier = order.iter().take_while(|provider| provider.name() != backup.name());
        // A demotion moves the email by its own rules.
        let earlier = earlier.filter(|provider| demoted.get(provider.name()).is_none());
        let providers: Vec<_> =
            earlier.filter_map(|provider| Some((provider.name().clone(), describe(undelivered(provider)?)))).collect();
        if providers.is_empty() {
            return PassedOver::default();
        }
        let diversion_slot = backup.admission.diverted.add_one();
        order.clone_from_slice(&sorted);
        PassedOver { providers, diversion_slot: Some(diversion_slot) }
    }

    /// Whether a provider is known to work, takes the email, and has a diversion slot for it.
    fn can_stand_in(&self, provider: &ManagedProvider, offer: &Offer, demoted: &DemotedProviders) -> bool {
        let call = CallContext { urgency: Urgency::Urgent, ..CallContext::for_message(&offer.message) };
        let availability = self.snapshot(provider, call, demoted, offer.demotion_policy).availability;
        availability.unavailable.is_none()
            && availability.rank == Rank::Working
            && provider.health.view(call).is_proven_backup
            && offer.earlier.preference(provider.name()) != Preference::Last
            && !offer.avoids(provider.name())
            && provider.free_diversion_slots(demoted, offer.message.priority, offer.demotion_policy) > 0
    }
}

fn describe(email: UndeliveredEmail) -> String {
    let at = rfc3339::rounded_up(email.at);
    let cause = match email.cause {
        None => {
            return format!("asked last: it has reported no delivery of an email to this address that it took at {at}");
        }
        Some(EventCause::Ip) => "its IP address",
        Some(EventCause::Authentication) => "SPF, DKIM or DMARC",
        Some(EventCause::Account) => "the account",
    };
    format!("asked last: an email to this address was blocked or deferred at {at} because of {cause}")
}

#[cfg(test)]
mod tests {
    use time::{Duration, OffsetDateTime};

    use super::*;
    use crate::test_support::{TestChain, message, offer};

    #[tokio::test(start_paused = true)]
    async fn providers_that_both_bounce_an_address_take_turns() {
        let test = TestChain::with_names(["a", "b"]);
        // Only a provider that has worked stands in for another.
        test.send(offer(1)).await;
        test.send(offer(1).only_at("b")).await;

        let start = OffsetDateTime::now_utc() - Duration::MINUTE;
        for (seconds, expected) in (0..).zip(["a", "b", "a", "b"]) {
            let message = message(1);
            assert_eq!(test.chain.first_for_new(&message), Some(ProviderName::new(expected)), "email {seconds}");
            let round = test.send(offer(1)).await;
            assert_eq!(round.attempts[0].provider, Some(ProviderName::new(expected)), "email {seconds}");
            let at = start + Duration::seconds(seconds);
            let bounced = UndeliveredEmail { message_id: message.id.as_uuid(), at, cause: Some(EventCause::Ip) };
            test.providers.undelivered.insert(expected, "reader0@example.net", bounced);
        }
    }
}
