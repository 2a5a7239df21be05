-- Advances a client's cursor over its next events, and adds those of the given kinds to the queue. A missing cursor is
-- created after the newest event. Does nothing while another process advances the cursor.
--
--  $1  the client. The cursor and the queue rows of its status events use a second name, `status_log($1)`
--  $2  the kinds of events
--  $3  the maximum number of events to read
--  $4  true for status events, false for delivery events
with log as (
    select case when $4::boolean then status_log($1) else $1 end as name
),
new_cursor as (
    insert into webhook_cursor (client, position)
    select
        log.name,
        coalesce(
            case
                when $4 then (select max(position) from status_event where client = $1)
                else (select max(position) from delivery_event where client = $1)
            end,
            0
        )
    from log
    where not exists (select from webhook_cursor where client = log.name)
    on conflict do nothing
),
locked as (
    select position
    from webhook_cursor
    where client = (select name from log)
    for update skip locked
),
next_events as (
    (
        select position, kind::text
        from delivery_event
        where not $4
            and client = $1
            and position > (select position from locked)
        order by position
        limit $3
    )
    union all
    (
        select position, status_event_kind(status)
        from status_event
        where $4
            and client = $1
            and position > (select position from locked)
        order by position
        limit $3
    )
),
queued as (
    insert into webhook_queue (client, position)
    select (select name from log), position
    from next_events
    where kind = any($2)
    on conflict do nothing
)
update webhook_cursor
set position = (select max(position) from next_events)
where client = (select name from log)
    and exists (select from next_events)
