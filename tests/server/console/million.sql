-- Adds 1,000,000 sent and 10,000 failed messages without content. They are a millisecond newer than the one message
-- that is there, and their IDs end in their numbers. The sent ones have the highest IDs.
do $$
declare
    first message := (select message from message);
    millisecond bigint := ('x' || left(replace(first.id::text, '-', ''), 12))::bit(48)::bigint + 1;
    prefix text := lpad(to_hex(millisecond), 12, '0') || '7000';
    day regclass;
begin
    -- Without the write-ahead log the inserts are faster.
    for day in select inhrelid from pg_inherits where inhparent in ('message'::regclass, 'event'::regclass) loop
        execute format('alter table %s set unlogged, set (autovacuum_enabled = false)', day);
    end loop;

    insert into message (
        id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags,
        correlation_id, traceparent, tracestate, size_bytes, content_version, content
    )
    select
        (prefix || kind.digits || lpad(generate_series(1, kind.count)::text, 12, '0'))::uuid,
        kind.client, first.accepted_at, 'default', 'NORMAL', 'RESEND', '', '{a@b.example}', '{}', '', '', '', 0, 1, ''
    from (values ('billing', '8000', 10000), ('news', '8001', 1000000)) as kind (client, digits, count);

    with lane as (
        insert into lane (chain, priority, client) values ('default', 'NORMAL', 'billing') returning id
    )
    insert into pending (
        id, lane, status, failed_at, give_up_at, hold, attempts, last_attempt_at, last_provider, last_class
    )
    select message.id, lane.id, 'FAILED_RETRIES_EXHAUSTED', now(), now(), false, 1, now(), 'primary', 'UNAVAILABLE'
    from message, lane
    where message.client = 'billing';

    insert into event (message_id, ordinal, at, kind, class, provider, status, finished_at, rounds, attempts)
    select id, 0, accepted_at, 'ATTEMPT', 'ACCEPTED', 'primary', 'SUCCESS_SENT', accepted_at, 1, 1
    from message
    where client = 'news';

    insert into tally (day, status, n)
    select day_of(rpad(prefix, 32, '0')::uuid), added.status::status, added.count
    from (values ('SUCCESS_SENT', 1000000), ('FAILED_RETRIES_EXHAUSTED', 10000)) as added (status, count);
    analyze message (id), event (message_id, status), pending;
end
$$
