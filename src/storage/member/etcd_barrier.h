// Files that make etcd exit when it is started on Stele's directories by mistake.
//
//   member/.touch/          etcd creates a file of this name to test that it can write to member/
//   <wal-dir>/stele.wal     etcd erases its WAL directory unless a name there ends in .wal
//
// Neither holds data, and earlier releases of Stele ignore both.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "src/storage/file_system.h"

namespace stele::server {

inline constexpr char kMemberBarrierName[] = ".touch";
inline constexpr char kWalBarrierName[] = "stele.wal";

// Both are durable when they return, and write nothing if the barrier is there.
absl::Status BarEtcdFromMember(storage::FileSystem* fs, const std::string& member_dir);
absl::Status BarEtcdFromWalDir(storage::FileSystem* fs, const std::string& wal_dir);

// Removes both. `wal_dir` may be empty.
absl::Status RemoveEtcdBarriers(storage::FileSystem* fs, const std::string& member_dir,
                                const std::string& wal_dir);

}  // namespace stele::server
