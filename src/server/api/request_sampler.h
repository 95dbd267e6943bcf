// Samples requests while somebody is looking, for Stele.Activity. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "google/protobuf/message.h"
#include "src/server/rpc/call.h"

namespace stelepb {
class ActivityResponse;
}

namespace stele::server {

// The key up to the end of its second folder: "/registry/pods/" for "/registry/pods/default/web".
std::string_view BusyPrefixOf(std::string_view key);

class RequestSampler : public std::enable_shared_from_this<RequestSampler> {
 public:
  struct Sample {
    std::string method;
    std::string prefix;
    std::string client;
    std::uint32_t weight = 1;  // the requests that it stands for
    absl::Duration took = {};
    absl::Duration ended_at = {};
  };

  // `now` is a monotonic clock.
  explicit RequestSampler(std::function<absl::Duration()> now) : now_(std::move(now)) {}

  bool is_on() const { return one_in_.load(std::memory_order_relaxed) != 0; }
  // Returns `call`, or one that stands in for it and adds a sample when it ends.
  std::shared_ptr<Call> Offer(std::shared_ptr<Call> call, const std::string& path,
                              const google::protobuf::Message& request);
  // Sets `ended_at`.
  void Add(Sample sample);
  // Summarises the last seconds, and keeps sampling on for a while. Leaves the header empty.
  void Read(stelepb::ActivityResponse* response);

  absl::Duration Now() const { return now_(); }

 private:
  // Adapts the share of sampled requests, and stops sampling when nobody reads.
  // REQUIRES: mutex_ is held
  void Adapt(absl::Duration now);

  const std::function<absl::Duration()> now_;
  std::atomic<std::uint32_t> one_in_ = 0;  // a power of two; 0: off
  std::mutex mutex_;                       // guards what follows
  std::deque<Sample> samples_;
  absl::Duration on_since_;
  absl::Duration read_at_;
  absl::Duration period_began_;
  std::uint32_t period_samples_ = 0;
};

}  // namespace stele::server
