-- Claims due webhooks. A webhook whose event was removed is not returned.
--
--  $1      the client. Its status events are queued under a second name, `status_log($1)`
--  $2      the maximum number of webhooks
--  $3, $4  the token and the length of the lease
--  $5      whether to claim only webhooks that were never tried
with due as materialized (
    select candidate.position
    from (values ($1::text), (status_log($1))) as log (name)
    cross join lateral (
        select due_at, position
        from webhook_queue
        where client = log.name
            -- A webhook that was never tried has the default `due_at`, which is 'epoch'.
            and due_at <= case when $5 then 'epoch' else now() end
        order by due_at, position
        limit $2
        for update skip locked
    ) as candidate
    order by candidate.due_at, candidate.position
    limit $2
),
claimed as (
    update webhook_queue
    set lease = $3, due_at = now() + $4::interval, attempts = attempts + 1
    where client in ($1, status_log($1))
        and position = any(array(select position from due))
    returning position, attempts
)
select
    stored.message_id as "message_id!", stored.fingerprint as "fingerprint!", claimed.position,
    stored.occurred_at as "occurred_at!", stored.received_at as "received_at!", stored.kind as "kind!",
    stored.bounce_reason, stored.permanent, stored.recipient, stored.provider as "provider!", stored.code as "code!",
    stored.detail as "detail!", stored.cause as "cause?", stored.status,
    claimed.attempts
from claimed
cross join lateral (
    select
        message_id, fingerprint, occurred_at, received_at, kind::text, bounce_reason::text, permanent, recipient,
        provider, code, detail, cause, null as status
    from delivery_event
    where client = $1
        and position = claimed.position
    union all
    -- An event's ID is its message's ID and a fingerprint. A status event uses its `ordinal` as the fingerprint.
    select message_id, ordinal, ended_at, received_at, '', null, null, null, '', '', '', null, status::text
    from status_event
    where client = $1
        and position = claimed.position
    limit 1
) as stored
order by claimed.position
