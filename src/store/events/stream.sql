-- Returns up to $4 events of client $1: its delivery events after position $2 and, unless $3 is null, its status events
-- after position $3. Positions follow commit order, so no event can later appear before one that was read.
select
    stored.message_id as "message_id!", stored.fingerprint as "fingerprint!", stored.position as "position!",
    stored.occurred_at as "occurred_at!", stored.received_at as "received_at!", stored.kind as "kind!",
    stored.bounce_reason, stored.permanent, stored.recipient, stored.provider as "provider!", stored.code as "code!",
    stored.detail as "detail!", stored.cause as "cause?", stored.status,
    sent.correlation_id as "correlation_id?", sent.idempotency_key as "idempotency_key?", sent.copy_of as "copy_of?",
    sent.tags as "tags?", sent.metadata as "metadata?",
    coalesce(sent.recipients, 0) as "recipients!",
    0 as "attempts!"
from (
    (
        select
            message_id, fingerprint, position, occurred_at, received_at, kind::text, bounce_reason::text, permanent,
            recipient, provider, code, detail, cause, null as status
        from delivery_event
        where client = $1
            and position > $2
        order by position
        limit $4
    )
    union all
    (
        select message_id, ordinal, position, ended_at, received_at, '', null, null, null, '', '', '', null, status::text
        from status_event
        where client = $1
            and position > $3
        order by position
        limit $4
    )
    order by position
    limit $4
) as stored
-- `limit 1` forces an index lookup in one partition for each event.
left join lateral (
    select
        correlation_id, idempotency_key, tags,
        stored_metadata(metadata, size_bytes, content) as metadata,
        case when stored.status is not null then cardinality(recipients) end as recipients,
        -- The idempotency key of a copy begins with `copy:`.
        case when starts_with(message.idempotency_key, 'copy:') then (
            select first_id
            from copy_link
            where copy_link.client = message.client
                and copy_link.idempotency_key = message.idempotency_key
        ) end as copy_of
    from message
    where message.id = stored.message_id
    limit 1
) as sent on true
order by stored.position
