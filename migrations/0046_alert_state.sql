-- What the alerts have seen and told, and which process tells for all.
--
-- Why: a restart, or another process that takes over, must tell nothing twice and lose nothing.
--
-- Safe while an older version runs: it does not use the table.

create table alert_state (
    -- There is at most one row.
    singleton boolean primary key default true check (singleton),
    -- The process that tells, until the end of its lease.
    holder uuid not null,
    lease_until timestamptz not null,
    -- JSON; see `alerts/ledger.rs`. It has no address and no reply.
    ledger text not null default '{}'
) with (vacuum_truncate = false);
