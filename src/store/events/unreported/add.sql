-- Reads the next batch of messages whose report timeout has passed. A message is added to `unreported` if the provider
-- accepted a recipient that has no delivery event. Returns where the batch ends, if there may be more to read.
--
--  $1      the provider
--  $2, $3  the period in which they were sent; the start is exclusive
--  $4      the size of a batch; messages that finished at the same time as the last one are included too
--  $5, $6  the lowest and the highest id, so that only the partitions between them are read
with last_of_batch as materialized (
    select finished_at
    from event
    where finished_at > $2
        and finished_at <= $3
        and message_id >= $5
        and message_id <= $6
    order by finished_at
    offset $4::bigint - 1
    limit 1
),
batch as materialized (
    select coalesce((select finished_at from last_of_batch), $3) as ends_at
),
added as (
    insert into unreported (message_id, sent_at, provider)
    select event.message_id, event.finished_at, $1
    from event
    where event.finished_at > $2
        and event.finished_at <= (select ends_at from batch)
        and event.message_id >= $5
        and event.message_id <= $6
        and event.status = 'SUCCESS_SENT'
        and (event.provider = $1 or event.last_provider = $1 or event.attempts > 1)
        and exists (select from recipient_reports(event.message_id, $1, $5, $6) where not has_event)
    on conflict (message_id) do nothing
    returning message_id
)
update report_check
set messages = messages + (select count(*) from added)
where provider = $1
returning (select finished_at from last_of_batch) as "ends_at?"
