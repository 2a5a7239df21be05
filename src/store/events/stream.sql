-- Returns up to $4 events of client $1: its delivery events after position $2 and, unless $3 is null, its status events
-- after position $3. Positions follow commit order, so no event can later appear before one that was read.
select
    stored.message_id as "message_id!", stored.fingerprint as "fingerprint!", stored.position as "position!",
    stored.occurred_at as "occurred_at!", stored.received_at as "received_at!", stored.kind as "kind!",
    stored.bounce_reason, stored.permanent, stored.recipient, stored.provider as "provider!", stored.code as "code!",
    stored.detail as "detail!", stored.cause as "cause?", stored.status,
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
order by stored.position
