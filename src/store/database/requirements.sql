-- Reads what the server supports, what the role may do, and who else can read the tables in the schema $1.
select
    current_setting('server_version_num')::integer / 10000 as "version!",
    quote_ident(current_database()) as "database!",
    quote_ident(current_user) as "role!",
    exists (select from pg_settings where name = 'default_toast_compression' and 'lz4' = any (enumvals)) as "has_lz4!",
    has_database_privilege(current_database(), 'temporary') as "has_temporary!",
    coalesce(
        has_schema_privilege(schema.oid, 'create'),
        has_database_privilege(current_database(), 'create')
    ) as "may_create_tables!",
    -- Supabase serves the tables that `anon` and `authenticated` may read to the internet. Default privileges count too,
    -- since they apply to each day's tables.
    (
        select string_agg(distinct case when grantee = 0 then 'every role' else pg_get_userbyid(grantee)::text end, ', ')
        from (
            select relacl
            from pg_class
            where relnamespace = schema.oid and relname in ('message', 'outbox')
            union all
            select defaclacl
            from pg_default_acl
            where pg_get_userbyid(defaclrole) = current_user
                and defaclnamespace in (0, schema.oid)
                and defaclobjtype = 'r'
        ) as lists (list), aclexplode(list)
        where privilege_type = 'SELECT'
            and (grantee = 0 or pg_get_userbyid(grantee) in ('anon', 'authenticated'))
            and exists (select from aclexplode(schema.nspacl) as usage
                where usage.privilege_type = 'USAGE' and usage.grantee in (0, aclexplode.grantee))
    ) as readers
from (select) as one_row
left join pg_namespace as schema on nspname = $1
