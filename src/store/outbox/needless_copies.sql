-- Finds the unfinished copies of these messages that were made for recipients who have received the email since. It
-- returns the copies that nobody needs, and takes those recipients out of the other copies.
--
-- A bulk or automatic resend (`is_exclusive`) makes a copy only for an email that has not arrived. Any other copy is
-- sent on purpose if the delivery was known when it was made.
--
--  $1      the first messages
--  $2, $3  the lowest and the highest id that a copy of them can have
with recursive link (first_id, copy_id, is_exclusive) as (
    select id, id, false
    from unnest($1::uuid[]) as wanted (id)
    union all
    -- This includes copies of copies. `offset` and `limit` force index lookups, even if a table seems small.
    select link.first_id, stored.message_id, next.is_exclusive
    from link
    cross join lateral (
        select client, idempotency_key, is_exclusive
        from copy_link
        where copy_link.first_id = link.copy_id
        offset 0
    ) as next
    cross join lateral (
        select message_id
        from idempotency
        where idempotency.client = next.client
            and idempotency.key = next.idempotency_key
        limit 1
    ) as stored
),
reached as materialized (
    select link.copy_id, copy.recipient_count, array_agg((listed.ordinal - 1)::smallint) as recipients
    from link
    cross join lateral (
        select accepted_at, recipients, cardinality(recipients) as recipient_count
        from message
        where message.id = link.copy_id
            and message.id >= $2
            and message.id <= $3
            and exists (select from pending where pending.id = link.copy_id)
        limit 1
    ) as copy
    cross join unnest(copy.recipients) with ordinality as listed (address, ordinal)
    cross join lateral (
        -- The first provider that has delivered it. A bounce at another one does not undo that.
        select min(received_at) filter (where kind in ('DELIVERED', 'COMPLAINED', 'UNSUBSCRIBED')) as known_since
        from delivery_event
        where message_id = link.first_id
            and lower(recipient) = lower(listed.address)
            and kind <> 'DELAYED'
        group by provider
        -- At one provider, this is the order of `delivery::latest_event`.
        having (array_agg(
            kind
            order by
                kind in ('COMPLAINED', 'UNSUBSCRIBED') desc,
                permanent is true and is_about_other_address is not true desc,
                -- As `DeliveryEvent::latest_possible_time`.
                case
                    when kind = 'BOUNCED' and occurred_at = date_trunc('second', occurred_at)
                        then occurred_at + interval '999999 microseconds'
                    else occurred_at
                end desc,
                kind = 'BOUNCED' desc
        ))[1] <> 'BOUNCED'
        order by known_since
        limit 1
    ) as delivery
    where link.copy_id <> link.first_id
        and (link.is_exclusive or delivery.known_since > copy.accepted_at)
    group by link.copy_id, copy.recipient_count
    -- Rows are locked in the order of their ids, to avoid deadlocks.
    order by link.copy_id
),
locked as materialized (
    select
        found.id, found.may_change,
        array(
            select recipient
            from unnest(coalesce(
                nullif(found.open_recipients, '{}'),
                array(select generate_series(0, reached.recipient_count - 1))::smallint[]
            )) as recipient
            where recipient <> all (reached.recipients)
        ) as still_open
    from reached
    cross join lateral (
        select
            pending.id, pending.open_recipients,
            -- A provider deduplicates a retry only if it has the same recipients.
            pending.status <> 'IN_PROCESS' and (pending.unknown_since is null or pending.attempts = 0) as may_change
        from pending
        where pending.id = reached.copy_id
        limit 1
        for update
    ) as found
),
narrowed as (
    update pending
    set open_recipients = locked.still_open
    from locked
    where pending.id = any (array(select id from locked))
        and pending.id = locked.id
        and locked.may_change
        and cardinality(locked.still_open) > 0
)
select id as "id!"
from locked
where cardinality(still_open) = 0
