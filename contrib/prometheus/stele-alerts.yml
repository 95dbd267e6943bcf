# Alert rules for a cluster of steled. The job's name must hold "stele" or "etcd"; all members of one
# cluster share the label `job`. docs/monitoring.md says what to do about each of them.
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
        expr: stele_wal_sync_recent_seconds >= 0.05
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: its disk is slow; a WAL sync takes {{ $value | humanizeDuration }}"

      - alert: SteleDiskHangs
        expr: stele_wal_sync_pending_seconds >= 30
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: its disk hangs; a WAL sync has not returned for {{ $value | humanizeDuration }}"

      - alert: SteleCpuOverloaded
        expr: stele_thread_cpu_wait_ratio >= 0.5 or stele_thread_cpu_use_ratio >= 0.9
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
        expr: stele_apply_lag_entries > 5000
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} entries are committed and not applied"

      - alert: SteleQuotaNearlyReached
        expr: >-
          etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes > 0.9
          and etcd_server_quota_backend_bytes > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the store has {{ $value | humanizePercentage }} of its quota"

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
        expr: stele_disk_space_level > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: its disk is nearly full"

      - alert: SteleCertificateEnds
        expr: stele_certificate_expiry_timestamp_seconds - time() < 7 * 24 * 3600
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the certificate of its {{ $labels.port }} port expires in {{ $value | humanizeDuration }}"

      - alert: SteleClientCertificateEnds
        expr: max by (job) (stele_client_certificates_expiring) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} client certificates have expired or will soon"

      - alert: SteleUnprotected
        expr: max by (job) (stele_protection_missing) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: authentication is off by accident, or the adoption of managed TLS is unfinished"

      - alert: SteleNoSpare
        expr: max by (job) (stele_spare_missing) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: there is no healthy spare to replace a voter"

      - alert: SteleQuarantine
        expr: stele_quarantine == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has found damage and repairs itself"

      - alert: SteleHistoryConflict
        expr: stele_history_conflicts > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has refused a member that has another history"

      - alert: SteleDataSetAside
        expr: stele_set_aside_directories > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps replaced data that the cluster may lack"

      - alert: SteleUnchecked
        expr: >-
          increase(stele_state_checks_agreed_total[1h]) == 0
          and increase(etcd_server_proposals_applied_total[1h]) > 1000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: writes go on, but no check has compared its state with the others'"

      - alert: SteleBackupLags
        expr: stele_backup_lag_seconds > 3 * stele_backup_interval_seconds + 30
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the backup lacks the writes of the last {{ $value | humanizeDuration }}"

      - alert: SteleBackupAtRisk
        expr: stele_backup_problems > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the backup has a problem; run stele backup status"

      - alert: SteleBackupOff
        expr: >-
          max by (job) (stele_backup_interval_seconds) == 0
          and max by (job) (max_over_time(stele_backup_interval_seconds[14d])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: continuous backup was on, and is now off"

      - alert: SteleFollowerHasProblem
        expr: stele_follow_problems > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: following has a problem; run stele follow status"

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
