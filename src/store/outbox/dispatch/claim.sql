-- Claims due messages from lanes, starting in each lane at the given due time, and returns the rows that it found.
--
-- Messages that need a reclaim (expired lease, past their deadline, or canceled) are returned but not claimed;
-- `reclaim.sql` reads them. If nothing is found, one row contains the database's time.
--
-- It finds nothing unless the database has its own marker, since the original of a copy may have sent these messages.
--
-- This runs for every batch with a cached plan, so it is written to allow only one plan: rows are found through the
-- index on `due_at`, and updated by `ctid`. Lanes are scanned in the given order, until the total limit is reached.
--
--  $1 … $4  lanes, and for each the earliest due time, the maximum number of messages, and the provider to try first
--  $5       the maximum number of messages over all lanes
--  $6       the length of the lease
--  $7       a token for each message
--  $8       whether to return messages whose lease has expired
--  $9       the tokens of the caller's own leases, which are left out
with origin as materialized (
    select bool_and(is_own) is true as is_own
    from restore_origin
),
found as materialized (
    select
        row_number() over () as ordinal,
        input.ordinal as lane_ordinal,
        due.row_address, due.id, due.due_at, due.status, due.rounds, due.attempts, due.open_recipients,
        due.accepted_before, due.unknown_since, due.unknown_provider, due.possible_copies, due.expire_at,
        due.give_up_at, due.longest_wait_ms, due.hold, due.ask_first,
        case when due.ask_first then due.provider else input.provider end as provider,
        due.size_bytes, due.skipped, due.obstacle, due.waiting_since,
        due.status = 'IN_PROCESS'
            or due.cancel_requested
            or due.give_up_at <= now()
            or coalesce(due.expire_at <= now(), false) as needs_reclaim
    from unnest($1::integer[], $2::timestamptz[], $3::integer[], $4::text[])
        with ordinality as input (lane, since, size, provider, ordinal)
    cross join lateral (
        select
            pending.ctid as row_address,
            pending.id, pending.due_at, pending.status, pending.rounds, pending.attempts, pending.open_recipients,
            pending.accepted_before, pending.unknown_since, pending.possible_copies,
            case when pending.last_class = 'OUTCOME_UNKNOWN' then pending.last_provider end as unknown_provider,
            pending.expire_at, pending.give_up_at, pending.longest_wait_ms,
            pending.hold, pending.ask_first, pending.provider, pending.size_bytes, pending.skipped,
            pending.cancel_requested,
            -- Unblocking clears the reason, and makes a message due before the end of its postponement.
            coalesce(
                pending.obstacle,
                case when pending.postponed_until > pending.due_at then 'CONTENT_STORE_UNAVAILABLE' end
            ) as obstacle,
            greatest(pending.not_before, pending.last_attempt_at) as waiting_since
        from pending
        where pending.lane = input.lane
            and pending.due_at >= input.since
            and pending.due_at <= now()
            and (pending.status <> 'IN_PROCESS' or ($8 and pending.token <> all ($9::bigint[])))
            -- Not a join, which could change the order of the lanes.
            and not (select lane.paused from lane where lane.id = input.lane)
        order by pending.due_at
        limit input.size
        for update of pending skip locked
    ) as due
    where (select is_own from origin)
    limit $5
),
claimed as (
    update pending
    set
        status = 'IN_PROCESS',
        due_at = now() + $6::interval,
        token = ($7::bigint[])[found.ordinal],
        -- With HOLD, `record_attempt.sql` records the start. Otherwise the attempt may begin immediately.
        begun_at = case when not found.hold then now() end,
        provider = found.provider,
        not_before = now()
    from found
    where pending.ctid = found.row_address
        and not found.needs_reclaim
    returning found.ordinal, found.id, found.status
),
tallied as (
    insert into tally (day, status, n)
    select counted.day, change.status, change.n
    from (
        select day_of(id) as day, status, count(*) as n
        from claimed
        group by day_of(id), status
    ) as counted
    cross join lateral (
        values (counted.status, -counted.n), ('IN_PROCESS', counted.n)
    ) as change (status, n)
)
select
    now() as "now!",
    origin.is_own as "has_own_marker!",
    found.lane_ordinal,
    case when found.ordinal = any (array(select ordinal from claimed)) then ($7::bigint[])[found.ordinal] end as token,
    found.id, found.due_at, found.rounds, found.attempts, found.open_recipients, found.accepted_before,
    found.unknown_since, found.unknown_provider, found.possible_copies, found.expire_at, found.give_up_at,
    found.longest_wait_ms, found.hold, found.ask_first,
    not found.hold as is_start_recorded,
    found.provider, found.size_bytes, found.skipped, found.obstacle, found.waiting_since,
    coalesce(found.needs_reclaim, false) as "needs_reclaim!"
from origin
left join found on true
