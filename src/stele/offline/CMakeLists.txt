# The commands that read or write files of a member, and so link the storage code.
stele_library(stele_offline
  SOURCES archive_flags.cc restore_archive.cc
          commands_hashkv.cc commands_migrate.cc commands_snapshot.cc defrag_offline.cc
          running_etcd.cc snapshot_download.cc snapshot_file.cc snapshot_offline.cc
  LIBS stele_archive stele_command stele_backup_state stele_member)
stele_optimize(1 COLD stele_offline)
