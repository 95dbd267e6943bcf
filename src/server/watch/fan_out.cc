#include "src/server/watch/fan_out.h"

#include <cstddef>
#include <variant>
#include <vector>

namespace stele::server {

bool IsSmallFanOut(std::span<const WatchInput> inputs, const KeyRangeMap& synced) {
  constexpr std::size_t kStepsMax = 32;  // events and their deliveries
  std::size_t steps = 0;
  std::vector<const KeyRangeMap::Group*> groups;
  for (const WatchInput& input : inputs) {
    const auto* publication = std::get_if<Publication>(&input);
    if (publication == nullptr || publication->batches.empty()) return false;
    for (const storage::EventBatch& batch : publication->batches) {
      if (batch.too_large) return false;
      for (const storage::Event& event : batch.events) {
        groups.clear();
        synced.FindCovering(event.kv->key(), &groups);
        for (const KeyRangeMap::Group* group : groups) steps += group->size();
        if (++steps > kStepsMax) return false;
      }
    }
  }
  return true;
}

}  // namespace stele::server
