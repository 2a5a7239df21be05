-- Counts the attempts that may have sent a message, and its crashes. Records when a provider's checks have recovered.
--
-- Why: a provider that sends an email and answers 500 got it hundreds of times an hour. Crashes were counted together
-- with deferrals, so one crash could fail an email that had only been deferred.
--
-- Safe while an older version runs: it ignores the columns, so its own attempts are not counted. Messages that already
-- wait begin with a count of zero. No data changes.

-- Migration 0094 needs this table in the same transaction. An accept of 0.15.0 locks it before `pending`, so in the
-- other order the two would wait for each other until the lock timeout.
lock table sensitive_message;

alter table pending
    add column possible_copies jsonb,
    add column crashes integer not null default 0;

alter table provider_check add column recovered_at timestamptz;

-- Finds the few messages that keep a provider's problem open.
create index pending_possible_copies on pending (id)
where possible_copies is not null and failed_at is null and deferred_by is null;

comment on column pending.possible_copies is
    'The provider and the start of each attempt that may have sent the message, oldest first. Null: none. A retry by an operator clears it.';
comment on column pending.crashes is
    'How many of its attempts were interrupted by the loss of their process. A retry by an operator resets it.';
comment on column provider_check.recovered_at is 'When a check last began that ended better than the one before it.';
