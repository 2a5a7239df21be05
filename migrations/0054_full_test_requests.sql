-- A process that passes a full test to another one chooses the ID of its email, so that it can look up the delivery.
--
-- Safe while an older version runs: that sends the plain test email, which its answer shows.

-- Null unless the request is for a full test.
alter table provider_test_request add column full_email_id uuid;
