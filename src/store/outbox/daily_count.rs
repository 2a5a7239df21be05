//! Counts the recipients of providers that have a daily limit. Unlike a client's quota, nothing is reserved ahead: each
//! attempt runs a statement, so the count is exact, and a process that dies loses only its attempts in progress.

use postrider_email::delivery::ProviderName;
use postrider_shared_health::DailyCount;
use time::Date;

use crate::{Outbox, StoreError};

impl Outbox {
    /// Adds recipients to the provider's count of today, unless it would then exceed `max`. Runs one SQL statement.
    pub async fn add_to_daily_count(
        &self,
        provider: &ProviderName,
        recipients: u64,
        max: u64,
    ) -> Result<DailyCount, StoreError> {
        let [recipients, max] = [recipients, max].map(|count| i64::try_from(count).unwrap_or(i64::MAX));
        // A retry after a lost reply counts the recipients twice. That errs on the side of sending too few.
        let statement = || {
            sqlx::query!(
                r#"
                with today as (
                    select (now() at time zone 'utc')::date as day
                ),
                added as (
                    insert into provider_daily_count as known (provider, day, recipients)
                    select $1::text, today.day, $2::bigint
                    from today
                    where $2 <= $3::bigint
                    on conflict (provider, day) do update
                    set recipients = known.recipients + $2
                    where known.recipients + $2 <= $3
                    returning recipients
                )
                select
                    added.recipients is not null as "is_granted!",
                    today.day as "day!",
                    -- `before` lacks what others have added during this statement. A refusal shows the least that
                    -- the count can be.
                    coalesce(added.recipients, greatest(before.recipients, $3 - $2 + 1, 0)) as "recipients!"
                from today
                left join added on true
                left join provider_daily_count as before
                    on before.provider = $1
                    and before.day = today.day
                "#,
                provider.as_str(),
                recipients,
                max
            )
            .fetch_one(&self.database.general_pool)
        };
        let row = self.database.general_pool.with_retries("daily_count", statement).await?;
        Ok(DailyCount { is_granted: row.is_granted, day: row.day, recipients: row.recipients.unsigned_abs() })
    }

    /// Takes recipients that were not sent out of the count of that day, and returns the count. The statement is not
    /// retried after a lost reply: if they were taken out twice, the limit could be exceeded.
    pub async fn subtract_from_daily_count(
        &self,
        provider: &ProviderName,
        day: Date,
        recipients: u64,
    ) -> Result<u64, StoreError> {
        let statement = sqlx::query_scalar!(
            r#"
            update provider_daily_count
            set recipients = greatest(recipients - $3, 0)
            where provider = $1
                and day = $2
            returning recipients
            "#,
            provider.as_str(),
            day,
            i64::try_from(recipients).unwrap_or(i64::MAX)
        );
        Ok(statement.fetch_optional(&self.database.general_pool).await?.map_or(0, i64::unsigned_abs))
    }
}
