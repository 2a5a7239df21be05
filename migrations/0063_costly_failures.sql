-- Since when a provider's emails fail, and whether its last failed email and check were costly: they took a second or
-- more, left the outcome unknown or lost the email.
--
-- Why: emails ask a provider with costly failures last. A single failure must move traffic only briefly, and a series
-- of them for longer.
--
-- Safe while an older version runs: it names the columns that it reads and writes. For the failures that it records,
-- these columns keep their earlier values.

alter table provider_traffic
    add column failing_since timestamptz,
    add column is_failure_costly boolean not null default false;

alter table provider_check add column is_failure_costly boolean not null default false;
