//! The rules for accepting emails, built from the settings. A reload replaces all of them atomically.

use std::{collections::BTreeMap, time::Duration};

use postrider_chain::Chains;
use postrider_config::{ClientScope, Settings};
use postrider_email::{message::ClientId, policy::Policies};

use super::{quotas::Quotas, routes::Routes};

/// The time allowed for a problem to reach the process that sends alerts, and for that process to notice it.
const NOTICE_DELAY: Duration = Duration::from_secs(10);

/// The policies, routes and quotas of the settings.
pub struct IntakeRules {
    /// The validation policy of each client.
    pub policies: Policies,
    pub(super) routes: Routes,
    pub(super) quotas: Quotas,
    /// How long the problems "emails refused" and "mail loop" stay open after the last such email. It exceeds
    /// `alerts.after`, the time that a warning must last before operators are told, so that a short burst still raises
    /// an alert.
    pub(super) problem_lifetime: Duration,
    /// The clients of the settings, each with whether it has the scope `ignore_suppression`.
    clients: BTreeMap<String, bool>,
}

impl IntakeRules {
    /// Builds the rules. `chains` are this process's chains, which are used to refuse an email that no provider of its
    /// chain can send.
    pub fn new(settings: &Settings, chains: Chains) -> Self {
        let mut clients = BTreeMap::new();
        for (name, client) in &settings.clients {
            clients.insert(name.clone(), client.scopes.contains(&ClientScope::IgnoreSuppression));
        }

        Self {
            policies: Policies::new(settings),
            routes: Routes::new(&settings.routes, chains),
            quotas: Quotas::new(&settings.clients),
            problem_lifetime: settings.alerts.after * 3 / 2 + NOTICE_DELAY,
            clients,
        }
    }

    /// Builds the rules for reloaded settings. Clients keep what this process has reserved of their quotas.
    pub fn reloaded(&self, settings: &Settings, chains: Chains) -> Self {
        let rules = Self::new(settings, chains);
        Self { quotas: rules.quotas.with_reservations_of(&self.quotas), ..rules }
    }

    /// Whether the settings have this client, or have no clients at all.
    pub(super) fn has_client(&self, client: &ClientId) -> bool {
        self.clients.is_empty() || self.clients.contains_key(client.as_str())
    }

    /// Whether the client has the scope `ignore_suppression`. A client that the settings do not list has it.
    pub(super) fn may_ignore_suppression(&self, client: &ClientId) -> bool {
        self.clients.get(client.as_str()).copied().unwrap_or(true)
    }
}
