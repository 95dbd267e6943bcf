# Every alert with its cause and without it. To run: promtool test rules stele-alerts-test.yml
rule_files:
- stele-alerts.yml
evaluation_interval: 1m
tests:
- name: SteleMembersDown, with its cause
  interval: 1m
  input_series:
  - series: up{instance="a:2379",job="stele"}
    values: 1x90
  - series: up{instance="b:2379",job="stele"}
    values: '0x90'
  - series: up{instance="c:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleMembersDown
    exp_alerts:
    - exp_labels:
        job: stele
        severity: warning
      exp_annotations:
        summary: 'stele: 1 members cannot be scraped'
- name: SteleMembersDown, without
  interval: 1m
  input_series:
  - series: up{instance="a:2379",job="stele"}
    values: 1x90
  - series: up{instance="b:2379",job="stele"}
    values: 1x90
  - series: up{instance="c:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleMembersDown
    exp_alerts: []
- name: SteleInsufficientMembers, with its cause
  interval: 1m
  input_series:
  - series: up{instance="a:2379",job="stele"}
    values: 1x90
  - series: up{instance="b:2379",job="stele"}
    values: '0x90'
  - series: up{instance="c:2379",job="stele"}
    values: '0x90'
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleInsufficientMembers
    exp_alerts:
    - exp_labels:
        job: stele
        severity: critical
      exp_annotations:
        summary: 'stele: only 1 members are up, which is no majority'
- name: SteleInsufficientMembers, without
  interval: 1m
  input_series:
  - series: up{instance="a:2379",job="stele"}
    values: 1x90
  - series: up{instance="b:2379",job="stele"}
    values: 1x90
  - series: up{instance="c:2379",job="stele"}
    values: '0x90'
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleInsufficientMembers
    exp_alerts: []
- name: SteleNoLeader, with its cause
  interval: 1m
  input_series:
  - series: etcd_server_has_leader{instance="a:2379",job="stele"}
    values: '0x90'
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleNoLeader
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: a:2379 knows no leader
- name: SteleNoLeader, without
  interval: 1m
  input_series:
  - series: etcd_server_has_leader{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleNoLeader
    exp_alerts: []
- name: SteleManyLeaderChanges, with its cause
  interval: 1m
  input_series:
  - series: etcd_server_leader_changes_seen_total{instance="a:2379",job="stele"}
    values: 0+1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleManyLeaderChanges
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: a:2379 has seen 15 leader changes in 15 minutes
- name: SteleManyLeaderChanges, without
  interval: 1m
  input_series:
  - series: etcd_server_leader_changes_seen_total{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleManyLeaderChanges
    exp_alerts: []
- name: SteleFailedProposals, with its cause
  interval: 1m
  input_series:
  - series: etcd_server_proposals_failed_total{instance="a:2379",job="stele"}
    values: 0+6x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleFailedProposals
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: 'a:2379: proposals fail or time out'
- name: SteleFailedProposals, without
  interval: 1m
  input_series:
  - series: etcd_server_proposals_failed_total{instance="a:2379",job="stele"}
    values: 7x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleFailedProposals
    exp_alerts: []
- name: SteleSlowLogSync, with its cause
  interval: 1m
  input_series:
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="0.001"}
    values: '0x90'
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="0.128"}
    values: '0x90'
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="0.256"}
    values: 0+10x90
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="0.512"}
    values: 0+10x90
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="1.024"}
    values: 0+10x90
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="+Inf"}
    values: 0+10x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleSlowLogSync
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: 'a:2379: a WAL sync takes 254.7ms (p99)'
- name: SteleSlowLogSync, without
  interval: 1m
  input_series:
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="0.001"}
    values: 0+10x90
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="0.128"}
    values: 0+10x90
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="0.256"}
    values: 0+10x90
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="0.512"}
    values: 0+10x90
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="1.024"}
    values: 0+10x90
  - series: etcd_disk_wal_fsync_duration_seconds_bucket{instance="a:2379",job="stele",le="+Inf"}
    values: 0+10x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleSlowLogSync
    exp_alerts: []
- name: SteleSlowDisk, with its cause
  interval: 1m
  input_series:
  - series: stele_wal_sync_recent_seconds{instance="a:2379",job="stele"}
    values: 0.3x20
  alert_rule_test:
  - eval_time: 10m
    alertname: SteleSlowDisk
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: 'a:2379: its disk is slow; a WAL sync takes 300ms'
- name: SteleSlowDisk, without
  interval: 1m
  input_series:
  - series: stele_wal_sync_recent_seconds{instance="a:2379",job="stele"}
    values: 0.002x20
  alert_rule_test:
  - eval_time: 10m
    alertname: SteleSlowDisk
    exp_alerts: []
- name: SteleDiskHangs, with its cause
  interval: 1m
  input_series:
  - series: stele_wal_sync_pending_seconds{instance="a:2379",job="stele"}
    values: 40x20
  alert_rule_test:
  - eval_time: 10m
    alertname: SteleDiskHangs
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: 'a:2379: its disk hangs; a WAL sync has not returned for 40s'
- name: SteleDiskHangs, without
  interval: 1m
  input_series:
  - series: stele_wal_sync_pending_seconds{instance="a:2379",job="stele"}
    values: 0.3x20
  alert_rule_test:
  - eval_time: 10m
    alertname: SteleDiskHangs
    exp_alerts: []
- name: SteleCpuOverloaded, with its cause
  interval: 1m
  input_series:
  - series: stele_thread_cpu_wait_ratio{instance="a:2379",job="stele"}
    values: 0.7x20
  alert_rule_test:
  - eval_time: 10m
    alertname: SteleCpuOverloaded
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: 'a:2379: its CPU is overloaded'
- name: SteleCpuOverloaded, without
  interval: 1m
  input_series:
  - series: stele_thread_cpu_wait_ratio{instance="a:2379",job="stele"}
    values: 0.1x20
  alert_rule_test:
  - eval_time: 10m
    alertname: SteleCpuOverloaded
    exp_alerts: []
- name: SteleSlowNetwork, with its cause
  interval: 1m
  input_series:
  - series: etcd_network_peer_round_trip_time_seconds_sum{instance="a:2379",job="stele"}
    values: 0+0.6x20
  - series: etcd_network_peer_round_trip_time_seconds_count{instance="a:2379",job="stele"}
    values: 0+6x20
  - series: etcd_network_peer_round_trip_time_seconds_sum{instance="b:2379",job="stele"}
    values: 0+0.006x20
  - series: etcd_network_peer_round_trip_time_seconds_count{instance="b:2379",job="stele"}
    values: 0+6x20
  alert_rule_test:
  - eval_time: 10m
    alertname: SteleSlowNetwork
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: 'a:2379: its network is slow; a round trip to the nearest member takes 100ms'
- name: SteleSlowNetwork, without
  interval: 1m
  input_series:
  - series: etcd_network_peer_round_trip_time_seconds_sum{instance="a:2379",job="stele"}
    values: 0+0.6x20
  - series: etcd_network_peer_round_trip_time_seconds_count{instance="a:2379",job="stele"}
    values: 0+6x20
  - series: etcd_network_peer_round_trip_time_seconds_sum{instance="b:2379",job="stele"}
    values: 0+0.5x20
  - series: etcd_network_peer_round_trip_time_seconds_count{instance="b:2379",job="stele"}
    values: 0+6x20
  alert_rule_test:
  - eval_time: 10m
    alertname: SteleSlowNetwork
    exp_alerts: []
- name: SteleSlowApply, with its cause
  interval: 1m
  input_series:
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="0.001"}
    values: '0x90'
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="0.128"}
    values: '0x90'
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="0.256"}
    values: '0x90'
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="0.512"}
    values: 0+10x90
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="1.024"}
    values: 0+10x90
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="+Inf"}
    values: 0+10x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleSlowApply
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: 'a:2379: applying a batch takes 509.4ms (p99)'
- name: SteleSlowApply, without
  interval: 1m
  input_series:
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="0.001"}
    values: 0+10x90
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="0.128"}
    values: 0+10x90
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="0.256"}
    values: 0+10x90
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="0.512"}
    values: 0+10x90
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="1.024"}
    values: 0+10x90
  - series: etcd_disk_backend_commit_duration_seconds_bucket{instance="a:2379",job="stele",le="+Inf"}
    values: 0+10x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleSlowApply
    exp_alerts: []
- name: SteleApplyLags, with its cause
  interval: 1m
  input_series:
  - series: stele_apply_lag_entries{instance="a:2379",job="stele"}
    values: 6000x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleApplyLags
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: 'a:2379: 6000 entries are committed and not applied'
- name: SteleApplyLags, without
  interval: 1m
  input_series:
  - series: stele_apply_lag_entries{instance="a:2379",job="stele"}
    values: 10x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleApplyLags
    exp_alerts: []
- name: SteleQuotaNearlyReached, with its cause
  interval: 1m
  input_series:
  - series: etcd_mvcc_db_total_size_in_use_in_bytes{instance="a:2379",job="stele"}
    values: 95x90
  - series: etcd_server_quota_backend_bytes{instance="a:2379",job="stele"}
    values: 100x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleQuotaNearlyReached
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: 'a:2379: the store has 95% of its quota'
- name: SteleQuotaNearlyReached, without
  interval: 1m
  input_series:
  - series: etcd_mvcc_db_total_size_in_use_in_bytes{instance="a:2379",job="stele"}
    values: 95x90
  - series: etcd_server_quota_backend_bytes{instance="a:2379",job="stele"}
    values: -1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleQuotaNearlyReached
    exp_alerts: []
- name: SteleQuotaReachedSoon, with its cause
  interval: 1m
  input_series:
  - series: etcd_mvcc_db_total_size_in_use_in_bytes{instance="a:2379",job="stele"}
    values: 0+10x90
  - series: etcd_server_quota_backend_bytes{instance="a:2379",job="stele"}
    values: 2000x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleQuotaReachedSoon
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: 'a:2379: the store will reach its quota within four hours'
- name: SteleQuotaReachedSoon, without
  interval: 1m
  input_series:
  - series: etcd_mvcc_db_total_size_in_use_in_bytes{instance="a:2379",job="stele"}
    values: 900x90
  - series: etcd_server_quota_backend_bytes{instance="a:2379",job="stele"}
    values: 2000x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleQuotaReachedSoon
    exp_alerts: []
- name: SteleAlarm, with its cause
  interval: 1m
  input_series:
  - series: stele_alarms{instance="a:2379",job="stele",alarm="NOSPACE"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleAlarm
    exp_alerts:
    - exp_labels:
        job: stele
        alarm: NOSPACE
        severity: critical
      exp_annotations:
        summary: 'stele: writes are refused because of the alarm NOSPACE'
- name: SteleAlarm, without
  interval: 1m
  input_series:
  - series: stele_alarms{instance="a:2379",job="stele",alarm="NOSPACE"}
    values: '0x90'
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleAlarm
    exp_alerts: []
- name: SteleDiskShort, with its cause
  interval: 1m
  input_series:
  - series: stele_disk_space_level{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleDiskShort
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: 'a:2379: its disk is nearly full'
- name: SteleDiskShort, without
  interval: 1m
  input_series:
  - series: stele_disk_space_level{instance="a:2379",job="stele"}
    values: '0x90'
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleDiskShort
    exp_alerts: []
- name: SteleCertificateEnds, with its cause
  interval: 1m
  input_series:
  - series: stele_certificate_expiry_timestamp_seconds{instance="a:2379",job="stele",port="peer"}
    values: 91200x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleCertificateEnds
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        port: peer
        severity: critical
      exp_annotations:
        summary: 'a:2379: the certificate of its peer port expires in 1d 0h 0m 0s'
- name: SteleCertificateEnds, without
  interval: 1m
  input_series:
  - series: stele_certificate_expiry_timestamp_seconds{instance="a:2379",job="stele",port="peer"}
    values: 2592000x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleCertificateEnds
    exp_alerts: []
- name: SteleClientCertificateEnds, with its cause
  interval: 1m
  input_series:
  - series: stele_client_certificates_expiring{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleClientCertificateEnds
    exp_alerts:
    - exp_labels:
        job: stele
        severity: warning
      exp_annotations:
        summary: 'stele: 1 client certificates have expired or will soon'
- name: SteleClientCertificateEnds, without
  interval: 1m
  input_series:
  - series: stele_client_certificates_expiring{instance="a:2379",job="stele"}
    values: 0x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleClientCertificateEnds
    exp_alerts: []
- name: SteleUnprotected, with its cause
  interval: 1m
  input_series:
  - series: stele_protection_missing{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleUnprotected
    exp_alerts:
    - exp_labels:
        job: stele
        severity: critical
      exp_annotations:
        summary: 'stele: authentication is off by accident, or the adoption of managed TLS is unfinished'
- name: SteleUnprotected, without
  interval: 1m
  input_series:
  - series: stele_protection_missing{instance="a:2379",job="stele"}
    values: 0x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleUnprotected
    exp_alerts: []
- name: SteleNoSpare, with its cause
  interval: 1m
  input_series:
  - series: stele_spare_missing{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleNoSpare
    exp_alerts:
    - exp_labels:
        job: stele
        severity: warning
      exp_annotations:
        summary: 'stele: there is no healthy spare to replace a voter'
- name: SteleNoSpare, without
  interval: 1m
  input_series:
  - series: stele_spare_missing{instance="a:2379",job="stele"}
    values: 0x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleNoSpare
    exp_alerts: []
- name: SteleQuarantine, with its cause
  interval: 1m
  input_series:
  - series: stele_quarantine{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleQuarantine
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: a:2379 has found damage and repairs itself
- name: SteleQuarantine, without
  interval: 1m
  input_series:
  - series: stele_quarantine{instance="a:2379",job="stele"}
    values: '0x90'
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleQuarantine
    exp_alerts: []
- name: SteleHistoryConflict, with its cause
  interval: 1m
  input_series:
  - series: stele_history_conflicts{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleHistoryConflict
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: a:2379 has refused a member that has another history
- name: SteleHistoryConflict, without
  interval: 1m
  input_series:
  - series: stele_history_conflicts{instance="a:2379",job="stele"}
    values: '0x90'
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleHistoryConflict
    exp_alerts: []
- name: SteleDataSetAside, with its cause
  interval: 1m
  input_series:
  - series: stele_set_aside_directories{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleDataSetAside
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: a:2379 keeps replaced data that the cluster may lack
- name: SteleDataSetAside, without
  interval: 1m
  input_series:
  - series: stele_set_aside_directories{instance="a:2379",job="stele"}
    values: '0x90'
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleDataSetAside
    exp_alerts: []
- name: SteleUnchecked, with its cause
  interval: 1m
  input_series:
  - series: stele_state_checks_agreed_total{instance="a:2379",job="stele"}
    values: 5x90
  - series: etcd_server_proposals_applied_total{instance="a:2379",job="stele"}
    values: 0+100x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleUnchecked
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: 'a:2379: writes go on, but no check has compared its state with the others'''
- name: SteleUnchecked, without
  interval: 1m
  input_series:
  - series: stele_state_checks_agreed_total{instance="a:2379",job="stele"}
    values: 0+1x90
  - series: etcd_server_proposals_applied_total{instance="a:2379",job="stele"}
    values: 0+100x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleUnchecked
    exp_alerts: []
- name: SteleBackupLags, with its cause
  interval: 1m
  input_series:
  - series: stele_backup_lag_seconds{instance="a:2379",job="stele"}
    values: 300x90
  - series: stele_backup_interval_seconds{instance="a:2379",job="stele"}
    values: 10x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleBackupLags
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: 'a:2379: the backup lacks the writes of the last 5m 0s'
- name: SteleBackupLags, without
  interval: 1m
  input_series:
  - series: stele_backup_lag_seconds{instance="a:2379",job="stele"}
    values: 8x90
  - series: stele_backup_interval_seconds{instance="a:2379",job="stele"}
    values: 10x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleBackupLags
    exp_alerts: []
- name: SteleBackupAtRisk, with its cause
  interval: 1m
  input_series:
  - series: stele_backup_problems{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleBackupAtRisk
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: 'a:2379: the backup has a problem; run stele backup status'
- name: SteleBackupAtRisk, without
  interval: 1m
  input_series:
  - series: stele_backup_problems{instance="a:2379",job="stele"}
    values: 0x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleBackupAtRisk
    exp_alerts: []
- name: SteleBackupOff, with its cause
  interval: 1m
  input_series:
  - series: stele_backup_interval_seconds{instance="lost:2379",job="stele"}
    values: 10x20
  - series: stele_backup_interval_seconds{instance="restored:2379",job="stele"}
    values: _x40 0x50
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleBackupOff
    exp_alerts:
    - exp_labels:
        job: stele
        severity: critical
      exp_annotations:
        summary: 'stele: continuous backup was on, and is now off'
- name: SteleBackupOff, without
  interval: 1m
  input_series:
  - series: stele_backup_interval_seconds{instance="a:2379",job="stele"}
    values: 10x90
  - series: stele_backup_interval_seconds{instance="b:2379",job="stele-never-on"}
    values: 0x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleBackupOff
    exp_alerts: []
- name: SteleFollowerHasProblem, with its cause
  interval: 1m
  input_series:
  - series: stele_follow_problems{instance="a:2379",job="stele"}
    values: 1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleFollowerHasProblem
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: 'a:2379: following has a problem; run stele follow status'
- name: SteleFollowerHasProblem, without
  interval: 1m
  input_series:
  - series: stele_follow_problems{instance="a:2379",job="stele"}
    values: 0x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleFollowerHasProblem
    exp_alerts: []
- name: SteleWatcherLags, with its cause
  interval: 1m
  input_series:
  - series: stele_watch_lag_revisions{instance="a:2379",job="stele"}
    values: 200000x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleWatcherLags
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: 'a:2379: a watcher is 200000 revisions behind'
- name: SteleWatcherLags, without
  interval: 1m
  input_series:
  - series: stele_watch_lag_revisions{instance="a:2379",job="stele"}
    values: 5x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleWatcherLags
    exp_alerts: []
- name: SteleManyFailedCalls, with its cause
  interval: 1m
  input_series:
  - series: grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",instance="a:2379",job="stele"}
    values: 0+9x90
  - series: grpc_server_handled_total{grpc_code="Unavailable",grpc_method="Put",grpc_service="etcdserverpb.KV",instance="a:2379",job="stele"}
    values: 0+1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleManyFailedCalls
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        grpc_service: etcdserverpb.KV
        grpc_method: Put
        severity: warning
      exp_annotations:
        summary: 'a:2379: 10% of the calls of etcdserverpb.KV/Put fail'
- name: SteleManyFailedCalls, without
  interval: 1m
  input_series:
  - series: grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",instance="a:2379",job="stele"}
    values: 0+9x90
  - series: grpc_server_handled_total{grpc_code="NotFound",grpc_method="Put",grpc_service="etcdserverpb.KV",instance="a:2379",job="stele"}
    values: 0+1x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleManyFailedCalls
    exp_alerts: []
- name: SteleFileDescriptors, with its cause
  interval: 1m
  input_series:
  - series: process_open_fds{instance="a:2379",job="stele"}
    values: 90x90
  - series: process_max_fds{instance="a:2379",job="stele"}
    values: 100x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleFileDescriptors
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: 'a:2379: 90% of its file descriptors are open'
- name: SteleFileDescriptors, without
  interval: 1m
  input_series:
  - series: process_open_fds{instance="a:2379",job="stele"}
    values: 10x90
  - series: process_max_fds{instance="a:2379",job="stele"}
    values: 100x90
  alert_rule_test:
  - eval_time: 80m
    alertname: SteleFileDescriptors
    exp_alerts: []
