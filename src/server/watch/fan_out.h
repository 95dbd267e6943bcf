// Estimates the work that inputs make for the watch hub.
#pragma once

#include <span>

#include "src/server/watch/key_range_map.h"
#include "src/server/watch/watch_inbox.h"

namespace stele::server {

// Whether the inputs are only a few live events for a few of the `synced` watchers.
bool IsSmallFanOut(std::span<const WatchInput> inputs, const KeyRangeMap& synced);

}  // namespace stele::server
