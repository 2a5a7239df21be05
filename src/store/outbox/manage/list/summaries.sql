-- Returns the summaries of the given messages that may match a filter, in the given order.
--
-- It decides the conditions on the request and the status. For those on what has become of the recipients, it only
-- leaves out messages that cannot match, and `operations/list/` decides about the rest. Those conditions must be cheap
-- and never too narrow. `tests/server/api/results.rs` checks that.
--
-- `wanted` names the parameters. The parts after it each say one thing about all messages, and the last statement looks
-- up each message in them. No part is materialized, so the planner puts the parameters in, and drops every condition
-- that is not set. `limit 1` forces an index lookup for each message.
with wanted as not materialized (
    -- Null matches anything. Addresses are patterns. `Filter` explains the conditions.
    select
        $5::text as client,
        $6::text as correlation_id,
        $7::text as document_type,
        $8::text as tag,
        $9::text as sender,
        $10::timestamptz as accepted_after,
        $11::timestamptz as accepted_before,
        $12::boolean as includes_sent_later,
        $13::text[] as statuses,
        $14::integer as lane,
        $15::text as last_provider,
        $16::text as failed_provider,
        $17::text as outcome,
        $18::text as recipient,
        $19::text as recipient_domain,
        $20::text as recipient_provider,
        $21::text as cause,
        $22::text as delivery,
        -- True for only the exact matches of a search, false for only the others.
        $23::boolean as is_exact,
        $24::text as exact_address,
        $25::text[] as exact_names,
        $26::text[] as exact_keys,
        $27::uuid[] as exact_ids,
        $28::boolean as is_canceled,
        $29::boolean as is_scheduled,
        $30::text[] as results,
        $31::text as event_kind,
        $32::boolean as only_held,
        $33::boolean as skips_further_tries,
        $34::boolean as only_copies,
        $35::timestamptz as due_after,
        $36::timestamptz as due_before,
        $37::text as priority,
        $39::boolean as includes_due,
        $40::boolean as includes_events_of_copies
),

-- $2 and $3 are the lowest and the highest id, so that only the partitions between them are read.
history as not materialized (
    select
        message_id, ordinal, provider, provider_message_id, class, offered, verdicts,
        -- A confirmation has the time of the attempt that it stands for.
        coalesce(last_attempt_at, at) as at,
        (class = 'ACCEPTED' or verdicts @> '[{"class": "ACCEPTED"}]') is true as has_accepted
    from event
    where message_id between $2 and $3
),

-- The messages that meet the conditions on the request, and on single attempts.
request as not materialized (
    select
        id, message.client, accepted_at, recipients, message.correlation_id, message.document_type, idempotency_key,
        traceparent, message.sender, tags, message.priority, greatest(accepted_at, send_at) as due_since
    from message, wanted
    where id between $2 and $3
        and (wanted.client is null or message.client = wanted.client)
        and (wanted.correlation_id is null or message.correlation_id = wanted.correlation_id)
        and (wanted.document_type is null or message.document_type = wanted.document_type)
        and (wanted.tag is null or tags @> array[wanted.tag])
        and (wanted.sender is null or message.sender ~ wanted.sender)
        and (
            coalesce(wanted.recipient, recipient_domain) is null
            or exists (
                select
                from unnest(recipients) as own
                where (wanted.recipient is null or own ~ wanted.recipient)
                    and (recipient_domain is null or split_part(own, '@', -1) = recipient_domain)
            )
        )
        and (wanted.priority is null or message.priority::text = wanted.priority)
        and (due_after is null or greatest(accepted_at, send_at) >= due_after)
        and (due_before is null or greatest(accepted_at, send_at) < due_before)
        and (accepted_before is null or accepted_at < accepted_before)
        and (
            accepted_after is null
            or accepted_at >= accepted_after
            or includes_due and send_at between accepted_after and now() and send_at < coalesce(accepted_before, 'infinity')
            or includes_sent_later and (
                select bool_or(has_accepted and at >= accepted_after and at < coalesce(accepted_before, 'infinity'))
                from history
                where message_id = id
            )
        )
        and (
            failed_provider is null
            or (
                select bool_or(provider = failed_provider and class is not null and not has_accepted)
                from history
                where message_id = id
            )
        )
),

-- Those of them that belong to this phase of a search. The conditions must agree with `find_by_index.sql`: a match that
-- only this statement considers exact would be missing from both phases.
searched as not materialized (
    select request.*
    from request, wanted
    where is_exact is null
        or is_exact = coalesce(
            exists (select from unnest(recipients) as own where own ~ exact_address)
            or lower(request.correlation_id collate "C") = any (exact_names)
                -- If the caller gave no correlation ID, the column holds the trace ID or the message's own ID.
                and request.correlation_id <> substr(traceparent, 4, 32)
                and request.correlation_id <> id::text
            or idempotency_key = any (exact_keys)
            or id = any (exact_ids)
            or (select bool_or(lower(provider_message_id collate "C") = any (exact_names)) from history where message_id = id),
            false
        )
),

-- The state of each message, whether it is finished or not.
state as not materialized (
    select
        id, status, lane,
        -- A blocked message has no due time to show, as in `status.sql`.
        case
            when obstacle = 'RESTORED' then null
            when obstacle is null or status = 'IN_PROCESS' then due_at
            when obstacle in ('CONTENT_MISSING', 'CONTENT_NOT_READ') then due_at
        end as due_at,
        null::timestamptz as finished_at, attempts, rounds, last_provider, last_class, last_code,
        false as is_accepted, null::smallint[] as offered,
        is_scheduled(pending) as is_scheduled, is_held(pending) as is_held
    from pending
    union all
    select
        message_id, status, null, null, finished_at, attempts, rounds,
        coalesce(last_provider, provider), coalesce(last_class, class), coalesce(last_code, code),
        kind = 'ATTEMPT' and class = 'ACCEPTED' and verdicts is null, offered,
        false, false
    from event
    where message_id between $2 and $3
        and status is not null
),

copies as not materialized (
    select message_id, first_id, copy_link.recipients
    from idempotency
    join copy_link on (copy_link.client, copy_link.idempotency_key) = (idempotency.client, idempotency.key)
),

-- The messages $1, with what delivery events and copies show about them. Each value is read only if it is needed.
examined as not materialized (
    select
        id, ordinal,
        (select true from delivery_event where message_id = id limit 1) is true as has_events,
        (select true from delivery_event where message_id = id and kind = 'BOUNCED' limit 1) is true as has_bounce,
        (select count(distinct recipient_index) from delivery_event where message_id = id) as reported,
        (
            select count(distinct recipient_index)
            from delivery_event
            where message_id = id
                and kind in ('DELIVERED', 'COMPLAINED', 'UNSUBSCRIBED')
        ) as arrivals,
        -- It has a copy, or is one.
        exists (select from copy_link) and (
            (select true from copy_link where first_id = id limit 1) is true
            or (select true from copies where message_id = id limit 1) is true
        ) as has_relatives
    from unnest($1::uuid[]) with ordinality as given (id, ordinal), wanted
    -- Most messages lack the event that a filter requires, so this check avoids reading their rows.
    where (
            coalesce(event_kind, wanted.cause) is null
            or (
                select true
                from delivery_event
                where message_id = id
                    and (event_kind is null or kind::text = event_kind)
                    and (wanted.cause is null or delivery_event.cause = wanted.cause)
                    and (delivery is distinct from 'BLOCKED' or delivery_event.cause is not null)
                limit 1
            )
            or includes_events_of_copies and exists (select from copy_link) and (
                (select true from copy_link where first_id = given.id limit 1)
                or (select true from copies where message_id = given.id limit 1)
            )
        )
        and (
            not (skips_further_tries and exists (select from copy_link))
            or (
                -- $38 is a month before $3. Rust leaves out the copy of an older message.
                select (select true from message where message.id = first_id and message.id between $38 and $3)
                from copies
                where message_id = given.id
                    and copies.recipients is distinct from '{}'
                limit 1
            ) is not true
        )
        and (not only_copies or (select true from copies where message_id = given.id limit 1))
)

select
    examined.id as "id!", message.client as "client!", message.accepted_at as "accepted_at!",
    message.recipients as "recipients!", message.correlation_id as "correlation_id!",
    message.sender as "sender!", message.tags as "tags!", message.priority::text as "priority!",
    message.due_since as "due_since!",
    message.document_type as "document_type?", state.status::text as "status?", state.due_at as "due_at?",
    state.finished_at as "finished_at?", state.attempts as "attempts?", state.rounds as "rounds?",
    state.last_provider as "last_provider?", state.last_class::text as "last_class?", state.last_code as "last_code?",
    (select true from copy_link where first_id = examined.id limit 1) is true
        and exists (select from copy_family(examined.id) where first_id = examined.id and counts and id is not null)
        as "has_copy!",
    (has_events or cardinality(message.recipients) > 1 and not (is_queued or is_accepted_for_all)) is true
        as "has_recipient_details!"
from wanted
cross join examined
cross join lateral (select searched.* from searched where id = examined.id limit 1) as message
left join lateral (select state.* from state where id = examined.id limit 1) as state on true
cross join lateral (
    select
        state.status in ('NOT_YET_SENT', 'IN_PROCESS', 'REQUIRED_RESEND') as is_queued,
        (state.is_accepted and coalesce(cardinality(state.offered) = cardinality(message.recipients), true)) is true
            as is_accepted_for_all
) as sending
cross join lateral (
    select
        is_queued and (state.status = 'NOT_YET_SENT' or cardinality(message.recipients) = 1) as is_queued_for_all,
        state.status = 'SUCCESS_SENT'
            or (select true from history where message_id = examined.id and has_accepted limit 1) is true
            as has_acceptance,
        -- A lost reply, a server error or a refused request is among these.
        (
            select true
            from history
            where message_id = examined.id
                and (class in ('OUTCOME_UNKNOWN', 'UNAVAILABLE') or verdicts is not null or provider = '')
            limit 1
        ) is true or state.status = 'FAILED_OUTCOME_UNKNOWN' as may_have_doubt
) as attempts
cross join lateral (
    select has_bounce or has_relatives or not (is_accepted_for_all or is_queued_for_all) as may_be_missed
) as missed
where (statuses is null or state.status = any (statuses::status[]))
    and (wanted.last_provider is null or coalesce(state.last_provider, '') = wanted.last_provider)
    and (outcome is null or state.last_class = outcome::class)
    and (wanted.is_scheduled is null or state.is_scheduled = wanted.is_scheduled)
    and (not only_held or state.is_held)
    and (wanted.lane is null or state.lane = wanted.lane)

    -- The other conditions only narrow.
    and (
        results is null
        or 'PENDING' = any (results) and (is_queued or has_bounce or has_relatives)
        or 'SENT' = any (results)
            and (
                has_relatives
                or (has_bounce or arrivals < cardinality(message.recipients)) and (has_acceptance or has_events)
            )
        or 'DELIVERED' = any (results) and (arrivals > 0 or has_relatives)
        or 'NOT_ARRIVED' = any (results) and may_be_missed
        or 'UNKNOWN' = any (results)
            and (has_bounce or has_relatives or not (is_accepted_for_all or is_queued_for_all) and may_have_doubt)
    )
    and case delivery
        when 'NOT_ARRIVED' then may_be_missed
        when 'UNSENT' then not (is_queued or is_accepted_for_all)
        when 'NONE' then (has_bounce or reported < cardinality(message.recipients)) and has_acceptance
        else true
    end
    and case is_canceled
        when true then may_be_missed
        when false then state.status <> 'CANCELED' or has_relatives
        else true
    end
    and (
        coalesce(recipient_provider, '') = ''
        or (select true from history where message_id = examined.id and provider = recipient_provider limit 1)
        or (select true from delivery_event where message_id = examined.id and provider = recipient_provider limit 1)
    )
order by examined.ordinal
limit $4
