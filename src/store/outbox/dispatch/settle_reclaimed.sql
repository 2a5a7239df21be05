-- Stores the decisions for the messages of `reclaim.sql`. Returns the messages that it changed, in the form of
-- `claim.sql`; a message without a token has ended.
--
--  $1      a `ReclaimRecord` for each message
--  $2      the length of the lease
--  $3      the extra time for a message that waits again
--  $4, $5  the lowest and the highest id whose trace context is wanted
with
-- What `delivery::reclaim` has decided. Rows are locked in this order, to avoid deadlocks.
decision as (
    select decision.*
    from unnest($1::jsonb[]) as record
    cross join jsonb_to_record(record) as decision (
        id uuid,
        version text,        -- the `xmin` of the row that was read
        lane_ordinal bigint, -- the position of its lane in the request
        first_provider text, -- of that lane's chain
        status status,       -- IN_PROCESS, unless the message ends
        ended_by event_kind, -- the event that ends it, if there is one
        waits_again boolean, -- it is overdue, but none of its rounds has counted
        -- These are as in `pending`.
        token bigint, rounds integer, crashes integer, unknown_since timestamptz, possible_copies jsonb
    )
    order by decision.id
),
-- The next state of each row that is still as it was read (`before`). So no reclaim is recorded twice.
next_state as materialized (
    select
        decision.*, locked.before, locked.row_address,
        decision.status = 'IN_PROCESS' as is_claimed,
        decision.status in ('EXPIRED', 'CANCELED', 'SUCCESS_SENT') as is_finished,
        (before).ask_first or locked.is_interrupted as ask_first,
        (before).attempts + locked.is_interrupted::integer as attempts,
        coalesce(interrupted.started_at, (before).last_attempt_at) as last_attempt_at,
        coalesce(interrupted.class, (before).last_class) as last_class,
        coalesce(interrupted.code, (before).last_code) as last_code,
        case when locked.is_interrupted then (before).provider else (before).last_provider end as last_provider,
        case when not locked.is_interrupted then (before).provider_message_id end as provider_message_id
    from decision
    -- Forces an index lookup per ID, even if the planner estimates that the table is small.
    cross join lateral (
        select pending as before, pending.ctid as row_address, pending.begun_at is not null as is_interrupted
        from pending
        where pending.id = decision.id
            and pending.xmin::text = decision.version
        limit 1
        for update
    ) as locked
    left join interrupted_attempt((before).begun_at, decision.rounds) as interrupted on true
),
-- A finished message leaves `pending`.
finished as (
    delete from pending
    using next_state
    where pending.ctid = next_state.row_address
        and next_state.is_finished
),
-- Any other gets a lease, or fails and waits for an operator.
updated as (
    update pending
    set
        status = next_state.status,
        token = case when next_state.is_claimed then next_state.token end,
        due_at = case when next_state.is_claimed then now() + $2::interval end,
        failed_at = case when not next_state.is_claimed then now() end,
        give_up_at = case when next_state.waits_again then now() + $3::interval else pending.give_up_at end,
        longest_wait_ms = case
            when next_state.waits_again then extract(epoch from $3::interval) * 1000
            else pending.longest_wait_ms
        end,
        waits_again = pending.waits_again or next_state.waits_again,
        not_before = now(),
        -- If this were set for the whole batch, one message that keeps crashing its process would give all the others
        -- an unknown outcome at each crash.
        begun_at = null,
        provider = case
            when next_state.status = 'FAILED_OUTCOME_UNKNOWN' then coalesce(pending.provider, next_state.last_provider)
            when not next_state.is_claimed then null
            when next_state.ask_first then pending.provider
            else next_state.first_provider
        end,
        ask_first = next_state.is_claimed and next_state.ask_first,
        unknown_since = next_state.unknown_since,
        possible_copies = next_state.possible_copies,
        rounds = next_state.rounds,
        crashes = next_state.crashes,
        attempts = next_state.attempts,
        last_attempt_at = next_state.last_attempt_at,
        last_class = next_state.last_class,
        last_provider = next_state.last_provider,
        last_code = next_state.last_code,
        provider_message_id = next_state.provider_message_id
    from next_state
    where pending.ctid = next_state.row_address
        and not next_state.is_finished
    returning
        pending.id, pending.token, pending.give_up_at, pending.longest_wait_ms, pending.provider, pending.ask_first
),
-- Each message is counted under its next status.
tallied as (
    insert into tally (day, status, n)
    select change.day, change.status, sum(change.n)
    from next_state
    cross join tally_change(next_state.id, (before).status, next_state.status) as change
    group by change.day, change.status
    having sum(change.n) <> 0
),
-- An event for each lease that has expired.
reclaim_event as (
    select 'TAKEOVER'::event_kind as kind, id, (before).provider, (before).open_recipients as offered, interrupted.*
    from next_state
    left join interrupted_attempt((before).begun_at, rounds) as interrupted on true
    where (before).status = 'IN_PROCESS'
),
-- An event for each message that was canceled, has expired or is given up.
end_event as (
    select ended_by as kind, id, (before).skipped, final.*
    from next_state
    left join final_columns(
        status, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, provider_message_id
    ) as final on true
    where ended_by is not null
),
-- The history gets both, the reclaim first. As in `settle.sql`, the join is a union.
history as (
    insert into event (
        message_id, at, kind, round, provider, class, scope, code, offered, skipped, status,
        finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id
    )
    select
        id, coalesce(started_at, now()), kind, round, provider, class, scope, code, offered, skipped, status,
        finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id
    from reclaim_event
    full join end_event using (kind, id)
    order by id, kind
)
select
    now() as "now!",
    true as "has_own_marker!",
    next_state.lane_ordinal, updated.token as "token?", next_state.id, (before).due_at, next_state.rounds,
    next_state.attempts, (before).open_recipients, (before).accepted_before, next_state.unknown_since,
    case when next_state.last_class = 'OUTCOME_UNKNOWN' then next_state.last_provider end as unknown_provider,
    next_state.possible_copies, (before).expire_at,
    coalesce(updated.give_up_at, (before).give_up_at) as "give_up_at?",
    coalesce(updated.longest_wait_ms, (before).longest_wait_ms) as longest_wait_ms,
    (before).hold, updated.ask_first as "ask_first?",
    false as is_start_recorded,
    updated.provider, (before).size_bytes, (before).skipped,
    coalesce(
        (before).obstacle,
        case when (before).postponed_until > (before).due_at then 'CONTENT_STORE_UNAVAILABLE' end
    ) as obstacle,
    greatest((before).not_before, (before).last_attempt_at, (before).begun_at) as waiting_since,
    (before).status = 'IN_PROCESS' as "has_lease_expired!",
    case when not next_state.is_claimed then next_state.status::text end as ended_as,
    trace.traceparent as "traceparent?", trace.tracestate as "tracestate?",
    false as "needs_reclaim!",
    next_state.is_claimed and next_state.waits_again as "waits_again!",
    coalesce(next_state.ended_by = 'GAVE_UP', false) as "is_given_up!"
from next_state
left join updated using (id)
left join lateral (
    select traceparent, tracestate
    from message
    where message.id = next_state.id
        and message.id between $4 and $5
    limit 1
) as trace on true
order by next_state.lane_ordinal, (before).due_at
