-- The account that an attempt went to, and sequences that follow the clock.
--
-- Why: another account under a provider's name does not know the idempotency key of a message. And a restored database
-- would give out numbers again that clients have seen in cursors and in the IDs of status events.
--
-- Safe while an older version runs: it ignores the column, and needs only that the sequences increase.

-- The hash of the account that `record_attempt.sql` has noted last; null if it has noted none.
alter table pending add column account bytea;

-- Advances the sequences of events to the microseconds since 1970. Fewer than a million numbers are used in a second, so
-- the next number is higher than any that a copy of this database has used. Returns whether it got the lock.
create function advance_event_sequences() returns boolean
language plpgsql security definer
set search_path from current
as $$
declare
    counter regclass;
begin
    -- Of two concurrent calls, one could set a sequence back.
    if not pg_try_advisory_xact_lock('event_ordinal'::regclass::oid::bigint) then
        return false;
    end if;
    foreach counter in array array['event_ordinal', 'delivery_event_position_seq']::regclass[] loop
        -- The margin is for the numbers that others take meanwhile.
        if coalesce(pg_sequence_last_value(counter), 0) < extract(epoch from now()) * 1000000 - 100000 then
            perform setval(counter, (extract(epoch from clock_timestamp()) * 1000000)::bigint);
        end if;
    end loop;
    return true;
end
$$;
