-- The senders that a provider's account has validated: addresses, and *@domain for a whole domain. Null if the provider
-- refuses other senders itself, or if they are not known.
--
-- Why: some providers accept an email from any other address, and discard it. One process checks, and all must know.
--
-- Safe while an older version runs: it does not know the column, and its checks leave it as it is.

alter table provider_check add column senders text[];
