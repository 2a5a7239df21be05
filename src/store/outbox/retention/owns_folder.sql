-- Returns whether this database owns the outbox's folder, and whether its server has run long enough to delete objects
-- in it. The first database to run this becomes the owner, and need not wait.
--
-- A database is identified by its cluster's system identifier, its OID and the OID of a table. A copy from a dump or a
-- template differs in at least one of them. A standby or a copy of the files differs only in its server's start time.
--
--  $1  how long the owner waits after its server has changed
with this as (
    select concat_ws('/', (pg_control_system()).system_identifier, oid, 'outbox_identity'::regclass::oid) as name
    from pg_database
    where datname = current_database()
),
claimed as (
    update outbox_identity
    set
        owner = this.name,
        server_started_at = pg_postmaster_start_time(),
        sweeps_from = case when owner is null then now() else now() + $1::interval end
    from this
    where owner is null
        or (owner = this.name and server_started_at is distinct from pg_postmaster_start_time())
)
select
    owner is null as "was_unowned!",
    owner is null or owner = this.name as "is_owner!",
    coalesce(server_started_at = pg_postmaster_start_time() and sweeps_from <= now(), false) as "has_waited!"
from outbox_identity, this
