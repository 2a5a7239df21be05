-- Records when the tally has changed, and lets the evidence for a demotion count from when an email was due.
--
-- Why: reminders are sent months after the day of their tables. The tally says which days have sent lately, so that the
-- checks of deliveries need not open the tables of all days.
--
-- Safe while 0.18.0 runs: its rows get the default. No table is rewritten.

alter table tally add column changed_at timestamptz not null default now();

comment on column tally.changed_at is 'When the row was added. For an opening balance, when its count last rose.';

create or replace function recipient_reports(id uuid, provider_name text, min_id uuid, max_id uuid)
returns table (
    sender text, accepted_at timestamptz, recipient_index integer, recipient text, has_event boolean, has_result boolean,
    has_bounced boolean, has_cause boolean, delivered_at timestamptz, deferral_code text, deferral_detail text
)
language sql stable parallel safe
as $$
    select
        stored.sender, stored.accepted_at, accepted.recipient_index, stored.recipients[accepted.recipient_index + 1],
        reported.has_event, reported.has_result, reported.has_bounced, reported.has_cause, reported.delivered_at,
        reported.deferral_code, reported.deferral_detail
    from (
        select message.sender, greatest(message.accepted_at, message.send_at) as accepted_at, message.recipients
        from message
        where message.id = recipient_reports.id
            and message.id between min_id and max_id
        limit 1 -- Forces an index lookup, even if the planner estimates that the table is small.
    ) as stored
    cross join lateral (
        select distinct listed.recipient_index
        from event
        cross join generate_series(0, cardinality(stored.recipients) - 1) as listed (recipient_index)
        where event.message_id = recipient_reports.id
            and event.message_id between min_id and max_id
            and event.provider = provider_name
            and coalesce(
                event.verdicts @> jsonb_build_array(
                    jsonb_build_object('recipient', listed.recipient_index, 'class', 'ACCEPTED')
                ),
                event.class = 'ACCEPTED' and (event.offered is null or listed.recipient_index = any (event.offered))
            )
    ) as accepted
    cross join lateral (
        select
            count(*) > 0 as has_event,
            count(*) filter (where kind <> 'DELAYED') > 0 as has_result,
            count(*) filter (where kind = 'BOUNCED') > 0 as has_bounced,
            count(cause) > 0 as has_cause,
            min(least(occurred_at, received_at)) filter (where kind = 'DELIVERED') as delivered_at,
            (array_agg(code order by position) filter (where kind = 'DELAYED'))[1] as deferral_code,
            (array_agg(detail order by position) filter (where kind = 'DELAYED'))[1] as deferral_detail
        from delivery_event
        where delivery_event.message_id = recipient_reports.id
            and delivery_event.provider = provider_name
            and coalesce(delivery_event.recipient_index = accepted.recipient_index, true)
    ) as reported
$$;

-- A plan for any ID would open the partitions of all days.
alter function send_at_of set plan_cache_mode = force_custom_plan;
