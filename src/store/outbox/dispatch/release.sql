-- Releases messages whose sending has not begun, if their leases are still held. Returns how many it released.
--
--  $1, $2  messages and tokens
--  $3      the delay until they are due
--  $4      why their content was not read, if that is the reason
with held as materialized (
    select pending.id
    from unnest($1::uuid[], $2::bigint[]) as lease (id, token)
    join pending
        on pending.id = lease.id
        and pending.token = lease.token
    order by pending.id
    for update of pending
),
released as (
    update pending
    set
        status = case when pending.attempts = 0 then 'NOT_YET_SENT' else 'REQUIRED_RESEND' end::status,
        -- If it was canceled meanwhile, the next claim ends it immediately.
        due_at = case
            when pending.cancel_requested then now()
            else least(now() + $3::interval, pending.expire_at, pending.give_up_at)
        end,
        postponed_until = case when $3::interval > '0' then now() + $3::interval end,
        -- In a trace, the next wait begins here.
        not_before = now(),
        token = null,
        begun_at = null,
        provider = case when pending.ask_first then pending.provider end,
        obstacle = $4
    from held
    where pending.id = held.id
    returning pending.id, pending.status
),
tallied as (
    insert into tally (day, status, n)
    select change.day, change.status, sum(change.n)
    from released
    cross join tally_change(released.id, 'IN_PROCESS', released.status) as change
    group by change.day, change.status
)
select count(*) as "count!"
from released
