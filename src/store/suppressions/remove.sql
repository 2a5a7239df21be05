-- Removes entries from the suppression list, and returns their number. If an address was added a second time (see
-- `insert.sql`) and the filter does not match that second addition, the second addition replaces the entry.
--
-- Each `is true` makes Postgres look rows up in a hash table. As a join, the condition may compare each row with all
-- others, because Postgres expects only one.
--
--  $1 … $3  address, client and reason of the entries
--  $4 … $6  the reason and the period of the filter, or null
--  $7       the import that is undone, or null
with named as materialized (
    select
        address, client,
        (
            second_reason is not null
            and (
                second_reason::text <> $4::text
                or second_added_at < $5::timestamptz
                or second_added_at >= $6::timestamptz
                or $7::text not in (coalesce(second_import_id, ''), coalesce(left(second_import_id, 32), ''))
            )
        ) is true as is_replaced
    from suppression
    where address = any ($1::text[])
        and ((address, client, reason::text) in (select * from unnest($1::text[], $2::text[], $3::text[]))) is true
    -- Imports and delivery events lock rows in the same order.
    order by address, client
    for update
),
replaced as (
    update suppression
    set
        reason = second_reason,
        created_at = second_added_at,
        added_at = second_added_at,
        import_id = second_import_id,
        provider = null,
        message_id = null,
        code = '',
        detail = '',
        second_reason = null,
        second_added_at = null,
        second_import_id = null
    where address = any ($1::text[])
        and ((address, client) in (select address, client from named where is_replaced)) is true
),
deleted as (
    delete from suppression
    where address = any ($1::text[])
        and ((address, client) in (select address, client from named where not is_replaced)) is true
)
select count(*) as "count!"
from named
