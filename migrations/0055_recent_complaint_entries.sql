-- An index on the entries of the suppression list that providers' complaints have added, by their time.
--
-- Why: the list of problems counts the recipients who have complained in the last day, and must not read all entries.
--
-- Safe while an older version runs: it adds only an index. Building it reads the list once. Meanwhile the list can be
-- read, so emails are accepted and sent, and changes to the list wait.

create index suppression_complained on suppression (created_at) where reason = 'COMPLAINT' and provider is not null;
