-- Installs or upgrades postrider_intake.send_email. Run it in one transaction.
create schema if not exists postrider_intake;

-- A schema that was loaded from a dump without data is not a first installation, and keeps its grants.
do $$
begin
    perform set_config(
        'postrider_intake.is_first_installation', (to_regclass('postrider_intake.request') is null)::text, false);
end;
$$;
