-- Limits by the hour and by the month, beside the daily one.
--
-- Why: plans count in these periods too. The row of a day holds its hours, and a month is the sum of its days. So an
-- attempt changes one row, and the billing day can change without losing a count.
--
-- Safe while an older version runs: it keeps the daily limit in the same rows, and still has `dispatcher.daily_limits`
-- and the view `provider_daily_usage`. It ignores the other limits. What it sends counts for the hour, by its
-- statistics, and for the month if it has a daily limit.

-- The recipients of each hour of the day. The hour that begins at 00:00 has the index 1.
alter table provider_daily_count add column hours bigint[] not null default array_fill(0::bigint, array[24]);

-- The limits of the providers that a process sends through, by name, in the form that `plan_usage` takes.
alter table dispatcher add column plan_limits jsonb;

-- The billing day in the month of `day`, or the last day of that month if it is shorter.
create function billing_date(day date, billing_day integer) returns date
language sql immutable parallel safe
as $$
    select least(
        date_trunc('month', day::timestamp)::date + billing_day - 1,
        (date_trunc('month', day::timestamp) + interval '1 month')::date - 1
    )
$$;

create function period_usage(max_recipients jsonb, recipients bigint, ends_in_utc timestamp) returns jsonb
language sql stable parallel safe
as $$
    select jsonb_build_object(
        'limit', max_recipients,
        'recipients', coalesce(recipients, 0),
        'resets_at', extract(epoch from ends_in_utc)::bigint
    )
$$;

-- The `period_usage` of a provider in the hour and the day of `at`, and in its billing month if that has a limit.
-- `limits` has the keys `hour`, `day`, `month` and `billing_day`, each of which may be missing.
--
-- Only a provider with a limit is counted exactly. So an hour or a day has at least the recipients that the statistics
-- show, and a limit that is set later starts from those.
create function plan_usage(provider_name text, limits jsonb, at timestamptz) returns jsonb
language plpgsql stable set plan_cache_mode = force_generic_plan
as $$
declare
    this_hour timestamp := date_trunc('hour', at at time zone 'utc');
    today date := this_hour::date;
    first_minute bigint := extract(epoch from this_hour)::bigint / 60;
    billing_day integer := coalesce((limits ->> 'billing_day')::integer, 1);
    first_day date;
    next_first_day date;
    in_hour bigint;
    in_day bigint;
    in_month bigint;
    usage jsonb;
begin
    select hours[extract(hour from this_hour)::integer + 1], recipients
    into in_hour, in_day
    from provider_daily_count
    where provider = provider_name
        and day = today;

    select
        greatest(in_hour, (select sent from statistics_delivery where provider = provider_name and minute = first_minute)),
        greatest(in_day, (select sent from statistics_provider_day where provider = provider_name and day = today))
    into in_hour, in_day;

    usage := jsonb_build_object(
        'hour', period_usage(limits -> 'hour', in_hour, this_hour + interval '1 hour'),
        'day', period_usage(limits -> 'day', in_day, today + 1)
    );
    if not limits ? 'month' then
        return usage;
    end if;

    first_day := billing_date(today, billing_day);
    if first_day > today then
        first_day := billing_date((today - interval '1 month')::date, billing_day);
    end if;
    next_first_day := billing_date((first_day + interval '1 month')::date, billing_day);

    select sum(recipients)
    into in_month
    from (
        select max(recipients) as recipients
        from (
            select provider, day, recipients from provider_daily_count
            union all
            select provider, day, sent from statistics_provider_day
        ) as known
        where provider = provider_name
            and day >= first_day
            and day < next_first_day
        group by day
    ) as days;
    return usage || jsonb_build_object('month', period_usage(limits -> 'month', in_month, next_first_day));
end
$$;

-- Adds recipients to the counts at the time `at`, unless one would then exceed its entry in `maxima`. A negative number
-- takes them out again. Returns the present usage of `limits`.
create function count_recipients(
    provider_name text, added bigint, at timestamptz, limits jsonb, maxima jsonb, out is_granted boolean, out usage jsonb
)
language plpgsql set plan_cache_mode = force_generic_plan
as $$
declare
    today date := (at at time zone 'utc')::date;
    period text;
    total bigint;
    changed jsonb;
begin
    -- Around midnight, two calls change different rows of the same month. So the row's lock is not enough.
    perform pg_advisory_xact_lock('provider_daily_count'::regclass::oid::integer, hashtext(provider_name));
    -- An older version takes only the row's lock.
    insert into provider_daily_count as known (provider, day, recipients)
    values (provider_name, today, 0)
    on conflict (provider, day) do update
    set recipients = known.recipients
    where false;

    usage := plan_usage(provider_name, limits, at);
    changed := usage;
    foreach period in array array['hour', 'day', 'month'] loop
        total := greatest((usage -> period ->> 'recipients')::bigint + added, 0);
        if total > (maxima ->> period)::bigint then
            is_granted := false;
            return;
        end if;
        changed := jsonb_set(changed, array[period, 'recipients'], to_jsonb(total));
    end loop;

    update provider_daily_count
    set recipients = (changed -> 'day' ->> 'recipients')::bigint,
        hours[extract(hour from at at time zone 'utc')::integer + 1] = (changed -> 'hour' ->> 'recipients')::bigint
    where provider = provider_name
        and day = today;
    is_granted := true;
    usage := case when at = now() then changed else plan_usage(provider_name, limits, now()) end;
end
$$;

-- If the settings of the running processes differ, the lowest limit is shown.
create view provider_plan_usage as
select provider, plan_usage(provider, jsonb_object_agg(name, lowest), now()) as usage
from (
    select setting.provider, setting.name, min(setting.value::bigint) as lowest
    from dispatcher
    cross join lateral (
        select plan.key, entry.key, entry.value
        from jsonb_each(dispatcher.plan_limits) as plan
        cross join jsonb_each_text(plan.value) as entry
        union all
        select key, 'day', value
        from jsonb_each_text(dispatcher.daily_limits)
    ) as setting (provider, name, value)
    where dispatcher.seen_at > now() - interval '1 minute'
    group by setting.provider, setting.name
) as settings
group by provider;

comment on table provider_daily_count is 'The recipients counted against the plan limits of a provider, by day and hour in UTC.';
comment on view provider_plan_usage is 'The plan limits of each provider that has one, and how much of each is used.';
comment on view provider_daily_usage is 'The daily limit of each provider and its count for today, for versions before 0.11.';
