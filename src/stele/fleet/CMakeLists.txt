stele_library(stele_fleet_cli
  SOURCES commands.cc events.cc events_command.cc
          exec_command.cc fleet_access.cc host_commands.cc job_commands.cc job_report.cc
          logs_command.cc project_commands.cc ps_command.cc reboot_commands.cc
          reachability.cc run_flags.cc console_calls.cc status_section.cc update_commands.cc
          volume_commands.cc backup_commands.cc copy_commands.cc host_record_commands.cc
          pushed_images.cc volume_import.cc volume_transfer.cc image_archive.cc image_commands.cc
          image_push.cc job_images.cc local_images.cc domains.cc tls_commands.cc hidden_code.cc
          image_files.cc project_flags.cc release_runner.cc project_rollback.cc
          job_secrets.cc needed_grants.cc readable_fleet.cc volume_list.cc
  LIBS stele_command stele_discovery stele_fleet_store stele_fleet_compose stele_fleet_calls
       stele_fleet_reboot stele_fleet_health stele_fleet_update stele_supervisor
       stele_fleet_gzip stele_fleet_pem stele_console stele_service_commands
       stele_config_plans stele_values)
stele_optimize(0 stele_fleet_cli)
