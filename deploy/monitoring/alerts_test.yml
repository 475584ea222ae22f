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
  - name: a replicated cluster loses one machine, then its primary, and continues after a possible loss
    interval: 1m
    input_series:
      - {series: 'korvet_peers_primary_up{instance="a"}', values: 1x39 0x9 1x30}
      - {series: 'korvet_peers_tolerated_failures{instance="a"}', values: 1x9 0x39 1x30}
      - {series: 'korvet_peers_epoch{instance="a"}', values: 3x49 4x30}
      - {series: 'korvet_peers_loss_epoch{instance="a"}', values: 0x49 4x30}
      - {series: 'korvet_peers_member_role{instance="a",member="c:9093",role="follower"}', values: 1x9 stale _x39 1x30}
      - {series: 'korvet_peers_member_role{instance="a",member="c:9093",role="unreachable"}', values: _x10 1x39 stale}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing",alertname!~"KorvetNo(Broker|Worker)"})', eval_time: 12m, exp_samples: []}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KorvetNoFailureTolerated"}', value: 1}
          - {labels: '{alertname="KorvetMemberNotInSync"}', value: 1}
      - expr: *firing
        eval_time: 45m
        exp_samples:
          - {labels: '{alertname="KorvetNoPrimary"}', value: 1}
          - {labels: '{alertname="KorvetMemberNotInSync"}', value: 1}
      - {expr: *firing, eval_time: 55m, exp_samples: [{labels: '{alertname="KorvetPossibleLoss"}', value: 1}]}
      - {expr: *firing, eval_time: 70m, exp_samples: []}
  - name: a member with another secret sees no primary, and the others keep electing
    interval: 1m
    input_series:
      - {series: 'korvet_peers_primary_up{instance="a"}', values: 1x40}
      - {series: 'korvet_peers_primary_up{instance="c"}', values: 0x40}
      - {series: 'korvet_peers_member_mismatch{instance="a",member="c:9093"}', values: 1x40}
      - {series: 'korvet_peers_epoch{instance="a"}', values: 1+1x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="KorvetMemberMismatch"}', value: 1}
          - {labels: '{alertname="KorvetFrequentElections"}', value: 1}
  - name: an upgrade of Redis is left unfinished
    interval: 1m
    input_series:
      - {series: 'korvet_peers_redis_versions_conflict{instance="a"}', values: 1x40}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 35m, exp_samples: [{labels: '{alertname="KorvetRedisVersionsConflict"}', value: 1}]}
  - name: one member's disk hangs
    interval: 1m
    input_series:
      - {series: 'korvet_peers_member_health{instance="a",member="a:9093",health="healthy"}', values: 1x5}
      - {series: 'korvet_peers_member_health{instance="a",member="c:9093",health="disk-failing"}', values: 1x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="KorvetMemberDiskUnhealthy"}', value: 1}
