-- Lets a bounce or a delay wait in `withheld_bounce` until the outcome of its attempt is stored.
--
-- Why: a provider posted a bounce and then answered 503. The bounce counted against the backup, which had sent the email.
--
-- Safe while 0.18.0 runs: it does not name the column, and reads the table only for a confirmation. No table is
-- rewritten.

-- Migration 0106 needs these tables in the same transaction. An accept locks them before `tally`, so in the other order
-- the two would wait for each other until the lock timeout.
lock table lane, message;

alter table withheld_bounce add column detail text;

create index withheld_bounce_awaiting_outcome on withheld_bounce (message_id) where detail is not null;

comment on table withheld_bounce is
    'Bounces that wait for the outcome of their attempt, or after a server error for a confirmation. Those that count then move to delivery_event. A row without a bounce_reason is a delay.';
comment on column withheld_bounce.detail is 'Its text, while it waits for the outcome. Null while it waits for a confirmation.';
