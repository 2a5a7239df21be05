-- The final status of a message and its last attempt, as columns of the event that ends it.
--
-- Why: settling, reclaiming and canceling all write such events.
--
-- Safe while an older version runs: it does not call the function.

-- Returns a row only if `status` finishes a message. Callers use a left join, so the columns of other events are null.
-- Postgres inlines the call.
create function final_columns(
    status status,
    rounds integer,
    attempts integer,
    last_attempt_at timestamptz,
    last_class class,
    last_provider text,
    last_code text,
    last_provider_message_id text
) returns table (
    status status,
    finished_at timestamptz,
    rounds integer,
    attempts integer,
    last_attempt_at timestamptz,
    last_class class,
    last_provider text,
    last_code text,
    last_provider_message_id text
)
language sql stable parallel safe
as $$
    select
        status, now(), rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id
    where status in ('EXPIRED', 'CANCELED', 'SUCCESS_SENT')
$$;
