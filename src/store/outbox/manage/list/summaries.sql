-- Those of the given messages that match, in the same order.
--
--  $1        the messages
--  $2, $3    the lowest and the highest id, so that only the partitions between them are read
--  $4        how many are returned at most
--  $5 … $16  what they have to match; null: anything. Addresses, here and in $18, are patterns
--  $17       whether they have to be exact matches of a search, or must not be; null without a search
--  $18 …     what an exact match has, as in `look_up.sql`. A match that only this statement took for an exact one
--            would be missing from both parts of a search
select
    examined.id as "id!", message.client as "client!", message.accepted_at as "accepted_at!",
    message.recipients as "recipients!", message.correlation_id as "correlation_id!",
    message.document_type as "document_type?",
    coalesce(pending.status, final.status)::text as "status?",
    pending.due_at as "due_at?", final.finished_at as "finished_at?",
    coalesce(pending.attempts, final.attempts) as "attempts?",
    coalesce(pending.rounds, final.rounds) as "rounds?",
    coalesce(pending.last_provider, final.last_provider) as "last_provider?",
    coalesce(pending.last_class, final.last_class)::text as "last_class?",
    coalesce(pending.last_code, final.last_code) as "last_code?",
    delivery.kind as "delivery?"
from unnest($1::uuid[]) with ordinality as examined (id, nth)
cross join lateral (
    -- The worst of the latest events of its recipients. The latest is that of `delivery::latest_event`.
    select (
        select latest.kind::text
        from (
            select distinct on (recipient_index) kind
            from delivery_event
            where message_id = examined.id
                and recipient_index is not null
                -- In a list for one of its recipients, the others do not count.
                and (
                    coalesce($9::text, $18::text) is null
                    or exists (
                        select
                        from message
                        where message.id = examined.id
                            and message.id >= $2
                            and message.id <= $3
                            and (
                                recipients[recipient_index + 1] ~ coalesce($9, $18)
                                or not exists (
                                    select from unnest(recipients) as recipient where recipient ~ coalesce($9, $18)
                                )
                            )
                    )
                )
            order by
                recipient_index,
                kind in ('COMPLAINED', 'UNSUBSCRIBED') desc,
                kind <> 'DELAYED' desc,
                occurred_at desc,
                kind in ('BOUNCED', 'COMPLAINED') desc
        ) as latest
        order by array_position('{BOUNCED, COMPLAINED, DELAYED, UNSUBSCRIBED, DELIVERED}', latest.kind)
        limit 1
    ) as kind
) as delivery
cross join lateral (
    select client, accepted_at, recipients, correlation_id, document_type
    from message
    where message.id = examined.id
        and message.id >= $2
        and message.id <= $3
        and ($5::text is null or client = $5)
        and ($6::text is null or correlation_id = $6)
        and ($7::text is null or document_type = $7)
        and ($8::text is null or tags @> array[$8])
        and ($9::text is null or exists (select from unnest(recipients) as recipient where recipient ~ $9))
        and ($10::timestamptz is null or accepted_at >= $10)
        and ($11::timestamptz is null or accepted_at < $11)
        and (
            $17::boolean is null
            or $17 = coalesce(
                exists (select from unnest(recipients) as recipient where recipient ~ $18)
                or lower(correlation_id collate "C") = any ($19::text[])
                    and correlation_id <> substr(traceparent, 4, 32)
                    and correlation_id <> message.id::text
                or idempotency_key = any ($20::text[])
                or message.id = any ($21::uuid[])
                or (
                    select bool_or(lower(event.provider_message_id collate "C") = any ($19))
                    from event
                    where event.message_id = examined.id
                        and event.message_id >= $2
                        and event.message_id <= $3
                ),
                false
            )
        )
    limit 1
) as message
left join lateral (
    select
        id, lane, status,
        -- As in `status.sql`.
        case
            when obstacle is null or status = 'IN_PROCESS' then due_at
            when obstacle in ('CONTENT_MISSING', 'CONTENT_NOT_READ') then due_at
        end as due_at,
        attempts, rounds, last_provider, last_class, last_code
    from pending
    where pending.id = examined.id
    limit 1
) as pending on true
left join lateral (
    select
        event.status, event.finished_at, event.attempts, event.rounds,
        coalesce(event.last_provider, event.provider) as last_provider,
        coalesce(event.last_class, event.class) as last_class,
        coalesce(event.last_code, event.code) as last_code
    from event
    where event.message_id = examined.id
        and event.message_id >= $2
        and event.message_id <= $3
        and event.status is not null
        and pending.id is null
    limit 1
) as final on true
where ($12::text[] is null or coalesce(pending.status, final.status) = any ($12::status[]))
    and ($13::text is null or coalesce(pending.last_provider, final.last_provider, '') = $13)
    and ($14::text is null or coalesce(pending.last_class, final.last_class) = $14::class)
    and ($15::integer is null or pending.lane = $15)
    and ($16::text is null or delivery.kind = $16)
order by examined.nth
limit $4
