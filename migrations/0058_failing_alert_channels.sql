-- The channels on which the last notice could not be sent.
--
-- Why: every process lists them as a problem, also after a restart, and a test from any process can end it.
--
-- Safe while an older version runs: it does not use the table.

create table failing_alert_channel (
    channel text primary key,
    since timestamptz not null default now(),
    -- The latest error. It has no address, and no part of the webhook's URL.
    error text not null
) with (vacuum_truncate = false);
