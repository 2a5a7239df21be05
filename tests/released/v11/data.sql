--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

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
-- Name: attempts(uuid[], bigint[], integer[], integer[], text[], timestamp with time zone[], bigint[], text[], text[], text[], text[], text[], text[], text[], text[]); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.attempts(ids uuid[], tokens bigint[], nths integer[], rounds integer[], providers text[], starts timestamp with time zone[], durations_us bigint[], classes text[], scopes text[], codes text[], details text[], provider_message_ids text[], offers text[], verdicts_of text[], skips text[]) RETURNS TABLE(id uuid, token bigint, nth integer, round integer, provider text, started_at timestamp with time zone, duration_us bigint, class postrider.class, scope postrider.scope, code text, detail text, provider_message_id text, offered smallint[], verdicts jsonb, skipped jsonb)
    LANGUAGE sql STABLE PARALLEL SAFE
    BEGIN ATOMIC
 SELECT one.id,
     one.token,
     one.nth,
     one.round,
     one.provider,
     one.started_at,
     one.duration_us,
     (one.class)::postrider.class AS class,
     (one.scope)::postrider.scope AS scope,
     one.code,
     one.detail,
     one.provider_message_id,
     (string_to_array(one.offered, ','::text))::smallint[] AS string_to_array,
     (one.verdicts)::jsonb AS verdicts,
     (one.skipped)::jsonb AS skipped
    FROM UNNEST(attempts.ids, attempts.tokens, attempts.nths, attempts.rounds, attempts.providers, attempts.starts, attempts.durations_us, attempts.classes, attempts.scopes, attempts.codes, attempts.details, attempts.provider_message_ids, attempts.offers, attempts.verdicts_of, attempts.skips) one(id, token, nth, round, provider, started_at, duration_us, class, scope, code, detail, provider_message_id, offered, verdicts, skipped);
END;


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
-- Name: final_columns(postrider.status, integer, integer, timestamp with time zone, postrider.class, text, text, text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.final_columns(status postrider.status, rounds integer, attempts integer, last_attempt_at timestamp with time zone, last_class postrider.class, last_provider text, last_code text, last_provider_message_id text) RETURNS TABLE(status postrider.status, finished_at timestamp with time zone, rounds integer, attempts integer, last_attempt_at timestamp with time zone, last_class postrider.class, last_provider text, last_code text, last_provider_message_id text)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $$
    select
        status, now(), rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id
    where status in ('EXPIRED', 'CANCELED', 'SUCCESS_SENT')
$$;


SET default_tablespace = '';

SET default_table_access_method = heap;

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
    causes_version bigint DEFAULT 0 NOT NULL,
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
-- Name: quota_part(bigint, bigint); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.quota_part(quota bigint, taken bigint) RETURNS bigint
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select greatest(0, least(quota - taken, greatest(1, least(500, (quota - taken) / 64))))
$$;


--
-- Name: read_cost(bigint, bigint); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.read_cost(content_bytes bigint, metadata_bytes bigint) RETURNS bigint
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    select content_bytes + 16 * coalesce(metadata_bytes, 0)
$$;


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
-- Name: status_event_kind(postrider.status); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.status_event_kind(ended postrider.status) RETURNS text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    RETURN CASE ended WHEN 'SUCCESS_SENT'::postrider.status THEN 'SENT'::text WHEN 'EXPIRED'::postrider.status THEN 'EXPIRED'::text WHEN 'CANCELED'::postrider.status THEN 'CANCELED'::text ELSE 'FAILED'::text END;


--
-- Name: status_log(text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.status_log(client text) RETURNS text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    RETURN (client || ' status'::text);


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
-- Name: content_mark; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.content_mark (
    id uuid NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL
);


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
    cause text
);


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
    content_version smallint,
    problems jsonb,
    daily_limits jsonb
)
WITH (vacuum_truncate='false');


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
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
PARTITION BY RANGE (message_id);


--
-- Name: event_20261228; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20261228 (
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
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: event_20261229; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20261229 (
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
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: event_20261230; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20261230 (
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
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: event_20261231; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20261231 (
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
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: event_20270101; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270101 (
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
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: event_20270102; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270102 (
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
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: event_20270103; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270103 (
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
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: event_20270104; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270104 (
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
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
WITH (autovacuum_vacuum_insert_threshold='-1');


--
-- Name: event_20270105; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20270105 (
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
    CONSTRAINT event_finishes_or_not CHECK ((((status IS NULL) = (finished_at IS NULL)) AND ((status IS NULL) = (rounds IS NULL)) AND ((status IS NULL) = (attempts IS NULL)))),
    CONSTRAINT event_finishes_with_a_final_status CHECK ((status = ANY (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT event_of_an_attempt_tells_its_outcome CHECK (((kind <> ALL (ARRAY['ATTEMPT'::postrider.event_kind, 'LATE_OUTCOME'::postrider.event_kind])) OR ((provider IS NOT NULL) AND (class IS NOT NULL)))),
    CONSTRAINT event_with_verdicts_one_way CHECK (((offered IS NULL) OR (verdicts IS NULL)))
)
WITH (autovacuum_vacuum_insert_threshold='-1');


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
-- Name: idempotency; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.idempotency (
    client text NOT NULL,
    key text NOT NULL,
    message_id uuid NOT NULL,
    fingerprint bytea NOT NULL,
    expires_at timestamp with time zone,
    redacted_fingerprint bytea
);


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
    metadata bytea
)
PARTITION BY RANGE (id);
ALTER TABLE ONLY postrider.message ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: message_20261228; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20261228 (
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
    metadata bytea
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20261228 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: message_20261229; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20261229 (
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
    metadata bytea
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20261229 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: message_20261230; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20261230 (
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
    metadata bytea
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20261230 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: message_20261231; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20261231 (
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
    metadata bytea
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20261231 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: message_20270101; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270101 (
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
    metadata bytea
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270101 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: message_20270102; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270102 (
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
    metadata bytea
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270102 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: message_20270103; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270103 (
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
    metadata bytea
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270103 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: message_20270104; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270104 (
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
    metadata bytea
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270104 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: message_20270105; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20270105 (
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
    metadata bytea
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN content SET COMPRESSION lz4;
ALTER TABLE ONLY postrider.message_20270105 ALTER COLUMN metadata SET STORAGE MAIN;


--
-- Name: message_alias; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_alias (
    id uuid NOT NULL,
    message_id uuid NOT NULL
);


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
    deferrals integer,
    obstacle text,
    waits_again boolean DEFAULT false NOT NULL,
    not_before timestamp with time zone,
    postponed_until timestamp with time zone,
    account bytea,
    CONSTRAINT pending_asks_somebody_first CHECK (((NOT ask_first) OR (provider IS NOT NULL))),
    CONSTRAINT pending_begun_in_process CHECK (((begun_at IS NULL) OR (status = 'IN_PROCESS'::postrider.status))),
    CONSTRAINT pending_counts_from_zero CHECK (((rounds >= 0) AND (attempts >= 0))),
    CONSTRAINT pending_fails_to_a_person CHECK (((failed_at IS NOT NULL) = (status = ANY (ARRAY['FAILED_NOT_RETRYABLE'::postrider.status, 'FAILED_RETRIES_EXHAUSTED'::postrider.status, 'FAILED_OUTCOME_UNKNOWN'::postrider.status])))),
    CONSTRAINT pending_has_open_recipients CHECK (((due_at IS NULL) OR (open_recipients IS NULL) OR (cardinality(open_recipients) > 0))),
    CONSTRAINT pending_in_process_names_a_provider CHECK (((status <> 'IN_PROCESS'::postrider.status) OR (provider IS NOT NULL))),
    CONSTRAINT pending_in_process_under_a_lease CHECK (((status = 'IN_PROCESS'::postrider.status) = (token IS NOT NULL))),
    CONSTRAINT pending_is_not_finished CHECK ((status <> ALL (ARRAY['EXPIRED'::postrider.status, 'CANCELED'::postrider.status, 'SUCCESS_SENT'::postrider.status]))),
    CONSTRAINT pending_not_yet_sent_is_untried CHECK (((status <> 'NOT_YET_SENT'::postrider.status) OR ((attempts = 0) AND (rounds = 0) AND (unknown_since IS NULL)))),
    CONSTRAINT pending_remembers_its_last_attempt CHECK ((((attempts > 0) = (last_attempt_at IS NOT NULL)) AND ((attempts > 0) = (last_provider IS NOT NULL)) AND ((attempts > 0) = (last_class IS NOT NULL)))),
    CONSTRAINT pending_tried_is_not_untried CHECK (((status <> 'REQUIRED_RESEND'::postrider.status) OR (attempts > 0))),
    CONSTRAINT pending_waits_for_a_machine_or_a_person CHECK (((due_at IS NULL) = (failed_at IS NOT NULL)))
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='2000', autovacuum_vacuum_insert_scale_factor='0', autovacuum_vacuum_insert_threshold='20000', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0', autovacuum_analyze_threshold='20000', vacuum_truncate='false');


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
                  ORDER BY (reported.kind = ANY (ARRAY['COMPLAINED'::postrider.delivery_event_kind, 'UNSUBSCRIBED'::postrider.delivery_event_kind])) DESC, (reported.kind <> 'DELAYED'::postrider.delivery_event_kind) DESC, reported.occurred_at DESC, (reported.kind = ANY (ARRAY['BOUNCED'::postrider.delivery_event_kind, 'COMPLAINED'::postrider.delivery_event_kind])) DESC
                 LIMIT 1) AS kind
           FROM generate_series(0, (cardinality(message.recipients) - 1)) nth(nth)
          ORDER BY nth.nth) AS delivery
   FROM ((postrider.message
     LEFT JOIN postrider.pending ON ((pending.id = message.id)))
     LEFT JOIN postrider.event final ON (((final.message_id = message.id) AND (final.status IS NOT NULL))));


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
    is_failure_costly boolean DEFAULT false NOT NULL
)
WITH (vacuum_truncate='false');


--
-- Name: provider_daily_count; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.provider_daily_count (
    provider text NOT NULL,
    day date NOT NULL,
    recipients bigint NOT NULL
)
WITH (fillfactor='50', vacuum_truncate='false');


--
-- Name: provider_daily_usage; Type: VIEW; Schema: postrider; Owner: -
--

CREATE VIEW postrider.provider_daily_usage AS
 SELECT limits.provider,
    limits.day,
    limits.messages_per_day,
    COALESCE(counted.recipients, (0)::bigint) AS recipients
   FROM (( SELECT setting.key AS provider,
            ((now() AT TIME ZONE 'utc'::text))::date AS day,
            min((setting.value)::bigint) AS messages_per_day
           FROM (postrider.dispatcher
             CROSS JOIN LATERAL jsonb_each_text(dispatcher.daily_limits) setting(key, value))
          WHERE (dispatcher.seen_at > (now() - '00:01:00'::interval))
          GROUP BY setting.key) limits
     LEFT JOIN postrider.provider_daily_count counted ON (((counted.provider = limits.provider) AND (counted.day = limits.day))));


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
    is_failure_costly boolean DEFAULT false NOT NULL
)
WITH (vacuum_truncate='false');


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
    search_text text NOT NULL
)
WITH (vacuum_truncate='false');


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
-- Name: resend_cursor; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.resend_cursor (
    is_only boolean DEFAULT true NOT NULL,
    "position" bigint NOT NULL,
    due_at timestamp with time zone NOT NULL,
    CONSTRAINT resend_cursor_is_only_check CHECK (is_only)
)
WITH (vacuum_truncate='false');


--
-- Name: sensitive_message; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.sensitive_message (
    id uuid NOT NULL,
    size_bytes bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='2000', vacuum_truncate='false');


--
-- Name: statistics_accepted; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.statistics_accepted (
    minute bigint NOT NULL,
    messages bigint NOT NULL
)
WITH (vacuum_truncate='false');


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
-- Name: statistics_writer; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.statistics_writer (
    id uuid NOT NULL,
    batch bigint NOT NULL,
    minute bigint NOT NULL
)
WITH (vacuum_truncate='false');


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
-- Name: status_subscription; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.status_subscription (
    client text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL,
    since timestamp with time zone DEFAULT now() NOT NULL,
    expires_at timestamp with time zone NOT NULL
);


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
-- Name: unreported; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.unreported (
    message_id uuid NOT NULL,
    sent_at timestamp with time zone NOT NULL,
    provider text NOT NULL
);


--
-- Name: webhook_cursor; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.webhook_cursor (
    client text NOT NULL COLLATE pg_catalog."C",
    "position" bigint NOT NULL
);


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
-- Name: event_20261228; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20261228 FOR VALUES FROM ('01a2b9f2-6400-0000-0000-000000000000') TO ('01a2bf18-c000-0000-0000-000000000000');


--
-- Name: event_20261229; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20261229 FOR VALUES FROM ('01a2bf18-c000-0000-0000-000000000000') TO ('01a2c43f-1c00-0000-0000-000000000000');


--
-- Name: event_20261230; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20261230 FOR VALUES FROM ('01a2c43f-1c00-0000-0000-000000000000') TO ('01a2c965-7800-0000-0000-000000000000');


--
-- Name: event_20261231; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20261231 FOR VALUES FROM ('01a2c965-7800-0000-0000-000000000000') TO ('01a2ce8b-d400-0000-0000-000000000000');


--
-- Name: event_20270101; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270101 FOR VALUES FROM ('01a2ce8b-d400-0000-0000-000000000000') TO ('01a2d3b2-3000-0000-0000-000000000000');


--
-- Name: event_20270102; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270102 FOR VALUES FROM ('01a2d3b2-3000-0000-0000-000000000000') TO ('01a2d8d8-8c00-0000-0000-000000000000');


--
-- Name: event_20270103; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270103 FOR VALUES FROM ('01a2d8d8-8c00-0000-0000-000000000000') TO ('01a2ddfe-e800-0000-0000-000000000000');


--
-- Name: event_20270104; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270104 FOR VALUES FROM ('01a2ddfe-e800-0000-0000-000000000000') TO ('01a2e325-4400-0000-0000-000000000000');


--
-- Name: event_20270105; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20270105 FOR VALUES FROM ('01a2e325-4400-0000-0000-000000000000') TO ('01a2e84b-a000-0000-0000-000000000000');


--
-- Name: message_20261228; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20261228 FOR VALUES FROM ('01a2b9f2-6400-0000-0000-000000000000') TO ('01a2bf18-c000-0000-0000-000000000000');


--
-- Name: message_20261229; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20261229 FOR VALUES FROM ('01a2bf18-c000-0000-0000-000000000000') TO ('01a2c43f-1c00-0000-0000-000000000000');


--
-- Name: message_20261230; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20261230 FOR VALUES FROM ('01a2c43f-1c00-0000-0000-000000000000') TO ('01a2c965-7800-0000-0000-000000000000');


--
-- Name: message_20261231; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20261231 FOR VALUES FROM ('01a2c965-7800-0000-0000-000000000000') TO ('01a2ce8b-d400-0000-0000-000000000000');


--
-- Name: message_20270101; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270101 FOR VALUES FROM ('01a2ce8b-d400-0000-0000-000000000000') TO ('01a2d3b2-3000-0000-0000-000000000000');


--
-- Name: message_20270102; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270102 FOR VALUES FROM ('01a2d3b2-3000-0000-0000-000000000000') TO ('01a2d8d8-8c00-0000-0000-000000000000');


--
-- Name: message_20270103; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270103 FOR VALUES FROM ('01a2d8d8-8c00-0000-0000-000000000000') TO ('01a2ddfe-e800-0000-0000-000000000000');


--
-- Name: message_20270104; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270104 FOR VALUES FROM ('01a2ddfe-e800-0000-0000-000000000000') TO ('01a2e325-4400-0000-0000-000000000000');


--
-- Name: message_20270105; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20270105 FOR VALUES FROM ('01a2e325-4400-0000-0000-000000000000') TO ('01a2e84b-a000-0000-0000-000000000000');


--
-- Data for Name: _sqlx_migrations; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider._sqlx_migrations (version, description, installed_on, success, checksum, execution_time) FROM stdin;
1	outbox	2026-12-29 14:42:34.256157+00	t	\\x24385eb7cc7647587f3f54a26d9a0bce9ccf0487efd6de330f642d81ec1be06cd4ffce2efb5dceb4fc211694d2d27a66	25703446
2	counts and presence	2026-12-29 14:42:34.256157+00	t	\\xe7e5a6c3aa841566156d2629180297e28def16b30f7a21ce456f86d91a2ab418a1e781ce08921596356841723fc429ba	12949051
3	provider state	2026-12-29 14:42:34.256157+00	t	\\xbf55b055c34a64b1979d3182387d227a2732c6a69a9b006defc5a56a5bc32b5549be18c4ff8070c8e3b01f815c7abe34	3847016
4	decisions	2026-12-29 14:42:34.256157+00	t	\\x3dd09abf9c5c6c9af18a8044331ec7d1210f39e9c9f94af761e2a8245ee50b8193210317bb49bfc6b9e9fe1c7bfbcf97	619211
5	failed by id	2026-12-29 14:42:34.256157+00	t	\\x629a4e5d1467617c7c2f5c0d7cb839c2aeee0cc74ba0ec0c0e410a01dc92c3ae715223d8e3b32de954f4967ca0aa515c	2500050
6	deferrals	2026-12-29 14:42:34.256157+00	t	\\x47634343bf924dba1f52f0446a97d90714c96854765766180d5c7f4ae5e95e5a60bb2cf46b58d12c00a5e99e4d58fe08	1772094
7	obstacles	2026-12-29 14:42:34.256157+00	t	\\xce21a1068d37b5670db32f2b6daf1cf1a7e10a348d4c27e698013182030d74a3f946920f909c9db82181c4e8e6553c21	1121544
8	attempts	2026-12-29 14:42:34.256157+00	t	\\x010fdf0722525f6db160b5b394b56bdc1687f2dc126dbd601d07061e41dbf5b784e86f1b875d7e12927546ef729964fb	3407973
9	client quota	2026-12-29 14:42:34.256157+00	t	\\x0e06963bc8751e7ab084d7130eabb963456fc90e2f2d492df3348dc74c2f8fa26bf1e74f8a047b8dab9aa4278213a2df	10145171
10	provider causes	2026-12-29 14:42:34.256157+00	t	\\xaa8dcf27a6dd1e103fdec03c3d5864ac03c685b13867801f5d9d6ce2e35f95aa891204ed6fb4af283298eacd5fbcef55	984617
11	waiting	2026-12-29 14:42:34.256157+00	t	\\x7d05ccc48f3d615deac1023663c96ee0fcca16ea3ea0f137ae125114cf65133610361c24fc6dea27ec86c2ecf12e1062	812945
12	delivery events	2026-12-29 14:42:34.256157+00	t	\\x6d52d4ef9599a7aabeb651eebd91d8367c67c6986b610c5011ae858a08ce026007554adc26fb5b6a498f89d868b2d9b9	7716496
13	suppression check	2026-12-29 14:42:34.256157+00	t	\\xa3afcf22b41ab666fa9a85c6d0994e0a2fb45c64b39bbe1243c07c6fc396d6f10523f5961356bd5d1d85879398e7ffee	859622
14	webhooks	2026-12-29 14:42:34.256157+00	t	\\x48dcbbe0eefad1507b9a157f65a2bb7cada88063391a5b10e68aba01d84c0b6cb88106cbe39dc05e1275b71cc3e48b8b	3839573
15	unreported	2026-12-29 14:42:34.256157+00	t	\\x91ba5de71f632db72bd36b257920e5a1d3b91e6aa065f8006a87506cfd36fa739d5b6a30fa6cb6563c8ad173d1089600	15292035
16	message aliases	2026-12-29 14:42:34.256157+00	t	\\xf59785149ec0f291016df5020369d50c9f5812053d81e2a7174ad0ed4892b93c3afa2d0d0ab330fe65594170df453561	1787874
17	intake position	2026-12-29 14:42:34.256157+00	t	\\x8b93c388b8c21632db8a7b0de64f1d80f563b4e7a21fce8686ef435038d11e7412284bb34da217984f84d5c9a6564016	1423971
18	audit log	2026-12-29 14:42:34.256157+00	t	\\x07073efad59f300fba9858c8c4afccf5ae6ca458bddb050ebd1803c5727d9173bc53e6ea963ed9720f625bee09213179	17174357
19	statistics	2026-12-29 14:42:34.256157+00	t	\\xf0e7115b6eec9ac63a89f60eca4ee790d3864d291558624f487c0c6dd3d33f5ef23289f053d2a95a1da76eb0f44bb639	10476913
20	console sessions	2026-12-29 14:42:34.256157+00	t	\\x32c93ba17e6772fe508bb709e32691c472566432f5e5985f00ccfebc5eed0f680d8f250d102d181ecd03caef7259e774	1696762
21	lane paused since	2026-12-29 14:42:34.256157+00	t	\\x5561e0f228150c65f40e4e73c336562bee8afe99bf6c0e9e953edc39903ff17ffd08926408e4aa4631d4a1dfcab6ad16	735870
22	submitted forms	2026-12-29 14:42:34.256157+00	t	\\xccc366aed39c3a46666a2de1f99abe3b6d1b0d2fc56298a90da06f8f424b753b15053717416d9de10715fc98aac1f42f	609443
23	suppression origin	2026-12-29 14:42:34.256157+00	t	\\x0a1d753f8c3debf7a6f60dc83722dbdca733d53c16ab59e390bacd97dc8207f7945b2620849e82310528a0dbac6b1db4	590467
24	intake failure	2026-12-29 14:42:34.256157+00	t	\\x259142c887181967737027e66e0e6eb1be4039b1f0b687192a3d4c774309eab14baea8616e45d148d4fa65acbd4fb12f	421611
25	tally replica identity	2026-12-29 14:42:34.256157+00	t	\\xc7b311514e70eb2bf288e83303df3013500fa6216843436e4dd2e7dd995ac2661c6086545561525528839a08a39af61e	458831
26	suppression second reason	2026-12-29 14:42:34.256157+00	t	\\x08ab2f200f298ebdd64287f4f56ac5632cb1e80f6b47a45653f07a5f75bd8e0c213c3b79f97eb652c87d3cc7096ab242	520786
27	provider checks	2026-12-29 14:42:34.256157+00	t	\\x596942a54aa041460fa727d775aa90458ee90ae0f359e4ee0b434dc6293813bdf477f2064e8696dac180e90ec575b4f9	14431502
28	status events	2026-12-29 14:42:34.256157+00	t	\\xcf5cfe1b3057e576e344e328920c88825fce96facc63efffaf643c4b67b69cf0b893db7c8c91053c2e1c359d3610f1e4	8522127
29	reload failure	2026-12-29 14:42:34.256157+00	t	\\x51385572529a191713023ae675b95aca8190e1edf22b510da3b8e62e1a1f99a745ee4490e51d2a5f043c3171d55aa37e	641252
30	sensitive messages	2026-12-29 14:42:34.256157+00	t	\\x7a31c4b43a2e6a46f8ac5262e6023fe172fe61edc5415753ed95cd20080383c4f08090bb725ccb8c2341a692789840b8	1284069
31	recipient hashes	2026-12-29 14:42:34.256157+00	t	\\xee3cdff6bf98d776053cd353c50953005196a224850556e37838735cd37fb2b6ce565acd5920d70d92ab45fae636cee8	581911
32	copy links	2026-12-29 14:42:34.256157+00	t	\\xdbe9754eade7483c4c8a5eee7ae03b2a2f6593526eb6955f654295d5ee2cec8bcc7ff493fb1c95f808db2a4c4d674283	6046172
33	delivery statistics	2026-12-29 14:42:34.256157+00	t	\\x5ad876352fc9066e18e9cda219711d27fc0ded8453adfed3da0b66e42df841c627cb8aaa32a4e2d54a71a1541d6ab589	8537936
34	packed content	2026-12-29 14:42:34.256157+00	t	\\x442614d0f8009d8becfbd9afb117e007c0826976cca7f9afbe101630b5886c12b5834acfc8ccc1b5191d65b415e8ef71	8516887
35	idempotency limits	2026-12-29 14:42:34.256157+00	t	\\x33c96c8ce6319fa14f554bf1c8e877bbd3eeb3298c94b9aec060551e3ac9e0adf0ae252ce72b9f97377653ca6e60c2e1	805180
36	check backoff	2026-12-29 14:42:34.256157+00	t	\\x05cdf56f3cf5bc26b057dacfbf473eb0b8056b10c67c6c88090fa104f7f8825b51130ef548d397c2b1577dadf59e89ac	901481
37	content marks	2026-12-29 14:42:34.256157+00	t	\\x9d5abe79d3bb1c7bf7fcf8ed73d8ac2bb8d1622e14657ce1b9e7c5fb9263a102760a8e3a6c8e7c058bac2ac3ac7b3882	1303265
38	accounts and sequences	2026-12-29 14:42:34.256157+00	t	\\xa9afa33b452136246af850c7e1a9b308bd8076f9b9dc8bbd0e5f6402ddfd2863a3a96c5e984cd13f10616dd3f0a074c2	3680253
39	session keys	2026-12-29 14:42:34.256157+00	t	\\x2d59c0f87e28834d41ff4df192df6f25e9db5d81a48cec003f1aa4b208ddb920a8f3bba2e9b0c8c3799f1a1b3c8204c0	551534
40	event causes	2026-12-29 14:42:34.256157+00	t	\\x0c33b586e5ee3b6f5b3e35eda1fbefdf15c32063b0d7f505e23a74d29367652d52523ccad59066436ca9170fcd961491	13098060
41	demotions	2026-12-29 14:42:34.256157+00	t	\\xc1816dfbccbc44476f220725ee0b30d70a9d440405079dbc7c1338490cdb1eab212290373f2ff4d06ee98a2cd950a7aa	2644671
42	copy recipients	2026-12-29 14:42:34.256157+00	t	\\xa91a5f4e5fd16ebea2db3ea9bbaf2903123f45eb4c72e22419c848b4c56d6b72a220a53d1b1a92be6e46cd9a3aad1e22	739757
44	ended demotions	2026-12-29 14:42:34.256157+00	t	\\x7b454d05ca7be26acc33fa96d8222271d8bcaafee85223e965d06fc7ad94007b7b3ca699e06b99eb0f20e02edf8028c8	7136086
45	process problems	2026-12-29 14:42:34.256157+00	t	\\xe946647fcbdcf6867eefb519b4392db53a51cb8a95e3ce75be909680fb0441524f00d8cfda95ff2f1146e92f5f7539ea	707116
46	alert state	2026-12-29 14:42:34.256157+00	t	\\x4e9f1d54d96a4734d854cf3e5b684e7e0726f8ac9da2a8f960a8a263324d100e3a18965d2519b600a4242df2289ef5a1	1876250
47	client statistics	2026-12-29 14:42:34.256157+00	t	\\x0d1cf9b36b179d42cadba99d08d04223a9828a49d31271e3b6cedf4aeef98db8d3c15ca3d085f621d67e411a9d4ccd72	1480297
48	notice requests	2026-12-29 14:42:34.256157+00	t	\\x2f12d316d71b0f2b1e97b6679c7ed8d25d6ec7c4807d88bf4860b9234230ac1305dc0a901eecbb76856227f508203ee2	519604
49	provider daily limit	2026-12-29 14:42:34.256157+00	t	\\x38c14521fe9b17541d303cb73afb664896e5e06ef89ea7684c53d0870e48850c0eeae3e2f579bef8d0465db82cd11634	3383627
50	refused event posts	2026-12-29 14:42:34.256157+00	t	\\x6c35291f5345c47289daf7c9c616c43d0d84b4e3d23c59aa79cc916cd643ed4ed4fa31364cbd2460b578ca7ce47006a2	555041
51	refused emails	2026-12-29 14:42:34.256157+00	t	\\xe2a8ba313e9e7c2274b5e30f6e69d526f3b0e4910cc6be2eed4adbb44bfc3967516aa28c4d9c0d83e23afbb78ccf8bcf	2020641
52	recent bounce entries	2026-12-29 14:42:34.256157+00	t	\\xa42bbe20ff25a387e7e5d8f0dd073ed06e004b9f3e03d14994bc8b76d59bb6c10f6c3986cacc5598e77885fd0861c248	15511798
54	full test requests	2026-12-29 14:42:34.256157+00	t	\\x7fabb6fd5a93f0e764fca2af7b6e0358b91c0b352214ba4b47582519b177c450b3b18608e6f414d7c2caa2f2aa52adf5	716605
55	recent complaint entries	2026-12-29 14:42:34.256157+00	t	\\xdc5d61dfaa1dddc20251a7e3685f94233857d071b5f8aa975ecf4719a24b8d25e79298e36fc57c0c0e7915305f0300cd	976451
58	failing alert channels	2026-12-29 14:42:34.256157+00	t	\\xc0ecb9f08746a4de08ef45491c73cd9923367423b2ea1ee039972d9b989098dd6ecbd5ee0e21cbf05d90212b024cba32	2045437
59	message metadata	2026-12-29 14:42:34.256157+00	t	\\x7329c90f1d2a77680225ae578e85991b541e5f5fdd8eb5a724239df8f9cc81691bea4d6b13d671077423a3e054cf6c4e	1287746
60	final columns	2026-12-29 14:42:34.256157+00	t	\\xf956cf9fdcad14dd01bc18e344b19d0272d37b4bfcf836a576df9cca6a5f5839741cc7253593b5d35ad8dc9f62b15c25	553428
61	lasting quota	2026-12-29 14:42:34.256157+00	t	\\xad8fc27cc320887847c01f3db28d8e67ab6c235b2f49d6007ce98b0a32513002037e03667c8fa76c29894d73d2a3491e	636745
62	suspension ends	2026-12-29 14:42:34.256157+00	t	\\x45f749825dade17491a387e4f556849797c25cfe2ae924dfe140a28f238ac0debccd63cba5ff91a0842938677184ef61	2550475
63	costly failures	2026-12-29 14:42:34.256157+00	t	\\x16941b30d91129862b2a6629fda8c6e3b73cda567bc034033b841baa17142cfd65e639d18f93a998c0ba6ddb727751fe	971552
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
\.


--
-- Data for Name: blocked_recipient; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.blocked_recipient (message_id, recipient_index, domain, bounced_at, copy_id, copied_at) FROM stdin;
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
\.


--
-- Data for Name: copy_link; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.copy_link (client, idempotency_key, first_id, recipients, is_exclusive) FROM stdin;
\.


--
-- Data for Name: delivery_event; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.delivery_event (message_id, fingerprint, "position", occurred_at, received_at, kind, bounce_reason, permanent, recipient_index, client, recipient, provider, code, detail, cause) FROM stdin;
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

COPY postrider.dispatcher (id, started_at, seen_at, version, roles, chains, providers, reload_error, reload_failed_at, content_version, problems, daily_limits) FROM stdin;
01a2c240-c780-7077-a4eb-09a2e85c3a08	2026-12-29 14:42:35.247972+00	2026-12-29 14:42:08.686728+00	0.6.0	{api,dispatch,maintain}	{default,post,spare}	{gateway,halted,leaving,relay,second}	\N	\N	4	\N	\N
01a2c240-d6b2-74f3-9c7f-a6df6adcb1da	2026-12-29 14:42:38.93872+00	2026-12-29 14:42:10.409129+00	0.6.0	{api}	{}	{}	\N	\N	4	\N	\N
\.


--
-- Data for Name: ended_demotion; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.ended_demotion (provider, demotion, ended_at) FROM stdin;
\.


--
-- Data for Name: event_20261228; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20261228 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
\.


--
-- Data for Name: event_20261229; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20261229 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
01a2c240-c9e7-71da-84aa-e9931e563611	1798555355573949	2026-12-29 14:42:35.919896+00	ATTEMPT	1	ACCEPTED	RECIPIENT	40424	gateway	200	[repaired: control characters replaced by spaces]	gateway-Your invoice	{0}	\N	SUCCESS_SENT	2026-12-29 14:42:35.999058+00	1	1	\N	\N	\N	\N	\N	\N
01a2c240-cbad-75be-a1a6-25fe590daaf8	1798555355573950	2026-12-29 14:42:36.115294+00	ATTEMPT	1	ACCEPTED	RECIPIENT	50875	gateway	200	[repaired: file renamed]	gateway-sent, with a slash in a file name	{0}	\N	SUCCESS_SENT	2026-12-29 14:42:36.187734+00	1	1	\N	\N	\N	\N	\N	\N
01a2c240-cc9b-731f-a333-56d0a0cc3c80	1798555355573951	2026-12-29 14:42:36.341713+00	ATTEMPT	1	ACCEPTED	RECIPIENT	48777	gateway	200		gateway-sent, with an archive	{0}	\N	SUCCESS_SENT	2026-12-29 14:42:36.400728+00	1	1	\N	\N	\N	\N	\N	\N
01a2c240-cd51-7e70-859c-e808d4e3a6c5	1798555355573952	2026-12-29 14:42:36.523837+00	ATTEMPT	1	ACCEPTED	RECIPIENT	50710	gateway	200		gateway-sent, with a long address	{0,1}	\N	SUCCESS_SENT	2026-12-29 14:42:36.585759+00	1	1	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: event_20261230; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20261230 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
\.


--
-- Data for Name: event_20261231; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20261231 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
\.


--
-- Data for Name: event_20270101; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270101 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
\.


--
-- Data for Name: event_20270102; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270102 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
\.


--
-- Data for Name: event_20270103; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270103 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
\.


--
-- Data for Name: event_20270104; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270104 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
\.


--
-- Data for Name: event_20270105; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20270105 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
\.


--
-- Data for Name: failing_alert_channel; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.failing_alert_channel (channel, since, error) FROM stdin;
\.


--
-- Data for Name: idempotency; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.idempotency (client, key, message_id, fingerprint, expires_at, redacted_fingerprint) FROM stdin;
shop	sent a line break in its subject	01a2c240-c9e7-71da-84aa-e9931e563611	\\x017e419f266e8bb1a73f0fa0bc56aa6018758160f22d973e77fa6ede1655fe837d	\N	\N
shop	sent a slash in a file name	01a2c240-cbad-75be-a1a6-25fe590daaf8	\\x0190abbcba54d06443bc93dedead1e82eb3d4caa3d34ec5e2d41666903b3470061	\N	\N
shop	sent an archive	01a2c240-cc9b-731f-a333-56d0a0cc3c80	\\x0102fe52d799cd494a458c33214e313857403caa190febfbf1df9fb976e818f081	\N	\N
shop	sent a long address	01a2c240-cd51-7e70-859c-e808d4e3a6c5	\\x01960d739531565f20ba4314683b52c695ae5438271451b71ce05e637f57fb2d28	\N	\N
shop	new a line break in its subject	01a2c240-d7e4-7a3d-a43a-2e3d9c319417	\\x01bf84145631449983c42b4e238059fd9039f0c6e784e0377cbfd292e73c3561dd	\N	\N
shop	new a slash in a file name	01a2c240-d801-7a0f-aec1-283c727b9c05	\\x01bb649949a1fb7b4257e02d55fb7ba0a8657839260dfcc4705cf9814b87822696	\N	\N
shop	new an archive	01a2c240-d817-7cb3-9cf0-4c168be9093c	\\x0115a62fc5a973125291ba661999ade0783396839b3bc8b20bbb0120e1a7f2d706	\N	\N
shop	new a long address	01a2c240-d825-7032-99bd-e669d4af1cf0	\\x01029962e6e526e74c7e4063bedde77fc85cbeefd1949dc5d19f384455a7419086	\N	\N
shop	only-html	01a2c240-d888-741a-b856-a289982497d6	\\x015170de1389b68d254d3271a1df99e6a16f062d1d93eb550b2b8cbe66dd3a4fa6	\N	\N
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
\.


--
-- Data for Name: message_20261228; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261228 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata) FROM stdin;
\.


--
-- Data for Name: message_20261229; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261229 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata) FROM stdin;
01a2c240-c9e7-71da-84aa-e9931e563611	shop	2026-12-29 14:42:35.623721+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	af1543c0cd86b997856fa0835f1f0e78	00-af1543c0cd86b997856fa0835f1f0e78-587a0ee381c98c3a-01		sent a line break in its subject	153	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d320c596f757220696e766f696365d20125636f6e74726f6c2063686172616374657273207265706c61636564206279207370616365733a3454686973206f6e652069732073656e742c20776974682061206c696e6520627265616b20696e20697473207375626a6563742e0a	\\x
01a2c240-cbad-75be-a1a6-25fe590daaf8	shop	2026-12-29 14:42:36.077855+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	39dec1f7623fb0950695f439702e68c3	00-39dec1f7623fb0950695f439702e68c3-ce678a469e51aa4c-01		sent a slash in a file name	212	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d322173656e742c2077697468206120736c61736820696e20612066696c65206e616d65ca0113496e766f69636520323032365f31322e747874d2010c66696c652072656e616d65644a2c0a13496e766f69636520323032365f31322e747874120a746578742f706c61696e1a096c696e65206f6e650a3a2f54686973206f6e652069732073656e742c2077697468206120736c61736820696e20612066696c65206e616d652e0a	\\x
01a2c240-cc9b-731f-a333-56d0a0cc3c80	shop	2026-12-29 14:42:36.315748+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	6bb440d145719030649bfa03279fcad7	00-6bb440d145719030649bfa03279fcad7-accb14c9c23c6c50-01		sent an archive	177	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321573656e742c207769746820616e2061726368697665ca010c696e766f696365732e7a69704a370a0c696e766f696365732e7a6970120f6170706c69636174696f6e2f7a69701a16504b05060000000000000000000000000000000000003a2354686973206f6e652069732073656e742c207769746820616e20617263686976652e0a	\\x
01a2c240-cd51-7e70-859c-e808d4e3a6c5	shop	2026-12-29 14:42:36.497067+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,reply-aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa@example.com}	{}	\N	d64d0a0d40185c756fdbcde5a70592e5	00-d64d0a0d40185c756fdbcde5a70592e5-1c9740b1558a8329-01		sent a long address	205	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d1a5a0a587265706c792d61616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161406578616d706c652e636f6d321973656e742c20776974682061206c6f6e6720616464726573733a2754686973206f6e652069732073656e742c20776974682061206c6f6e6720616464726573732e0a	\\x
01a2c240-d7e4-7a3d-a43a-2e3d9c319417	shop	2026-12-29 14:42:39.204146+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	f5f068adbcbef884dd4654cb72ea895c	00-f5f068adbcbef884dd4654cb72ea895c-55d16f43d16728af-01		new a line break in its subject	152	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d320c596f757220696e766f696365d20125636f6e74726f6c2063686172616374657273207265706c61636564206279207370616365733a3354686973206f6e65206973206e65772c20776974682061206c696e6520627265616b20696e20697473207375626a6563742e0a	\\x
01a2c240-d801-7a0f-aec1-283c727b9c05	shop	2026-12-29 14:42:39.233728+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	b27400c0a77665626d965cf9fa38807b	00-b27400c0a77665626d965cf9fa38807b-968eca04de4e18b2-01		new a slash in a file name	210	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d32206e65772c2077697468206120736c61736820696e20612066696c65206e616d65ca0113496e766f69636520323032365f31322e747874d2010c66696c652072656e616d65644a2c0a13496e766f69636520323032365f31322e747874120a746578742f706c61696e1a096c696e65206f6e650a3a2e54686973206f6e65206973206e65772c2077697468206120736c61736820696e20612066696c65206e616d652e0a	\\x
01a2c240-d817-7cb3-9cf0-4c168be9093c	shop	2026-12-29 14:42:39.255495+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	f9ac79a9973b49f37e2cb096fcb51a93	00-f9ac79a9973b49f37e2cb096fcb51a93-9f33c7e598ef33bb-01		new an archive	175	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d32146e65772c207769746820616e2061726368697665ca010c696e766f696365732e7a69704a370a0c696e766f696365732e7a6970120f6170706c69636174696f6e2f7a69701a16504b05060000000000000000000000000000000000003a2254686973206f6e65206973206e65772c207769746820616e20617263686976652e0a	\\x
01a2c240-d825-7032-99bd-e669d4af1cf0	shop	2026-12-29 14:42:39.269844+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,reply-aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa@example.com}	{}	\N	493a0cf484b7f86c67289b26bb23c3b8	00-493a0cf484b7f86c67289b26bb23c3b8-d000b7491c48c220-01		new a long address	203	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d1a5a0a587265706c792d61616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161616161406578616d706c652e636f6d32186e65772c20776974682061206c6f6e6720616464726573733a2654686973206f6e65206973206e65772c20776974682061206c6f6e6720616464726573732e0a	\\x
01a2c240-d888-741a-b856-a289982497d6	shop	2026-12-29 14:42:39.368527+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	8cbf42d7daa93537eb9ba822c82877b1	00-8cbf42d7daa93537eb9ba822c82877b1-85aab7cf0b458fca-01		only-html	73	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3205706c61696e3a0548656c6c6f420c3c703e48656c6c6f3c2f703e	\\x
\.


--
-- Data for Name: message_20261230; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261230 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata) FROM stdin;
\.


--
-- Data for Name: message_20261231; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261231 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata) FROM stdin;
\.


--
-- Data for Name: message_20270101; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270101 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata) FROM stdin;
\.


--
-- Data for Name: message_20270102; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270102 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata) FROM stdin;
\.


--
-- Data for Name: message_20270103; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270103 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata) FROM stdin;
\.


--
-- Data for Name: message_20270104; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270104 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata) FROM stdin;
\.


--
-- Data for Name: message_20270105; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20270105 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content, metadata) FROM stdin;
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
\.


--
-- Data for Name: pending; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.pending (id, due_at, failed_at, expire_at, give_up_at, unknown_since, begun_at, last_attempt_at, token, lane, status, rounds, attempts, last_class, hold, ask_first, accepted_before, cancel_requested, open_recipients, provider, last_provider, last_code, provider_message_id, size_bytes, skipped, deferred_by, deferrals, obstacle, waits_again, not_before, postponed_until, account) FROM stdin;
01a2c240-d7e4-7a3d-a43a-2e3d9c319417	2026-12-29 14:42:39.204146+00	\N	\N	2027-01-01 14:42:39.204146+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	152	\N	\N	\N	\N	f	\N	\N	\N
01a2c240-d801-7a0f-aec1-283c727b9c05	2026-12-29 14:42:39.233728+00	\N	\N	2027-01-01 14:42:39.233728+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	210	\N	\N	\N	\N	f	\N	\N	\N
01a2c240-d817-7cb3-9cf0-4c168be9093c	2026-12-29 14:42:39.255495+00	\N	\N	2027-01-01 14:42:39.255495+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	175	\N	\N	\N	\N	f	\N	\N	\N
01a2c240-d825-7032-99bd-e669d4af1cf0	2026-12-29 14:42:39.269844+00	\N	\N	2027-01-01 14:42:39.269844+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	203	\N	\N	\N	\N	f	\N	\N	\N
01a2c240-d888-741a-b856-a289982497d6	2026-12-29 14:42:39.368527+00	\N	\N	2027-01-01 14:42:39.368527+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	73	\N	\N	\N	\N	f	\N	\N	\N
\.


--
-- Data for Name: provider_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_check (provider, chains, account, account_changed_at, check_claimed_at, email_claimed_at, checked_at, result, failed_step, cause, reply, passed_at, failed_at, first_passed_at, cleared_at, sandbox_at, next_check_at, refused_logins, first_login_refused_at, last_login_refused_at, is_failure_costly) FROM stdin;
gateway	{default}	\\x988d7f2f61b686ba608c8103fff99dbf9a3c080461fe3291643d5f72a5690159	\N	\N	\N	\N	\N				\N	\N	\N	\N	\N	\N	0	\N	\N	f
halted	{spare}	\\x74ce498d1b2c590e1853a8887064a014cb019b5f6ebfcfd567255648c5304c91	\N	\N	\N	\N	\N				\N	\N	\N	\N	\N	\N	0	\N	\N	f
leaving	{spare}	\\x06ef1a2bee64200db661a835b6f13517b2f4f3161571e163db0993e8c1f4f844	\N	\N	\N	\N	\N				\N	\N	\N	\N	\N	\N	0	\N	\N	f
relay	{default,post}	\\x10a9e69b7159fcad1fbb4e3e99658d57f8c0184fc68535c79f06c54b4dbc21b6	\N	\N	\N	\N	\N				\N	\N	\N	\N	\N	\N	0	\N	\N	f
second	{post}	\\x0362d975cb4f1e470b346bc248e7def8c9c9739e662d1068dad926e77aae2179	\N	\N	\N	\N	\N				\N	\N	\N	\N	\N	\N	0	\N	\N	f
\.


--
-- Data for Name: provider_daily_count; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_daily_count (provider, day, recipients) FROM stdin;
\.


--
-- Data for Name: provider_state; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_state (provider, kind, mode, open_until, reopened, resting_until, resting_reason, misconfigured_until, domains, version, changed_at, causes, causes_version, put_back_at_version, mode_since, unavailable_since, demotions, put_back_at) FROM stdin;
gateway	http	on	\N	0	\N	\N	\N	{}	1	2026-12-29 14:42:35.247972+00	{}	0	0	2026-12-29 14:42:35.247972+00	\N	[]	\N
halted	http	on	\N	0	\N	\N	\N	{}	1	2026-12-29 14:42:35.247972+00	{}	0	0	2026-12-29 14:42:35.247972+00	\N	[]	\N
leaving	http	on	\N	0	\N	\N	\N	{}	1	2026-12-29 14:42:35.247972+00	{}	0	0	2026-12-29 14:42:35.247972+00	\N	[]	\N
relay	smtp	on	\N	0	\N	\N	\N	{}	1	2026-12-29 14:42:35.247972+00	{}	0	0	2026-12-29 14:42:35.247972+00	\N	[]	\N
second	http	on	\N	0	\N	\N	\N	{}	1	2026-12-29 14:42:35.247972+00	{}	0	0	2026-12-29 14:42:35.247972+00	\N	[]	\N
\.


--
-- Data for Name: provider_test_request; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_test_request (id, provider, requested_at, sender, recipient, is_claimed, steps, notice, full_email_id) FROM stdin;
\.


--
-- Data for Name: provider_traffic; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_traffic (provider, accepted_at, failed_at, failure_kind, failure_cause, failed_messages, last_event_at, suspended_at, post_refused_at, account_status_at, reactivated_at, failing_since, is_failure_costly) FROM stdin;
gateway	2026-12-29 14:42:36.523837+00	\N	\N	\N	{}	\N	\N	\N	\N	\N	\N	f
\.


--
-- Data for Name: refused_email; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.refused_email (id, refused_at, client, protocol, reason, detail, is_temporary, sender, recipients, other_addresses, subject, message_id_header, idempotency_key, correlation_id, search_text) FROM stdin;
\.


--
-- Data for Name: report_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.report_check (provider, sent_until, event_position, messages, checked_at) FROM stdin;
\.


--
-- Data for Name: resend_cursor; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.resend_cursor (is_only, "position", due_at) FROM stdin;
\.


--
-- Data for Name: sensitive_message; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.sensitive_message (id, size_bytes) FROM stdin;
\.


--
-- Data for Name: statistics_accepted; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_accepted (minute, messages) FROM stdin;
29975922	9
\.


--
-- Data for Name: statistics_client; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_client (step, minute, client, reason, accepted, bounced, refused) FROM stdin;
1	29975922	shop		9	0	0
5	29975920	shop		9	0	0
20	29975920	shop		9	0	0
\.


--
-- Data for Name: statistics_delivery; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_delivery (minute, provider, sent, delivered, bounced, complained) FROM stdin;
29975880	gateway	5	0	0	0
\.


--
-- Data for Name: statistics_provider; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_provider (step, minute, provider, sent, failures, latency) FROM stdin;
1	29975922	gateway	4	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,3}
5	29975920	gateway	4	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,3}
20	29975920	gateway	4	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,3}
\.


--
-- Data for Name: statistics_status; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_status (minute, counted_at, waiting, retrying, failed) FROM stdin;
29975922	2026-12-29 14:42:40.418098+00	5	0	0
\.


--
-- Data for Name: statistics_writer; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_writer (id, batch, minute) FROM stdin;
01a2c240-c8ae-7095-979a-784f079ff761	0	29975922
01a2c240-d714-7198-81a2-40b64b67aa26	0	29975922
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
2026-12-29	NOT_YET_SENT	1	804	f
2026-12-29	NOT_YET_SENT	-1	811	f
2026-12-29	IN_PROCESS	1	811	f
2026-12-29	IN_PROCESS	-1	812	f
2026-12-29	SUCCESS_SENT	1	812	f
2026-12-29	IN_PROCESS	1	813	f
2026-12-29	IN_PROCESS	-1	814	f
2026-12-29	SUCCESS_SENT	1	814	f
2026-12-29	IN_PROCESS	1	815	f
2026-12-29	IN_PROCESS	-1	816	f
2026-12-29	SUCCESS_SENT	1	816	f
2026-12-29	IN_PROCESS	1	817	f
2026-12-29	IN_PROCESS	-1	818	f
2026-12-29	SUCCESS_SENT	1	818	f
2026-12-29	NOT_YET_SENT	1	826	f
2026-12-29	NOT_YET_SENT	1	828	f
2026-12-29	NOT_YET_SENT	1	830	f
2026-12-29	NOT_YET_SENT	1	832	f
2026-12-29	NOT_YET_SENT	1	834	f
\.


--
-- Data for Name: test_email; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.test_email (id, provider, sender, recipient, sent_at, accepted, provider_message_id, failure_kind, cause, reply, awaited_until, delivered, bounce_reply) FROM stdin;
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
shop	0
\.


--
-- Data for Name: webhook_queue; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.webhook_queue ("position", queued_at, due_at, last_attempt_at, lease, attempts, client, last_error) FROM stdin;
\.


--
-- Name: audit_log_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.audit_log_id_seq', 1, false);


--
-- Name: delivery_event_position_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.delivery_event_position_seq', 1798555359045234, true);


--
-- Name: event_ordinal; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.event_ordinal', 1798555359045189, true);


--
-- Name: lane_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.lane_id_seq', 1, true);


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
-- Name: event_20261228 event_20261228_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20261228
    ADD CONSTRAINT event_20261228_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20261229 event_20261229_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20261229
    ADD CONSTRAINT event_20261229_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20261230 event_20261230_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20261230
    ADD CONSTRAINT event_20261230_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20261231 event_20261231_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20261231
    ADD CONSTRAINT event_20261231_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270101 event_20270101_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270101
    ADD CONSTRAINT event_20270101_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270102 event_20270102_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270102
    ADD CONSTRAINT event_20270102_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270103 event_20270103_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270103
    ADD CONSTRAINT event_20270103_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270104 event_20270104_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270104
    ADD CONSTRAINT event_20270104_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20270105 event_20270105_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20270105
    ADD CONSTRAINT event_20270105_pkey PRIMARY KEY (message_id, ordinal);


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
-- Name: message_20261228 message_20261228_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20261228
    ADD CONSTRAINT message_20261228_pkey PRIMARY KEY (id);


--
-- Name: message_20261229 message_20261229_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20261229
    ADD CONSTRAINT message_20261229_pkey PRIMARY KEY (id);


--
-- Name: message_20261230 message_20261230_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20261230
    ADD CONSTRAINT message_20261230_pkey PRIMARY KEY (id);


--
-- Name: message_20261231 message_20261231_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20261231
    ADD CONSTRAINT message_20261231_pkey PRIMARY KEY (id);


--
-- Name: message_20270101 message_20270101_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270101
    ADD CONSTRAINT message_20270101_pkey PRIMARY KEY (id);


--
-- Name: message_20270102 message_20270102_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270102
    ADD CONSTRAINT message_20270102_pkey PRIMARY KEY (id);


--
-- Name: message_20270103 message_20270103_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270103
    ADD CONSTRAINT message_20270103_pkey PRIMARY KEY (id);


--
-- Name: message_20270104 message_20270104_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270104
    ADD CONSTRAINT message_20270104_pkey PRIMARY KEY (id);


--
-- Name: message_20270105 message_20270105_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20270105
    ADD CONSTRAINT message_20270105_pkey PRIMARY KEY (id);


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
-- Name: pending pending_is_deferred_by_somebody; Type: CHECK CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE postrider.pending
    ADD CONSTRAINT pending_is_deferred_by_somebody CHECK (((deferred_by IS NULL) = (deferrals IS NULL))) NOT VALID;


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
-- Name: event_20261228_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261228_finished_at_idx ON postrider.event_20261228 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_final; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_final ON ONLY postrider.event USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20261228_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20261228_message_id_idx ON postrider.event_20261228 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20261228_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261228_provider_id ON postrider.event_20261228 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20261229_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261229_finished_at_idx ON postrider.event_20261229 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20261229_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20261229_message_id_idx ON postrider.event_20261229 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20261229_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261229_provider_id ON postrider.event_20261229 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20261230_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261230_finished_at_idx ON postrider.event_20261230 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20261230_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20261230_message_id_idx ON postrider.event_20261230 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20261230_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261230_provider_id ON postrider.event_20261230 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20261231_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261231_finished_at_idx ON postrider.event_20261231 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20261231_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20261231_message_id_idx ON postrider.event_20261231 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20261231_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261231_provider_id ON postrider.event_20261231 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270101_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270101_finished_at_idx ON postrider.event_20270101 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270101_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270101_message_id_idx ON postrider.event_20270101 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270101_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270101_provider_id ON postrider.event_20270101 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270102_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270102_finished_at_idx ON postrider.event_20270102 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270102_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270102_message_id_idx ON postrider.event_20270102 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270102_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270102_provider_id ON postrider.event_20270102 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270103_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270103_finished_at_idx ON postrider.event_20270103 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270103_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270103_message_id_idx ON postrider.event_20270103 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270103_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270103_provider_id ON postrider.event_20270103 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270104_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270104_finished_at_idx ON postrider.event_20270104 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270104_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270104_message_id_idx ON postrider.event_20270104 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270104_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270104_provider_id ON postrider.event_20270104 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20270105_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270105_finished_at_idx ON postrider.event_20270105 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20270105_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20270105_message_id_idx ON postrider.event_20270105 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20270105_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20270105_provider_id ON postrider.event_20270105 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: idempotency_message; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX idempotency_message ON postrider.idempotency USING btree (message_id);


--
-- Name: message_20261228_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261228_correlation_id ON postrider.message_20261228 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20261228_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261228_other_recipients ON postrider.message_20261228 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20261228_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261228_recipient ON postrider.message_20261228 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20261229_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261229_correlation_id ON postrider.message_20261229 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20261229_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261229_other_recipients ON postrider.message_20261229 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20261229_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261229_recipient ON postrider.message_20261229 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20261230_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261230_correlation_id ON postrider.message_20261230 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20261230_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261230_other_recipients ON postrider.message_20261230 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20261230_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261230_recipient ON postrider.message_20261230 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20261231_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261231_correlation_id ON postrider.message_20261231 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20261231_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261231_other_recipients ON postrider.message_20261231 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20261231_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261231_recipient ON postrider.message_20261231 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270101_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270101_correlation_id ON postrider.message_20270101 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270101_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270101_other_recipients ON postrider.message_20270101 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270101_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270101_recipient ON postrider.message_20270101 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270102_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270102_correlation_id ON postrider.message_20270102 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270102_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270102_other_recipients ON postrider.message_20270102 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270102_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270102_recipient ON postrider.message_20270102 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270103_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270103_correlation_id ON postrider.message_20270103 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270103_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270103_other_recipients ON postrider.message_20270103 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270103_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270103_recipient ON postrider.message_20270103 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270104_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270104_correlation_id ON postrider.message_20270104 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270104_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270104_other_recipients ON postrider.message_20270104 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270104_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270104_recipient ON postrider.message_20270104 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20270105_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270105_correlation_id ON postrider.message_20270105 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20270105_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270105_other_recipients ON postrider.message_20270105 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20270105_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20270105_recipient ON postrider.message_20270105 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_alias_by_message; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_alias_by_message ON postrider.message_alias USING btree (message_id);


--
-- Name: outbox_identity_has_one_row; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX outbox_identity_has_one_row ON postrider.outbox_identity USING btree ((true));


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
-- Name: refused_email_by_client; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX refused_email_by_client ON postrider.refused_email USING btree (client, reason, id);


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
-- Name: event_20261228_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20261228_finished_at_idx;


--
-- Name: event_20261228_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20261228_message_id_idx;


--
-- Name: event_20261228_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20261228_pkey;


--
-- Name: event_20261229_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20261229_finished_at_idx;


--
-- Name: event_20261229_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20261229_message_id_idx;


--
-- Name: event_20261229_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20261229_pkey;


--
-- Name: event_20261230_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20261230_finished_at_idx;


--
-- Name: event_20261230_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20261230_message_id_idx;


--
-- Name: event_20261230_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20261230_pkey;


--
-- Name: event_20261231_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20261231_finished_at_idx;


--
-- Name: event_20261231_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20261231_message_id_idx;


--
-- Name: event_20261231_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20261231_pkey;


--
-- Name: event_20270101_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270101_finished_at_idx;


--
-- Name: event_20270101_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270101_message_id_idx;


--
-- Name: event_20270101_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270101_pkey;


--
-- Name: event_20270102_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270102_finished_at_idx;


--
-- Name: event_20270102_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270102_message_id_idx;


--
-- Name: event_20270102_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270102_pkey;


--
-- Name: event_20270103_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270103_finished_at_idx;


--
-- Name: event_20270103_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270103_message_id_idx;


--
-- Name: event_20270103_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270103_pkey;


--
-- Name: event_20270104_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270104_finished_at_idx;


--
-- Name: event_20270104_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270104_message_id_idx;


--
-- Name: event_20270104_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270104_pkey;


--
-- Name: event_20270105_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20270105_finished_at_idx;


--
-- Name: event_20270105_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20270105_message_id_idx;


--
-- Name: event_20270105_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20270105_pkey;


--
-- Name: message_20261228_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20261228_pkey;


--
-- Name: message_20261229_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20261229_pkey;


--
-- Name: message_20261230_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20261230_pkey;


--
-- Name: message_20261231_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20261231_pkey;


--
-- Name: message_20270101_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270101_pkey;


--
-- Name: message_20270102_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270102_pkey;


--
-- Name: message_20270103_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270103_pkey;


--
-- Name: message_20270104_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270104_pkey;


--
-- Name: message_20270105_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20270105_pkey;


--
-- Name: message erase_metadata; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER erase_metadata BEFORE UPDATE OF tags ON postrider.message FOR EACH ROW WHEN ((new.tags = '{}'::text[])) EXECUTE FUNCTION postrider.erase_metadata();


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


