-- The newest messages below an id, with the sizes of their contents: a limited number of one day, by the index on their
-- ids.
--
--  $1, $2  the first id, and the first that is too new; both of one day
--  $3      how many
--  $4      whether only unfinished messages are read
--  $5      whether only failed ones are, by an index of their own
select
    coalesce(array_agg(id order by id desc), '{}') as "ids!",
    coalesce(array_agg(size_bytes order by id desc), '{}') as "sizes!"
from (
    (
        select id, octet_length(content)::bigint as size_bytes
        from message
        where id >= $1
            and id < $2
            and not $4::boolean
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
