-- Adds late outcomes, which arrived after their lease was lost, to the history. Each message may occur only once in the
-- input. Returns the messages that still exist.
--
-- Newer state is never overwritten. But accepted recipients are closed, and a message without open recipients counts as
-- sent.
--
-- Another process may still be sending a message that this statement marks as sent. That process loses its lease, so
-- its own outcome is late too, or never arrives. Its interrupted attempt is therefore recorded here as a `TAKEOVER`
-- entry, the history's name for a reclaim.
--
--  $1 … $15   the attempts
--  $16, $17   messages, and for each the accepted recipients
--  $18, $19   the lowest and the highest id, so that only the partitions between them are read
with outcome as materialized (
    select id, string_to_array(accepted, ',')::smallint[] as accepted
    from unnest($16::uuid[], $17::text[]) as outcome (id, accepted)
),
unfinished as materialized (
    select
        pending.id, pending.status, pending.open_recipients, pending.provider, pending.begun_at,
        pending.rounds + interrupted.attempts as rounds,
        pending.attempts + interrupted.attempts as attempts
    from outcome
    join pending on pending.id = outcome.id
    cross join lateral (
        select (pending.begun_at is not null)::integer as attempts
    ) as interrupted
    order by pending.id
    for update of pending
),
stored_message as materialized (
    select outcome.id, outcome.accepted, message.recipients, message.has_content
    from outcome
    cross join lateral (
        select cardinality(message.recipients) as recipients, octet_length(message.content) > 0 as has_content
        from message
        where message.id = outcome.id
            and message.id >= $18
            and message.id <= $19
        limit 1
    ) as message
),
new_attempts as materialized (
    select
        attempt.id, attempt.nth, attempt.round, attempt.provider, attempt.started_at, attempt.duration_us,
        attempt.class, attempt.scope, attempt.code,
        -- The provider's text is not stored for a message that was erased.
        case when stored_message.has_content then attempt.detail end as detail,
        attempt.provider_message_id, attempt.offered,
        case
            when stored_message.has_content then attempt.verdicts
            else (
                select jsonb_agg(each.verdict || '{"detail": ""}' order by each.index)
                from jsonb_array_elements(attempt.verdicts) with ordinality as each (verdict, index)
            )
        end as verdicts,
        attempt.skipped,
        max(attempt.nth) over (partition by attempt.id) as last_nth
    from attempts($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15) as attempt
    join stored_message on stored_message.id = attempt.id
    -- Skips attempts that are already stored, because this may be a retry after a lost reply.
    where not exists (
        select
        from event
        where event.message_id = attempt.id
            and event.message_id >= $18
            and event.message_id <= $19
            and event.at = attempt.started_at
            and event.provider = attempt.provider
            and event.round = attempt.round
            and event.kind in ('ATTEMPT', 'LATE_OUTCOME')
    )
),
newly_accepted as materialized (
    select
        unfinished.id, unfinished.status, unfinished.open_recipients, unfinished.provider, unfinished.begun_at,
        unfinished.rounds, unfinished.attempts, remaining.still_open,
        cardinality(remaining.still_open) = 0 as is_sent
    from unfinished
    join stored_message on stored_message.id = unfinished.id
    cross join lateral (
        select array(
            select recipient
            from unnest(coalesce(
                unfinished.open_recipients,
                array(select generate_series(0, stored_message.recipients - 1))::smallint[]
            )) as recipient
            where recipient <> all (stored_message.accepted)
            order by recipient
        ) as still_open
    ) as remaining
    where unfinished.status in (
            'IN_PROCESS', 'REQUIRED_RESEND', 'FAILED_RETRIES_EXHAUSTED', 'FAILED_OUTCOME_UNKNOWN'
        )
        and cardinality(stored_message.accepted) > 0
        and exists (select from new_attempts where new_attempts.id = unfinished.id)
),
finished as (
    delete from pending
    using newly_accepted
    where pending.id = newly_accepted.id
        and newly_accepted.is_sent
),
narrowed as (
    update pending
    set
        open_recipients = newly_accepted.still_open,
        accepted_before = true
    from newly_accepted
    where pending.id = newly_accepted.id
        and not newly_accepted.is_sent
),
tallied as (
    insert into tally (day, status, n)
    select day_of(id), status, sum(n)
    from (
        select id, status, -1 as n
        from newly_accepted
        where is_sent
        union all
        select id, 'SUCCESS_SENT', 1
        from newly_accepted
        where is_sent
    ) as change
    group by day_of(id), status
),
history as (
    insert into event (
        message_id, kind, at, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered,
        verdicts, skipped, status, finished_at, rounds, attempts
    )
    select
        id, kind, at, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered, verdicts,
        skipped, status, finished_at, rounds, attempts
    from (
        select
            id,
            -1 as nth,
            'TAKEOVER'::event_kind as kind,
            coalesce(begun_at, now()) as at,
            case when begun_at is not null then rounds end as round,
            provider,
            case when begun_at is not null then 'OUTCOME_UNKNOWN'::class end as class,
            -- WIRE is the scope of an outcome whose connection was lost before the answer.
            case when begun_at is not null then 'WIRE'::scope end as scope,
            case when begun_at is not null then 'takeover' end as code,
            null as detail,
            null as provider_message_id,
            null::bigint as duration_us,
            open_recipients as offered,
            null::jsonb as verdicts,
            null::jsonb as skipped,
            null::status as status,
            null::timestamptz as finished_at,
            null::integer as rounds,
            null::integer as attempts
        from newly_accepted
        where is_sent
            and status = 'IN_PROCESS'
        union all
        select
            new_attempts.id, new_attempts.nth, 'LATE_OUTCOME', new_attempts.started_at, new_attempts.round,
            new_attempts.provider, new_attempts.class, new_attempts.scope, new_attempts.code, new_attempts.detail,
            new_attempts.provider_message_id, new_attempts.duration_us, new_attempts.offered, new_attempts.verdicts,
            new_attempts.skipped,
            case when newly_accepted.id is not null then 'SUCCESS_SENT'::status end,
            case when newly_accepted.id is not null then now() end,
            newly_accepted.rounds, newly_accepted.attempts
        from new_attempts
        left join newly_accepted
            on newly_accepted.id = new_attempts.id
            and newly_accepted.is_sent
            and new_attempts.nth = new_attempts.last_nth
    ) as entry
    order by id, nth
)
select
    stored_message.id as "id!",
    exists (select from new_attempts where new_attempts.id = stored_message.id) as "is_new!"
from stored_message
