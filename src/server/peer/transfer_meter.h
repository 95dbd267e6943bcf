// How snapshots to one other member, or from it, went. Any thread.
#pragma once

#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "src/server/metrics/meter.h"
#include "src/server/metrics/peer_values.h"
#include "src/server/runtime/clock.h"

namespace stele::server {

struct TransferMeter {
  Counter begun;
  Counter succeeded;
  Counter failed;
  Histogram seconds{kTransferSeconds};  // of those that succeeded

  TransferValues Read() const {
    // In this order, so that none is under way that has ended.
    const std::uint64_t ended = succeeded.value() + failed.value();
    return {begun.value() - ended, succeeded.value(), failed.value(), seconds.Read()};
  }
};

// One transfer, from here on to its success or its end without.
class TransferRecord {
 public:
  // `clock` outlives the record.
  TransferRecord(std::shared_ptr<TransferMeter> meter, const Clock* clock)
      : meter_(std::move(meter)), clock_(clock), began_(clock->Now()) {
    meter_->begun.AddFromAny();
  }
  ~TransferRecord() {
    if (meter_ != nullptr) meter_->failed.AddFromAny();
  }
  TransferRecord(const TransferRecord&) = delete;
  TransferRecord& operator=(const TransferRecord&) = delete;

  absl::Duration age() const { return clock_->Now() - began_; }

  // REQUIRES: not called before
  void Succeed() {
    meter_->seconds.ObserveFromAny(absl::ToDoubleSeconds(clock_->Now() - began_));
    meter_->succeeded.AddFromAny();
    meter_ = nullptr;
  }

 private:
  std::shared_ptr<TransferMeter> meter_;
  const Clock* const clock_;
  const absl::Duration began_;
};

}  // namespace stele::server
