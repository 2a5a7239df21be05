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
    reload_failed_at timestamp with time zone,
    content_version smallint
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
    postponed_until timestamp with time zone,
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
    owner text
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
1	outbox	2026-12-26 19:13:14.071338+00	t	\\x24385eb7cc7647587f3f54a26d9a0bce9ccf0487efd6de330f642d81ec1be06cd4ffce2efb5dceb4fc211694d2d27a66	30717193
2	counts and presence	2026-12-26 19:13:14.071338+00	t	\\xe7e5a6c3aa841566156d2629180297e28def16b30f7a21ce456f86d91a2ab418a1e781ce08921596356841723fc429ba	10909355
3	provider state	2026-12-26 19:13:14.071338+00	t	\\xbf55b055c34a64b1979d3182387d227a2732c6a69a9b006defc5a56a5bc32b5549be18c4ff8070c8e3b01f815c7abe34	4048759
4	decisions	2026-12-26 19:13:14.071338+00	t	\\x3dd09abf9c5c6c9af18a8044331ec7d1210f39e9c9f94af761e2a8245ee50b8193210317bb49bfc6b9e9fe1c7bfbcf97	1006707
5	failed by id	2026-12-26 19:13:14.071338+00	t	\\x629a4e5d1467617c7c2f5c0d7cb839c2aeee0cc74ba0ec0c0e410a01dc92c3ae715223d8e3b32de954f4967ca0aa515c	10484914
6	deferrals	2026-12-26 19:13:14.071338+00	t	\\x47634343bf924dba1f52f0446a97d90714c96854765766180d5c7f4ae5e95e5a60bb2cf46b58d12c00a5e99e4d58fe08	1278835
7	obstacles	2026-12-26 19:13:14.071338+00	t	\\xce21a1068d37b5670db32f2b6daf1cf1a7e10a348d4c27e698013182030d74a3f946920f909c9db82181c4e8e6553c21	1724947
8	attempts	2026-12-26 19:13:14.071338+00	t	\\x010fdf0722525f6db160b5b394b56bdc1687f2dc126dbd601d07061e41dbf5b784e86f1b875d7e12927546ef729964fb	10181518
9	client quota	2026-12-26 19:13:14.071338+00	t	\\x0e06963bc8751e7ab084d7130eabb963456fc90e2f2d492df3348dc74c2f8fa26bf1e74f8a047b8dab9aa4278213a2df	3534064
10	provider causes	2026-12-26 19:13:14.071338+00	t	\\xaa8dcf27a6dd1e103fdec03c3d5864ac03c685b13867801f5d9d6ce2e35f95aa891204ed6fb4af283298eacd5fbcef55	3706140
11	waiting	2026-12-26 19:13:14.071338+00	t	\\x7d05ccc48f3d615deac1023663c96ee0fcca16ea3ea0f137ae125114cf65133610361c24fc6dea27ec86c2ecf12e1062	1422716
12	delivery events	2026-12-26 19:13:14.071338+00	t	\\x6d52d4ef9599a7aabeb651eebd91d8367c67c6986b610c5011ae858a08ce026007554adc26fb5b6a498f89d868b2d9b9	14222062
13	suppression check	2026-12-26 19:13:14.071338+00	t	\\xa3afcf22b41ab666fa9a85c6d0994e0a2fb45c64b39bbe1243c07c6fc396d6f10523f5961356bd5d1d85879398e7ffee	3562885
14	webhooks	2026-12-26 19:13:14.071338+00	t	\\x48dcbbe0eefad1507b9a157f65a2bb7cada88063391a5b10e68aba01d84c0b6cb88106cbe39dc05e1275b71cc3e48b8b	11756449
15	unreported	2026-12-26 19:13:14.071338+00	t	\\x91ba5de71f632db72bd36b257920e5a1d3b91e6aa065f8006a87506cfd36fa739d5b6a30fa6cb6563c8ad173d1089600	7728575
16	message aliases	2026-12-26 19:13:14.071338+00	t	\\xf59785149ec0f291016df5020369d50c9f5812053d81e2a7174ad0ed4892b93c3afa2d0d0ab330fe65594170df453561	3527670
17	intake position	2026-12-26 19:13:14.071338+00	t	\\x8b93c388b8c21632db8a7b0de64f1d80f563b4e7a21fce8686ef435038d11e7412284bb34da217984f84d5c9a6564016	3734496
18	audit log	2026-12-26 19:13:14.071338+00	t	\\x07073efad59f300fba9858c8c4afccf5ae6ca458bddb050ebd1803c5727d9173bc53e6ea963ed9720f625bee09213179	12733316
19	statistics	2026-12-26 19:13:14.071338+00	t	\\xf0e7115b6eec9ac63a89f60eca4ee790d3864d291558624f487c0c6dd3d33f5ef23289f053d2a95a1da76eb0f44bb639	19002224
20	console sessions	2026-12-26 19:13:14.071338+00	t	\\x32c93ba17e6772fe508bb709e32691c472566432f5e5985f00ccfebc5eed0f680d8f250d102d181ecd03caef7259e774	3398739
21	lane paused since	2026-12-26 19:13:14.071338+00	t	\\x5561e0f228150c65f40e4e73c336562bee8afe99bf6c0e9e953edc39903ff17ffd08926408e4aa4631d4a1dfcab6ad16	1316446
22	submitted forms	2026-12-26 19:13:14.071338+00	t	\\xccc366aed39c3a46666a2de1f99abe3b6d1b0d2fc56298a90da06f8f424b753b15053717416d9de10715fc98aac1f42f	963625
23	suppression origin	2026-12-26 19:13:14.071338+00	t	\\x0a1d753f8c3debf7a6f60dc83722dbdca733d53c16ab59e390bacd97dc8207f7945b2620849e82310528a0dbac6b1db4	4403061
24	intake failure	2026-12-26 19:13:14.071338+00	t	\\x259142c887181967737027e66e0e6eb1be4039b1f0b687192a3d4c774309eab14baea8616e45d148d4fa65acbd4fb12f	742141
25	tally replica identity	2026-12-26 19:13:14.071338+00	t	\\xc7b311514e70eb2bf288e83303df3013500fa6216843436e4dd2e7dd995ac2661c6086545561525528839a08a39af61e	689480
26	suppression second reason	2026-12-26 19:13:14.071338+00	t	\\x08ab2f200f298ebdd64287f4f56ac5632cb1e80f6b47a45653f07a5f75bd8e0c213c3b79f97eb652c87d3cc7096ab242	3112681
27	provider checks	2026-12-26 19:13:14.071338+00	t	\\x596942a54aa041460fa727d775aa90458ee90ae0f359e4ee0b434dc6293813bdf477f2064e8696dac180e90ec575b4f9	13322732
28	status events	2026-12-26 19:13:14.071338+00	t	\\xcf5cfe1b3057e576e344e328920c88825fce96facc63efffaf643c4b67b69cf0b893db7c8c91053c2e1c359d3610f1e4	10888914
29	reload failure	2026-12-26 19:13:14.071338+00	t	\\x51385572529a191713023ae675b95aca8190e1edf22b510da3b8e62e1a1f99a745ee4490e51d2a5f043c3171d55aa37e	864731
30	sensitive messages	2026-12-26 19:13:14.071338+00	t	\\x7a31c4b43a2e6a46f8ac5262e6023fe172fe61edc5415753ed95cd20080383c4f08090bb725ccb8c2341a692789840b8	1518495
31	recipient hashes	2026-12-26 19:13:14.071338+00	t	\\xee3cdff6bf98d776053cd353c50953005196a224850556e37838735cd37fb2b6ce565acd5920d70d92ab45fae636cee8	6064321
32	copy links	2026-12-26 19:13:14.071338+00	t	\\xdbe9754eade7483c4c8a5eee7ae03b2a2f6593526eb6955f654295d5ee2cec8bcc7ff493fb1c95f808db2a4c4d674283	7667219
33	delivery statistics	2026-12-26 19:13:14.071338+00	t	\\x5ad876352fc9066e18e9cda219711d27fc0ded8453adfed3da0b66e42df841c627cb8aaa32a4e2d54a71a1541d6ab589	3824957
34	packed content	2026-12-26 19:13:14.071338+00	t	\\x442614d0f8009d8becfbd9afb117e007c0826976cca7f9afbe101630b5886c12b5834acfc8ccc1b5191d65b415e8ef71	3103999
\.


--
-- Data for Name: audit_log; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.audit_log (key, id, at, client, source, action, target, address, terms, messages, result) FROM stdin;
01a2b3c5-8e62-736f-8d38-220b324c84d8	1	2026-12-26 19:13:18.437989+00	operations	grpc	ERASE_MESSAGES	messages of one address	\N	\N	{}	4 erased
01a2b3c5-99dc-766c-8a7d-824b0efe9b03	2	2026-12-26 19:13:21.373058+00	operations	grpc	SET_PROVIDER_MODE	provider halted: off	\N	\N	{}	off, was on
01a2b3c5-9a43-71b1-8c85-4f745a3d5699	3	2026-12-26 19:13:21.475589+00	operations	grpc	SET_PROVIDER_MODE	provider halted: on	\N	\N	{}	on, was off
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
\.


--
-- Data for Name: delivery_event; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.delivery_event (message_id, fingerprint, "position", occurred_at, received_at, kind, bounce_reason, permanent, recipient_index, client, recipient, provider, code, detail) FROM stdin;
\.


--
-- Data for Name: delivery_event_removed; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.delivery_event_removed (client, "position") FROM stdin;
\.


--
-- Data for Name: dispatcher; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.dispatcher (id, started_at, seen_at, version, roles, chains, providers, reload_error, reload_failed_at, content_version) FROM stdin;
01a2b3c5-80bb-774d-b794-da18a7b86153	2026-12-26 19:13:15.064229+00	2026-12-26 19:12:50.360103+00	0.1.0	{api,dispatch,maintain}	{default,halted,leaving,mail,post,shared}	{brevo,gateway,halted,leaving,mailgun,microsoft,mutual,office,postmark,relay,resend,second,sendgrid,ses}	\N	\N	4
01a2b3c5-9773-71c6-a8e1-8bd6c80609d3	2026-12-26 19:13:20.804593+00	2026-12-26 19:12:52.962561+00	0.1.0	{api,dispatch,maintain}	{default,halted,leaving,mail,post,shared}	{brevo,gateway,halted,leaving,mailgun,microsoft,mutual,office,postmark,relay,resend,second,sendgrid,ses}	\N	\N	4
01a2b3c5-a1a2-77de-a051-9763142351c4	2026-12-26 19:13:23.410383+00	2026-12-26 19:12:56.771413+00	0.1.0	{api}	{}	{}	\N	\N	4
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
01a2b3c5-8296-7570-8706-0a1279320b63	1	2026-12-26 19:13:15.599502+00	ATTEMPT	1	ACCEPTED	RECIPIENT	123602	gateway	200		gateway-compressed, sent	{0}	\N	SUCCESS_SENT	2026-12-26 19:13:15.743822+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-849a-71d0-9f62-009dbdb2d7a1	2	2026-12-26 19:13:15.964437+00	ATTEMPT	1	ACCEPTED	RECIPIENT	18288	relay	250 2.0.0	kept as relay-1	\N	{0,1}	\N	SUCCESS_SENT	2026-12-26 19:13:15.995395+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-851f-7d4d-a2ca-8a2aeb4bc377	3	2026-12-26 19:13:16.089985+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	20956	relay	550 5.1.1	no such user	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2b3c5-859e-7e85-843c-983cc5ac1091	4	2026-12-26 19:13:16.226392+00	ATTEMPT	1	ACCEPTED	RECIPIENT	9379	gateway	200		gateway-compressed, sensitive and sent	{0}	\N	SUCCESS_SENT	2026-12-26 19:13:16.240933+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-8640-7a7d-a853-94a5a1db33ed	5	2026-12-26 19:13:16.382648+00	ATTEMPT	1	ACCEPTED	RECIPIENT	7588	gateway	200		gateway-compressed, submitted, sensitive and sent	{0,1}	\N	SUCCESS_SENT	2026-12-26 19:13:16.396037+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-8802-7b80-b571-adb12e75f095	8	2026-12-26 19:13:16.834238+00	ATTEMPT	1	ACCEPTED	RECIPIENT	24617	gateway	200		gateway-compressed, to be erased	{0,1}	\N	SUCCESS_SENT	2026-12-26 19:13:16.878376+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-888a-71ae-9616-838fb998b21c	9	2026-12-26 19:13:17.017955+00	ATTEMPT	1	ACCEPTED	RECIPIENT	17446	gateway	200		gateway-in the store, sent	{0}	\N	SUCCESS_SENT	2026-12-26 19:13:17.054537+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-8974-7772-8fe8-b64af5f5ec0e	10	2026-12-26 19:13:17.227252+00	ATTEMPT	1	ACCEPTED	RECIPIENT	23655	relay	250 2.0.0	kept as relay-1	\N	{0,1}	\N	SUCCESS_SENT	2026-12-26 19:13:17.260743+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-8a56-77f4-a8ac-61a613b12b17	11	2026-12-26 19:13:17.479229+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	0		SUPPRESSED	the address is on the suppression list (BOUNCE)	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2b3c5-8b1f-7ab9-b52b-2a9ca9b717da	12	2026-12-26 19:13:17.634223+00	ATTEMPT	1	ACCEPTED	RECIPIENT	4914	gateway	200		gateway-in the store, sensitive and sent	{0}	\N	SUCCESS_SENT	2026-12-26 19:13:17.64965+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-8bce-78f1-a09f-0a7d7e33c240	13	2026-12-26 19:13:17.816713+00	ATTEMPT	1	ACCEPTED	RECIPIENT	14027	gateway	200		gateway-in the store, submitted, sensitive and sent	{0,1}	\N	SUCCESS_SENT	2026-12-26 19:13:17.836003+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-8ddc-7d94-abf1-ac90e34cbf3a	16	2026-12-26 19:13:18.344337+00	ATTEMPT	1	ACCEPTED	RECIPIENT	11050	gateway	200		gateway-in the store, to be erased	{0,1}	\N	SUCCESS_SENT	2026-12-26 19:13:18.365661+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-8696-717b-bb56-24e1b058620b	6	2026-12-26 19:13:16.46602+00	ATTEMPT	1	ACCEPTED	RECIPIENT	8976	gateway	200	\N	gateway-compressed, erased	{0}	\N	SUCCESS_SENT	2026-12-26 19:13:16.482457+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-8752-7ab4-8414-7c73d0b4296a	7	2026-12-26 19:13:16.650598+00	ATTEMPT	1	ACCEPTED	RECIPIENT	25618	gateway	200	\N	gateway-compressed, submitted and erased	{0,1}	\N	SUCCESS_SENT	2026-12-26 19:13:16.686484+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-8c3c-7585-8b4a-53f4f1c7b1b1	14	2026-12-26 19:13:17.934829+00	ATTEMPT	1	ACCEPTED	RECIPIENT	27889	gateway	200	\N	gateway-in the store, erased	{0}	\N	SUCCESS_SENT	2026-12-26 19:13:17.976675+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-8d15-7712-9661-58bba947a8f8	15	2026-12-26 19:13:18.140405+00	ATTEMPT	1	ACCEPTED	RECIPIENT	8748	gateway	200	\N	gateway-in the store, submitted and erased	{0,1}	\N	SUCCESS_SENT	2026-12-26 19:13:18.157697+00	1	1	\N	\N	\N	\N	\N	\N
01a2b3c5-98af-7095-808a-219ae1eef302	17	2026-12-26 19:13:21.156283+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	0		SUPPRESSED	the address is on the suppression list (BOUNCE)	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2b3c5-997a-7fca-add7-777202353fe0	18	2026-12-26 19:13:21.310896+00	ATTEMPT	1	RECIPIENT_REJECTED	RECIPIENT	0		SUPPRESSED	the address is on the suppression list (BOUNCE)	\N	{0}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
01a2b3c5-a507-7d01-9e37-9f1dc970aaa8	19	2026-12-26 19:13:24.33016+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2026-12-26 19:13:24.33016+00	0	0	\N	\N	\N	\N	\N	\N
01a2b3c5-a77c-7357-bcc7-03920c82afed	20	2026-12-26 19:13:24.965642+00	CANCELED	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	CANCELED	2026-12-26 19:13:24.965642+00	0	0	\N	\N	\N	\N	\N	\N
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
shop	compressed	01a2b3c5-8296-7570-8706-0a1279320b63	\\x011aaa5691c823d5ba17a5c98db2f5f15a396a9f897ae17c822373ba19ba4d9150
shop	smtp:b147d33992406630a5771c18b490bc9b766fb456510a38edc1bb8fb8a4b10eef	01a2b3c5-849a-71d0-9f62-009dbdb2d7a1	\\x01b147d33992406630a5771c18b490bc9b766fb456510a38edc1bb8fb8a4b10eef
shop	smtp:0c9450cd7f85a3b27da0325cd1ddea62d5e1b8dc82171b302fef2871570f05e4	01a2b3c5-8640-7a7d-a853-94a5a1db33ed	\\x010c9450cd7f85a3b27da0325cd1ddea62d5e1b8dc82171b302fef2871570f05e4
shop	smtp:22b67df0bf320bdb7168e61bf7a3fca53bae380d3d8a9ce5949a725e4a485d2b	01a2b3c5-8752-7ab4-8414-7c73d0b4296a	\\x0122b67df0bf320bdb7168e61bf7a3fca53bae380d3d8a9ce5949a725e4a485d2b
shop	smtp:99836e17c5cacde59bf18314d19287aad01564e05b3f41ea4962514473f2cf07	01a2b3c5-8802-7b80-b571-adb12e75f095	\\x0199836e17c5cacde59bf18314d19287aad01564e05b3f41ea4962514473f2cf07
shop	in the store	01a2b3c5-888a-71ae-9616-838fb998b21c	\\x01cffacda522dcbc729399b422a35524751d61b3de4532d7b55308899a8a6d4dbf
shop	smtp:58f725645fd214c0b679f80a5e9185d9fdead9fff2fef917f7adc27bff83490e	01a2b3c5-8974-7772-8fe8-b64af5f5ec0e	\\x0158f725645fd214c0b679f80a5e9185d9fdead9fff2fef917f7adc27bff83490e
shop	smtp:645818d57ea3aa95ed92e9d19db07da7b4e53d5d29726c9114ddb9f56fe31299	01a2b3c5-8bce-78f1-a09f-0a7d7e33c240	\\x01645818d57ea3aa95ed92e9d19db07da7b4e53d5d29726c9114ddb9f56fe31299
shop	smtp:7ecf1974b4c8e3fec7c44445f2f5078cb966e446d7c7d15dfd7dc5bf84cc8ee1	01a2b3c5-8d15-7712-9661-58bba947a8f8	\\x017ecf1974b4c8e3fec7c44445f2f5078cb966e446d7c7d15dfd7dc5bf84cc8ee1
shop	smtp:56e08fd5b6f8f04b2528317419f43e43c7829d8ba762a62461527376060b1972	01a2b3c5-8ddc-7d94-abf1-ac90e34cbf3a	\\x0156e08fd5b6f8f04b2528317419f43e43c7829d8ba762a62461527376060b1972
shop	smtp:97542897a01230314e8362b3fddb47a871ae942e472de8b84474cb1fe0734b23	01a2b3c5-a3ef-783f-9b69-256f88acc548	\\x0197542897a01230314e8362b3fddb47a871ae942e472de8b84474cb1fe0734b23
shop	smtp:ac074404ea3de5701b88fced1749e53f8bc03a5644abdfc878b5ad120ba8b253	01a2b3c5-a4b0-76d0-a4bc-3bfe4669ff49	\\x01ac074404ea3de5701b88fced1749e53f8bc03a5644abdfc878b5ad120ba8b253
shop	smtp:d4553a83135df681812131493a16ff854e6de8db3708df0402e77d06b34e585e	01a2b3c5-a66e-7b22-87c1-2319f407a84b	\\x01d4553a83135df681812131493a16ff854e6de8db3708df0402e77d06b34e585e
shop	smtp:dc2b7d07c7a6545775358c9c4c3790830f62b599a2f347a036b36309c7823ab1	01a2b3c5-a720-7891-b9b7-7483796c3746	\\x01dc2b7d07c7a6545775358c9c4c3790830f62b599a2f347a036b36309c7823ab1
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
3	halted	NORMAL	shop	f	\N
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
01a2b3c5-8296-7570-8706-0a1279320b63	shop	2026-12-26 19:13:15.414568+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	056bf0ac061fdd508c2bcaabefff8bfd	00-056bf0ac061fdd508c2bcaabefff8bfd-13c2c43f39e779bf-01		compressed	2342	3	\\x7204000000450a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3210636f6d707265737365642c2073656e74aa01e00228b52ffd60e707b50a0014104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e742e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d6054daa201
01a2b3c5-849a-71d0-9f62-009dbdb2d7a1	shop	2026-12-26 19:13:15.930416+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	bcba4a6e008e440b815e7a5574288dbe	00-bcba4a6e008e440b815e7a5574288dbe-b4a8f8afbdd15c27-01		smtp:b147d33992406630a5771c18b490bc9b766fb456510a38edc1bb8fb8a4b10eef	2810	4	\\x72040000008b0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d321e636f6d707265737365642c207375626d697474656420616e642073656e745a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102aa01f10328b52ffd606f093d0f00761b5b3470276a03fcffc7f502008800006c1029c921914943167dda84a214744cd61f0f35f0ab06547c69ffdb2f7b23854f83e002fc80584e0049004a008d15d23a30f46f8a5a1d9b6185508b6156c8f1489aad710152cddc05966ae6c27056eba096eb477c4f7c62a435f61c98086bd13d58471810d68016cf6bd718c60ab31ea5fd5b0f3005002224380804d46a8e6348abbcd613b0064bc5a2d653bf1c6973f47f399fe9b222fabd6ea55921860f398367baa8c5f0d4afe31618522acc23fa5eb7a8d55a6b01b835d81a7c8edb6b8f376d61174ea501b5d47af940184650192b441b9875cca56d210cf3d3e4fddace402ca1b22349e135fe6f5b624c2db5126f5b4a4c36b6239deac392e81a3915deb6243f9a2643973610eca93fad016a31f680603e0d065c164c5181472db5180ebffd7824312c79ea3303f57fbfbc55ba929278cd3bd7bfd2c4c467d30663f15c5b44200f4783b178ae3d17813c1c0dc6e23987460f203cf0ac16c38ac6013a208083822685314244f4373201b4d95512111c2a64dba54042cefb93fd949ff727fbd9ec949ff727fb2977de4f76a7fcbc3bd94fbb86275e80032fe08117e0c00b70e00538f0020e7c0107bc8003f7054879de4ff6a7fcbc3bd94fb9f37eb23be570ce5b1744ec124ab8c42cc677ff48e4a571002687ce
01a2b3c5-851f-7d4d-a2ca-8a2aeb4bc377	shop	2026-12-26 19:13:16.063701+00	mail	NORMAL	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	0177a83ac47eda21859317de25dd80e4	00-0177a83ac47eda21859317de25dd80e4-06b00e3788fbc4c8-01		\N	2356	3	\\x7204000000530a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3212636f6d707265737365642c206661696c65645a046d61696caa01e30228b52ffd60e707cd0a0044104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c206661696c65642e2e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d60d7d9a201
01a2b3c5-859e-7e85-843c-983cc5ac1091	shop	2026-12-26 19:13:16.190034+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	b1319a85fd09aed2751f5aef074d29ba	00-b1319a85fd09aed2751f5aef074d29ba-e92465d3690408c2-01		\N	83	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321e636f6d707265737365642c2073656e73697469766520616e642073656e74980101a00101
01a2b3c5-8c3c-7585-8b4a-53f4f1c7b1b1	shop	2026-12-26 19:13:17.88469+00	default	NORMAL	RESEND	shop@example.com	{erased@erased.invalid}	{}	\N	51576aa91cd7d26e70568b07c99d1549	00-51576aa91cd7d26e70568b07c99d1549-95532ab7d6d57054-01		\N	0	3	\\x
01a2b3c5-8d15-7712-9661-58bba947a8f8	shop	2026-12-26 19:13:18.101712+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	87279a5c4f2d164651edd0c9ad7c766d	00-87279a5c4f2d164651edd0c9ad7c766d-fcecafe59ecbf5d9-01		smtp:7ecf1974b4c8e3fec7c44445f2f5078cb966e446d7c7d15dfd7dc5bf84cc8ee1	0	4	\\x
01a2b3c5-a7ee-7915-be8d-55080a7bc354	shop	2026-12-26 19:13:24.974831+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	3fdbbba7dbd4a4e68a0c736ec4b98f7a	00-3fdbbba7dbd4a4e68a0c736ec4b98f7a-57ac5e698b54a34e-01		\N	3786	3	\\x72040000004d0a120a1073686f70406578616d706c652e636f6d12110a0f616461406578616d706c652e636f6d321e696e207468652073746f72652c207468697264206f662061206261746368b201370a1001a2b3c5a7f67721bb1c54405b544b2a18c6012220daa5f7ed24b91020ce8ece2cba074c038ea77b6515b953dde15ee6edfcc413c9
01a2b3c5-8802-7b80-b571-adb12e75f095	shop	2026-12-26 19:13:16.802076+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	e4f88ecba40627c35c161f7c571dfc2c	00-e4f88ecba40627c35c161f7c571dfc2c-9660780c25439f6e-01		smtp:99836e17c5cacde59bf18314d19287aad01564e05b3f41ea4962514473f2cf07	2842	4	\\x7204000000960a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3218636f6d707265737365642c20746f206265206572617365647a150a136c656176696e67406578616d706c652e636f6d8201150a13626f756e636573406578616d706c652e636f6d880102aa01f70328b52ffd6084096d0f00a61b5b326067d406304810c419c288d1429f259394745b6b2d11e11d73330dd862df005fabe3a3fb9318db6437bae5ed82301ecf08034e004b004b00cfb1625a078efe2d59aca5e65821165ba06ab4f0a9a25ae302aa8ab90a5c554c852355adc362cec3599cc7e19352b7f738b239483e0d3a086a4ec490b09fe3284d9a7569dabfd5404b00800142838bb9c5e348ebbcd611b406ca84b2d885ce88f68963c4b018bbe4faac90fc5eb71555238e1ff90299a92cb620f96deb8b4781a364d2fcd2f73a6531e79c0bc0ce45e7227ceca083bc690a074e6781c516fb29218e173aa51ad18666dd72695ba8593e1379bfb6311143e8eca94a788dffdbae5a5b6cb1c4dbae12918d6d8966aa6488e49a4925bced6afe94a1387ab581684ffd6965088bb5f670809211032a0a321301b9d8620d87df963e4d0b439e3a8589fabf7fde5add2949bce617d7bfd244c4a9a64e83019f633ca0c7e13418f039f81ed0e3701a0cf8167472f0e081a96a2dac701c3c207083822885314244f4379200faed2a89080e15b2ed522021e7fdc97eca9ff793fdd97cca9ff793fd293fef4ff653febc9fec4fbb86275ec0032fe08117f0c00b78e0053cf0021e78010fbc8007c60b90f2bc9fec4ff97977b23be5e7ddc97eca7fce7f37d0dce598b6c42cc64d474804947fe71f9c378d0330b97806
01a2b3c5-888a-71ae-9616-838fb998b21c	shop	2026-12-26 19:13:16.938983+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	803682e625bd1cdc2dd4b654e7d60062	00-803682e625bd1cdc2dd4b654e7d60062-4a34ee3d85ffc40e-01		in the store	3968	3	\\x7204000000470a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3212696e207468652073746f72652c2073656e74b201370a1001a2b3c588927f4dac60962f9090bb951887032220db553196b73b57836d956d88cca3a8ea78ff6de9d7b7a61f6c4927ac141b1d53
01a2b3c5-8974-7772-8fe8-b64af5f5ec0e	shop	2026-12-26 19:13:17.172399+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	06d8d0931d8eac0ceb1213a4f0251455	00-06d8d0931d8eac0ceb1213a4f0251455-a8e972d237edfaeb-01		smtp:58f725645fd214c0b679f80a5e9185d9fdead9fff2fef917f7adc27bff83490e	4466	4	\\x72040000008d0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3220696e207468652073746f72652c207375626d697474656420616e642073656e745a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102b201370a1001a2b3c5897a7634850ba0c0705d759d189e042220bc4a203119af3c48782c8ce3d5f037ea9503388208002ddcd2c42399b5fd3a2f
01a2b3c5-8640-7a7d-a853-94a5a1db33ed	shop	2026-12-26 19:13:16.352572+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	517ba7e0e80d339f2410711590d61294	00-517ba7e0e80d339f2410711590d61294-22fc1e23a4f876bb-01		smtp:0c9450cd7f85a3b27da0325cd1ddea62d5e1b8dc82171b302fef2871570f05e4	155	2	\\x7204000000960a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3229636f6d707265737365642c207375626d69747465642c2073656e73697469766520616e642073656e748201150a13626f756e636573406578616d706c652e636f6d880102980101a001019201020d0a
01a2b3c5-8a56-77f4-a8ac-61a613b12b17	shop	2026-12-26 19:13:17.398804+00	mail	NORMAL	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	7498909266a1d6627a951d6b268b6846	00-7498909266a1d6627a951d6b268b6846-f929bf2d7ff11870-01		\N	3982	3	\\x7204000000550a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3214696e207468652073746f72652c206661696c65645a046d61696cb201370a1001a2b3c58a5774b58a25515095cbe3ee1888032220d719403c283a299cddd965b4e51c7dbe034a20d4c9ea9ea7ff587585f08698b7
01a2b3c5-8ddc-7d94-abf1-ac90e34cbf3a	shop	2026-12-26 19:13:18.300938+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	f822c15d036fdd0d1b8ee4eca919360a	00-f822c15d036fdd0d1b8ee4eca919360a-9da70b975613d161-01		smtp:56e08fd5b6f8f04b2528317419f43e43c7829d8ba762a62461527376060b1972	4499	4	\\x7204000000980a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d321a696e207468652073746f72652c20746f206265206572617365647a150a136c656176696e67406578616d706c652e636f6d8201150a13626f756e636573406578616d706c652e636f6d880102b201370a1001a2b3c58de37f0f9d2e32b8725ee51818aa042220dc54261233acdba0cd8dcaf5ce35654364bea8acc415dc0765478c1bbcc649cf
01a2b3c5-8696-717b-bb56-24e1b058620b	shop	2026-12-26 19:13:16.43832+00	default	NORMAL	RESEND	shop@example.com	{erased@erased.invalid}	{}	\N	49a687bca9ea975064513e1b2d0f76c1	00-49a687bca9ea975064513e1b2d0f76c1-0a6425f6054ae7a3-01		\N	0	3	\\x
01a2b3c5-8752-7ab4-8414-7c73d0b4296a	shop	2026-12-26 19:13:16.626743+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	4d2a5b92cb3d33f256c9377802be7b9f	00-4d2a5b92cb3d33f256c9377802be7b9f-8996b5cf5bf1952b-01		smtp:22b67df0bf320bdb7168e61bf7a3fca53bae380d3d8a9ce5949a725e4a485d2b	0	4	\\x
01a2b3c5-8b1f-7ab9-b52b-2a9ca9b717da	shop	2026-12-26 19:13:17.599032+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	51cf94ae5a7d3be7c1b0a1f97b3f1607	00-51cf94ae5a7d3be7c1b0a1f97b3f1607-67ec399a72cc350e-01		\N	85	1	\\x0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3220696e207468652073746f72652c2073656e73697469766520616e642073656e74980101a00101
01a2b3c5-8bce-78f1-a09f-0a7d7e33c240	shop	2026-12-26 19:13:17.774242+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	5a9c6822aa5f39908f12ae7eefde2bfd	00-5a9c6822aa5f39908f12ae7eefde2bfd-d8dd52881b9087ae-01		smtp:645818d57ea3aa95ed92e9d19db07da7b4e53d5d29726c9114ddb9f56fe31299	157	2	\\x7204000000980a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d322b696e207468652073746f72652c207375626d69747465642c2073656e73697469766520616e642073656e748201150a13626f756e636573406578616d706c652e636f6d880102980101a001019201020d0a
01a2b3c5-a507-7d01-9e37-9f1dc970aaa8	shop	2026-12-26 19:13:24.231148+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	b25d2fbe9e3c4ef63552eb087bbfbc73	00-b25d2fbe9e3c4ef63552eb087bbfbc73-45d47504e4eebef8-01		\N	2363	3	\\x72040000005a0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3222636f6d707265737365642c2073656e73697469766520616e642063616e63656c6564980101aa01f60228b52ffd60e707650b00a4114a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e73697469766520616e642063616e63656c65642e2e2e0a4c696e652031323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2d20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793799ce2ed7e4a29
01a2b3c5-a582-7357-b719-b7bf34d28d22	shop	2026-12-26 19:13:24.354484+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	dd6a02e5457a7de714fee3f8b43336d4	00-dd6a02e5457a7de714fee3f8b43336d4-d6880231e4443794-01		\N	3979	3	\\x7204000000520a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321d696e207468652073746f72652c20666f72207468652067617465776179b201370a1001a2b3c5a5837124add54ceb2c92e036188e0322204aafb3b8232e10b900dc30b5ef31e1a961516a8ca3a889cca05119a269d6b820
01a2b3c5-a5d0-7833-a3c3-74fcf27b2899	shop	2026-12-26 19:13:24.432757+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	b30117252ff9481944fa7269b71abc12	00-b30117252ff9481944fa7269b71abc12-02e3acfb3cec378b-01		\N	3982	3	\\x7204000000550a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3217696e207468652073746f72652c2073656e7369746976655a046d61696c980101b201370a1001a2b3c5a5d275fd8bd9ec006ad5851b188b0322207e3d3124b2e777ebfef8d51d79203181bbeec4a13f30d75fa3cd30e7e9aaf4a8
01a2b3c5-a66e-7b22-87c1-2319f407a84b	shop	2026-12-26 19:13:24.590467+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	703c181d2aca899d26fca1f69eba3575	00-703c181d2aca899d26fca1f69eba3575-ad3cd73853e639a3-01		smtp:d4553a83135df681812131493a16ff854e6de8db3708df0402e77d06b34e585e	4478	4	\\x7204000000920a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3225696e207468652073746f72652c207375626d697474656420666f72207468652072656c61795a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102b201370a1001a2b3c5a67071a7909d964a915a9a14189f042220079ee8696e23b92e5271b9c468e3f755ac4c504adab50aa187eee6a610ade0ef
01a2b3c5-a720-7891-b9b7-7483796c3746	shop	2026-12-26 19:13:24.768435+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	6234ecc0467fb0bcaeb537e695fe57e0	00-6234ecc0467fb0bcaeb537e695fe57e0-7a1e078c65f29082-01		smtp:dc2b7d07c7a6545775358c9c4c3790830f62b599a2f347a036b36309c7823ab1	4478	4	\\x72040000008e0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3227696e207468652073746f72652c207375626d697474656420666f722074686520676174657761798201150a13626f756e636573406578616d706c652e636f6d880102b201370a1001a2b3c5a7227e9cb1718068b798580018a304222067171768f6d95b6929303deacde55940674db49232851d24b0270b947183db7b
01a2b3c5-98af-7095-808a-219ae1eef302	shop	2026-12-26 19:13:21.071303+00	mail	NORMAL	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	894b8c7bdda38a7977638235a29b6ed1	00-894b8c7bdda38a7977638235a29b6ed1-75cd1ae34c84e29b-01		\N	2373	3	\\x7204000000640a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3220636f6d707265737365642c2073656e73697469766520616e64206661696c65645a046d61696c980101aa01ef0228b52ffd60e7072d0b0014114a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e73697469766520616e64206661696c65642e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d1839b068
01a2b3c5-997a-7fca-add7-777202353fe0	shop	2026-12-26 19:13:21.274739+00	mail	NORMAL	RESEND	shop@example.com	{unknown-1@example.com}	{mail}	\N	b78aa3b2ec43cbcf16c799ca0401ddff	00-b78aa3b2ec43cbcf16c799ca0401ddff-62b32bcf0363ce0a-01		\N	3999	3	\\x7204000000660a180a1073686f70406578616d706c652e636f6d120453686f7012170a15756e6b6e6f776e2d31406578616d706c652e636f6d3222696e207468652073746f72652c2073656e73697469766520616e64206661696c65645a046d61696c980101b201370a1001a2b3c5997c7901bd690bb90119c518188f0322209a41c4b0c89d74e89c06386289d631d2342ec63530922bd53825fb7b40ab4d6e
01a2b3c5-99ec-735d-8d6b-c741f9f73df4	shop	2026-12-26 19:13:21.388895+00	halted	NORMAL	RESEND	shop@example.com	{ada@example.com}	{halted}	\N	969eeff86eb11ddd8fbbb07b3b495d17	00-969eeff86eb11ddd8fbbb07b3b495d17-610c8ea36acc72e0-01		\N	3981	3	\\x7204000000540a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3217696e207468652073746f72652c20706f7374706f6e65645a0668616c746564b201370a1001a2b3c599ee7554a37f66c7275b7af81882032220773f624360ea1a6561a3336fc8a12c4ea1291373319d096c7256f99a172c7bce
01a2b3c5-a77c-7357-bcc7-03920c82afed	shop	2026-12-26 19:13:24.860654+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	2ae7fe7a6ec966be830b92f8dc4cde25	00-2ae7fe7a6ec966be830b92f8dc4cde25-c8691ace97013a77-01		\N	3989	3	\\x72040000005c0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3224696e207468652073746f72652c2073656e73697469766520616e642063616e63656c6564980101b201370a1001a2b3c5a781706f956a178fab984fcf1891032220a71f117a4a4d81a01a3c8308e21ba04c674aa2e77e05d6d7fe1d94261d603135
01a2b3c5-a7ee-7fd3-b62c-c6f0f99d7546	shop	2026-12-26 19:13:24.974831+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	3fdbbba7dbd4a4e68a0c736ec4b98f7a	00-3fdbbba7dbd4a4e68a0c736ec4b98f7a-57ac5e698b54a34e-01		\N	3787	3	\\x72040000004e0a120a1073686f70406578616d706c652e636f6d12110a0f616461406578616d706c652e636f6d321f696e207468652073746f72652c207365636f6e64206f662061206261746368b2013a0a1001a2b3c5a7f17289933cc0336ac9f3a910c60118c801222064623eb081fa66198a045b5d26817c7e7d3e15414effefc8bf11533dd012bd61
01a2b3c5-a7ee-7b58-9322-d326dec3aa53	shop	2026-12-26 19:13:24.974831+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	3fdbbba7dbd4a4e68a0c736ec4b98f7a	00-3fdbbba7dbd4a4e68a0c736ec4b98f7a-57ac5e698b54a34e-01		\N	3786	3	\\x72040000004d0a120a1073686f70406578616d706c652e636f6d12110a0f616461406578616d706c652e636f6d321e696e207468652073746f72652c206669727374206f662061206261746368b201370a1001a2b3c5a7f17289933cc0336ac9f3a918c6012220d626c9b2944713d118f4e4da617327f81a3622a4f00c9592641dec86a092b203
01a2b3c5-a2c4-71ad-9796-ea10844020f0	shop	2026-12-26 19:13:23.652556+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com}	{}	\N	37a605557c93f0877dca87fc895e1385	00-37a605557c93f0877dca87fc895e1385-a4720a87ddea5757-01		\N	2353	3	\\x7204000000500a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d321b636f6d707265737365642c20666f72207468652067617465776179aa01eb0228b52ffd60e7070d0b00d4104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c20666f722074686520676174657761792e2e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d303061d1
01a2b3c5-a333-7b89-828d-4eaeb2ada409	shop	2026-12-26 19:13:23.763143+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com}	{mail}	\N	3f190092f60d424c5f3dfdcfe14e428f	00-3f190092f60d424c5f3dfdcfe14e428f-6f0011188bcf539a-01		\N	2356	3	\\x7204000000530a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d3215636f6d707265737365642c2073656e7369746976655a046d61696c980101aa01e60228b52ffd60e707e50a0074104a5f0a086c6f676f2e706e671209696d6167652f706e671a4889504e470d0a1a0a000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f4a220a096e6f7465732e747874120a746578742f706c61696e1a096c696e65206f6e650a52160a0a582d43616d706169676e12086772c3b6c39f6572620d0a056f726465721204343731313aa8104c696e6520302c2066726f6d204bc3b66c6e3a20636f6d707265737365642c2073656e7369746976652e2e0a31323334353637383931323031323334353637383933303132333435420e3c703e4772c3bcc39f653c2f703e2f20f035e638c5e7f9643ec5e7f5893d994ff1793e999fe2f37c329fe2f3fa201638e0020eb880075cc0011770c0051c7001075cc0812ee080700148cef3c97c8acff3c97c8a9fe793f91497735d605ad9a201
01a2b3c5-a3ef-783f-9b69-256f88acc548	shop	2026-12-26 19:13:23.951577+00	mail	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{mail}	\N	68ee1b7cf3fa34c4733363e8059fb0f9	00-68ee1b7cf3fa34c4733363e8059fb0f9-4a9b1f642e820bd1-01		smtp:97542897a01230314e8362b3fddb47a871ae942e472de8b84474cb1fe0734b23	2822	4	\\x7204000000900a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3223636f6d707265737365642c207375626d697474656420666f72207468652072656c61795a046d61696c8201150a13626f756e636573406578616d706c652e636f6d880102aa01f50328b52ffd6076095d0f00a61b5c3570a76d03fcff7fac2100800800c0674d49a645b6867cd44984a214744c406d34a811ad6a408f2fdf6ffdb464b185cf87e002fc805850004b004a00cd6385b40e1cfd3bc25a4fcdb142b0c630abc47865cdb6b800ab56ee025bb542e138ab75600d5a3c92d41044311ee81c8cc8e128076a38ca9d768fe444b09bc7719238eb93b47feb01a700408404070104587b4cc3915679ad27700d13c98435f6cab3ad144ffe2f67745d564c7eaf5b6b5689e34bce20ba28ac315cba72cb3470816344e23ca2eff5096befbd1780df8bef45d8f0830ff2a5271cec541a608db59711c43182caa94ab4c159a72e6d0b39ea2fc8fbb55d91f841655796c25bfcdfb6e51c6bac25deb695805c6c4ff4aa113f26b7c8a9f0b62df9d53539ba7581704ffd690dac39f78060460d0650165c55818835d6160cbf1d7925297e3cf55991fabf5fde6a5d1949bce599eb5f6902e2b3e9b37060f31c07d4603c0b07360f360ea8c178160e6c1886560f203cf0ac9662c50b3a2080a32885314244f4379200faed2a89080e15b2ed522021e7fdc97ecacffb93fd6c76cacffb93fd943bef27bb537ede9deca75dc3132fc08117f0c00b70e00538f0021c780107be80035ec081fb02a43cef27fb537ede9deca7dc793fd99d729cebad8ba9ca576266e0a603a3fcbf8a378ddb6072310a
01a2b3c5-a4b0-76d0-a4bc-3bfe4669ff49	shop	2026-12-26 19:13:24.144419+00	default	NORMAL	RESEND	shop@example.com	{ada@example.com,archive@example.com}	{}	\N	f8aa5791621fc723daa4865ba04889ec	00-f8aa5791621fc723daa4865ba04889ec-2cf74b3c04d97de1-01		smtp:ac074404ea3de5701b88fced1749e53f8bc03a5644abdfc878b5ad120ba8b253	2822	4	\\x72040000008c0a180a1073686f70406578616d706c652e636f6d120453686f7012110a0f616461406578616d706c652e636f6d22150a1361726368697665406578616d706c652e636f6d3225636f6d707265737365642c207375626d697474656420666f722074686520676174657761798201150a13626f756e636573406578616d706c652e636f6d880102aa01f50328b52ffd607a095d0f00a61b5c3670a76d03fcffffb1860000220000ffaa3bc9b4c8d6908d28897004051d13501b0d6a44ab1ad0e3cbfff75313117c49c14270017e44164f004b004b00cc6385b40e0cfd5bc25a4bcdb042b0c6306bb4f0ca9a6df10156a5ee025b95aa309cd53ab0f678a6e901418f4fd171517cda3d096ab8179f768cc8894d338fa13471d62569ff56046e418009002004ed2d1886b4ca6b5d816ba04c28acb153cfb64e2cf9bf9cf1baac90fc5eb7d6ac11c38fbc41bc2aac315cfa817f472c9a6681a164e23ca2ef750a6befbd2780df83efc186e1d7bc862f4de1541e608db597d1c130824aa946b4c1599f2e6deb70d35f91f76b9b8a1842655796c25bfcdfb6e51c6bac25deb695885c6c4bf4aa9121925be45478db96fcea9a0cddba40b8a7feb4166001ac39f790604607042a0caeca40648db507f2dbd12b3931e4a94f2aeaff7e79ab75a524f1965f5cff4a13119f4d198fd330cf79381a10e3711ae635ccc3d180188fd330b48a20e18167b5132b1e7b3a2090a32685314244f4373201b4d95512111c2a64dba54042cefbc9ee949ff727fbd97cca9df793fd293fef27bb537ede9feca75d83132fe0811770c00b38f0051c78010ebc80075ec0012fe0c07c01529ef793fd293fef27bb537ede9feca79ccf792b04ba122c313370d33f8a025a5680a771012687ce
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
-- Data for Name: outbox_identity; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.outbox_identity (id, owner) FROM stdin;
859308e1-c22c-4e47-9fbe-c00528e82356	7723692894541516678/16384/16862
\.


--
-- Data for Name: pending; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.pending (id, due_at, failed_at, expire_at, give_up_at, unknown_since, begun_at, last_attempt_at, token, lane, status, rounds, attempts, last_class, hold, ask_first, accepted_before, cancel_requested, open_recipients, provider, last_provider, last_code, provider_message_id, size_bytes, skipped, deferred_by, deferrals, obstacle, waits_again, not_before, postponed_until) FROM stdin;
01a2b3c5-851f-7d4d-a2ca-8a2aeb4bc377	\N	2026-12-26 19:13:16.139081+00	\N	2026-12-31 19:13:16.063701+00	\N	\N	2026-12-26 19:13:16.089985+00	\N	2	FAILED_NOT_RETRYABLE	1	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N	relay	550 5.1.1	\N	2356	\N	\N	\N	\N	f	\N	\N
01a2b3c5-8a56-77f4-a8ac-61a613b12b17	\N	2026-12-26 19:13:17.497644+00	\N	2026-12-31 19:13:17.398804+00	\N	\N	2026-12-26 19:13:17.479229+00	\N	2	FAILED_NOT_RETRYABLE	0	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N		SUPPRESSED	\N	3982	\N	\N	\N	\N	f	\N	\N
01a2b3c5-98af-7095-808a-219ae1eef302	\N	2026-12-26 19:13:21.16523+00	\N	2026-12-31 19:13:21.071303+00	\N	\N	2026-12-26 19:13:21.156283+00	\N	2	FAILED_NOT_RETRYABLE	0	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N		SUPPRESSED	\N	2373	\N	\N	\N	\N	f	\N	\N
01a2b3c5-997a-7fca-add7-777202353fe0	\N	2026-12-26 19:13:21.316846+00	\N	2026-12-31 19:13:21.274739+00	\N	\N	2026-12-26 19:13:21.310896+00	\N	2	FAILED_NOT_RETRYABLE	0	1	RECIPIENT_REJECTED	f	f	f	f	{}	\N		SUPPRESSED	\N	3999	\N	\N	\N	\N	f	\N	\N
01a2b3c5-99ec-735d-8d6b-c741f9f73df4	2026-12-26 19:33:21.810116+00	\N	\N	2026-12-31 19:13:21.388895+00	\N	\N	\N	\N	3	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3981	\N	\N	\N	\N	f	\N	2026-12-26 19:33:21.810116+00
01a2b3c5-a2c4-71ad-9796-ea10844020f0	2026-12-26 19:13:23.652556+00	\N	\N	2026-12-31 19:13:23.652556+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2353	\N	\N	\N	\N	f	\N	\N
01a2b3c5-a333-7b89-828d-4eaeb2ada409	2026-12-26 19:13:23.763143+00	\N	\N	2026-12-31 19:13:23.763143+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2356	\N	\N	\N	\N	f	\N	\N
01a2b3c5-a3ef-783f-9b69-256f88acc548	2026-12-26 19:13:23.951577+00	\N	\N	2026-12-31 19:13:23.951577+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2822	\N	\N	\N	\N	f	\N	\N
01a2b3c5-a4b0-76d0-a4bc-3bfe4669ff49	2026-12-26 19:13:24.144419+00	\N	\N	2026-12-31 19:13:24.144419+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	2822	\N	\N	\N	\N	f	\N	\N
01a2b3c5-a582-7357-b719-b7bf34d28d22	2026-12-26 19:13:24.354484+00	\N	\N	2026-12-31 19:13:24.354484+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3979	\N	\N	\N	\N	f	\N	\N
01a2b3c5-a5d0-7833-a3c3-74fcf27b2899	2026-12-26 19:13:24.432757+00	\N	\N	2026-12-31 19:13:24.432757+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3982	\N	\N	\N	\N	f	\N	\N
01a2b3c5-a66e-7b22-87c1-2319f407a84b	2026-12-26 19:13:24.590467+00	\N	\N	2026-12-31 19:13:24.590467+00	\N	\N	\N	\N	2	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4478	\N	\N	\N	\N	f	\N	\N
01a2b3c5-a720-7891-b9b7-7483796c3746	2026-12-26 19:13:24.768435+00	\N	\N	2026-12-31 19:13:24.768435+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	4478	\N	\N	\N	\N	f	\N	\N
01a2b3c5-a7ee-7fd3-b62c-c6f0f99d7546	2026-12-26 19:13:24.974831+00	\N	\N	2026-12-31 19:13:24.974831+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3787	\N	\N	\N	\N	f	\N	\N
01a2b3c5-a7ee-7b58-9322-d326dec3aa53	2026-12-26 19:13:24.974831+00	\N	\N	2026-12-31 19:13:24.974831+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3786	\N	\N	\N	\N	f	\N	\N
01a2b3c5-a7ee-7915-be8d-55080a7bc354	2026-12-26 19:13:24.974831+00	\N	\N	2026-12-31 19:13:24.974831+00	\N	\N	\N	\N	1	NOT_YET_SENT	0	0	\N	f	f	f	f	\N	\N	\N	\N	\N	3786	\N	\N	\N	\N	f	\N	\N
\.


--
-- Data for Name: provider_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_check (provider, chains, account, account_changed_at, check_claimed_at, email_claimed_at, checked_at, result, failed_step, cause, reply, passed_at, failed_at, first_passed_at, cleared_at) FROM stdin;
relay	{default,leaving,mail,shared}	\\x80be8bb376480f79099f420a68cdfd1ea4d2bfbebb6a0f21b9298d052f5fa49e	\N	2026-12-26 19:13:21.128897+00	2026-12-26 19:13:15.648081+00	2026-12-26 19:13:21.148633+00	PASSED				2026-12-26 19:13:21.148633+00	\N	2026-12-26 19:13:21.148633+00	\N
halted	{halted}	\\xce7bea9d1107c178d72e761e3577894b21a42ae1326b73624f94112b3fc1c0d6	\N	2026-12-26 19:13:21.119508+00	2026-12-26 19:13:15.538049+00	2026-12-26 19:13:21.12411+00	PASSED				2026-12-26 19:13:21.12411+00	\N	2026-12-26 19:13:21.12411+00	2026-12-26 19:13:21.482601+00
brevo	{}	\\x852b2137d1f587887755a4ee0ff60760f8d382e4527bd6ea62f73a1093f4f318	\N	\N	\N	\N	\N				\N	\N	\N	\N
mailgun	{}	\\xff366ebdcf9d5695dbb532af5d765bbb5290f721f39c8dd4473f951efc284861	\N	\N	\N	\N	\N				\N	\N	\N	\N
microsoft	{}	\\x9a2e9e309a9276f867acdc40cbbc3b4e284e2f52d0e3d6200a71f88a9b74eb88	\N	\N	\N	\N	\N				\N	\N	\N	\N
mutual	{}	\\x42b622d31ee8367b1c8df5d42571d420c026834030997d5ed978e02b951fec2c	\N	\N	\N	\N	\N				\N	\N	\N	\N
office	{}	\\x18c7bd2f1482e553d6cfcb8c91543249ea7d60efab7b0545e66e819ac2b96bae	\N	\N	\N	\N	\N				\N	\N	\N	\N
postmark	{}	\\x36728f45eb49a4ec5495d9bd1700d948aff85685133040d92247e484be73517a	\N	\N	\N	\N	\N				\N	\N	\N	\N
resend	{}	\\x683fbd716f6e00e9e7cf0ff231eb314ee54d52dd835b0a247cf89bfe5321211f	\N	\N	\N	\N	\N				\N	\N	\N	\N
sendgrid	{}	\\xaf1e6df5fcd6bcc6826b1313f843f92f7a319efb66e0926de6ff0f475bb33f6f	\N	\N	\N	\N	\N				\N	\N	\N	\N
ses	{}	\\x8d81f69635cea47058b3e0ad6897b763bee42c39423a6f574598d5023c06e84f	\N	\N	\N	\N	\N				\N	\N	\N	\N
leaving	{leaving}	\\xbfac359e96eabd8af463b6ad74e5873d72a1b8eeb6550f3309ef7f1913111bf4	\N	2026-12-26 19:13:21.123942+00	2026-12-26 19:13:15.576938+00	2026-12-26 19:13:21.129064+00	PASSED				2026-12-26 19:13:21.129064+00	\N	2026-12-26 19:13:21.129064+00	\N
gateway	{default,shared}	\\xf320f99f05e7d8a65d9885f5d7735c687177cff7a413848c9d0ab64a293a9fb8	\N	2026-12-26 19:13:21.102928+00	2026-12-26 19:13:15.488317+00	2026-12-26 19:13:21.126505+00	PASSED				2026-12-26 19:13:21.126505+00	\N	2026-12-26 19:13:21.126505+00	\N
second	{post,shared}	\\x5cef21c03cf9f427422a6b5d4741300e798e869586831c6e96c67648dbc26944	\N	2026-12-26 19:13:21.148393+00	2026-12-26 19:13:15.730814+00	2026-12-26 19:13:21.158563+00	INCONCLUSIVE				\N	\N	\N	\N
\.


--
-- Data for Name: provider_state; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.provider_state (provider, kind, mode, open_until, reopened, resting_until, resting_reason, misconfigured_until, domains, version, changed_at, causes, causes_version, put_back_at_version, mode_since, unavailable_since) FROM stdin;
brevo	brevo	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
gateway	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
leaving	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
mailgun	mailgun	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
microsoft	graph	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
mutual	smtp	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
office	smtp	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
postmark	postmark	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
relay	smtp	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
resend	resend	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
second	http	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
sendgrid	sendgrid	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
ses	ses	on	\N	0	\N	\N	\N	{}	1	2026-12-26 19:13:15.064229+00	{}	0	0	2026-12-26 19:13:15.064229+00	\N
halted	http	on	\N	0	\N	\N	\N	{}	3	2026-12-26 19:13:21.47888+00	{}	3	3	2026-12-26 19:13:21.47888+00	\N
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
halted	2026-12-26 19:13:15.616179+00	\N	\N	\N	{}	\N
leaving	2026-12-26 19:13:15.616351+00	\N	\N	\N	{}	\N
second	2026-12-26 19:13:15.759006+00	\N	\N	\N	{}	\N
relay	2026-12-26 19:13:17.250908+00	\N	\N	\N	{}	\N
gateway	2026-12-26 19:13:18.355388+00	\N	\N	\N	{}	\N
\.


--
-- Data for Name: report_check; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.report_check (provider, sent_until, event_position, messages, checked_at) FROM stdin;
brevo	2026-12-26 19:13:15.329127+00	0	0	2026-12-26 19:13:21.011118+00
gateway	2026-12-26 19:13:15.43184+00	0	0	2026-12-26 19:13:21.084651+00
mailgun	2026-12-26 19:13:15.469471+00	0	0	2026-12-26 19:13:21.103331+00
postmark	2026-12-26 19:13:15.488826+00	0	0	2026-12-26 19:13:21.121048+00
resend	2026-12-26 19:13:15.524441+00	0	0	2026-12-26 19:13:21.159452+00
sendgrid	2026-12-26 19:13:15.537633+00	0	0	2026-12-26 19:13:21.213461+00
ses	2026-12-26 19:13:15.61708+00	0	0	2026-12-26 19:13:21.238902+00
\.


--
-- Data for Name: sensitive_message; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.sensitive_message (id, size_bytes) FROM stdin;
01a2b3c5-98af-7095-808a-219ae1eef302	2373
01a2b3c5-997a-7fca-add7-777202353fe0	3999
01a2b3c5-a333-7b89-828d-4eaeb2ada409	2356
01a2b3c5-a507-7d01-9e37-9f1dc970aaa8	2363
01a2b3c5-a5d0-7833-a3c3-74fcf27b2899	3982
01a2b3c5-a77c-7357-bcc7-03920c82afed	3989
\.


--
-- Data for Name: statistics_accepted; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_accepted (minute, messages) FROM stdin;
29971873	32
\.


--
-- Data for Name: statistics_delivery; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_delivery (minute, provider, sent, delivered, bounced, complained) FROM stdin;
29971860	relay	4	0	0	0
29971860	gateway	18	0	0	0
\.


--
-- Data for Name: statistics_provider; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_provider (step, minute, provider, sent, failures, latency) FROM stdin;
1	29971873	relay	2	1	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,2,1}
5	29971870	relay	2	1	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,2,1}
20	29971860	relay	2	1	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,2,1}
1	29971873	gateway	12	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,1,2,1,1,1,1,0,1,2,0,0,0,0,0,0,0,0,1}
5	29971870	gateway	12	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,1,2,1,1,1,1,0,1,2,0,0,0,0,0,0,0,0,1}
20	29971860	gateway	12	0	{0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,0,1,2,1,1,1,1,0,1,2,0,0,0,0,0,0,0,0,1}
\.


--
-- Data for Name: statistics_status; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_status (minute, counted_at, waiting, retrying, failed) FROM stdin;
29971873	2026-12-26 19:13:26.541494+00	12	0	4
\.


--
-- Data for Name: statistics_writer; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.statistics_writer (id, batch, minute) FROM stdin;
01a2b3c5-81bb-7616-83a8-22323b05af58	1	29971873
01a2b3c5-97fd-7292-9e6b-8c79e7b209bf	0	29971873
01a2b3c5-a24e-74f5-b47b-a4fc444718aa	0	29971873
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
billing	CANCELED	2026-12-26 19:13:15.041093+00	2027-01-04 20:13:15.041093+00
billing	EXPIRED	2026-12-26 19:13:15.041093+00	2027-01-04 20:13:15.041093+00
billing	FAILED	2026-12-26 19:13:15.041093+00	2027-01-04 20:13:15.041093+00
billing	SENT	2026-12-26 19:13:15.041093+00	2027-01-04 20:13:15.041093+00
\.


--
-- Data for Name: suppression; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.suppression (address, client, reason, created_at, provider, message_id, code, detail, added_at, import_id, second_reason, second_added_at, second_import_id) FROM stdin;
unknown-1@example.com		BOUNCE	2026-12-26 19:13:16.089985+00	relay	01a2b3c5-851f-7d4d-a2ca-8a2aeb4bc377	550 5.1.1	no such user	2026-12-26 19:13:16.129672+00	\N	\N	\N	\N
\.


--
-- Data for Name: tally; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.tally (day, status, n, xact, is_opening) FROM stdin;
2026-12-26	NOT_YET_SENT	1	796	f
2026-12-26	NOT_YET_SENT	-1	808	f
2026-12-26	IN_PROCESS	1	808	f
2026-12-26	IN_PROCESS	-1	829	f
2026-12-26	SUCCESS_SENT	1	829	f
2026-12-26	NOT_YET_SENT	1	835	f
2026-12-26	NOT_YET_SENT	-1	836	f
2026-12-26	IN_PROCESS	1	836	f
2026-12-26	IN_PROCESS	-1	837	f
2026-12-26	SUCCESS_SENT	1	837	f
2026-12-26	NOT_YET_SENT	1	838	f
2026-12-26	NOT_YET_SENT	-1	839	f
2026-12-26	IN_PROCESS	1	839	f
2026-12-26	FAILED_NOT_RETRYABLE	1	841	f
2026-12-26	IN_PROCESS	-1	841	f
2026-12-26	NOT_YET_SENT	1	842	f
2026-12-26	NOT_YET_SENT	-1	843	f
2026-12-26	IN_PROCESS	1	843	f
2026-12-26	IN_PROCESS	-1	844	f
2026-12-26	SUCCESS_SENT	1	844	f
2026-12-26	NOT_YET_SENT	1	845	f
2026-12-26	NOT_YET_SENT	-1	846	f
2026-12-26	IN_PROCESS	1	846	f
2026-12-26	IN_PROCESS	-1	847	f
2026-12-26	SUCCESS_SENT	1	847	f
2026-12-26	NOT_YET_SENT	1	848	f
2026-12-26	NOT_YET_SENT	-1	849	f
2026-12-26	IN_PROCESS	1	849	f
2026-12-26	IN_PROCESS	-1	850	f
2026-12-26	SUCCESS_SENT	1	850	f
2026-12-26	NOT_YET_SENT	1	851	f
2026-12-26	NOT_YET_SENT	-1	852	f
2026-12-26	IN_PROCESS	1	852	f
2026-12-26	IN_PROCESS	-1	853	f
2026-12-26	SUCCESS_SENT	1	853	f
2026-12-26	NOT_YET_SENT	1	854	f
2026-12-26	NOT_YET_SENT	-1	855	f
2026-12-26	IN_PROCESS	1	855	f
2026-12-26	IN_PROCESS	-1	856	f
2026-12-26	SUCCESS_SENT	1	856	f
2026-12-26	NOT_YET_SENT	1	857	f
2026-12-26	NOT_YET_SENT	-1	858	f
2026-12-26	IN_PROCESS	1	858	f
2026-12-26	IN_PROCESS	-1	859	f
2026-12-26	SUCCESS_SENT	1	859	f
2026-12-26	NOT_YET_SENT	1	860	f
2026-12-26	NOT_YET_SENT	-1	861	f
2026-12-26	IN_PROCESS	1	861	f
2026-12-26	IN_PROCESS	-1	862	f
2026-12-26	SUCCESS_SENT	1	862	f
2026-12-26	NOT_YET_SENT	1	864	f
2026-12-26	NOT_YET_SENT	-1	865	f
2026-12-26	IN_PROCESS	1	865	f
2026-12-26	FAILED_NOT_RETRYABLE	1	866	f
2026-12-26	IN_PROCESS	-1	866	f
2026-12-26	NOT_YET_SENT	1	867	f
2026-12-26	NOT_YET_SENT	-1	868	f
2026-12-26	IN_PROCESS	1	868	f
2026-12-26	IN_PROCESS	-1	869	f
2026-12-26	SUCCESS_SENT	1	869	f
2026-12-26	NOT_YET_SENT	1	871	f
2026-12-26	NOT_YET_SENT	-1	872	f
2026-12-26	IN_PROCESS	1	872	f
2026-12-26	IN_PROCESS	-1	874	f
2026-12-26	SUCCESS_SENT	1	874	f
2026-12-26	NOT_YET_SENT	1	879	f
2026-12-26	NOT_YET_SENT	-1	881	f
2026-12-26	IN_PROCESS	1	881	f
2026-12-26	IN_PROCESS	-1	882	f
2026-12-26	SUCCESS_SENT	1	882	f
2026-12-26	NOT_YET_SENT	1	883	f
2026-12-26	NOT_YET_SENT	-1	884	f
2026-12-26	IN_PROCESS	1	884	f
2026-12-26	IN_PROCESS	-1	885	f
2026-12-26	SUCCESS_SENT	1	885	f
2026-12-26	NOT_YET_SENT	1	887	f
2026-12-26	NOT_YET_SENT	-1	888	f
2026-12-26	IN_PROCESS	1	888	f
2026-12-26	IN_PROCESS	-1	889	f
2026-12-26	SUCCESS_SENT	1	889	f
2026-12-26	NOT_YET_SENT	1	916	f
2026-12-26	NOT_YET_SENT	-1	919	f
2026-12-26	IN_PROCESS	1	919	f
2026-12-26	FAILED_NOT_RETRYABLE	1	928	f
2026-12-26	IN_PROCESS	-1	928	f
2026-12-26	NOT_YET_SENT	1	934	f
2026-12-26	NOT_YET_SENT	-1	935	f
2026-12-26	IN_PROCESS	1	935	f
2026-12-26	FAILED_NOT_RETRYABLE	1	936	f
2026-12-26	IN_PROCESS	-1	936	f
2026-12-26	NOT_YET_SENT	1	941	f
2026-12-26	NOT_YET_SENT	-1	946	f
2026-12-26	IN_PROCESS	1	946	f
2026-12-26	NOT_YET_SENT	1	947	f
2026-12-26	IN_PROCESS	-1	947	f
2026-12-26	NOT_YET_SENT	1	955	f
2026-12-26	NOT_YET_SENT	1	957	f
2026-12-26	NOT_YET_SENT	1	959	f
2026-12-26	NOT_YET_SENT	1	961	f
2026-12-26	NOT_YET_SENT	1	963	f
2026-12-26	NOT_YET_SENT	-1	965	f
2026-12-26	CANCELED	1	965	f
2026-12-26	NOT_YET_SENT	1	966	f
2026-12-26	NOT_YET_SENT	1	968	f
2026-12-26	NOT_YET_SENT	1	970	f
2026-12-26	NOT_YET_SENT	1	972	f
2026-12-26	NOT_YET_SENT	1	974	f
2026-12-26	NOT_YET_SENT	-1	976	f
2026-12-26	CANCELED	1	976	f
2026-12-26	NOT_YET_SENT	2	977	f
2026-12-26	NOT_YET_SENT	1	979	f
\.


--
-- Data for Name: test_email; Type: TABLE DATA; Schema: postrider; Owner: -
--

COPY postrider.test_email (id, provider, sender, recipient, sent_at, accepted, provider_message_id, failure_kind, cause, reply, awaited_until, delivered, bounce_reply) FROM stdin;
01a2b3c5-82f6-77b5-9311-d33dc03b6261	gateway	shop@example.com	provider-tests@example.com	2026-12-26 19:13:15.571665+00	t	gateway-Postrider test of provider gateway	\N		accepted: 200	2026-12-26 19:43:15.648789+00	\N	
01a2b3c5-8316-716e-abc3-b7e2f165f7b5	halted	shop@example.com	provider-tests@example.com	2026-12-26 19:13:15.616179+00	t	halted-Postrider test of provider halted	\N		accepted: 200	\N	\N	
01a2b3c5-833f-739a-99ab-3133b2b047df	leaving	shop@example.com	provider-tests@example.com	2026-12-26 19:13:15.616351+00	t	leaving-Postrider test of provider leaving	\N		accepted: 200	\N	\N	
01a2b3c5-838e-7737-bcca-6b4f8bc0ec39	relay	shop@example.com	provider-tests@example.com	2026-12-26 19:13:15.664412+00	t	\N	\N		accepted: 250 2.0.0 kept as relay-1	\N	\N	
01a2b3c5-83e6-7c4b-88f2-bfc427becf4e	second	shop@example.com	provider-tests@example.com	2026-12-26 19:13:15.759006+00	t	second-Postrider test of provider second	\N		accepted: 200	\N	\N	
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
shop	0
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
t	table	\\xa40887fecf554ffda14275e7b9f54cdcdd4b4f1d7dd94024bd9f23ce19117e81
\.


--
-- Data for Name: request; Type: TABLE DATA; Schema: postrider_intake; Owner: -
--

COPY postrider_intake.request (id, created_at, body) FROM stdin;
\.


--
-- Name: audit_log_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.audit_log_id_seq', 3, true);


--
-- Name: delivery_event_position_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.delivery_event_position_seq', 1, false);


--
-- Name: event_ordinal; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.event_ordinal', 20, true);


--
-- Name: lane_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.lane_id_seq', 3, true);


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


