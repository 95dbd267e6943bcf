#include "src/features/follow/source_gate.h"

#include <cstdint>

namespace stele::server {

absl::Status ReadOnlyFollowerError() {
  return absl::FailedPreconditionError(
      "stele: this member only observes another cluster; use that cluster's endpoints, or restart "
      "the members here without --follow-read-only");
}

void SourceGate::Call(SourceCall call, Done done) {
  const Reader::View view = reader_.Serializable();
  const stelepb::FollowPlan& plan = view->follow().plan();
  const bool is_stele = plan.phase() != stelepb::FollowPlan::ALONE && !FollowsEtcd(plan);
  if (IsAllowedCall(call, RelationOf(plan, is_read_only_), is_stele)) {
    if (call.is_for_client && !IsAboutData(call.path) && !endpoints().empty()) {
      const absl::Status kept = CheckKeepsLogin(call, Login(), view->auth());
      if (!kept.ok()) return done(kept);
    }
    return source_.Call(std::move(call), std::move(done));
  }
  done(is_read_only_ ? ReadOnlyFollowerError()
                     : UnreachableError(call.path + " is not allowed in this state"));
}

absl::StatusOr<std::unique_ptr<SourceCopy>> SourceGate::Copy(const Progress& progress) {
  // A snapshot for a switch is urgent, because an operator is waiting for it.
  const bool is_urgent = reader_.Serializable()->follow().plan().has_request();
  std::unique_lock lock(mutex_);
  if (!is_urgent && budget_.Delay(clock_.Now()) > absl::ZeroDuration()) {
    return absl::UnavailableError(
        absl::StrCat(last_copy_.message(), last_copy_.ok() ? "" : "; ",
                     "the next snapshot waits up to 5 minutes, to limit the load on the source"));
  }
  lock.unlock();
  std::uint64_t bytes = 0;
  auto copy = source_.Copy([&](std::uint64_t done, std::uint64_t total) {
    bytes = total;
    return progress(done, total);
  });
  lock.lock();
  budget_.Spend(bytes, clock_.Now());
  last_copy_ = copy.status();
  return copy;
}

}  // namespace stele::server
