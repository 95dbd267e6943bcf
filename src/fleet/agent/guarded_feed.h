// Follows a prefix, but holds back what comes from a store that the agent does not know. Containers
// that outlive an empty store would otherwise lose their names and their network.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "src/command/records/store.h"
#include "src/fleet/model/host.h"

namespace stele::fleet {

class GuardedFeed {
 public:
  GuardedFeed(Store& store, const std::string& prefix, const std::string& host,
              std::function<bool(const Mark&)> knows,
              std::function<void(const Changes&)> on_changes);

  // Call it after callbacks of the store.
  void Step();

 private:
  void Take(const Changes& changes);

  Store& store_;
  const std::string mark_key_;
  const std::function<bool(const Mark&)> knows_;
  const std::function<void(const Changes&)> on_changes_;
  bool is_holding_ = false;
  // While a snapshot is held back: its keys, and the mark as it was read after it.
  std::map<std::string, Entry> held_;
  int64_t revision_ = 0;
  std::optional<Mark> mark_;
  std::unique_ptr<Subscription> mark_subscription_;
  std::unique_ptr<Subscription> subscription_;
};

}  // namespace stele::fleet
