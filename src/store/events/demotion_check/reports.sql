-- Returns the deliveries, delays and bounces that a provider has reported between two positions, newest first.
--
--  $1      the provider
--  $2, $3  the range of positions; the start is exclusive
--  $4      the maximum number of events to read, of all providers
--  $5      the replacement for an erased address
--  $6, $7  the lowest and the highest id of their messages, so that only the partitions between them are read
--
-- The index is on (client, position), so events are read per client. Every client that has sent has a row in `lane`.
with newest as materialized (
    select of_client.message_id, of_client.position, of_client.provider, of_client.kind, of_client.cause,
        of_client.recipient_index, of_client.recipient, of_client.occurred_at, of_client.received_at
    from (select distinct client from lane) as clients
    cross join lateral (
        select message_id, position, provider, kind, cause, recipient_index, recipient, occurred_at, received_at
        from delivery_event
        where delivery_event.client = clients.client
            and position > $2
            and position <= $3
        order by position desc
        limit $4
    ) as of_client
    order by of_client.position desc
    limit $4
)
select
    newest.position as "position!",
    newest.kind::text as "kind!",
    newest.cause as "cause?",
    least(newest.occurred_at, newest.received_at) as "occurred_at!",
    newest.received_at as "received_at!",
    stored.sender as "sender!",
    newest.recipient as "recipient!",
    stored.accepted_at as "accepted_at!",
    -- An event can arrive before its message is finished.
    least(final.finished_at, newest.received_at) as "sent_at!"
from newest
-- These joins force an index lookup per ID, even if the planner estimates that the table is small.
cross join lateral (
    select sender, greatest(accepted_at, send_at) as accepted_at
    from message
    where message.id = newest.message_id
        and message.id >= $6
        and message.id <= $7
    limit 1
) as stored
left join lateral (
    select finished_at
    from event
    where event.message_id = newest.message_id
        and event.message_id >= $6
        and event.message_id <= $7
        and event.status is not null
    limit 1
) as final on true
where newest.provider = $1
    and newest.kind in ('DELIVERED', 'DELAYED', 'BOUNCED')
    and newest.recipient <> $5
    -- The delivery of a copy, such as an archive's, must not interrupt a series of emails that have not arrived.
    and (newest.kind <> 'DELIVERED' or coalesce(newest.recipient_index, 0) = 0 or exists (
        select
        from delivery_event as of_first
        where of_first.message_id = newest.message_id
            and of_first.recipient_index = 0
            and of_first.kind = 'DELIVERED'
        offset 0 -- Forces an index lookup. The planner might otherwise hash all events.
    ))
    -- Leaves out an email that another provider has accepted, unless this one may have it too.
    and (
        select bool_or(event.class = 'ACCEPTED') and bool_and(event.provider <> newest.provider)
        from event
        where event.message_id = newest.message_id
            and event.message_id >= $6
            and event.message_id <= $7
            and (event.class in ('ACCEPTED', 'OUTCOME_UNKNOWN') or event.verdicts is not null)
    ) is not true
order by newest.position desc
