-- Finds due messages whose lease has expired, that are past their deadline, or that were canceled. It changes nothing.
--
-- Like `claim.sql`, it finds nothing unless the database has its own marker.
--
-- The row locks end with the statement. They only serve to skip rows that other transactions are changing.
--
--  $1, $2  lanes, and for each the earliest due time
--  $3      the maximum number of messages
--  $4      whether to read only messages that must be ended; paused lanes are then included
--  $5      whether to reclaim messages whose lease has expired
--  $6      whether a message that was never tried may wait again after `retry.longest_wait`
--  $7      the tokens of the caller's own leases, which are left out
select
    due.id, input.ordinal as "lane_ordinal!", due.version as "version!", $6 and due.may_wait_again as "may_wait_again!"
from unnest($1::integer[], $2::timestamptz[]) with ordinality as input (lane, since, ordinal)
cross join lateral (
    select pending.id, pending.xmin::text as version, waiting.may_wait_again
    from pending
    -- A message that no provider was ever asked about waits for as long as it takes, as under a daily limit. One that
    -- was refused without using up a round, or whose content cannot be read, gets one extra wait. A sign-in code
    -- or a reset gets none: weeks later, it would only alarm its recipient.
    cross join lateral (
        select (
            not pending.waits_again
            or (pending.attempts = 0 and coalesce(pending.obstacle, '') not like 'CONTENT%')
        ) and not is_marked_sensitive(pending.id) as may_wait_again
    ) as waiting
    where pending.lane = input.lane
        and pending.due_at >= input.since
        and pending.due_at <= now()
        and (
            pending.cancel_requested
            or pending.expire_at <= now()
            or (
                pending.give_up_at <= now()
                -- If $4 is true, leave out a message that was never tried and may wait again: it must not be ended.
                and not ($4 and $6 and pending.rounds = 0 and pending.begun_at is null and waiting.may_wait_again)
            )
            or (not $4 and pending.status = 'IN_PROCESS')
        )
        and (pending.status <> 'IN_PROCESS' or ($5 and pending.token <> all ($7::bigint[])))
        and ($4 or not (select lane.paused from lane where lane.id = input.lane))
    order by pending.due_at
    limit $3
    for update of pending skip locked
) as due
where (select bool_and(is_own) from restore_origin)
limit $3
