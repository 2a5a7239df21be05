-- Returns up to $1 recipients that wait for a copy, round-robin by domain, so that one long queue delays no other.
--
-- Each row also has the number of copies sent to its domain since the last refused one. A copy counts as refused if it
-- bounced or was deferred through the provider's fault, in which case its event has a `cause`.
with waiting as materialized (
    select message_id, recipient_index, domain
    from blocked_recipient
    where copy_id is null
    order by row_number() over (partition by domain order by bounced_at, message_id, recipient_index), bounced_at
    limit $1
),
copies as (
    select copied.domain, copied.copied_at, max(refusal.received_at) over (partition by copied.domain) as last_refusal_at
    from blocked_recipient as copied
    cross join lateral (
        select max(received_at) as received_at
        from delivery_event
        where delivery_event.message_id = copied.copy_id
            and cause is not null
    ) as refusal
    where copied.copy_id is not null
        and copied.domain in (select domain from waiting)
),
unrefused as materialized (
    select domain, count(*) as copies
    from copies
    where copied_at > coalesce(last_refusal_at, '-infinity')
    group by domain
)
select
    waiting.message_id as "message_id!", waiting.recipient_index as "recipient_index!", waiting.domain as "domain!",
    coalesce(unrefused.copies, 0) as "unrefused_copies!"
from waiting
left join unrefused on unrefused.domain = waiting.domain
order by waiting.message_id, waiting.recipient_index
