// What the supervisor holds in the store for its program.
#pragma once

#include "absl/status/status.h"
#include "src/stele/supervisor/decisions.h"

namespace stele::supervisor {

// The work is done in the background, and each change notifies the supervisor's Wakeups.
class Claim {
 public:
  Claim() = default;
  Claim(const Claim&) = delete;
  Claim& operator=(const Claim&) = delete;
  virtual ~Claim() = default;

  // After Want(true) the state is not kNone. After Want(false) it becomes kNone in bounded time.
  virtual void Want(bool is_wanted) = 0;
  virtual ClaimFacts facts() const = 0;
  // The reason for the last kLost or kRefused.
  virtual absl::Status failure() const = 0;
};

// Whether trying again is useless.
inline bool IsRefusal(const absl::Status& status) {
  return absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status) ||
         absl::IsInvalidArgument(status) || absl::IsOutOfRange(status);
}

}  // namespace stele::supervisor
