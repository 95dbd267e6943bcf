# stele service list, watch and register.
stele_library(stele_service_commands SOURCES service_access.cc service_commands.cc
  LIBS stele_discovery stele_supervisor)
stele_optimize(0 stele_service_commands)
