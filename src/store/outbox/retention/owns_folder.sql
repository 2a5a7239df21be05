-- Whether this database may delete objects in the outbox's folder. The first that asks becomes the owner.
--
-- A database is known by the identifier of its cluster, its OID and that of a table. A standby has the same. A copy that
-- was made from a dump or a template differs in at least one.
with this as (
    select concat_ws('/', (pg_control_system()).system_identifier, oid, 'outbox_identity'::regclass::oid) as name
    from pg_database
    where datname = current_database()
),
claimed as (
    update outbox_identity
    set owner = this.name
    from this
    where owner is null
)
select owner is null or owner = this.name as "is_owner!"
from outbox_identity, this
