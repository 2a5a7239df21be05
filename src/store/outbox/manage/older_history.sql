-- Reads what answers need from the older part of long histories, newest entry first. `history.rs` has the rule.
--
--  $1      the messages
--  $2      for each message, the ordinal of the newest entry to read
--  $3, $4  the lowest and the highest id
--  $5      how many entries at the start of a history are all read
--  $6      the time from which all attempts are read; null: none
select
    wanted.row_index as "request_number!",
    entry.kind::text as "kind!", entry.at as "at!", entry.round as "round?", entry.provider as "provider?",
    entry.class::text as "class?", entry.scope::text as "scope?", entry.code as "code?", entry.detail as "detail?",
    entry.provider_message_id as "provider_message_id?", entry.duration_us as "duration_us?",
    entry.offered as "offered?", entry.verdicts as "verdicts?", entry.skipped as "skipped?",
    entry.cancel_cause as "cancel_cause?"
from unnest($1::uuid[], $2::bigint[]) with ordinality as wanted (id, max_ordinal, row_index)
cross join lateral (
    (
        select ordinal
        from event
        where event.message_id = wanted.id
            and event.message_id >= $3
            and event.message_id <= $4
            and event.ordinal <= wanted.max_ordinal
        order by ordinal
        limit $5
    )
    union
    select unnest(array[min(ordinal), max(ordinal)])
    from event
    where event.message_id = wanted.id
        and event.message_id >= $3
        and event.message_id <= $4
        and event.ordinal <= wanted.max_ordinal
    group by
        -- Each of these entries is a group of its own. The classes are those of `OutcomeClass::is_final`.
        case
            when kind <> 'ATTEMPT'
                or at >= $6
                or (
                    select count(*) > count(distinct recipient_index)
                    from delivery_event
                    where message_id = wanted.id
                        and kind = 'BOUNCED'
                )
                or class in ('ACCEPTED', 'RECIPIENT_REJECTED', 'MESSAGE_REJECTED')
                or jsonb_path_query_array(verdicts, '$[*].class') ?| '{ACCEPTED,RECIPIENT_REJECTED,MESSAGE_REJECTED}'
                then ordinal
        end,
        provider, class, code, offered,
        -- The texts and times in the JSON are left out, since they can differ in each attempt.
        jsonb_path_query_array(verdicts, '$[*].recipient'),
        jsonb_path_query_array(verdicts, '$[*].class'),
        -- Most probes skip one provider at most. A path query for each would make the statement a third slower.
        skipped -> 0 ->> 'provider',
        case when jsonb_array_length(skipped) > 1 then jsonb_path_query_array(skipped, '$[*].provider') end
) as needed
cross join lateral (
    select kind, at, round, provider, class, scope, code, detail, provider_message_id, duration_us, offered, verdicts,
        skipped, cancel_cause
    from event
    where event.message_id = wanted.id
        and event.message_id >= $3
        and event.message_id <= $4
        and event.ordinal = needed.ordinal
    limit 1
) as entry
order by wanted.row_index, needed.ordinal desc
