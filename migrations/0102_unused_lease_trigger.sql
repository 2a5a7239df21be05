-- Drops what only 0.16.0 uses.
--
-- Safe while 0.17.0 runs: it does not name the column, and a message that it holds after a restore is never
-- IN_PROCESS. No table is rewritten.

alter table dispatcher drop column content_version;

drop trigger end_restored_lease on pending;
drop function end_restored_lease;

comment on function erase_metadata is 'A trigger that erases the metadata of a message with its tags. Only 0.17.0 needs it.';
comment on function set_paused_since is 'A trigger that records when a lane was paused. Only 0.17.0 needs it.';
