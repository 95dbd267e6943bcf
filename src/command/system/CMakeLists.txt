# Files, child programs and deadlines, for the commands and the fleet.
stele_library(stele_system SOURCES files.cc ipv4.cc log.cc program.cc
  LIBS stele_base stele_client stele_text)
stele_optimize(1 COLD stele_system)
