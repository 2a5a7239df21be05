-- Stores the outcomes of attempts. An accepted webhook is deleted, even if its lease was lost. A failure is stored only
-- if the lease is still held. A failed webhook is given up if it has no retry delay, or has been queued for too long.
--
--  $1       the client. Its status events are queued under a second name, `status_log($1)`
--  $2 … $5  for each attempt: the position, the lease token, the error (null if accepted), and the retry delay
--  $6       how long after it was queued a webhook is still retried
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
