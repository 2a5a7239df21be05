-- Returns the newest messages in a range of ids, with the sizes of their contents. It reads the index on their
-- ids.
--
--  $1, $2  the range of ids; the end is exclusive
--  $3      the maximum number of messages
--  $4      whether to read only unfinished messages
--  $5      whether to read only failed messages, which have a separate index
--  $6      the client, if only its messages are wanted. Unfinished messages have no such index
--  $7      the earliest `send_at`, if only scheduled messages are wanted. Unfinished messages ignore this too
--  $8      the pattern of a recipient, if only those messages are wanted. They ignore this as well
select
    coalesce(array_agg(id order by id desc), '{}') as "ids!",
    coalesce(array_agg(size_bytes order by id desc), '{}') as "sizes!"
from (
    (
        select id, read_cost(octet_length(content), octet_length(metadata)) as size_bytes
        from message
        where id >= $1
            and id < $2
            and not $4::boolean
            and ($6::text is null or client collate "C" = $6)
            and ($7::timestamptz is null or send_at >= $7)
            and ($8::text is null or exists (select from unnest(recipients) as own where own ~ $8))
        order by id desc
        limit $3
    )
    union all
    (
        select id, size_bytes
        from pending
        where id >= $1
            and id < $2
            and $4
            and (not $5::boolean or failed_at is not null)
        order by id desc
        limit $3
    )
) as newest
