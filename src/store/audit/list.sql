-- Returns up to $5 entries with ids below $4, newest first. If given, $1 selects a client, $2 an action and $3 a
-- message.
--
-- The statement is planned for each call's parameters, so the planner reduces the `case` to one branch. Each branch
-- fits exactly one index.
select
    id, at, client, source, action, target,
    -- `terms` holds the conditions of the action's filter that may contain personal data, apart from the address.
    nullif(concat_ws(', ', address, terms), '') as private,
    messages, result
from audit_log
where
    case
        when $3::uuid is not null
            then messages @> array[$3] and coalesce(client = $1::text, true) and coalesce(action = $2::text, true)
        when $1 is not null and $2 is not null then client || ' ' || action = $1 || ' ' || $2
        when $1 is not null then client = $1
        when $2 is not null then action = $2
        else id > 0
    end
    and ($4::bigint is null or id < $4)
order by id desc
limit $5
