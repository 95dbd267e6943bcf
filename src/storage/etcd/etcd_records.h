// The records in the buckets of etcd's database, decoded. kDataLoss: the file is corrupt.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/follow.pb.h"
#include "src/storage/etcd/bolt_file.h"
#include "src/storage/mvcc/revision.h"

namespace stele::storage {

// The change that a key of etcd's bucket "key" names; nullopt if it is no such key.
std::optional<Revision> RevisionOfEtcdKey(std::string_view key);

// All but the keys and the members.
struct EtcdTables {
  std::int64_t compact_revision = -1;
  std::int64_t finished_compaction = -1;
  std::vector<stelepb::CopiedLease> leases;
  std::vector<etcdserverpb::AlarmMember> alarms;
  stelepb::CopiedUsers users;
};

// kOutOfRange: the file is of a newer etcd than Stele knows.
absl::StatusOr<EtcdTables> ReadEtcdTables(const BoltFile& file);

// Visits the changes of keys in their order, and returns the last revision that the bucket names.
// `visit` may take the event apart, and its error ends the walk. `blank_revision` gets that of the
// last empty record, which a restore with --bump-revision leaves.
absl::StatusOr<std::int64_t> ForEachEtcdChange(
    const BoltFile& file, absl::FunctionRef<absl::Status(Revision, mvccpb::Event*)> visit,
    std::int64_t* blank_revision = nullptr);

}  // namespace stele::storage
