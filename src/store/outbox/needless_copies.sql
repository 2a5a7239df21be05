-- Finds the unfinished copies of these messages, including copies of copies.
--
--  $1  the first messages
with recursive link (first_id, copy_id, is_exclusive) as (
    select id, id, false
    from unnest($1::uuid[]) as wanted (id)
    union all
    -- `offset` and `limit` force index lookups, even if a table seems small.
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
)
select link.first_id as "first_id!", link.copy_id as "id!", link.is_exclusive as "is_exclusive!"
from link
where link.copy_id <> link.first_id
    and (select true from pending where pending.id = link.copy_id)
