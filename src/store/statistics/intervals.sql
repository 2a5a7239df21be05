-- Returns, for each interval, the number of accepted messages and the numbers of unfinished messages at its end. The
-- last interval is still in progress, so it gets the current numbers of unfinished messages.
--
--  $1, $2  the first minutes of the first and the last interval
--  $3      the length of an interval in minutes
select
    (
        select coalesce(sum(messages), 0)::bigint
        from statistics_accepted
        where minute >= start
            and minute < start + $3
    ) as "accepted!",
    counts.waiting as "waiting?", counts.retrying as "retrying?", counts.failed as "failed?"
from generate_series($1::bigint, $2::bigint, $3::bigint) as start
left join lateral (
    (
        select waiting, retrying, failed
        from statistics_status
        where start < $2
            and minute < start + $3
        order by minute desc
        limit 1
    )
    union all
    select waiting, retrying, failed
    from unfinished_counts()
    where start = $2
) as counts on true
order by start
