# Runs a user's program for `lock`, `elect`, `exec` and `service register`.
stele_library(stele_supervisor
  SOURCES credentials.cc decisions.cc descendants.cc health_monitor.cc keeper.cc leased_key.cc
          process_tree.cc inner_failures.cc queue_claim.cc supervisor.cc wakeups.cc
  LIBS stele_pki stele_command stele_checks stele_system)
stele_optimize(0 stele_supervisor)
