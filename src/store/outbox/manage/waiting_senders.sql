-- Finds the 10,000 oldest emails that wait, although a round has tried to send them. Paused, restored and deferred
-- emails are left out. It scans all of `pending`. `BULK` emails come last.
--
--  $1  after how long an email has waited long, unless it is `BULK`
--  $2  `retry.longest_wait`, for rows that do not store it
select
    pending.id,
    lane.chain,
    lane.priority <> 'BULK'
        and give_up_at - coalesce(longest_wait_ms * interval '1 millisecond', $2::interval) <= now() - $1::interval
        as "has_waited_long!"
from pending
join lane on lane.id = pending.lane
where failed_at is null
    and not lane.paused
    and obstacle is distinct from 'RESTORED'
    and ((obstacle is not null and possible_copies is null) or (last_class <> 'DEFERRED' and deferred_by is null))
order by lane.priority = 'BULK', pending.id
limit 10000
