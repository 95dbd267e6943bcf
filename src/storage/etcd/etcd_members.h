// The members of an etcd cluster, from a snapshot file or the database, and the entries after it.
//
// Up to 3.5 the database cannot be used: its buckets are only a copy of the v2 store, and keep
// members of an earlier cluster after `snapshot restore` of 3.4. See etcd_format.h.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/command.pb.h"
#include "proto/etcd_files.pb.h"
#include "src/storage/etcd/bolt_file.h"
#include "src/storage/etcd/v2_keys.h"

namespace stele::storage {

struct EtcdMembers {
  std::map<std::uint64_t, stelepb::MemberRecord> members;
  std::set<std::uint64_t> removed;
  V2Keys v2_keys;
  // The last entry that tried to change the members; 0 if none was applied here.
  std::uint64_t changed_at = 0;
};

// `file` is the content of a .snap file. kDataLoss if it is corrupt.
absl::StatusOr<EtcdMembers> ParseEtcdSnapshotFile(const std::string& file);

// The members at the database's consistent index. kDataLoss if it is corrupt or lists none.
absl::StatusOr<EtcdMembers> ReadMembersOfDatabase(const BoltFile& file);

// A change that etcd rejects when it applies it has no effect here either.
absl::Status ApplyToEtcdMembers(const etcdfilespb::Entry& entry, EtcdMembers* cluster);

}  // namespace stele::storage
