# Cases for the rule of docs/recipes/codes.md.
rule_files: [codes.yml]
tests:
  - name: three of the first four codes are late
    interval: 1m
    input_series:
      - { series: 'postrider_message_duration_seconds_bucket{priority="HIGH", le="10"}', values: _x5 1x90 }
      - { series: 'postrider_message_duration_seconds_count{priority="HIGH"}', values: _x5 4x90 }
      - { series: 'postrider_messages_unsent_total{priority="HIGH"}', values: 0x95 }
    alert_rule_test:
      - { eval_time: 3m, alertname: CodesAreLate, exp_alerts: [] }
      - { eval_time: 6m, alertname: CodesAreLate, exp_alerts: [{}] }
      - { eval_time: 70m, alertname: CodesAreLate, exp_alerts: [] }
  - name: the first code expires
    interval: 1m
    input_series:
      - { series: 'postrider_messages_unsent_total{priority="HIGH"}', values: 0x5 1x90 }
    alert_rule_test:
      - { eval_time: 3m, alertname: CodesAreLate, exp_alerts: [] }
      - { eval_time: 8m, alertname: CodesAreLate, exp_alerts: [{}] }
      - { eval_time: 70m, alertname: CodesAreLate, exp_alerts: [] }
  - name: all codes are in time
    interval: 1m
    input_series:
      - { series: 'postrider_message_duration_seconds_bucket{priority="HIGH", le="10"}', values: _x5 1+1x90 }
      - { series: 'postrider_message_duration_seconds_count{priority="HIGH"}', values: _x5 1+1x90 }
      - { series: 'postrider_messages_unsent_total{priority="HIGH"}', values: 0x95 }
    alert_rule_test:
      - { eval_time: 6m, alertname: CodesAreLate, exp_alerts: [] }
      - { eval_time: 70m, alertname: CodesAreLate, exp_alerts: [] }
  - name: a code is late after hours
    interval: 1m
    input_series:
      - { series: 'postrider_message_duration_seconds_bucket{priority="HIGH", le="10"}', values: 5x130 }
      - { series: 'postrider_message_duration_seconds_count{priority="HIGH"}', values: 5x120 6x10 }
      - { series: 'postrider_messages_unsent_total{priority="HIGH"}', values: 0x130 }
    alert_rule_test:
      - { eval_time: 110m, alertname: CodesAreLate, exp_alerts: [] }
      - { eval_time: 125m, alertname: CodesAreLate, exp_alerts: [{}] }
