-- Lists refusals, newest first, each with the message as which its email was probably accepted after all.
--
-- That message is looked up here, and not when it is accepted, so accepting costs nothing, and it does not matter which
-- process or version got the retry. It has the refusal's idempotency key. Without a key, it is the next message of the
-- client with the same recipients and subject. For a reused key or a hidden subject, it may be another email:
-- `reused_keys.rs` compares the two.
--
--  $1      list only ids below this one
--  $2      the client
--  $3, $4  the range of times; the end is exclusive
--  $5      the pattern of a recipient
--  $6      the correlation ID
--  $7      case-folded words, all of which must be found
--  $8      the maximum number of rows
--  $9      the maximum number of rows for each client and reason
--  $10     the loose spelling of each word of $7, which may be found in its place
--  $11, $12  the lowest and the highest id of a message since $3, so that only the partitions between them are read
--  $13     the pattern of the sender
with matching as (
    select id, row_number() over (partition by client, reason order by id desc) as position
    from refused_email
    where ($1::uuid is null or id < $1)
        and ($2::text is null or client = $2)
        and ($3::timestamptz is null or refused_at >= $3)
        and ($4::timestamptz is null or refused_at < $4)
        and ($5::text is null or exists (select from unnest(recipients) as recipient where recipient ~ $5))
        and ($6::text is null or correlation_id = $6)
        and ($13::text is null or sender ~ $13)
        and not exists (
            select
            from unnest($7::text[], $10::text[]) as word (exact, loose)
            where strpos(search_text, word.exact) = 0
                and strpos(search_text, word.loose) = 0
        )
),
page as (
    select id
    from matching
    where position <= $9
    order by id desc
    limit $8
)
select
    refused.id, refused.refused_at, refused.client, refused.protocol, refused.reason, refused.detail,
    refused.is_temporary, refused.sender, refused.recipients, refused.subject, refused.message_id_header,
    refused.idempotency_key, refused.correlation_id, refused.is_seen,
    coalesce(by_key.id, by_subject.id) as "accepted_as?"
from page
join refused_email as refused on refused.id = page.id
cross join lateral (
    select
        refused.idempotency_key <> '' as has_key,
        refused.reason = 'IDEMPOTENCY_KEY_REUSED' as is_key_reused,
        hashtext(lower(refused.recipients[1])) as recipient_hash,
        convert_to(refused.subject, 'UTF8') as subject,
        -- After these refusals, the commit of the refused call itself may have succeeded.
        case
            when refused.reason in ('DEADLINE_PASSED', 'DATABASE_UNAVAILABLE', 'INTERNAL_ERROR')
                then refused.refused_at - interval '1 minute'
            else refused.refused_at
        end as since
) as wanted
cross join lateral (
    select
        -- The first 48 bits of a message's id are its time in milliseconds.
        rpad(lpad(to_hex(floor(extract(epoch from wanted.since) * 1000)::bigint), 12, '0'), 32, '0')::uuid as min_id,
        -- A short subject is compared as a whole protobuf field: the tag of field 6, the length, and the text.
        case
            when length(wanted.subject) < 128 then set_byte('\x3200', 1, length(wanted.subject)) || wanted.subject
            else wanted.subject
        end as subject
) as encoded
left join lateral (
    select idempotency.message_id as id
    from idempotency
    where wanted.has_key
        and idempotency.client = refused.client
        and idempotency.key = refused.idempotency_key
        -- A temporary refusal may have met the retry of an email that was accepted before.
        and (refused.is_temporary or wanted.is_key_reused or idempotency.message_id >= encoded.min_id)
    limit 1
) as by_key on true
left join lateral (
    select later.id
    from (
        -- The hash is compared as a range for the reason that `find_by_index.sql` gives.
        select id, client, accepted_at, recipients, content
        from message
        where not wanted.has_key
            and not wanted.is_key_reused
            and id >= encoded.min_id
            and id >= $11
            and id <= $12
            and (hashtext(lower(recipients[1])), id) >= (wanted.recipient_hash, encoded.min_id)
            and hashtext(lower(recipients[1])) <= wanted.recipient_hash
        order by hashtext(lower(recipients[1])), id
        limit 100
    ) as later
    where later.client = refused.client
        and later.accepted_at > wanted.since
        and later.recipients @> refused.recipients
        and case
            -- One of the subjects is not known. The recipients are enough only where a retry is to be expected.
            when refused.subject in ('', '****', '(hidden)')
                or refused.subject like '(hidden: %'
                or length(later.content) = 0
                then refused.is_temporary
            -- The codes of a sensitive email are masked, so only the texts around them can be compared.
            when strpos(refused.subject, '****') > 0 then not exists (
                select
                from unnest(string_to_array(refused.subject, '****')) as piece
                where position(convert_to(piece, 'UTF8') in substring(later.content for 16384)) = 0
            )
            else position(encoded.subject in substring(later.content for 16384)) > 0
        end
    limit 1
) as by_subject on true
order by refused.id desc
