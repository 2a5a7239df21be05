# Alerting rules. `critical`: somebody has to act immediately, also at night. `warning`: somebody has to look within a
# day.
#
# The first group follows Postrider's own list of problems, which `postrider problems` shows with the details. The
# second group watches what that list does not have.
#
# One incident fires one alert. An alert is silent only while another, at least as severe, fires for the same incident.
# The order of the rules matters for that, since a rule sees the alerts of the rules before it without delay.
#
# Each alert links to a section of ../runbook.md: what it means for your users, and what to do. Publish the runbook
# where your team can read it, and put its address here:
#
#   sed -i 's#https://runbooks.example.com/postrider#https://wiki.shop.example/postrider#' alerts.yml
#
# The metrics of the outbox describe the shared database and are the same in each process, so the rules use
# `max by (job)`. What each process measures itself is added up.
#
#   promtool check rules alerts.yml
#   promtool test rules alerts_test.yml

groups:
  - name: postrider-problems
    rules:
      # Every process exports the list of the whole cluster. Only a complete list shows that a problem has ended, so
      # a problem is kept while no process has one, as in a restart or an outage of the database.
      - record: job:postrider_problems:max
        expr: |
          max by (job, code, severity, provider, chain, client, priority, status, name, lead) (postrider_problems)
          or (
            job:postrider_problems:max{code!~"DATABASE_UNAVAILABLE|LIST_INCOMPLETE"}
            unless on (job) postrider_problem_list_complete == 1
          )

      # Also if no process exports a list.
      - alert: PostriderListIncomplete
        expr: |
          (
            max by (job) (job:postrider_problems:max{code="LIST_INCOMPLETE"})
            or max by (job) (up{job="postrider"} == 1 unless on (job) postrider_problem_list_complete == 1)
          )
          unless on (job) job:postrider_problems:max{code="DATABASE_UNAVAILABLE"}
        for: 5m
        labels:
          code: LIST_INCOMPLETE
          severity: warning
        annotations:
          summary: The list of problems is incomplete
          description: Alerts that follow the list may not fire, or may not end.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#list_incomplete

      # Processes that wait for the database at their start have no list. The second part finds them: they record no
      # heartbeat, and may answer Prometheus only now and then.
      - alert: PostriderDatabaseAway
        expr: |
          (
            max by (job) (job:postrider_problems:max{code="DATABASE_UNAVAILABLE", severity="critical"})
            or (
              max by (job) (max_over_time(up{job="postrider"}[2m])) == 1
              unless on (job) increase(
                db_client_operation_duration_seconds_count{db_operation_name="presence", error_type=""}[2m]
              ) > 0
            )
          )
          unless on (job) max_over_time(postrider_database_fault{reason=~"READ_ONLY|DISK_FULL|REFUSES"}[2m]) == 1
        for: 2m
        labels:
          code: DATABASE_UNAVAILABLE
          severity: critical
        annotations:
          summary: The database does not answer
          description: It is down, cannot be reached, or has a locked table. Emails are not accepted or sent.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#database_unavailable

      # After a failover, this can end by itself within seconds.
      - alert: PostriderDatabaseTakesNoMail
        expr: |
          max by (job, code) (job:postrider_problems:max{code="DATABASE_UNAVAILABLE"})
          * on (job) group_right (code)
          (max by (job, reason) (postrider_database_fault{reason=~"READ_ONLY|DISK_FULL|REFUSES"}) == 1)
          or label_replace(
            max by (job, code) (job:postrider_problems:max{code="NO_PARTITION", severity="critical"}),
            "reason", "NO_TABLE", "", ""
          )
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The database accepts no emails: {{ $labels.reason }}"
          description: >-
            The database answers, but no email can be stored ({{ $labels.reason }}). No emails are accepted, and none
            are sent unless only the table for today is missing (NO_TABLE).
          runbook_url: https://runbooks.example.com/postrider/runbook.md#{{ $labels.code | toLower }}

      - alert: PostriderLastDay
        expr: max by (job, code) (job:postrider_problems:max{code="FEW_PARTITIONS", severity="critical"})
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: From midnight (UTC) no emails are accepted
          description: There is no table for tomorrow. Every call to SendEmail will fail from midnight (UTC).
          runbook_url: https://runbooks.example.com/postrider/runbook.md#few_partitions

      - alert: PostriderDaysShort
        expr: max by (job, code) (job:postrider_problems:max{code="FEW_PARTITIONS"})
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Tables for the coming days are missing
          description: On a day (UTC) without a table, no emails are accepted.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#few_partitions

      - alert: PostriderContentNotRead
        expr: max by (job, code) (job:postrider_problems:max{code="CONTENT_STORE_FAILING", severity="critical"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Emails depend on a failing content store
          description: Emails wait because their bodies cannot be read, or are refused because they cannot be stored.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#content_store_failing

      - alert: PostriderSlotBroken
        expr: |
          max by (job, code, source) (label_replace(
            job:postrider_problems:max{code="SQL_INTAKE_FAILING", severity="critical"}, "source", "$1", "name", "(.*)"
          ))
          and on (job, source) postrider_source_problem{reason=~"SLOT_(LOST|MISSING|ADVANCED|STUCK|TAKEN)"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The replication slot of {{ $labels.source }} cannot be read
          description: Requests that were sent by SQL may be missing.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderslotbroken

      - alert: PostriderSourceNotRead
        expr: |
          max by (job, code, source) (label_replace(
            job:postrider_problems:max{code="SQL_INTAKE_FAILING", severity="critical"}, "source", "$1", "name", "(.*)"
          ))
          unless on (job, source) postrider_source_problem{reason=~"SLOT_(LOST|MISSING|ADVANCED|STUCK|TAKEN)"} == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The requests of {{ $labels.source }} are not read
          description: Emails that were sent by SQL wait in that database.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postridersourcenotread

      - alert: PostriderSlotBehind
        expr: |
          max by (job, code, source) (label_replace(
            job:postrider_problems:max{code="SQL_INTAKE_FAILING", severity="warning"}, "source", "$1", "name", "(.*)"
          ))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The replication slot of {{ $labels.source }} retains write-ahead log
          description: The disk of that database can fill up.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderslotbehind

      - alert: PostriderNotMaintained
        expr: max by (job, code) (job:postrider_problems:max{code="ROLE_MISSING", name="maintain"})
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: No process maintains the outbox
          description: No tables are created, no old data is removed, and no provider is demoted.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#role_missing

      - alert: PostriderCleanUpFails
        expr: |
          max by (job, code) (job:postrider_problems:max{code="RETENTION_FAILING"})
          unless on (job) postrider_outbox_retention_overdue > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The cleanup fails
          description: The database grows, and personal data is kept longer than the settings allow.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#retention_failing

      - alert: PostriderCleanUpBehind
        expr: |
          max by (job, code) (job:postrider_problems:max{code="RETENTION_FAILING"})
          and on (job) postrider_outbox_retention_overdue > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Messages are kept longer than allowed
          description: A long transaction prevents their removal. The database grows.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#retention_failing

      # If there is only one process, its restart takes less than two minutes.
      - alert: PostriderNoDispatcher
        expr: |
          max by (job, code) (job:postrider_problems:max{code="NOTHING_SENT", severity="critical"})
          and on (job) postrider_outbox_dispatchers == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: No process sends emails
          description: There is no process with the role "dispatch". Emails are accepted and wait.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#nothing_sent

      # The list can lag behind the gauge when a dispatcher comes back.
      - alert: PostriderNothingSent
        expr: |
          max by (job, code, chain) (job:postrider_problems:max{code="NOTHING_SENT", severity="critical"})
          unless on (job) min_over_time(postrider_outbox_dispatchers[2m]) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No email is sent{{ with $labels.chain }} in chain {{ . }}{{ end }}
          description: Emails are accepted and wait. `postrider problems` names the cause.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#nothing_sent

      - alert: PostriderProviderDemoted
        expr: max by (job, code, provider) (job:postrider_problems:max{code="PROVIDER_DEMOTED", severity="critical"})
        labels:
          severity: critical
        annotations:
          summary: Provider {{ $labels.provider }} accepts emails and may not deliver them
          description: It is confirmed that it delivers nothing. Its emails may have to be sent again.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#provider_demoted

      # Also for a demotion for all emails, as long as it is not confirmed.
      - alert: PostriderDemotedForDomain
        expr: max by (job, code, provider) (job:postrider_problems:max{code="PROVIDER_DEMOTED", severity="warning"})
        labels:
          severity: warning
        annotations:
          summary: Provider {{ $labels.provider }} may not deliver some emails
          description: It is demoted for them. `postrider problems` says whether to send them again.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#provider_demoted

      # The problems whose incident has an alert already. `lead` names the most urgent problem of the incident.
      - record: job:postrider_problems:told
        expr: |
          job:postrider_problems:max{lead!=""}
          and on (job, lead)
          label_join(ALERTS{alertstate="firing"}, "lead", "/", "severity", "code", "provider", "chain")

      # The failing providers that need no warning, since their incident has an alert already.
      - record: job_provider:postrider_problems:told
        expr: |
          max by (job, provider) (
            job:postrider_problems:told{code="PROVIDER_FAILING", lead!~".*/PROVIDER_FAILING/.*"}
            or ALERTS{alertstate="firing", code="PROVIDER_FAILING", severity="critical"}
          )

      # The emails of one sender wait or take the next provider, while all others are sent. `increase` does not see the
      # refusal with which a series begins, so the second part finds that.
      - alert: PostriderSenderDomainRefused
        expr: |
          max by (job, code, provider) (job:postrider_problems:max{code="PROVIDER_FAILING"})
          and on (job, provider) (
            increase(postrider_provider_attempt_duration_seconds_count{outcome="MISCONFIGURED"}[30m]) > 0
            or (
              postrider_provider_attempt_duration_seconds_count{outcome="MISCONFIGURED"} > 0
              unless postrider_provider_attempt_duration_seconds_count offset 30m
            )
          )
          unless on (job, provider) max_over_time(postrider_provider_out{reason="MISCONFIGURED"}[30m]) == 1
          unless on (job, provider) postrider_provider_out{reason="QUOTA_USED_UP"} == 1
          unless on (job, provider) postrider_provider_circuit{state="closed"} == 0
          unless on (job, provider) job_provider:postrider_problems:told
        for: 8m
        labels:
          severity: warning
        annotations:
          summary: Provider {{ $labels.provider }} refuses one of our senders
          description: The emails of that sender go through the next provider of each chain, or wait if there is none.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postridersenderdomainrefused

      # This must fire before the lanes that it delays, which takes those 10 minutes.
      - alert: PostriderProviderDown
        expr: |
          max by (job, code, provider) (job:postrider_problems:max{code="PROVIDER_FAILING"})
          and on (job, provider) postrider_provider_circuit{state="closed"} == 0
          unless on (job, provider) ALERTS{alertstate="firing", alertname=~"Postrider(Misconfigured|QuotaUsedUp)"}
          unless on (job, provider) job_provider:postrider_problems:told
        for: 8m
        labels:
          severity: warning
        annotations:
          summary: Provider {{ $labels.provider }} is down
          description: >-
            Calls to it keep failing. Its emails go through the next provider of each chain, or wait if there is none.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#provider_failing

      # For every cause that has no alert of its own. One failed email of an idle provider counts for up to 10 minutes.
      - alert: PostriderProviderFailing
        expr: |
          max by (job, code, provider) (job:postrider_problems:max{code="PROVIDER_FAILING"})
          unless on (job, provider)
          ALERTS{alertstate="firing", code="PROVIDER_FAILING", alertname!="PostriderProviderFailing"}
          unless on (job, provider) job_provider:postrider_problems:told
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Provider {{ $labels.provider }} does not work
          description: Its checks, emails or test emails fail. It may not take over when another provider fails.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#provider_failing

      - alert: PostriderNoSecondProvider
        expr: |
          max by (job, code, chain) (
            job:postrider_problems:max{code="NO_SECOND_PROVIDER"} unless job:postrider_problems:told
          )
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Chain {{ $labels.chain }} has no working second provider
          description: If one more of its providers fails, its emails have to wait.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#no_second_provider

      - alert: PostriderBulkLate
        expr: |
          max by (job, code) (
            job:postrider_problems:max{code="LANE_DELAYED", priority="BULK"} unless job:postrider_problems:told
          )
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Bulk emails are late
          description: A message of priority BULK has waited for hours.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#lane_delayed

      # An operator paused these lanes on purpose, but may have forgotten them.
      - alert: PostriderLanePaused
        expr: max by (job, code) (job:postrider_problems:max{code="LANE_PAUSED"})
        for: 4h
        labels:
          severity: warning
        annotations:
          summary: Lanes are paused
          description: Lanes have been paused for 4 hours. The messages in them are not sent.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#lane_paused

      - alert: PostriderMessagesHeld
        expr: |
          max by (job, code, status, client) (
            job:postrider_problems:max{code="MESSAGES_FAILED", status="FAILED_OUTCOME_UNKNOWN"}
          )
        labels:
          severity: warning
        annotations:
          summary: Messages of client {{ $labels.client }} may or may not have been sent
          description: A duplicate would do harm, so they need manual action.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postridermessagesheld

      # The last two rules take every problem that has no rule of its severity above, also those of later versions.
      - alert: PostriderCriticalProblem
        expr: |
          max without (lead) (
            job:postrider_problems:max{
              severity="critical",
              code!~"DATABASE_UNAVAILABLE|NO_PARTITION|FEW_PARTITIONS|CONTENT_STORE_FAILING|SQL_INTAKE_FAILING",
              code!~"NOTHING_SENT|PROVIDER_DEMOTED"
            }
            unless job:postrider_problems:told
          )
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Postrider has the critical problem {{ $labels.code }}
          description: Email is not accepted, sent or delivered. `postrider problems` says what to do.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#{{ $labels.code | toLower }}

      - alert: PostriderProblem
        expr: |
          max without (lead) (
            job:postrider_problems:max{
              severity="warning",
              code!~"LIST_INCOMPLETE|FEW_PARTITIONS|SQL_INTAKE_FAILING|PROVIDER_DEMOTED|PROVIDER_FAILING",
              code!~"NO_SECOND_PROVIDER|LANE_PAUSED|RETENTION_FAILING|PROVIDER_HOURLY_LIMIT"
            }
            unless job:postrider_problems:max{code="ROLE_MISSING", name="maintain"}
            unless job:postrider_problems:max{code="LANE_DELAYED", priority="BULK"}
            unless job:postrider_problems:max{code="MESSAGES_FAILED", status="FAILED_OUTCOME_UNKNOWN"}
            unless job:postrider_problems:told
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Postrider has the problem {{ $labels.code }}
          description: >-
            `postrider problems` says what to do.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#{{ $labels.code | toLower }}

  - name: postrider-measurements
    rules:
      # A restart takes less than two minutes, and callers retry their calls meanwhile. The job has to be named, because
      # in an outage there may be no series left to find it by.
      - alert: PostriderDown
        expr: absent(up{job="postrider"} == 1)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: No Postrider answers
          description: >-
            No process of the job "postrider" has answered Prometheus for 2 minutes. No emails are accepted or sent,
            unless Postrider runs under another job name.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderdown

      # Other processes take over its messages within half a minute, but there is less capacity until it is back.
      - alert: PostriderProcessDown
        expr: up{job="postrider"} == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: The process at {{ $labels.instance }} has not answered Prometheus for 10 minutes.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderprocessdown

      # Every process that posts webhooks reports the same queue.
      - alert: PostriderWebhookLate
        expr: max by (job, client) (postrider_webhook_oldest_seconds) > 3600
        labels:
          severity: warning
        annotations:
          summary: The webhook of {{ $labels.client }} fails or is too slow
          description: A delivery event has waited for {{ $value | humanizeDuration }} to be accepted by the endpoint.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#webhooks_failed

      # How many more failed messages there are than an hour ago. The alert uses the growth and not the number, because
      # many failed messages are never handled and stay for 90 days.
      - record: job_status:postrider_outbox_messages:growth1h
        expr: |
          max by (job, status) (postrider_outbox_messages{status=~"FAILED_.*"})
          - min by (job, status) (min_over_time(postrider_outbox_messages{status=~"FAILED_.*"}[1h]))

      # For charts: the growth of refused messages, without those to suppressed addresses, which no provider has seen.
      # Their range is longer, since the number of messages is measured with a delay.
      - record: job_status:postrider_outbox_messages:refused1h
        expr: |
          job_status:postrider_outbox_messages:growth1h{status="FAILED_NOT_RETRYABLE"}
          - on (job) group_left
          ceil(sum by (job) (increase(postrider_suppression_failed_messages_total[65m])))
          or job_status:postrider_outbox_messages:growth1h{status="FAILED_NOT_RETRYABLE"}

      # For charts: the emails that were refused at intake in the last hour. A series begins with its first refusal,
      # which `increase` does not see. The second part finds such series, and the third those of a process that has
      # started within the hour.
      - record: job_client:postrider_intake_refusals_total:increase1h
        expr: |
          sum by (job, client, protocol, reason) (
            increase(postrider_intake_refusals_total[1h]) > 0
            or
            (
              (postrider_intake_refusals_total unless postrider_intake_refusals_total offset 1h)
              and on (job, instance) process_uptime_seconds offset 1h
            )
            or
            (postrider_intake_refusals_total and on (job, instance) process_uptime_seconds < 3600)
          )

      # A few full mailboxes are normal. Ten failed messages within an hour probably have a common cause.
      - alert: PostriderRetriesExhausted
        expr: job_status:postrider_outbox_messages:growth1h{status="FAILED_RETRIES_EXHAUSTED"} >= 10
        labels:
          severity: warning
        annotations:
          summary: Messages failed after all retries
          description: >-
            {{ $value }} messages failed within an hour because they had used up their retries or waited too long
            (FAILED_RETRIES_EXHAUSTED). They need manual action.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderretriesexhausted

      # The second part finds what a process refused before its first scrape, as when it starts with a backlog.
      - alert: PostriderSqlRequestsRefused
        expr: |
          sum by (job, source, reason) (
            increase(postrider_source_refusals_total[1h]) > 0
            or
            (postrider_source_refusals_total > 0 and on (job, instance) process_uptime_seconds < 3600)
          )
        labels:
          severity: warning
        annotations:
          summary: Emails sent by SQL from {{ $labels.source }} were refused
          description: Requests failed with {{ $labels.reason }} in the last hour. Their callers got no error.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postridersqlrequestsrefused

      - alert: PostriderUnsignedRequests
        expr: |
          sum by (job, source) (
            increase(postrider_source_unsigned_total[1h]) > 0
            or
            (postrider_source_unsigned_total > 0 and on (job, instance) process_uptime_seconds < 3600)
          )
        labels:
          severity: warning
        annotations:
          summary: Requests in the write-ahead log of {{ $labels.source }} were ignored
          description: They were not signed with the current secret.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderunsignedrequests

      # If a process stalls for longer than its lease, all messages that it is sending can be late together. That can
      # happen. If it continues for half an hour, it has a cause.
      - alert: PostriderLateOutcomes
        expr: sum by (job) (increase(postrider_outbox_late_outcomes_total[10m])) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Emails are sent twice
          description: >-
            For half an hour, processes have taken over messages that other processes were still sending: {{ $value |
            printf "%.0f" }} in the last 10 minutes. Each of these emails may have been sent twice.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderlateoutcomes

      # Every provider fails now and then, and the next one takes over. One email in twenty for a quarter of an hour
      # costs time, money or reputation.
      - alert: PostriderFailingOver
        expr: |
          sum by (job, chain, provider) (rate(postrider_chain_failovers_total[5m]))
          / on (job) group_left
          sum by (job) (rate(postrider_message_duration_seconds_count[5m]))
          > 0.05
          unless on (job, provider)
          ALERTS{alertstate="firing", code=~"PROVIDER_(FAILING|OFF|SLOW)|MANY_ATTEMPTS_FAILED|SENDER_DOMAIN_MISSING"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Emails bypass provider {{ $labels.provider }}
          description: >-
            For a quarter of an hour, {{ $value | humanizePercentage }} of all emails have been sent through another
            provider, because provider {{ $labels.provider }} failed in chain {{ $labels.chain }}.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderfailingover

      # The reason stays until the provider accepts an email. The alert begins only while the reason holds, once it has
      # held for more than 5 of the last 15 minutes. The second part keeps the alert through gaps of up to 4 minutes,
      # like `keep_firing_for`, which Prometheus before 2.42 refuses.
      - alert: PostriderQuotaUsedUp
        expr: |
          (
            (
              max by (job, provider) (postrider_provider_out{reason="QUOTA_USED_UP"}) == 1
              and sum_over_time(max by (job, provider) (postrider_provider_out{reason="QUOTA_USED_UP"})[15m:1m]) > 5
            )
            or (
              max by (job, provider) (max_over_time(postrider_provider_out{reason="QUOTA_USED_UP"}[4m])) == 1
              and on (job, provider) ALERTS{alertname="PostriderQuotaUsedUp"}
            )
          )
          unless on (job, provider) job_provider:postrider_problems:told
        labels:
          code: PROVIDER_FAILING
          severity: warning
        annotations:
          summary: The quota of provider {{ $labels.provider }} is used up
          description: >-
            Provider {{ $labels.provider }} accepts no more emails from our account. They go through the next provider
            of each chain, or wait if there is none.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderquotausedup

      # As for the quota: the reason stays until a probe or a check succeeds.
      - alert: PostriderMisconfigured
        expr: |
          (
            (
              max by (job, provider) (postrider_provider_out{reason="MISCONFIGURED"}) == 1
              and sum_over_time(max by (job, provider) (postrider_provider_out{reason="MISCONFIGURED"})[15m:1m]) > 5
            )
            or (
              max by (job, provider) (max_over_time(postrider_provider_out{reason="MISCONFIGURED"}[4m])) == 1
              and on (job, provider) ALERTS{alertname="PostriderMisconfigured"}
            )
          )
          unless on (job, provider) job_provider:postrider_problems:told
        labels:
          code: PROVIDER_FAILING
          severity: warning
        annotations:
          summary: Provider {{ $labels.provider }} refuses our account
          description: >-
            Provider {{ $labels.provider }} refuses our credentials or our account, or its certificate is not valid. Its
            emails go through the next provider of each chain, or wait if there is none.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postridermisconfigured

      # A connection can break at the wrong moment. One attempt in a hundred for a quarter of an hour means that the
      # provider answers too late, or that the timeout is too short.
      - alert: PostriderOutcomesUnknown
        expr: |
          sum by (job, provider) (rate(postrider_provider_attempt_duration_seconds_count{outcome="OUTCOME_UNKNOWN"}[5m]))
          / sum by (job, provider) (rate(postrider_provider_attempt_duration_seconds_count[5m]))
          > 0.01
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Provider {{ $labels.provider }} does not say whether it accepted emails
          description: >-
            For a quarter of an hour, {{ $value | humanizePercentage }} of the emails sent to provider {{
            $labels.provider }} have got no answer. They may arrive twice, or need manual action.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#postrideroutcomesunknown

      # Providers lose an event now and then. The gauge covers a day, so it is compared with the messages of a day.
      - alert: PostriderMessagesUnreported
        expr: |
          (max by (job, provider) (postrider_outbox_unreported) > 10)
          / sum by (job, provider) (increase(postrider_provider_attempt_duration_seconds_count{outcome="ACCEPTED"}[1d]))
          > 0.01
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Provider {{ $labels.provider }} does not report on emails
          description: >-
            More than 1% of the messages that it accepted in a day have no delivery event. They may not have arrived.
          runbook_url: https://runbooks.example.com/postrider/runbook.md#events_missing
