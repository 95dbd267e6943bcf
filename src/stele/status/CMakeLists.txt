# The commands that show the state of a cluster, and what they share with the console.
stele_library(stele_status
  SOURCES activity.cc backup_text.cc list_commands.cc queues.cc quota_use.cc status_command.cc status_text.cc survey.cc
          top_command.cc fleet_section.cc follow_text.cc
  LIBS stele_cluster_proto stele_findings stele_config_commands)
stele_optimize(0 stele_status)
