-- Counts a 503 as a server error if a proxy had passed the request on. Its code is `503 PASSED_ON`.
--
-- Why: the provider may have sent such an email, as after a 500.
--
-- Safe while an older version runs: that version stores no such code. No data changes.

create or replace function server_errors(id uuid, min_id uuid, max_id uuid)
returns table (provider text, round integer, at timestamptz, recipients smallint[])
language sql stable parallel safe
as $$
    select event.provider, event.round, event.at, verdict.recipients
    from event
    cross join lateral (
        select array[own.recipient], own.class, own.code
        from jsonb_to_recordset(event.verdicts) as own (recipient smallint, class text, code text)
        union all
        select event.offered, event.class::text, event.code
        where event.verdicts is null
    ) as verdict (recipients, class, code)
    where event.message_id = id
        and event.message_id >= min_id
        and event.message_id <= max_id
        and (event.class = 'UNAVAILABLE' or event.verdicts is not null)
        and verdict.class = 'UNAVAILABLE'
        and verdict.code ~ '^(500|408|2[0-9][0-9]|503 PASSED_ON)( |$)'
$$;

comment on function server_errors is
    'The retried attempts with HTTP 500, 408, an error in a 2xx, or a 503 after the request was passed on. Null recipients: all.';
comment on column pending.possible_copies is
    'The provider and the start of each attempt that may have sent the message, oldest first, with refused_at if that provider has refused it since, and is_unread if its answer needs a mapping. Null: none. A retry by an operator clears it.';
