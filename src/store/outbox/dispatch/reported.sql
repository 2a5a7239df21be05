-- Returns the open recipients that have an attempt with an unknown outcome or a server error, and a delivery event that
-- shows that the provider has the email. An event that names no recipient of the message shows nothing.
--
-- The entry of a restore names no provider. Any provider's event counts for it, and supplies the name.
--
--  $1, $2, $3  the messages, and the lowest and the highest id, so that only the partitions between them are read
--  $4          whether an attempt in progress counts as unknown. It always does once its lease has expired
with unsettled as materialized (
    select
        found.id, found.open_recipients, found.may_narrow, found.rounds, found.provider, found.begun_at,
        found.interrupted_at
    from unnest($1::uuid[]) as wanted (id)
    -- Forces an index lookup per ID, even if the planner estimates that the table is small.
    cross join lateral (
        select
            pending.id, pending.open_recipients, pending.rounds, pending.provider, pending.begun_at,
            pending.failed_at is not null or (pending.attempts = 0 and pending.begun_at is null) as may_narrow,
            case when $4::boolean or pending.due_at <= now() then pending.begun_at end as interrupted_at
        from pending
        where pending.id = wanted.id
        limit 1
    ) as found
    -- Most messages have no event, which spares reading their history.
    where (select true from delivery_event where delivery_event.message_id = found.id limit 1)
)
select
    unsettled.id as "id!", unsettled.may_narrow as "may_narrow!", cardinality(message.open) as "open_count!",
    recipient.index as "recipient!", shown.provider as "provider!", shown.round as "round!",
    shown.received_at as "received_at!"
from unsettled
cross join lateral (
    select coalesce(unsettled.open_recipients, array(select generate_series(0, cardinality(recipients) - 1))::smallint[])
    from message
    where message.id = unsettled.id
        and message.id >= $2
        and message.id <= $3
    limit 1
) as message (open)
cross join unnest(message.open) as recipient (index)
cross join lateral (
    select coalesce(attempt.provider, report.provider) as provider, attempt.round, report.received_at
    from (
        select earlier.provider, earlier.round, earlier.at, earlier.is_unknown
        from unconfirmed_attempts(unsettled.id, $2, $3) as earlier
        where coalesce(recipient.index = any (earlier.recipients), true)
        union all
        select unsettled.provider, unsettled.rounds + 1, unsettled.interrupted_at, true
        where unsettled.interrupted_at is not null
    ) as attempt
    join delivery_event as report
        on report.message_id = unsettled.id
        and report.recipient_index = recipient.index
    -- An email that has arrived needs no further proof. A bounce or a delay must fit the attempt, because providers
    -- also report emails that they have refused in another attempt. A server error is usually such a refusal, so only
    -- an arrival through that provider counts for it.
    where case
            when report.kind in ('DELIVERED', 'COMPLAINED', 'UNSUBSCRIBED')
                then attempt.is_unknown or report.provider = attempt.provider
            when attempt.provider is null then report.received_at >= attempt.at and not exists (
                select
                from event as later
                where later.message_id = unsettled.id
                    and later.message_id between $2 and $3
                    and later.provider = report.provider
                    and later.at >= attempt.at
            )
            else attempt.is_unknown and report.provider = attempt.provider and report.received_at >= attempt.at
        end
        -- An event can overtake the reply to the current attempt. It says nothing about an earlier provider.
        and (
            report.provider = attempt.provider
            or (report.provider = unsettled.provider and report.received_at >= unsettled.begun_at) is not true
        )
    order by report.provider = attempt.provider desc nulls last, report.received_at, attempt.at
    limit 1
) as shown
order by unsettled.id, shown.provider, recipient.index
