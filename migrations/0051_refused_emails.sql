-- The emails that were refused, without their bodies.
--
-- Why: many applications ignore a refusal, and an operator has to find out which emails were lost. They are not rows of
-- message, where older versions and the users of the view outbox would take them for accepted emails.
--
-- Safe while an older version runs: it does not use the table. What it refuses is missing here, and its erasures and
-- its cleanup leave these rows alone.

-- A text that the request did not have, or that was not read before the refusal, is empty.
create table refused_email (
    -- A UUID of version 7, so it sorts by time.
    id uuid primary key,
    refused_at timestamptz not null,
    client text not null,
    protocol text not null,
    -- The reason code, and the text that the client was told.
    reason text not null,
    detail text not null,
    -- Whether the same request could succeed later.
    is_temporary boolean not null,
    -- The addresses may be invalid.
    sender text not null,
    recipients text[] not null,
    -- Reply-To and the other addresses by which an erasure finds the email.
    other_addresses text[] not null,
    subject text not null,
    message_id_header text not null,
    idempotency_key text not null,
    correlation_id text not null,
    -- The texts that a search compares, case-folded.
    search_text text not null
) with (vacuum_truncate = false);

-- The number of rows is limited for each client and reason.
create index refused_email_by_client on refused_email (client, reason, id);
