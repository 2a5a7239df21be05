# Tests that alerts fire for their cause, and that none fires on a normal day. tests/monitoring/prometheus.rs adds a test
# for each code of a problem.
#
#   promtool test rules alerts_test.yml

rule_files:
  - alerts.yml

evaluation_interval: 1m

tests:
  # Three hours with problems that Postrider solves by itself: a restart of each process, a short outage of a provider,
  # some failed messages, a day that is removed.
  - name: a usual day
    interval: 1m
    input_series:
      - series: 'up{job="postrider", instance="a:9464"}'
        values: 1x60 0 1x120
      - series: 'up{job="postrider", instance="b:9464"}'
        values: 1x62 0 1x118
      # The database restarts.
      - series: 'db_client_operation_duration_seconds_count{job="postrider", db_operation_name="presence"}'
        values: 0+5x60 300 305+5x118
      - series: 'db_client_operation_duration_seconds_count{job="postrider", db_operation_name="presence", error_type="no_connection"}'
        values: _x60 10x120
      - series: 'postrider_message_duration_seconds_count{job="postrider", priority="NORMAL"}'
        values: 0+100x180
      - series: 'postrider_outbox_dispatchers{job="postrider"}'
        values: 2x60 1 2 1 2x118
      - series: 'postrider_outbox_messages{job="postrider", status="FAILED_RETRIES_EXHAUSTED"}'
        values: 30x60 33x60 36x60
      - series: 'postrider_outbox_late_outcomes_total{job="postrider"}'
        values: 0x60 40x120
      - series: 'postrider_provider_circuit{job="postrider", provider="primary", state="closed"}'
        values: 1x90 0 0 0 1x87
      # The backup failed once and was not needed after that, so its circuit is still half-open.
      - series: 'postrider_provider_circuit{job="postrider", provider="backup", state="closed"}'
        values: 1x20 0x160
      - series: 'postrider_chain_failovers_total{job="postrider", chain="default", provider="primary", by="backup"}'
        values: 0x90 100 200 300x88
      - series: 'postrider_provider_out{job="postrider", provider="primary", reason="QUOTA_USED_UP"}'
        values: 0x30 1x4 0x146
      - series: 'postrider_provider_out{job="postrider", provider="primary", reason="MISCONFIGURED"}'
        values: 0x120 1x4 0x56
      # A process that starts while a provider gets no traffic has no earlier values for it.
      - series: 'postrider_provider_out{job="postrider", provider="other", reason="QUOTA_USED_UP"}'
        values: _x60 1x4 0x115
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="primary", outcome="ACCEPTED"}'
        values: 0+100x180
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="primary", outcome="OUTCOME_UNKNOWN"}'
        values: 0x90 8x90
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="primary", outcome="MISCONFIGURED"}'
        values: 0x120 32x60
      - series: 'process_uptime_seconds{job="postrider"}'
        values: 86400+60x180
      - series: 'postrider_outbox_retention_overdue{job="postrider"}'
        values: 0x100 50000x5 0x75
      # After a failover, connections still lead to the old server for a moment.
      - series: 'postrider_database_fault{job="postrider", reason="READ_ONLY"}'
        values: 0x60 1 0x119
      - series: 'postrider_database_fault{job="postrider", reason="DISK_FULL"}'
        values: 0x180
      - series: 'postrider_outbox_unreported{job="postrider", provider="primary"}'
        values: 0x90 20x90
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x59 0 1x120
      - series: 'postrider_problems{job="postrider", code="DATABASE_UNAVAILABLE", severity="critical"}'
        values: _x60 1 stale
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="warning", provider="primary"}'
        values: _x90 1 1 1 stale
      - series: 'postrider_problems{job="postrider", code="CONTENT_STORE_FAILING", severity="warning"}'
        values: _x90 1 1 stale
      # An operator pauses a lane for an hour to check what a client sends.
      - series: 'postrider_problems{job="postrider", code="LANE_PAUSED", severity="warning"}'
        values: _x60 1x60 stale
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertstate="firing"}[3h])
        eval_time: 3h

  # The only process stops after 10 minutes.
  - name: PostriderDown
    interval: 1m
    input_series:
      - series: 'up{job="postrider", instance="a:9464"}'
        values: 1x10 0x20
    alert_rule_test:
      - alertname: PostriderDown
        eval_time: 11m
      - alertname: PostriderDown
        eval_time: 13m
        exp_alerts:
          - exp_labels:
              severity: critical
            exp_annotations:
              summary: No Postrider answers
              description: >-
                No process of the job "postrider" has answered Prometheus for 2 minutes. No emails are accepted or sent,
                unless Postrider runs under another job name.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderdown

  # The pod is deleted, and Prometheus has no target left.
  - name: PostriderDown lasts through a whole outage
    interval: 1m
    input_series:
      - series: 'up{job="postrider", instance="a:9464"}'
        values: 1x10 stale
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - { labels: '{alertname="PostriderDown"}', value: 1 }

  # Processes that start while the database is down: each waits some seconds for it, ends, and is restarted.
  - name: PostriderDatabaseAway, from the start
    interval: 1m
    input_series:
      - series: 'up{job="postrider", instance="a:9464"}'
        values: 0 1 0 1 0 1 0 1 0 1
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="PostriderDatabaseAway"}', value: 1 }

  # One of two processes stops and does not come back.
  - name: PostriderProcessDown
    interval: 1m
    input_series:
      - series: 'up{job="postrider", instance="a:9464"}'
        values: 1x40
      - series: 'up{job="postrider", instance="b:9464"}'
        values: 1x10 0x30
    alert_rule_test:
      - alertname: PostriderProcessDown
        eval_time: 20m
      - alertname: PostriderProcessDown
        eval_time: 22m
        exp_alerts:
          - exp_labels:
              job: postrider
              instance: b:9464
              severity: warning
            exp_annotations:
              summary: b:9464 does not answer
              description: The process at b:9464 has not answered Prometheus for 10 minutes.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderprocessdown

  # Nine full mailboxes within an hour are normal. After that, a provider is down for too long.
  - name: PostriderRetriesExhausted
    interval: 1m
    input_series:
      - series: 'postrider_outbox_messages{job="postrider", status="FAILED_RETRIES_EXHAUSTED"}'
        values: 40x90 49x90 80x10
    alert_rule_test:
      - alertname: PostriderRetriesExhausted
        eval_time: 150m
      - alertname: PostriderRetriesExhausted
        eval_time: 182m
        exp_alerts:
          - exp_labels:
              job: postrider
              status: FAILED_RETRIES_EXHAUSTED
              severity: warning
            exp_annotations:
              summary: Messages failed after all retries
              description: >-
                31 messages failed within an hour because they had used up their retries or waited too long
                (FAILED_RETRIES_EXHAUSTED). They need manual action.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderretriesexhausted

  # Processes without enough CPU lose a message every few minutes.
  - name: PostriderLateOutcomes
    interval: 1m
    input_series:
      - series: 'postrider_outbox_late_outcomes_total{job="postrider"}'
        values: 0x20 0+1x60
    alert_rule_test:
      - alertname: PostriderLateOutcomes
        eval_time: 49m
      - alertname: PostriderLateOutcomes
        eval_time: 60m
        exp_alerts:
          - exp_labels:
              job: postrider
              severity: warning
            exp_annotations:
              summary: Emails are sent twice
              description: >-
                For half an hour, processes have taken over messages that other processes were still sending: 10 in the
                last 10 minutes. Each of these emails may have been sent twice.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderlateoutcomes

  # A fifth of the calls to the first provider fail, and its circuit stays closed.
  - name: PostriderFailingOver
    interval: 1m
    input_series:
      - series: 'postrider_message_duration_seconds_count{job="postrider", priority="NORMAL"}'
        values: 0+100x40
      - series: 'postrider_chain_failovers_total{job="postrider", chain="default", provider="primary", by="backup"}'
        values: 0x10 0+20x30
    alert_rule_test:
      - alertname: PostriderFailingOver
        eval_time: 24m
      - alertname: PostriderFailingOver
        eval_time: 30m
        exp_alerts:
          - exp_labels:
              job: postrider
              chain: default
              provider: primary
              severity: warning
            exp_annotations:
              summary: Emails bypass provider primary
              description: >-
                For a quarter of an hour, 20% of all emails have been sent through another provider, because provider
                primary failed in chain default.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderfailingover

  # A quota is used up: the provider accepts one message every few minutes, and refuses the next.
  - name: PostriderQuotaUsedUp
    interval: 1m
    input_series:
      - series: 'postrider_provider_out{job="postrider", provider="primary", reason="QUOTA_USED_UP"}'
        values: 0x20 1 1 1 1 1 0 1 1 1 1 1 0 1 1 1 1 1 0 1 1 1 1 1 0 1 1 1 1
    alert_rule_test:
      - alertname: PostriderQuotaUsedUp
        eval_time: 24m
      - alertname: PostriderQuotaUsedUp
        eval_time: 27m
        exp_alerts:
          - exp_labels:
              job: postrider
              code: PROVIDER_FAILING
              provider: primary
              severity: warning
            exp_annotations:
              summary: The quota of provider primary is used up
              description: >-
                Provider primary accepts no more emails from our account. They go through the next provider of each
                chain, or wait if there is none.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderquotausedup

  # An API key was revoked.
  - name: PostriderMisconfigured
    interval: 1m
    input_series:
      - series: 'postrider_provider_out{job="postrider", provider="primary", reason="MISCONFIGURED"}'
        values: 0x20 1x30
    alert_rule_test:
      - alertname: PostriderMisconfigured
        eval_time: 24m
      - alertname: PostriderMisconfigured
        eval_time: 27m
        exp_alerts:
          - exp_labels:
              job: postrider
              code: PROVIDER_FAILING
              provider: primary
              severity: warning
            exp_annotations:
              summary: Provider primary refuses our account
              description: >-
                Provider primary refuses our credentials or our account, or its certificate is not valid. Its emails go
                through the next provider of each chain, or wait if there is none.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postridermisconfigured

  # The series have the form that a process exports with default settings and one email a minute. The other process
  # of the last provider has not been refused.
  - name: a refused account fires its alert while it is refused, and not afterwards
    interval: 1m
    input_series:
      - series: 'postrider_provider_out{job="postrider", instance="a", provider="key", reason="MISCONFIGURED"}'
        values: 0x19 1x11 0x30
      - series: 'postrider_provider_out{job="postrider", instance="a", provider="quota", reason="QUOTA_USED_UP"}'
        values: 0x19 1x11 0x30
      - series: 'postrider_provider_out{job="postrider", instance="a", provider="host", reason="MISCONFIGURED"}'
        values: 0x19 1x11 0x30
      - series: 'postrider_provider_out{job="postrider", instance="b", provider="host", reason="MISCONFIGURED"}'
        values: 0x62
    promql_expr_test:
      - expr: count by (alertname, provider) (ALERTS{alertstate="firing", provider!=""})
        eval_time: 26m
        exp_samples:
          - { labels: '{alertname="PostriderMisconfigured", provider="key"}', value: 1 }
          - { labels: '{alertname="PostriderQuotaUsedUp", provider="quota"}', value: 1 }
          - { labels: '{alertname="PostriderMisconfigured", provider="host"}', value: 1 }
      - expr: max_over_time(ALERTS{provider!=""}[23m])
        eval_time: 60m

  - name: an account that is refused for three minutes in four fires one alert without a break
    interval: 1m
    input_series:
      - series: 'postrider_provider_out{job="postrider", provider="key", reason="MISCONFIGURED"}'
        values: 0x19 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1
      - series: 'postrider_provider_out{job="postrider", provider="quota", reason="QUOTA_USED_UP"}'
        values: 0x19 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing", provider!=""}[20m30s]) == 21)
        eval_time: 50m
        exp_samples:
          - { labels: '{alertname="PostriderMisconfigured"}', value: 1 }
          - { labels: '{alertname="PostriderQuotaUsedUp"}', value: 1 }

  - name: a restart does not end the alert of a refused account
    interval: 1m
    input_series:
      - series: 'postrider_provider_out{job="postrider", instance="a", provider="key", reason="MISCONFIGURED"}'
        values: 1x9 stale
      - series: 'postrider_provider_out{job="postrider", instance="b", provider="key", reason="MISCONFIGURED"}'
        values: _x12 1x10
    promql_expr_test:
      - expr: sum(count_over_time(ALERTS{alertstate="firing", alertname="PostriderMisconfigured"}[10m30s]))
        eval_time: 18m
        exp_samples:
          - { value: 11 }

  # One message from this domain is tried every 5 minutes and refused. All others are still sent through the provider.
  - name: PostriderSenderDomainRefused
    interval: 1m
    input_series:
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="primary", outcome="ACCEPTED"}'
        values: 0+100x60
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="primary", outcome="MISCONFIGURED"}'
        values: 0x10 1x4 2x4 3x4 4x4 5x4 6x4 7x4
      - series: 'postrider_provider_out{job="postrider", provider="primary", reason="MISCONFIGURED"}'
        values: 0x60
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="warning", provider="primary"}'
        values: _x11 1x30
    alert_rule_test:
      - alertname: PostriderSenderDomainRefused
        eval_time: 18m
      - alertname: PostriderSenderDomainRefused
        eval_time: 32m
        exp_alerts:
          - exp_labels:
              job: postrider
              code: PROVIDER_FAILING
              provider: primary
              severity: warning
            exp_annotations:
              summary: Provider primary refuses one of our senders
              description: >-
                The emails of that sender go through the next provider of each chain, or wait if there is none.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postridersenderdomainrefused

  # One attempt in twenty gets no answer in time.
  - name: PostriderOutcomesUnknown
    interval: 1m
    input_series:
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="primary", outcome="ACCEPTED"}'
        values: 0+95x40
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="primary", outcome="OUTCOME_UNKNOWN"}'
        values: 0x10 0+5x30
    alert_rule_test:
      - alertname: PostriderOutcomesUnknown
        eval_time: 24m
      - alertname: PostriderOutcomesUnknown
        eval_time: 30m
        exp_alerts:
          - exp_labels:
              job: postrider
              provider: primary
              severity: warning
            exp_annotations:
              summary: Provider primary does not say whether it accepted emails
              description: >-
                For a quarter of an hour, 5% of the emails sent to provider primary have got no answer. They may arrive
                twice, or need manual action.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postrideroutcomesunknown

  # One client's endpoint is down for 90 minutes, and two processes report it.
  - name: PostriderWebhookLate
    interval: 1m
    input_series:
      - series: 'postrider_webhook_oldest_seconds{job="postrider", instance="a", client="billing"}'
        values: 0+60x90 0x10
      - series: 'postrider_webhook_oldest_seconds{job="postrider", instance="b", client="billing"}'
        values: 0+60x90 0x10
      - series: 'postrider_webhook_oldest_seconds{job="postrider", instance="a", client="orders"}'
        values: 2x100
    alert_rule_test:
      - alertname: PostriderWebhookLate
        eval_time: 55m
      - alertname: PostriderWebhookLate
        eval_time: 70m
        exp_alerts:
          - exp_labels:
              job: postrider
              client: billing
              severity: warning
            exp_annotations:
              summary: The webhook of billing fails or is too slow
              description: A delivery event has waited for 1h 10m 0s to be accepted by the endpoint.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#webhooks_failed
      - alertname: PostriderWebhookLate
        eval_time: 95m

  # The events of one provider stop. The other provider sends little, and has lost two events.
  - name: PostriderMessagesUnreported
    interval: 1m
    input_series:
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="primary", outcome="ACCEPTED"}'
        values: 0+100x240
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="backup", outcome="ACCEPTED"}'
        values: 0x10 10x230
      - series: 'postrider_outbox_unreported{job="postrider", provider="primary"}'
        values: 0x120 100+100x120
      - series: 'postrider_outbox_unreported{job="postrider", provider="backup"}'
        values: 0x80 2x160
    alert_rule_test:
      - alertname: PostriderMessagesUnreported
        eval_time: 130m
      - alertname: PostriderMessagesUnreported
        eval_time: 140m
        exp_alerts:
          - exp_labels:
              job: postrider
              provider: primary
              severity: warning
            exp_annotations:
              summary: Provider primary does not report on emails
              description: >-
                More than 1% of the messages that it accepted in a day have no delivery event. They may not have
                arrived.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#events_missing

  # Some requests are refused before the first scrape, and one much later.
  - name: PostriderSqlRequestsRefused
    interval: 1m
    input_series:
      - series: 'process_uptime_seconds{job="postrider",instance="a"}'
        values: 0+60x180
      - series: 'postrider_source_refusals_total{job="postrider",instance="a",source="shop",reason="QUOTA_USED_UP"}'
        values: 3x180
      - series: 'postrider_source_refusals_total{job="postrider",instance="a",source="shop",reason="INVALID_REQUEST"}'
        values: 0x90 1x90
    alert_rule_test:
      - alertname: PostriderSqlRequestsRefused
        eval_time: 5m
        exp_alerts:
          - exp_labels:
              job: postrider
              source: shop
              reason: QUOTA_USED_UP
              severity: warning
            exp_annotations:
              summary: Emails sent by SQL from shop were refused
              description: Requests failed with QUOTA_USED_UP in the last hour. Their callers got no error.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postridersqlrequestsrefused
      - alertname: PostriderSqlRequestsRefused
        eval_time: 80m
      - alertname: PostriderSqlRequestsRefused
        eval_time: 95m
        exp_alerts:
          - exp_labels:
              job: postrider
              source: shop
              reason: INVALID_REQUEST
              severity: warning
            exp_annotations:
              summary: Emails sent by SQL from shop were refused
              description: Requests failed with INVALID_REQUEST in the last hour. Their callers got no error.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postridersqlrequestsrefused
      - alertname: PostriderSqlRequestsRefused
        eval_time: 170m

  - name: PostriderUnsignedRequests
    interval: 1m
    input_series:
      - series: 'postrider_source_unsigned_total{job="postrider", instance="a", source="shop"}'
        values: 0x9 1x90
    alert_rule_test:
      - alertname: PostriderUnsignedRequests
        eval_time: 8m
      - alertname: PostriderUnsignedRequests
        eval_time: 12m
        exp_alerts:
          - exp_labels:
              job: postrider
              source: shop
              severity: warning
            exp_annotations:
              summary: Requests in the write-ahead log of shop were ignored
              description: They were not signed with the current secret.
              runbook_url: https://runbooks.example.com/postrider/runbook.md#postriderunsignedrequests
      - alertname: PostriderUnsignedRequests
        eval_time: 80m

  - name: a problem of two processes is one alert, which ends although the second then has an incomplete list
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", instance="a", code="CALLS_FAILING", severity="critical"}'
        values: 1x9 stale
      - series: 'postrider_problems{job="postrider", instance="b", code="CALLS_FAILING", severity="critical"}'
        values: 1x5 stale
      - series: 'postrider_problem_list_complete{job="postrider", instance="a"}'
        values: 1x20
      - series: 'postrider_problem_list_complete{job="postrider", instance="b"}'
        values: 1x5 0x14
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="PostriderCriticalProblem"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 11m

  - name: a problem lasts through a restart and an outage of the database, until a complete list lacks it
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", instance="a", code="CALLS_FAILING", severity="critical"}'
        values: 1x4 stale
      - series: 'postrider_problems{job="postrider", instance="a", code="DATABASE_UNAVAILABLE", severity="critical"}'
        values: _x8 1x11 stale
      - series: 'postrider_problem_list_complete{job="postrider", instance="a"}'
        values: 1x4 stale _ _ 0x11 0 1x5
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="PostriderCriticalProblem"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 19m
        exp_samples:
          - { labels: '{alertname="PostriderCriticalProblem"}', value: 1 }
          - { labels: '{alertname="PostriderDatabaseAway"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="PostriderCriticalProblem"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 21m

  - name: no process exports a list
    interval: 1m
    input_series:
      - series: 'up{job="postrider", instance="a"}'
        values: 1x10
      - series: 'db_client_operation_duration_seconds_count{job="postrider", db_operation_name="presence"}'
        values: 0+5x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 4m
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="PostriderListIncomplete"}', value: 1 }

  - name: a full database is not called down
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", instance="a", code="DATABASE_UNAVAILABLE", severity="critical"}'
        values: 1x10
      - series: 'postrider_database_fault{job="postrider", reason="DISK_FULL"}'
        values: 1x10
      - series: 'postrider_database_fault{job="postrider", reason="AWAY"}'
        values: 0x10
    promql_expr_test:
      - expr: count by (alertname, reason) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="PostriderDatabaseTakesNoMail", reason="DISK_FULL"}', value: 1 }

  - name: a dispatcher comes back, and no provider works
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", instance="a", code="NOTHING_SENT", severity="critical"}'
        values: 1x20
      - series: 'postrider_outbox_dispatchers{job="postrider"}'
        values: 0x9 1x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 1m
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="PostriderNoDispatcher"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 11m
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="PostriderNothingSent"}', value: 1 }

  - name: the circuit of one of two failing providers is not closed
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", instance="a", code="PROVIDER_FAILING", severity="warning", provider="primary"}'
        values: 1x20
      - series: 'postrider_problems{job="postrider", instance="a", code="PROVIDER_FAILING", severity="warning", provider="backup"}'
        values: 1x20
      - series: 'postrider_provider_circuit{job="postrider", provider="primary", state="closed"}'
        values: 0x20
      - series: 'postrider_provider_circuit{job="postrider", provider="backup", state="closed"}'
        values: 1x20
    promql_expr_test:
      - expr: count by (alertname, provider) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="PostriderProviderDown", provider="primary"}', value: 1 }

  # Each of the next tests lists all alerts that an incident ever fires. It is repaired after 80 minutes.
  - name: both providers are down
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="NOTHING_SENT", severity="critical"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="critical", provider="a", lead="critical/NOTHING_SENT//"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="critical", provider="b", lead="critical/NOTHING_SENT//"}'
        values: 1x79 stale
      - series: 'postrider_provider_circuit{job="postrider", provider="a", state="closed"}'
        values: 0x79 1x40
      - series: 'postrider_provider_circuit{job="postrider", provider="b", state="closed"}'
        values: 0x79 1x40
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderNothingSent"}', value: 1 }
      - expr: ALERTS{alertstate="firing", alertname!="PostriderDown"}
        eval_time: 80m

  - name: the plan of the only provider is used up
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="NOTHING_SENT", severity="critical"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="PROVIDER_DAILY_LIMIT", severity="critical", provider="a", lead="critical/NOTHING_SENT//"}'
        values: 1x79 stale
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderNothingSent"}', value: 1 }
      - expr: ALERTS{alertstate="firing", alertname!="PostriderDown"}
        eval_time: 80m

  - name: the quota of the only provider is used up
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="NOTHING_SENT", severity="critical"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="critical", provider="a", lead="critical/NOTHING_SENT//"}'
        values: 1x79 stale
      - series: 'postrider_provider_out{job="postrider", provider="a", reason="QUOTA_USED_UP"}'
        values: 1x79 0x40
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderNothingSent"}', value: 1 }
      - expr: ALERTS{alertstate="firing", alertname!="PostriderDown"}
        eval_time: 80m

  - name: the dispatcher has stopped
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="NOTHING_SENT", severity="critical"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="LANE_DELAYED", severity="critical", lead="critical/NOTHING_SENT//"}'
        values: _x5 1x74 stale
      - series: 'postrider_outbox_dispatchers{job="postrider"}'
        values: 0x78 1x41
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderNoDispatcher"}', value: 1 }
      - expr: ALERTS{alertstate="firing", alertname!="PostriderDown"}
        eval_time: 80m

  - name: the first provider is down
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="warning", provider="a"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="NO_SECOND_PROVIDER", severity="warning", lead="warning/PROVIDER_FAILING/a/"}'
        values: 1x79 stale
      - series: 'postrider_provider_circuit{job="postrider", provider="a", state="closed"}'
        values: 0x79 1x40
      - series: 'postrider_message_duration_seconds_count{job="postrider"}'
        values: 0+100x120
      - series: 'postrider_chain_failovers_total{job="postrider", chain="default", provider="a"}'
        values: 0+100x80 8000x39
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderProviderDown"}', value: 1 }
      - expr: ALERTS{alertstate="firing", alertname!="PostriderDown"}
        eval_time: 80m

  - name: a key is revoked
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="warning", provider="a"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="NO_SECOND_PROVIDER", severity="warning", lead="warning/PROVIDER_FAILING/a/"}'
        values: 1x79 stale
      - series: 'postrider_provider_out{job="postrider", provider="a", reason="MISCONFIGURED"}'
        values: 1x79 0x40
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="a", outcome="MISCONFIGURED"}'
        values: 1+1x79 80x40
      - series: 'postrider_message_duration_seconds_count{job="postrider"}'
        values: 0+100x120
      - series: 'postrider_chain_failovers_total{job="postrider", chain="default", provider="a"}'
        values: 0+100x80 8000x39
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderMisconfigured"}', value: 1 }
      - expr: ALERTS{alertstate="firing", alertname!="PostriderDown"}
        eval_time: 84m

  - name: a sender is refused
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="warning", provider="a"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="LANE_DELAYED", severity="warning", lead="warning/PROVIDER_FAILING/a/"}'
        values: _x5 1x74 stale
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="a", outcome="MISCONFIGURED"}'
        values: 1+1x79 80x40
      - series: 'postrider_message_duration_seconds_count{job="postrider"}'
        values: 0+100x120
      - series: 'postrider_chain_failovers_total{job="postrider", chain="default", provider="a"}'
        values: 0+100x80 8000x39
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderSenderDomainRefused"}', value: 1 }
      - expr: ALERTS{alertstate="firing", alertname!="PostriderDown"}
        eval_time: 80m

  - name: the emails of a refused sender wait
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="warning", provider="a"}'
        values: 1x5 stale
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="critical", provider="a"}'
        values: _x6 1x73 stale
      - series: 'postrider_problems{job="postrider", code="LANE_DELAYED", severity="warning", lead="critical/PROVIDER_FAILING/a/"}'
        values: _x6 1x73 stale
      - series: 'postrider_provider_attempt_duration_seconds_count{job="postrider", provider="a", outcome="MISCONFIGURED"}'
        values: 1+1x79 80x40
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderCriticalProblem"}', value: 1 }
      - expr: ALERTS{alertstate="firing", alertname!="PostriderDown"}
        eval_time: 80m

  - name: an outage of one chain does not silence the provider of another
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="NOTHING_SENT", severity="critical", chain="other"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="warning", provider="a"}'
        values: 1x79 stale
      - series: 'postrider_provider_circuit{job="postrider", provider="a", state="closed"}'
        values: 0x79 1x40
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderNothingSent"}', value: 1 }
          - { labels: '{alertname="PostriderProviderDown"}', value: 1 }

  - name: a problem is not silenced by a lead that fires no alert
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="PROVIDER_HOURLY_LIMIT", severity="warning", provider="a"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="LANE_DELAYED", severity="warning", lead="warning/PROVIDER_HOURLY_LIMIT/a/"}'
        values: _x5 1x74 stale
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderProblem"}', value: 1 }

  - name: stuck messages and a needed restart fire the general alerts
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="MESSAGES_STUCK", severity="critical"}'
        values: 1x79 stale
      - series: 'postrider_problems{job="postrider", code="RESTART_NEEDED", severity="warning"}'
        values: 1x79 stale
      - series: 'postrider_problem_list_complete{job="postrider"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="PostriderDown"}[2h]))
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="PostriderCriticalProblem"}', value: 1 }
          - { labels: '{alertname="PostriderProblem"}', value: 1 }
      - expr: ALERTS{alertstate="firing", alertname!="PostriderDown"}
        eval_time: 80m

  - name: a provider that also refuses one process does not silence its own alert
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="warning", provider="a"}'
        values: 1x30
      - series: 'postrider_problems{job="postrider", code="PROVIDER_FAILING", severity="warning", provider="a", name="host", lead="warning/PROVIDER_FAILING/a/"}'
        values: 1x30
    promql_expr_test:
      - expr: sum(count_over_time(ALERTS{alertstate="firing", alertname="PostriderProviderFailing"}[10m30s]))
        eval_time: 30m
        exp_samples:
          - { value: 11 }

  - name: the fault of a source chooses its alert
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", instance="a", code="SQL_INTAKE_FAILING", severity="critical", name="shop"}'
        values: 1x10
      - series: 'postrider_problems{job="postrider", instance="a", code="SQL_INTAKE_FAILING", severity="critical", name="crm"}'
        values: 1x10
      - series: 'postrider_problems{job="postrider", instance="a", code="SQL_INTAKE_FAILING", severity="warning", name="blog"}'
        values: 1x10
      - series: 'postrider_source_problem{job="postrider", source="shop", reason="SLOT_LOST"}'
        values: 1x10
      - series: 'postrider_source_problem{job="postrider", source="crm", reason="SLOT_LOST"}'
        values: 0x10
    promql_expr_test:
      - expr: count by (alertname, source) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="PostriderSlotBroken", source="shop"}', value: 1 }
          - { labels: '{alertname="PostriderSourceNotRead", source="crm"}', value: 1 }
          - { labels: '{alertname="PostriderSlotBehind", source="blog"}', value: 1 }

  - name: a subject that has its own alert fires no other
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", instance="a", code="ROLE_MISSING", severity="warning", name="maintain"}'
        values: 1x70
      - series: 'postrider_problems{job="postrider", instance="a", code="LANE_DELAYED", severity="warning", priority="BULK"}'
        values: 1x70
      - series: 'postrider_problems{job="postrider", instance="a", code="MESSAGES_FAILED", severity="warning", status="FAILED_OUTCOME_UNKNOWN"}'
        values: 1x70
      - series: 'postrider_problems{job="postrider", instance="a", code="RETENTION_FAILING", severity="warning"}'
        values: 1x70
      - series: 'postrider_outbox_retention_overdue{job="postrider"}'
        values: 500x70
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PostriderDown"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="PostriderNotMaintained"}', value: 1 }
          - { labels: '{alertname="PostriderBulkLate"}', value: 1 }
          - { labels: '{alertname="PostriderMessagesHeld"}', value: 1 }
          - { labels: '{alertname="PostriderCleanUpBehind"}', value: 1 }

  - name: an alert links to the section of its problem
    interval: 1m
    input_series:
      - series: 'postrider_problems{job="postrider", instance="a", code="PROVIDER_SLOW", severity="warning", provider="primary"}'
        values: 1x10
      - series: 'postrider_problems{job="postrider", instance="a", code="EMAILS_REFUSED", severity="warning"}'
        values: 1x10
    alert_rule_test:
      - alertname: PostriderProblem
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: postrider, code: PROVIDER_SLOW, provider: primary, severity: warning }
            exp_annotations:
              summary: Postrider has the problem PROVIDER_SLOW
              description: "`postrider problems` says what to do."
              runbook_url: https://runbooks.example.com/postrider/runbook.md#provider_slow
          - exp_labels: { job: postrider, code: EMAILS_REFUSED, severity: warning }
            exp_annotations:
              summary: Postrider has the problem EMAILS_REFUSED
              description: "`postrider problems` says what to do."
              runbook_url: https://runbooks.example.com/postrider/runbook.md#emails_refused

  - name: the rules for charts leave out suppressed addresses, and count a first refusal
    interval: 1m
    input_series:
      - series: 'postrider_outbox_messages{job="postrider", status="FAILED_NOT_RETRYABLE"}'
        values: 10x90 17x30
      - series: 'postrider_suppression_failed_messages_total{job="postrider", instance="a"}'
        values: 0x90 4x30
      - series: 'process_uptime_seconds{job="postrider", instance="a"}'
        values: 0+60x120
      - series: 'postrider_intake_refusals_total{job="postrider", instance="a", client="shop", protocol="grpc", reason="INVALID_REQUEST"}'
        values: _x90 2x30
    promql_expr_test:
      - expr: job_status:postrider_outbox_messages:refused1h
        eval_time: 2h
        exp_samples:
          - { labels: 'job_status:postrider_outbox_messages:refused1h{job="postrider", status="FAILED_NOT_RETRYABLE"}', value: 3 }
      - expr: sum by (client) (job_client:postrider_intake_refusals_total:increase1h)
        eval_time: 2h
        exp_samples:
          - { labels: '{client="shop"}', value: 2 }
