-- Locks messages until the transaction ends. A finished message has no row, so each gets an advisory lock first. The
-- rows are locked too, against the statements of an ordinary email, which take no advisory lock.
--
--  $1, $2  the keys of the advisory locks and the messages, both sorted, which avoids deadlocks
select count(*) as "count!"
from unnest($2::uuid[]) as wanted (id)
-- Forces an index lookup per ID, even if the planner estimates that the table is small.
cross join lateral (
    select
    from pending
    where pending.id = wanted.id
    limit 1
    for update
) as found
where (select count(pg_advisory_xact_lock(key)) from unnest($1::bigint[]) as key) > 0
