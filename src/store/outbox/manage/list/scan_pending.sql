-- Like `scan.sql`, but returns only the messages whose result may be PENDING: those that are queued, those with a queued
-- copy, and those that may get an automatic copy. It reads no partition.
--
--  $1, $2  the range of ids; the end is exclusive
--  $3      the maximum number of messages
with queued as materialized (
    select id, size_bytes
    from pending
    where id >= $1
        and id < $2
        and failed_at is null
    order by id desc
    limit $3
),
-- The messages with a queued copy, or with a copy that has one. Each window reads only the links in its own range.
copied as materialized (
    select distinct first_id
    from copy_link
    cross join lateral (
        select message_id as id
        from idempotency
        where (idempotency.client, idempotency.key) = (copy_link.client, copy_link.idempotency_key)
        limit 1
    ) as copy
    where first_id >= coalesce((select id from queued order by id desc offset $3 - 1), $1)
        and first_id < $2
        and case
            when (select failed_at is null from pending where pending.id = copy.id) then true
            when (select true from copy_link as next where next.first_id = copy.id limit 1) then (
                select bool_or((select failed_at is null from pending where pending.id = family.id))
                from copy_family(copy.id) as family
            )
        end
    order by first_id desc
    limit $3
),
waiting (id) as (
    select first_id
    from copied
    union
    select message_id
    from blocked_recipient
    where copy_id is null
    union
    select unread.message_id
    from (select distinct client from lane) as clients
    cross join lateral (
        select message_id
        from delivery_event
        where delivery_event.client = clients.client
            and position > (select position from resend_cursor)
            and cause is not null
        offset 0
    ) as unread
)
select
    coalesce(array_agg(id order by id desc), '{}') as "ids!",
    coalesce(array_agg(size_bytes order by id desc), '{}') as "sizes!"
from (
    select id, coalesce(queued.size_bytes, 0) as size_bytes
    from queued
    full join waiting using (id)
    where id >= $1
        and id < $2
    order by id desc
    limit $3
) as newest
