-- Replaces the older rows of the tally with their sums. As in bookkeeping, these sums are called the opening balance.
-- Returns how many rows it replaced, not counting the rows of the previous balance.
--
-- `xact` is a transaction ID. Readers of the tally start at the `xact` of the balance, which `tally_from()` returns. So
-- that `xact` must not be higher than that of any row that remains, or that a running transaction may still add.
--
-- If a row's `xact` is higher than every transaction ID of this server, the database was copied from another server.
-- That row is replaced like any other.
--
--  $1  the maximum number of rows
with bounds as materialized (
    select
        tally_from() as first,
        pg_snapshot_xmin(pg_current_snapshot()) as oldest_running,
        pg_snapshot_xmax(pg_current_snapshot()) as first_unassigned
),
opening as materialized (
    select tally.ctid as row_address, tally.day, tally.status, tally.n, tally.xact, tally.changed_at
    from bounds
    join tally on tally.xact >= bounds.first
    where tally.is_opening
),
changes as materialized (
    select tally.ctid as row_address, tally.day, tally.status, tally.n, tally.xact, tally.changed_at
    from bounds
    join tally on tally.xact >= bounds.first
    where not tally.is_opening
    order by tally.xact
    limit $1
),
replaced as materialized (
    select row_address, day, status, n, xact, changed_at
    from opening
    union all
    select row_address, day, status, n, xact, changed_at
    from changes
),
deleted as (
    delete from tally
    using replaced
    where tally.ctid = replaced.row_address
),
-- The rows that are left are at least as new as the last one that was replaced.
next_start as materialized (
    select least(bounds.oldest_running, last_replaced.xact) as xact
    from bounds
    left join lateral (
        select replaced.xact
        from replaced
        where replaced.xact < bounds.first_unassigned
        order by replaced.xact desc
        limit 1
    ) as last_replaced on true
),
balance as (
    insert into tally (day, status, n, xact, is_opening, changed_at)
    select
        replaced.day, replaced.status, sum(replaced.n), next_start.xact, true,
        coalesce(max(replaced.changed_at) filter (where replaced.n > 0), now())
    from replaced
    cross join next_start
    group by replaced.day, replaced.status, next_start.xact
    having sum(replaced.n) <> 0
    union all
    -- Even if all sums are zero, one row says where reading has to begin.
    select date '1970-01-01', 'NOT_YET_SENT', 0, next_start.xact, true, now()
    from next_start
)
select count(*) as "count!"
from changes
