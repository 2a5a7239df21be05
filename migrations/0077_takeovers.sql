-- When a backup last had taken over all recent emails of a provider.
--
-- Why: a relay that refuses every email passes its checks, and must not be shown as working. That is no failure either,
-- since wrong addresses look the same.
--
-- Safe while an older version runs: it does not know the column, and still finds its count of deferrals.

alter table provider_traffic add column refused_all_at timestamptz;

comment on column pending.deferred_by is 'Only for versions up to 0.10: the provider that last deferred a recipient.';
comment on column pending.deferrals is 'Only for versions up to 0.10: in how many rounds deferred_by has deferred it.';
