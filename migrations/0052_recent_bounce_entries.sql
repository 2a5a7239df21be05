-- An index on the entries of the suppression list that providers' bounces have added, by their time.
--
-- Why: the list of problems looks for a domain that has rejected many good addresses, and must not read all entries.
--
-- Safe while an older version runs: it adds only an index. Building it reads the list once. Meanwhile the list can be
-- read, so emails are accepted and sent, and changes to the list wait.

create index suppression_bounced on suppression (created_at) where reason = 'BOUNCE' and provider is not null;
