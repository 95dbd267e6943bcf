# The commands of continuous backup.
stele_library(stele_backup_commands
  SOURCES commands.cc enable_command.cc stored_config.cc verify_command.cc
          inventory_commands.cc past_commands.cc result_output.cc scratch_store.cc
  LIBS stele_config_commands stele_offline stele_status)
stele_optimize(0 stele_backup_commands)
