-- Copies the messages of a day that must be kept. This is the slowest step, so it runs before the partitions are
-- locked. The copies stay valid: the only change to a message is the removal of its content, which waits for this
-- transaction.
--
-- `expire_day.rs` replaces the placeholders in capitals. They stand for the two partitions of the day, the first ids of
-- this day and the next, and the cutoff time: messages that finished at or after it are kept, and so are those that were
-- scheduled for then. `day.*` also selects any columns that later migrations add.
create temporary table staying_message on commit drop as
select day.*
from (
    select id
    from pending
    where id >= 'FIRST'
        and id < 'NEXT'
    union
    select message_id
    from EVENTS
    where finished_at >= 'KEPT_SINCE'
    union
    select id
    from MESSAGES
    where send_at >= 'KEPT_SINCE'
) as staying
join MESSAGES as day on day.id = staying.id;

create index on staying_message (id);
