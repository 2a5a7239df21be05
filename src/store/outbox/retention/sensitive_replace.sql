-- Replaces the content of messages. Content that was removed since it was read stays removed.
--
--  $1, $2  the messages and their content
--  $3, $4  the lowest and the highest id, so that only the partitions between them are read
--  $5      the versions of the content
update message
set
    size_bytes = length(replacement.content),
    content_version = replacement.version,
    content = replacement.content
from unnest($1::uuid[], $2::bytea[], $5::smallint[]) as replacement (id, content, version)
where message.id = replacement.id
    and message.id >= $3
    and message.id <= $4
    and octet_length(message.content) > 0
