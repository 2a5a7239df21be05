-- What the statements that settle messages have in common. Postgres inlines the calls.
--
-- Why: each of them stores attempts or takeovers, and changes the tally.
--
-- Safe while an older version runs: it does not call these functions, and the function `attempts` stays for it.

create function read_attempts(id uuid, records jsonb[], min_id uuid, max_id uuid) returns table (
    round integer, provider text, started_at timestamptz, duration_us bigint, class class, scope scope, code text,
    detail text, provider_message_id text, offered smallint[], verdicts jsonb, skipped jsonb,
    ordinal bigint, is_stored boolean
)
language sql stable parallel safe
as $$
    select
        round, provider, started_at, duration_us, class, scope, code, detail, provider_message_id, offered, verdicts,
        skipped, ordinal,
        exists (
            select
            from event
            where event.message_id = read_attempts.id
                and event.message_id between min_id and max_id
                and event.at = attempt.started_at
                and event.provider = attempt.provider
                and event.round = attempt.round
                and event.kind in ('ATTEMPT', 'LATE_OUTCOME')
            offset 0 -- Forces an index lookup. The planner might otherwise hash all events between the bounds.
        )
    from unnest(records) with ordinality as input (record, ordinal)
    cross join jsonb_to_record(input.record) as attempt (
        round integer, provider text, started_at timestamptz, duration_us bigint, class class, scope scope, code text,
        detail text, provider_message_id text, offered smallint[], verdicts jsonb, skipped jsonb
    )
$$;

comment on function read_attempts is
    'Turns the attempts of a message from JSON into rows. `is_stored` says that its history has the attempt, as when a '
    'statement is retried after a lost reply. `min_id` and `max_id` limit the partitions that are searched.';

comment on function attempts is 'Turns attempts from arrays into rows. Only versions up to 0.8 call it.';

create function interrupted_attempt(begun_at timestamptz, round integer)
returns table (started_at timestamptz, round integer, class class, scope scope, code text)
language sql stable parallel safe
as $$
    select begun_at, round, 'OUTCOME_UNKNOWN'::class, 'WIRE'::scope, 'takeover'
    where begun_at is not null
$$;

comment on function interrupted_attempt is
    'The attempt that a lost lease has interrupted. It counts like a connection that was lost before the answer. '
    'Returns no row if no attempt had begun.';

create function tally_change(id uuid, old_status status, new_status status)
returns table (day date, status status, n integer)
language sql immutable parallel safe
as $$
    select day_of(id), change.status, change.n
    from (values (old_status, -1), (new_status, 1)) as change (status, n)
    where old_status <> new_status
$$;

comment on function tally_change is 'The rows for `tally` that move a message from one status to another.';

comment on function final_columns is
    'The columns of the event that finishes a message. Returns no row unless the status is SUCCESS_SENT, EXPIRED or '
    'CANCELED.';
