-- Since when a lane has been paused.
--
-- Why: an operator who finds a paused lane in the console needs to know for how long it has sent nothing.
--
-- Safe while an older version runs: the time is set by a trigger, so it is right whichever version pauses the lane.

-- Null while the lane is not paused, and for a pause that began before this migration.
alter table lane add column paused_since timestamptz;

create function set_paused_since() returns trigger
language plpgsql
as $$
begin
    if tg_op = 'INSERT' or new.paused <> old.paused then
        new.paused_since := case when new.paused then now() end;
    end if;
    return new;
end
$$;

create trigger set_paused_since before insert or update on lane for each row execute function set_paused_since();
