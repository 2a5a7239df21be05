//! Formats the totals, the limits, the forecasts and the coverage of `postrider providers`.

use postrider_proto::v1::{
    BackupCoverage, BackupForecast, BackupGap, Provider, ProviderChain, ProviderCounts, ProviderLimit, ProviderTotals,
};
use serde_json::{Value, json};

use super::{
    output::{cell, table},
    values::{enum_name, or_null, time_to_second},
};

/// The length of a limit's bar, in characters.
const BAR_WIDTH: usize = 10;

/// Returns `None` if the server has sent no totals.
pub(super) fn totals_table(providers: &[Provider]) -> Option<String> {
    let mut rows = Vec::new();
    for provider in providers {
        let Some(totals) = provider.totals else { continue };
        rows.push(totals_row(provider, "today", totals.today.unwrap_or_default()));
        rows.push(totals_row(provider, "7 days", totals.week.unwrap_or_default()));
        rows.push(totals_row(provider, "this month", totals.month.unwrap_or_default()));
    }
    let headers = ["PROVIDER", "PERIOD (UTC)", "SENT", "TAKEN OVER", "FAILED ATTEMPTS", "DELIVERED", "BOUNCED"];
    (!rows.is_empty()).then(|| table(headers, rows))
}

/// Returns `None` if no provider has a limit.
pub(super) fn limits_table(providers: &[Provider]) -> Option<String> {
    let mut rows = Vec::new();
    for provider in providers {
        rows.extend(provider.limits.iter().map(|limit| limit_row(provider, limit)));
    }
    (!rows.is_empty()).then(|| table(["PROVIDER", "USED", "LIMIT", "PER", "USE", "RESETS"], rows))
}

pub(super) fn totals_json(totals: ProviderTotals) -> Value {
    json!({
        "today": totals.today.map(counts_json),
        "week": totals.week.map(counts_json),
        "month": totals.month.map(counts_json),
    })
}

pub(super) fn limits_json(provider: &Provider) -> Value {
    provider.limits.iter().map(limit_json).collect()
}

pub(super) fn forecast_json(forecast: &BackupForecast) -> Value {
    json!({
        "recipients_per_day": forecast.recipients_per_day,
        "lasts_seconds": forecast.lasts.map(|lasts| lasts.seconds),
        "summary": forecast.summary,
    })
}

/// Says how many of a chain's emails had a backup, with a line for each reason why others had none.
pub(super) fn coverage_text(chain: &ProviderChain) -> Option<String> {
    let coverage = chain.coverage.as_ref()?;
    let mut lines = vec![format!("{}: {}", chain.name, coverage.summary)];
    lines.extend(coverage.gaps.iter().map(|gap| format!("{} Example: {}", gap.summary, gap.example_message_id)));
    Some(lines.join("\n"))
}

pub(super) fn coverage_json(coverage: &BackupCoverage) -> Value {
    json!({
        "emails": coverage.emails,
        "with_backup": coverage.with_backup,
        "repaired": coverage.repaired,
        "gaps": coverage.gaps.iter().map(gap_json).collect::<Value>(),
        "needs_attention": coverage.needs_attention,
    })
}

fn gap_json(gap: &BackupGap) -> Value {
    json!({
        "provider": gap.provider,
        "emails": gap.emails,
        "example_message_id": gap.example_message_id,
        "summary": gap.summary,
    })
}

fn totals_row(provider: &Provider, period: &str, counts: ProviderCounts) -> [String; 7] {
    [
        provider.name.clone(),
        period.to_owned(),
        counts.sent.to_string(),
        counts.taken_over.to_string(),
        counts.failed_attempts.to_string(),
        event_count(counts.delivered),
        event_count(counts.bounced),
    ]
}

/// A zero would claim too much, since the provider may not report such events.
fn event_count(count: u64) -> String {
    if count == 0 { cell("") } else { count.to_string() }
}

fn limit_row(provider: &Provider, limit: &ProviderLimit) -> [String; 6] {
    let filled = (limit.used as f64 * BAR_WIDTH as f64 / limit.limit as f64) as usize;
    [
        provider.name.clone(),
        limit.used.to_string(),
        limit.limit.to_string(),
        period_name(limit),
        format!("[{:.<BAR_WIDTH$}]", "#".repeat(filled.min(BAR_WIDTH))),
        cell(&time_to_second(limit.resets_at)),
    ]
}

fn period_name(limit: &ProviderLimit) -> String {
    enum_name(limit.period().as_str_name(), "LIMIT_PERIOD_").to_ascii_lowercase()
}

fn counts_json(counts: ProviderCounts) -> Value {
    json!({
        "sent": counts.sent,
        "taken_over": counts.taken_over,
        "failed_attempts": counts.failed_attempts,
        "delivered": counts.delivered,
        "bounced": counts.bounced,
    })
}

fn limit_json(limit: &ProviderLimit) -> Value {
    json!({
        "period": period_name(limit),
        "limit": limit.limit,
        "used": limit.used,
        "resets_at": or_null(time_to_second(limit.resets_at)),
    })
}

#[cfg(test)]
mod tests {
    use postrider_proto::v1::LimitPeriod;

    use super::*;

    #[test]
    fn each_limit_has_a_bar_even_if_it_is_exceeded() {
        let resets_at = Some(prost_types::Timestamp { seconds: 1_796_083_200, nanos: 0 });
        let limits = vec![
            ProviderLimit { period: LimitPeriod::Hour.into(), limit: 10, used: 25, resets_at },
            ProviderLimit { period: LimitPeriod::Month.into(), limit: 100, used: 99, resets_at },
        ];
        let providers = [
            Provider { name: "primary".into(), ..Provider::default() },
            Provider { name: "backup".into(), limits, ..Provider::default() },
        ];
        let expected = "\
PROVIDER  USED  LIMIT  PER    USE           RESETS
backup    25    10     hour   [##########]  2026-12-01T00:00:00Z
backup    99    100    month  [#########.]  2026-12-01T00:00:00Z
";
        assert_eq!(limits_table(&providers).unwrap(), expected);
    }
}
