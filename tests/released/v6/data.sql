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
-- Name: postrider_intake; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA postrider_intake;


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
-- Name: check_attachment(jsonb, text); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.check_attachment(attachment jsonb, path text) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    -- A regular expression takes four bytes for each character of its text.
    part_bytes constant integer := 262144;
    filename text := postrider_intake.read_object(attachment, path,
        '{"filename": "string", "content_type": "string", "content": "string", "content_id": "string"}') ->> 'filename';
    content bytea := convert_to(attachment ->> 'content', 'UTF8');
    ending bytea := substr(content, octet_length(content) - part_bytes);
    -- Without the padding.
    size integer := octet_length(content) - octet_length(ending) + octet_length(rtrim(ending, E'= \r\n'::bytea));
    part text;
    digits bigint := 0;
begin
    if coalesce(filename, '') = '' then
        perform postrider_intake.refuse(path || '.filename', 'is required');
    elsif coalesce(size, 0) = 0 then
        perform postrider_intake.refuse(path || '.content', 'is required');
    end if;
    perform postrider_intake.check_line(filename, path || '.filename', 255);
    for skipped in 0 .. size - 1 by part_bytes loop
        part := encode(substr(content, skipped + 1, least(part_bytes, size - skipped)), 'escape');
        -- `encode(..., 'base64')` writes line breaks.
        part := replace(replace(part, E'\n', ''), E'\r', '');
        if part ~ '[^A-Za-z0-9+/_ \t-]' then
            perform postrider_intake.refuse(path || '.content', 'is not base64');
        end if;
        digits := digits + octet_length(part);
    end loop;
    return digits * 3 / 4;
end
$$;


--
-- Name: check_email(jsonb); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.check_email(email jsonb) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    fields jsonb := postrider_intake.read_object(email, 'email', '{
        "from": "object", "to": "array", "cc": "array", "bcc": "array", "reply_to": "array",
        "subject": "string", "text": "string", "html": "string", "attachments": "array", "headers": "array",
        "tags": "array", "metadata": "object", "document_type": "string"}');
    bytes bigint := coalesce(octet_length(email ->> 'text'), 0) + coalesce(octet_length(email ->> 'html'), 0);
    name text;
    item jsonb;
begin
    if not jsonb_exists(fields, 'from') then
        perform postrider_intake.refuse('email.from', 'is required');
    elsif coalesce(fields #> '{to,0}', fields #> '{cc,0}', fields #> '{bcc,0}') is null then
        perform postrider_intake.refuse(
            'email.to', 'is empty, and so are email.cc and email.bcc; at least one recipient is required');
    elsif bytes = 0 then
        perform postrider_intake.refuse('email.text', 'is empty, and so is email.html; at least one of them is required');
    end if;
    if jsonb_exists(fields, 'metadata') then
        for name, item in select * from jsonb_each(fields -> 'metadata') where value <> 'null' loop
            if jsonb_typeof(item) <> 'string' then
                perform postrider_intake.refuse('email.metadata', 'has a value that is not a string');
            end if;
            perform postrider_intake.check_line(name || (item #>> '{}'), 'email.metadata', null);
        end loop;
    end if;
    perform postrider_intake.check_mailbox(fields -> 'from', 'email.from');
    perform postrider_intake.check_line(fields ->> 'subject', 'email.subject', 998);
    foreach name in array '{to,cc,bcc,reply_to,headers,tags}'::text[] loop
        continue when not jsonb_exists(fields, name);
        perform postrider_intake.check_list(fields -> name, name);
    end loop;
    return bytes;
end
$$;


--
-- Name: check_header(jsonb, text); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.check_header(header jsonb, path text) RETURNS void
    LANGUAGE plpgsql
    AS $_$
declare
    -- The headers with lists of message IDs, URLs or addresses, which may be folded.
    lists constant text := '^(in-reply-to|references|original-message-id|supersedes|list-.*|.*-to)$';
begin
    header := postrider_intake.read_object(header, path, '{"name": "string", "value": "string"}');
    if coalesce(header ->> 'name', '') !~ '^[!-9;-~]+$' then
        perform postrider_intake.refuse(path || '.name', 'is not the name of a header');
    elsif header ->> 'name' !~* lists then
        perform postrider_intake.check_line(header ->> 'value', path || '.value', null);
    elsif header ->> 'value' ~ '\S\s*[\r\n]\S' then
        perform postrider_intake.refuse(path || '.value', 'has a line break');
    end if;
end
$_$;


--
-- Name: check_line(text, text, integer); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.check_line(line text, field text, max_characters integer) RETURNS void
    LANGUAGE plpgsql
    AS $$
begin
    if length(line) > max_characters and getdatabaseencoding() <> 'SQL_ASCII' then
        perform postrider_intake.refuse(field, format('is longer than %s characters', max_characters));
    elsif line ~ '[\r\n]' then
        perform postrider_intake.refuse(field, 'has a line break');
    -- In other encodings the second set of numbers stands for other characters.
    elsif line ~ '[\x01-\x1f\x7f]' or getdatabaseencoding() = 'UTF8' and line ~ E'[\\x80-\\x9f\\x2028\\x2029]' then
        perform postrider_intake.refuse(field, 'has a control character, such as a tab');
    end if;
end
$$;


--
-- Name: check_list(jsonb, text); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.check_list(list jsonb, name text) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    path text;
    bytes bigint := 0;
begin
    for nth in 0 .. jsonb_array_length(list) - 1 loop
        path := format('email.%s[%s]', name, nth);
        if name = 'attachments' then
            bytes := bytes + postrider_intake.check_attachment(list -> nth, path);
        elsif name = 'headers' then
            perform postrider_intake.check_header(list -> nth, path);
        elsif name <> 'tags' then
            perform postrider_intake.check_mailbox(list -> nth, path);
        elsif jsonb_typeof(list -> nth) <> 'string' then
            perform postrider_intake.refuse(path, 'is not a string');
        else
            perform postrider_intake.check_line(list ->> nth, path, 64);
        end if;
    end loop;
    return bytes;
end
$$;


--
-- Name: check_mailbox(jsonb, text); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.check_mailbox(mailbox jsonb, path text) RETURNS void
    LANGUAGE plpgsql
    AS $_$
declare
    atom constant text := '[^][\x01-\x20\x7f()<>:;@\\,."]+';
    label constant text := '[^\x01-\x2c./\x3a-\x40\x5b-\x60\x7b-\x7f]+';
    -- White space and invisible characters at both ends are removed later.
    padding constant text := '[^!-~]*';
    quoted constant text := '"([^"\\]|\\.)*"';
    pattern constant text :=
        format('^%3$s(%1$s(\.%1$s)*|%4$s)@%2$s(\.%2$s)*%3$s$', atom, label, padding, quoted);
begin
    mailbox := postrider_intake.read_object(mailbox, path, '{"address": "string", "name": "string"}');
    if coalesce(mailbox ->> 'address', '') = '' then
        perform postrider_intake.refuse(path || '.address', 'is required');
    elsif mailbox ->> 'address' !~ pattern then
        perform postrider_intake.refuse(path || '.address', 'is not one address of the form local@domain');
    elsif mailbox ->> 'address' ~* '@[a-z0-9-]+\s*$' and mailbox ->> 'address' !~* '@localhost\s*$' then
        perform postrider_intake.refuse(path || '.address', 'has a domain without a dot');
    elsif jsonb_exists(mailbox, 'name') then
        perform postrider_intake.check_line(mailbox ->> 'name', path || '.name', 256);
    end if;
end
$_$;


--
-- Name: check_request(jsonb); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.check_request(request jsonb) RETURNS void
    LANGUAGE plpgsql
    AS $_$
declare
    -- The default of Postrider's `policy.max_message_bytes`.
    max_bytes constant bigint :=
        coalesce(nullif(current_setting('postrider_intake.max_message_bytes', true), '')::bigint, 26214400);
    -- With room for base64 and for the other fields.
    max_request_bytes constant bigint := max_bytes * 7 / 5 + 1048576;
    fields jsonb := postrider_intake.read_object(request, null, '{
        "idempotency_key": "string", "email": "object", "send_at": "string", "expire_at": "string",
        "priority": "string or number", "unknown_outcome_policy": "string or number", "validate_only": "boolean",
        "correlation_id": "string", "ignore_suppression": "boolean"}');
    bytes bigint;
begin
    if jsonb_typeof(request -> 'email') is distinct from 'object' then
        perform postrider_intake.refuse('email', 'is required');
    elsif pg_column_size(request -> 'email') > max_request_bytes then
        perform postrider_intake.refuse('email', format('is larger than %s bytes, which is the limit', max_bytes));
    elsif fields -> 'validate_only' = 'true' then
        perform postrider_intake.refuse('validate_only', 'is not supported here; roll the transaction back instead');
    elsif octet_length(fields ->> 'idempotency_key') > 255 then
        perform postrider_intake.refuse('idempotency_key', 'is longer than 255 bytes');
    elsif length(fields ->> 'correlation_id') > 128 or fields ->> 'correlation_id' ~ '[^ -~]' then
        perform postrider_intake.refuse('correlation_id', 'must be at most 128 printable ASCII characters');
    elsif (fields -> 'priority')::text !~* '^([0-3]|"(PRIORITY_|)(UNSPECIFIED|HIGH|NORMAL|BULK)")$' then
        perform postrider_intake.refuse('priority', 'is not one of HIGH, NORMAL, BULK');
    elsif (fields -> 'unknown_outcome_policy')::text
        !~* '^([0-2]|"(UNKNOWN_OUTCOME_POLICY_|)(UNSPECIFIED|RESEND|HOLD)")$'
    then
        perform postrider_intake.refuse('unknown_outcome_policy', 'is not one of RESEND, HOLD');
    end if;
    if jsonb_exists(fields, 'idempotency_key') then
        perform postrider_intake.check_line(fields ->> 'idempotency_key', 'idempotency_key', null);
    end if;
    if jsonb_exists_any(fields, '{send_at,expire_at}') then
        perform postrider_intake.check_times(fields);
    end if;
    bytes := postrider_intake.check_email(request -> 'email');
    if jsonb_typeof(request #> '{email,attachments}') = 'array' then
        bytes := bytes + postrider_intake.check_list(request #> '{email,attachments}', 'attachments');
    end if;
    if bytes > max_bytes then
        perform postrider_intake.refuse(
            'email', format('has %s bytes in bodies and attachments; the limit is %s', bytes, max_bytes));
    end if;
end
$_$;


--
-- Name: check_times(jsonb); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.check_times(request jsonb) RETURNS void
    LANGUAGE plpgsql
    AS $$
declare
    send_at timestamptz := postrider_intake.read_time(request ->> 'send_at', 'send_at');
    expire_at timestamptz := postrider_intake.read_time(request ->> 'expire_at', 'expire_at');
begin
    if send_at > clock_timestamp() + interval '720 hours' then
        perform postrider_intake.refuse('send_at', 'is more than 30 days ahead, which is the limit');
    elsif expire_at <= send_at then
        perform postrider_intake.refuse('expire_at', 'is not later than send_at');
    end if;
end
$$;


--
-- Name: log_is_read(); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.log_is_read() RETURNS boolean
    LANGUAGE plpgsql
    SET lock_timeout TO '1ms'
    AS $$
declare
    publication_id oid;
    reader_pid integer;
begin
    -- Postgres before 18 cannot decode past a change that was made while the publication was missing. This call locks
    -- the publication, so it can be dropped only after this transaction has ended.
    publication_id := (pg_get_object_address('publication', '{postrider_intake}', '{}')).objid;
    select slot.active_pid into reader_pid
    from pg_replication_slots as slot, pg_publication as publication
    where slot.slot_name = 'postrider_intake_' || slot.datoid
        and slot.database = current_database()
        and slot.active
        and slot.wal_status in ('reserved', 'extended')
        and publication.oid = publication_id
        -- The slot has passed every transaction that could have missed this publication. The lower bound is for a
        -- publication from before the transaction IDs wrapped around.
        and age(publication.xmin)
            not between age(pg_snapshot_xmax(pg_current_snapshot())::xid) and age(slot.catalog_xmin);
    -- Postrider holds this lock while it keeps up with the log.
    if not found or pg_try_advisory_xact_lock_shared(hashtextextended('postrider_intake', reader_pid)) then
        -- The handler releases the locks.
        raise undefined_object;
    end if;
    return true;
exception when undefined_object or lock_not_available then
    return false;
end;
$$;


--
-- Name: read_object(jsonb, text, jsonb); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.read_object(object jsonb, path text, types jsonb) RETURNS jsonb
    LANGUAGE plpgsql
    AS $$
declare
    fields jsonb;
    given text;
    name text;
    type text;
begin
    if jsonb_typeof(object) is distinct from 'object' then
        perform postrider_intake.refuse(coalesce(path, 'request'), 'is not a JSON object');
    end if;
    fields := object - '{email,text,html,attachments,content}'::text[];
    for given in select jsonb_object_keys(object) loop
        name := given;
        type := jsonb_typeof(object -> given);
        if not jsonb_exists(types, name) and strpos(name, '_') = 0 then
            name := lower(regexp_replace(given, '([A-Z])', '_\1', 'g') collate "C");
        end if;
        if not jsonb_exists(types, name) then
            perform postrider_intake.refuse(concat_ws('.', path, left(given, 64)), 'is an unknown field');
        elsif type = 'null' then
            fields := fields - given;
        elsif strpos(types ->> name, type) = 0 then
            perform postrider_intake.refuse(
                concat_ws('.', path, name), format('has the type %s; expected %s', type, types ->> name));
        elsif name <> given and object -> name <> 'null' then
            perform postrider_intake.refuse(concat_ws('.', path, name), 'is given twice');
        elsif name <> given then
            fields := jsonb_set(fields - given, array[name], object -> given);
        end if;
    end loop;
    return fields;
end
$$;


--
-- Name: read_time(text, text); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.read_time(value text, field text) RETURNS timestamp with time zone
    LANGUAGE plpgsql STRICT
    AS $_$
begin
    begin
        if value ~* '^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+|)(Z|[+-]\d\d:\d\d)$' then
            return value::timestamptz;
        end if;
    exception when data_exception then
        -- A day that does not exist, for example.
        null;
    end;
    perform postrider_intake.refuse(field, 'is not a time with a zone, like 2026-12-24T18:00:00Z');
end
$_$;


--
-- Name: refuse(text, text); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.refuse(field text, problem text) RETURNS void
    LANGUAGE plpgsql
    AS $$
begin
    raise invalid_parameter_value using message = format('invalid email request: %s %s', field, problem), column = field;
end
$$;


--
-- Name: send_email(json); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.send_email(request json) RETURNS uuid
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ begin return postrider_intake.send_email(request::jsonb); end; $$;


--
-- Name: send_email(jsonb); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.send_email(request jsonb) RETURNS uuid
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET standard_conforming_strings TO 'on'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
declare
    called_at timestamptz := clock_timestamp();
    microseconds bigint := extract(epoch from called_at) * 1000000;
    -- A UUID of version 7 (RFC 9562, 5.7). It has the fraction of the millisecond too, so IDs sort in the order of calls.
    message_id uuid := lpad(to_hex(microseconds / 1000), 12, '0')
        || '7' || lpad(to_hex(microseconds % 1000 * 4096 / 1000), 3, '0') || substr(gen_random_uuid()::text, 19);
    request_text text;
    log_secret bytea;
    payload bytea;
begin
    -- It could write to the log, but would fail whenever the table is used.
    if current_setting('transaction_read_only')::boolean then
        raise read_only_sql_transaction using message = 'cannot send an email in a read-only transaction';
    end if;
    perform postrider_intake.check_request(request);
    request_text := request::text;
    if getdatabaseencoding() <> 'UTF8' then
        -- A row that cannot be converted would stop the table reader.
        perform convert_to(request_text, 'UTF8');
    end if;

    -- The log reader skips larger messages, since any role can write them.
    select secret into log_secret from postrider_intake.installation where reader = 'log';
    if found and octet_length(request_text) < 16 * 1024 * 1024 then
        payload := uuid_send(message_id) || convert_to(request_text, 'UTF8');
    end if;
    if (case when octet_length(payload) <= 16 * 1024 * 1024 then postrider_intake.log_is_read() end) then
        perform pg_logical_emit_message(true, 'postrider_intake', sha256(log_secret || sha256(payload)) || payload);
    else
        insert into postrider_intake.request (id, created_at, body) values (message_id, called_at, request_text);
    end if;
    return message_id;
end;
$$;


--
-- Name: send_email(text); Type: FUNCTION; Schema: postrider_intake; Owner: -
--

CREATE FUNCTION postrider_intake.send_email(request text) RETURNS uuid
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ begin return postrider_intake.send_email(request::jsonb); end; $$;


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
    submitted_forms bytea[] DEFAULT '{}'::bytea[] NOT NULL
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
    detail text NOT NULL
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
    reload_failed_at timestamp with time zone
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
-- Name: event_20261225; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20261225 (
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
-- Name: event_20261226; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20261226 (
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
-- Name: event_20261227; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.event_20261227 (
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
-- Name: idempotency; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.idempotency (
    client text NOT NULL,
    key text NOT NULL,
    message_id uuid NOT NULL,
    fingerprint bytea NOT NULL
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
    content bytea NOT NULL
)
PARTITION BY RANGE (id);
ALTER TABLE ONLY postrider.message ALTER COLUMN content SET COMPRESSION lz4;


--
-- Name: message_20261225; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20261225 (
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
    content bytea NOT NULL
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261225 ALTER COLUMN content SET COMPRESSION lz4;


--
-- Name: message_20261226; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20261226 (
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
    content bytea NOT NULL
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261226 ALTER COLUMN content SET COMPRESSION lz4;


--
-- Name: message_20261227; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.message_20261227 (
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
    content bytea NOT NULL
)
WITH (autovacuum_vacuum_insert_threshold='-1', toast.autovacuum_vacuum_insert_threshold='-1');
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN client SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN chain SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN sender SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN recipients SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN tags SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN document_type SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN correlation_id SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN traceparent SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN tracestate SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN idempotency_key SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN content SET STORAGE MAIN;
ALTER TABLE ONLY postrider.message_20261227 ALTER COLUMN content SET COMPRESSION lz4;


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
    content bytea NOT NULL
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
    content bytea NOT NULL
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
    content bytea NOT NULL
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
    content bytea NOT NULL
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
    cleared_at timestamp with time zone
)
WITH (vacuum_truncate='false');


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
    steps jsonb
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
    failed_messages uuid[] DEFAULT '{}'::uuid[] NOT NULL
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
-- Name: statistics_accepted; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.statistics_accepted (
    minute bigint NOT NULL,
    messages bigint NOT NULL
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
-- Name: installation; Type: TABLE; Schema: postrider_intake; Owner: -
--

CREATE TABLE postrider_intake.installation (
    only_row boolean DEFAULT true NOT NULL,
    reader text DEFAULT 'table'::text NOT NULL,
    secret bytea DEFAULT (uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid())) NOT NULL,
    CONSTRAINT installation_only_row_check CHECK (only_row),
    CONSTRAINT installation_reader_check CHECK ((reader = ANY (ARRAY['table'::text, 'log'::text])))
);


--
-- Name: request; Type: TABLE; Schema: postrider_intake; Owner: -
--

CREATE TABLE postrider_intake.request (
    id uuid NOT NULL,
    created_at timestamp with time zone NOT NULL,
    body text NOT NULL,
    CONSTRAINT request_id_check CHECK ((substr((id)::text, 15, 1) = '7'::text))
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='1000', vacuum_truncate='false');


--
-- Name: event_20261225; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20261225 FOR VALUES FROM ('01a2aa7f-5000-0000-0000-000000000000') TO ('01a2afa5-ac00-0000-0000-000000000000');


--
-- Name: event_20261226; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20261226 FOR VALUES FROM ('01a2afa5-ac00-0000-0000-000000000000') TO ('01a2b4cc-0800-0000-0000-000000000000');


--
-- Name: event_20261227; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event ATTACH PARTITION postrider.event_20261227 FOR VALUES FROM ('01a2b4cc-0800-0000-0000-000000000000') TO ('01a2b9f2-6400-0000-0000-000000000000');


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
-- Name: message_20261225; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20261225 FOR VALUES FROM ('01a2aa7f-5000-0000-0000-000000000000') TO ('01a2afa5-ac00-0000-0000-000000000000');


--
-- Name: message_20261226; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20261226 FOR VALUES FROM ('01a2afa5-ac00-0000-0000-000000000000') TO ('01a2b4cc-0800-0000-0000-000000000000');


--
-- Name: message_20261227; Type: TABLE ATTACH; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message ATTACH PARTITION postrider.message_20261227 FOR VALUES FROM ('01a2b4cc-0800-0000-0000-000000000000') TO ('01a2b9f2-6400-0000-0000-000000000000');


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
-- Data for Name: _sqlx_migrations; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider._sqlx_migrations (version, description, installed_on, success, checksum, execution_time) FROM stdin;
1	outbox	2026-12-26 11:49:30.257508+00	t	\\x24385eb7cc7647587f3f54a26d9a0bce9ccf0487efd6de330f642d81ec1be06cd4ffce2efb5dceb4fc211694d2d27a66	24995141
2	counts and presence	2026-12-26 11:49:30.257508+00	t	\\xe7e5a6c3aa841566156d2629180297e28def16b30f7a21ce456f86d91a2ab418a1e781ce08921596356841723fc429ba	6467446
3	provider state	2026-12-26 11:49:30.257508+00	t	\\xbf55b055c34a64b1979d3182387d227a2732c6a69a9b006defc5a56a5bc32b5549be18c4ff8070c8e3b01f815c7abe34	7582146
4	decisions	2026-12-26 11:49:30.257508+00	t	\\x3dd09abf9c5c6c9af18a8044331ec7d1210f39e9c9f94af761e2a8245ee50b8193210317bb49bfc6b9e9fe1c7bfbcf97	1253541
5	failed by id	2026-12-26 11:49:30.257508+00	t	\\x629a4e5d1467617c7c2f5c0d7cb839c2aeee0cc74ba0ec0c0e410a01dc92c3ae715223d8e3b32de954f4967ca0aa515c	1390145
6	deferrals	2026-12-26 11:49:30.257508+00	t	\\x47634343bf924dba1f52f0446a97d90714c96854765766180d5c7f4ae5e95e5a60bb2cf46b58d12c00a5e99e4d58fe08	4123445
7	obstacles	2026-12-26 11:49:30.257508+00	t	\\xce21a1068d37b5670db32f2b6daf1cf1a7e10a348d4c27e698013182030d74a3f946920f909c9db82181c4e8e6553c21	2078124
8	attempts	2026-12-26 11:49:30.257508+00	t	\\x010fdf0722525f6db160b5b394b56bdc1687f2dc126dbd601d07061e41dbf5b784e86f1b875d7e12927546ef729964fb	2749594
9	client quota	2026-12-26 11:49:30.257508+00	t	\\x0e06963bc8751e7ab084d7130eabb963456fc90e2f2d492df3348dc74c2f8fa26bf1e74f8a047b8dab9aa4278213a2df	2500714
10	provider causes	2026-12-26 11:49:30.257508+00	t	\\xaa8dcf27a6dd1e103fdec03c3d5864ac03c685b13867801f5d9d6ce2e35f95aa891204ed6fb4af283298eacd5fbcef55	3759251
11	waiting	2026-12-26 11:49:30.257508+00	t	\\x7d05ccc48f3d615deac1023663c96ee0fcca16ea3ea0f137ae125114cf65133610361c24fc6dea27ec86c2ecf12e1062	8226956
12	delivery events	2026-12-26 11:49:30.257508+00	t	\\x6d52d4ef9599a7aabeb651eebd91d8367c67c6986b610c5011ae858a08ce026007554adc26fb5b6a498f89d868b2d9b9	19797822
13	suppression check	2026-12-26 11:49:30.257508+00	t	\\xa3afcf22b41ab666fa9a85c6d0994e0a2fb45c64b39bbe1243c07c6fc396d6f10523f5961356bd5d1d85879398e7ffee	1291951
14	webhooks	2026-12-26 11:49:30.257508+00	t	\\x48dcbbe0eefad1507b9a157f65a2bb7cada88063391a5b10e68aba01d84c0b6cb88106cbe39dc05e1275b71cc3e48b8b	5647958
15	unreported	2026-12-26 11:49:30.257508+00	t	\\x91ba5de71f632db72bd36b257920e5a1d3b91e6aa065f8006a87506cfd36fa739d5b6a30fa6cb6563c8ad173d1089600	8291038
16	message aliases	2026-12-26 11:49:30.257508+00	t	\\xf59785149ec0f291016df5020369d50c9f5812053d81e2a7174ad0ed4892b93c3afa2d0d0ab330fe65594170df453561	2137426
17	intake position	2026-12-26 11:49:30.257508+00	t	\\x8b93c388b8c21632db8a7b0de64f1d80f563b4e7a21fce8686ef435038d11e7412284bb34da217984f84d5c9a6564016	5160023
18	audit log	2026-12-26 11:49:30.257508+00	t	\\x07073efad59f300fba9858c8c4afccf5ae6ca458bddb050ebd1803c5727d9173bc53e6ea963ed9720f625bee09213179	7516209
19	statistics	2026-12-26 11:49:30.257508+00	t	\\xf0e7115b6eec9ac63a89f60eca4ee790d3864d291558624f487c0c6dd3d33f5ef23289f053d2a95a1da76eb0f44bb639	14427899
20	console sessions	2026-12-26 11:49:30.257508+00	t	\\x32c93ba17e6772fe508bb709e32691c472566432f5e5985f00ccfebc5eed0f680d8f250d102d181ecd03caef7259e774	2571469
21	lane paused since	2026-12-26 11:49:30.257508+00	t	\\x5561e0f228150c65f40e4e73c336562bee8afe99bf6c0e9e953edc39903ff17ffd08926408e4aa4631d4a1dfcab6ad16	1236683
22	submitted forms	2026-12-26 11:49:30.257508+00	t	\\xccc366aed39c3a46666a2de1f99abe3b6d1b0d2fc56298a90da06f8f424b753b15053717416d9de10715fc98aac1f42f	4836675
23	suppression origin	2026-12-26 11:49:30.257508+00	t	\\x0a1d753f8c3debf7a6f60dc83722dbdca733d53c16ab59e390bacd97dc8207f7945b2620849e82310528a0dbac6b1db4	1154677
24	intake failure	2026-12-26 11:49:30.257508+00	t	\\x259142c887181967737027e66e0e6eb1be4039b1f0b687192a3d4c774309eab14baea8616e45d148d4fa65acbd4fb12f	1270086
25	tally replica identity	2026-12-26 11:49:30.257508+00	t	\\xc7b311514e70eb2bf288e83303df3013500fa6216843436e4dd2e7dd995ac2661c6086545561525528839a08a39af61e	805498
26	suppression second reason	2026-12-26 11:49:30.257508+00	t	\\x08ab2f200f298ebdd64287f4f56ac5632cb1e80f6b47a45653f07a5f75bd8e0c213c3b79f97eb652c87d3cc7096ab242	3433614
27	provider checks	2026-12-26 11:49:30.257508+00	t	\\x596942a54aa041460fa727d775aa90458ee90ae0f359e4ee0b434dc6293813bdf477f2064e8696dac180e90ec575b4f9	13028890
28	status events	2026-12-26 11:49:30.257508+00	t	\\xcf5cfe1b3057e576e344e328920c88825fce96facc63efffaf643c4b67b69cf0b893db7c8c91053c2e1c359d3610f1e4	7074928
29	reload failure	2026-12-26 11:49:30.257508+00	t	\\x51385572529a191713023ae675b95aca8190e1edf22b510da3b8e62e1a1f99a745ee4490e51d2a5f043c3171d55aa37e	2078698
\.


--
-- Data for Name: audit_log; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.audit_log (key, id, at, client, source, action, target, address, terms, messages, result) FROM stdin;
01a2b22f-6827-75cc-b894-d83ed04b03cd	1	2026-12-26 11:49:41.032535+00	operations	grpc	ADD_SUPPRESSION	an address, for client news, reason MANUAL	bob@example.com	\N	{}	added
\.


--
-- Data for Name: client_quota; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.client_quota (client, day, taken, last_taken) FROM stdin;
\.


--
-- Data for Name: console_session; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.console_session (cookie_hash, used_at, expires_at, submitted_forms) FROM stdin;
\.


--
-- Data for Name: delivery_event; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.delivery_event (message_id, fingerprint, "position", occurred_at, received_at, kind, bounce_reason, permanent, recipient_index, client, recipient, provider, code, detail) FROM stdin;
01a2b22f-420c-74a4-a61c-59617b18e70f	310777270721487575	1	2026-12-26 11:49:31.673+00	2026-12-26 11:49:31.683629+00	DELAYED	\N	\N	0	shop	ada@example.com	gateway	451 4.7.1	greylisted
01a2b22f-420c-74a4-a61c-59617b18e70f	-1391792946766550806	2	2026-12-26 11:49:31.692+00	2026-12-26 11:49:31.700239+00	DELIVERED	\N	\N	0	shop	ada@example.com	gateway	250	
01a2b22f-420c-74a4-a61c-59617b18e70f	-2913786853964666083	3	2026-12-26 11:49:31.835+00	2026-12-26 11:49:31.846247+00	BOUNCED	NO_SUCH_ADDRESS	t	1	shop	gone@example.com	gateway	550 5.1.1	no such user
01a2b22f-420c-74a4-a61c-59617b18e70f	463457950663607089	4	2026-12-26 11:49:36.859+00	2026-12-26 11:49:36.981509+00	BOUNCED	MAILBOX_FULL	f	2	shop	full@example.com	gateway	452 4.2.2	mailbox full
01a2b22f-420c-74a4-a61c-59617b18e70f	-5950800013796652136	5	2026-12-26 11:49:40.975+00	2026-12-26 11:49:40.994831+00	COMPLAINED	\N	\N	3	shop	angry@example.com	gateway		
01a2b22f-420c-74a4-a61c-59617b18e70f	7208046393033736406	6	2026-12-26 11:49:41.004+00	2026-12-26 11:49:41.010484+00	UNSUBSCRIBED	\N	\N	4	shop	left@example.com	gateway		
\.


--
-- Data for Name: delivery_event_removed; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.delivery_event_removed (client, "position") FROM stdin;
\.


--
-- Data for Name: dispatcher; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.dispatcher (id, started_at, seen_at, version, roles, chains, providers, reload_error, reload_failed_at) FROM stdin;
01a2b22f-40e9-716f-886e-41aa2083beaf	2026-12-26 11:49:31.065678+00	2026-12-26 11:49:06.238424+00	0.1.0	{api,dispatch,maintain}	{default,halted,leaving,mail,post,shared}	{brevo,gateway,halted,leaving,mailgun,microsoft,mutual,office,postmark,relay,resend,second,sendgrid,ses}	\N	\N
01a2b22f-56ab-7036-9423-4c0c6d34c8e7	2026-12-26 11:49:36.720853+00	2026-12-26 11:49:10.492175+00	0.1.0	{api,dispatch,maintain}	{default,halted,leaving,mail,post,shared}	{brevo,gateway,halted,leaving,mailgun,microsoft,mutual,office,postmark,relay,resend,second,sendgrid,ses}	\N	\N
01a2b22f-6713-729f-8201-65c21ff312de	2026-12-26 11:49:40.885643+00	2026-12-26 11:49:12.300174+00	0.1.0	{api}	{}	{}	\N	\N
\.


--
-- Data for Name: event_20261225; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20261225 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
\.


--
-- Data for Name: event_20261226; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20261226 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
01a2b22f-420c-74a4-a61c-59617b18e70f	1	2026-12-26 11:49:31.382674+00	ATTEMPT	1	ACCEPTED	RECIPIENT	41046	gateway	200		gateway-reported	{0,1,2,3,4}	\N	SUCCESS_SENT	2026-12-26 11:49:31.456505+00	1	1	\N	\N	\N	\N	\N	\N
01a2b22f-4300-7888-9399-2c81515426e3	2	2026-12-26 11:49:31.551208+00	ATTEMPT	1	ACCEPTED	RECIPIENT	7751	gateway	200		gateway-unreported	{0}	\N	SUCCESS_SENT	2026-12-26 11:49:31.563111+00	1	1	\N	\N	\N	\N	\N	\N
01a2b22f-4e49-7659-98d5-a7141d4097de	3	2026-12-26 11:49:34.432438+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	0		SUPPRESSED	the address is on the suppression list (BOUNCE)	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2b22f-4eab-7b54-aa84-85e7506a4311	4	2026-12-26 11:49:34.540063+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	2031	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2b22f-4f56-7c10-946c-2cb741d55ceb	5	2026-12-26 11:49:34.701787+00	ATTEMPT	1	ACCEPTED	RECIPIENT	8790	relay	250 2.0.0	kept as relay-1	\N	{0,1}	\N	SUCCESS_SENT	2026-12-26 11:49:34.716493+00	1	1	\N	\N	\N	\N	\N	\N
01a2b22f-500f-77fb-82ce-0fe3610db258	6	2026-12-26 11:49:34.883453+00	ATTEMPT	1	ACCEPTED	RECIPIENT	5493	gateway	200		gateway-submitted and converted	{0,1}	\N	SUCCESS_SENT	2026-12-26 11:49:34.895143+00	1	1	\N	\N	\N	\N	\N	\N
01a2b22f-50a7-7bc2-9d97-0721833c136b	7	2026-12-26 11:49:35.032365+00	ATTEMPT	1	MESSAGE_REJECTED	MESSAGE	7684	relay	554 5.6.0	not this content	\N	{0,1}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2b22f-5907-7214-a82d-7cfd7831c4c0	8	2026-12-26 11:49:38.887296+00	ATTEMPT	1	ACCEPTED	RECIPIENT	8069	gateway	200		gateway-sent by SQL	{0}	\N	SUCCESS_SENT	2026-12-26 11:49:38.906052+00	1	1	\N	\N	\N	\N	\N	\N
01a2b22f-605d-78ac-baee-b221c7246dcf	9	2026-12-26 11:49:39.156896+00	ATTEMPT	1	MESSAGE_REJECTED	MESSAGE	0		INVALID_REQUEST	email.to[0].address: is not a recipient that the settings allow (policy.recipients)	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: event_20261227; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.event_20261227 (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail, provider_message_id, offered, verdicts, status, finished_at, rounds, attempts, last_attempt_at, last_class, last_provider, last_code, last_provider_message_id, skipped) FROM stdin;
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
-- Data for Name: idempotency; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.idempotency (client, key, message_id, fingerprint) FROM stdin;
shop	reported	01a2b22f-420c-74a4-a61c-59617b18e70f	\\x01d9c4956df138142cfe98f6ed15646aeee3ef1d707d5c7cd170e52099243aab7f
shop	by-smtp	01a2b22f-4f56-7c10-946c-2cb741d55ceb	\\x01c0ae8283a1f75b7d978e783dd96431e56f3dbafc128237f7b0575e30f7cbd22f
shop	smtp:42392952c6016c0362e1222ea28ab0f7ddf0f6888c80b436d6aa4ba49191bb4c	01a2b22f-500f-77fb-82ce-0fe3610db258	\\x0142392952c6016c0362e1222ea28ab0f7ddf0f6888c80b436d6aa4ba49191bb4c
shop	smtp:b8d20db9d4745694fa3b4019c8ce46acdbb8eb7fec2e9f0fbf2603cd44ce04ca	01a2b22f-50a7-7bc2-9d97-0721833c136b	\\x01b8d20db9d4745694fa3b4019c8ce46acdbb8eb7fec2e9f0fbf2603cd44ce04ca
shop	by-sql	01a2b22f-5907-7214-a82d-7cfd7831c4c0	\\x012fd53bfec9929f0c79809b62f9b48ba98f6003cf3d0e3d86dacc44ed5a7183df
shop	smtp:89aae65fedf55e42fc7a8b868e25877b6ba5340504940e142aac1afa6a539ac8	01a2b22f-68c0-7d61-be85-73af11d7610b	\\x0189aae65fedf55e42fc7a8b868e25877b6ba5340504940e142aac1afa6a539ac8
shop	smtp:88f7e06542f7da0f197f6f4e45128f5ffbab3f20d17a442c7894689673e9f6cc	01a2b22f-691c-7749-b39a-c9d86cf913c2	\\x0188f7e06542f7da0f197f6f4e45128f5ffbab3f20d17a442c7894689673e9f6cc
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
3	mail	HIGH	shop	f	\N
4	default	NORMAL	operations	f	\N
\.


--
-- Data for Name: message_20261225; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261225 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content) FROM stdin;
\.


--
-- Data for Name: message_20261226; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261226 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content) FROM stdin;
01a2b22f-420c-74a4-a61c-59617b18e70f	shop	2026-12-26 11:49:31.276695+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,gone@example.com,full@example.com,angry@example.com,left@example.com}	{}	\N	order-4711	00-17696a926d0ea208f749b34f0c6836bf-a3c28e379c5ca361-01		reported	160	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d12120a10676f6e65406578616d706c652e636f6d12120a1066756c6c406578616d706c652e636f6d12130a11616e677279406578616d706c652e636f6d12120a106c656674406578616d706c652e636f6d32087265706f727465643a1654686973206f6e65206973207265706f727465642e0a
01a2b22f-4300-7888-9399-2c81515426e3	shop	2026-12-26 11:49:31.52018+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	cf96e4dc3f98609f6b7c9aa1c9b19a1c	00-cf96e4dc3f98609f6b7c9aa1c9b19a1c-e65ca4082fa7f331-01		\N	83	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d320a756e7265706f727465643a1854686973206f6e6520697320756e7265706f727465642e0a
01a2b22f-4e49-7659-98d5-a7141d4097de	shop	2026-12-26 11:49:34.409505+00	default	NORMAL	RESEND	shop@example.com	{gone@example.com}	{}	\N	c930ef4564ab008b03db2da08dfe289c	00-c930ef4564ab008b03db2da08dfe289c-c25937753690e813-01		\N	134	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012120a10676f6e65406578616d706c652e636f6d32236661696c65642c2069747320726563697069656e7420697320737570707265737365643a3154686973206f6e65206973206661696c65642c2069747320726563697069656e7420697320737570707265737365642e0a
01a2b22f-4eab-7b54-aa84-85e7506a4311	shop	2026-12-26 11:49:34.507283+00	mail	NORMAL	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	34b657aa8b2622b1260cd41be655f862	00-34b657aa8b2622b1260cd41be655f862-fc91a857e858a9f2-01		\N	115	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d321472656675736564206279207468652072656c61795a046d61696c3a2254686973206f6e652069732072656675736564206279207468652072656c61792e0a
01a2b22f-4f56-7c10-946c-2cb741d55ceb	shop	2026-12-26 11:49:34.678552+00	mail	HIGH	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail,a}	\N	order-4713	00-36eb7567e82fdd3c94f9a102a2460542-76f16cff020312b7-01		by-smtp	670	2	\\x7204000000820a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d32127375626d697474656420616e642073656e745a046d61696c5a01618201150a13626f756e636573406578616d706c652e636f6d88010292019804582d506f737472696465722d49643a2030316132623232662d346635362d376331302d393436632d3263623734316435356365620d0a46726f6d3a2053686f70203c73686f70406578616d706c652e636f6d3e0d0a546f3a20616461406578616d706c652e636f6d0d0a446174653a204672692c203031204d617920323032302031323a30303a3030202b303030300d0a4d6573736167652d49443a203c73656e74406578616d706c652e636f6d3e0d0a5375626a6563743a207375626d697474656420616e642073656e740d0a4d494d452d56657273696f6e3a20312e300d0a436f6e74656e742d547970653a206d756c7469706172742f6d697865643b20626f756e646172793d2270617274220d0a0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b20636861727365743d7574662d380d0a436f6e74656e742d5472616e736665722d456e636f64696e673a20386269740d0a0d0a4772c3bcc39f650d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b206e616d653d226e6f7465732e747874220d0a436f6e74656e742d446973706f736974696f6e3a206174746163686d656e743b2066696c656e616d653d226e6f7465732e747874220d0a436f6e74656e742d5472616e736665722d456e636f64696e673a206261736536340d0a0d0a62476c755a534276626d554b0d0a2d2d706172742d2d0d0a
01a2b22f-500f-77fb-82ce-0fe3610db258	shop	2026-12-26 11:49:34.863627+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	b42c5ac115faf3b2fc9876bfa90cf22a	00-b42c5ac115faf3b2fc9876bfa90cf22a-e2a179e3c482794d-01		smtp:42392952c6016c0362e1222ea28ab0f7ddf0f6888c80b436d6aa4ba49191bb4c	676	2	\\x72040000007e0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d32177375626d697474656420616e6420636f6e7665727465648201150a13626f756e636573406578616d706c652e636f6d8801029201a204582d506f737472696465722d49643a2030316132623232662d353030662d373766622d383263652d3066653336313064623235380d0a46726f6d3a2053686f70203c73686f70406578616d706c652e636f6d3e0d0a546f3a20616461406578616d706c652e636f6d0d0a446174653a204672692c203031204d617920323032302031323a30303a3030202b303030300d0a4d6573736167652d49443a203c636f6e766572746564406578616d706c652e636f6d3e0d0a5375626a6563743a207375626d697474656420616e6420636f6e7665727465640d0a4d494d452d56657273696f6e3a20312e300d0a436f6e74656e742d547970653a206d756c7469706172742f6d697865643b20626f756e646172793d2270617274220d0a0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b20636861727365743d7574662d380d0a436f6e74656e742d5472616e736665722d456e636f64696e673a20386269740d0a0d0a4772c3bcc39f650d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b206e616d653d226e6f7465732e747874220d0a436f6e74656e742d446973706f736974696f6e3a206174746163686d656e743b2066696c656e616d653d226e6f7465732e747874220d0a436f6e74656e742d5472616e736665722d456e636f64696e673a206261736536340d0a0d0a62476c755a534276626d554b0d0a2d2d706172742d2d0d0a
01a2b22f-50a7-7bc2-9d97-0721833c136b	shop	2026-12-26 11:49:35.015222+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	3a53b3275679c0fa69188fd6e77399f7	00-3a53b3275679c0fa69188fd6e77399f7-70ee940425b4ee50-01		smtp:b8d20db9d4745694fa3b4019c8ce46acdbb8eb7fec2e9f0fbf2603cd44ce04ca	697	2	\\x7204000000820a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d32157375626d697474656420616e6420726566757365645a046d61696c8201150a13626f756e636573406578616d706c652e636f6d8801029201b304582d506f737472696465722d49643a2030316132623232662d353061372d376263322d396439372d3037323138333363313336620d0a46726f6d3a2053686f70203c73686f70406578616d706c652e636f6d3e0d0a546f3a20616461406578616d706c652e636f6d0d0a446174653a204672692c203031204d617920323032302031323a30303a3030202b303030300d0a4d6573736167652d49443a203c72656675736564406578616d706c652e636f6d3e0d0a5375626a6563743a207375626d697474656420616e6420726566757365640d0a582d4f72646572733a2072656c61793d3535340d0a4d494d452d56657273696f6e3a20312e300d0a436f6e74656e742d547970653a206d756c7469706172742f6d697865643b20626f756e646172793d2270617274220d0a0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b20636861727365743d7574662d380d0a436f6e74656e742d5472616e736665722d456e636f64696e673a20386269740d0a0d0a4772c3bcc39f650d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b206e616d653d226e6f7465732e747874220d0a436f6e74656e742d446973706f736974696f6e3a206174746163686d656e743b2066696c656e616d653d226e6f7465732e747874220d0a436f6e74656e742d5472616e736665722d456e636f64696e673a206261736536340d0a0d0a62476c755a534276626d554b0d0a2d2d706172742d2d0d0a
01a2b22f-5907-7214-a82d-7cfd7831c4c0	shop	2026-12-26 11:49:38.83419+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	01a2b22f-5907-7214-a82d-7cfd7831c4c0			by-sql	59	1	\\x0a120a1073686f70406578616d706c652e636f6d12110a0f616461406578616d706c652e636f6d320b73656e742062792053514c3a0548656c6c6f
01a2b22f-605d-78ac-baee-b221c7246dcf	shop	2026-12-26 11:49:39.156896+00	default	NORMAL	RESEND	shop@example.com	{ada@example.net}	{}	\N	01a2b22f-605d-78ac-baee-b221c7246dcf			\N	0	1	\\x
01a2b22f-6840-7dda-959a-ed53ab44f3c9	shop	2026-12-26 11:49:41.05686+00	default	NORMAL	RESEND	shop@example.com	{gone@example.com}	{}	\N	de55498f14e8ee938ea036b9ae0162a3	00-de55498f14e8ee938ea036b9ae0162a3-64ad606907038016-01		\N	120	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012120a10676f6e65406578616d706c652e636f6d321c6e65772c20746f2061207375707072657373656420616464726573733a2a54686973206f6e65206973206e65772c20746f2061207375707072657373656420616464726573732e0a
01a2b22f-685f-7dc2-93dd-e199568bee9a	shop	2026-12-26 11:49:41.087576+00	default	NORMAL	RESEND	shop@example.com	{angry@example.com,bob@example.com}	{}	\N	0b62789d48fcb265e6ce80ac963ba5f2	00-0b62789d48fcb265e6ce80ac963ba5f2-0486c62d0451bd6f-01		\N	158	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012130a11616e677279406578616d706c652e636f6d12110a0f626f62406578616d706c652e636f6d32256e65772c20746f206f6e6520737570707265737365642061646472657373206f662074776f3a3354686973206f6e65206973206e65772c20746f206f6e6520737570707265737365642061646472657373206f662074776f2e0a
01a2b22f-686a-7567-a0e8-0b9e5bf33337	operations	2026-12-26 11:49:41.098883+00	default	NORMAL	RESEND	shop@example.com	{gone@example.com}	{}	\N	dba9cfcd41452cceb41f8d96d5c2984b	00-dba9cfcd41452cceb41f8d96d5c2984b-d82a8afc6b66a429-01		\N	108	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012120a10676f6e65406578616d706c652e636f6d32156e65772c2069676e6f72657320746865206c6973743a2354686973206f6e65206973206e65772c2069676e6f72657320746865206c6973742e0a6801
01a2b22f-68c0-7d61-be85-73af11d7610b	shop	2026-12-26 11:49:41.184636+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	2cf62a0fd2df16c93c573c5b4ecf064b	00-2cf62a0fd2df16c93c573c5b4ecf064b-022279ba0db3e180-01		smtp:89aae65fedf55e42fc7a8b868e25877b6ba5340504940e142aac1afa6a539ac8	680	2	\\x7204000000850a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d32187375626d69747465642c20666f72207468652072656c61795a046d61696c8201150a13626f756e636573406578616d706c652e636f6d88010292019f04582d506f737472696465722d49643a2030316132623232662d363863302d376436312d626538352d3733616631316437363130620d0a46726f6d3a2053686f70203c73686f70406578616d706c652e636f6d3e0d0a546f3a20616461406578616d706c652e636f6d0d0a446174653a204672692c203031204d617920323032302031323a30303a3030202b303030300d0a4d6573736167652d49443a203c72656c6179406578616d706c652e636f6d3e0d0a5375626a6563743a207375626d69747465642c20666f72207468652072656c61790d0a4d494d452d56657273696f6e3a20312e300d0a436f6e74656e742d547970653a206d756c7469706172742f6d697865643b20626f756e646172793d2270617274220d0a0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b20636861727365743d7574662d380d0a436f6e74656e742d5472616e736665722d456e636f64696e673a20386269740d0a0d0a4772c3bcc39f650d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b206e616d653d226e6f7465732e747874220d0a436f6e74656e742d446973706f736974696f6e3a206174746163686d656e743b2066696c656e616d653d226e6f7465732e747874220d0a436f6e74656e742d5472616e736665722d456e636f64696e673a206261736536340d0a0d0a62476c755a534276626d554b0d0a2d2d706172742d2d0d0a
01a2b22f-691c-7749-b39a-c9d86cf913c2	shop	2026-12-26 11:49:41.276597+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	INVOICE	e2ee0c6ed7292823aed3b5a45fc57061	00-e2ee0c6ed7292823aed3b5a45fc57061-be65548489b1e987-01		smtp:88f7e06542f7da0f197f6f4e45128f5ffbab3f20d17a442c7894689673e9f6cc	680	2	\\x7204000000810a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d321a7375626d69747465642c20666f722074686520676174657761798201150a13626f756e636573406578616d706c652e636f6d8801029201a304582d506f737472696465722d49643a2030316132623232662d363931632d373734392d623339612d6339643836636639313363320d0a46726f6d3a2053686f70203c73686f70406578616d706c652e636f6d3e0d0a546f3a20616461406578616d706c652e636f6d0d0a446174653a204672692c203031204d617920323032302031323a30303a3030202b303030300d0a4d6573736167652d49443a203c67617465776179406578616d706c652e636f6d3e0d0a5375626a6563743a207375626d69747465642c20666f722074686520676174657761790d0a4d494d452d56657273696f6e3a20312e300d0a436f6e74656e742d547970653a206d756c7469706172742f6d697865643b20626f756e646172793d2270617274220d0a0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b20636861727365743d7574662d380d0a436f6e74656e742d5472616e736665722d456e636f64696e673a20386269740d0a0d0a4772c3bcc39f650d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b206e616d653d226e6f7465732e747874220d0a436f6e74656e742d446973706f736974696f6e3a206174746163686d656e743b2066696c656e616d653d226e6f7465732e747874220d0a436f6e74656e742d5472616e736665722d456e636f64696e673a206261736536340d0a0d0a62476c755a534276626d554b0d0a2d2d706172742d2d0d0a
\.


--
-- Data for Name: message_20261227; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261227 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content) FROM stdin;
\.


--
-- Data for Name: message_20261228; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261228 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content) FROM stdin;
\.


--
-- Data for Name: message_20261229; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261229 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content) FROM stdin;
\.


--
-- Data for Name: message_20261230; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261230 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content) FROM stdin;
\.


--
-- Data for Name: message_20261231; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_20261231 (id, client, accepted_at, chain, priority, unknown_outcome, sender, recipients, tags, document_type, correlation_id, traceparent, tracestate, idempotency_key, size_bytes, content_version, content) FROM stdin;
\.


--
-- Data for Name: message_alias; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.message_alias (id, message_id) FROM stdin;
01a2b22f-616a-7a24-b2d3-a73af116692e	01a2b22f-5907-7214-a82d-7cfd7831c4c0
\.


--
-- Data for Name: pending; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.pending (id, due_at, failed_at, expire_at, give_up_at, unknown_since, begun_at, last_attempt_at, token, lane, status, rounds, attempts, last_class, hold, ask_first, accepted_before, cancel_requested, open_recipients, provider, last_provider, last_code, provider_message_id, size_bytes, skipped, deferred_by, deferrals, obstacle, waits_again, not_before) FROM stdin;
01a2b22f-4e49-7659-98d5-a7141d4097de	\N	2026-12-26 11:49:34.443004+00	\N	2026-12-31 11:49:34.409505+00	\N	\N	2026-12-26 11:49:34.432438+00	\N	1	FAILED_NOT_RETRYABLE	0	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N		SUPPRESSED	\N	134	\N	\N	\N	\N	f	\N
01a2b22f-4eab-7b54-aa84-85e7506a4311	\N	2026-12-26 11:49:34.556287+00	\N	2026-12-31 11:49:34.507283+00	\N	\N	2026-12-26 11:49:34.540063+00	\N	2	FAILED_NOT_RETRYABLE	1	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N	relay	550 5.1.1	\N	115	\N	\N	\N	\N	f	\N
01a2b22f-50a7-7bc2-9d97-0721833c136b	\N	2026-12-26 11:49:35.047187+00	\N	2026-12-31 11:49:35.015222+00	\N	\N	2026-12-26 11:49:35.032365+00	\N	2	FAILED_NOT_RETRYABLE	1	1	MESSAGE_REJECTED	f	f	f	f	{}	\N	relay	554 5.6.0	\N	697	\N	\N	\N	\N	f	\N
01a2b22f-605d-78ac-baee-b221c7246dcf	\N	2026-12-26 11:49:39.156896+00	\N	2026-12-26 11:49:39.156896+00	\N	\N	2026-12-26 11:49:39.156896+00	\N	1	FAILED_NOT_RETRYABLE	1	1	MESSAGE_REJECTED	f	f	f	t	\N	\N		INVALID_REQUEST	\N	0	\N	\N	\N	\N	f	\N
01a2b22f-6840-7dda-959a-ed53ab44f3c9	2026-12-26 11:49:41.05686+00	\N	\N	2026-12-31 11:49:41.05686+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	120	\N	\N	\N	\N	f	\N
01a2b22f-685f-7dc2-93dd-e199568bee9a	2026-12-26 11:49:41.087576+00	\N	\N	2026-12-31 11:49:41.087576+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	158	\N	\N	\N	\N	f	\N
01a2b22f-686a-7567-a0e8-0b9e5bf33337	2026-12-26 11:49:41.098883+00	\N	\N	2026-12-31 11:49:41.098883+00	\N	\N	\N	\N	4	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	108	\N	\N	\N	\N	f	\N
01a2b22f-68c0-7d61-be85-73af11d7610b	2026-12-26 11:49:41.184636+00	\N	\N	2026-12-31 11:49:41.184636+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	680	\N	\N	\N	\N	f	\N
01a2b22f-691c-7749-b39a-c9d86cf913c2	2026-12-26 11:49:41.276597+00	\N	\N	2026-12-31 11:49:41.276597+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	680	\N	\N	\N	\N	f	\N
\.


--
-- Data for Name: provider_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_check (provider, chains, account, account_changed_at, check_claimed_at, email_claimed_at, checked_at, result, failed_step, cause, reply, passed_at, failed_at, first_passed_at, cleared_at) FROM stdin;
second	{post,shared}	\\xdbfde5233d38e0d78deda74573ddd7d3a5554c3c662b3878cd0e53f301b15fca	\N	2026-12-26 11:49:37.001218+00	2026-12-26 11:49:31.427259+00	2026-12-26 11:49:37.010753+00	INCONCLUSIVE				\N	\N	\N	\N
brevo	{}	\\x852b2137d1f587887755a4ee0ff60760f8d382e4527bd6ea62f73a1093f4f318	\N	\N	\N	\N	\N				\N	\N	\N	\N
mailgun	{}	\\xff366ebdcf9d5695dbb532af5d765bbb5290f721f39c8dd4473f951efc284861	\N	\N	\N	\N	\N				\N	\N	\N	\N
microsoft	{}	\\x4c881ec56a0ff261a6b8303e830c844cc4bd94bef608c000863458f022d28afe	\N	\N	\N	\N	\N				\N	\N	\N	\N
mutual	{}	\\x42b622d31ee8367b1c8df5d42571d420c026834030997d5ed978e02b951fec2c	\N	\N	\N	\N	\N				\N	\N	\N	\N
office	{}	\\xdb1b863375699e3491e08000d9e3fa1bfe4a0ab87a34b3d8d1cec7cf8e941ad6	\N	\N	\N	\N	\N				\N	\N	\N	\N
postmark	{}	\\x36728f45eb49a4ec5495d9bd1700d948aff85685133040d92247e484be73517a	\N	\N	\N	\N	\N				\N	\N	\N	\N
resend	{}	\\x683fbd716f6e00e9e7cf0ff231eb314ee54d52dd835b0a247cf89bfe5321211f	\N	\N	\N	\N	\N				\N	\N	\N	\N
sendgrid	{}	\\xaf1e6df5fcd6bcc6826b1313f843f92f7a319efb66e0926de6ff0f475bb33f6f	\N	\N	\N	\N	\N				\N	\N	\N	\N
ses	{}	\\x8d81f69635cea47058b3e0ad6897b763bee42c39423a6f574598d5023c06e84f	\N	\N	\N	\N	\N				\N	\N	\N	\N
gateway	{default,shared}	\\x09a00112cef42c8b7c9fcf2de294dd31a1e392d462c57dbbaa119bea46daf881	\N	2026-12-26 11:49:36.97822+00	2026-12-26 11:49:31.306589+00	2026-12-26 11:49:36.982974+00	PASSED				2026-12-26 11:49:36.982974+00	\N	2026-12-26 11:49:36.982974+00	\N
halted	{halted}	\\x0b3a9edd2780bd3abff3279f98301a74f4895519b2f38bfd9f77bc494cd0e348	\N	2026-12-26 11:49:36.982755+00	2026-12-26 11:49:31.308057+00	2026-12-26 11:49:36.994775+00	PASSED				2026-12-26 11:49:36.994775+00	\N	2026-12-26 11:49:36.994775+00	\N
leaving	{leaving}	\\x145ee6aa8811f975a17451dc0ea286d8a9922b99fe009b095fed874a4351f8c0	\N	2026-12-26 11:49:36.994658+00	2026-12-26 11:49:31.309295+00	2026-12-26 11:49:37.005992+00	PASSED				2026-12-26 11:49:37.005992+00	\N	2026-12-26 11:49:37.005992+00	\N
relay	{default,leaving,mail,shared}	\\x97354d6cc6ec5cc875717126db08bbc4c2ca6111f7f8a08cb394e1d2d5e68bf7	\N	2026-12-26 11:49:37.000495+00	2026-12-26 11:49:31.335434+00	2026-12-26 11:49:37.008263+00	PASSED				2026-12-26 11:49:37.008263+00	\N	2026-12-26 11:49:37.008263+00	\N
\.


--
-- Data for Name: provider_state; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_state (provider, kind, mode, open_until, reopened, resting_until, resting_reason, misconfigured_until, domains, version, changed_at, causes, causes_version, put_back_at_version, mode_since, unavailable_since) FROM stdin;
brevo	brevo	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
gateway	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
halted	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
leaving	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
mailgun	mailgun	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
microsoft	graph	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
mutual	smtp	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
office	smtp	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
postmark	postmark	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
relay	smtp	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
resend	resend	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
second	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
sendgrid	sendgrid	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
ses	ses	on	\N	0	\N	\N	\N	{}	1	2026-12-26 11:49:31.065678+00	{}	0	0	2026-12-26 11:49:31.065678+00	\N
\.


--
-- Data for Name: provider_test_request; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_test_request (id, provider, requested_at, sender, recipient, is_claimed, steps) FROM stdin;
\.


--
-- Data for Name: provider_traffic; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_traffic (provider, accepted_at, failed_at, failure_kind, failure_cause, failed_messages) FROM stdin;
leaving	2026-12-26 11:49:31.424373+00	\N	\N	\N	{}
halted	2026-12-26 11:49:31.42226+00	\N	\N	\N	{}
second	2026-12-26 11:49:31.441942+00	\N	\N	\N	{}
relay	2026-12-26 11:49:34.710578+00	\N	\N	\N	{01a2b22f-50a7-7bc2-9d97-0721833c136b}
gateway	2026-12-26 11:49:38.895366+00	\N	\N	\N	{}
\.


--
-- Data for Name: report_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.report_check (provider, sent_until, event_position, messages, checked_at) FROM stdin;
brevo	2026-12-26 11:49:31.200805+00	4	0	2026-12-26 11:49:39.107112+00
gateway	2026-12-26 11:49:31.261562+00	4	0	2026-12-26 11:49:39.119847+00
mailgun	2026-12-26 11:49:31.281691+00	4	0	2026-12-26 11:49:39.128869+00
postmark	2026-12-26 11:49:31.302173+00	4	0	2026-12-26 11:49:39.146274+00
resend	2026-12-26 11:49:31.325866+00	4	0	2026-12-26 11:49:39.166181+00
sendgrid	2026-12-26 11:49:31.37968+00	4	0	2026-12-26 11:49:39.183074+00
ses	2026-12-26 11:49:31.41828+00	4	0	2026-12-26 11:49:39.191183+00
\.


--
-- Data for Name: statistics_accepted; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_accepted (minute, messages) FROM stdin;
29971429	13
\.


--
-- Data for Name: statistics_provider; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_provider (step, minute, provider, sent, failures, latency) FROM stdin;
1	29971429	relay	1	2	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,0,0,0,2}
5	29971425	relay	1	2	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,0,0,0,2}
20	29971420	relay	1	2	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,0,0,0,0,0,0,2}
1	29971429	gateway	4	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,2,0,0,0,0,0,0,0,0,1}
5	29971425	gateway	4	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,2,0,0,0,0,0,0,0,0,1}
20	29971420	gateway	4	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,2,0,0,0,0,0,0,0,0,1}
\.


--
-- Data for Name: statistics_status; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_status (minute, counted_at, waiting, retrying, failed) FROM stdin;
29971429	2026-12-26 11:49:42.313661+00	5	0	4
\.


--
-- Data for Name: statistics_writer; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_writer (id, batch, minute) FROM stdin;
01a2b22f-415e-753f-a7b9-bf3ade0963c7	1	29971429
01a2b22f-578d-730a-8292-ac9365b32ca7	0	29971429
01a2b22f-67ba-7000-b834-8159ab200fe7	0	29971429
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
billing	CANCELED	2026-12-26 11:49:31.054819+00	2027-01-04 12:49:31.054819+00
billing	EXPIRED	2026-12-26 11:49:31.054819+00	2027-01-04 12:49:31.054819+00
billing	FAILED	2026-12-26 11:49:31.054819+00	2027-01-04 12:49:31.054819+00
billing	SENT	2026-12-26 11:49:31.054819+00	2027-01-04 12:49:31.054819+00
\.


--
-- Data for Name: suppression; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.suppression (address, client, reason, created_at, provider, message_id, code, detail, added_at, import_id, second_reason, second_added_at, second_import_id) FROM stdin;
gone@example.com		BOUNCE	2026-12-26 11:49:31.846247+00	gateway	01a2b22f-420c-74a4-a61c-59617b18e70f	550 5.1.1	no such user	2026-12-26 11:49:31.846247+00	\N	\N	\N	\N
unknown-1@example.com		BOUNCE	2026-12-26 11:49:34.540063+00	relay	01a2b22f-4eab-7b54-aa84-85e7506a4311	550 5.1.1	no such user	2026-12-26 11:49:34.550153+00	\N	\N	\N	\N
angry@example.com		COMPLAINT	2026-12-26 11:49:40.994831+00	gateway	01a2b22f-420c-74a4-a61c-59617b18e70f			2026-12-26 11:49:40.994831+00	\N	\N	\N	\N
bob@example.com	news	MANUAL	2026-12-26 11:49:41.033946+00	\N	\N		asked by phone	2026-12-26 11:49:41.03501+00	\N	\N	\N	\N
\.


--
-- Data for Name: tally; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.tally (day, status, n, xact, is_opening) FROM stdin;
2026-12-26	NOT_YET_SENT	1	806	f
2026-12-26	NOT_YET_SENT	-1	810	f
2026-12-26	IN_PROCESS	1	810	f
2026-12-26	IN_PROCESS	-1	829	f
2026-12-26	SUCCESS_SENT	1	829	f
2026-12-26	NOT_YET_SENT	1	839	f
2026-12-26	NOT_YET_SENT	-1	840	f
2026-12-26	IN_PROCESS	1	840	f
2026-12-26	IN_PROCESS	-1	844	f
2026-12-26	SUCCESS_SENT	1	844	f
2026-12-26	NOT_YET_SENT	1	872	f
2026-12-26	NOT_YET_SENT	-1	873	f
2026-12-26	IN_PROCESS	1	873	f
2026-12-26	FAILED_NOT_RETRYABLE	1	874	f
2026-12-26	IN_PROCESS	-1	874	f
2026-12-26	NOT_YET_SENT	1	876	f
2026-12-26	NOT_YET_SENT	-1	877	f
2026-12-26	IN_PROCESS	1	877	f
2026-12-26	FAILED_NOT_RETRYABLE	1	879	f
2026-12-26	IN_PROCESS	-1	879	f
2026-12-26	NOT_YET_SENT	1	881	f
2026-12-26	NOT_YET_SENT	-1	882	f
2026-12-26	IN_PROCESS	1	882	f
2026-12-26	IN_PROCESS	-1	883	f
2026-12-26	SUCCESS_SENT	1	883	f
2026-12-26	NOT_YET_SENT	1	884	f
2026-12-26	NOT_YET_SENT	-1	885	f
2026-12-26	IN_PROCESS	1	885	f
2026-12-26	IN_PROCESS	-1	886	f
2026-12-26	SUCCESS_SENT	1	886	f
2026-12-26	NOT_YET_SENT	1	887	f
2026-12-26	NOT_YET_SENT	-1	888	f
2026-12-26	IN_PROCESS	1	888	f
2026-12-26	FAILED_NOT_RETRYABLE	1	889	f
2026-12-26	IN_PROCESS	-1	889	f
2026-12-26	NOT_YET_SENT	1	933	f
2026-12-26	NOT_YET_SENT	-1	934	f
2026-12-26	IN_PROCESS	1	934	f
2026-12-26	IN_PROCESS	-1	935	f
2026-12-26	SUCCESS_SENT	1	935	f
2026-12-26	FAILED_NOT_RETRYABLE	1	942	f
2026-12-26	NOT_YET_SENT	1	961	f
2026-12-26	NOT_YET_SENT	1	963	f
2026-12-26	NOT_YET_SENT	1	966	f
2026-12-26	NOT_YET_SENT	1	968	f
2026-12-26	NOT_YET_SENT	1	970	f
\.


--
-- Data for Name: test_email; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.test_email (id, provider, sender, recipient, sent_at, accepted, provider_message_id, failure_kind, cause, reply, awaited_until, delivered, bounce_reply) FROM stdin;
01a2b22f-422d-7554-8639-456469a7f9dd	leaving	shop@example.com	provider-tests@example.com	2026-12-26 11:49:31.424373+00	t	leaving-Postrider test of provider leaving	\N		accepted: 200	\N	\N	
01a2b22f-4230-7102-819a-a29f4a90fdd8	gateway	shop@example.com	provider-tests@example.com	2026-12-26 11:49:31.449073+00	t	gateway-Postrider test of provider gateway	\N		accepted: 200	2026-12-26 12:19:31.490649+00	\N	
01a2b22f-426b-7198-9aec-c6e139269962	relay	shop@example.com	provider-tests@example.com	2026-12-26 11:49:31.379265+00	t	\N	\N		accepted: 250 2.0.0 kept as relay-1	\N	\N	
01a2b22f-4230-7b85-b419-17f0e498a466	halted	shop@example.com	provider-tests@example.com	2026-12-26 11:49:31.42226+00	t	halted-Postrider test of provider halted	\N		accepted: 200	\N	\N	
01a2b22f-42af-79ab-9dde-ab6f45ca3253	second	shop@example.com	provider-tests@example.com	2026-12-26 11:49:31.441942+00	t	second-Postrider test of provider second	\N		accepted: 200	\N	\N	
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
billing status	0
billing	0
shop	4
\.


--
-- Data for Name: webhook_queue; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.webhook_queue ("position", queued_at, due_at, last_attempt_at, lease, attempts, client, last_error) FROM stdin;
3	2026-12-26 11:49:32.033628+00	\N	2026-12-26 11:49:34.36438+00	\N	3	shop	HTTP 503
4	2026-12-26 11:49:37.044081+00	2026-12-26 12:08:22.670511+00	2026-12-26 11:49:37.079543+00	\N	1	shop	HTTP 503
\.


--
-- Data for Name: installation; Type: TABLE DATA; Schema: postrider_intake; Owner: -
--

COPY postrider_intake.installation (only_row, reader, secret) FROM stdin;
t	table	\\x2836e7c924394368a5f3ee3ec9235278730c9130314c44d39f608a0d63bca43f
\.


--
-- Data for Name: request; Type: TABLE DATA; Schema: postrider_intake; Owner: -
--

COPY postrider_intake.request (id, created_at, body) FROM stdin;
\.


--
-- Name: audit_log_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.audit_log_id_seq', 1, true);


--
-- Name: delivery_event_position_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.delivery_event_position_seq', 6, true);


--
-- Name: event_ordinal; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.event_ordinal', 9, true);


--
-- Name: lane_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.lane_id_seq', 4, true);


--
-- Name: _sqlx_migrations _sqlx_migrations_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider._sqlx_migrations
    ADD CONSTRAINT _sqlx_migrations_pkey PRIMARY KEY (version);


--
-- Name: audit_log audit_log_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.audit_log
    ADD CONSTRAINT audit_log_pkey PRIMARY KEY (key);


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
-- Name: dispatcher dispatcher_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.dispatcher
    ADD CONSTRAINT dispatcher_pkey PRIMARY KEY (id);


--
-- Name: event event_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event
    ADD CONSTRAINT event_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20261225 event_20261225_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20261225
    ADD CONSTRAINT event_20261225_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20261226 event_20261226_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20261226
    ADD CONSTRAINT event_20261226_pkey PRIMARY KEY (message_id, ordinal);


--
-- Name: event_20261227 event_20261227_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.event_20261227
    ADD CONSTRAINT event_20261227_pkey PRIMARY KEY (message_id, ordinal);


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
-- Name: message_20261225 message_20261225_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20261225
    ADD CONSTRAINT message_20261225_pkey PRIMARY KEY (id);


--
-- Name: message_20261226 message_20261226_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20261226
    ADD CONSTRAINT message_20261226_pkey PRIMARY KEY (id);


--
-- Name: message_20261227 message_20261227_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_20261227
    ADD CONSTRAINT message_20261227_pkey PRIMARY KEY (id);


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
-- Name: message_alias message_alias_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.message_alias
    ADD CONSTRAINT message_alias_pkey PRIMARY KEY (id);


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
-- Name: report_check report_check_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.report_check
    ADD CONSTRAINT report_check_pkey PRIMARY KEY (provider);


--
-- Name: statistics_accepted statistics_accepted_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.statistics_accepted
    ADD CONSTRAINT statistics_accepted_pkey PRIMARY KEY (minute);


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
-- Name: installation installation_pkey; Type: CONSTRAINT; Schema: postrider_intake; Owner: -
--

ALTER TABLE ONLY postrider_intake.installation
    ADD CONSTRAINT installation_pkey PRIMARY KEY (only_row);


--
-- Name: request request_pkey; Type: CONSTRAINT; Schema: postrider_intake; Owner: -
--

ALTER TABLE ONLY postrider_intake.request
    ADD CONSTRAINT request_pkey PRIMARY KEY (id);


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
-- Name: delivery_event_stream; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX delivery_event_stream ON postrider.delivery_event USING btree (client, "position") WHERE (client IS NOT NULL);


--
-- Name: event_finished; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_finished ON ONLY postrider.event USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20261225_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261225_finished_at_idx ON postrider.event_20261225 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_final; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_final ON ONLY postrider.event USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20261225_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20261225_message_id_idx ON postrider.event_20261225 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20261225_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261225_provider_id ON postrider.event_20261225 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20261226_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261226_finished_at_idx ON postrider.event_20261226 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20261226_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20261226_message_id_idx ON postrider.event_20261226 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20261226_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261226_provider_id ON postrider.event_20261226 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20261227_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261227_finished_at_idx ON postrider.event_20261227 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


--
-- Name: event_20261227_message_id_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE UNIQUE INDEX event_20261227_message_id_idx ON postrider.event_20261227 USING btree (message_id) WHERE (status IS NOT NULL);


--
-- Name: event_20261227_provider_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261227_provider_id ON postrider.event_20261227 USING btree ("left"(provider_message_id, 200) COLLATE "C") WHERE (provider_message_id IS NOT NULL);


--
-- Name: event_20261228_finished_at_idx; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX event_20261228_finished_at_idx ON postrider.event_20261228 USING btree (finished_at) WHERE (finished_at IS NOT NULL);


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
-- Name: idempotency_message; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX idempotency_message ON postrider.idempotency USING btree (message_id);


--
-- Name: message_alias_by_message; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_alias_by_message ON postrider.message_alias USING btree (message_id);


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
-- Name: event_20261225_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20261225_finished_at_idx;


--
-- Name: event_20261225_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20261225_message_id_idx;


--
-- Name: event_20261225_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20261225_pkey;


--
-- Name: event_20261226_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20261226_finished_at_idx;


--
-- Name: event_20261226_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20261226_message_id_idx;


--
-- Name: event_20261226_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20261226_pkey;


--
-- Name: event_20261227_finished_at_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_finished ATTACH PARTITION postrider.event_20261227_finished_at_idx;


--
-- Name: event_20261227_message_id_idx; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_final ATTACH PARTITION postrider.event_20261227_message_id_idx;


--
-- Name: event_20261227_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.event_pkey ATTACH PARTITION postrider.event_20261227_pkey;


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
-- Name: message_20261225_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20261225_pkey;


--
-- Name: message_20261226_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20261226_pkey;


--
-- Name: message_20261227_pkey; Type: INDEX ATTACH; Schema: postrider; Owner: -
--

ALTER INDEX postrider.message_pkey ATTACH PARTITION postrider.message_20261227_pkey;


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
-- Name: lane set_paused_since; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER set_paused_since BEFORE INSERT OR UPDATE ON postrider.lane FOR EACH ROW EXECUTE FUNCTION postrider.set_paused_since();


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


