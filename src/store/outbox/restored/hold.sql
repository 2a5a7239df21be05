-- Holds the messages that are still to be sent, and drops the automatic copies that are still to be made. The original
-- database may have sent both since the backup. Returns how many messages it has added to the held ones.
--
-- A held message is due only when it expires.
--
-- The caller has locked the table.
--
--  $1  the due time of a message that never expires
with held as (
    update pending
    set
        -- A schedule and a backoff still apply after the release. The next round finds a block reason again.
        due_before_restore = case when obstacle is null and status <> 'IN_PROCESS' then due_at else now() end,
        due_at = least(expire_at, $1),
        obstacle = 'RESTORED'
    where failed_at is null
        and not cancel_requested
        and obstacle is distinct from 'RESTORED'
    returning id
),
dropped_copies as (
    delete from blocked_recipient
    where copy_id is null
),
skipped_bounces as (
    update resend_cursor
    set position = greatest(position, (
        select max((select max(position) from delivery_event where delivery_event.client = clients.client))
        from (select distinct client from lane) as clients
    ))
)
select count(*) as "count!"
from held
