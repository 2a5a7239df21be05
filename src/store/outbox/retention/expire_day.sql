-- Empties the partitions of a day and puts back the messages that must be kept: unfinished messages, and messages that
-- finished or were due too recently. Each kind is found through an index, so the other rows are not read. Returns how
-- many messages were removed.
--
-- These statements run while both tables are locked, so no message of the day can be added or finished meanwhile. A
-- message whose settlement waits for the lock is still in `pending`, and is kept.
--
-- The placeholders in capitals are described in `copy.sql`. One more placeholder stands for the day's date.
create temporary table staying on commit drop as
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
where send_at >= 'KEPT_SINCE';

-- Since the copy was made, messages may have been added or removed.
insert into staying_message
select day.*
from (
    select id
    from staying
    except
    select id
    from staying_message
) as missing
join MESSAGES as day on day.id = missing.id;

delete from staying_message
using (
    select id
    from staying_message
    except
    select id
    from staying
) as left_over
where staying_message.id = left_over.id;

create temporary table staying_event on commit drop as
select day.*
from staying
join EVENTS as day on day.message_id = staying.id;

truncate MESSAGES, EVENTS;

insert into MESSAGES
select *
from staying_message;

insert into EVENTS
select *
from staying_event;

-- Subtracts the removed messages from the tally. Their number is the difference between the tally and the messages that
-- are left. This is one statement, so that it reads both at the same moment.
with corrected as (
    insert into tally (day, status, n)
    select 'DAY', status, sum(n)
    from (
        select status, -n as n
        from tally_sum()
        where day = 'DAY'
        union all
        select status, 1
        from pending
        where id >= 'FIRST'
            and id < 'NEXT'
        union all
        select status, 1
        from EVENTS
        where status is not null
    ) as change
    group by status
    having sum(n) <> 0
    returning n
)
select -coalesce(sum(n), 0)::bigint as dropped
from corrected;
