# Tests of sim.

# The simulated disk.
stele_library(stele_sim_file_system SOURCES sim_file_system.cc LIBS absl::status absl::statusor)
stele_test(stele_sim_file_system_test
  SOURCES sim_file_system_test.cc
  LIBS stele_sim_file_system)

# The simulated cluster.
stele_library(stele_sim_world
  SOURCES
    apply_room.cc
    client_load.cc
    cluster_history.cc
    cluster_history_conf.cc
    cluster_pace.cc
    conf_ledger.cc
    conf_plan.cc
    disk_sweep.cc
    event_queue.cc
    fault.cc
    journal.cc
    log_mirror.cc
    member.cc
    mutant_hunt.cc
    nemesis.cc
    nemesis_strikes.cc
    planted_bug.cc
    schedule.cc
    seed_runs.cc
    shrink.cc
    sim_disk.cc
    sim_network.cc
    snapshot_courier.cc
    swarm.cc
    swarm_text.cc
    toy_store.cc
    world.cc
  LIBS stele_sim_file_system stele_lease absl::any_invocable absl::strings absl::str_format
       Threads::Threads)
add_executable(stele_sim stele_sim.cc)
stele_optimize(1 stele_sim)
target_link_libraries(stele_sim PRIVATE stele_sim_world CLI11::CLI11)
stele_test(stele_sim_test OPTIMIZED
  SOURCES conf_ledger_test.cc follower_loop_test.cc world_test.cc
  LIBS stele_sim_world
  LABELS sim
  TIMEOUT 180)

# stele_sim_run(NAME program args... TIMEOUT seconds): a long run that uses both cores. It demands a
# speed, so that builds with sanitizers or slow checks leave it to the tests above.
function(stele_sim_run name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "" ${ARGN})
  if(STELE_SANITIZE OR STELE_SLOW_CHECKS)
    return()
  endif()
  add_test(NAME ${name} COMMAND ${ARG_UNPARSED_ARGUMENTS})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS sim PROCESSORS 2)
endfunction()

add_subdirectory(full)
add_subdirectory(recovery)

# The time limits are for machines that do other things besides; see docs/testing/simulation.md.
stele_sim_run(stele_sim.three_cluster_days stele_sim --ci --threads=2 --shrink-budget=20 TIMEOUT 900)
stele_sim_run(stele_sim.sweep stele_sim --sweep --stride=47 --threads=2 TIMEOUT 300)
stele_sim_run(stele_sim_full.six_hours stele_sim_full --ci --threads=2 TIMEOUT 900)
stele_sim_run(stele_sim_full.planted_bugs stele_sim_full --all-mutations --threads=2 TIMEOUT 900)
stele_sim_run(stele_sim_full.sweep stele_sim_full --sweep --stride=47 --threads=2 TIMEOUT 300)
