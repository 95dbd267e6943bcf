add_subdirectory(front)
add_subdirectory(gateway)
add_subdirectory(tls)

stele_test(stele_server_test
  SOURCES
    admission_test.cc audit_log_test.cc audited_call_test.cc auto_compaction_test.cc boot_record_test.cc codec_test.cc
    history_conflict_test.cc
    key_intervals_test.cc large_answers_test.cc lease_deadlines_test.cc lease_keeper_test.cc log_pace_test.cc
    membership/join_plan_test.cc membership/member_rules_test.cc meters_test.cc method_table_test.cc open_files_test.cc
    parse_request_test.cc peer_gate_test.cc proposals_test.cc queue_keys_test.cc quota_test.cc reads_test.cc
    reflection_test.cc service_report_test.cc slow_requests_test.cc state_tally_test.cc thread_runner_test.cc
    memory_budget_test.cc
    validate_test.cc
  LIBS stele_monitoring stele_recovery stele_engine_mem)
# What the command line, the environment and the file say.
stele_test(stele_flags_test
  SOURCES
    flags/command_line_test.cc flags/config_file_test.cc flags/environment_test.cc
    flags/flag_table_test.cc flags/values_test.cc log_file_test.cc
  LIBS stele_flags)
# The disk fills up, goes bad; snapshots arrive on it and crashes interrupt that.
stele_test(stele_server_disk_test
  SOURCES apply_loop_test.cc data_dir_test.cc disk_space_test.cc renewal_test.cc scrub_test.cc snapshot_install_test.cc
  LIBS stele_peer stele_engine_mem stele_sim_file_system)
stele_test(stele_scheduling_test SOURCES scheduling_test.cc LIBS stele_base stele_engine_rocks)
add_subdirectory(auth)
add_subdirectory(watch)
