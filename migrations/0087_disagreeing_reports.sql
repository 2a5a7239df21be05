-- What decides between a delivery and a bounce, and whether a blocked email may still get a copy.
--
-- Why: a bounce about one member of an alias must not undo the delivery to the others, and an erasure removes the text
-- that shows this. A permanent bounce overrules a delivery that its provider has stamped later by another clock. A
-- process that answers a caller must know for which clients the job in another process sends copies.
--
-- Safe while an older version runs: it does not write the columns. So its bounces count as the recipient's own, and the
-- cursor keeps the clients that this version last stored. The view keeps its columns. No row is rewritten.

alter table delivery_event add column is_about_other_address boolean;

comment on column delivery_event.is_about_other_address is
    'Whether the bounce says that another address than the recipient does not exist. Null means no.';

alter table resend_cursor add column resends_by_default boolean, add column exceptions text[];

comment on column resend_cursor.resends_by_default is
    'Whether the job sends copies for all clients except `exceptions`, or only for those. Null means for all.';

create or replace view outbox as
select
    message.id,
    message.client,
    coalesce(pending.status, final.status) as status,
    message.accepted_at,
    pending.due_at,
    coalesce(pending.attempts, final.attempts) as attempts,
    coalesce(pending.rounds, final.rounds) as rounds,
    coalesce(pending.last_provider, final.last_provider, final.provider) as last_provider,
    coalesce(pending.last_class, final.last_class, final.class) as last_outcome,
    coalesce(pending.last_code, final.last_code, final.code) as last_code,
    coalesce(pending.provider_message_id, final.last_provider_message_id, final.provider_message_id)
        as provider_message_id,
    coalesce(pending.last_attempt_at, final.last_attempt_at, case when final.provider is not null then final.at end)
        as last_attempt_at,
    final.finished_at,
    message.correlation_id,
    message.document_type,
    -- For each recipient the kind of its latest event, or null. The order is that of `delivery::latest_event`.
    array(
        select (
            select reported.kind::text
            from delivery_event as reported
            where reported.message_id = message.id
                and reported.recipient_index = nth
            order by
                reported.kind in ('COMPLAINED', 'UNSUBSCRIBED') desc,
                reported.kind <> 'DELAYED' desc,
                reported.kind = 'DELIVERED' and bool_or(
                    reported.permanent is true and reported.is_about_other_address is not true
                ) over (partition by reported.provider),
                reported.occurred_at desc,
                reported.kind in ('BOUNCED', 'COMPLAINED') desc
            limit 1
        )
        from generate_series(0, cardinality(message.recipients) - 1) as nth
        order by nth
    ) as delivery
from message
left join pending
    on pending.id = message.id
left join event as final
    on final.message_id = message.id
    and final.status is not null;
