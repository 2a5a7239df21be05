-- Returns the recipients that a provider has accepted in a period, and has reported nothing about but delays. One is
-- left out if that provider has delivered one of the next few messages that name it first.
--
--  $1      the providers
--  $2, $3  the period in which they were sent; the start is exclusive
--  $4      how many of the newest messages are examined
--  $5      how many of their recipients may lack an event
--  $6      the replacement for an erased address
--  $7, $8  the lowest and the highest id, so that only the partitions between them are read
--  $9, $10 the same for the later messages
--
-- The lateral joins force an index lookup per row, even if the planner estimates that a table is small.
with silent as materialized (
    select
        sent.message_id, sent.finished_at, watched.provider, reported.sender, reported.recipient,
        reported.deferral_code, reported.deferral_detail
    from (
        select message_id, finished_at, status, coalesce(last_provider, provider) as provider, attempts
        from event
        where finished_at > $2
            and finished_at <= $3
            and message_id >= $7
            and message_id <= $8
        order by finished_at desc
        limit $4
    ) as sent
    join unnest($1::text[]) as watched (provider)
        on watched.provider = sent.provider or sent.attempts > 1
    cross join recipient_reports(sent.message_id, watched.provider, $7, $8) as reported
    where sent.status = 'SUCCESS_SENT'
        and not reported.has_result
        -- A later delivery that matched no message may be about this one.
        and (reported.has_event or not exists (
            select
            from provider_traffic
            where provider_traffic.provider = watched.provider
                and unmatched_event_at >= sent.finished_at
        ))
    order by sent.finished_at desc
    limit $5
)
select
    silent.message_id as "message_id!",
    silent.provider as "provider!",
    silent.finished_at as "sent_at!",
    silent.sender as "sender!",
    silent.recipient as "recipient!",
    silent.deferral_code as "deferral_code?",
    silent.deferral_detail as "deferral_detail?"
from silent
where silent.recipient <> $6
    and not exists (
        select
        from (
            -- The expression is that of the index `recipient` in `store/outbox/indexes.rs`.
            select id
            from message
            where hashtext(lower(message.recipients[1])) = hashtext(lower(silent.recipient))
                and message.id > silent.message_id
                and message.id >= $9
                and message.id <= $10
            order by id
            limit 5
        ) as later
        cross join lateral (
            select
            from delivery_event
            where delivery_event.message_id = later.id
                and delivery_event.provider = silent.provider
                and delivery_event.kind = 'DELIVERED'
                -- A message with a higher id may have been delivered long before a reminder was sent.
                and (silent.message_id >= $9 or delivery_event.received_at > silent.finished_at)
                and lower(delivery_event.recipient) = lower(silent.recipient)
            limit 1
        ) as delivered
    )
