# The recovery tier: whole members on simulated machines, and an operator.
stele_library(stele_sim_recovery_world
  SOURCES daemon.cc etcd_model.cc fiber.cc image_disk.cc ledger.cc machine.cc mishaps.cc process_log.cc
          recovery_history.cc runbook.cc sim_host.cc site.cc spare_history.cc switchboard.cc wire.cc
          feature_history.cc power_cut_history.cc rotation_model.cc sim_bucket.cc pod_history.cc link_history.cc
          dial_history.cc follow_clients.cc follow_history.cc sim_etcd.cc learner_history.cc
          call_clients.cc call_history.cc caller.cc client_methods.cc promises.cc
  LIBS stele_engine_mem stele_features stele_node stele_sim_world)
stele_unity_group(follow_clients.cc follow_history.cc sim_etcd.cc)
stele_unity_group(dial_history.cc learner_history.cc link_history.cc pod_history.cc)
stele_unity_group(call_clients.cc call_history.cc caller.cc client_methods.cc promises.cc)
add_executable(stele_sim_recovery stele_sim_recovery.cc)
stele_optimize(1 COLD stele_sim_recovery)
target_link_libraries(stele_sim_recovery PRIVATE stele_sim_recovery_world CLI11::CLI11)

stele_sim_run(stele_sim_recovery.histories stele_sim_recovery --seeds=5000 --threads=2 TIMEOUT 1200 LONG)
stele_sim_run(stele_sim_recovery.spares stele_sim_recovery --spares --seeds=2000 --threads=2
              TIMEOUT 1200 LONG)
stele_sim_run(stele_sim_recovery.features stele_sim_recovery --features --seeds=2000 --threads=2
              TIMEOUT 1200 LONG)
stele_sim_run(stele_sim_recovery.follow stele_sim_recovery --follow --seeds=2000 --threads=2
              TIMEOUT 1200 LONG)
stele_sim_run(stele_sim_recovery.power_cuts stele_sim_recovery --power-cuts --seeds=5000 --threads=2
              TIMEOUT 1200 LONG)
stele_sim_run(stele_sim_recovery.pods stele_sim_recovery --pods --seeds=2000 --threads=2
              TIMEOUT 1200 LONG)
stele_sim_run(stele_sim_recovery.planted_bugs stele_sim_recovery --mutants TIMEOUT 300 WEIGHT 2
              SHORT_ARGS --from-known-seeds)
stele_sim_run(stele_sim_recovery.calls stele_sim_recovery --calls --seeds=5000 --threads=2
              TIMEOUT 1800 LONG)
stele_sim_run(stele_sim_recovery.links stele_sim_recovery --links --seeds=5000 --threads=2
              TIMEOUT 1800 LONG)
stele_sim_run(stele_sim_recovery.dialling stele_sim_recovery --dialling --seeds=5000 --threads=2
              TIMEOUT 1200 LONG)
stele_sim_run(stele_sim_recovery.learners stele_sim_recovery --learners --seeds=5000 --threads=2
              TIMEOUT 1200 LONG)
stele_sim_run(stele_sim_recovery.planted_call_bugs stele_sim_recovery --calls --mutants TIMEOUT 600
              WEIGHT 2 SHORT_ARGS --from-known-seeds)
# It demands no speed, so it also runs under the address sanitizer.
if(NOT STELE_SANITIZE STREQUAL "thread")
  stele_add_test(stele_sim_recovery.seeds LABELS sim WEIGHT 2
                 COMMAND stele_sim_recovery --seeds=75 TIMEOUT 600)
  stele_add_test(stele_sim_recovery.spare_seeds LABELS sim WEIGHT 2
                 COMMAND stele_sim_recovery --spares --seeds=20 TIMEOUT 600)
  stele_add_test(stele_sim_recovery.feature_seeds LABELS sim WEIGHT 2
                 COMMAND stele_sim_recovery --features --seeds=25 TIMEOUT 600)
  stele_add_test(stele_sim_recovery.follow_seeds LABELS sim WEIGHT 2
                 COMMAND stele_sim_recovery --follow --seeds=20 TIMEOUT 600)
  # Clients return to an etcd whose last revision is the one that the cluster has compacted.
  stele_add_test(stele_sim_recovery.follow_compacted LABELS sim
                 COMMAND stele_sim_recovery --follow --seed=522 TIMEOUT 600)
  # Clients return to an etcd whose last revision is older than the cluster's compaction.
  stele_add_test(stele_sim_recovery.follow_behind_compaction LABELS sim
                 COMMAND stele_sim_recovery --follow --seed=357 TIMEOUT 600)
  # A lease expires at a kept etcd that takes more than 5 s to send its last revisions.
  stele_add_test(stele_sim_recovery.follow_slow_history LABELS sim
                 COMMAND stele_sim_recovery --follow --seed=13 TIMEOUT 600)
  stele_add_test(stele_sim_recovery.power_cut_seeds LABELS sim WEIGHT 2
                 COMMAND stele_sim_recovery --power-cuts --seeds=40 TIMEOUT 600)
  if(STELE_PLANTED_BUGS)
    stele_add_test(stele_sim_recovery.early_boot_record_seeds LABELS sim WEIGHT 2
                   COMMAND stele_sim_recovery --early-boot-records --seeds=60 TIMEOUT 600)
  endif()
  stele_add_test(stele_sim_recovery.pod_seeds LABELS sim WEIGHT 2
                 COMMAND stele_sim_recovery --pods --seeds=20 TIMEOUT 600)
  stele_add_test(stele_sim_recovery.call_seeds LABELS sim WEIGHT 2
                 COMMAND stele_sim_recovery --calls --seeds=40 TIMEOUT 600)
  stele_add_test(stele_sim_recovery.link_seeds LABELS sim WEIGHT 2
                 COMMAND stele_sim_recovery --links --seeds=20 TIMEOUT 600)
  stele_add_test(stele_sim_recovery.dialling_seeds LABELS sim WEIGHT 2
                 COMMAND stele_sim_recovery --dialling --seeds=30 TIMEOUT 600)
  stele_add_test(stele_sim_recovery.learner_seeds LABELS sim WEIGHT 2
                 COMMAND stele_sim_recovery --learners --seeds=40 TIMEOUT 600)
  # A follower is ready for a moment while later entries still fill its link.
  stele_add_test(stele_sim_recovery.link_ready_laggard LABELS sim
                 COMMAND stele_sim_recovery --links --seed=4987 TIMEOUT 600)
endif()
