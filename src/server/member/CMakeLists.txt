# One member of a cluster without its ports, and what features can use of it.
stele_library(stele_cluster_member
  SOURCES apply_stage.cc cluster_join.cc cluster_member.cc conflict_watch.cc feature.cc full_budgets.cc
          latency_monitor.cc leadership.cc link_monitor.cc maintenance.cc peers.cc replica.cc
          service_monitor.cc threads.cc
  LIBS stele_membership stele_monitoring stele_start stele_watch)
stele_split(stele_cluster_member cold cluster_join.cc conflict_watch.cc feature.cc full_budgets.cc
  latency_monitor.cc leadership.cc maintenance.cc service_monitor.cc)
stele_unity_group(cluster_join.cc)
