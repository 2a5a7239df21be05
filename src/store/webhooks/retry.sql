-- Requeues a batch of a client's failed webhooks, and returns their positions.
--
--  $1      the client. Its status events are queued under a second name, `status_log($1)`
--  $2      the position after which the batch begins
--  $3, $4  the message id and the fingerprint of the only event to requeue; null for all
--  $5      true for status events, false for delivery events
update webhook_queue
set queued_at = now(), due_at = now(), attempts = 0, last_error = null
where client = case when $5::boolean then status_log($1) else $1 end
    and position = any(array(
        select position
        from webhook_queue as queue
        where client = case when $5 then status_log($1) else $1 end
            and position > $2
            and last_error is not null
            and lease is null
            and case
                when $3::uuid is null then true
                when $5 then (
                    select message_id = $3 and ordinal = $4
                    from status_event
                    where client = $1
                        and position = queue.position
                )
                else position = (select position from delivery_event where message_id = $3 and fingerprint = $4)
            end
        order by position
        limit 5000
        for update
    ))
returning position
