//! Turns the failed emails that have met a rule into a demotion, and decides which emails it covers.

use std::collections::BTreeSet;

use postrider_email::delivery::EventCause;
use time::OffsetDateTime;

use super::{
    Demotion, DemotionReason, DemotionScope, EmailFacts,
    context::Context,
    witnesses::{self, Witnesses},
};

/// If this many sender domains fail together, the fault is not one of each domain.
const MANY_SENDERS: usize = 4;

/// The failed emails that have met a rule.
pub(super) struct Finding<'a> {
    /// The recipient domain that the rule was about, if any.
    pub(super) scope: DemotionScope,
    pub(super) reason: DemotionReason,
    pub(super) since: OffsetDateTime,
    pub(super) failed: Vec<&'a EmailFacts>,
    /// How many of them were deferred.
    pub(super) deferrals: usize,
    /// How many emails the rule has examined.
    pub(super) examined: usize,
}

impl Finding<'_> {
    /// Builds the demotion. `None` if a few sender domains have failed, each of which is judged by itself.
    pub(super) fn into_demotion(mut self, context: &Context<'_>) -> Option<Demotion> {
        let senders: BTreeSet<&str> = self.failed.iter().map(|email| email.sender_domain.as_str()).collect();
        if !self.is_about_all_senders(&senders, context) {
            let only = senders.first().filter(|_| senders.len() == 1)?;
            self.scope.sender_domain = Some((*only).to_owned());
        }
        let spares_some = self.spares_some(context);
        let input = context.input;
        Some(Demotion {
            since: self.since,
            affected: u32::try_from(self.failed.len()).unwrap_or(u32::MAX),
            examined: u32::try_from(self.examined).unwrap_or(u32::MAX),
            is_deferral: self.deferrals * 2 > self.failed.len(),
            witnesses: witnesses::keep_newest(self.failed),
            // `review.rs` fills the list.
            spared: spares_some.then(Default::default),
            ..Demotion::new(self.scope, self.reason, input.now, input.settings.trial_interval)
        })
    }

    /// Signatures, webhooks and some suspensions are set for each sender domain, while IP addresses are shared.
    fn is_about_all_senders(&self, senders: &BTreeSet<&str>, context: &Context<'_>) -> bool {
        let history = context.history;
        if self.reason == DemotionReason::Cause(EventCause::Ip) || !history.has_several_senders(context.input.now) {
            return true;
        }
        let are_many =
            senders.len() >= MANY_SENDERS && self.reason != DemotionReason::Cause(EventCause::Authentication);
        senders.len() > 1 && (are_many || senders.iter().any(|one| history.is_main_sender(one)))
    }

    /// Whether the domains to which the provider still delivers should stay with it.
    fn spares_some(&self, context: &Context<'_>) -> bool {
        if self.scope.recipient_domain.is_some() {
            return false;
        }
        let witnesses = Witnesses::count(self.failed.iter().copied(), context);
        // If many of the late emails are at mailbox providers, the provider loses emails at random, at every domain.
        let is_random =
            self.reason == DemotionReason::Silent && witnesses.mailbox_provider_addresses * 3 >= self.failed.len();
        let is_at_some_receivers =
            self.failed.len() < self.examined && !is_random && self.scope.sender_domain.is_none();
        is_at_some_receivers || !witnesses.may_move_all(self.reason)
    }
}
