-- When an idempotency key expires, and the fingerprint that stays of a sensitive email.
--
-- Why: a key that Postrider derives from a submitted email must only catch a client's retry, not the same email days
-- later. And the fingerprint of a sensitive email would let anybody test guesses of its body after that is removed.
--
-- Safe while an older version runs: it leaves both columns null, and its keys count as long as their messages. It
-- refuses the retry of a sensitive email whose fingerprint was replaced, so nothing is sent twice.

alter table idempotency
    -- Null: the key counts as long as its message is kept. Otherwise it also ends when the message ends unsent.
    add column expires_at timestamptz,
    -- Of a sensitive email: the fingerprint without the body. It replaces `fingerprint` when the body is removed.
    add column redacted_fingerprint bytea;
