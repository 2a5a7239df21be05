-- Counts the unfinished messages of each lane: waiting, scheduled, restored and failed. Failed messages are grouped by
-- status and last attempt. It scans all of `pending`. Rows with the status SUCCESS_SENT count the partly sent messages,
-- except those whose refused recipients all have a copy.
--
--  $1  the lowest possible id of yesterday
--  $2  `retry.longest_wait`, for rows that do not store it
--  $3  how far back partly sent messages count
with counted as (
    select
        lane,
        is_scheduled(pending) as is_scheduled,
        -- The message waits only because the recipient's server deferred it. This still holds for a minute after it is
        -- due, because a dispatcher may take a moment to claim it. A relay that defers the final dot is also held
        -- back in between.
        coalesce(
            (last_class = 'DEFERRED' or deferred_by is not null)
                and (obstacle is null or possible_copies is not null)
                and due_at > now() - interval '1 minute',
            false
        ) as is_deferred,
        case when failed_at is not null then status end as failed_status,
        case when failed_at is not null then last_provider end as last_provider,
        case when failed_at is not null then last_class end as last_class,
        -- What a round has left on a message that it could not send. Messages with the same text wait for the same thing.
        case when failed_at is null
            then nullif(concat(obstacle, last_class, jsonb_path_query_array(skipped, '$[*].reason')), '')
        end as last_round,
        is_held(pending) as is_restored,
        count(*) as count,
        count(*) filter (where due_at <= now() or last_class is null) as not_in_backoff,
        -- This count has the conditions of a retry that the row alone shows.
        count(*) filter (
            where failed_at is not null
                and not cancel_requested
                and (expire_at is null or expire_at > now())
                and not (give_up_at <= now() and is_marked_sensitive(id))
        ) as retryable,
        -- These counts are used only for messages that failed because of wrong addresses.
        count(*) filter (where failed_at > now() - interval '1 hour') as last_hour,
        count(*) filter (where id >= $1) as since_yesterday,
        min(failed_at) as failed_at,
        max(failed_at) as last_failed_at,
        min(wait.wanted_at) as wanted_at,
        -- Finds the id of the row with the earliest `wanted_at` without a second scan: it takes the minimum of the
        -- pairs (time, id), both as bytes. For times after the year 2000, the bytes sort in time order.
        min(array[timestamptz_send(wait.wanted_at), uuid_send(id)]) filter (where failed_at is null) as oldest
    from pending
    cross join lateral (
        select give_up_at - coalesce(longest_wait_ms * interval '1 millisecond', $2::interval) as wanted_at
    ) as wait
    group by 1, 2, 3, 4, 5, 6, 7, 8
)
select
    lane.id as "lane!",
    lane.client as "client!", counted.is_scheduled as "is_scheduled!", counted.is_deferred as "is_deferred!",
    counted.failed_status::text as "failed_status?",
    counted.last_provider as "last_provider?",
    counted.last_class::text as "last_class?",
    counted.count as "count!",
    counted.retryable as "retryable!", counted.failed_at as "failed_at?", counted.last_failed_at as "last_failed_at?",
    counted.last_hour as "last_hour!", counted.since_yesterday as "since_yesterday!",
    counted.wanted_at as "wanted_at!",
    encode(counted.oldest[2], 'hex')::uuid as "oldest?",
    counted.last_round is not null as "has_had_round!",
    counted.is_restored as "is_restored!",
    counted.not_in_backoff as "not_in_backoff!"
from counted
join lane on lane.id = counted.lane
union all
select
    0, client, false, false, 'SUCCESS_SENT', provider, class, count(*), 0, min(finished_at), max(finished_at),
    count(*) filter (where finished_at > now() - interval '1 hour'),
    count(*) filter (where message_id >= $1),
    min(finished_at), min(message_id::text collate "C")::uuid, false, false, 0
from partly_sent
where finished_at > now() - $3::interval
    and without_copy(message_id, recipients) <> '{}'
group by client, provider, class
order by "client!", "failed_status?", "last_provider?", "last_class?"
