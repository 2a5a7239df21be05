-- The links between a message and the copies that operators have sent of it.
--
-- Why: both messages show the link. It names the copy by its idempotency key, and is written before the copy. So no copy
-- exists without its link, and the statement that accepts messages stays as it is. A link whose copy was not stored, or
-- is gone, has no row in `idempotency`, and is not shown.
--
-- Safe while an older version runs: it does not use the table, and sends a copy like any other message. Links of
-- messages that it removes are removed by the next version that runs retention.

create table copy_link (
    client text not null,
    -- That of the copy.
    idempotency_key text not null,
    first_id uuid not null,
    primary key (client, idempotency_key)
);

-- What a status and retention read.
create index copy_link_by_first on copy_link (first_id);
