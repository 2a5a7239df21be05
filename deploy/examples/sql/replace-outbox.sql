-- Replaces the worker of the table in outbox-table.sql with a trigger. docs/replace-your-outbox.md explains it.
--
-- Stop the worker first. The application can keep running. Adapt the lines marked ADAPT, and run this file once, as a
-- role that owns the table and may call send_email. If `status` is an enum or has a check, first allow the values
-- HANDED_OVER and NEEDS_REVIEW. To switch again after going back, drop the function and leave out the `alter table`.

begin;

-- This sends nothing. If the role may not call the function, it fails here, and not in a customer's order.
savepoint permission_check;
select postrider_intake.send_email('{"email": {
    "from": {"address": "shop@example.com"}, "to": [{"address": "ada@example.org"}], "text": "Never sent."}}');
rollback to permission_check;

-- The application's use of the table waits from here to the commit. If a long transaction holds the table, the file
-- fails and changes nothing: run it again.
set local lock_timeout = '10s';
alter table outbox add column message_id uuid, add column review_reason text;

-- The worker may have sent these rows without recording it: those that it has claimed, and the batch that it has read.
update outbox
set status = 'NEEDS_REVIEW', review_reason = 'the worker may have sent it'
where status = 'IN_PROCESS' or id in (
    -- ADAPT: use the worker's own query. The limit must cover the batches of all workers. Leave a margin for rows that
    -- were committed late or became due since. Use 0 if the worker ended between batches.
    select id
    from outbox
    where status in ('NOT_YET_SENT', 'REQUIRED_RESEND') and (send_at is null or send_at at time zone 'UTC' <= now())
    order by id
    limit 10
);

-- It runs with its owner's rights, so the application's role needs no further grant.
create function hand_over_email() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp
as $$
declare
    -- ADAPT: Postrider refuses a time without a zone.
    send_at timestamptz := new.send_at at time zone 'UTC';
    new_message_id uuid;
    reason text;
begin
    -- ADAPT: Postrider cannot know that an email needs a PDF, or is too old to be useful.
    if new.message_id is not null then
        reason := 'it was handed over before';
    elsif new.pdf is null then
        reason := 'it has no PDF';
    elsif coalesce(send_at, new.created_at) < now() - interval '3 days' then
        reason := 'it was due over 3 days ago';
    else
        begin
            -- ADAPT: the email. The key must differ from those of the client's other tables and applications, and from
            -- those of an earlier switch. If the file is optional, leave `attachments` out where it is null.
            new_message_id := postrider_intake.send_email(jsonb_build_object(
                'idempotencyKey', 'outbox-' || new.id,
                'sendAt', send_at,
                'email', jsonb_build_object(
                    'from', jsonb_build_object('address', 'shop@example.com'),
                    'to', jsonb_build_array(jsonb_build_object('address', new.recipient)),
                    'subject', new.subject,
                    'text', 'Your invoice is attached.',
                    'attachments', jsonb_build_array(
                        jsonb_build_object('filename', 'invoice.pdf', 'content', encode(new.pdf, 'base64'))))));
        -- A malformed row must abort neither the other rows nor the application's transaction.
        exception when sqlstate '22023' then
            reason := sqlerrm;
        end;
    end if;
    -- ADAPT: the table's schema.
    update public.outbox
    set status = case when reason is null then 'HANDED_OVER' else 'NEEDS_REVIEW' end,
        message_id = coalesce(new_message_id, new.message_id),
        review_reason = reason
    where id = new.id;
    return null;
end
$$;
revoke all on function hand_over_email() from public;

-- A row must be complete when it gets one of these statuses. A `before` trigger would also send a row that
-- `on conflict do nothing` discards.
create trigger hand_over_email
after insert or update of status on outbox
for each row when (new.status in ('NOT_YET_SENT', 'REQUIRED_RESEND'))
execute function hand_over_email();

commit;

-- This fires the trigger for the rows that were waiting. If it is interrupted, run this statement again.
update outbox set status = status where status in ('NOT_YET_SENT', 'REQUIRED_RESEND');
