-- Requests that wait for Postrider. A row is deleted once it has become a message.
create table if not exists postrider_intake.request (
    id uuid primary key check (substr(id::text, 15, 1) = '7'),
    created_at timestamptz not null,
    -- JSON as text, whose size is known without reading it.
    body text not null
) with (
    autovacuum_vacuum_scale_factor = 0,
    autovacuum_vacuum_threshold = 1000,
    -- Truncating takes a lock for which callers would wait.
    vacuum_truncate = false
);

-- One row. Every role may write to the write-ahead log, so send_email signs its messages with the secret.
create table if not exists postrider_intake.installation (
    only_row boolean primary key default true check (only_row),
    reader text not null default 'table' check (reader in ('table', 'log')),
    secret bytea not null default uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid())
);

-- Whether a message that this transaction writes to the log will be read. If that is uncertain, the result is false
-- and the table is used, because the table survives a failover and the loss of the slot.
create or replace function postrider_intake.log_is_read() returns boolean
language plpgsql set lock_timeout = '1ms'
as $$
declare
    publication_id oid;
    reader_pid integer;
begin
    -- Postgres before 18 cannot decode past a change that was made while the publication was missing. This call locks
    -- the publication, so it can be dropped only after this transaction has ended.
    publication_id := (pg_get_object_address('publication', '{postrider_intake}', '{}')).objid;
    select slot.active_pid into reader_pid
    from pg_replication_slots as slot, pg_publication as publication
    where slot.slot_name = 'postrider_intake_' || slot.datoid
        and slot.database = current_database()
        and slot.active
        and slot.wal_status in ('reserved', 'extended')
        and publication.oid = publication_id
        -- The slot has passed every transaction that could have missed this publication. The lower bound is for a
        -- publication from before the transaction IDs wrapped around.
        and age(publication.xmin)
            not between age(pg_snapshot_xmax(pg_current_snapshot())::xid) and age(slot.catalog_xmin);
    -- Postrider holds this lock while it keeps up with the log.
    if not found or pg_try_advisory_xact_lock_shared(hashtextextended('postrider_intake', reader_pid)) then
        -- The exception handler releases the locks.
        raise undefined_object;
    end if;
    return true;
exception when undefined_object or lock_not_available then
    return false;
end;
$$;

-- Sends an email if the transaction commits, and returns the ID of its message.
create or replace function postrider_intake.send_email(request jsonb) returns uuid
language plpgsql security definer
set search_path = pg_catalog, pg_temp
set standard_conforming_strings = on
-- A plan for one call would hold copies of the request.
set plan_cache_mode = force_generic_plan
as $$
declare
    called_at timestamptz := clock_timestamp();
    microseconds bigint := extract(epoch from called_at) * 1000000;
    -- A UUID of version 7 (RFC 9562, 5.7). It includes the fraction of the millisecond, so IDs sort in call order.
    message_id uuid := lpad(to_hex(microseconds / 1000), 12, '0')
        || '7' || lpad(to_hex(microseconds % 1000 * 4096 / 1000), 3, '0') || substr(gen_random_uuid()::text, 19);
    request_text text;
    log_secret bytea;
    payload bytea;
begin
    -- A read-only transaction could write to the log, but would fail whenever the table is used.
    if current_setting('transaction_read_only')::boolean then
        raise read_only_sql_transaction using message = 'cannot send an email in a read-only transaction';
    end if;
    -- PHP writes an empty map as an empty list.
    if request #> '{email,metadata}' = '[]' then
        request := request #- '{email,metadata}';
    end if;
    perform postrider_intake.check_request(request);
    request_text := request::text;
    if getdatabaseencoding() <> 'UTF8' then
        -- A row that cannot be converted would stop the table reader.
        perform convert_to(request_text, 'UTF8');
    end if;

    -- Requests above 16 MiB use the table. The log reader skips such messages, since any role can write them.
    select secret into log_secret from postrider_intake.installation where reader = 'log';
    if found and octet_length(request_text) < 16 * 1024 * 1024 then
        payload := uuid_send(message_id) || convert_to(request_text, 'UTF8');
    end if;
    if (case when octet_length(payload) <= 16 * 1024 * 1024 then postrider_intake.log_is_read() end) then
        perform pg_logical_emit_message(true, 'postrider_intake', sha256(log_secret || sha256(payload)) || payload);
    else
        insert into postrider_intake.request (id, created_at, body) values (message_id, called_at, request_text);
    end if;
    return message_id;
end;
$$;

-- Drivers bind a parameter as jsonb, json or text.
create or replace function postrider_intake.send_email(request json) returns uuid
language plpgsql security definer set search_path = pg_catalog, pg_temp
as $$ begin return postrider_intake.send_email(request::jsonb); end; $$;

create or replace function postrider_intake.send_email(request text) returns uuid
language plpgsql security definer set search_path = pg_catalog, pg_temp
as $$ begin return postrider_intake.send_email(request::jsonb); end; $$;

revoke all on all functions in schema postrider_intake from public;
revoke all on all tables in schema postrider_intake from public;

insert into postrider_intake.installation default values on conflict do nothing;

-- The first installation also revokes what the default privileges of the database have granted.
do $$
declare
    role regrole;
begin
    for role in
        select distinct granted.grantee
        from pg_catalog.pg_default_acl, pg_catalog.aclexplode(defaclacl) as granted
        where granted.grantee <> 0
            and pg_catalog.pg_get_userbyid(granted.grantee) <> current_user
            and current_setting('postrider_intake.is_first_installation', true) = 'true'
    loop
        execute format('revoke all on all functions in schema postrider_intake from %s', role);
        execute format('revoke all on all tables in schema postrider_intake from %s', role);
    end loop;
    reset postrider_intake.is_first_installation;
end;
$$;

-- pg_dump needs these, also with --schema-only. Grant the same to any other role that dumps this database.
grant usage on schema postrider_intake to pg_database_owner;
grant select on all tables in schema postrider_intake to pg_database_owner;
