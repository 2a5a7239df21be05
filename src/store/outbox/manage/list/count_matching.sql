-- Counts how many of the messages that match a filter would be canceled or retried. It locks nothing.
--
-- The filter is that of `summaries.sql`, without the conditions that need a history. The conditions of the counts are
-- those of `cancel.sql` and `retry.sql`. Only its history shows whether a message with events, copies or an unclear
-- answer is retried, so such messages are returned instead of counted.
--
--  $1, $2  the range of ids; the end is exclusive
--  $3      the statuses, all of which the action takes
--  $4 …    the other conditions of the filter; null matches anything
--  $17     whether the action is a retry
--  $18     whether only held messages match
with matched as (
    select
        pending.id,
        $17::boolean and (
            pending.status = 'FAILED_OUTCOME_UNKNOWN'
            or (select true from delivery_event where message_id = pending.id limit 1) is true
            or exists (select from copy_link) and exists (select from copy_family(pending.id))
            or (select true from unconfirmed_attempts(pending.id, $1, $2) limit 1) is true
            or (
                select true
                from event
                where message_id = pending.id
                    and message_id between $1 and $2
                    and (verdicts is not null or provider = '')
                limit 1
            ) is true
        ) as needs_history,
        not $17 and (
            pending.status = 'IN_PROCESS'
            or pending.unknown_since is not null
            or pending.accepted_before
            or (pending.attempts > 0 or pending.due_before_restore is not null) and (
                select true
                from unconfirmed_attempts(pending.id, $1, $2) as attempt
                where coalesce(attempt.recipients && pending.open_recipients, true)
                limit 1
            ) is true
        ) as may_be_sent
    from pending
    -- Finds each message by its id, however many finished ones there are.
    cross join lateral (
        select
        from message
        where message.id = pending.id
            and ($4::text is null or client = $4)
            and ($5::text is null or correlation_id = $5)
            and ($6::text is null or document_type = $6)
            and ($7::text is null or tags @> array[$7])
            and ($15::text is null or sender ~ $15)
            and (
                coalesce($8::text, $14::text) is null
                or exists (
                    select
                    from unnest(recipients) as recipient
                    where ($8 is null or recipient ~ $8)
                        and ($14 is null or right(recipient, length($14) + 1) = '@' || $14)
                )
            )
            and ($9::timestamptz is null or accepted_at >= $9)
            and ($10::timestamptz is null or accepted_at < $10)
        limit 1
    ) as message
    where pending.id >= $1
        and pending.id < $2
        and pending.status::text = any ($3::text[])
        and ($11::text is null or coalesce(pending.last_provider, '') = $11)
        and ($12::text is null or pending.last_class::text = $12)
        and ($13::integer is null or pending.lane = $13)
        and ($16::boolean is null or is_scheduled(pending) = $16)
        and not ($17 and (pending.cancel_requested or (pending.expire_at <= now()) is true))
        and not ($17 and pending.give_up_at <= now() and is_marked_sensitive(pending.id))
        and (not $18::boolean or is_held(pending))
    offset 0
)
select
    count(*) filter (where not needs_history) as "messages!",
    count(*) filter (where may_be_sent) as "maybe_sent!",
    coalesce(array_agg(id) filter (where needs_history), '{}') as "undecided!"
from matched
