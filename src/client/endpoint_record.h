// What a client has recently seen of one endpoint. Internal to src/client. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

#include "absl/time/time.h"

namespace stele::client {

// Times are values of BootTime.
class EndpointRecord {
 public:
  // The member has just responded, or is not connected and will have to complete a handshake.
  void Trust(absl::Duration now) { trusted_until_ms_ = absl::ToInt64Milliseconds(now + kTrust); }

  void CountFailure() {
    trusted_until_ms_ = 0;
    ++failures_;
  }

  // A connection stays open when its member freezes, so only a recent response counts.
  bool NeedsProbe(absl::Duration now) const {
    return absl::ToInt64Milliseconds(now) >= trusted_until_ms_;
  }

  int64_t failures() const { return failures_; }

 private:
  // Longer than the pause between the renewals of a session, which therefore needs no probes.
  static constexpr absl::Duration kTrust = absl::Seconds(3);

  std::atomic<int64_t> trusted_until_ms_ = 0;
  std::atomic<int64_t> failures_ = 0;
};

}  // namespace stele::client
