# Whether a member founds a cluster, joins one, resumes, waits or refuses.
stele_library(stele_start
  SOURCES admission_steps.cc bootstrapper.cc data_guard.cc first_start.cc
          obstacle.cc peer_report.cc start_plan.cc used_directory.cc
  LIBS stele_recovery)
stele_optimize(1 COLD stele_start)
