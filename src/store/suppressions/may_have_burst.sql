-- Whether a domain has had $2 bounces within an hour, since the time $1 ago. Without that, `bursts.sql` finds nothing,
-- and this statement opens no partition.
select exists (
    select
    from (
        select count(*) over (
            partition by domain
            order by created_at
            range between '30 minutes' preceding and '30 minutes' following
        ) as nearby
        from (
            select split_part(address, '@', -1) as domain, created_at
            from suppression
            where reason = 'BOUNCE'
                and provider is not null
                and created_at > now() - $1::interval
                and import_id is null
            order by created_at desc
            limit 20000
        ) as newest
    ) as recent
    where nearby >= $2::bigint
) as "may_have_burst!"
