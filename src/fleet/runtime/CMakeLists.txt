stele_library(stele_fleet_runtime SOURCES client_store.cc threads.cc LIBS stele_fleet_store)
stele_optimize(1 COLD stele_fleet_runtime)
