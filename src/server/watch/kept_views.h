// Views from before a compaction, for watchers that were up to date when the hub sent them to
// history because a revision was too large. They get every event, as they would have live.
//
// The watchers own it, so it ends when the last of them is synced. A view pins deleted data on the
// disk, and is therefore kept only for a time. Not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

class KeptViews {
 public:
  // Keeps the newest view of each compact revision. REQUIRES: views in the order of publication
  void Add(std::shared_ptr<const storage::ReadView> view, absl::Time until) {
    if (!kept_.empty() && kept_.back().view->compact_revision() == view->compact_revision()) {
      kept_.pop_back();
    }
    kept_.push_back({std::move(view), until});
  }

  // The oldest view that has the revision; null if there is none.
  const storage::ReadView* With(std::int64_t revision) const {
    for (const auto& [view, until] : kept_) {
      if (view->compact_revision() > revision) break;
      if (revision <= view->current_revision()) return view.get();
    }
    return nullptr;
  }

  absl::Time next_expiry() const {
    return kept_.empty() ? absl::InfiniteFuture() : kept_.front().until;
  }
  void Expire(absl::Time now) {
    while (!kept_.empty() && kept_.front().until <= now) kept_.pop_front();
  }

 private:
  struct Kept {
    std::shared_ptr<const storage::ReadView> view;
    absl::Time until;
  };
  std::deque<Kept> kept_;
};

}  // namespace stele::server
