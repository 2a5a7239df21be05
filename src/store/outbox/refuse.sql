-- Stores a refused request as a failed message, unless its id or its idempotency key is taken.
--
-- The reason is stored as an attempt without a provider. A message without content is
-- marked as canceled, like an erased one, so that it is never retried.
--
--  $1 … $14   the message
--  $15, $16   its lane, and when it expires
--  $17, $18   the code and the text of the reason
--  $19        the time for which it was scheduled
--  $20        whether it is sensitive
--  $21        for a sensitive message, the hash of the request without the body. It identifies a duplicate after the
--             body is removed
--  $22        the metadata
--  $23        whether its request or a phrase has marked it as sensitive
--  $24        how many of the recipients are in To; null without content
with new_key as (
    insert into idempotency (client, key, message_id, fingerprint, redacted_fingerprint)
    select $2::text, $11::text, $1::uuid, $12::bytea, $21::bytea
    where $11 is not null
    on conflict do nothing
    returning message_id
),
stored as (
    insert into message (
        id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type,
        correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata,
        send_at, to_count
    )
    select
        $1, $2, now(), $3::text,
        $4::text::priority,
        $5::text::unknown_outcome,
        $6::text,
        string_to_array($7::text, E'\n'),
        string_to_array($8::text, E'\n'),
        $9::text, $10::text, '', '', $11,
        length($14::bytea),
        $13::smallint, $14, $22::bytea,
        case when $19::timestamptz > now() then $19::timestamptz end,
        $24::smallint
    where $11 is null
        or exists (select from new_key)
    on conflict do nothing
    returning id, size_bytes
),
sensitive as (
    insert into sensitive_message (id, size_bytes, is_marked_itself)
    select id, size_bytes, $23::boolean
    from stored
    where $20::boolean
    on conflict do nothing
),
failed as (
    insert into pending (
        id, lane, status, failed_at, expire_at, give_up_at, hold, size_bytes, cancel_requested, rounds, attempts,
        last_attempt_at, last_provider, last_class, last_code, not_before
    )
    select
        id, $15::integer, 'FAILED_NOT_RETRYABLE', now(), $16::timestamptz, now(),
        $5 = 'HOLD',
        size_bytes,
        size_bytes = 0,
        1, 1, now(), '', 'MESSAGE_REJECTED', $17::text, $19::timestamptz
    from stored
),
history as (
    insert into event (message_id, at, kind, round, class, scope, duration_us, provider, code, detail)
    select id, now(), 'ATTEMPT', 1, 'MESSAGE_REJECTED', 'MESSAGE', 0, '', $17, $18::text
    from stored
)
insert into tally (day, status, n)
select day_of(id), 'FAILED_NOT_RETRYABLE', 1
from stored
