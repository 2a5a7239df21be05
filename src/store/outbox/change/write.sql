-- Writes what `delivery/change.rs` has decided for a batch of messages: the row, the history, the tally and the
-- record of a partly sent message. It has no rule of its own. Returns the messages that it has written; it leaves out one
-- whose row has changed since it was read.
--
-- It is one statement, so every reader sees each message exactly once: in `pending`, or with its final event.
--
--  $1      a `ChangeRecord` for each message, in the order of the ids. Locking the rows in that order avoids deadlocks
--  $2, $3  the lowest and the highest id, so that only the partitions between them are read
with unchanged as materialized (
    select
        change.id, change.client, change.old_status, change.status, change.next, change.entries, change.refused,
        found.row_address
    from unnest($1::jsonb[]) as record
    cross join jsonb_to_record(record) as change (
        id uuid,
        client text,
        version text, -- the `xmin` of the row that was read; null if the message was finished
        old_status status,
        status status,
        next pending, -- null if the message is finished
        entries event[],
        refused partly_sent[]
    )
    -- Forces an index lookup per ID, even if the planner estimates that the table is small.
    left join lateral (
        select pending.ctid as row_address
        from pending
        where pending.id = change.id
            and pending.xmin::text = change.version
        limit 1
        for update
    ) as found on true
    where change.version is null
        or found.row_address is not null
),
deleted as (
    delete from pending
    where ctid = any (array(select row_address from unchanged where (next).status is null))
),
updated as (
    update pending
    set (
        status, due_at, failed_at, token, begun_at, open_recipients, accepted_before, unknown_since, possible_copies,
        provider, ask_first, hold, cancel_requested, rounds, attempts, crashes, last_attempt_at, last_provider,
        last_class, last_code, provider_message_id, skipped, deferred_by, obstacle, not_before, postponed_until,
        due_before_restore, give_up_at, longest_wait_ms, waits_again
    ) = (
        select
            status, due_at, failed_at, token, begun_at, open_recipients, accepted_before, unknown_since,
            possible_copies, provider, ask_first, hold, cancel_requested, rounds, attempts, crashes, last_attempt_at,
            last_provider, last_class, last_code, provider_message_id, skipped, deferred_by, obstacle, not_before,
            postponed_until, due_before_restore, give_up_at, longest_wait_ms, waits_again
        from (select (unchanged.next).*) as next
    )
    from unchanged
    where pending.ctid = unchanged.row_address
        and (unchanged.next).status is not null
),
-- A finished message that gets another status has the old one taken off its event.
reopened as (
    update event
    set status = null, finished_at = null, rounds = null, attempts = null
    where message_id = any (array(select id from unchanged where row_address is null and status <> old_status))
        and message_id between $2 and $3
        and status is not null
    returning message_id as id
),
-- The join makes Postgres take the old status off before `history` inserts the next one.
written as materialized (
    select unchanged.id, client, old_status, status, entries, reopened.id is not null as is_reopened
    from unchanged
    left join reopened using (id)
),
history as (
    insert into event (
        message_id,
        at, kind, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered, verdicts,
        skipped, cancel_cause, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider,
        last_code, last_provider_message_id
    )
    select
        written.id,
        at, kind, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered, verdicts,
        skipped, cancel_cause, entry.status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider,
        last_code, last_provider_message_id
    from written
    cross join unnest(written.entries) with ordinality as entry
    order by written.id, entry.ordinality
),
tallied as (
    insert into tally (day, status, n)
    select change.day, change.status, sum(change.n)
    from written
    cross join tally_change(written.id, written.old_status, written.status) as change
    group by change.day, change.status
    having sum(change.n) <> 0
),
refusals as (
    insert into partly_sent (message_id, class, client, provider, recipients)
    select unchanged.id, refusal.class, unchanged.client, refusal.provider, refusal.recipients
    from unchanged
    cross join unnest(unchanged.refused) as refusal
    on conflict do nothing
),
-- For the other messages, triggers of `pending` stage the status event.
staged as (
    insert into status_event_staged (message_id, client, status)
    select written.id, client, written.status
    from written
    join status_subscription as subscription using (client)
    where written.is_reopened
        and subscription.kind = status_event_kind(written.status)
        and subscription.expires_at > now()
)
select id as "id!"
from written
