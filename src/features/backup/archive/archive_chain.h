// An archive together with its ancestors, each up to the point where its child forked.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/lineage.h"

namespace stele::archive {

// In an archive that began with a new key: the key of its parent.
inline constexpr char kParentKeyName[] = "parent-key";

struct ChosenArchive {
  Archive archive;
  Catalog catalog;
};

// The parent of `child`, with the key that fits it and without the checkpoints after the fork.
absl::StatusOr<ChosenArchive> OpenParent(const Location& location, const Origin& child);

// How to rebuild a past state.
struct ReplayPlan {
  const ChosenArchive* from = nullptr;  // belongs to the line
  std::vector<Checkpoint> starts = {};
  Point point = {};  // never a time
};

// Lists an ancestor only when it is needed. One thread at a time.
class ArchiveChain {
 public:
  enum class Purpose : std::uint8_t {
    kRestore,  // the store must end at the point
    kRead,     // the store may go beyond a revision, if it still has it
    // The store should have what preceded the revision. If the line lacks the revision, the newest
    // one before it will do.
    kListChanges,
  };

  ArchiveChain(ChosenArchive newest, const Lineage& lineage);

  const ChosenArchive& newest() const { return parts_.front(); }

  // With `tail`, which is as for IndexAt, the plan's point may lie beyond the archive. NotFound:
  // the point is before the line. OutOfRange: it is in a gap or after the end.
  absl::StatusOr<ReplayPlan> Plan(const Point& point, Purpose purpose,
                                  const SegmentContent* tail = nullptr);

 private:
  const std::vector<Origin> origins_;  // newest first
  std::deque<ChosenArchive> parts_;    // the same, as far as they were needed
};

}  // namespace stele::archive
