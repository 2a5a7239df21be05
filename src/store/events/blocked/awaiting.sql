-- Returns the recipients of the messages $1 that may still get a copy: `add.sql` has yet to read their bounce, or they
-- wait in the queue. Without a cursor no process runs the job, and a first run would begin after these bounces. The
-- cursor also says for which clients the job runs.
select message_id as "message_id!", recipient_index as "recipient_index!"
from delivery_event
where message_id = any ($1::uuid[])
    and kind = 'BOUNCED'
    and cause is not null
    and recipient_index is not null
    and position > (
        select position
        from resend_cursor
        where ((delivery_event.client = any (exceptions)) <> resends_by_default) is not false
    )
union all
select message_id, recipient_index
from blocked_recipient
where message_id = any ($1::uuid[])
    and copy_id is null
