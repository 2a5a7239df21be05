create table if not exists invoice (
    number text primary key,
    recipient text not null,
    pdf bytea not null,
    -- With it, even a late call continues the trace of the request that issued the invoice.
    traceparent text not null,
    -- Part of the idempotency key. Raise it when you correct the recipient.
    email_revision integer not null default 1,
    email_requested_at timestamptz not null default now(),
    -- Null until Postrider has accepted the email.
    message_id text,
    -- Postrider's result, or REFUSED if it did not accept the email.
    email_status text not null default 'PENDING',
    email_error text,
    -- When the job next looks at the email. Null once it has stopped polling.
    email_due_at timestamptz default now()
);

create index if not exists invoice_email_due on invoice (email_due_at)
    where (email_status = 'PENDING' or message_id is not null) and email_due_at is not null;
