-- Status events: a row for each time that a message ended, for the clients that have asked for them.
--
-- Why triggers: they write in the transaction that ends the message, whichever statement and version does that. Why two
-- tables: positions are taken under a lock, which that transaction must not wait for.
--
-- Safe while an older version runs: the messages that it ends get their events too, and it uses none of these tables. It
-- ignores the rows of `status_log`, since no client has such a name. No stored row is read or changed here.

-- The kinds of status events that a client has asked for. A row is never removed.
create table status_subscription (
    client text collate "C" not null,
    kind text not null,
    -- Since when it has not lapsed.
    since timestamptz not null default now(),
    expires_at timestamptz not null,
    primary key (client, kind)
);

-- Status events that have no position yet. Rows live for moments, like those of `pending`.
create table status_event_staged (
    -- Identifies the event. The entries of the message's history with lower ordinals were written before it ended.
    ordinal bigint primary key default nextval('event_ordinal'),
    message_id uuid not null,
    ended_at timestamptz not null default now(),
    status status not null,
    client text collate "C" not null
) with (
    autovacuum_vacuum_scale_factor = 0,
    autovacuum_vacuum_threshold = 2000,
    autovacuum_vacuum_cost_delay = 0,
    vacuum_truncate = false
);

-- It has no address and no text: the results of recipients are read from the message and its history.
create table status_event (
    -- From the sequence of `delivery_event.position`, under the same lock.
    position bigint not null,
    ordinal bigint not null,
    message_id uuid not null,
    ended_at timestamptz not null,
    received_at timestamptz not null default now(),
    status status not null,
    client text collate "C" not null,
    primary key (client, position)
);

-- The name under which `webhook_cursor`, `webhook_queue` and `delivery_event_removed` have a client's status events.
create function status_log(client text) returns text
language sql immutable parallel safe
return client || ' status';

-- As `StatusEventKind::of`.
create function status_event_kind(ended status) returns text
language sql immutable parallel safe
return case ended
    when 'SUCCESS_SENT' then 'SENT'
    when 'EXPIRED' then 'EXPIRED'
    when 'CANCELED' then 'CANCELED'
    else 'FAILED'
end;

-- A finished message leaves `pending`, and its last event has its status. One that retention removes has no such event.
create function stage_finished() returns trigger
language plpgsql
set search_path from current
set plan_cache_mode = force_custom_plan
as $$
declare
    ids uuid[];
    clients text[];
begin
    if not exists (select from status_subscription where kind <> 'FAILED' and expires_at > now()) then
        return null;
    end if;
    select array_agg(finished.id order by finished.id), array_agg(asked.client order by finished.id)
    into ids, clients
    from finished
    -- Finds each row by an index, whatever the planner expects of the sizes of the tables.
    cross join lateral (
        select lane.client
        from lane
        join status_subscription as subscription on subscription.client = lane.client
        where lane.id = finished.lane
            and subscription.kind <> 'FAILED'
            and subscription.expires_at > now()
        limit 1
    ) as asked;
    if ids is null then
        return null;
    end if;
    insert into status_event_staged (message_id, client, status)
    select ended.id, ended.client, final.status
    from unnest(ids, clients) as ended (id, client)
    cross join lateral (
        select event.status
        from event
        where event.message_id = ended.id
            -- Only the partitions between the lowest and the highest id are opened.
            and event.message_id >= ids[1]
            and event.message_id <= ids[cardinality(ids)]
            and event.status is not null
        limit 1
    ) as final
    join status_subscription as subscription
        on subscription.client = ended.client
        and subscription.kind = status_event_kind(final.status)
    where subscription.expires_at > now();
    return null;
end
$$;

create trigger stage_finished after delete on pending
referencing old table as finished
for each statement execute function stage_finished();

create function stage_failed() returns trigger
language plpgsql
set search_path from current
set plan_cache_mode = force_generic_plan
as $$
begin
    insert into status_event_staged (message_id, client, status)
    select new.id, subscription.client, new.status
    from status_subscription as subscription
    where subscription.client = (select lane.client from lane where lane.id = new.lane)
        and subscription.kind = 'FAILED'
        and subscription.expires_at > now();
    return null;
end
$$;

create trigger stage_failed after update of status on pending
for each row when (new.failed_at is not null and new.status <> old.status) execute function stage_failed();

-- A refused request by SQL is stored as failed.
create trigger stage_refused after insert on pending
for each row when (new.failed_at is not null) execute function stage_failed();
