// Simulated time and the one source of chance.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <random>
#include <string>

#include "absl/time/time.h"

namespace stele::fleet::sim {

class Timeline {
 public:
  explicit Timeline(uint64_t seed) : random_(seed) {}

  absl::Duration now() const { return now_; }
  absl::Time wall() const { return absl::FromUnixSeconds(1'800'000'000) + now_; }

  void After(absl::Duration delay, std::function<void()> event) {
    events_.emplace(now_ + std::max(delay, absl::ZeroDuration()), std::move(event));
  }

  void RunFor(absl::Duration span) {
    const absl::Duration end = now_ + span;
    while (!events_.empty() && events_.begin()->first <= end) {
      auto next = events_.extract(events_.begin());
      now_ = next.key();
      next.mapped()();
    }
    now_ = end;
  }

  int64_t Below(int64_t limit) {
    return static_cast<int64_t>(random_() % static_cast<uint64_t>(limit));
  }
  bool Chance(int64_t percent) { return Below(100) < percent; }
  absl::Duration Millis(int64_t low, int64_t high) {
    return absl::Milliseconds(low + Below(high - low + 1));
  }

  // Keeps the first one.
  void Violate(const std::string& what) {
    if (violation_.empty()) violation_ = absl::FormatDuration(now_) + ": " + what;
  }
  const std::string& violation() const { return violation_; }

  void Trace(const std::string& who, const std::string& what) {
    trace_.append(absl::FormatDuration(now_)).append(" ").append(who).append(": ");
    trace_.append(what).append("\n");
  }
  const std::string& trace() const { return trace_; }

 private:
  std::mt19937_64 random_;
  absl::Duration now_;
  std::multimap<absl::Duration, std::function<void()>> events_;
  std::string violation_;
  std::string trace_;
};

}  // namespace stele::fleet::sim
