-- Records what each cancellation meant, and keeps the bounces that a provider reports after a server error until an
-- operator confirms the email.
--
-- Safe while 0.17.0 runs: it names neither the column nor the table. A cancellation without a cause is read as that
-- version reads it. No table is rewritten.

create table withheld_bounce (
    message_id uuid not null,
    fingerprint bigint not null,
    occurred_at timestamptz not null,
    received_at timestamptz not null default now(),
    permanent boolean,
    is_about_other_address boolean not null,
    recipient_index smallint,
    provider text not null,
    bounce_reason text,
    code text not null,
    cause text,
    primary key (message_id, fingerprint)
);

comment on table withheld_bounce is
    'Bounces from a provider that had answered with a server error. A confirmation copies them to delivery_event.';

create or replace function is_canceled_unsent(id uuid) returns boolean
language plpgsql stable
set plan_cache_mode = force_custom_plan
as $$
declare
    cause text;
begin
    select cancel_cause into cause from event where message_id = id and status = 'CANCELED';
    if not found then
        return false;
    end if;
    if cause is not null then
        return cause = 'WITHDRAWN';
    end if;
    return not exists (select from unconfirmed_attempts(id, id, id));
end
$$;

comment on function is_canceled_unsent is 'Whether a message was taken back before anybody could get it.';

alter table event add column cancel_cause text;

comment on column event.cancel_cause is
    'For a cancellation: WITHDRAWN before anybody could get it, CLOSED after a failure or when somebody may have it, '
    'REPLACED by a copy, or AUTOMATIC_COPY if only that was canceled. Null before 0.18.0.';
