-- Replaces the older rows of the tally by their sums, the new balance. Returns how many rows it replaced, without those of
-- the last balance.
--
-- The balance says where reading has to begin: at the first row that is left, or that a running transaction may still
-- add. A row that is newer than every transaction of this server comes from another server, from which the database was
-- copied; it is replaced like any other.
--
--  $1  the most rows
with bounds as materialized (
    select
        tally_from() as first,
        pg_snapshot_xmin(pg_current_snapshot()) as under_way,
        pg_snapshot_xmax(pg_current_snapshot()) as unborn
),
opening as materialized (
    select tally.ctid as place, tally.day, tally.status, tally.n, tally.xact
    from bounds
    join tally on tally.xact >= bounds.first
    where tally.is_opening
),
changes as materialized (
    select tally.ctid as place, tally.day, tally.status, tally.n, tally.xact
    from bounds
    join tally on tally.xact >= bounds.first
    where not tally.is_opening
    order by tally.xact
    limit $1
),
replaced as materialized (
    select place, day, status, n, xact
    from opening
    union all
    select place, day, status, n, xact
    from changes
),
deleted as (
    delete from tally
    using replaced
    where tally.ctid = replaced.place
),
-- The rows that are left are at least as new as the last one that was replaced.
next_start as materialized (
    select least(bounds.under_way, last_replaced.xact) as xact
    from bounds
    left join lateral (
        select replaced.xact
        from replaced
        where replaced.xact < bounds.unborn
        order by replaced.xact desc
        limit 1
    ) as last_replaced on true
),
balance as (
    insert into tally (day, status, n, xact, is_opening)
    select replaced.day, replaced.status, sum(replaced.n), next_start.xact, true
    from replaced
    cross join next_start
    group by replaced.day, replaced.status, next_start.xact
    having sum(replaced.n) <> 0
    union all
    -- Even if all sums are zero, one row says where reading has to begin.
    select date '1970-01-01', 'NOT_YET_SENT', 0, next_start.xact, true
    from next_start
)
select count(*) as "count!"
from changes
