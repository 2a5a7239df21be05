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
        "correlation_id": "string", "ignore_suppression": "boolean", "sensitive": "boolean"}');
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
-- Name: copy_link; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.copy_link (
    client text NOT NULL,
    idempotency_key text NOT NULL,
    first_id uuid NOT NULL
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
    failed_messages uuid[] DEFAULT '{}'::uuid[] NOT NULL,
    last_event_at timestamp with time zone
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
1	outbox	2026-12-26 15:33:57.936788+00	t	\\x24385eb7cc7647587f3f54a26d9a0bce9ccf0487efd6de330f642d81ec1be06cd4ffce2efb5dceb4fc211694d2d27a66	16984528
2	counts and presence	2026-12-26 15:33:57.936788+00	t	\\xe7e5a6c3aa841566156d2629180297e28def16b30f7a21ce456f86d91a2ab418a1e781ce08921596356841723fc429ba	7345522
3	provider state	2026-12-26 15:33:57.936788+00	t	\\xbf55b055c34a64b1979d3182387d227a2732c6a69a9b006defc5a56a5bc32b5549be18c4ff8070c8e3b01f815c7abe34	3864136
4	decisions	2026-12-26 15:33:57.936788+00	t	\\x3dd09abf9c5c6c9af18a8044331ec7d1210f39e9c9f94af761e2a8245ee50b8193210317bb49bfc6b9e9fe1c7bfbcf97	1224190
5	failed by id	2026-12-26 15:33:57.936788+00	t	\\x629a4e5d1467617c7c2f5c0d7cb839c2aeee0cc74ba0ec0c0e410a01dc92c3ae715223d8e3b32de954f4967ca0aa515c	1533478
6	deferrals	2026-12-26 15:33:57.936788+00	t	\\x47634343bf924dba1f52f0446a97d90714c96854765766180d5c7f4ae5e95e5a60bb2cf46b58d12c00a5e99e4d58fe08	1543446
7	obstacles	2026-12-26 15:33:57.936788+00	t	\\xce21a1068d37b5670db32f2b6daf1cf1a7e10a348d4c27e698013182030d74a3f946920f909c9db82181c4e8e6553c21	1849225
8	attempts	2026-12-26 15:33:57.936788+00	t	\\x010fdf0722525f6db160b5b394b56bdc1687f2dc126dbd601d07061e41dbf5b784e86f1b875d7e12927546ef729964fb	2012599
9	client quota	2026-12-26 15:33:57.936788+00	t	\\x0e06963bc8751e7ab084d7130eabb963456fc90e2f2d492df3348dc74c2f8fa26bf1e74f8a047b8dab9aa4278213a2df	2676992
10	provider causes	2026-12-26 15:33:57.936788+00	t	\\xaa8dcf27a6dd1e103fdec03c3d5864ac03c685b13867801f5d9d6ce2e35f95aa891204ed6fb4af283298eacd5fbcef55	1443846
11	waiting	2026-12-26 15:33:57.936788+00	t	\\x7d05ccc48f3d615deac1023663c96ee0fcca16ea3ea0f137ae125114cf65133610361c24fc6dea27ec86c2ecf12e1062	1616303
12	delivery events	2026-12-26 15:33:57.936788+00	t	\\x6d52d4ef9599a7aabeb651eebd91d8367c67c6986b610c5011ae858a08ce026007554adc26fb5b6a498f89d868b2d9b9	9829202
13	suppression check	2026-12-26 15:33:57.936788+00	t	\\xa3afcf22b41ab666fa9a85c6d0994e0a2fb45c64b39bbe1243c07c6fc396d6f10523f5961356bd5d1d85879398e7ffee	1397841
14	webhooks	2026-12-26 15:33:57.936788+00	t	\\x48dcbbe0eefad1507b9a157f65a2bb7cada88063391a5b10e68aba01d84c0b6cb88106cbe39dc05e1275b71cc3e48b8b	4779344
15	unreported	2026-12-26 15:33:57.936788+00	t	\\x91ba5de71f632db72bd36b257920e5a1d3b91e6aa065f8006a87506cfd36fa739d5b6a30fa6cb6563c8ad173d1089600	4068792
16	message aliases	2026-12-26 15:33:57.936788+00	t	\\xf59785149ec0f291016df5020369d50c9f5812053d81e2a7174ad0ed4892b93c3afa2d0d0ab330fe65594170df453561	2275557
17	intake position	2026-12-26 15:33:57.936788+00	t	\\x8b93c388b8c21632db8a7b0de64f1d80f563b4e7a21fce8686ef435038d11e7412284bb34da217984f84d5c9a6564016	2254749
18	audit log	2026-12-26 15:33:57.936788+00	t	\\x07073efad59f300fba9858c8c4afccf5ae6ca458bddb050ebd1803c5727d9173bc53e6ea963ed9720f625bee09213179	5623951
19	statistics	2026-12-26 15:33:57.936788+00	t	\\xf0e7115b6eec9ac63a89f60eca4ee790d3864d291558624f487c0c6dd3d33f5ef23289f053d2a95a1da76eb0f44bb639	9199606
20	console sessions	2026-12-26 15:33:57.936788+00	t	\\x32c93ba17e6772fe508bb709e32691c472566432f5e5985f00ccfebc5eed0f680d8f250d102d181ecd03caef7259e774	9476858
21	lane paused since	2026-12-26 15:33:57.936788+00	t	\\x5561e0f228150c65f40e4e73c336562bee8afe99bf6c0e9e953edc39903ff17ffd08926408e4aa4631d4a1dfcab6ad16	2384752
22	submitted forms	2026-12-26 15:33:57.936788+00	t	\\xccc366aed39c3a46666a2de1f99abe3b6d1b0d2fc56298a90da06f8f424b753b15053717416d9de10715fc98aac1f42f	1929262
23	suppression origin	2026-12-26 15:33:57.936788+00	t	\\x0a1d753f8c3debf7a6f60dc83722dbdca733d53c16ab59e390bacd97dc8207f7945b2620849e82310528a0dbac6b1db4	2040389
24	intake failure	2026-12-26 15:33:57.936788+00	t	\\x259142c887181967737027e66e0e6eb1be4039b1f0b687192a3d4c774309eab14baea8616e45d148d4fa65acbd4fb12f	1541227
25	tally replica identity	2026-12-26 15:33:57.936788+00	t	\\xc7b311514e70eb2bf288e83303df3013500fa6216843436e4dd2e7dd995ac2661c6086545561525528839a08a39af61e	1518451
26	suppression second reason	2026-12-26 15:33:57.936788+00	t	\\x08ab2f200f298ebdd64287f4f56ac5632cb1e80f6b47a45653f07a5f75bd8e0c213c3b79f97eb652c87d3cc7096ab242	1807753
27	provider checks	2026-12-26 15:33:57.936788+00	t	\\x596942a54aa041460fa727d775aa90458ee90ae0f359e4ee0b434dc6293813bdf477f2064e8696dac180e90ec575b4f9	11520332
28	status events	2026-12-26 15:33:57.936788+00	t	\\xcf5cfe1b3057e576e344e328920c88825fce96facc63efffaf643c4b67b69cf0b893db7c8c91053c2e1c359d3610f1e4	7760965
29	reload failure	2026-12-26 15:33:57.936788+00	t	\\x51385572529a191713023ae675b95aca8190e1edf22b510da3b8e62e1a1f99a745ee4490e51d2a5f043c3171d55aa37e	1088262
30	sensitive messages	2026-12-26 15:33:57.936788+00	t	\\x7a31c4b43a2e6a46f8ac5262e6023fe172fe61edc5415753ed95cd20080383c4f08090bb725ccb8c2341a692789840b8	1912634
31	recipient hashes	2026-12-26 15:33:57.936788+00	t	\\xee3cdff6bf98d776053cd353c50953005196a224850556e37838735cd37fb2b6ce565acd5920d70d92ab45fae636cee8	1108474
32	copy links	2026-12-26 15:33:57.936788+00	t	\\xdbe9754eade7483c4c8a5eee7ae03b2a2f6593526eb6955f654295d5ee2cec8bcc7ff493fb1c95f808db2a4c4d674283	2865392
33	delivery statistics	2026-12-26 15:33:57.936788+00	t	\\x5ad876352fc9066e18e9cda219711d27fc0ded8453adfed3da0b66e42df841c627cb8aaa32a4e2d54a71a1541d6ab589	2793848
\.


--
-- Data for Name: audit_log; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.audit_log (key, id, at, client, source, action, target, address, terms, messages, result) FROM stdin;
01a2b2fc-c2b4-7378-9e62-16dab7334194	1	2026-12-26 15:33:59.093345+00	support	grpc	RESEND_MESSAGE	1 message, to one of its recipients	ada@example.com	\N	{01a2b2fc-c1cd-76cf-aab3-280e22fe9936,01a2b2fc-c2b0-70b0-9a45-b8999926307f}	copy accepted
01a2b2fc-c479-723f-b134-75b57dd2e090	2	2026-12-26 15:33:59.55418+00	operations	grpc	RESEND_MESSAGE	1 message, to another address	bob@example.com	\N	{01a2b2fc-c41c-76be-af7a-33c60d23b6f5,01a2b2fc-c472-78ec-ad43-be2f8ab9b6e4}	copy accepted, first message canceled
01a2b2fc-d777-710a-8102-386c3e5b9931	3	2026-12-26 15:34:04.408299+00	support	grpc	RESEND_MESSAGE	1 message, to one of its recipients	ada@example.com	\N	{01a2b2fc-c1cd-76cf-aab3-280e22fe9936,01a2b2fc-d768-73d2-beb9-f9c578e886db}	copy accepted
01a2b2fc-d7a0-74aa-a6e4-cb328871b2d8	4	2026-12-26 15:34:04.448927+00	operations	grpc	RESEND_MESSAGE	1 message, to another address	bob@example.com	\N	{01a2b2fc-c3be-7b10-a630-3e9680d60b51,01a2b2fc-d79a-7933-b034-918c60af7e32}	copy accepted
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
-- Data for Name: copy_link; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.copy_link (client, idempotency_key, first_id) FROM stdin;
shop	copy:7ca34cfade1cc33ab6a658b8621d5807	01a2b2fc-c1cd-76cf-aab3-280e22fe9936
shop	copy:f03ca6ea9a029079a639eee5cd272049	01a2b2fc-c41c-76be-af7a-33c60d23b6f5
shop	copy:fccb46ac3799dc0c7bd2c11f3e0661aa	01a2b2fc-c1cd-76cf-aab3-280e22fe9936
shop	copy:0bb5f936f9bb5f14011597b96ff3efb7	01a2b2fc-c3be-7b10-a630-3e9680d60b51
\.


--
-- Data for Name: delivery_event; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.delivery_event (message_id, fingerprint, "position", occurred_at, received_at, kind, bounce_reason, permanent, recipient_index, client, recipient, provider, code, detail) FROM stdin;
01a2b2fc-c1cd-76cf-aab3-280e22fe9936	5921027803573855619	1	2026-12-26 15:33:59.022+00	2026-12-26 15:33:59.03228+00	DELIVERED	\N	\N	0	shop	ada@example.com	gateway	250	
01a2b2fc-c1cd-76cf-aab3-280e22fe9936	-597659408274898761	2	2026-12-26 15:33:59.048+00	2026-12-26 15:33:59.056473+00	BOUNCED	NO_SUCH_ADDRESS	t	1	shop	gone@example.com	gateway	550 5.1.1	no such user
01a2b2fc-c1cd-76cf-aab3-280e22fe9936	3959603341274625802	3	2026-12-26 15:33:59.06+00	2026-12-26 15:33:59.066346+00	COMPLAINED	\N	\N	2	shop	angry@example.com	gateway		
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
01a2b2fc-c016-718e-8899-5beb0ec116e3	2026-12-26 15:33:58.522766+00	2026-12-26 15:33:32.756591+00	0.1.0	{api,dispatch,maintain}	{default,halted,leaving,mail,post,shared}	{brevo,gateway,halted,leaving,mailgun,microsoft,mutual,office,postmark,relay,resend,second,sendgrid,ses}	\N	\N
01a2b2fc-d1f4-71d9-a743-f32215ac3672	2026-12-26 15:34:03.094481+00	2026-12-26 15:33:33.713707+00	0.1.0	{api,dispatch,maintain}	{default,halted,leaving,mail,post,shared}	{brevo,gateway,halted,leaving,mailgun,microsoft,mutual,office,postmark,relay,resend,second,sendgrid,ses}	\N	\N
01a2b2fc-d58e-72b6-a3dd-66821b2f468a	2026-12-26 15:34:04.049658+00	2026-12-26 15:33:36.599328+00	0.1.0	{api}	{}	{}	\N	\N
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
01a2b2fc-c1cd-76cf-aab3-280e22fe9936	1	2026-12-26 15:33:58.976192+00	ATTEMPT	1	ACCEPTED	RECIPIENT	3281	gateway	200		gateway-reported	{0,1,2}	\N	SUCCESS_SENT	2026-12-26 15:33:58.988527+00	1	1	\N	\N	\N	\N	\N	\N
01a2b2fc-c2b0-70b0-9a45-b8999926307f	2	2026-12-26 15:33:59.109355+00	ATTEMPT	1	ACCEPTED	RECIPIENT	8143	gateway	200		gateway-reported	{0}	\N	SUCCESS_SENT	2026-12-26 15:33:59.126474+00	1	1	\N	\N	\N	\N	\N	\N
01a2b2fc-c313-7d52-bf13-178f41790c74	3	2026-12-26 15:33:59.213239+00	ATTEMPT	1	ACCEPTED	RECIPIENT	9695	gateway	200		gateway-large and sent	{0}	\N	SUCCESS_SENT	2026-12-26 15:33:59.227444+00	1	1	\N	\N	\N	\N	\N	\N
01a2b2fc-c3be-7b10-a630-3e9680d60b51	4	2026-12-26 15:33:59.389735+00	ATTEMPT	1	ACCEPTED	RECIPIENT	6435	relay	250 2.0.0	kept as relay-1	\N	{0,1}	\N	SUCCESS_SENT	2026-12-26 15:33:59.401199+00	1	1	\N	\N	\N	\N	\N	\N
01a2b2fc-c41c-76be-af7a-33c60d23b6f5	5	2026-12-26 15:33:59.468171+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	7111	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2b2fc-c41c-76be-af7a-33c60d23b6f5	6	2026-12-26 15:33:59.559988+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2026-12-26 15:33:59.559988+00	1	1	2026-12-26 15:33:59.468171+00	RECIPIENT_REJECTED	relay	550 5.1.1	\N	\N
01a2b2fc-c472-78ec-ad43-be2f8ab9b6e4	7	2026-12-26 15:33:59.574873+00	ATTEMPT	1	ACCEPTED	RECIPIENT	8613	relay	250 2.0.0	kept as relay-1	\N	{0}	\N	SUCCESS_SENT	2026-12-26 15:33:59.58828+00	1	1	\N	\N	\N	\N	\N	\N
01a2b2fc-c4d8-7b07-9a64-cfa7c1ccf7be	8	2026-12-26 15:33:59.663205+00	ATTEMPT	1	ACCEPTED	RECIPIENT	4193	gateway	200		gateway-sensitive and sent	{0}	\N	SUCCESS_SENT	2026-12-26 15:33:59.675589+00	1	1	\N	\N	\N	\N	\N	\N
01a2b2fc-c570-7721-85d7-dec90ddf1a98	9	2026-12-26 15:33:59.812583+00	ATTEMPT	1	ACCEPTED	RECIPIENT	9722	gateway	200		gateway-sensitive, submitted and sent	{0,1}	\N	SUCCESS_SENT	2026-12-26 15:33:59.827334+00	1	1	\N	\N	\N	\N	\N	\N
01a2b2fc-d33e-75be-a349-042e04a52307	10	2026-12-26 15:34:03.38372+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	23820	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2b2fc-d72e-7ed7-9185-26979b0f2ea5	11	2026-12-26 15:34:04.353687+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2026-12-26 15:34:04.353687+00	0	0	\N	\N	\N	\N	\N	\N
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
shop	Invoice/4711	01a2b2fc-c1cd-76cf-aab3-280e22fe9936	\\x0121bf16a94cbe393dca196671b843136afbb3f63699153de100773955a70bb7d7
shop	copy:7ca34cfade1cc33ab6a658b8621d5807	01a2b2fc-c2b0-70b0-9a45-b8999926307f	\\x016cac5d22cbd66c47edb5278a09a6840181e747fd58e71b6b633439e740e18f78
shop	smtp:2b5c3879eb611fe8315e9736f077bc4b958708b577790e74a0fe2eb2ed13b1cd	01a2b2fc-c3be-7b10-a630-3e9680d60b51	\\x012b5c3879eb611fe8315e9736f077bc4b958708b577790e74a0fe2eb2ed13b1cd
shop	copy:f03ca6ea9a029079a639eee5cd272049	01a2b2fc-c472-78ec-ad43-be2f8ab9b6e4	\\x01a68e7b6d0ecdccae7290b3eec600cf3ff3709a9f74549fdde0478876541fd3f6
shop	sensitive	01a2b2fc-c4d8-7b07-9a64-cfa7c1ccf7be	\\x01fb7cb73688fa5f5900971ff385baa04f40c7dd33a93bd0fc7b3dc02e07fb0de6
shop	smtp:04be5127f988c07add6f8558b28114fae1bc5e171d3722be4d5307b37babbeab	01a2b2fc-c570-7721-85d7-dec90ddf1a98	\\x0104be5127f988c07add6f8558b28114fae1bc5e171d3722be4d5307b37babbeab
shop	smtp:0d306c06ee529db9cbd6b0accec1b8e88a1aebe728a5d79743f5b8d93c33638b	01a2b2fc-d712-70fd-bd0e-204beffda878	\\x010d306c06ee529db9cbd6b0accec1b8e88a1aebe728a5d79743f5b8d93c33638b
shop	copy:fccb46ac3799dc0c7bd2c11f3e0661aa	01a2b2fc-d768-73d2-beb9-f9c578e886db	\\x016cac5d22cbd66c47edb5278a09a6840181e747fd58e71b6b633439e740e18f78
shop	copy:0bb5f936f9bb5f14011597b96ff3efb7	01a2b2fc-d79a-7933-b034-918c60af7e32	\\x01a68e7b6d0ecdccae7290b3eec600cf3ff3709a9f74549fdde0478876541fd3f6
shop	smtp:035a12f48a108c0f2ec5d29e7e4c993b7e246557bb55e067155da97a3031c70e	01a2b2fc-d81f-7ed6-b685-15769260b251	\\x01035a12f48a108c0f2ec5d29e7e4c993b7e246557bb55e067155da97a3031c70e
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
01a2b2fc-c1cd-76cf-aab3-280e22fe9936	shop	2026-12-26 15:33:58.861583+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,gone@example.com,angry@example.com}	{}	\N	order-4711	00-411426d010cfe6b7df4913ee19628358-8e6fd988116e116c-01		Invoice/4711	103	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d12120a10676f6e65406578616d706c652e636f6d12130a11616e677279406578616d706c652e636f6d32087265706f727465643a0548656c6c6f
01a2b2fc-c2b0-70b0-9a45-b8999926307f	shop	2026-12-26 15:33:59.088194+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	order-4711			copy:7ca34cfade1cc33ab6a658b8621d5807	62	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d32087265706f727465643a0548656c6c6f
01a2b2fc-c313-7d52-bf13-178f41790c74	shop	2026-12-26 15:33:59.187322+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	81487470a3bc51297bd517168108bc8e	00-81487470a3bc51297bd517168108bc8e-70761b766159357b-01		\N	4954	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d320e6c6172676520616e642073656e743a9a264c696e652030206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652031206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652032206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652033206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652034206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652035206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652036206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652037206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652038206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652039206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203130206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203131206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203132206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203133206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203134206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203135206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203136206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203137206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203138206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203139206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203230206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203231206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203232206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203233206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203234206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203235206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203236206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203237206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203238206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203239206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203330206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203331206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203332206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203333206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203334206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203335206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203336206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203337206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203338206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203339206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203430206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203431206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203432206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203433206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203434206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203435206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203436206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203437206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203438206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203439206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203530206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203531206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203532206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203533206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203534206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203535206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203536206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203537206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203538206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203539206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203630206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203631206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203632206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203633206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203634206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203635206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203636206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203637206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203638206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203639206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203730206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203731206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203732206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203733206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203734206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203735206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203736206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203737206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203738206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203739206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203830206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203831206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203832206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203833206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203834206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203835206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203836206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203837206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203838206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203839206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203930206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203931206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203932206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203933206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203934206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203935206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203936206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203937206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203938206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203939206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a
01a2b2fc-c3be-7b10-a630-3e9680d60b51	shop	2026-12-26 15:33:59.358453+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	828c7520f1919ddc2595c24e8d2ab0f3	00-828c7520f1919ddc2595c24e8d2ab0f3-8c3ab89159151806-01		smtp:2b5c3879eb611fe8315e9736f077bc4b958708b577790e74a0fe2eb2ed13b1cd	667	2	\\x72040000007f0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d32127375626d697474656420616e642073656e745a046d61696c8201150a13626f756e636573406578616d706c652e636f6d88010192019804582d506f737472696465722d49643a2030316132623266632d633362652d376231302d613633302d3365393638306436306235310d0a46726f6d3a2053686f70203c73686f70406578616d706c652e636f6d3e0d0a546f3a20616461406578616d706c652e636f6d0d0a446174653a204672692c203031204d617920323032302031323a30303a3030202b303030300d0a4d6573736167652d49443a203c322e73656e74406578616d706c652e636f6d3e0d0a5375626a6563743a207375626d697474656420616e642073656e740d0a4d494d452d56657273696f6e3a20312e300d0a436f6e74656e742d547970653a206d756c7469706172742f6d697865643b20626f756e646172793d2270617274220d0a0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b20636861727365743d7574662d380d0a436f6e74656e742d5472616e736665722d456e636f64696e673a20386269740d0a0d0a48656c6c6f0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b206e616d653d226e6f7465732e747874220d0a436f6e74656e742d446973706f736974696f6e3a206174746163686d656e743b2066696c656e616d653d226e6f7465732e747874220d0a436f6e74656e742d5472616e736665722d456e636f64696e673a206261736536340d0a0d0a62476c755a534276626d554b0d0a2d2d706172742d2d0d0a
01a2b2fc-c41c-76be-af7a-33c60d23b6f5	shop	2026-12-26 15:33:59.452488+00	mail	NORMAL	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	83618cd424b38da606481adc91ab6ae3	00-83618cd424b38da606481adc91ab6ae3-766b23c51ce49a23-01		\N	88	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3216726566757365642c207468656e207265706c616365645a046d61696c3a0548656c6c6f
01a2b2fc-c472-78ec-ad43-be2f8ab9b6e4	shop	2026-12-26 15:33:59.538645+00	mail	NORMAL	RESEND	shop@example.com	{bob@example.com}	{mail}	\N	83618cd424b38da606481adc91ab6ae3			copy:f03ca6ea9a029079a639eee5cd272049	82	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f626f62406578616d706c652e636f6d3216726566757365642c207468656e207265706c616365645a046d61696c3a0548656c6c6f
01a2b2fc-c4d8-7b07-9a64-cfa7c1ccf7be	shop	2026-12-26 15:33:59.640443+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	f79f5e32a4d69c56f35f163445b63479	00-f79f5e32a4d69c56f35f163445b63479-09f182bf97faae4c-01		sensitive	71	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321273656e73697469766520616e642073656e74980101a00101
01a2b2fc-c570-7721-85d7-dec90ddf1a98	shop	2026-12-26 15:33:59.792908+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	398db440ea1a0e72d14c22dff76ec3a2	00-398db440ea1a0e72d14c22dff76ec3a2-59125c449265d92b-01		smtp:04be5127f988c07add6f8558b28114fae1bc5e171d3722be4d5307b37babbeab	143	2	\\x7204000000840a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d321d73656e7369746976652c207375626d697474656420616e642073656e748201150a13626f756e636573406578616d706c652e636f6d8801019201020d0a980101a00101
01a2b2fc-d33e-75be-a349-042e04a52307	shop	2026-12-26 15:34:03.3266+00	mail	NORMAL	RESEND	shop@example.com	{unknown-2@example.com}	{mail}	\N	e2e53be3d7606fcd72b1095dbf53ba52	00-e2e53be3d7606fcd72b1095dbf53ba52-cda0634f86b02fb1-01		\N	103	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d32406578616d706c652e636f6d321473656e73697469766520616e64206661696c65645a046d61696c3a137369676e2d696e20636f646520323731383238980101
01a2b2fc-d7b5-7271-9949-2dd70ee0d18c	shop	2026-12-26 15:34:04.469758+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	920de1885ef1bb2abe91afd80a36e87b	00-920de1885ef1bb2abe91afd80a36e87b-9ccf1ee5b26ece5c-01		\N	4962	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d32166c617267652c20666f722074686520676174657761793a9a264c696e652030206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652031206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652032206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652033206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652034206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652035206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652036206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652037206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652038206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652039206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203130206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203131206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203132206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203133206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203134206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203135206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203136206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203137206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203138206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203139206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203230206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203231206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203232206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203233206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203234206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203235206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203236206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203237206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203238206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203239206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203330206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203331206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203332206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203333206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203334206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203335206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203336206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203337206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203338206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203339206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203430206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203431206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203432206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203433206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203434206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203435206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203436206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203437206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203438206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203439206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203530206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203531206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203532206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203533206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203534206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203535206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203536206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203537206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203538206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203539206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203630206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203631206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203632206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203633206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203634206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203635206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203636206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203637206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203638206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203639206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203730206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203731206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203732206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203733206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203734206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203735206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203736206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203737206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203738206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203739206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203830206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203831206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203832206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203833206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203834206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203835206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203836206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203837206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203838206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203839206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203930206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203931206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203932206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203933206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203934206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203935206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203936206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203937206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203938206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203939206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a
01a2b2fc-d6a1-78ad-b82a-4d6055666a6e	shop	2026-12-26 15:34:04.193325+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	afde5bcd7ec6545685af1510b7a4d3cd	00-afde5bcd7ec6545685af1510b7a4d3cd-77bd2523d5f75d58-01		\N	80	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d320973656e7369746976653a137369676e2d696e20636f646520323731383238980101
01a2b2fc-d712-70fd-bd0e-204beffda878	shop	2026-12-26 15:34:04.30664+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	c47e888335d485313dd44bf25c27ec98	00-c47e888335d485313dd44bf25c27ec98-59545ddbb1473d60-01		smtp:0d306c06ee529db9cbd6b0accec1b8e88a1aebe728a5d79743f5b8d93c33638b	699	2	\\x7204000000840a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d321773656e73697469766520616e64207375626d69747465645a046d61696c8201150a13626f756e636573406578616d706c652e636f6d8801019201b004582d506f737472696465722d49643a2030316132623266632d643731322d373066642d626430652d3230346265666664613837380d0a46726f6d3a2053686f70203c73686f70406578616d706c652e636f6d3e0d0a546f3a20616461406578616d706c652e636f6d0d0a446174653a204672692c203031204d617920323032302031323a30303a3030202b303030300d0a4d6573736167652d49443a203c382e7375626d6974746564406578616d706c652e636f6d3e0d0a5375626a6563743a2073656e73697469766520616e64207375626d69747465640d0a4d494d452d56657273696f6e3a20312e300d0a436f6e74656e742d547970653a206d756c7469706172742f6d697865643b20626f756e646172793d2270617274220d0a0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b20636861727365743d7574662d380d0a436f6e74656e742d5472616e736665722d456e636f64696e673a20386269740d0a0d0a7369676e2d696e20636f6465203237313832380d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b206e616d653d226e6f7465732e747874220d0a436f6e74656e742d446973706f736974696f6e3a206174746163686d656e743b2066696c656e616d653d226e6f7465732e747874220d0a436f6e74656e742d5472616e736665722d456e636f64696e673a206261736536340d0a0d0a62476c755a534276626d554b0d0a2d2d706172742d2d0d0a980101
01a2b2fc-d72e-7ed7-9185-26979b0f2ea5	shop	2026-12-26 15:34:04.334244+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	8c084242e789c7420b7d0dba7aadfc84	00-8c084242e789c7420b7d0dba7aadfc84-fd75501281f9a320-01		\N	93	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321673656e73697469766520616e642063616e63656c65643a137369676e2d696e20636f646520323731383238980101
01a2b2fc-d768-73d2-beb9-f9c578e886db	shop	2026-12-26 15:34:04.39274+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	order-4711			copy:fccb46ac3799dc0c7bd2c11f3e0661aa	62	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d32087265706f727465643a0548656c6c6f
01a2b2fc-d79a-7933-b034-918c60af7e32	shop	2026-12-26 15:34:04.44278+00	mail	NORMAL	RESEND	shop@example.com	{bob@example.com}	{mail}	\N	828c7520f1919ddc2595c24e8d2ab0f3			copy:0bb5f936f9bb5f14011597b96ff3efb7	674	2	\\x7204000000680a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f626f62406578616d706c652e636f6d32127375626d697474656420616e642073656e745a046d61696c8201150a13626f756e636573406578616d706c652e636f6d8801019201b604582d506f737472696465722d49643a2030316132623266632d643739612d373933332d623033342d3931386336306166376533320d0a446174653a205361742c2032362044656320323032362031353a33343a3034202b303030300d0a4d6573736167652d49443a203c30316132623266632d643739612d373933332d623033342d393138633630616637653332406578616d706c652e636f6d3e0d0a546f3a20626f62406578616d706c652e636f6d0d0a46726f6d3a2053686f70203c73686f70406578616d706c652e636f6d3e0d0a5375626a6563743a207375626d697474656420616e642073656e740d0a4d494d452d56657273696f6e3a20312e300d0a436f6e74656e742d547970653a206d756c7469706172742f6d697865643b20626f756e646172793d2270617274220d0a0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b20636861727365743d7574662d380d0a436f6e74656e742d5472616e736665722d456e636f64696e673a20386269740d0a0d0a48656c6c6f0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b206e616d653d226e6f7465732e747874220d0a436f6e74656e742d446973706f736974696f6e3a206174746163686d656e743b2066696c656e616d653d226e6f7465732e747874220d0a436f6e74656e742d5472616e736665722d456e636f64696e673a206261736536340d0a0d0a62476c755a534276626d554b0d0a2d2d706172742d2d0d0a
01a2b2fc-d7c8-7dc1-b04e-5db9efcf2149	shop	2026-12-26 15:34:04.488429+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	81b3c833f1d8868363eda5d9411f4787	00-81b3c833f1d8868363eda5d9411f4787-f8121342aab62b9d-01		\N	5014	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d32146c617267652c20666f72207468652072656c61794ac3260a096f726465722e7478741219746578742f706c61696e3b20636861727365743d7574662d381a9a264c696e652030206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652031206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652032206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652033206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652034206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652035206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652036206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652037206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652038206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e652039206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203130206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203131206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203132206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203133206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203134206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203135206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203136206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203137206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203138206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203139206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203230206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203231206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203232206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203233206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203234206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203235206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203236206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203237206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203238206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203239206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203330206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203331206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203332206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203333206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203334206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203335206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203336206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203337206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203338206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203339206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203430206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203431206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203432206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203433206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203434206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203435206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203436206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203437206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203438206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203439206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203530206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203531206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203532206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203533206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203534206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203535206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203536206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203537206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203538206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203539206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203630206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203631206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203632206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203633206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203634206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203635206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203636206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203637206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203638206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203639206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203730206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203731206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203732206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203733206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203734206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203735206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203736206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203737206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203738206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203739206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203830206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203831206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203832206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203833206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203834206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203835206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203836206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203837206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203838206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203839206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203930206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203931206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203932206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203933206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203934206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203935206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203936206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203937206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203938206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a4c696e65203939206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0a5a046d61696c3a0548656c6c6f
01a2b2fc-d81f-7ed6-b685-15769260b251	shop	2026-12-26 15:34:04.575904+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	8965f3e8b616835a0f84b44ac81593ea	00-8965f3e8b616835a0f84b44ac81593ea-d7e62d74ec83c882-01		smtp:035a12f48a108c0f2ec5d29e7e4c993b7e246557bb55e067155da97a3031c70e	5660	2	\\x7204000000800a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d32136c6172676520616e64207375626d69747465645a046d61696c8201150a13626f756e636573406578616d706c652e636f6d8801029201982b582d506f737472696465722d49643a2030316132623266632d643831662d376564362d623638352d3135373639323630623235310d0a46726f6d3a2053686f70203c73686f70406578616d706c652e636f6d3e0d0a546f3a20616461406578616d706c652e636f6d0d0a446174653a204672692c203031204d617920323032302031323a30303a3030202b303030300d0a4d6573736167652d49443a203c31322e7375626d6974746564406578616d706c652e636f6d3e0d0a5375626a6563743a206c6172676520616e64207375626d69747465640d0a4d494d452d56657273696f6e3a20312e300d0a436f6e74656e742d547970653a206d756c7469706172742f6d697865643b20626f756e646172793d2270617274220d0a0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b20636861727365743d7574662d380d0a436f6e74656e742d5472616e736665722d456e636f64696e673a20386269740d0a0d0a4c696e652030206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e652031206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e652032206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e652033206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e652034206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e652035206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e652036206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e652037206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e652038206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e652039206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203130206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203131206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203132206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203133206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203134206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203135206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203136206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203137206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203138206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203139206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203230206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203231206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203232206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203233206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203234206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203235206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203236206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203237206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203238206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203239206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203330206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203331206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203332206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203333206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203334206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203335206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203336206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203337206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203338206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203339206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203430206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203431206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203432206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203433206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203434206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203435206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203436206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203437206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203438206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203439206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203530206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203531206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203532206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203533206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203534206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203535206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203536206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203537206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203538206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203539206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203630206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203631206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203632206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203633206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203634206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203635206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203636206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203637206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203638206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203639206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203730206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203731206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203732206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203733206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203734206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203735206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203736206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203737206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203738206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203739206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203830206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203831206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203832206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203833206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203834206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203835206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203836206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203837206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203838206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203839206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203930206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203931206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203932206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203933206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203934206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203935206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203936206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203937206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203938206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a4c696e65203939206f6620746865206f726465722c2077697468206772656574696e67732066726f6d204bc3b66c6e2e0d0a0d0a2d2d706172740d0a436f6e74656e742d547970653a20746578742f706c61696e3b206e616d653d226e6f7465732e747874220d0a436f6e74656e742d446973706f736974696f6e3a206174746163686d656e743b2066696c656e616d653d226e6f7465732e747874220d0a436f6e74656e742d5472616e736665722d456e636f64696e673a206261736536340d0a0d0a62476c755a534276626d554b0d0a2d2d706172742d2d0d0a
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
\.


--
-- Data for Name: pending; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.pending (id, due_at, failed_at, expire_at, give_up_at, unknown_since, begun_at, last_attempt_at, token, lane, status, rounds, attempts, last_class, hold, ask_first, accepted_before, cancel_requested, open_recipients, provider, last_provider, last_code, provider_message_id, size_bytes, skipped, deferred_by, deferrals, obstacle, waits_again, not_before) FROM stdin;
01a2b2fc-d33e-75be-a349-042e04a52307	\N	2026-12-26 15:34:03.436314+00	\N	2026-12-31 15:34:03.3266+00	\N	\N	2026-12-26 15:34:03.38372+00	\N	2	FAILED_NOT_RETRYABLE	1	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N	relay	550 5.1.1	\N	103	\N	\N	\N	\N	f	\N
01a2b2fc-d6a1-78ad-b82a-4d6055666a6e	2026-12-26 15:34:04.193325+00	\N	\N	2026-12-31 15:34:04.193325+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	80	\N	\N	\N	\N	f	\N
01a2b2fc-d712-70fd-bd0e-204beffda878	2026-12-26 15:34:04.30664+00	\N	\N	2026-12-31 15:34:04.30664+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	699	\N	\N	\N	\N	f	\N
01a2b2fc-d768-73d2-beb9-f9c578e886db	2026-12-26 15:34:04.39274+00	\N	\N	2026-12-31 15:34:04.39274+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	62	\N	\N	\N	\N	f	\N
01a2b2fc-d79a-7933-b034-918c60af7e32	2026-12-26 15:34:04.44278+00	\N	\N	2026-12-31 15:34:04.44278+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	674	\N	\N	\N	\N	f	\N
01a2b2fc-d7b5-7271-9949-2dd70ee0d18c	2026-12-26 15:34:04.469758+00	\N	\N	2026-12-31 15:34:04.469758+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4962	\N	\N	\N	\N	f	\N
01a2b2fc-d7c8-7dc1-b04e-5db9efcf2149	2026-12-26 15:34:04.488429+00	\N	\N	2026-12-31 15:34:04.488429+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	5014	\N	\N	\N	\N	f	\N
01a2b2fc-d81f-7ed6-b685-15769260b251	2026-12-26 15:34:04.575904+00	\N	\N	2026-12-31 15:34:04.575904+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	5660	\N	\N	\N	\N	f	\N
\.


--
-- Data for Name: provider_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_check (provider, chains, account, account_changed_at, check_claimed_at, email_claimed_at, checked_at, result, failed_step, cause, reply, passed_at, failed_at, first_passed_at, cleared_at) FROM stdin;
relay	{default,leaving,mail,shared}	\\xc2fa380aa104e9d0b1ff57441b6164c243ac755ba365262ada6f60022c1b18ca	\N	2026-12-26 15:34:03.415708+00	2026-12-26 15:33:58.838986+00	2026-12-26 15:34:03.427478+00	PASSED				2026-12-26 15:34:03.427478+00	\N	2026-12-26 15:34:03.427478+00	\N
brevo	{}	\\x852b2137d1f587887755a4ee0ff60760f8d382e4527bd6ea62f73a1093f4f318	\N	\N	\N	\N	\N				\N	\N	\N	\N
mailgun	{}	\\xff366ebdcf9d5695dbb532af5d765bbb5290f721f39c8dd4473f951efc284861	\N	\N	\N	\N	\N				\N	\N	\N	\N
microsoft	{}	\\xf20ee04201ba4fa307107bc1301ae28c5c20fd2d1cd45b23e7fd0d23c70e9471	\N	\N	\N	\N	\N				\N	\N	\N	\N
mutual	{}	\\x42b622d31ee8367b1c8df5d42571d420c026834030997d5ed978e02b951fec2c	\N	\N	\N	\N	\N				\N	\N	\N	\N
office	{}	\\x17132211aa696d7696f923dcad62b6bd748c0915accd7538452250570b1a188f	\N	\N	\N	\N	\N				\N	\N	\N	\N
postmark	{}	\\x36728f45eb49a4ec5495d9bd1700d948aff85685133040d92247e484be73517a	\N	\N	\N	\N	\N				\N	\N	\N	\N
resend	{}	\\x683fbd716f6e00e9e7cf0ff231eb314ee54d52dd835b0a247cf89bfe5321211f	\N	\N	\N	\N	\N				\N	\N	\N	\N
sendgrid	{}	\\xaf1e6df5fcd6bcc6826b1313f843f92f7a319efb66e0926de6ff0f475bb33f6f	\N	\N	\N	\N	\N				\N	\N	\N	\N
ses	{}	\\x8d81f69635cea47058b3e0ad6897b763bee42c39423a6f574598d5023c06e84f	\N	\N	\N	\N	\N				\N	\N	\N	\N
leaving	{leaving}	\\x94ace6696beb0f9080daa6aea96f090b236eac2f39c639bf65d86450a7f257cf	\N	2026-12-26 15:34:03.410459+00	2026-12-26 15:33:58.818198+00	2026-12-26 15:34:03.415969+00	PASSED				2026-12-26 15:34:03.415969+00	\N	2026-12-26 15:34:03.415969+00	\N
halted	{halted}	\\x556d9f3921ad44c8c2ce9858309df9878f6f86f3020ee2ad023171fdfc66de48	\N	2026-12-26 15:34:03.401088+00	2026-12-26 15:33:58.812858+00	2026-12-26 15:34:03.410837+00	PASSED				2026-12-26 15:34:03.410837+00	\N	2026-12-26 15:34:03.410837+00	\N
gateway	{default,shared}	\\x182f565a01355eea3a44df6c220f1af11f8a1ef691870a22c4ac3de1999632c4	\N	2026-12-26 15:34:03.395122+00	2026-12-26 15:33:58.802385+00	2026-12-26 15:34:03.412983+00	PASSED				2026-12-26 15:34:03.412983+00	\N	2026-12-26 15:34:03.412983+00	\N
second	{post,shared}	\\x2a99c8e1a1f9df92837fdd940d25ab3077f62d34dea9c532f555279139103d04	\N	2026-12-26 15:34:03.419176+00	2026-12-26 15:33:58.870924+00	2026-12-26 15:34:03.428285+00	INCONCLUSIVE				\N	\N	\N	\N
\.


--
-- Data for Name: provider_state; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_state (provider, kind, mode, open_until, reopened, resting_until, resting_reason, misconfigured_until, domains, version, changed_at, causes, causes_version, put_back_at_version, mode_since, unavailable_since) FROM stdin;
brevo	brevo	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
gateway	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
halted	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
leaving	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
mailgun	mailgun	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
microsoft	graph	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
mutual	smtp	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
office	smtp	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
postmark	postmark	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
relay	smtp	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
resend	resend	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
second	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
sendgrid	sendgrid	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
ses	ses	on	\N	0	\N	\N	\N	{}	1	2026-12-26 15:33:58.522766+00	{}	0	0	2026-12-26 15:33:58.522766+00	\N
\.


--
-- Data for Name: provider_test_request; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_test_request (id, provider, requested_at, sender, recipient, is_claimed, steps) FROM stdin;
\.


--
-- Data for Name: provider_traffic; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_traffic (provider, accepted_at, failed_at, failure_kind, failure_cause, failed_messages, last_event_at) FROM stdin;
leaving	2026-12-26 15:33:58.822658+00	\N	\N	\N	{}	\N
halted	2026-12-26 15:33:58.829697+00	\N	\N	\N	{}	\N
second	2026-12-26 15:33:58.882393+00	\N	\N	\N	{}	\N
gateway	2026-12-26 15:33:59.822306+00	\N	\N	\N	{}	2026-12-26 15:33:59.071827+00
relay	2026-12-26 15:33:59.583487+00	\N	\N	\N	{}	\N
\.


--
-- Data for Name: report_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.report_check (provider, sent_until, event_position, messages, checked_at) FROM stdin;
brevo	2026-12-26 15:33:58.679465+00	3	0	2026-12-26 15:34:03.279298+00
gateway	2026-12-26 15:33:58.776455+00	3	0	2026-12-26 15:34:03.346799+00
mailgun	2026-12-26 15:33:58.789656+00	3	0	2026-12-26 15:34:03.359018+00
postmark	2026-12-26 15:33:58.802166+00	3	0	2026-12-26 15:34:03.372563+00
resend	2026-12-26 15:33:58.860606+00	3	0	2026-12-26 15:34:03.396314+00
sendgrid	2026-12-26 15:33:58.90549+00	3	0	2026-12-26 15:34:03.419416+00
ses	2026-12-26 15:33:58.93109+00	3	0	2026-12-26 15:34:03.442095+00
\.


--
-- Data for Name: sensitive_message; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.sensitive_message (id, size_bytes) FROM stdin;
01a2b2fc-d33e-75be-a349-042e04a52307	103
01a2b2fc-d6a1-78ad-b82a-4d6055666a6e	80
01a2b2fc-d712-70fd-bd0e-204beffda878	699
01a2b2fc-d72e-7ed7-9185-26979b0f2ea5	93
\.


--
-- Data for Name: statistics_accepted; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_accepted (minute, messages) FROM stdin;
29971653	8
29971654	9
\.


--
-- Data for Name: statistics_delivery; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_delivery (minute, provider, sent, delivered, bounced, complained) FROM stdin;
29971620	gateway	8	1	1	1
29971620	relay	3	0	0	0
\.


--
-- Data for Name: statistics_provider; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_provider (step, minute, provider, sent, failures, latency) FROM stdin;
1	29971653	gateway	5	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,1,0,0,0,1,2}
1	29971653	relay	2	1	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,2,1}
5	29971650	gateway	5	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,1,0,0,0,1,2}
20	29971640	gateway	5	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,1,0,0,0,1,2}
1	29971654	relay	0	1	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1}
5	29971650	relay	2	2	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,2,1,0,0,0,0,0,1}
20	29971640	relay	2	2	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,2,1,0,0,0,0,0,1}
\.


--
-- Data for Name: statistics_status; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_status (minute, counted_at, waiting, retrying, failed) FROM stdin;
29971654	2026-12-26 15:34:06.616547+00	7	0	1
\.


--
-- Data for Name: statistics_writer; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_writer (id, batch, minute) FROM stdin;
01a2b2fc-c0b7-74f9-8f69-b1d914f10aaf	0	29971654
01a2b2fc-d2a2-7333-b177-da9fada0c035	0	29971654
01a2b2fc-d63f-7069-8109-87f119183810	0	29971654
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
billing	CANCELED	2026-12-26 15:33:58.508419+00	2027-01-04 16:33:58.508419+00
billing	EXPIRED	2026-12-26 15:33:58.508419+00	2027-01-04 16:33:58.508419+00
billing	FAILED	2026-12-26 15:33:58.508419+00	2027-01-04 16:33:58.508419+00
billing	SENT	2026-12-26 15:33:58.508419+00	2027-01-04 16:33:58.508419+00
\.


--
-- Data for Name: suppression; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.suppression (address, client, reason, created_at, provider, message_id, code, detail, added_at, import_id, second_reason, second_added_at, second_import_id) FROM stdin;
gone@example.com		BOUNCE	2026-12-26 15:33:59.056473+00	gateway	01a2b2fc-c1cd-76cf-aab3-280e22fe9936	550 5.1.1	no such user	2026-12-26 15:33:59.056473+00	\N	\N	\N	\N
angry@example.com		COMPLAINT	2026-12-26 15:33:59.066346+00	gateway	01a2b2fc-c1cd-76cf-aab3-280e22fe9936			2026-12-26 15:33:59.066346+00	\N	\N	\N	\N
unknown-1@example.com		BOUNCE	2026-12-26 15:33:59.468171+00	relay	01a2b2fc-c41c-76be-af7a-33c60d23b6f5	550 5.1.1	no such user	2026-12-26 15:33:59.47769+00	\N	\N	\N	\N
unknown-2@example.com		BOUNCE	2026-12-26 15:34:03.38372+00	relay	01a2b2fc-d33e-75be-a349-042e04a52307	550 5.1.1	no such user	2026-12-26 15:34:03.419537+00	\N	\N	\N	\N
\.


--
-- Data for Name: tally; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.tally (day, status, n, xact, is_opening) FROM stdin;
2026-12-26	NOT_YET_SENT	1	827	f
2026-12-26	NOT_YET_SENT	-1	829	f
2026-12-26	IN_PROCESS	1	829	f
2026-12-26	IN_PROCESS	-1	830	f
2026-12-26	SUCCESS_SENT	1	830	f
2026-12-26	NOT_YET_SENT	1	836	f
2026-12-26	NOT_YET_SENT	-1	837	f
2026-12-26	IN_PROCESS	1	837	f
2026-12-26	IN_PROCESS	-1	840	f
2026-12-26	SUCCESS_SENT	1	840	f
2026-12-26	NOT_YET_SENT	1	841	f
2026-12-26	NOT_YET_SENT	-1	842	f
2026-12-26	IN_PROCESS	1	842	f
2026-12-26	IN_PROCESS	-1	846	f
2026-12-26	SUCCESS_SENT	1	846	f
2026-12-26	NOT_YET_SENT	1	849	f
2026-12-26	NOT_YET_SENT	-1	850	f
2026-12-26	IN_PROCESS	1	850	f
2026-12-26	IN_PROCESS	-1	851	f
2026-12-26	SUCCESS_SENT	1	851	f
2026-12-26	NOT_YET_SENT	1	852	f
2026-12-26	NOT_YET_SENT	-1	853	f
2026-12-26	IN_PROCESS	1	853	f
2026-12-26	FAILED_NOT_RETRYABLE	1	855	f
2026-12-26	IN_PROCESS	-1	855	f
2026-12-26	NOT_YET_SENT	1	858	f
2026-12-26	CANCELED	1	859	f
2026-12-26	FAILED_NOT_RETRYABLE	-1	859	f
2026-12-26	NOT_YET_SENT	-1	860	f
2026-12-26	IN_PROCESS	1	860	f
2026-12-26	IN_PROCESS	-1	863	f
2026-12-26	SUCCESS_SENT	1	863	f
2026-12-26	NOT_YET_SENT	1	864	f
2026-12-26	NOT_YET_SENT	-1	865	f
2026-12-26	IN_PROCESS	1	865	f
2026-12-26	IN_PROCESS	-1	866	f
2026-12-26	SUCCESS_SENT	1	866	f
2026-12-26	NOT_YET_SENT	1	867	f
2026-12-26	NOT_YET_SENT	-1	868	f
2026-12-26	IN_PROCESS	1	868	f
2026-12-26	IN_PROCESS	-1	869	f
2026-12-26	SUCCESS_SENT	1	869	f
2026-12-26	NOT_YET_SENT	1	897	f
2026-12-26	NOT_YET_SENT	-1	901	f
2026-12-26	IN_PROCESS	1	901	f
2026-12-26	FAILED_NOT_RETRYABLE	1	918	f
2026-12-26	IN_PROCESS	-1	918	f
2026-12-26	NOT_YET_SENT	1	926	f
2026-12-26	NOT_YET_SENT	1	928	f
2026-12-26	NOT_YET_SENT	1	930	f
2026-12-26	NOT_YET_SENT	-1	932	f
2026-12-26	CANCELED	1	932	f
2026-12-26	NOT_YET_SENT	1	935	f
2026-12-26	NOT_YET_SENT	1	941	f
2026-12-26	NOT_YET_SENT	1	945	f
2026-12-26	NOT_YET_SENT	1	947	f
2026-12-26	NOT_YET_SENT	1	949	f
\.


--
-- Data for Name: test_email; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.test_email (id, provider, sender, recipient, sent_at, accepted, provider_message_id, failure_kind, cause, reply, awaited_until, delivered, bounce_reply) FROM stdin;
01a2b2fc-c193-7df2-8fc2-ac2ced16d46d	gateway	shop@example.com	provider-tests@example.com	2026-12-26 15:33:58.807025+00	t	gateway-Postrider test of provider gateway	\N		accepted: 200	2026-12-26 16:03:58.842308+00	\N	
01a2b2fc-c1a3-705b-b10e-d0e3c6c8b7e3	leaving	shop@example.com	provider-tests@example.com	2026-12-26 15:33:58.822658+00	t	leaving-Postrider test of provider leaving	\N		accepted: 200	\N	\N	
01a2b2fc-c1ab-7d12-8f27-a8df5582b24a	halted	shop@example.com	provider-tests@example.com	2026-12-26 15:33:58.829697+00	t	halted-Postrider test of provider halted	\N		accepted: 200	\N	\N	
01a2b2fc-c1d7-7ab8-acd1-69600a49b6d9	second	shop@example.com	provider-tests@example.com	2026-12-26 15:33:58.882393+00	t	second-Postrider test of provider second	\N		accepted: 200	\N	\N	
01a2b2fc-c1c2-79d5-aadc-36744fb373b3	relay	shop@example.com	provider-tests@example.com	2026-12-26 15:33:58.861911+00	t	\N	\N		accepted: 250 2.0.0 kept as relay-1	\N	\N	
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
shop	3
\.


--
-- Data for Name: webhook_queue; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.webhook_queue ("position", queued_at, due_at, last_attempt_at, lease, attempts, client, last_error) FROM stdin;
\.


--
-- Data for Name: installation; Type: TABLE DATA; Schema: postrider_intake; Owner: -
--

COPY postrider_intake.installation (only_row, reader, secret) FROM stdin;
t	table	\\x188e3578871346ad887be0a53f716ed45c8ba083c05e450da771567071547f47
\.


--
-- Data for Name: request; Type: TABLE DATA; Schema: postrider_intake; Owner: -
--

COPY postrider_intake.request (id, created_at, body) FROM stdin;
\.


--
-- Name: audit_log_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.audit_log_id_seq', 4, true);


--
-- Name: delivery_event_position_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.delivery_event_position_seq', 3, true);


--
-- Name: event_ordinal; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.event_ordinal', 11, true);


--
-- Name: lane_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.lane_id_seq', 2, true);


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
-- Name: message_20261225_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261225_correlation_id ON postrider.message_20261225 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20261225_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261225_other_recipients ON postrider.message_20261225 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20261225_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261225_recipient ON postrider.message_20261225 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20261226_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261226_correlation_id ON postrider.message_20261226 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20261226_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261226_other_recipients ON postrider.message_20261226 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20261226_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261226_recipient ON postrider.message_20261226 USING btree (hashtext(lower(recipients[1])), id);


--
-- Name: message_20261227_correlation_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261227_correlation_id ON postrider.message_20261227 USING btree (hashtext(lower((correlation_id COLLATE "C"))), id) WHERE ((correlation_id <> substr(traceparent, 4, 32)) AND (correlation_id <> (id)::text));


--
-- Name: message_20261227_other_recipients; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261227_other_recipients ON postrider.message_20261227 USING gin (postrider.recipient_hashes(recipients[2:])) WITH (fastupdate=off) WHERE (cardinality(recipients) > 1);


--
-- Name: message_20261227_recipient; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX message_20261227_recipient ON postrider.message_20261227 USING btree (hashtext(lower(recipients[1])), id);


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


