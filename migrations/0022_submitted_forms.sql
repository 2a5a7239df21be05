-- The forms for a retry or a cancellation that a session of the console has submitted.
--
-- Why: a browser or a proxy can submit a form twice. Messages that failed in between would be retried a second time,
-- and those with an unknown outcome could arrive once more.
--
-- Safe while an older version runs: it does not use the column, and carries out a form each time it is submitted.

-- Their SHA-256 hashes, the latest first.
alter table console_session add column submitted_forms bytea[] not null default '{}';
