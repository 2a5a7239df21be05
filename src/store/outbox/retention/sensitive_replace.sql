-- Replaces the content of messages. Content that was removed since it was read stays removed.
--
--  $1, $2  the messages and their content
--  $3, $4  the lowest and the highest id, so that only the partitions between them are read
update message
set
    size_bytes = length(replacement.content),
    content = replacement.content
from unnest($1::uuid[], $2::bytea[]) as replacement (id, content)
where message.id = replacement.id
    and message.id >= $3
    and message.id <= $4
    and octet_length(message.content) > 0
