//! Renders the table "Totals and limits" of the Providers page.

use maud::{Html, html};
use postrider_operations::{operator::ProviderUsage, providers::ProviderSummary};
use postrider_shared_health::LimitUsage;
use postrider_store::SendingCounts;

use crate::format::{self, Severity};

/// `usage` has an entry for each provider, in the same order.
pub(super) fn section(providers: &[ProviderSummary], usage: &[ProviderUsage]) -> Html {
    html! {
        details.card {
            summary { "Totals and limits" }
            table.rows.totals {
                thead { tr {
                    th { "Provider" } th { "Period (UTC)" } th.number { "Recipients sent" } th.number { "Taken over" }
                    th.number { "Failed attempts" } th.number { "Delivered" } th.number { "Bounced" }
                    th.limits { "Limits" }
                } }
                tbody { @for (provider, usage) in providers.iter().zip(usage) { (rows(provider, usage)) } }
            }
            small { "Taken over: sent in place of a provider that was skipped or had failed. A dash: none was reported." }
        }
    }
}

fn rows(provider: &ProviderSummary, usage: &ProviderUsage) -> Html {
    html! {
        tr {
            td rowspan="3" data-label="Provider" { strong { (provider.name) } }
            (period_cells("Today", usage.totals.today))
            td.limits rowspan="3" data-label="Limits" {
                @if provider.limits.is_empty() { span.muted { "None set" } }
                @for limit in &provider.limits { (limit_bar(limit)) }
            }
        }
        tr.further { (period_cells("7 days", usage.totals.week)) }
        tr.further { (period_cells("This month", usage.totals.month)) }
    }
}

fn period_cells(period: &str, counts: SendingCounts) -> Html {
    html! {
        td data-label="Period" { (period) }
        td.number data-label="Sent" { (format::number(counts.sent)) }
        td.number data-label="Taken over" { (format::number(counts.taken_over)) }
        td.number data-label="Failed" { (format::number(counts.failed_attempts)) }
        td.number data-label="Delivered" { (event_count(counts.delivered)) }
        td.number data-label="Bounced" { (event_count(counts.bounced)) }
    }
}

/// A zero would claim too much, since the provider may not report such events.
fn event_count(count: u64) -> String {
    if count == 0 { "–".to_owned() } else { format::number(count) }
}

fn limit_bar(usage: &LimitUsage) -> Html {
    let severity = Severity::for_limit(usage);
    let effect = match severity {
        Severity::Bad => ": it gets no more emails",
        Severity::Warning => ": it gets no more BULK emails",
        Severity::Neutral | Severity::Good => "",
    };
    html! {
        label.(severity.class()) {
            (format::number(usage.recipients)) " of " (format::number(usage.limit)) " per " (usage.period.as_str())
            " used" (effect)
            progress value=(usage.recipients.min(usage.limit)) max=(usage.limit) {}
            small { "Resets " (format::time(usage.resets_at)) }
        }
    }
}
