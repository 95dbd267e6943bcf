# stele backup enable, disable, status and verify.
stele_library(stele_backup_commands
  SOURCES commands.cc enable_command.cc stored_config.cc verify_command.cc
  LIBS stele_offline stele_status)
stele_optimize(0 stele_backup_commands)
