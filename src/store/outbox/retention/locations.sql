-- Returns the first messages in a range of ids, each with the encoded field `location`, which says where its body is in
-- the content store. The value is empty if the body is not in the content store.
--
-- Packed content begins with the length of its head. After the head comes a location, which is shorter than 128 bytes,
-- or a compressed body.
--
--  $1, $2  the range of ids; the end is exclusive
--  $3      the lowest version of packed content
--  $4      the maximum number of messages
select
    id as "id!",
    content_version as "content_version!",
    case
        when content_version >= $3 and octet_length(content) - head.bytes < 128
            then substring(content from head.bytes + 1)
        else ''
    end as "location!"
from message
cross join lateral (
    select ('x' || encode(substring(content from 3 for 4), 'hex'))::bit(32)::integer as bytes
) as head
where id >= $1
    and id < $2
order by id
limit $4
