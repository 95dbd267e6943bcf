# The records and the decisions. The command line links only these.
stele_library(stele_fleet_update SOURCES records.cc rollout.cc steps.cc version.cc
              LIBS stele_fleet_reboot)
stele_library(stele_fleet_updater
  SOURCES coordinator.cc download.cc progress_file.cc rauc.cc settings.cc updater.cc
  LIBS stele_fleet_update stele_system stele_command stele_curl)
stele_optimize(0 stele_fleet_update stele_fleet_updater)
