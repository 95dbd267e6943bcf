# The command line, the environment and the configuration file.
stele_library(stele_flags
  SOURCES cgroup.cc resource_limits.cc command_line.cc command_words.cc config_file.cc environment.cc feature_gates.cc
          flag_table.cc flag_value.cc go_value.cc help_text.cc memory_budget.cc pod_names.cc
          options.cc password_file.cc rows_clients.cc rows_member.cc rows_observe.cc rows_placement.cc rows_security.cc rows_storage.cc
          tls_options.cc adjusted_values.cc srv_discovery.cc unknown_keys.cc yaml_text.cc
  LIBS stele_api stele_maintenance stele_pki stele_text stele_text_files stele_tls)
stele_unity_group(feature_gates.cc tls_options.cc)
stele_optimize(1 COLD stele_flags)
