-- Ends the backoffs, cooldowns and unrenewed leases that began in the future, since the database's clock was ahead then.
-- If the clock is behind instead, they end early once. No record of the past changes, so the limit on copies holds.
--
-- The statement may wait for a lock. So it compares with `clock_timestamp()`, and not with the time of its start.
--
--  $1  how far in the future a wait must have begun
--  $2  the length of a lease. A process that lives renews its lease within that time.
with webhooks as (
    update webhook_queue
    set due_at = now()
    where last_attempt_at > clock_timestamp() + $1::interval
        and due_at > now()
        and lease is null
),
providers as (
    update provider_state
    set open_until = null, resting_until = null, resting_reason = null, misconfigured_until = null,
        version = version + 1, changed_at = now()
    where is_unavailable(provider_state)
        and greatest(changed_at, unavailable_since) > clock_timestamp() + $1::interval
),
-- A result from the future would put off the next check, and outweigh every other until then. It counts as just made.
checks as (
    update provider_check
    set next_check_at = null,
        check_claimed_at = case when check_claimed_at > now() then now() else check_claimed_at end,
        email_claimed_at = case when email_claimed_at > now() then now() else email_claimed_at end,
        checked_at = case when checked_at > now() then now() else checked_at end,
        passed_at = case when passed_at > now() then now() else passed_at end,
        first_passed_at = case when first_passed_at > now() then now() else first_passed_at end,
        failed_at = case when failed_at > now() then now() else failed_at end,
        recovered_at = case when recovered_at > now() then now() else recovered_at end,
        account_changed_at = case when account_changed_at > now() then now() else account_changed_at end,
        cleared_at = case when cleared_at > now() then now() else cleared_at end
    where greatest(check_claimed_at, checked_at, email_claimed_at, account_changed_at, cleared_at)
        > clock_timestamp() + $1::interval
),
traffic as (
    update provider_traffic
    set accepted_at = case when accepted_at > now() then now() else accepted_at end,
        failed_at = case when failed_at > now() then now() else failed_at end,
        failing_since = case when failing_since > now() then now() else failing_since end,
        refused_all_at = case when refused_all_at > now() then now() else refused_all_at end
    where greatest(accepted_at, failed_at, refused_all_at) > clock_timestamp() + $1::interval
),
-- A dead process would keep its share of the providers' limits. One that lives registers again.
processes as (
    delete from dispatcher where seen_at > clock_timestamp() + $1::interval and 'dispatch' = any (roles)
),
over as (
    select id, ending.at
    from pending
    cross join lateral (
        select case when status = 'IN_PROCESS' then now() + $2::interval else greatest(now(), send_at_of(id)) end as at
    ) as ending
    where case
        -- Without a claim, it has waited since it was accepted. The first 48 bits of its ID are that time.
        when coalesce(not_before, to_timestamp(('x' || left(replace(id::text, '-', ''), 12))::bit(48)::bigint / 1000))
            > clock_timestamp() + $1::interval
        -- For a request that the SQL intake has refused, `not_before` is its `send_at`.
        then due_at > ending.at and not is_held(pending) and (status = 'IN_PROCESS' or last_provider is distinct from '')
    end
    limit 5000
    for update of pending skip locked
)
-- The skipped providers have backoffs too. The next round finds them again.
update pending
set due_at = over.at, skipped = null
from over
where pending.id = over.id
