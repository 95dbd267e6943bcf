# The commands of etcdctl.
stele_library(stele_cli
  SOURCES advice.cc commands_check.cc commands_downgrade.cc commands_endpoint.cc
          commands_kv.cc commands_lease.cc commands_lock.cc commands_maintenance.cc commands_member.cc
          commands_mirror.cc commands_role.cc commands_txn.cc commands_user.cc commands_watch.cc
          http_get.cc kv_requests.cc load_check.cc mirror.cc
          printer_auth.cc txn_text.cc watch_runner.cc
  LIBS stele_curl stele_config_commands stele_offline stele_supervisor OpenSSL::SSL)
stele_unity_group(commands_check.cc commands_lease.cc commands_user.cc commands_watch.cc printer_auth.cc)
stele_unity_group(commands_kv.cc commands_role.cc)
stele_unity_group(commands_member.cc)
stele_optimize(1 COLD stele_cli)
