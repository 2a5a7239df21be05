-- Stores delivery events, and adds the suppressions that result from them. For each provider, kind and bounce reason,
-- it returns how many events were stored, how many of them are about a stored message, and the message of each bounce.
-- It also returns the message and the time of each delivery. A provider's clock may be ahead, so that time is at most
-- the arrival of the event.
--
-- A duplicate event changes nothing. In particular, it does not suppress its address again, because an operator may
-- have removed that address from the suppression list meanwhile.
--
--  $1 … $13   the columns of the events
--  $14 … $17  the suppressions: the fingerprint of the event, address, client and reason
--  $18        for each event, whether it is about another address
with incoming as not materialized (
    -- In the select list, `unnest` passes its rows on without storing them first.
    select
        unnest($1::uuid[]) as message_id,
        unnest($2::bigint[]) as fingerprint,
        unnest($3::timestamptz[]) as occurred_at,
        unnest($4::text[])::delivery_event_kind as kind,
        unnest($5::text[])::bounce_reason as bounce_reason,
        unnest($6::boolean[]) as permanent,
        unnest($7::smallint[]) as recipient_index,
        unnest($8::text[]) as client,
        unnest($9::text[]) as recipient,
        unnest($10::text[]) as provider,
        unnest($11::text[]) as code,
        unnest($12::text[]) as detail,
        unnest($13::text[]) as cause,
        unnest($18::boolean[]) as is_about_other_address
),
stored as (
    insert into delivery_event (
        message_id, fingerprint, occurred_at, kind, bounce_reason, permanent, recipient_index, client, recipient,
        provider, code, detail, cause, is_about_other_address
    )
    select
        message_id, fingerprint, occurred_at, kind, bounce_reason, permanent, recipient_index, client, recipient,
        provider, code, detail, cause, nullif(is_about_other_address, false)
    from incoming
    on conflict do nothing
    returning message_id, fingerprint, occurred_at, received_at, kind, bounce_reason, client, provider, code, detail
),
suppressed as (
    insert into suppression (address, client, reason, provider, message_id, code, detail)
    select distinct on (entry.address collate "C", entry.client collate "C")
        entry.address, entry.client, entry.reason::suppression_reason, stored.provider,
        nullif(stored.message_id, '00000000-0000-0000-0000-000000000000'),
        stored.code, stored.detail
    from unnest($14::bigint[], $15::text[], $16::text[], $17::text[]) as entry (fingerprint, address, client, reason)
    join stored on stored.fingerprint = entry.fingerprint
    -- Imports of suppressions lock rows in the same order, which avoids deadlocks.
    order by entry.address collate "C", entry.client collate "C", entry.reason = 'COMPLAINT' desc
    -- A complaint replaces an entry that came from a bounce or an import. The address then stays suppressed if an
    -- operator removes such entries in bulk.
    on conflict (address, client) do update
    set
        reason = excluded.reason,
        created_at = excluded.created_at,
        provider = excluded.provider,
        message_id = excluded.message_id,
        code = excluded.code,
        detail = excluded.detail,
        added_at = excluded.added_at,
        import_id = null
    where excluded.reason = 'COMPLAINT'
        and (suppression.reason = 'BOUNCE' or suppression.import_id is not null)
)
select
    provider, kind::text as "kind!", bounce_reason::text, count(*) as "count!", count(client) as "with_message!",
    array_agg(message_id) filter (where kind = 'BOUNCED') as bounced_messages,
    array_agg(message_id) filter (where kind = 'DELIVERED') as delivered_messages,
    array_agg(least(occurred_at, received_at)) filter (where kind = 'DELIVERED') as delivered_at
from stored
group by provider, kind, bounce_reason
