-- The provider's own word ends a suspension.
--
-- Why: events arrive late, twice and in any order, so only the provider's times show which status is the last one.
--
-- Safe while an older version runs: it does not use the columns, and reads the changed time of a trial as any other.

alter table provider_traffic
    -- When the provider last suspended or reactivated the account, by its own clock.
    add column account_status_at timestamptz,
    -- When it last reported a reactivation. The account is suspended if `suspended_at` is later.
    add column reactivated_at timestamptz;

-- Resend and Brevo report no suspension, so a stored one stands for a quota. It ends when it is a day old.
update provider_traffic
set reactivated_at = suspended_at + interval '1 day'
where suspended_at is not null
    and provider in (select provider from provider_state where kind in ('resend', 'brevo'));

-- Another stored suspension may stand for a quota too, so its next trial is due within 5 minutes.
-- Times in `demotions` are microseconds since 1970.
update provider_state
set demotions = (
        select jsonb_agg(
            case when demotion @> '{"reason": "ACCOUNT", "hit": 0}' then
                demotion || jsonb_build_object('next_trial_at', least(
                    (demotion ->> 'next_trial_at')::bigint,
                    (extract(epoch from now() + interval '5 minutes') * 1000000)::bigint
                ))
            else demotion end
            order by position
        )
        from jsonb_array_elements(demotions) with ordinality as stored (demotion, position)
    ),
    causes_version = case when causes_version = version then version + 1 else causes_version end,
    version = version + 1
where demotions @> '[{"reason": "ACCOUNT", "hit": 0}]';
