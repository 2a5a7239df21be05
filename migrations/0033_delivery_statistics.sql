-- How many emails were delivered, bounced and complained about in the last 7 days, and when each provider last reported.
--
-- Why: no index finds the rows of delivery_event by time, and counting a week of them would take too long.
--
-- Safe while an older version runs: it does not use the table, and names the columns of provider_traffic that it reads
-- and writes. What it sends, and the events that it receives, are missing here.

create table statistics_delivery (
    -- The first minute of an hour, since 1970.
    minute bigint not null,
    provider text not null,
    -- The recipients that the provider accepted.
    sent bigint not null,
    -- Its events about stored messages, in the hour of their arrival.
    delivered bigint not null,
    bounced bigint not null,
    complained bigint not null,
    primary key (minute, provider)
) with (vacuum_truncate = false);

-- When its last delivery event was stored.
alter table provider_traffic add column last_event_at timestamptz;
