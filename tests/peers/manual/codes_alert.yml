# Cases for the rule of docs/recipes/codes.md.
rule_files: [codes.yml]
tests:
  - name: three of the first four codes are late
    interval: 1m
    input_series:
      - { series: 'postrider_message_duration_seconds_bucket{priority="HIGH", le="10"}', values: _x5 1x90 }
      - { series: 'postrider_message_duration_seconds_count{priority="HIGH"}', values: _x5 4x90 }
      - { series: 'postrider_messages_unsent_total{priority="HIGH"}', values: 0x95 }
      - { series: process_uptime_seconds, values: 0+60x130 }
    alert_rule_test:
      - { eval_time: 3m, alertname: CodesAreLate, exp_alerts: [] }
      - { eval_time: 6m, alertname: CodesAreLate, exp_alerts: [{}] }
      - { eval_time: 70m, alertname: CodesAreLate, exp_alerts: [] }
  - name: the first code expires
    interval: 1m
    input_series:
      - { series: 'postrider_messages_unsent_total{priority="HIGH"}', values: 0x5 1x90 }
      - { series: process_uptime_seconds, values: 0+60x130 }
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
      - { series: process_uptime_seconds, values: 0+60x130 }
    alert_rule_test:
      - { eval_time: 6m, alertname: CodesAreLate, exp_alerts: [] }
      - { eval_time: 70m, alertname: CodesAreLate, exp_alerts: [] }
  - name: a code is late after hours
    interval: 1m
    input_series:
      - { series: 'postrider_message_duration_seconds_bucket{priority="HIGH", le="10"}', values: 5x130 }
      - { series: 'postrider_message_duration_seconds_count{priority="HIGH"}', values: 5x120 6x10 }
      - { series: 'postrider_messages_unsent_total{priority="HIGH"}', values: 0x130 }
      - { series: process_uptime_seconds, values: 0+60x130 }
    alert_rule_test:
      - { eval_time: 110m, alertname: CodesAreLate, exp_alerts: [] }
      - { eval_time: 125m, alertname: CodesAreLate, exp_alerts: [{}] }
  - name: an hour after failed scrapes, yesterday's late codes do not count
    interval: 1m
    input_series:
      - { series: 'postrider_message_duration_seconds_bucket{priority="HIGH", le="10"}', values: 5x70 _x10 5x70 }
      - { series: 'postrider_message_duration_seconds_count{priority="HIGH"}', values: 9x70 _x10 9x70 }
      - { series: 'postrider_messages_unsent_total{priority="HIGH"}', values: 0x70 _x10 0x70 }
      - { series: process_uptime_seconds, values: 86400+60x70 _x10 91260+60x70 }
    alert_rule_test:
      - { eval_time: 138m, alertname: CodesAreLate, exp_alerts: [] }
  - name: a Prometheus that has just started sees late codes after many that were in time
    interval: 1m
    input_series:
      - { series: 'postrider_message_duration_seconds_bucket{priority="HIGH", le="10"}', values: 90000x20 }
      - { series: 'postrider_message_duration_seconds_count{priority="HIGH"}', values: 90000+1x20 }
      - { series: 'postrider_messages_unsent_total{priority="HIGH"}', values: 0x20 }
      - { series: process_uptime_seconds, values: 86400+60x20 }
    alert_rule_test:
      - { eval_time: 10m, alertname: CodesAreLate, exp_alerts: [{}] }
