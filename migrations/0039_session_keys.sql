-- The key with which a session of the console began.
--
-- Why: the sessions of a key that leaves the settings are removed, so that they stay ended if the key is put back.
--
-- Safe while an older version runs: it leaves the column null, and such a session ends as it does in that version.

-- A hash of the key's hash. The latter signs cookies, so it is not stored.
alter table console_session add column key_id bytea;
