stele_library(stele_fleet_system SOURCES files.cc ipv4.cc log.cc program.cc
  LIBS stele_base stele_client stele_text)
stele_optimize(1 stele_fleet_system)
