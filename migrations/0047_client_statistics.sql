-- How many emails of each client were accepted, have bounced and were refused in the last 24 hours.
--
-- Why: the overview shows which application has sent what. Counting the rows of message would take too long, and a
-- refused email has none.
--
-- Safe while an older version runs: it does not use the table. What it accepts and refuses, and the bounces that it
-- receives, are missing here.

-- Like statistics_provider, it has intervals of three lengths.
create table statistics_client (
    -- The length of the interval in minutes, and its first minute since 1970.
    step bigint not null,
    minute bigint not null,
    client text not null,
    -- Why the emails in `refused` were refused. Empty in the row that has the other two counts.
    reason text not null,
    accepted bigint not null,
    -- The bounces of the emails that were accepted in the interval, whenever they arrive.
    bounced bigint not null,
    refused bigint not null,
    primary key (step, minute, client, reason)
) with (vacuum_truncate = false);
