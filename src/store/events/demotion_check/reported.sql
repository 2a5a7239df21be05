-- Returns the messages of the events that `reports.sql` reads, which has the same first four parameters.
select of_client.message_id
from (select distinct client from lane) as clients
cross join lateral (
    select message_id, provider
    from delivery_event
    where delivery_event.client = clients.client
        and position > $2
        and position <= $3
    order by position desc
    limit $4
) as of_client
where of_client.provider = $1
