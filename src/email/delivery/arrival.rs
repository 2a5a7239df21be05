//! Decides between a delivery and a bounce that were both reported for one attempt.
//!
//! **A bounce does not undo another provider's delivery.** At one provider, a permanent bounce wins whatever the times,
//! since a delivery and a bounce can be stamped by different clocks. A temporary bounce wins only if it is later and has
//! a server's reply. Without a reply it may be an out-of-office note, or be about one member of an alias. A
//! delivery beats it only if it is certainly later: some bounces are stamped in whole seconds.

use std::collections::BTreeSet;

use super::{DeliveryEventKind, ProviderName, RecordedEvent};

/// What the reports about an attempt show, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Arrival {
    Bounced,
    /// A delivery and a bounce contradict each other, and neither wins.
    Disputed,
    Delivered,
}

/// Weighs the events; `None` if none is a delivery or a bounce. Their order does not matter.
pub(super) fn arrival(events: &[&RecordedEvent]) -> Option<Arrival> {
    let providers = BTreeSet::from_iter(events.iter().map(|recorded| &recorded.event.provider));
    providers.into_iter().filter_map(|provider| arrival_at(provider, events)).max()
}

fn arrival_at(provider: &ProviderName, events: &[&RecordedEvent]) -> Option<Arrival> {
    use DeliveryEventKind::{Bounced, Complained, Delivered, Unsubscribed};
    let of_kind = |kind| {
        events.iter().filter(move |recorded| recorded.event.kind == kind && recorded.event.provider == *provider)
    };
    // Only somebody who has got the email can complain or unsubscribe.
    if of_kind(Complained).chain(of_kind(Unsubscribed)).next().is_some() {
        return Some(Arrival::Delivered);
    }
    let Some(delivered_at) = of_kind(Delivered).map(|recorded| recorded.event.at).max() else {
        return of_kind(Bounced).next().map(|_| Arrival::Bounced);
    };
    let against_delivery = of_kind(Bounced).map(|bounce| {
        if bounce.is_permanent_bounce() || (bounce.event.at > delivered_at && has_reply(bounce)) {
            Arrival::Bounced
        } else if bounce.event.latest_possible_time() < delivered_at {
            Arrival::Delivered
        } else {
            Arrival::Disputed
        }
    });
    Some(against_delivery.min().unwrap_or(Arrival::Delivered))
}

/// Whether a server has refused this recipient. The code is an SMTP status if there was a reply, and outlasts an erasure.
fn has_reply(bounce: &RecordedEvent) -> bool {
    bounce.event.code.starts_with(['4', '5']) && !bounce.is_about_other_address
}

#[cfg(test)]
mod tests {
    use time::{Duration, OffsetDateTime};

    use super::{Arrival::*, *};
    use crate::{
        delivery::{Bounce, BounceReason, DeliveryEvent, History, Reach, reach::tests::steps},
        message::RecipientIndex,
    };

    /// Each event is a provider, a kind, and the second in which it happened. A bounce is "permanent", "temporary" with a
    /// reply, "silent" without one, or "other" if it says that another address does not exist.
    #[rustfmt::skip]
    const EXAMPLES: &[(&[&str], Option<Arrival>)] = &[
        (&["a delayed 1"],                                          None),
        (&["a delivered 1", "a delayed 2"],                         Some(Delivered)),
        // A bounce without any delivery counts, whatever its kind.
        (&["a silent 1"],                                           Some(Bounced)),
        (&["a other 1", "b temporary 2"],                           Some(Bounced)),
        // A bounce does not undo another provider's delivery.
        (&["a delivered 1", "b permanent 2"],                       Some(Delivered)),
        (&["a permanent 1", "b delivered 2"],                       Some(Delivered)),
        (&["a delivered 3", "a permanent 1", "b delivered 2"],      Some(Delivered)),
        (&["a delivered 1", "a silent 2", "b permanent 3"],         Some(Disputed)),
        // At one provider, a permanent bounce wins.
        (&["a delivered 1", "a permanent 2"],                       Some(Bounced)),
        (&["a permanent 1", "a delivered 2"],                       Some(Bounced)),
        (&["a permanent 1", "a delivered 2", "a silent 3"],         Some(Bounced)),
        // A temporary one wins only if it is later and has a reply. A later delivery beats it.
        (&["a delivered 1", "a temporary 2"],                       Some(Bounced)),
        (&["a temporary 1", "a delivered 2"],                       Some(Delivered)),
        (&["a delivered 1", "a temporary 2", "a delivered 3"],      Some(Delivered)),
        (&["a delivered 1", "a temporary 1"],                       Some(Disputed)),
        (&["a delivered 1", "a silent 2"],                          Some(Disputed)),
        // Amazon SES stamps a delivery in milliseconds, and a bounce in whole seconds.
        (&["a delivered 36.412", "a temporary 36"],                 Some(Disputed)),
        (&["a delivered 37.001", "a temporary 36"],                 Some(Delivered)),
        (&["a delivered 36.412", "a temporary 36.369"],             Some(Delivered)),
        (&["a delivered 36.412", "a temporary 36.9"],               Some(Bounced)),
        // One about another address counts as a temporary one without a reply.
        (&["a delivered 1", "a other 2"],                           Some(Disputed)),
        (&["a other 1", "a delivered 2"],                           Some(Delivered)),
        // A complaint shows that the email has arrived.
        (&["a complained 1", "a permanent 2"],                      Some(Delivered)),
    ];

    fn event(words: &&str) -> RecordedEvent {
        let [provider, word, second] = Vec::from_iter(words.split(' '))[..] else { panic!("{words}") };
        let kind = DeliveryEventKind::parse(&word.to_uppercase()).unwrap_or(DeliveryEventKind::Bounced);
        let bounce = Bounce { permanent: ["permanent", "other"].contains(&word), reason: BounceReason::Other };
        let at = OffsetDateTime::UNIX_EPOCH + Duration::seconds_f64(second.parse().expect("a number"));
        let event = DeliveryEvent {
            kind,
            bounce: (kind == DeliveryEventKind::Bounced).then_some(bounce),
            cause: None,
            at,
            recipient: None,
            provider: ProviderName::new(provider),
            code: if word == "silent" { "Undetermined" } else { "552 5.2.2" }.to_owned(),
            detail: String::new(),
        };
        let is_about_other_address = word == "other";
        RecordedEvent { event, recipient_index: Some(RecipientIndex(0)), received_at: at, is_about_other_address }
    }

    #[test]
    fn each_example_has_its_arrival_in_any_order() {
        for (words, expected) in EXAMPLES {
            let mut events = Vec::from_iter(words.iter().map(event));
            // With up to three events, the rotations and their reversals are all orders.
            for step in 0..2 * events.len() {
                events.rotate_left(1);
                if step == events.len() {
                    events.reverse();
                }
                assert_eq!(arrival(&Vec::from_iter(&events)), *expected, "{words:?}");
            }
        }
    }

    /// The fate follows the latest report. It may show a bounce that the result overrules, but never the reverse.
    #[test]
    fn the_latest_report_is_a_bounce_unless_a_delivery_stands() {
        let (entries, _) = steps("a:accepted");
        for (words, _) in EXAMPLES.iter().filter(|(_, arrival)| matches!(arrival, Some(Bounced | Disputed))) {
            let reports = Vec::from_iter(words.iter().map(event));
            let reports =
                Vec::from_iter(reports.into_iter().map(|it| RecordedEvent { received_at: entries[0].at, ..it }));
            let history = History { entries: &entries, reports: &reports, recipient_count: 2 };
            let latest = history.latest_report(RecipientIndex(0)).map(|event| event.kind);
            assert_eq!(latest, Some(DeliveryEventKind::Bounced), "{words:?}");
            assert_eq!(history.reach(RecipientIndex(1)), Reach::No);
        }
    }
}
