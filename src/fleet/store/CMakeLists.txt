stele_library(stele_fleet_store SOURCES fleet_state.cc tls_records.cc
  LIBS stele_fleet_model stele_system)
stele_optimize(1 COLD stele_fleet_store)
