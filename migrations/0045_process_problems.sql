-- A process records with its heartbeat the problems that only it can see, so that every process lists them.
--
-- Safe while an older version runs: it neither reads nor writes the column. No row is rewritten.

alter table dispatcher
    -- An array of `StoredProblem`; null if there is none.
    add column problems jsonb;
