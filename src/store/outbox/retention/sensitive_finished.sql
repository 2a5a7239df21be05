-- Finds the oldest sensitive messages that still have their body but can never be sent again. They are finished, or
-- they have failed and a retry skips them. Both states are permanent.
--
--  $1  the maximum number of messages
--  $2  the size of content after which no further message is returned
with finished as materialized (
    select id, size_bytes
    from sensitive_message
    where not exists (
        select
        from pending
        where pending.id = sensitive_message.id
            and (
                pending.failed_at is null
                or (not pending.cancel_requested and (pending.expire_at is null or pending.expire_at > now()))
            )
    )
    order by id
    limit $1
)
select id as "id!"
from (
    select id, sum(size_bytes) over (order by id) - size_bytes as bytes_before
    from finished
) as summed
where bytes_before < $2::bigint
