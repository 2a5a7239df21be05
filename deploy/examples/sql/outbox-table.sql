-- A typical outbox table, on which you can try replace-outbox.sql.
create table outbox (
    id bigint generated always as identity primary key,
    -- The worker sends the rows that are NOT_YET_SENT or REQUIRED_RESEND, and then sets SUCCESS_SENT or FAILED.
    status text not null default 'NOT_YET_SENT',
    recipient text,
    subject text,
    pdf bytea,
    -- The earliest time to send it, in UTC. Null means immediately.
    send_at timestamp,
    created_at timestamptz not null default now()
);
