-- Logical replication needs a publication that is older than the slot. It has no tables.
do $$
begin
    if not exists (select from pg_catalog.pg_publication where pubname = 'postrider_intake') then
        create publication postrider_intake;
    end if;
end;
$$;

update postrider_intake.installation set reader = 'log' where reader <> 'log';

-- A slot cannot be created in a transaction that has written. After the commit, run this:
