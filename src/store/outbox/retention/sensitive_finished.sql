-- The oldest sensitive messages that are finished and still have their body. A finished message never returns to
-- `pending`.
--
--  $1  the most messages
--  $2  the size of content after which no further message is returned
with finished as materialized (
    select id, size_bytes
    from sensitive_message
    where not exists (
        select
        from pending
        where pending.id = sensitive_message.id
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
