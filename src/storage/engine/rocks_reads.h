// The snapshots and iterators of the RocksDB engine, and the meaning of RocksDB's errors.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "rocksdb/db.h"
#include "src/storage/engine/engine.h"

namespace stele::storage {

using Handles = std::array<rocksdb::ColumnFamilyHandle*, kFamilies>;

inline std::size_t Slot(Family family) { return static_cast<std::size_t>(family); }
inline rocksdb::Slice ToSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }

// DataLoss for corruption and for a file that the disk cannot read.
absl::Status ToStatus(const rocksdb::Status& status, const std::string& what);

// Is told of corruption. Snapshots share it, and any thread may read them.
using DamageListener = std::shared_ptr<const std::function<void(const absl::Status&)>>;

// ToStatus, which also tells the listener.
absl::Status ReadStatus(const rocksdb::Status& status, const char* what,
                        const DamageListener& damaged);

// `db` and `cache` outlive the snapshot.
std::shared_ptr<const EngineSnapshot> NewRocksSnapshot(rocksdb::DB* db, const Handles& handles,
                                                       const std::shared_ptr<rocksdb::Cache>* cache,
                                                       const DamageListener& damaged);

}  // namespace stele::storage
