-- Returns the pending work for each webhook, in input order:
--
--  to_enqueue           the client has events that are not in `webhook_queue` yet
--  next_due_in_seconds  when the first row of `webhook_queue` is due
--  to_subscribe         a row of `status_subscription`, which asks for one kind of status events, is missing or expires
--                       soon
--  to_publish           the webhook posts status events, and some status events have no position yet
--
-- A client's status events are queued under a second name, `status_log(client)`.
--
--  $1, $2  for each webhook: its client, and a comma-separated list of the kinds of status events that it posts
--  $3      the minimum remaining time of a subscription that needs no renewal
select
    coalesce((select max(position) from delivery_event where client = input.client), 0)
        > coalesce((select position from webhook_cursor where client = input.client), -1)
        or input.kinds <> ''
        and coalesce((select max(position) from status_event where client = input.client), 0)
            > coalesce((select position from webhook_cursor where client = status_log(input.client)), -1)
        as "to_enqueue!",
    extract(epoch from
        least(
            (select min(due_at) from webhook_queue where client = input.client),
            (select min(due_at) from webhook_queue where client = status_log(input.client))
        ) - now()
    )::float8 as next_due_in_seconds,
    input.kinds <> '' and not string_to_array(input.kinds, ',') <@ array(
        select kind
        from status_subscription
        where client = input.client
            and expires_at > now() + $3::interval
    ) as "to_subscribe!",
    input.kinds <> '' and (select min(ordinal) from status_event_staged) is not null as "to_publish!"
from unnest($1::text[], $2::text[]) with ordinality as input (client, kinds, webhook_index)
order by input.webhook_index
