# What `stele` and the agent both need to transfer volumes.
stele_library(stele_fleet_calls
  SOURCES agent_client.cc backup_catalog.cc tar.cc
  LIBS stele_command stele_curl stele_fleet_store stele_system)
stele_library(stele_fleet_tree SOURCES tree_receiver.cc tree_sender.cc tree_stream.cc
              LIBS stele_system)
# The agent's side.
stele_library(stele_fleet_transfer
  SOURCES backup_run.cc backup_settings.cc chores.cc
          known_repository.cc operations.cc restic.cc transfer_context.cc repository_check.cc
  LIBS stele_fleet_calls stele_fleet_engine stele_fleet_runtime stele_fleet_tree)
stele_optimize(0 stele_fleet_calls stele_fleet_transfer)
