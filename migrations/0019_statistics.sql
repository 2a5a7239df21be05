-- What happened in the last 24 hours, and since when a provider has been in its state.
--
-- Why: the console draws charts without Prometheus, and counting the rows of event would take too long.
--
-- Safe while an older version runs: what it accepts and sends is missing in the statistics. The times of a provider are
-- set by a trigger, so they are right whichever version changes the row.

-- In these tables a minute is a number of minutes since 1970.
create table statistics_accepted (
    minute bigint primary key,
    messages bigint not null
) with (vacuum_truncate = false);

-- Each attempt is counted in intervals of three lengths, so that no chart has to add up many histograms.
create table statistics_provider (
    -- The length of the interval in minutes, and its first minute.
    step bigint not null,
    minute bigint not null,
    provider text not null,
    -- Attempts in which the provider accepted a recipient, and the others.
    sent bigint not null,
    failures bigint not null,
    -- Attempts by duration. The first bucket begins at 0.1 ms, and the bounds double with every fourth.
    latency bigint[] not null,
    primary key (step, minute, provider)
) with (vacuum_truncate = false);

-- The last count of unfinished messages in a minute. It holds until the next row.
create table statistics_status (
    minute bigint primary key,
    counted_at timestamptz not null,
    waiting bigint not null,
    retrying bigint not null,
    failed bigint not null
) with (vacuum_truncate = false);

-- The last batch that each process has added, so that one repeated after a lost answer is not added again.
create table statistics_writer (
    id uuid primary key,
    batch bigint not null,
    minute bigint not null
) with (vacuum_truncate = false);

create function unfinished_counts() returns table (waiting bigint, retrying bigint, failed bigint)
language sql stable rows 1
set search_path from current
as $$
    select
        coalesce(sum(n) filter (where status in ('NOT_YET_SENT', 'IN_PROCESS')), 0)::bigint,
        coalesce(sum(n) filter (where status = 'REQUIRED_RESEND'), 0)::bigint,
        coalesce(sum(n) filter (
            where status in ('FAILED_NOT_RETRYABLE', 'FAILED_RETRIES_EXHAUSTED', 'FAILED_OUTCOME_UNKNOWN')
        ), 0)::bigint
    from tally_sum()
$$;

-- Both are null for a state that began before this migration.
alter table provider_state
    add column mode_since timestamptz,
    -- When it last became unavailable. Without meaning while it is available.
    add column unavailable_since timestamptz;

alter table provider_state alter column mode_since set default now();

-- An open circuit and a misconfigured account last until a call succeeds. A cooldown ends by itself.
create function is_unavailable(state provider_state) returns boolean
language sql stable
as $$
    select state.open_until is not null
        or state.misconfigured_until is not null
        or coalesce(state.resting_until > now(), false)
$$;

create function set_provider_times() returns trigger
language plpgsql
set search_path from current
as $$
begin
    if new.mode <> old.mode then
        new.mode_since := now();
    end if;
    if is_unavailable(new) and not is_unavailable(old) then
        new.unavailable_since := now();
    end if;
    return new;
end
$$;

create trigger set_times before update on provider_state for each row execute function set_provider_times();
