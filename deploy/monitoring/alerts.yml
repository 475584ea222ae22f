# For one korvet cluster. With several, add a label matcher for each to the absent(), sum() and max() rules.
# In runbook_url, replace localhost:8080 with a broker that your browser can reach.
groups:
  - name: korvet
    rules:
      - alert: KorvetNoBroker
        expr: absent(korvet_broker_up == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No broker serves requests."
          description: Read /readyz and the brokers' logs.
          runbook: korvet docs runbooks/KorvetNoBroker
          runbook_url: http://localhost:8080/docs/runbooks/KorvetNoBroker
      - alert: KorvetRedisDown
        expr: korvet_redis_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach Redis."
          description: Run korvet doctor.
          runbook: korvet docs runbooks/KorvetRedisDown
          runbook_url: http://localhost:8080/docs/runbooks/KorvetRedisDown
      # Tiering and overflow keep Redis near 60%. Large topics are held back from 91%.
      - alert: KorvetRedisNearlyFull
        expr: max by (shard) (korvet_redis_memory_used_bytes / (korvet_redis_memory_limit_bytes > 0)) > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Redis at {{ $labels.shard }} uses {{ $value | humanizePercentage }} of its maxmemory."
          description: Raise maxmemory, tier the largest topics or lower their retention. If they are tiered, check that copying keeps up.
          runbook: korvet docs runbooks/KorvetRedisNearlyFull
          runbook_url: http://localhost:8080/docs/runbooks/KorvetRedisNearlyFull
      - alert: KorvetRedisFillsMachine
        expr: max by (shard) (korvet_redis_memory_used_bytes / (korvet_redis_memory_machine_bytes > 0) and korvet_redis_memory_limit_bytes == 0) > 0.6
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Redis at {{ $labels.shard }} has no maxmemory, and uses {{ $value | humanizePercentage }} of its machine's memory."
          description: Lower retention or add memory before the system kills Redis. Then set maxmemory, with the policy noeviction.
          runbook: korvet docs runbooks/KorvetRedisFillsMachine
          runbook_url: http://localhost:8080/docs/runbooks/KorvetRedisFillsMachine
      # This leaves a tenth of the disk until producers are slowed down.
      - alert: KorvetDiskNearlyFull
        expr: korvet_disk_free_bytes < 2 * korvet_disk_reserve_bytes + 0.1 * korvet_disk_size_bytes
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The disk of the {{ $labels.directory }} directory of {{ $labels.instance }} has {{ $value | humanize1024 }}B free."
          description: Enlarge the disk, or trim or delete topics. Never delete Redis's or the tables' files.
          runbook: korvet docs runbooks/KorvetDiskNearlyFull
          runbook_url: http://localhost:8080/docs/runbooks/KorvetDiskNearlyFull
      - alert: KorvetRedisRefusesWrites
        expr: rate(korvet_redis_refused_writes_total[2m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Redis refuses writes: {{ $labels.reason }}."
          description: Raise maxmemory, lower retention, or free Redis's disk.
          runbook: korvet docs runbooks/KorvetRedisRefusesWrites
          runbook_url: http://localhost:8080/docs/runbooks/KorvetRedisRefusesWrites
      - alert: KorvetRecordsLost
        expr: increase(korvet_storage_truncations_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Redis lost acknowledged records."
          description: Run korvet doctor, which names the partitions. Check Redis's persistence and replicas.
          runbook: korvet docs runbooks/KorvetRecordsLost
          runbook_url: http://localhost:8080/docs/runbooks/KorvetRecordsLost
      - alert: KorvetPossibleLossInCrash
        expr: time() - max(korvet_storage_possible_loss_timestamp_seconds > 0) < 900
        labels: {severity: critical}
        annotations:
          summary: "Redis and a broker crashed together, so acknowledged writes may be lost."
          description: Run korvet doctor, which gives the time span. Produce again what is missing, then run korvet cluster acknowledge-losses.
          runbook: korvet docs runbooks/KorvetPossibleLossInCrash
          runbook_url: http://localhost:8080/docs/runbooks/KorvetPossibleLossInCrash
      - alert: KorvetCorruptValues
        expr: increase(korvet_storage_corrupt_values_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A stored value cannot be read."
          description: The log names the partition and offset.
          runbook: korvet docs runbooks/KorvetCorruptValues
          runbook_url: http://localhost:8080/docs/runbooks/KorvetCorruptValues
      - alert: KorvetNoWorker
        expr: absent(korvet_storage_worker_up == 1)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No storage worker is healthy."
          description: Retention and copying have stopped. Run korvet cluster info.
          runbook: korvet docs runbooks/KorvetNoWorker
          runbook_url: http://localhost:8080/docs/runbooks/KorvetNoWorker
      - alert: KorvetTopicsWithoutWorker
        expr: sum(korvet_storage_worker_buckets) < 64
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The storage workers hold only {{ $value }} of 64 buckets of topics."
          description: Retention and copying have stopped for the rest. Run korvet cluster info, and check that every worker is scraped.
          runbook: korvet docs runbooks/KorvetTopicsWithoutWorker
          runbook_url: http://localhost:8080/docs/runbooks/KorvetTopicsWithoutWorker
      - alert: KorvetWorkerFailing
        expr: increase(korvet_storage_worker_failures_total[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The worker on {{ $labels.instance }} keeps failing."
          description: Its log has the reason.
          runbook: korvet docs runbooks/KorvetWorkerFailing
          runbook_url: http://localhost:8080/docs/runbooks/KorvetWorkerFailing
      - alert: KorvetStoreFailing
        expr: rate(korvet_storage_remote_failures_total{error_type!="canceled"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Object store requests fail: {{ $labels.error_type }}."
          description: Run korvet doctor.
          runbook: korvet docs runbooks/KorvetStoreFailing
          runbook_url: http://localhost:8080/docs/runbooks/KorvetStoreFailing
      - alert: KorvetRecoveryFileFailing
        expr: max(korvet_recovery_file_failing) == 1 or time() - max(korvet_recovery_file_last_success_timestamp_seconds) > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The recovery file of topics, settings and offsets is not being written."
          description: Changes since the last recovery file would be lost with Redis. Run korvet doctor, and give all workers the same store and korvet.storage.remote.recovery-file.* settings.
          runbook: korvet docs runbooks/KorvetRecoveryFileFailing
          runbook_url: http://localhost:8080/docs/runbooks/KorvetRecoveryFileFailing
      # These two are silent with korvet.backup.max-age=0, and in an installation that korvet backup refuses.
      - alert: KorvetBackupMissing
        expr: max(korvet_full_backup_newest_timestamp_seconds) == 0 and max(korvet_full_backup_max_age_seconds) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "No backup is known."
          description: Run korvet backup create regularly, and after korvet recover once with --take-over. To do without backups, set korvet.backup.max-age=0.
          runbook: korvet docs runbooks/KorvetBackupMissing
          runbook_url: http://localhost:8080/docs/runbooks/KorvetBackupMissing
      - alert: KorvetBackupOverdue
        expr: time() - max(korvet_full_backup_newest_timestamp_seconds > 0) > max(korvet_full_backup_max_age_seconds > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The newest backup is {{ $value | humanizeDuration }} old."
          description: Run korvet doctor, and check the job that runs korvet backup create.
          runbook: korvet docs runbooks/KorvetBackupOverdue
          runbook_url: http://localhost:8080/docs/runbooks/KorvetBackupOverdue
      # The alert ends after 36 hours, because the location may have been a mistake that is never used again.
      - alert: KorvetBackupFailed
        expr: time() - max by (location) (korvet_full_backup_location_failure_timestamp_seconds > 0) < 36 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The last backup to {{ $labels.location }} has failed."
          description: Run korvet doctor, which gives the reason. After a restore or korvet recover, give --take-over once.
          runbook: korvet docs runbooks/KorvetBackupFailed
          runbook_url: http://localhost:8080/docs/runbooks/KorvetBackupFailed
      # The threshold is three times the default korvet.storage.worker.tick-interval.
      - alert: KorvetRecordsNotCopied
        expr: max by (topic) (korvet_storage_uncopied_overdue_seconds) > 180
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} were due in its table {{ $value | humanizeDuration }} ago."
          description: They would be lost with Redis. Run korvet doctor, which gives the reason.
          runbook: korvet docs runbooks/KorvetRecordsNotCopied
          runbook_url: http://localhost:8080/docs/runbooks/KorvetRecordsNotCopied
      - alert: KorvetCopyingBehind
        expr: korvet_storage_archive_lag_oldest_seconds > 1800
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Topic {{ $labels.topic }} has old segments that are not in its table."
          description: Check the store, or add workers.
          runbook: korvet docs runbooks/KorvetCopyingBehind
          runbook_url: http://localhost:8080/docs/runbooks/KorvetCopyingBehind
      - alert: KorvetL0Backlog
        expr: rate(korvet_storage_l0_throttled_seconds_total[5m]) > 0 or rate(korvet_storage_l0_refused_uploads_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The L0 backlog slows producers."
          description: Find the stuck partition with korvet tables describe.
          runbook: korvet docs runbooks/KorvetL0Backlog
          runbook_url: http://localhost:8080/docs/runbooks/KorvetL0Backlog
      - alert: KorvetGroupStalled
        expr: korvet_group_lag > 0 and changes(korvet_group_offset[10m]) == 0 and on (group) korvet_group_members > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} makes no progress on {{ $labels.topic }}."
          description: Check its consumers, and look for an open transaction.
          runbook: korvet docs runbooks/KorvetGroupStalled
          runbook_url: http://localhost:8080/docs/runbooks/KorvetGroupStalled
      - alert: KorvetTableMisfits
        expr: korvet_storage_remote_open_misfits > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Values do not fit the table of {{ $labels.topic }}, so some queries fail."
          description: Run korvet tables describe, which gives the choices.
          runbook: korvet docs runbooks/KorvetTableMisfits
          runbook_url: http://localhost:8080/docs/runbooks/KorvetTableMisfits
      - alert: KorvetViewOverdue
        expr: max by (view) (korvet_view_overdue) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The materialized view {{ $labels.view }} is out of date."
          description: Run SHOW VIEWS, which gives its age and its last error.
          runbook: korvet docs runbooks/KorvetViewOverdue
          runbook_url: http://localhost:8080/docs/runbooks/KorvetViewOverdue
      - alert: KorvetClockSkew
        expr: abs(korvet_redis_clock_skew_seconds) > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of Redis and {{ $labels.instance }} differ."
          description: Correct them before restarting a broker.
          runbook: korvet docs runbooks/KorvetClockSkew
          runbook_url: http://localhost:8080/docs/runbooks/KorvetClockSkew
      - alert: KorvetCertificateExpiring
        expr: korvet_tls_certificate_expiry_timestamp_seconds - time() < 30 * 86400 or korvet_tls_reload_failed == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires soon or cannot be reloaded."
          description: Replace its files, or run 'korvet certificates renew' if they are from 'korvet init'.
          runbook: korvet docs runbooks/KorvetCertificateExpiring
          runbook_url: http://localhost:8080/docs/runbooks/KorvetCertificateExpiring
      - alert: KorvetKeytabUnreadable
        expr: korvet_keytab_reload_failed == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The Kerberos keytab of {{ $labels.instance }} cannot be reloaded."
          description: Replace the file before the broker restarts. The log names the cause.
          runbook: korvet docs runbooks/KorvetKeytabUnreadable
          runbook_url: http://localhost:8080/docs/runbooks/KorvetKeytabUnreadable
  # Only the members of a replicated cluster have these metrics. Each reports its own view of all members.
  - name: korvet-peers
    rules:
      - alert: KorvetNoPrimary
        expr: max(korvet_peers_primary_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The replicated cluster has no usable primary."
          description: Run korvet cluster info, which says why.
          runbook: korvet docs runbooks/KorvetNoPrimary
          runbook_url: http://localhost:8080/docs/runbooks/KorvetNoPrimary
      - alert: KorvetPossibleLoss
        expr: max(korvet_peers_loss_epoch) > (max(max_over_time(korvet_peers_loss_epoch[1d] offset 15m)) or vector(0))
        labels: {severity: critical}
        annotations:
          summary: "The primary of epoch {{ $value }} may lack acknowledged writes."
          description: Produce or change again what is missing, then run korvet cluster acknowledge-losses.
          runbook: korvet docs runbooks/KorvetPossibleLoss
          runbook_url: http://localhost:8080/docs/runbooks/KorvetPossibleLoss
      - alert: KorvetNoFailureTolerated
        expr: max(korvet_peers_tolerated_failures) == 0 and max(korvet_peers_primary_up) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replicated cluster stops if one more machine fails."
          description: Run korvet doctor, and restart no other machine.
          runbook: korvet docs runbooks/KorvetNoFailureTolerated
          runbook_url: http://localhost:8080/docs/runbooks/KorvetNoFailureTolerated
      - alert: KorvetMemberNotInSync
        expr: count by (member) (korvet_peers_member_role) unless count by (member) (korvet_peers_member_role{role=~"primary|follower"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.member }} is down or does not catch up."
          description: Run korvet doctor.
          runbook: korvet docs runbooks/KorvetMemberNotInSync
          runbook_url: http://localhost:8080/docs/runbooks/KorvetMemberNotInSync
      - alert: KorvetMemberDiskUnhealthy
        expr: max by (member) (korvet_peers_member_health{health=~"disk-.*"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.member }} is full, hangs or refuses writes."
          description: Run korvet doctor, which says which.
          runbook: korvet docs runbooks/KorvetMemberDiskUnhealthy
          runbook_url: http://localhost:8080/docs/runbooks/KorvetMemberDiskUnhealthy
      - alert: KorvetMemberMismatch
        expr: max by (member) (korvet_peers_member_mismatch) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The settings or data of {{ $labels.member }} and another member conflict."
          description: Run korvet doctor, which names the conflict.
          runbook: korvet docs runbooks/KorvetMemberMismatch
          runbook_url: http://localhost:8080/docs/runbooks/KorvetMemberMismatch
      - alert: KorvetRedisVersionsConflict
        expr: max(korvet_peers_redis_versions_conflict) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Some members run a Redis that cannot load a full copy from another's.
          description: Run korvet doctor, which names the versions, and finish the upgrade of Redis.
          runbook: korvet docs runbooks/KorvetRedisVersionsConflict
          runbook_url: http://localhost:8080/docs/runbooks/KorvetRedisVersionsConflict
      - alert: KorvetFrequentElections
        expr: max(korvet_peers_epoch) - max(korvet_peers_epoch offset 30m) > 7
        labels: {severity: warning}
        annotations:
          summary: "There were {{ $value }} elections in 30 minutes."
          description: The members log each reason. Check their network, disks and load.
          runbook: korvet docs runbooks/KorvetFrequentElections
          runbook_url: http://localhost:8080/docs/runbooks/KorvetFrequentElections
