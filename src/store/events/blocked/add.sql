-- Reads the next batch of delivery events, queues the blocked recipients in it for resending, and advances the cursor.
-- A recipient is blocked if its bounce is the provider's fault, in which case the event has a `cause`. Also deletes the
-- rows of recipients whose copy is too old to count toward the domain's limit. Returns whether there are more events;
-- no row if there were none.
--
--  $1, $2  whether blocked emails are resent by default, and the clients that are exceptions
--  $3      the size of a batch
--  $4      how long a copy counts toward the limit of its domain
--
-- The index is on (client, position), so events are read per client. Every client that has sent an email has a row in
-- `lane`.
with clients as materialized (
    select distinct client
    from lane
),
-- Start at the oldest unread event, not at the cursor: restoring a backup leaves a wide gap in the positions.
batch as materialized (
    select
        max(unread.newest) as newest,
        least(max(unread.newest), min(unread.oldest) - 1 + $3::bigint) as last_position
    from clients
    cross join lateral (
        select min(position) as oldest, max(position) as newest
        from delivery_event
        where delivery_event.client = clients.client
            and position > (select position from resend_cursor)
    ) as unread
),
added as (
    insert into blocked_recipient (message_id, recipient_index, domain, bounced_at)
    select bounce.message_id, bounce.recipient_index, lower(split_part(bounce.recipient, '@', -1)), bounce.received_at
    from clients
    cross join lateral (
        select message_id, recipient_index, recipient, received_at
        from delivery_event
        where delivery_event.client = clients.client
            and position > (select position from resend_cursor)
            and position <= (select last_position from batch)
            and kind = 'BOUNCED'
            and cause is not null
            and recipient_index is not null
            and recipient is not null
        limit $3::bigint
    ) as bounce
    -- If resending is the default ($1), take the clients that are not in $2; otherwise take those in $2.
    where (clients.client = any ($2::text[])) <> $1::boolean
    on conflict do nothing
),
removed as (
    delete from blocked_recipient
    where copied_at < now() - $4::interval
)
update resend_cursor
set position = greatest(resend_cursor.position, batch.last_position)
from batch
where batch.newest is not null
returning batch.last_position < batch.newest as "has_more!"
