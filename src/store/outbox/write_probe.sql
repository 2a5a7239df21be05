-- Stores a message in the same tables as `accept.sql`, and rolls that back. It has no parameters, so that all of it is
-- one round trip.
savepoint before;
with stored as (
    insert into message (
        id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, correlation_id,
        traceparent, tracestate, size_bytes, content_version, content
    )
    select
        -- An id with the current time in its first 48 bits, from which `day_of` reads the day.
        (lpad(to_hex((extract(epoch from now()) * 1000)::bigint), 12, '0') || right(md5(random()::text), 20))::uuid,
        'postrider', now(), '', 'BULK', 'RESEND', '',
        '{}',
        '{}',
        '', '', '',
        length(content),
        0, content
    -- The filler is larger than half a page, so that each probe needs an unused page and fails if the disk is full. It
    -- consists of hashes because Postgres cannot compress them.
    from (
        select string_agg(sha256(int4send(n)), '') as content
        from generate_series(1, 132) as n
    ) as filler
    returning id, size_bytes
),
queued as (
    insert into pending (id, lane, status, due_at, give_up_at, hold, size_bytes)
    select id, 0, 'NOT_YET_SENT', now(), now(), false, size_bytes
    from stored
    returning id, status
)
insert into tally (day, status, n)
select day_of(id), status, 1
from queued;
rollback to savepoint before;
