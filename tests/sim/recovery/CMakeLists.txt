# The recovery tier: whole members on simulated machines, and an operator.
stele_library(stele_sim_recovery_world
  SOURCES daemon.cc fiber.cc image_disk.cc ledger.cc machine.cc mishaps.cc process_log.cc
          recovery_history.cc runbook.cc sim_host.cc site.cc switchboard.cc wire.cc
  LIBS stele_engine_mem stele_node stele_sim_world)
add_executable(stele_sim_recovery stele_sim_recovery.cc)
target_link_libraries(stele_sim_recovery PRIVATE stele_sim_recovery_world CLI11::CLI11)
