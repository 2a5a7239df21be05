-- A description of each table and view, and of each column of `message`, `pending` and `event`.
--
-- Why: `docs/schema.sql` and `\d+` in psql show them, so nobody has to read the migrations to learn a table.
--
-- Safe while an older version runs: only the catalog changes. A comment takes a SHARE UPDATE EXCLUSIVE lock on its
-- table, which blocks neither reads nor writes. The migration waits while one of the tables is being vacuumed.

-- The core.
comment on table message is
    'Each accepted email. Only erasure and the removal of content change a row. Partitioned by day.';
comment on column message.id is 'A UUIDv7. Its day in UTC decides the partition.';
comment on column message.client is 'The client that sent the email.';
comment on column message.accepted_at is 'When Postrider accepted the email.';
comment on column message.chain is 'The chain that was chosen at acceptance. pending.lane has the current one.';
comment on column message.priority is 'The priority of its lane.';
comment on column message.unknown_outcome is
    'The policy after an unknown outcome: RESEND risks a duplicate, HOLD does not.';
comment on column message.sender is 'The From address.';
comment on column message.recipients is
    'The addresses of To, Cc and Bcc. Other tables name a recipient by its index here, from 0.';
comment on column message.tags is 'The tags that the caller gave.';
comment on column message.document_type is 'The kind of document that the caller named, such as INVOICE.';
comment on column message.correlation_id is 'The ID that links the email to a request or record of the caller.';
comment on column message.traceparent is
    'The W3C trace context that the spans of its rounds continue. Empty if there is none.';
comment on column message.tracestate is 'The W3C tracestate that belongs to traceparent.';
comment on column message.idempotency_key is 'The key of its row in idempotency, if it has one.';
comment on column message.size_bytes is
    'The size of the content before compression or upload. 0 if the content was removed.';
comment on column message.content_version is
    'The format of content: 1 is fields, 2 is MIME. 3 and 4 are the same with a packed body.';
comment on column message.content is
    'A protobuf, postrider.stored.v1.Content. A packed body is compressed, or in the content store.';
comment on column message.metadata is
    'A Content with only the metadata; empty for a sensitive email. Null: read it from content.';
comment on column message.send_at is 'The time for which it was scheduled. Null if it was due at acceptance.';

comment on table pending is
    'The state of each message that waits, is being sent or has failed. A final status deletes the row.';
comment on column pending.id is 'The ID of the message.';
comment on column pending.lane is 'The lane from which it is claimed.';
comment on column pending.status is
    'A waiting message is NOT_YET_SENT while attempts is 0, and REQUIRED_RESEND after that.';
comment on column pending.due_at is
    'When it can be claimed, to be sent or ended. While IN_PROCESS, the end of the lease. Null if failed.';
comment on column pending.failed_at is 'When it failed. Set only while it waits for an operator.';
comment on column pending.expire_at is 'The deadline that the caller set, if any. No attempt begins after it.';
comment on column pending.give_up_at is 'When it reaches retry.longest_wait.';
comment on column pending.longest_wait_ms is
    'The retry.longest_wait from which give_up_at was computed. Null: the current setting.';
comment on column pending.waits_again is
    'Whether give_up_at was extended because it passed before any round had counted.';
comment on column pending.not_before is
    'The last claim, release or end of a round: a traced wait begins there. For a request that the SQL intake refused, '
    'its send_at, which a retry respects.';
comment on column pending.postponed_until is
    'The end of a delay because the content was not read. It applies while it equals due_at.';
comment on column pending.token is
    'Identifies the lease while IN_PROCESS. The result of a round is written only with this token.';
comment on column pending.begun_at is
    'Since when an attempt may be in progress under this lease. If set when the lease expires, the outcome is unknown. '
    'Null: sending has not begun.';
comment on column pending.provider is
    'While IN_PROCESS, the provider being tried. Otherwise the one for ask_first or, in FAILED_OUTCOME_UNKNOWN, the '
    'one that may have the message.';
comment on column pending.ask_first is
    'Whether provider is tried before the others, as when it deferred the message or may have it.';
comment on column pending.account is
    'A hash of the provider account last recorded for an attempt. Another account would not deduplicate a retry.';
comment on column pending.hold is
    'Whether the policy HOLD applies: after an unknown outcome, only the same provider is tried, and only while it '
    'deduplicates. An operator who retries FAILED_OUTCOME_UNKNOWN clears it.';
comment on column pending.unknown_since is 'When the first attempt with an unknown outcome began, if there was one.';
comment on column pending.cancel_requested is
    'Whether it was canceled, or refused without content. No further attempt begins.';
comment on column pending.open_recipients is
    'The indexes of the recipients that are neither accepted nor rejected. Null: all.';
comment on column pending.accepted_before is 'Whether a provider has accepted at least one recipient.';
comment on column pending.rounds is
    'How many rounds (passes through the chain) count toward retry.max_rounds. Waits for a provider and quick '
    'retries do not. A retry by an operator resets it.';
comment on column pending.attempts is 'How many attempts were made, with interrupted ones but not late ones.';
comment on column pending.last_attempt_at is 'When the last attempt began.';
comment on column pending.last_provider is
    'The provider of the last attempt. The empty string if Postrider itself refused.';
comment on column pending.last_class is 'The outcome class of the last attempt.';
comment on column pending.last_code is 'The reply code of the last attempt.';
comment on column pending.provider_message_id is 'The ID that the provider gave the email in the last attempt.';
comment on column pending.deferred_by is 'The provider that last deferred a recipient.';
comment on column pending.deferrals is
    'In how many rounds deferred_by has deferred it. Past a limit, that provider is tried last. Shortly before '
    'expire_at, it is set past the limit.';
comment on column pending.skipped is
    'The providers that the last round skipped after its last attempt, as in event.skipped.';
comment on column pending.obstacle is
    'Why it waits while its lane goes on: a block reason as JSON, or a ContentFault if its content was not read. A '
    'blocked message becomes due when the reason is gone. Only valid while the message waits.';
comment on column pending.size_bytes is
    'message.size_bytes at acceptance, so that memory can be reserved before the content is read.';

comment on table event is 'The history of each message, and its final status. Partitioned by the day of the message.';
comment on column event.message_id is 'The ID of the message.';
comment on column event.ordinal is 'Orders the events of a message.';
comment on column event.at is 'When it happened. For an attempt, when it began.';
comment on column event.kind is
    'What happened. TAKEOVER: a dispatcher lost its lease. LATE_OUTCOME: an outcome arrived without the lease.';
comment on column event.round is 'The round of the attempt, from 1.';
comment on column event.provider is 'The provider of the attempt. The empty string if Postrider itself refused.';
comment on column event.class is
    'The outcome class of the attempt. If recipients differ, it is that of an unknown outcome, else of a recipient '
    'that stays open, else ACCEPTED. scope, code and detail belong to the same recipient.';
comment on column event.scope is 'What the outcome is about, such as a recipient, the message or the provider.';
comment on column event.code is 'The reply code.';
comment on column event.detail is 'The text of the reply or error. It may contain addresses.';
comment on column event.duration_us is 'How long the attempt took.';
comment on column event.provider_message_id is 'The ID that the provider gave the email.';
comment on column event.offered is
    'The indexes of the offered recipients, if they share one outcome. Null: all, or see verdicts.';
comment on column event.verdicts is
    'The outcome for each recipient, if they differ: [{recipient, class, scope, code, detail}].';
comment on column event.skipped is
    'The providers skipped in this round since the previous attempt, each with its reason.';
comment on column event.status is
    'SUCCESS_SENT, EXPIRED or CANCELED in the final event, which finished the message. Otherwise null.';
comment on column event.finished_at is 'In the final event: when the message finished.';
comment on column event.rounds is 'In the final event: the last value of pending.rounds.';
comment on column event.attempts is 'In the final event: the last value of pending.attempts.';
comment on column event.last_attempt_at is 'In a final event that is not an attempt: pending.last_attempt_at.';
comment on column event.last_provider is 'In a final event that is not an attempt: pending.last_provider.';
comment on column event.last_class is 'In a final event that is not an attempt: pending.last_class.';
comment on column event.last_code is 'In a final event that is not an attempt: pending.last_code.';
comment on column event.last_provider_message_id is
    'In a final event that is not an attempt: pending.provider_message_id.';

-- The queue.
comment on table lane is 'One queue for each chain, priority and client. An operator can pause it.';
comment on table tally is 'Changes in the number of messages by day of acceptance and status. Their sum is the count.';
comment on view outbox is 'Each message with its status and last attempt, for users to query.';

-- Intake.
comment on table idempotency is 'The idempotency keys of each client, with their message and a hash of the request.';
comment on table message_alias is 'Further IDs of a message, which the SQL function returned for duplicate requests.';
comment on table client_quota is 'How much of its daily quota the processes have reserved for each client.';
comment on table intake_position is 'How far the SQL intake has read the replication slot of each source.';
comment on table refused_email is 'The emails that Postrider refused, without their bodies.';
comment on table client_credential is 'Fingerprints of credentials, used only to record a refusal under its client.';

-- Content.
comment on table sensitive_message is 'The sensitive messages whose body is still stored.';
comment on table outbox_identity is
    'The folder of this outbox in the content store, and which database may delete there.';
comment on table content_mark is 'The marks that this database wrote to the content store. Any other reveals a clone.';

-- Copies.
comment on table copy_link is 'Links a message to the copies that were sent of it.';
comment on table blocked_recipient is 'Recipients that bounced through the fault of a provider, for automatic resends.';
comment on table resend_cursor is 'How far the job for automatic resends has read the delivery events.';

-- Providers.
comment on table provider_state is 'The shared state of each provider: mode, circuit breaker, cooldowns and demotions.';
comment on table provider_daily_count is 'The recipients counted against the daily limit of a provider, by day in UTC.';
comment on view provider_daily_usage is 'The daily limit of each provider that has one, and its count for today.';
comment on table demotion_check is 'The state of the job that decides whether to demote each provider.';
comment on table ended_demotion is 'Past demotions, whose undelivered emails may still need attention.';

-- Checks.
comment on table provider_check is 'The schedule and the last result of the checks of each provider.';
comment on table provider_traffic is 'When each provider last accepted an email, failed, or reported an event.';
comment on table provider_test_request is 'Tests that one process asks another to run, and their results.';
comment on table test_email is 'The test emails sent through each provider, and whether they arrived.';

-- Delivery events.
comment on table delivery_event is 'What providers report after accepting an email, such as deliveries and bounces.';
comment on table delivery_event_removed is 'The highest event position that retention has removed for each client.';
comment on table unreported is 'Sent messages that their provider has not reported on in time.';
comment on table report_check is 'How far the job that fills unreported has read for each provider.';
comment on table suppression is 'The suppression list: addresses that get no email, and why.';

-- Status events and webhooks.
comment on table status_subscription is 'The kinds of status events that each client has asked for.';
comment on table status_event_staged is 'Status events that have no position yet. Triggers on pending write them.';
comment on table status_event is 'The events that tell a client that a message has finished or failed.';
comment on table webhook_cursor is 'Up to which position the events of each client were added to webhook_queue.';
comment on table webhook_queue is 'The webhooks that their endpoint has not accepted yet.';

-- Statistics.
comment on table statistics_accepted is 'The number of accepted messages in each minute.';
comment on table statistics_client is 'Accepted, bounced and refused emails, by client and interval.';
comment on table statistics_delivery is 'Sent emails, deliveries, bounces and complaints, by provider and interval.';
comment on table statistics_provider is 'Successes, failures and latencies of attempts, by provider and interval.';
comment on table statistics_status is 'The count of unfinished messages in a minute. It holds until the next row.';
comment on table statistics_writer is 'The last batch of statistics from each process, so that none is added twice.';

-- Operations.
comment on table dispatcher is 'The running processes of every role, with their last heartbeat and their problems.';
comment on table alert_state is 'Which problems were reported in alerts, and which process sends the alerts.';
comment on table failing_alert_channel is 'The alert channels that cannot be reached, each with its error.';
comment on table audit_log is 'The actions of operators: who did what, and with which result.';
comment on table console_session is 'The sessions of the web console.';
