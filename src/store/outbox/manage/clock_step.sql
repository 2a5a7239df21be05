-- Brings forward the messages and webhooks that began to wait while the database's clock was ahead. Their wait began in
-- the future, so it is taken to begin at this moment, and to last as long.
--
-- If the clock is behind instead, these messages are retried early once. The limit on their copies still holds.
--
-- The skipped providers are dropped, since their times are as wrong. The next round finds them again.
--
--  $1  how far in the future a wait must have begun
with webhooks as (
    update webhook_queue
    set due_at = due_at - (last_attempt_at - now()),
        last_attempt_at = now()
    where last_attempt_at > now() + $1::interval
        and lease is null
),
waiting as (
    select id, coalesce(not_before, due_at) - now() as ahead
    from pending
    where status in ('NOT_YET_SENT', 'REQUIRED_RESEND')
        and coalesce(not_before, due_at) > now() + $1::interval
        and case
            -- For a request that the SQL intake has refused, `not_before` is its `send_at`.
            when not_before is not null then last_provider is distinct from ''
            -- It was never claimed. Unlike a scheduled message, it was due when it was accepted. The first 48 bits of
            -- its ID are that time, in milliseconds.
            else due_at - $1::interval
                <= to_timestamp(('x' || left(replace(id::text, '-', ''), 12))::bit(48)::bigint / 1000)
        end
    limit 5000
    for update skip locked
)
update pending
set due_at = case when obstacle = 'RESTORED' then due_at else greatest(due_at - waiting.ahead, now()) end,
    not_before = now(),
    last_attempt_at = case when last_attempt_at > now() then last_attempt_at - waiting.ahead else last_attempt_at end,
    unknown_since = case when unknown_since > now() then unknown_since - waiting.ahead else unknown_since end,
    postponed_until = postponed_until - waiting.ahead,
    skipped = null,
    possible_copies = (
        select jsonb_agg(
            jsonb_set(copy, '{at}', to_jsonb(least((copy ->> 'at')::timestamptz, now()))) order by ordinal
        )
        from jsonb_array_elements(possible_copies) with ordinality as copies (copy, ordinal)
    )
from waiting
where pending.id = waiting.id
