-- Copies the messages of a day that must be kept. This is the slowest step, so it runs before the partitions are
-- locked. The copies stay valid: the only change to a message is the removal of its content, which waits for this
-- transaction.
--
-- The placeholders in capitals stand for the two partitions of the day, the first ids of this day and the next, and
-- the time since when finished messages are kept. `day.*` includes the columns of later migrations.
create temporary table staying_message on commit drop as
select day.*
from (
    select id
    from pending
    where id >= 'FIRST'
        and id < 'NEXT'
    union all
    select message_id
    from EVENTS
    where finished_at >= 'KEPT_SINCE'
) as staying
join MESSAGES as day on day.id = staying.id;

create index on staying_message (id);
