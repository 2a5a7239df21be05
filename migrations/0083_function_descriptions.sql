-- Describes the functions that have no description.
--
-- Why: docs/schema.sql and psql show only what the catalog holds.
--
-- Safe while an older version runs: only comments change.

comment on function advance_event_sequences is
    'Moves the sequences of events past every number that a copy of this database has used. False if another call has'
    ' the lock.';
comment on function billing_date is
    'The billing day in the month of a day, or the last day of a shorter month.';
comment on function claim_webhooks is
    'Leases due webhooks of a client, and returns their events.';
comment on function count_recipients is
    'Adds recipients to the counts of a plan, unless one would exceed its maximum. A negative number refunds them.';
comment on function day_of is
    'The day in UTC on which a message ID was made.';
comment on function enqueue_webhooks is
    'Queues webhooks for the events after the cursor of a client, and advances that cursor.';
comment on function erase_metadata is
    'A trigger that erases the metadata of a message together with its tags.';
comment on function find_webhook_cursor is
    'The cursor of a log of events. It stays fast while vacuum is held back.';
comment on function is_unavailable is
    'Whether a provider has an open circuit, a misconfiguration, a cooldown or a used-up quota.';
comment on function period_usage is
    'One period of plan_usage: its limit, its recipients and its end.';
comment on function plan_usage is
    'The recipients of a provider in an hour and its day, and in the billing month if that has a limit.';
comment on function quota_part is
    'How much of a quota one process takes at a time. The part shrinks as the quota runs out.';
comment on function read_cost is
    'The cost of reading a message for a list, in bytes of content.';
comment on function recipient_hashes is
    'The hashes by which messages are found by a recipient, in any letter case.';
comment on function record_ended_demotions is
    'A trigger that copies the demotions that have ended to ended_demotion.';
comment on function set_paused_since is
    'A trigger that records when a lane was paused.';
comment on function set_provider_times is
    'A trigger that records when a provider changed its mode or became unavailable.';
comment on function set_put_back_at is
    'A trigger that records when an operator put a provider back.';
comment on function settle_webhooks is
    'Deletes the webhooks that were posted. The others get their next attempt, or are given up.';
comment on function stage_failed is
    'A trigger that stages a status event for a failed message, if its client has subscribed.';
comment on function stage_finished is
    'A trigger that stages status events for the messages that leave pending, if their clients have subscribed.';
comment on function status_event_kind is
    'The kind of the status event for a message that has ended with this status.';
comment on function status_log is
    'The name under which cursors and queued webhooks refer to the status events of a client.';
comment on function stored_metadata is
    'The bytes that hold the metadata of a message. For a row of an older version, that is its content if it is '
    'small.';
comment on function suppression_reasons is
    'Why each recipient is suppressed for a client, in their order. Empty for one that is not.';
comment on function tally_from is
    'The transaction of the last opening balance. The tally has no row before it.';
comment on function tally_sum is
    'The number of messages for each day and status.';
comment on function unfinished_counts is
    'The numbers of messages that are waiting, are being retried, or have failed.';
comment on function webhook_work is
    'What the webhook of a client has to do next, and where its next read can begin.';
