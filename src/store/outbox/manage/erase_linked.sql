-- Finds the messages that share their content with the given ones. It follows the links between messages and their
-- copies recursively, in both directions.
--
--  $1  the messages that are erased
with recursive linked (origin, id) as (
    select id, id
    from unnest($1::uuid[]) as given (id)
    union
    select linked.origin, other.id
    from linked
    cross join lateral (
        select idempotency.message_id
        from copy_link
        join idempotency
            on idempotency.client = copy_link.client
            and idempotency.key = copy_link.idempotency_key
        where copy_link.first_id = linked.id
        union all
        select copy_link.first_id
        from idempotency
        join copy_link
            on copy_link.client = idempotency.client
            and copy_link.idempotency_key = idempotency.key
        where idempotency.message_id = linked.id
    ) as other (id)
)
select linked.origin as "origin!", linked.id as "id!"
from linked
where linked.id <> all ($1)
