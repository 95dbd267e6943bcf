# The format of backups, which needs no engine, and what looks into them.
stele_library(stele_backup
  SOURCES backup_file.cc backup_format.cc backup_reader.cc backup_source.cc
  LIBS stele_crc32c stele_file_system stele_proto stele_sha256 absl::status absl::statusor
       absl::strings absl::function_ref)

stele_library(stele_backup_state
  SOURCES backup_env.cc backup_state.cc etcd_snapshot_source.cc
  LIBS stele_backup stele_engine_rocks stele_etcd_data stele_store)
stele_cold(stele_backup_state)
