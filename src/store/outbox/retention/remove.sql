-- Removes failed messages of one day that nobody dealt with in time: content, history and idempotency key.
--
--  $1, $2  the first id of the day and of the next
--  $3      how long failed messages are kept
--  $4      the maximum number of messages
with past_retention as materialized (
    select id, status
    from pending
    where failed_at < now() - $3::interval
        and id >= $1
        and id < $2
    order by failed_at
    limit $4
    for update skip locked
),
deleted_pending as (
    delete from pending
    using past_retention
    where pending.id = past_retention.id
),
deleted_message as (
    delete from message
    using past_retention
    where message.id = past_retention.id
        and message.id >= $1
        and message.id < $2
    returning message.id, message.client, message.idempotency_key
),
deleted_event as (
    delete from event
    using past_retention
    where event.message_id = past_retention.id
        and event.message_id >= $1
        and event.message_id < $2
),
deleted_key as (
    delete from idempotency
    using deleted_message
    where idempotency.client = deleted_message.client
        and idempotency.key = deleted_message.idempotency_key
        and idempotency.message_id = deleted_message.id
),
tallied as (
    insert into tally (day, status, n)
    select day_of(id), status, -count(*)
    from past_retention
    group by day_of(id), status
)
select count(*) as "count!"
from past_retention
