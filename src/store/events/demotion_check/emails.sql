-- Returns the latest messages and test emails that a provider has accepted, and its undecided trials. Each row also has
-- the provider's reports about that email. Newest first.
--
--  $1      the provider
--  $2, $3  the period in which they were sent; the start is exclusive
--  $4      the maximum number of messages, and of test emails
--  $5      how many messages of all providers to scan for them
--  $6, $7  for each trial its ID and its recipient domain, with subdomains; null for all domains
--  $8, $9  the lowest and the highest id, so that only the partitions between them are read
--
-- A delivery event has a `cause` if it is a bounce or a delay through the provider's fault.
with last_messages as (
    select message_id, finished_at, offered
    from (
        select message_id, finished_at, offered, status, provider, last_provider, class, last_class
        from event
        where finished_at > $2
            and finished_at <= $3
            and message_id >= $8
            and message_id <= $9
        order by finished_at desc
        limit $5
    ) as finished
    where status = 'SUCCESS_SENT'
        and coalesce(last_provider, provider) = $1
        and coalesce(last_class, class) = 'ACCEPTED'
    order by finished_at desc
    limit $4
),
trials as (
    select id, domain
    from unnest($6::uuid[], $7::text[]) as trial (id, domain)
),
messages as (
    select false as is_trial, message_id as id, finished_at as sent_at, offered, null::text as domain
    from last_messages
    union all
    select true, trials.id, attempt.sent_at, attempt.offered, trials.domain
    from trials
    cross join lateral (
        select coalesce(finished_at, at) as sent_at, offered
        from event
        where event.message_id = trials.id
            and event.message_id >= $8
            and event.message_id <= $9
            and event.provider = $1
            and event.class = 'ACCEPTED'
        limit 1
    ) as attempt
),
last_test_emails as (
    select id, sent_at, sender, recipient, delivered
    from test_email
    where provider = $1
        and accepted
        and sent_at > $2
        and sent_at <= $3
    order by sent_at desc
    limit $4
),
emails as materialized (
    select
        messages.is_trial, messages.id, messages.sent_at, messages.domain, stored.accepted_at, stored.sender,
        -- Only the first recipient that was offered to the provider is considered.
        stored.recipients[coalesce(messages.offered[1], 0) + 1] as recipient,
        false as is_test, null::boolean as test_delivered
    from messages
    -- Forces an index lookup per ID, even if the planner estimates that the table is small.
    cross join lateral (
        select accepted_at, sender, recipients
        from message
        where message.id = messages.id
            and message.id >= $8
            and message.id <= $9
        limit 1
    ) as stored
    union all
    select false, id, sent_at, null, sent_at, sender, recipient, true, delivered
    from last_test_emails
    union all
    select true, id, sent_at, null, sent_at, sender, recipient, true, delivered
    from test_email
    where id = any ($6)
        and provider = $1
        and accepted
)
select
    emails.is_trial as "is_trial!",
    emails.id as "id!",
    emails.sender as "sender!",
    coalesce(emails.recipient, '') as "recipient!",
    emails.accepted_at as "accepted_at!",
    emails.sent_at as "sent_at!",
    emails.is_test as "is_test!",
    reported.bounces > 0 or emails.test_delivered is false as "has_bounced!",
    reported.deferral_code as "deferral_code?",
    reported.deferral_detail as "deferral_detail?",
    reported.causes > 0 as "has_cause!",
    -- `reported` finds events by our ID, so it misses those that carry only the provider's ID. `test_delivered` covers
    -- those too, so a test email falls back on it.
    coalesce(reported.delivered_at, case when emails.test_delivered then emails.sent_at end) as "delivered_at?"
from emails
cross join lateral (
    select
        count(*) filter (where kind = 'BOUNCED') as bounces,
        count(cause) as causes,
        min(least(occurred_at, received_at)) filter (where kind = 'DELIVERED') as delivered_at,
        (array_agg(code order by position) filter (where kind = 'DELAYED'))[1] as deferral_code,
        (array_agg(detail order by position) filter (where kind = 'DELAYED'))[1] as deferral_detail
    from delivery_event
    where delivery_event.message_id = emails.id
        and delivery_event.provider = $1
        and coalesce(right(delivery_event.recipient, length(emails.domain) + 1) in ('@' || emails.domain, '.' || emails.domain), true)
) as reported
order by emails.sent_at desc
