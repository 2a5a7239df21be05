-- Returns those of the given messages that have something left to erase.
--
--  $1      the messages
--  $2, $3  the lowest and the highest id, so that only the partitions between them are read
--  $4      the replacement of an erased address
--  $5      the pattern of the address; null if every address is erased
select
    wanted.id as "id!",
    stored.has_address as "has_address!",
    exists (
        select
        from pending
        where pending.id = wanted.id
            and pending.due_at is not null
    ) as "is_to_be_sent!"
from unnest($1::uuid[]) as wanted (id)
cross join lateral (
    select exists (select from unnest(recipients || sender) as address where address ~ $5::text) as has_address
    from message
    where message.id = wanted.id
        and message.id >= $2
        and message.id <= $3
        and (octet_length(content) > 0 or ($5::text is null and $4::text <> any (recipients || sender)))
    limit 1
) as stored
