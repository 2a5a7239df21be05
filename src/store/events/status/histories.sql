-- Reads, for each status event, the recipients of its message and the outcomes before the event. Returns a row for each
-- outcome, or a single row for a message without one. A removed message has no row.
--
--  $1, $2  the message and the ordinal of each event
--  $3, $4  the lowest and the highest id, so that only the partitions between them are read
select
    ended.ordinal as "ordinal!",
    case when coalesce(history.row_index, 1) = 1 then message.recipients end as recipients,
    history.kind::text as "kind?", history.at as "at?", history.round as "round?", history.provider as "provider?",
    history.class::text as "class?", history.scope::text as "scope?", history.code as "code?",
    history.detail as "detail?", history.offered as "offered?", history.verdicts as "verdicts?"
from unnest($1::uuid[], $2::bigint[]) as ended (id, ordinal)
cross join lateral (
    select recipients
    from message
    where message.id = ended.id
        and message.id >= $3
        and message.id <= $4
    limit 1
) as message
left join lateral (
    select
        row_number() over (order by event.ordinal) as row_index,
        kind, at, round, provider, class, scope, code, detail, offered, verdicts
    from event
    where event.message_id = ended.id
        and event.message_id >= $3
        and event.message_id <= $4
        and event.ordinal < ended.ordinal
        and event.class is not null
) as history on true
order by ended.ordinal, history.row_index
