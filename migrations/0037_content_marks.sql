-- What tells a database from a copy of its files, so that neither deletes objects that the other needs.
--
-- Safe while an older version runs: it reads neither the table nor the columns.

-- The marks that this database has written to its folder in the content store. Any other mark there is a copy's.
create table content_mark (
    id uuid primary key,
    created_at timestamptz not null default now()
);

alter table outbox_identity
    -- When the server of the owner was started. It changes with a restart, a failover or a copy.
    add column server_started_at timestamptz,
    -- From when on objects may be deleted on that server.
    add column sweeps_from timestamptz;
