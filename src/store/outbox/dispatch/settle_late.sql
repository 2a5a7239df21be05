-- Adds late outcomes, which arrived after their lease was lost, to the history. Returns the messages that still exist.
--
-- Newer state is never overwritten. But accepted recipients are closed, and a message without open recipients counts as
-- sent. So does one that was canceled or has expired, as it would have if the acceptance had been known then.
--
--  $1      a `LateRecord` for each message, which may occur only once
--  $2, $3  the lowest and the highest id, so that only the partitions between them are read
with
-- The late attempts and the recipients that they show as accepted, for each message that still exists.
outcome as materialized (
    select outcome.*, message.client, message.recipient_count, message.is_erased
    from unnest($1::jsonb[]) as record
    cross join jsonb_to_record(record) as outcome (
        id uuid, attempts jsonb[], accepted_recipients smallint[]
    )
    cross join lateral (
        select client, cardinality(recipients) as recipient_count, octet_length(content) = 0 as is_erased
        from message
        where message.id = outcome.id
            and message.id between $2 and $3
        limit 1
    ) as message
),
-- The unfinished ones, with an attempt in progress counted. They are locked in the order of their ids.
unfinished as materialized (
    select
        id, status, open_recipients, provider, begun_at, outcome.accepted_recipients, outcome.recipient_count,
        pending.rounds + (begun_at is not null)::integer as rounds,
        pending.attempts + (begun_at is not null)::integer as attempts
    from outcome
    join pending using (id)
    order by pending.id
    for update of pending
),
-- The attempts to add to the history, without the provider's texts if the message was erased.
new_attempts as materialized (
    select
        id, ordinal, round, provider, started_at, duration_us, class, scope, code, provider_message_id, offered,
        skipped,
        case when not outcome.is_erased then detail end as detail,
        case
            when not outcome.is_erased then verdicts
            else (
                select jsonb_agg(each.verdict || '{"detail": ""}' order by each.index)
                from jsonb_array_elements(verdicts) with ordinality as each (verdict, index)
            )
        end as verdicts,
        ordinal = max(ordinal) over (partition by id) as is_last
    from outcome
    cross join read_attempts(outcome.id, outcome.attempts, $2, $3) as attempt
    where not attempt.is_stored
),
-- Which recipients stay open, for the messages that these attempts change.
newly_accepted as materialized (
    select
        unfinished.*,
        array(
            select recipient
            from unnest(coalesce(open_recipients, array(select generate_series(0, recipient_count - 1))::smallint[]))
                as recipient
            where recipient <> all (accepted_recipients)
            order by recipient
        ) as still_open
    from unfinished
    where cardinality(accepted_recipients) > 0
        and id in (select id from new_attempts)
),
-- A message without open recipients is sent, and leaves `pending`.
sent as (
    delete from pending
    using newly_accepted
    where pending.id = newly_accepted.id
        and cardinality(newly_accepted.still_open) = 0
    returning newly_accepted.*
),
-- Any other keeps its status and its lease, with fewer open recipients.
narrowed as (
    update pending
    set
        open_recipients = newly_accepted.still_open,
        accepted_before = true
    from newly_accepted
    where pending.id = newly_accepted.id
        and cardinality(newly_accepted.still_open) > 0
),
-- A message that has ended as unsent loses that status. Its event stays in the history.
corrected as (
    update event
    set status = null, finished_at = null, rounds = null, attempts = null
    from outcome
    cross join lateral (
        select ordinal, status, rounds, attempts
        from event
        where event.message_id = outcome.id
            and event.message_id between $2 and $3
            and event.status in ('CANCELED', 'EXPIRED')
        limit 1
    ) as final
    where cardinality(outcome.accepted_recipients) > 0
        and outcome.id in (select id from new_attempts)
        and event.message_id = outcome.id
        and event.message_id between $2 and $3
        and event.ordinal = final.ordinal
    returning outcome.id, outcome.client, final.status, final.rounds, final.attempts
),
-- Its client hears of it. For the other messages, a trigger of `pending` does this.
staged as (
    insert into status_event_staged (message_id, client, status)
    select corrected.id, corrected.client, 'SUCCESS_SENT'
    from corrected
    join status_subscription as subscription using (client)
    where subscription.kind = 'SENT'
        and subscription.expires_at > now()
),
all_sent as materialized (
    select id, status, rounds, attempts
    from sent
    union all
    select id, status, rounds, attempts
    from corrected
),
-- The sent ones are counted as such.
tallied as (
    insert into tally (day, status, n)
    select change.day, change.status, sum(change.n)
    from all_sent
    cross join tally_change(all_sent.id, all_sent.status, 'SUCCESS_SENT') as change
    group by change.day, change.status
),
-- An event for the lease of a process that is still sending one of them, since its outcome may never arrive.
reclaim_event as (
    select 'TAKEOVER'::event_kind as kind, id, provider, open_recipients as offered, interrupted.*
    from sent
    left join interrupted_attempt(begun_at, rounds) as interrupted on true
    where status = 'IN_PROCESS'
),
-- An event for each attempt. The last one of a sent message carries the final status.
late_event as (
    select
        'LATE_OUTCOME'::event_kind as kind, new_attempts.*, sent.rounds, sent.attempts,
        case when sent.id is not null then 'SUCCESS_SENT'::status end as status
    from new_attempts
    left join all_sent as sent
        on sent.id = new_attempts.id
        and new_attempts.is_last
),
-- The history gets both, the reclaim first. As in `settle.sql`, the join is a union.
history as (
    insert into event (
        message_id, at, finished_at,
        kind, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered, verdicts, skipped,
        status, rounds, attempts
    )
    select
        id, coalesce(started_at, now()), case when status is not null then now() end,
        kind, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered, verdicts, skipped,
        status, rounds, attempts
    from reclaim_event
    full join late_event using (kind, id, provider, offered, started_at, round, class, scope, code)
    order by id, ordinal nulls first
)
select id as "id!", id in (select id from new_attempts) as "is_new!"
from outcome
