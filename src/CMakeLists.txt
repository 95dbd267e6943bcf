add_subdirectory(raft)
add_subdirectory(base)
add_subdirectory(storage)
add_subdirectory(server)
add_subdirectory(features)
add_subdirectory(client)
add_subdirectory(command)
if(STELE_FLEET)
  add_subdirectory(fleet)
endif()
add_subdirectory(stele)

stele_share_headers(
  stele_store stele_backup_state stele_member stele_rpc stele_front stele_tls stele_gateway stele_auth
  stele_audit stele_api stele_replication stele_watch stele_lease stele_membership stele_maintenance
  stele_peer stele_monitoring stele_flags stele_recovery stele_feature_pki stele_node steled stele_cluster_member
  stele_archive stele_feature_import stele_feature_backup stele_feature_quota stele_feature_pods
  stele_feature_spares
  stele_command stele_cli stele_help stele_offline stele_records stele_config_plans stele_extensions stele)
