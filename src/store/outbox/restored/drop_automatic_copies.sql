-- Drops the automatic copies that are still to be made. The original database may have sent them since the backup.
with dropped as (
    delete from blocked_recipient
    where copy_id is null
)
update resend_cursor
set position = greatest(position, (
    select max((select max(position) from delivery_event where delivery_event.client = clients.client))
    from (select distinct client from lane) as clients
))
