// Whether a pod that is told to stop must first find out if its cluster shrinks
// (docs/internals/starting.md). Pure.
#pragma once

#include <cstddef>

namespace stele::server {

// What the other voters have responded since this pod began to say that it stops.
struct OtherVoters {
  std::size_t running = 0;
  std::size_t stopping = 0;
  std::size_t silent = 0;
};

// `has_waited`: an earlier call has returned true. A pod that was stopping then may be silent now.
inline bool MustAwaitSize(const OtherVoters& others, bool has_waited) {
  const std::size_t voters = 1 + others.running + others.stopping + others.silent;
  const bool leaves_quorum = 2 * others.running > voters;
  return !leaves_quorum || others.stopping > 0 || (has_waited && others.silent > 0);
}

}  // namespace stele::server
