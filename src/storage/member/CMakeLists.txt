# A member's identity and files, restores and offline backups: also for the command line.
stele_library(stele_member
  SOURCES boot_record.cc committed_log.cc current_store.cc data_dir.cc disk.cc disk_size.cc etcd_barrier.cc etcd_dir.cc
          etcd_files.cc founding.cc identity.cc import_record.cc import_staging.cc import_switch.cc member_switch.cc
          data_origin.cc migrate.cc undo_import.cc
          listed_urls.cc member_ids.cc new_member.cc offline_backup.cc replay_log.cc restore_backup.cc set_aside.cc
          stored_history.cc wal_dir.cc
  LIBS stele_base stele_backup stele_engine_rocks stele_etcd_data stele_file_system stele_log
       stele_proto stele_store stele_version OpenSSL::Crypto)
stele_cold(stele_member)
stele_split(stele_member hot committed_log.cc current_store.cc replay_log.cc)
