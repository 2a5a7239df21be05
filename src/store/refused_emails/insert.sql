-- Stores refusals. Running it twice stores them once.
--
--  $1  the rows, as a JSON array of objects
insert into refused_email (
    id, refused_at, client, protocol, reason, detail, is_temporary, sender, recipients, other_addresses, subject,
    message_id_header, idempotency_key, correlation_id, search_text
)
select
    id, refused_at, client, protocol, reason, detail, is_temporary, sender, recipients, other_addresses, subject,
    message_id_header, idempotency_key, correlation_id, search_text
from jsonb_populate_recordset(null::refused_email, $1::text::jsonb)
on conflict do nothing
