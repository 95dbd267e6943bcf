# Every alert with its cause and after it. To run: promtool test rules stele-fleet-alerts-test.yml
rule_files: [stele-fleet-alerts.yml]
evaluation_interval: 1m
tests:
- interval: 1m
  input_series:
  - series: stele_fleet_problems{job="fleet",instance="a",kind="job-down",name="db"}
    values: 1x20 stale
  - series: stele_fleet_problems{job="fleet",instance="a",kind="job",name="app"}
    values: 1x20 stale
  - series: stele_fleet_problems{job="fleet",instance="a",kind="host",name="host1"}
    values: 1x20 stale
  - series: stele_fleet_problems{job="fleet",instance="a",kind="port",name="web"}
    values: 1x20 stale
  - series: stele_fleet_problems{job="fleet",instance="a",kind="backup",name="data"}
    values: 1x20 stale
  - series: stele_fleet_problems{job="fleet",instance="a",kind="tunnel",name="host2"}
    values: 1x20 stale
  - series: stele_fleet_problems{job="fleet",instance="a",kind="certificate",name="a.example"}
    values: 1x20 stale
  - series: stele_fleet_problems{job="fleet",instance="a",kind="image",name="shop:1"}
    values: 1x20 stale
  - series: stele_fleet_healthy{job="fleet",instance="a"}
    values: _x21 1x5
  alert_rule_test:
  - eval_time: 18m
    alertname: SteleFleetJobDown
    exp_alerts:
    - exp_labels: {job: fleet, name: db, severity: critical}
      exp_annotations: {summary: "job db has no ready instance; run stele status"}
  - {eval_time: 23m, alertname: SteleFleetJobDown, exp_alerts: []}
  - eval_time: 18m
    alertname: SteleFleetJobDegraded
    exp_alerts:
    - exp_labels: {job: fleet, name: app, severity: warning}
      exp_annotations: {summary: "job app lacks instances or has failed; run stele status"}
  - {eval_time: 23m, alertname: SteleFleetJobDegraded, exp_alerts: []}
  - eval_time: 18m
    alertname: SteleFleetHostDown
    exp_alerts:
    - exp_labels: {job: fleet, name: host1, severity: warning}
      exp_annotations: {summary: "host host1 is down or cannot start containers; run stele status"}
  - {eval_time: 23m, alertname: SteleFleetHostDown, exp_alerts: []}
  - eval_time: 18m
    alertname: SteleFleetPortNotServed
    exp_alerts:
    - exp_labels: {job: fleet, name: web, severity: warning}
      exp_annotations: {summary: "a port or a domain of web is not served; run stele status"}
  - {eval_time: 23m, alertname: SteleFleetPortNotServed, exp_alerts: []}
  - eval_time: 18m
    alertname: SteleFleetBackupOld
    exp_alerts:
    - exp_labels: {job: fleet, name: data, severity: warning}
      exp_annotations: {summary: "the backup of volume data has failed or is overdue; run stele status"}
  - {eval_time: 23m, alertname: SteleFleetBackupOld, exp_alerts: []}
  - eval_time: 18m
    alertname: SteleFleetCertificate
    exp_alerts:
    - exp_labels: {job: fleet, name: a.example, severity: warning}
      exp_annotations: {summary: "domain a.example has no certificate, or it is not renewed; run stele status"}
  - {eval_time: 23m, alertname: SteleFleetCertificate, exp_alerts: []}
  - eval_time: 18m
    alertname: SteleFleetImageCopies
    exp_alerts:
    - exp_labels: {job: fleet, name: "shop:1", severity: warning}
      exp_annotations: {summary: "image shop:1 is on fewer than two hosts; run stele status"}
  - {eval_time: 23m, alertname: SteleFleetImageCopies, exp_alerts: []}
  - eval_time: 18m
    alertname: SteleFleetNetwork
    exp_alerts:
    - exp_labels: {job: fleet, name: host2, severity: critical}
      exp_annotations: {summary: "the container network fails on host2; run stele status"}
  - {eval_time: 23m, alertname: SteleFleetNetwork, exp_alerts: []}
  - eval_time: 18m
    alertname: SteleFleetUnobserved
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations: {summary: "no agent delivers the fleet's metrics; run stele status"}
  - {eval_time: 23m, alertname: SteleFleetUnobserved, exp_alerts: []}
