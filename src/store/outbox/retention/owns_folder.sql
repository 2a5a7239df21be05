-- Whether this database may delete objects in the outbox's folder. The first that asks becomes the owner.
--
-- A database is known by its OID and that of a table. Standbys and `pg_upgrade` keep both. A copy that was made from a
-- dump or a template has others.
with this as (
    select oid::text || '/' || 'outbox_identity'::regclass::oid::text as name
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
