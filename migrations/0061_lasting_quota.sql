-- A used-up quota lasts until the provider accepts an email after its cooldown.
--
-- Why: the cooldown is short, and each refused probe begins another. `unavailable_since` must not start again with each.
--
-- Safe while an older version runs: it only shows that time, and decides nothing about an email by it.
create or replace function is_unavailable(state provider_state) returns boolean
language sql stable
as $$
    select state.open_until is not null
        or state.misconfigured_until is not null
        or coalesce(state.resting_until > now(), false)
        or (
            state.resting_reason is not distinct from 'QUOTA_USED_UP'
            and not exists (
                select
                from provider_traffic as traffic
                where traffic.provider = state.provider
                    and traffic.accepted_at >= state.resting_until
            )
        )
$$;
