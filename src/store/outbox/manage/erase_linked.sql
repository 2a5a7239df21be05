-- Finds the messages that share their content with the given ones. It follows the links between messages and their
-- copies recursively, in both directions. Messages with nothing to erase are left out.
--
--  $1  the messages that are erased
--  $2  the pattern of the address; null if every address is erased
--  $3  the replacement of an erased address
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
        from message
        join copy_link using (client, idempotency_key)
        where message.id = linked.id
    ) as other (id)
)
select
    linked.origin as "origin!", linked.id as "id!", stored.has_address as "has_address!",
    exists (
        select
        from pending
        where pending.id = linked.id
            and pending.due_at is not null
    ) as "is_to_be_sent!"
from linked
cross join lateral (
    select exists (select from unnest(message.recipients || message.sender) as address where address ~ $2) as has_address
    from message
    where message.id = linked.id
        and (
            octet_length(message.content) > 0
            or ($2::text is null and $3::text <> any (message.recipients || message.sender))
        )
    limit 1
) as stored
where linked.id <> all ($1)
