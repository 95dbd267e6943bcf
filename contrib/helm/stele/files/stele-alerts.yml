# Alert rules for a cluster of steled. The job's name must hold "stele" or "etcd"; all members of one
# cluster share the label `job`. docs/findings.md and docs/monitoring.md say what to do.
groups:
  - name: stele
    rules:
      - alert: SteleMembersDown
        expr: max by (job) (sum by (job) (up{job=~".*(stele|etcd).*"} == bool 0)) > 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} members cannot be scraped"

      - alert: SteleInsufficientMembers
        expr: >-
          sum by (job) (up{job=~".*(stele|etcd).*"} == bool 1)
          < ((count by (job) (up{job=~".*(stele|etcd).*"}) + 1) / 2)
          unless max by (job) (etcd_server_has_leader) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: only {{ $value }} members are up, which is no majority"

      - alert: SteleNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} knows no leader"

      - alert: SteleOutOfService
        expr: max without (kind) (stele_finding{kind="out-of-service"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is out of service; run stele status"

      - alert: SteleDuplicateStore
        expr: count by (job, server_id) (etcd_server_id) > 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: several processes run as member {{ $labels.server_id }}"

      - alert: SteleManyLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total[15m]) >= 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has seen {{ $value | humanize }} leader changes in 15 minutes"

      - alert: SteleFailedProposals
        expr: rate(etcd_server_proposals_failed_total[15m]) > 0.01
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: proposals fail or time out"

      - alert: SteleSlowLogSync
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a WAL sync takes {{ $value | humanizeDuration }} (p99)"

      - alert: SteleSlowDisk
        expr: max without (kind) (stele_finding{kind="slow-disk"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: its disk is slow"

      - alert: SteleDiskHangs
        expr: max without (kind) (stele_finding{kind="disk-hung"}) > 0
        for: 20s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: its disk hangs"

      - alert: SteleCpuOverloaded
        expr: max without (kind) (stele_finding{kind="slow-cpu"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: its CPU is overloaded"

      - alert: SteleSlowNetwork
        expr: >-
          min by (job, instance) (rate(etcd_network_peer_round_trip_time_seconds_sum[2m])
          / rate(etcd_network_peer_round_trip_time_seconds_count[2m])) >= 0.05
          > on (job) group_left () 2 * min by (job) (rate(etcd_network_peer_round_trip_time_seconds_sum[2m])
          / rate(etcd_network_peer_round_trip_time_seconds_count[2m]))
          unless on (job, instance) stele_thread_cpu_wait_ratio >= 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: its network is slow; a round trip to the nearest member takes {{ $value | humanizeDuration }}"

      - alert: SteleSlowApply
        expr: histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: applying a batch takes {{ $value | humanizeDuration }} (p99)"

      - alert: SteleApplyLags
        expr: max without (kind) (stele_finding{kind=~"behind|apply-stalled"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} does not keep up with the committed entries"

      - alert: SteleQuotaNearlyReached
        expr: max without (kind) (stele_finding{kind="store-quota"}) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the store has nearly reached its quota"

      - alert: SteleQuotaReachedSoon
        expr: >-
          predict_linear(etcd_mvcc_db_total_size_in_use_in_bytes[4h], 4 * 3600) > etcd_server_quota_backend_bytes
          and etcd_server_quota_backend_bytes > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the store will reach its quota within four hours"

      - alert: SteleAlarm
        expr: max by (job, alarm) (stele_alarms) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: writes are refused because of the alarm {{ $labels.alarm }}"

      - alert: SteleDiskShort
        expr: max without (kind) (stele_finding{kind="disk-full"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: its disk is nearly full"

      - alert: SteleCertificateEnds
        expr: max without (kind) (stele_finding{kind="certificate-expiry"}) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: one of its certificates has expired or will soon"

      - alert: SteleClientCertificateEnds
        expr: max by (job) (stele_finding{kind="client-certificates"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: client certificates have expired or will soon"

      - alert: SteleUnprotected
        expr: max by (job) (stele_finding{kind="unprotected"}) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: authentication is off by accident, or the adoption of managed TLS is unfinished"

      - alert: SteleKeysExposed
        expr: max by (job) (stele_finding{kind="ca-exposed"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: a removed member had the keys of the CAs, which have not been rotated"

      - alert: SteleNoSpare
        expr: max by (job) (stele_finding{kind="no-spare"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: there is no healthy spare to replace a voter"

      - alert: SteleQuarantine
        expr: max without (kind) (stele_finding{kind="quarantine"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has found damage and repairs itself"

      - alert: SteleHistoryConflict
        expr: max without (kind) (stele_finding{kind="history-conflict"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has refused a member that has another history"

      - alert: SteleDataSetAside
        expr: max without (kind) (stele_finding{kind="set-aside"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps replaced data that the cluster may lack"

      - alert: SteleBudgetFull
        expr: max without (kind) (stele_finding{kind="budget-full"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is short of connections or memory for its clients"

      - alert: SteleTaskFailing
        expr: max without (kind) (stele_finding{kind="task-failing"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has a background task that keeps failing"

      - alert: SteleUnchecked
        expr: max without (kind) (stele_finding{kind="unchecked"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: writes go on, but no check has compared its state with the others'"

      - alert: SteleBackupLags
        expr: max without (kind) (stele_finding{kind="backup-lag"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the backup lacks recent writes; run stele backup status"

      - alert: SteleBackupAtRisk
        expr: max without (kind) (stele_finding{kind="backup-at-risk"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the backup has a problem; run stele backup status"

      - alert: SteleChartDrift
        expr: max without (kind) (stele_finding{kind="drift"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the cluster differs from its chart; run stele status"

      - alert: SteleBackupOff
        expr: >-
          max by (job) (stele_backup_interval_seconds) == 0
          and max by (job) (max_over_time(stele_backup_interval_seconds[14d])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: continuous backup was on, and is now off"

      - alert: SteleFollowerHasProblem
        expr: max without (kind) (stele_finding{kind="follow"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: following has a problem; run stele follow status"

      - alert: SteleFollowerHasNoCopy
        expr: max without (kind) (stele_finding{kind="follow-copy"}) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the copy of the source is not complete"

      - alert: SteleWatcherLags
        expr: stele_watch_lag_revisions > 100000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a watcher is {{ $value }} revisions behind"

      - alert: SteleManyFailedCalls
        expr: >-
          sum by (job, instance, grpc_service, grpc_method)
          (rate(grpc_server_handled_total{grpc_code=~"Unknown|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
          / sum by (job, instance, grpc_service, grpc_method) (rate(grpc_server_handled_total[5m])) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.instance }}: {{ $value | humanizePercentage }} of the calls of
            {{ $labels.grpc_service }}/{{ $labels.grpc_method }} fail

      - alert: SteleFileDescriptors
        expr: process_open_fds{job=~".*(stele|etcd).*"} / process_max_fds > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of its file descriptors are open"
