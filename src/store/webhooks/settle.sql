-- Stores the outcomes of attempts for client $1. An accepted webhook is deleted, whoever has its lease by now. A failure
-- counts only under its lease, and is the last one if it has no retry delay, or if the webhook was queued more than $6
-- ago.
with outcome as (
    select position, lease, error, retry_delay
    from unnest($2::bigint[], $3::uuid[], $4::text[], $5::interval[]) as given (position, lease, error, retry_delay)
),
accepted as (
    delete from webhook_queue
    where client in ($1, status_log($1))
        and position = any(array(select position from outcome where error is null))
)
update webhook_queue as queue
set
    lease = null,
    last_attempt_at = now(),
    last_error = outcome.error,
    due_at = case when queue.queued_at > now() - $6::interval then now() + outcome.retry_delay end
from outcome
where queue.client in ($1, status_log($1))
    and queue.position = any($2)
    and queue.position = outcome.position
    and queue.lease = outcome.lease
    and outcome.error is not null
