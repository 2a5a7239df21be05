-- Deletes the idempotency keys, aliases and links to copies whose message was removed. Reads one batch of rows in the
-- order of their messages' ids, and returns the last of these ids, if there is one.
--
--  $1, $2  the lowest id, and the first id that is too high
--  $3      how many rows to read
with batch as materialized (
    select id, kind
    from (
        select message_id, 'key' from idempotency
        union all
        select message_id, 'alias' from message_alias
        union all
        select first_id, 'link' from copy_link
    ) as named (id, kind)
    where id >= $1
        and id < $2
    order by id
    -- The next batch begins after the last id, so this one needs all its rows.
    fetch first ($3::bigint) rows with ties
),
removed as materialized (
    select id, kind
    from batch
    where not exists (
        select
        from message
        where message.id = batch.id
            and message.id >= $1
            and message.id < $2
    )
),
deleted_keys as (
    delete from idempotency
    where message_id = any (array(select id from removed where kind = 'key'))
),
deleted_aliases as (
    delete from message_alias
    where message_id = any (array(select id from removed where kind = 'alias'))
),
deleted_links as (
    delete from copy_link
    where first_id = any (array(select id from removed where kind = 'link'))
)
select id as "id!"
from batch
order by id desc
limit 1
