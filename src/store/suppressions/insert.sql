-- Adds entries to the suppression list, and returns how many were not on it before. If an address is already listed,
-- the entry may record this second addition in its `second_*` columns, so that undoing the first addition leaves the
-- address suppressed (see `remove.sql`).
--
--  $1 … $8  the columns of the entries
--  $9       the ID of the import, or null
with upserted as (
    insert into suppression (address, client, reason, created_at, provider, message_id, code, detail, import_id)
    select distinct on (address collate "C", client collate "C")
        address, client, reason::suppression_reason, at, nullif(provider, ''), message_id, code, detail, $9::text
    from unnest(
        $1::text[], $2::text[], $3::text[], $4::timestamptz[], $5::text[], $6::uuid[], $7::text[], $8::text[]
    ) with ordinality as entry (address, client, reason, at, provider, message_id, code, detail, ordinal)
    -- Rows are locked in the order of the key, so that there are no deadlocks.
    order by address collate "C", client collate "C", ordinal
    on conflict (address, client) do update
    set
        second_reason = excluded.reason,
        second_added_at = excluded.added_at,
        second_import_id = excluded.import_id
    -- The second addition is recorded only if a removal filter could tell it from the first: it has another reason, or
    -- the first came from another import.
    where (suppression.reason <> excluded.reason or suppression.import_id is not null)
        and (excluded.import_id = suppression.import_id) is not true
        -- Only one second addition fits. A stored one is replaced if it came from a bounce or an import, since those are
        -- the most likely to be wrong. A bounce never replaces a stored one.
        and (
            suppression.second_reason is null
            or excluded.reason <> 'BOUNCE'
                and (suppression.second_reason = 'BOUNCE' or suppression.second_import_id is not null)
        )
    returning second_reason
)
select count(*) as "count!"
from upserted
where second_reason is null
