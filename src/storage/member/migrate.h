// All that reads a member's directory as earlier releases left it. The formats of the WAL and the
// store are not here, because their decoders read every version.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/boot.pb.h"
#include "src/storage/file_system.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

// Release 0.2.0 left etcd's files in <dir>/member, and imported them into a nested data directory,
// <dir>/stele. The start moves such data into <dir>/member, once and before recovery:
//
//   1. <dir>/stele/member, or a copy if <dir>/member is stored apart, begins an import switch.
//   2. <dir>/stele becomes <dir>/stele.moved. Its other entries move up, and it is removed.
//   3. DataDir::Open finishes the switch.
//
// Whether `dir` has such data, or what an interrupted move has left.
bool HasNestedImport(storage::FileSystem* fs, const std::string& dir);

// The caller has locked `dir` (DataDir::OpenUnchecked). `before_copy` is called before a step that
// takes long. Returns why the data must stay in <dir>/stele, where it is still complete, or an
// empty string if it was moved. kAlreadyExists: etcd has run since the import.
absl::StatusOr<std::string> MoveNestedImport(storage::FileSystem* fs, const std::string& dir,
                                             const std::string& wal_flag,
                                             const std::function<void()>& before_copy);

// Old boot records are interpreted and not rewritten, because that takes the open WAL or store, and
// `snapshot save` reads them in a directory that it must not change.

// The last entry of the WAL that the WAL or the boot record shows to be committed. A
// record of release 0.4.0 may name entries that were never synced. The WAL then ends earlier, or
// still has the uncommitted entries that they replaced.
raft::Index KnownCommitted(const storage::LogStore& log, const stelepb::BootRecord& boot);

// The epoch of the last start that the cluster admitted. `stored_epoch` is in the member's record
// in the store, and counts because release 0.1.0 did not reset the number of unadmitted starts.
std::uint64_t AdmittedEpoch(const stelepb::BootRecord& boot, std::uint64_t stored_epoch);

}  // namespace stele::server
