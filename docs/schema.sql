-- The tables, views and functions that the migrations create. `make sqlx` generates this file, for reading only.
-- `COMMENT ON` describes each table and view, and each column of `message`, `pending` and `event`.
--
-- The program creates the rest when it runs:
--  - a partition of `message` and of `event` for each day (src/store/outbox/partitions.rs)
--  - the indexes for searches, on each partition (src/store/outbox/indexes.rs)
--  - `_sqlx_migrations`, the list of applied migrations
--  - the schema `postrider_intake` with `send_email`, in an application's database (src/sql_intake/)

CREATE SCHEMA postrider;

CREATE TYPE postrider.bounce_reason AS ENUM (
    'NO_SUCH_ADDRESS',
    'MAILBOX_FULL',
    'BLOCKED',
    'CONTENT',
    'OTHER'
);

CREATE TYPE postrider.class AS ENUM (
    'ACCEPTED',
    'RECIPIENT_REJECTED',
    'MESSAGE_REJECTED',
    'UNFIT_HERE',
    'DEFERRED',
    'UNAVAILABLE',
    'THROTTLED',
    'QUOTA_USED_UP',
    'MISCONFIGURED',
    'OUTCOME_UNKNOWN'
);

CREATE TYPE postrider.delivery_event_kind AS ENUM (
    'DELIVERED',
    'DELAYED',
    'BOUNCED',
    'COMPLAINED',
    'UNSUBSCRIBED'
);

CREATE TYPE postrider.event_kind AS ENUM (
    'ATTEMPT',
    'TAKEOVER',
    'CANCELED',
    'EXPIRED',
    'RETRIED',
    'LATE_OUTCOME',
    'GAVE_UP',
    'REPORTED'
);

CREATE TYPE postrider.priority AS ENUM (
    'HIGH',
    'NORMAL',
    'BULK'
);

CREATE TYPE postrider.scope AS ENUM (
    'RECIPIENT',
    'RECIPIENT_AT_PROVIDER',
    'MESSAGE',
    'MESSAGE_AT_PROVIDER',
    'PROVIDER',
    'ACCOUNT',
    'SENDER_DOMAIN',
    'WIRE'
);

CREATE TYPE postrider.status AS ENUM (
    'NOT_YET_SENT',
    'IN_PROCESS',
    'REQUIRED_RESEND',
    'FAILED_NOT_RETRYABLE',
    'FAILED_RETRIES_EXHAUSTED',
    'FAILED_OUTCOME_UNKNOWN',
    'EXPIRED',
    'CANCELED',
    'SUCCESS_SENT'
);

CREATE TYPE postrider.suppression_reason AS ENUM (
    'BOUNCE',
    'COMPLAINT',
    'UNSUBSCRIBE',
    'MANUAL'
);

CREATE TYPE postrider.unknown_outcome AS ENUM (
    'RESEND',
    'HOLD'
);

CREATE FUNCTION postrider.advance_event_sequences() RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'postrider', 'pg_temp'
    AS $$
declare
    counter regclass;
begin
    -- Of two concurrent calls, one could set a sequence back.
    if not pg_try_advisory_xact_lock('event_ordinal'::regclass::oid::bigint) then
        return false;
    end if;
    foreach counter in array array['event_ordinal', 'delivery_event_position_seq']::regclass[] loop
        -- The margin is for the numbers that others take meanwhile.
        if coalesce(pg_sequence_last_value(counter), 0) < extract(epoch from now()) * 1000000 - 100000 then
            perform setval(counter, (extract(epoch from clock_timestamp()) * 1000000)::bigint);
        end if;
    end loop;
    return true;
end
$$;

COMMENT ON FUNCTION postrider.advance_event_sequences() IS 'Moves the sequences of events past every number that a copy of this database has used. False if another call has the lock.';

CREATE FUNCTION postrider.billing_date(day date, billing_day integer) RETURNS date
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select least(
        date_trunc('month', day::timestamp)::date + billing_day - 1,
        (date_trunc('month', day::timestamp) + interval '1 month')::date - 1
    )
$$;

COMMENT ON FUNCTION postrider.billing_date(day date, billing_day integer) IS 'The billing day in the month of a day, or the last day of a shorter month.';

CREATE FUNCTION postrider.claim_webhooks(client_name text, max_webhooks bigint, token uuid, lease_length interval, only_untried boolean, delivery_from bigint, status_from bigint, due_from timestamp with time zone) RETURNS TABLE(message_id uuid, fingerprint bigint, "position" bigint, occurred_at timestamp with time zone, received_at timestamp with time zone, kind text, bounce_reason text, permanent boolean, recipient text, provider text, code text, detail text, cause text, status text, attempts integer)
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_column
begin
    return query
    with due as materialized (
        select candidate.row_address
        from (values (client_name, delivery_from), (status_log(client_name), status_from)) as log (name, untried_from)
        -- Two ranges of the index: the webhooks that were never tried, and the others.
        cross join lateral (
            values
                ('epoch'::timestamptz, log.untried_from, 'epoch'::timestamptz),
                (greatest(due_from, to_timestamp(1)), 0, case when only_untried then 'epoch' else now() end)
        ) as part (first_due_at, first_position, last_due_at)
        cross join lateral (
            select ctid as row_address, due_at, position
            from webhook_queue
            where client = log.name
                and (due_at, position) >= (part.first_due_at, part.first_position)
                and due_at <= part.last_due_at
            order by due_at, position
            limit max_webhooks
            for update skip locked
        ) as candidate
        order by candidate.due_at, candidate.position
        limit max_webhooks
    ),
    claimed as (
        update webhook_queue
        set lease = token, due_at = now() + lease_length, attempts = attempts + 1
        where ctid = any(array(select row_address from due))
        returning position, attempts
    )
    select
        stored.message_id, stored.fingerprint, claimed.position, stored.occurred_at, stored.received_at, stored.kind,
        stored.bounce_reason, stored.permanent, stored.recipient, stored.provider, stored.code, stored.detail,
        stored.cause, stored.status, claimed.attempts
    from claimed
    cross join lateral (
        select
            message_id, fingerprint, occurred_at, received_at, kind::text, bounce_reason::text, permanent, recipient,
            provider, code, detail, cause, null as status
        from delivery_event
        where client = client_name
            and position = claimed.position
        union all
        -- An event's ID is its message's ID and a fingerprint. A status event uses its `ordinal` as the fingerprint.
        select message_id, ordinal, ended_at, received_at, '', null, null, null, '', '', '', null, status::text
        from status_event
        where client = client_name
            and position = claimed.position
        limit 1
    ) as stored
    order by claimed.position;
end
$$;

COMMENT ON FUNCTION postrider.claim_webhooks(client_name text, max_webhooks bigint, token uuid, lease_length interval, only_untried boolean, delivery_from bigint, status_from bigint, due_from timestamp with time zone) IS 'Leases due webhooks of a client, and returns their events.';

CREATE FUNCTION postrider.copy_family(member uuid) RETURNS TABLE(id uuid, first_id uuid, is_exclusive boolean, counts boolean, replaces smallint[])
    LANGUAGE sql STABLE ROWS 3
    AS $$
    select id, first_id, is_exclusive, counts, replaces
    from copy_family_with_persons(member)
$$;

COMMENT ON FUNCTION postrider.copy_family(member uuid) IS 'The original of a message and all its copies, each with the recipients for whom it replaces that message. No rows if there is no copy.';

CREATE FUNCTION postrider.copy_family_with_persons(member uuid) RETURNS TABLE(id uuid, first_id uuid, is_exclusive boolean, counts boolean, replaces smallint[], persons smallint[])
    LANGUAGE plpgsql STABLE ROWS 3
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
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

COMMENT ON FUNCTION postrider.copy_family_with_persons(member uuid) IS 'The rows of copy_family, each with the persons that its recipients stand for.';

CREATE FUNCTION postrider.count_recipients(provider_name text, added bigint, at timestamp with time zone, limits jsonb, maxima jsonb, OUT is_granted boolean, OUT usage jsonb) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
declare
    today date := (at at time zone 'utc')::date;
    period text;
    total bigint;
    changed jsonb;
begin
    -- Around midnight, two calls change different rows of the same month. So the row's lock is not enough.
    perform pg_advisory_xact_lock('provider_daily_count'::regclass::oid::integer, hashtext(provider_name));
    insert into provider_daily_count (provider, day, recipients)
    values (provider_name, today, 0)
    on conflict (provider, day) do nothing;

    usage := plan_usage(provider_name, limits, at);
    changed := usage;
    foreach period in array array['hour', 'day', 'month'] loop
        total := greatest((usage -> period ->> 'recipients')::bigint + added, 0);
        if total > (maxima ->> period)::bigint then
            is_granted := false;
            return;
        end if;
        changed := jsonb_set(changed, array[period, 'recipients'], to_jsonb(total));
    end loop;

    update provider_daily_count
    set recipients = (changed -> 'day' ->> 'recipients')::bigint,
        hours[extract(hour from at at time zone 'utc')::integer + 1] = (changed -> 'hour' ->> 'recipients')::bigint
    where provider = provider_name
        and day = today;
    is_granted := true;
    usage := case when at = now() then changed else plan_usage(provider_name, limits, now()) end;
end
$$;

COMMENT ON FUNCTION postrider.count_recipients(provider_name text, added bigint, at timestamp with time zone, limits jsonb, maxima jsonb, OUT is_granted boolean, OUT usage jsonb) IS 'Adds recipients to the counts of a plan, unless one would exceed its maximum. A negative number refunds them.';

CREATE FUNCTION postrider.count_to(content bytea, recipient_count integer) RETURNS smallint
    LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
    AS $$
declare
    head_length_key constant integer := 14 << 3 | 2;
    from_key constant integer := 1 << 3 | 2;
    to_key constant integer := 2 << 3 | 2;
    -- No mailbox has 4 KB, so the body need not be read.
    head bytea := substr(content, 1, (recipient_count + 1) * 4096);
    start integer := 0;
    field_key integer;
    field_bytes integer;
    counted smallint := 0;
begin
    while start + 2 < length(head) loop
        field_key := get_byte(head, start);
        exit when field_key not in (head_length_key, from_key, to_key);
        if field_key = to_key then
            counted := counted + 1;
        end if;
        field_bytes := get_byte(head, start + 1);
        if field_bytes < 128 then
            start := start + 2 + field_bytes;
        else
            start := start + 3 + (field_bytes - 128) + 128 * get_byte(head, start + 2);
        end if;
    end loop;
    return case when length(head) > 0 then counted end;
end
$$;

COMMENT ON FUNCTION postrider.count_to(content bytea, recipient_count integer) IS 'How many recipients a content has in To. Null if the content was removed.';

CREATE FUNCTION postrider.day_of(id uuid) RETURNS date
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
    AS $$
    select date '1970-01-01' + (
        ('x' || left(replace(id::text, '-', ''), 12))::bit(48)::bigint / 86400000
    )::integer
$$;

COMMENT ON FUNCTION postrider.day_of(id uuid) IS 'The day in UTC on which a message ID was made.';

CREATE FUNCTION postrider.enqueue_webhooks(client_name text, is_status boolean, kinds text[], max_events bigint) RETURNS void
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    AS $$
declare
    log_name constant text := case when is_status then status_log(client_name) else client_name end;
    newest_position bigint;
    seen record;
begin
    if is_status then
        newest_position := (select coalesce(max(position), 0) from status_event where client = client_name);
    else
        newest_position := (select coalesce(max(position), 0) from delivery_event where client = client_name);
    end if;

    select row_address, position into seen from find_webhook_cursor(log_name);
    if not found then
        insert into webhook_cursor (client, position) values (log_name, newest_position) on conflict do nothing;
        return;
    end if;
    if newest_position <= seen.position then
        return;
    end if;
    perform
    from webhook_cursor
    where ctid = seen.row_address
        and client = log_name
        and position = seen.position
    for update skip locked;
    if not found then
        return;
    end if;

    with next_events as (
        (
            select position, kind::text
            from delivery_event
            where not is_status
                and client = client_name
                and position > seen.position
            order by position
            limit max_events
        )
        union all
        (
            select position, status_event_kind(status)
            from status_event
            where is_status
                and client = client_name
                and position > seen.position
            order by position
            limit max_events
        )
    ),
    queued as (
        insert into webhook_queue (client, position)
        select log_name, position
        from next_events
        where kind = any(kinds)
        on conflict do nothing
    )
    update webhook_cursor
    set position = (select max(position) from next_events)
    where ctid = seen.row_address
        and exists (select from next_events);
end
$$;

COMMENT ON FUNCTION postrider.enqueue_webhooks(client_name text, is_status boolean, kinds text[], max_events bigint) IS 'Queues webhooks for the events after the cursor of a client, and advances that cursor.';

CREATE FUNCTION postrider.find_webhook_cursor(log_name text) RETURNS TABLE(row_address tid, "position" bigint)
    LANGUAGE sql STABLE
    AS $$
    select ctid, position
    from webhook_cursor
    where client between log_name and log_name
    order by client desc
    limit 1
$$;

COMMENT ON FUNCTION postrider.find_webhook_cursor(log_name text) IS 'The cursor of a log of events. It stays fast while vacuum is held back.';

CREATE FUNCTION postrider.is_canceled_unsent(id uuid) RETURNS boolean
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
declare
    cause text;
begin
    select cancel_cause into cause from event where message_id = id and status = 'CANCELED';
    if not found then
        return false;
    end if;
    if cause is not null then
        return cause = 'WITHDRAWN';
    end if;
    return not exists (select from unconfirmed_attempts(id, id, id));
end
$$;

COMMENT ON FUNCTION postrider.is_canceled_unsent(id uuid) IS 'Whether a message was taken back before anybody could get it.';

CREATE TABLE postrider.pending (
    id uuid NOT NULL,
    due_at timestamp with time zone,
    failed_at timestamp with time zone,
    expire_at timestamp with time zone,
    give_up_at timestamp with time zone NOT NULL,
    unknown_since timestamp with time zone,
    begun_at timestamp with time zone,
    last_attempt_at timestamp with time zone,
    token bigint,
    lane integer NOT NULL,
    status postrider.status NOT NULL,
    rounds integer DEFAULT 0 NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    last_class postrider.class,
    hold boolean NOT NULL,
    ask_first boolean DEFAULT false NOT NULL,
    accepted_before boolean DEFAULT false NOT NULL,
    cancel_requested boolean DEFAULT false NOT NULL,
    open_recipients smallint[],
    provider text,
    last_provider text,
    last_code text,
    provider_message_id text,
    size_bytes bigint DEFAULT 0 NOT NULL,
    skipped jsonb,
    deferred_by text,
    obstacle text,
    waits_again boolean DEFAULT false NOT NULL,
    not_before timestamp with time zone,
    postponed_until timestamp with time zone,
    account bytea,
    longest_wait_ms bigint,
    possible_copies jsonb,
    crashes integer DEFAULT 0 NOT NULL,
    due_before_restore timestamp with time zone,
    CONSTRAINT pending_asks_somebody_first CHECK (((NOT ask_first) OR (provider IS NOT NULL))),
    CONSTRAINT pending_begun_in_process CHECK (((begun_at IS NULL) OR (status = 'IN_PROCESS'::postrider.status))),
    CONSTRAINT pending_counts_from_zero CHECK (((rounds >= 0) AND (attempts >= 0))),
    CONSTRAINT pending_fails_to_a_person CHECK (((failed_at IS NOT NULL) = (status = ANY (ARRAY['FAILED_NOT_RETRYABLE'::postrider.status, 'FAILED_RETRIES_EXHAUSTED'::postrider.status, 'FAILED_OUTCOME_UNKNOWN'::postrider.status])))),
    CONSTRAINT pending_has_open_recipients CHECK (((due_at IS NULL) OR (open_recipients IS NULL) OR (cardinality(open_recipients) > 0))),
    CONSTRAINT pending_in_process_names_a_provider CHECK (((status <> 'IN_PROCESS'::postrider.status) OR (provider IS NOT NULL))),
    CONSTRAINT pending_in_process_under_a_lease CHECK (((status = 'IN_PROCESS'::postrider.status) = (token IS NOT NULL))),
    CONSTRAINT pending_is_not_finished CHECK ((status <> ALL (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT pending_not_yet_sent_is_untried CHECK (((status <> 'NOT_YET_SENT'::postrider.status) OR ((attempts = 0) AND (rounds = 0)))),
    CONSTRAINT pending_remembers_its_last_attempt CHECK ((((attempts > 0) = (last_attempt_at IS NOT NULL)) AND ((attempts > 0) = (last_provider IS NOT NULL)) AND ((attempts > 0) = (last_class IS NOT NULL)))),
    CONSTRAINT pending_tried_is_not_untried CHECK (((status <> 'REQUIRED_RESEND'::postrider.status) OR (attempts > 0))),
    CONSTRAINT pending_waits_for_a_machine_or_a_person CHECK (((due_at IS NULL) = (failed_at IS NOT NULL)))
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='2000', autovacuum_vacuum_insert_scale_factor='0', autovacuum_vacuum_insert_threshold='20000', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0', autovacuum_analyze_threshold='20000', vacuum_truncate='false');

COMMENT ON TABLE postrider.pending IS 'The state of each message that waits, is being sent or has failed. A final status deletes the row.';

COMMENT ON COLUMN postrider.pending.id IS 'The ID of the message.';

COMMENT ON COLUMN postrider.pending.due_at IS 'When it can be claimed, to be sent or ended. While IN_PROCESS, the end of the lease. Null if failed.';

COMMENT ON COLUMN postrider.pending.failed_at IS 'When it failed. Set only while it waits for an operator.';

COMMENT ON COLUMN postrider.pending.expire_at IS 'The deadline that the caller set, if any. No attempt begins after it.';

COMMENT ON COLUMN postrider.pending.give_up_at IS 'When it reaches retry.longest_wait.';

COMMENT ON COLUMN postrider.pending.unknown_since IS 'When the first attempt with an unknown outcome began, or a restore was noticed. A release clears the time of the restore.';

COMMENT ON COLUMN postrider.pending.begun_at IS 'Since when an attempt may be in progress under this lease. If set when the lease expires, the outcome is unknown. Null: sending has not begun.';

COMMENT ON COLUMN postrider.pending.last_attempt_at IS 'When the last attempt began.';

COMMENT ON COLUMN postrider.pending.token IS 'Identifies the lease while IN_PROCESS. The result of a round is written only with this token.';

COMMENT ON COLUMN postrider.pending.lane IS 'The lane from which it is claimed.';

COMMENT ON COLUMN postrider.pending.status IS 'A waiting message is NOT_YET_SENT while attempts is 0, and REQUIRED_RESEND after that.';

COMMENT ON COLUMN postrider.pending.rounds IS 'How many rounds (passes through the chain) count toward retry.max_rounds. Waits for a provider and quick retries do not. A retry by an operator resets it.';

COMMENT ON COLUMN postrider.pending.attempts IS 'How many attempts were made, with interrupted ones but not late ones.';

COMMENT ON COLUMN postrider.pending.last_class IS 'The outcome class of the last attempt.';

COMMENT ON COLUMN postrider.pending.hold IS 'Whether the policy HOLD applies: after an unknown outcome, only the same provider is tried, and only while it deduplicates. An operator who retries FAILED_OUTCOME_UNKNOWN clears it.';

COMMENT ON COLUMN postrider.pending.ask_first IS 'Whether provider is tried before the others, as when it may have the message.';

COMMENT ON COLUMN postrider.pending.accepted_before IS 'Whether a provider has accepted at least one recipient.';

COMMENT ON COLUMN postrider.pending.cancel_requested IS 'Whether it was canceled, or refused without content. No further attempt begins.';

COMMENT ON COLUMN postrider.pending.open_recipients IS 'The indexes of the recipients that are neither accepted nor rejected. Null: all.';

COMMENT ON COLUMN postrider.pending.provider IS 'While IN_PROCESS, the provider being tried. Otherwise the one for ask_first or, in FAILED_OUTCOME_UNKNOWN, the one that may have the message.';

COMMENT ON COLUMN postrider.pending.last_provider IS 'The provider of the last attempt. The empty string if Postrider itself refused.';

COMMENT ON COLUMN postrider.pending.last_code IS 'The reply code of the last attempt.';

COMMENT ON COLUMN postrider.pending.provider_message_id IS 'The ID that the provider gave the email in the last attempt.';

COMMENT ON COLUMN postrider.pending.size_bytes IS 'message.size_bytes at acceptance, so that memory can be reserved before the content is read.';

COMMENT ON COLUMN postrider.pending.skipped IS 'The providers that the last round skipped after its last attempt, as in event.skipped.';

COMMENT ON COLUMN postrider.pending.deferred_by IS 'A provider that deferred a recipient in the last round.';

COMMENT ON COLUMN postrider.pending.obstacle IS 'Why it waits while its lane goes on: a block reason as JSON, a ContentFault if its content was not read, or RESTORED. A blocked message becomes due when the reason is gone. Only valid while the message waits.';

COMMENT ON COLUMN postrider.pending.waits_again IS 'Whether give_up_at was extended because it passed before any round had counted.';

COMMENT ON COLUMN postrider.pending.not_before IS 'The last claim, release or end of a round: a traced wait begins there. For a request that the SQL intake refused, its send_at, which a retry respects.';

COMMENT ON COLUMN postrider.pending.postponed_until IS 'The end of a delay because the content was not read. It applies while it equals due_at.';

COMMENT ON COLUMN postrider.pending.account IS 'A hash of the provider account last recorded for an attempt. Another account would not deduplicate a retry.';

COMMENT ON COLUMN postrider.pending.longest_wait_ms IS 'The retry.longest_wait from which give_up_at was computed. Null: the current setting.';

COMMENT ON COLUMN postrider.pending.possible_copies IS 'The provider and the start of each attempt that may have sent the message, oldest first, with refused_at if that provider has refused it since, and is_unread if its answer needs a mapping. Null: none. A retry by an operator clears it.';

COMMENT ON COLUMN postrider.pending.crashes IS 'How many of its attempts were interrupted by the loss of their process. A retry by an operator resets it.';

COMMENT ON COLUMN postrider.pending.due_before_restore IS 'Set for a message that was held after a restore: the earliest due time after its release.';

CREATE FUNCTION postrider.is_held(message postrider.pending) RETURNS boolean
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select (message.obstacle = 'RESTORED' and message.failed_at is null and not message.cancel_requested) is true
$$;

COMMENT ON FUNCTION postrider.is_held(message postrider.pending) IS 'Whether a message waits for its release after a restore.';

CREATE FUNCTION postrider.is_marked_sensitive(message_id uuid) RETURNS boolean
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select (select is_marked_itself from sensitive_message where id = message_id) is true
$$;

COMMENT ON FUNCTION postrider.is_marked_sensitive(message_id uuid) IS 'Whether its request or a phrase has marked a message as sensitive. Such an email holds a code or a link, which gets old.';

CREATE FUNCTION postrider.is_scheduled(message postrider.pending) RETURNS boolean
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select message.status = 'NOT_YET_SENT'
        and message.skipped is null
        and case
            when message.obstacle = 'RESTORED' then message.due_before_restore > now()
            else message.obstacle is null and message.due_at > now()
        end
$$;

COMMENT ON FUNCTION postrider.is_scheduled(message postrider.pending) IS 'Whether a message waits for its send_at, also while it is held after a restore.';

CREATE TABLE postrider.provider_state (
    provider text NOT NULL,
    kind text NOT NULL,
    mode text DEFAULT 'on'::text NOT NULL,
    open_until timestamp with time zone,
    reopened integer DEFAULT 0 NOT NULL,
    resting_until timestamp with time zone,
    resting_reason text,
    misconfigured_until timestamp with time zone,
    domains jsonb DEFAULT '{}'::jsonb NOT NULL,
    version bigint DEFAULT 1 NOT NULL,
    changed_at timestamp with time zone DEFAULT now() NOT NULL,
    causes jsonb DEFAULT '{}'::jsonb NOT NULL,
    put_back_at_version bigint DEFAULT 0 NOT NULL,
    mode_since timestamp with time zone DEFAULT now(),
    unavailable_since timestamp with time zone,
    demotions jsonb DEFAULT '[]'::jsonb NOT NULL,
    put_back_at timestamp with time zone,
    CONSTRAINT provider_state_check CHECK (((resting_until IS NULL) = (resting_reason IS NULL))),
    CONSTRAINT provider_state_mode_check CHECK ((mode = ANY (ARRAY['on'::text, 'off'::text, 'drain'::text]))),
    CONSTRAINT provider_state_resting_reason_check CHECK ((resting_reason = ANY (ARRAY['THROTTLED'::text, 'QUOTA_USED_UP'::text, 'ASKED_TO_WAIT'::text])))
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.provider_state IS 'The shared state of each provider: mode, circuit breaker, cooldowns and demotions.';

CREATE FUNCTION postrider.is_unavailable(state postrider.provider_state) RETURNS boolean
    LANGUAGE sql STABLE
    AS $$
    select state.open_until is not null
        or state.misconfigured_until is not null
        or coalesce(state.resting_until > now(), false)
        or (
            state.resting_reason is not distinct from 'QUOTA_USED_UP'
            and not exists (
                select
                from provider_traffic as traffic
                where traffic.provider = state.provider
                    and traffic.accepted_at >= state.resting_until
            )
        )
$$;

COMMENT ON FUNCTION postrider.is_unavailable(state postrider.provider_state) IS 'Whether a provider has an open circuit, a misconfiguration, a cooldown or a used-up quota.';

CREATE FUNCTION postrider.keep_to_count() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    new.to_count := count_to(old.content, cardinality(old.recipients));
    return new;
end
$$;

COMMENT ON FUNCTION postrider.keep_to_count() IS 'Fills to_count before the content of a message is removed.';

CREATE FUNCTION postrider.period_usage(max_recipients jsonb, recipients bigint, ends_in_utc timestamp without time zone) RETURNS jsonb
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select jsonb_build_object(
        'limit', max_recipients,
        'recipients', coalesce(recipients, 0),
        'resets_at', extract(epoch from ends_in_utc)::bigint
    )
$$;

COMMENT ON FUNCTION postrider.period_usage(max_recipients jsonb, recipients bigint, ends_in_utc timestamp without time zone) IS 'One period of plan_usage: its limit, its recipients and its end.';

CREATE FUNCTION postrider.plan_usage(provider_name text, limits jsonb, at timestamp with time zone) RETURNS jsonb
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
declare
    this_hour timestamp := date_trunc('hour', at at time zone 'utc');
    today date := this_hour::date;
    first_minute bigint := extract(epoch from this_hour)::bigint / 60;
    billing_day integer := coalesce((limits ->> 'billing_day')::integer, 1);
    first_day date;
    next_first_day date;
    in_hour bigint;
    in_day bigint;
    in_month bigint;
    usage jsonb;
begin
    select hours[extract(hour from this_hour)::integer + 1], recipients
    into in_hour, in_day
    from provider_daily_count
    where provider = provider_name
        and day = today;

    select
        greatest(in_hour, (select sent from statistics_delivery where provider = provider_name and minute = first_minute)),
        greatest(in_day, (select sent from statistics_provider_day where provider = provider_name and day = today))
    into in_hour, in_day;

    usage := jsonb_build_object(
        'hour', period_usage(limits -> 'hour', in_hour, this_hour + interval '1 hour'),
        'day', period_usage(limits -> 'day', in_day, today + 1)
    );
    if not limits ? 'month' then
        return usage;
    end if;

    first_day := billing_date(today, billing_day);
    if first_day > today then
        first_day := billing_date((today - interval '1 month')::date, billing_day);
    end if;
    next_first_day := billing_date((first_day + interval '1 month')::date, billing_day);

    select sum(recipients)
    into in_month
    from (
        select max(recipients) as recipients
        from (
            select provider, day, recipients from provider_daily_count
            union all
            select provider, day, sent from statistics_provider_day
        ) as known
        where provider = provider_name
            and day >= first_day
            and day < next_first_day
        group by day
    ) as days;
    return usage || jsonb_build_object('month', period_usage(limits -> 'month', in_month, next_first_day));
end
$$;

COMMENT ON FUNCTION postrider.plan_usage(provider_name text, limits jsonb, at timestamp with time zone) IS 'The recipients of a provider in an hour and its day, and in the billing month if that has a limit.';

CREATE FUNCTION postrider.quota_part(quota bigint, taken bigint) RETURNS bigint
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select greatest(0, least(quota - taken, greatest(1, least(500, (quota - taken) / 64))))
$$;

COMMENT ON FUNCTION postrider.quota_part(quota bigint, taken bigint) IS 'How much of a quota one process takes at a time. The part shrinks as the quota runs out.';

CREATE FUNCTION postrider.read_attempts(id uuid, records jsonb[], min_id uuid, max_id uuid) RETURNS TABLE(round integer, provider text, started_at timestamp with time zone, duration_us bigint, class postrider.class, scope postrider.scope, code text, detail text, provider_message_id text, offered smallint[], verdicts jsonb, skipped jsonb, ordinal bigint, is_stored boolean)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select
        round, provider, started_at, duration_us, class, scope, code, detail, provider_message_id, offered, verdicts,
        skipped, ordinal,
        exists (
            select
            from event
            where event.message_id = read_attempts.id
                and event.message_id between min_id and max_id
                and event.at = attempt.started_at
                and event.provider = attempt.provider
                and event.round = attempt.round
                and event.kind in ('ATTEMPT', 'LATE_OUTCOME')
            offset 0 -- Forces an index lookup. The planner might otherwise hash all events between the bounds.
        )
    from unnest(records) with ordinality as input (record, ordinal)
    cross join jsonb_to_record(input.record) as attempt (
        round integer, provider text, started_at timestamptz, duration_us bigint, class class, scope scope, code text,
        detail text, provider_message_id text, offered smallint[], verdicts jsonb, skipped jsonb
    )
$$;

COMMENT ON FUNCTION postrider.read_attempts(id uuid, records jsonb[], min_id uuid, max_id uuid) IS 'Turns the attempts of a message from JSON into rows. `is_stored` says that its history has the attempt, as when a statement is retried after a lost reply. `min_id` and `max_id` limit the partitions that are searched.';

CREATE FUNCTION postrider.read_cost(content_bytes bigint, metadata_bytes bigint) RETURNS bigint
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select content_bytes + 16 * coalesce(metadata_bytes, 0)
$$;

COMMENT ON FUNCTION postrider.read_cost(content_bytes bigint, metadata_bytes bigint) IS 'The cost of reading a message for a list, in bytes of content.';

CREATE FUNCTION postrider.recipient_hashes(recipients text[]) RETURNS integer[]
    LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
    AS $$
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

COMMENT ON FUNCTION postrider.recipient_hashes(recipients text[]) IS 'The hashes by which messages are found by a recipient, in any letter case.';

CREATE FUNCTION postrider.recipient_reports(id uuid, provider_name text, min_id uuid, max_id uuid) RETURNS TABLE(sender text, accepted_at timestamp with time zone, recipient_index integer, recipient text, has_event boolean, has_result boolean, has_bounced boolean, has_cause boolean, delivered_at timestamp with time zone, deferral_code text, deferral_detail text)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select
        stored.sender, stored.accepted_at, accepted.recipient_index, stored.recipients[accepted.recipient_index + 1],
        reported.has_event, reported.has_result, reported.has_bounced, reported.has_cause, reported.delivered_at,
        reported.deferral_code, reported.deferral_detail
    from (
        select message.sender, greatest(message.accepted_at, message.send_at) as accepted_at, message.recipients
        from message
        where message.id = recipient_reports.id
            and message.id between min_id and max_id
        limit 1 -- Forces an index lookup, even if the planner estimates that the table is small.
    ) as stored
    cross join lateral (
        select distinct listed.recipient_index
        from event
        cross join generate_series(0, cardinality(stored.recipients) - 1) as listed (recipient_index)
        where event.message_id = recipient_reports.id
            and event.message_id between min_id and max_id
            and event.provider = provider_name
            and coalesce(
                event.verdicts @> jsonb_build_array(
                    jsonb_build_object('recipient', listed.recipient_index, 'class', 'ACCEPTED')
                ),
                event.class = 'ACCEPTED' and (event.offered is null or listed.recipient_index = any (event.offered))
            )
    ) as accepted
    cross join lateral (
        select
            count(*) > 0 as has_event,
            count(*) filter (where kind <> 'DELAYED') > 0 as has_result,
            count(*) filter (where kind = 'BOUNCED') > 0 as has_bounced,
            count(cause) > 0 as has_cause,
            min(least(occurred_at, received_at)) filter (where kind = 'DELIVERED') as delivered_at,
            (array_agg(code order by position) filter (where kind = 'DELAYED'))[1] as deferral_code,
            (array_agg(detail order by position) filter (where kind = 'DELAYED'))[1] as deferral_detail
        from delivery_event
        where delivery_event.message_id = recipient_reports.id
            and delivery_event.provider = provider_name
            and coalesce(delivery_event.recipient_index = accepted.recipient_index, true)
    ) as reported
$$;

COMMENT ON FUNCTION postrider.recipient_reports(id uuid, provider_name text, min_id uuid, max_id uuid) IS 'Returns each recipient of a message that the provider has accepted, with a summary of its delivery events. An event without a known recipient counts for all. `has_result` says that there is an event other than a delay. `min_id` and `max_id` limit the partitions that are searched.';

CREATE FUNCTION postrider.record_ended_demotions() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'postrider'
    AS $$
begin
    insert into ended_demotion (provider, demotion)
    select new.provider, earlier
    from jsonb_array_elements(old.demotions) as earlier
    -- A demotion goes on as long as one has its scope and its start.
    where not new.demotions @> jsonb_build_array(jsonb_build_object(
        'recipient_domain', earlier -> 'recipient_domain',
        'sender_domain', earlier -> 'sender_domain',
        'demoted_at', earlier -> 'demoted_at'
    ))
    on conflict do nothing;
    return null;
end
$$;

COMMENT ON FUNCTION postrider.record_ended_demotions() IS 'A trigger that copies the demotions that have ended to ended_demotion.';

CREATE FUNCTION postrider.send_at_of(wanted uuid) RETURNS timestamp with time zone
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
begin
    return (select send_at from message where id = wanted);
end
$$;

COMMENT ON FUNCTION postrider.send_at_of(wanted uuid) IS 'The time for which a message was scheduled, if any.';

CREATE FUNCTION postrider.server_errors(id uuid, min_id uuid, max_id uuid) RETURNS TABLE(provider text, round integer, at timestamp with time zone, recipients smallint[])
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $_$
    select event.provider, event.round, event.at, verdict.recipients
    from event
    cross join lateral (
        select array[own.recipient], own.class, own.code
        from jsonb_to_recordset(event.verdicts) as own (recipient smallint, class text, code text)
        union all
        select event.offered, event.class::text, event.code
        where event.verdicts is null
    ) as verdict (recipients, class, code)
    where event.message_id = id
        and event.message_id >= min_id
        and event.message_id <= max_id
        and (event.class = 'UNAVAILABLE' or event.verdicts is not null)
        and verdict.class = 'UNAVAILABLE'
        and verdict.code ~ '^(500|408|2[0-9][0-9]|503 PASSED_ON)( |$)'
$_$;

COMMENT ON FUNCTION postrider.server_errors(id uuid, min_id uuid, max_id uuid) IS 'The retried attempts with HTTP 500, 408, an error in a 2xx, or a 503 after the request was passed on. Null recipients: all.';

CREATE FUNCTION postrider.set_provider_times() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'postrider'
    AS $$
begin
    if new.mode <> old.mode then
        new.mode_since := now();
    end if;
    if is_unavailable(new) and not is_unavailable(old) then
        new.unavailable_since := now();
    end if;
    return new;
end
$$;

COMMENT ON FUNCTION postrider.set_provider_times() IS 'A trigger that records when a provider changed its mode or became unavailable.';

CREATE FUNCTION postrider.set_put_back_at() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    new.put_back_at := clock_timestamp();
    return new;
end
$$;

COMMENT ON FUNCTION postrider.set_put_back_at() IS 'A trigger that records when an operator put a provider back.';

CREATE FUNCTION postrider.settle_webhooks(client_name text, positions bigint[], tokens uuid[], errors text[], retry_delays interval[], retry_for interval) RETURNS void
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    AS $$
declare
    outcome record;
begin
    for outcome in
        select position, lease, error, retry_delay
        from unnest(positions, tokens, errors, retry_delays) as given (position, lease, error, retry_delay)
        order by position
    loop
        if outcome.error is null then
            delete from webhook_queue
            where client in (client_name, status_log(client_name))
                and position = outcome.position;
        else
            update webhook_queue
            set
                lease = null,
                last_attempt_at = now(),
                last_error = outcome.error,
                due_at = case when queued_at > now() - retry_for then now() + outcome.retry_delay end
            where client in (client_name, status_log(client_name))
                and position = outcome.position
                and lease = outcome.lease;
        end if;
    end loop;
end
$$;

COMMENT ON FUNCTION postrider.settle_webhooks(client_name text, positions bigint[], tokens uuid[], errors text[], retry_delays interval[], retry_for interval) IS 'Deletes the webhooks that were posted. The others get their next attempt, or are given up.';

CREATE FUNCTION postrider.stage_failed() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'postrider'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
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

COMMENT ON FUNCTION postrider.stage_failed() IS 'A trigger that stages a status event for a failed message, if its client has subscribed.';

CREATE FUNCTION postrider.stage_finished() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'postrider'
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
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

COMMENT ON FUNCTION postrider.stage_finished() IS 'A trigger that stages status events for the messages that leave pending, if their clients have subscribed.';

CREATE FUNCTION postrider.status_event_kind(ended postrider.status) RETURNS text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    RETURN CASE ended WHEN 'SUCCESS_SENT'::postrider.status THEN 'SENT'::text WHEN 'EXPIRED'::postrider.status THEN 'EXPIRED'::text WHEN 'CANCELED'::postrider.status THEN 'CANCELED'::text ELSE 'FAILED'::text END;

COMMENT ON FUNCTION postrider.status_event_kind(ended postrider.status) IS 'The kind of the status event for a message that has ended with this status.';

CREATE FUNCTION postrider.status_log(client text) RETURNS text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    RETURN (client || ' status'::text);

COMMENT ON FUNCTION postrider.status_log(client text) IS 'The name under which cursors and queued webhooks refer to the status events of a client.';

CREATE FUNCTION postrider.stored_metadata(metadata bytea, size_bytes bigint, content bytea) RETURNS bytea
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select case
        when metadata is not null then metadata
        when octet_length(content) <= 32 * 1024 and size_bytes <= 256 * 1024 then content
        else ''
    end
$$;

COMMENT ON FUNCTION postrider.stored_metadata(metadata bytea, size_bytes bigint, content bytea) IS 'The bytes that hold the metadata of a message. For a row of an older version, that is its content if it is small.';

CREATE FUNCTION postrider.suppression_reasons(sending_client text, recipients text[]) RETURNS TABLE(reason text)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select coalesce(entry.reason::text, '')
    from unnest(recipients) with ordinality as recipient (address, nth)
    left join lateral (
        select suppression.reason
        from suppression
        where suppression.address = lower(recipient.address collate "C")
            and (suppression.client = '' or suppression.client = sending_client collate "C")
        order by suppression.client
        limit 1
    ) as entry on true
    order by recipient.nth
$$;

COMMENT ON FUNCTION postrider.suppression_reasons(sending_client text, recipients text[]) IS 'Why each recipient is suppressed for a client, in their order. Empty for one that is not.';

CREATE FUNCTION postrider.tally_change(id uuid, old_status postrider.status, new_status postrider.status) RETURNS TABLE(day date, status postrider.status, n integer)
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select day_of(id), change.status, change.n
    from (values (old_status, -1), (new_status, 1)) as change (status, n)
    where old_status <> new_status
$$;

COMMENT ON FUNCTION postrider.tally_change(id uuid, old_status postrider.status, new_status postrider.status) IS 'The rows for `tally` that move a message from one status to another.';

CREATE FUNCTION postrider.tally_from() RETURNS xid8
    LANGUAGE sql STABLE
    SET search_path TO 'postrider'
    SET enable_seqscan TO 'off'
    AS $$
    select coalesce(
        (
            select xact
            from tally
            where is_opening
                and xact < pg_snapshot_xmax(pg_current_snapshot())
            order by xact desc
            limit 1
        ),
        '0'
    )
$$;

COMMENT ON FUNCTION postrider.tally_from() IS 'The transaction of the last opening balance. The tally has no row before it.';

CREATE FUNCTION postrider.tally_sum() RETURNS TABLE(day date, status postrider.status, n bigint)
    LANGUAGE sql STABLE
    SET search_path TO 'postrider'
    SET enable_seqscan TO 'off'
    AS $$
    select day, status, sum(n)::bigint
    from tally
    where xact >= (select tally_from())
    group by day, status
    having sum(n) <> 0
$$;

COMMENT ON FUNCTION postrider.tally_sum() IS 'The number of messages for each day and status.';

CREATE FUNCTION postrider.unconfirmed_attempts(id uuid, min_id uuid, max_id uuid) RETURNS TABLE(provider text, round integer, at timestamp with time zone, recipients smallint[], is_unknown boolean)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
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

COMMENT ON FUNCTION postrider.unconfirmed_attempts(id uuid, min_id uuid, max_id uuid) IS 'The entries of a history that may have sent the message: unknown outcomes and server errors. That of a restore has no provider. Null recipients: all.';

CREATE FUNCTION postrider.unfinished_counts() RETURNS TABLE(waiting bigint, retrying bigint, failed bigint)
    LANGUAGE sql STABLE ROWS 1
    SET search_path TO 'postrider'
    AS $$
    select
        coalesce(sum(n) filter (where status in ('NOT_YET_SENT', 'IN_PROCESS')), 0)::bigint,
        coalesce(sum(n) filter (where status = 'REQUIRED_RESEND'), 0)::bigint,
        coalesce(sum(n) filter (
            where status in ('FAILED_NOT_RETRYABLE', 'FAILED_RETRIES_EXHAUSTED', 'FAILED_OUTCOME_UNKNOWN')
        ), 0)::bigint
    from tally_sum()
$$;

COMMENT ON FUNCTION postrider.unfinished_counts() IS 'The numbers of messages that are waiting, are being retried, or have failed.';

CREATE FUNCTION postrider.unsent_recipients(id uuid, recipient_count integer, min_id uuid, max_id uuid) RETURNS TABLE(recipient integer, class text, provider text)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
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

COMMENT ON FUNCTION postrider.unsent_recipients(id uuid, recipient_count integer, min_id uuid, max_id uuid) IS 'The recipients of a message that no provider has accepted, each with its last outcome and the provider of that.';

CREATE FUNCTION postrider.webhook_work(client_name text, status_kinds text[], subscription_length interval, staged_since timestamp with time zone, delivery_from bigint, status_from bigint, due_from timestamp with time zone, OUT to_enqueue boolean, OUT to_subscribe boolean, OUT to_publish boolean, OUT next_due_in_seconds double precision, OUT next_delivery_from bigint, OUT next_status_from bigint, OUT next_due_from timestamp with time zone) RETURNS record
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    AS $$
begin
    -- One statement reads the cursors and the queue, so a row that it does not see is added after the cursor that it sees.
    with log as materialized (
        select
            given.is_status,
            (select position from find_webhook_cursor(given.name)) as cursor_position,
            case
                when given.is_status then (select max(position) from status_event where client = client_name)
                else (select max(position) from delivery_event where client = client_name)
            end as newest_position,
            (
                -- A webhook that was never tried has the default `due_at`, which is 'epoch'.
                select position
                from webhook_queue
                where client = given.name
                    and (due_at, position) >= ('epoch', given.untried_from)
                    and due_at <= 'epoch'
                order by due_at, position
                limit 1
            ) as first_untried,
            (
                select min(due_at)
                from webhook_queue
                where client = given.name
                    and due_at > 'epoch'
                    and due_at >= due_from
            ) as first_due_at
        from (
            values (false, client_name, delivery_from), (true, status_log(client_name), status_from)
        ) as given (is_status, name, untried_from)
    )
    select
        bool_or(coalesce(newest_position, 0) > coalesce(cursor_position, -1))
            filter (where not is_status or status_kinds <> '{}'),
        case when count(first_untried) > 0 then 0 else extract(epoch from min(first_due_at) - now()) end,
        min(coalesce(first_untried, cursor_position + 1, 0)) filter (where not is_status),
        min(coalesce(first_untried, cursor_position + 1, 0)) filter (where is_status),
        least(min(first_due_at), now())
    into to_enqueue, next_due_in_seconds, next_delivery_from, next_status_from, next_due_from
    from log;

    to_subscribe := status_kinds <> '{}' and not status_kinds <@ array(
        select kind
        from status_subscription
        where client = client_name
            and expires_at > now() + subscription_length
    );
    to_publish := status_kinds <> '{}' and (
        staged_since is null
        or (select min(ended_at) from status_event_staged where ended_at >= staged_since) is not null
    );
end
$$;

COMMENT ON FUNCTION postrider.webhook_work(client_name text, status_kinds text[], subscription_length interval, staged_since timestamp with time zone, delivery_from bigint, status_from bigint, due_from timestamp with time zone, OUT to_enqueue boolean, OUT to_subscribe boolean, OUT to_publish boolean, OUT next_due_in_seconds double precision, OUT next_delivery_from bigint, OUT next_status_from bigint, OUT next_due_from timestamp with time zone) IS 'What the webhook of a client has to do next, and where its next read can begin.';

CREATE FUNCTION postrider.without_copy(message_id uuid, recipients smallint[]) RETURNS smallint[]
    LANGUAGE sql STABLE STRICT
    AS $$
    select array(
        select recipient
        from unnest(recipients) as recipient
        where recipient not in (select unnest(coalesce(replaces, recipients)) from copy_family(message_id))
    )
$$;

COMMENT ON FUNCTION postrider.without_copy(message_id uuid, recipients smallint[]) IS 'Those of these recipients for whom no copy replaces the message.';

CREATE TABLE postrider.alert_state (
    singleton boolean DEFAULT true NOT NULL,
    holder uuid NOT NULL,
    lease_until timestamp with time zone NOT NULL,
    ledger text DEFAULT '{}'::text NOT NULL,
    CONSTRAINT alert_state_singleton_check CHECK (singleton)
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.alert_state IS 'Which problems were reported in alerts, and which process sends the alerts.';

CREATE TABLE postrider.audit_log (
    key uuid NOT NULL,
    id bigint NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL,
    client text NOT NULL,
    source text NOT NULL,
    action text NOT NULL,
    target text NOT NULL,
    address text,
    terms text,
    messages uuid[] NOT NULL,
    result text
);

COMMENT ON TABLE postrider.audit_log IS 'The actions of operators: who did what, and with which result.';

ALTER TABLE postrider.audit_log ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME postrider.audit_log_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE postrider.blocked_recipient (
    message_id uuid NOT NULL,
    recipient_index smallint NOT NULL,
    domain text NOT NULL,
    bounced_at timestamp with time zone NOT NULL,
    copy_id uuid,
    copied_at timestamp with time zone
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.blocked_recipient IS 'Recipients that bounced through the fault of a provider, for automatic resends.';

CREATE TABLE postrider.chain_rehearsal (
    chain text NOT NULL,
    setup text NOT NULL,
    emails jsonb NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.chain_rehearsal IS 'For the latest emails of each chain, whether another provider would have sent them.';

CREATE TABLE postrider.client_credential (
    fingerprint bigint NOT NULL,
    client text NOT NULL,
    listed_at timestamp with time zone NOT NULL
);

COMMENT ON TABLE postrider.client_credential IS 'Fingerprints of credentials, used only to record a refusal under its client.';

CREATE TABLE postrider.client_quota (
    client text NOT NULL,
    day date NOT NULL,
    taken bigint NOT NULL,
    last_taken bigint NOT NULL
)
WITH (fillfactor='50', vacuum_truncate='false');

COMMENT ON TABLE postrider.client_quota IS 'How much of its daily quota the processes have reserved for each client.';

CREATE TABLE postrider.console_preview (
    cookie_hash bytea NOT NULL,
    form_hash bytea NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    messages uuid[] NOT NULL
);

COMMENT ON TABLE postrider.console_preview IS 'The messages that the latest confirmation pages of a session have counted.';

CREATE TABLE postrider.console_session (
    cookie_hash bytea NOT NULL,
    used_at timestamp with time zone DEFAULT now() NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    submitted_forms bytea[] DEFAULT '{}'::bytea[] NOT NULL,
    key_id bytea
);

COMMENT ON TABLE postrider.console_session IS 'The sessions of the web console.';

CREATE TABLE postrider.content_mark (
    id uuid NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL
);

COMMENT ON TABLE postrider.content_mark IS 'The marks that this database wrote to the content store. Any other reveals a clone.';

CREATE TABLE postrider.copy_link (
    client text NOT NULL,
    idempotency_key text NOT NULL,
    first_id uuid NOT NULL,
    recipients smallint[],
    is_exclusive boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE postrider.copy_link IS 'Links a message to the copies that were sent of it.';

CREATE TABLE postrider.delivery_event (
    message_id uuid NOT NULL,
    fingerprint bigint NOT NULL,
    "position" bigint NOT NULL,
    occurred_at timestamp with time zone NOT NULL,
    received_at timestamp with time zone DEFAULT now() NOT NULL,
    kind postrider.delivery_event_kind NOT NULL,
    bounce_reason postrider.bounce_reason,
    permanent boolean,
    recipient_index smallint,
    client text COLLATE pg_catalog."C",
    recipient text,
    provider text NOT NULL,
    code text NOT NULL,
    detail text NOT NULL,
    cause text,
    is_about_other_address boolean
);

COMMENT ON TABLE postrider.delivery_event IS 'What providers report after accepting an email, such as deliveries and bounces.';

COMMENT ON COLUMN postrider.delivery_event.is_about_other_address IS 'Whether the bounce says that another address than the recipient does not exist. Null means no.';

ALTER TABLE postrider.delivery_event ALTER COLUMN "position" ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME postrider.delivery_event_position_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE postrider.delivery_event_removed (
    client text NOT NULL,
    "position" bigint NOT NULL
);

COMMENT ON TABLE postrider.delivery_event_removed IS 'The highest event position that retention has removed for each client.';

CREATE TABLE postrider.demotion_check (
    provider text NOT NULL,
    event_position bigint DEFAULT 0 NOT NULL,
    memory jsonb DEFAULT '{}'::jsonb NOT NULL,
    checked_at timestamp with time zone DEFAULT now() NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.demotion_check IS 'The state of the job that decides whether to demote each provider.';

CREATE TABLE postrider.dispatcher (
    id uuid NOT NULL,
    started_at timestamp with time zone NOT NULL,
    seen_at timestamp with time zone NOT NULL,
    version text NOT NULL,
    roles text[] NOT NULL,
    chains text[] NOT NULL,
    providers text[],
    reload_error text,
    reload_failed_at timestamp with time zone,
    problems jsonb,
    plan_limits jsonb
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.dispatcher IS 'The running processes of every role, with their last heartbeat and their problems.';

CREATE TABLE postrider.ended_demotion (
    provider text NOT NULL,
    demotion jsonb NOT NULL,
    ended_at timestamp with time zone DEFAULT now() NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.ended_demotion IS 'Past demotions, whose undelivered emails may still need attention.';

CREATE SEQUENCE postrider.event_ordinal
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;

CREATE TABLE postrider.event (
    message_id uuid NOT NULL,
    ordinal bigint DEFAULT nextval('postrider.event_ordinal'::regclass) NOT NULL,
    at timestamp with time zone NOT NULL,
    kind postrider.event_kind NOT NULL,
    round integer,
    class postrider.class,
    scope postrider.scope,
    duration_us bigint,
    provider text,
    code text,
    detail text,
    provider_message_id text,
    offered smallint[],
    verdicts jsonb,
    status postrider.status,
    finished_at timestamp with time zone,
    rounds integer,
    attempts integer,
    last_attempt_at timestamp with time zone,
    last_class postrider.class,
    last_provider text,
    last_code text,
    last_provider_message_id text,
    skipped jsonb,
    cancel_cause text,
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
PARTITION BY RANGE (message_id);

COMMENT ON TABLE postrider.event IS 'The history of each message, and its final status. Partitioned by the day of the message.';

COMMENT ON COLUMN postrider.event.message_id IS 'The ID of the message.';

COMMENT ON COLUMN postrider.event.ordinal IS 'Orders the events of a message.';

COMMENT ON COLUMN postrider.event.at IS 'When it happened. For an attempt, when it began.';

COMMENT ON COLUMN postrider.event.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';

COMMENT ON COLUMN postrider.event.round IS 'The round of the attempt, from 1.';

COMMENT ON COLUMN postrider.event.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';

COMMENT ON COLUMN postrider.event.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';

COMMENT ON COLUMN postrider.event.duration_us IS 'How long the attempt took.';

COMMENT ON COLUMN postrider.event.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';

COMMENT ON COLUMN postrider.event.code IS 'The reply code.';

COMMENT ON COLUMN postrider.event.detail IS 'The text of the reply or error. It may contain addresses.';

COMMENT ON COLUMN postrider.event.provider_message_id IS 'The ID that the provider gave the email.';

COMMENT ON COLUMN postrider.event.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';

COMMENT ON COLUMN postrider.event.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';

COMMENT ON COLUMN postrider.event.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';

COMMENT ON COLUMN postrider.event.finished_at IS 'In the final event: when the message finished.';

COMMENT ON COLUMN postrider.event.rounds IS 'In the final event: the last value of pending.rounds.';

COMMENT ON COLUMN postrider.event.attempts IS 'In the final event: the last value of pending.attempts.';

COMMENT ON COLUMN postrider.event.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';

COMMENT ON COLUMN postrider.event.last_class IS 'In a final event that is not an attempt: pending.last_class.';

COMMENT ON COLUMN postrider.event.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';

COMMENT ON COLUMN postrider.event.last_code IS 'In a final event that is not an attempt: pending.last_code.';

COMMENT ON COLUMN postrider.event.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';

COMMENT ON COLUMN postrider.event.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';

COMMENT ON COLUMN postrider.event.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';

CREATE TABLE postrider.failing_alert_channel (
    channel text NOT NULL,
    since timestamp with time zone DEFAULT now() NOT NULL,
    error text NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.failing_alert_channel IS 'The alert channels that cannot be reached, each with its error.';

CREATE TABLE postrider.idempotency (
    client text NOT NULL,
    key text NOT NULL,
    message_id uuid NOT NULL,
    fingerprint bytea NOT NULL,
    expires_at timestamp with time zone,
    redacted_fingerprint bytea,
    body_byte smallint
);

COMMENT ON TABLE postrider.idempotency IS 'The idempotency keys of each client, with their message and a hash of the request.';

COMMENT ON COLUMN postrider.idempotency.body_byte IS 'Once a sensitive body is removed: the first byte of the hash that covered it. Null if 0.16.0 has removed the body.';

CREATE TABLE postrider.intake_position (
    source text NOT NULL COLLATE pg_catalog."C",
    slot text NOT NULL,
    lsn bigint NOT NULL,
    committed_at timestamp with time zone,
    failure text
);

COMMENT ON TABLE postrider.intake_position IS 'How far the SQL intake has read the replication slot of each source.';

CREATE TABLE postrider.lane (
    id integer NOT NULL,
    chain text NOT NULL,
    priority postrider.priority NOT NULL,
    client text NOT NULL,
    paused boolean DEFAULT false NOT NULL,
    paused_since timestamp with time zone
);

COMMENT ON TABLE postrider.lane IS 'One queue for each chain, priority and client. An operator can pause it.';

ALTER TABLE postrider.lane ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME postrider.lane_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE postrider.message (
    id uuid NOT NULL,
    client text NOT NULL,
    accepted_at timestamp with time zone NOT NULL,
    chain text NOT NULL,
    priority postrider.priority NOT NULL,
    unknown_outcome postrider.unknown_outcome NOT NULL,
    sender text NOT NULL,
    recipients text[] NOT NULL,
    tags text[] NOT NULL,
    document_type text,
    correlation_id text NOT NULL,
    traceparent text NOT NULL,
    tracestate text NOT NULL,
    idempotency_key text,
    size_bytes bigint NOT NULL,
    content_version smallint NOT NULL,
    content bytea NOT NULL,
    metadata bytea,
    send_at timestamp with time zone,
    to_count smallint
)
PARTITION BY RANGE (id);
ALTER TABLE ONLY postrider.message ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message ALTER COLUMN metadata SET STORAGE MAIN;

COMMENT ON TABLE postrider.message IS 'Each accepted email. Only erasure and the removal of content change a row. Partitioned by day.';

COMMENT ON COLUMN postrider.message.id IS 'A UUIDv7. Its day in UTC decides the partition.';

COMMENT ON COLUMN postrider.message.client IS 'The client that sent the email.';

COMMENT ON COLUMN postrider.message.accepted_at IS 'When Postrider accepted the email.';

COMMENT ON COLUMN postrider.message.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';

COMMENT ON COLUMN postrider.message.priority IS 'The priority of its lane.';

COMMENT ON COLUMN postrider.message.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';

COMMENT ON COLUMN postrider.message.sender IS 'The From address.';

COMMENT ON COLUMN postrider.message.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';

COMMENT ON COLUMN postrider.message.tags IS 'The tags that the caller gave.';

COMMENT ON COLUMN postrider.message.document_type IS 'The kind of document that the caller named, such as INVOICE.';

COMMENT ON COLUMN postrider.message.correlation_id IS 'The ID that links the email to a request or record of the caller.';

COMMENT ON COLUMN postrider.message.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';

COMMENT ON COLUMN postrider.message.tracestate IS 'The W3C tracestate that belongs to traceparent.';

COMMENT ON COLUMN postrider.message.idempotency_key IS 'The key of its row in idempotency, if it has one.';

COMMENT ON COLUMN postrider.message.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';

COMMENT ON COLUMN postrider.message.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';

COMMENT ON COLUMN postrider.message.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';

COMMENT ON COLUMN postrider.message.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';

COMMENT ON COLUMN postrider.message.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';

COMMENT ON COLUMN postrider.message.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';

CREATE TABLE postrider.message_alias (
    id uuid NOT NULL,
    message_id uuid NOT NULL
);

COMMENT ON TABLE postrider.message_alias IS 'Further IDs of a message, which the SQL function returned for duplicate requests.';

CREATE VIEW postrider.outbox AS
 SELECT message.id,
    message.client,
    COALESCE(pending.status, final.status) AS status,
    message.accepted_at,
    pending.due_at,
    COALESCE(pending.attempts, final.attempts) AS attempts,
    COALESCE(pending.rounds, final.rounds) AS rounds,
    COALESCE(pending.last_provider, final.last_provider, final.provider) AS last_provider,
    COALESCE(pending.last_class, final.last_class, final.class) AS last_outcome,
    COALESCE(pending.last_code, final.last_code, final.code) AS last_code,
    COALESCE(pending.provider_message_id, final.last_provider_message_id, final.provider_message_id) AS provider_message_id,
    COALESCE(pending.last_attempt_at, final.last_attempt_at,
        CASE
            WHEN (final.provider IS NOT NULL) THEN final.at
            ELSE NULL::timestamp with time zone
        END) AS last_attempt_at,
    final.finished_at,
    message.correlation_id,
    message.document_type,
    ARRAY( SELECT ( SELECT (reported.kind)::text AS kind
                   FROM postrider.delivery_event reported
                  WHERE ((reported.message_id = message.id) AND (reported.recipient_index = nth.nth))
                  ORDER BY (reported.kind = ANY (ARRAY['COMPLAINED'::postrider.delivery_event_kind, 'UNSUBSCRIBED'::postrider.delivery_event_kind])) DESC, (reported.kind <> 'DELAYED'::postrider.delivery_event_kind) DESC, ((reported.kind = 'DELIVERED'::postrider.delivery_event_kind) AND bool_or(((reported.permanent IS TRUE) AND (reported.is_about_other_address IS NOT TRUE))) OVER (PARTITION BY reported.provider)),
                        CASE
                            WHEN ((reported.kind = 'BOUNCED'::postrider.delivery_event_kind) AND (reported.occurred_at = date_trunc('second'::text, reported.occurred_at))) THEN (reported.occurred_at + '00:00:00.999999'::interval)
                            ELSE reported.occurred_at
                        END DESC, (reported.kind = ANY (ARRAY['BOUNCED'::postrider.delivery_event_kind, 'COMPLAINED'::postrider.delivery_event_kind])) DESC
                 LIMIT 1) AS kind
           FROM generate_series(0, (cardinality(message.recipients) - 1)) nth(nth)
          ORDER BY nth.nth) AS delivery
   FROM ((postrider.message
     LEFT JOIN postrider.pending ON ((pending.id = message.id)))
     LEFT JOIN postrider.event final ON (((final.message_id = message.id) AND (final.status IS NOT NULL))));

COMMENT ON VIEW postrider.outbox IS 'Each message with its status and last attempt, for users to query.';

CREATE TABLE postrider.outbox_identity (
    id uuid NOT NULL,
    owner text,
    server_started_at timestamp with time zone,
    sweeps_from timestamp with time zone
);

COMMENT ON TABLE postrider.outbox_identity IS 'The folder of this outbox in the content store, and which database may delete there.';

CREATE TABLE postrider.page_token_key (
    key bytea NOT NULL,
    CONSTRAINT page_token_key_key_check CHECK ((octet_length(key) = 32))
);

COMMENT ON TABLE postrider.page_token_key IS 'One random key, which encrypts the page tokens of clients with the scope list.';

CREATE TABLE postrider.partly_sent (
    message_id uuid NOT NULL,
    class text NOT NULL,
    client text NOT NULL,
    provider text NOT NULL,
    recipients smallint[] NOT NULL,
    finished_at timestamp with time zone DEFAULT now() NOT NULL
);

COMMENT ON TABLE postrider.partly_sent IS 'The sent messages of the last days that have refused or suppressed recipients, by the outcome of those.';

CREATE TABLE postrider.provider_check (
    provider text NOT NULL,
    chains text[] DEFAULT '{}'::text[] NOT NULL,
    account bytea,
    account_changed_at timestamp with time zone,
    check_claimed_at timestamp with time zone,
    email_claimed_at timestamp with time zone,
    checked_at timestamp with time zone,
    result text,
    failed_step text DEFAULT ''::text NOT NULL,
    cause text DEFAULT ''::text NOT NULL,
    reply text DEFAULT ''::text NOT NULL,
    passed_at timestamp with time zone,
    failed_at timestamp with time zone,
    first_passed_at timestamp with time zone,
    cleared_at timestamp with time zone,
    sandbox_at timestamp with time zone,
    next_check_at timestamp with time zone,
    refused_logins integer DEFAULT 0 NOT NULL,
    first_login_refused_at timestamp with time zone,
    last_login_refused_at timestamp with time zone,
    is_failure_costly boolean DEFAULT false NOT NULL,
    lacking_domains text[] DEFAULT '{}'::text[] NOT NULL,
    finding_at timestamp with time zone,
    finding_cause text,
    senders text[],
    announced_size bigint,
    size_announced_at timestamp with time zone,
    usable_domains text[],
    recovered_at timestamp with time zone
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.provider_check IS 'The schedule and the last result of the checks of each provider.';

COMMENT ON COLUMN postrider.provider_check.usable_domains IS 'All domains from which the account may send. Null if no check has listed them all.';

COMMENT ON COLUMN postrider.provider_check.recovered_at IS 'When a check last began that ended better than the one before it.';

CREATE TABLE postrider.provider_daily_count (
    provider text NOT NULL,
    day date NOT NULL,
    recipients bigint NOT NULL,
    hours bigint[] DEFAULT array_fill((0)::bigint, ARRAY[24]) NOT NULL
)
WITH (fillfactor='50', vacuum_truncate='false');

COMMENT ON TABLE postrider.provider_daily_count IS 'The recipients counted against the plan limits of a provider, by day and hour in UTC.';

CREATE VIEW postrider.provider_plan_usage AS
 SELECT settings.provider,
    postrider.plan_usage(settings.provider, jsonb_object_agg(settings.name, settings.lowest), now()) AS usage
   FROM ( SELECT plan.key AS provider,
            entry.key AS name,
            min((entry.value)::bigint) AS lowest
           FROM ((postrider.dispatcher
             CROSS JOIN LATERAL jsonb_each(dispatcher.plan_limits) plan(key, value))
             CROSS JOIN LATERAL jsonb_each_text(plan.value) entry(key, value))
          WHERE (dispatcher.seen_at > (now() - '00:01:00'::interval))
          GROUP BY plan.key, entry.key) settings
  GROUP BY settings.provider;

COMMENT ON VIEW postrider.provider_plan_usage IS 'The plan limits of each provider that has one, and how much of each is used.';

CREATE TABLE postrider.provider_test_request (
    id uuid NOT NULL,
    provider text NOT NULL,
    requested_at timestamp with time zone DEFAULT now() NOT NULL,
    sender text,
    recipient text,
    is_claimed boolean DEFAULT false NOT NULL,
    steps jsonb,
    notice jsonb,
    full_email_id uuid
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.provider_test_request IS 'Tests that one process asks another to run, and their results.';

CREATE TABLE postrider.provider_traffic (
    provider text NOT NULL,
    accepted_at timestamp with time zone,
    failed_at timestamp with time zone,
    failure_kind text,
    failure_cause text,
    failed_messages uuid[] DEFAULT '{}'::uuid[] NOT NULL,
    last_event_at timestamp with time zone,
    suspended_at timestamp with time zone,
    post_refused_at timestamp with time zone,
    account_status_at timestamp with time zone,
    reactivated_at timestamp with time zone,
    failing_since timestamp with time zone,
    is_failure_costly boolean DEFAULT false NOT NULL,
    unmatched_event_at timestamp with time zone,
    refused_all_at timestamp with time zone,
    refused_senders jsonb DEFAULT '{}'::jsonb NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.provider_traffic IS 'When each provider last accepted an email, failed, or reported an event.';

CREATE TABLE postrider.refused_email (
    id uuid NOT NULL,
    refused_at timestamp with time zone NOT NULL,
    client text NOT NULL,
    protocol text NOT NULL,
    reason text NOT NULL,
    detail text NOT NULL,
    is_temporary boolean NOT NULL,
    sender text NOT NULL,
    recipients text[] NOT NULL,
    other_addresses text[] NOT NULL,
    subject text NOT NULL,
    message_id_header text NOT NULL,
    idempotency_key text NOT NULL,
    correlation_id text NOT NULL,
    search_text text NOT NULL,
    is_seen boolean DEFAULT false NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.refused_email IS 'The emails that Postrider refused, without their bodies.';

CREATE TABLE postrider.report_check (
    provider text NOT NULL,
    sent_until timestamp with time zone DEFAULT now() NOT NULL,
    event_position bigint DEFAULT 0 NOT NULL,
    messages bigint DEFAULT 0 NOT NULL,
    checked_at timestamp with time zone DEFAULT now() NOT NULL
);

COMMENT ON TABLE postrider.report_check IS 'How far the job that fills unreported has read for each provider.';

CREATE TABLE postrider.resend_cursor (
    is_only boolean DEFAULT true NOT NULL,
    "position" bigint NOT NULL,
    due_at timestamp with time zone NOT NULL,
    resends_by_default boolean,
    exceptions text[],
    CONSTRAINT resend_cursor_is_only_check CHECK (is_only)
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.resend_cursor IS 'How far the job for automatic resends has read the delivery events.';

COMMENT ON COLUMN postrider.resend_cursor.resends_by_default IS 'Whether the job sends copies for all clients except `exceptions`, or only for those. Null means for all.';

CREATE TABLE postrider.restore_marker (
    xact xid8 DEFAULT '0'::xid8 NOT NULL,
    database_oid oid DEFAULT 0 NOT NULL,
    table_oid oid DEFAULT 0 NOT NULL,
    written_at timestamp with time zone DEFAULT now() NOT NULL
);

ALTER TABLE ONLY postrider.restore_marker REPLICA IDENTITY FULL;

COMMENT ON TABLE postrider.restore_marker IS 'A row that names the transaction that wrote it, its database and its table. In a restored database, they do not match.';

CREATE VIEW postrider.restore_origin AS
 SELECT restore_marker.xact,
    restore_marker.written_at,
    ((restore_marker.xmin = (restore_marker.xact)::xid) AND (restore_marker.table_oid = restore_marker.tableoid) AND (restore_marker.database_oid = ( SELECT pg_database.oid
           FROM pg_database
          WHERE (pg_database.datname = current_database())))) AS is_own
   FROM postrider.restore_marker;

COMMENT ON VIEW postrider.restore_origin IS 'Whether this database has written each marker. Messages are claimed only if there is one, and it has written all.';

CREATE TABLE postrider.sensitive_message (
    id uuid NOT NULL,
    size_bytes bigint NOT NULL,
    is_marked_itself boolean DEFAULT false NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='2000', vacuum_truncate='false');

COMMENT ON TABLE postrider.sensitive_message IS 'The sensitive messages whose body is still stored.';

COMMENT ON COLUMN postrider.sensitive_message.is_marked_itself IS 'Whether its request or a phrase has marked it. False if only its client''s setting has, or if 0.15.0 or earlier stored it.';

CREATE TABLE postrider.statistics_accepted (
    minute bigint NOT NULL,
    messages bigint NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.statistics_accepted IS 'The number of accepted messages in each minute.';

CREATE TABLE postrider.statistics_client (
    step bigint NOT NULL,
    minute bigint NOT NULL,
    client text NOT NULL,
    reason text NOT NULL,
    accepted bigint NOT NULL,
    bounced bigint NOT NULL,
    refused bigint NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.statistics_client IS 'Accepted, bounced and refused emails, by client and interval.';

CREATE TABLE postrider.statistics_delivery (
    minute bigint NOT NULL,
    provider text NOT NULL,
    sent bigint NOT NULL,
    delivered bigint NOT NULL,
    bounced bigint NOT NULL,
    complained bigint NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.statistics_delivery IS 'Sent emails, deliveries, bounces and complaints, by provider and interval.';

CREATE TABLE postrider.statistics_provider (
    step bigint NOT NULL,
    minute bigint NOT NULL,
    provider text NOT NULL,
    sent bigint NOT NULL,
    failures bigint NOT NULL,
    latency bigint[] NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.statistics_provider IS 'Successes, failures and latencies of attempts, by provider and interval.';

CREATE TABLE postrider.statistics_provider_day (
    provider text NOT NULL,
    day date NOT NULL,
    sent bigint DEFAULT 0 NOT NULL,
    taken_over bigint DEFAULT 0 NOT NULL,
    failed_attempts bigint DEFAULT 0 NOT NULL,
    delivered bigint DEFAULT 0 NOT NULL,
    bounced bigint DEFAULT 0 NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.statistics_provider_day IS 'Recipients sent and taken over, failed attempts, deliveries and bounces, by provider and day (UTC).';

CREATE TABLE postrider.statistics_status (
    minute bigint NOT NULL,
    counted_at timestamp with time zone NOT NULL,
    waiting bigint NOT NULL,
    retrying bigint NOT NULL,
    failed bigint NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.statistics_status IS 'The count of unfinished messages in a minute. It holds until the next row.';

CREATE TABLE postrider.statistics_writer (
    id uuid NOT NULL,
    batch bigint NOT NULL,
    minute bigint NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.statistics_writer IS 'The last batch of statistics from each process, so that none is added twice.';

CREATE TABLE postrider.status_event (
    "position" bigint NOT NULL,
    ordinal bigint NOT NULL,
    message_id uuid NOT NULL,
    ended_at timestamp with time zone NOT NULL,
    received_at timestamp with time zone DEFAULT now() NOT NULL,
    status postrider.status NOT NULL,
    client text NOT NULL COLLATE pg_catalog."C"
);

COMMENT ON TABLE postrider.status_event IS 'The events that tell a client that a message has finished or failed.';

CREATE TABLE postrider.status_event_staged (
    ordinal bigint DEFAULT nextval('postrider.event_ordinal'::regclass) NOT NULL,
    message_id uuid NOT NULL,
    ended_at timestamp with time zone DEFAULT now() NOT NULL,
    status postrider.status NOT NULL,
    client text NOT NULL COLLATE pg_catalog."C"
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='2000', autovacuum_vacuum_cost_delay='0', vacuum_truncate='false');

COMMENT ON TABLE postrider.status_event_staged IS 'Status events that have no position yet. Triggers on pending write them.';

CREATE TABLE postrider.status_subscription (
    client text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL,
    since timestamp with time zone DEFAULT now() NOT NULL,
    expires_at timestamp with time zone NOT NULL
);

COMMENT ON TABLE postrider.status_subscription IS 'The kinds of status events that each client has asked for.';

CREATE TABLE postrider.suppression (
    address text NOT NULL COLLATE pg_catalog."C",
    client text NOT NULL COLLATE pg_catalog."C",
    reason postrider.suppression_reason NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    provider text,
    message_id uuid,
    code text DEFAULT ''::text NOT NULL,
    detail text DEFAULT ''::text NOT NULL,
    added_at timestamp with time zone DEFAULT now(),
    import_id text COLLATE pg_catalog."C",
    second_reason postrider.suppression_reason,
    second_added_at timestamp with time zone,
    second_import_id text COLLATE pg_catalog."C"
);

COMMENT ON TABLE postrider.suppression IS 'The suppression list: addresses that get no email, and why.';

CREATE TABLE postrider.tally (
    day date NOT NULL,
    status postrider.status NOT NULL,
    n bigint NOT NULL,
    xact xid8 DEFAULT pg_current_xact_id() NOT NULL,
    is_opening boolean DEFAULT false NOT NULL,
    changed_at timestamp with time zone DEFAULT now() NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='1000', autovacuum_vacuum_insert_scale_factor='0', autovacuum_vacuum_insert_threshold='10000', autovacuum_vacuum_cost_delay='0', vacuum_truncate='false');

ALTER TABLE ONLY postrider.tally REPLICA IDENTITY FULL;

COMMENT ON TABLE postrider.tally IS 'Changes in the number of messages by day of acceptance and status. Their sum is the count.';

COMMENT ON COLUMN postrider.tally.changed_at IS 'When the row was added. For an opening balance, when its count last rose.';

CREATE TABLE postrider.test_email (
    id uuid NOT NULL,
    provider text NOT NULL,
    sender text NOT NULL,
    recipient text NOT NULL,
    sent_at timestamp with time zone NOT NULL,
    accepted boolean,
    provider_message_id text,
    failure_kind text,
    cause text DEFAULT ''::text NOT NULL,
    reply text DEFAULT ''::text NOT NULL,
    awaited_until timestamp with time zone,
    delivered boolean,
    bounce_reply text DEFAULT ''::text NOT NULL
)
WITH (vacuum_truncate='false');

COMMENT ON TABLE postrider.test_email IS 'The test emails sent through each provider, and whether they arrived.';

CREATE TABLE postrider.unreported (
    message_id uuid NOT NULL,
    sent_at timestamp with time zone NOT NULL,
    provider text NOT NULL
);

COMMENT ON TABLE postrider.unreported IS 'Sent messages that their provider has not reported on in time.';

CREATE TABLE postrider.webhook_cursor (
    client text NOT NULL COLLATE pg_catalog."C",
    "position" bigint NOT NULL
);

COMMENT ON TABLE postrider.webhook_cursor IS 'Up to which position the events of each client were added to webhook_queue.';

CREATE TABLE postrider.webhook_queue (
    "position" bigint NOT NULL,
    queued_at timestamp with time zone DEFAULT now() NOT NULL,
    due_at timestamp with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone,
    last_attempt_at timestamp with time zone,
    lease uuid,
    attempts integer DEFAULT 0 NOT NULL,
    client text NOT NULL COLLATE pg_catalog."C",
    last_error text
)
WITH (autovacuum_vacuum_scale_factor='0.02');

COMMENT ON TABLE postrider.webhook_queue IS 'The webhooks that their endpoint has not accepted yet.';

CREATE TABLE postrider.withheld_bounce (
    message_id uuid NOT NULL,
    fingerprint bigint NOT NULL,
    occurred_at timestamp with time zone NOT NULL,
    received_at timestamp with time zone DEFAULT now() NOT NULL,
    permanent boolean,
    is_about_other_address boolean NOT NULL,
    recipient_index smallint,
    provider text NOT NULL,
    bounce_reason text,
    code text NOT NULL,
    cause text,
    detail text
);

COMMENT ON TABLE postrider.withheld_bounce IS 'Bounces that wait for the outcome of their attempt, or after a server error for a confirmation. Those that count then move to delivery_event. A row without a bounce_reason is a delay.';

COMMENT ON COLUMN postrider.withheld_bounce.detail IS 'Its text, while it waits for the outcome. Null while it waits for a confirmation.';

ALTER TABLE ONLY postrider.alert_state
    ADD CONSTRAINT alert_state_pkey PRIMARY KEY (singleton);

ALTER TABLE ONLY postrider.audit_log
    ADD CONSTRAINT audit_log_pkey PRIMARY KEY (key);

ALTER TABLE ONLY postrider.blocked_recipient
    ADD CONSTRAINT blocked_recipient_pkey PRIMARY KEY (message_id, recipient_index);

ALTER TABLE ONLY postrider.chain_rehearsal
    ADD CONSTRAINT chain_rehearsal_pkey PRIMARY KEY (chain);

ALTER TABLE ONLY postrider.client_credential
    ADD CONSTRAINT client_credential_pkey PRIMARY KEY (fingerprint);

ALTER TABLE ONLY postrider.client_quota
    ADD CONSTRAINT client_quota_pkey PRIMARY KEY (client);

ALTER TABLE ONLY postrider.console_preview
    ADD CONSTRAINT console_preview_pkey PRIMARY KEY (cookie_hash, form_hash);

ALTER TABLE ONLY postrider.console_session
    ADD CONSTRAINT console_session_pkey PRIMARY KEY (cookie_hash);

ALTER TABLE ONLY postrider.content_mark
    ADD CONSTRAINT content_mark_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.copy_link
    ADD CONSTRAINT copy_link_pkey PRIMARY KEY (client, idempotency_key);

ALTER TABLE ONLY postrider.delivery_event
    ADD CONSTRAINT delivery_event_pkey PRIMARY KEY (message_id, fingerprint);

ALTER TABLE ONLY postrider.delivery_event_removed
    ADD CONSTRAINT delivery_event_removed_pkey PRIMARY KEY (client);

ALTER TABLE ONLY postrider.demotion_check
    ADD CONSTRAINT demotion_check_pkey PRIMARY KEY (provider);

ALTER TABLE ONLY postrider.dispatcher
    ADD CONSTRAINT dispatcher_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.ended_demotion
    ADD CONSTRAINT ended_demotion_pkey PRIMARY KEY (provider, demotion);

ALTER TABLE ONLY postrider.event
    ADD CONSTRAINT event_pkey PRIMARY KEY (message_id, ordinal);

ALTER TABLE ONLY postrider.failing_alert_channel
    ADD CONSTRAINT failing_alert_channel_pkey PRIMARY KEY (channel);

ALTER TABLE ONLY postrider.idempotency
    ADD CONSTRAINT idempotency_pkey PRIMARY KEY (client, key);

ALTER TABLE ONLY postrider.intake_position
    ADD CONSTRAINT intake_position_pkey PRIMARY KEY (source);

ALTER TABLE ONLY postrider.lane
    ADD CONSTRAINT lane_chain_priority_client_key UNIQUE (chain, priority, client);

ALTER TABLE ONLY postrider.lane
    ADD CONSTRAINT lane_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.message_alias
    ADD CONSTRAINT message_alias_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.message
    ADD CONSTRAINT message_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.outbox_identity
    ADD CONSTRAINT outbox_identity_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.page_token_key
    ADD CONSTRAINT page_token_key_pkey PRIMARY KEY (key);

ALTER TABLE ONLY postrider.partly_sent
    ADD CONSTRAINT partly_sent_pkey PRIMARY KEY (message_id, class);

ALTER TABLE ONLY postrider.pending
    ADD CONSTRAINT pending_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.provider_check
    ADD CONSTRAINT provider_check_pkey PRIMARY KEY (provider);

ALTER TABLE ONLY postrider.provider_daily_count
    ADD CONSTRAINT provider_daily_count_pkey PRIMARY KEY (provider, day);

ALTER TABLE ONLY postrider.provider_state
    ADD CONSTRAINT provider_state_pkey PRIMARY KEY (provider);

ALTER TABLE ONLY postrider.provider_test_request
    ADD CONSTRAINT provider_test_request_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.provider_traffic
    ADD CONSTRAINT provider_traffic_pkey PRIMARY KEY (provider);

ALTER TABLE ONLY postrider.refused_email
    ADD CONSTRAINT refused_email_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.report_check
    ADD CONSTRAINT report_check_pkey PRIMARY KEY (provider);

ALTER TABLE ONLY postrider.resend_cursor
    ADD CONSTRAINT resend_cursor_pkey PRIMARY KEY (is_only);

ALTER TABLE ONLY postrider.sensitive_message
    ADD CONSTRAINT sensitive_message_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.statistics_accepted
    ADD CONSTRAINT statistics_accepted_pkey PRIMARY KEY (minute);

ALTER TABLE ONLY postrider.statistics_client
    ADD CONSTRAINT statistics_client_pkey PRIMARY KEY (step, minute, client, reason);

ALTER TABLE ONLY postrider.statistics_delivery
    ADD CONSTRAINT statistics_delivery_pkey PRIMARY KEY (minute, provider);

ALTER TABLE ONLY postrider.statistics_provider_day
    ADD CONSTRAINT statistics_provider_day_pkey PRIMARY KEY (day, provider);

ALTER TABLE ONLY postrider.statistics_provider
    ADD CONSTRAINT statistics_provider_pkey PRIMARY KEY (step, minute, provider);

ALTER TABLE ONLY postrider.statistics_status
    ADD CONSTRAINT statistics_status_pkey PRIMARY KEY (minute);

ALTER TABLE ONLY postrider.statistics_writer
    ADD CONSTRAINT statistics_writer_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.status_event
    ADD CONSTRAINT status_event_pkey PRIMARY KEY (client, "position");

ALTER TABLE ONLY postrider.status_event_staged
    ADD CONSTRAINT status_event_staged_pkey PRIMARY KEY (ordinal);

ALTER TABLE ONLY postrider.status_subscription
    ADD CONSTRAINT status_subscription_pkey PRIMARY KEY (client, kind);

ALTER TABLE ONLY postrider.suppression
    ADD CONSTRAINT suppression_pkey PRIMARY KEY (address, client);

ALTER TABLE ONLY postrider.test_email
    ADD CONSTRAINT test_email_pkey PRIMARY KEY (id);

ALTER TABLE ONLY postrider.unreported
    ADD CONSTRAINT unreported_pkey PRIMARY KEY (message_id);

ALTER TABLE ONLY postrider.webhook_cursor
    ADD CONSTRAINT webhook_cursor_pkey PRIMARY KEY (client);

ALTER TABLE ONLY postrider.webhook_queue
    ADD CONSTRAINT webhook_queue_pkey PRIMARY KEY (client, "position");

ALTER TABLE ONLY postrider.withheld_bounce
    ADD CONSTRAINT withheld_bounce_pkey PRIMARY KEY (message_id, fingerprint);

CREATE INDEX audit_log_by_action ON postrider.audit_log USING btree (action, id);

CREATE INDEX audit_log_by_client ON postrider.audit_log USING btree (client, id);

CREATE INDEX audit_log_by_client_and_action ON postrider.audit_log USING btree ((((client || ' '::text) || action)), id);

CREATE INDEX audit_log_by_id ON postrider.audit_log USING btree (id) WHERE (id > 0);

CREATE INDEX audit_log_by_message ON postrider.audit_log USING gin (messages) WITH (fastupdate=off);

CREATE INDEX audit_log_by_time ON postrider.audit_log USING btree (at);

CREATE INDEX copy_link_by_first ON postrider.copy_link USING btree (first_id);

CREATE INDEX delivery_event_stream ON postrider.delivery_event USING btree (client, "position") WHERE (client IS NOT NULL);

CREATE UNIQUE INDEX event_final ON ONLY postrider.event USING btree (message_id) WHERE (status IS NOT NULL);

CREATE INDEX event_finished ON ONLY postrider.event USING btree (finished_at) WHERE (finished_at IS NOT NULL);

CREATE INDEX idempotency_message ON postrider.idempotency USING btree (message_id);

CREATE INDEX message_alias_by_message ON postrider.message_alias USING btree (message_id);

CREATE UNIQUE INDEX outbox_identity_has_one_row ON postrider.outbox_identity USING btree ((true));

CREATE INDEX partly_sent_by_time ON postrider.partly_sent USING btree (finished_at);

CREATE INDEX pending_behind_obstacle ON postrider.pending USING btree (obstacle, id) WHERE ((obstacle IS NOT NULL) AND (status = ANY (ARRAY['NOT_YET_SENT'::postrider.status, 'REQUIRED_RESEND'::postrider.status])));

CREATE INDEX pending_due ON postrider.pending USING btree (lane, due_at) WHERE (due_at IS NOT NULL);

CREATE INDEX pending_failed ON postrider.pending USING btree (failed_at) WHERE (failed_at IS NOT NULL);

CREATE INDEX pending_failed_by_id ON postrider.pending USING btree (id) WHERE (failed_at IS NOT NULL);

CREATE INDEX pending_possible_copies ON postrider.pending USING btree (id) WHERE ((possible_copies IS NOT NULL) AND (failed_at IS NULL) AND (deferred_by IS NULL));

CREATE INDEX refused_email_by_client ON postrider.refused_email USING btree (client, reason, id);

CREATE INDEX status_event_staged_by_time ON postrider.status_event_staged USING btree (ended_at, ordinal);

CREATE INDEX suppression_bounced ON postrider.suppression USING btree (created_at) WHERE ((reason = 'BOUNCE'::postrider.suppression_reason) AND (provider IS NOT NULL));

CREATE INDEX suppression_complained ON postrider.suppression USING btree (created_at) WHERE ((reason = 'COMPLAINT'::postrider.suppression_reason) AND (provider IS NOT NULL));

CREATE INDEX tally_opening ON postrider.tally USING btree (xact) WHERE is_opening;

CREATE INDEX tally_xact ON postrider.tally USING btree (xact);

CREATE INDEX test_email_by_provider ON postrider.test_email USING btree (provider, sent_at);

CREATE INDEX unreported_oldest ON postrider.unreported USING btree (provider, sent_at);

CREATE INDEX webhook_queue_due ON postrider.webhook_queue USING btree (client, due_at, "position") WHERE (due_at IS NOT NULL);

CREATE INDEX withheld_bounce_awaiting_outcome ON postrider.withheld_bounce USING btree (message_id) WHERE (detail IS NOT NULL);

CREATE TRIGGER keep_to_count BEFORE UPDATE OF content ON postrider.message FOR EACH ROW WHEN (((old.to_count IS NULL) AND (cardinality(old.recipients) > 1))) EXECUTE FUNCTION postrider.keep_to_count();

CREATE TRIGGER record_ended_demotions AFTER UPDATE OF demotions ON postrider.provider_state FOR EACH ROW WHEN ((new.demotions <> old.demotions)) EXECUTE FUNCTION postrider.record_ended_demotions();

CREATE TRIGGER set_put_back_at BEFORE UPDATE ON postrider.provider_state FOR EACH ROW WHEN ((new.put_back_at_version <> old.put_back_at_version)) EXECUTE FUNCTION postrider.set_put_back_at();

CREATE TRIGGER set_times BEFORE UPDATE ON postrider.provider_state FOR EACH ROW EXECUTE FUNCTION postrider.set_provider_times();

CREATE TRIGGER stage_failed AFTER UPDATE OF status ON postrider.pending FOR EACH ROW WHEN (((new.failed_at IS NOT NULL) AND (new.status <> old.status))) EXECUTE FUNCTION postrider.stage_failed();

CREATE TRIGGER stage_finished AFTER DELETE ON postrider.pending REFERENCING OLD TABLE AS finished FOR EACH STATEMENT EXECUTE FUNCTION postrider.stage_finished();

CREATE TRIGGER stage_refused AFTER INSERT ON postrider.pending FOR EACH ROW WHEN ((new.failed_at IS NOT NULL)) EXECUTE FUNCTION postrider.stage_failed();

ALTER TABLE ONLY postrider.console_preview
    ADD CONSTRAINT console_preview_cookie_hash_fkey FOREIGN KEY (cookie_hash) REFERENCES postrider.console_session(cookie_hash) ON DELETE CASCADE;
