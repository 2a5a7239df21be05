-- Deletes these messages from `sensitive_message`, and returns their content. Skips messages that another process has
-- already deleted from that table, and messages without content.
--
--  $1      the messages
--  $2, $3  the lowest and the highest id, so that only the partitions between them are read
with taken as (
    delete from sensitive_message
    where id = any ($1::uuid[])
    returning id
)
select taken.id as "id!", found.content_version as "content_version!", found.content as "content!"
from taken
cross join lateral (
    select content_version, content
    from message
    where message.id = taken.id
        and message.id >= $2
        and message.id <= $3
        and octet_length(message.content) > 0
    limit 1
) as found
