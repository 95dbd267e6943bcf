# History, differences and guarded changes, for the command line and the console.
stele_library(stele_client_history
  SOURCES change_plan.cc key_diff.cc point.cc stele_calls.cc
  LIBS stele_client)
stele_optimize(1 stele_client_history)
