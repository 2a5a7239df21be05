-- Content that is compressed, or whose body is in an object store. It is written only while every running process
-- reads it.
--
-- Safe while an older version runs: it reads neither the columns nor the table, and leaves the columns null.

-- The highest `message.content_version` that the process reads.
alter table dispatcher add column content_version smallint;

-- Until when the message was last postponed because its content could not be read. It applies while it equals `due_at`,
-- so nothing has to clear it.
alter table pending add column postponed_until timestamptz;

-- The name of this outbox's folder in an object store. With a folder each, no outbox deletes the objects of another.
-- The first process with a store adds the row, so a copy of the database from before gets a folder of its own.
create table outbox_identity (
    id uuid primary key,
    -- The database that may delete objects in the folder; null until one does. A copy has the same folder, but not the
    -- messages that the original has accepted since.
    owner text
);

create unique index outbox_identity_has_one_row on outbox_identity ((true));
