-- Returns the domains that have rejected many addresses as unknown in a short time, although emails had been delivered
-- to those addresses. The period lasts from the first such entry to the last, in whole milliseconds.
--
--  $1      how far to look back
--  $2      the minimum number of addresses that had a delivery
--  $3      the minimum share of suppressed recipients among the domain's emails of that time, in percent
--  $4, $5  the lowest and the highest id of the messages that count, so that only those partitions are read
with recent as materialized (
    select
        address, domain, created_at, message_id,
        count(*) over (
            partition by domain
            order by created_at
            range between '30 minutes' preceding and '30 minutes' following
        ) as nearby
    from (
        select address, split_part(address, '@', -1) as domain, created_at, message_id
        from suppression
        where reason = 'BOUNCE'
            and provider is not null
            and created_at > now() - $1::interval
            and import_id is null
        order by created_at desc
        limit 20000
    ) as newest
),
peak as materialized (
    select domain, created_at, nearby
    from (
        select distinct on (domain) domain, created_at, nearby
        from recent
        where nearby >= $2::bigint
        order by domain, nearby desc, created_at desc
    ) as each_domain
    order by nearby desc, domain
    limit 10
),
-- The entries at both ends of each burst. The usual trickle of bounces before and after it is left out.
sample as materialized (
    select address, domain, created_at, message_id
    from (
        select
            recent.address, recent.domain, recent.created_at, recent.message_id,
            row_number() over (partition by recent.domain order by recent.created_at) as ordinal,
            count(*) over (partition by recent.domain) as entries
        from recent
        join peak on peak.domain = recent.domain
        where recent.nearby * 4 >= peak.nearby
            and recent.created_at between peak.created_at - interval '12 hours' and peak.created_at + interval '12 hours'
    ) as burst
    where ordinal <= 50
        or ordinal > entries - 50
),
-- The conditions on `message` are those of the indexes in `outbox/indexes.rs`.
delivered as materialized (
    select lower(report.recipient) collate "C" as address, min(report.received_at) as since
    from message
    cross join lateral (
        select recipient, received_at
        from delivery_event
        where message_id = message.id
            and kind = 'DELIVERED'
        offset 0
    ) as report
    where exists (select from sample)
        and message.id >= $4
        and message.id <= $5
        and (
            hashtext(lower(recipients[1])) = any (array(select hashtext(address) from sample))
            or cardinality(recipients) > 1
                and recipient_hashes(recipients[2:]) && array(select hashtext(address) from sample)
        )
    group by 1
),
burst as materialized (
    select
        sample.domain,
        count(*) as delivered,
        date_trunc('milliseconds', min(sample.created_at)) as since,
        date_trunc('milliseconds', max(sample.created_at)) + interval '1 millisecond' as before,
        min(sample.message_id::text)::uuid as first_id,
        max(sample.message_id::text)::uuid as last_id
    from sample
    join delivered
        on delivered.address = sample.address
        and delivered.since < sample.created_at
    group by sample.domain
    having count(*) >= $2
)
select
    burst.domain as "domain!", burst.delivered as "delivered!", burst.since as "since!", burst.before as "before!",
    (
        select count(*)
        from suppression
        where reason = 'BOUNCE'
            and provider is not null
            and created_at >= burst.since
            and created_at < burst.before
            and split_part(address, '@', -1) = burst.domain
    ) as "count!"
from burst
-- A large mailing finds many addresses that have been closed since the last one, but they are a small share of it.
where (
    select count(*) > 0 and count(*) filter (where entry.is_listed) * 100 >= count(*) * $3::bigint
    from (
        select recipients
        from message
        where id >= burst.first_id
            and id <= burst.last_id
            and id >= $4
            and id <= $5
        order by id desc
        limit 2000
    ) as sent
    cross join unnest(sent.recipients) as recipient
    left join lateral (
        select true as is_listed
        from suppression
        where address = lower(recipient) collate "C"
            and reason = 'BOUNCE'
        limit 1
    ) as entry on true
    where split_part(recipient, '@', -1) collate "C" = burst.domain
)
order by burst.domain
