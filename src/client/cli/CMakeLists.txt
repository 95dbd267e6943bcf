# The program `stele`. Its parts that are pure or need no gRPC are a library, so that tests link them.
stele_library(stele_cli
  SOURCES advice.cc all_commands.cc child_program.cc commands_check.cc commands_endpoint.cc commands_kv.cc
          commands_lease.cc commands_lock.cc commands_maintenance.cc commands_member.cc
          commands_mirror.cc commands_role.cc commands_snapshot.cc commands_txn.cc commands_user.cc commands_watch.cc
          completion.cc exit_status.cc flags.cc
          go_text.cc help.cc http_get.cc interrupt.cc json_message.cc kv_requests.cc load_check.cc
          mirror.cc password_prompt.cc printer.cc printer_auth.cc printer_fields.cc printer_json.cc printer_simple.cc
          progress.cc rows.cc session.cc snapshot_download.cc snapshot_file.cc snapshot_offline.cc
          txn_text.cc utf8.cc watch_runner.cc
          commands_downgrade.cc commands_hashkv.cc defrag_offline.cc
  LIBS stele_client stele_backup_state stele_member nlohmann_json::nlohmann_json absl::cleanup absl::strings
       absl::str_format OpenSSL::SSL)
stele_unity_group(commands_check.cc commands_lease.cc commands_snapshot.cc commands_user.cc commands_watch.cc password_prompt.cc printer_auth.cc)
stele_unity_group(commands_kv.cc commands_role.cc)
stele_unity_group(commands_member.cc)
stele_optimize(1 stele_cli)

add_executable(stele main.cc)
target_link_libraries(stele PRIVATE stele_cli)
install(TARGETS stele COMPONENT client)
