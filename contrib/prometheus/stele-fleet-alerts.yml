# Alerts for the fleet, from the agents' /metrics (docs/fleet/fleet.md).
groups:
  - name: stele-fleet
    rules:
      - alert: SteleFleetJobDown
        expr: max by (job, name) (stele_fleet_problems{kind="job-down"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "job {{ $labels.name }} has no ready instance; run stele status"

      - alert: SteleFleetJobDegraded
        expr: max by (job, name) (stele_fleet_problems{kind="job"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "job {{ $labels.name }} lacks instances or has failed; run stele status"

      - alert: SteleFleetHostDown
        expr: max by (job, name) (stele_fleet_problems{kind="host"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "host {{ $labels.name }} is down or cannot start containers; run stele status"

      - alert: SteleFleetPortNotServed
        expr: max by (job, name) (stele_fleet_problems{kind="port"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "a port or a domain of {{ $labels.name }} is not served; run stele status"

      - alert: SteleFleetBackupOld
        expr: max by (job, name) (stele_fleet_problems{kind="backup"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "the backup of volume {{ $labels.name }} has failed or is overdue; run stele status"

      - alert: SteleFleetCertificate
        expr: max by (job, name) (stele_fleet_problems{kind="certificate"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "domain {{ $labels.name }} has no certificate, or it is not renewed; run stele status"

      - alert: SteleFleetImageCopies
        expr: max by (job, name) (stele_fleet_problems{kind="image"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "image {{ $labels.name }} is on fewer than two hosts; run stele status"

      - alert: SteleFleetNetwork
        expr: max by (job, name) (stele_fleet_problems{kind!~"job-down|job|host|port|backup|certificate|image"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "the container network fails on {{ $labels.name }}; run stele status"

      - alert: SteleFleetUnobserved
        expr: absent(stele_fleet_healthy)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "no agent delivers the fleet's metrics; run stele status"
