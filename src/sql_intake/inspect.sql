-- Reads how the SQL function is installed, the age of the oldest waiting request, and the state of the replication slot
-- if there is one.
select
    not current_setting('transaction_read_only')::boolean as takes_writes,
    installation.reader = 'log' is true as uses_log,
    installation.secret,
    exists (select from pg_publication where pubname = 'postrider_intake') as has_publication,
    (
        select min(name)
        from unnest('{request,installation}'::text[]) as name,
            lateral (
                select
                    bool_or(permissive = 'PERMISSIVE' and cmd = 'ALL' and qual = 'true') as one_allows_all,
                    bool_or(permissive = 'RESTRICTIVE') as one_restricts
                from pg_policies
                where schemaname = 'postrider_intake'
                    and tablename = name
                    and exists (
                        select from unnest(roles) as role
                        where case when role = 'public' then true else pg_has_role(role, 'usage') end
                    )
            ) as policies
        where row_security_active('postrider_intake.' || name) and (one_allows_all and not one_restricts) is not true
    ) as table_with_hidden_rows,
    (
        select extract(epoch from clock_timestamp() - created_at)::bigint
        from postrider_intake.request
        order by id
        limit 1
    ) as oldest_seconds,
    case when slot.slot_name is not null then (pg_current_wal_flush_lsn() - '0/0')::bigint end as end_lsn,
    slot.slot_name::text,
    case when slot.slot_name is not null then (pg_control_system()).system_identifier end as system_identifier,
    (slot.confirmed_flush_lsn - '0/0')::bigint as confirmed_lsn,
    (pg_current_wal_lsn() - slot.restart_lsn)::bigint as retained_bytes,
    slot.safe_wal_size,
    slot.wal_status = 'lost' is true as is_lost,
    slot.active_pid,
    (select application_name from pg_stat_activity where pid = slot.active_pid) as application_name
-- Always return one row, even if `installation` is empty, as it is after restoring a schema-only dump.
from (select) as one_row
left join postrider_intake.installation on true
left join pg_replication_slots as slot
    on slot.slot_name = 'postrider_intake_' || slot.datoid
    and slot.database = current_database()
    -- This column is null while the slot is being created.
    and slot.confirmed_flush_lsn is not null
