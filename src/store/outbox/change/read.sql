-- Reads what a decision needs of each message, except its history and its reports. A message without a status, which
-- retention has removed, has no row.
--
--  $1      the messages
--  $2, $3  the lowest and the highest id, so that only the partitions between them are read
--  $4      whether to read more than the row in `pending`
select
    now() as "now!",
    wanted.id as "id!",
    unfinished.version as "version?",
    coalesce(unfinished.columns, final.columns) as "columns!: Json<RowRecord>",
    unfinished.lane as "lane?", unfinished.size_bytes as "size_bytes?", unfinished.account as "account?",
    message.client as "client?", message.recipients as "recipients?", message.priority::text as "priority?",
    message.traceparent as "traceparent?", message.tracestate as "tracestate?",
    message.is_erased is true as "is_erased!",
    $4 and is_marked_sensitive(wanted.id) as "is_sensitive!",
    $4 and (
        select true
        from event
        where event.message_id = wanted.id
            and event.message_id between $2 and $3
        limit 1
    ) is true as "has_entries!",
    $4 and (select true from delivery_event where message_id = wanted.id limit 1) is true as "has_reports!",
    $4 and (select true from withheld_bounce where message_id = wanted.id limit 1) is true as "has_withheld_bounce!"
from unnest($1::uuid[]) as wanted (id)
-- Each `limit` forces an index lookup per ID, even if the planner estimates that the table is small.
left join lateral (
    select pending.xmin::text as version, jsonb_strip_nulls(to_jsonb(pending)) as columns, lane, size_bytes, account
    from pending
    where pending.id = wanted.id
    limit 1
) as unfinished on true
left join lateral (
    select jsonb_build_object('status', status, 'rounds', rounds, 'attempts', attempts) as columns
    from event
    where event.message_id = wanted.id
        and event.message_id between $2 and $3
        and event.status is not null
        and unfinished.version is null
    limit 1
) as final on true
left join lateral (
    select client, recipients, priority, traceparent, tracestate, octet_length(content) = 0 as is_erased
    from message
    where message.id = wanted.id
        and message.id between $2 and $3
        and $4
    limit 1
) as message on true
where coalesce(unfinished.columns, final.columns) is not null
