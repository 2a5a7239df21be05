-- When a backup last had taken over all recent emails of a provider.
--
-- Why: a relay that refuses every email passes its checks, and must not be shown as working. That is no failure either,
-- since wrong addresses look the same.
--
-- Safe while an older version runs: it does not know the column.

alter table provider_traffic add column refused_all_at timestamptz;

comment on column pending.deferred_by is 'A provider that deferred a recipient in the last round.';
comment on column pending.deferrals is 'Only versions up to 0.10 read it: in how many rounds deferred_by has deferred it.';
comment on column pending.ask_first is 'Whether provider is tried before the others, as when it may have the message.';
