// Looks into a backup without unpacking it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "src/storage/file_system.h"

namespace stele::storage {

class Engine;
struct EtcdExport;
struct KvHash;

// Of a snapshot of etcd: what `etcdctl snapshot status` says of it.
struct BackupState {
  std::uint32_t hash = 0;  // what Maintenance/Hash answered at this revision
  std::int64_t revision = 0;
  std::uint64_t keys = 0;            // versions of keys, deletions included, as etcd counts
  std::uint64_t bytes = 0;           // without the SHA-256
  std::string storage_version = {};  // empty for a database of etcd before 3.6
};

// What BackupState::keys counts. etcdutl has counted the live keys since 3.6.
enum class KeyCount : std::uint8_t { kVersions, kLive };

// Checks all of the file, then reads the store in it.
absl::StatusOr<BackupState> ReadBackupState(FileSystem* fs, const std::string& path,
                                            absl::FunctionRef<void(std::uint64_t)> moved,
                                            KeyCount count = KeyCount::kVersions);

// Checks all of the file, and opens the store in it for reading.
absl::StatusOr<std::shared_ptr<Engine>> OpenBackupEngine(FileSystem* fs, const std::string& path);

// What HashKV at `revision` (0: the newest) returns for the store in a backup or in a database of
// etcd. The latter is imported into `work_dir`, an empty directory that the caller removes.
absl::StatusOr<KvHash> HashBackupKeyValues(FileSystem* fs, const std::string& path,
                                           std::int64_t revision, const std::string& work_dir);

// Checks the backup at `path`, then writes it to `etcd_path` as a snapshot of etcd (export_etcd.h).
// The calls of `moved` add up to about the size of the backup.
absl::StatusOr<EtcdExport> ExportBackup(FileSystem* fs, const std::string& path,
                                        const std::string& etcd_path,
                                        absl::FunctionRef<void(std::uint64_t)> moved);

}  // namespace stele::storage
