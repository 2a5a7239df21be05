-- Adds a million sent messages without content. They are a millisecond newer than the one message that is there, and
-- their IDs end in their numbers.
do $$
declare
    first message := (select message from message);
    millisecond bigint := ('x' || left(replace(first.id::text, '-', ''), 12))::bit(48)::bigint + 1;
    prefix text := lpad(to_hex(millisecond), 12, '0') || '70008000';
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
        (prefix || lpad(generate_series(1, 1000000)::text, 12, '0'))::uuid,
        'news', first.accepted_at, 'default', 'NORMAL', 'RESEND', '', '{a@b.example}', '{}', '', '', '', 0, 1, '';

    insert into event (message_id, ordinal, at, kind, class, provider, status, finished_at, rounds, attempts)
    select id, 0, accepted_at, 'ATTEMPT', 'ACCEPTED', 'primary', 'SUCCESS_SENT', accepted_at, 1, 1
    from message
    where client = 'news';

    insert into tally (day, status, n) values (day_of(rpad(prefix, 32, '0')::uuid), 'SUCCESS_SENT', 1000000);
    analyze message (id), event (message_id, status);
end
$$
