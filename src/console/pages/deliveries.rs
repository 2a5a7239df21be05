//! Renders the overview's section "Last 7 days": deliveries, bounces, complaints, and what failover has saved.

use maud::{Html, html};
use postrider_email::delivery::DeliveryEventKind;
use postrider_monitoring::wording;
use postrider_operations::operator::{Deliveries, DeliveryFigure};

use crate::{
    format::{self, Severity},
    parameters::link,
};

pub(crate) fn section(deliveries: &Deliveries, saved_by_failover: u64) -> Html {
    let statistics = &deliveries.statistics;
    html! {
        div.heading {
            h2 { "Last 7 days" }
            @if deliveries.events_are_set_up && statistics.counted_since > statistics.start {
                p.muted { "Events are counted since " (format::time(statistics.counted_since)) "." }
            }
        }
        @if !deliveries.events_are_set_up {
            p.notice.neutral { "Deliveries, bounces and complaints are unknown: no provider is set up to report them." }
        } @else if !deliveries.has_events() {
            p.notice.neutral {
                "No delivery, bounce or complaint was counted. " a href="providers" { "See each provider’s last event" } "."
            }
        }
        @if deliveries.has_events() { div.tiles.figures { @for figure in deliveries.figures { (event_tile(figure)) } } }
        @if let Some(saved) = wording::saved_by_failover(saved_by_failover) {
            p { (saved) " " a href="providers#activity" { "See which provider took over" } "." }
        }
    }
}

fn event_tile(figure: DeliveryFigure) -> Html {
    let severity = match figure.kind {
        DeliveryEventKind::Delivered if figure.count > 0 => Severity::Good,
        _ => Severity::Neutral,
    };
    let label = format::label(figure.kind.as_str());
    html! {
        a.card.(severity.class()) href=(link("messages", &[("delivery", figure.kind.as_str())])) {
            @if let Some(rate) = figure.rate() {
                strong { (format::number(figure.count)) } " " (label) " "
                small { (percent(rate)) " of " (format::count(figure.recipients, "recipient")) }
            } @else {
                strong { "Unknown" } " " (label) " " small { "The providers in use do not report it" }
            }
        }
    }
}

/// Formats a rate as a percentage. Below 1% it has two decimals, because a complaint rate of just 0.1% already makes
/// providers take action against a sender.
fn percent(rate: f64) -> String {
    match rate * 100.0 {
        0.0 => "0%".to_owned(),
        ..0.01 => "Under 0.01%".to_owned(),
        percent @ ..1.0 => format!("{percent:.2}%"),
        percent => format!("{percent:.1}%"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_rate_is_not_rounded_to_zero() {
        let rates = [0.0, 0.000_01, 0.001_2, 0.042_8, 1.0].map(percent);
        assert_eq!(rates, ["0%", "Under 0.01%", "0.12%", "4.3%", "100.0%"]);
    }
}
