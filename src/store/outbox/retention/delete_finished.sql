-- Deletes a batch of a day's messages that are past retention, with their history. Returns their number.
--
-- The placeholders in capitals are those of `expire_day.sql`. One more stands for the size of the batch.
with past_retention as materialized (
    select message_id as id, status
    from EVENTS
    where finished_at < 'KEPT_SINCE'
        and not exists (select from MESSAGES where id = message_id and send_at >= 'KEPT_SINCE')
    order by finished_at
    limit BATCH
    for update skip locked
),
deleted_message as (
    delete from MESSAGES
    where id = any (array(select id from past_retention))
),
deleted_event as (
    delete from EVENTS
    where message_id = any (array(select id from past_retention))
),
tallied as (
    insert into tally (day, status, n)
    select 'DAY', status, -count(*)
    from past_retention
    group by status
)
select count(*) as dropped
from past_retention
