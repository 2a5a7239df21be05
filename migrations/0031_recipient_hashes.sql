-- The keys of the index that finds a message by its second and further recipients.
--
-- Why: Postgres indexes only immutable expressions, and has none that changes each element of an array. The indexes
-- are not built here, which would block a large outbox: see `store/outbox/indexes.rs`.
--
-- Safe while an older version runs: it does not call the function, and Postgres adds its rows to the indexes too.

-- PL/pgSQL keeps its plans for the session. A function in SQL would be planned for each statement that accepts.
create function recipient_hashes(recipients text[]) returns integer[]
language plpgsql immutable strict parallel safe
as $$
declare
    hashes integer[] := '{}';
    recipient text;
begin
    foreach recipient in array recipients loop
        hashes := hashes || hashtext(lower(recipient));
    end loop;
    return hashes;
end
$$;
