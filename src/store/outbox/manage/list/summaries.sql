-- Returns the summaries of the given messages that match a filter, in the given order.
--
--  $1        the messages
--  $2, $3    the lowest and the highest id, so that only the partitions between them are read
--  $4        the maximum number of rows
--  $5 … $16  the conditions of the filter; null matches anything. Addresses, here and in $18, are patterns
--  $17       true for only the exact matches of a search, false for only the others; null without a search
--  $18 … $21 the values that make a match exact. The conditions must agree with `find_by_index.sql`: a match that only
--            this statement considers exact would be missing from both phases of a search
--  $22 … $24 the domain, the cause and the provider of a recipient; null matches anything
--  $25       whether an earlier message matches too, if a provider accepted it in the period from $10 to $11
--  $26       a provider at which an attempt had no recipient accepted; null matches anything
--  $27       the pattern of the sender; null matches anything
--
-- `status::matching_recipients` has the same conditions for recipients, except that it ignores copies.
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
    delivery.kind as "kind?", delivery.bounce_reason as "bounce_reason?", delivery.permanent as "permanent?",
    delivery.cause as "cause?", delivery.occurred_at as "occurred_at?", delivery.recipient as "recipient?",
    delivery.provider as "provider?", delivery.code as "code?", delivery.detail as "detail?",
    -- `has_copy` says whether the message has a copy that counts. A copy that was not stored, or is gone, does not
    -- count: its link has no row in `idempotency`. A canceled copy counts only if it was itself resent.
    coalesce(
        (
            select (
                select true
                from idempotency
                where idempotency.client = copy_link.client
                    and idempotency.key = copy_link.idempotency_key
                    and (
                        select true
                        from event
                        where event.message_id = idempotency.message_id
                            and event.status = 'CANCELED'
                            and not exists (
                                select from copy_link as further where further.first_id = idempotency.message_id
                            )
                        limit 1
                    ) is null
            ) as counts
            from copy_link
            where copy_link.first_id = examined.id
            order by counts nulls last
            limit 1
        ),
        false
    ) as "has_copy!",
    case
        when cardinality(unsent.addresses) < cardinality(message.recipients) then unsent.addresses
        else '{}'
    end as "unsent_recipients!",
    (delivery.kind is not null and delivery.has_unreported) as "is_partly_reported!"
from unnest($1::uuid[]) with ordinality as examined (id, ordinal)
cross join lateral (
    select client, accepted_at, recipients, correlation_id, document_type, idempotency_key
    from message
    where message.id = examined.id
        and message.id >= $2
        and message.id <= $3
        -- $16 is a `DeliveryFilter`. Most messages lack the event that it requires, so this check avoids reading their
        -- rows.
        and (
            coalesce($16::text, 'NONE') in ('NONE', 'UNSENT', 'NOT_ARRIVED') and $23::text is null
            or (
                select true
                from delivery_event
                where message_id = examined.id
                    and case
                        when $16 in ('BLOCKED', 'NOT_ARRIVED') then kind = 'BOUNCED'
                        when $16 = 'ARRIVED' then kind = 'DELIVERED'
                        else $16 is null or kind::text = $16
                    end
                    and ($23 is null or cause = $23)
                limit 1
            )
        )
        and ($5::text is null or client = $5)
        and ($6::text is null or correlation_id = $6)
        and ($7::text is null or document_type = $7)
        and ($8::text is null or tags @> array[$8])
        and ($27::text is null or sender ~ $27)
        and ($9::text is null or exists (select from unnest(recipients) as recipient where recipient ~ $9))
        and ($11::timestamptz is null or accepted_at < $11)
        and (
            $10::timestamptz is null
            or accepted_at >= $10
            or $25::boolean and (
                select true
                from event
                where event.message_id = examined.id
                    and event.message_id >= $2
                    and event.message_id <= $3
                    and event.at >= $10
                    and ($11 is null or event.at < $11)
                    and (event.class = 'ACCEPTED' or event.verdicts @> '[{"class": "ACCEPTED"}]')
                limit 1
            )
        )
        and (
            $26::text is null
            or (
                select true
                from event
                where event.message_id = examined.id
                    and event.message_id >= $2
                    and event.message_id <= $3
                    and event.provider = $26
                    and event.class <> 'ACCEPTED'
                    and (event.verdicts @> '[{"class": "ACCEPTED"}]') is not true
                limit 1
            )
        )
        and (
            $17::boolean is null
            or $17 = coalesce(
                exists (select from unnest(recipients) as recipient where recipient ~ $18::text)
                or lower(correlation_id collate "C") = any ($19::text[])
                    -- If the caller gave no correlation ID, the column holds the trace ID or the message's own ID.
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
        -- A blocked message has no due time to show, as in `status.sql`.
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
        case when event.class = 'ACCEPTED' then cardinality(event.offered) end as accepted_together,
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
-- The recipients that get nothing unless an operator acts, as in `status::is_unsent`.
cross join lateral (
    select
        array_agg(message.recipients[recipient + 1] order by recipient) as addresses,
        array_agg(recipient) filter (where ($14::text is null or class = $14) and ($24::text is null or provider = $24))
            as matching
    from (
        select recipient, class, provider
        from unsent_recipients(examined.id, cardinality(message.recipients), $2, $3)
        -- For nearly all messages, these conditions spare reading the history.
        where ($16 in ('UNSENT', 'NOT_ARRIVED') or cardinality(message.recipients) > 1)
            and final.accepted_together is distinct from cardinality(message.recipients)
            and (final.status is not null or pending.status in ('FAILED_NOT_RETRYABLE', 'FAILED_RETRIES_EXHAUSTED'))
    ) as found
) as unsent
-- Selects the matching recipient whose latest event is the worst.
left join lateral (
    select
        true as is_found, latest.kind::text as kind, latest.bounce_reason::text as bounce_reason, latest.permanent,
        latest.cause, latest.occurred_at, latest.recipient, latest.provider, latest.code, latest.detail,
        bool_or(latest.kind is null) over () as has_unreported
    from unnest(message.recipients) with ordinality as listed (address, ordinal)
    left join (
        -- The order is that of `delivery::latest_event`.
        select distinct on (recipient_index)
            recipient_index, kind, bounce_reason, permanent, cause, occurred_at, recipient, provider, code, detail
        from delivery_event
        where message_id = examined.id
        order by
            recipient_index,
            kind in ('COMPLAINED', 'UNSUBSCRIBED') desc,
            kind <> 'DELAYED' desc,
            occurred_at desc,
            kind in ('BOUNCED', 'COMPLAINED') desc,
            position desc
    ) as latest on latest.recipient_index = listed.ordinal - 1
    -- If the query names one of the message's recipients, its other recipients are ignored.
    where (
            coalesce($9, $18) is null
            or listed.address ~ coalesce($9, $18)
            or not exists (select from unnest(message.recipients) as other where other ~ coalesce($9, $18))
        )
        and (
            $22::text is null
            or right(listed.address, length($22) + 1) = '@' || $22
            -- An email has arrived only if its recipients at other domains have it too.
            or $16 = 'ARRIVED' and $9 is null and exists (
                select from unnest(message.recipients) as other where right(other, length($22) + 1) = '@' || $22
            )
        )
        and ($23 is null or latest.cause = $23)
        and ($16 is distinct from 'BLOCKED' or latest.kind = 'BOUNCED' and latest.cause is not null)
        and case
            when $16 = 'NOT_ARRIVED' and latest.kind in ('DELIVERED', 'COMPLAINED', 'UNSUBSCRIBED') then false
            -- A canceled copy replaces nothing, so its first message says whether the email has arrived. As in
            -- `has_copy`, a copy that was itself resent does count.
            when $16 = 'NOT_ARRIVED' and final.status = 'CANCELED' and (
                select true
                from copy_link
                where copy_link.client = message.client
                    and copy_link.idempotency_key = message.idempotency_key
                    and not exists (select from copy_link as further where further.first_id = examined.id)
                limit 1
            ) then false
            -- A failed message stays listed despite its copies, so that a bulk resend finds and cancels it.
            when $16 in ('UNSENT', 'NOT_ARRIVED') and pending.id is not null and listed.ordinal - 1 = any (unsent.matching)
                then true
            when $16 in ('UNSENT', 'NOT_ARRIVED') then (
                    listed.ordinal - 1 = any (unsent.matching)
                    or $16 = 'NOT_ARRIVED'
                        and latest.kind = 'BOUNCED'
                        and ($14 is null or $14 = 'ACCEPTED')
                        and ($24 is null or latest.provider = $24)
                ) is true
                and listed.ordinal - 1 not in (
                    -- The recipients that have a copy, by the rules of `CopyLinks`.
                    select unnest(coalesce(link.recipients, array[listed.ordinal - 1]))
                    from copy_link as link
                    left join lateral (
                        select message_id
                        from idempotency
                        where idempotency.client = link.client
                            and idempotency.key = link.idempotency_key
                        limit 1
                    ) as stored on true
                    where link.first_id = examined.id
                        and (link.recipients is not null or stored.message_id is not null)
                        and (
                            select true
                            from event
                            where event.message_id = stored.message_id
                                and event.status = 'CANCELED'
                                and not exists (
                                    select from copy_link as further where further.first_id = stored.message_id
                                )
                            limit 1
                        ) is null
                )
            when $16 is distinct from 'NONE' then $24::text is null or latest.provider = $24
            when latest.kind is not null then false
            -- An event that names no recipient may be about this one.
            when (
                select true
                from delivery_event
                where message_id = examined.id
                    and recipient_index is null
                limit 1
            ) then false
            -- The first acceptance counts, as in `delivery::latest_verdicts`.
            else (
                select $24 is null or event.provider = $24
                from event
                where event.message_id = examined.id
                    and event.message_id >= $2
                    and event.message_id <= $3
                    and coalesce(
                        event.verdicts
                            @> jsonb_build_array(jsonb_build_object('recipient', listed.ordinal - 1, 'class', 'ACCEPTED')),
                        event.class = 'ACCEPTED' and (event.offered is null or listed.ordinal - 1 = any (event.offered))
                    )
                order by event.ordinal
                limit 1
            )
        end
    order by array_position('{BOUNCED, COMPLAINED, DELAYED, UNSUBSCRIBED, DELIVERED}', latest.kind), listed.ordinal
    limit 1
) as delivery on true
where ($12::text[] is null or coalesce(pending.status, final.status) = any ($12::status[]))
    and ($13::text is null or coalesce(pending.last_provider, final.last_provider, '') = $13)
    and ($14 is null or $16 in ('UNSENT', 'NOT_ARRIVED') or coalesce(pending.last_class, final.last_class) = $14::class)
    and ($15::integer is null or pending.lane = $15)
    and (coalesce($16, $22, $23) is null or delivery.is_found)
    and case
        when $16 = 'ARRIVED'
            then final.status = 'SUCCESS_SENT' and delivery.kind = 'DELIVERED' and not delivery.has_unreported
        else $16 is null or $16 in ('NONE', 'BLOCKED', 'UNSENT', 'NOT_ARRIVED') or delivery.kind = $16
    end
order by examined.ordinal
limit $4
