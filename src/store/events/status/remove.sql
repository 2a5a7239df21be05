-- Removes up to $2 status events of each client that are older than $1. Changes no row if there are none.
--
-- It records the highest removed position in `delivery_event_removed`, under the key `status_log(client)`. A later
-- cleanup drops all queued webhooks up to that position. To match that, this statement removes every event up to that
-- position, even one that is not old enough.
with oldest as materialized (
    select known.client, max(candidate.position) as position
    from (select distinct client from status_subscription) as known
    cross join lateral (
        select position, received_at
        from status_event
        where client = known.client
        order by position
        limit $2
    ) as candidate
    where candidate.received_at < now() - $1::interval
    group by known.client
),
deleted as (
    delete from status_event
    where ctid = any (array(
        select old_event.ctid
        from oldest
        cross join lateral (
            select ctid
            from status_event
            where client = oldest.client
                and position <= oldest.position
            order by position
            limit $2
        ) as old_event
    ))
)
insert into delivery_event_removed as removed (client, position)
select status_log(client), position
from oldest
order by client
on conflict (client) do update set position = greatest(removed.position, excluded.position)
