-- Lists failed webhooks, ordered by client and position.
--
--  $1      the client; null for all
--  $2, $3  the client and the position after which the page begins
--  $4      the maximum number of webhooks
select
    client as "client!", position as "position!", attempts as "attempts!", last_attempt_at, due_at,
    last_error as "last_error!", message_id as "message_id!", fingerprint as "fingerprint!", kind, status, recipient
from (
    (
        select
            queue.client, queue.position, queue.attempts, queue.last_attempt_at, queue.due_at, queue.last_error,
            reported.message_id, reported.fingerprint, reported.kind::text, null::text as status, reported.recipient
        from webhook_queue as queue
        cross join lateral (
            select message_id, fingerprint, kind, recipient
            from delivery_event
            where client = queue.client
                and position = queue.position
            limit 1
        ) as reported
        where queue.last_error is not null
            and ($1::text is null or queue.client = $1)
            and (queue.client, queue.position) > ($2, $3)
        order by queue.client, queue.position
        limit $4
    )
    union all
    select
        known.client, failed.position, failed.attempts, failed.last_attempt_at, failed.due_at, failed.last_error,
        failed.message_id, failed.ordinal, null, failed.status::text, null
    from (select distinct client from status_subscription) as known
    cross join lateral (
        select
            queue.position, queue.attempts, queue.last_attempt_at, queue.due_at, queue.last_error, ended.message_id,
            ended.ordinal, ended.status
        from webhook_queue as queue
        cross join lateral (
            select message_id, ordinal, status
            from status_event
            where client = known.client
                and position = queue.position
            limit 1
        ) as ended
        where queue.client = status_log(known.client)
            and queue.position > case when known.client = $2 then $3 else 0 end
            and queue.last_error is not null
        order by queue.position
        limit $4
    ) as failed
    where ($1::text is null or known.client = $1)
        and known.client >= $2
) as listed
order by client, position
limit $4
