# Following etcd or another Stele: the copy, forwarded requests, and the switch in both directions.
stele_library(stele_feature_follow
  SOURCES follow_status.cc comparison.cc copier.cc fence.cc follow_member.cc follow_method.cc follower.cc
          forwarded_call.cc forwarder.cc mirror.cc proposal_window.cc revision_txn.cc shipper.cc
          source_clients.cc source_leases.cc source_poll.cc source_users.cc switch_rules.cc
          key_comparison.cc source_revocations.cc switchover.cc view_waits.cc
          access_guard.cc fallback.cc fallback_steps.cc kept_history.cc source_gate.cc source_metrics.cc
          source_rules.cc source_watch.cc users_check.cc
          feature.cc flags.cc follow_metrics.cc
          etcd_copy.cc grpc_source.cc snapshot_download.cc source_link.cc store_copy.cc
  LIBS stele_archive stele_backup_state stele_cluster_member stele_curl stele_text_files)
stele_split(stele_feature_follow hot forwarded_call.cc forwarder.cc view_waits.cc)
stele_unity_group(forwarder.cc forwarded_call.cc follow_method.cc switch_rules.cc view_waits.cc)
stele_unity_group(grpc_source.cc etcd_copy.cc snapshot_download.cc source_link.cc store_copy.cc)
stele_optimize(1 COLD stele_feature_follow)
