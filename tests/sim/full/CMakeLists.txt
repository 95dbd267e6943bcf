# The full tier: the simulated cluster with the daemon's own store, watches and leases.
stele_library(stele_sim_full_world
  SOURCES
    client_port.cc daemon_rooms.cc full_swarm.cc full_sweep.cc full_world.cc kv_clients.cc lease_clients.cc
    mutant_hunt.cc sim_call.cc watch_clients.cc witness.cc
  LIBS stele_sim_world stele_engine_mem stele_node stele_history_draw stele_history_wire)
add_executable(stele_sim_full stele_sim_full.cc)
stele_optimize(1 COLD stele_sim_full)
target_link_libraries(stele_sim_full PRIVATE stele_sim_full_world stele_sim_driver)
stele_test(stele_sim_full_test OPTIMIZED
  SOURCES current_store_crash_test.cc full_world_test.cc
  LIBS stele_sim_full_world
  PLANTING_CASES FullWorldTest.ShrinksAFailure
  LABELS sim
  TIMEOUT 180)
