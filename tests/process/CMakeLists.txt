# Tests against real server processes. STELE_SERVER_BINARY in the environment names another server
# with the same flags (Debian's etcd, for instance). They wait more than they work and run beside each
# other, except for what measures time: see the end.

# The harness: servers as child processes, clients of one member each, loads that note a history.
stele_library(stele_process_harness
  SOURCES
    cluster.cc experiment.cc loop_disk.cc member_client.cc ports.cc read_load.cc restored_members.cc
    retrying_load.cc server_process.cc stele_command.cc watcher.cc write_load.cc
  LIBS stele_history_wire stele_grpc_stubs absl::any_invocable absl::cleanup absl::statusor
       absl::strings absl::synchronization absl::time GTest::gtest)
target_compile_definitions(stele_process_harness PRIVATE
  STELE_BIN_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

# stele_process_test(NAME TIMEOUT seconds SOURCES file...)
function(stele_process_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "SOURCES" ${ARGN})
  stele_test(${name} SOURCES ${ARG_SOURCES} LIBS stele_process_harness
             TIMEOUT ${ARG_TIMEOUT} LABELS process WHOLE)
  if(TARGET steled)
    add_dependencies(${name} steled)
  endif()
endfunction()

stele_process_test(stele_kill_leader_test TIMEOUT 300 SOURCES kill_leader_test.cc)
stele_process_test(stele_kill_test TIMEOUT 180 SOURCES kill_test.cc)
stele_process_test(stele_pause_test TIMEOUT 120 SOURCES pause_test.cc)
stele_process_test(stele_snapshot_test TIMEOUT 180 SOURCES snapshot_test.cc)
stele_process_test(stele_damage_test TIMEOUT 600 SOURCES damage.cc damage_test.cc)
stele_process_test(stele_power_cut_test TIMEOUT 400 SOURCES power_cut_test.cc)
stele_process_test(stele_disk_full_test TIMEOUT 180 SOURCES disk_full_test.cc)
stele_process_test(stele_engine_disk_test TIMEOUT 120 SOURCES engine_disk_test.cc)
target_link_libraries(stele_engine_disk_test PRIVATE stele_engine_rocks)
stele_test(stele_manifest_test SOURCES manifest_test.cc LIBS stele_engine_rocks TIMEOUT 120 LABELS process)
stele_process_test(stele_rejoin_test TIMEOUT 300 SOURCES rejoin_test.cc)
stele_process_test(stele_state_differs_test TIMEOUT 120 SOURCES state_differs_test.cc)
target_link_libraries(stele_state_differs_test PRIVATE stele_engine_rocks stele_store)
stele_process_test(stele_lease_test TIMEOUT 120 SOURCES lease_test.cc)
stele_process_test(stele_membership_test TIMEOUT 900 SOURCES membership_test.cc)
if(TARGET stele)
  add_dependencies(stele_membership_test stele)
endif()
stele_process_test(stele_backup_process_test TIMEOUT 300 SOURCES backup_test.cc)
stele_process_test(stele_backup_faults_test TIMEOUT 240 SOURCES backup_faults_test.cc)
stele_process_test(stele_force_new_cluster_test TIMEOUT 120 SOURCES force_new_cluster_test.cc)
foreach(test IN ITEMS backup_process backup_faults force_new_cluster)
  if(TARGET stele)
    add_dependencies(stele_${test}_test stele)
  endif()
endforeach()
stele_process_test(stele_startup_test TIMEOUT 180 SOURCES startup_test.cc)
stele_process_test(stele_random_programs_test TIMEOUT 300
  SOURCES
    outside_view.cc outside_view_test.cc random_faults.cc random_kv_client.cc random_lease_client.cc
    random_programs_test.cc random_run.cc random_scene.cc random_watcher.cc)
target_link_libraries(stele_random_programs_test PRIVATE stele_history_draw)
stele_process_test(stele_kubernetes_pattern_test TIMEOUT 300
  SOURCES kubernetes_pattern_test.cc list_watch_cache.cc object_writer.cc)

# Debian's etcdctl as the client. The programs end with 0 if all is well.
function(stele_etcdctl_test name script)
  add_test(NAME ${name}
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}
                   --server ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/steled)
  set_tests_properties(${name} PROPERTIES TIMEOUT 180 LABELS process)
endfunction()

find_package(Python3 REQUIRED COMPONENTS Interpreter)
stele_etcdctl_test(stele_etcdctl_output_test etcdctl_compare.py)
stele_etcdctl_test(stele_etcdctl_kill_test etcdctl_kill_test.py)
stele_etcdctl_test(stele_etcdctl_membership_test etcdctl_membership_test.py)
stele_etcdctl_test(stele_follower_write_test follower_write_test.py)

stele_etcdctl_test(stele_configuration_test configuration_test.py)
stele_etcdctl_test(stele_hostile_clients_test hostile_clients_test.py)
stele_etcdctl_test(stele_gateway_compare_test gateway_compare.py)
stele_etcdctl_test(stele_service_manager_test service_manager_test.py)
stele_etcdctl_test(stele_golden_data_test golden_data_test.py)
stele_etcdctl_test(stele_history_conflict_test history_conflict_test.py)
stele_etcdctl_test(stele_set_aside_test set_aside_test.py)
set_tests_properties(stele_history_conflict_test stele_set_aside_test PROPERTIES TIMEOUT 400 COST 100)
add_library(stele_exec_gate SHARED exec_gate.cc)
set_target_properties(stele_exec_gate PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})

# The API through Python's gRPC, which is Debian's and not in other interpreters.
function(stele_wire_test name script)
  add_test(NAME ${name}
           COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}
                   --server ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/steled)
  set_tests_properties(${name} PROPERTIES TIMEOUT 120 LABELS process)
endfunction()

stele_wire_test(stele_hash_compare_test hash_compare_test.py)
stele_wire_test(stele_from_etcd_test from_etcd_test.py)
stele_wire_test(stele_alarm_test alarm_test.py)
stele_wire_test(stele_limits_test limits_test.py)
stele_wire_test(stele_large_delete_test large_delete_test.py)
stele_wire_test(stele_store_size_test store_size_test.py)
set_tests_properties(stele_large_delete_test PROPERTIES TIMEOUT 300)
stele_wire_test(stele_auth_process_test auth_test.py)
stele_wire_test(stele_auth_matrix_test auth_matrix_test.py)
stele_wire_test(stele_lock_election_test lock_election_test.py)
stele_wire_test(stele_member_list_test member_list_test.py)
stele_wire_test(stele_range_stream_test range_stream_test.py)
stele_wire_test(stele_old_history_test old_history_test.py)
stele_wire_test(stele_one_way_test one_way_test.py)

# The sanitizers' runtime refuses to start after a preloaded library.
if(NOT STELE_SANITIZE)
  add_library(stele_host_faults_preload MODULE host_faults_preload.cc)
  target_link_libraries(stele_host_faults_preload PRIVATE stele_options ${CMAKE_DL_LIBS})
  add_test(NAME stele_host_faults_test
           COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/host_faults_test.py
                   --server ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/steled
                   --preload $<TARGET_FILE:stele_host_faults_preload>)
  set_tests_properties(stele_host_faults_test PROPERTIES TIMEOUT 180 LABELS process)
endif()

# Clients of other people, unchanged. A program ends with 77 where its client is not installed.
function(stele_client_test name)
  add_test(NAME ${name} COMMAND ${ARGN} --server ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/steled)
  set_tests_properties(${name} PROPERTIES TIMEOUT 180 LABELS process SKIP_RETURN_CODE 77)
endfunction()

stele_client_test(stele_python3_etcd3_test
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/python3_etcd3_test.py)
stele_client_test(stele_etcdctl_uses_test
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/etcdctl_uses_test.py)
stele_client_test(stele_wire_features_test
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/wire_features_test.py)
stele_client_test(stele_gateway_uses_test
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/gateway_uses_test.py)
stele_client_test(stele_tls_cross_test
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/tls_test.py)
stele_client_test(stele_tls_rotation_test
  ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/tls_rotation_test.py)
stele_client_test(stele_metrics_test
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/metrics_test.py)
stele_client_test(stele_monitoring_test
  ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/monitoring_test.py)
stele_client_test(stele_npm_etcd3_test
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/npm_etcd3_test.py
  ${CMAKE_CURRENT_BINARY_DIR}/npm_etcd3)
set_tests_properties(stele_npm_etcd3_test PROPERTIES TIMEOUT 300 LABELS "process;npm")
stele_client_test(stele_patroni_test
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/patroni_test.py)
stele_client_test(stele_kubernetes_test
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes_test.py)
stele_client_test(stele_go_clientv3_test
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/go_clientv3_test.py
  ${CMAKE_CURRENT_BINARY_DIR}/go_clientv3)
set_tests_properties(stele_kubernetes_test stele_patroni_test stele_go_clientv3_test
  stele_tls_cross_test stele_tls_rotation_test PROPERTIES TIMEOUT 600)

set_tests_properties(stele_damage_test stele_membership_test PROPERTIES COST 150)

foreach(test IN ITEMS disk_full engine_disk etcdctl_kill hostile_clients kill kill_leader kubernetes_pattern
                      lease old_history pause power_cut random_programs rejoin startup)
  set_tests_properties(stele_${test}_test PROPERTIES RUN_SERIAL TRUE)
endforeach()
