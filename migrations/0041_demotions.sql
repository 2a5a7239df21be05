-- Providers that accept emails and do not deliver them, and what the job that finds them has read.
--
-- Why: every process has to put such a provider behind the others, and any process may make the next decision.
--
-- Safe while an older version runs: it neither reads nor writes these columns, and keeps the configured order. The time
-- of `providers set NAME on` is set by a trigger, so that command ends demotions whichever version runs it.

alter table provider_state
    -- A list of objects: see `store/cluster/demotions.rs`. Those that began before `put_back_at` are over.
    add column demotions jsonb not null default '[]',
    -- When an operator last set the provider to `on`.
    add column put_back_at timestamptz;

create function set_put_back_at() returns trigger
language plpgsql
as $$
begin
    new.put_back_at := clock_timestamp();
    return new;
end
$$;

create trigger set_put_back_at before update on provider_state
for each row when (new.put_back_at_version <> old.put_back_at_version)
execute function set_put_back_at();

-- The lock of a row lets one process at a time decide about the provider.
create table demotion_check (
    provider text primary key,
    -- Delivery events up to this position have been read.
    event_position bigint not null default 0,
    -- What the next decision needs of the earlier ones. It names domains, and no address.
    memory jsonb not null default '{}',
    checked_at timestamptz not null default now()
) with (vacuum_truncate = false);
