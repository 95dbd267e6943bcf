stele_library(stele_fleet_store SOURCES fleet_state.cc store.cc tls_records.cc
  LIBS stele_fleet_model stele_fleet_system)
stele_library(stele_fleet_client SOURCES client_calls.cc LIBS stele_fleet_store stele_client)
stele_optimize(1 stele_fleet_store stele_fleet_client)
