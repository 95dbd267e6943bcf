// A snapshot of the followed cluster, read in bounded memory.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/follow.pb.h"
#include "src/storage/engine/engine.h"
#include "src/storage/etcd/bolt_file.h"
#include "src/storage/mvcc/revision.h"

namespace stele::server {

// All of a snapshot but its keys.
struct CopyHead {
  std::int64_t compact_revision = -1;
  bool is_compaction_finished = true;
  stelepb::CopiedUsers users;
  std::vector<stelepb::CopiedLease> leases;
  std::uint64_t bytes = 0;  // roughly, of the changes
};

class SourceCopy {
 public:
  // The callback may move data out of the event. Returning an error ends the iteration.
  using Visit = absl::FunctionRef<absl::Status(storage::Revision, mvccpb::Event*)>;

  virtual ~SourceCopy() = default;
  virtual absl::StatusOr<CopyHead> Head() const = 0;
  // Visits the changes that the snapshot keeps, oldest first. Returns the last revision in it.
  virtual absl::StatusOr<std::int64_t> ForEachChange(Visit visit) const = 0;
  // Is valid after ForEachChange. FollowPlan explains the field of this name.
  virtual std::int64_t blank_revision() const { return 0; }
};

// `owner` keeps the file, or the engine, until the copy is destroyed.
std::unique_ptr<SourceCopy> CopyOfEtcd(storage::BoltFile file, std::shared_ptr<const void> owner);
std::unique_ptr<SourceCopy> CopyOfStore(std::shared_ptr<const storage::EngineSnapshot> store,
                                        std::uint64_t bytes, std::shared_ptr<const void> owner);

}  // namespace stele::server
