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
  - name: a table gets an odd value, and someone declares its column's type
    interval: 1m
    input_series:
      - {series: 'korvet_storage_remote_open_misfits{topic="orders"}', values: 0x4 1x9 0x10}
    promql_expr_test:
      - expr: count by (topic) (ALERTS{alertstate="firing",alertname="KorvetTableMisfits"})
        eval_time: 8m
        exp_samples:
          - {labels: '{topic="orders"}', value: 1}
      - {expr: 'ALERTS{alertname="KorvetTableMisfits"}', eval_time: 17m, exp_samples: []}
  - name: a view that two brokers report as overdue raises one alert, and a short delay none
    interval: 1m
    input_series:
      - {series: 'korvet_view_overdue{instance="a",view="revenue"}', values: 0x4 1x9 0x10}
      - {series: 'korvet_view_overdue{instance="b",view="revenue"}', values: 0x4 1x9 0x10}
      - {series: 'korvet_view_overdue{instance="a",view="clicks"}', values: 0x9 1x2 0x10}
    promql_expr_test:
      - expr: count by (view) (ALERTS{alertstate="firing",alertname="KorvetViewOverdue"})
        eval_time: 12m
        exp_samples:
          - {labels: '{view="revenue"}', value: 1}
      - {expr: 'ALERTS{alertname="KorvetViewOverdue"}', eval_time: 17m, exp_samples: []}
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
  - name: a broker returns from a power failure
    interval: 1m
    input_series:
      - {series: 'korvet_storage_possible_loss_timestamp_seconds{instance="a"}', values: 0x4 _x5 600x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: []}
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="KorvetPossibleLossInCrash"}', value: 1}]}
      - {expr: *firing, eval_time: 30m, exp_samples: []}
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
  - name: Redis and the disks fill up after ten minutes
    interval: 1m
    input_series:
      - {series: 'korvet_redis_memory_used_bytes{shard="filling"}', values: 70x9 81x20}
      - {series: 'korvet_redis_memory_limit_bytes{shard="filling"}', values: 100x30}
      - {series: 'korvet_redis_memory_used_bytes{shard="burst"}', values: 60x9 90x1 70x18}
      - {series: 'korvet_redis_memory_limit_bytes{shard="burst"}', values: 100x30}
      - {series: 'korvet_redis_memory_machine_bytes{shard="burst"}', values: 110x30}
      - {series: 'korvet_redis_memory_used_bytes{shard="unlimited"}', values: 50x9 61x20}
      - {series: 'korvet_redis_memory_limit_bytes{shard="unlimited"}', values: 0x30}
      - {series: 'korvet_redis_memory_machine_bytes{shard="unlimited"}', values: 100x30}
      - {series: 'korvet_redis_memory_used_bytes{shard="hosted"}', values: 50x30}
      - {series: 'korvet_redis_memory_limit_bytes{shard="hosted"}', values: 0x30}
      - {series: 'korvet_redis_memory_machine_bytes{shard="hosted"}', values: 0x30}
      - {series: 'korvet_disk_free_bytes{directory="data"}', values: 31x9 29x20}
      - {series: 'korvet_disk_size_bytes{directory="data"}', values: 100x30}
      - {series: 'korvet_disk_reserve_bytes{directory="data"}', values: 10x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 11m, exp_samples: []}
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="KorvetRedisNearlyFull"}', value: 1}
          - {labels: '{alertname="KorvetRedisFillsMachine"}', value: 1}
          - {labels: '{alertname="KorvetDiskNearlyFull"}', value: 1}
  - name: an overdue topic moves to another worker, and writes of the recovery file stop without an error
    interval: 1m
    input_series:
      - {series: 'korvet_storage_uncopied_overdue_seconds{instance="a",topic="t"}', values: 0x9 60+60x5 stale}
      - {series: 'korvet_storage_uncopied_overdue_seconds{instance="b",topic="t"}', values: _x16 420+60x10}
      - {series: 'korvet_storage_uncopied_overdue_seconds{instance="b",topic="waits-for-ticks"}', values: 120x30}
      - {series: 'korvet_recovery_file_last_success_timestamp_seconds{instance="a"}', values: 0+60x10 600x20}
      - {series: 'korvet_recovery_file_last_success_timestamp_seconds{instance="b"}', values: 0x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 17m, exp_samples: []}
      - expr: *firing
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="KorvetRecordsNotCopied"}', value: 1}
          - {labels: '{alertname="KorvetRecoveryFileFailing"}', value: 1}
  - name: the first backup comes late, then one of two locations fails, and then no backup follows
    interval: 2m
    input_series:
      - {series: 'korvet_full_backup_max_age_seconds{instance="a"}', values: 129600x1500}
      - {series: 'korvet_full_backup_newest_timestamp_seconds{instance="a"}', values: 0x59 7200x1440}
      - {series: 'korvet_full_backup_location_failure_timestamp_seconds{instance="a",location="s3://a"}', values: _x60 0x1440}
      - {series: 'korvet_full_backup_location_failure_timestamp_seconds{instance="a",location="s3://b"}', values: _x120 14400x1380}
    promql_expr_test:
      - {expr: *firing, eval_time: 50m, exp_samples: []}
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="KorvetBackupMissing"}', value: 1}]}
      - {expr: *firing, eval_time: 3h, exp_samples: []}
      - {expr: *firing, eval_time: 5h, exp_samples: [{labels: '{alertname="KorvetBackupFailed"}', value: 1}]}
      - {expr: *firing, eval_time: 41h, exp_samples: [{labels: '{alertname="KorvetBackupOverdue"}', value: 1}]}
  - name: no backups are expected
    interval: 1m
    input_series:
      - {series: 'korvet_full_backup_max_age_seconds{instance="a"}', values: 0x150}
      - {series: 'korvet_full_backup_newest_timestamp_seconds{instance="a"}', values: 0x90 60x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 80m, exp_samples: []}
      - {expr: *firing, eval_time: 140m, exp_samples: []}
