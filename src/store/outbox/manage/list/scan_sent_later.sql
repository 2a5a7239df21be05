-- Like `scan.sql`, but returns only the messages that may have been sent since a time, or have become due since then.
--
--  $1, $2  the range of ids; the end is exclusive
--  $3      the maximum number of messages
--  $4      the time
--  $5      whether to return those that have finished since then, and those that are partly sent
--  $6      whether to return those that have become due
select
    coalesce(array_agg(newest.id order by newest.id desc), '{}') as "ids!",
    coalesce(array_agg(stored.size_bytes order by newest.id desc), '{}') as "sizes!"
from (
    (
        select message_id as id
        from event
        where message_id >= $1
            and message_id < $2
            and $5::boolean
            and finished_at >= $4
        order by message_id desc
        limit $3
    )
    union
    (
        select id
        from message
        where id >= $1
            and id < $2
            and $6::boolean
            and send_at between $4 and now()
        order by id desc
        limit $3
    )
    union
    select id
    from pending
    where id >= $1
        and id < $2
        and $5
        and accepted_before
    order by id desc
    limit $3
) as newest
cross join lateral (
    select read_cost(octet_length(content), octet_length(metadata)) as size_bytes
    from message
    where message.id = newest.id
        and message.id >= $1
        and message.id < $2
    limit 1
) as stored
