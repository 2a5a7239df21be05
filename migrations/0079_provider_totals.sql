-- What each provider has done on each day of the last 13 months.
--
-- Why: the other statistics end after a day or a week, and none of them counts takeovers.
--
-- Safe while an older version runs: it does not use the table. What it sends after this migration, and the events that
-- it receives, are missing here.

create table statistics_provider_day (
    provider text not null,
    -- In UTC.
    day date not null,
    -- The recipients that the provider accepted, and those of them that were meant for another provider.
    sent bigint not null default 0,
    taken_over bigint not null default 0,
    -- The attempts in which it accepted no recipient.
    failed_attempts bigint not null default 0,
    -- Its events about stored messages, on the day of their arrival.
    delivered bigint not null default 0,
    bounced bigint not null default 0,
    primary key (day, provider)
) with (vacuum_truncate = false);

comment on table statistics_provider_day is
    'Recipients sent and taken over, failed attempts, deliveries and bounces, by provider and day (UTC).';

insert into statistics_provider_day (provider, day, sent, failed_attempts, delivered, bounced)
select
    provider, date '1970-01-01' + (minute / 1440)::integer as day,
    sum(sent), sum(failures), sum(delivered), sum(bounced)
from (
    select provider, minute, sent, 0 as failures, delivered, bounced
    from statistics_delivery
    union all
    -- Each attempt is stored for three lengths of interval. The longest goes back furthest.
    select provider, minute, 0, failures, 0, 0
    from statistics_provider
    where step = 20
) as counted
group by provider, day;
