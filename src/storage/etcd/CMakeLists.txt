# Reads and writes what etcd keeps.
stele_library(stele_etcd_data
  SOURCES bolt_file.cc bolt_writer.cc etcd_entry.cc etcd_format.cc etcd_members.cc
          etcd_records.cc etcd_wal.cc
          export_etcd.cc import_etcd.cc imported_state.cc key_index.cc replay_etcd.cc
          own_records.cc snapshot_hash.cc v2_keys.cc
  LIBS stele_store stele_sha256 stele_etcd_proto stele_file_system stele_proto
       absl::function_ref absl::status absl::statusor absl::strings absl::time fmt::fmt nlohmann_json::nlohmann_json)
stele_split(stele_etcd_data cold etcd_members.cc)
stele_unity_group(etcd_members.cc)
