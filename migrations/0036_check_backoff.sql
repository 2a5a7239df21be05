-- What processes must share about a provider beyond its last check: a sandbox, a denied check, and refused logins.
--
-- Why: a sandbox accepts emails, so only a check can end that finding. Denied calls raise alarms, and refused logins get
-- an address banned, whichever process makes them.
--
-- Safe while an older version runs: it neither reads nor writes these columns. Its logins are not counted.

alter table provider_check
    -- When a check last showed that the account is a sandbox. Null once a check has passed.
    add column sandbox_at timestamptz,
    -- Set if the credentials may not make a check: no regular one is due before this time.
    add column next_check_at timestamptz,
    -- The latest series of refused logins: how many, and when the first and the last one were refused.
    add column refused_logins integer not null default 0,
    add column first_login_refused_at timestamptz,
    add column last_login_refused_at timestamptz;
