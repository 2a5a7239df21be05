-- Up to $5 entries with ids below $4, newest first: of client $1, action $2 and message $3, where these are given.
--
-- It is planned for each call, so conditions on null parameters are removed before an index is chosen.
select
    id,
    at,
    client,
    source,
    action,
    target,
    nullif(concat_ws(', ', address, terms), '') as private,
    messages,
    result
from audit_log
where ($1::text is null or client = $1)
    and ($2::text is null or action = $2)
    and ($3::uuid is null or messages @> array[$3])
    and ($4::bigint is null or id < $4)
    -- Only a list without a filter may use `audit_log_by_id`.
    and (num_nonnulls($1, $2, $3) > 0 or id > 0)
-- No index has the order `id + 0`, so the few entries of a message are found by their own index and then sorted.
order by case when $3 is null then id else id + 0 end desc
limit $5
