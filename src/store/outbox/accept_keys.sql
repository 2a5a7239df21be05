-- Returns the messages that own these idempotency keys, each with its status. `is_past_expiry` is null for a key that
-- does not expire.
--
--  $1, $2  the clients and their keys
select
    wanted.position as "position!",
    idempotency.message_id as "message_id!",
    idempotency.fingerprint as "fingerprint!",
    idempotency.expires_at <= now() as is_past_expiry,
    coalesce(pending.status, final.status)::text as status
from unnest($1::text[], $2::text[]) with ordinality as wanted (client, key, position)
join idempotency
    on idempotency.client = wanted.client
    and idempotency.key = wanted.key
left join pending
    on pending.id = idempotency.message_id
left join lateral (
    select event.status
    from event
    where event.message_id = idempotency.message_id
        and event.status is not null
    limit 1
) as final on true
