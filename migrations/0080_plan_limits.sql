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

-- The recipients of a provider in the hour, the day and the billing month of `at`, and when each period ends.
--
-- Only a provider with a limit is counted exactly. So an hour or a day has at least the recipients that the statistics
-- show, and a limit that is set later starts from those.
create function plan_counts(provider_name text, billing_day integer, at timestamptz)
returns table (period text, recipients bigint, resets_at timestamptz)
language plpgsql stable set plan_cache_mode = force_generic_plan
as $$
declare
    today date := (at at time zone 'utc')::date;
    this_hour timestamptz := date_trunc('hour', at, 'utc');
    first_day date := billing_date(today, coalesce(billing_day, 1));
    next_first_day date;
begin
    if first_day > today then
        first_day := billing_date((today - interval '1 month')::date, billing_day);
    end if;
    next_first_day := billing_date((first_day + interval '1 month')::date, coalesce(billing_day, 1));

    return query
    with counted as (
        select known.day, known.recipients, known.hours
        from provider_daily_count as known
        where known.provider = provider_name
            and known.day >= first_day
            and known.day < next_first_day
    ),
    reported as (
        select totals.day, totals.sent
        from statistics_provider_day as totals
        where totals.provider = provider_name
            and totals.day >= first_day
            and totals.day < next_first_day
    ),
    days as (
        select day, greatest(counted.recipients, reported.sent) as total, counted.hours
        from counted
        full join reported using (day)
    )
    values
        (
            'hour',
            greatest(
                (select hours[extract(hour from at at time zone 'utc')::integer + 1] from days where day = today),
                (
                    select sent
                    from statistics_delivery
                    where minute = extract(epoch from this_hour)::bigint / 60
                        and provider = provider_name
                ),
                0
            ),
            this_hour + interval '1 hour'
        ),
        ('day', coalesce((select total from days where day = today), 0), (today + 1)::timestamp at time zone 'utc'),
        ('month', (select coalesce(sum(total), 0)::bigint from days), next_first_day::timestamp at time zone 'utc');
end
$$;

-- The use of each limit that is set, by period; null if none is. `limits` has the keys `hour`, `day`, `month` and
-- `billing_day`, each of which may be missing.
create function plan_usage(provider_name text, limits jsonb) returns jsonb
language plpgsql stable strict set plan_cache_mode = force_generic_plan
as $$
begin
    return (
        select jsonb_object_agg(period, jsonb_build_object(
            'limit', limits -> period, 'recipients', recipients, 'resets_at', extract(epoch from resets_at)::bigint
        ))
        from plan_counts(provider_name, (limits ->> 'billing_day')::integer, now())
        where limits ? period
    );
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
    in_hour bigint;
    in_day bigint;
begin
    -- Around midnight, two calls change different rows of the same month. So the row's lock is not enough.
    perform pg_advisory_xact_lock('provider_daily_count'::regclass::oid::integer, hashtext(provider_name));
    -- An older version takes only the row's lock.
    insert into provider_daily_count as known (provider, day, recipients)
    values (provider_name, today, 0)
    on conflict (provider, day) do update
    set recipients = known.recipients
    where false;

    select
        coalesce(bool_and(recipients + added <= (maxima ->> period)::bigint), true),
        max(recipients) filter (where period = 'hour'),
        max(recipients) filter (where period = 'day')
    into is_granted, in_hour, in_day
    from plan_counts(provider_name, (limits ->> 'billing_day')::integer, at);

    if is_granted then
        update provider_daily_count
        set recipients = greatest(in_day + added, 0),
            hours[extract(hour from at at time zone 'utc')::integer + 1] = greatest(in_hour + added, 0)
        where provider = provider_name
            and day = today;
    end if;
    usage := plan_usage(provider_name, limits);
end
$$;

-- If the settings of the running processes differ, the lowest limit is shown.
create view provider_plan_usage as
select provider, plan_usage(provider, jsonb_object_agg(name, lowest)) as usage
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
