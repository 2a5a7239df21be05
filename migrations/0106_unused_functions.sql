-- Drops what only 0.17.0 uses.
--
-- Safe while 0.18.0 runs: it erases metadata and records the start of a pause itself, and calls none of the dropped
-- functions. It counts recipients only through `count_recipients`, so it takes the advisory lock. No table is rewritten.

drop trigger erase_metadata on message;
drop function erase_metadata;

drop trigger set_paused_since on lane;
drop function set_paused_since;

drop function record_restore, final_columns, interrupted_attempt, unsent_without_copy;

create or replace function count_recipients(
    provider_name text, added bigint, at timestamptz, limits jsonb, maxima jsonb, out is_granted boolean, out usage jsonb
)
language plpgsql
set plan_cache_mode = force_generic_plan
as $$
declare
    today date := (at at time zone 'utc')::date;
    period text;
    total bigint;
    changed jsonb;
begin
    -- Around midnight, two calls change different rows of the same month. So the row's lock is not enough.
    perform pg_advisory_xact_lock('provider_daily_count'::regclass::oid::integer, hashtext(provider_name));
    insert into provider_daily_count (provider, day, recipients)
    values (provider_name, today, 0)
    on conflict (provider, day) do nothing;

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
