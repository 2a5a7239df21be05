-- The checks that run in the caller's transaction. They refuse only requests that are too large, or that are invalid
-- whatever Postrider's settings are. An error names the field but not its value, since errors are logged.
--
-- These functions run with the settings and the privileges of `send_email`. They keep few copies of bodies and
-- attachments in variables, since that is memory of the caller's server. The script has no question mark, which some
-- migration tools replace.

create or replace function postrider_intake.refuse(field text, problem text) returns void
language plpgsql as $$
begin
    raise invalid_parameter_value using message = format('invalid email request: %s %s', field, problem), column = field;
end
$$;

-- Checks the names and types of an object's fields. `types` maps each field's name in the contract to its JSON types.
-- Returns the object with camel-case names converted to those of the contract, without null values, and without the
-- fields that can be large.
create or replace function postrider_intake.read_object(object jsonb, path text, types jsonb) returns jsonb
language plpgsql as $$
declare
    fields jsonb;
    json_key text;
    name text;
    type text;
begin
    if jsonb_typeof(object) is distinct from 'object' then
        perform postrider_intake.refuse(coalesce(path, 'request'), 'is not a JSON object');
    end if;
    fields := object - '{email,text,html,attachments,content}'::text[];
    for json_key in select jsonb_object_keys(object) loop
        name := json_key;
        type := jsonb_typeof(object -> json_key);
        if not jsonb_exists(types, name) and strpos(name, '_') = 0 then
            name := lower(regexp_replace(json_key, '([A-Z])', '_\1', 'g') collate "C");
        end if;
        if not jsonb_exists(types, name) then
            perform postrider_intake.refuse(concat_ws('.', path, left(json_key, 64)), 'is an unknown field');
        elsif type = 'null' then
            fields := fields - json_key;
        elsif strpos(types ->> name, type) = 0 then
            perform postrider_intake.refuse(
                concat_ws('.', path, name), format('has the type %s; expected %s', type, types ->> name));
        elsif name <> json_key and object -> name <> 'null' then
            perform postrider_intake.refuse(concat_ws('.', path, name), 'is given twice');
        elsif name <> json_key then
            fields := jsonb_set(fields - json_key, array[name], object -> json_key);
        end if;
    end loop;
    return fields;
end
$$;

create or replace function postrider_intake.check_line(line text, field text, max_characters integer) returns void
language plpgsql as $$
begin
    if length(line) > max_characters and getdatabaseencoding() <> 'SQL_ASCII' then
        perform postrider_intake.refuse(field, format('is longer than %s characters', max_characters));
    end if;
end
$$;

-- For the names that Postrider cannot repair, since two of them could become equal.
create or replace function postrider_intake.check_key(key text, field text) returns void
language plpgsql as $$
begin
    if key ~ '[\r\n]' then
        perform postrider_intake.refuse(field, 'has a line break');
    -- The second pattern needs UTF-8: in other encodings, its code points are other characters.
    elsif key ~ '[\x01-\x1f\x7f]' or getdatabaseencoding() = 'UTF8' and key ~ E'[\\x80-\\x9f\\x2028\\x2029]' then
        perform postrider_intake.refuse(field, 'has a control character, such as a tab');
    end if;
end
$$;

-- Only ASCII characters are checked: the rules for other scripts are left to Postrider.
create or replace function postrider_intake.check_mailbox(mailbox jsonb, path text) returns void
language plpgsql as $$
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
$$;

-- Returns the size of the content in bytes.
create or replace function postrider_intake.check_attachment(attachment jsonb, path text) returns bigint
language plpgsql as $$
declare
    -- The content is checked in parts, because matching a regular expression takes four bytes for each character.
    part_bytes constant integer := 262144;
    filename text := postrider_intake.read_object(attachment, path,
        '{"filename": "string", "content_type": "string", "content": "string", "content_id": "string"}') ->> 'filename';
    content bytea := convert_to(attachment ->> 'content', 'UTF8');
    ending bytea := substr(content, octet_length(content) - part_bytes);
    -- The size of the content without its base64 padding.
    size integer := octet_length(content) - octet_length(ending) + octet_length(rtrim(ending, E'= \r\n'::bytea));
    part text;
    digits bigint := 0;
begin
    -- Postrider decides about other empty files after the commit.
    if coalesce(size, 0) = 0 and (filename ~* '\.(pdf|docx|xlsx|zip)$'
        or filename ~* '\.(png|jpg)$' and coalesce(attachment ->> 'content_id', attachment ->> 'contentId', '') = '') then
        perform postrider_intake.refuse(path || '.content', 'is empty or missing; only a text file or an inline image may be empty');
    end if;
    for skipped in 0 .. coalesce(size, 0) - 1 by part_bytes loop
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

create or replace function postrider_intake.check_header(header jsonb, path text) returns void
language plpgsql as $$
begin
    header := postrider_intake.read_object(header, path, '{"name": "string", "value": "string"}');
    if coalesce(header ->> 'name', '') !~ '^[!-9;-~]+$' then
        perform postrider_intake.refuse(path || '.name', 'is not the name of a header');
    end if;
end
$$;

-- Checks each item of a list of the email. Returns the size of the attachments in bytes.
create or replace function postrider_intake.check_list(list jsonb, name text) returns bigint
language plpgsql as $$
declare
    path text;
    bytes bigint := 0;
begin
    for item_index in 0 .. jsonb_array_length(list) - 1 loop
        path := format('email.%s[%s]', name, item_index);
        if name = 'attachments' then
            bytes := bytes + postrider_intake.check_attachment(list -> item_index, path);
        elsif name = 'headers' then
            perform postrider_intake.check_header(list -> item_index, path);
        elsif name <> 'tags' then
            perform postrider_intake.check_mailbox(list -> item_index, path);
        elsif jsonb_typeof(list -> item_index) <> 'string' then
            perform postrider_intake.refuse(path, 'is not a string');
        else
            perform postrider_intake.check_line(list ->> item_index, path, 64);
        end if;
    end loop;
    return bytes;
end
$$;

-- Checks the email, except for the items of `attachments`. Returns the size of the bodies in bytes.
create or replace function postrider_intake.check_email(email jsonb) returns bigint
language plpgsql as $$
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
    elsif bytes = 0 and email #> '{attachments,0}' is null then
        perform postrider_intake.refuse('email.text', 'is empty, and so is email.html; at least one of them is required');
    end if;
    if jsonb_exists(fields, 'metadata') then
        for name, item in select * from jsonb_each(fields -> 'metadata') where value <> 'null' loop
            if jsonb_typeof(item) <> 'string' then
                perform postrider_intake.refuse('email.metadata', 'has a value that is not a string');
            end if;
            perform postrider_intake.check_key(name, 'email.metadata');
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

create or replace function postrider_intake.read_time(value text, field text) returns timestamptz
language plpgsql strict as $$
begin
    begin
        if value ~* '^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+|)( |)(Z|UTC|[+-]\d\d(:\d\d|\d\d|))$' then
            return value::timestamptz;
        end if;
    exception when data_exception then
        -- A day that does not exist, for example.
        null;
    end;
    perform postrider_intake.refuse(field, 'is not a time with a zone, like 2026-12-24T18:00:00Z');
end
$$;

create or replace function postrider_intake.check_times(request jsonb) returns void
language plpgsql as $$
declare
    send_at timestamptz := postrider_intake.read_time(request ->> 'send_at', 'send_at');
    expire_at timestamptz := postrider_intake.read_time(request ->> 'expire_at', 'expire_at');
begin
    if 'epoch' in (send_at, expire_at) then
        perform postrider_intake.refuse(
            case when send_at = 'epoch' then 'send_at' else 'expire_at' end,
            'is empty, which means 1970; pass a later time, or leave it out');
    elsif send_at > clock_timestamp() + interval '9600 hours' then
        perform postrider_intake.refuse('send_at', 'is more than 400 days ahead, which is the limit');
    elsif expire_at <= send_at then
        perform postrider_intake.refuse('expire_at', 'is not later than send_at');
    end if;
end
$$;

create or replace function postrider_intake.check_request(request jsonb) returns void
language plpgsql as $$
declare
    -- The default of Postrider's `policy.max_message_bytes`.
    max_bytes constant bigint :=
        coalesce(nullif(current_setting('postrider_intake.max_message_bytes', true), '')::bigint, 26214400);
    -- The limit of the whole request leaves room for base64 and for the other fields.
    max_request_bytes constant bigint := max_bytes * 7 / 5 + 1048576;
    fields jsonb := postrider_intake.read_object(request, null, '{
        "idempotency_key": "string", "email": "object", "send_at": "string", "expire_at": "string",
        "priority": "string or number", "unknown_outcome_policy": "string or number", "validate_only": "boolean",
        "correlation_id": "string", "ignore_suppression": "boolean", "sensitive": "boolean",
        "traceparent": "string", "tracestate": "string"}');
    bytes bigint;
begin
    if jsonb_typeof(request -> 'email') is distinct from 'object' then
        perform postrider_intake.refuse('email', 'is required');
    elsif pg_column_size(request -> 'email') > max_request_bytes then
        perform postrider_intake.refuse('email', format('is larger than %s bytes, which is the limit', max_bytes));
    elsif fields -> 'validate_only' = 'true' then
        perform postrider_intake.refuse('validate_only', 'is not supported here; roll the transaction back instead');
    elsif octet_length(fields ->> 'idempotency_key') > 256 then
        perform postrider_intake.refuse('idempotency_key', 'is longer than 256 bytes');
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
        perform postrider_intake.check_key(fields ->> 'idempotency_key', 'idempotency_key');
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
$$;
