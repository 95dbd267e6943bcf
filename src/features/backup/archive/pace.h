// How often the backup asks its storage beside its uploads. Providers charge for each request.
#pragma once

#include <algorithm>
#include <cstdint>

#include "proto/archive.pb.h"

namespace stele::archive {

// The comments give the values for an interval of ten seconds or more. A shorter interval
// shortens them.
struct Pace {
  explicit Pace(const stelepb::BackupConfig& config)
      : watch_ms(std::min<std::int64_t>(config.interval_ms(), 10'000)) {}

  std::int64_t watch_ms;                    // 10 s: an owner that uploads reads the lineage
  std::int64_t round_ms = 6 * watch_ms;     // 1 min: an idle one does; members check their access
  std::int64_t listing_ms = 60 * watch_ms;  // 10 min: the leader lists the whole archive
};

}  // namespace stele::archive
