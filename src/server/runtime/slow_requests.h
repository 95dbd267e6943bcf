// Says in the log which requests were slow, and where their time went.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace stele::server {

// When a batch of entries passed its stations; zeros: nobody measured.
struct BatchTimes {
  absl::Duration committed;  // handed to the apply room
  absl::Duration began;      // to be applied
  absl::Duration applied;
};

// One that took long, and its steps in their order.
struct SlowRequest {
  struct Step {
    absl::string_view what;  // a literal
    absl::Duration took;
  };
  std::string what;
  absl::Duration took;
  std::vector<Step> steps;
};

// "slow request: a put of 12 bytes (entry 7) took 350ms: 300ms until committed, ..."
std::string SlowRequestText(const SlowRequest& request);

// Writes warnings. Of many that were slow together, a few are named and the rest counted. Any
// thread.
void WarnOfSlow(const std::vector<SlowRequest>& requests);

}  // namespace stele::server
