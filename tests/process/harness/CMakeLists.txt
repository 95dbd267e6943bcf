# The harness: servers as child processes, clients of one member each, loads that note a history.
stele_library(stele_process_harness
  SOURCES
    cluster.cc experiment.cc loop_disk.cc member_client.cc read_load.cc restored_members.cc
    retrying_load.cc server_process.cc stele_command.cc watcher.cc write_load.cc
  LIBS stele_test_ports stele_history_wire stele_grpc_stubs absl::any_invocable absl::cleanup absl::statusor
       absl::strings absl::synchronization absl::time GTest::gtest)
stele_unity_group(experiment.cc)
stele_unity_group(restored_members.cc)
stele_optimize(1 COLD stele_process_harness)
target_link_libraries(stele_process_harness PRIVATE stele_curl stele_test_paths)

stele_library(stele_test_ports SOURCES ports.cc)
