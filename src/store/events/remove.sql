-- Examines one batch of delivery events in the order of the primary key, and removes the old ones whose messages are
-- gone. Returns the last key of the batch, or no row at the end.
--
--  $1, $2  the key after which the batch begins: a message id and a `fingerprint`, which is a hash of the event
--  $3      the message id below which it ends
--  $4      the maximum number of rows
--  $5      how long events are kept
with batch as materialized (
    select ctid as row_address, message_id, fingerprint, received_at
    from delivery_event
    where (message_id, fingerprint) > ($1, $2)
        and message_id < $3
    order by message_id, fingerprint
    limit $4
),
deleted as (
    delete from delivery_event
    where ctid = any (array(
        select batch.row_address
        from batch
        left join lateral (
            select id
            from message
            where message.id = batch.message_id
                and message.id >= $1
                and message.id < $3
            limit 1
        ) as stored on true
        where batch.received_at < now() - $5::interval
            and stored.id is null
    ))
    returning client, position
),
-- Records the highest removed position of each client, so that a stream can detect a gap.
highest_removed as (
    insert into delivery_event_removed as removed (client, position)
    select client, max(position)
    from deleted
    where client is not null
    group by client
    order by client
    on conflict (client) do update set position = greatest(removed.position, excluded.position)
)
select message_id, fingerprint
from batch
order by message_id desc, fingerprint desc
limit 1
