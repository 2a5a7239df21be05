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
    -- An older version takes only the row's lock.
    insert into provider_daily_count as known (provider, day, recipients)
    values (provider_name, today, 0)
    on conflict (provider, day) do update
    set recipients = known.recipients
    where false;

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
-- Name: erase_metadata(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.erase_metadata() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    new.metadata := '';
    return new;
end
$$;


--
-- Name: FUNCTION erase_metadata(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.erase_metadata() IS 'A trigger that erases the metadata of a message with its tags. Only 0.17.0 needs it.';


--
-- Name: final_columns(postrider.status, integer, integer, timestamp with time zone, postrider.class, text, text, text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.final_columns(status postrider.status, rounds integer, attempts integer, last_attempt_at timestamp with time zone, last_class postrider.class, last_provider text, last_code text, last_provider_message_id text) RETURNS TABLE(status postrider.status, finished_at timestamp with time zone, rounds integer, attempts integer, last_attempt_at timestamp with time zone, last_class postrider.class, last_provider text, last_code text, last_provider_message_id text)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select
        status, now(), rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id
    where status in ('EXPIRED', 'CANCELED', 'SUCCESS_SENT')
$$;


--
-- Name: FUNCTION final_columns(status postrider.status, rounds integer, attempts integer, last_attempt_at timestamp with time zone, last_class postrider.class, last_provider text, last_code text, last_provider_message_id text); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.final_columns(status postrider.status, rounds integer, attempts integer, last_attempt_at timestamp with time zone, last_class postrider.class, last_provider text, last_code text, last_provider_message_id text) IS 'The columns of the event that finishes a message. Returns no row unless the status is SUCCESS_SENT, EXPIRED or CANCELED.';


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
-- Name: interrupted_attempt(timestamp with time zone, integer); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.interrupted_attempt(begun_at timestamp with time zone, round integer) RETURNS TABLE(started_at timestamp with time zone, round integer, class postrider.class, scope postrider.scope, code text)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select begun_at, round, 'OUTCOME_UNKNOWN'::class, 'WIRE'::scope, 'takeover'
    where begun_at is not null
$$;


--
-- Name: FUNCTION interrupted_attempt(begun_at timestamp with time zone, round integer); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.interrupted_attempt(begun_at timestamp with time zone, round integer) IS 'The attempt that a lost lease has interrupted. It counts like a connection that was lost before the answer. Returns no row if no attempt had begun.';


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
        select message.sender, message.accepted_at, message.recipients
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
-- Name: record_restore(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.record_restore() RETURNS void
    LANGUAGE sql
    AS $$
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


--
-- Name: FUNCTION record_restore(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.record_restore() IS 'Gives each held message an unknown outcome, unless its send_at is still ahead.';


--
-- Name: send_at_of(uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.send_at_of(wanted uuid) RETURNS timestamp with time zone
    LANGUAGE plpgsql STABLE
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
-- Name: set_paused_since(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.set_paused_since() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    if tg_op = 'INSERT' or new.paused <> old.paused then
        new.paused_since := case when new.paused then now() end;
    end if;
    return new;
end
$$;


--
-- Name: FUNCTION set_paused_since(); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.set_paused_since() IS 'A trigger that records when a lane was paused. Only 0.17.0 needs it.';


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
-- Name: unsent_without_copy(uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.unsent_without_copy(wanted uuid) RETURNS smallint[]
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
begin
    if not exists (select from copy_family(wanted) where replaces is distinct from '{}') then
        return null;
    end if;
    return without_copy(wanted, array(
        select recipient::smallint
        from message
        cross join unsent_recipients(wanted, cardinality(message.recipients), wanted, wanted)
        where message.id = wanted
        order by recipient
    ));
end
$$;


--
-- Name: FUNCTION unsent_without_copy(wanted uuid); Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON FUNCTION postrider.unsent_without_copy(wanted uuid) IS 'The recipients that no provider has accepted, and for whom no copy replaces the message. Null if no copy replaces it for anybody.';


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

COMMENT ON COLUMN postrider.event.cancel_cause IS 'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';


--
-- Name: event_20270108; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270108 (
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
-- Name: COLUMN event_20270108.message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.message_id IS 'The ID of the message.';


--
-- Name: COLUMN event_20270108.ordinal; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.ordinal IS 'Orders the events of a message.';


--
-- Name: COLUMN event_20270108.at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.at IS 'When it happened. For an attempt, when it began.';


--
-- Name: COLUMN event_20270108.kind; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.kind IS 'What happened. TAKEOVER: a dispatcher lost its lease or, without a provider, the database was restored. LATE_OUTCOME: an outcome arrived without the lease, from a dispatcher, a delivery event or an operator.';


--
-- Name: COLUMN event_20270108.round; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.round IS 'The round of the attempt, from 1.';


--
-- Name: COLUMN event_20270108.class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.class IS 'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';


--
-- Name: COLUMN event_20270108.scope; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.scope IS 'What the outcome is about, such as a recipient, the message or the provider.';


--
-- Name: COLUMN event_20270108.duration_us; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.duration_us IS 'How long the attempt took.';


--
-- Name: COLUMN event_20270108.provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.provider IS 'The provider of the attempt. The empty string if Postrider itself refused.';


--
-- Name: COLUMN event_20270108.code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.code IS 'The reply code.';


--
-- Name: COLUMN event_20270108.detail; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.detail IS 'The text of the reply or error. It may contain addresses.';


--
-- Name: COLUMN event_20270108.provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.provider_message_id IS 'The ID that the provider gave the email.';


--
-- Name: COLUMN event_20270108.offered; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.offered IS 'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';


--
-- Name: COLUMN event_20270108.verdicts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.verdicts IS 'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';


--
-- Name: COLUMN event_20270108.status; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.status IS 'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';


--
-- Name: COLUMN event_20270108.finished_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.finished_at IS 'In the final event: when the message finished.';


--
-- Name: COLUMN event_20270108.rounds; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.rounds IS 'In the final event: the last value of pending.rounds.';


--
-- Name: COLUMN event_20270108.attempts; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.attempts IS 'In the final event: the last value of pending.attempts.';


--
-- Name: COLUMN event_20270108.last_attempt_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.last_attempt_at IS 'In a final event that is not an attempt: pending.last_attempt_at.';


--
-- Name: COLUMN event_20270108.last_class; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.last_class IS 'In a final event that is not an attempt: pending.last_class.';


--
-- Name: COLUMN event_20270108.last_provider; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.last_provider IS 'In a final event that is not an attempt: pending.last_provider.';


--
-- Name: COLUMN event_20270108.last_code; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.last_code IS 'In a final event that is not an attempt: pending.last_code.';


--
-- Name: COLUMN event_20270108.last_provider_message_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.last_provider_message_id IS 'In a final event that is not an attempt: pending.provider_message_id.';


--
-- Name: COLUMN event_20270108.skipped; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.skipped IS 'The providers skipped in this round since the previous attempt, each with its reason.';


--
-- Name: COLUMN event_20270108.cancel_cause; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.event_20270108.cancel_cause IS 'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';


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

COMMENT ON COLUMN postrider.event_20270109.cancel_cause IS 'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';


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

COMMENT ON COLUMN postrider.event_20270110.cancel_cause IS 'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';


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

COMMENT ON COLUMN postrider.event_20270111.cancel_cause IS 'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';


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

COMMENT ON COLUMN postrider.event_20270112.cancel_cause IS 'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';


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

COMMENT ON COLUMN postrider.event_20270113.cancel_cause IS 'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';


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

COMMENT ON COLUMN postrider.event_20270114.cancel_cause IS 'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';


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

COMMENT ON COLUMN postrider.event_20270115.cancel_cause IS 'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';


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

COMMENT ON COLUMN postrider.event_20270116.cancel_cause IS 'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';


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
-- Name: message_20270108; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270108 (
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
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270108 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: COLUMN message_20270108.id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.id IS 'A UUIDv7. Its day in UTC decides the partition.';


--
-- Name: COLUMN message_20270108.client; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.client IS 'The client that sent the email.';


--
-- Name: COLUMN message_20270108.accepted_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.accepted_at IS 'When Postrider accepted the email.';


--
-- Name: COLUMN message_20270108.chain; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.chain IS 'The chain that was chosen at acceptance. pending.lane has the current one.';


--
-- Name: COLUMN message_20270108.priority; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.priority IS 'The priority of its lane.';


--
-- Name: COLUMN message_20270108.unknown_outcome; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.unknown_outcome IS 'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';


--
-- Name: COLUMN message_20270108.sender; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.sender IS 'The From address.';


--
-- Name: COLUMN message_20270108.recipients; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.recipients IS 'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';


--
-- Name: COLUMN message_20270108.tags; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.tags IS 'The tags that the caller gave.';


--
-- Name: COLUMN message_20270108.document_type; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.document_type IS 'The kind of document that the caller named, such as INVOICE.';


--
-- Name: COLUMN message_20270108.correlation_id; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.correlation_id IS 'The ID that links the email to a request or record of the caller.';


--
-- Name: COLUMN message_20270108.traceparent; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.traceparent IS 'The W3C trace context that the spans of its rounds continue. Empty if there is none.';


--
-- Name: COLUMN message_20270108.tracestate; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.tracestate IS 'The W3C tracestate that belongs to traceparent.';


--
-- Name: COLUMN message_20270108.idempotency_key; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.idempotency_key IS 'The key of its row in idempotency, if it has one.';


--
-- Name: COLUMN message_20270108.size_bytes; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.size_bytes IS 'The size of the content before compression or upload. 0 if the content was removed.';


--
-- Name: COLUMN message_20270108.content_version; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.content_version IS 'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';


--
-- Name: COLUMN message_20270108.content; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.content IS 'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';


--
-- Name: COLUMN message_20270108.metadata; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.metadata IS 'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';


--
-- Name: COLUMN message_20270108.send_at; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.send_at IS 'The time for which it was scheduled. Null if it was due at acceptance.';


--
-- Name: COLUMN message_20270108.to_count; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON COLUMN postrider.message_20270108.to_count IS 'How many of the recipients are in To. Null: read it from content with count_to.';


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
    is_opening boolean DEFAULT false NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='1000', autovacuum_vacuum_insert_scale_factor='0', autovacuum_vacuum_insert_threshold='10000', autovacuum_vacuum_cost_delay='0', vacuum_truncate='false');

ALTER TABLE ONLY postrider.tally REPLICA IDENTITY FULL;


--
-- Name: TABLE tally; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.tally IS 'Changes in the number of messages by day of acceptance and status. Their sum is the count.';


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
    cause text
);


--
-- Name: TABLE withheld_bounce; Type: COMMENT; Schema: postrider; Owner: -
--

COMMENT ON TABLE postrider.withheld_bounce IS 'Bounces from a provider that had answered with a server error. A confirmation copies them to delivery_event.';


--
-- Name: event_20270108; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270108 FOR VALUES FROM ('01a2f298-5800-0000-0000-000000000000') TO ('01a2f7be-b400-0000-0000-000000000000');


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
-- Name: message_20270108; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270108 FOR VALUES FROM ('01a2f298-5800-0000-0000-000000000000') TO ('01a2f7be-b400-0000-0000-000000000000');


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
-- Data for Name: _sqlx_migrations; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider._sqlx_migrations (version, description, installed_on, success, checksum, execution_time) FROM stdin;
1	outbox	2027-01-09 15:43:55.199244+00	t	\\x24385eb7cc7647587f3f54a26d9a0bce9ccf0487efd6de330f642d81ec1be06cd4ffce2efb5dceb4fc211694d2d27a66	38824437
2	counts and presence	2027-01-09 15:43:55.199244+00	t	\\xe7e5a6c3aa841566156d2629180297e28def16b30f7a21ce456f86d91a2ab418a1e781ce08921596356841723fc429ba	20363204
3	provider state	2027-01-09 15:43:55.199244+00	t	\\xbf55b055c34a64b1979d3182387d227a2732c6a69a9b006defc5a56a5bc32b5549be18c4ff8070c8e3b01f815c7abe34	11595908
4	decisions	2027-01-09 15:43:55.199244+00	t	\\x3dd09abf9c5c6c9af18a8044331ec7d1210f39e9c9f94af761e2a8245ee50b8193210317bb49bfc6b9e9fe1c7bfbcf97	3316300
5	failed by id	2027-01-09 15:43:55.199244+00	t	\\x629a4e5d1467617c7c2f5c0d7cb839c2aeee0cc74ba0ec0c0e410a01dc92c3ae715223d8e3b32de954f4967ca0aa515c	2348444
6	deferrals	2027-01-09 15:43:55.199244+00	t	\\x47634343bf924dba1f52f0446a97d90714c96854765766180d5c7f4ae5e95e5a60bb2cf46b58d12c00a5e99e4d58fe08	3132757
7	obstacles	2027-01-09 15:43:55.199244+00	t	\\xce21a1068d37b5670db32f2b6daf1cf1a7e10a348d4c27e698013182030d74a3f946920f909c9db82181c4e8e6553c21	2616004
8	attempts	2027-01-09 15:43:55.199244+00	t	\\x010fdf0722525f6db160b5b394b56bdc1687f2dc126dbd601d07061e41dbf5b784e86f1b875d7e12927546ef729964fb	4381199
9	client quota	2027-01-09 15:43:55.199244+00	t	\\x0e06963bc8751e7ab084d7130eabb963456fc90e2f2d492df3348dc74c2f8fa26bf1e74f8a047b8dab9aa4278213a2df	6292645
10	provider causes	2027-01-09 15:43:55.199244+00	t	\\xaa8dcf27a6dd1e103fdec03c3d5864ac03c685b13867801f5d9d6ce2e35f95aa891204ed6fb4af283298eacd5fbcef55	2976099
11	waiting	2027-01-09 15:43:55.199244+00	t	\\x7d05ccc48f3d615deac1023663c96ee0fcca16ea3ea0f137ae125114cf65133610361c24fc6dea27ec86c2ecf12e1062	2871571
12	delivery events	2027-01-09 15:43:55.199244+00	t	\\x6d52d4ef9599a7aabeb651eebd91d8367c67c6986b610c5011ae858a08ce026007554adc26fb5b6a498f89d868b2d9b9	26716560
13	suppression check	2027-01-09 15:43:55.199244+00	t	\\xa3afcf22b41ab666fa9a85c6d0994e0a2fb45c64b39bbe1243c07c6fc396d6f10523f5961356bd5d1d85879398e7ffee	1706005
14	webhooks	2027-01-09 15:43:55.199244+00	t	\\x48dcbbe0eefad1507b9a157f65a2bb7cada88063391a5b10e68aba01d84c0b6cb88106cbe39dc05e1275b71cc3e48b8b	12699285
15	unreported	2027-01-09 15:43:55.199244+00	t	\\x91ba5de71f632db72bd36b257920e5a1d3b91e6aa065f8006a87506cfd36fa739d5b6a30fa6cb6563c8ad173d1089600	12981437
16	message aliases	2027-01-09 15:43:55.199244+00	t	\\xf59785149ec0f291016df5020369d50c9f5812053d81e2a7174ad0ed4892b93c3afa2d0d0ab330fe65594170df453561	5007910
17	intake position	2027-01-09 15:43:55.199244+00	t	\\x8b93c388b8c21632db8a7b0de64f1d80f563b4e7a21fce8686ef435038d11e7412284bb34da217984f84d5c9a6564016	4768753
18	audit log	2027-01-09 15:43:55.199244+00	t	\\x07073efad59f300fba9858c8c4afccf5ae6ca458bddb050ebd1803c5727d9173bc53e6ea963ed9720f625bee09213179	12249442
19	statistics	2027-01-09 15:43:55.199244+00	t	\\xf0e7115b6eec9ac63a89f60eca4ee790d3864d291558624f487c0c6dd3d33f5ef23289f053d2a95a1da76eb0f44bb639	16478943
20	console sessions	2027-01-09 15:43:55.199244+00	t	\\x32c93ba17e6772fe508bb709e32691c472566432f5e5985f00ccfebc5eed0f680d8f250d102d181ecd03caef7259e774	6024387
21	lane paused since	2027-01-09 15:43:55.199244+00	t	\\x5561e0f228150c65f40e4e73c336562bee8afe99bf6c0e9e953edc39903ff17ffd08926408e4aa4631d4a1dfcab6ad16	2198839
22	submitted forms	2027-01-09 15:43:55.199244+00	t	\\xccc366aed39c3a46666a2de1f99abe3b6d1b0d2fc56298a90da06f8f424b753b15053717416d9de10715fc98aac1f42f	1774878
23	suppression origin	2027-01-09 15:43:55.199244+00	t	\\x0a1d753f8c3debf7a6f60dc83722dbdca733d53c16ab59e390bacd97dc8207f7945b2620849e82310528a0dbac6b1db4	2095519
24	intake failure	2027-01-09 15:43:55.199244+00	t	\\x259142c887181967737027e66e0e6eb1be4039b1f0b687192a3d4c774309eab14baea8616e45d148d4fa65acbd4fb12f	3037568
25	tally replica identity	2027-01-09 15:43:55.199244+00	t	\\xc7b311514e70eb2bf288e83303df3013500fa6216843436e4dd2e7dd995ac2661c6086545561525528839a08a39af61e	1717274
26	suppression second reason	2027-01-09 15:43:55.199244+00	t	\\x08ab2f200f298ebdd64287f4f56ac5632cb1e80f6b47a45653f07a5f75bd8e0c213c3b79f97eb652c87d3cc7096ab242	1467544
27	provider checks	2027-01-09 15:43:55.199244+00	t	\\x596942a54aa041460fa727d775aa90458ee90ae0f359e4ee0b434dc6293813bdf477f2064e8696dac180e90ec575b4f9	24165848
28	status events	2027-01-09 15:43:55.199244+00	t	\\xcf5cfe1b3057e576e344e328920c88825fce96facc63efffaf643c4b67b69cf0b893db7c8c91053c2e1c359d3610f1e4	17137665
29	reload failure	2027-01-09 15:43:55.199244+00	t	\\x51385572529a191713023ae675b95aca8190e1edf22b510da3b8e62e1a1f99a745ee4490e51d2a5f043c3171d55aa37e	3402770
30	sensitive messages	2027-01-09 15:43:55.199244+00	t	\\x7a31c4b43a2e6a46f8ac5262e6023fe172fe61edc5415753ed95cd20080383c4f08090bb725ccb8c2341a692789840b8	3357715
31	recipient hashes	2027-01-09 15:43:55.199244+00	t	\\xee3cdff6bf98d776053cd353c50953005196a224850556e37838735cd37fb2b6ce565acd5920d70d92ab45fae636cee8	1718999
32	copy links	2027-01-09 15:43:55.199244+00	t	\\xdbe9754eade7483c4c8a5eee7ae03b2a2f6593526eb6955f654295d5ee2cec8bcc7ff493fb1c95f808db2a4c4d674283	5708962
33	delivery statistics	2027-01-09 15:43:55.199244+00	t	\\x5ad876352fc9066e18e9cda219711d27fc0ded8453adfed3da0b66e42df841c627cb8aaa32a4e2d54a71a1541d6ab589	5271621
34	packed content	2027-01-09 15:43:55.199244+00	t	\\x442614d0f8009d8becfbd9afb117e007c0826976cca7f9afbe101630b5886c12b5834acfc8ccc1b5191d65b415e8ef71	6684636
35	idempotency limits	2027-01-09 15:43:55.199244+00	t	\\x33c96c8ce6319fa14f554bf1c8e877bbd3eeb3298c94b9aec060551e3ac9e0adf0ae252ce72b9f97377653ca6e60c2e1	1300976
36	check backoff	2027-01-09 15:43:55.199244+00	t	\\x05cdf56f3cf5bc26b057dacfbf473eb0b8056b10c67c6c88090fa104f7f8825b51130ef548d397c2b1577dadf59e89ac	5807472
37	content marks	2027-01-09 15:43:55.199244+00	t	\\x9d5abe79d3bb1c7bf7fcf8ed73d8ac2bb8d1622e14657ce1b9e7c5fb9263a102760a8e3a6c8e7c058bac2ac3ac7b3882	5310361
38	accounts and sequences	2027-01-09 15:43:55.199244+00	t	\\xa9afa33b452136246af850c7e1a9b308bd8076f9b9dc8bbd0e5f6402ddfd2863a3a96c5e984cd13f10616dd3f0a074c2	3032640
39	session keys	2027-01-09 15:43:55.199244+00	t	\\x2d59c0f87e28834d41ff4df192df6f25e9db5d81a48cec003f1aa4b208ddb920a8f3bba2e9b0c8c3799f1a1b3c8204c0	1641851
40	event causes	2027-01-09 15:43:55.199244+00	t	\\x0c33b586e5ee3b6f5b3e35eda1fbefdf15c32063b0d7f505e23a74d29367652d52523ccad59066436ca9170fcd961491	10436488
41	demotions	2027-01-09 15:43:55.199244+00	t	\\xc1816dfbccbc44476f220725ee0b30d70a9d440405079dbc7c1338490cdb1eab212290373f2ff4d06ee98a2cd950a7aa	9321064
42	copy recipients	2027-01-09 15:43:55.199244+00	t	\\xa91a5f4e5fd16ebea2db3ea9bbaf2903123f45eb4c72e22419c848b4c56d6b72a220a53d1b1a92be6e46cd9a3aad1e22	1880375
44	ended demotions	2027-01-09 15:43:55.199244+00	t	\\x7b454d05ca7be26acc33fa96d8222271d8bcaafee85223e965d06fc7ad94007b7b3ca699e06b99eb0f20e02edf8028c8	9211610
45	process problems	2027-01-09 15:43:55.199244+00	t	\\xe946647fcbdcf6867eefb519b4392db53a51cb8a95e3ce75be909680fb0441524f00d8cfda95ff2f1146e92f5f7539ea	1348768
46	alert state	2027-01-09 15:43:55.199244+00	t	\\x4e9f1d54d96a4734d854cf3e5b684e7e0726f8ac9da2a8f960a8a263324d100e3a18965d2519b600a4242df2289ef5a1	5288618
47	client statistics	2027-01-09 15:43:55.199244+00	t	\\x0d1cf9b36b179d42cadba99d08d04223a9828a49d31271e3b6cedf4aeef98db8d3c15ca3d085f621d67e411a9d4ccd72	5519374
48	notice requests	2027-01-09 15:43:55.199244+00	t	\\x2f12d316d71b0f2b1e97b6679c7ed8d25d6ec7c4807d88bf4860b9234230ac1305dc0a901eecbb76856227f508203ee2	1505655
49	provider daily limit	2027-01-09 15:43:55.199244+00	t	\\x38c14521fe9b17541d303cb73afb664896e5e06ef89ea7684c53d0870e48850c0eeae3e2f579bef8d0465db82cd11634	8307441
50	refused event posts	2027-01-09 15:43:55.199244+00	t	\\x6c35291f5345c47289daf7c9c616c43d0d84b4e3d23c59aa79cc916cd643ed4ed4fa31364cbd2460b578ca7ce47006a2	2371592
51	refused emails	2027-01-09 15:43:55.199244+00	t	\\xe2a8ba313e9e7c2274b5e30f6e69d526f3b0e4910cc6be2eed4adbb44bfc3967516aa28c4d9c0d83e23afbb78ccf8bcf	7721678
52	recent bounce entries	2027-01-09 15:43:55.199244+00	t	\\xa42bbe20ff25a387e7e5d8f0dd073ed06e004b9f3e03d14994bc8b76d59bb6c10f6c3986cacc5598e77885fd0861c248	3517516
54	full test requests	2027-01-09 15:43:55.199244+00	t	\\x7fabb6fd5a93f0e764fca2af7b6e0358b91c0b352214ba4b47582519b177c450b3b18608e6f414d7c2caa2f2aa52adf5	1364859
55	recent complaint entries	2027-01-09 15:43:55.199244+00	t	\\xdc5d61dfaa1dddc20251a7e3685f94233857d071b5f8aa975ecf4719a24b8d25e79298e36fc57c0c0e7915305f0300cd	3307997
58	failing alert channels	2027-01-09 15:43:55.199244+00	t	\\xc0ecb9f08746a4de08ef45491c73cd9923367423b2ea1ee039972d9b989098dd6ecbd5ee0e21cbf05d90212b024cba32	5297416
59	message metadata	2027-01-09 15:43:55.199244+00	t	\\x7329c90f1d2a77680225ae578e85991b541e5f5fdd8eb5a724239df8f9cc81691bea4d6b13d671077423a3e054cf6c4e	3427295
60	final columns	2027-01-09 15:43:55.199244+00	t	\\xf956cf9fdcad14dd01bc18e344b19d0272d37b4bfcf836a576df9cca6a5f5839741cc7253593b5d35ad8dc9f62b15c25	1317486
61	lasting quota	2027-01-09 15:43:55.199244+00	t	\\xad8fc27cc320887847c01f3db28d8e67ab6c235b2f49d6007ce98b0a32513002037e03667c8fa76c29894d73d2a3491e	3019598
62	suspension ends	2027-01-09 15:43:55.199244+00	t	\\x45f749825dade17491a387e4f556849797c25cfe2ae924dfe140a28f238ac0debccd63cba5ff91a0842938677184ef61	4762408
63	costly failures	2027-01-09 15:43:55.199244+00	t	\\x16941b30d91129862b2a6629fda8c6e3b73cda567bc034033b841baa17142cfd65e639d18f93a998c0ba6ddb727751fe	4391241
66	message send at	2027-01-09 15:43:55.199244+00	t	\\x2297e5bd91af610f2c5e934b521062787348c6836b7c481b5c2d6482a1c00d8ccae20cc5f162f687e747d248448e9cda	2315717
67	causes of warnings	2027-01-09 15:43:55.199244+00	t	\\x2125d0097ec76f02b5416b1459fcfe8d4bdd3f6ec7dfe3efaf0e8f6b85d00862b3c180603460b4654b2d2c761ef3fdc0	8752194
68	webhook functions	2027-01-09 15:43:55.199244+00	t	\\x5a61db9af2e39e4ae300860914861c761d6a6ca799eea21cda0f103c82552c0b4c57e1174c50e6e75bfd47cd9cbe5b22	6513573
69	webhooks by row	2027-01-09 15:43:55.199244+00	t	\\x7fb5144a9b23a9f98f9a310e1cb9ef9ffe5e64c6fc7d31f99801fb38545255a73dbf517ab2818a27901d34531f4cb662	2536703
70	pending longest wait	2027-01-09 15:43:55.199244+00	t	\\xf8fc0457e0edb6d0b833f216e95741d5e9866cc91171d99c1a7e2c72a2538920f3fa6f264ce180bf8c96864042b2df42	1545517
71	unmatched events	2027-01-09 15:43:55.199244+00	t	\\xfafabff4dd85fd17b04334282f82caeff24e68e667edf10dd5df9cd8faf087139691e743afd5227ce58c81e6811043a1	1378577
72	descriptions	2027-01-09 15:43:55.199244+00	t	\\x4971ae80bbd9676aac60c1268996fafdb6a057607a589ac5f82cc90421f2e7c1c7e03272f5c4dd2b39c3056b2a827de7	7318915
73	settle functions	2027-01-09 15:43:55.199244+00	t	\\x5339898e3192404108b9a1e07c345914296cd4a5a9268b76ab0b6f658f686ba3a6630b8663467997aa89da3833b85612	9419063
74	account findings	2027-01-09 15:43:55.199244+00	t	\\x61057194e3b7f3441ed7c322b4f900f92560ac1983a520289f1feecec2843ebc5f468065ed01c573069078e50aeb2ad2	5311040
75	partly sent	2027-01-09 15:43:55.199244+00	t	\\x8f3de9b8eee1189f9aaeb32fefdcefd120462a21f0fc1dbb0da3facc5283630a02ae24675fb944883b25c2e3c65cfce9	19535610
76	recipient reports	2027-01-09 15:43:55.199244+00	t	\\x92960bbf979795ffdfde673f1eb9cfbf9e53ececf5afb860334da0a1f03d5ad9e97b747dbda07b86822d849bf95f1f45	3346163
77	takeovers	2027-01-09 15:43:55.199244+00	t	\\x12a5aa0fba0e1f86fae2e8845d8d59b03e187912dbc7b16b4ecba75c2cea19c9289e76b3f30efa93fdd610034f477ef1	1861441
78	validated senders	2027-01-09 15:43:55.199244+00	t	\\x39bcf5c2b8961acbe704e822ecf2b6cd5bb29deb66edc4f7e3b886262e9dc9d1888b8039227a056d0e4725b23f2fb57a	1404770
79	provider totals	2027-01-09 15:43:55.199244+00	t	\\x0f37ce731ad4e1b4a6a9a7631fcb5370ceb7f7a72dedaf768e490ad30616417da24f5570524d8be57c1f3e178d124b88	6759997
80	plan limits	2027-01-09 15:43:55.199244+00	t	\\x93fcefb5e9f18ca184c86801a0938e1fc37c42aa266dcf7627ce74ddc9fec21a5d5abd28670bc934e6c511c6c2729554	8872763
81	rehearsals	2027-01-09 15:43:55.199244+00	t	\\x0a427856392ad441bee5da63e8fe229be8b0e3ea53d35ca44fa36be0b151da0aae1a3b37e764f8808bca916d52c7d211	4565728
82	copy families	2027-01-09 15:43:55.199244+00	t	\\x584aa18fb78eb11914e0668318d5ba2ba5c20d2cdac34d05053d0dbd6cf34b75e3851cd15f467555f492d5e5debee69b	5433449
83	function descriptions	2027-01-09 15:43:55.199244+00	t	\\x590ca9de102c7f51081bb671f67845c5d87e5344e13759849a49ddcb2e848cff4e47f8904fb6f00629fd0988f637fcd6	3308399
84	backup refusals	2027-01-09 15:43:55.199244+00	t	\\x52bded44ed38c5f9fc86a403e4c24da9aac33335ed3bd07a8912d240472e7a98dd327907b8c97ae763278007be35aa8c	2890410
85	usable domains	2027-01-09 15:43:55.199244+00	t	\\x8878d8e5a2562c35756df723a29862a1ef5b7f1d6710a19f220e479065ab258aa25b336fca10506cf2e074142f532feb	2263551
86	results	2027-01-09 15:43:55.199244+00	t	\\x5ec56b93baf8994235472aec7732c263e763f5245dd11f8a4fd442e2c3c3808029b47d441d716dfafe4fb377b5f33988	6940240
87	disagreeing reports	2027-01-09 15:43:55.199244+00	t	\\x04d477642f8d6d9a084b284150b370c1812af405c07a7c057a4d9f148ee810780b2c7b7deb7accaac7bae586447c791b	11264667
88	server errors	2027-01-09 15:43:55.199244+00	t	\\x3ec917a1d7d9cc2fa228c23aa630f89726f1080142ba8fc9e86f417823ef4b82de1b4f8b4ee81deecc7c001469a4d411	4677709
89	sequence privileges	2027-01-09 15:43:55.199244+00	t	\\x166152cc67db5ffa1c878f0d24a9436e2a623ea5b6f073876eeca87314e8d458ed7b87259ee70f2c79c3845f32adc047	5726180
90	whole seconds	2027-01-09 15:43:55.199244+00	t	\\xb0b96c76a3b0daf5f9c9a0becd49f134e48e47f201fa1fc10c058126cbdeb2ebba38e460475d275db725358b17f00b2f	13856042
91	possible copies	2027-01-09 15:43:55.199244+00	t	\\x7fa10ef9fabec866ed8aa450bc186ffe90d9f0d17a44ac67ecd195c5159f0cd4efec990e83e58250d0fda1396ea24d5b	4358855
92	faster server errors	2027-01-09 15:43:55.199244+00	t	\\x1ab73fe09afadf1779d9c2970d28879551256fce7cd6a734f8ec3c8a3ae1ae2796cba825064f09447564d6e4e40d2e63	2133751
93	restored messages	2027-01-09 15:43:55.199244+00	t	\\xbd30e1377cdbbaa30410409611fdf8befc2e47f4a042c7e05e4b20a3fbf28b06f0c4fd628e32f7b837aa4ab968fa36e0	6104832
94	marked itself	2027-01-09 15:43:55.199244+00	t	\\x6148ce0cd1b5e6b0b3a06f14290c5ffa0066e4b1dfce0e7edcd7e4e80ccdb2c1a06d97096a66842454cf80c2ff38566c	1918335
95	page token key	2027-01-09 15:43:55.199244+00	t	\\xb6f3dc430d6487d88441054fe8d581f03ddcc93801ffa631eb83510d79af281dd037b85d118cb1f9bd87afef8e741a0b	10103337
96	unused columns	2027-01-09 15:43:55.199244+00	t	\\x922d1231bdf282eb8e95319a3728360fb61834837d61ade6675aa47248b7d19268e38a8e11951e72914a701555f84b8c	16490539
97	proxy errors	2027-01-09 15:43:55.199244+00	t	\\xa303c1a241eaaeadd9c93dbb0866cd3ed640e61fc473894c1f9dcdb97b8b06682e2aaaf597d2c4d39093addf0f89042c	3000463
98	restore marker	2027-01-09 15:43:55.199244+00	t	\\x1e2aced1c96dc8b164e448271de8cb955510103e42fff92631d1b8816788f285e0ecc6a147c00e65b785c392fde3f43b	15207259
99	unknown outcomes	2027-01-09 15:43:55.199244+00	t	\\x7e68fdd937b448015edb0d99a9c267f57b6e7e68c456bcdeceaecfc48b4077f01482deb8a742beeb45a1fa317a45e0fb	10993480
100	body byte	2027-01-09 15:43:55.199244+00	t	\\xe7975369d6c5e7e4539727fa28fc5e55ddd57257372a8f645643f8c9aa10af96e5fb708cfa4db813690a105ccf2a4697	4845795
101	cancel causes	2027-01-09 15:43:55.199244+00	t	\\xbc2d02fcafb68eab5803c126ccc35780a5839d77fcc523f3bda4558074b8ead1069e19ca9a4bfe83c1073e09d0ec3c22	7979579
102	unused lease trigger	2027-01-09 15:43:55.199244+00	t	\\x3aba42f3f697f395f12de199d446474905aacfe91f6efbc8f553cd10948fe1f081e078e9a56d220a29f2fa19f7aacbc0	9996891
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
01a2fb1e-f279-77e3-ac7f-41e5cabb72bc	1	2027-01-09 15:43:59.098632+00	operations	grpc	ERASE_MESSAGES	messages of one address	\N	\N	{}	4 erased
01a2fb1e-f708-7739-89bd-617ba91fa2b8	2	2027-01-09 15:44:00.266294+00	operations	grpc	CONFIRM_MESSAGES	1 message	\N	note in the provider's log	{01a2fb1e-f638-7db7-a9b5-2356509c09af}	1 confirmed
01a2fb1e-fd0d-7190-8e6e-6ac0bc64ba60	3	2027-01-09 15:44:01.806286+00	operations	grpc	SET_PROVIDER_MODE	provider gateway: on	\N	\N	{}	was on; recorded problems cleared
01a2fb1e-fd71-73f8-a5d0-80f937189bab	4	2027-01-09 15:44:01.91123+00	operations	grpc	SET_PROVIDER_MODE	provider second: on	\N	\N	{}	was on; recorded problems cleared
01a2fb1e-fdc4-75b3-ab01-b7dbbafbe97f	5	2027-01-09 15:44:01.988673+00	operations	grpc	SET_PROVIDER_MODE	provider relay: on	\N	\N	{}	was on; recorded problems cleared
01a2fb1f-0033-760b-ad38-796347c775d5	6	2027-01-09 15:44:02.611994+00	operations	grpc	RESEND_MESSAGE	1 message, to another address	unknown-21@example.com	\N	{01a2fb1e-fe09-7b02-9a7b-36af0ecfb0ad,01a2fb1e-fe98-7d8c-8d6c-8c3624bb359b}	copy accepted, first message canceled
01a2fb1f-01bc-77a2-857f-4c4efcb8fee3	7	2027-01-09 15:44:03.005268+00	operations	grpc	RESEND_MESSAGE	1 message, to another address	ada@example.com	\N	{01a2fb1e-fe98-7d8c-8d6c-8c3624bb359b,01a2fb1f-0175-7153-8ba3-37bec12f034a}	copy accepted, first message canceled
01a2fb1f-0c15-747e-915a-3e5b3afe60a2	8	2027-01-09 15:44:05.655791+00	operations	grpc	CONFIRM_MESSAGES	1 message	\N	note in the provider's log	{01a2fb1f-0601-7987-9b00-e274db7532e7}	1 confirmed
01a2fb1f-0f4d-7277-ba43-b9ad8c324667	9	2027-01-09 15:44:06.478467+00	operations	grpc	SET_PROVIDER_MODE	provider leaving: off	\N	\N	{}	off, was on
01a2fb1f-6213-745d-84bb-8d011dae1f9f	10	2027-01-09 15:44:27.66891+00	operations	grpc	SET_PROVIDER_MODE	provider halted: off	\N	\N	{}	off, was on
01a2fb1f-6264-752c-9e46-6a27a4532190	11	2027-01-09 15:44:27.749332+00	operations	grpc	SET_PROVIDER_MODE	provider halted: on	\N	\N	{}	on, was off
01a2fb1f-69fc-7117-9343-5a85a952d854	12	2027-01-09 15:44:29.693609+00	operations	grpc	RESEND_MESSAGE	1 message, to another address	ada@example.com	\N	{01a2fb1f-02cb-7255-9b36-c13cbe8b5a13,01a2fb1f-699b-7108-858c-828d3a866975}	copy accepted, first message canceled
01a2fb1f-6a23-71fb-9a70-f00b72a4b582	13	2027-01-09 15:44:29.7319+00	operations	grpc	CANCEL_MESSAGES	1 message	\N	\N	{01a2fb1f-699b-7108-858c-828d3a866975}	1 canceled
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
-8770100066119843845	shop	2027-01-09 15:44:28.468122+00
-5990709920937624378	support	2027-01-09 15:44:28.468122+00
-2949105098526069842	news	2027-01-09 15:44:28.468122+00
1892604771571233709	operations	2027-01-09 15:44:28.468122+00
\.


--
-- Data for Name: client_quota; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.client_quota (client, day, taken, last_taken) FROM stdin;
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
01a2fb1e-eadc-7130-adba-82f96cbdae33	2027-01-09 15:43:57.155976+00
01a2fb1e-f115-783b-b2d6-75fb24d75ecf	2027-01-09 15:43:58.74395+00
01a2fb1e-f689-7e85-9726-3a0cce87f1ee	2027-01-09 15:44:00.138539+00
01a2fb1e-fd88-7480-9273-7a7819d74e6a	2027-01-09 15:44:01.928556+00
\.


--
-- Data for Name: copy_link; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.copy_link (client, idempotency_key, first_id, recipients, is_exclusive) FROM stdin;
shop	copy:2d0a2f0891676b876ce58c998e056faf	01a2fb1e-fe09-7b02-9a7b-36af0ecfb0ad	{0}	f
shop	copy:8339ffa257ebd71d20d578b1a31b8aad	01a2fb1e-fe98-7d8c-8d6c-8c3624bb359b	{0}	f
shop	copy:181bd3c3fdfe23c5309cda60b20e9221	01a2fb1f-02cb-7255-9b36-c13cbe8b5a13	{0}	f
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
\.


--
-- Data for Name: dispatcher; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.dispatcher (id, started_at, seen_at, version, roles, chains, providers, reload_error, reload_failed_at, problems, plan_limits) FROM stdin;
01a2fb1e-e84b-7407-a64a-599abafa4361	2027-01-09 15:43:56.544896+00	2027-01-09 15:43:29.572584+00	0.18.0	{api,dispatch,maintain}	{backed,default,halted,mail,post}	{gateway,halted,leaving,relay,second}	\N	\N	\N	{}
01a2fb1e-f512-7730-a601-705571bb34fc	2027-01-09 15:43:59.784049+00	2027-01-09 15:43:33.3771+00	0.18.0	{api,dispatch,maintain}	{backed,default,halted,mail,post}	{gateway,halted,leaving,relay,second}	\N	\N	\N	{}
01a2fb1f-64bc-71de-bd2d-33e762b0675a	2027-01-09 15:44:28.362744+00	2027-01-09 15:43:59.788051+00	0.18.0	{api}	{}	{}	\N	\N	\N	{}
01a2fb1f-0482-753a-9a30-dd1c6d82120e	2027-01-09 15:44:03.751687+00	2027-01-09 15:43:34.110879+00	0.18.0	{api}	{}	{}	\N	\N	\N	{}
01a2fb1f-0717-714d-9f4e-b1fe515283f2	2027-01-09 15:44:04.402134+00	2027-01-09 15:43:34.61893+00	0.18.0	{api}	{}	{}	\N	\N	\N	{}
01a2fb1f-09a7-7560-a3bf-b8c011a6924f	2027-01-09 15:44:05.05506+00	2027-01-09 15:43:35.211812+00	0.18.0	{api}	{}	{}	\N	\N	\N	{}
01a2fb1f-0b1b-707d-9228-c487a6395c5d	2027-01-09 15:44:05.437043+00	2027-01-09 15:43:35.712351+00	0.18.0	{api}	{}	{}	\N	\N	\N	{}
01a2fb1f-0d27-76d3-9187-b63162c2265b	2027-01-09 15:44:05.952306+00	2027-01-09 15:44:06.364539+00	0.18.0	{api,dispatch,maintain}	{backed,default,halted,mail,post}	{gateway,halted,leaving,relay,second}	\N	\N	\N	{}
01a2fb1f-1102-76d1-9f91-cd1a4138670e	2027-01-09 15:44:06.955679+00	2027-01-09 15:43:58.122384+00	0.18.0	{api,dispatch,maintain}	{backed,default,halted,mail,post}	{gateway,halted,leaving,relay,second}	\N	\N	[{"code": "CONTENT_STORE_NOT_SWEPT", "reply": "", "since": 1799509447370327, "detail": "The cause: this database is a copy, so nothing is deleted from the content store; if it replaces the original, set the column owner of the table outbox_identity to null. This stops no email, but the store keeps bodies that are not needed.", "example": null, "subject": {}, "summary": "The content store is not swept", "severity": "WARNING", "next_step": "If the store refuses a request, allow Postrider to list and delete its objects. Otherwise, make the change in PostgreSQL that the cause names. The next cleanup then catches up.", "stalled_calls": 0}]	{}
\.


--
-- Data for Name: ended_demotion; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.ended_demotion (provider, demotion, ended_at) FROM stdin;
\.


--
-- Data for Name: event_20270108; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270108 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
\.


--
-- Data for Name: event_20270109; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270109 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
01a2fb1e-ea0d-7102-aced-6d9bc512d123	1799509436897957	2027-01-09 15:43:57.054759+00	ATTEMPT	1	ACCEPTED	RECIPIENT	20082	gateway	200		gateway-compressed, sent	{0}	\N	SUCCESS_SENT	2027-01-09 15:43:57.103797+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-eb80-78b5-82ec-e650832c22c1	1799509436897958	2027-01-09 15:43:57.380944+00	ATTEMPT	1	ACCEPTED	RECIPIENT	8664	relay	250 2.0.0	kept as relay-1	\N	{0,1}	\N	SUCCESS_SENT	2027-01-09 15:43:57.404616+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-ebf1-7f6a-92e7-9c31032cc426	1799509436897959	2027-01-09 15:43:57.436685+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	9516	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-ec37-7f0b-95ee-ecf28753cabc	1799509436897960	2027-01-09 15:43:57.518063+00	ATTEMPT	1	ACCEPTED	RECIPIENT	4429	gateway	200		gateway-compressed, sensitive and sent	{0}	\N	SUCCESS_SENT	2027-01-09 15:43:57.526902+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-ecc5-7888-8695-63003ac8f257	1799509436897961	2027-01-09 15:43:57.651071+00	ATTEMPT	1	ACCEPTED	RECIPIENT	2579	gateway	200		gateway-compressed, submitted, sensitive and sent	{0,1}	\N	SUCCESS_SENT	2027-01-09 15:43:57.657843+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-ee1b-7f2a-9c5a-c50e415ba63c	1799509436897964	2027-01-09 15:43:57.991011+00	ATTEMPT	1	ACCEPTED	RECIPIENT	9392	gateway	200		gateway-compressed, to be erased	{0,1}	\N	SUCCESS_SENT	2027-01-09 15:43:58.008565+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-ee54-76a5-8020-721933733c79	1799509436897965	2027-01-09 15:43:58.048751+00	ATTEMPT	1	ACCEPTED	RECIPIENT	9669	gateway	200		gateway-in the store, sent	{0}	\N	SUCCESS_SENT	2027-01-09 15:43:58.062789+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-eee5-7e03-95fb-3ce58209c29b	1799509436897966	2027-01-09 15:43:58.194869+00	ATTEMPT	1	ACCEPTED	RECIPIENT	3707	relay	250 2.0.0	kept as relay-1	\N	{0,1}	\N	SUCCESS_SENT	2027-01-09 15:43:58.206074+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-ef2b-7b8b-b476-69799a27ffd9	1799509436897967	2027-01-09 15:43:58.263194+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	10036	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-ef7e-753e-b4d5-7af86e0969eb	1799509436897968	2027-01-09 15:43:58.346473+00	ATTEMPT	1	ACCEPTED	RECIPIENT	6408	gateway	200		gateway-in the store, sensitive and sent	{0}	\N	SUCCESS_SENT	2027-01-09 15:43:58.357307+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-f00b-7c92-b754-4061db036a7e	1799509436897969	2027-01-09 15:43:58.492864+00	ATTEMPT	1	ACCEPTED	RECIPIENT	4182	gateway	200		gateway-in the store, submitted, sensitive and sent	{0,1}	\N	SUCCESS_SENT	2027-01-09 15:43:58.500238+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-f197-7a18-80a2-60eebac58c70	1799509436897972	2027-01-09 15:43:58.889362+00	ATTEMPT	1	ACCEPTED	RECIPIENT	7379	gateway	200		gateway-in the store, to be erased	{0,1}	\N	SUCCESS_SENT	2027-01-09 15:43:58.901509+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-ed1a-75da-9e0c-9556d6ce155e	1799509436897962	2027-01-09 15:43:57.730046+00	ATTEMPT	1	ACCEPTED	RECIPIENT	13423	gateway	200	\N	gateway-compressed, erased	{0}	\N	SUCCESS_SENT	2027-01-09 15:43:57.747919+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-ed8f-7c57-9287-e1f9a022eae0	1799509436897963	2027-01-09 15:43:57.852011+00	ATTEMPT	1	ACCEPTED	RECIPIENT	12287	gateway	200	\N	gateway-compressed, submitted and erased	{0,1}	\N	SUCCESS_SENT	2027-01-09 15:43:57.869583+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-f065-7a04-981a-9527b76ab247	1799509436897970	2027-01-09 15:43:58.57614+00	ATTEMPT	1	ACCEPTED	RECIPIENT	4353	gateway	200	\N	gateway-in the store, erased	{0}	\N	SUCCESS_SENT	2027-01-09 15:43:58.584929+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-f0f1-7458-9c66-783d3666e3ff	1799509436897971	2027-01-09 15:43:58.747279+00	ATTEMPT	1	ACCEPTED	RECIPIENT	3020	gateway	200	\N	gateway-in the store, submitted and erased	{0,1}	\N	SUCCESS_SENT	2027-01-09 15:43:58.758594+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-f386-7161-a900-d8135c105918	1799509436897973	2027-01-09 15:43:59.384892+00	ATTEMPT	1	ACCEPTED	RECIPIENT	3295	gateway	200		gateway-the first of a client that lists its emails	{0}	\N	SUCCESS_SENT	2027-01-09 15:43:59.393754+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-f3d4-70da-9c93-111cfec9c404	1799509436897974	2027-01-09 15:43:59.450073+00	ATTEMPT	1	ACCEPTED	RECIPIENT	4453	gateway	200		gateway-the second of a client that lists its emails	{0}	\N	SUCCESS_SENT	2027-01-09 15:43:59.460112+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-f638-7db7-a9b5-2356509c09af	1799509439929300	2027-01-09 15:44:00.1039+00	ATTEMPT	1	OUTCOME_UNKNOWN	WIRE	15157	relay	eof	the server closed the connection at the final dot	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-f638-7db7-a9b5-2356509c09af	1799509439929301	2027-01-09 15:44:00.267597+00	LATE_OUTCOME	0	ACCEPTED	RECIPIENT	0		confirmed	operations says that it was sent: in the provider's log	\N	{0}	\N	SUCCESS_SENT	2027-01-09 15:44:00.267597+00	1	1	2027-01-09 15:44:00.1039+00	ACCEPTED	relay	confirmed	\N	\N	\N
01a2fb1e-fe09-7b02-9a7b-36af0ecfb0ad	1799509439929302	2027-01-09 15:44:02.080744+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	30239	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-fe09-7b02-9a7b-36af0ecfb0ad	1799509439929303	2027-01-09 15:44:02.624347+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-09 15:44:02.624347+00	1	1	2027-01-09 15:44:02.080744+00	RECIPIENT_REJECTED	relay	550 5.1.1	\N	\N	REPLACED
01a2fb1e-fe98-7d8c-8d6c-8c3624bb359b	1799509439929304	2027-01-09 15:44:02.73705+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	24317	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1e-fe98-7d8c-8d6c-8c3624bb359b	1799509439929305	2027-01-09 15:44:03.008883+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-09 15:44:03.008883+00	1	1	2027-01-09 15:44:02.73705+00	RECIPIENT_REJECTED	relay	550 5.1.1	\N	\N	REPLACED
01a2fb1f-0175-7153-8ba3-37bec12f034a	1799509439929306	2027-01-09 15:44:03.037735+00	ATTEMPT	1	ACCEPTED	RECIPIENT	19194	relay	250 2.0.0	kept as relay-1	\N	{0}	\N	SUCCESS_SENT	2027-01-09 15:44:03.062914+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-0259-7e57-831e-7bccd75d2f29	1799509439929307	2027-01-09 15:44:03.18083+00	ATTEMPT	1	ACCEPTED	RECIPIENT	9272	gateway	200		gateway-Your sign-in code is 471108	{0}	\N	SUCCESS_SENT	2027-01-09 15:44:03.202159+00	1	1	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-02cb-7255-9b36-c13cbe8b5a13	1799509439929308	2027-01-09 15:44:03.286335+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	6347	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-05ce-7e7c-a70d-b44ce120f6ff	1799509445002085	2027-01-09 15:44:04.994982+00	TAKEOVER	0	OUTCOME_UNKNOWN	WIRE	\N		restored	the original database may have sent it since the backup	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-0601-7987-9b00-e274db7532e7	1799509445002086	2027-01-09 15:44:04.994982+00	TAKEOVER	0	OUTCOME_UNKNOWN	WIRE	\N		restored	the original database may have sent it since the backup	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-07c6-7d03-b237-0d6c485bf9ad	1799509445002087	2027-01-09 15:44:04.994982+00	TAKEOVER	0	OUTCOME_UNKNOWN	WIRE	\N		restored	the original database may have sent it since the backup	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-0601-7987-9b00-e274db7532e7	1799509445453471	2027-01-09 15:44:05.65737+00	LATE_OUTCOME	0	ACCEPTED	RECIPIENT	0		confirmed	operations says that it was sent: in the provider's log	\N	{0}	\N	SUCCESS_SENT	2027-01-09 15:44:05.65737+00	0	0	2027-01-09 15:44:05.65737+00	ACCEPTED		confirmed	\N	\N	\N
01a2fb1f-125e-7159-9752-ff8157c0a3d1	1799509447221568	2027-01-09 15:44:07.380438+00	ATTEMPT	1	UNAVAILABLE	PROVIDER	6245	second	500 E-500	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-0f87-7fa9-85a6-f55939dab7da	1799509447221569	2027-01-09 15:44:06.64388+00	TAKEOVER	1	OUTCOME_UNKNOWN	WIRE	\N	second	takeover	\N	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-0f87-7fa9-85a6-f55939dab7da	1799509447221570	2027-01-09 15:44:08.743416+00	ATTEMPT	2	UNAVAILABLE	PROVIDER	22943	second	500 E-500	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-125e-7159-9752-ff8157c0a3d1	1799509449253002	2027-01-09 15:44:12.414085+00	ATTEMPT	2	UNAVAILABLE	PROVIDER	25698	second	500 E-500	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-0f87-7fa9-85a6-f55939dab7da	1799509461269278	2027-01-09 15:44:26.663259+00	ATTEMPT	2	UNAVAILABLE	PROVIDER	6780	second	500 E-500	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-125e-7159-9752-ff8157c0a3d1	1799509461269279	2027-01-09 15:44:27.39317+00	ATTEMPT	2	UNAVAILABLE	PROVIDER	11025	second	500 E-500	as it was told	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-615a-75d2-afc9-212e94619273	1799509461269280	2027-01-09 15:44:27.516188+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	13516	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-61ae-7da5-b250-1a9df2007357	1799509461269281	2027-01-09 15:44:27.587221+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	9558	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2fb1f-666c-7a74-aaf4-c0a0fa645c30	1799509468369225	2027-01-09 15:44:28.830142+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-09 15:44:28.830142+00	0	0	\N	\N	\N	\N	\N	\N	WITHDRAWN
01a2fb1f-67ed-7d31-933f-7c9d4b455c39	1799509468369226	2027-01-09 15:44:29.207039+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-09 15:44:29.207039+00	0	0	\N	\N	\N	\N	\N	\N	WITHDRAWN
01a2fb1f-02cb-7255-9b36-c13cbe8b5a13	1799509468369227	2027-01-09 15:44:29.696517+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-09 15:44:29.696517+00	1	1	2027-01-09 15:44:03.286335+00	RECIPIENT_REJECTED	relay	550 5.1.1	\N	\N	REPLACED
01a2fb1f-699b-7108-858c-828d3a866975	1799509468369228	2027-01-09 15:44:29.733189+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2027-01-09 15:44:29.733189+00	0	0	\N	\N	\N	\N	\N	\N	WITHDRAWN
\.


--
-- Data for Name: event_20270110; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270110 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped, cancel_cause) FROM stdin;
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
-- Data for Name: failing_alert_channel; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.failing_alert_channel (channel, since, error) FROM stdin;
\.


--
-- Data for Name: idempotency; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.idempotency (client, key, message_id, fingerprint, expires_at, redacted_fingerprint, body_byte) FROM stdin;
shop	compressed	01a2fb1e-ea0d-7102-aced-6d9bc512d123	\\x011aaa5691c823d5ba17a5c98db2f5f15a396a9f897ae17c822373ba19ba4d9150	\N	\N	\N
shop	smtp:b147d33992406630a5771c18b490bc9b766fb456510a38edc1bb8fb8a4b10eef	01a2fb1e-eb80-78b5-82ec-e650832c22c1	\\x01b147d33992406630a5771c18b490bc9b766fb456510a38edc1bb8fb8a4b10eef	2027-01-09 16:43:57.312137+00	\N	\N
shop	smtp:22b67df0bf320bdb7168e61bf7a3fca53bae380d3d8a9ce5949a725e4a485d2b	01a2fb1e-ed8f-7c57-9287-e1f9a022eae0	\\x0122b67df0bf320bdb7168e61bf7a3fca53bae380d3d8a9ce5949a725e4a485d2b	2027-01-09 16:43:57.839704+00	\N	\N
shop	smtp:99836e17c5cacde59bf18314d19287aad01564e05b3f41ea4962514473f2cf07	01a2fb1e-ee1b-7f2a-9c5a-c50e415ba63c	\\x0199836e17c5cacde59bf18314d19287aad01564e05b3f41ea4962514473f2cf07	2027-01-09 16:43:57.979358+00	\N	\N
shop	in the store	01a2fb1e-ee54-76a5-8020-721933733c79	\\x01cffacda522dcbc729399b422a35524751d61b3de4532d7b55308899a8a6d4dbf	\N	\N	\N
shop	smtp:58f725645fd214c0b679f80a5e9185d9fdead9fff2fef917f7adc27bff83490e	01a2fb1e-eee5-7e03-95fb-3ce58209c29b	\\x0158f725645fd214c0b679f80a5e9185d9fdead9fff2fef917f7adc27bff83490e	2027-01-09 16:43:58.18159+00	\N	\N
shop	smtp:7ecf1974b4c8e3fec7c44445f2f5078cb966e446d7c7d15dfd7dc5bf84cc8ee1	01a2fb1e-f0f1-7458-9c66-783d3666e3ff	\\x017ecf1974b4c8e3fec7c44445f2f5078cb966e446d7c7d15dfd7dc5bf84cc8ee1	2027-01-09 16:43:58.705202+00	\N	\N
shop	smtp:56e08fd5b6f8f04b2528317419f43e43c7829d8ba762a62461527376060b1972	01a2fb1e-f197-7a18-80a2-60eebac58c70	\\x0156e08fd5b6f8f04b2528317419f43e43c7829d8ba762a62461527376060b1972	2027-01-09 16:43:58.87189+00	\N	\N
shop	copy:2d0a2f0891676b876ce58c998e056faf	01a2fb1e-fe98-7d8c-8d6c-8c3624bb359b	\\x01e0b258791eb7c8fc5c4fa2b5897c39b679b9a181b3194d970324fc8f3997cb94	\N	\N	\N
shop	copy:8339ffa257ebd71d20d578b1a31b8aad	01a2fb1f-0175-7153-8ba3-37bec12f034a	\\x016cac5d22cbd66c47edb5278a09a6840181e747fd58e71b6b633439e740e18f78	\N	\N	\N
shop	smtp:3d921b82b844886653b5032d348c442876676ecaf56a2c1e97cd0ff88f9b9794	01a2fb1f-65cc-7382-97c6-f82c6e25ebfa	\\x013d921b82b844886653b5032d348c442876676ecaf56a2c1e97cd0ff88f9b9794	2027-01-09 16:44:28.620117+00	\N	\N
shop	smtp:8a7bea9bea16d8539e07ed863c6e4fb3c6fe54978505b528e73443682320f2e8	01a2fb1f-663a-77f5-be62-c4204fbdcb61	\\x018a7bea9bea16d8539e07ed863c6e4fb3c6fe54978505b528e73443682320f2e8	2027-01-09 16:44:28.730903+00	\N	\N
shop	smtp:70048cd415f62463f75a3de11b63973229f8582fa63cadccd4aba1abceadc859	01a2fb1f-6753-74b6-844f-0229f49009df	\\x0170048cd415f62463f75a3de11b63973229f8582fa63cadccd4aba1abceadc859	2027-01-09 16:44:29.01117+00	\N	\N
shop	smtp:f53d33f1620c8859957891cd89569444f4ada77839263931bf63dc3444cc4d65	01a2fb1f-67be-71e6-8ef8-3c10676a9798	\\x01f53d33f1620c8859957891cd89569444f4ada77839263931bf63dc3444cc4d65	2027-01-09 16:44:29.118856+00	\N	\N
shop	copy:181bd3c3fdfe23c5309cda60b20e9221	01a2fb1f-699b-7108-858c-828d3a866975	\\x016cac5d22cbd66c47edb5278a09a6840181e747fd58e71b6b633439e740e18f78	\N	\N	\N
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
-- Data for Name: message_20270108; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270108 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
\.


--
-- Data for Name: message_20270109; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270109 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
01a2fb1e-ea0d-7102-aced-6d9bc512d123	shop	2027-01-09 15:43:56.941642+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	ad66321f34285d2cb8b8851e5d8b888b	00-ad66321f34285d2cb8b8851e5d8b888b-79f61deb30d2d153-01		compressed	2365	3	\\x72040000005c0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3210636f6d707265737365642c2073656e74ca01086c6f676f2e706e67ca01096e6f7465732e747874aa01e00228b52ffd60e707b50a0014104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e742e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d6054daa201	\\x620d0a056f72646572120434373131	\N	1
01a2fb1e-eb80-78b5-82ec-e650832c22c1	shop	2027-01-09 15:43:57.312137+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	2d4c107f0ea9f616a3f4bcf5e36807d3	00-2d4c107f0ea9f616a3f4bcf5e36807d3-ee865d1ac77e6d8e-01		smtp:b147d33992406630a5771c18b490bc9b766fb456510a38edc1bb8fb8a4b10eef	2822	4	\\x7204000000970a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d321e636f6d707265737365642c207375626d697474656420616e642073656e745a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874aa01f00328b52ffd606f09350f0076db5a347049d306fcffe73a025547a0106a342599959d1a62c826225ec4744427ebada37f437dbfbfed27dba449e47edaf906400efc44164d004a004a00ad15133f34f48f10b562141bda08b51aa88518972e8d161f706d2533f4b59549436af1835a0e7a0f7acdd31c8633c8dfc31cf934587ba4337792f2a26b0da308c31e4dfcd922600b024c00002105d46a8c6b58edccd81530074944a2d657cf1dd5d891ff4f2aa7dc8ac873767ca9851a3ee40ee43451abe1ab67c63134844498378839bb44add65a13d0adc1d6e073dd5e7b7d899276015ee701b5d4fa299f860dea8c2c541d18764aae113f8cf2d3e33de35881da516794aec25bfc1fc7cb985a6a251ec79b785c708cea64653b22b74caaf038def9d2441bfabd44b0affed5066a31069180ca0704260c26c980544bad05c373942e4d4a3bbe3aad40f13ffeccf6e60949bce599ec6f6be2e1345667d13cd79a85a7c17016cd73edb985a7c17016cd734c95224880686a31a515ad033a208083822685314244f4373201b4d95512111c2a64dba54042cefb93fd949ff727fbd9ec949ff727fb2977de4f76a7fcbc3bd94fbb86275e80032fe08117e0c00b70e00538f0020e7c0107bc8003f7054879de4ff6a7fcbc3bd94fb9f37eb23be570ce5b1744ec124ab8c42cc677ff48e4a571002687ce	\\x	\N	1
01a2fb1e-ebf1-7f6a-92e7-9c31032cc426	shop	2027-01-09 15:43:57.425667+00	mail	NORMAL	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	696c7d5e7329ffab53352f8cace7e441	00-696c7d5e7329ffab53352f8cace7e441-bbee334e9b4da850-01		\N	2379	3	\\x72040000006a0a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3212636f6d707265737365642c206661696c65645a046d61696cca01086c6f676f2e706e67ca01096e6f7465732e747874aa01e30228b52ffd60e707cd0a0044104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c206661696c65642e2e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d60d7d9a201	\\x620d0a056f72646572120434373131	\N	1
01a2fb1e-ec37-7f0b-95ee-ecf28753cabc	shop	2027-01-09 15:43:57.495587+00	default	HIGH	RESEND	shop@example.com	{ada@example.com}	{}	\N	d342155d54d66671f8d7c810004c9822	00-d342155d54d66671f8d7c810004c9822-b2aa66c94fd1be02-01		\N	83	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321e636f6d707265737365642c2073656e73697469766520616e642073656e74980101a00101	\\x	\N	1
01a2fb1e-ee1b-7f2a-9c5a-c50e415ba63c	shop	2027-01-09 15:43:57.979358+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	545f174c95fbb9544474f44d9c75d4a0	00-545f174c95fbb9544474f44d9c75d4a0-bfbf8f39b8c118d6-01		smtp:99836e17c5cacde59bf18314d19287aad01564e05b3f41ea4962514473f2cf07	2854	4	\\x7204000000a20a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3218636f6d707265737365642c20746f206265206572617365647a150a136c656176696e67406578616d706c652e636f6d8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874aa01f60328b52ffd608409650f00a6db5a326067d406304810c419c288d1429f259394745bdb4892e41d73330dd862df005fabe3a3fb6dcf66b432b860ed82301ecf08034d004b004b00cfb1625a0786fe3d59aca3665821165ba0aa747caaa8d6b880aa62ae02571563614855ebb0985c343a428fe10e92ad210969fd488e169f7bf317a5a79f6318519af568dabfd5404b00800142838b39e731a4755eeb085a43855259ec426744fbc450322cc61eb93e2b22bfd76d4555c9f0a52f8819cb620b91dfb6ee3814184e28cd2f7daf571673ceb900ec1c740e3e8fdde31ede7485034e6781c516fb191f0c2f744655d286665dbab4eda3499f91bc5fdb18c9113a7baa125ee3ffb6abd6165b2cf1b6ab8464633ba2991a3912b96652096fbb9a3f6528865e6d20da537f5a19028bb5f670808a11032c0a321381b8d8628c86df8e3e4d89234f9dc2c8feef9fb756774e12af79e7fa579a9038d514622c9ee7169087a3013116cf73cf833c1c0d88b1789e4327070f1e98aa566285e33c207083822885314244f4379200faed2a89080e15b2ed522021e7fdc97eca9ff793fdd97cca9ff793fd293fef4ff653febc9fec4fbb86275ec0032fe08117f0c00b78e0053cf0021e78010fbc8007c60b90f2bc9fec4ff97977b23be5e7ddc97eca7fce7f37d0dce598b6c42cc64d474804947fe71f9c378d0330b97806	\\x	\N	1
01a2fb1e-ee54-76a5-8020-721933733c79	shop	2027-01-09 15:43:58.03674+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	0005f02fea757aa64c451ec6a1635cdb	00-0005f02fea757aa64c451ec6a1635cdb-898b84a05a451940-01		in the store	3991	3	\\x72040000005e0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3212696e207468652073746f72652c2073656e74ca01086c6f676f2e706e67ca01096e6f7465732e747874b201370a1001a2fb1eee577ca3b3d79d24ab8cfb6b18870322206581d3ca2202be1f631ff9cab15412a2942a51682b02d98638cba5a4100a921e	\\x620d0a056f72646572120434373131	\N	1
01a2fb1e-eee5-7e03-95fb-3ce58209c29b	shop	2027-01-09 15:43:58.18159+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	c41f45e799a758148e38dc4064e29342	00-c41f45e799a758148e38dc4064e29342-3872879a785fae0a-01		smtp:58f725645fd214c0b679f80a5e9185d9fdead9fff2fef917f7adc27bff83490e	4478	4	\\x7204000000990a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3220696e207468652073746f72652c207375626d697474656420616e642073656e745a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874b201370a1001a2fb1eeeec78ea8af9304be0024a87189d0422206e622758958ec1c0759e43714020e30f453376dedab8f8f1acf340fa7e91c2e8	\\x	\N	1
01a2fb1e-ef2b-7b8b-b476-69799a27ffd9	shop	2027-01-09 15:43:58.25172+00	mail	NORMAL	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	20d1fef4f4c20cbec788ca2f7f1b3a69	00-20d1fef4f4c20cbec788ca2f7f1b3a69-35c8ef0fb477cf3b-01		\N	4005	3	\\x72040000006c0a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3214696e207468652073746f72652c206661696c65645a046d61696cca01086c6f676f2e706e67ca01096e6f7465732e747874b201370a1001a2fb1eef2e7f69adb063fd3562096c1888032220ad0cc708f7eea92c6af5c29ef2ff59471b1668fc3be22546bafd296fedb11a81	\\x620d0a056f72646572120434373131	\N	1
01a2fb1e-f197-7a18-80a2-60eebac58c70	shop	2027-01-09 15:43:58.87189+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	b5f01383deff7f17b4ccfc1365b9fdfe	00-b5f01383deff7f17b4ccfc1365b9fdfe-f92248a501d8d7eb-01		smtp:56e08fd5b6f8f04b2528317419f43e43c7829d8ba762a62461527376060b1972	4511	4	\\x7204000000a40a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d321a696e207468652073746f72652c20746f206265206572617365647a150a136c656176696e67406578616d706c652e636f6d8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874b201370a1001a2fb1ef19e79c08bbdbd4981532dd718ab042220f806ed5c53d23d680064809c7b984385acf8a3477da2d1fa7ae4e5b0e0c3ab45	\\x	\N	1
01a2fb1e-ed1a-75da-9e0c-9556d6ce155e	shop	2027-01-09 15:43:57.722816+00	default	NORMAL	RESEND	shop@example.com	{erased@erased.invalid}	{}	\N	580a021863a97ce4ddf6d5bf10304746	00-580a021863a97ce4ddf6d5bf10304746-255964e0d1989522-01		\N	0	3	\\x	\\x	\N	1
01a2fb1e-ed8f-7c57-9287-e1f9a022eae0	shop	2027-01-09 15:43:57.839704+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	50b81cc55334ba6ce4931fa6c77f4a09	00-50b81cc55334ba6ce4931fa6c77f4a09-3bcd234a708aeee3-01		smtp:22b67df0bf320bdb7168e61bf7a3fca53bae380d3d8a9ce5949a725e4a485d2b	0	4	\\x	\\x	\N	1
01a2fb1e-f065-7a04-981a-9527b76ab247	shop	2027-01-09 15:43:58.565694+00	default	NORMAL	RESEND	shop@example.com	{erased@erased.invalid}	{}	\N	46419339e12a676f079b4c9e4c3cfcd1	00-46419339e12a676f079b4c9e4c3cfcd1-a3136138ddd72521-01		\N	0	3	\\x	\\x	\N	1
01a2fb1e-f0f1-7458-9c66-783d3666e3ff	shop	2027-01-09 15:43:58.705202+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	1e560d6395e58a47de9d89f1d1d4a894	00-1e560d6395e58a47de9d89f1d1d4a894-e1fb9bbeaaf41d8b-01		smtp:7ecf1974b4c8e3fec7c44445f2f5078cb966e446d7c7d15dfd7dc5bf84cc8ee1	0	4	\\x	\\x	\N	1
01a2fb1e-f386-7161-a900-d8135c105918	news	2027-01-09 15:43:59.366634+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	659e2e68df1c9e72d0329868a9199da1	00-659e2e68df1c9e72d0329868a9199da1-96661cccfec36cb4-01		\N	97	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322b746865206669727374206f66206120636c69656e742074686174206c697374732069747320656d61696c733a0548656c6c6f	\\x	\N	1
01a2fb1e-f3d4-70da-9c93-111cfec9c404	news	2027-01-09 15:43:59.444674+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	1953460ff1e8cc6917a507f6bd8c29e8	00-1953460ff1e8cc6917a507f6bd8c29e8-f4551bf25db8f081-01		\N	98	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322c746865207365636f6e64206f66206120636c69656e742074686174206c697374732069747320656d61696c733a0548656c6c6f	\\x	\N	1
01a2fb1e-ef7e-753e-b4d5-7af86e0969eb	shop	2027-01-09 15:43:58.334504+00	default	HIGH	RESEND	shop@example.com	{ada@example.com}	{}	\N	7206ed7afc0b88a39c991be2ffe9ad96	00-7206ed7afc0b88a39c991be2ffe9ad96-37b2d06227c76812-01		\N	85	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3220696e207468652073746f72652c2073656e73697469766520616e642073656e74980101a00101	\\x	\N	1
01a2fb1e-ecc5-7888-8695-63003ac8f257	shop	2027-01-09 15:43:57.637529+00	default	HIGH	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	9a7ca3234a445d2940e3d72a543f3b3e	00-9a7ca3234a445d2940e3d72a543f3b3e-0b73eea2fda139d9-01		\N	155	2	\\x7204000000960a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3229636f6d707265737365642c207375626d69747465642c2073656e73697469766520616e642073656e748201150a13626f756e636573406578616d706c652e636f6d880102980101a001019201020d0a	\\x	\N	1
01a2fb1e-f00b-7c92-b754-4061db036a7e	shop	2027-01-09 15:43:58.475287+00	default	HIGH	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	d81a5b3469b5c4e7c38131df754bb65f	00-d81a5b3469b5c4e7c38131df754bb65f-7f20c224e3272239-01		\N	157	2	\\x7204000000980a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d322b696e207468652073746f72652c207375626d69747465642c2073656e73697469766520616e642073656e748201150a13626f756e636573406578616d706c652e636f6d880102980101a001019201020d0a	\\x	\N	1
01a2fb1e-f638-7db7-a9b5-2356509c09af	shop	2027-01-09 15:44:00.056806+00	mail	NORMAL	HOLD	shop@example.com	{ada@example.com}	{mail}	\N	45c70a36c22f0a542f361c26d8e11a2d	00-45c70a36c22f0a542f361c26d8e11a2d-f276c954ef6f85b2-01		\N	112	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321c636f6e6669726d65642061667465722061206c6f7374207265706c795a046d61696c52160a08582d4f7264657273120a72656c61793d6c6f73743a0548656c6c6f	\\x	\N	1
01a2fb1e-fe09-7b02-9a7b-36af0ecfb0ad	shop	2027-01-09 15:44:02.057113+00	mail	NORMAL	RESEND	shop@example.com	{unknown-20@example.com}	{mail}	\N	4e79fd9c207f8495bbd6950e2c8511ab	00-4e79fd9c207f8495bbd6950e2c8511ab-3fd7c2c0302be407-01		\N	93	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012180a16756e6b6e6f776e2d3230406578616d706c652e636f6d321a73656e74206173206120636f7079206f662069747320636f70795a046d61696c3a0548656c6c6f	\\x	\N	1
01a2fb1e-fe98-7d8c-8d6c-8c3624bb359b	shop	2027-01-09 15:44:02.200996+00	mail	NORMAL	RESEND	shop@example.com	{unknown-21@example.com}	{mail}	\N	4e79fd9c207f8495bbd6950e2c8511ab			copy:2d0a2f0891676b876ce58c998e056faf	93	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012180a16756e6b6e6f776e2d3231406578616d706c652e636f6d321a73656e74206173206120636f7079206f662069747320636f70795a046d61696c3a0548656c6c6f	\\x	\N	1
01a2fb1f-0175-7153-8ba3-37bec12f034a	shop	2027-01-09 15:44:02.933337+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	4e79fd9c207f8495bbd6950e2c8511ab			copy:8339ffa257ebd71d20d578b1a31b8aad	86	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321a73656e74206173206120636f7079206f662069747320636f70795a046d61696c3a0548656c6c6f	\\x	\N	1
01a2fb1f-02cb-7255-9b36-c13cbe8b5a13	shop	2027-01-09 15:44:03.27579+00	mail	NORMAL	RESEND	shop@example.com	{unknown-22@example.com}	{mail}	\N	f251e99f22dca278141a270213bec9bf	00-f251e99f22dca278141a270213bec9bf-a1502e940cc9f631-01		\N	86	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012180a16756e6b6e6f776e2d3232406578616d706c652e636f6d321368617320612063616e63656c656420636f70795a046d61696c3a0548656c6c6f	\\x	\N	1
01a2fb1f-05ce-7e7c-a70d-b44ce120f6ff	shop	2027-01-09 15:44:04.04629+00	default	NORMAL	HOLD	shop@example.com	{ada@example.com}	{}	\N	fca0222dfc2a21493e36fca2b37e9604	00-fca0222dfc2a21493e36fca2b37e9604-fa0c832b79aa1c75-01		\N	94	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322868656c6420616674657220616e206561726c69657220726573746f72652c207769746820484f4c443a0548656c6c6f	\\x	\N	1
01a2fb1f-0601-7987-9b00-e274db7532e7	shop	2027-01-09 15:44:04.097004+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	4b8839f81bf3810552b94ba730843e24	00-4b8839f81bf3810552b94ba730843e24-9751438791b1a6d1-01		\N	88	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3222636f6e6669726d656420616674657220616e206561726c69657220726573746f72653a0548656c6c6f	\\x	\N	1
01a2fb1f-07c6-7d03-b237-0d6c485bf9ad	shop	2027-01-09 15:44:04.550469+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	45d5d789015aea236cae936be7351114	00-45d5d789015aea236cae936be7351114-437e055d1614611e-01		\N	83	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321d68656c6420616674657220616e206561726c69657220726573746f72653a0548656c6c6f	\\x	\N	1
01a2fb1f-07e1-76e4-a0d2-63ff2c509321	shop	2027-01-09 15:44:04.577311+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	51ee99893ee154c342d4bd4a56375f6e	00-51ee99893ee154c342d4bd4a56375f6e-bfc572d877d976c5-01		\N	108	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322c7363686564756c65642c20616e642068656c6420616674657220616e206561726c69657220726573746f7265f001c8eebcbae5b299033a0548656c6c6f	\\x	2027-01-21 15:44:04.573+00	1
01a2fb1f-666c-7a74-aaf4-c0a0fa645c30	shop	2027-01-09 15:44:28.780721+00	default	HIGH	RESEND	shop@example.com	{ada@example.com}	{}	\N	a7020054af0259bc28301173d3f956ad	00-a7020054af0259bc28301173d3f956ad-16fc5bd06998ec51-01		\N	2363	3	\\x72040000005a0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3222636f6d707265737365642c2073656e73697469766520616e642063616e63656c6564980101aa01f60228b52ffd60e707650b00a4114a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e73697469766520616e642063616e63656c65642e2e2e0a4c696e652031323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2d20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793799ce2ed7e4a29	\\x	\N	1
01a2fb1f-66c2-73cb-9cd7-e58f80ca4222	shop	2027-01-09 15:44:28.866116+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	db15c9327ee6dcd465fc560820db2b95	00-db15c9327ee6dcd465fc560820db2b95-4dce584a87872454-01		\N	4002	3	\\x7204000000690a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321d696e207468652073746f72652c20666f72207468652067617465776179ca01086c6f676f2e706e67ca01096e6f7465732e747874b201370a1001a2fb1f66c3743a89b0257e373fb96b188e032220a26bf7663c1033f57e34a583293d94f8fb5491fd8d1d679ef50f18e5aad86b1d	\\x620d0a056f72646572120434373131	\N	1
01a2fb1f-66ef-7d16-b632-7eece5e9a74c	shop	2027-01-09 15:44:28.911486+00	mail	HIGH	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	9d9b66a4ba8235ce21e5c2d455b96b6a	00-9d9b66a4ba8235ce21e5c2d455b96b6a-42f1c659e40bde96-01		\N	3982	3	\\x7204000000550a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3217696e207468652073746f72652c2073656e7369746976655a046d61696c980101b201370a1001a2fb1f66f17a99a62370e1f2b7b2c7188b032220799924df88a9aecb845a1fac4b447dca7611a629125deedf027dc41739b39ee7	\\x	\N	1
01a2fb1f-6753-74b6-844f-0229f49009df	shop	2027-01-09 15:44:29.01117+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	0ab06119a26b68ad8da0387f4ce92a69	00-0ab06119a26b68ad8da0387f4ce92a69-aa842ae06b194b20-01		smtp:70048cd415f62463f75a3de11b63973229f8582fa63cadccd4aba1abceadc859	4490	4	\\x72040000009e0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3225696e207468652073746f72652c207375626d697474656420666f72207468652072656c61795a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874b201370a1001a2fb1f675775bcb9bb16299084c83118a1042220fe079f6b7117f2b5a0206c68153d6918c280d28aae64099edcd45f699350b435	\\x	\N	1
01a2fb1f-67be-71e6-8ef8-3c10676a9798	shop	2027-01-09 15:44:29.118856+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	47396701c0e1618d14ef5043aaa727c4	00-47396701c0e1618d14ef5043aaa727c4-6ca301bc91aa3fc7-01		smtp:f53d33f1620c8859957891cd89569444f4ada77839263931bf63dc3444cc4d65	4490	4	\\x72040000009a0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3227696e207468652073746f72652c207375626d697474656420666f722074686520676174657761798201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874b201370a1001a2fb1f67c37deabfc2979020ef584e18a3042220778f10df28f144f7860c8120fe14c736026bc2b0212ddc8b627d07b33e854e55	\\x	\N	1
01a2fb1f-67ed-7d31-933f-7c9d4b455c39	shop	2027-01-09 15:44:29.165575+00	default	HIGH	RESEND	shop@example.com	{ada@example.com}	{}	\N	17ce4481865178cb7b09014dfccf0ac8	00-17ce4481865178cb7b09014dfccf0ac8-65bd5d1b0756e162-01		\N	3989	3	\\x72040000005c0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3224696e207468652073746f72652c2073656e73697469766520616e642063616e63656c6564980101b201370a1001a2fb1f67ee7a80ae3ca377f45a368a1891032220efb3fa8f418f3fcb79e0ae068f51633eb8d1936e10c6fc9d19451adb5dd6bed1	\\x	\N	1
01a2fb1f-6828-7fe3-9470-33236dda219e	shop	2027-01-09 15:44:29.224488+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	7dab4c4930f607113fa75c206898b601	00-7dab4c4930f607113fa75c206898b601-f6cf70c115b4d6ac-01		\N	3786	3	\\x72040000004d0a120a1073686f70406578616d706c652e636f6d12110a0f616461406578616d706c652e636f6d321e696e207468652073746f72652c206669727374206f662061206261746368b201370a1001a2fb1f68297d0eb9b1dccedc06907b18c6012220e3eba9a60ea2216d50eec5f5a98449e9e5109eb6ef2915f97720a3694c2286f0	\\x	\N	1
01a2fb1f-6828-72c3-8a7a-03bdbbe2e69b	shop	2027-01-09 15:44:29.224488+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	7dab4c4930f607113fa75c206898b601	00-7dab4c4930f607113fa75c206898b601-f6cf70c115b4d6ac-01		\N	3787	3	\\x72040000004e0a120a1073686f70406578616d706c652e636f6d12110a0f616461406578616d706c652e636f6d321f696e207468652073746f72652c207365636f6e64206f662061206261746368b2013a0a1001a2fb1f68297d0eb9b1dccedc06907b10c60118c8012220f4a41a43126218f0ea62e51ad627ef36121277d8a04820f7e2c1140da64ca3e3	\\x	\N	1
01a2fb1f-6828-7a4f-b239-15061434d781	shop	2027-01-09 15:44:29.224488+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	7dab4c4930f607113fa75c206898b601	00-7dab4c4930f607113fa75c206898b601-f6cf70c115b4d6ac-01		\N	3786	3	\\x72040000004d0a120a1073686f70406578616d706c652e636f6d12110a0f616461406578616d706c652e636f6d321e696e207468652073746f72652c207468697264206f662061206261746368b2013a0a1001a2fb1f68297d0eb9b1dccedc06907b108e0318c6012220e03f6d6dc495b2009988a754d575466549b4d85ea4d513b8c257f302bf07603c	\\x	\N	1
01a2fb1f-6a46-7385-9c13-36414cb116e7	shop	2027-01-09 15:44:29.766913+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{renewal}	\N	0ae62cb4fcbfbd885834d2064e5d4cf8	00-0ae62cb4fcbfbd885834d2064e5d4cf8-acf773e8951aaa30-01		\N	104	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321f612072656d696e6465722074686174206973206d6f6e7468732061686561645a0772656e6577616cf001a0b3a5f7e68d9c033a0548656c6c6f	\\x	2027-06-08 15:44:29.764+00	1
01a2fb1f-699b-7108-858c-828d3a866975	shop	2027-01-09 15:44:29.595394+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	f251e99f22dca278141a270213bec9bf			copy:181bd3c3fdfe23c5309cda60b20e9221	79	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321368617320612063616e63656c656420636f70795a046d61696c3a0548656c6c6f	\\x	\N	1
01a2fb1f-0259-7e57-831e-7bccd75d2f29	shop	2027-01-09 15:44:03.161966+00	default	HIGH	RESEND	shop@example.com	{ada@example.com}	{}	\N	9a1c6b089d9c11d67941ea2d69c273a7	00-9a1c6b089d9c11d67941ea2d69c273a7-19cc7dfa29e9c972-01		\N	80	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321b596f7572207369676e2d696e20636f646520697320343731313038980101a00101	\\x	\N	1
01a2fb1f-0f87-7fa9-85a6-f55939dab7da	shop	2027-01-09 15:44:06.535134+00	backed	NORMAL	RESEND	shop@example.com	{ada@example.com}	{backed}	\N	aaac6479fd29cbe68c1c09820679baa7	00-aaac6479fd29cbe68c1c09820679baa7-da7b0fca12e3e94c-01		\N	164	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d32497761697473206166746572206120637261736820616e642074776f206d6f726520706f737369626c6520636f706965732c207768696c6520697473206261636b7570206973206f66665a066261636b6564521b0a08582d4f7264657273120f7365636f6e643d686f6c642c3530303a0548656c6c6f	\\x	\N	1
01a2fb1f-125e-7159-9752-ff8157c0a3d1	shop	2027-01-09 15:44:07.262247+00	post	NORMAL	RESEND	shop@example.com	{ada@example.com}	{post}	\N	eafe68fee18aa7d1b534e3d23fc4a845	00-eafe68fee18aa7d1b534e3d23fc4a845-d5776bbebff6c649-01		\N	117	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3221776169747320616674657220746872656520706f737369626c6520636f706965735a04706f737452160a08582d4f7264657273120a7365636f6e643d3530303a0548656c6c6f	\\x	\N	1
01a2fb1f-615a-75d2-afc9-212e94619273	shop	2027-01-09 15:44:27.48299+00	mail	HIGH	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	3308bbfe8f43e585be26797dccaf4d3a	00-3308bbfe8f43e585be26797dccaf4d3a-0ddf840c03255e00-01		\N	2373	3	\\x7204000000640a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3220636f6d707265737365642c2073656e73697469766520616e64206661696c65645a046d61696c980101aa01ef0228b52ffd60e7072d0b0014114a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e73697469766520616e64206661696c65642e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d1839b068	\\x	\N	1
01a2fb1f-61ae-7da5-b250-1a9df2007357	shop	2027-01-09 15:44:27.566861+00	mail	HIGH	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	6fe4933fa2b01a89bc823355eaa6abfc	00-6fe4933fa2b01a89bc823355eaa6abfc-61c1c967da5d2fae-01		\N	3999	3	\\x7204000000660a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3222696e207468652073746f72652c2073656e73697469766520616e64206661696c65645a046d61696c980101b201370a1001a2fb1f61b07b808b3a0b3d18b188dd188f0322208eab5b906a3ce7bf07020b1c3863ec3a35c7b59c6155fde300a3d0f552d832af	\\x	\N	1
01a2fb1f-6227-79b2-a5b8-6fd0f279a51d	shop	2027-01-09 15:44:27.687281+00	halted	NORMAL	RESEND	shop@example.com	{ada@example.com}	{halted}	\N	a57d3979fbbcf33f633c7021aad27f64	00-a57d3979fbbcf33f633c7021aad27f64-bf014a8415c35ea9-01		\N	4004	3	\\x72040000006b0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3217696e207468652073746f72652c20706f7374706f6e65645a0668616c746564ca01086c6f676f2e706e67ca01096e6f7465732e747874b201370a1001a2fb1f622973839e092688f2f5e16b188203222044085173625cb2244263c03ba5e47f02e38fd5cf6d581e6c880ea4deb02cfbfe	\\x620d0a056f72646572120434373131	\N	1
01a2fb1f-653b-73a4-b091-b7ea6ac380ce	shop	2027-01-09 15:44:28.475951+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	3140bb1110db1e184f0a50e15c425db0	00-3140bb1110db1e184f0a50e15c425db0-cf4ccbc81b595bcb-01		\N	2376	3	\\x7204000000670a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321b636f6d707265737365642c20666f72207468652067617465776179ca01086c6f676f2e706e67ca01096e6f7465732e747874aa01eb0228b52ffd60e7070d0b00d4104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c20666f722074686520676174657761792e2e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d303061d1	\\x620d0a056f72646572120434373131	\N	1
01a2fb1f-656d-765a-8edc-c3c3577d2b3c	shop	2027-01-09 15:44:28.525035+00	mail	HIGH	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	f386aa6dcbe69f343042c2431a1b1b0a	00-f386aa6dcbe69f343042c2431a1b1b0a-bddbc75cf0512880-01		\N	2356	3	\\x7204000000530a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3215636f6d707265737365642c2073656e7369746976655a046d61696c980101aa01e60228b52ffd60e707e50a0074104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e7369746976652e2e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d605ad9a201	\\x	\N	1
01a2fb1f-65cc-7382-97c6-f82c6e25ebfa	shop	2027-01-09 15:44:28.620117+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	38fad124f3b3853b0d4991ae6a2cbaab	00-38fad124f3b3853b0d4991ae6a2cbaab-0f7fc09b4f857733-01		smtp:3d921b82b844886653b5032d348c442876676ecaf56a2c1e97cd0ff88f9b9794	2834	4	\\x72040000009c0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3223636f6d707265737365642c207375626d697474656420666f72207468652072656c61795a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874aa01f40328b52ffd607609550f00a6db5b3570a76d03fcff7fac2100800800c0674d49a645b6867cd44984a214744c406d34a811ad6a408f2fdf4f6fbd64b185cf87e002fc80584f004b004a00cd6385b40e1cfd3bc25a4fcdb142b0c630abc47865cdb6b800ab56ee025bb542e138ab7560ada9c819d01f0942947ba486c341c8693849623c8e6a220a76f3384e12677d92f66f3de014008890e02004587b4cc3915679ad27700d13c98435f6cab3ad144ffe2f67745d564c7eaf5b6b5689e34bce20ba28ac315cba72cb2c9c058e1189f388bed727acbdf75e007e2fbe1761c30f3ec8979e70ec541a608db59711c43182caa94ab4c159a72e6d0b39ea2fc8fbb55d91f841655796c25bfcdfb6e51c6bac25deb695805c6c4ff4aa113f26b7c8a9f0b62df9d53539ba7581704ffd690dac39f78060460d0650165c55818835d6168fdf8ebc92143f9efaac48fddf2f6fb5ae8c24def2ccf5af3401f1d994b17060f31c07d478180b07360f360ea8f130160e6c1886560f203cf0ac9662c50b3a2080a32885314244f4379200faed2a89080e15b2ed522021e7fdc97ecacffb93fd6c76cacffb93fd943bef27bb537ede9deca75dc3132fc08117f0c00b70e00538f0021c780107be80035ec081fb02a43cef27fb537ede9deca7dc793fd99d729cebad8ba9ca576266e0a603a3fcbf8a378ddb6072310a	\\x	\N	1
01a2fb1f-663a-77f5-be62-c4204fbdcb61	shop	2027-01-09 15:44:28.730903+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	b9e91310320497e56f29e4656a453756	00-b9e91310320497e56f29e4656a453756-485435e7ba1baa7b-01		smtp:8a7bea9bea16d8539e07ed863c6e4fb3c6fe54978505b528e73443682320f2e8	2834	4	\\x7204000000980a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3225636f6d707265737365642c207375626d697474656420666f722074686520676174657761798201150a13626f756e636573406578616d706c652e636f6d880102ca01096e6f7465732e747874aa01f50328b52ffd607a095d0f00a61b5c3670a76d03fcffffb1860000220000ffaa3bc9b4c8d690ff9d443882828e09a88d0635a2550de8f10bbe751311117c49c14270017e44164f004b004b00cc6385b40f0cfd1bc25a4fcdb046b0d630abb4f0ca9a6df10156ad5c06b66a65c27056fbc01a1345698ad4f39a47724de4d1411483e1da89224731916a9a790ca788b33e49fbb722700b024c000021ed2d1886b4ca6b5d8173904424acb1579e6da578f27f39e3755931f9bd6ead5925862f7983784d586bb8f403ffa62c2087812124e29cd2f7ba84b5f7de13c0efc1f760c3f06b5ec3979670541e608db597b1c19042e55425eae0ac5397b66d38eaafc7fbb55d91d841655796c25bfcdfb6e51c6bac25deb695785c6c4ff4aa911d935be45478db96fcea9a0cddba44b8a7feb4166001ac39079160460704260caeca40648db527f2dbd12b49b1e3a9cf8ad4fffdf256eb4a48e22dbfb8fe95261e3e9b428fd330cf59683022e8711ae635cc428311418fd330b48a20018267b5142b1e7b3a2090a32685314244f4373201b4d95512111c2a64dba54042cefbc9ee949ff727fbd97cca9df793fd293fef27bb537ede9feca75d83132fe0811770c00b38f0051c78010ebc80075ec0012fe0c07c01529ef793fd293fef27bb537ede9feca79ccf792b04ba122c313370d33f8a025a5680a771012687ce	\\x	\N	1
\.


--
-- Data for Name: message_20270110; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270110 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata, send_at, to_count) FROM stdin;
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
-- Data for Name: message_alias; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_alias (id, message_id) FROM stdin;
\.


--
-- Data for Name: outbox_identity; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.outbox_identity (id, owner, server_started_at, sweeps_from) FROM stdin;
c4f869a2-651f-414a-9d05-7f6b3b1aa812	7728834162956628244/16384/16864	2027-01-09 15:43:54.7078+00	2027-01-09 15:43:57.14612+00
\.


--
-- Data for Name: page_token_key; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.page_token_key (key) FROM stdin;
\\x0540756434bab9a52ccbae7bc15de7ad19063feefda483bc53f67be71ff1d26a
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
01a2fb1e-ebf1-7f6a-92e7-9c31032cc426	\N	2027-01-09 15:43:57.450188+00	\N	2027-01-12 15:43:57.425667+00	\N	\N	2027-01-09 15:43:57.436685+00	\N	2	FAILED_NOT_RETRYABLE	1	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N	relay	550 5.1.1	\N	2379	\N	\N	\N	f	2027-01-09 15:43:57.450188+00	\N	\N	259200000	\N	0	\N
01a2fb1e-ef2b-7b8b-b476-69799a27ffd9	\N	2027-01-09 15:43:58.277092+00	\N	2027-01-12 15:43:58.25172+00	\N	\N	2027-01-09 15:43:58.263194+00	\N	2	FAILED_NOT_RETRYABLE	1	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N	relay	550 5.1.1	\N	4005	\N	\N	\N	f	2027-01-09 15:43:58.277092+00	\N	\N	259200000	\N	0	\N
01a2fb1f-05ce-7e7c-a70d-b44ce120f6ff	3000-01-01 00:00:00+00	\N	\N	2027-01-12 15:44:04.04629+00	2027-01-09 15:44:04.994982+00	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	t	f	f	f	\N	\N	\N	\N	\N	94	\N	\N	RESTORED	f	\N	\N	\N	259200000	\N	0	2027-01-09 15:44:04.04629+00
01a2fb1f-07c6-7d03-b237-0d6c485bf9ad	3000-01-01 00:00:00+00	\N	\N	2027-01-12 15:44:04.550469+00	2027-01-09 15:44:04.994982+00	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	83	\N	\N	RESTORED	f	\N	\N	\N	259200000	\N	0	2027-01-09 15:44:04.550469+00
01a2fb1f-07e1-76e4-a0d2-63ff2c509321	3000-01-01 00:00:00+00	\N	\N	2027-01-24 15:44:04.573+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	108	\N	\N	RESTORED	f	\N	\N	\N	259200000	\N	0	2027-01-21 15:44:04.573+00
01a2fb1f-0f87-7fa9-85a6-f55939dab7da	2027-01-09 15:44:31.671343+00	\N	\N	2027-01-12 15:44:06.535134+00	2027-01-09 15:44:06.64388+00	\N	2027-01-09 15:44:26.663259+00	\N	5	REQUIRED_RESEND	1	3	UNAVAILABLE	f	f	f	f	{0}	\N	second	500 E-500	\N	164	[{"reason": "turned off by an operator", "provider": "leaving", "until_unknown": true}, {"until": "2027-01-09T15:44:46.64388Z", "reason": "held back to limit duplicates", "provider": "second"}]	\N	\N	f	2027-01-09 15:44:26.675134+00	\N	\\xa376a02caec868035ad8a49ce1fb701e29b1cc10c91e3fb919b5acb440c8dcce	259200000	[{"at": "2027-01-09T15:44:06.64388Z", "provider": "second"}, {"at": "2027-01-09T15:44:08.743416Z", "provider": "second"}, {"at": "2027-01-09T15:44:26.663259Z", "provider": "second"}]	1	\N
01a2fb1f-125e-7159-9752-ff8157c0a3d1	2027-01-09 15:44:32.405272+00	\N	\N	2027-01-12 15:44:07.262247+00	\N	\N	2027-01-09 15:44:27.39317+00	\N	6	REQUIRED_RESEND	1	3	UNAVAILABLE	f	f	f	f	{0}	\N	second	500 E-500	\N	117	[{"until": "2027-01-09T15:44:47.380438Z", "reason": "held back to limit duplicates", "provider": "second"}]	\N	\N	f	2027-01-09 15:44:27.409016+00	\N	\N	259200000	[{"at": "2027-01-09T15:44:07.380438Z", "provider": "second"}, {"at": "2027-01-09T15:44:12.414085Z", "provider": "second"}, {"at": "2027-01-09T15:44:27.39317Z", "provider": "second"}]	0	\N
01a2fb1f-615a-75d2-afc9-212e94619273	\N	2027-01-09 15:44:27.533897+00	\N	2027-01-12 15:44:27.48299+00	\N	\N	2027-01-09 15:44:27.516188+00	\N	7	FAILED_NOT_RETRYABLE	1	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N	relay	550 5.1.1	\N	2373	\N	\N	\N	f	2027-01-09 15:44:27.533897+00	\N	\N	259200000	\N	0	\N
01a2fb1f-61ae-7da5-b250-1a9df2007357	\N	2027-01-09 15:44:27.6013+00	\N	2027-01-12 15:44:27.566861+00	\N	\N	2027-01-09 15:44:27.587221+00	\N	7	FAILED_NOT_RETRYABLE	1	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N	relay	550 5.1.1	\N	3999	\N	\N	\N	f	2027-01-09 15:44:27.6013+00	\N	\N	259200000	\N	0	\N
01a2fb1f-6227-79b2-a5b8-6fd0f279a51d	2027-01-09 15:44:28.998729+00	\N	\N	2027-01-12 15:44:27.687281+00	\N	\N	\N	\N	8	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4004	\N	\N	CONTENT_NOT_READ	f	2027-01-09 15:44:27.998729+00	2027-01-09 15:44:28.998729+00	\N	259200000	\N	0	\N
01a2fb1f-653b-73a4-b091-b7ea6ac380ce	2027-01-09 15:44:28.475951+00	\N	\N	2027-01-12 15:44:28.475951+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2376	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-656d-765a-8edc-c3c3577d2b3c	2027-01-09 15:44:28.525035+00	\N	\N	2027-01-12 15:44:28.525035+00	\N	\N	\N	\N	7	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2356	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-65cc-7382-97c6-f82c6e25ebfa	2027-01-09 15:44:28.620117+00	\N	\N	2027-01-12 15:44:28.620117+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2834	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-663a-77f5-be62-c4204fbdcb61	2027-01-09 15:44:28.730903+00	\N	\N	2027-01-12 15:44:28.730903+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2834	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-66c2-73cb-9cd7-e58f80ca4222	2027-01-09 15:44:28.866116+00	\N	\N	2027-01-12 15:44:28.866116+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4002	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-66ef-7d16-b632-7eece5e9a74c	2027-01-09 15:44:28.911486+00	\N	\N	2027-01-12 15:44:28.911486+00	\N	\N	\N	\N	7	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3982	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-6753-74b6-844f-0229f49009df	2027-01-09 15:44:29.01117+00	\N	\N	2027-01-12 15:44:29.01117+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4490	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-67be-71e6-8ef8-3c10676a9798	2027-01-09 15:44:29.118856+00	\N	\N	2027-01-12 15:44:29.118856+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4490	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-6828-7fe3-9470-33236dda219e	2027-01-09 15:44:29.224488+00	\N	\N	2027-01-12 15:44:29.224488+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3786	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-6828-72c3-8a7a-03bdbbe2e69b	2027-01-09 15:44:29.224488+00	\N	\N	2027-01-12 15:44:29.224488+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3787	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-6828-7a4f-b239-15061434d781	2027-01-09 15:44:29.224488+00	\N	\N	2027-01-12 15:44:29.224488+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3786	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
01a2fb1f-6a46-7385-9c13-36414cb116e7	2027-06-08 15:44:29.764+00	\N	\N	2027-06-11 15:44:29.764+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	104	\N	\N	\N	f	\N	\N	\N	259200000	\N	0	\N
\.


--
-- Data for Name: provider_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_check (provider, chains, account, account_changed_at, check_claimed_at, email_claimed_at, checked_at, result, failed_step, cause, reply, passed_at, failed_at, first_passed_at, cleared_at, sandbox_at, next_check_at, refused_logins, first_login_refused_at, last_login_refused_at, is_failure_costly, lacking_domains, finding_at, finding_cause, senders, announced_size, size_announced_at, usable_domains, recovered_at) FROM stdin;
gateway	{default}	\\x5e514a96b9b53d9b24acfa6b3f3fd62a2775af1046e620d6fd512dca91ad0e2d	\N	\N	2027-01-09 15:43:56.76921+00	\N	\N				\N	\N	\N	2027-01-09 15:44:01.821107+00	\N	\N	0	\N	\N	f	{}	\N	\N	\N	\N	\N	\N	\N
leaving	{backed}	\\xf30657e147696bde8d148f9697b6b033f7733fd57b7284a8fe8ba65f7ba86641	\N	\N	2027-01-09 15:43:56.962001+00	\N	\N				\N	\N	\N	\N	\N	\N	0	\N	\N	f	{}	\N	\N	\N	\N	\N	\N	\N
relay	{mail}	\\xa70e610907c9ed5c4c38a3cdbede0c48af00a95489121906ba6db5b52cb0c16f	\N	\N	2027-01-09 15:43:56.982846+00	\N	\N				\N	\N	\N	2027-01-09 15:44:01.992082+00	\N	\N	0	\N	\N	f	{}	\N	\N	\N	\N	\N	\N	\N
second	{backed,post}	\\xa376a02caec868035ad8a49ce1fb701e29b1cc10c91e3fb919b5acb440c8dcce	\N	\N	2027-01-09 15:43:57.002885+00	\N	\N				\N	\N	\N	2027-01-09 15:44:01.924859+00	\N	\N	0	\N	\N	f	{}	\N	\N	\N	\N	\N	\N	\N
halted	{halted}	\\x3ddabacdbf81813b3a3d8c6fb9b079a32478938ae3c7ce008a9d12fe16e82e4d	\N	\N	2027-01-09 15:43:56.945231+00	\N	\N				\N	\N	\N	2027-01-09 15:44:27.753298+00	\N	\N	0	\N	\N	f	{}	\N	\N	\N	\N	\N	\N	\N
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
gateway	http	on	\N	0	\N	\N	\N	{}	2	2027-01-09 15:44:01.811005+00	{}	2	2027-01-09 15:43:56.544896+00	\N	[]	2027-01-09 15:44:01.812108+00
second	http	on	\N	0	\N	\N	\N	{}	2	2027-01-09 15:44:01.918033+00	{}	2	2027-01-09 15:43:56.544896+00	\N	[]	2027-01-09 15:44:01.9187+00
relay	smtp	on	\N	0	\N	\N	\N	{}	2	2027-01-09 15:44:01.989842+00	{}	2	2027-01-09 15:43:56.544896+00	\N	[]	2027-01-09 15:44:01.9906+00
leaving	http	off	\N	0	\N	\N	\N	{}	2	2027-01-09 15:44:06.480439+00	{}	0	2027-01-09 15:44:06.480439+00	\N	[]	\N
halted	http	on	\N	0	\N	\N	\N	{}	3	2027-01-09 15:44:27.75095+00	{}	3	2027-01-09 15:44:27.75095+00	\N	[]	2027-01-09 15:44:27.751564+00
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
halted	2027-01-09 15:43:56.970317+00	\N	\N	\N	{}	\N	\N	\N	\N	\N	\N	f	\N	\N	{}
leaving	2027-01-09 15:43:56.985222+00	\N	\N	\N	{}	\N	\N	\N	\N	\N	\N	f	\N	\N	{}
gateway	2027-01-09 15:44:03.180831+00	\N	\N	\N	{}	\N	\N	\N	\N	\N	\N	f	\N	\N	{}
relay	2027-01-09 15:44:03.037735+00	2027-01-09 15:44:00.119058+00	OUTAGE	eof	{01a2fb1e-f638-7db7-a9b5-2356509c09af}	\N	\N	\N	\N	\N	\N	t	\N	\N	{}
second	2027-01-09 15:43:57.073812+00	2027-01-09 15:44:27.404196+00	OUTAGE	500 E-500	{01a2fb1f-125e-7159-9752-ff8157c0a3d1,01a2fb1f-0f87-7fa9-85a6-f55939dab7da,01a2fb1f-125e-7159-9752-ff8157c0a3d1,01a2fb1f-0f87-7fa9-85a6-f55939dab7da,01a2fb1f-125e-7159-9752-ff8157c0a3d1}	\N	\N	\N	\N	\N	2027-01-09 15:44:08.76636+00	f	\N	\N	{}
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
992	17351	17047	2027-01-09 15:44:04.994982+00
\.


--
-- Data for Name: sensitive_message; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.sensitive_message (id, size_bytes, is_marked_itself) FROM stdin;
01a2fb1f-615a-75d2-afc9-212e94619273	2373	t
01a2fb1f-61ae-7da5-b250-1a9df2007357	3999	t
01a2fb1f-656d-765a-8edc-c3c3577d2b3c	2356	t
01a2fb1f-666c-7a74-aaf4-c0a0fa645c30	2363	t
01a2fb1f-66ef-7d16-b632-7eece5e9a74c	3982	t
01a2fb1f-67ed-7d31-933f-7c9d4b455c39	3989	t
\.


--
-- Data for Name: statistics_accepted; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_accepted (minute, messages) FROM stdin;
29991823	18
29991824	29
\.


--
-- Data for Name: statistics_client; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_client (step, minute, client, reason, accepted, bounced, refused) FROM stdin;
1	29991823	news		2	0	0
1	29991823	shop		16	0	0
5	29991820	news		2	0	0
20	29991820	news		2	0	0
1	29991824	shop		29	0	0
5	29991820	shop		45	0	0
20	29991820	shop		45	0	0
\.


--
-- Data for Name: statistics_delivery; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_delivery (minute, provider, sent, delivered, bounced, complained) FROM stdin;
29991780	gateway	21	0	0	0
29991780	relay	5	0	0	0
\.


--
-- Data for Name: statistics_provider; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_provider (step, minute, provider, sent, failures, latency) FROM stdin;
1	29991823	gateway	14	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,1,1,4,0,0,2,0,2,1,1,0,1}
1	29991823	relay	2	2	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,1,2}
1	29991824	second	0	5	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,1,0,0,1,0,0,0,1,1}
5	29991820	relay	3	8	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,1,0,1,3,0,2,0,1,1,1}
1	29991824	gateway	1	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1}
5	29991820	gateway	15	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,1,1,4,0,0,2,0,3,1,1,0,1}
20	29991820	gateway	15	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,1,1,4,0,0,2,0,3,1,1,0,1}
1	29991824	relay	1	6	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,1,0,2,0,1,1,1}
5	29991820	second	0	5	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,1,0,0,1,0,0,0,1,1}
20	29991820	relay	3	8	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,1,0,1,3,0,2,0,1,1,1}
20	29991820	second	0	5	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,1,0,0,1,0,0,0,1,1}
\.


--
-- Data for Name: statistics_provider_day; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_provider_day (provider, day, sent, taken_over, failed_attempts, delivered, bounced) FROM stdin;
gateway	2027-01-09	21	0	0	0	0
relay	2027-01-09	5	0	8	0	0
second	2027-01-09	0	0	5	0	0
\.


--
-- Data for Name: statistics_status; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_status (minute, counted_at, waiting, retrying, failed) FROM stdin;
29991823	2027-01-09 15:43:59.579726+00	0	0	2
29991824	2027-01-09 15:44:29.777639+00	16	2	4
\.


--
-- Data for Name: statistics_writer; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_writer (id, batch, minute) FROM stdin;
01a2fb1e-e90f-7599-aa60-ea8f479f217a	0	29991823
01a2fb1e-f580-74c4-bfcc-85fc299641b4	1	29991824
01a2fb1f-0527-742a-ab4a-392d4954585e	0	29991824
01a2fb1f-0771-710d-96d7-46a7a875ca24	0	29991824
01a2fb1f-0b89-7217-ba02-f6d2779abeb0	0	29991824
01a2fb1f-11a5-72b2-9e1c-8222fc447998	4	29991824
01a2fb1f-6508-716d-b4d7-7c8ba9ffe52e	0	29991824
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
\.


--
-- Data for Name: tally; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.tally (day, status, n, xact, is_opening) FROM stdin;
2027-01-09	IN_PROCESS	1	858	f
2027-01-09	IN_PROCESS	-1	864	f
2027-01-09	SUCCESS_SENT	1	864	f
2027-01-09	NOT_YET_SENT	1	869	f
2027-01-09	NOT_YET_SENT	-1	870	f
2027-01-09	IN_PROCESS	1	870	f
2027-01-09	IN_PROCESS	-1	871	f
2027-01-09	SUCCESS_SENT	1	871	f
2027-01-09	IN_PROCESS	1	872	f
2027-01-09	FAILED_NOT_RETRYABLE	1	873	f
2027-01-09	IN_PROCESS	-1	873	f
2027-01-09	NOT_YET_SENT	1	875	f
2027-01-09	NOT_YET_SENT	-1	876	f
2027-01-09	IN_PROCESS	1	876	f
2027-01-09	IN_PROCESS	-1	877	f
2027-01-09	SUCCESS_SENT	1	877	f
2027-01-09	IN_PROCESS	1	878	f
2027-01-09	IN_PROCESS	-1	879	f
2027-01-09	SUCCESS_SENT	1	879	f
2027-01-09	IN_PROCESS	1	880	f
2027-01-09	IN_PROCESS	-1	881	f
2027-01-09	SUCCESS_SENT	1	881	f
2027-01-09	IN_PROCESS	1	882	f
2027-01-09	IN_PROCESS	-1	883	f
2027-01-09	SUCCESS_SENT	1	883	f
2027-01-09	IN_PROCESS	1	884	f
2027-01-09	IN_PROCESS	-1	885	f
2027-01-09	SUCCESS_SENT	1	885	f
2027-01-09	IN_PROCESS	1	886	f
2027-01-09	IN_PROCESS	-1	887	f
2027-01-09	SUCCESS_SENT	1	887	f
2027-01-09	IN_PROCESS	1	888	f
2027-01-09	IN_PROCESS	-1	889	f
2027-01-09	SUCCESS_SENT	1	889	f
2027-01-09	IN_PROCESS	1	890	f
2027-01-09	FAILED_NOT_RETRYABLE	1	891	f
2027-01-09	IN_PROCESS	-1	891	f
2027-01-09	IN_PROCESS	1	892	f
2027-01-09	IN_PROCESS	-1	893	f
2027-01-09	SUCCESS_SENT	1	893	f
2027-01-09	IN_PROCESS	1	894	f
2027-01-09	IN_PROCESS	-1	895	f
2027-01-09	SUCCESS_SENT	1	895	f
2027-01-09	IN_PROCESS	1	896	f
2027-01-09	IN_PROCESS	-1	897	f
2027-01-09	SUCCESS_SENT	1	897	f
2027-01-09	IN_PROCESS	1	898	f
2027-01-09	IN_PROCESS	-1	900	f
2027-01-09	SUCCESS_SENT	1	900	f
2027-01-09	IN_PROCESS	1	901	f
2027-01-09	IN_PROCESS	-1	902	f
2027-01-09	SUCCESS_SENT	1	902	f
2027-01-09	NOT_YET_SENT	1	908	f
2027-01-09	NOT_YET_SENT	-1	909	f
2027-01-09	IN_PROCESS	1	909	f
2027-01-09	IN_PROCESS	-1	910	f
2027-01-09	SUCCESS_SENT	1	910	f
2027-01-09	IN_PROCESS	1	911	f
2027-01-09	IN_PROCESS	-1	912	f
2027-01-09	SUCCESS_SENT	1	912	f
2027-01-09	IN_PROCESS	1	925	f
2027-01-09	IN_PROCESS	-1	928	f
2027-01-09	FAILED_OUTCOME_UNKNOWN	1	928	f
2027-01-09	FAILED_OUTCOME_UNKNOWN	-1	930	f
2027-01-09	SUCCESS_SENT	1	930	f
2027-01-09	IN_PROCESS	1	945	f
2027-01-09	FAILED_NOT_RETRYABLE	1	946	f
2027-01-09	IN_PROCESS	-1	946	f
2027-01-09	NOT_YET_SENT	1	948	f
2027-01-09	FAILED_NOT_RETRYABLE	-1	948	f
2027-01-09	CANCELED	1	948	f
2027-01-09	NOT_YET_SENT	-1	951	f
2027-01-09	IN_PROCESS	1	951	f
2027-01-09	FAILED_NOT_RETRYABLE	1	952	f
2027-01-09	IN_PROCESS	-1	952	f
2027-01-09	NOT_YET_SENT	1	955	f
2027-01-09	FAILED_NOT_RETRYABLE	-1	955	f
2027-01-09	CANCELED	1	955	f
2027-01-09	NOT_YET_SENT	-1	958	f
2027-01-09	IN_PROCESS	1	958	f
2027-01-09	IN_PROCESS	-1	959	f
2027-01-09	SUCCESS_SENT	1	959	f
2027-01-09	IN_PROCESS	1	960	f
2027-01-09	IN_PROCESS	-1	961	f
2027-01-09	SUCCESS_SENT	1	961	f
2027-01-09	IN_PROCESS	1	962	f
2027-01-09	FAILED_NOT_RETRYABLE	1	963	f
2027-01-09	IN_PROCESS	-1	963	f
2027-01-09	NOT_YET_SENT	1	972	f
2027-01-09	NOT_YET_SENT	1	974	f
2027-01-09	NOT_YET_SENT	1	984	f
2027-01-09	NOT_YET_SENT	1	986	f
2027-01-09	SUCCESS_SENT	1	1007	f
2027-01-09	NOT_YET_SENT	-1	1007	f
2027-01-09	NOT_YET_SENT	1	1026	f
2027-01-09	NOT_YET_SENT	-1	1027	f
2027-01-09	IN_PROCESS	1	1027	f
2027-01-09	NOT_YET_SENT	1	1040	f
2027-01-09	NOT_YET_SENT	-1	1042	f
2027-01-09	IN_PROCESS	1	1042	f
2027-01-09	REQUIRED_RESEND	1	1043	f
2027-01-09	IN_PROCESS	-1	1043	f
2027-01-09	REQUIRED_RESEND	1	1048	f
2027-01-09	IN_PROCESS	-1	1048	f
2027-01-09	REQUIRED_RESEND	-1	1051	f
2027-01-09	IN_PROCESS	1	1051	f
2027-01-09	REQUIRED_RESEND	1	1052	f
2027-01-09	IN_PROCESS	-1	1052	f
2027-01-09	REQUIRED_RESEND	-1	1054	f
2027-01-09	IN_PROCESS	1	1054	f
2027-01-09	REQUIRED_RESEND	1	1055	f
2027-01-09	IN_PROCESS	-1	1055	f
2027-01-09	REQUIRED_RESEND	-1	1057	f
2027-01-09	IN_PROCESS	1	1057	f
2027-01-09	REQUIRED_RESEND	1	1058	f
2027-01-09	IN_PROCESS	-1	1058	f
2027-01-09	REQUIRED_RESEND	-1	1061	f
2027-01-09	IN_PROCESS	1	1061	f
2027-01-09	REQUIRED_RESEND	1	1062	f
2027-01-09	IN_PROCESS	-1	1062	f
2027-01-09	REQUIRED_RESEND	-1	1063	f
2027-01-09	IN_PROCESS	1	1063	f
2027-01-09	REQUIRED_RESEND	1	1064	f
2027-01-09	IN_PROCESS	-1	1064	f
2027-01-09	NOT_YET_SENT	1	1066	f
2027-01-09	NOT_YET_SENT	-1	1068	f
2027-01-09	IN_PROCESS	1	1068	f
2027-01-09	FAILED_NOT_RETRYABLE	1	1069	f
2027-01-09	IN_PROCESS	-1	1069	f
2027-01-09	IN_PROCESS	1	1070	f
2027-01-09	NOT_YET_SENT	1	1077	f
2027-01-09	NOT_YET_SENT	-1	1084	f
2027-01-09	IN_PROCESS	1	1084	f
2027-01-09	FAILED_NOT_RETRYABLE	1	1071	f
2027-01-09	IN_PROCESS	-1	1071	f
2027-01-09	NOT_YET_SENT	1	1085	f
2027-01-09	IN_PROCESS	-1	1085	f
2027-01-09	NOT_YET_SENT	1	1095	f
2027-01-09	NOT_YET_SENT	1	1097	f
2027-01-09	NOT_YET_SENT	1	1099	f
2027-01-09	NOT_YET_SENT	1	1101	f
2027-01-09	NOT_YET_SENT	1	1103	f
2027-01-09	CANCELED	1	1105	f
2027-01-09	NOT_YET_SENT	-1	1105	f
2027-01-09	NOT_YET_SENT	1	1106	f
2027-01-09	NOT_YET_SENT	1	1108	f
2027-01-09	NOT_YET_SENT	1	1110	f
2027-01-09	NOT_YET_SENT	1	1112	f
2027-01-09	NOT_YET_SENT	1	1114	f
2027-01-09	CANCELED	1	1116	f
2027-01-09	NOT_YET_SENT	-1	1116	f
2027-01-09	NOT_YET_SENT	3	1117	f
2027-01-09	NOT_YET_SENT	1	1121	f
2027-01-09	FAILED_NOT_RETRYABLE	-1	1121	f
2027-01-09	CANCELED	1	1121	f
2027-01-09	CANCELED	1	1126	f
2027-01-09	NOT_YET_SENT	-1	1126	f
2027-01-09	NOT_YET_SENT	1	1128	f
\.


--
-- Data for Name: test_email; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.test_email (id, provider, sender, recipient, sent_at, accepted, provider_message_id, failure_kind, cause, reply, awaited_until, delivered, bounce_reply) FROM stdin;
01a2fb1e-e966-7672-8f2e-1781177fa3e3	gateway	shop@example.com	provider-tests@example.com	2027-01-09 15:43:56.920896+00	t	gateway-Postrider test of provider gateway	\N		accepted: 200	\N	\N	
01a2fb1e-ea13-7ed3-abe5-831b0003f4e9	halted	shop@example.com	provider-tests@example.com	2027-01-09 15:43:56.970317+00	t	halted-Postrider test of provider halted	\N		accepted: 200	\N	\N	
01a2fb1e-ea27-7534-8b6a-10737739ca02	leaving	shop@example.com	provider-tests@example.com	2027-01-09 15:43:56.985222+00	t	leaving-Postrider test of provider leaving	\N		accepted: 200	\N	\N	
01a2fb1e-ea65-7632-be82-b1166ff4d8c0	second	shop@example.com	provider-tests@example.com	2027-01-09 15:43:57.073812+00	t	second-Postrider test of provider second	\N		accepted: 200	\N	\N	
01a2fb1e-ea3d-7349-9147-a3b992dab03d	relay	shop@example.com	provider-tests@example.com	2027-01-09 15:43:57.080974+00	t	\N	\N		accepted: 250 2.0.0 kept as relay-1	\N	\N	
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

COPY postrider.withheld_bounce (message_id, fingerprint, occurred_at, received_at, permanent, is_about_other_address, recipient_index, provider, bounce_reason, code, cause) FROM stdin;
\.


--
-- Name: audit_log_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.audit_log_id_seq', 13, true);


--
-- Name: delivery_event_position_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.delivery_event_position_seq', 1799509468369340, true);


--
-- Name: event_ordinal; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.event_ordinal', 1799509468369228, true);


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
-- Name: event_20270108 event_20270108_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270108
    ADD CONSTRAINT event_20270108_pkey PRIMARY KEY (message_id, ordinal);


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
-- Name: message_20270108 message_20270108_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270108
    ADD CONSTRAINT message_20270108_pkey PRIMARY KEY (id);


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
-- Name: event_20270108_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270108_finished_at_idx ON postrider.event_20270108 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_final; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_final ON ONLY postrider.event USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270108_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270108_message_id_idx ON postrider.event_20270108 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270108_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270108_provider_id ON postrider.event_20270108 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270109_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270109_finished_at_idx ON postrider.event_20270109 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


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
-- Name: idempotency_message; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX idempotency_message ON postrider.idempotency USING btree (message_id);


--
-- Name: message_20270108_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270108_client ON postrider.message_20270108 USING btree (client COLLATE "C", id);


--
-- Name: message_20270108_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270108_correlation_id ON postrider.message_20270108 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270108_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270108_other_recipients ON postrider.message_20270108 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270108_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270108_recipient ON postrider.message_20270108 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270108_scheduled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270108_scheduled ON postrider.message_20270108 USING btree (id, send_at) WHERE (send_at IS NOT NULL);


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
-- Name: event_20270108_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270108_finished_at_idx;


--
-- Name: event_20270108_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270108_message_id_idx;


--
-- Name: event_20270108_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270108_pkey;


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
-- Name: message_20270108_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270108_pkey;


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
-- Name: message erase_metadata; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER erase_metadata BEFORE UPDATE OF tags ON postrider.message FOR EACH ROW WHEN ((new.tags = '{}'::text[])) EXECUTE FUNCTION postrider.erase_metadata();


--
-- Name: message keep_to_count; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER keep_to_count BEFORE UPDATE OF content ON postrider.message FOR EACH ROW WHEN (((old.to_count IS NULL) AND (cardinality(old.recipients) > 1))) EXECUTE FUNCTION postrider.keep_to_count();


--
-- Name: provider_state record_ended_demotions; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER record_ended_demotions AFTER UPDATE OF demotions ON postrider.provider_state FOR EACH ROW WHEN ((new.demotions <> old.demotions)) EXECUTE FUNCTION postrider.record_ended_demotions();


--
-- Name: lane set_paused_since; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER set_paused_since BEFORE INSERT OR UPDATE ON postrider.lane FOR EACH ROW EXECUTE FUNCTION postrider.set_paused_since();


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
-- PostgreSQL database dump complete
--


