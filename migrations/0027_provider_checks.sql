-- Whether each provider works: its last check, its last emails, and the test emails that were sent through it.
--
-- Why: a provider that carries nothing can be broken for weeks, and nobody knows until it is needed.
--
-- Safe while an older version runs: it uses none of these tables. The emails that it sends are not noted here, and the
-- events that it receives for a test email are not matched with it.

create table provider_check (
    provider text primary key,
    -- The chains that have it, for processes without providers in their settings.
    chains text[] not null default '{}',
    -- A hash of the settings that identify its account, without passwords, and when a process last changed them.
    -- Earlier successes do not count.
    account bytea,
    account_changed_at timestamptz,
    -- When a process last took the right to check it, and to send it the regular test email.
    check_claimed_at timestamptz,
    email_claimed_at timestamptz,
    -- The last check: when it began, and PASSED, FAILED or INCONCLUSIVE.
    checked_at timestamptz,
    result text,
    -- Of a failed check: the step, the step with its cause, which may be logged, and the provider's reply.
    failed_step text not null default '',
    cause text not null default '',
    reply text not null default '',
    -- When a check last passed, last failed, and last passed as the first one with a process's settings.
    passed_at timestamptz,
    failed_at timestamptz,
    first_passed_at timestamptz,
    -- When an operator last set it to `on`. Earlier failures do not count.
    cleared_at timestamptz
) with (vacuum_truncate = false);

-- Written with the statistics, every few seconds.
create table provider_traffic (
    provider text primary key,
    accepted_at timestamptz,
    -- The last attempt that failed because of the provider or our account.
    failed_at timestamptz,
    failure_kind text,
    failure_cause text,
    -- The messages of the last failed attempts, newest first. The replies stand only in `event`, where they are erased.
    failed_messages uuid[] not null default '{}'
) with (vacuum_truncate = false);

-- A row is added before the email is sent, since its events can arrive before the provider's answer.
create table test_email (
    id uuid primary key,
    provider text not null,
    sender text not null,
    recipient text not null,
    sent_at timestamptz not null,
    -- Null until the provider has answered.
    accepted boolean,
    provider_message_id text,
    failure_kind text,
    cause text not null default '',
    reply text not null default '',
    -- Until when an event has to report its delivery. Null: the provider reports none.
    awaited_until timestamptz,
    -- True: it was delivered. False: it bounced, with this reply.
    delivered boolean,
    bounce_reply text not null default ''
) with (vacuum_truncate = false);

create index test_email_by_provider on test_email (provider, sent_at);

-- A test that a process asks of those that send through the provider. It is deleted when it has been answered.
create table provider_test_request (
    id uuid primary key,
    provider text not null,
    requested_at timestamptz not null default now(),
    -- Null for a test without an email.
    sender text,
    recipient text,
    is_claimed boolean not null default false,
    -- The answer: [{"name", "result", "detail"}].
    steps jsonb
) with (vacuum_truncate = false);
