-- Stores the results of messages that the first provider accepted for every recipient at the first try. Returns the
-- leases that it settled; `settle.sql` handles all others.
--
-- Rows are locked in the order of their ids, to avoid deadlocks.
--
--  $1, $2    messages and tokens
--  $3 … $15  the attempt of each
with outcome as materialized (
    select
        id, token, round, provider, started_at, duration_us, class, scope, code, detail, provider_message_id, offered,
        verdicts, skipped
    from attempts($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15) as outcome
    order by id
),
-- Forces an index lookup per ID, even if the planner estimates that the table is small.
held as materialized (
    select found.id
    from outcome
    cross join lateral (
        select pending.id
        from pending
        where pending.id = outcome.id
            and pending.token = outcome.token
            and pending.attempts = 0
            and pending.open_recipients is null
            and not pending.accepted_before
        limit 1
        for update
    ) as found
),
deleted as (
    delete from pending
    where id = any (array(select id from held))
    returning id, rounds
),
sent as materialized (
    select
        outcome.id, outcome.token, deleted.rounds, outcome.round, outcome.provider, outcome.started_at,
        outcome.duration_us, outcome.class, outcome.scope, outcome.code, outcome.detail, outcome.provider_message_id,
        outcome.offered, outcome.verdicts, outcome.skipped
    from outcome
    join deleted on deleted.id = outcome.id
),
history as (
    insert into event (
        message_id, kind, at, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered,
        verdicts, skipped, status, finished_at, rounds, attempts
    )
    select
        id, 'ATTEMPT', started_at, round, provider, class, scope, code, detail, provider_message_id, duration_us,
        offered, verdicts, skipped, 'SUCCESS_SENT', now(),
        -- The successful round counts too.
        rounds + 1,
        1
    from sent
),
tallied as (
    insert into tally (day, status, n)
    select counted.day, change.status, change.n
    from (
        select day_of(id) as day, count(*) as n
        from deleted
        group by day_of(id)
    ) as counted
    cross join lateral (
        values ('IN_PROCESS'::status, -counted.n), ('SUCCESS_SENT', counted.n)
    ) as change (status, n)
)
select id as "id!", token as "token!"
from sent
