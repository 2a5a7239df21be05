-- For each provider, counts the recipients who have complained in the last day, and those that the provider accepted
-- on its busiest day of the last week.
--
--  $1  the minimum number of recipients who have complained
--
-- Complaints are read from the suppression list, because delivery events have no index by time.
with complaints as (
    select
        provider,
        count(distinct address) as recipients,
        min(created_at) as since,
        mode() within group (
            order by (select max(client) from delivery_event where message_id = suppression.message_id)
        ) as client
    from suppression
    where reason = 'COMPLAINT'
        and provider is not null
        and created_at > now() - interval '1 day'
    group by provider
),
days as (
    select provider, sum(sent)::bigint as sent
    from statistics_delivery
    cross join lateral (select (floor(extract(epoch from now()) / 60)::bigint - minute) / (24 * 60) as days_ago) as age
    where days_ago < 7
    group by provider, days_ago
)
select
    provider as "provider!",
    recipients as "recipients!",
    coalesce((select max(sent) from days where days.provider = complaints.provider), 0) as "busiest_day!",
    since as "since!",
    client as "client?"
from complaints
where recipients >= $1
order by provider
