#include "src/fleet/agent/guarded_feed.h"

#include <functional>
#include <utility>

#include "src/fleet/model/keys.h"
#include "src/fleet/model/volume_records.h"

namespace stele::fleet {

GuardedFeed::GuardedFeed(Store& store, const std::string& prefix, const std::string& host,
                         std::function<bool(const Mark&)> knows,
                         std::function<void(const Changes&)> on_changes)
    : store_(store),
      mark_key_(MarkKey(host)),
      knows_(std::move(knows)),
      on_changes_(std::move(on_changes)),
      subscription_(store.Follow(prefix, [this](const Changes& changes) { Take(changes); })) {}

void GuardedFeed::Take(const Changes& changes) {
  if (changes.is_snapshot) {
    is_holding_ = true;
    held_.clear();
    mark_.reset();
    mark_subscription_ = store_.Follow(mark_key_, [this](const Changes& news) {
      // A second snapshot may be from yet another store, whose keys have not arrived.
      if (news.is_snapshot && mark_) revision_ = 0;
      mark_ = Mark();
      for (const Entry& entry : news.entries) {
        mark_ = DecodeMark(entry.value.value_or("")).value_or(Mark());
      }
    });
  }
  if (!is_holding_) return on_changes_(changes);
  revision_ = changes.revision;
  for (const Entry& entry : changes.entries) {
    held_.erase(entry.key);
    if (entry.value) held_.emplace(entry.key, entry);
  }
}

void GuardedFeed::Step() {
  if (!is_holding_ || !mark_ || revision_ == 0 || !knows_(*mark_)) return;
  // The mark's watch stays, because cancelling one that is just opening can cost the connection.
  is_holding_ = false;
  Changes snapshot = {true, revision_};
  for (auto& [key, entry] : std::exchange(held_, {})) snapshot.entries.push_back(std::move(entry));
  on_changes_(snapshot);
}

}  // namespace stele::fleet
