-- The caller's metadata of a message, beside its content.
--
-- Why: statuses and events return it, also after the body has been removed, and without reading the content store.
--
-- Safe while an older version runs: it leaves the column null, its retention copies the column, and the trigger makes
-- its erasure clear it. No row is rewritten.

-- A `postrider.stored.v1.Content` with only `metadata`. It is empty if there is none, or the email is sensitive.
alter table message
    add column metadata bytea,
    alter metadata set storage main;

-- Returns the content that has a message's metadata. For a row of an older version, that is its whole content. The
-- limits bound the memory and the decompression of a call that reads many messages.
create function stored_metadata(metadata bytea, size_bytes bigint, content bytea) returns bytea
language sql immutable parallel safe
as $$
    select case
        when metadata is not null then metadata
        when octet_length(content) <= 32 * 1024 and size_bytes <= 256 * 1024 then content
        else ''
    end
$$;

-- The cost of reading a message for a list, in bytes of content. Metadata counts more, because all of it reaches the
-- process, and only the beginning of the content does.
create function read_cost(content_bytes bigint, metadata_bytes bigint) returns bigint
language sql immutable parallel safe
as $$
    select content_bytes + 16 * coalesce(metadata_bytes, 0)
$$;

create function erase_metadata() returns trigger
language plpgsql
as $$
begin
    new.metadata := '';
    return new;
end
$$;

-- In every version, only an erasure sets `tags`.
create trigger erase_metadata before update of tags on message
for each row when (new.tags = '{}') execute function erase_metadata();
