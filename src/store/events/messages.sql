-- Returns what clients get with an event of each of these messages. A removed message has no row.
--
--  $1, $2, $3  the messages, and the lowest and the highest id, so that only the partitions between them are read
select
    wanted.id as "id!", found.correlation_id as "correlation_id!", found.idempotency_key as "idempotency_key?",
    found.copy_of as "copy_of?", found.tags as "tags!", found.metadata as "metadata!", found.recipients as "recipients!"
from unnest($1::uuid[]) as wanted (id)
-- Forces an index lookup per ID, even if the planner estimates that the table is small.
cross join lateral (
    select
        correlation_id, idempotency_key, tags,
        stored_metadata(metadata, size_bytes, content) as metadata,
        cardinality(recipients) as recipients,
        -- The idempotency key of a copy begins with `copy:`.
        case when starts_with(message.idempotency_key, 'copy:') then (
            select first_id
            from copy_link
            where copy_link.client = message.client
                and copy_link.idempotency_key = message.idempotency_key
        ) end as copy_of
    from message
    where message.id = wanted.id
        and message.id >= $2
        and message.id <= $3
    limit 1
) as found
