-- Releases the held messages among these. Their longest wait begins again, since it may have ended while the backup was
-- stored. That of a sign-in code or a reset does not: if it is over, the next claim fails the message.
--
-- The operator accepts that the original database may have sent a message, so it goes on as it would have without the
-- restore: an `unknown_since` that the restore has set is cleared. That of a lost reply stays, and so does the history.
--
-- Rows are locked in the order of their ids, to avoid deadlocks.
--
--  $1  the messages
--  $2  `retry.longest_wait`, for rows that do not store it
--  $3  whether to include those with HOLD that may have been sent
--  $4  whether to only count them
with input as materialized (
    select distinct id
    from unnest($1::uuid[]) as wanted (id)
    order by id
),
-- Forces an index lookup per ID, even if the planner estimates that the table is small.
decided as materialized (
    select
        found.id, found.is_sensitive,
        (
            select true
            from event
            where message_id = found.id
                and kind = 'TAKEOVER'
                and provider = ''
                and at = found.unknown_since
            limit 1
        ) is true as is_since_restore,
        case
            when found.is_sensitive and found.give_up_at <= now() then 'FAIL'
            when found.hold and found.unknown_since is not null and not $3 then 'KEEP'
            else 'SEND'
        end as decision
    from input
    cross join lateral (
        select id, give_up_at, hold, unknown_since, is_marked_sensitive(id) as is_sensitive
        from pending
        where pending.id = input.id
            and is_held(pending)
        limit 1
        for update
    ) as found
),
released as (
    update pending
    set
        due_at = least(greatest(due_before_restore, now()), expire_at),
        give_up_at = case
            when decided.is_sensitive then give_up_at
            else greatest(give_up_at, now() + coalesce(longest_wait_ms * interval '1 millisecond', $2::interval))
        end,
        unknown_since = case when decided.decision <> 'SEND' or not decided.is_since_restore then unknown_since end,
        -- In a trace, the next wait begins here, unless the message goes on waiting for its time.
        not_before = case when due_before_restore > now() then not_before else now() end,
        obstacle = null
    from decided
    where pending.id = decided.id
        and decided.decision <> 'KEEP'
        and not $4::boolean
)
select
    count(*) filter (where decision = 'SEND') as "released!",
    count(*) filter (where decision = 'KEEP') as "still_held!",
    count(*) filter (where decision = 'FAIL') as "too_old!"
from decided
