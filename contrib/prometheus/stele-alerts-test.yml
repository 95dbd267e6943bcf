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
- name: SteleInsufficientMembers, when the lost target is no voter
  interval: 1m
  input_series:
  - series: up{instance="a:2379",job="stele"}
    values: 1x20
  - series: up{instance="b:2379",job="stele"}
    values: '0x20'
  - series: etcd_server_has_leader{instance="a:2379",job="stele"}
    values: 1x20
  alert_rule_test:
  - eval_time: 10m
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
  - series: stele_finding{instance="a:2379",job="stele",kind="slow-disk"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleSlowDisk
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: "a:2379: its disk is slow"
- name: SteleSlowDisk, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="slow-disk"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleSlowDisk
    exp_alerts: []
- name: SteleDiskHangs, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="disk-hung"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleDiskHangs
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: "a:2379: its disk hangs"
- name: SteleDiskHangs, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="disk-hung"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleDiskHangs
    exp_alerts: []
- name: SteleCpuOverloaded, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="slow-cpu"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleCpuOverloaded
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: "a:2379: its CPU is overloaded"
- name: SteleCpuOverloaded, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="slow-cpu"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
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
  - series: stele_finding{instance="a:2379",job="stele",kind="behind"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleApplyLags
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: "a:2379 does not keep up with the committed entries"
- name: SteleApplyLags, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="behind"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleApplyLags
    exp_alerts: []
- name: SteleQuotaNearlyReached, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="store-quota"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleQuotaNearlyReached
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: "a:2379: the store has nearly reached its quota"
- name: SteleQuotaNearlyReached, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="store-quota"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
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
  - series: stele_finding{instance="a:2379",job="stele",kind="disk-full"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleDiskShort
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: "a:2379: its disk is nearly full"
- name: SteleDiskShort, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="disk-full"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleDiskShort
    exp_alerts: []
- name: SteleCertificateEnds, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="certificate-expiry"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleCertificateEnds
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: "a:2379: one of its certificates has expired or will soon"
- name: SteleCertificateEnds, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="certificate-expiry"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleCertificateEnds
    exp_alerts: []
- name: SteleClientCertificateEnds, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="client-certificates"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleClientCertificateEnds
    exp_alerts:
    - exp_labels:
        job: stele
        severity: warning
      exp_annotations:
        summary: "stele: client certificates have expired or will soon"
- name: SteleClientCertificateEnds, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="client-certificates"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleClientCertificateEnds
    exp_alerts: []
- name: SteleUnprotected, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="unprotected"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleUnprotected
    exp_alerts:
    - exp_labels:
        job: stele
        severity: critical
      exp_annotations:
        summary: "stele: authentication is off by accident, or the adoption of managed TLS is unfinished"
- name: SteleUnprotected, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="unprotected"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleUnprotected
    exp_alerts: []
- name: SteleKeysExposed, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-exposed"}
    values: '1x80'
  alert_rule_test:
  - eval_time: 70m
    alertname: SteleKeysExposed
    exp_alerts:
    - exp_labels:
        job: stele
        severity: warning
      exp_annotations:
        summary: "stele: a removed member had the keys of the CAs, which have not been rotated"
- name: SteleKeysExposed, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-exposed"}
    values: '1x30 0x50'
  alert_rule_test:
  - eval_time: 70m
    alertname: SteleKeysExposed
    exp_alerts: []
- name: SteleNoSpare, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="no-spare"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleNoSpare
    exp_alerts:
    - exp_labels:
        job: stele
        severity: warning
      exp_annotations:
        summary: "stele: there is no healthy spare to replace a voter"
- name: SteleNoSpare, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="no-spare"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleNoSpare
    exp_alerts: []
- name: SteleQuarantine, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="quarantine"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleQuarantine
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: "a:2379 has found damage and repairs itself"
- name: SteleQuarantine, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="quarantine"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleQuarantine
    exp_alerts: []
- name: SteleHistoryConflict, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="history-conflict"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleHistoryConflict
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: "a:2379 has refused a member that has another history"
- name: SteleHistoryConflict, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="history-conflict"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleHistoryConflict
    exp_alerts: []
- name: SteleDataSetAside, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="set-aside"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleDataSetAside
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: "a:2379 keeps replaced data that the cluster may lack"
- name: SteleDataSetAside, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="set-aside"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleDataSetAside
    exp_alerts: []
- name: SteleBudgetFull, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="budget-full"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleBudgetFull
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: "a:2379 is short of connections or memory for its clients"
- name: SteleBudgetFull, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="budget-full"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleBudgetFull
    exp_alerts: []
- name: SteleTaskFailing, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="task-failing"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleTaskFailing
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: "a:2379 has a background task that keeps failing"
- name: SteleTaskFailing, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="task-failing"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleTaskFailing
    exp_alerts: []
- name: SteleUnchecked, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="unchecked"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleUnchecked
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: "a:2379: writes go on, but no check has compared its state with the others'"
- name: SteleUnchecked, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="unchecked"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleUnchecked
    exp_alerts: []
- name: SteleBackupLags, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="backup-lag"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleBackupLags
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: "a:2379: the backup lacks recent writes; run stele backup status"
- name: SteleBackupLags, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="backup-lag"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleBackupLags
    exp_alerts: []
- name: SteleBackupAtRisk, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="backup-at-risk"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleBackupAtRisk
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: "a:2379: the backup has a problem; run stele backup status"
- name: SteleBackupAtRisk, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="backup-at-risk"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleBackupAtRisk
    exp_alerts: []
- name: SteleChartDrift, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="drift"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleChartDrift
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: "a:2379: the cluster differs from its chart; run stele status"
- name: SteleChartDrift, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="drift"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleChartDrift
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
        severity: warning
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
  - series: stele_finding{instance="a:2379",job="stele",kind="follow"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleFollowerHasProblem
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: "a:2379: following has a problem; run stele follow status"
- name: SteleFollowerHasProblem, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="follow"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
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
- name: SteleOutOfService, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="out-of-service"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleOutOfService
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: critical
      exp_annotations:
        summary: "a:2379 is out of service; run stele status"
- name: SteleOutOfService, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="out-of-service"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleOutOfService
    exp_alerts: []
- name: SteleFollowerHasNoCopy, with its cause
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="follow-copy"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleFollowerHasNoCopy
    exp_alerts:
    - exp_labels:
        job: stele
        instance: a:2379
        severity: warning
      exp_annotations:
        summary: "a:2379: the copy of the source is not complete"
- name: SteleFollowerHasNoCopy, without
  interval: 1m
  input_series:
  - series: stele_finding{instance="a:2379",job="stele",kind="follow-copy"}
    values: '0x50'
  - series: stele_finding{instance="a:2379",job="stele",kind="ca-rotation"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleFollowerHasNoCopy
    exp_alerts: []
- name: SteleDuplicateStore, with its cause
  interval: 1m
  input_series:
  - series: etcd_server_id{instance="a:2379",job="stele",server_id="e1"}
    values: '1x50'
  - series: etcd_server_id{instance="b:2379",job="stele",server_id="e1"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleDuplicateStore
    exp_alerts:
    - exp_labels:
        job: stele
        server_id: e1
        severity: critical
      exp_annotations:
        summary: "stele: several processes run as member e1"
- name: SteleDuplicateStore, without
  interval: 1m
  input_series:
  - series: etcd_server_id{instance="a:2379",job="stele",server_id="e1"}
    values: '1x50'
  - series: etcd_server_id{instance="b:2379",job="stele",server_id="e2"}
    values: '1x50'
  alert_rule_test:
  - eval_time: 40m
    alertname: SteleDuplicateStore
    exp_alerts: []
