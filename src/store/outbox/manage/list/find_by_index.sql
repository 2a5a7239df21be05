-- Finds the newest messages of a day below an id that may be exact matches, through the indexes of `outbox/indexes.rs`.
-- `summaries.sql` verifies them. Two of the indexes return their rows unordered; if they return too many, the result is
-- marked as incomplete.
--
-- The table names in capitals are replaced with partitions. With a range of ids on the parent table, the planner could
-- choose the primary key and read the whole day.
--
--  $1, $2  the range of ids; the end is exclusive
--  $3      the maximum number of messages
--  $4      the spellings of an address: the ways to write it in upper and lower case
--  $5      correlation IDs and providers' IDs, in lower case
--  $6      idempotency keys
--  $7      message IDs
--  $8      the limit for unordered rows; if it is reached, the result is incomplete
--
-- The index of providers' IDs is case-sensitive. So `spelling` extends a prefix letter by letter, in both cases, and
-- drops a prefix as soon as no index entry begins with it.
with recursive spelling (rest, prefix) as (
    select left(name, 200) collate "C", '' collate "C"
    from unnest($5::text[]) as name
    union all
    select substr(spelling.rest, 2), longer.prefix
    from spelling
    cross join lateral (
        select spelling.prefix || left(spelling.rest, 1)
        union
        select spelling.prefix || upper(left(spelling.rest, 1))
    ) as longer (prefix)
    where spelling.rest <> ''
        and starts_with(
            (
                select left(provider_message_id, 200) collate "C"
                from EVENTS
                where provider_message_id is not null
                    and left(provider_message_id, 200) collate "C" >= longer.prefix
                order by 1
                limit 1
            ),
            longer.prefix
        )
),
address (hash) as materialized (
    select distinct hashtext(lower(spelled))
    from unnest($4::text[]) as spelled
),
unordered (id) as materialized (
    select found.message_id
    from spelling
    cross join lateral (
        select message_id
        from EVENTS
        where provider_message_id is not null
            and left(provider_message_id, 200) collate "C" = spelling.prefix
        limit $8
    ) as found
    where spelling.rest = ''
    union all
    select id
    from MESSAGES
    where cardinality($4) > 0
        and cardinality(recipients) > 1
        and recipient_hashes(recipients[2:]) && array(select hash from address)
    limit $8
),
candidate (id) as (
    -- The hash is compared as a range, not with `=`. So Postgres must use the index on (hash, id), since no other index
    -- gives this order. With `=`, the primary key would give the order too.
    select found.id
    from address
    cross join lateral (
        select id
        from MESSAGES
        where (hashtext(lower(recipients[1])), id) < (address.hash, $2)
            and hashtext(lower(recipients[1])) >= address.hash
        order by hashtext(lower(recipients[1])) desc, id desc
        limit $3
    ) as found
    union
    select found.id
    from unnest($5::text[]) as name
    cross join lateral (
        select id
        from MESSAGES
        where (hashtext(lower(correlation_id collate "C")), id) < (hashtext(name), $2)
            and hashtext(lower(correlation_id collate "C")) >= hashtext(name)
            and correlation_id <> substr(traceparent, 4, 32)
            and correlation_id <> id::text
        order by hashtext(lower(correlation_id collate "C")) desc, id desc
        limit $3
    ) as found
    union
    select found.message_id
    from (select distinct client from lane) as known
    cross join unnest($6::text[]) as wanted (key)
    cross join lateral (
        select message_id
        from idempotency
        where idempotency.client = known.client
            and idempotency.key = wanted.key
        limit 1
    ) as found
    union
    select unnest($7::uuid[])
    union
    select id
    from unordered
),
newest as (
    select id
    from candidate
    where id >= $1
        and id < $2
    order by id desc
    limit $3
)
select
    (select count(*) from unordered) < $8 as is_complete,
    coalesce(array_agg(newest.id order by newest.id desc), '{}') as ids,
    coalesce(
        array_agg(
            coalesce((select read_cost(size_bytes, octet_length(metadata)) from MESSAGES where id = newest.id), 0)
            order by newest.id desc
        ),
        '{}'
    ) as sizes
from newest
