--
-- PostgreSQL database dump
--


-- Dumped from database version 15.20 (Debian 15.20-0+deb12u1)
-- Dumped by pg_dump version 15.20 (Debian 15.20-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: postrider; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA postrider;


--
-- Name: bounce_reason; Type: TYPE; Schema: postrider; Owner: -
--

CREATE TYPE postrider.bounce_reason AS ENUM (
    'NO_SUCH_ADDRESS',
    'MAILBOX_FULL',
    'BLOCKED',
    'CONTENT',
    'OTHER'
);


--
-- Name: class; Type: TYPE; Schema: postrider; Owner: -
--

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


--
-- Name: delivery_event_kind; Type: TYPE; Schema: postrider; Owner: -
--

CREATE TYPE postrider.delivery_event_kind AS ENUM (
    'DELIVERED',
    'DELAYED',
    'BOUNCED',
    'COMPLAINED',
    'UNSUBSCRIBED'
);


--
-- Name: event_kind; Type: TYPE; Schema: postrider; Owner: -
--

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


--
-- Name: priority; Type: TYPE; Schema: postrider; Owner: -
--

CREATE TYPE postrider.priority AS ENUM (
    'HIGH',
    'NORMAL',
    'BULK'
);


--
-- Name: scope; Type: TYPE; Schema: postrider; Owner: -
--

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


--
-- Name: status; Type: TYPE; Schema: postrider; Owner: -
--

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


--
-- Name: suppression_reason; Type: TYPE; Schema: postrider; Owner: -
--

CREATE TYPE postrider.suppression_reason AS ENUM (
    'BOUNCE',
    'COMPLAINT',
    'UNSUBSCRIBE',
    'MANUAL'
);


--
-- Name: unknown_outcome; Type: TYPE; Schema: postrider; Owner: -
--

CREATE TYPE postrider.unknown_outcome AS ENUM (
    'RESEND',
    'HOLD'
);


--
-- Name: advance_event_sequences(); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION advance_event_sequences(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.advance_event_sequences() IS 'Moves the sequences of events past every number that a copy of this database has used. False if another call has the lock.';


--
-- Name: billing_date(date, integer); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.billing_date(day date, billing_day integer) RETURNS date
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select least(
        date_trunc('month', day::timestamp)::date + billing_day - 1,
        (date_trunc('month', day::timestamp) + interval '1 month')::date - 1
    )
$$;


--
-- Name: FUNCTION billing_date(day date, billing_day integer); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.billing_date(day date, billing_day integer) IS 'The billing day in the month of a day, or the last day of a shorter month.';


--
-- Name: claim_webhooks(text, bigint, uuid, interval, boolean, bigint, bigint, timestamp with time zone); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION claim_webhooks(client_name text, max_webhooks bigint, token uuid, lease_length interval, only_untried boolean, delivery_from bigint, status_from bigint, due_from timestamp with time zone); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.claim_webhooks(client_name text, max_webhooks bigint, token uuid, lease_length interval, only_untried boolean, delivery_from bigint, status_from bigint, due_from timestamp with time zone) IS 'Leases due webhooks of a client, and returns their events.';


--
-- Name: copy_family(uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.copy_family(member uuid) RETURNS TABLE(id uuid, first_id uuid, is_exclusive boolean, counts boolean, replaces smallint[])
    LANGUAGE sql STABLE ROWS 3
    AS $$
    select id, first_id, is_exclusive, counts, replaces
    from copy_family_with_persons(member)
$$;


--
-- Name: FUNCTION copy_family(member uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.copy_family(member uuid) IS 'The original of a message and all its copies, each with the recipients for whom it replaces that message. No rows if there is no copy.';


--
-- Name: copy_family_with_persons(uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION copy_family_with_persons(member uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.copy_family_with_persons(member uuid) IS 'The rows of copy_family, each with the persons that its recipients stand for.';


--
-- Name: count_recipients(text, bigint, timestamp with time zone, jsonb, jsonb); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION count_recipients(provider_name text, added bigint, at timestamp with time zone, limits jsonb, maxima jsonb, OUT is_granted boolean, OUT usage jsonb); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.count_recipients(provider_name text, added bigint, at timestamp with time zone, limits jsonb, maxima jsonb, OUT is_granted boolean, OUT usage jsonb) IS 'Adds recipients to the counts of a plan, unless one would exceed its maximum. A negative number refunds them.';


--
-- Name: count_to(bytea, integer); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION count_to(content bytea, recipient_count integer); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.count_to(content bytea, recipient_count integer) IS 'How many recipients a content has in To. Null if the content was removed.';


--
-- Name: day_of(uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.day_of(id uuid) RETURNS date
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
    AS $$
    select date '1970-01-01' + (
        ('x' || left(replace(id::text, '-', ''), 12))::bit(48)::bigint / 86400000
    )::integer
$$;


--
-- Name: FUNCTION day_of(id uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.day_of(id uuid) IS 'The day in UTC on which a message ID was made.';


--
-- Name: enqueue_webhooks(text, boolean, text[], bigint); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION enqueue_webhooks(client_name text, is_status boolean, kinds text[], max_events bigint); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.enqueue_webhooks(client_name text, is_status boolean, kinds text[], max_events bigint) IS 'Queues webhooks for the events after the cursor of a client, and advances that cursor.';


--
-- Name: find_webhook_cursor(text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.find_webhook_cursor(log_name text) RETURNS TABLE(row_address tid, "position" bigint)
    LANGUAGE sql STABLE
    AS $$
    select ctid, position
    from webhook_cursor
    where client between log_name and log_name
    order by client desc
    limit 1
$$;


--
-- Name: FUNCTION find_webhook_cursor(log_name text); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.find_webhook_cursor(log_name text) IS 'The cursor of a log of events. It stays fast while vacuum is held back.';


--
-- Name: is_canceled_unsent(uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION is_canceled_unsent(id uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.is_canceled_unsent(id uuid) IS 'Whether a message was taken back before anybody could get it.';


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: pending; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE pending; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.pending IS 'The state of each message that waits, is being sent or has failed. A final status deletes the row.';


--
-- Name: COLUMN pending.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.id IS 'The ID of the message.';


--
-- Name: COLUMN pending.due_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.due_at IS 'When it can be claimed, to be sent or ended. While IN_PROCESS, the end of the lease. Null if failed.';


--
-- Name: COLUMN pending.failed_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.failed_at IS 'When it failed. Set only while it waits for an operator.';


--
-- Name: COLUMN pending.expire_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.expire_at IS 'The deadline that the caller set, if any. No attempt begins after it.';


--
-- Name: COLUMN pending.give_up_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.give_up_at IS 'When it reaches retry.longest_wait.';


--
-- Name: COLUMN pending.unknown_since; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.unknown_since IS 'When the first attempt with an unknown outcome began, or a restore was noticed. A release clears the time of the restore.';


--
-- Name: COLUMN pending.begun_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.begun_at IS 'Since when an attempt may be in progress under this lease. If set when the lease expires, the outcome is unknown. Null: sending has not begun.';


--
-- Name: COLUMN pending.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.last_attempt_at IS 'When the last attempt began.';


--
-- Name: COLUMN pending.token; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.token IS 'Identifies the lease while IN_PROCESS. The result of a round is written only with this token.';


--
-- Name: COLUMN pending.lane; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.lane IS 'The lane from which it is claimed.';


--
-- Name: COLUMN pending.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.status IS 'A waiting message is NOT_YET_SENT while attempts is 0, and REQUIRED_RESEND after that.';


--
-- Name: COLUMN pending.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.rounds IS 'How many rounds (passes through the chain) count toward retry.max_rounds. Waits for a provider and quick retries do not. A retry by an operator resets it.';


--
-- Name: COLUMN pending.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.attempts IS 'How many attempts were made, with interrupted ones but not late ones.';


--
-- Name: COLUMN pending.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.last_class IS 'The outcome class of the last attempt.';


--
-- Name: COLUMN pending.hold; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.hold IS 'Whether the policy HOLD applies: after an unknown outcome, only the same provider is tried, and only while it deduplicates. An operator who retries FAILED_OUTCOME_UNKNOWN clears it.';


--
-- Name: COLUMN pending.ask_first; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.ask_first IS 'Whether provider is tried before the others, as when it may have the message.';


--
-- Name: COLUMN pending.accepted_before; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.accepted_before IS 'Whether a provider has accepted at least one recipient.';


--
-- Name: COLUMN pending.cancel_requested; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.cancel_requested IS 'Whether it was canceled, or refused without content. No further attempt begins.';


--
-- Name: COLUMN pending.open_recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.open_recipients IS 'The indexes of the recipients that are neither accepted nor rejected. Null: all.';


--
-- Name: COLUMN pending.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.provider IS 'While IN_PROCESS, the provider being tried. Otherwise the one for ask_first or, in FAILED_OUTCOME_UNKNOWN, the one that may have the message.';


--
-- Name: COLUMN pending.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.last_provider IS 'The provider of the last attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN pending.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.last_code IS 'The reply code of the last attempt.';


--
-- Name: COLUMN pending.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.provider_message_id IS 'The ID that the provider gave the email in the last attempt.';


--
-- Name: COLUMN pending.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.size_bytes IS 'message.size_bytes at acceptance, so that memory can be reserved before the content is read.';


--
-- Name: COLUMN pending.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.skipped IS 'The providers that the last round skipped after its last attempt, as in event.skipped.';


--
-- Name: COLUMN pending.deferred_by; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.deferred_by IS 'A provider that deferred a recipient in the last round.';


--
-- Name: COLUMN pending.obstacle; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.obstacle IS 'Why it waits while its lane goes on: a block reason as JSON, a ContentFault if its content was not read, or RESTORED. A blocked message becomes due when the reason is gone. Only valid while the message waits.';


--
-- Name: COLUMN pending.waits_again; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.waits_again IS 'Whether give_up_at was extended because it passed before any round had counted.';


--
-- Name: COLUMN pending.not_before; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.not_before IS 'The last claim, release or end of a round: a traced wait begins there. For a request that the SQL intake refused, its send_at, which a retry respects.';


--
-- Name: COLUMN pending.postponed_until; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.postponed_until IS 'The end of a delay because the content was not read. It applies while it equals due_at.';


--
-- Name: COLUMN pending.account; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.account IS 'A hash of the provider account last recorded for an attempt. Another account would not deduplicate a retry.';


--
-- Name: COLUMN pending.longest_wait_ms; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.longest_wait_ms IS 'The retry.longest_wait from which give_up_at was computed. Null: the current setting.';


--
-- Name: COLUMN pending.possible_copies; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.possible_copies IS 'The provider and the start of each attempt that may have sent the message, oldest first, with refused_at if that provider has refused it since, and is_unread if its answer needs a mapping. Null: none. A retry by an operator clears it.';


--
-- Name: COLUMN pending.crashes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.crashes IS 'How many of its attempts were interrupted by the loss of their process. A retry by an operator resets it.';


--
-- Name: COLUMN pending.due_before_restore; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.pending.due_before_restore IS 'Set for a message that was held after a restore: the earliest due time after its release.';


--
-- Name: is_held(postrider.pending); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.is_held(message postrider.pending) RETURNS boolean
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select (message.obstacle = 'RESTORED' and message.failed_at is null and not message.cancel_requested) is true
$$;


--
-- Name: FUNCTION is_held(message postrider.pending); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.is_held(message postrider.pending) IS 'Whether a message waits for its release after a restore.';


--
-- Name: is_marked_sensitive(uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.is_marked_sensitive(message_id uuid) RETURNS boolean
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select (select is_marked_itself from sensitive_message where id = message_id) is true
$$;


--
-- Name: FUNCTION is_marked_sensitive(message_id uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.is_marked_sensitive(message_id uuid) IS 'Whether its request or a phrase has marked a message as sensitive. Such an email holds a code or a link, which gets old.';


--
-- Name: is_scheduled(postrider.pending); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION is_scheduled(message postrider.pending); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.is_scheduled(message postrider.pending) IS 'Whether a message waits for its send_at, also while it is held after a restore.';


--
-- Name: provider_state; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE provider_state; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.provider_state IS 'The shared state of each provider: mode, circuit breaker, cooldowns and demotions.';


--
-- Name: is_unavailable(postrider.provider_state); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION is_unavailable(state postrider.provider_state); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.is_unavailable(state postrider.provider_state) IS 'Whether a provider has an open circuit, a misconfiguration, a cooldown or a used-up quota.';


--
-- Name: keep_to_count(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.keep_to_count() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    new.to_count := count_to(old.content, cardinality(old.recipients));
    return new;
end
$$;


--
-- Name: FUNCTION keep_to_count(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.keep_to_count() IS 'Fills to_count before the content of a message is removed.';


--
-- Name: period_usage(jsonb, bigint, timestamp without time zone); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.period_usage(max_recipients jsonb, recipients bigint, ends_in_utc timestamp without time zone) RETURNS jsonb
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select jsonb_build_object(
        'limit', max_recipients,
        'recipients', coalesce(recipients, 0),
        'resets_at', extract(epoch from ends_in_utc)::bigint
    )
$$;


--
-- Name: FUNCTION period_usage(max_recipients jsonb, recipients bigint, ends_in_utc timestamp without time zone); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.period_usage(max_recipients jsonb, recipients bigint, ends_in_utc timestamp without time zone) IS 'One period of plan_usage: its limit, its recipients and its end.';


--
-- Name: plan_usage(text, jsonb, timestamp with time zone); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION plan_usage(provider_name text, limits jsonb, at timestamp with time zone); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.plan_usage(provider_name text, limits jsonb, at timestamp with time zone) IS 'The recipients of a provider in an hour and its day, and in the billing month if that has a limit.';


--
-- Name: quota_part(bigint, bigint); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.quota_part(quota bigint, taken bigint) RETURNS bigint
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select greatest(0, least(quota - taken, greatest(1, least(500, (quota - taken) / 64))))
$$;


--
-- Name: FUNCTION quota_part(quota bigint, taken bigint); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.quota_part(quota bigint, taken bigint) IS 'How much of a quota one process takes at a time. The part shrinks as the quota runs out.';


--
-- Name: read_attempts(uuid, jsonb[], uuid, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION read_attempts(id uuid, records jsonb[], min_id uuid, max_id uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.read_attempts(id uuid, records jsonb[], min_id uuid, max_id uuid) IS 'Turns the attempts of a message from JSON into rows. `is_stored` says that its history has the attempt, as when a statement is retried after a lost reply. `min_id` and `max_id` limit the partitions that are searched.';


--
-- Name: read_cost(bigint, bigint); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.read_cost(content_bytes bigint, metadata_bytes bigint) RETURNS bigint
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select content_bytes + 16 * coalesce(metadata_bytes, 0)
$$;


--
-- Name: FUNCTION read_cost(content_bytes bigint, metadata_bytes bigint); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.read_cost(content_bytes bigint, metadata_bytes bigint) IS 'The cost of reading a message for a list, in bytes of content.';


--
-- Name: recipient_hashes(text[]); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION recipient_hashes(recipients text[]); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.recipient_hashes(recipients text[]) IS 'The hashes by which messages are found by a recipient, in any letter case.';


--
-- Name: recipient_reports(uuid, text, uuid, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION recipient_reports(id uuid, provider_name text, min_id uuid, max_id uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.recipient_reports(id uuid, provider_name text, min_id uuid, max_id uuid) IS 'Returns each recipient of a message that the provider has accepted, with a summary of its delivery events. An event without a known recipient counts for all. `has_result` says that there is an event other than a delay. `min_id` and `max_id` limit the partitions that are searched.';


--
-- Name: record_ended_demotions(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.record_ended_demotions() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'postrider', 'pg_temp'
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


--
-- Name: FUNCTION record_ended_demotions(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.record_ended_demotions() IS 'A trigger that copies the demotions that have ended to ended_demotion.';


--
-- Name: send_at_of(uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.send_at_of(wanted uuid) RETURNS timestamp with time zone
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
begin
    return (select send_at from message where id = wanted);
end
$$;


--
-- Name: FUNCTION send_at_of(wanted uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.send_at_of(wanted uuid) IS 'The time for which a message was scheduled, if any.';


--
-- Name: server_errors(uuid, uuid, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION server_errors(id uuid, min_id uuid, max_id uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.server_errors(id uuid, min_id uuid, max_id uuid) IS 'The retried attempts with HTTP 500, 408, an error in a 2xx, or a 503 after the request was passed on. Null recipients: all.';


--
-- Name: set_provider_times(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.set_provider_times() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'postrider', 'pg_temp'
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


--
-- Name: FUNCTION set_provider_times(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.set_provider_times() IS 'A trigger that records when a provider changed its mode or became unavailable.';


--
-- Name: set_put_back_at(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.set_put_back_at() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    new.put_back_at := clock_timestamp();
    return new;
end
$$;


--
-- Name: FUNCTION set_put_back_at(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.set_put_back_at() IS 'A trigger that records when an operator put a provider back.';


--
-- Name: settle_webhooks(text, bigint[], uuid[], text[], interval[], interval); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION settle_webhooks(client_name text, positions bigint[], tokens uuid[], errors text[], retry_delays interval[], retry_for interval); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.settle_webhooks(client_name text, positions bigint[], tokens uuid[], errors text[], retry_delays interval[], retry_for interval) IS 'Deletes the webhooks that were posted. The others get their next attempt, or are given up.';


--
-- Name: stage_failed(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.stage_failed() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'postrider', 'pg_temp'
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


--
-- Name: FUNCTION stage_failed(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.stage_failed() IS 'A trigger that stages a status event for a failed message, if its client has subscribed.';


--
-- Name: stage_finished(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.stage_finished() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'postrider', 'pg_temp'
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


--
-- Name: FUNCTION stage_finished(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.stage_finished() IS 'A trigger that stages status events for the messages that leave pending, if their clients have subscribed.';


--
-- Name: status_event_kind(postrider.status); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.status_event_kind(ended postrider.status) RETURNS text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    RETURN CASE ended WHEN 'SUCCESS_SENT'::postrider.status THEN 'SENT'::text WHEN 'EXPIRED'::postrider.status THEN 'EXPIRED'::text WHEN 'CANCELED'::postrider.status THEN 'CANCELED'::text ELSE 'FAILED'::text END;


--
-- Name: FUNCTION status_event_kind(ended postrider.status); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.status_event_kind(ended postrider.status) IS 'The kind of the status event for a message that has ended with this status.';


--
-- Name: status_log(text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.status_log(client text) RETURNS text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    RETURN (client || ' status'::text);


--
-- Name: FUNCTION status_log(client text); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.status_log(client text) IS 'The name under which cursors and queued webhooks refer to the status events of a client.';


--
-- Name: stored_metadata(bytea, bigint, bytea); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.stored_metadata(metadata bytea, size_bytes bigint, content bytea) RETURNS bytea
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select case
        when metadata is not null then metadata
        when octet_length(content) <= 32 * 1024 and size_bytes <= 256 * 1024 then content
        else ''
    end
$$;


--
-- Name: FUNCTION stored_metadata(metadata bytea, size_bytes bigint, content bytea); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.stored_metadata(metadata bytea, size_bytes bigint, content bytea) IS 'The bytes that hold the metadata of a message. For a row of an older version, that is its content if it is small.';


--
-- Name: suppression_reasons(text, text[]); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION suppression_reasons(sending_client text, recipients text[]); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.suppression_reasons(sending_client text, recipients text[]) IS 'Why each recipient is suppressed for a client, in their order. Empty for one that is not.';


--
-- Name: tally_change(uuid, postrider.status, postrider.status); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.tally_change(id uuid, old_status postrider.status, new_status postrider.status) RETURNS TABLE(day date, status postrider.status, n integer)
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select day_of(id), change.status, change.n
    from (values (old_status, -1), (new_status, 1)) as change (status, n)
    where old_status <> new_status
$$;


--
-- Name: FUNCTION tally_change(id uuid, old_status postrider.status, new_status postrider.status); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.tally_change(id uuid, old_status postrider.status, new_status postrider.status) IS 'The rows for `tally` that move a message from one status to another.';


--
-- Name: tally_from(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.tally_from() RETURNS xid8
    LANGUAGE sql STABLE
    SET search_path TO 'postrider', 'pg_temp'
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


--
-- Name: FUNCTION tally_from(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.tally_from() IS 'The transaction of the last opening balance. The tally has no row before it.';


--
-- Name: tally_sum(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.tally_sum() RETURNS TABLE(day date, status postrider.status, n bigint)
    LANGUAGE sql STABLE
    SET search_path TO 'postrider', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
    select day, status, sum(n)::bigint
    from tally
    where xact >= (select tally_from())
    group by day, status
    having sum(n) <> 0
$$;


--
-- Name: FUNCTION tally_sum(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.tally_sum() IS 'The number of messages for each day and status.';


--
-- Name: unconfirmed_attempts(uuid, uuid, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION unconfirmed_attempts(id uuid, min_id uuid, max_id uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.unconfirmed_attempts(id uuid, min_id uuid, max_id uuid) IS 'The entries of a history that may have sent the message: unknown outcomes and server errors. That of a restore has no provider. Null recipients: all.';


--
-- Name: unfinished_counts(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.unfinished_counts() RETURNS TABLE(waiting bigint, retrying bigint, failed bigint)
    LANGUAGE sql STABLE ROWS 1
    SET search_path TO 'postrider', 'pg_temp'
    AS $$
    select
        coalesce(sum(n) filter (where status in ('NOT_YET_SENT', 'IN_PROCESS')), 0)::bigint,
        coalesce(sum(n) filter (where status = 'REQUIRED_RESEND'), 0)::bigint,
        coalesce(sum(n) filter (
            where status in ('FAILED_NOT_RETRYABLE', 'FAILED_RETRIES_EXHAUSTED', 'FAILED_OUTCOME_UNKNOWN')
        ), 0)::bigint
    from tally_sum()
$$;


--
-- Name: FUNCTION unfinished_counts(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.unfinished_counts() IS 'The numbers of messages that are waiting, are being retried, or have failed.';


--
-- Name: unsent_recipients(uuid, integer, uuid, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION unsent_recipients(id uuid, recipient_count integer, min_id uuid, max_id uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.unsent_recipients(id uuid, recipient_count integer, min_id uuid, max_id uuid) IS 'The recipients of a message that no provider has accepted, each with its last outcome and the provider of that.';


--
-- Name: webhook_work(text, text[], interval, timestamp with time zone, bigint, bigint, timestamp with time zone); Type: FUNCTION; Schema: postrider; Owner: -
--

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


--
-- Name: FUNCTION webhook_work(client_name text, status_kinds text[], subscription_length interval, staged_since timestamp with time zone, delivery_from bigint, status_from bigint, due_from timestamp with time zone, OUT to_enqueue boolean, OUT to_subscribe boolean, OUT to_publish boolean, OUT next_due_in_seconds double precision, OUT next_delivery_from bigint, OUT next_status_from bigint, OUT next_due_from timestamp with time zone); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.webhook_work(client_name text, status_kinds text[], subscription_length interval, staged_since timestamp with time zone, delivery_from bigint, status_from bigint, due_from timestamp with time zone, OUT to_enqueue boolean, OUT to_subscribe boolean, OUT to_publish boolean, OUT next_due_in_seconds double precision, OUT next_delivery_from bigint, OUT next_status_from bigint, OUT next_due_from timestamp with time zone) IS 'What the webhook of a client has to do next, and where its next read can begin.';


--
-- Name: without_copy(uuid, smallint[]); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.without_copy(message_id uuid, recipients smallint[]) RETURNS smallint[]
    LANGUAGE sql STABLE STRICT
    AS $$
    select array(
        select recipient
        from unnest(recipients) as recipient
        where recipient not in (select unnest(coalesce(replaces, recipients)) from copy_family(message_id))
    )
$$;


--
-- Name: FUNCTION without_copy(message_id uuid, recipients smallint[]); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.without_copy(message_id uuid, recipients smallint[]) IS 'Those of these recipients for whom no copy replaces the message.';


--
-- Name: _sqlx_migrations; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider._sqlx_migrations (
    version bigint NOT NULL,
    description text NOT NULL,
    installed_on timestamp with time zone DEFAULT now() NOT NULL,
    success boolean NOT NULL,
    checksum bytea NOT NULL,
    execution_time bigint NOT NULL
);


--
-- Name: alert_state; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.alert_state (
    singleton boolean DEFAULT true NOT NULL,
    holder uuid NOT NULL,
    lease_until timestamp with time zone NOT NULL,
    ledger text DEFAULT '{}'::text NOT NULL,
    CONSTRAINT alert_state_singleton_check CHECK (singleton)
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE alert_state; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.alert_state IS 'Which problems were reported in alerts, and which process sends the alerts.';


--
-- Name: audit_log; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE audit_log; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.audit_log IS 'The actions of operators: who did what, and with which result.';


--
-- Name: audit_log_id_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

ALTER TABLE postrider.audit_log ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME postrider.audit_log_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: blocked_recipient; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.blocked_recipient (
    message_id uuid NOT NULL,
    recipient_index smallint NOT NULL,
    domain text NOT NULL,
    bounced_at timestamp with time zone NOT NULL,
    copy_id uuid,
    copied_at timestamp with time zone
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE blocked_recipient; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.blocked_recipient IS 'Recipients that bounced through the fault of a provider, for automatic resends.';


--
-- Name: chain_rehearsal; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.chain_rehearsal (
    chain text NOT NULL,
    setup text NOT NULL,
    emails jsonb NOT NULL
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE chain_rehearsal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.chain_rehearsal IS 'For the latest emails of each chain, whether another provider would have sent them.';


--
-- Name: client_credential; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.client_credential (
    fingerprint bigint NOT NULL,
    client text NOT NULL,
    listed_at timestamp with time zone NOT NULL
);


--
-- Name: TABLE client_credential; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.client_credential IS 'Fingerprints of credentials, used only to record a refusal under its client.';


--
-- Name: client_quota; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.client_quota (
    client text NOT NULL,
    day date NOT NULL,
    taken bigint NOT NULL,
    last_taken bigint NOT NULL
)
WITH (fillfactor='50', vacuum_truncate='false');


--
-- Name: TABLE client_quota; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.client_quota IS 'How much of its daily quota the processes have reserved for each client.';


--
-- Name: console_preview; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.console_preview (
    cookie_hash bytea NOT NULL,
    form_hash bytea NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    messages uuid[] NOT NULL
);


--
-- Name: TABLE console_preview; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.console_preview IS 'The messages that the latest confirmation pages of a session have counted.';


--
-- Name: console_session; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.console_session (
    cookie_hash bytea NOT NULL,
    used_at timestamp with time zone DEFAULT now() NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    submitted_forms bytea[] DEFAULT '{}'::bytea[] NOT NULL,
    key_id bytea
);


--
-- Name: TABLE console_session; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.console_session IS 'The sessions of the web console.';


--
-- Name: content_mark; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.content_mark (
    id uuid NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: TABLE content_mark; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.content_mark IS 'The marks that this database wrote to the content store. Any other reveals a clone.';


--
-- Name: copy_link; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.copy_link (
    client text NOT NULL,
    idempotency_key text NOT NULL,
    first_id uuid NOT NULL,
    recipients smallint[],
    is_exclusive boolean DEFAULT false NOT NULL
);


--
-- Name: TABLE copy_link; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.copy_link IS 'Links a message to the copies that were sent of it.';


--
-- Name: delivery_event; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE delivery_event; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.delivery_event IS 'What providers report after accepting an email, such as deliveries and bounces.';


--
-- Name: COLUMN delivery_event.is_about_other_address; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.delivery_event.is_about_other_address IS 'Whether the bounce says that another address than the recipient does not exist. Null means no.';


--
-- Name: delivery_event_position_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

ALTER TABLE postrider.delivery_event ALTER COLUMN "position" ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME postrider.delivery_event_position_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: delivery_event_removed; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.delivery_event_removed (
    client text NOT NULL,
    "position" bigint NOT NULL
);


--
-- Name: TABLE delivery_event_removed; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.delivery_event_removed IS 'The highest event position that retention has removed for each client.';


--
-- Name: demotion_check; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.demotion_check (
    provider text NOT NULL,
    event_position bigint DEFAULT 0 NOT NULL,
    memory jsonb DEFAULT '{}'::jsonb NOT NULL,
    checked_at timestamp with time zone DEFAULT now() NOT NULL
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE demotion_check; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.demotion_check IS 'The state of the job that decides whether to demote each provider.';


--
-- Name: dispatcher; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE dispatcher; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.dispatcher IS 'The running processes of every role, with their last heartbeat and their problems.';


--
-- Name: ended_demotion; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.ended_demotion (
    provider text NOT NULL,
    demotion jsonb NOT NULL,
    ended_at timestamp with time zone DEFAULT now() NOT NULL
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE ended_demotion; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.ended_demotion IS 'Past demotions, whose undelivered emails may still need attention.';


--
-- Name: event_ordinal; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.event_ordinal
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: event; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE event; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.event IS 'The history of each message, and its final status. Partitioned by the day of the message.';


--
-- Name: COLUMN event.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.code IS 'The reply code.';


--
-- Name: COLUMN event.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';


--
-- Name: event_20270109; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270109 (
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
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: COLUMN event_20270109.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event_20270109.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event_20270109.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event_20270109.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event_20270109.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event_20270109.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event_20270109.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event_20270109.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event_20270109.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event_20270109.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.code IS 'The reply code.';


--
-- Name: COLUMN event_20270109.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event_20270109.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event_20270109.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event_20270109.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event_20270109.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event_20270109.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event_20270109.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event_20270109.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event_20270109.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event_20270109.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event_20270109.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event_20270109.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event_20270109.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event_20270109.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event_20270109.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270109.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';


--
-- Name: event_20270110; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270110 (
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
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: COLUMN event_20270110.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event_20270110.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event_20270110.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event_20270110.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event_20270110.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event_20270110.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event_20270110.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event_20270110.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event_20270110.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event_20270110.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.code IS 'The reply code.';


--
-- Name: COLUMN event_20270110.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event_20270110.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event_20270110.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event_20270110.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event_20270110.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event_20270110.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event_20270110.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event_20270110.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event_20270110.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event_20270110.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event_20270110.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event_20270110.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event_20270110.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event_20270110.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event_20270110.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270110.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';


--
-- Name: event_20270111; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270111 (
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
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: COLUMN event_20270111.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event_20270111.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event_20270111.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event_20270111.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event_20270111.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event_20270111.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event_20270111.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event_20270111.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event_20270111.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event_20270111.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.code IS 'The reply code.';


--
-- Name: COLUMN event_20270111.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event_20270111.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event_20270111.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event_20270111.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event_20270111.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event_20270111.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event_20270111.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event_20270111.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event_20270111.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event_20270111.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event_20270111.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event_20270111.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event_20270111.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event_20270111.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event_20270111.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270111.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';


--
-- Name: event_20270112; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270112 (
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
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: COLUMN event_20270112.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event_20270112.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event_20270112.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event_20270112.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event_20270112.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event_20270112.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event_20270112.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event_20270112.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event_20270112.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event_20270112.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.code IS 'The reply code.';


--
-- Name: COLUMN event_20270112.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event_20270112.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event_20270112.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event_20270112.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event_20270112.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event_20270112.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event_20270112.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event_20270112.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event_20270112.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event_20270112.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event_20270112.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event_20270112.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event_20270112.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event_20270112.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event_20270112.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270112.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';


--
-- Name: event_20270113; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270113 (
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
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: COLUMN event_20270113.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event_20270113.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event_20270113.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event_20270113.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event_20270113.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event_20270113.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event_20270113.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event_20270113.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event_20270113.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event_20270113.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.code IS 'The reply code.';


--
-- Name: COLUMN event_20270113.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event_20270113.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event_20270113.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event_20270113.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event_20270113.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event_20270113.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event_20270113.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event_20270113.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event_20270113.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event_20270113.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event_20270113.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event_20270113.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event_20270113.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event_20270113.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event_20270113.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270113.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';


--
-- Name: event_20270114; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270114 (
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
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: COLUMN event_20270114.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event_20270114.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event_20270114.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event_20270114.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event_20270114.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event_20270114.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event_20270114.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event_20270114.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event_20270114.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event_20270114.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.code IS 'The reply code.';


--
-- Name: COLUMN event_20270114.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event_20270114.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event_20270114.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event_20270114.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event_20270114.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event_20270114.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event_20270114.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event_20270114.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event_20270114.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event_20270114.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event_20270114.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event_20270114.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event_20270114.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event_20270114.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event_20270114.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270114.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';


--
-- Name: event_20270115; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270115 (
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
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: COLUMN event_20270115.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event_20270115.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event_20270115.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event_20270115.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event_20270115.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event_20270115.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event_20270115.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event_20270115.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event_20270115.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event_20270115.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.code IS 'The reply code.';


--
-- Name: COLUMN event_20270115.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event_20270115.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event_20270115.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event_20270115.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event_20270115.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event_20270115.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event_20270115.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event_20270115.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event_20270115.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event_20270115.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event_20270115.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event_20270115.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event_20270115.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event_20270115.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event_20270115.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270115.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';


--
-- Name: event_20270116; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270116 (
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
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: COLUMN event_20270116.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event_20270116.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event_20270116.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event_20270116.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event_20270116.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event_20270116.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event_20270116.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event_20270116.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event_20270116.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event_20270116.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.code IS 'The reply code.';


--
-- Name: COLUMN event_20270116.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event_20270116.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event_20270116.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event_20270116.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event_20270116.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event_20270116.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event_20270116.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event_20270116.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event_20270116.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event_20270116.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event_20270116.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event_20270116.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event_20270116.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event_20270116.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event_20270116.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270116.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';


--
-- Name: event_20270117; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270117 (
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
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: COLUMN event_20270117.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event_20270117.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event_20270117.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event_20270117.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event_20270117.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event_20270117.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event_20270117.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event_20270117.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event_20270117.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event_20270117.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.code IS 'The reply code.';


--
-- Name: COLUMN event_20270117.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event_20270117.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event_20270117.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event_20270117.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event_20270117.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event_20270117.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event_20270117.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event_20270117.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event_20270117.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event_20270117.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event_20270117.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event_20270117.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event_20270117.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event_20270117.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event_20270117.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270117.cancel_cause IS 'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. Null before 0.18.0.';


--
-- Name: failing_alert_channel; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.failing_alert_channel (
    channel text NOT NULL,
    since timestamp with time zone DEFAULT now() NOT NULL,
    error text NOT NULL
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE failing_alert_channel; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.failing_alert_channel IS 'The alert channels that cannot be reached, each with its error.';


--
-- Name: idempotency; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.idempotency (
    client text NOT NULL,
    key text NOT NULL,
    message_id uuid NOT NULL,
    fingerprint bytea NOT NULL,
    expires_at timestamp with time zone,
    redacted_fingerprint bytea,
    body_byte smallint
);


--
-- Name: TABLE idempotency; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.idempotency IS 'The idempotency keys of each client, with their message and a hash of the request.';


--
-- Name: COLUMN idempotency.body_byte; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.idempotency.body_byte IS 'Once a sensitive body is removed: the first byte of the hash that covered it. Null if 0.16.0 has removed the body.';


--
-- Name: intake_position; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.intake_position (
    source text NOT NULL COLLATE pg_catalog."C",
    slot text NOT NULL,
    lsn bigint NOT NULL,
    committed_at timestamp with time zone,
    failure text
);


--
-- Name: TABLE intake_position; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.intake_position IS 'How far the SQL intake has read the replication slot of each source.';


--
-- Name: lane; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.lane (
    id integer NOT NULL,
    chain text NOT NULL,
    priority postrider.priority NOT NULL,
    client text NOT NULL,
    paused boolean DEFAULT false NOT NULL,
    paused_since timestamp with time zone
);


--
-- Name: TABLE lane; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.lane IS 'One queue for each chain, priority and client. An operator can pause it.';


--
-- Name: lane_id_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

ALTER TABLE postrider.lane ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME postrider.lane_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: message; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE message; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.message IS 'Each accepted email. Only erasure and the removal of content change a row. Partitioned by day.';


--
-- Name: COLUMN message.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.client IS 'The client that sent the email.';


--
-- Name: COLUMN message.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.sender IS 'The From address.';


--
-- Name: COLUMN message.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


--
-- Name: message_20270109; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270109 (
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
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270109 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: COLUMN message_20270109.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message_20270109.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.client IS 'The client that sent the email.';


--
-- Name: COLUMN message_20270109.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message_20270109.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message_20270109.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message_20270109.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message_20270109.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.sender IS 'The From address.';


--
-- Name: COLUMN message_20270109.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message_20270109.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message_20270109.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message_20270109.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message_20270109.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message_20270109.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message_20270109.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message_20270109.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message_20270109.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message_20270109.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message_20270109.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message_20270109.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message_20270109.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270109.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


--
-- Name: message_20270110; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270110 (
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
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270110 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: COLUMN message_20270110.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message_20270110.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.client IS 'The client that sent the email.';


--
-- Name: COLUMN message_20270110.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message_20270110.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message_20270110.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message_20270110.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message_20270110.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.sender IS 'The From address.';


--
-- Name: COLUMN message_20270110.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message_20270110.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message_20270110.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message_20270110.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message_20270110.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message_20270110.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message_20270110.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message_20270110.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message_20270110.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message_20270110.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message_20270110.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message_20270110.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message_20270110.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270110.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


--
-- Name: message_20270111; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270111 (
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
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270111 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: COLUMN message_20270111.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message_20270111.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.client IS 'The client that sent the email.';


--
-- Name: COLUMN message_20270111.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message_20270111.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message_20270111.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message_20270111.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message_20270111.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.sender IS 'The From address.';


--
-- Name: COLUMN message_20270111.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message_20270111.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message_20270111.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message_20270111.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message_20270111.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message_20270111.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message_20270111.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message_20270111.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message_20270111.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message_20270111.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message_20270111.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message_20270111.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message_20270111.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270111.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


--
-- Name: message_20270112; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270112 (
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
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270112 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: COLUMN message_20270112.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message_20270112.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.client IS 'The client that sent the email.';


--
-- Name: COLUMN message_20270112.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message_20270112.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message_20270112.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message_20270112.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message_20270112.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.sender IS 'The From address.';


--
-- Name: COLUMN message_20270112.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message_20270112.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message_20270112.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message_20270112.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message_20270112.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message_20270112.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message_20270112.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message_20270112.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message_20270112.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message_20270112.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message_20270112.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message_20270112.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message_20270112.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270112.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


--
-- Name: message_20270113; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270113 (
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
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270113 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: COLUMN message_20270113.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message_20270113.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.client IS 'The client that sent the email.';


--
-- Name: COLUMN message_20270113.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message_20270113.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message_20270113.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message_20270113.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message_20270113.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.sender IS 'The From address.';


--
-- Name: COLUMN message_20270113.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message_20270113.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message_20270113.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message_20270113.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message_20270113.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message_20270113.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message_20270113.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message_20270113.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message_20270113.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message_20270113.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message_20270113.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message_20270113.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message_20270113.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270113.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


--
-- Name: message_20270114; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270114 (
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
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270114 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: COLUMN message_20270114.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message_20270114.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.client IS 'The client that sent the email.';


--
-- Name: COLUMN message_20270114.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message_20270114.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message_20270114.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message_20270114.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message_20270114.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.sender IS 'The From address.';


--
-- Name: COLUMN message_20270114.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message_20270114.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message_20270114.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message_20270114.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message_20270114.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message_20270114.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message_20270114.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message_20270114.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message_20270114.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message_20270114.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message_20270114.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message_20270114.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message_20270114.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270114.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


--
-- Name: message_20270115; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270115 (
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
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270115 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: COLUMN message_20270115.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message_20270115.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.client IS 'The client that sent the email.';


--
-- Name: COLUMN message_20270115.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message_20270115.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message_20270115.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message_20270115.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message_20270115.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.sender IS 'The From address.';


--
-- Name: COLUMN message_20270115.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message_20270115.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message_20270115.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message_20270115.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message_20270115.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message_20270115.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message_20270115.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message_20270115.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message_20270115.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message_20270115.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message_20270115.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message_20270115.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message_20270115.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270115.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


--
-- Name: message_20270116; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270116 (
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
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270116 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: COLUMN message_20270116.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message_20270116.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.client IS 'The client that sent the email.';


--
-- Name: COLUMN message_20270116.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message_20270116.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message_20270116.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message_20270116.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message_20270116.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.sender IS 'The From address.';


--
-- Name: COLUMN message_20270116.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message_20270116.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message_20270116.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message_20270116.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message_20270116.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message_20270116.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message_20270116.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message_20270116.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message_20270116.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message_20270116.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message_20270116.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message_20270116.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message_20270116.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270116.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


--
-- Name: message_20270117; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270117 (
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
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270117 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: COLUMN message_20270117.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message_20270117.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.client IS 'The client that sent the email.';


--
-- Name: COLUMN message_20270117.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message_20270117.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message_20270117.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message_20270117.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message_20270117.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.sender IS 'The From address.';


--
-- Name: COLUMN message_20270117.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message_20270117.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message_20270117.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message_20270117.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message_20270117.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message_20270117.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message_20270117.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message_20270117.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message_20270117.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message_20270117.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message_20270117.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message_20270117.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message_20270117.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270117.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


--
-- Name: message_alias; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_alias (
    id uuid NOT NULL,
    message_id uuid NOT NULL
);


--
-- Name: TABLE message_alias; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.message_alias IS 'Further IDs of a message, which the SQL function returned for duplicate requests.';


--
-- Name: outbox; Type: VIEW; Schema: postrider; Owner: -
--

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


--
-- Name: VIEW outbox; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON VIEW postrider.outbox IS 'Each message with its status and last attempt, for users to query.';


--
-- Name: outbox_identity; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.outbox_identity (
    id uuid NOT NULL,
    owner text,
    server_started_at timestamp with time zone,
    sweeps_from timestamp with time zone
);


--
-- Name: TABLE outbox_identity; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.outbox_identity IS 'The folder of this outbox in the content store, and which database may delete there.';


--
-- Name: page_token_key; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.page_token_key (
    key bytea NOT NULL,
    CONSTRAINT page_token_key_key_check CHECK ((octet_length(key) = 32))
);


--
-- Name: TABLE page_token_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.page_token_key IS 'One random key, which encrypts the page tokens of clients with the scope list.';


--
-- Name: partly_sent; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.partly_sent (
    message_id uuid NOT NULL,
    class text NOT NULL,
    client text NOT NULL,
    provider text NOT NULL,
    recipients smallint[] NOT NULL,
    finished_at timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: TABLE partly_sent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.partly_sent IS 'The sent messages of the last days that have refused or suppressed recipients, by the outcome of those.';


--
-- Name: provider_check; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE provider_check; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.provider_check IS 'The schedule and the last result of the checks of each provider.';


--
-- Name: COLUMN provider_check.usable_domains; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.provider_check.usable_domains IS 'All domains from which the account may send. Null if no check has listed them all.';


--
-- Name: COLUMN provider_check.recovered_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.provider_check.recovered_at IS 'When a check last began that ended better than the one before it.';


--
-- Name: provider_daily_count; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.provider_daily_count (
    provider text NOT NULL,
    day date NOT NULL,
    recipients bigint NOT NULL,
    hours bigint[] DEFAULT array_fill((0)::bigint, ARRAY[24]) NOT NULL
)
WITH (fillfactor='50', vacuum_truncate='false');


--
-- Name: TABLE provider_daily_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.provider_daily_count IS 'The recipients counted against the plan limits of a provider, by day and hour in UTC.';


--
-- Name: provider_plan_usage; Type: VIEW; Schema: postrider; Owner: -
--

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


--
-- Name: VIEW provider_plan_usage; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON VIEW postrider.provider_plan_usage IS 'The plan limits of each provider that has one, and how much of each is used.';


--
-- Name: provider_test_request; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE provider_test_request; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.provider_test_request IS 'Tests that one process asks another to run, and their results.';


--
-- Name: provider_traffic; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE provider_traffic; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.provider_traffic IS 'When each provider last accepted an email, failed, or reported an event.';


--
-- Name: refused_email; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE refused_email; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.refused_email IS 'The emails that Postrider refused, without their bodies.';


--
-- Name: report_check; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.report_check (
    provider text NOT NULL,
    sent_until timestamp with time zone DEFAULT now() NOT NULL,
    event_position bigint DEFAULT 0 NOT NULL,
    messages bigint DEFAULT 0 NOT NULL,
    checked_at timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: TABLE report_check; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.report_check IS 'How far the job that fills unreported has read for each provider.';


--
-- Name: resend_cursor; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.resend_cursor (
    is_only boolean DEFAULT true NOT NULL,
    "position" bigint NOT NULL,
    due_at timestamp with time zone NOT NULL,
    resends_by_default boolean,
    exceptions text[],
    CONSTRAINT resend_cursor_is_only_check CHECK (is_only)
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE resend_cursor; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.resend_cursor IS 'How far the job for automatic resends has read the delivery events.';


--
-- Name: COLUMN resend_cursor.resends_by_default; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.resend_cursor.resends_by_default IS 'Whether the job sends copies for all clients except `exceptions`, or only for those. Null means for all.';


--
-- Name: restore_marker; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.restore_marker (
    xact xid8 DEFAULT '0'::xid8 NOT NULL,
    database_oid oid DEFAULT 0 NOT NULL,
    table_oid oid DEFAULT 0 NOT NULL,
    written_at timestamp with time zone DEFAULT now() NOT NULL
);

ALTER TABLE ONLY postrider.restore_marker REPLICA IDENTITY FULL;


--
-- Name: TABLE restore_marker; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.restore_marker IS 'A row that names the transaction that wrote it, its database and its table. In a restored database, they do not match.';


--
-- Name: restore_origin; Type: VIEW; Schema: postrider; Owner: -
--

CREATE VIEW postrider.restore_origin AS
 SELECT restore_marker.xact,
    restore_marker.written_at,
    ((restore_marker.xmin = (restore_marker.xact)::xid) AND (restore_marker.table_oid = restore_marker.tableoid) AND (restore_marker.database_oid = ( SELECT pg_database.oid
           FROM pg_database
          WHERE (pg_database.datname = current_database())))) AS is_own
   FROM postrider.restore_marker;


--
-- Name: VIEW restore_origin; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON VIEW postrider.restore_origin IS 'Whether this database has written each marker. Messages are claimed only if there is one, and it has written all.';


--
-- Name: sensitive_message; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.sensitive_message (
    id uuid NOT NULL,
    size_bytes bigint NOT NULL,
    is_marked_itself boolean DEFAULT false NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='2000', vacuum_truncate='false');


--
-- Name: TABLE sensitive_message; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.sensitive_message IS 'The sensitive messages whose body is still stored.';


--
-- Name: COLUMN sensitive_message.is_marked_itself; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.sensitive_message.is_marked_itself IS 'Whether its request or a phrase has marked it. False if only its client''s setting has, or if 0.15.0 or earlier stored it.';


--
-- Name: statistics_accepted; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.statistics_accepted (
    minute bigint NOT NULL,
    messages bigint NOT NULL
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE statistics_accepted; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.statistics_accepted IS 'The number of accepted messages in each minute.';


--
-- Name: statistics_client; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE statistics_client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.statistics_client IS 'Accepted, bounced and refused emails, by client and interval.';


--
-- Name: statistics_delivery; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.statistics_delivery (
    minute bigint NOT NULL,
    provider text NOT NULL,
    sent bigint NOT NULL,
    delivered bigint NOT NULL,
    bounced bigint NOT NULL,
    complained bigint NOT NULL
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE statistics_delivery; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.statistics_delivery IS 'Sent emails, deliveries, bounces and complaints, by provider and interval.';


--
-- Name: statistics_provider; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.statistics_provider (
    step bigint NOT NULL,
    minute bigint NOT NULL,
    provider text NOT NULL,
    sent bigint NOT NULL,
    failures bigint NOT NULL,
    latency bigint[] NOT NULL
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE statistics_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.statistics_provider IS 'Successes, failures and latencies of attempts, by provider and interval.';


--
-- Name: statistics_provider_day; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE statistics_provider_day; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.statistics_provider_day IS 'Recipients sent and taken over, failed attempts, deliveries and bounces, by provider and day (UTC).';


--
-- Name: statistics_status; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.statistics_status (
    minute bigint NOT NULL,
    counted_at timestamp with time zone NOT NULL,
    waiting bigint NOT NULL,
    retrying bigint NOT NULL,
    failed bigint NOT NULL
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE statistics_status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.statistics_status IS 'The count of unfinished messages in a minute. It holds until the next row.';


--
-- Name: statistics_writer; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.statistics_writer (
    id uuid NOT NULL,
    batch bigint NOT NULL,
    minute bigint NOT NULL
)
WITH (vacuum_truncate='false');


--
-- Name: TABLE statistics_writer; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.statistics_writer IS 'The last batch of statistics from each process, so that none is added twice.';


--
-- Name: status_event; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.status_event (
    "position" bigint NOT NULL,
    ordinal bigint NOT NULL,
    message_id uuid NOT NULL,
    ended_at timestamp with time zone NOT NULL,
    received_at timestamp with time zone DEFAULT now() NOT NULL,
    status postrider.status NOT NULL,
    client text NOT NULL COLLATE pg_catalog."C"
);


--
-- Name: TABLE status_event; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.status_event IS 'The events that tell a client that a message has finished or failed.';


--
-- Name: status_event_staged; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.status_event_staged (
    ordinal bigint DEFAULT nextval('postrider.event_ordinal'::regclass) NOT NULL,
    message_id uuid NOT NULL,
    ended_at timestamp with time zone DEFAULT now() NOT NULL,
    status postrider.status NOT NULL,
    client text NOT NULL COLLATE pg_catalog."C"
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='2000', autovacuum_vacuum_cost_delay='0', vacuum_truncate='false');


--
-- Name: TABLE status_event_staged; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.status_event_staged IS 'Status events that have no position yet. Triggers on pending write them.';


--
-- Name: status_subscription; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.status_subscription (
    client text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL,
    since timestamp with time zone DEFAULT now() NOT NULL,
    expires_at timestamp with time zone NOT NULL
);


--
-- Name: TABLE status_subscription; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.status_subscription IS 'The kinds of status events that each client has asked for.';


--
-- Name: suppression; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE suppression; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.suppression IS 'The suppression list: addresses that get no email, and why.';


--
-- Name: tally; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE tally; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.tally IS 'Changes in the number of messages by day of acceptance and status. Their sum is the count.';


--
-- Name: COLUMN tally.changed_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.tally.changed_at IS 'When the row was added. For an opening balance, when its count last rose.';


--
-- Name: test_email; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE test_email; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.test_email IS 'The test emails sent through each provider, and whether they arrived.';


--
-- Name: unreported; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.unreported (
    message_id uuid NOT NULL,
    sent_at timestamp with time zone NOT NULL,
    provider text NOT NULL
);


--
-- Name: TABLE unreported; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.unreported IS 'Sent messages that their provider has not reported on in time.';


--
-- Name: webhook_cursor; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.webhook_cursor (
    client text NOT NULL COLLATE pg_catalog."C",
    "position" bigint NOT NULL
);


--
-- Name: TABLE webhook_cursor; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.webhook_cursor IS 'Up to which position the events of each client were added to webhook_queue.';


--
-- Name: webhook_queue; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE webhook_queue; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.webhook_queue IS 'The webhooks that their endpoint has not accepted yet.';


--
-- Name: withheld_bounce; Type: TABLE; Schema: postrider; Owner: -
--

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


--
-- Name: TABLE withheld_bounce; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.withheld_bounce IS 'Bounces that wait for the outcome of their attempt, or after a server error for a confirmation. Those that count then move to delivery_event. A row without a bounce_reason is a delay.';


--
-- Name: COLUMN withheld_bounce.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.withheld_bounce.detail IS 'Its text, while it waits for the outcome. Null while it waits for a confirmation.';


--
-- Name: event_20270109; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270109 FOR VALUES FROM ('01a2f7be-b400-0000-0000-000000000000') TO ('01a2fce5-1000-0000-0000-000000000000');


--
-- Name: event_20270110; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270110 FOR VALUES FROM ('01a2fce5-1000-0000-0000-000000000000') TO ('01a3020b-6c00-0000-0000-000000000000');


--
-- Name: event_20270111; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270111 FOR VALUES FROM ('01a3020b-6c00-0000-0000-000000000000') TO ('01a30731-c800-0000-0000-000000000000');


--
-- Name: event_20270112; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270112 FOR VALUES FROM ('01a30731-c800-0000-0000-000000000000') TO ('01a30c58-2400-0000-0000-000000000000');


--
-- Name: event_20270113; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270113 FOR VALUES FROM ('01a30c58-2400-0000-0000-000000000000') TO ('01a3117e-8000-0000-0000-000000000000');


--
-- Name: event_20270114; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270114 FOR VALUES FROM ('01a3117e-8000-0000-0000-000000000000') TO ('01a316a4-dc00-0000-0000-000000000000');


--
-- Name: event_20270115; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270115 FOR VALUES FROM ('01a316a4-dc00-0000-0000-000000000000') TO ('01a31bcb-3800-0000-0000-000000000000');


--
-- Name: event_20270116; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270116 FOR VALUES FROM ('01a31bcb-3800-0000-0000-000000000000') TO ('01a320f1-9400-0000-0000-000000000000');


--
-- Name: event_20270117; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270117 FOR VALUES FROM ('01a320f1-9400-0000-0000-000000000000') TO ('01a32617-f000-0000-0000-000000000000');


--
-- Name: message_20270109; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270109 FOR VALUES FROM ('01a2f7be-b400-0000-0000-000000000000') TO ('01a2fce5-1000-0000-0000-000000000000');


--
-- Name: message_20270110; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270110 FOR VALUES FROM ('01a2fce5-1000-0000-0000-000000000000') TO ('01a3020b-6c00-0000-0000-000000000000');


--
-- Name: message_20270111; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270111 FOR VALUES FROM ('01a3020b-6c00-0000-0000-000000000000') TO ('01a30731-c800-0000-0000-000000000000');


--
-- Name: message_20270112; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270112 FOR VALUES FROM ('01a30731-c800-0000-0000-000000000000') TO ('01a30c58-2400-0000-0000-000000000000');


--
-- Name: message_20270113; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270113 FOR VALUES FROM ('01a30c58-2400-0000-0000-000000000000') TO ('01a3117e-8000-0000-0000-000000000000');


--
-- Name: message_20270114; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270114 FOR VALUES FROM ('01a3117e-8000-0000-0000-000000000000') TO ('01a316a4-dc00-0000-0000-000000000000');


--
-- Name: message_20270115; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270115 FOR VALUES FROM ('01a316a4-dc00-0000-0000-000000000000') TO ('01a31bcb-3800-0000-0000-000000000000');


--
-- Name: message_20270116; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270116 FOR VALUES FROM ('01a31bcb-3800-0000-0000-000000000000') TO ('01a320f1-9400-0000-0000-000000000000');


--
-- Name: message_20270117; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270117 FOR VALUES FROM ('01a320f1-9400-0000-0000-000000000000') TO ('01a32617-f000-0000-0000-000000000000');


--
-- Data for Name: _sqlx_migrations; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider._sqlx_migrations (version, description, installed_on, success, checksum, execution_time) FROM stdin;
1	outbox	2027-01-10 08:14:16.08552+00	t	\\x24385eb7cc7647587f3f54a26d9a0bce9ccf0487efd6de330f642d81ec1be06cd4ffce2efb5dceb4fc211694d2d27a66	78781333
2	counts and presence	2027-01-10 08:14:16.08552+00	t	\\xe7e5a6c3aa841566156d2629180297e28def16b30f7a21ce456f86d91a2ab418a1e781ce08921596356841723fc429ba	30367038
3	provider state	2027-01-10 08:14:16.08552+00	t	\\xbf55b055c34a64b1979d3182387d227a2732c6a69a9b006defc5a56a5bc32b5549be18c4ff8070c8e3b01f815c7abe34	5357255
4	decisions	2027-01-10 08:14:16.08552+00	t	\\x3dd09abf9c5c6c9af18a8044331ec7d1210f39e9c9f94af761e2a8245ee50b8193210317bb49bfc6b9e9fe1c7bfbcf97	729504
5	failed by id	2027-01-10 08:14:16.08552+00	t	\\x629a4e5d1467617c7c2f5c0d7cb839c2aeee0cc74ba0ec0c0e410a01dc92c3ae715223d8e3b32de954f4967ca0aa515c	3204639
6	deferrals	2027-01-10 08:14:16.08552+00	t	\\x47634343bf924dba1f52f0446a97d90714c96854765766180d5c7f4ae5e95e5a60bb2cf46b58d12c00a5e99e4d58fe08	1497828
7	obstacles	2027-01-10 08:14:16.08552+00	t	\\xce21a1068d37b5670db32f2b6daf1cf1a7e10a348d4c27e698013182030d74a3f946920f909c9db82181c4e8e6553c21	4444550
8	attempts	2027-01-10 08:14:16.08552+00	t	\\x010fdf0722525f6db160b5b394b56bdc1687f2dc126dbd601d07061e41dbf5b784e86f1b875d7e12927546ef729964fb	10420108
9	client quota	2027-01-10 08:14:16.08552+00	t	\\x0e06963bc8751e7ab084d7130eabb963456fc90e2f2d492df3348dc74c2f8fa26bf1e74f8a047b8dab9aa4278213a2df	12617125
10	provider causes	2027-01-10 08:14:16.08552+00	t	\\xaa8dcf27a6dd1e103fdec03c3d5864ac03c685b13867801f5d9d6ce2e35f95aa891204ed6fb4af283298eacd5fbcef55	6121657
11	waiting	2027-01-10 08:14:16.08552+00	t	\\x7d05ccc48f3d615deac1023663c96ee0fcca16ea3ea0f137ae125114cf65133610361c24fc6dea27ec86c2ecf12e1062	2050427
12	delivery events	2027-01-10 08:14:16.08552+00	t	\\x6d52d4ef9599a7aabeb651eebd91d8367c67c6986b610c5011ae858a08ce026007554adc26fb5b6a498f89d868b2d9b9	28606701
13	suppression check	2027-01-10 08:14:16.08552+00	t	\\xa3afcf22b41ab666fa9a85c6d0994e0a2fb45c64b39bbe1243c07c6fc396d6f10523f5961356bd5d1d85879398e7ffee	3455476
14	webhooks	2027-01-10 08:14:16.08552+00	t	\\x48dcbbe0eefad1507b9a157f65a2bb7cada88063391a5b10e68aba01d84c0b6cb88106cbe39dc05e1275b71cc3e48b8b	24325437
15	unreported	2027-01-10 08:14:16.08552+00	t	\\x91ba5de71f632db72bd36b257920e5a1d3b91e6aa065f8006a87506cfd36fa739d5b6a30fa6cb6563c8ad173d1089600	12362573
16	message aliases	2027-01-10 08:14:16.08552+00	t	\\xf59785149ec0f291016df5020369d50c9f5812053d81e2a7174ad0ed4892b93c3afa2d0d0ab330fe65594170df453561	19172703
17	intake position	2027-01-10 08:14:16.08552+00	t	\\x8b93c388b8c21632db8a7b0de64f1d80f563b4e7a21fce8686ef435038d11e7412284bb34da217984f84d5c9a6564016	3553743
18	audit log	2027-01-10 08:14:16.08552+00	t	\\x07073efad59f300fba9858c8c4afccf5ae6ca458bddb050ebd1803c5727d9173bc53e6ea963ed9720f625bee09213179	27966411
19	statistics	2027-01-10 08:14:16.08552+00	t	\\xf0e7115b6eec9ac63a89f60eca4ee790d3864d291558624f487c0c6dd3d33f5ef23289f053d2a95a1da76eb0f44bb639	15327543
20	console sessions	2027-01-10 08:14:16.08552+00	t	\\x32c93ba17e6772fe508bb709e32691c472566432f5e5985f00ccfebc5eed0f680d8f250d102d181ecd03caef7259e774	10365386
21	lane paused since	2027-01-10 08:14:16.08552+00	t	\\x5561e0f228150c65f40e4e73c336562bee8afe99bf6c0e9e953edc39903ff17ffd08926408e4aa4631d4a1dfcab6ad16	11557405
22	submitted forms	2027-01-10 08:14:16.08552+00	t	\\xccc366aed39c3a46666a2de1f99abe3b6d1b0d2fc56298a90da06f8f424b753b15053717416d9de10715fc98aac1f42f	989485
23	suppression origin	2027-01-10 08:14:16.08552+00	t	\\x0a1d753f8c3debf7a6f60dc83722dbdca733d53c16ab59e390bacd97dc8207f7945b2620849e82310528a0dbac6b1db4	619700
24	intake failure	2027-01-10 08:14:16.08552+00	t	\\x259142c887181967737027e66e0e6eb1be4039b1f0b687192a3d4c774309eab14baea8616e45d148d4fa65acbd4fb12f	447242
25	tally replica identity	2027-01-10 08:14:16.08552+00	t	\\xc7b311514e70eb2bf288e83303df3013500fa6216843436e4dd2e7dd995ac2661c6086545561525528839a08a39af61e	569334
26	suppression second reason	2027-01-10 08:14:16.08552+00	t	\\x08ab2f200f298ebdd64287f4f56ac5632cb1e80f6b47a45653f07a5f75bd8e0c213c3b79f97eb652c87d3cc7096ab242	862194
27	provider checks	2027-01-10 08:14:16.08552+00	t	\\x596942a54aa041460fa727d775aa90458ee90ae0f359e4ee0b434dc6293813bdf477f2064e8696dac180e90ec575b4f9	21003962
28	status events	2027-01-10 08:14:16.08552+00	t	\\xcf5cfe1b3057e576e344e328920c88825fce96facc63efffaf643c4b67b69cf0b893db7c8c91053c2e1c359d3610f1e4	11374159
29	reload failure	2027-01-10 08:14:16.08552+00	t	\\x51385572529a191713023ae675b95aca8190e1edf22b510da3b8e62e1a1f99a745ee4490e51d2a5f043c3171d55aa37e	685589
30	sensitive messages	2027-01-10 08:14:16.08552+00	t	\\x7a31c4b43a2e6a46f8ac5262e6023fe172fe61edc5415753ed95cd20080383c4f08090bb725ccb8c2341a692789840b8	14462144
31	recipient hashes	2027-01-10 08:14:16.08552+00	t	\\xee3cdff6bf98d776053cd353c50953005196a224850556e37838735cd37fb2b6ce565acd5920d70d92ab45fae636cee8	1964969
32	copy links	2027-01-10 08:14:16.08552+00	t	\\xdbe9754eade7483c4c8a5eee7ae03b2a2f6593526eb6955f654295d5ee2cec8bcc7ff493fb1c95f808db2a4c4d674283	8697954
33	delivery statistics	2027-01-10 08:14:16.08552+00	t	\\x5ad876352fc9066e18e9cda219711d27fc0ded8453adfed3da0b66e42df841c627cb8aaa32a4e2d54a71a1541d6ab589	11375973
34	packed content	2027-01-10 08:14:16.08552+00	t	\\x442614d0f8009d8becfbd9afb117e007c0826976cca7f9afbe101630b5886c12b5834acfc8ccc1b5191d65b415e8ef71	3188395
35	idempotency limits	2027-01-10 08:14:16.08552+00	t	\\x33c96c8ce6319fa14f554bf1c8e877bbd3eeb3298c94b9aec060551e3ac9e0adf0ae252ce72b9f97377653ca6e60c2e1	386841
36	check backoff	2027-01-10 08:14:16.08552+00	t	\\x05cdf56f3cf5bc26b057dacfbf473eb0b8056b10c67c6c88090fa104f7f8825b51130ef548d397c2b1577dadf59e89ac	948694
37	content marks	2027-01-10 08:14:16.08552+00	t	\\x9d5abe79d3bb1c7bf7fcf8ed73d8ac2bb8d1622e14657ce1b9e7c5fb9263a102760a8e3a6c8e7c058bac2ac3ac7b3882	1917518
38	accounts and sequences	2027-01-10 08:14:16.08552+00	t	\\xa9afa33b452136246af850c7e1a9b308bd8076f9b9dc8bbd0e5f6402ddfd2863a3a96c5e984cd13f10616dd3f0a074c2	4154445
39	session keys	2027-01-10 08:14:16.08552+00	t	\\x2d59c0f87e28834d41ff4df192df6f25e9db5d81a48cec003f1aa4b208ddb920a8f3bba2e9b0c8c3799f1a1b3c8204c0	481012
40	event causes	2027-01-10 08:14:16.08552+00	t	\\x0c33b586e5ee3b6f5b3e35eda1fbefdf15c32063b0d7f505e23a74d29367652d52523ccad59066436ca9170fcd961491	4731440
41	demotions	2027-01-10 08:14:16.08552+00	t	\\xc1816dfbccbc44476f220725ee0b30d70a9d440405079dbc7c1338490cdb1eab212290373f2ff4d06ee98a2cd950a7aa	8239675
42	copy recipients	2027-01-10 08:14:16.08552+00	t	\\xa91a5f4e5fd16ebea2db3ea9bbaf2903123f45eb4c72e22419c848b4c56d6b72a220a53d1b1a92be6e46cd9a3aad1e22	1008543
44	ended demotions	2027-01-10 08:14:16.08552+00	t	\\x7b454d05ca7be26acc33fa96d8222271d8bcaafee85223e965d06fc7ad94007b7b3ca699e06b99eb0f20e02edf8028c8	3021014
45	process problems	2027-01-10 08:14:16.08552+00	t	\\xe946647fcbdcf6867eefb519b4392db53a51cb8a95e3ce75be909680fb0441524f00d8cfda95ff2f1146e92f5f7539ea	441903
46	alert state	2027-01-10 08:14:16.08552+00	t	\\x4e9f1d54d96a4734d854cf3e5b684e7e0726f8ac9da2a8f960a8a263324d100e3a18965d2519b600a4242df2289ef5a1	3983228
47	client statistics	2027-01-10 08:14:16.08552+00	t	\\x0d1cf9b36b179d42cadba99d08d04223a9828a49d31271e3b6cedf4aeef98db8d3c15ca3d085f621d67e411a9d4ccd72	9301850
48	notice requests	2027-01-10 08:14:16.08552+00	t	\\x2f12d316d71b0f2b1e97b6679c7ed8d25d6ec7c4807d88bf4860b9234230ac1305dc0a901eecbb76856227f508203ee2	481904
49	provider daily limit	2027-01-10 08:14:16.08552+00	t	\\x38c14521fe9b17541d303cb73afb664896e5e06ef89ea7684c53d0870e48850c0eeae3e2f579bef8d0465db82cd11634	7885814
50	refused event posts	2027-01-10 08:14:16.08552+00	t	\\x6c35291f5345c47289daf7c9c616c43d0d84b4e3d23c59aa79cc916cd643ed4ed4fa31364cbd2460b578ca7ce47006a2	932009
51	refused emails	2027-01-10 08:14:16.08552+00	t	\\xe2a8ba313e9e7c2274b5e30f6e69d526f3b0e4910cc6be2eed4adbb44bfc3967516aa28c4d9c0d83e23afbb78ccf8bcf	7047717
52	recent bounce entries	2027-01-10 08:14:16.08552+00	t	\\xa42bbe20ff25a387e7e5d8f0dd073ed06e004b9f3e03d14994bc8b76d59bb6c10f6c3986cacc5598e77885fd0861c248	1082024
54	full test requests	2027-01-10 08:14:16.08552+00	t	\\x7fabb6fd5a93f0e764fca2af7b6e0358b91c0b352214ba4b47582519b177c450b3b18608e6f414d7c2caa2f2aa52adf5	469865
55	recent complaint entries	2027-01-10 08:14:16.08552+00	t	\\xdc5d61dfaa1dddc20251a7e3685f94233857d071b5f8aa975ecf4719a24b8d25e79298e36fc57c0c0e7915305f0300cd	725509
58	failing alert channels	2027-01-10 08:14:16.08552+00	t	\\xc0ecb9f08746a4de08ef45491c73cd9923367423b2ea1ee039972d9b989098dd6ecbd5ee0e21cbf05d90212b024cba32	1446421
59	message metadata	2027-01-10 08:14:16.08552+00	t	\\x7329c90f1d2a77680225ae578e85991b541e5f5fdd8eb5a724239df8f9cc81691bea4d6b13d671077423a3e054cf6c4e	1427522
60	final columns	2027-01-10 08:14:16.08552+00	t	\\xf956cf9fdcad14dd01bc18e344b19d0272d37b4bfcf836a576df9cca6a5f5839741cc7253593b5d35ad8dc9f62b15c25	391667
61	lasting quota	2027-01-10 08:14:16.08552+00	t	\\xad8fc27cc320887847c01f3db28d8e67ab6c235b2f49d6007ce98b0a32513002037e03667c8fa76c29894d73d2a3491e	4251490
62	suspension ends	2027-01-10 08:14:16.08552+00	t	\\x45f749825dade17491a387e4f556849797c25cfe2ae924dfe140a28f238ac0debccd63cba5ff91a0842938677184ef61	2323678
63	costly failures	2027-01-10 08:14:16.08552+00	t	\\x16941b30d91129862b2a6629fda8c6e3b73cda567bc034033b841baa17142cfd65e639d18f93a998c0ba6ddb727751fe	5426814
66	message send at	2027-01-10 08:14:16.08552+00	t	\\x2297e5bd91af610f2c5e934b521062787348c6836b7c481b5c2d6482a1c00d8ccae20cc5f162f687e747d248448e9cda	467472
67	causes of warnings	2027-01-10 08:14:16.08552+00	t	\\x2125d0097ec76f02b5416b1459fcfe8d4bdd3f6ec7dfe3efaf0e8f6b85d00862b3c180603460b4654b2d2c761ef3fdc0	10610474
68	webhook functions	2027-01-10 08:14:16.08552+00	t	\\x5a61db9af2e39e4ae300860914861c761d6a6ca799eea21cda0f103c82552c0b4c57e1174c50e6e75bfd47cd9cbe5b22	2770808
69	webhooks by row	2027-01-10 08:14:16.08552+00	t	\\x7fb5144a9b23a9f98f9a310e1cb9ef9ffe5e64c6fc7d31f99801fb38545255a73dbf517ab2818a27901d34531f4cb662	7611814
70	pending longest wait	2027-01-10 08:14:16.08552+00	t	\\xf8fc0457e0edb6d0b833f216e95741d5e9866cc91171d99c1a7e2c72a2538920f3fa6f264ce180bf8c96864042b2df42	2851029
71	unmatched events	2027-01-10 08:14:16.08552+00	t	\\xfafabff4dd85fd17b04334282f82caeff24e68e667edf10dd5df9cd8faf087139691e743afd5227ce58c81e6811043a1	393220
72	descriptions	2027-01-10 08:14:16.08552+00	t	\\x4971ae80bbd9676aac60c1268996fafdb6a057607a589ac5f82cc90421f2e7c1c7e03272f5c4dd2b39c3056b2a827de7	2485680
73	settle functions	2027-01-10 08:14:16.08552+00	t	\\x5339898e3192404108b9a1e07c345914296cd4a5a9268b76ab0b6f658f686ba3a6630b8663467997aa89da3833b85612	7919425
74	account findings	2027-01-10 08:14:16.08552+00	t	\\x61057194e3b7f3441ed7c322b4f900f92560ac1983a520289f1feecec2843ebc5f468065ed01c573069078e50aeb2ad2	5210239
75	partly sent	2027-01-10 08:14:16.08552+00	t	\\x8f3de9b8eee1189f9aaeb32fefdcefd120462a21f0fc1dbb0da3facc5283630a02ae24675fb944883b25c2e3c65cfce9	5608688
76	recipient reports	2027-01-10 08:14:16.08552+00	t	\\x92960bbf979795ffdfde673f1eb9cfbf9e53ececf5afb860334da0a1f03d5ad9e97b747dbda07b86822d849bf95f1f45	3360683
77	takeovers	2027-01-10 08:14:16.08552+00	t	\\x12a5aa0fba0e1f86fae2e8845d8d59b03e187912dbc7b16b4ecba75c2cea19c9289e76b3f30efa93fdd610034f477ef1	799550
78	validated senders	2027-01-10 08:14:16.08552+00	t	\\x39bcf5c2b8961acbe704e822ecf2b6cd5bb29deb66edc4f7e3b886262e9dc9d1888b8039227a056d0e4725b23f2fb57a	381813
79	provider totals	2027-01-10 08:14:16.08552+00	t	\\x0f37ce731ad4e1b4a6a9a7631fcb5370ceb7f7a72dedaf768e490ad30616417da24f5570524d8be57c1f3e178d124b88	7383411
80	plan limits	2027-01-10 08:14:16.08552+00	t	\\x93fcefb5e9f18ca184c86801a0938e1fc37c42aa266dcf7627ce74ddc9fec21a5d5abd28670bc934e6c511c6c2729554	7357291
81	rehearsals	2027-01-10 08:14:16.08552+00	t	\\x0a427856392ad441bee5da63e8fe229be8b0e3ea53d35ca44fa36be0b151da0aae1a3b37e764f8808bca916d52c7d211	7122950
82	copy families	2027-01-10 08:14:16.08552+00	t	\\x584aa18fb78eb11914e0668318d5ba2ba5c20d2cdac34d05053d0dbd6cf34b75e3851cd15f467555f492d5e5debee69b	8973287
83	function descriptions	2027-01-10 08:14:16.08552+00	t	\\x590ca9de102c7f51081bb671f67845c5d87e5344e13759849a49ddcb2e848cff4e47f8904fb6f00629fd0988f637fcd6	5711792
84	backup refusals	2027-01-10 08:14:16.08552+00	t	\\x52bded44ed38c5f9fc86a403e4c24da9aac33335ed3bd07a8912d240472e7a98dd327907b8c97ae763278007be35aa8c	5511511
85	usable domains	2027-01-10 08:14:16.08552+00	t	\\x8878d8e5a2562c35756df723a29862a1ef5b7f1d6710a19f220e479065ab258aa25b336fca10506cf2e074142f532feb	594061
86	results	2027-01-10 08:14:16.08552+00	t	\\x5ec56b93baf8994235472aec7732c263e763f5245dd11f8a4fd442e2c3c3808029b47d441d716dfafe4fb377b5f33988	4903108
87	disagreeing reports	2027-01-10 08:14:16.08552+00	t	\\x04d477642f8d6d9a084b284150b370c1812af405c07a7c057a4d9f148ee810780b2c7b7deb7accaac7bae586447c791b	11133168
88	server errors	2027-01-10 08:14:16.08552+00	t	\\x3ec917a1d7d9cc2fa228c23aa630f89726f1080142ba8fc9e86f417823ef4b82de1b4f8b4ee81deecc7c001469a4d411	8381168
89	sequence privileges	2027-01-10 08:14:16.08552+00	t	\\x166152cc67db5ffa1c878f0d24a9436e2a623ea5b6f073876eeca87314e8d458ed7b87259ee70f2c79c3845f32adc047	10187429
90	whole seconds	2027-01-10 08:14:16.08552+00	t	\\xb0b96c76a3b0daf5f9c9a0becd49f134e48e47f201fa1fc10c058126cbdeb2ebba38e460475d275db725358b17f00b2f	15886612
91	possible copies	2027-01-10 08:14:16.08552+00	t	\\x7fa10ef9fabec866ed8aa450bc186ffe90d9f0d17a44ac67ecd195c5159f0cd4efec990e83e58250d0fda1396ea24d5b	15269265
92	faster server errors	2027-01-10 08:14:16.08552+00	t	\\x1ab73fe09afadf1779d9c2970d28879551256fce7cd6a734f8ec3c8a3ae1ae2796cba825064f09447564d6e4e40d2e63	900211
93	restored messages	2027-01-10 08:14:16.08552+00	t	\\xbd30e1377cdbbaa30410409611fdf8befc2e47f4a042c7e05e4b20a3fbf28b06f0c4fd628e32f7b837aa4ab968fa36e0	10720499
94	marked itself	2027-01-10 08:14:16.08552+00	t	\\x6148ce0cd1b5e6b0b3a06f14290c5ffa0066e4b1dfce0e7edcd7e4e80ccdb2c1a06d97096a66842454cf80c2ff38566c	1063115
95	page token key	2027-01-10 08:14:16.08552+00	t	\\xb6f3dc430d6487d88441054fe8d581f03ddcc93801ffa631eb83510d79af281dd037b85d118cb1f9bd87afef8e741a0b	2684078
96	unused columns	2027-01-10 08:14:16.08552+00	t	\\x922d1231bdf282eb8e95319a3728360fb61834837d61ade6675aa47248b7d19268e38a8e11951e72914a701555f84b8c	28803327
97	proxy errors	2027-01-10 08:14:16.08552+00	t	\\xa303c1a241eaaeadd9c93dbb0866cd3ed640e61fc473894c1f9dcdb97b8b06682e2aaaf597d2c4d39093addf0f89042c	1255825
98	restore marker	2027-01-10 08:14:16.08552+00	t	\\x1e2aced1c96dc8b164e448271de8cb955510103e42fff92631d1b8816788f285e0ecc6a147c00e65b785c392fde3f43b	3605271
99	unknown outcomes	2027-01-10 08:14:16.08552+00	t	\\x7e68fdd937b448015edb0d99a9c267f57b6e7e68c456bcdeceaecfc48b4077f01482deb8a742beeb45a1fa317a45e0fb	45664461
100	body byte	2027-01-10 08:14:16.08552+00	t	\\xe7975369d6c5e7e4539727fa28fc5e55ddd57257372a8f645643f8c9aa10af96e5fb708cfa4db813690a105ccf2a4697	40085944
101	cancel causes	2027-01-10 08:14:16.08552+00	t	\\xbc2d02fcafb68eab5803c126ccc35780a5839d77fcc523f3bda4558074b8ead1069e19ca9a4bfe83c1073e09d0ec3c22	29833703
102	unused lease trigger	2027-01-10 08:14:16.08552+00	t	\\x3aba42f3f697f395f12de199d446474905aacfe91f6efbc8f553cd10948fe1f081e078e9a56d220a29f2fa19f7aacbc0	15729311
103	overtaking bounces	2027-01-10 08:14:16.08552+00	t	\\xdb19e0c885aa01a6c3db9e1fc885af02c7f4d30b3138117e86545edbfad89e3d1814da8688d6af3f0499e2cc63bf91e9	25257465
104	console previews	2027-01-10 08:14:16.08552+00	t	\\x801a37d4f96d8934eff4771fa9621e019cda905925ae3aff5a4132b052be9dbb5cf59f6cd4224c02f05f6092321fe56e	16536016
105	sending days	2027-01-10 08:14:16.08552+00	t	\\xa0e83744140591e3fe8ba5fa69dfd71d71b5aa55e921f0044d16001a79508f5af005ebf3c443b4e851d8b4bf433387e6	25343034
106	unused functions	2027-01-10 08:14:16.08552+00	t	\\xfefc5c923066c4e7ec1285f5382cc6298a26ba684e5c148916278a6361816f37f4d51f7fe8f3991e1617b7329696ea32	10103933
\.


--
-- Data for Name: alert_state; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.alert_state (singleton, holder, lease_until, ledger) FROM stdin;
\.


--
-- Data for Name: audit_log; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.audit_log (key, id, at, client, source, action, target, address, terms, messages, result) FROM stdin;
01a2fea9-ad11-72f5-87f8-1a6ba3e9b7fa	1	2027-01-10 08:14:22.485292+00	operations	grpc	ERASE_MESSAGES	messages of one address	\N	\N	{}	4 erased
01a2fea9-baae-757f-bb5f-6cad38c78522	2	2027-01-10 08:14:25.976276+00	operations	grpc	CONFIRM_MESSAGES	1 message	\N	note in the provider's log	{01a2fea9-b8d7-7999-b0ad-24920e38b44f}	1 confirmed
01a2fea9-c101-71e0-b005-0d4912ad2d4f	3	2027-01-10 08:14:27.587966+00	operations	grpc	SET_PROVIDER_MODE	provider gateway: on	\N	\N	{}	was on; recorded problems cleared
01a2fea9-c16f-75aa-bdd2-290daad7ecd0	4	2027-01-10 08:14:27.698517+00	operations	grpc	SET_PROVIDER_MODE	provider second: on	\N	\N	{}	was on; recorded problems cleared
01a2fea9-c1ad-728d-a412-007a9e94a91d	5	2027-01-10 08:14:27.758016+00	operations	grpc	SET_PROVIDER_MODE	provider relay: on	\N	\N	{}	was on; recorded problems cleared
01a2fea9-c40b-7366-a099-bcd576b7f88c	6	2027-01-10 08:14:28.364314+00	operations	grpc	RESEND_MESSAGE	1 message, to another address	unknown-21@example.com	\N	{01a2fea9-c1eb-71d1-be33-7d6ec89c4b14,01a2fea9-c2ba-7b7f-a5ad-e6e28af27e37}	copy accepted, first message canceled
01a2fea9-c5e0-7535-9a9f-6d1984e26ee3	7	2027-01-10 08:14:28.833269+00	operations	grpc	RESEND_MESSAGE	1 message, to another address	ada@example.com	\N	{01a2fea9-c2ba-7b7f-a5ad-e6e28af27e37,01a2fea9-c5ac-7a8d-9f7b-55acaaf15bf9}	copy accepted, first message canceled
01a2fea9-ca25-748d-a871-ad410af1a258	8	2027-01-10 08:14:29.927078+00	operations	grpc	RETRY_MESSAGES	1 message	\N	\N	{01a2fea9-c953-7359-bebb-60781bc5a4dc}	1 retried
01a2fea9-db13-773d-bbcb-de1477b4ad40	9	2027-01-10 08:14:34.268983+00	operations	grpc	CONFIRM_MESSAGES	1 message	\N	note in the provider's log	{01a2fea9-ce3f-7ce1-b9dd-aefb5565040e}	1 confirmed
01a2fea9-dfa5-77b3-b18f-a6f6022b0e06	10	2027-01-10 08:14:35.437941+00	operations	grpc	SET_PROVIDER_MODE	provider leaving: off	\N	\N	{}	off, was on
01a2feaa-3898-71f2-888a-f94609ceaeab	11	2027-01-10 08:14:58.20753+00	operations	grpc	SET_PROVIDER_MODE	provider halted: off	\N	\N	{}	off, was on
01a2feaa-39a4-711c-b731-9dc39fbe5fbb	12	2027-01-10 08:14:58.475037+00	operations	grpc	SET_PROVIDER_MODE	provider halted: on	\N	\N	{}	on, was off
01a2feaa-52c4-7521-b398-b32e207c2d7d	13	2027-01-10 08:15:04.907816+00	operations	grpc	RESEND_MESSAGE	1 message, to another address	ada@example.com	\N	{01a2fea9-c7b7-7f98-8874-380b7697a740,01a2feaa-5156-7ea3-bb34-4f5e22cfebab}	copy accepted, first message canceled
01a2feaa-53af-73dd-9a8b-274e9c0b83cc	14	2027-01-10 08:15:05.136313+00	operations	grpc	CANCEL_MESSAGES	1 message	\N	\N	{01a2feaa-5156-7ea3-bb34-4f5e22cfebab}	1 canceled
\.


--
-- Data for Name: blocked_recipient; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.blocked_recipient (message_id, recipient_index, domain, bounced_at, copy_id, copied_at) FROM stdin;
\.


--
-- Data for Name: chain_rehearsal; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.chain_rehearsal (chain, setup, emails) FROM stdin;
\.


--
-- Data for Name: client_credential; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.client_credential (fingerprint, client, listed_at) FROM stdin;
-8770100066119843845	shop	2027-01-10 08:15:00.345064+00
-5990709920937624378	support	2027-01-10 08:15:00.345064+00
-2949105098526069842	news	2027-01-10 08:15:00.345064+00
1892604771571233709	operations	2027-01-10 08:15:00.345064+00
\.


--
-- Data for Name: client_quota; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.client_quota (client, day, taken, last_taken) FROM stdin;
\.


--
-- Data for Name: console_preview; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.console_preview (cookie_hash, form_hash, created_at, messages) FROM stdin;
\.


--
-- Data for Name: console_session; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.console_session (cookie_hash, used_at, expires_at, submitted_forms, key_id) FROM stdin;
\.


--
-- Data for Name: content_mark; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.content_mark (id, created_at) FROM stdin;
01a2fea9-9d8f-7abb-8124-12670d0f0b6e	2027-01-10 08:14:18.511936+00
01a2fea9-a296-7ab1-baa4-58e0524ad582	2027-01-10 08:14:19.800992+00
01a2fea9-aa42-7bc1-b53d-3eb1bef43be0	2027-01-10 08:14:21.763028+00
01a2fea9-b2ab-731d-a2a4-1f4c371c33a6	2027-01-10 08:14:23.945856+00
01a2fea9-b9cb-7a50-8681-94ce47d26033	2027-01-10 08:14:25.744986+00
01a2fea9-bfc3-7f73-9491-6be1ef967ac9	2027-01-10 08:14:27.27529+00
01a2fea9-c7ad-7a23-a7b6-d61adb3fa5e2	2027-01-10 08:14:29.298806+00
\.


--
-- Data for Name: copy_link; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.copy_link (client, idempotency_key, first_id, recipients, is_exclusive) FROM stdin;
shop	copy:be078a8d0fce7ce15fdda4a834e90c3f	01a2fea9-c1eb-71d1-be33-7d6ec89c4b14	{0}	f
shop	copy:b6cd54dccff29a3a635342affeb740e2	01a2fea9-c2ba-7b7f-a5ad-e6e28af27e37	{0}	f
shop	copy:fe3190f90c97d6b894351607950c6f39	01a2fea9-c7b7-7f98-8874-380b7697a740	{0}	f
\.


--
-- Data for Name: delivery_event; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.delivery_event (message_id, fingerprint, "position", occurred_at, received_at, kind, bounce_reason, permanent, recipient_index, client, recipient, provider, code, detail, cause, is_about_other_address) FROM stdin;
\.


--
-- Data for Name: delivery_event_removed; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.delivery_event_removed (client, "position") FROM stdin;
\.


--
-- Data for Name: demotion_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.demotion_check (provider, event_position, memory, checked_at) FROM stdin;
gateway	0	{"ended": [], "history": {"late": [0, 0], "senders": {}, "recipients": {}, "unreported": null, "reported_late": [0, 0], "delivered_until": null}, "windows": [], "sampled_until": 1799568596288138}	2027-01-10 08:14:56.288138+00
\.


--
-- Data for Name: dispatcher; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.dispatcher (id, started_at, seen_at, version, roles, chains, providers, reload_error, reload_failed_at, problems, plan_limits) FROM stdin;
01a2fea9-99f7-72be-8e5f-07b4c0160385	2027-01-10 08:14:17.621223+00	2027-01-10 08:13:54.1166+00	0.19.0	{api,dispatch,maintain}	{backed,default,halted,mail,post}	{gateway,halted,leaving,relay,second}	\N	\N	\N	{}
01a2fea9-b583-7575-aeaf-914e5ec4b684	2027-01-10 08:14:24.789508+00	2027-01-10 08:14:00.120669+00	0.19.0	{api,dispatch,maintain}	{backed,default,halted,mail,post}	{gateway,halted,leaving,relay,second}	\N	\N	\N	{}
01a2feaa-3f1e-7235-a11a-55ef4bb686f7	2027-01-10 08:14:59.96882+00	2027-01-10 08:14:35.531168+00	0.19.0	{api}	{}	{}	\N	\N	\N	{}
01a2fea9-cc5f-7534-8c72-36b544c53acc	2027-01-10 08:14:30.555241+00	2027-01-10 08:14:01.001217+00	0.19.0	{api}	{}	{}	\N	\N	\N	{}
01a2fea9-d005-7708-839f-f3ac9206a3c4	2027-01-10 08:14:31.509163+00	2027-01-10 08:14:02.002634+00	0.19.0	{api}	{}	{}	\N	\N	\N	{}
01a2fea9-d5a9-7146-9ed9-fe523fa1c2d1	2027-01-10 08:14:32.932978+00	2027-01-10 08:14:03.295728+00	0.19.0	{api}	{}	{}	\N	\N	\N	{}
01a2fea9-d8fd-738b-83b5-5c05fb6601bc	2027-01-10 08:14:33.810847+00	2027-01-10 08:14:04.394056+00	0.19.0	{api}	{}	{}	\N	\N	\N	{}
01a2fea9-dd52-73fa-bdcb-583fa8b693c4	2027-01-10 08:14:34.89391+00	2027-01-10 08:14:35.209196+00	0.19.0	{api,dispatch,maintain}	{backed,default,halted,mail,post}	{gateway,halted,leaving,relay,second}	\N	\N	\N	{}
01a2fea9-e186-71ab-9bda-620c74cb32ac	2027-01-10 08:14:35.995747+00	2027-01-10 08:14:29.206896+00	0.19.0	{api,dispatch,maintain}	{backed,default,halted,mail,post}	{gateway,halted,leaving,relay,second}	\N	\N	[{"code": "CONTENT_STORE_NOT_SWEPT", "reply": "", "since": 1799568876921095, "detail": "The cause: this database is a copy, so nothing is deleted from the content store; if it replaces the original, set the column owner of the table outbox_identity to null. This stops no email, but the store keeps bodies that are not needed.", "example": null, "subject": {}, "summary": "The content store is not swept", "severity": "WARNING", "next_step": "If the store refuses a request, allow Postrider to list and delete its objects. Otherwise, make the change in PostgreSQL that the cause names. The next cleanup then catches up.", "stalled_calls": 0}]	{}
\.


--
-- Data for Name: ended_demotion; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.ended_demotion (provider, demotion, ended_at) FROM stdin;
\.


--
-- Data for Name: event_20270109; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270109 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
\.


--
-- Data for Name: event_20270110; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270110 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
01a2fea9-9b23-7553-a93b-ece4ade5e407	1799568857897908	2027-01-10 08:14:18.435462+00	ATTEMPT	1	ACCEPTED	RECIPIENT	38289	gateway	200		gateway-compressed, sent	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:18.492386+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-9e17-7d58-a8ab-d5e1097197a8	1799568857897909	2027-01-10 08:14:18.764404+00	ATTEMPT	1	ACCEPTED	RECIPIENT	34593	relay	250 2.0.0	kept as relay-1	\N	{0,1}	\N	SUCCESS_SENT	2027-01-10 08:14:18.818298+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-9ee2-74b5-87a3-75f474f459e1	1799568857897910	2027-01-10 08:14:18.885561+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	36755	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a04a-7f96-9735-78d8e344a6dd	1799568857897911	2027-01-10 08:14:19.299813+00	ATTEMPT	1	ACCEPTED	RECIPIENT	42240	gateway	200		gateway-compressed, sensitive and sent	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:19.356146+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a146-75f6-8da0-560865afe6b4	1799568857897912	2027-01-10 08:14:19.519489+00	ATTEMPT	1	ACCEPTED	RECIPIENT	10112	gateway	200		gateway-compressed, submitted, sensitive and sent	{0,1}	\N	SUCCESS_SENT	2027-01-10 08:14:19.540348+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a462-706b-8350-3f9b2333c341	1799568857897915	2027-01-10 08:14:20.290665+00	ATTEMPT	1	ACCEPTED	RECIPIENT	15278	gateway	200		gateway-compressed, to be erased	{0,1}	\N	SUCCESS_SENT	2027-01-10 08:14:20.317434+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a50a-7cc7-9b37-e25c730e6c73	1799568857897916	2027-01-10 08:14:20.45876+00	ATTEMPT	1	ACCEPTED	RECIPIENT	56812	gateway	200		gateway-in the store, sent	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:20.534065+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a5f6-756e-abbc-93d7f987104c	1799568857897917	2027-01-10 08:14:20.686993+00	ATTEMPT	1	ACCEPTED	RECIPIENT	50381	relay	250 2.0.0	kept as relay-1	\N	{0,1}	\N	SUCCESS_SENT	2027-01-10 08:14:20.742462+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a6a6-73fe-8dcd-16e9c35688ca	1799568857897918	2027-01-10 08:14:20.883122+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	0		SUPPRESSED	the address is on the suppression list (BOUNCE)	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a78c-7c1c-b505-3f3f10f3d5d7	1799568857897919	2027-01-10 08:14:21.103183+00	ATTEMPT	1	ACCEPTED	RECIPIENT	9248	gateway	200		gateway-in the store, sensitive and sent	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:21.124812+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a851-756d-aebe-e06bbe028d19	1799568857897920	2027-01-10 08:14:21.368628+00	ATTEMPT	1	ACCEPTED	RECIPIENT	25574	gateway	200		gateway-in the store, submitted, sensitive and sent	{0,1}	\N	SUCCESS_SENT	2027-01-10 08:14:21.404618+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-ab3c-77c9-a7d8-94142ecafe22	1799568857897923	2027-01-10 08:14:22.116076+00	ATTEMPT	1	ACCEPTED	RECIPIENT	22663	gateway	200		gateway-in the store, to be erased	{0,1}	\N	SUCCESS_SENT	2027-01-10 08:14:22.170332+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a1e8-7f3c-b209-fed97aff160e	1799568857897913	2027-01-10 08:14:19.662228+00	ATTEMPT	1	ACCEPTED	RECIPIENT	15921	gateway	200	\N	gateway-compressed, erased	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:19.682983+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a31e-726e-836f-c5edd0eaa700	1799568857897914	2027-01-10 08:14:19.964341+00	ATTEMPT	1	ACCEPTED	RECIPIENT	39400	gateway	200	\N	gateway-compressed, submitted and erased	{0,1}	\N	SUCCESS_SENT	2027-01-10 08:14:20.025137+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-a91a-73f0-a313-f1cd2189b88c	1799568857897921	2027-01-10 08:14:21.525721+00	ATTEMPT	1	ACCEPTED	RECIPIENT	23893	gateway	200	\N	gateway-in the store, erased	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:21.559647+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-aa47-7606-98c6-1896e843852c	1799568857897922	2027-01-10 08:14:21.816417+00	ATTEMPT	1	ACCEPTED	RECIPIENT	37251	gateway	200	\N	gateway-in the store, submitted and erased	{0,1}	\N	SUCCESS_SENT	2027-01-10 08:14:21.888325+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-b0ec-7f48-8d0b-60b2da60abfa	1799568857897924	2027-01-10 08:14:23.568582+00	ATTEMPT	1	ACCEPTED	RECIPIENT	14477	gateway	200		gateway-the first of a client that lists its emails	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:23.58873+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-b1ce-7161-ad04-c78c7133255a	1799568857897925	2027-01-10 08:14:23.707894+00	ATTEMPT	1	ACCEPTED	RECIPIENT	58712	gateway	200		gateway-the second of a client that lists its emails	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:23.779851+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-b8d7-7999-b0ad-24920e38b44f	1799568865490952	2027-01-10 08:14:25.636637+00	ATTEMPT	1	OUTCOME_UNKNOWN	WIRE	60541	relay	eof	the server closed the connection at the final dot	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-b8d7-7999-b0ad-24920e38b44f	1799568865490953	2027-01-10 08:14:25.979948+00	LATE_OUTCOME	0	ACCEPTED	RECIPIENT	0		confirmed	operations says that it was sent: in the provider's log	\N	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:25.979948+00	1	1	2027-01-10 08:14:25.636637+00	ACCEPTED	relay	confirmed	\N	\N	\N
01a2fea9-c1eb-71d1-be33-7d6ec89c4b14	1799568865490954	2027-01-10 08:14:27.844306+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	32238	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-c1eb-71d1-be33-7d6ec89c4b14	1799568865490955	2027-01-10 08:14:28.382919+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-10 08:14:28.382919+00	1	1	2027-01-10 08:14:27.844306+00	RECIPIENT_REJECTED	relay	550 5.1.1	\N	\N	REPLACED
01a2fea9-c2ba-7b7f-a5ad-e6e28af27e37	1799568865490956	2027-01-10 08:14:28.471239+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	73563	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-c2ba-7b7f-a5ad-e6e28af27e37	1799568865490957	2027-01-10 08:14:28.839765+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-10 08:14:28.839765+00	1	1	2027-01-10 08:14:28.471239+00	RECIPIENT_REJECTED	relay	550 5.1.1	\N	\N	REPLACED
01a2fea9-c5ac-7a8d-9f7b-55acaaf15bf9	1799568865490958	2027-01-10 08:14:28.925161+00	ATTEMPT	1	ACCEPTED	RECIPIENT	1971	relay	250 2.0.0	kept as relay-1	\N	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:28.934866+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-c6c9-7873-b132-f50f896adbe5	1799568865490959	2027-01-10 08:14:29.220727+00	ATTEMPT	1	ACCEPTED	RECIPIENT	29630	gateway	200		gateway-Your sign-in code is 471108	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:29.256433+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-c7b7-7f98-8874-380b7697a740	1799568865490960	2027-01-10 08:14:29.325806+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	14841	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-c88e-721d-9a5f-f85ed1f1ce83	1799568865490961	2027-01-10 08:14:29.553386+00	ATTEMPT	1	ACCEPTED	RECIPIENT	11135	gateway	200		gateway-sent, and then canceled by its application	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:29.571398+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fea9-c88e-721d-9a5f-f85ed1f1ce83	1799568865490962	2027-01-10 08:14:29.654311+00	CANCELED	\N	\N	\N	\N	\N	\N	by its application, which wants no further try	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	APPLICATION_TOO_LATE
01a2fea9-c953-7359-bebb-60781bc5a4dc	1799568865490963	2027-01-10 08:14:29.739314+00	ATTEMPT	1	MESSAGE_REJECTED	MESSAGE	14436	gateway	400 E-400	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-c953-7359-bebb-60781bc5a4dc	1799568865490964	2027-01-10 08:14:29.9288+00	RETRIED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-c953-7359-bebb-60781bc5a4dc	1799568865490965	2027-01-10 08:14:30.013193+00	ATTEMPT	1	ACCEPTED	RECIPIENT	40236	gateway	200		gateway-bounced, and then sent by a retry	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:30.065059+00	1	2	\N	\N	\N	\N	\N	\N	\N
01a2fea9-cdff-7a58-9d34-de831d3da094	1799568872796094	2027-01-10 08:14:32.777843+00	TAKEOVER	0	OUTCOME_UNKNOWN	WIRE	\N		restored	the original database may have sent it since the backup	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-ce3f-7ce1-b9dd-aefb5565040e	1799568872796095	2027-01-10 08:14:32.777843+00	TAKEOVER	0	OUTCOME_UNKNOWN	WIRE	\N		restored	the original database may have sent it since the backup	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-d1c7-7cbb-a3a3-29db8c24a43f	1799568872796096	2027-01-10 08:14:32.777843+00	TAKEOVER	0	OUTCOME_UNKNOWN	WIRE	\N		restored	the original database may have sent it since the backup	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-ce3f-7ce1-b9dd-aefb5565040e	1799568874110145	2027-01-10 08:14:34.276963+00	LATE_OUTCOME	0	ACCEPTED	RECIPIENT	0		confirmed	operations says that it was sent: in the provider's log	\N	{0}	\N	SUCCESS_SENT	2027-01-10 08:14:34.276963+00	0	0	2027-01-10 08:14:34.276963+00	ACCEPTED		confirmed	\N	\N	\N
01a2fea9-e3a9-7f73-b3a6-9fb0f9683fae	1799568876545406	2027-01-10 08:14:37.240505+00	ATTEMPT	1	UNAVAILABLE	PROVIDER	29559	second	500 E-500	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-dfe9-7414-b24b-74e282e6a7f0	1799568876545407	2027-01-10 08:14:35.558917+00	TAKEOVER	1	OUTCOME_UNKNOWN	WIRE	\N	second	takeover	\N	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-dfe9-7414-b24b-74e282e6a7f0	1799568876545408	2027-01-10 08:14:37.742419+00	ATTEMPT	2	UNAVAILABLE	PROVIDER	8536	second	500 E-500	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-e3a9-7f73-b3a6-9fb0f9683fae	1799568878589088	2027-01-10 08:14:42.333469+00	ATTEMPT	2	UNAVAILABLE	PROVIDER	21222	second	500 E-500	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-dfe9-7414-b24b-74e282e6a7f0	1799568890628075	2027-01-10 08:14:55.609846+00	ATTEMPT	2	UNAVAILABLE	PROVIDER	40806	second	500 E-500	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fea9-e3a9-7f73-b3a6-9fb0f9683fae	1799568890628076	2027-01-10 08:14:57.292102+00	ATTEMPT	2	UNAVAILABLE	PROVIDER	18396	second	500 E-500	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2feaa-3621-7107-a1e2-4715a223c5c1	1799568890628077	2027-01-10 08:14:57.732093+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	0		SUPPRESSED	the address is on the suppression list (BOUNCE)	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2feaa-3759-713d-b318-aa558642cf25	1799568890628078	2027-01-10 08:14:57.953441+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	0		SUPPRESSED	the address is on the suppression list (BOUNCE)	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2feaa-44ba-7f4e-9cde-8362bb319732	1799568900340274	2027-01-10 08:15:01.495767+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-10 08:15:01.495767+00	0	0	\N	\N	\N	\N	\N	\N	APPLICATION
01a2feaa-49d7-711d-81d1-c8481d6fc17e	1799568900340275	2027-01-10 08:15:02.807929+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-10 08:15:02.807929+00	0	0	\N	\N	\N	\N	\N	\N	APPLICATION
01a2fea9-c7b7-7f98-8874-380b7697a740	1799568900340276	2027-01-10 08:15:04.938449+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-10 08:15:04.938449+00	1	1	2027-01-10 08:14:29.325806+00	RECIPIENT_REJECTED	relay	550 5.1.1	\N	\N	REPLACED
01a2feaa-5156-7ea3-bb34-4f5e22cfebab	1799568900340277	2027-01-10 08:15:05.138864+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-10 08:15:05.138864+00	0	0	\N	\N	\N	\N	\N	\N	WITHDRAWN
01a2feaa-549f-7fff-976a-a32e3af809f7	1799568900340278	2027-01-10 08:15:05.409769+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-10 08:15:05.409769+00	0	0	\N	\N	\N	\N	\N	\N	APPLICATION
\.


--
-- Data for Name: event_20270111; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270111 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
\.


--
-- Data for Name: event_20270112; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270112 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
\.


--
-- Data for Name: event_20270113; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270113 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
\.


--
-- Data for Name: event_20270114; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270114 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
\.


--
-- Data for Name: event_20270115; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270115 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
\.


--
-- Data for Name: event_20270116; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270116 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
\.


--
-- Data for Name: event_20270117; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270117 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
\.


--
-- Data for Name: failing_alert_channel; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.failing_alert_channel (channel, since, error) FROM stdin;
\.


--
-- Data for Name: idempotency; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.idempotency (client, key, message_id, fingerprint, expires_at, redacted_fingerprint, body_byte) FROM stdin;
shop	compressed	01a2fea9-9b23-7553-a93b-ece4ade5e407	\\x011aaa5691c823d5ba17a5c98db2f5f15a396a9f897ae17c822373ba19ba4d9150	\N	\N	\N
shop	smtp:b147d33992406630a5771c18b490bc9b766fb456510a38edc1bb8fb8a4b10eef	01a2fea9-9e17-7d58-a8ab-d5e1097197a8	\\x01b147d33992406630a5771c18b490bc9b766fb456510a38edc1bb8fb8a4b10eef	2027-01-10 09:14:18.647581+00	\N	\N
shop	smtp:22b67df0bf320bdb7168e61bf7a3fca53bae380d3d8a9ce5949a725e4a485d2b	01a2fea9-a31e-726e-836f-c5edd0eaa700	\\x0122b67df0bf320bdb7168e61bf7a3fca53bae380d3d8a9ce5949a725e4a485d2b	2027-01-10 09:14:19.934642+00	\N	\N
shop	smtp:99836e17c5cacde59bf18314d19287aad01564e05b3f41ea4962514473f2cf07	01a2fea9-a462-706b-8350-3f9b2333c341	\\x0199836e17c5cacde59bf18314d19287aad01564e05b3f41ea4962514473f2cf07	2027-01-10 09:14:20.258338+00	\N	\N
shop	in the store	01a2fea9-a50a-7cc7-9b37-e25c730e6c73	\\x01cffacda522dcbc729399b422a35524751d61b3de4532d7b55308899a8a6d4dbf	\N	\N	\N
shop	smtp:58f725645fd214c0b679f80a5e9185d9fdead9fff2fef917f7adc27bff83490e	01a2fea9-a5f6-756e-abbc-93d7f987104c	\\x0158f725645fd214c0b679f80a5e9185d9fdead9fff2fef917f7adc27bff83490e	2027-01-10 09:14:20.662331+00	\N	\N
shop	smtp:7ecf1974b4c8e3fec7c44445f2f5078cb966e446d7c7d15dfd7dc5bf84cc8ee1	01a2fea9-aa47-7606-98c6-1896e843852c	\\x017ecf1974b4c8e3fec7c44445f2f5078cb966e446d7c7d15dfd7dc5bf84cc8ee1	2027-01-10 09:14:21.767958+00	\N	\N
shop	smtp:56e08fd5b6f8f04b2528317419f43e43c7829d8ba762a62461527376060b1972	01a2fea9-ab3c-77c9-a7d8-94142ecafe22	\\x0156e08fd5b6f8f04b2528317419f43e43c7829d8ba762a62461527376060b1972	2027-01-10 09:14:22.012517+00	\N	\N
shop	copy:be078a8d0fce7ce15fdda4a834e90c3f	01a2fea9-c2ba-7b7f-a5ad-e6e28af27e37	\\x01e0b258791eb7c8fc5c4fa2b5897c39b679b9a181b3194d970324fc8f3997cb94	\N	\N	\N
shop	copy:b6cd54dccff29a3a635342affeb740e2	01a2fea9-c5ac-7a8d-9f7b-55acaaf15bf9	\\x016cac5d22cbd66c47edb5278a09a6840181e747fd58e71b6b633439e740e18f78	\N	\N	\N
shop	appointment-1	01a2fea9-c88e-721d-9a5f-f85ed1f1ce83	\\x012e9e216653bdf2fcee191b634ef45286088e99ac81546300283aad15b78954df	\N	\N	\N
shop	smtp:763a655c2d276fc465d5d1bad3f5632d3e7cd9b952fc223d81fe502943c0380a	01a2feaa-42ef-7c30-a33f-29587c4359a5	\\x01763a655c2d276fc465d5d1bad3f5632d3e7cd9b952fc223d81fe502943c0380a	2027-01-10 09:15:00.8475+00	\N	\N
shop	smtp:9060fc7013fa6ebb41226937733b3f77fb5ec49970facdf87f817bcf108de333	01a2feaa-4419-7215-aeb6-fbd01435f938	\\x019060fc7013fa6ebb41226937733b3f77fb5ec49970facdf87f817bcf108de333	2027-01-10 09:15:01.145023+00	\N	\N
shop	smtp:d85d4383e742f95c0ee0e2d5d585f3df423d955e6e4f26bd7af7f8304387a87c	01a2feaa-47b9-7076-94f1-54b8eca1d8b5	\\x01d85d4383e742f95c0ee0e2d5d585f3df423d955e6e4f26bd7af7f8304387a87c	2027-01-10 09:15:02.073619+00	\N	\N
shop	smtp:4fe5bfcfd5380326bd9ff072349bd7bd4fceca02e57c21f503f1c4501f733a9d	01a2feaa-4916-70dc-932c-e0f043c51e33	\\x014fe5bfcfd5380326bd9ff072349bd7bd4fceca02e57c21f503f1c4501f733a9d	2027-01-10 09:15:02.422495+00	\N	\N
shop	copy:fe3190f90c97d6b894351607950c6f39	01a2feaa-5156-7ea3-bb34-4f5e22cfebab	\\x016cac5d22cbd66c47edb5278a09a6840181e747fd58e71b6b633439e740e18f78	\N	\N	\N
shop	renewal-1	01a2feaa-549f-7fff-976a-a32e3af809f7	\\x012d266dbb02285053acad9c61a881b40afe489dda2736ed3f9a1de74ea9d0185b	\N	\N	\N
\.


--
-- Data for Name: intake_position; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.intake_position (source, slot, lsn, committed_at, failure) FROM stdin;
\.


--
-- Data for Name: lane; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.lane (id, chain, priority, client, paused, paused_since) FROM stdin;
1	default	NORMAL	shop	f	\N
2	mail	NORMAL	shop	f	\N
3	default	HIGH	shop	f	\N
4	default	NORMAL	news	f	\N
5	backed	NORMAL	shop	f	\N
6	post	NORMAL	shop	f	\N
7	mail	HIGH	shop	f	\N
8	halted	NORMAL	shop	f	\N
\.


--
-- Data for Name: message_20270109; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270109 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
\.


--
-- Data for Name: message_20270110; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270110 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
01a2fea9-9b23-7553-a93b-ece4ade5e407	shop	2027-01-10 08:14:17.891346+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	f74f50f7d61e6d66f6427a6176bc1ddf	00-f74f50f7d61e6d66f6427a6176bc1ddf-4ac9bab31f726b8e-01		compressed	2365	3	\\x72040000005c0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3210636f6d707265737365642c2073656e74ca01086c6f676f2e706e67ca01096e6f7465732e747874aa01e00228b52ffd60e707b50a0014104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e742e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d6054daa201	\\x620d0a056f72646572120434373131	\N	1
01a2fea9-9e17-7d58-a8ab-d5e1097197a8	shop	2027-01-10 08:14:18.647581+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	b7ee2f9dc5089f50fa8750dab9088991	00-b7ee2f9dc5089f50fa8750dab9088991-a751346ccddab2c5-01		smtp:b147d33992406630a5771c18b490bc9b766fb456510a38edc1bb8fb8a4b10eef	2822	4	\\x7204000000970a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d321e636f6d707265737365642c207375626d697474656420616e642073656e745a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874aa01f00328b52ffd606f09350f0076db5a3480a7690333309738a3e830d8ca4aa4248544a643d9bf93247f4440d112da6f2efedb88fefbdb2644ddad49cadb0ad80d12d8fdf74d004a0049008e15d23a30f46fc9621d9b6185588c615669e113351be302a87ab90b4cd54b85e1acd661b1a71de839907bee882deaa7dbe3884e739e430d6ab734fd1cc33869d6a3b47feb81a60040840407010416738bc7905679ad27680d940965b1a77e39d2e6e8ff7246d56545f47bdd52b34a0c5f72065155598ce1a9dfc55b602899348fe87b9db29873ce0560e7a073b079ec1ad770a629fc024ea581c5167b193d0c23a88c55a20dcdbae5d2b64fb37c1579bfb62f1243a8ec8952788cffdba65a5b6cb1c4dba612918ced48ab1a31243a464e85b74dc99faac9d0a90c447bea4f6b8bb5f68060460d06541654538168b1c51a0fbf1df9242d0c79eaf322f57fbfbc95ba529278cc2fae7fa58988cfa68e06a3798e013dcec3d16034cf350f7a9c87a3c168de824e0f203cf0acd6c20ac7013a208083822685314244f4373201b4d95512111c2a64dba54042cefb93fd949ff727fbd9ec949ff727fb2977de4f76a7fcbc3bd94fbb86275e80032fe08117e0c00b70e00538f0020e7c0107bc8003f7054879de4ff6a7fcbc3bd94fb9f37eb23be570ce5b1744ec124ab8c42cc677ff48e4a571002687ce	\\x	\N	1
01a2fea9-9ee2-74b5-87a3-75f474f459e1	shop	2027-01-10 08:14:18.850292+00	mail	NORMAL	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	28cffa534c0a129369712b49cf394494	00-28cffa534c0a129369712b49cf394494-54d76c844ac0b7ff-01		\N	2379	3	\\x72040000006a0a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3212636f6d707265737365642c206661696c65645a046d61696cca01086c6f676f2e706e67ca01096e6f7465732e747874aa01e30228b52ffd60e707cd0a0044104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c206661696c65642e2e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d60d7d9a201	\\x620d0a056f72646572120434373131	\N	1
01a2fea9-a04a-7f96-9735-78d8e344a6dd	shop	2027-01-10 08:14:19.210479+00	default	HIGH	RESEND	shop@example.com	{ada@example.com}	{}	\N	f1eb39826001d04735fdec9486450ea2	00-f1eb39826001d04735fdec9486450ea2-72343e7ead7ccdf0-01		\N	83	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321e636f6d707265737365642c2073656e73697469766520616e642073656e74980101a00101	\\x	\N	1
01a2fea9-a146-75f6-8da0-560865afe6b4	shop	2027-01-10 08:14:19.462106+00	default	HIGH	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	9df4fffeac08040417abf7f7c69901fc	00-9df4fffeac08040417abf7f7c69901fc-fff93c1d5845e299-01		\N	155	2	\\x7204000000960a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3229636f6d707265737365642c207375626d69747465642c2073656e73697469766520616e642073656e748201150a13626f756e636573406578616d706c652e636f6d880102980101a001019201020d0a	\\x	\N	1
01a2fea9-a462-706b-8350-3f9b2333c341	shop	2027-01-10 08:14:20.258338+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	1d45266272ae32c6b71ce2b25d9c60fa	00-1d45266272ae32c6b71ce2b25d9c60fa-01cb0cf696271cb1-01		smtp:99836e17c5cacde59bf18314d19287aad01564e05b3f41ea4962514473f2cf07	2854	4	\\x7204000000a20a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3218636f6d707265737365642c20746f206265206572617365647a150a136c656176696e67406578616d706c652e636f6d8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874aa01f80328b52ffd608409750f00a65b5b326067d406304810c419c288d1429f2593c8c413db48222461cccd34608b7d037cad8e8feeb7ff690b2d56cadb05613c9e11064f004b004b008e6385b40e1cfd7bb2584bcdb1422cb6306bb470aa9aad710155c55c05ae2ac6c27156ebb098f3c00842f820c8049b63c047831aced15ee3e906699f5e3b8ea34469d62569ff56032d010006080d028bb985c3915679ad23680d154a65b10b9511ed14c78861317688ebb342f27bdd56b3461c3ff20550c6b2d882e4b7ad2f1c0a1c2794e697bed72b8b39e75c00762e3a179fc3eeb9c79bae704e6581c5167b093d385ea8946a441b9af5e9d2b68f367d46f27e6d63228e50d95495f01affb75db5b6d86289b75d25241bdb12cd548823926be44c78db957c2a33397ab581684ffd6965088bb5f670604211032c0a32140168b1c59e86df869c9213479efac444fddf2f6fadae9c245ef38beb5f6942e2b329e381cf7110f27034180f7c8e7b0ee4e168301ef89c05a51c3c78e059edc40ac7013c207083822885314244f4379200faed2a89080e15b2ed522021e7fdc97eca9ff793fdd97cca9ff793fd293fef4ff653febc9fec4fbb86275ec0032fe08117f0c00b78e0053cf0021e78010fbc8007c60b90f2bc9fec4ff97977b23be5e7ddc97eca7fce7f37d0dce598b6c42cc64d474804947fe71f9c378d0330b97806	\\x	\N	1
01a2fea9-a50a-7cc7-9b37-e25c730e6c73	shop	2027-01-10 08:14:20.426634+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	9a5fbcd2858a78bb6c67645630f6193f	00-9a5fbcd2858a78bb6c67645630f6193f-8dfdba3c6b9dcbd0-01		in the store	3991	3	\\x72040000005e0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3212696e207468652073746f72652c2073656e74ca01086c6f676f2e706e67ca01096e6f7465732e747874b201370a1001a2fea9a51376c4af8f1eda24b48c6218870322202ea4c1acb2939869c0fafeede897d8963f5b0336a15d196ed4f29ffc3e976279	\\x620d0a056f72646572120434373131	\N	1
01a2fea9-a5f6-756e-abbc-93d7f987104c	shop	2027-01-10 08:14:20.662331+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	bcb15ca691a61b07911e9f14935dae41	00-bcb15ca691a61b07911e9f14935dae41-3890d7a784085923-01		smtp:58f725645fd214c0b679f80a5e9185d9fdead9fff2fef917f7adc27bff83490e	4478	4	\\x7204000000990a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3220696e207468652073746f72652c207375626d697474656420616e642073656e745a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874b201370a1001a2fea9a60272d38d82f7644c1ef443189e04222044ec6b750ac6bb83f88253188be9e525abc61217a4d6e28f0da268064f50fa48	\\x	\N	1
01a2fea9-a6a6-73fe-8dcd-16e9c35688ca	shop	2027-01-10 08:14:20.838136+00	mail	NORMAL	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	b65e49bd38371e78a9c49fe1b10145df	00-b65e49bd38371e78a9c49fe1b10145df-08132ca864a938f7-01		\N	4005	3	\\x72040000006c0a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3214696e207468652073746f72652c206661696c65645a046d61696cca01086c6f676f2e706e67ca01096e6f7465732e747874b201370a1001a2fea9a6b67c5f9603e3774b0a070518880322209b61b673fefb0c0e0a0d784192ee499228a82c9001735eba336147baa09eefe4	\\x620d0a056f72646572120434373131	\N	1
01a2fea9-a78c-7c1c-b505-3f3f10f3d5d7	shop	2027-01-10 08:14:21.068613+00	default	HIGH	RESEND	shop@example.com	{ada@example.com}	{}	\N	18dce380ec6ff9039a8b3696e513146f	00-18dce380ec6ff9039a8b3696e513146f-024c56a2e72625f3-01		\N	85	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3220696e207468652073746f72652c2073656e73697469766520616e642073656e74980101a00101	\\x	\N	1
01a2fea9-aa47-7606-98c6-1896e843852c	shop	2027-01-10 08:14:21.767958+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	42235e025086107068256b5de732e534	00-42235e025086107068256b5de732e534-abe0904892788da6-01		smtp:7ecf1974b4c8e3fec7c44445f2f5078cb966e446d7c7d15dfd7dc5bf84cc8ee1	0	4	\\x	\\x	\N	1
01a2fea9-a91a-73f0-a313-f1cd2189b88c	shop	2027-01-10 08:14:21.466948+00	default	NORMAL	RESEND	shop@example.com	{erased@erased.invalid}	{}	\N	2d970b059201ab1cf4a7e12a58649eac	00-2d970b059201ab1cf4a7e12a58649eac-958aaf18af83dd00-01		\N	0	3	\\x	\\x	\N	1
01a2fea9-a31e-726e-836f-c5edd0eaa700	shop	2027-01-10 08:14:19.934642+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	5f003a5210e3cbaec22302e4694ee8ed	00-5f003a5210e3cbaec22302e4694ee8ed-ba3b1fdc7fc5df6d-01		smtp:22b67df0bf320bdb7168e61bf7a3fca53bae380d3d8a9ce5949a725e4a485d2b	0	4	\\x	\\x	\N	1
01a2fea9-a1e8-7f3c-b209-fed97aff160e	shop	2027-01-10 08:14:19.624228+00	default	NORMAL	RESEND	shop@example.com	{erased@erased.invalid}	{}	\N	76840467fd97142fd42adca3f52ddbec	00-76840467fd97142fd42adca3f52ddbec-724388b34af687d3-01		\N	0	3	\\x	\\x	\N	1
01a2fea9-a851-756d-aebe-e06bbe028d19	shop	2027-01-10 08:14:21.265813+00	default	HIGH	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	bb73ea75b353c748bd8cf56f815b4c8b	00-bb73ea75b353c748bd8cf56f815b4c8b-339cf1d59a550f50-01		\N	157	2	\\x7204000000980a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d322b696e207468652073746f72652c207375626d69747465642c2073656e73697469766520616e642073656e748201150a13626f756e636573406578616d706c652e636f6d880102980101a001019201020d0a	\\x	\N	1
01a2fea9-b8d7-7999-b0ad-24920e38b44f	shop	2027-01-10 08:14:25.49578+00	mail	NORMAL	HOLD	shop@example.com	{ada@example.com}	{mail}	\N	6898afa610bf0e14d850558be207386d	00-6898afa610bf0e14d850558be207386d-00067b8429979fc2-01		\N	112	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321c636f6e6669726d65642061667465722061206c6f7374207265706c795a046d61696c52160a08582d4f7264657273120a72656c61793d6c6f73743a0548656c6c6f	\\x	\N	1
01a2fea9-c1eb-71d1-be33-7d6ec89c4b14	shop	2027-01-10 08:14:27.81999+00	mail	NORMAL	RESEND	shop@example.com	{unknown-20@example.com}	{mail}	\N	b9363fcb5e330d5c756330ddaed51acc	00-b9363fcb5e330d5c756330ddaed51acc-57e7a36eaeac2bea-01		\N	93	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012180a16756e6b6e6f776e2d3230406578616d706c652e636f6d321a73656e74206173206120636f7079206f662069747320636f70795a046d61696c3a0548656c6c6f	\\x	\N	1
01a2fea9-c2ba-7b7f-a5ad-e6e28af27e37	shop	2027-01-10 08:14:28.026717+00	mail	NORMAL	RESEND	shop@example.com	{unknown-21@example.com}	{mail}	\N	b9363fcb5e330d5c756330ddaed51acc			copy:be078a8d0fce7ce15fdda4a834e90c3f	93	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012180a16756e6b6e6f776e2d3231406578616d706c652e636f6d321a73656e74206173206120636f7079206f662069747320636f70795a046d61696c3a0548656c6c6f	\\x	\N	1
01a2fea9-c5ac-7a8d-9f7b-55acaaf15bf9	shop	2027-01-10 08:14:28.780539+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	b9363fcb5e330d5c756330ddaed51acc			copy:b6cd54dccff29a3a635342affeb740e2	86	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321a73656e74206173206120636f7079206f662069747320636f70795a046d61696c3a0548656c6c6f	\\x	\N	1
01a2fea9-c7b7-7f98-8874-380b7697a740	shop	2027-01-10 08:14:29.303325+00	mail	NORMAL	RESEND	shop@example.com	{unknown-22@example.com}	{mail}	\N	51cde31be747a1cf077aa64ec159cadc	00-51cde31be747a1cf077aa64ec159cadc-feed77220d474c5e-01		\N	86	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012180a16756e6b6e6f776e2d3232406578616d706c652e636f6d321368617320612063616e63656c656420636f70795a046d61696c3a0548656c6c6f	\\x	\N	1
01a2fea9-c88e-721d-9a5f-f85ed1f1ce83	shop	2027-01-10 08:14:29.518524+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	6749b4ebe9fe7bbfcaa7871052a1ebfa	00-6749b4ebe9fe7bbfcaa7871052a1ebfa-849417f1e102bfd7-01		appointment-1	96	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322a73656e742c20616e64207468656e2063616e63656c656420627920697473206170706c69636174696f6e3a0548656c6c6f	\\x	\N	1
01a2fea9-c6c9-7873-b132-f50f896adbe5	shop	2027-01-10 08:14:29.065143+00	default	HIGH	RESEND	shop@example.com	{ada@example.com}	{}	\N	33c277e9c417bfc799557304ee8b1706	00-33c277e9c417bfc799557304ee8b1706-f8221c98b88fc218-01		\N	80	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321b596f7572207369676e2d696e20636f646520697320343731313038980101a00101	\\x	\N	1
01a2fea9-c953-7359-bebb-60781bc5a4dc	shop	2027-01-10 08:14:29.715465+00	default	NORMAL	RESEND	shop@example.com	{full@example.com}	{}	\N	999414a0b394420376c3938a7993553b	00-999414a0b394420376c3938a7993553b-2bed3de30657d7d8-01		\N	117	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012120a1066756c6c406578616d706c652e636f6d3221626f756e6365642c20616e64207468656e2073656e742062792061207265747279521b0a08582d4f7264657273120f676174657761793d3430302c3230303a0548656c6c6f	\\x	\N	1
01a2fea9-cdff-7a58-9d34-de831d3da094	shop	2027-01-10 08:14:30.911114+00	default	NORMAL	HOLD	shop@example.com	{ada@example.com}	{}	\N	c622885db32c22f2a8dbbe9e9607de9a	00-c622885db32c22f2a8dbbe9e9607de9a-c553d0840f456ee6-01		\N	94	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322868656c6420616674657220616e206561726c69657220726573746f72652c207769746820484f4c443a0548656c6c6f	\\x	\N	1
01a2fea9-ce3f-7ce1-b9dd-aefb5565040e	shop	2027-01-10 08:14:30.975286+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	32f940dccd4c1bac153c5bcb1b1735ec	00-32f940dccd4c1bac153c5bcb1b1735ec-fc343f95563f6ae9-01		\N	88	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3222636f6e6669726d656420616674657220616e206561726c69657220726573746f72653a0548656c6c6f	\\x	\N	1
01a2fea9-d1c7-7cbb-a3a3-29db8c24a43f	shop	2027-01-10 08:14:31.879133+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	42fd7174bf1bef60d5e04dff28bc8f91	00-42fd7174bf1bef60d5e04dff28bc8f91-b011a8238d37a5a6-01		\N	83	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321d68656c6420616674657220616e206561726c69657220726573746f72653a0548656c6c6f	\\x	\N	1
01a2fea9-d1f2-7da4-8408-54cd56a32ea1	shop	2027-01-10 08:14:31.922954+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	bfb57a5189c932df2cc24ae9673be316	00-bfb57a5189c932df2cc24ae9673be316-154b340e3497d24f-01		\N	108	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322c7363686564756c65642c20616e642068656c6420616674657220616e206561726c69657220726573746f7265f001989bd2ebc2b499033a0548656c6c6f	\\x	2027-01-22 08:14:31.919+00	1
01a2fea9-dfe9-7414-b24b-74e282e6a7f0	shop	2027-01-10 08:14:35.497227+00	backed	NORMAL	RESEND	shop@example.com	{ada@example.com}	{backed}	\N	0f08fe9cf0759e2df06f0717af54c325	00-0f08fe9cf0759e2df06f0717af54c325-6d2612a0ff20ed2d-01		\N	164	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d32497761697473206166746572206120637261736820616e642074776f206d6f726520706f737369626c6520636f706965732c207768696c6520697473206261636b7570206973206f66665a066261636b6564521b0a08582d4f7264657273120f7365636f6e643d686f6c642c3530303a0548656c6c6f	\\x	\N	1
01a2fea9-e3a9-7f73-b3a6-9fb0f9683fae	shop	2027-01-10 08:14:36.457064+00	post	NORMAL	RESEND	shop@example.com	{ada@example.com}	{post}	\N	e95bdb0ca6560ab234a08ae61225acc2	00-e95bdb0ca6560ab234a08ae61225acc2-81f54b1498943e3d-01		\N	117	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3221776169747320616674657220746872656520706f737369626c6520636f706965735a04706f737452160a08582d4f7264657273120a7365636f6e643d3530303a0548656c6c6f	\\x	\N	1
01a2feaa-3621-7107-a1e2-4715a223c5c1	shop	2027-01-10 08:14:57.569893+00	mail	HIGH	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	bbba233d67b67f7ea133791392069869	00-bbba233d67b67f7ea133791392069869-cf10b036ae335c75-01		\N	2373	3	\\x7204000000640a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3220636f6d707265737365642c2073656e73697469766520616e64206661696c65645a046d61696c980101aa01ef0228b52ffd60e7072d0b0014114a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e73697469766520616e64206661696c65642e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d1839b068	\\x	\N	1
01a2feaa-3759-713d-b318-aa558642cf25	shop	2027-01-10 08:14:57.881593+00	mail	HIGH	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	f06c1b24a80006e9e74b1fdb6a0505f2	00-f06c1b24a80006e9e74b1fdb6a0505f2-4458babfbe7d6a00-01		\N	3999	3	\\x7204000000660a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3222696e207468652073746f72652c2073656e73697469766520616e64206661696c65645a046d61696c980101b201370a1001a2feaa37617dbea0e12c43f86d84f0188f032220a044a8f31e50d3178b6d1782ebbdce7d49466dae6011a89ba08eb02299614faf	\\x	\N	1
01a2feaa-38df-77fe-9c99-fdde95cb49b1	shop	2027-01-10 08:14:58.271069+00	halted	NORMAL	RESEND	shop@example.com	{ada@example.com}	{halted}	\N	2402af7084c40bb2f221181c5babd886	00-2402af7084c40bb2f221181c5babd886-58c74a7cbec29d9d-01		\N	4004	3	\\x72040000006b0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3217696e207468652073746f72652c20706f7374706f6e65645a0668616c746564ca01086c6f676f2e706e67ca01096e6f7465732e747874b201370a1001a2feaa38e07b339897a50d49543fd51882032220df670a6314500d83a102d65788c20171bbdf230f718bc890746ca0586bff502b	\\x620d0a056f72646572120434373131	\N	1
01a2feaa-410c-7b0f-97b0-9dc0939dd25d	shop	2027-01-10 08:15:00.364962+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	f804eb201284a7578e9c5bbf5a7c8364	00-f804eb201284a7578e9c5bbf5a7c8364-9d0c542d93bb1f58-01		\N	2376	3	\\x7204000000670a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321b636f6d707265737365642c20666f72207468652067617465776179ca01086c6f676f2e706e67ca01096e6f7465732e747874aa01eb0228b52ffd60e7070d0b00d4104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c20666f722074686520676174657761792e2e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d303061d1	\\x620d0a056f72646572120434373131	\N	1
01a2feaa-41ec-71ad-9188-9b494450842a	shop	2027-01-10 08:15:00.588491+00	mail	HIGH	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	b13207870d293d5ac1ccb8aa5b15f267	00-b13207870d293d5ac1ccb8aa5b15f267-04b2b37243440ec0-01		\N	2356	3	\\x7204000000530a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3215636f6d707265737365642c2073656e7369746976655a046d61696c980101aa01e60228b52ffd60e707e50a0074104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e7369746976652e2e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d605ad9a201	\\x	\N	1
01a2feaa-42ef-7c30-a33f-29587c4359a5	shop	2027-01-10 08:15:00.8475+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	a1ce6f14c8beb0a8ac6859d0d5a582db	00-a1ce6f14c8beb0a8ac6859d0d5a582db-c8c7e8ff85c6d440-01		smtp:763a655c2d276fc465d5d1bad3f5632d3e7cd9b952fc223d81fe502943c0380a	2834	4	\\x72040000009c0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3223636f6d707265737365642c207375626d697474656420666f72207468652072656c61795a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874aa01f30328b52ffd6076094d0f00a69b5b3570a76d03fcff7fac2100800800c0674d49a645b6867cd44984a214744c406d34a811ad6a408f2fffffdd2464b185cf87e002fc80584e004b004a00cd6385b40e1cfd3bc25a4fcdb142b0c630abc47865cdb6b800ab56ee025bb542e138ab75600d6a07e43c12a30139a0a31ca7dd732486a31c3eaedb29d8cde338499cf549dabff58053002042828304587b4cc3915679ad27700d13c98435f6cab3ad144ffe2f67745d564c7eaf5b6b5689e34bce20ba28ac315cba72cb2c9c058e1189f388bed727acbdf75e007e2fbe1761c30f3ec8979e70ec541a608db597518363049553956883b34e5ddab6e1a8bf20efd77645e207955d590a6ff17fdb9673acb19678db560272b13dd1ab46fc98dc22a7c2dbb6e457d7e4e8d605c23df5a735ac39f78060460d0650165c55818835d69e85df8ebc92143f9efaac48fddf2f6fb5ae8c24def2ccf5af3401f1d9147a1cd83cc7d1602ca0c781cd838da3c158408f031b86a1d503080f3caba558f1023a2080a32885314244f4379200faed2a89080e15b2ed522021e7fdc97ecacffb93fd6c76cacffb93fd943bef27bb537ede9deca75dc3132fc08117f0c00b70e00538f0021c780107be80035ec081fb02a43cef27fb537ede9deca7dc793fd99d729cebad8ba9ca576266e0a603a3fcbf8a378ddb6072310a	\\x	\N	1
01a2feaa-4419-7215-aeb6-fbd01435f938	shop	2027-01-10 08:15:01.145023+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	35f1c4288cc01c15978a0eeb625f6c1a	00-35f1c4288cc01c15978a0eeb625f6c1a-2eb4a54ae1511f74-01		smtp:9060fc7013fa6ebb41226937733b3f77fb5ec49970facdf87f817bcf108de333	2834	4	\\x7204000000980a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3225636f6d707265737365642c207375626d697474656420666f722074686520676174657761798201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874aa01f50328b52ffd607a095d0f00a61b5c3580a7690333304330cd0c64065bcd62a424b2b2d3a16c9f2442fe8880a225b4df5cfcb711fdf7f7b6b56d8448cadb0ad80d12d81d7b4f004c004a00cfb1225a0786fe3d59aca5664821166390345a385565637c40a597bbc0955e2c0c25b50e8b3d1cc8c4709ee724686a0dc8bb315ee36890f73caddba7a69f6328519a7529dabf14415b106002000801cc2d1ec349e3b5aea035542895c5d82fcf964e2cf97f9450755921f9bd6eaba411c38fbc0154591663c8f403ff8e58389c0586134af388bed72b8b39e79c00760e3a079bc7ae710d67bac201331e586cb18fd08361c48c128d6643b33eddd9f6d1a6af24efd7f625e2c88c4d5585c7f8bfeddada628b25de764d4832b6a5595188239263a25478db353e5549865e3310eda7ffa405568bb5f69040420e08581854940168b1c59e86df869c8a13477ebabc44fddf1f2fad374e128ff9c5f5a7332171d993f138cd730ee4e168301ea779ae799087a3c1789ce64d2a82840796d44eac70ec013a2090a32685314244f4373201b4d95512111c2a64dba54042cefbc9ee949ff727fbd97cca9df793fd293fef27bb537ede9feca75d83132fe0811770c00b38f0051c78010ebc80075ec0012fe0c07c01529ef793fd293fef27bb537ede9feca79ccf792b04ba122c313370d33f8a025a5680a771012687ce	\\x	\N	1
01a2feaa-44ba-7f4e-9cde-8362bb319732	shop	2027-01-10 08:15:01.306216+00	default	HIGH	RESEND	shop@example.com	{ada@example.com}	{}	\N	c9979c87ed1cb2e98817f84930be6c07	00-c9979c87ed1cb2e98817f84930be6c07-55f19ab669eb317a-01		\N	2363	3	\\x72040000005a0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3222636f6d707265737365642c2073656e73697469766520616e642063616e63656c6564980101aa01f60228b52ffd60e707650b00a4114a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e73697469766520616e642063616e63656c65642e2e2e0a4c696e652031323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2d20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793799ce2ed7e4a29	\\x	\N	1
01a2feaa-45fb-702a-83b5-4e291390a871	shop	2027-01-10 08:15:01.627196+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	4e6685fc72bff82b0f4a47b0a103aba0	00-4e6685fc72bff82b0f4a47b0a103aba0-a1715c28aff13ee7-01		\N	4002	3	\\x7204000000690a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321d696e207468652073746f72652c20666f72207468652067617465776179ca01086c6f676f2e706e67ca01096e6f7465732e747874b201370a1001a2feaa46087211b0ef46e2e65ad50d188e032220685952dfa8c4b393aa95fb4a83ffb405007eb071d2e69edac7f51e94352bba8a	\\x620d0a056f72646572120434373131	\N	1
01a2feaa-46aa-76fd-913d-9af1685d9ee9	shop	2027-01-10 08:15:01.802815+00	mail	HIGH	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	0a91d5c797a8feca26dac138d4fb5f86	00-0a91d5c797a8feca26dac138d4fb5f86-93a62e4dd7756779-01		\N	3982	3	\\x7204000000550a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3217696e207468652073746f72652c2073656e7369746976655a046d61696c980101b201370a1001a2feaa46b572a3b7a4d10debfbb650188b03222056a592b41d46844df316b0d4b970749d859f0993a1b0b21624fd209c1e455cef	\\x	\N	1
01a2feaa-47b9-7076-94f1-54b8eca1d8b5	shop	2027-01-10 08:15:02.073619+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	7bc7ebfb56e71763763c9a6d8bbca9d2	00-7bc7ebfb56e71763763c9a6d8bbca9d2-3fc112fc86071dc8-01		smtp:d85d4383e742f95c0ee0e2d5d585f3df423d955e6e4f26bd7af7f8304387a87c	4490	4	\\x72040000009e0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3225696e207468652073746f72652c207375626d697474656420666f72207468652072656c61795a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874b201370a1001a2feaa47bd78e88d2af5964cda655018a00422203b50609d207ea2511ff5c40c8fbc263517ac6c49365615608221fa24cdbac273	\\x	\N	1
01a2feaa-4916-70dc-932c-e0f043c51e33	shop	2027-01-10 08:15:02.422495+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	46e2866445d822deb737938ef2bc3bc0	00-46e2866445d822deb737938ef2bc3bc0-fb966e505e6e85f2-01		smtp:4fe5bfcfd5380326bd9ff072349bd7bd4fceca02e57c21f503f1c4501f733a9d	4490	4	\\x72040000009a0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3227696e207468652073746f72652c207375626d697474656420666f722074686520676174657761798201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874b201370a1001a2feaa492b7d588b1c2c39a921f07918a20422206f1e542ac0da5ffbc53a5d5226f77d87c0926f1a5c2d96f465a1efbb1bb5daca	\\x	\N	1
01a2feaa-49d7-711d-81d1-c8481d6fc17e	shop	2027-01-10 08:15:02.615511+00	default	HIGH	RESEND	shop@example.com	{ada@example.com}	{}	\N	90f61ee0e299e353274ccf6a927f8901	00-90f61ee0e299e353274ccf6a927f8901-8a6f7b1b2796acdb-01		\N	3989	3	\\x72040000005c0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3224696e207468652073746f72652c2073656e73697469766520616e642063616e63656c6564980101b201370a1001a2feaa49df796a9c2d0cf3c9a3b6f71891032220c8e1d6545d4f3d0b2fba4cd74cb8840425e51e10e144deec90bb60d408bbd139	\\x	\N	1
01a2feaa-4ad0-7cf8-80de-75b4bbef0a65	shop	2027-01-10 08:15:02.8649+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	02312d820f86baaed16965353c78b3a4	00-02312d820f86baaed16965353c78b3a4-f978f65f63841b11-01		\N	3786	3	\\x72040000004d0a120a1073686f70406578616d706c652e636f6d12110a0f616461406578616d706c652e636f6d321e696e207468652073746f72652c206669727374206f662061206261746368b201370a1001a2feaa4adf7dd19b467ba58e9e596718c6012220180fd470f5682376dc5691cd31cfa5b93f32e32d2d00e2ca8fea1a585c105e36	\\x	\N	1
01a2feaa-4ad0-740b-8450-5f492dfc6eff	shop	2027-01-10 08:15:02.8649+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	02312d820f86baaed16965353c78b3a4	00-02312d820f86baaed16965353c78b3a4-f978f65f63841b11-01		\N	3787	3	\\x72040000004e0a120a1073686f70406578616d706c652e636f6d12110a0f616461406578616d706c652e636f6d321f696e207468652073746f72652c207365636f6e64206f662061206261746368b2013a0a1001a2feaa4adf7dd19b467ba58e9e596710c60118c8012220b8dee321e7129d7a07f57876c5e7414ab9ed98fc27ab35688af7ae947f008915	\\x	\N	1
01a2feaa-4ad0-7d23-a82a-3e7db570bede	shop	2027-01-10 08:15:02.8649+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	02312d820f86baaed16965353c78b3a4	00-02312d820f86baaed16965353c78b3a4-f978f65f63841b11-01		\N	3786	3	\\x72040000004d0a120a1073686f70406578616d706c652e636f6d12110a0f616461406578616d706c652e636f6d321e696e207468652073746f72652c207468697264206f662061206261746368b2013a0a1001a2feaa4adf7dd19b467ba58e9e5967108e0318c601222094bacf2d7d7465b8021b36f93a3a9aa05eaa6ee9344e541ff5255bdf32a9268b	\\x	\N	1
01a2feaa-545b-7268-8985-ba5db9ecf932	shop	2027-01-10 08:15:05.307008+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{renewal}	\N	a4e44e3f4f61c49040029e9df2b79df7	00-a4e44e3f4f61c49040029e9df2b79df7-ad4375b8f5e965f0-01		\N	104	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321f612072656d696e6465722074686174206973206d6f6e7468732061686561645a0772656e6577616cf001d0c3adacc48f9c033a0548656c6c6f	\\x	2027-06-09 08:15:05.282+00	1
01a2feaa-549f-7fff-976a-a32e3af809f7	shop	2027-01-10 08:15:05.37517+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	b838ce72521eb22040231abcad82b2f9	00-b838ce72521eb22040231abcad82b2f9-bf3fe54303bd0fee-01		renewal-1	96	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322063616e63656c6564206d6f6e746873206265666f726520697420697320647565f001f0d3b2acc48f9c033a0548656c6c6f	\\x	2027-06-09 08:15:05.366+00	1
01a2feaa-5156-7ea3-bb34-4f5e22cfebab	shop	2027-01-10 08:15:04.534311+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	51cde31be747a1cf077aa64ec159cadc			copy:fe3190f90c97d6b894351607950c6f39	79	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321368617320612063616e63656c656420636f70795a046d61696c3a0548656c6c6f	\\x	\N	1
01a2fea9-ab3c-77c9-a7d8-94142ecafe22	shop	2027-01-10 08:14:22.012517+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	b94ca4e6c7facdcc503e3bca2887ab9d	00-b94ca4e6c7facdcc503e3bca2887ab9d-4125563120e58175-01		smtp:56e08fd5b6f8f04b2528317419f43e43c7829d8ba762a62461527376060b1972	4511	4	\\x7204000000a40a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d321a696e207468652073746f72652c20746f206265206572617365647a150a136c656176696e67406578616d706c652e636f6d8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874b201370a1001a2fea9ab5677998b5dc6b97fc3be7718ab042220a9cd599257195ab49f7b2a5bb411026c3657ffbfba4eccac9f5b780e1262159e	\\x	\N	1
01a2fea9-b0ec-7f48-8d0b-60b2da60abfa	news	2027-01-10 08:14:23.468754+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	ef27451645b1fe3b4a783aa5c2f51a8d	00-ef27451645b1fe3b4a783aa5c2f51a8d-d3a7ae074b209ce5-01		\N	97	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322b746865206669727374206f66206120636c69656e742074686174206c697374732069747320656d61696c733a0548656c6c6f	\\x	\N	1
01a2fea9-b1ce-7161-ad04-c78c7133255a	news	2027-01-10 08:14:23.694274+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	9d8b578e6493106b53b264efdc45ffe1	00-9d8b578e6493106b53b264efdc45ffe1-e6eb73ab2170aac8-01		\N	98	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322c746865207365636f6e64206f66206120636c69656e742074686174206c697374732069747320656d61696c733a0548656c6c6f	\\x	\N	1
\.


--
-- Data for Name: message_20270111; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270111 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
\.


--
-- Data for Name: message_20270112; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270112 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
\.


--
-- Data for Name: message_20270113; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270113 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
\.


--
-- Data for Name: message_20270114; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270114 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
\.


--
-- Data for Name: message_20270115; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270115 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
\.


--
-- Data for Name: message_20270116; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270116 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
\.


--
-- Data for Name: message_20270117; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270117 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
\.


--
-- Data for Name: message_alias; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_alias (id, message_id) FROM stdin;
\.


--
-- Data for Name: outbox_identity; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.outbox_identity (id, owner, server_started_at, sweeps_from) FROM stdin;
d4b19358-3eec-4986-b0cc-ec9134ea951f	7729089366821118019/16384/16864	2027-01-10 08:14:15.268412+00	2027-01-10 08:14:18.507148+00
\.


--
-- Data for Name: page_token_key; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.page_token_key (key) FROM stdin;
\\x09055d3dfbeae75fde67909500b2307b581160a99c367673a5efe431f3e78b42
\.


--
-- Data for Name: partly_sent; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.partly_sent (message_id, class, client, provider, recipients, finished_at) FROM stdin;
\.


--
-- Data for Name: pending; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.pending (id, due_at, failed_at, expire_at, give_up_at, unknown_since, begun_at, last_attempt_at, token, lane, status, rounds, attempts, last_class, hold, ask_first, accepted_before, cancel_requested, open_recipients, provider, last_provider, last_code, provider_message_id, size_bytes, skipped, deferred_by, obstacle, waits_again, not_before, postponed_until, account, longest_wait_ms, possible_copies, crashes, due_before_restore) FROM stdin;
01a2fea9-9ee2-74b5-87a3-75f474f459e1	\N	2027-01-10 08:14:18.981055+00	\N	2027-01-13 08:14:18.850292+00	\N	\N	2027-01-10 08:14:18.885561+00	\N	2	FAILED_NOT_RETRYABLE	1	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N	relay	550 5.1.1	\N	2379	\N	\N	\N	f	2027-01-10 08:14:18.981055+00	\N	\N	259200000	\N	0	\N
01a2fea9-a6a6-73fe-8dcd-16e9c35688ca	\N	2027-01-10 08:14:20.903152+00	\N	2027-01-13 08:14:20.838136+00	\N	\N	2027-01-10 08:14:20.883122+00	\N	2	FAILED_NOT_RETRYABLE	0	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N		SUPPRESSED	\N	4005	\N	\N	\N	f	2027-01-10 08:14:20.903152+00	\N	\N	259200000	\N	0	\N
01a2fea9-cdff-7a58-9d34-de831d3da094	3000-01-01 00:00:00+00	\N	\N	2027-01-13 08:14:30.911114+00	2027-01-10 08:14:32.777843+00	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	t	f	f	f	\N	\N	\N	\N	\N	94	\N	\N	RESTORED	f	\N	\N	\N	259200000	\N	0	2027-01-10 08:14:30.911114+00
01a2fea9-d1c7-7cbb-a3a3-29db8c24a43f	3000-01-01 00:00:00+00	\N	\N	2027-01-13 08:14:31.879133+00	2027-01-10 08:14:32.777843+00	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	83	\N	\N	RESTORED	f	\N	\N	\N	259200000	\N	0	2027-01-10 08:14:31.879133+00
01a2fea9-d1f2-7da4-8408-54cd56a32ea1	3000-01-01 00:00:00+00	\N	\N	2027-01-25 08:14:31.919+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	108	\N	\N	RESTORED	f	\N	\N	\N	259200000	\N	0	2027-01-22 08:14:31.919+00
01a2fea9-dfe9-7414-b24b-74e282e6a7f0	2027-01-10 08:15:00.652068+00	\N	\N	2027-01-13 08:14:35.497227+00	2027-01-10 08:14:35.558917+00	\N	2027-01-10 08:14:55.609846+00	\N	5	REQUIRED_RESEND	1	3	UNAVAILABLE	f	f	f	f	{0}	\N	second	500 E-500	\N	164	[{"reason": "turned off by an operator", "provider": "leaving", "until_unknown": true}, {"until": "2027-01-10T08:15:15.558917Z", "reason": "held back to limit duplicates", "provider": "second"}]	\N	\N	f	2027-01-10 08:14:55.661745+00	\N	\\xd846e53986846e2ead7265601d684c0c09d496b90e1a9614b8482610c1b09a1c	259200000	[{"at": "2027-01-10T08:14:35.558917Z", "provider": "second"}, {"at": "2027-01-10T08:14:37.742419Z", "provider": "second"}, {"at": "2027-01-10T08:14:55.609846Z", "provider": "second"}]	1	\N
01a2fea9-e3a9-7f73-b3a6-9fb0f9683fae	2027-01-10 08:15:02.314601+00	\N	\N	2027-01-13 08:14:36.457064+00	\N	\N	2027-01-10 08:14:57.292102+00	\N	6	REQUIRED_RESEND	1	3	UNAVAILABLE	f	f	f	f	{0}	\N	second	500 E-500	\N	117	[{"until": "2027-01-10T08:15:17.240505Z", "reason": "held back to limit duplicates", "provider": "second"}]	\N	\N	f	2027-01-10 08:14:57.31935+00	\N	\N	259200000	[{"at": "2027-01-10T08:14:37.240505Z", "provider": "second"}, {"at": "2027-01-10T08:14:42.333469Z", "provider": "second"}, {"at": "2027-01-10T08:14:57.292102Z", "provider": "second"}]	0	\N
01a2feaa-3621-7107-a1e2-4715a223c5c1	\N	2027-01-10 08:14:57.739196+00	\N	2027-01-13 08:14:57.569893+00	\N	\N	2027-01-10 08:14:57.732093+00	\N	7	FAILED_NOT_RETRYABLE	0	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N		SUPPRESSED	\N	2373	\N	\N	\N	f	2027-01-10 08:14:57.739196+00	\N	\N	259200000	\N	0	\N
01a2feaa-3759-713d-b318-aa558642cf25	\N	2027-01-10 08:14:57.963634+00	\N	2027-01-13 08:14:57.881593+00	\N	\N	2027-01-10 08:14:57.953441+00	\N	7	FAILED_NOT_RETRYABLE	0	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N		SUPPRESSED	\N	3999	\N	\N	\N	f	2027-01-10 08:14:57.963634+00	\N	\N	259200000	\N	0	\N
01a2feaa-38df-77fe-9c99-fdde95cb49b1	2027-01-10 08:14:59.962167+00	\N	\N	2027-01-13 08:14:58.271069+00	\N	\N	\N	\N	8	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4004	\N	\N	CONTENT_NOT_READ	f	2027-01-10 08:14:58.962167+00	2027-01-10 08:14:59.962167+00	\N	259200000	\N	0	\N
01a2feaa-410c-7b0f-97b0-9dc0939dd25d	2027-01-10 08:15:00.364962+00	\N	\N	2027-01-13 08:15:00.364962+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2376	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-41ec-71ad-9188-9b494450842a	2027-01-10 08:15:00.588491+00	\N	\N	2027-01-13 08:15:00.588491+00	\N	\N	\N	\N	7	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2356	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-42ef-7c30-a33f-29587c4359a5	2027-01-10 08:15:00.8475+00	\N	\N	2027-01-13 08:15:00.8475+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2834	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-4419-7215-aeb6-fbd01435f938	2027-01-10 08:15:01.145023+00	\N	\N	2027-01-13 08:15:01.145023+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2834	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-45fb-702a-83b5-4e291390a871	2027-01-10 08:15:01.627196+00	\N	\N	2027-01-13 08:15:01.627196+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4002	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-46aa-76fd-913d-9af1685d9ee9	2027-01-10 08:15:01.802815+00	\N	\N	2027-01-13 08:15:01.802815+00	\N	\N	\N	\N	7	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3982	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-47b9-7076-94f1-54b8eca1d8b5	2027-01-10 08:15:02.073619+00	\N	\N	2027-01-13 08:15:02.073619+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4490	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-4916-70dc-932c-e0f043c51e33	2027-01-10 08:15:02.422495+00	\N	\N	2027-01-13 08:15:02.422495+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4490	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-4ad0-7cf8-80de-75b4bbef0a65	2027-01-10 08:15:02.8649+00	\N	\N	2027-01-13 08:15:02.8649+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3786	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-4ad0-740b-8450-5f492dfc6eff	2027-01-10 08:15:02.8649+00	\N	\N	2027-01-13 08:15:02.8649+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3787	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-4ad0-7d23-a82a-3e7db570bede	2027-01-10 08:15:02.8649+00	\N	\N	2027-01-13 08:15:02.8649+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3786	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2feaa-545b-7268-8985-ba5db9ecf932	2027-06-09 08:15:05.282+00	\N	\N	2027-06-12 08:15:05.282+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	104	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
\.


--
-- Data for Name: provider_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_check (provider, chains, account, account_changed_at, check_claimed_at, email_claimed_at, checked_at, result, failed_step, cause, reply, passed_at, failed_at, first_passed_at, cleared_at, sandbox_at, next_check_at, refused_logins, first_login_refused_at, last_login_refused_at, is_failure_costly, lacking_domains, finding_at, finding_cause, senders, announced_size, size_announced_at, usable_domains, recovered_at) FROM stdin;
gateway	{default}	\\x30aae55088a80ba5a58d21de811d05ab76b2b44e58b94f1c27a353874d8a5f0a	\N	\N	2027-01-10 08:14:17.809167+00	\N	\N				\N	\N	\N	2027-01-10 08:14:27.597726+00	\N	\N	0	\N	\N	f	{}	\N	\N	\N	\N	\N	\N	\N
leaving	{backed}	\\xa51794f198b7728aa8c741a16b95c909525c3d8896064b213446bef8edb540b2	\N	\N	2027-01-10 08:14:18.052743+00	\N	\N				\N	\N	\N	\N	\N	\N	0	\N	\N	f	{}	\N	\N	\N	\N	\N	\N	\N
relay	{mail}	\\x057e319847806e16ac0fcfe8b34326f3312b3465f681527e5ef7123188895708	\N	\N	2027-01-10 08:14:18.120121+00	\N	\N				\N	\N	\N	2027-01-10 08:14:27.780687+00	\N	\N	0	\N	\N	f	{}	\N	\N	\N	\N	\N	\N	\N
second	{backed,post}	\\xd846e53986846e2ead7265601d684c0c09d496b90e1a9614b8482610c1b09a1c	\N	\N	2027-01-10 08:14:18.157751+00	\N	\N				\N	\N	\N	2027-01-10 08:14:27.705139+00	\N	\N	0	\N	\N	f	{}	\N	\N	\N	\N	\N	\N	\N
halted	{halted}	\\x2ed922254af7f5cc9037a610a3eed5ba6977244c0c9eceb924707a5415e7de17	\N	\N	2027-01-10 08:14:17.957802+00	\N	\N				\N	\N	\N	2027-01-10 08:14:58.49701+00	\N	\N	0	\N	\N	f	{}	\N	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: provider_daily_count; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_daily_count (provider, day, recipients, hours) FROM stdin;
\.


--
-- Data for Name: provider_state; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_state (provider, kind, mode, open_until, reopened, resting_until, resting_reason, misconfigured_until, domains, version, changed_at, causes, put_back_at_version, mode_since, unavailable_since, demotions, put_back_at) FROM stdin;
gateway	http	on	\N	0	\N	\N	\N	{}	2	2027-01-10 08:14:27.592759+00	{}	2	2027-01-10 08:14:17.621223+00	\N	[]	2027-01-10 08:14:27.593488+00
second	http	on	\N	0	\N	\N	\N	{}	2	2027-01-10 08:14:27.699878+00	{}	2	2027-01-10 08:14:17.621223+00	\N	[]	2027-01-10 08:14:27.700283+00
relay	smtp	on	\N	0	\N	\N	\N	{}	2	2027-01-10 08:14:27.775518+00	{}	2	2027-01-10 08:14:17.621223+00	\N	[]	2027-01-10 08:14:27.776086+00
leaving	http	off	\N	0	\N	\N	\N	{}	2	2027-01-10 08:14:35.440655+00	{}	0	2027-01-10 08:14:35.440655+00	\N	[]	\N
halted	http	on	\N	0	\N	\N	\N	{}	3	2027-01-10 08:14:58.47916+00	{}	3	2027-01-10 08:14:58.47916+00	\N	[]	2027-01-10 08:14:58.479956+00
\.


--
-- Data for Name: provider_test_request; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_test_request (id, provider, requested_at, sender, recipient, is_claimed, steps, notice, full_email_id) FROM stdin;
\.


--
-- Data for Name: provider_traffic; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_traffic (provider, accepted_at, failed_at, failure_kind, failure_cause, failed_messages, last_event_at, suspended_at, post_refused_at, account_status_at, reactivated_at, failing_since, is_failure_costly, unmatched_event_at, refused_all_at, refused_senders) FROM stdin;
halted	2027-01-10 08:14:18.077974+00	\N	\N	\N	{}	\N	\N	\N	\N	\N	\N	f	\N	\N	{}
leaving	2027-01-10 08:14:18.115892+00	\N	\N	\N	{}	\N	\N	\N	\N	\N	\N	f	\N	\N	{}
gateway	2027-01-10 08:14:30.013193+00	\N	\N	\N	{01a2fea9-c953-7359-bebb-60781bc5a4dc}	\N	\N	\N	\N	\N	\N	f	\N	\N	{}
relay	2027-01-10 08:14:28.925162+00	2027-01-10 08:14:25.697179+00	OUTAGE	eof	{01a2fea9-b8d7-7999-b0ad-24920e38b44f}	\N	\N	\N	\N	\N	\N	t	\N	\N	{}
second	2027-01-10 08:14:18.241222+00	2027-01-10 08:14:57.310499+00	OUTAGE	500 E-500	{01a2fea9-e3a9-7f73-b3a6-9fb0f9683fae,01a2fea9-dfe9-7414-b24b-74e282e6a7f0,01a2fea9-e3a9-7f73-b3a6-9fb0f9683fae,01a2fea9-dfe9-7414-b24b-74e282e6a7f0,01a2fea9-e3a9-7f73-b3a6-9fb0f9683fae}	\N	\N	\N	\N	\N	2027-01-10 08:14:37.750955+00	f	\N	\N	{}
\.


--
-- Data for Name: refused_email; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.refused_email (id, refused_at, client, protocol, reason, detail, is_temporary, sender, recipients, other_addresses, subject, message_id_header, idempotency_key, correlation_id, search_text, is_seen) FROM stdin;
\.


--
-- Data for Name: report_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.report_check (provider, sent_until, event_position, messages, checked_at) FROM stdin;
gateway	2027-01-10 08:14:17.968531+00	0	0	2027-01-10 08:14:57.439928+00
\.


--
-- Data for Name: resend_cursor; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.resend_cursor (is_only, "position", due_at, resends_by_default, exceptions) FROM stdin;
\.


--
-- Data for Name: restore_marker; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.restore_marker (xact, database_oid, table_oid, written_at) FROM stdin;
1030	17357	17047	2027-01-10 08:14:32.777843+00
\.


--
-- Data for Name: sensitive_message; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.sensitive_message (id, size_bytes, is_marked_itself) FROM stdin;
01a2feaa-3621-7107-a1e2-4715a223c5c1	2373	t
01a2feaa-3759-713d-b318-aa558642cf25	3999	t
01a2feaa-41ec-71ad-9188-9b494450842a	2356	t
01a2feaa-44ba-7f4e-9cde-8362bb319732	2363	t
01a2feaa-46aa-76fd-913d-9af1685d9ee9	3982	t
01a2feaa-49d7-711d-81d1-c8481d6fc17e	3989	t
\.


--
-- Data for Name: statistics_accepted; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_accepted (minute, messages) FROM stdin;
29992814	34
29992815	16
\.


--
-- Data for Name: statistics_client; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_client (step, minute, client, reason, accepted, bounced, refused) FROM stdin;
1	29992814	news		2	0	0
5	29992810	news		2	0	0
20	29992800	news		2	0	0
1	29992814	shop		32	0	0
5	29992810	shop		32	0	0
1	29992815	shop		16	0	0
5	29992815	shop		16	0	0
20	29992800	shop		48	0	0
\.


--
-- Data for Name: statistics_delivery; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_delivery (minute, provider, sent, delivered, bounced, complained) FROM stdin;
29992800	gateway	23	0	0	0
29992800	relay	5	0	0	0
\.


--
-- Data for Name: statistics_provider; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_provider (step, minute, provider, sent, failures, latency) FROM stdin;
5	29992810	gateway	17	1	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,2,1,2,2,0,3,1,0,5,0,2}
5	29992810	relay	3	5	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,2,1,1,1,0,1}
20	29992800	gateway	17	1	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,2,1,2,2,0,3,1,0,5,0,2}
20	29992800	relay	3	5	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,2,1,1,1,0,1}
20	29992800	second	0	5	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,2,0,1,0,1}
1	29992814	gateway	17	1	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,2,1,2,2,0,3,1,0,5,0,2}
1	29992814	relay	3	5	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,2,1,1,1,0,1}
1	29992814	second	0	5	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,2,0,1,0,1}
5	29992810	second	0	5	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,2,0,1,0,1}
\.


--
-- Data for Name: statistics_provider_day; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_provider_day (provider, day, sent, taken_over, failed_attempts, delivered, bounced) FROM stdin;
gateway	2027-01-10	23	0	1	0	0
relay	2027-01-10	5	0	5	0	0
second	2027-01-10	0	0	5	0	0
\.


--
-- Data for Name: statistics_status; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_status (minute, counted_at, waiting, retrying, failed) FROM stdin;
29992814	2027-01-10 08:14:59.199713+00	4	2	5
29992815	2027-01-10 08:15:05.519668+00	16	2	4
\.


--
-- Data for Name: statistics_writer; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_writer (id, batch, minute) FROM stdin;
01a2fea9-9a65-77b9-9d93-a4b6a93d23a2	2	29992814
01a2fea9-b7f6-72da-84b2-4df2a8173dd5	1	29992814
01a2fea9-cd45-71e2-a6f4-4be03ab363a7	0	29992814
01a2fea9-d0fc-7097-a491-40c4d893fa5c	0	29992814
01a2fea9-da13-75f8-aded-632778d72232	0	29992814
01a2fea9-e2f8-736e-b4d5-fec0710106a7	5	29992814
01a2feaa-40a5-774c-a5a7-e45d97fa56be	1	29992815
\.


--
-- Data for Name: status_event; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.status_event ("position", ordinal, message_id, ended_at, received_at, status, client) FROM stdin;
\.


--
-- Data for Name: status_event_staged; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.status_event_staged (ordinal, message_id, ended_at, status, client) FROM stdin;
\.


--
-- Data for Name: status_subscription; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.status_subscription (client, kind, since, expires_at) FROM stdin;
\.


--
-- Data for Name: suppression; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.suppression (address, client, reason, created_at, provider, message_id, code, detail, added_at, import_id, second_reason, second_added_at, second_import_id) FROM stdin;
unknown-1@example.com		BOUNCE	2027-01-10 08:14:18.885561+00	relay	01a2fea9-9ee2-74b5-87a3-75f474f459e1	550 5.1.1	no such user	2027-01-10 08:14:18.963414+00	\N	\N	\N	\N
unknown-20@example.com		BOUNCE	2027-01-10 08:14:27.844306+00	relay	01a2fea9-c1eb-71d1-be33-7d6ec89c4b14	550 5.1.1	no such user	2027-01-10 08:14:27.904029+00	\N	\N	\N	\N
unknown-21@example.com		BOUNCE	2027-01-10 08:14:28.471239+00	relay	01a2fea9-c2ba-7b7f-a5ad-e6e28af27e37	550 5.1.1	no such user	2027-01-10 08:14:28.573014+00	\N	\N	\N	\N
unknown-22@example.com		BOUNCE	2027-01-10 08:14:29.325806+00	relay	01a2fea9-c7b7-7f98-8874-380b7697a740	550 5.1.1	no such user	2027-01-10 08:14:29.348348+00	\N	\N	\N	\N
\.


--
-- Data for Name: tally; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.tally (day, status, n, xact, is_opening, changed_at) FROM stdin;
2027-01-10	NOT_YET_SENT	1	857	f	2027-01-10 08:14:18.105146+00
2027-01-10	NOT_YET_SENT	-1	870	f	2027-01-10 08:14:18.354705+00
2027-01-10	IN_PROCESS	1	870	f	2027-01-10 08:14:18.354705+00
2027-01-10	IN_PROCESS	-1	872	f	2027-01-10 08:14:18.492386+00
2027-01-10	SUCCESS_SENT	1	872	f	2027-01-10 08:14:18.492386+00
2027-01-10	NOT_YET_SENT	1	876	f	2027-01-10 08:14:18.68791+00
2027-01-10	NOT_YET_SENT	-1	877	f	2027-01-10 08:14:18.721184+00
2027-01-10	IN_PROCESS	1	877	f	2027-01-10 08:14:18.721184+00
2027-01-10	IN_PROCESS	-1	878	f	2027-01-10 08:14:18.818298+00
2027-01-10	SUCCESS_SENT	1	878	f	2027-01-10 08:14:18.818298+00
2027-01-10	IN_PROCESS	1	879	f	2027-01-10 08:14:18.860803+00
2027-01-10	IN_PROCESS	-1	881	f	2027-01-10 08:14:18.981055+00
2027-01-10	FAILED_NOT_RETRYABLE	1	881	f	2027-01-10 08:14:18.981055+00
2027-01-10	NOT_YET_SENT	1	883	f	2027-01-10 08:14:19.234457+00
2027-01-10	NOT_YET_SENT	-1	884	f	2027-01-10 08:14:19.271551+00
2027-01-10	IN_PROCESS	1	884	f	2027-01-10 08:14:19.271551+00
2027-01-10	IN_PROCESS	-1	885	f	2027-01-10 08:14:19.356146+00
2027-01-10	SUCCESS_SENT	1	885	f	2027-01-10 08:14:19.356146+00
2027-01-10	IN_PROCESS	1	886	f	2027-01-10 08:14:19.487993+00
2027-01-10	IN_PROCESS	-1	887	f	2027-01-10 08:14:19.540348+00
2027-01-10	SUCCESS_SENT	1	887	f	2027-01-10 08:14:19.540348+00
2027-01-10	IN_PROCESS	1	888	f	2027-01-10 08:14:19.643406+00
2027-01-10	IN_PROCESS	-1	889	f	2027-01-10 08:14:19.682983+00
2027-01-10	SUCCESS_SENT	1	889	f	2027-01-10 08:14:19.682983+00
2027-01-10	IN_PROCESS	1	891	f	2027-01-10 08:14:19.951532+00
2027-01-10	IN_PROCESS	-1	893	f	2027-01-10 08:14:20.025137+00
2027-01-10	SUCCESS_SENT	1	893	f	2027-01-10 08:14:20.025137+00
2027-01-10	IN_PROCESS	1	894	f	2027-01-10 08:14:20.27244+00
2027-01-10	IN_PROCESS	-1	895	f	2027-01-10 08:14:20.317434+00
2027-01-10	SUCCESS_SENT	1	895	f	2027-01-10 08:14:20.317434+00
2027-01-10	IN_PROCESS	1	896	f	2027-01-10 08:14:20.453933+00
2027-01-10	IN_PROCESS	-1	898	f	2027-01-10 08:14:20.534065+00
2027-01-10	SUCCESS_SENT	1	898	f	2027-01-10 08:14:20.534065+00
2027-01-10	IN_PROCESS	1	900	f	2027-01-10 08:14:20.684092+00
2027-01-10	IN_PROCESS	-1	902	f	2027-01-10 08:14:20.742462+00
2027-01-10	SUCCESS_SENT	1	902	f	2027-01-10 08:14:20.742462+00
2027-01-10	IN_PROCESS	1	903	f	2027-01-10 08:14:20.86509+00
2027-01-10	IN_PROCESS	-1	904	f	2027-01-10 08:14:20.903152+00
2027-01-10	FAILED_NOT_RETRYABLE	1	904	f	2027-01-10 08:14:20.903152+00
2027-01-10	IN_PROCESS	1	905	f	2027-01-10 08:14:21.099013+00
2027-01-10	IN_PROCESS	-1	906	f	2027-01-10 08:14:21.124812+00
2027-01-10	SUCCESS_SENT	1	906	f	2027-01-10 08:14:21.124812+00
2027-01-10	IN_PROCESS	1	907	f	2027-01-10 08:14:21.342409+00
2027-01-10	IN_PROCESS	-1	908	f	2027-01-10 08:14:21.404618+00
2027-01-10	SUCCESS_SENT	1	908	f	2027-01-10 08:14:21.404618+00
2027-01-10	IN_PROCESS	1	909	f	2027-01-10 08:14:21.495299+00
2027-01-10	IN_PROCESS	-1	910	f	2027-01-10 08:14:21.559647+00
2027-01-10	SUCCESS_SENT	1	910	f	2027-01-10 08:14:21.559647+00
2027-01-10	IN_PROCESS	1	912	f	2027-01-10 08:14:21.805306+00
2027-01-10	IN_PROCESS	-1	913	f	2027-01-10 08:14:21.888325+00
2027-01-10	SUCCESS_SENT	1	913	f	2027-01-10 08:14:21.888325+00
2027-01-10	IN_PROCESS	1	915	f	2027-01-10 08:14:22.078987+00
2027-01-10	IN_PROCESS	-1	916	f	2027-01-10 08:14:22.170332+00
2027-01-10	SUCCESS_SENT	1	916	f	2027-01-10 08:14:22.170332+00
2027-01-10	NOT_YET_SENT	1	923	f	2027-01-10 08:14:23.491563+00
2027-01-10	NOT_YET_SENT	-1	924	f	2027-01-10 08:14:23.540978+00
2027-01-10	IN_PROCESS	1	924	f	2027-01-10 08:14:23.540978+00
2027-01-10	IN_PROCESS	-1	925	f	2027-01-10 08:14:23.58873+00
2027-01-10	SUCCESS_SENT	1	925	f	2027-01-10 08:14:23.58873+00
2027-01-10	IN_PROCESS	1	926	f	2027-01-10 08:14:23.695932+00
2027-01-10	IN_PROCESS	-1	927	f	2027-01-10 08:14:23.779851+00
2027-01-10	SUCCESS_SENT	1	927	f	2027-01-10 08:14:23.779851+00
2027-01-10	IN_PROCESS	1	944	f	2027-01-10 08:14:25.618916+00
2027-01-10	FAILED_OUTCOME_UNKNOWN	1	946	f	2027-01-10 08:14:25.714239+00
2027-01-10	IN_PROCESS	-1	946	f	2027-01-10 08:14:25.714239+00
2027-01-10	FAILED_OUTCOME_UNKNOWN	-1	949	f	2027-01-10 08:14:25.979948+00
2027-01-10	SUCCESS_SENT	1	949	f	2027-01-10 08:14:25.979948+00
2027-01-10	IN_PROCESS	1	966	f	2027-01-10 08:14:27.829497+00
2027-01-10	IN_PROCESS	-1	968	f	2027-01-10 08:14:27.912626+00
2027-01-10	FAILED_NOT_RETRYABLE	1	968	f	2027-01-10 08:14:27.912626+00
2027-01-10	NOT_YET_SENT	1	971	f	2027-01-10 08:14:28.382919+00
2027-01-10	CANCELED	1	971	f	2027-01-10 08:14:28.382919+00
2027-01-10	FAILED_NOT_RETRYABLE	-1	971	f	2027-01-10 08:14:28.382919+00
2027-01-10	NOT_YET_SENT	-1	974	f	2027-01-10 08:14:28.44962+00
2027-01-10	IN_PROCESS	1	974	f	2027-01-10 08:14:28.44962+00
2027-01-10	IN_PROCESS	-1	976	f	2027-01-10 08:14:28.587195+00
2027-01-10	FAILED_NOT_RETRYABLE	1	976	f	2027-01-10 08:14:28.587195+00
2027-01-10	NOT_YET_SENT	1	978	f	2027-01-10 08:14:28.839765+00
2027-01-10	CANCELED	1	978	f	2027-01-10 08:14:28.839765+00
2027-01-10	FAILED_NOT_RETRYABLE	-1	978	f	2027-01-10 08:14:28.839765+00
2027-01-10	NOT_YET_SENT	-1	981	f	2027-01-10 08:14:28.895974+00
2027-01-10	IN_PROCESS	1	981	f	2027-01-10 08:14:28.895974+00
2027-01-10	IN_PROCESS	-1	982	f	2027-01-10 08:14:28.934866+00
2027-01-10	SUCCESS_SENT	1	982	f	2027-01-10 08:14:28.934866+00
2027-01-10	IN_PROCESS	1	983	f	2027-01-10 08:14:29.193439+00
2027-01-10	IN_PROCESS	-1	984	f	2027-01-10 08:14:29.256433+00
2027-01-10	SUCCESS_SENT	1	984	f	2027-01-10 08:14:29.256433+00
2027-01-10	IN_PROCESS	1	986	f	2027-01-10 08:14:29.308831+00
2027-01-10	IN_PROCESS	-1	988	f	2027-01-10 08:14:29.358413+00
2027-01-10	FAILED_NOT_RETRYABLE	1	988	f	2027-01-10 08:14:29.358413+00
2027-01-10	IN_PROCESS	1	989	f	2027-01-10 08:14:29.541886+00
2027-01-10	IN_PROCESS	-1	990	f	2027-01-10 08:14:29.571398+00
2027-01-10	SUCCESS_SENT	1	990	f	2027-01-10 08:14:29.571398+00
2027-01-10	IN_PROCESS	1	994	f	2027-01-10 08:14:29.733038+00
2027-01-10	IN_PROCESS	-1	996	f	2027-01-10 08:14:29.774299+00
2027-01-10	FAILED_NOT_RETRYABLE	1	996	f	2027-01-10 08:14:29.774299+00
2027-01-10	REQUIRED_RESEND	1	998	f	2027-01-10 08:14:29.9288+00
2027-01-10	FAILED_NOT_RETRYABLE	-1	998	f	2027-01-10 08:14:29.9288+00
2027-01-10	REQUIRED_RESEND	-1	999	f	2027-01-10 08:14:29.964256+00
2027-01-10	IN_PROCESS	1	999	f	2027-01-10 08:14:29.964256+00
2027-01-10	SUCCESS_SENT	1	1001	f	2027-01-10 08:14:30.065059+00
2027-01-10	IN_PROCESS	-1	1001	f	2027-01-10 08:14:30.065059+00
2027-01-10	NOT_YET_SENT	1	1010	f	2027-01-10 08:14:30.939346+00
2027-01-10	NOT_YET_SENT	1	1012	f	2027-01-10 08:14:30.976618+00
2027-01-10	NOT_YET_SENT	1	1022	f	2027-01-10 08:14:31.895749+00
2027-01-10	NOT_YET_SENT	1	1024	f	2027-01-10 08:14:31.926543+00
2027-01-10	SUCCESS_SENT	1	1045	f	2027-01-10 08:14:34.276963+00
2027-01-10	NOT_YET_SENT	-1	1045	f	2027-01-10 08:14:34.276963+00
2027-01-10	NOT_YET_SENT	1	1065	f	2027-01-10 08:14:35.514259+00
2027-01-10	NOT_YET_SENT	-1	1066	f	2027-01-10 08:14:35.558917+00
2027-01-10	IN_PROCESS	1	1066	f	2027-01-10 08:14:35.558917+00
2027-01-10	NOT_YET_SENT	1	1080	f	2027-01-10 08:14:36.6194+00
2027-01-10	NOT_YET_SENT	-1	1084	f	2027-01-10 08:14:37.197027+00
2027-01-10	IN_PROCESS	1	1084	f	2027-01-10 08:14:37.197027+00
2027-01-10	IN_PROCESS	-1	1085	f	2027-01-10 08:14:37.298849+00
2027-01-10	REQUIRED_RESEND	1	1085	f	2027-01-10 08:14:37.298849+00
2027-01-10	IN_PROCESS	-1	1090	f	2027-01-10 08:14:37.769401+00
2027-01-10	REQUIRED_RESEND	1	1090	f	2027-01-10 08:14:37.769401+00
2027-01-10	REQUIRED_RESEND	-1	1097	f	2027-01-10 08:14:42.285996+00
2027-01-10	IN_PROCESS	1	1097	f	2027-01-10 08:14:42.285996+00
2027-01-10	IN_PROCESS	-1	1098	f	2027-01-10 08:14:42.365793+00
2027-01-10	REQUIRED_RESEND	1	1098	f	2027-01-10 08:14:42.365793+00
2027-01-10	REQUIRED_RESEND	-1	1100	f	2027-01-10 08:14:42.757861+00
2027-01-10	IN_PROCESS	1	1100	f	2027-01-10 08:14:42.757861+00
2027-01-10	IN_PROCESS	-1	1101	f	2027-01-10 08:14:42.78276+00
2027-01-10	REQUIRED_RESEND	1	1101	f	2027-01-10 08:14:42.78276+00
2027-01-10	REQUIRED_RESEND	-1	1110	f	2027-01-10 08:14:47.361037+00
2027-01-10	IN_PROCESS	1	1110	f	2027-01-10 08:14:47.361037+00
2027-01-10	IN_PROCESS	-1	1111	f	2027-01-10 08:14:47.409742+00
2027-01-10	REQUIRED_RESEND	1	1111	f	2027-01-10 08:14:47.409742+00
2027-01-10	REQUIRED_RESEND	-1	1122	f	2027-01-10 08:14:55.566965+00
2027-01-10	IN_PROCESS	1	1122	f	2027-01-10 08:14:55.566965+00
2027-01-10	IN_PROCESS	-1	1123	f	2027-01-10 08:14:55.661745+00
2027-01-10	REQUIRED_RESEND	1	1123	f	2027-01-10 08:14:55.661745+00
2027-01-10	REQUIRED_RESEND	-1	1125	f	2027-01-10 08:14:57.250822+00
2027-01-10	IN_PROCESS	1	1125	f	2027-01-10 08:14:57.250822+00
2027-01-10	IN_PROCESS	-1	1126	f	2027-01-10 08:14:57.31935+00
2027-01-10	REQUIRED_RESEND	1	1126	f	2027-01-10 08:14:57.31935+00
2027-01-10	NOT_YET_SENT	1	1131	f	2027-01-10 08:14:57.603338+00
2027-01-10	NOT_YET_SENT	-1	1133	f	2027-01-10 08:14:57.655852+00
2027-01-10	IN_PROCESS	1	1133	f	2027-01-10 08:14:57.655852+00
2027-01-10	IN_PROCESS	-1	1134	f	2027-01-10 08:14:57.739196+00
2027-01-10	FAILED_NOT_RETRYABLE	1	1134	f	2027-01-10 08:14:57.739196+00
2027-01-10	IN_PROCESS	1	1135	f	2027-01-10 08:14:57.910467+00
2027-01-10	IN_PROCESS	-1	1136	f	2027-01-10 08:14:57.963634+00
2027-01-10	FAILED_NOT_RETRYABLE	1	1136	f	2027-01-10 08:14:57.963634+00
2027-01-10	NOT_YET_SENT	1	1142	f	2027-01-10 08:14:58.314746+00
2027-01-10	NOT_YET_SENT	-1	1149	f	2027-01-10 08:14:58.567751+00
2027-01-10	IN_PROCESS	1	1149	f	2027-01-10 08:14:58.567751+00
2027-01-10	NOT_YET_SENT	1	1150	f	2027-01-10 08:14:58.962167+00
2027-01-10	IN_PROCESS	-1	1150	f	2027-01-10 08:14:58.962167+00
2027-01-10	NOT_YET_SENT	1	1160	f	2027-01-10 08:15:00.39306+00
2027-01-10	NOT_YET_SENT	1	1162	f	2027-01-10 08:15:00.617038+00
2027-01-10	NOT_YET_SENT	1	1164	f	2027-01-10 08:15:00.890182+00
2027-01-10	NOT_YET_SENT	1	1166	f	2027-01-10 08:15:01.153032+00
2027-01-10	NOT_YET_SENT	1	1168	f	2027-01-10 08:15:01.330396+00
2027-01-10	NOT_YET_SENT	-1	1170	f	2027-01-10 08:15:01.495767+00
2027-01-10	CANCELED	1	1170	f	2027-01-10 08:15:01.495767+00
2027-01-10	NOT_YET_SENT	1	1171	f	2027-01-10 08:15:01.646453+00
2027-01-10	NOT_YET_SENT	1	1173	f	2027-01-10 08:15:01.823419+00
2027-01-10	NOT_YET_SENT	1	1175	f	2027-01-10 08:15:02.085087+00
2027-01-10	NOT_YET_SENT	1	1177	f	2027-01-10 08:15:02.462731+00
2027-01-10	NOT_YET_SENT	1	1179	f	2027-01-10 08:15:02.635364+00
2027-01-10	NOT_YET_SENT	-1	1181	f	2027-01-10 08:15:02.807929+00
2027-01-10	CANCELED	1	1181	f	2027-01-10 08:15:02.807929+00
2027-01-10	NOT_YET_SENT	3	1182	f	2027-01-10 08:15:02.904665+00
2027-01-10	NOT_YET_SENT	1	1187	f	2027-01-10 08:15:04.938449+00
2027-01-10	CANCELED	1	1187	f	2027-01-10 08:15:04.938449+00
2027-01-10	FAILED_NOT_RETRYABLE	-1	1187	f	2027-01-10 08:15:04.938449+00
2027-01-10	NOT_YET_SENT	-1	1192	f	2027-01-10 08:15:05.138864+00
2027-01-10	CANCELED	1	1192	f	2027-01-10 08:15:05.138864+00
2027-01-10	NOT_YET_SENT	1	1194	f	2027-01-10 08:15:05.334708+00
2027-01-10	NOT_YET_SENT	1	1196	f	2027-01-10 08:15:05.377142+00
2027-01-10	NOT_YET_SENT	-1	1198	f	2027-01-10 08:15:05.409769+00
2027-01-10	CANCELED	1	1198	f	2027-01-10 08:15:05.409769+00
\.


--
-- Data for Name: test_email; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.test_email (id, provider, sender, recipient, sent_at, accepted, provider_message_id, failure_kind, cause, reply, awaited_until, delivered, bounce_reply) FROM stdin;
01a2fea9-9afa-70f3-b850-ff7b6e5d807c	gateway	shop@example.com	provider-tests@example.com	2027-01-10 08:14:17.95773+00	t	gateway-Postrider test of provider gateway	\N		accepted: 200	2027-01-10 09:14:18.004836+00	\N	
01a2fea9-9bc7-7693-a24d-f4ca7a98e7e1	leaving	shop@example.com	provider-tests@example.com	2027-01-10 08:14:18.115892+00	t	leaving-Postrider test of provider leaving	\N		accepted: 200	\N	\N	
01a2fea9-9b69-7221-b6e9-ca3fb790bd5c	halted	shop@example.com	provider-tests@example.com	2027-01-10 08:14:18.077974+00	t	halted-Postrider test of provider halted	\N		accepted: 200	\N	\N	
01a2fea9-9c43-7f53-ad5f-584c795114af	second	shop@example.com	provider-tests@example.com	2027-01-10 08:14:18.241222+00	t	second-Postrider test of provider second	\N		accepted: 200	\N	\N	
01a2fea9-9c20-7410-b7e6-222b224493ec	relay	shop@example.com	provider-tests@example.com	2027-01-10 08:14:18.237484+00	t	\N	\N		accepted: 250 2.0.0 kept as relay-1	\N	\N	
\.


--
-- Data for Name: unreported; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.unreported (message_id, sent_at, provider) FROM stdin;
\.


--
-- Data for Name: webhook_cursor; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.webhook_cursor (client, "position") FROM stdin;
\.


--
-- Data for Name: webhook_queue; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.webhook_queue ("position", queued_at, due_at, last_attempt_at, lease, attempts, client, last_error) FROM stdin;
\.


--
-- Data for Name: withheld_bounce; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.withheld_bounce (message_id, fingerprint, occurred_at, received_at, permanent, is_about_other_address, recipient_index, provider, bounce_reason, code, cause, detail) FROM stdin;
\.


--
-- Name: audit_log_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.audit_log_id_seq', 14, true);


--
-- Name: delivery_event_position_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.delivery_event_position_seq', 1799568900340422, true);


--
-- Name: event_ordinal; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.event_ordinal', 1799568900340278, true);


--
-- Name: lane_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.lane_id_seq', 8, true);


--
-- Name: _sqlx_migrations _sqlx_migrations_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider._sqlx_migrations
    ADD CONSTRAINT _sqlx_migrations_pkey PRIMARY KEY (version);


--
-- Name: alert_state alert_state_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.alert_state
    ADD CONSTRAINT alert_state_pkey PRIMARY KEY (singleton);


--
-- Name: audit_log audit_log_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.audit_log
    ADD CONSTRAINT audit_log_pkey PRIMARY KEY (key);


--
-- Name: blocked_recipient blocked_recipient_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.blocked_recipient
    ADD CONSTRAINT blocked_recipient_pkey PRIMARY KEY (message_id, recipient_index);


--
-- Name: chain_rehearsal chain_rehearsal_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.chain_rehearsal
    ADD CONSTRAINT chain_rehearsal_pkey PRIMARY KEY (chain);


--
-- Name: client_credential client_credential_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.client_credential
    ADD CONSTRAINT client_credential_pkey PRIMARY KEY (fingerprint);


--
-- Name: client_quota client_quota_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.client_quota
    ADD CONSTRAINT client_quota_pkey PRIMARY KEY (client);


--
-- Name: console_preview console_preview_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.console_preview
    ADD CONSTRAINT console_preview_pkey PRIMARY KEY (cookie_hash, form_hash);


--
-- Name: console_session console_session_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.console_session
    ADD CONSTRAINT console_session_pkey PRIMARY KEY (cookie_hash);


--
-- Name: content_mark content_mark_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.content_mark
    ADD CONSTRAINT content_mark_pkey PRIMARY KEY (id);


--
-- Name: copy_link copy_link_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.copy_link
    ADD CONSTRAINT copy_link_pkey PRIMARY KEY (client, idempotency_key);


--
-- Name: delivery_event delivery_event_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.delivery_event
    ADD CONSTRAINT delivery_event_pkey PRIMARY KEY (message_id, fingerprint);


--
-- Name: delivery_event_removed delivery_event_removed_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.delivery_event_removed
    ADD CONSTRAINT delivery_event_removed_pkey PRIMARY KEY (client);


--
-- Name: demotion_check demotion_check_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.demotion_check
    ADD CONSTRAINT demotion_check_pkey PRIMARY KEY (provider);


--
-- Name: dispatcher dispatcher_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.dispatcher
    ADD CONSTRAINT dispatcher_pkey PRIMARY KEY (id);


--
-- Name: ended_demotion ended_demotion_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.ended_demotion
    ADD CONSTRAINT ended_demotion_pkey PRIMARY KEY (provider, demotion);


--
-- Name: event event_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event
    ADD CONSTRAINT event_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270109 event_20270109_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270109
    ADD CONSTRAINT event_20270109_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270110 event_20270110_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270110
    ADD CONSTRAINT event_20270110_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270111 event_20270111_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270111
    ADD CONSTRAINT event_20270111_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270112 event_20270112_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270112
    ADD CONSTRAINT event_20270112_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270113 event_20270113_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270113
    ADD CONSTRAINT event_20270113_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270114 event_20270114_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270114
    ADD CONSTRAINT event_20270114_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270115 event_20270115_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270115
    ADD CONSTRAINT event_20270115_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270116 event_20270116_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270116
    ADD CONSTRAINT event_20270116_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270117 event_20270117_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270117
    ADD CONSTRAINT event_20270117_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: failing_alert_channel failing_alert_channel_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.failing_alert_channel
    ADD CONSTRAINT failing_alert_channel_pkey PRIMARY KEY (channel);


--
-- Name: idempotency idempotency_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.idempotency
    ADD CONSTRAINT idempotency_pkey PRIMARY KEY (client, key);


--
-- Name: intake_position intake_position_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.intake_position
    ADD CONSTRAINT intake_position_pkey PRIMARY KEY (source);


--
-- Name: lane lane_chain_priority_client_key; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.lane
    ADD CONSTRAINT lane_chain_priority_client_key UNIQUE (chain, priority, client);


--
-- Name: lane lane_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.lane
    ADD CONSTRAINT lane_pkey PRIMARY KEY (id);


--
-- Name: message message_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message
    ADD CONSTRAINT message_pkey PRIMARY KEY (id);


--
-- Name: message_20270109 message_20270109_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270109
    ADD CONSTRAINT message_20270109_pkey PRIMARY KEY (id);


--
-- Name: message_20270110 message_20270110_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270110
    ADD CONSTRAINT message_20270110_pkey PRIMARY KEY (id);


--
-- Name: message_20270111 message_20270111_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270111
    ADD CONSTRAINT message_20270111_pkey PRIMARY KEY (id);


--
-- Name: message_20270112 message_20270112_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270112
    ADD CONSTRAINT message_20270112_pkey PRIMARY KEY (id);


--
-- Name: message_20270113 message_20270113_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270113
    ADD CONSTRAINT message_20270113_pkey PRIMARY KEY (id);


--
-- Name: message_20270114 message_20270114_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270114
    ADD CONSTRAINT message_20270114_pkey PRIMARY KEY (id);


--
-- Name: message_20270115 message_20270115_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270115
    ADD CONSTRAINT message_20270115_pkey PRIMARY KEY (id);


--
-- Name: message_20270116 message_20270116_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270116
    ADD CONSTRAINT message_20270116_pkey PRIMARY KEY (id);


--
-- Name: message_20270117 message_20270117_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270117
    ADD CONSTRAINT message_20270117_pkey PRIMARY KEY (id);


--
-- Name: message_alias message_alias_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_alias
    ADD CONSTRAINT message_alias_pkey PRIMARY KEY (id);


--
-- Name: outbox_identity outbox_identity_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.outbox_identity
    ADD CONSTRAINT outbox_identity_pkey PRIMARY KEY (id);


--
-- Name: page_token_key page_token_key_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.page_token_key
    ADD CONSTRAINT page_token_key_pkey PRIMARY KEY (key);


--
-- Name: partly_sent partly_sent_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.partly_sent
    ADD CONSTRAINT partly_sent_pkey PRIMARY KEY (message_id, class);


--
-- Name: pending pending_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.pending
    ADD CONSTRAINT pending_pkey PRIMARY KEY (id);


--
-- Name: provider_check provider_check_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.provider_check
    ADD CONSTRAINT provider_check_pkey PRIMARY KEY (provider);


--
-- Name: provider_daily_count provider_daily_count_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.provider_daily_count
    ADD CONSTRAINT provider_daily_count_pkey PRIMARY KEY (provider, day);


--
-- Name: provider_state provider_state_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.provider_state
    ADD CONSTRAINT provider_state_pkey PRIMARY KEY (provider);


--
-- Name: provider_test_request provider_test_request_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.provider_test_request
    ADD CONSTRAINT provider_test_request_pkey PRIMARY KEY (id);


--
-- Name: provider_traffic provider_traffic_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.provider_traffic
    ADD CONSTRAINT provider_traffic_pkey PRIMARY KEY (provider);


--
-- Name: refused_email refused_email_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.refused_email
    ADD CONSTRAINT refused_email_pkey PRIMARY KEY (id);


--
-- Name: report_check report_check_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.report_check
    ADD CONSTRAINT report_check_pkey PRIMARY KEY (provider);


--
-- Name: resend_cursor resend_cursor_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.resend_cursor
    ADD CONSTRAINT resend_cursor_pkey PRIMARY KEY (is_only);


--
-- Name: sensitive_message sensitive_message_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.sensitive_message
    ADD CONSTRAINT sensitive_message_pkey PRIMARY KEY (id);


--
-- Name: statistics_accepted statistics_accepted_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.statistics_accepted
    ADD CONSTRAINT statistics_accepted_pkey PRIMARY KEY (minute);


--
-- Name: statistics_client statistics_client_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.statistics_client
    ADD CONSTRAINT statistics_client_pkey PRIMARY KEY (step, minute, client, reason);


--
-- Name: statistics_delivery statistics_delivery_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.statistics_delivery
    ADD CONSTRAINT statistics_delivery_pkey PRIMARY KEY (minute, provider);


--
-- Name: statistics_provider_day statistics_provider_day_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.statistics_provider_day
    ADD CONSTRAINT statistics_provider_day_pkey PRIMARY KEY (day, provider);


--
-- Name: statistics_provider statistics_provider_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.statistics_provider
    ADD CONSTRAINT statistics_provider_pkey PRIMARY KEY (step, minute, provider);


--
-- Name: statistics_status statistics_status_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.statistics_status
    ADD CONSTRAINT statistics_status_pkey PRIMARY KEY (minute);


--
-- Name: statistics_writer statistics_writer_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.statistics_writer
    ADD CONSTRAINT statistics_writer_pkey PRIMARY KEY (id);


--
-- Name: status_event status_event_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.status_event
    ADD CONSTRAINT status_event_pkey PRIMARY KEY (client, "position");


--
-- Name: status_event_staged status_event_staged_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.status_event_staged
    ADD CONSTRAINT status_event_staged_pkey PRIMARY KEY (ordinal);


--
-- Name: status_subscription status_subscription_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.status_subscription
    ADD CONSTRAINT status_subscription_pkey PRIMARY KEY (client, kind);


--
-- Name: suppression suppression_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.suppression
    ADD CONSTRAINT suppression_pkey PRIMARY KEY (address, client);


--
-- Name: test_email test_email_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.test_email
    ADD CONSTRAINT test_email_pkey PRIMARY KEY (id);


--
-- Name: unreported unreported_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.unreported
    ADD CONSTRAINT unreported_pkey PRIMARY KEY (message_id);


--
-- Name: webhook_cursor webhook_cursor_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.webhook_cursor
    ADD CONSTRAINT webhook_cursor_pkey PRIMARY KEY (client);


--
-- Name: webhook_queue webhook_queue_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.webhook_queue
    ADD CONSTRAINT webhook_queue_pkey PRIMARY KEY (client, "position");


--
-- Name: withheld_bounce withheld_bounce_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.withheld_bounce
    ADD CONSTRAINT withheld_bounce_pkey PRIMARY KEY (message_id, fingerprint);


--
-- Name: audit_log_by_action; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX audit_log_by_action ON postrider.audit_log USING btree (action, id);


--
-- Name: audit_log_by_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX audit_log_by_client ON postrider.audit_log USING btree (client, id);


--
-- Name: audit_log_by_client_and_action; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX audit_log_by_client_and_action ON postrider.audit_log USING btree ((((client || ' '::text) || action)), id);


--
-- Name: audit_log_by_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX audit_log_by_id ON postrider.audit_log USING btree (id) WHERE (id > 0);


--
-- Name: audit_log_by_message; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX audit_log_by_message ON postrider.audit_log USING gin (messages) WITH (fastupdate=off);


--
-- Name: audit_log_by_time; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX audit_log_by_time ON postrider.audit_log USING btree (at);


--
-- Name: copy_link_by_first; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX copy_link_by_first ON postrider.copy_link USING btree (first_id);


--
-- Name: delivery_event_stream; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX delivery_event_stream ON postrider.delivery_event USING btree (client, "position") WHERE (client IS NOT NULL);


--
-- Name: event_finished; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_finished ON ONLY postrider.event USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270109_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270109_finished_at_idx ON postrider.event_20270109 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_final; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_final ON ONLY postrider.event USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270109_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270109_message_id_idx ON postrider.event_20270109 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270109_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270109_provider_id ON postrider.event_20270109 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270110_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270110_finished_at_idx ON postrider.event_20270110 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270110_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270110_message_id_idx ON postrider.event_20270110 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270110_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270110_provider_id ON postrider.event_20270110 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270111_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270111_finished_at_idx ON postrider.event_20270111 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270111_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270111_message_id_idx ON postrider.event_20270111 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270111_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270111_provider_id ON postrider.event_20270111 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270112_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270112_finished_at_idx ON postrider.event_20270112 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270112_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270112_message_id_idx ON postrider.event_20270112 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270112_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270112_provider_id ON postrider.event_20270112 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270113_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270113_finished_at_idx ON postrider.event_20270113 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270113_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270113_message_id_idx ON postrider.event_20270113 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270113_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270113_provider_id ON postrider.event_20270113 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270114_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270114_finished_at_idx ON postrider.event_20270114 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270114_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270114_message_id_idx ON postrider.event_20270114 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270114_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270114_provider_id ON postrider.event_20270114 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270115_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270115_finished_at_idx ON postrider.event_20270115 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270115_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270115_message_id_idx ON postrider.event_20270115 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270115_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270115_provider_id ON postrider.event_20270115 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270116_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270116_finished_at_idx ON postrider.event_20270116 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270116_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270116_message_id_idx ON postrider.event_20270116 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270116_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270116_provider_id ON postrider.event_20270116 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270117_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270117_finished_at_idx ON postrider.event_20270117 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270117_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270117_message_id_idx ON postrider.event_20270117 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270117_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270117_provider_id ON postrider.event_20270117 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: idempotency_message; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX idempotency_message ON postrider.idempotency USING btree (message_id);


--
-- Name: message_20270109_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270109_client ON postrider.message_20270109 USING btree (client COLLATE "C", id);


--
-- Name: message_20270109_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270109_correlation_id ON postrider.message_20270109 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270109_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270109_other_recipients ON postrider.message_20270109 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270109_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270109_recipient ON postrider.message_20270109 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270109_scheduled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270109_scheduled ON postrider.message_20270109 USING btree (id, send_at) WHERE (send_at IS NOT NULL);


--
-- Name: message_20270110_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270110_client ON postrider.message_20270110 USING btree (client COLLATE "C", id);


--
-- Name: message_20270110_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270110_correlation_id ON postrider.message_20270110 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270110_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270110_other_recipients ON postrider.message_20270110 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270110_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270110_recipient ON postrider.message_20270110 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270110_scheduled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270110_scheduled ON postrider.message_20270110 USING btree (id, send_at) WHERE (send_at IS NOT NULL);


--
-- Name: message_20270111_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270111_client ON postrider.message_20270111 USING btree (client COLLATE "C", id);


--
-- Name: message_20270111_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270111_correlation_id ON postrider.message_20270111 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270111_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270111_other_recipients ON postrider.message_20270111 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270111_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270111_recipient ON postrider.message_20270111 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270111_scheduled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270111_scheduled ON postrider.message_20270111 USING btree (id, send_at) WHERE (send_at IS NOT NULL);


--
-- Name: message_20270112_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270112_client ON postrider.message_20270112 USING btree (client COLLATE "C", id);


--
-- Name: message_20270112_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270112_correlation_id ON postrider.message_20270112 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270112_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270112_other_recipients ON postrider.message_20270112 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270112_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270112_recipient ON postrider.message_20270112 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270112_scheduled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270112_scheduled ON postrider.message_20270112 USING btree (id, send_at) WHERE (send_at IS NOT NULL);


--
-- Name: message_20270113_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270113_client ON postrider.message_20270113 USING btree (client COLLATE "C", id);


--
-- Name: message_20270113_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270113_correlation_id ON postrider.message_20270113 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270113_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270113_other_recipients ON postrider.message_20270113 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270113_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270113_recipient ON postrider.message_20270113 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270113_scheduled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270113_scheduled ON postrider.message_20270113 USING btree (id, send_at) WHERE (send_at IS NOT NULL);


--
-- Name: message_20270114_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270114_client ON postrider.message_20270114 USING btree (client COLLATE "C", id);


--
-- Name: message_20270114_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270114_correlation_id ON postrider.message_20270114 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270114_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270114_other_recipients ON postrider.message_20270114 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270114_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270114_recipient ON postrider.message_20270114 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270114_scheduled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270114_scheduled ON postrider.message_20270114 USING btree (id, send_at) WHERE (send_at IS NOT NULL);


--
-- Name: message_20270115_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270115_client ON postrider.message_20270115 USING btree (client COLLATE "C", id);


--
-- Name: message_20270115_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270115_correlation_id ON postrider.message_20270115 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270115_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270115_other_recipients ON postrider.message_20270115 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270115_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270115_recipient ON postrider.message_20270115 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270115_scheduled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270115_scheduled ON postrider.message_20270115 USING btree (id, send_at) WHERE (send_at IS NOT NULL);


--
-- Name: message_20270116_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270116_client ON postrider.message_20270116 USING btree (client COLLATE "C", id);


--
-- Name: message_20270116_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270116_correlation_id ON postrider.message_20270116 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270116_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270116_other_recipients ON postrider.message_20270116 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270116_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270116_recipient ON postrider.message_20270116 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270116_scheduled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270116_scheduled ON postrider.message_20270116 USING btree (id, send_at) WHERE (send_at IS NOT NULL);


--
-- Name: message_20270117_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270117_client ON postrider.message_20270117 USING btree (client COLLATE "C", id);


--
-- Name: message_20270117_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270117_correlation_id ON postrider.message_20270117 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270117_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270117_other_recipients ON postrider.message_20270117 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270117_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270117_recipient ON postrider.message_20270117 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270117_scheduled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270117_scheduled ON postrider.message_20270117 USING btree (id, send_at) WHERE (send_at IS NOT NULL);


--
-- Name: message_alias_by_message; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_alias_by_message ON postrider.message_alias USING btree (message_id);


--
-- Name: outbox_identity_has_one_row; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX outbox_identity_has_one_row ON postrider.outbox_identity USING btree ((true));


--
-- Name: partly_sent_by_time; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX partly_sent_by_time ON postrider.partly_sent USING btree (finished_at);


--
-- Name: pending_behind_obstacle; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX pending_behind_obstacle ON postrider.pending USING btree (obstacle, id) WHERE ((obstacle IS NOT NULL) AND (status = ANY (ARRAY['NOT_YET_SENT'::postrider.status, 'REQUIRED_RESEND'::postrider.status])));


--
-- Name: pending_due; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX pending_due ON postrider.pending USING btree (lane, due_at) WHERE (due_at IS NOT NULL);


--
-- Name: pending_failed; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX pending_failed ON postrider.pending USING btree (failed_at) WHERE (failed_at IS NOT NULL);


--
-- Name: pending_failed_by_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX pending_failed_by_id ON postrider.pending USING btree (id) WHERE (failed_at IS NOT NULL);


--
-- Name: pending_possible_copies; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX pending_possible_copies ON postrider.pending USING btree (id) WHERE ((possible_copies IS NOT NULL) AND (failed_at IS NULL) AND (deferred_by IS NULL));


--
-- Name: refused_email_by_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX refused_email_by_client ON postrider.refused_email USING btree (client, reason, id);


--
-- Name: status_event_staged_by_time; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX status_event_staged_by_time ON postrider.status_event_staged USING btree (ended_at, ordinal);


--
-- Name: suppression_bounced; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX suppression_bounced ON postrider.suppression USING btree (created_at) WHERE ((reason = 'BOUNCE'::postrider.suppression_reason) AND (provider IS NOT NULL));


--
-- Name: suppression_complained; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX suppression_complained ON postrider.suppression USING btree (created_at) WHERE ((reason = 'COMPLAINT'::postrider.suppression_reason) AND (provider IS NOT NULL));


--
-- Name: tally_opening; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX tally_opening ON postrider.tally USING btree (xact) WHERE is_opening;


--
-- Name: tally_xact; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX tally_xact ON postrider.tally USING btree (xact);


--
-- Name: test_email_by_provider; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX test_email_by_provider ON postrider.test_email USING btree (provider, sent_at);


--
-- Name: unreported_oldest; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX unreported_oldest ON postrider.unreported USING btree (provider, sent_at);


--
-- Name: webhook_queue_due; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX webhook_queue_due ON postrider.webhook_queue USING btree (client, due_at, "position") WHERE (due_at IS NOT NULL);


--
-- Name: withheld_bounce_awaiting_outcome; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX withheld_bounce_awaiting_outcome ON postrider.withheld_bounce USING btree (message_id) WHERE (detail IS NOT NULL);


--
-- Name: event_20270109_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270109_finished_at_idx;


--
-- Name: event_20270109_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270109_message_id_idx;


--
-- Name: event_20270109_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270109_pkey;


--
-- Name: event_20270110_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270110_finished_at_idx;


--
-- Name: event_20270110_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270110_message_id_idx;


--
-- Name: event_20270110_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270110_pkey;


--
-- Name: event_20270111_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270111_finished_at_idx;


--
-- Name: event_20270111_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270111_message_id_idx;


--
-- Name: event_20270111_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270111_pkey;


--
-- Name: event_20270112_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270112_finished_at_idx;


--
-- Name: event_20270112_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270112_message_id_idx;


--
-- Name: event_20270112_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270112_pkey;


--
-- Name: event_20270113_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270113_finished_at_idx;


--
-- Name: event_20270113_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270113_message_id_idx;


--
-- Name: event_20270113_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270113_pkey;


--
-- Name: event_20270114_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270114_finished_at_idx;


--
-- Name: event_20270114_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270114_message_id_idx;


--
-- Name: event_20270114_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270114_pkey;


--
-- Name: event_20270115_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270115_finished_at_idx;


--
-- Name: event_20270115_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270115_message_id_idx;


--
-- Name: event_20270115_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270115_pkey;


--
-- Name: event_20270116_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270116_finished_at_idx;


--
-- Name: event_20270116_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270116_message_id_idx;


--
-- Name: event_20270116_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270116_pkey;


--
-- Name: event_20270117_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270117_finished_at_idx;


--
-- Name: event_20270117_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270117_message_id_idx;


--
-- Name: event_20270117_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270117_pkey;


--
-- Name: message_20270109_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270109_pkey;


--
-- Name: message_20270110_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270110_pkey;


--
-- Name: message_20270111_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270111_pkey;


--
-- Name: message_20270112_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270112_pkey;


--
-- Name: message_20270113_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270113_pkey;


--
-- Name: message_20270114_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270114_pkey;


--
-- Name: message_20270115_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270115_pkey;


--
-- Name: message_20270116_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270116_pkey;


--
-- Name: message_20270117_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270117_pkey;


--
-- Name: message keep_to_count; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER keep_to_count BEFORE UPDATE OF content ON postrider.message FOR EACH ROW WHEN (((old.to_count IS NULL) AND (cardinality(old.recipients) > 1))) EXECUTE FUNCTION postrider.keep_to_count();


--
-- Name: provider_state record_ended_demotions; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER record_ended_demotions AFTER UPDATE OF demotions ON postrider.provider_state FOR EACH ROW WHEN ((new.demotions <> old.demotions)) EXECUTE FUNCTION postrider.record_ended_demotions();


--
-- Name: provider_state set_put_back_at; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER set_put_back_at BEFORE UPDATE ON postrider.provider_state FOR EACH ROW WHEN ((new.put_back_at_version <> old.put_back_at_version)) EXECUTE FUNCTION postrider.set_put_back_at();


--
-- Name: provider_state set_times; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER set_times BEFORE UPDATE ON postrider.provider_state FOR EACH ROW EXECUTE FUNCTION postrider.set_provider_times();


--
-- Name: pending stage_failed; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER stage_failed AFTER UPDATE OF status ON postrider.pending FOR EACH ROW WHEN (((new.failed_at IS NOT NULL) AND (new.status <> old.status))) EXECUTE FUNCTION postrider.stage_failed();


--
-- Name: pending stage_finished; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER stage_finished AFTER DELETE ON postrider.pending REFERENCING OLD TABLE AS finished FOR EACH STATEMENT EXECUTE FUNCTION postrider.stage_finished();


--
-- Name: pending stage_refused; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER stage_refused AFTER INSERT ON postrider.pending FOR EACH ROW WHEN ((new.failed_at IS NOT NULL)) EXECUTE FUNCTION postrider.stage_failed();


--
-- Name: console_preview console_preview_cookie_hash_fkey; Type: FK CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.console_preview
    ADD CONSTRAINT console_preview_cookie_hash_fkey FOREIGN KEY (cookie_hash) REFERENCES postrider.console_session(cookie_hash) ON DELETE CASCADE;


--
-- PostgreSQL database dump complete
--


