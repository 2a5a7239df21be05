-- A process that does not send through a provider passes the email of a notice to one that does, as it passes a test.
--
-- Safe while an older version runs: that takes such a request for a check without an email, which its answer shows.

-- {"from", "to", "subject", "text"}. Null for a test.
alter table provider_test_request add column notice jsonb;
