-- Stores the results of rounds whose lease is still held, and returns their leases. It is one statement, so every
-- reader sees each message exactly once: in `pending`, or with its final event.
--
-- Rarely, a process that has lost an earlier lease reports meanwhile that a recipient was accepted. That is a late
-- outcome, and `settle_late.sql` has then closed the recipient in the row.
--
--  $1      an `OutcomeRecord` for each round
--  $2, $3  the lowest and the highest id, so that only the partitions between them are read
--  $4      whether to return trace contexts
--
-- Each step uses only those above it:
--
--  read    input, outcome              the results, and the locked rows whose lease is still held
--          new_attempts, last_attempt  the attempts that the history lacks
--  decide  next_state                  one row for each message, with all that the writes need
--  write   finished, updated           `pending`: each row is either deleted or updated
--          tallied                     `tally`
--          attempt_event, end_event    the events, which `history` inserts into `event`
--  return  the last select             the lease and the status of each settled message
with
-- Unpacks what the dispatcher has decided after each round, by `delivery::next`.
input as (
    select input.*
    from unnest($1::jsonb[]) as record
    cross join jsonb_to_record(record) as input (
        id uuid,
        token bigint,
        attempts jsonb[],           -- its attempts, except those that were stored before a failover
        status status,
        due_at timestamptz,         -- of the next round; null if the message has failed or is finished
        open_recipients smallint[], -- those neither accepted nor rejected for good, such as deferred ones
        try_first text,             -- the provider that may have the message
        round_spent boolean,        -- the round counts toward `retry.max_rounds`
        any_accepted boolean,       -- a provider has accepted a recipient in this round
        all_closed boolean,         -- none of the recipients of the last attempt is tried again
        possible_copies jsonb,      -- all those of the message; null leaves the stored ones
        -- These are as in `pending`.
        unknown_since timestamptz, skipped jsonb, deferred_by text, obstacle text
    )
),
-- Keeps the results whose lease is still held, and locks each one's row as `before`, by id to avoid deadlocks.
outcome as materialized (
    select input.*, pending as before
    from input
    join pending using (id, token)
    order by pending.id
    for update of pending
),
-- Lists the attempts that are not in the history yet, which needs no search if the message had none before.
new_attempts as materialized (
    select
        outcome.id, ordinal, round, provider, started_at, duration_us, class, scope, code, detail, provider_message_id,
        offered, verdicts, attempt.skipped
    from outcome
    cross join read_attempts(outcome.id, outcome.attempts, $2, $3) as attempt
    where (before).attempts = 0
        or not attempt.is_stored
),
-- Picks the last of those attempts for each message, and counts them.
last_attempt as materialized (
    select distinct on (id)
        id, ordinal, provider, class, code, provider_message_id, started_at,
        count(*) over (partition by id)::integer as attempts
    from new_attempts
    order by id, ordinal desc
),
-- Decides the state of each message after its round, in four joins: `still`, `late`, `decided` and `ending`.
next_state as materialized (
    select
        id, token, decided.status, still.open_recipients, outcome.skipped, outcome.deferred_by, outcome.obstacle,
        -- A message that was canceled meanwhile is due immediately, so that the next claim ends it.
        case when (before).cancel_requested and outcome.due_at > now() then now() else outcome.due_at end as due_at,
        case decided.status when 'FAILED_OUTCOME_UNKNOWN' then (before).provider else decided.try_first end as provider,
        outcome.due_at is not null and decided.try_first is not null as ask_first,
        (before).accepted_before or outcome.any_accepted as accepted_before,
        coalesce((before).unknown_since, outcome.unknown_since) as unknown_since,
        coalesce(outcome.possible_copies, (before).possible_copies) as possible_copies,
        (before).rounds + outcome.round_spent::integer as rounds,
        (before).attempts + coalesce(last_attempt.attempts, 0) as attempts,
        coalesce(last_attempt.started_at, (before).last_attempt_at) as last_attempt_at,
        coalesce(last_attempt.class, (before).last_class) as last_class,
        coalesce(last_attempt.provider, (before).last_provider) as last_provider,
        coalesce(last_attempt.code, (before).last_code) as last_code,
        case
            when last_attempt.id is null then (before).provider_message_id
            else last_attempt.provider_message_id
        end as provider_message_id,
        decided.status in ('EXPIRED', 'CANCELED', 'SUCCESS_SENT') as is_finished,
        ending.kind as ended_by,
        last_attempt.ordinal as last_ordinal,
        outcome.status as round_status
    from outcome
    left join last_attempt using (id)
    -- `still` keeps open the recipients that the round has left, unless a late outcome has closed them in the row.
    cross join lateral (
        select array(
            select recipient
            from unnest(outcome.open_recipients) as recipient
            where (before).open_recipients is null
                or recipient = any ((before).open_recipients)
        ) as open_recipients
        offset 0 -- Computes it once, and not for each use.
    ) as still
    -- `late` says whether a late outcome, which the dispatcher did not know of, makes the message a sent one.
    cross join lateral (
        select (before).accepted_before and case
            when cardinality(outcome.open_recipients) > 0 then cardinality(still.open_recipients) = 0
            else outcome.status = 'FAILED_NOT_RETRYABLE' and outcome.all_closed
        end as is_sent
    ) as late
    -- `decided` has the status, and the provider to try first.
    -- After a round without an attempt, the message keeps the provider that it waits for.
    cross join lateral (
        select
            case
                when late.is_sent then 'SUCCESS_SENT'
                when outcome.due_at is null then outcome.status
                when (before).attempts = 0 and last_attempt.id is null then 'NOT_YET_SENT'
                else 'REQUIRED_RESEND'
            end as status,
            case
                when outcome.try_first is null and last_attempt.id is null and (before).ask_first then (before).provider
                else outcome.try_first
            end as try_first
        offset 0
    ) as decided
    -- `ending` says what has ended the message, if no attempt has.
    -- A sent message that still has open recipients was ended by a cancellation.
    cross join lateral (
        select case
            when decided.status = 'SUCCESS_SENT'
                and last_attempt.id is not null
                and (outcome.all_closed or late.is_sent) then null
            when decided.status in ('SUCCESS_SENT', 'CANCELED') then 'CANCELED'
            when decided.status = 'EXPIRED' then 'EXPIRED'
            when decided.status = 'FAILED_OUTCOME_UNKNOWN' and (before).cancel_requested then 'CANCELED'
            when decided.status not in ('FAILED_OUTCOME_UNKNOWN', 'FAILED_RETRIES_EXHAUSTED') then null
            when (before).expire_at <= now() then 'EXPIRED'
            when (before).give_up_at <= now() then 'GAVE_UP'
        end::event_kind as kind
    ) as ending
),
-- Deletes each finished message from `pending`.
finished as (
    delete from pending
    using next_state
    where pending.id = next_state.id
        and next_state.is_finished
),
-- Ends the lease of each other message, which then waits for its next round (`due_at`) or an operator (`failed_at`).
updated as (
    update pending
    set
        token = null,
        begun_at = null,
        postponed_until = null,
        not_before = now(),
        failed_at = case when next_state.due_at is null then now() end,
        due_at = next_state.due_at,
        status = next_state.status,
        open_recipients = next_state.open_recipients,
        accepted_before = next_state.accepted_before,
        provider = next_state.provider,
        ask_first = next_state.ask_first,
        deferred_by = next_state.deferred_by,
        unknown_since = next_state.unknown_since,
        possible_copies = next_state.possible_copies,
        skipped = next_state.skipped,
        obstacle = next_state.obstacle,
        rounds = next_state.rounds,
        attempts = next_state.attempts,
        last_attempt_at = next_state.last_attempt_at,
        last_class = next_state.last_class,
        last_provider = next_state.last_provider,
        last_code = next_state.last_code,
        provider_message_id = next_state.provider_message_id
    from next_state
    where pending.id = next_state.id
        and not next_state.is_finished
),
-- Moves each message to its next status in the tally.
tallied as (
    insert into tally (day, status, n)
    select change.day, change.status, sum(change.n)
    from next_state
    cross join tally_change(next_state.id, 'IN_PROCESS', next_state.status) as change
    group by change.day, change.status
),
-- Makes an event of each attempt, with the final status if that attempt has finished its message.
attempt_event as (
    select 'ATTEMPT'::event_kind as kind, new_attempts.*, final.status, final.rounds, final.attempts
    from new_attempts
    left join next_state as final
        on final.id = new_attempts.id
        and final.last_ordinal = new_attempts.ordinal
        and final.is_finished
        and final.ended_by is null
),
-- Makes an event of any other end.
end_event as (
    select ended_by as kind, id, skipped, final.*
    from next_state
    left join final_columns(
        status, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, provider_message_id
    ) as final on true
    where ended_by is not null
),
-- Inserts both kinds of events, the end last. Their kinds differ, so the join is a union that matches columns by name.
history as (
    insert into event (
        message_id, at, finished_at,
        kind, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered, verdicts, skipped,
        status, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id
    )
    select
        id, coalesce(started_at, now()), case when status is not null then now() end,
        kind, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered, verdicts, skipped,
        status, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id
    from attempt_event
    full join end_event using (kind, id, skipped, status, rounds, attempts)
    order by id, ordinal nulls last
)
-- Returns the lease and the status of each settled message.
select
    next_state.id as "id!", next_state.token as "token!", next_state.status::text as "status!",
    trace.traceparent as "traceparent?", trace.tracestate as "tracestate?"
from next_state
-- The trace of a message gets a span for its end, unless its round shows it as sent.
left join lateral (
    select traceparent, tracestate
    from message
    where $4
        and next_state.round_status <> 'SUCCESS_SENT'
        and (next_state.is_finished or next_state.due_at is null)
        and message.id = next_state.id
        and message.id between $2 and $3
    limit 1
) as trace on true
