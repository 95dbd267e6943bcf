# stele quota set, list and delete.
stele_library(stele_quota_commands SOURCES amount.cc commands.cc LIBS stele_status)
stele_optimize(0 stele_quota_commands)
