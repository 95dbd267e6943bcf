// What a database of etcd says about the release whose formats its member uses, and its position.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "src/storage/etcd/bolt_file.h"

namespace stele::storage {

enum class EtcdFormat : std::uint8_t {
  // Up to 3.5. Only the .snap files and the WAL have the true members.
  kWithV2Store,
  // 3.6 to 3.8. The database has the members, and there may be no .snap files.
  kWithoutV2Store,
  // 3.5 or later. The cluster has not agreed on a version, as while a member has never started.
  kUndecided,
};

// kOutOfRange: the storage version is newer than those that Stele knows. kDataLoss: the file is
// corrupt.
absl::StatusOr<EtcdFormat> ReadEtcdFormat(const BoltFile& file);

// The index of the last Raft entry that the database is known to hold; 0 if it records none.
absl::StatusOr<std::uint64_t> ConsistentIndex(const BoltFile& file);

}  // namespace stele::storage
