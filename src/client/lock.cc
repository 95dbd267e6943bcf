#include "src/client/lock.h"

namespace stele::client {

Lock::~Lock() {
  if (held_) Release().IgnoreError();
}

absl::Status Lock::Acquire(absl::Time deadline) {
  auto first = place_.Enter("");
  if (!first.ok()) return first.status();
  if (!*first) {
    absl::Status waited = place_.WaitForTurn(deadline);
    // A place that cannot be withdrawn goes with the session.
    if (!waited.ok() && !place_.Withdraw().value_or(false)) return waited;
  }
  held_ = true;
  return absl::OkStatus();
}

absl::Status Lock::TryAcquire() {
  auto first = place_.Enter("");
  if (!first.ok()) return first.status();
  if (!*first) first = place_.Withdraw();
  held_ = first.value_or(false);
  if (held_ || !first.ok()) return first.status();
  return absl::ResourceExhaustedError("another session holds the lock");
}

absl::Status Lock::Release() {
  held_ = false;
  return place_.Leave();
}

}  // namespace stele::client
