// Reads slices of the event history for the unsynced watchers of one pass, all from one view.
// Watchers with the same range and cursor (a thousand clients of one prefix after an overflow)
// share the read and the encoded events.
//
// Not thread-safe; lives for one pass.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "absl/status/status.h"
#include "src/server/watch/watch_response.h"
#include "src/server/watch/watcher.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// Whole revisions, ascending, of one range.
struct HistorySlice {
  struct Element {
    bool is_delete = false;
    Call::Bytes wire;
  };
  struct Revision {
    std::int64_t revision = 0;
    std::vector<Element> events;
  };

  // kOutOfRange when the cursor lies below the view's compact revision.
  absl::Status status;
  std::vector<Revision> revisions;
  // Where to go on: every event of the range below it is in `revisions` or before them.
  std::int64_t next = 0;
  bool next_is_large = false;  // revision `next` does not fit into a slice
};

class HistoryPass {
 public:
  struct Limits {
    std::size_t slice_bytes = 0;
    std::size_t slice_revisions = 0;
  };

  // `memory` counts what is read, unless it is null.
  HistoryPass(std::shared_ptr<const storage::ReadView> view, const Limits& limits,
              AnswerMemory* memory)
      : view_(std::move(view)), limits_(limits), memory_(memory) {}

  // The slice of the watcher's range from its next_revision on. Valid as long as this object.
  const HistorySlice& Read(const Watcher& watcher);
  // Whether that slice was read already, for another watcher.
  bool HasRead(const Watcher& watcher) const { return slices_.contains(NameOf(watcher)); }

  // The view from which to read `revision`: the pass's, unless that has compacted the revision or
  // the one before it and `kept` has an older one. `kept` may be null.
  const storage::ReadView& ViewFor(std::int64_t revision, const KeptViews* kept) const;
  const storage::ReadView& ViewFor(const Watcher& watcher) const {
    return ViewFor(watcher.next_revision, watcher.kept_views.get());
  }
  // For reads of these views that are not slices.
  void AddBytesRead(std::size_t bytes) { bytes_read_ += bytes; }

  // What was read from the store so far; shared slices count once.
  std::size_t bytes_read() const { return bytes_read_; }

 private:
  std::string NameOf(const Watcher& watcher) const;
  HistorySlice ReadFromStore(const Watcher& watcher);

  const std::shared_ptr<const storage::ReadView> view_;
  const Limits limits_;
  AnswerMemory* const memory_;
  absl::node_hash_map<std::string, HistorySlice> slices_;
  std::size_t bytes_read_ = 0;
};

}  // namespace stele::server
