-- The audit log: who did what through OperatorService or the console.
--
-- Why: after an incident, operators need to know who turned a provider off, retried messages or read an email.
--
-- Safe while an older version runs: it does not use the table. Its calls are not recorded, and its erasures leave
-- the entries as they are.

create table audit_log (
    -- Chosen by the process, so that repeating a statement adds no second entry.
    key uuid primary key,
    id bigint generated always as identity,
    at timestamptz not null default now(),
    client text not null,
    source text not null,
    action text not null,
    -- In words, without personal data.
    target text not null,
    -- The address that the call named, in lower case.
    address text,
    -- The other search terms that may be personal data.
    terms text,
    -- The messages that the call named by id.
    messages uuid[] not null,
    -- Null while the action runs, and if it was interrupted.
    result text
);

-- Every row meets the condition, but only a list without a filter states it. Otherwise Postgres would use this index
-- for filters too, and read all newer entries to find those of a client that was busy long ago.
create index audit_log_by_id on audit_log (id) where id > 0;

create index audit_log_by_client on audit_log (client, id);
create index audit_log_by_action on audit_log (action, id);

-- An expression, so that Postgres cannot prefer one of the two indexes above.
create index audit_log_by_client_and_action on audit_log ((client || ' ' || action), id);

-- Without a pending list, which every search would have to read.
create index audit_log_by_message on audit_log using gin (messages) with (fastupdate = off);

-- What retention reads.
create index audit_log_by_time on audit_log (at);
