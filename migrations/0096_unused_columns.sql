-- Drops what only versions before 0.11 use, and lets 0.16.0 leave three columns alone, which the next release drops:
-- `pending.deferrals`, `dispatcher.daily_limits` and `provider_state.causes_version`.
--
-- Safe while 0.15.0 runs: it uses neither the function nor the view. It takes `causes` as valid only while
-- `causes_version` equals `version`, so a trigger keeps the two equal. No table is rewritten.

drop function attempts;
drop view provider_daily_usage;

alter table pending drop constraint pending_is_deferred_by_somebody;

create or replace view provider_plan_usage as
select provider, plan_usage(provider, jsonb_object_agg(name, lowest), now()) as usage
from (
    select plan.key as provider, entry.key as name, min(entry.value::bigint) as lowest
    from dispatcher
    cross join jsonb_each(dispatcher.plan_limits) as plan
    cross join jsonb_each_text(plan.value) as entry
    where dispatcher.seen_at > now() - interval '1 minute'
    group by plan.key, entry.key
) as settings
group by provider;

-- Version 0.1 has changed these rows without updating their causes.
update provider_state set causes = '{}', causes_version = version where causes_version <> version;

-- Versions before 0.10 have saved a passed check without ending the finding.
update provider_check set finding_at = null where passed_at > finding_at;

create function set_causes_version() returns trigger
language plpgsql
as $$
begin
    new.causes_version := new.version;
    return new;
end
$$;

create trigger set_causes_version before update on provider_state
for each row execute function set_causes_version();

comment on function set_causes_version is 'Keeps the causes of a provider valid for 0.15.0.';
comment on column provider_state.causes_version is 'Only 0.15.0 reads it.';
comment on column dispatcher.daily_limits is 'Unused. Only 0.15.0 writes it.';
comment on column pending.deferrals is 'Unused. Only 0.15.0 writes it.';
