//! What the overview says is where the next email goes.

use std::time::Duration;

use postrider_config::Settings;
use postrider_email::message::Priority;
use postrider_operations::{
    providers::ProviderSummary,
    routes::{ChainRoute, Way},
};
use postrider_shared_health::DemotionScope;
use time::OffsetDateTime;

use super::{
    history::{Email, SECOND},
    promises::{Finding, require},
    provider::Call,
};

/// What the overview says about the next email of one priority. Providers are named by their index.
#[derive(Debug)]
pub struct Overview {
    /// One of these gets the email first. If there is none, the email waits.
    first: Vec<usize>,
    /// These are shown as unavailable or demoted, so an email reaches them only as a probe or a trial.
    tested: Vec<usize>,
}

impl Overview {
    pub fn read(settings: &Settings, providers: &[ProviderSummary], priority: Priority, now: OffsetDateTime) -> Self {
        let route = ChainRoute::all(settings, providers).remove(0);
        let Way { tried_first, senders, .. } = route.way(priority, &DemotionScope::default());
        let mut first = [tried_first, senders].concat();
        if route.members.iter().all(|member| member.position.unwrap().weight.is_none()) {
            first.truncate(1);
        }
        let indexes = |is_wanted: &dyn Fn(&ProviderSummary) -> bool| {
            (0..providers.len()).filter(|index| is_wanted(&providers[*index])).collect()
        };
        Self {
            first: indexes(&|provider| first.contains(&provider.name)),
            tested: indexes(&|provider| {
                let is_probed = provider.availability.unavailable.as_ref().is_some_and(|why| !why.has_known_end);
                is_probed
                    || provider.evidence.gateway_probe_due_at(now).is_some_and(|at| at <= now + SECOND)
                    || !provider.demotions.is_empty()
            }),
        }
    }

    /// `calls` are those of an email that arrived while no other was being sent.
    pub fn check(&self, email: &Email, calls: &[Call]) -> Finding {
        // The overview imagines an email whose sender every provider takes, and whose urgency is its priority.
        if email.flaw.is_some() || email.feature.is_some() || email.valid_for.is_some() {
            return None;
        }
        let call = calls.first().filter(|call| call.start < email.at + Duration::from_millis(100))?;
        let is_named = self.first.contains(&call.provider);
        if !is_named && self.tested.contains(&call.provider) {
            return None;
        }
        require(is_named, || format!("{self:?}, but {call:?}"))
    }
}
