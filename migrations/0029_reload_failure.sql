-- A process records with its heartbeat why it could not reload its settings, so that the console of any process shows it.
--
-- Safe while an older version runs: it neither reads nor writes these columns. No row is rewritten.

alter table dispatcher
    add column reload_error text,
    add column reload_failed_at timestamptz;
