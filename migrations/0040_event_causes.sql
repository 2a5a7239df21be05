-- Whose fault a bounce or a delay is, and the blocked emails that are sent again by themselves.
--
-- Why: the reason BLOCKED also covers refusals that would follow the email to any provider. Only an event with a cause
-- shows that another provider may get it through.
--
-- Safe while an older version runs: it stores its events without a cause, and does not use the tables.

-- IP, AUTHENTICATION or ACCOUNT. It is no enum, so that a later version can add values.
alter table delivery_event add column cause text;

-- When the provider last reported that the account is suspended.
alter table provider_traffic add column suspended_at timestamptz;

-- One row while a client has `policy.resend_blocked`.
create table resend_cursor (
    is_only boolean primary key default true check (is_only),
    -- Up to which `delivery_event.position` bounces were added to `blocked_recipient`.
    position bigint not null,
    -- When a process may begin the next run.
    due_at timestamptz not null
) with (vacuum_truncate = false);

-- A recipient whose email has bounced with a cause. After its copy is sent, the row counts for the limit of its domain.
create table blocked_recipient (
    message_id uuid not null,
    recipient_index smallint not null,
    domain text not null,
    bounced_at timestamptz not null,
    -- These two are null while the recipient waits for its copy.
    copy_id uuid,
    copied_at timestamptz,
    primary key (message_id, recipient_index)
) with (vacuum_truncate = false);
