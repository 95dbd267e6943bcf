// Owns the requests that wait until this member has applied something. Each gets exactly one
// result, and no callback runs under the lock. Any thread may use it.
#pragma once

#include <functional>
#include <mutex>
#include <vector>

#include "absl/time/time.h"
#include "src/base/invariants.h"
#include "src/server/rpc/ports.h"
#include "src/server/runtime/clock.h"

namespace stele::server {

class ViewWaits {
 public:
  using Condition = std::function<bool(const storage::ReadView&)>;

  // Both outlive this object.
  ViewWaits(const Clock* clock, Reader* reader) : clock_(*clock), reader_(*reader) {}

  // Once the condition has held, `done` gets that view or a later one, on the thread that serves
  // reads. After the deadline it gets a timeout.
  void Await(Condition condition, absl::Duration deadline, Reader::Done done);
  // Completes the waits that are due. Call it after each apply, and a few times a second.
  void Check();
  // Fails all waits, now and later.
  void Stop();

 private:
  struct Wait {
    Condition condition;
    absl::Duration deadline;
    Reader::Done done;
  };

  const Clock& clock_;
  Reader& reader_;
  mutable std::mutex mutex_;  // guards what follows
  std::vector<Wait> waits_;
  bool is_stopped_ = false;

  // Each wait still has its callback, and none is left after Stop.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
