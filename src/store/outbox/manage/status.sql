-- Reads messages with the end of their history: one row for each entry, newest first, or a single row for a message
-- without entries. `older_history.sql` reads the rest of a long history.
--
-- Only the partitions between the first and the last id are opened, because these bounds are known when the statement
-- is planned. So it never waits for a change of another day's tables. `polls.rs` also runs it with `Runner::for_day`.
--
-- Messages that have not changed since the given version are left out. The version contains the status and the length
-- of the history. It leaves out the end of a lease, so that a renewal does not count as a change.
--
--  $1      the messages
--  $2      for each message, the client that must have sent it; null: any
--  $3, $4  the lowest and the highest id
--  $5      for each message, the version that the caller knows, or null
--  $6      how long a process counts as running after its last heartbeat
--  $7      how many entries are read at most
select
    wanted.row_index as "request_number!",
    message.id as "id!", latest_version.version as "version!", message.client as "client!",
    -- A message that has lost its row in `pending` has no status and no rounds.
    coalesce(pending.status, final.status)::text as "status?",
    message.accepted_at as "accepted_at!",
    -- A blocked message does not wait for `due_at`, so it has no due time to show.
    case
        when pending.obstacle = 'RESTORED' then null
        when pending.obstacle is null or pending.status = 'IN_PROCESS' then pending.due_at
        when pending.obstacle in ('CONTENT_MISSING', 'CONTENT_NOT_READ') then pending.due_at
    end as "due_at?",
    final.finished_at as "finished_at?",
    coalesce(pending.rounds, final.rounds) as "rounds?",
    coalesce(lane.chain, message.chain) as "chain!",
    lane.priority::text as "priority?",
    coalesce(lane.paused, false) as "is_paused!",
    pending.is_scheduled is true as "is_scheduled!",
    case
        when pending.status in ('NOT_YET_SENT', 'REQUIRED_RESEND')
            then lane.chain <> all (array(
                select unnest(chains)
                from dispatcher
                where seen_at > now() - $6::interval
                    and 'dispatch' = any (roles)
            ))
        else false
    end as "lacks_dispatcher!",
    -- A stored row may say only until when its message is postponed.
    coalesce(pending.obstacle, case when pending.postponed_until = pending.due_at then 'CONTENT_NOT_READ' end)
        as "obstacle?",
    pending.provider as "provider?", message.correlation_id as "correlation_id!",
    message.document_type as "document_type?",
    message.to_count as "to_count?",
    case when history.row_index is null or history.row_index = 1 then message.recipients end as recipients,
    case when history.row_index is null or history.row_index = 1 then message.tags end as tags,
    case when history.row_index is null or history.row_index = 1 then message.metadata end as metadata,
    case when history.row_index is null or history.row_index = 1 then (
        select first_id
        from copy_link
        where copy_link.client = message.client
            and copy_link.idempotency_key = message.idempotency_key
    ) end as "copy_of?",
    case when history.row_index is null or history.row_index = 1 then array(
        select (
            select message_id
            from idempotency
            where idempotency.client = copy_link.client
                and idempotency.key = copy_link.idempotency_key
        )
        from copy_link
        where copy_link.first_id = wanted.id
    ) end as "copies?: Vec<Option<Uuid>>",
    history.ordinal as "ordinal?",
    history.kind::text as "kind?",
    history.at as "at?", history.round as "round?",
    history.provider as "event_provider?",
    history.class::text as "class?",
    history.scope::text as "scope?",
    history.code as "code?", history.detail as "detail?", history.provider_message_id as "provider_message_id?",
    history.duration_us as "duration_us?", history.offered as "offered?", history.verdicts as "verdicts?",
    history.skipped as "event_skipped?", history.cancel_cause as "cancel_cause?",
    reported.position as "last_position?",
    pending.skipped as "skipped?",
    case when pending.hold and pending.unknown_since is not null then pending.provider end as "bound_to?",
    pending.hold is true as "has_hold!",
    (pending.failed_at is not null and (pending.cancel_requested or pending.expire_at <= now())) is true
        as "forbids_retry!"
from unnest($1::uuid[], $2::text[], $5::text[]) with ordinality as wanted (id, client, known_version, row_index)
cross join lateral (
    select
        id, client, accepted_at, chain, correlation_id, document_type, recipients, idempotency_key, tags,
        stored_metadata(metadata, size_bytes, content) as metadata,
        case when cardinality(recipients) > 1 then coalesce(to_count, count_to(content, cardinality(recipients))) end
            as to_count
    from message
    where message.id = wanted.id
        and message.id >= $3
        and message.id <= $4
        and (wanted.client is null or message.client = wanted.client)
    limit 1
) as message
left join lateral (
    select
        id, status, due_at, postponed_until, rounds, provider, lane, hold, unknown_since, skipped, obstacle, failed_at,
        cancel_requested, expire_at, is_scheduled(pending) as is_scheduled
    from pending
    where pending.id = wanted.id
    limit 1
) as pending on true
-- The chain comes from the lane, because the message may have moved to another chain since it was accepted.
left join lane on lane.id = pending.lane
left join lateral (
    select kind, status, finished_at, rounds
    from event
    where event.message_id = wanted.id
        and event.message_id >= $3
        and event.message_id <= $4
        and event.status is not null
        and pending.id is null
    limit 1
) as final on true
left join lateral (
    select event.ordinal
    from event
    where event.message_id = wanted.id
        and event.message_id >= $3
        and event.message_id <= $4
    order by event.ordinal desc
    limit 1
) as latest on true
cross join lateral (
    select max(position) as position
    from delivery_event
    where delivery_event.message_id = wanted.id
) as reported
cross join lateral (
    select concat_ws(
        '/',
        coalesce(pending.status, final.status)::text,
        coalesce(latest.ordinal, 0)::text,
        coalesce(reported.position, 0)::text,
        pending.rounds::text, pending.provider,
        case when pending.status <> 'IN_PROCESS' then extract(epoch from pending.due_at)::text end
    ) as version
) as latest_version
left join lateral (
    select
        row_number() over (order by ordinal desc) as row_index,
        ordinal, kind, at, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered,
        verdicts, skipped, cancel_cause
    from event
    where event.message_id = wanted.id
        and event.message_id >= $3
        and event.message_id <= $4
        -- The history of an unchanged message is not read.
        and latest_version.version is distinct from wanted.known_version
    order by ordinal desc
    limit $7
) as history on true
where latest_version.version is distinct from wanted.known_version
order by wanted.row_index, history.ordinal desc
