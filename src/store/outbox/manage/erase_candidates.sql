-- Examines the newest messages below an id. Returns those that contain an address, and how many were
-- examined. The number examined is limited, however few of them match.
--
-- The address may be the sender, a recipient, or in Reply-To. Reply-To has no column, so it is searched for in the head
-- of the content. There each address is a whole protobuf field, so the pattern does not match part of a longer address.
-- The head of a MIME email also has the envelope sender and all other addresses from its headers.
--
-- MIME content and packed content (`content_version` 2 and higher) begin with the length of the head. For other
-- content, an upper bound of that length is computed from $7 and $8.
--
--  $1, $2  the range of ids; the end is exclusive
--  $3      the maximum number of messages to examine
--  $4      the pattern of the address
--  $5, $6  the `like` patterns of its end, and its pattern in the content
--  $7, $8  the maximum size of a mailbox in the content, and the maximum number of mailboxes besides the recipients
with examined as materialized (
    select
        id,
        sender,
        recipients,
        sender ~ $4
            or exists (select from unnest(recipients) as recipient where recipient ~ $4)
            -- The exact search takes ten times as long as reading the row, so a quick one goes first.
            or case when head.bytes like any ($5::bytea[]) then encode(head.bytes, 'hex') ~ $6 else false end
            as has_address
    from message
    cross join lateral (
        select substring(
            content for case
                -- Bytes 3 to 6 hold the length of the head. For content that was removed, the result is 0.
                when content_version >= 2 then ('x' || encode(substring(content from 3 for 4), 'hex'))::bit(32)::integer
                else (cardinality(recipients) + $8::integer) * $7::integer
            end
        ) as bytes
    ) as head
    where id >= $1
        and id < $2
    order by id desc
    limit $3
)
select
    totals.examined as "examined!", totals.last as "last?", matched.id as "id?",
    coalesce(matched.is_to_be_sent, false) as "is_to_be_sent!",
    coalesce(matched.sender ~ $4, false) as "is_sender!",
    coalesce(matched.recipients, '{}') as "recipients!"
from (
    select
        count(*) as examined,
        (
            select id
            from examined
            order by id
            limit 1
        ) as last
    from examined
) as totals
left join (
    select
        examined.id, examined.sender, examined.recipients,
        exists (
            select
            from pending
            where pending.id = examined.id
                and pending.due_at is not null
        ) as is_to_be_sent
    from examined
    where examined.has_address
) as matched on true
