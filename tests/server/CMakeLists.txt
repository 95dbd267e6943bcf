# The folders mirror those of src/server. Folders with few tests share the programs below.
add_subdirectory(front)
add_subdirectory(gateway)
add_subdirectory(tls)

stele_test(stele_server_test
  SOURCES
    api/key_intervals_test.cc api/large_answers_test.cc api/member_rules_test.cc
    api/method_table_test.cc api/quota_test.cc api/reflection_test.cc
    api/request_sampler_test.cc api/scarce_leases_test.cc api/service_gate_test.cc
    api/validate_test.cc
    audit/audit_log_test.cc audit/audited_call_test.cc
    flags/resource_limits_test.cc flags/memory_budget_test.cc
    lease/lease_deadlines_test.cc lease/lease_keeper_test.cc
    maintenance/auto_compaction_test.cc maintenance/state_tally_test.cc
    metrics/meters_test.cc monitoring/recent_timings_test.cc
    peer/admission_test.cc peer/codec_test.cc peer/history_conflict_test.cc peer/peer_gate_test.cc
    peer/reverse_test.cc
    recovery/join_plan_test.cc
    replication/bound_proposals_test.cc replication/link_choice_test.cc
    replication/leader_choice_test.cc
    replication/leader_pace_test.cc replication/proposals_test.cc replication/reads_test.cc
    rpc/parse_request_test.cc rpc/queue_keys_test.cc
    runtime/log_pace_test.cc runtime/open_files_test.cc runtime/service_report_test.cc
    runtime/slow_requests_test.cc runtime/thread_runner_test.cc
  LIBS stele_recovery stele_monitoring stele_engine_mem)
stele_unity_group(runtime/thread_runner_test.cc)
# What the command line, the environment and the file say.
stele_test(stele_flags_test
  SOURCES
    flags/adjusted_values_test.cc
    flags/command_line_test.cc flags/config_file_test.cc flags/environment_test.cc
    flags/flag_table_test.cc flags/values_test.cc runtime/log_file_test.cc
  LIBS stele_features)
# The disk fills up, goes bad; snapshots arrive on it and crashes interrupt that.
stele_test(stele_server_disk_test
  SOURCES
    maintenance/disk_space_test.cc maintenance/scrub_test.cc peer/snapshot_install_test.cc
    replication/apply_loop_test.cc
  LIBS stele_peer stele_engine_mem stele_sim_file_system)
stele_unity_group(maintenance/scrub_test.cc)
# Whether a member may start, and its own removal.
stele_test(stele_joining_test
  SOURCES membership/own_removal_test.cc start/admission_steps_test.cc start/start_plan_test.cc
  LIBS stele_engine_mem stele_membership stele_start
  PLANTING_CASES *.TheRulesCatchPlantedBugs)
add_subdirectory(auth)
add_subdirectory(watch)
