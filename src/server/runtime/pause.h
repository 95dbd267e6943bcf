// A pause between two attempts that a request to stop can end.
#pragma once

#include <functional>

#include "absl/time/time.h"
#include "src/server/runtime/host.h"

namespace stele::server {

// Sleeps for `time`. Returns false as soon as `give_up` returns true.
inline bool PauseUnless(const std::function<bool()>& give_up, Host& host, absl::Duration time) {
  constexpr absl::Duration kStep = absl::Milliseconds(20);
  for (; time > absl::ZeroDuration(); time -= kStep) {
    if (give_up()) return false;
    host.Sleep(kStep);
  }
  return true;
}

}  // namespace stele::server
