# Invitations, certificates, and the settings for spares.
stele_library(stele_cluster_commands
  SOURCES cert_commands.cc invite_command.cc policy_commands.cc registry.cc rotate_command.cc
          finalize_command.cc renew_command.cc revocation.cc revoke_commands.cc
          auth_command.cc
  LIBS stele_discovery stele_join_calls stele_status)
stele_optimize(0 stele_cluster_commands)
