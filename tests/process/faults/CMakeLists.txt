# Kills, pauses, partitions, power cuts, full disks and corrupt files.
stele_process_test(stele_kill_leader_test TIMEOUT 300 SERIAL SHORT_SCALE 0.25 SOURCES kill_leader_test.cc)
stele_process_test(stele_kill_test TIMEOUT 180 SERIAL SHORT_SCALE 0.25 SOURCES kill_test.cc)
stele_process_test(stele_pause_test TIMEOUT 120 SERIAL WEIGHT 1 SHORT_SCALE 0.25 SOURCES pause_test.cc)
stele_process_test(stele_damage_test TIMEOUT 600 SHORT_SCALE 0.15 SOURCES damage.cc damage_test.cc)
stele_process_test(stele_power_cut_test TIMEOUT 400 SERIAL SHORT_SCALE 0.25 SOURCES power_cut_test.cc)
stele_process_test(stele_disk_full_test SERIAL TIMEOUT 300 WEIGHT 2 SHORT_SCALE 0.25 SOURCES disk_full_test.cc)
stele_process_test(stele_engine_disk_test TIMEOUT 300 WEIGHT 2
  SOURCES engine_disk_test.cc LIBS stele_engine_rocks)
stele_process_test(stele_state_differs_test TIMEOUT 120
  SOURCES state_differs_test.cc LIBS stele_engine_rocks stele_store)
stele_process_test(stele_random_programs_test TIMEOUT 300 WEIGHT 2
  SOURCES
    outside_view.cc outside_view_test.cc random_faults.cc random_kv_client.cc random_lease_client.cc
    random_programs_test.cc random_run.cc random_scene.cc random_watcher.cc
  LIBS stele_history_draw)
stele_unity_group(random_programs_test.cc)
stele_unity_group(random_run.cc)
stele_test(stele_manifest_test TIMEOUT 120 LABELS process
  SOURCES manifest_test.cc LIBS stele_engine_rocks)

stele_python_test(stele_follower_write_test follower_write_test.py TIMEOUT 180)
stele_python_test(stele_lock_contention_test lock_contention_test.py TIMEOUT 900
  SHORT_ARGS --seconds 0)
stele_python_test(stele_usable_space_test usable_space_test.py TIMEOUT 180)
stele_python_test(stele_one_way_test one_way_test.py TIMEOUT 120)
stele_python_test(stele_dialling_test dialling_test.py TIMEOUT 300 ARGS OneDirectionTest TlsTest)
stele_python_test(stele_mixed_releases_test dialling_test.py TIMEOUT 300 LONG
  ARGS LastReleaseTest --release ${last_release})
stele_python_test(stele_successor_test successor_test.py TIMEOUT 180)
stele_python_test(stele_bad_links_test bad_links_test.py TIMEOUT 300 ARGS ShortTest)
stele_python_test(stele_kubernetes_bad_links_test bad_links_test.py TIMEOUT 600 WEIGHT 4 LONG
  ARGS SlowLeaderTest)
stele_python_test(stele_changing_links_test bad_links_test.py TIMEOUT 1500 SHARDS 2 LONG
  ARGS TenMinutesTest)
stele_python_test(stele_history_conflict_test history_conflict_test.py TIMEOUT 400 SHARDS 2)
stele_python_test(stele_set_aside_test set_aside_test.py TIMEOUT 400 SHARDS 2)
stele_python_test(stele_slow_disk_test slow_disk_test.py TIMEOUT 400 SHORT_ARGS --short
  ARGS --release ${last_release})
stele_python_test(stele_member_outage_test member_outage_test.py TIMEOUT 900 SHORT_ARGS --short)
add_library(stele_exec_gate SHARED exec_gate.cc)
set_target_properties(stele_exec_gate PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})

# The sanitizers' runtime refuses to start after a preloaded library.
if(NOT STELE_SANITIZE)
  add_library(stele_host_faults_preload MODULE host_faults_preload.cc)
  target_link_libraries(stele_host_faults_preload PRIVATE stele_options ${CMAKE_DL_LIBS})
  stele_python_test(stele_host_faults_test host_faults_test.py TIMEOUT 180 SHARDS 3
    ARGS --preload $<TARGET_FILE:stele_host_faults_preload>)
endif()
