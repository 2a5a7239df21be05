-- The sessions of the console.
--
-- Why: behind a load balancer, every process has to know a session, and that it has ended.
--
-- Safe while an older version runs: it does not use the table.

create table console_session (
    -- The SHA-256 of the cookie, so that reading this table signs nobody in.
    cookie_hash bytea primary key,
    used_at timestamptz not null default now(),
    expires_at timestamptz not null
);
