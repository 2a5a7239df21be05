-- Gives a message that is held after a restore an unknown outcome, and lets a canceled message keep one.
--
-- Why: a held email that had arrived was reported as canceled before it was sent, and a release sent emails with HOLD
-- and delivered emails a second time.
--
-- Safe while an older version runs: it knows the entry's kind, and the empty name of an entry without a provider. Its
-- `release` fails a held message with HOLD instead of sending it. The messages that it holds get their entry here.

alter table pending
    drop constraint pending_not_yet_sent_is_untried,
    add constraint pending_not_yet_sent_is_untried check (status <> 'NOT_YET_SENT' or (attempts = 0 and rounds = 0));

create function is_held(message pending) returns boolean
language sql immutable parallel safe
as $$
    select (message.obstacle = 'RESTORED' and message.failed_at is null and not message.cancel_requested) is true
$$;

create function is_marked_sensitive(message_id uuid) returns boolean
language sql stable parallel safe
as $$
    select (select is_marked_itself from sensitive_message where id = message_id) is true
$$;

create function unconfirmed_attempts(id uuid, min_id uuid, max_id uuid)
returns table (provider text, round integer, at timestamptz, recipients smallint[], is_unknown boolean)
language sql stable parallel safe
as $$
    select
        nullif(event.provider, ''), event.round, event.at,
        case
            when event.verdicts is null then event.offered
            else array(
                select own.recipient
                from jsonb_to_recordset(event.verdicts) as own (recipient smallint, class text)
                where own.class = 'OUTCOME_UNKNOWN'
            )
        end,
        true
    from event
    where event.message_id = id
        and event.message_id >= min_id
        and event.message_id <= max_id
        and (event.class = 'OUTCOME_UNKNOWN' or event.verdicts @> '[{"class": "OUTCOME_UNKNOWN"}]')
    union all
    select error.provider, error.round, error.at, error.recipients, false
    from server_errors(id, min_id, max_id) as error
$$;

create function is_canceled_unsent(id uuid) returns boolean
language plpgsql stable
set plan_cache_mode = force_custom_plan
as $$
begin
    return exists (select from event where message_id = id and status = 'CANCELED')
        and not exists (select from unconfirmed_attempts(id, id, id));
end
$$;

create or replace function copy_family_with_persons(member uuid)
returns table (id uuid, first_id uuid, is_exclusive boolean, counts boolean, replaces smallint[], persons smallint[])
language plpgsql stable rows 3 set plan_cache_mode = force_generic_plan set enable_seqscan = off set jit = off
as $$
#variable_conflict use_column
declare
    original uuid := member;
    parent uuid;
begin
    loop
        select (select first_id from copy_link where client = stored.client and idempotency_key = stored.key)
        into parent
        from idempotency as stored
        where stored.message_id = original;
        exit when parent is null;
        original := parent;
    end loop;
    if not exists (select from copy_link where first_id = original) then
        return;
    end if;

    -- `persons` has an entry for each recipient: an index into the recipients of `source`. Null means the same indexes.
    return query
    with recursive family (id, first_id, is_exclusive, source, persons) as (
        select original, null::uuid, false, original, null::smallint[]
        union all
        select
            link.id, family.id, link.is_exclusive,
            case when link.recipients = '{}' then link.id else family.source end,
            case
                when link.recipients is null then family.persons
                when link.recipients <> '{}'
                    then array(select coalesce(family.persons[own + 1], own) from unnest(link.recipients) as own)
            end
        from family
        cross join lateral (
            select
                (select message_id from idempotency where client = copy_link.client and key = idempotency_key) as id,
                is_exclusive, recipients
            from copy_link
            where copy_link.first_id = family.id
            offset 0
        ) as link
        -- An older version stores no recipients, and may have failed to store the copy after its link.
        where link.id is not null or link.recipients is not null
    ),
    judged as materialized (
        select
            id, first_id, is_exclusive, source, persons,
            case
                when id in (select first_id from family) then true
                -- These two only save the slow look-up. A message that a provider reports on may have been sent.
                when (select true from pending where pending.id = family.id) then true
                when (select true from delivery_event where message_id = family.id limit 1) then true
                else not is_canceled_unsent(id)
            end as counts
        from family
    )
    select
        other.id, other.first_id, other.is_exclusive, other.counts,
        case
            when (other.counts and other.source = own.source and (other.first_id >= member or other.id > member)) is not true
                then '{}'
            when own.persons is null or other.persons is null then other.persons
            else array(
                select (ordinal - 1)::smallint
                from unnest(own.persons) with ordinality as listed (person, ordinal)
                where person = any (other.persons)
            )
        end,
        other.persons
    from judged as other
    join judged as own on own.id = member;
end
$$;

drop function is_canceled;

create or replace function unsent_recipients(id uuid, recipient_count integer, min_id uuid, max_id uuid)
returns table (recipient integer, class text, provider text)
language sql stable parallel safe
as $$
    select listed.recipient, latest.class, coalesce(latest.provider, '')
    from generate_series(0, recipient_count - 1) as listed (recipient)
    left join (
        -- The order is that of `delivery::latest_verdicts`.
        select distinct on (verdict.recipient) verdict.recipient, verdict.class, event.provider
        from event
        cross join lateral (
            select own.recipient, own.class
            from jsonb_to_recordset(event.verdicts) as own (recipient integer, class text)
            union all
            select shared.recipient, event.class::text
            from unnest(coalesce(event.offered, array(select generate_series(0, recipient_count - 1)))) as shared (recipient)
            where event.verdicts is null
        ) as verdict
        where event.message_id = id
            and event.message_id >= min_id
            and event.message_id <= max_id
            and event.class is not null
        order by
            verdict.recipient,
            verdict.class = 'ACCEPTED' desc,
            case
                when event.kind = 'LATE_OUTCOME' or (event.kind = 'TAKEOVER' and event.provider = '') then -event.ordinal
                else event.ordinal
            end desc
    ) as latest using (recipient)
    where latest.class is distinct from 'ACCEPTED'
$$;

-- No process holds a lease of a copy. The provider that was being asked stays first, since it may know the key.
create function record_restore() returns void
language sql
as $$
    with held as materialized (
        select id, status, ask_first or begun_at is not null as ask_first
        from pending
        where is_held(pending)
            and not is_scheduled(pending)
        order by id
        for update
    ),
    updated as (
        update pending
        set
            unknown_since = coalesce(unknown_since, now()),
            status = case when attempts = 0 then 'NOT_YET_SENT' else 'REQUIRED_RESEND' end::status,
            token = null,
            begun_at = null,
            ask_first = held.ask_first,
            provider = case when held.ask_first then provider end
        from held
        where pending.id = held.id
        returning pending.id, held.status as status_before, pending.status, rounds, open_recipients
    ),
    history as (
        insert into event (message_id, at, kind, round, provider, class, scope, code, detail, offered)
        select
            id, now(), 'TAKEOVER', rounds, '', 'OUTCOME_UNKNOWN', 'WIRE', 'restored',
            'the original database may have sent it since the backup', open_recipients
        from updated
    )
    insert into tally (day, status, n)
    select change.day, change.status, sum(change.n)
    from updated
    cross join tally_change(updated.id, updated.status_before, updated.status) as change
    group by change.day, change.status
$$;

select record_restore();

comment on function is_held is 'Whether a message waits for its release after a restore.';
comment on function is_marked_sensitive is
    'Whether its request or a phrase has marked a message as sensitive. Such an email holds a code or a link, which gets old.';
comment on function unconfirmed_attempts is
    'The entries of a history that may have sent the message: unknown outcomes and server errors. That of a restore has no provider. Null recipients: all.';
comment on function is_canceled_unsent is 'Whether a message has ended as CANCELED, and cannot have been sent.';
comment on function record_restore is 'Gives each held message an unknown outcome, unless its send_at is still ahead.';
comment on column pending.unknown_since is
    'When the first attempt with an unknown outcome began, or a restore was noticed. A release clears the time of the restore.';
comment on column pending.due_before_restore is
    'Set for a message that was held after a restore: the earliest due time after its release.';
comment on column pending.obstacle is
    'Why it waits while its lane goes on: a block reason as JSON, a ContentFault if its content was not read, or RESTORED. A blocked message becomes due when the reason is gone. Only valid while the message waits.';
comment on column event.kind is
    'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';
