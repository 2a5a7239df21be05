-- Returns the pending work for each webhook, in input order.
--
--  $1, $2  the client of each, and the kinds of status events that it posts, separated by commas
--  $3      the minimum remaining time of a subscription that needs no renewal
select
    coalesce((select max(position) from delivery_event where client = asked.client), 0)
        > coalesce((select position from webhook_cursor where client = asked.client), -1)
        or asked.kinds <> ''
        and coalesce((select max(position) from status_event where client = asked.client), 0)
            > coalesce((select position from webhook_cursor where client = status_log(asked.client)), -1)
        as "to_enqueue!",
    (
        least(
            (select min(due_at) from webhook_queue where client = asked.client),
            (select min(due_at) from webhook_queue where client = status_log(asked.client))
        ) <= now()
    ) is true as "to_claim!",
    asked.kinds <> '' and not string_to_array(asked.kinds, ',') <@ array(
        select kind
        from status_subscription
        where client = asked.client
            and expires_at > now() + $3::interval
    ) as "to_subscribe!",
    asked.kinds <> '' and (select min(ordinal) from status_event_staged) is not null as "to_publish!"
from unnest($1::text[], $2::text[]) with ordinality as asked (client, kinds, webhook_index)
order by asked.webhook_index
