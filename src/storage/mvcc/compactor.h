// Removes superseded versions behind the compact revision, a bounded number at a time.
//
// It walks the history that is new since the last compaction once: a change makes the version that
// it superseded superfluous, and a tombstone is itself superfluous once a later revision is
// compacted. So the work is proportional to new history, not to the store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/revision.h"
#include "src/storage/mvcc/version_sizes.h"

namespace stele::storage {

// Where the walk stands; stored with every batch, so that a crash resumes it.
struct CompactionCursor {
  Revision next;               // the first change that is not walked yet
  std::int64_t finished = -1;  // the compaction of this revision is physically complete

  friend bool operator==(const CompactionCursor&, const CompactionCursor&) = default;
};

// The compact revision moves to `target`. A walk that already treated changes at the old target has
// to see them again, because their tombstones were still needed then.
// REQUIRES: target > old_target
void RetargetCompaction(std::int64_t old_target, CompactionCursor* cursor);

// The removals of one engine batch, and the cursor that is stored with them.
struct CompactionStep {
  struct Removal {
    Revision version;
    std::uint64_t bytes = 0;  // that it frees
    std::string history_key;
  };

  void AddTo(WriteBatch* batch) const;

  std::vector<Removal> removals;
  CompactionCursor cursor;  // finished is the target after the last step
};

// Reads the next steps ahead, so that the thread that writes them need not read. Records up to a
// compact revision change only by these steps, so entries may be applied in between. It reads
// far ahead, so that the tombstones end up in few flushes, whose files must each be rewritten once.
// One thread at a time.
class CompactionWalk {
 public:
  CompactionWalk(std::size_t changes_per_step, std::size_t memory_bytes)
      : changes_per_step_(changes_per_step), memory_bytes_(memory_bytes), sizes_(memory_bytes) {}

  bool needs_read() const { return status_.ok() && (steps_.empty() || reads_on_); }
  // REQUIRES: needs_read(); `snapshot` has all steps that were taken; cursor.finished < target
  void PrepareRead(std::shared_ptr<const EngineSnapshot> snapshot, std::int64_t target,
                   const CompactionCursor& cursor);
  void Read();
  // `target` is the compact revision by now. REQUIRES: !needs_read()
  absl::StatusOr<CompactionStep> TakeStep(std::int64_t target);

 private:
  // 0 if an earlier compaction has removed the version.
  absl::StatusOr<std::uint64_t> TakeSize(Revision version);
  absl::Status ReadStep(Iterator* changes, CompactionStep* step);

  const std::size_t changes_per_step_;
  const std::size_t memory_bytes_;  // for the sizes, and as much for the steps
  VersionSizes sizes_;
  std::shared_ptr<const EngineSnapshot> snapshot_;  // until Read has ended
  std::int64_t target_ = 0;
  CompactionCursor cursor_;
  std::uint64_t bytes_read_ = 0;
  std::size_t waiting_bytes_ = 0;
  bool reads_on_ = false;
  absl::Status status_;
  std::deque<CompactionStep> steps_;
};

}  // namespace stele::storage
