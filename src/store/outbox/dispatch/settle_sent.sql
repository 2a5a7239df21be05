-- Stores the results of messages that the first provider accepted for every recipient at the first try. Returns the
-- leases that it settled; `delivery/change.rs` decides about all others.
--
-- Nearly every email passes here, so it takes arrays, which Postgres reads faster than JSON.
-- They are in the order of the ids. Locking the rows in that order avoids deadlocks.
with
-- The attempts of messages whose lease is still held, and that have no earlier attempt.
sent as materialized (
    select attempt.*, held.rounds
    from (
        select
            unnest($1::uuid[]) as id,
            unnest($2::bigint[]) as token,
            unnest($3::integer[]) as round,
            unnest($4::text[]) as provider,
            unnest($5::timestamptz[]) as started_at,
            unnest($6::bigint[]) as duration_us,
            unnest($7::text[]) as scope,
            unnest($8::text[]) as code,
            unnest($9::text[]) as detail,
            unnest($10::text[]) as provider_message_id,
            unnest($11::text[]) as offered,
            unnest($12::jsonb[]) as verdicts,
            unnest($13::jsonb[]) as skipped
    ) as attempt
    -- Forces an index lookup per ID, even if the planner estimates that the table is small.
    cross join lateral (
        select pending.rounds
        from pending
        where pending.id = attempt.id
            and pending.token = attempt.token
            and pending.attempts = 0
            and pending.open_recipients is null
            and not pending.accepted_before
        limit 1
        for update
    ) as held
),
-- They leave `pending`.
finished as (
    delete from pending
    where id = any (array(select id from sent))
),
-- The event of the attempt carries the final status. The successful round counts too.
history as (
    insert into event (
        message_id, kind, at, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered,
        verdicts, skipped, status, finished_at, rounds, attempts
    )
    select
        id, 'ATTEMPT', started_at, round, provider, 'ACCEPTED', scope::scope, code, detail, provider_message_id,
        duration_us, string_to_array(offered, ',')::smallint[], verdicts, skipped, 'SUCCESS_SENT', now(), rounds + 1, 1
    from sent
),
-- They are counted as sent.
tallied as (
    insert into tally (day, status, n)
    select counted.day, change.status, change.n
    from (
        select day_of(id) as day, count(*) as n
        from sent
        group by day_of(id)
    ) as counted
    cross join lateral (
        values ('IN_PROCESS'::status, -counted.n), ('SUCCESS_SENT', counted.n)
    ) as change (status, n)
)
select id as "id!", token as "token!"
from sent
