//! Counts the recipients of providers that have plan limits. Unlike a client's quota, nothing is reserved ahead: each
//! attempt runs a statement, so the count is exact, and a process that dies loses only its attempts in progress.
//!
//! The SQL function `plan_usage` defines the periods (see `docs/schema.sql`).

use postrider_config::{LimitPeriod, PlanLimits};
use postrider_email::delivery::ProviderName;
use postrider_shared_health::{LimitCharge, LimitCount, LimitUsage};
use serde_json::Value;
use time::OffsetDateTime;

use crate::{Outbox, StoreError};

impl Outbox {
    /// Counts recipients in all periods, or in none if one has no room. Runs one SQL statement.
    pub async fn charge_limits(&self, provider: &ProviderName, charge: LimitCharge) -> Result<LimitCount, StoreError> {
        // A retry after a lost reply counts the recipients twice. That errs on the side of sending too few.
        let statement = || {
            sqlx::query!(
                r#"
                select case when is_granted then now() end as granted_at, usage
                from count_recipients($1, $2, now(), $3, $4)
                "#,
                provider.as_str(),
                charge.recipients.cast_signed(),
                write_limits(charge.limits),
                write_limits(charge.max)
            )
            .fetch_one(&self.database.general_pool)
        };
        let row = self.database.general_pool.with_retries("daily_count", statement).await?;
        Ok(LimitCount { granted_at: row.granted_at, usage: read_usage(&row.usage.unwrap_or_default()) })
    }

    /// Takes recipients that were not sent out of the periods in which they were counted, and returns the usage. The
    /// statement is not retried after a lost reply: if they were taken out twice, a limit could be exceeded.
    pub async fn refund_limits(
        &self,
        provider: &ProviderName,
        unsent: LimitCharge,
        granted_at: OffsetDateTime,
    ) -> Result<Vec<LimitUsage>, StoreError> {
        let statement = sqlx::query_scalar!(
            "select usage from count_recipients($1, $2, $3, $4, '{}')",
            provider.as_str(),
            -unsent.recipients.cast_signed(),
            granted_at,
            write_limits(unsent.limits)
        );
        Ok(read_usage(&statement.fetch_one(&self.database.general_pool).await?.unwrap_or_default()))
    }
}

/// The limits as the SQL function `plan_usage` takes them.
pub(crate) fn write_limits(limits: PlanLimits) -> Value {
    let billing_day = limits.billing_day.map(|day| ("billing_day", u64::from(day)));
    limits.iter().map(|(period, limit)| (period.as_str(), limit)).chain(billing_day).collect()
}

/// Reads what the SQL function `plan_usage` returns for the periods with a limit, the shortest first.
pub(crate) fn read_usage(json: &Value) -> Vec<LimitUsage> {
    LimitPeriod::ALL.into_iter().filter_map(|period| read_period(period, &json[period.as_str()])).collect()
}

fn read_period(period: LimitPeriod, json: &Value) -> Option<LimitUsage> {
    Some(LimitUsage {
        period,
        limit: json["limit"].as_u64()?,
        recipients: json["recipients"].as_u64()?,
        resets_at: OffsetDateTime::from_unix_timestamp(json["resets_at"].as_i64()?).ok()?,
    })
}
