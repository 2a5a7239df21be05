-- The demotions that have ended in the last day.
--
-- Why: the emails that a provider has not delivered still need attention after it has recovered.
--
-- Safe while an older version runs: it does not use the table, and does not change `provider_state.demotions`.

create table ended_demotion (
    provider text not null,
    -- An element of `provider_state.demotions`.
    demotion jsonb not null,
    ended_at timestamptz not null default now(),
    primary key (provider, demotion)
) with (vacuum_truncate = false);

create function record_ended_demotions() returns trigger
language plpgsql
set search_path from current
as $$
begin
    insert into ended_demotion (provider, demotion)
    select new.provider, earlier
    from jsonb_array_elements(old.demotions) as earlier
    -- A demotion goes on as long as one has its scope and its start.
    where not new.demotions @> jsonb_build_array(jsonb_build_object(
        'recipient_domain', earlier -> 'recipient_domain',
        'sender_domain', earlier -> 'sender_domain',
        'demoted_at', earlier -> 'demoted_at'
    ))
    on conflict do nothing;
    return null;
end
$$;

create trigger record_ended_demotions after update of demotions on provider_state
for each row when (new.demotions <> old.demotions)
execute function record_ended_demotions();
