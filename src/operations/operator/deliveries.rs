//! The deliveries, bounces and complaints of the last 7 days, with their rates.

use std::collections::{BTreeMap, BTreeSet};

use postrider_config as config;
use postrider_email::delivery::DeliveryEventKind;
use postrider_primitives::boxed;
use postrider_store::{DeliveryCounts, DeliveryStatistics};

use super::{Error, Operator};

/// The names of the providers whose silence about an email means something.
pub(crate) struct ReportingProviders {
    pub deliveries: BTreeSet<String>,
    /// Those that report bounces and complaints.
    pub bounces: BTreeSet<String>,
}

/// The delivery events that providers have reported in the last 7 days.
pub struct Deliveries {
    pub statistics: DeliveryStatistics,
    /// Deliveries, bounces and complaints.
    pub figures: [DeliveryFigure; 3],
    /// `false` if no event was counted and no configured provider has an `events` section in its settings. It is `true`
    /// in a process that has no providers in its settings.
    pub events_are_set_up: bool,
}

/// The number of events of one kind, and the number of recipients that it is compared with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeliveryFigure {
    pub kind: DeliveryEventKind,
    pub count: u64,
    /// The denominator of the rate: the recipients at providers that report such events. Including other providers
    /// would only lower the rate.
    pub recipients: u64,
}

impl Deliveries {
    /// Whether any event was counted.
    pub fn has_events(&self) -> bool {
        self.figures.iter().any(|figure| figure.count > 0)
    }
}

impl DeliveryFigure {
    /// The rate, from 0 to 1; `None` if no provider that reports such events has sent anything.
    pub fn rate(self) -> Option<f64> {
        (self.recipients > 0).then(|| self.count as f64 / self.recipients as f64)
    }
}

impl Operator {
    /// Reads the delivery statistics of the last 7 days. The cost does not depend on the number of events.
    #[boxed]
    pub async fn deliveries(&self) -> Result<Deliveries, Error> {
        let statistics = self.store.statistics.deliveries().await?;
        let settings = self.settings();
        let figures = figures(&statistics.providers, |name| settings.providers.get(name));
        let is_in_settings =
            settings.providers.is_empty() || settings.providers.values().any(|provider| provider.events.is_some());
        let events_are_set_up = is_in_settings || figures.iter().any(|figure| figure.count > 0);
        Ok(Deliveries { statistics, figures, events_are_set_up })
    }

    /// The providers that report events: by their settings, or because they have done so in the last 7 days.
    pub(crate) async fn reporting_providers(&self) -> Result<ReportingProviders, Error> {
        let settings = self.settings();
        let counted = self.store.statistics.deliveries().await?.providers;
        let mut reporting = ReportingProviders { deliveries: BTreeSet::new(), bounces: BTreeSet::new() };
        for name in settings.providers.keys().chain(counted.keys()) {
            let (deliveries, bounces) = reports(settings.providers.get(name), counted.get(name));
            reporting.deliveries.extend(deliveries.then(|| name.clone()));
            reporting.bounces.extend(bounces.then(|| name.clone()));
        }
        Ok(reporting)
    }
}

/// Whether a provider reports deliveries, and whether it reports bounces and complaints. It does if its settings say so.
/// It also does if it has reported such an event, because this process may not have the settings of every provider.
fn reports(settings: Option<&config::Provider>, counts: Option<&DeliveryCounts>) -> (bool, bool) {
    let has_deliveries = counts.is_some_and(|counts| counts.delivered > 0);
    let has_events = counts.is_some_and(|counts| counts.delivered + counts.bounced + counts.complained > 0);
    (
        has_deliveries || settings.is_some_and(config::Provider::reports_deliveries),
        has_events || settings.is_some_and(|provider| provider.events.is_some()),
    )
}

/// Sums the events of all providers.
fn figures<'a>(
    providers: &BTreeMap<String, DeliveryCounts>,
    settings_of: impl Fn(&str) -> Option<&'a config::Provider>,
) -> [DeliveryFigure; 3] {
    let mut figures = [DeliveryEventKind::Delivered, DeliveryEventKind::Bounced, DeliveryEventKind::Complained]
        .map(|kind| DeliveryFigure { kind, count: 0, recipients: 0 });
    for (name, of_provider) in providers {
        let &DeliveryCounts { sent, delivered, bounced, complained } = of_provider;
        let (reports_deliveries, reports_any) = reports(settings_of(name), Some(of_provider));
        // Events also arrive for emails that were sent before the period, or by an older version of Postrider that did
        // not count sent emails. So `sent` can be too low, and is raised to keep the rates at or below 100%.
        let recipients = sent.max(delivered + bounced).max(complained);
        let counts = [(delivered, reports_deliveries), (bounced, reports_any), (complained, reports_any)];
        for (figure, (count, is_reported)) in figures.iter_mut().zip(counts) {
            figure.count += count;
            figure.recipients += if is_reported { recipients } else { 0 };
        }
    }
    figures
}
