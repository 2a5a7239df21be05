-- Saves the health changes that a process has observed for a provider, and returns the provider's whole state. The
-- parts that the process does not report are left unchanged. A cooldown is never shortened, since other processes may
-- know of a longer one.
--
-- Nothing is saved if an operator has set the provider to `on` since the process last read the state: the problem may
-- have been fixed, and if not, it will be observed again.
--
--  $1       the provider
--  $2 … $4  whether the circuit has changed; until when it is open (null if closed); how often it has reopened
--  $5, $6   the end of the cooldown (null if unchanged), and its reason
--  $7, $8   whether the account's state has changed; until when it counts as misconfigured (null if it does not)
--  $9       sender domains that are misconfigured, in the format of the column `domains`
--  $10      sender domains that work again
--  $11      causes that have changed, in the format of the column `causes`
--  $12      the reasons whose causes are no longer known
--  $13      the version of the state that the process has read; null to save regardless of the version
--
-- The columns `resting_*` hold the cooldown, and `put_back_*` record when an operator last set the provider to `on`.
with updated as (
    update provider_state
    set open_until = case when $2 then $3 else open_until end,
        reopened = case when $2 then $4 else reopened end,
        resting_until = greatest(resting_until, $5::timestamptz),
        resting_reason = case when $5 > coalesce(resting_until, '-infinity') then $6 else resting_reason end,
        misconfigured_until = case when $7 then $8 else misconfigured_until end,
        domains = (domains || $9) - $10::text[],
        causes = (causes || $11) - $12::text[],
        version = version + 1,
        changed_at = now()
    where provider = $1
        and ($13::bigint is null or $13 >= put_back_at_version)
    returning
        provider, kind, mode, open_until, reopened, resting_until, resting_reason, misconfigured_until, domains, causes,
        version, put_back_at_version, demotions, put_back_at
)
select
    known.provider as "provider!", known.kind as "kind!", known.mode as "mode!", known.open_until,
    known.reopened as "reopened!", known.resting_until, known.resting_reason, known.misconfigured_until,
    known.domains as "domains!", known.causes as "causes!", known.version as "version!",
    known.put_back_at_version as "put_back_at_version!", known.demotions as "demotions!", known.put_back_at
from (
    select
        provider, kind, mode, open_until, reopened, resting_until, resting_reason, misconfigured_until, domains, causes,
        version, put_back_at_version, demotions, put_back_at
    from updated
    union all
    select
        provider, kind, mode, open_until, reopened, resting_until, resting_reason, misconfigured_until, domains, causes,
        version, put_back_at_version, demotions, put_back_at
    from provider_state
    where provider = $1
        and not exists (select from updated)
) as known
