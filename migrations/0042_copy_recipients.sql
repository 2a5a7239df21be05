-- Which recipients of the first message a copy is for, and whether they may get a further one.
--
-- Why: a bulk resend and the automatic one send each recipient one copy at most, whatever their filters are.
--
-- Safe while an older version runs: it leaves `recipients` null, so its copies count for all recipients.

alter table copy_link
    -- Places in the first message's `recipients`, from 0. If set, the link was committed together with its copy.
    add column recipients smallint[],
    -- Whether the copy is to stay the only one for these recipients.
    add column is_exclusive boolean not null default false;
