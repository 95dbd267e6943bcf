// How often clients met each of the limits that are there for the hostile and the broken among
// them. docs/limits.md lists the limits; tests compare it with the names here.
//
// Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "src/server/metrics/meter.h"

namespace stele::server {

enum class Limit : std::uint8_t {
  kConnections,
  kHandshakeTime,
  kHeaderTime,
  kHeaderBytes,
  kStreams,
  kOpenCalls,
  kSilentCalls,
  kRunningCalls,
  kStreamResets,
  kControlFrames,
  kPings,
  kFrames,
  kStalledRequest,
  kStalledAnswer,
  kMessageBytes,
  kUnfinishedBytes,
  kMemory,
  kLargeAnswers,
  kTxnOperations,
  kPendingWrites,
  kWatches,
  kUnreadWatch,
  kLeases,
  kLogins,
  kSnapshots,
};
inline constexpr std::size_t kLimits = 25;

// As in the label of stele_limit_hits_total.
std::string_view NameOf(Limit limit);

class LimitHits {
 public:
  void Note(Limit limit, std::uint64_t times = 1) {
    counts_[static_cast<std::size_t>(limit)].AddFromAny(times);
  }
  std::uint64_t value(Limit limit) const {
    return counts_[static_cast<std::size_t>(limit)].value();
  }

 private:
  std::array<Counter, kLimits> counts_;
};

}  // namespace stele::server
