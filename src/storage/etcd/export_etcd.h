// Writes a store as a snapshot of etcd: the reverse of import_etcd.h.
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "src/storage/engine/engine.h"
#include "src/storage/file_system.h"

namespace stele::storage {

struct EtcdExport {
  std::int64_t revision = 0;
  std::uint64_t database_bytes = 0;  // what etcd counts against its quota
};

// Replaces the file at `path` with a bbolt database and its SHA-256, and syncs it. The database has
// the history since the last compaction, leases, alarms, users and roles, and no members. `reached`
// is called with the revision that is being written and the last one.
absl::StatusOr<EtcdExport> ExportEtcd(
    const EngineSnapshot& store, FileSystem* fs, const std::string& path,
    absl::FunctionRef<void(std::int64_t revision, std::int64_t last)> reached);

}  // namespace stele::storage
