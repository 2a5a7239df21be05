-- Stores which messages a confirmation page of the console has counted, and describes two more causes of a cancellation.
--
-- Why: the console compared only a count, so it sent copies to other people than its preview had named.
--
-- Safe while 0.18.0 runs: it does not know the table, and reads an unknown cause as CLOSED.

create table console_preview (
    cookie_hash bytea not null references console_session on delete cascade,
    form_hash bytea not null,
    created_at timestamptz not null default now(),
    messages uuid[] not null,
    primary key (cookie_hash, form_hash)
);

comment on table console_preview is 'The messages that the latest confirmation pages of a session have counted.';

comment on column event.cancel_cause is
    'What a cancellation meant: WITHDRAWN before anybody could get the email, CLOSED after a failure or in doubt, '
    'REPLACED by a copy, or ended by its APPLICATION. With AUTOMATIC_COPY or APPLICATION_TOO_LATE, it kept its status. '
    'Null before 0.18.0.';
