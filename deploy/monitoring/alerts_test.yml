rule_files: [alerts.yml]
tests:
  - name: a worker that stops and a group that is stuck
    interval: 1m
    input_series:
      - {series: 'korvet_storage_worker_up{instance="a"}', values: 1x10 0x20}
      - {series: 'korvet_storage_worker_up{instance="b"}', values: 0x30}
      - {series: 'korvet_storage_worker_buckets{instance="a"}', values: 32x10 0x20}
      - {series: 'korvet_storage_worker_buckets{instance="b"}', values: 32x30}
      - {series: 'korvet_group_members{group="g"}', values: 1x30}
      - {series: 'korvet_group_lag{group="g",topic="t"}', values: 5x30}
      - {series: 'korvet_group_offset{group="g",topic="t"}', values: 0+1x5 5x25}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing",alertname!="KorvetNoBroker"}', eval_time: 14m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KorvetNoBroker"}', value: 1}
          - {labels: '{alertname="KorvetNoWorker"}', value: 1}
          - {labels: '{alertname="KorvetGroupStalled"}', value: 1}
          - {labels: '{alertname="KorvetTopicsWithoutWorker"}', value: 1}
