-- The sensitive messages whose body is still stored.
--
-- Why: their body is removed once they are finished. Maintenance finds them here, as the rows without one in `pending`,
-- so it does not matter which statement or version finishes a message. Other messages write nothing here.
--
-- Safe while an older version runs: it does not use the table. It sends a sensitive email like any other, and shows its
-- body until a process of this version has removed it.

create table sensitive_message (
    id uuid primary key,
    -- Of its content, so that maintenance knows how many it can read at once.
    size_bytes bigint not null
) with (
    -- Its rows live for about a minute, so it is cleaned like `pending`.
    autovacuum_vacuum_scale_factor = 0,
    autovacuum_vacuum_threshold = 2000,
    vacuum_truncate = false
);
