-- Requeues failed messages with fresh counts of rounds, crashes and possible copies, and returns how many there are in
-- each lane. Each message is sent to its open recipients, except those for whom a copy replaces it. A copy that is
-- replaced for all is skipped.
--
-- It skips canceled messages and those past their `expire_at`, which must not be sent. It skips messages with an
-- unknown outcome unless $2 is true; the caller leaves out the others that may have arrived.
-- It skips a sign-in code or a reset whose longest wait is over, unless $6 is true.
-- `count_matching.sql` and `backlog.sql` have these conditions; the latter ignores copies.
--
-- A message with an unknown outcome goes first to the provider that may have it, which may deduplicate it by its key.
-- The operator who retries it accepts a duplicate, so HOLD is turned off.
--
-- Rows are locked in the order of their ids, to avoid deadlocks.
--
--  $1  the messages
--  $2  whether to include those of unknown outcome
--  $3  how long they may wait from now on
--  $4  whether to only count them
--  $5  how many to retry at most, lowest ids first; null: all
--  $6  whether the operator has named this one message
with input as materialized (
    select distinct id
    from unnest($1::uuid[]) as wanted (id)
    order by id
),
-- Forces an index lookup per ID, even if the planner estimates that the table is small.
locked as materialized (
    select found.id, found.lane, found.status, found.is_untried, found.may_be_sent, copies.without_copy
    from input
    cross join lateral (
        select
            pending.id, pending.lane, pending.status, pending.unknown_since,
            pending.attempts = 0 as is_untried,
            coalesce(pending.last_class = 'OUTCOME_UNKNOWN', false) as may_be_sent
        from pending
        where pending.id = input.id
            and pending.failed_at is not null
            and (pending.status <> 'FAILED_OUTCOME_UNKNOWN' or $2)
            and not pending.cancel_requested
            and (pending.expire_at is null or pending.expire_at > now())
            and ($6 or pending.give_up_at > now() or not is_marked_sensitive(pending.id))
        limit 1
        for update
    ) as found
    -- A provider deduplicates a retry only if it has the same recipients.
    left join lateral (
        select unsent_without_copy(found.id) as without_copy
        where found.unknown_since is null
        offset 0
    ) as copies on true
    where copies.without_copy is distinct from '{}'
        or (select first_id is null from copy_family(found.id) where id = found.id)
    limit $5
),
retried as (
    update pending
    set
        status = case when locked.is_untried then 'NOT_YET_SENT' else 'REQUIRED_RESEND' end::status,
        due_at = greatest(now(), pending.not_before),
        failed_at = null,
        give_up_at = greatest(now(), pending.not_before) + $3::interval,
        longest_wait_ms = extract(epoch from $3::interval) * 1000,
        waits_again = false,
        rounds = 0,
        crashes = 0,
        possible_copies = null,
        hold = pending.hold and locked.status <> 'FAILED_OUTCOME_UNKNOWN',
        ask_first = locked.may_be_sent,
        provider = case when locked.may_be_sent then pending.last_provider end,
        -- If no recipient is open, all were refused. Null means that all of them are tried again.
        open_recipients = case
            when pending.open_recipients && locked.without_copy
                then array(select unnest(pending.open_recipients) intersect select unnest(locked.without_copy) order by 1)
            when locked.without_copy <> '{}' then locked.without_copy
            when cardinality(pending.open_recipients) > 0 then pending.open_recipients
        end,
        deferred_by = null,
        obstacle = null,
        skipped = null
    from locked
    where pending.id = locked.id
        and not $4::boolean
    returning pending.id, locked.status as status_before, pending.status
),
history as (
    insert into event (message_id, kind, at)
    select id, 'RETRIED', now()
    from retried
),
tallied as (
    insert into tally (day, status, n)
    select change.day, change.status, sum(change.n)
    from retried
    cross join tally_change(retried.id, retried.status_before, retried.status) as change
    group by change.day, change.status
)
select
    lane as "lane!",
    count(*) as "count!"
from locked
group by lane
