-- Erases messages that contain an address. It removes their content, the address in every column, and the providers'
-- replies. It keeps the record of each attempt: the time, the provider, the class and the code. Returns how many
-- messages were erased, and how many were skipped because they are still to be sent.
--
-- The rows of `pending` are locked before this statement begins, so that it sees the latest state of each message. A
-- failed message is canceled, so that no version retries it.
--
-- An idempotency key that contains the address is deleted, and with it the protection against a retried call. Other
-- keys stay, so that a retried call does not send the message again.
--
--  $1      the messages
--  $2, $3  the lowest and the highest id, so that only the partitions between them are read
--  $4      the pattern of the address
--  $5      its replacement
--  $6      the pattern of a text that contains it
with input as materialized (
    select
        wanted.id,
        exists (
            select
            from pending
            where pending.id = wanted.id
                and pending.due_at is not null
        ) as is_to_be_sent
    from unnest($1::uuid[]) as wanted (id)
),
candidates as materialized (
    select id
    from input
    where not is_to_be_sent
),
erased as (
    update message
    set
        sender = case when message.sender ~ $4 then $5 else message.sender end,
        -- The number of recipients stays the same, because verdicts refer to them by position.
        recipients = array(
            select case when each.recipient ~ $4 then $5 else each.recipient end
            from unnest(message.recipients) with ordinality as each (recipient, ordinal)
            order by each.ordinal
        ),
        -- The caller chooses these values, so they may identify the person.
        tags = '{}',
        metadata = '',
        tracestate = '',
        correlation_id = case
            when message.correlation_id ~ $6 then message.id::text
            else message.correlation_id
        end,
        idempotency_key = case
            when message.idempotency_key ~ $6 then null
            else message.idempotency_key
        end,
        size_bytes = 0,
        content = ''
    from candidates
    where message.id = candidates.id
        and message.id >= $2
        and message.id <= $3
    returning message.id
),
cleared_history as (
    update event
    set
        detail = null,
        verdicts = (
            select jsonb_agg(each.verdict || '{"detail": ""}' order by each.ordinal)
            from jsonb_array_elements(event.verdicts) with ordinality as each (verdict, ordinal)
        ),
        provider_message_id = case
            when event.provider_message_id ~ $6 then null
            else event.provider_message_id
        end,
        last_provider_message_id = case
            when event.last_provider_message_id ~ $6 then null
            else event.last_provider_message_id
        end
    from candidates
    where event.message_id = candidates.id
        and event.message_id >= $2
        and event.message_id <= $3
),
cleared_delivery as (
    update delivery_event
    set
        recipient = case when recipient ~ $4 then $5 else recipient end,
        detail = ''
    where message_id = any (array(select id from candidates))
),
cleared_withheld as (
    update withheld_bounce
    set detail = ''
    where message_id = any (array(select id from candidates))
        and detail is not null
),
canceled as (
    update pending
    set
        cancel_requested = true,
        provider_message_id = case
            when pending.provider_message_id ~ $6 then null
            else pending.provider_message_id
        end
    from candidates
    where pending.id = candidates.id
),
deleted_key as (
    delete from idempotency
    using candidates
    where idempotency.message_id = candidates.id
        and idempotency.key ~ $6
)
select
    (select count(*) from erased) as "erased!",
    (select count(*) from input where is_to_be_sent) as "to_be_sent!"
