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
    raft_tier.cc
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
  LIBS stele_sim_file_system stele_lease stele_raft_describe absl::any_invocable absl::strings
       absl::str_format Threads::Threads)
stele_library(stele_sim_driver SOURCES driver.cc LIBS stele_sim_world CLI11::CLI11)
add_executable(stele_sim stele_sim.cc)
stele_optimize(1 COLD stele_sim_driver stele_sim)
target_link_libraries(stele_sim PRIVATE stele_sim_driver)
stele_test(stele_sim_test OPTIMIZED
  SOURCES conf_ledger_test.cc follower_loop_test.cc world_test.cc
  LIBS stele_sim_world
  PLANTING_CASES ShrinkTest.LeavesWhatMatters
  LABELS sim
  TIMEOUT 180)

# stele_sim_run(NAME program argument... TIMEOUT seconds [WEIGHT slots] [LONG]
#               [SHORT_ARGS argument...]): a run on two threads, unless WEIGHT says otherwise.
# Some demand a speed, so builds with sanitizers or slow checks leave all of them out.
function(stele_sim_run name)
  if(NOT STELE_SANITIZE AND NOT STELE_SLOW_CHECKS AND
     (STELE_PLANTED_BUGS OR NOT name MATCHES planted))
    stele_add_test(${name} LABELS sim WEIGHT 4 COMMAND ${ARGN})
    # The time limit of a long run assumes a core for each of its threads.
    if(LONG IN_LIST ARGN)
      set_property(TEST ${name} PROPERTY PROCESSORS 6)
    endif()
  endif()
endfunction()

add_subdirectory(full)
add_subdirectory(recovery)

# The time limits are for machines that do other things besides; see docs/testing/simulation.md.
stele_sim_run(stele_sim.three_cluster_days stele_sim --ci --threads=2 --shrink-budget=20 TIMEOUT 900 LONG)
stele_sim_run(stele_sim.seeds stele_sim --first-seed=1 --seeds=200 --threads=2 --shrink-budget=20 TIMEOUT 300)
stele_sim_run(stele_sim.sweep stele_sim --sweep --stride=47 --threads=2 TIMEOUT 300)
stele_sim_run(stele_sim_full.six_hours stele_sim_full --ci --threads=2 TIMEOUT 900 LONG)
stele_sim_run(stele_sim_full.seeds stele_sim_full --first-seed=1 --seeds=40 --threads=2 TIMEOUT 300)
stele_sim_run(stele_sim_full.planted_bugs stele_sim_full --all-mutations --threads=1 TIMEOUT 900 WEIGHT 2
              SHORT_ARGS --mutants)
stele_sim_run(stele_sim_full.sweep stele_sim_full --sweep --stride=47 --threads=2 TIMEOUT 300)
