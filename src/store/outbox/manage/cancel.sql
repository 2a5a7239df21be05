-- Cancels unfinished messages, and returns the resulting status of each. Waiting and failed messages end here. For a
-- message that is being sent, the request is recorded for the process that sends it.
--
-- The rules are those of the transition function in `delivery/transition.rs` for a canceled message.
-- `count_matching.sql` depends on them too. By those rules, a message that may have been sent is left to an operator. So
-- an operator's cancellation ends it, and its history keeps the unknown outcome.
--
-- Rows are locked in the order of their ids, to avoid deadlocks. The statement is idempotent.
--
--  $1      the messages
--  $2      the client that sent them; null: any
--  $3, $4  the lowest and the highest id, so that only the partitions between them are read
--  $5      whether to change nothing, and only return the result
--  $6      whether an operator cancels them
with input as materialized (
    select wanted.id, message.traceparent, message.tracestate
    from unnest($1::uuid[]) as wanted (id)
    cross join lateral (
        select traceparent, tracestate
        from message
        where message.id = wanted.id
            and message.id >= $3
            and message.id <= $4
            and ($2::text is null or message.client = $2)
        limit 1
    ) as message
    -- In a copy of the database, the messages must get their unknown outcome first.
    where (select bool_and(is_own) from restore_origin)
    order by wanted.id
),
-- Forces an index lookup per ID, even if the planner estimates that the table is small.
locked as materialized (
    select
        found.id, found.status, found.rounds, found.attempts, found.unknown_since, found.accepted_before,
        found.cancel_requested, found.last_attempt_at, found.last_class, found.last_provider, found.last_code,
        found.provider_message_id, found.lane, found.due_at, found.give_up_at, found.not_before, found.obstacle,
        found.longest_wait_ms, found.skipped, found.open_recipients, found.was_held,
        input.traceparent, input.tracestate
    from input
    cross join lateral (
        select
            pending.id, pending.status, pending.rounds, pending.attempts, pending.unknown_since,
            pending.accepted_before, pending.cancel_requested, pending.last_attempt_at, pending.last_class,
            pending.last_provider, pending.last_code, pending.provider_message_id, pending.lane, pending.due_at,
            pending.give_up_at, pending.longest_wait_ms, pending.not_before, pending.skipped, pending.open_recipients,
            pending.due_before_restore is not null as was_held,
            coalesce(
                pending.obstacle,
                case when pending.postponed_until > pending.due_at then 'CONTENT_STORE_UNAVAILABLE' end
            ) as obstacle
        from pending
        where pending.id = input.id
        limit 1
        for update
    ) as found
),
decided as materialized (
    select
        locked.id,
        locked.status as status_before,
        locked.rounds, locked.attempts, locked.cancel_requested, locked.last_attempt_at, locked.last_class,
        locked.last_provider, locked.last_code, locked.provider_message_id, locked.lane, locked.due_at,
        locked.give_up_at, locked.not_before, locked.obstacle, locked.skipped, locked.traceparent, locked.tracestate,
        locked.longest_wait_ms,
        -- Of the messages without an attempt, only one that was held needs a look at its history.
        locked.unknown_since is not null or (locked.attempts > 0 or locked.was_held) and (
            select true
            from unconfirmed_attempts(locked.id, $3, $4) as attempt
            where coalesce(attempt.recipients && locked.open_recipients, true)
            limit 1
        ) is true as is_unconfirmed,
        case
            when locked.status = 'IN_PROCESS' then null
            when locked.status = 'FAILED_OUTCOME_UNKNOWN' and not $6 then null
            when locked.unknown_since is not null and not $6 then 'FAILED_OUTCOME_UNKNOWN'
            when locked.accepted_before then 'SUCCESS_SENT'
            else 'CANCELED'
        end::status as new_status
    from locked
),
requested as (
    update pending
    set cancel_requested = true
    from decided
    where pending.id = decided.id
        and decided.status_before = 'IN_PROCESS'
        and not decided.cancel_requested
        and not $5::boolean
),
finished as (
    delete from pending
    using decided
    where pending.id = decided.id
        and decided.new_status in ('CANCELED', 'SUCCESS_SENT')
        and not $5
),
failed_unknown as (
    update pending
    set
        status = decided.new_status,
        due_at = null,
        -- A message that has failed before keeps that time.
        failed_at = coalesce(pending.failed_at, now()),
        -- `token` and `begun_at` are already null in the latest version of the row. But the row may still have been
        -- leased when the statement began, and Postgres checks the constraints against that older version too.
        token = null,
        begun_at = null,
        ask_first = false,
        cancel_requested = true
    from decided
    where pending.id = decided.id
        and decided.new_status = 'FAILED_OUTCOME_UNKNOWN'
        and not $5
),
history as (
    insert into event (
        message_id, kind, at, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider,
        last_code, last_provider_message_id
    )
    select
        decided.id, 'CANCELED', now(),
        final.status, final.finished_at, final.rounds, final.attempts, final.last_attempt_at, final.last_class,
        final.last_provider, final.last_code, final.last_provider_message_id
    from decided
    left join final_columns(
        decided.new_status, decided.rounds, decided.attempts, decided.last_attempt_at, decided.last_class,
        decided.last_provider, decided.last_code, decided.provider_message_id
    ) as final on true
    where decided.new_status is not null
        and not $5
),
tallied as (
    insert into tally (day, status, n)
    select change.day, change.status, sum(change.n)
    from decided
    cross join tally_change(decided.id, decided.status_before, decided.new_status) as change
    where not $5
    group by change.day, change.status
    having sum(n) <> 0
)
select
    decided.id as "id!",
    coalesce(decided.new_status, decided.status_before)::text as "status!",
    (decided.new_status is not null or decided.status_before = 'IN_PROCESS') as "is_canceled!",
    (decided.new_status is distinct from 'CANCELED' or decided.is_unconfirmed) as "may_have_been_sent!",
    -- The other columns are for the message's trace.
    decided.new_status is not null and not $5 as "has_ended!",
    now() as "now!",
    greatest(decided.not_before, decided.last_attempt_at) as waiting_since,
    decided.lane as "lane!", decided.due_at, decided.give_up_at as "give_up_at!", decided.rounds as "rounds!",
    decided.longest_wait_ms,
    decided.obstacle, decided.skipped, decided.traceparent as "traceparent!", decided.tracestate as "tracestate!"
from decided
