// The size of all versions that the store keeps: the keys and values of Family::kRev, before
// compression (docs/internals/disk_space.md). It is local to a member, and in no hash or digest.
//
// A record in kMeta saves the count up to some revision. Whatever it does not cover is counted in
// steps after the store is opened. Belongs to the apply thread.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/compactor.h"
#include "src/storage/mvcc/revision.h"

namespace stele::storage {

class KeptBytes {
 public:
  // Only compaction removes versions. A saved count is valid while this is unchanged, even if an
  // earlier release, which ignores the record, has used the store since.
  struct Compaction {
    std::int64_t revision = -1;
    CompactionCursor cursor;

    friend bool operator==(const Compaction&, const Compaction&) = default;
  };

  // With a valid record, one step is left.
  absl::Status Open(const EngineSnapshot& snapshot, std::int64_t current_revision,
                    const Compaction& compaction);
  // REQUIRES: `snapshot` lacks every version that was given to Remove.
  absl::Status Step(const EngineSnapshot& snapshot);

  // After versions were written without Add.
  void Recount(std::int64_t current_revision) {
    *this = {};
    newer_from_ = {current_revision + 1, 0};
  }

  void Add(std::uint64_t bytes) { newer_bytes_ += bytes; }
  void Remove(Revision version, std::uint64_t bytes);
  // Adds the record to the batch if the saved one is invalid or far behind.
  void Save(std::int64_t current_revision, const Compaction& compaction, WriteBatch* batch);

  bool is_complete() const { return next_ >= newer_from_; }
  // A lower bound until the count is complete.
  std::uint64_t value() const { return older_bytes_ + newer_bytes_; }

 private:
  // The versions from next_ up to newer_from_ are not counted yet.
  std::uint64_t older_bytes_ = 0;
  Revision next_;
  Revision newer_from_;
  std::uint64_t newer_bytes_ = 0;

  Compaction saved_compaction_;
  std::uint64_t saved_bytes_ = 0;
};

}  // namespace stele::storage
