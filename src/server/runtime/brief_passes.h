// Saves thread wake-ups, which cost more than most requests of a lightly loaded member.
#pragma once

#include "absl/container/inlined_vector.h"
#include "src/server/runtime/pump.h"

namespace stele::server {

class ThreadRunner;

// While this object lives, pumps with that kind of brief work are not woken by this thread. The
// destructor runs their brief passes instead, so the thread must hold no lock then.
class BriefPasses {
 public:
  explicit BriefPasses(BriefWork accepted);
  ~BriefPasses();
  BriefPasses(const BriefPasses&) = delete;
  BriefPasses& operator=(const BriefPasses&) = delete;

  // For ThreadRunner. True if this thread has taken over the wake-up.
  static bool Defer(ThreadRunner* runner, BriefWork work);

 private:
  const BriefWork accepted_;
  BriefPasses* const outer_;
  absl::InlinedVector<ThreadRunner*, 1> runners_;
};

}  // namespace stele::server
