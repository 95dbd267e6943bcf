# One member: the parts above, wired together.
stele_library(stele_node
  SOURCES apply_stage.cc client_services.cc cluster_join.cc cluster_member.cc conflict_watch.cc
          leadership.cc listeners.cc maintenance.cc node.cc peers.cc replica.cc security.cc threads.cc
          backup.cc pod_watch.cc following.cc join_port.cc latency_monitor.cc replacer.cc
          service_monitor.cc link_monitor.cc declared_state.cc start_phases.cc full_budgets.cc
          scale_down.cc
  LIBS stele_enrolment stele_follow stele_gateway stele_import stele_membership stele_monitoring
       stele_server_backup stele_watch)
stele_split(stele_node cold backup.cc client_services.cc cluster_join.cc pod_watch.cc
  conflict_watch.cc following.cc full_budgets.cc join_port.cc latency_monitor.cc leadership.cc
  listeners.cc maintenance.cc node.cc replacer.cc security.cc service_monitor.cc
  scale_down.cc start_phases.cc)
stele_unity_group(cluster_join.cc)
stele_unity_group(declared_state.cc join_port.cc pod_watch.cc replacer.cc)
