// When a program that depends on a lease is told to stop, and when it is killed. Pure. It serves
// stele-fence and the supervisor of `stele lock`, and needs no library.
#pragma once

#include <algorithm>
#include <cstdint>

namespace stele::fence {

// In milliseconds of CLOCK_BOOTTIME.
struct Deadline {
  int64_t terminate_at = INT64_MAX;
  int64_t kill_at = INT64_MAX;

  bool operator==(const Deadline&) const = default;
};

class Countdown {
 public:
  enum class Step : uint8_t { kWait, kTerminate, kKill };

  explicit Countdown(Deadline deadline) : deadline_(deadline) {}

  // After kTerminate, the end can only come sooner.
  void Move(Deadline deadline) {
    if (is_stopping_) deadline.kill_at = std::min(deadline.kill_at, deadline_.kill_at);
    deadline_ = deadline;
  }

  // Returns kTerminate once at most.
  Step Advance(int64_t now) {
    if (now < NextAt()) return Step::kWait;
    is_stopping_ = true;
    return now >= deadline_.kill_at ? Step::kKill : Step::kTerminate;
  }

  // Waits do not count the time that the host is suspended, so they are kept short.
  int64_t WaitMs(int64_t now) const { return std::clamp<int64_t>(NextAt() - now, 1, 200); }

  const Deadline& deadline() const { return deadline_; }
  bool is_stopping() const { return is_stopping_; }

 private:
  int64_t NextAt() const {
    return is_stopping_ ? deadline_.kill_at : std::min(deadline_.terminate_at, deadline_.kill_at);
  }

  Deadline deadline_;
  bool is_stopping_ = false;
};

}  // namespace stele::fence
